/* The scope of a release rollout is the set of nodes that it upgrades. Every node is in exactly one scope:
 *
 *     "node:ID"          a pinned node
 *     "channel:NAME"     the other nodes of the groups that follow this channel
 *     ""                 the rest of the cluster
 *
 * Each scope has at most one rollout that has not ended. A scope other than "" is stored in rollout_places with ring -1,
 * so the same SQL works below level 30, where no rollout has such a row. */
#ifndef RAP_AUTHORITY_NOUN_ROLLOUT_SCOPE_H
#define RAP_AUTHORITY_NOUN_ROLLOUT_SCOPE_H

#include "authority/state/fsm_impl.h"

#define ROLLOUT_SCOPE_MAX 48
#define ROLLOUT_CHANNEL_PREFIX "channel:"
#define ROLLOUT_NODE_PREFIX "node:"

/* SQL: the scope of the rollout whose id is this expression. */
#define ROLLOUT_SCOPE_OF(id)                                                                   \
    "coalesce((SELECT kind || ':' || ref FROM rollout_places WHERE rollout_id = " id           \
    " AND ring = -1), '')"
/* SQL: the id of the last release rollout of the scope that is this expression. */
#define ROLLOUT_LAST_OF(scope)                                                                 \
    "SELECT l.id FROM rollouts l WHERE l.workload_id IS NULL AND " ROLLOUT_SCOPE_OF("l.id")    \
    " = " scope " ORDER BY l.created_at DESC, l.id DESC LIMIT 1"

/* SQL, from level 30: begins a statement with the table `followers`, which has each group's own or inherited channel. */
#define ROLLOUT_WITH_FOLLOWERS                                                                 \
    "WITH RECURSIVE followers (group_id, channel) AS (SELECT group_id, channel FROM"           \
    " group_channels UNION SELECT g.id, f.channel FROM node_groups g JOIN followers f ON"      \
    " g.parent_group_id = f.group_id WHERE g.id NOT IN (SELECT group_id FROM group_channels)) "
/* SQL: the scope of the node with the membership `m`. Needs ROLLOUT_WITH_FOLLOWERS. */
#define ROLLOUT_NODE_SCOPE                                                                     \
    "iif(m.node_id IN (SELECT node_id FROM rollout_pins), 'node:' || m.node_id, coalesce("     \
    "(SELECT 'channel:' || channel FROM followers WHERE group_id = m.group_id), ''))"

struct rollout_record {
    char id[UUID_TEXT_MAX];
    char scope[ROLLOUT_SCOPE_MAX];
    char release[UUID_TEXT_MAX], before[UUID_TEXT_MAX]; /* "": the installed packages */
    char status[16];
    bool back;
    uint64_t at_most, window_ms, watch_ms;
};

/* Reads the last rollout of a scope. Returns 1, or 0 with an empty record if the scope never had a rollout. */
int rollout_scope_last(struct db *db, const char *scope, struct rollout_record *ret);
/* As rollout_scope_last, for the scope of the rollout with this id. */
int rollout_scope_last_like(struct db *db, const char *id, struct rollout_record *ret);
/* Whether the rollout exists and has not ended. */
bool rollout_record_is_live(const struct rollout_record *r);
/* Whether the rollout is running, paused or halted. */
bool rollout_record_is_open(const struct rollout_record *r);
/* The release to which a rollback returns after a new rollout of `release` in this scope. */
int rollout_scope_previous(struct db *db, const char *scope, const char *release,
                           char ret[UUID_TEXT_MAX]);

/* The scope of a channel, or "" for an empty name. Refuses an unknown channel. */
int fsm_rollout_scope_of_channel(struct fsm_ctx *x, struct blob channel,
                                 char ret[ROLLOUT_SCOPE_MAX]);
/* Returns 1 if the node is in this scope. From level 30. */
int rollout_scope_has_node(struct db *db, const char *scope, const char *node_id);
/* Stores the scope of a new rollout. */
int fsm_rollout_scope_put(struct fsm_ctx *x, const char *id, const char *scope);
/* Ends the scope's rollout without a successor. Nodes that have not finished their upgrade keep their version. */
int fsm_rollout_scope_cancel(struct fsm_ctx *x, const char *scope, struct blob reason);

#endif
