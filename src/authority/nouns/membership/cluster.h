/* What others ask of the cluster. */
#ifndef RAP_AUTHORITY_NOUN_CLUSTER_H
#define RAP_AUTHORITY_NOUN_CLUSTER_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

#define FSM_SQL_CLUSTER_(which_nodes, more)                                                                        \
    "SELECT c.id, c.name, c.slug, c.status, c.region, c.created_at, c.updated_at,"             \
    " c.config_version, c.test_telemetry,"                                                     \
    " (SELECT root_id FROM cluster_trust_roots WHERE status = 'active') AS root_id,"           \
    " p.epoch, p.term, p.\"index\","                                                           \
    " (SELECT count(*) FROM nodes WHERE enrollment_status = 'enrolled'" which_nodes ")"\
    " AS nodes_count," more       \
    " (SELECT count(*) FROM cluster_authorities WHERE status <> 'removed')"                    \
    "   AS authorities_count,"                                                                 \
    " (SELECT count(*) FROM node_join_requests WHERE status = 'pending')"                      \
    "   AS pending_requests_count"                                                             \
    " FROM clusters c LEFT JOIN authority_applied p ON p.cluster_id = c.id"
#define FSM_SQL_CLUSTER FSM_SQL_CLUSTER_("", "")

/* The name of a node, and of the cluster. `out` is "" when there is none, and after an error of the database (<0). */
int fsm_node_name(struct db *db, const char *node_id, char out[NAME_MAX_BYTES + 1]);
int fsm_cluster_name(struct db *db, char out[NAME_MAX_BYTES + 1]);

#endif
