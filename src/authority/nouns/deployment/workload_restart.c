#include "authority/nouns/deployment/workload_restart.h"

#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/state/command.h"

#define WINDOW_MS 300000
#define WATCH_MS 10000

int workload_restart_is(struct db *db, unsigned level, const char *rollout_id)
{
    if (level < LEVEL_ROLLING_RESTARTS) {
        return 0;
    }
    return fsm_exists(
        fsm_select(db, "SELECT 1 FROM rollouts WHERE id = ? AND restart = 1", rollout_id));
}

int workload_restart_step(struct fsm_ctx *x, const struct rollout_step *b)
{
    char rollout[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
    if (x->v->level < LEVEL_ROLLING_RESTARTS || !blob_equal(b->status, blob_str("told"))) {
        return 0;
    }
    /* A node that has a row was restarted already, and only has to become ready again. */
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO workload_node_starts (node_id, workload_id, cluster_id, starts) SELECT"
               " ?2, workload_id, cluster_id, 1 FROM rollouts WHERE id = ?1 AND restart = 1 AND NOT"
               " EXISTS (SELECT 1 FROM rollout_nodes WHERE rollout_id = ?1 AND node_id = ?2) ON"
               " CONFLICT (node_id, workload_id) DO UPDATE SET starts = starts + 1");
    db_bind_text(st, fsm_id(&b->rollout_id, rollout));
    db_bind_text(st, fsm_id(&b->node_id, node));
    return db_run(st);
}

/* A halted rolling restart may be replaced, because no node has anything to roll back. */
static int check_can_restart(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT name, desired = 'running' AND (digest IS NULL OR approved_by IS NOT NULL) AS runs,"
        " EXISTS (SELECT 1 FROM rollouts WHERE workload_id = w.id AND status IN (" ROLLOUT_OPEN
        ", 'unapproved') AND (restart IS NULL OR status <> 'halted')) AS busy FROM workloads w"
        " WHERE id = ?",
        id);
    int rc = db_step(st);
    if (rc == 1) {
        const char *name = db_col_text(st, "name");
        rc = 0;
        if (db_col_int(st, "runs") == 0) {
            rc = fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_not_running),
                            "workload %s is stopped or not approved: see `rap workload show %s`",
                            name, name);
        } else if (db_col_int(st, "busy") != 0) {
            rc = fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_rollout_unfinished),
                            "a rollout of workload %s is unfinished: see `rap rollout show %s`",
                            name, name);
        }
    }
    db_done(st);
    return rc;
}

static int judge_restart(struct prepare *p, const void *body)
{
    const struct workload_rolling_restart *b = body;
    const struct mp_list none = {.count = 0};
    return rollout_judge(p, b->window_ms, b->watch_ms, &none, &none);
}

COMMAND(workload_rolling_restart, IN_CLUSTER, WIDENS, .judge = judge_restart,
        .asked = {ASKED(workload_rolling_restart, workload, rolling_restart,
                        AT(workload_id, workloads), FRESH(rollout_id), NUMBER(at_most, "at_most"),
                        TIME(window_ms, "window"), TIME(watch_ms, "watch"))});
int fsm_workload_rolling_restart(struct fsm_ctx *x, const struct workload_rolling_restart *b)
{
    char id[UUID_TEXT_MAX], rollout[UUID_TEXT_MAX];
    int rc = workload_must_exist(x, fsm_id(&b->workload_id, id));
    if (rc == 0) {
        rc = check_can_restart(x, id);
    }
    if (rc == 0) {
        rc = rollout_work_forget(x, id);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO rollouts (id, cluster_id, workload_id, manifest, restart, back, status,"
               " at_most, failures, window_ms, watch_ms, created_at) SELECT ?2, cluster_id, id,"
               " manifest, 1, 0, 'running', ?3, 0, ?4, ?5, ?6 FROM workloads WHERE id = ?1");
    db_bind_text(st, id);
    db_bind_text(st, fsm_id(&b->rollout_id, rollout));
    db_bind_int(st, b->at_most == 0 ? 1 : rollout_at_most(b->at_most));
    db_bind_int(st, rollout_window(b->window_ms, WINDOW_MS));
    db_bind_int(st, b->watch_ms == 0 ? WATCH_MS : rollout_watch(b->watch_ms));
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0) {
        rc = fsm_audit_simple(x, "workload_rolling_restart_started", "workload", id, "rollout",
                              blob_str(rollout));
    }
    return rc != 0 ? rc : workload_put(x, id);
}
