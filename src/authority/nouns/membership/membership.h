/* What others ask of nodes, and whether they belong. */
#ifndef RAP_AUTHORITY_NOUN_MEMBERSHIP_H
#define RAP_AUTHORITY_NOUN_MEMBERSHIP_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

#define FSM_SQL_MEMBERSHIP                                                                     \
    "SELECT m.cluster_id, m.node_id, n.name AS node_name, m.membership_status, m.joined_at,"   \
    " m.last_seen_at, m.group_id"                                                              \
    " FROM cluster_memberships m LEFT JOIN nodes n ON n.id = m.node_id"

struct fsm_node {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    char fingerprint[HEX32];
    bool enrolled;
    char membership[16];
    char authority[16]; /* status; "" when it is none */
};
/* Refused with -ERR_NOT_FOUND when there is no such node. */
int fsm_node_get(struct fsm_ctx *x, const struct uuid *id, struct fsm_node *ret);
/* Refused with -ERR_REVOKED unless enrolled and its membership active. */
int fsm_node_get_active(struct fsm_ctx *x, const struct uuid *id, struct fsm_node *ret);
/* Refused with -ERR_WRONG_NODE when another node asks. */
int fsm_node_is_actor(struct fsm_ctx *x, const struct fsm_node *n);
/* -ERR_NAME_TAKEN by an enrolled node or a pending request, -ERR_INVALID. Both ids may be NULL;
 * they are the node and the request that may have it. */
int fsm_name_free(struct fsm_ctx *x, struct blob name, const char *own_node,
                  const char *own_request);
/* The last not_after of any certificate of a node; 0 none. */
int fsm_node_last_expiry(struct fsm_ctx *x, const char *node_id, int64_t *ret);
/* Membership, identities and roles of a node end; its key is banned for ever. */
int fsm_node_shut_out(struct fsm_ctx *x, const struct fsm_node *n, struct blob reason);

/* Whether one more member can be disabled. There is a bound, because every node is told of all disabled members. */
int fsm_disabled_room(struct fsm_ctx *x, bool *ret);
/* A node's membership ends, or goes on, and everybody is told; audited. */
int fsm_membership_write(struct fsm_ctx *x, const struct fsm_node *n, bool disabled,
                         struct blob reason);
/* Whether the node's health is watched: true for an active member, but not for a person's computer, which people close
 * and open as they like. */
bool member_is_watched(struct fsm *f, const struct uuid *node_id);
/* The active members: id, name, health_status. */
struct db_stmt *members_active(struct db *db);
/* As members_active, without people's computers. */
struct db_stmt *members_watched(struct fsm *f);
/* Whether this is the key of an active member; or_disabled: of a disabled one, too. */
bool member_has_key(struct db *db, const struct uuid *node_id,
                    const uint8_t fingerprint[PKI_HASH_BYTES], bool or_disabled);

#endif
