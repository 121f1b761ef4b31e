/* Releases and rollouts in the state: what others ask of them. */
#ifndef RAP_AUTHORITY_NOUN_RELEASE_H
#define RAP_AUTHORITY_NOUN_RELEASE_H

#include "authority/nouns/deployment/rollout_scope.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* SQL: the id of the last cluster rollout of a release. */
#define ROLLOUT_LATEST ROLLOUT_LAST_OF("''")

#define FSM_SQL_ROLLOUT_PLACES_(where)                                                          \
    "(SELECT json_group_array(place) FROM (SELECT CASE p.kind WHEN 'all' THEN 'all' WHEN 'node' THEN" \
    " coalesce(n.name, p.ref) WHEN 'group' THEN 'group:' || coalesce(g.name, p.ref) ELSE p.kind || ':'" \
    " || p.ref END AS place FROM rollout_places p LEFT JOIN nodes n ON p.kind = 'node' AND n.id = p.ref" \
    " LEFT JOIN node_groups g ON p.kind = 'group' AND g.id = p.ref WHERE p.rollout_id = o.id AND " where \
    " ORDER BY p.ring, p.number))"
#define FSM_SQL_ROLLOUT_(more)                                                                 \
    "SELECT o.id, o.cluster_id, o.release_id, (SELECT name FROM workloads WHERE id = o.workload_id) AS workload," \
    " o.manifest, o.digest,"                                                                     \
    " CASE WHEN o.workload_id IS NOT NULL THEN (SELECT name FROM workloads WHERE id = o.workload_id)" \
    " WHEN o.release_id IS NULL THEN 'packaged' ELSE"                                            \
    " (SELECT version FROM releases WHERE id = o.release_id) END AS version, CASE WHEN o.workload_id IS NOT NULL THEN NULL WHEN o.before_id"  \
    " IS NULL THEN 'packaged' ELSE (SELECT version FROM releases WHERE id = o.before_id) END AS"     \
    " before_version, o.back, o.status, o.detail, o.at_most, o.failures, o.window_ms, o.watch_ms, " \
    FSM_SQL_ROLLOUT_PLACES_("p.ring = 0") " AS canary, " FSM_SQL_ROLLOUT_PLACES_("p.ring > 0")       \
    " AS rings, (SELECT count(*) FROM node_releases WHERE rollout_id = o.id AND status = 'done') +"  \
    " (SELECT count(*) FROM rollout_nodes WHERE rollout_id = o.id AND status = 'done') AS" \
    " done_count, (SELECT count(*) FROM node_releases WHERE rollout_id = o.id AND status = 'failed')" \
    " + (SELECT count(*) FROM rollout_nodes WHERE rollout_id = o.id AND status = 'failed')" \
    " AS failed_count, o.created_at, o.ended_at" more " FROM rollouts o"
#define FSM_SQL_ROLLOUT FSM_SQL_ROLLOUT_("")
/* For queries, and for the results of commands from level 30. */
#define FSM_SQL_SCOPED_ROLLOUT                                                                  \
    FSM_SQL_ROLLOUT_(", CASE WHEN o.workload_id IS NULL THEN coalesce((SELECT p.kind || ':' ||" \
                     " coalesce((SELECT name FROM nodes WHERE id = p.ref), p.ref) FROM"         \
                     " rollout_places p WHERE p.rollout_id = o.id AND p.ring = -1), 'cluster')" \
                     " END AS scope")

/* Makes the release the result of the command. */
int fsm_release_answer(struct fsm_ctx *x, const char *id);

/* Whether a release is on its way and may still be taken back. The level must not rise then, because the older program
 * could not live with the change. */
bool rollout_holds_levels(struct fsm *f);

extern const struct rows rows_releases, rows_rollouts;
/* The version of the release with this number. False: there is no such release. */
bool release_version(struct db *db, uint64_t number, char *out, size_t size);

#endif
