/* What others ask of leases. */
#ifndef RAP_AUTHORITY_NOUN_LEASE_H
#define RAP_AUTHORITY_NOUN_LEASE_H

#include "authority/nouns/access/rule_set.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "wire/messages/workspace_batch.h"

#define FSM_SQL_LEASE FSM_SQL_LEASE_("")
/* For queries: also the path and the media type of a desktop's batches. */
#define FSM_SQL_LEASE_NOW_(more)                                                              \
    FSM_SQL_LEASE_(", CASE WHEN r.protocol IN ('vnc', 'rdp') THEN '" BATCH_PATH_HEAD           \
                   "' || l.resource_id || '" BATCH_PATH_TAIL "' END AS stream_path, CASE WHEN" \
                   " r.protocol IN ('vnc', 'rdp') THEN '" BATCH_MEDIA_TYPE "' END AS"          \
                   " stream_media_type" more)
#define FSM_SQL_LEASE_(more)                                                                  \
    "SELECT l.id, l.cluster_id, l.status, coalesce(u.login, 'node:' || e.name) AS login,"      \
    " l.user_id, l.device_id, d.name AS device_name, l.resource_id, r.name AS resource_name,"  \
    " nullif(l.organization_id, '') AS organization_id, l.service_class, l.entry_node_id,"     \
    " e.name AS entry_node_name, l.grant_id, l.issued_at, l.expires_at, l.approved_by_user_id" \
    more " FROM service_channel_leases l LEFT JOIN admin_users u ON u.id = l.user_id"          \
    " LEFT JOIN admin_devices d ON d.id = l.device_id LEFT JOIN nodes e ON"                    \
    " e.id = l.entry_node_id LEFT JOIN organization_resources r ON r.id = l.resource_id"
#define LEASE_QUERIES(sql)                                                                    \
    .one = sql " WHERE l.id = ?", .page = sql " WHERE l.id > ?1 ORDER BY l.id LIMIT ?2",       \
    .status = "pending",                                                                      \
    .some = sql " WHERE l.id > ?1 AND l.status = 'pending' ORDER BY l.id LIMIT ?2"

/* Every lease that the statement names in its column id ends, and both its ends hear of it. Takes over the
 * statement. reason is audited. */
int fsm_leases_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
int fsm_lease_end(struct fsm_ctx *x, const char *id, const char *reason);
/* Ends the leases of the people who work on this node. */
int fsm_leases_end_from(struct fsm_ctx *x, const char *node_id, const char *reason);
/* As fsm_leases_end, for leases whose grant counts no more. A lease goes on when another grant of the same person
 * covers it. */
int fsm_leases_lost(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
int fsm_lease_lost(struct fsm_ctx *x, const char *id, const char *reason);
/* Returns 1, or 0 if there is no such lease. */
int fsm_lease_load(struct fsm_ctx *x, const char *id, struct lease_row *ret);
/* The same for a decision: it first reviews the lease's approvals that wait in the backlog, which can end the lease. */
int fsm_lease_load_current(struct fsm_ctx *x, const char *id, struct lease_row *ret);
/* Gives the lease the offer's grant, end and terms, and audits that. */
int fsm_lease_extend(struct fsm_ctx *x, const char *id, const struct lease_offer *offer);
/* Stores the offer's terms and end, if it has terms and they differ. */
int fsm_lease_store_terms(struct fsm_ctx *x, const char *id, const struct lease_offer *offer);
/* Both ends of every lease for this resource get a new configuration: call it before and after what they
 * are told of the resource changes. 0 below LEVEL_ACCESS. */
int fsm_leases_resource(struct fsm_ctx *x, const char *resource_id);
/* Both ends of every lease for a resource that this pool serves get a new configuration. */
int fsm_leases_pool(struct fsm_ctx *x, const char *pool_id);
/* Entry nodes whose leases lead to this node: they are told its address. */
int fsm_leases_peer(struct fsm_ctx *x, const char *node_id);
/* Refuses a lease if every node that serves the resource is outdated, so that none of them would receive it. */
int fsm_lease_check_versions(struct fsm_ctx *x, const char *resource_id, const char *resource_name);
/* lease_room.c: refuses a new lease when the nodes at its ends cannot be told of one more. Leases that nobody uses end
 * first, to make room. */
int fsm_lease_room(struct fsm_ctx *x, const char *entry, const char *resource);

/* Activates a pending lease until until_ms at the latest. The caller has checked the approver. */
int fsm_lease_activate(struct fsm_ctx *x, const char *id, int64_t until_ms, struct blob reason);
/* Sends an approved lease to both ends, and audits the approval. */
int fsm_lease_announce_approval(struct fsm_ctx *x, const char *id);
#define IN_ORGANIZATION_OF_LEASE \
    IN_EACH(lease_id, "SELECT organization_id FROM service_channel_leases WHERE id = ?1")

/* The nodes that leases let this node reach: a statement with the column node_id, ?1 bound. */
struct db_stmt *fsm_leases_peers(struct db *state, const char *node_id);

/* Whether lease_expire would find something: a lease, a grant, a one-time code or a sign-in that is over. */
bool leases_overdue(struct fsm *f, int64_t now_ms);

#endif
