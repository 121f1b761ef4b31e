/* Rollouts as the leader and people look them up. Nothing here changes the state. */
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/membership/place.h"
#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/workload.h"

#define HALTED_ROLLOUTS                                                                                \
    "SELECT o.id, w.name AS workload, (SELECT n.name || ': ' || r.detail FROM rollout_nodes r JOIN" \
    " nodes n ON n.id = r.node_id WHERE r.rollout_id = o.id AND r.status = 'failed' AND r.detail <> ''" \
    " ORDER BY r.ended_at DESC LIMIT 1) AS failure"                                                    \
    " FROM rollouts o LEFT JOIN workloads w ON w.id = o.workload_id" \
    " WHERE o.status = 'halted' AND (w.id IS NOT NULL OR o.id = (" ROLLOUT_LATEST "))"

struct db_stmt *rollouts_halted(struct fsm *f)
{
    return db_prepare(fsm_db(f), HALTED_ROLLOUTS " ORDER BY o.id LIMIT 50");
}

bool rollout_is_halted(struct db *db, const char *id)
{
    return fsm_exists(fsm_select(db, HALTED_ROLLOUTS " AND o.id = ?", id)) == 1;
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

/* clang-format off */
#define NODES_OF_ROLLOUT(node_scope, only)                                                          \
    "SELECT n.id, n.name, n.config_index, r.status, r.detail, r.go, r.told_at, r.ended_at, EXISTS"  \
    " (SELECT 1 FROM cluster_authorities a WHERE a.node_id = n.id AND a.status <> 'removed') AS"    \
    " authority, EXISTS (SELECT 1 FROM node_role_assignments a WHERE a.node_id = n.id AND a.role"   \
    " IN ('relay-node', 'core-mesh', 'entry-node') AND a.status = 'active') AS relay,"              \
    " coalesce(s.region, '') AS region, " node_scope " AS scope, " node_scope " <> "                \
    ROLLOUT_SCOPE_OF("?1") " AS excluded, EXISTS (SELECT 1 FROM node_releases b JOIN rollouts o ON" \
    " o.id = b.rollout_id WHERE b.node_id = n.id AND b.status = 'trying' AND o.id <> ?1 AND"        \
    " o.status <> 'ended') AS busy FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id"     \
    " LEFT JOIN node_mesh_settings s ON s.node_id = n.id LEFT JOIN node_releases r ON r.node_id ="  \
    " n.id AND r.rollout_id = ?1 WHERE m.membership_status = 'active' AND n.device_id IS NULL"      \
    only " ORDER BY n.name, n.id"
#define PINNED_NODE "SELECT ref FROM rollout_places WHERE rollout_id = ?1 AND ring = -1 AND kind = 'node'"

struct db_stmt *rollout_nodes(struct fsm *f, const char *id)
{
    static const char all[] = ROLLOUT_WITH_FOLLOWERS NODES_OF_ROLLOUT(ROLLOUT_NODE_SCOPE, "");
    static const char pinned[] = ROLLOUT_WITH_FOLLOWERS NODES_OF_ROLLOUT(
        ROLLOUT_NODE_SCOPE, " AND n.id IN (" PINNED_NODE " UNION SELECT node_id FROM cluster_authorities)");
    const bool is_pin = fsm_exists(fsm_select(fsm_db(f), PINNED_NODE, id)) == 1;
    return fsm_select(fsm_db(f), is_pin ? pinned : all, id);
}
/* clang-format on */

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

/* clang-format off */
#define LIVE_ROLLOUTS                                                                                                 \
    "SELECT o.id, o.status, o.back, o.at_most, o.failures, o.window_ms, o.watch_ms, "                                 \
    ROLLOUT_SCOPE_OF("o.id") " AS scope, coalesce(o.resumed_at, o.created_at) AS running_since FROM rollouts o WHERE" \
    " o.workload_id IS NULL AND o.status <> 'ended' ORDER BY scope DESC"

struct db_stmt *rollouts_live(struct fsm *f)
{
    return db_prepare(fsm_db(f), LIVE_ROLLOUTS);
}

struct db_stmt *rollouts_halted_in_scopes(struct db *db)
{
    return db_prepare(db,
        "SELECT o.id, p.kind, coalesce((SELECT name FROM nodes WHERE id = p.ref), p.ref) AS name,"
        " o.detail FROM rollouts o JOIN rollout_places p ON p.rollout_id = o.id AND p.ring = -1"
        " WHERE o.status = 'halted' ORDER BY o.id");
}

struct db_stmt *rollout_nodes_left_behind(struct db *db)
{
    return db_prepare(db, ROLLOUT_WITH_FOLLOWERS
        "SELECT o.id, coalesce((SELECT version FROM releases WHERE id = o.release_id), 'packaged')"
        " AS version, count(*) AS nodes, min(n.name) AS example FROM node_releases r JOIN rollouts"
        " o ON o.id = r.rollout_id JOIN nodes n ON n.id = r.node_id JOIN cluster_memberships m ON"
        " m.node_id = r.node_id WHERE r.status = 'failed' AND o.status = 'done' AND"
        " m.membership_status = 'active' AND " ROLLOUT_NODE_SCOPE " = " ROLLOUT_SCOPE_OF("o.id")
        " GROUP BY o.id ORDER BY o.id");
}
/* clang-format on */

struct db_stmt *rollout_releases_in_use(struct db *db)
{
    return db_prepare(db, "SELECT id, version FROM releases WHERE NOT blocked AND id IN (SELECT"
                          " release_id FROM rollouts WHERE status <> 'ended') ORDER BY id");
}

struct db_stmt *rollout_counts(struct db *db)
{
    return db_prepare(
        db, "SELECT count(*) FILTER (WHERE status = 'running') AS running, count(*) FILTER (WHERE "
            "status = 'paused') AS paused,"
            " count(*) FILTER (WHERE status = 'halted') AS halted, (SELECT count(*) FROM "
            "node_releases r JOIN"
            " rollouts o ON o.id = r.rollout_id WHERE r.status = 'failed' AND o.status <> 'ended')"
            " AS failed_nodes, (SELECT count(*) FROM releases WHERE blocked) AS blocked_releases"
            " FROM rollouts");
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
                      " rollout_id = ? AND ring >= 0 ORDER BY ring DESC, number",
                      id);
}
