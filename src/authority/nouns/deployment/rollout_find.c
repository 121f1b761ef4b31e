/* Rollouts as the leader and people look them up. Nothing here changes the state. */
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/membership/place.h"
#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/workload.h"

struct db_stmt *rollouts_halted(struct fsm *f)
{
    return db_prepare(fsm_db(f),
                      "SELECT o.id, w.name AS workload FROM rollouts o LEFT JOIN workloads w ON"
                      " w.id = o.workload_id WHERE o.status = 'halted' AND (w.id IS NOT NULL OR"
                      " o.id = (" ROLLOUT_LATEST ")) ORDER BY o.id LIMIT 50");
}

bool rollout_is_canary(struct db *db, const char *rollout, const char *node)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT kind, ref FROM rollout_places WHERE rollout_id = ? AND ring = 0");
    bool found = false;
    db_bind_text(st, rollout);
    while (!found && db_step(st) == 1) {
        struct db_stmt *in = place_nodes(db, db_col_text(st, "kind"), db_col_text(st, "ref"));
        while (!found && db_step(in) == 1) {
            found = strcmp(db_col_text(in, "node_id"), node) == 0;
        }
        db_done(in);
    }
    db_done(st);
    return found;
}

void rollout_workload(struct db *db, const char *id, char ret[UUID_TEXT_MAX])
{
    (void)fsm_one_text(fsm_select(db, "SELECT workload_id FROM rollouts WHERE id = ?", id), ret,
                       UUID_TEXT_MAX);
}

struct db_stmt *rollout_nodes(struct db *db, const char *id)
{
    return fsm_select(
        db,
        "SELECT n.id, n.name, n.config_index, r.status, r.detail, r.go, r.told_at, r.ended_at, "
        "EXISTS (SELECT 1 FROM"
        " cluster_authorities a WHERE a.node_id = n.id AND a.status <> 'removed') AS authority, "
        "EXISTS"
        " (SELECT 1 FROM node_role_assignments a WHERE a.node_id = n.id AND a.role IN "
        "('relay-node',"
        " 'core-mesh', 'entry-node') AND a.status = 'active') AS relay, coalesce(s.region, '') AS "
        "region,"
        " EXISTS (SELECT 1 FROM rollout_pins p WHERE p.node_id = n.id) AS pinned"
        " FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id LEFT JOIN node_mesh_settings "
        "s ON"
        " s.node_id = n.id LEFT JOIN node_releases r ON r.node_id = n.id AND r.rollout_id = ?1"
        " WHERE m.membership_status = 'active' AND n.device_id IS NULL ORDER BY n.name, n.id",
        id);
}

struct db_stmt *rollout_work_nodes(struct db *db, const char *id, const char *workload)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT n.id, n.name, n.config_index, r.status, r.detail, r.told_at, r.ended_at FROM"
        " (" FSM_SQL_WORKLOAD_NODES ") n LEFT JOIN rollout_nodes r ON r.node_id = n.id"
        " AND r.rollout_id = ?2 ORDER BY n.name, n.id",
        workload);
    db_bind_text(st, id);
    return st;
}

struct db_stmt *rollout_latest(struct db *db)
{
    return db_prepare(db, "SELECT id, status, back, at_most, failures, window_ms,"
                          " watch_ms FROM rollouts WHERE id = (" ROLLOUT_LATEST ")");
}

struct db_stmt *rollout_work_after(struct db *db, const char *after)
{
    return fsm_select(db,
                      "SELECT o.id, o.workload_id, o.status, o.back, o.at_most, o.failures,"
                      " o.window_ms, o.watch_ms, w.updated_at FROM rollouts o JOIN workloads w ON"
                      " w.id = o.workload_id WHERE o.id > ? AND o.status IN (" ROLLOUT_OPEN
                      ") AND w.desired = 'running' ORDER BY o.id LIMIT 1",
                      after);
}

struct db_stmt *rollout_places(struct db *db, const char *id)
{
    return fsm_select(db,
                      "SELECT ring, kind, ref FROM rollout_places WHERE"
                      " rollout_id = ? ORDER BY ring DESC, number",
                      id);
}
