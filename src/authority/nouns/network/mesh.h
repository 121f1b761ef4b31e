/* What others ask of the overlay. */
#ifndef RAP_AUTHORITY_NOUN_MESH_H
#define RAP_AUTHORITY_NOUN_MESH_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

#define FSM_SQL_MESH_(more)                                                                   \
    "SELECT c.id AS cluster_id, coalesce(s.overlay, 0) AS overlay,"                            \
    " coalesce(s.synthetic, 0) AS synthetic, " more "s.updated_at FROM clusters c"             \
    " LEFT JOIN mesh_settings s ON s.cluster_id = c.id"
#define FSM_SQL_MESH FSM_SQL_MESH_("s.cut_off_after_ms, ")
#define FSM_SQL_MESH_BEFORE FSM_SQL_MESH_("NULL AS cut_off_after_ms, ")
#define FSM_SQL_NODE_MESH                                                                     \
    "SELECT m.node_id, n.name AS node_name, m.overlay, m.synthetic, m.kind, m.region,"         \
    " m.bandwidth_mbps, m.trust, m.updated_at FROM node_mesh_settings m"                       \
    " LEFT JOIN nodes n ON n.id = m.node_id"
void query_node_mesh(struct fsm *f, const char *node_id, struct mp_writer *w, struct mp_doc *d);
/* Whether the node answers test traffic, by its own setting or by the cluster's. */
bool mesh_synthetic_is_on(struct db *db, const char *node_id);

#endif
