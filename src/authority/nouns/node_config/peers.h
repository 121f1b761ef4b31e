/* Which nodes are told whose address. */
#ifndef RAP_AUTHORITY_NOUN_PEERS_H
#define RAP_AUTHORITY_NOUN_PEERS_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Whose addresses a node is told, PEERS_MAX at most. Some of them may have none, or be no active member.
 * ret: the caller's to end, on errors too. */
int peers_of(struct db *state, unsigned level, const char *node_id, struct node_ids *ret);
/* The nodes that this node's leases lead to, without those in `told`, so that a person who works on many hosts at once
 * reaches all of them. ret: empty before the call; the caller ends it, on errors too. */
int peers_of_leases(struct db *state, const char *node_id, const struct node_ids *told,
                    struct node_ids *ret);

/* Every node that a statement names in the column node_id gets a new configuration. Takes over the
 * statement. */
int fsm_nodes_config(struct fsm_ctx *x, struct db_stmt *ids);
/* Every node that is told of this node gets a new configuration. The node's roles decide who that is, so call this
 * before a role ends and after a role begins. */
int fsm_peers_changed(struct fsm_ctx *x, const char *node_id);
/* Every node that knows this node, or would know it, because both serve the organization ("": none) gets a new
 * configuration. */
int fsm_ring_changed(struct fsm_ctx *x, const char *organization, const char *node_id);

#endif
