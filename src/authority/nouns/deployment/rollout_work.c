/* Rollouts of manifests: a workload's new one on its way to the nodes that run it. The leader moves them on (maintenance/rollouts_work.c) by
 * the same command and the same rule as releases:
 *
 *     unapproved ──> running <──> paused        a node: (no row) ──> told <─> done ──> back
 *                      │  └─────> halted                            └───┴───> failed
 *                      └──> done, ended
 *
 * Who was told, or is done, has the manifest of the rollout; everybody else that of the workload. When it is done, that one becomes the
 * workload's. On the way back nodes leave it, a few at a time, until it has ended. There is one rollout of each workload. */
#include "authority/nouns/membership/place.h"
#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/deployment/workload_consent.h"
#include "authority/nouns/deployment/workload_history.h"
#include "authority/nouns/deployment/workload_release.h"
#include "authority/nouns/deployment/workload_restart.h"

#include "base/text.h"
#include "wire/workload_spec.h"

#define WINDOW_MS 300000 /* images are fetched in it */

struct work {
    char id[UUID_TEXT_MAX];
    char status[16];
    bool back;
    int64_t have; /* nodes that run it, and have the manifest that is on its way */
};

/* 0: there is none. */
static int get(struct fsm_ctx *x, const char *workload, struct work *ret)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id, status, back, (SELECT count(*) FROM rollout_nodes WHERE rollout_id ="
               " o.id AND status IN ('told', 'done') AND node_id IN (SELECT id FROM"
               " (" FSM_SQL_WORKLOAD_NODES "))) AS have FROM rollouts o WHERE workload_id = ?1");
    db_bind_text(st, workload);
    int rc = db_step(st);
    *ret = (struct work){.have = 0};
    if (rc == 1) {
        (void)snprintf(ret->id, sizeof ret->id, "%s", db_col_text(st, "id"));
        (void)snprintf(ret->status, sizeof ret->status, "%s", db_col_text(st, "status"));
        ret->back = db_col_int(st, "back") != 0;
        ret->have = db_col_int(st, "have");
    }
    db_done(st);
    return rc;
}

static bool is_open(const struct work *w)
{
    return strcmp(w->status, "running") == 0 || strcmp(w->status, "paused") == 0 ||
           strcmp(w->status, "halted") == 0;
}

static int answer(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, FSM_SQL_ROLLOUT " WHERE o.id = ?", id);
}

static int run_on(struct fsm_ctx *x, const char *sql, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, sql);
    db_bind_text(st, id);
    return db_run(st);
}

int rollout_work_forget(struct fsm_ctx *x, const char *workload)
{
    static const char *const sql[] = {
        "DELETE FROM rollout_nodes WHERE rollout_id IN (SELECT id FROM rollouts WHERE workload_id "
        "= ?)",
        "DELETE FROM rollout_places WHERE rollout_id IN (SELECT id FROM rollouts WHERE workload_id "
        "= ?)",
        "DELETE FROM rollouts WHERE workload_id = ?",
    };
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(sql); i++) {
        rc = run_on(x, sql[i], workload);
    }
    return rc;
}

/* --- it begins --- */

int rollout_work_judge(struct prepare *p, struct blob name, const struct uuid *id)
{
    struct workload_spec spec;
    struct errmsg unread = ERRMSG_INIT; /* what a later release wrote */
    char text[UUID_TEXT_MAX];
    uuid_format(id, text);
    struct db_stmt *st = db_prepare(
        fsm_db(p->fsm), "SELECT manifest FROM workloads WHERE name = ?1 UNION ALL SELECT"
                        " manifest_before FROM rollouts WHERE workload_id = ?2 AND status = 'done'"
                        " AND manifest_before IS NOT NULL");
    db_bind_textn(st, (const char *)name.data, name.len);
    db_bind_text(st, text);
    bool once = db_step(st) == 1 && workload_spec_parse(blob_str(db_col_text(st, "manifest")),
                                                        &spec, NULL, &unread) == 0;
    if (once) {
        once = spec.restart == RESTART_NEVER;
        workload_spec_fini(&spec);
    }
    db_done(st);
    return once ? errmsg_set(p->em, -ERR_CONFLICT,
                             "the current manifest has `restart: never` and would run again on a "
                             "rollback; apply the new manifest without a rollout")
                : 0;
}

struct places {
    struct place all[WORKLOAD_PLACES_MAX];
    uint32_t count;
};

static int take_place(struct fsm_ctx *x, void *data, uint32_t number, const struct place *p)
{
    struct places *all = data;
    (void)x;
    (void)number;
    for (uint32_t i = 0; i < all->count; i++) {
        if (strcmp(all->all[i].kind, p->kind) == 0 && strcmp(all->all[i].ref, p->ref) == 0) {
            return 0;
        }
    }
    CHECK(all->count < ARRAY_SIZE(all->all)); /* the command has no more */
    all->all[all->count++] = *p;
    return 0;
}

/* Where it runs is one matter for all nodes, and changes at once. */
static int check_places(struct fsm_ctx *x, const struct mp_list *nodes, const char *workload)
{
    struct places all = {.count = 0};
    int64_t had = 0;
    int rc = place_read_all(x, nodes, &all, take_place);
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT count(*) FROM workload_places WHERE workload_id = ?");
    db_bind_text(st, workload);
    rc = rc != 0 ? (db_done(st), rc) : fsm_one_int(st, &had);
    bool same = had == (int64_t)all.count;
    for (uint32_t i = 0; rc >= 0 && same && i < all.count; i++) {
        st = db_prepare(x->db, "SELECT 1 FROM workload_places WHERE workload_id = ? AND kind = ?"
                               " AND ref = ?");
        db_bind_text(st, workload);
        db_bind_text(st, all.all[i].kind);
        db_bind_text(st, all.all[i].ref);
        rc = fsm_exists(st);
        same = rc == 1;
    }
    return rc < 0 ? rc
           : same ? 0
                  : fsm_refuse(x, -ERR_CONFLICT, WHY(rollout_changes_placement),
                               "a rollout cannot change the nodes on which a workload runs; apply "
                               "the current manifest to the new set of nodes first");
}

static int check_runs(struct fsm_ctx *x, const char *workload)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM workloads WHERE id = ? AND desired = 'running'");
    db_bind_text(st, workload);
    int rc = fsm_exists(st);
    return rc == 0  ? fsm_refuse(x, -ERR_CONFLICT, WHY(workload_stopped),
                                 "the workload is stopped, so a rollout cannot check its health; "
                                  "start the workload first")
           : rc < 0 ? rc
                    : 0;
}

/* A canary that does not run it would say nothing of it. */
static int check_canaries(struct fsm_ctx *x, const char *id, const char *workload)
{
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT coalesce((SELECT name FROM nodes WHERE id = p.ref), p.ref) AS name FROM"
        " rollout_places p WHERE p.rollout_id = ?2 AND p.ring = 0 AND p.kind = 'node' AND"
        " p.ref NOT IN (SELECT id FROM (" FSM_SQL_WORKLOAD_NODES ")) ORDER BY p.number LIMIT 1");
    db_bind_text(st, workload);
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = fsm_refuse(x, -ERR_INVALID, WHY(canary_node_invalid, db_col_text(st, "name")),
                        "node %s does not run the workload, so it cannot be a canary",
                        db_col_text(st, "name"));
    }
    db_done(st);
    return rc;
}

struct begin {
    const char *id, *workload;
    struct blob manifest;
    uint64_t at_most;
    int64_t window_ms, watch_ms;
};

static int insert(struct fsm_ctx *x, const struct begin *b, const char *digest)
{
    bool waits = digest[0] != '\0';
    struct db_stmt *st = db_prepare(
        x->db,
        /* verbatim */
        "INSERT INTO rollouts (id, cluster_id, workload_id, manifest, digest, applied_by, back,"
        " status, detail, at_most, failures, window_ms, watch_ms, created_at) VALUES (?1, ?2, ?3,"
        " ?4, ?5, ?6, 0, ?7, (SELECT 'a second person approves its privileges: `rap workload "
        "approve '"
        " || name || ' --digest ' || substr(?5, 1, ?12) || '`' FROM workloads WHERE id = ?3 AND ?5"
        " IS NOT NULL), ?8, 0, ?9, ?10, ?11)");
    db_bind_text(st, b->id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, b->workload);
    db_bind_textn(st, (const char *)b->manifest.data, b->manifest.len);
    db_bind_opt(st, blob_str(digest));
    db_bind_opt(st, workload_applied_by(x, waits));
    db_bind_text(st, waits ? "unapproved" : "running");
    db_bind_int(st, rollout_at_most(b->at_most));
    db_bind_int(st, b->window_ms);
    db_bind_int(st, b->watch_ms);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, WORKLOAD_DIGEST_SEEN);
    return db_run(st);
}

/* What is run, and by whom, is in the audit for good. */
static int begin(struct fsm_ctx *x, const struct begin *b)
{
    char digest[WORKLOAD_DIGEST_SIZE];
    char manifest[WORKLOAD_MANIFEST_MAX + 1];
    text_copy(manifest, sizeof manifest, b->manifest);
    int rc = rollout_work_forget(x, b->workload);
    rc = rc != 0 ? rc : workload_digest(x, b->workload, b->manifest, digest);
    rc = rc != 0 ? rc : insert(x, b, digest);
    if (rc == 0) {
        struct fsm_json j;
        const struct fsm_audit a = {
            .event = "rollout_started", .subject_type = "workload", .subject_id = b->workload};
        fsm_json_begin(&j);
        fsm_json_text(&j, "rollout", b->id);
        fsm_json_text(&j, "manifest", manifest);
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
        fsm_json_fini(&j);
    }
    return rc;
}

int rollout_work_brought(struct fsm_ctx *x, const char *workload, struct blob manifest)
{
    struct db_stmt *st = db_prepare(
        x->db, x->v->level < LEVEL_30
                   ? "SELECT 1 FROM rollouts o JOIN workloads w ON w.id = o.workload_id WHERE"
                     " w.id = ?1 AND o.status = 'done' AND w.manifest = ?2"
                   : "SELECT 1 FROM rollouts o JOIN workloads w ON w.id = o.workload_id WHERE"
                     " w.id = ?1 AND (o.status = 'done' OR o.restart = 1) AND w.manifest = ?2");
    db_bind_text(st, workload);
    db_bind_textn(st, (const char *)manifest.data, manifest.len);
    return fsm_exists(st);
}

/* 1: it is what the last one brought, or is about to. */
static int is_the_same(struct fsm_ctx *x, const struct work *last, const char *workload,
                       struct blob manifest)
{
    if (last->back ||
        (strcmp(last->status, "running") != 0 && strcmp(last->status, "paused") != 0)) {
        return rollout_work_brought(x, workload, manifest);
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM rollouts WHERE id = ? AND manifest = ?");
    db_bind_text(st, last->id);
    db_bind_textn(st, (const char *)manifest.data, manifest.len);
    return last->have > 0 ? fsm_exists(st) : (db_done(st), 0);
}

int rollout_work_begin(struct fsm_ctx *x, const struct workload_apply *b, const char *workload)
{
    char id[UUID_TEXT_MAX];
    struct work last;
    int rc = get(x, workload, &last);
    rc = rc < 0 ? rc : check_places(x, &b->nodes, workload);
    rc = rc != 0 ? rc : is_the_same(x, &last, workload, b->manifest);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    const int restart = workload_restart_is(x->db, x->v->level, last.id);
    if (restart < 0) {
        return restart;
    }
    if (is_open(&last) && last.have > 0 && restart == 0) {
        return fsm_refuse(x, -ERR_CONFLICT,
                          WHY(rollout_in_progress, (long long)last.have, (int)b->name.len,
                              (const char *)b->name.data),
                          "%lld nodes of the workload have the manifest of another rollout; wait "
                          "for that rollout, or run `rap rollout back --workload %.*s`, whose "
                          "--dry-run names any data that the nodes would set aside",
                          (long long)last.have, (int)b->name.len, (const char *)b->name.data);
    }
    const struct begin all = {.id = fsm_id(&b->workload_id, id),
                              .workload = workload,
                              .manifest = b->manifest,
                              .at_most = b->at_most,
                              .window_ms = rollout_window(b->window_ms, WINDOW_MS),
                              .watch_ms = rollout_watch(b->watch_ms)};
    rc = check_runs(x, workload);
    rc = rc != 0 ? rc : begin(x, &all);
    rc = rc != 0 ? rc : rollout_put_places(x, id, &b->canary, &b->rings);
    return rc != 0 ? rc : check_canaries(x, id, workload);
}

int rollout_work_approve(struct fsm_ctx *x, const char *workload)
{
    struct work w;
    int rc = get(x, workload, &w);
    if (rc != 1 || strcmp(w.status, "unapproved") != 0) {
        return rc < 0 ? rc : 0;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE rollouts SET approved_by = ?, status ="
                                           " 'running', detail = NULL WHERE id = ?");
    db_bind_textn(st, (const char *)x->actor_id.data, x->actor_id.len);
    db_bind_text(st, w.id);
    rc = db_run(st);
    return rc != 0 ? rc : 1;
}

/* --- pause, resume, back --- */

static int set_status(struct fsm_ctx *x, const char *id, struct blob status, struct blob detail,
                      bool over)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE rollouts SET status = ?1, detail = ?2, ended_at"
                                           " = CASE WHEN ?3 THEN ?4 END WHERE id = ?5");
    db_bind_textn(st, (const char *)status.data, status.len);
    db_bind_opt(st, detail);
    db_bind_int(st, over);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, id);
    return db_run(st);
}

int rollout_work_set(struct fsm_ctx *x, const struct rollout_set *b)
{
    char workload[UUID_TEXT_MAX];
    struct work w;
    int rc = get(x, fsm_id(&b->workload_id, workload), &w);
    if (rc < 0) {
        return rc;
    }
    bool running = strcmp(w.status, "running") == 0;
    if (b->paused ? !running : running || !is_open(&w)) {
        return b->paused
                   ? fsm_refuse(x, -ERR_CONFLICT, WHY_VARIANT(rollout_not_running, 2),
                                "no rollout of this workload is running: see `rap rollout list`")
                   : fsm_refuse(
                         x, -ERR_CONFLICT, WHY_VARIANT(rollout_not_paused, 2),
                         "no rollout of this workload is paused or halted: see `rap rollout list`");
    }
    /* Who failed has another turn: what was wrong may have been the host. */
    rc = b->paused
             ? 0
             : run_on(x, "DELETE FROM rollout_nodes WHERE rollout_id = ? AND status = 'failed'",
                      w.id);
    rc = rc != 0
             ? rc
             : set_status(x, w.id, blob_str(b->paused ? "paused" : "running"), b->reason, false);
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, b->paused ? "rollout_paused" : "rollout_resumed", "workload",
                                    workload, "reason", b->reason);
    return rc != 0 ? rc : answer(x, w.id);
}

/* Lets nodes that leave the rollout's manifest set its data aside. node NULL: all nodes. */
static int consent_to_return(struct fsm_ctx *x, const char *id, const char *node)
{
    char workload[UUID_TEXT_MAX], from[WORKLOAD_MANIFEST_MAX + 1], to[WORKLOAD_MANIFEST_MAX + 1];
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT w.id, o.manifest, iif(o.status = 'done', o.manifest_before, w.manifest) AS previous"
        " FROM rollouts o JOIN workloads w ON w.id = o.workload_id WHERE o.id = ?",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(workload, sizeof workload, blob_str(db_col_text(st, "id")));
        text_copy(from, sizeof from, blob_str(db_col_text(st, "manifest")));
        text_copy(to, sizeof to, blob_str(db_col_text(st, "previous")));
    }
    db_done(st);
    return rc != 1 ? rc : workload_consent_return(x, workload, node, blob_str(from), blob_str(to));
}

/* All nodes have it: the manifest before is a new one. */
static int begin_before(struct fsm_ctx *x, const struct rollout_start *b, const char *workload,
                        const char *last)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(x->db, "SELECT coalesce(manifest_before, '') AS manifest FROM"
                                           " rollouts WHERE id = ?");
    db_bind_text(st, last);
    int rc = db_step(st);
    char *manifest = xstrdup(rc == 1 ? db_col_text(st, "manifest") : "");
    db_done(st);
    rc = rc == 1 ? workload_check_room(x, workload, strlen(manifest)) : rc < 0 ? rc : -ERR_CORRUPT;
    if (rc == 0) { /* The policy may have changed, or the release may be blocked. */
        struct buf same;
        buf_init(&same, WORKLOAD_MANIFEST_MAX);
        rc = workload_release_resolve(x, blob_str(manifest), &same);
        buf_fini(&same);
    }
    if (rc == 0) {
        rc = begin(x, &(struct begin){.id = fsm_id(&b->rollout_id, id),
                                      .workload = workload,
                                      .manifest = blob_str(manifest),
                                      .at_most = b->at_most,
                                      .window_ms = WINDOW_MS});
    }
    free(manifest);
    return rc != 0 ? rc : answer(x, id);
}

int rollout_work_back(struct fsm_ctx *x, const struct rollout_start *b)
{
    char workload[UUID_TEXT_MAX];
    struct work w;
    int rc = get(x, fsm_id(&b->workload_id, workload), &w);
    if (rc < 0) {
        return rc;
    }
    const int restart = workload_restart_is(x->db, x->v->level, w.id);
    if (restart < 0) {
        return restart;
    }
    rc = consent_to_return(x, w.id, NULL);
    if (rc != 0) {
        return rc;
    }
    const bool done = strcmp(w.status, "done") == 0;
    if (done && restart == 0) {
        return begin_before(x, b, workload, w.id);
    }
    if (done || w.status[0] == '\0' || strcmp(w.status, "ended") == 0) {
        return fsm_refuse(
            x, -ERR_NOT_FOUND, WHY_VARIANT(rollout_not_found, 2),
            "the current manifest was not applied by a rollout, so it cannot be rolled back");
    }
    bool left = is_open(&w) && w.have > 0 && restart == 0;
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE rollouts SET back = 1, at_most = ? WHERE id = ?");
    db_bind_int(st, rollout_at_most(b->at_most));
    db_bind_text(st, w.id);
    rc = db_run(st);
    rc = rc != 0 ? rc
                 : set_status(x, w.id, blob_str(left ? "running" : "ended"),
                              blob_str("called back"), !left);
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, "rollout_called_back", "workload", workload, "rollout",
                                    blob_str(w.id));
    return rc != 0 ? rc : answer(x, w.id);
}

/* --- what the leader does --- */

int rollout_work_has(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM rollouts WHERE id = ? AND workload_id IS NOT NULL");
    db_bind_text(st, id);
    return fsm_exists(st);
}

/* A restore or a recovery can bring back a rollout that has ended long ago, and whose nodes then seem to be late. */
static int consent_after_failure(struct fsm_ctx *x, const char *id, const char *node)
{
    const int rc = fsm_exists(fsm_select(x->db,
                                         "SELECT 1 FROM rollouts o JOIN cluster_recoveries r ON"
                                         " r.created_at >= o.created_at WHERE o.id = ?",
                                         id));
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    return consent_to_return(x, id, node);
}

static int step_node(struct fsm_ctx *x, const struct rollout_step *b, const char *id)
{
    char node[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM nodes WHERE id = ?");
    db_bind_text(st, fsm_id(&b->node_id, node));
    int rc = fsm_exists(st);
    if (rc != 1) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY_VARIANT(node_not_found, 2),
                                   "the node does not exist");
    }
    rc = workload_restart_step(x, b);
    if (rc != 0) {
        return rc;
    }
    /* Since when it has another manifest, and since when it is well with it. */
    bool turns = blob_equal(b->status, blob_str("told")) || blob_equal(b->status, blob_str("back"));
    st = db_prepare(
        x->db,
        "INSERT INTO rollout_nodes (node_id, rollout_id, cluster_id, status, detail, told_at,"
        " ended_at) VALUES (?1, ?2, ?3, ?4, ?5, ?6, CASE WHEN NOT ?7 THEN ?6 END) ON"
        " CONFLICT (node_id, rollout_id) DO UPDATE SET status = ?4, detail = ?5, told_at ="
        " CASE WHEN ?7 THEN ?6 ELSE told_at END, ended_at = CASE WHEN NOT ?7 THEN ?6 END");
    db_bind_text(st, node);
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->status.data, b->status.len);
    db_bind_opt(st, b->detail);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, turns);
    rc = db_run(st);
    if (rc != 0 || !blob_equal(b->status, blob_str("failed"))) {
        return rc;
    }
    rc = fsm_audit_simple(x, "node_manifest_failed", "node", node, "detail", b->detail);
    return rc != 0 ? rc : consent_after_failure(x, id, node);
}

/* What everybody has is the workload's own. */
static int promote(struct fsm_ctx *x, const char *id)
{
    int rc = run_on(x,
                    "UPDATE rollouts SET manifest_before = (SELECT manifest FROM workloads WHERE"
                    " id = workload_id) WHERE id = ?",
                    id);
    struct db_stmt *st = db_prepare(
        x->db,
        "UPDATE workloads SET (manifest, digest, applied_by, approved_by) = (SELECT manifest,"
        " digest, applied_by, approved_by FROM rollouts WHERE id = ?1), updated_at = ?2"
        " WHERE id = (SELECT workload_id FROM rollouts WHERE id = ?1)");
    db_bind_text(st, id);
    db_bind_int(st, x->now_ms);
    return rc != 0 ? (db_done(st), rc) : db_run(st);
}

/* A rolling restart has no manifest to promote. */
static int finish(struct fsm_ctx *x, const char *id)
{
    char workload[UUID_TEXT_MAX];
    int rc = workload_restart_is(x->db, x->v->level, id);
    if (rc == 0) {
        rc = fsm_one_text(fsm_select(x->db, "SELECT workload_id FROM rollouts WHERE id = ?", id),
                          workload, sizeof workload);
        rc = rc < 0 ? rc : workload_history_begin(x, workload);
        rc = rc != 0 ? rc : promote(x, id);
        rc = rc != 0 ? rc : workload_history_add(x, workload, "rollout", false);
    }
    return rc < 0 ? rc : 0;
}

/* The leader asks for a step by what it sees, and people may have said otherwise since. What is a fact is noted all the same. */
static int check_step(struct fsm_ctx *x, const struct rollout_step *b, const char *id)
{
    static const struct {
        const char *word;
        bool one, back, is_fact;
    } steps[] = {
        {"told", true, false, false},  {"done", true, false, true},
        {"failed", true, false, true}, {"back", true, true, false},
        {"done", false, false, false}, {"halted", false, false, true},
        {"ended", false, true, false},
    };
    bool one = !uuid_is_nil(&b->node_id), known = false, fits = false;
    char node[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db, "SELECT status, back, EXISTS (SELECT 1 FROM rollout_nodes WHERE rollout_id = o.id"
               " AND node_id = ?2 AND status = 'done') AS has FROM rollouts o WHERE id = ?1 AND"
               " status IN (" ROLLOUT_OPEN ")");
    db_bind_text(st, id);
    db_bind_text(st, fsm_id(&b->node_id, node));
    int rc = db_step(st);
    bool has = rc == 1 && db_col_int(st, "has") != 0; /* "told": it is not well any more */
    bool back = rc == 1 && db_col_int(st, "back") != 0;
    bool running = rc == 1 && strcmp(db_col_text(st, "status"), "running") == 0;
    db_done(st);
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        if (steps[i].one == one && blob_equal(b->status, blob_str(steps[i].word))) {
            known = true;
            fits = steps[i].back == back && (running || has || steps[i].is_fact);
        }
    }
    return rc < 0 ? rc
           : rc == 0
               ? fsm_refuse(x, -ERR_CONFLICT, WHY(rollout_finished), "the rollout has finished")
           : !known ? fsm_refuse(x, -ERR_INVALID, WHY(rollout_step_invalid),
                                 "invalid rollout step: its status is unknown")
           : !fits  ? fsm_refuse(x, -ERR_CONFLICT, WHY_VARIANT(rollout_paused, 2),
                                 "the rollout is paused or was rolled back")
                    : 0;
}

int rollout_work_step(struct fsm_ctx *x, const struct rollout_step *b, const char *id)
{
    bool one = !uuid_is_nil(&b->node_id);
    int rc = check_step(x, b, id);
    if (rc != 0) {
        return rc;
    }
    if (one) {
        rc = step_node(x, b, id);
    } else {
        bool done = blob_equal(b->status, blob_str("done"));
        bool halted = blob_equal(b->status, blob_str("halted"));
        rc = done ? finish(x, id) : 0;
        rc = rc != 0 ? rc : set_status(x, id, b->status, b->detail, !halted);
        rc = rc != 0 ? rc
                     : fsm_audit_simple(x, halted ? "rollout_halted" : "rollout_done", "rollout",
                                        id, "detail", b->detail);
    }
    return rc != 0 ? rc : answer(x, id);
}
