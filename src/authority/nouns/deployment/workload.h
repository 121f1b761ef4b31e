/* Workloads in the state: where each runs. */
#ifndef RAP_AUTHORITY_FSM_WORKLOAD_H
#define RAP_AUTHORITY_FSM_WORKLOAD_H

#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"
#include "authority/state/rows.h"
#include "pki/pki.h"

#define WORKLOAD_DIGEST_SIZE (2 * PKI_HASH_BYTES + 1)

#define FSM_SQL_WORKLOAD                                                                            \
    "SELECT w.id, w.cluster_id, w.name, w.desired, w.manifest, (SELECT json_group_array(place) FROM" \
    " (SELECT CASE p.kind WHEN 'all' THEN 'all' WHEN 'node' THEN coalesce(n.name, p.ref) WHEN 'group'" \
    " THEN 'group:' || coalesce(g.name, p.ref) ELSE p.kind || ':' || p.ref END AS place"             \
    " FROM workload_places p LEFT JOIN nodes n ON p.kind = 'node' AND n.id = p.ref"                  \
    " LEFT JOIN node_groups g ON p.kind = 'group' AND g.id = p.ref WHERE p.workload_id = w.id"       \
    " ORDER BY 1)) AS places, w.created_at, w.updated_at, w.digest, w.applied_by, w.approved_by,"     \
    " (SELECT status FROM rollouts WHERE workload_id = w.id) AS rollout FROM workloads w"

/* Hosts that are to run the workload ?1: id, name, config_index. People's computers run none. */
#define FSM_SQL_WORKLOAD_NODES                                                                       \
    "SELECT n.id, n.name, n.config_index FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id"                \
    " WHERE m.membership_status = 'active' AND n.device_id IS NULL AND ("                            \
    "EXISTS (SELECT 1 FROM workload_places WHERE workload_id = ?1 AND kind = 'all')"                  \
    " OR n.id IN (SELECT ref FROM workload_places WHERE workload_id = ?1 AND kind = 'node')"         \
    " OR n.id IN (SELECT r.node_id FROM workload_places p JOIN node_role_assignments r ON r.role ="  \
    " p.ref AND " ROLE_SELECTS_WORKLOADS " WHERE p.workload_id = ?1 AND p.kind = 'role')"                   \
    " OR m.group_id IN (WITH RECURSIVE inside (id) AS (SELECT ref FROM workload_places WHERE"        \
    " workload_id = ?1 AND kind = 'group' UNION SELECT g.id FROM node_groups g JOIN inside i ON"     \
    " g.parent_group_id = i.id) SELECT id FROM inside)) ORDER BY n.name, n.id"

/* An approval compares so many digits of the workload's digest. With only 16, a person who applies manifests could make
 * two with the same digits, and exchange them before the approval. */
#define WORKLOAD_DIGEST_SEEN 32

/* told.c: a place leads to these nodes, a group to those inside it. */
int fsm_workload_place_config(struct fsm_ctx *x, const char *kind, const char *ref);
int fsm_workload_config(struct fsm_ctx *x, const char *workload_id);
/* The same for the workloads that name this component release, or any if `version` is NULL. */
int workload_tell_release_users(struct fsm_ctx *x, const char *version);

/* The digest of what a person approves: the manifest, and where the workload runs. "": the manifest asks for no
 * privileges, and from level 30 on not for root either. */
int workload_digest(struct fsm_ctx *x, const char *id, struct blob manifest,
                    char ret[WORKLOAD_DIGEST_SIZE]);
/* The value of the column applied_by. From level 30 on it is always set, so NULL marks a manifest from before the upgrade. */
struct blob workload_applied_by(const struct fsm_ctx *x, bool needs_approval);

/* The leader's check of one manifest. */
int workload_judge_apply(struct prepare *p, const void *body);
/* Applies one manifest and appends the workload's document to the result. cause: for the history. */
int workload_apply_one(struct fsm_ctx *x, const struct workload_apply *b, const char *cause);
int workload_must_exist(struct fsm_ctx *x, const char *id);
int workload_put(struct fsm_ctx *x, const char *id);

/* Whether a manifest of so many bytes has room beside those of all others. */
int workload_check_room(struct fsm_ctx *x, const char *id, size_t len);
/* The workloads that this role places on the node, by name: id, name, manifest. */
struct db_stmt *workloads_of_role(struct db *db, const char *role, const char *node_id);
/* The workloads that are placed on a node: id, name, manifest. Needs level 29. */
struct db_stmt *workloads_of_node(struct db *db, const char *node_id);
/* The workloads that should run, by name: id, name, unapproved (the workload waits for a second administrator) and
 * rollout_unapproved (its rollout does). */
struct db_stmt *workloads_wanted(struct db *db);
/* The hosts that are to run this workload, with the columns of FSM_SQL_WORKLOAD_NODES. */
struct db_stmt *workload_nodes(struct db *db, const char *id);

extern const struct rows rows_workloads;

#endif
