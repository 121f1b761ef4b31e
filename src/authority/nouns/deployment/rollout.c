/* Rollouts: which node is to run which release. The leader moves nodes on, a few at a time (maintenance/rollouts.c), by a command for each,
 * so that a successor goes on where it was:
 *
 *     running <──> paused        a node: (no row) ──> told ──> trying ──> done
 *       │  └─────> halted                                          └───────┴─> failed: it went back by itself
 *       └──> done                any ──> ended: another one has begun in its scope, or it was canceled
 *
 * Who is told fetches the program, and then asks whether to begin: so nobody who was off tries what was called off meanwhile.
 * Who is done asks again when its files were damaged. */
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/membership/place.h"
#include "authority/nouns/deployment/component_release.h"
#include "authority/nouns/deployment/channel.h"
#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/release_check.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/node_config/told.h"
#include "authority/nouns/deployment/workload.h"

#include "authority/state/command.h"
#include "authority/nouns/references.h"
#include "pki/release.h"

/* The rollout of a channel or of a pinned node counts only once it has reached an authority. */
bool rollout_holds_levels(struct fsm *f)
{
    return fsm_exists(db_prepare(
               fsm_db(f),
               "SELECT 1 FROM rollouts o WHERE status IN (" ROLLOUT_OPEN ") AND workload_id IS NULL"
               " AND (id IN (SELECT rollout_id FROM node_releases JOIN cluster_authorities USING"
               " (node_id)) OR '' = " ROLLOUT_SCOPE_OF("o.id") ")")) == 1;
}

static int answer(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_30 ? FSM_SQL_SCOPED_ROLLOUT " WHERE o.id = ?"
                                               : FSM_SQL_ROLLOUT " WHERE o.id = ?",
                       id);
}

/* --- start --- */

/* Reads the last rollout of the channel, or of the cluster for an empty name. Returns 0 if there was none. */
static int get_last(struct fsm_ctx *x, struct blob channel, struct rollout_record *ret)
{
    char scope[ROLLOUT_SCOPE_MAX];
    const int rc = fsm_rollout_scope_of_channel(x, channel, scope);
    *ret = (struct rollout_record){.id = ""};
    return rc != 0 ? rc : rollout_scope_last(x->db, scope, ret);
}

static int refuse_two_targets(struct fsm_ctx *x)
{
    return fsm_refuse(x, -ERR_INVALID, WHY_NEW(rollout_target_ambiguous),
                      "specify either a workload or a channel, not both");
}

/* Cluster rollouts set the channels only while no group follows one, so that they never move a follower. */
static int sets_channels(struct fsm_ctx *x, const char *scope)
{
    if (x->v->level < LEVEL_30 || scope[0] != '\0') {
        return scope[0] == '\0';
    }
    const int rc = channel_is_followed(x->db, blob_str(""));
    return rc < 0 ? rc : !rc;
}

static int check_release(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT blocked FROM releases WHERE id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    bool blocked = rc == 1 && db_col_int(st, "blocked") != 0;
    db_done(st);
    return rc == 0   ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(release_not_found, id),
                                  "there is no release %s: see `rap release list`", id)
           : rc < 0  ? rc
           : blocked ? fsm_refuse(x, -ERR_DENIED, WHY(release_blocked), "this release is blocked")
                     : component_release_refuse(x, id);
}

static int check_target(struct fsm_ctx *x, const char *release)
{
    if (release[0] == '\0') {
        return 0; /* The installed packages need no signature. */
    }
    const int rc = check_release(x, release);
    return rc != 0 || x->v->level < LEVEL_30 ? rc : fsm_release_usable(x, release);
}

struct ring {
    const char *rollout;
    int first;
    bool each; /* a ring of its own */
};

static int insert_place(struct fsm_ctx *x, void *data, uint32_t number, const struct place *p)
{
    const struct ring *r = data;
    struct db_stmt *st = db_prepare(x->db, "INSERT INTO rollout_places (rollout_id, ring, number,"
                                           " cluster_id, kind, ref) VALUES (?, ?, ?, ?, ?, ?)");
    db_bind_text(st, r->rollout);
    db_bind_int(st, r->first + (r->each ? (int64_t)number : 0));
    db_bind_int(st, number);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, p->kind);
    db_bind_text(st, p->ref);
    return db_run(st);
}

/* The last twenty stay to be looked at. */
static int forget_old(struct fsm_ctx *x)
{
#define OLD_                                                                                   \
    "SELECT id FROM rollouts WHERE workload_id IS NULL ORDER BY created_at DESC, id DESC LIMIT" \
    " 100 OFFSET 20"
    if (x->v->level >= LEVEL_30) {
        return fsm_objects_delete(
            x, OBJECT_ROLLOUT,
            db_prepare(
                x->db,
                "SELECT id FROM rollouts WHERE status = 'ended' AND id IS NOT (" ROLLOUT_LATEST
                ") AND id IN (SELECT id FROM rollouts WHERE workload_id IS NULL ORDER BY "
                "created_at DESC, id DESC LIMIT -1 OFFSET 20) ORDER BY id"),
            "pruned");
    }
    int rc = fsm_each(x, db_prepare(x->db, OLD_),
                      "DELETE FROM rollout_places WHERE rollout_id = ?");
    return rc != 0 ? rc : fsm_each(x, db_prepare(x->db, OLD_), "DELETE FROM rollouts WHERE id = ?");
}

/* Nodes that another rollout left in the middle are told anew, in their turn. */
static int end_last(struct fsm_ctx *x, const char *scope)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE rollouts SET status = 'ended', ended_at ="
               " coalesce(ended_at, ?) WHERE status <> 'ended' AND"
               " workload_id IS NULL AND ? = " ROLLOUT_SCOPE_OF("rollouts.id"));
    db_bind_int(st, x->now_ms);
    db_bind_text(st, scope);
    return db_run(st);
}

int rollout_put_places(struct fsm_ctx *x, const char *id, const struct mp_list *canary,
                       const struct mp_list *rings)
{
    struct ring first = {.rollout = id, .first = 0},
                then = {.rollout = id, .first = 1, .each = true};
    int rc = place_read_all(x, canary, &first, insert_place);
    return rc != 0 ? rc : place_read_all(x, rings, &then, insert_place);
}

int64_t rollout_window(uint64_t asked_ms, int64_t otherwise_ms)
{
    return asked_ms == 0                      ? otherwise_ms
           : asked_ms < ROLLOUT_WINDOW_MIN_MS ? ROLLOUT_WINDOW_MIN_MS
           : asked_ms > ROLLOUT_WINDOW_MAX_MS ? ROLLOUT_WINDOW_MAX_MS
                                              : (int64_t)asked_ms;
}

int64_t rollout_at_most(uint64_t asked)
{
    return asked == 0                  ? ROLLOUT_AT_MOST
           : asked > ROLLOUT_NODES_MAX ? ROLLOUT_NODES_MAX
                                       : (int64_t)asked;
}

int64_t rollout_watch(uint64_t asked_ms)
{
    return asked_ms == 0                     ? ROLLOUT_WATCH_MS
           : asked_ms > ROLLOUT_WATCH_MAX_MS ? ROLLOUT_WATCH_MAX_MS
                                             : (int64_t)asked_ms;
}

static int insert(struct fsm_ctx *x, const struct rollout_start *b, const char *id,
                  const char *release, const char *before)
{
    /* The start time orders the rollouts, so it rises even if the log's time was set back. */
    const int64_t after_last_ms = x->v->level < LEVEL_30
                                      ? 0
                                      : fsm_number(db_prepare(
                                            x->db,
                                            "SELECT coalesce(max(created_at), 0) + 1 FROM rollouts"
                                            " WHERE workload_id IS NULL"));
    struct db_stmt *st = db_prepare(
        x->db,
        "INSERT INTO rollouts (id, cluster_id, release_id, before_id, back, status, at_most,"
        " failures, window_ms, watch_ms, created_at) VALUES (?, ?, ?, ?, ?, 'running', ?, ?, ?,"
        " ?, ?)");
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, blob_str(release));
    db_bind_opt(st, blob_str(before));
    db_bind_int(st, b->back);
    db_bind_int(st, rollout_at_most(b->at_most));
    db_bind_int(st, b->failures > ROLLOUT_NODES_MAX ? ROLLOUT_NODES_MAX : (int64_t)b->failures);
    db_bind_int(st, rollout_window(b->window_ms, ROLLOUT_WINDOW_MS));
    db_bind_int(st, rollout_watch(b->watch_ms));
    db_bind_int(st, after_last_ms > x->now_ms ? after_last_ms : x->now_ms);
    return db_run(st);
}

/* A stall is measured from this time. */
static int set_resumed(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = fsm_select(x->db, "UPDATE rollouts SET resumed_at = ?2 WHERE id = ?1", id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

/* Replaces the scope's rollout. The caller writes the audit event. */
static int begin(struct fsm_ctx *x, const struct rollout_start *b, const char *id,
                 const char *scope, const char *release)
{
    char before[UUID_TEXT_MAX];
    (void)snprintf(before, sizeof before, "%s", release);
    int rc = b->back ? 0 : rollout_scope_previous(x->db, scope, release, before);
    rc = rc != 0 ? rc : check_target(x, release);
    rc = rc != 0 ? rc : end_last(x, scope);
    rc = rc != 0 ? rc : insert(x, b, id, release, before);
    rc = rc != 0 || x->v->level < LEVEL_30 ? rc : set_resumed(x, id);
    rc = rc != 0 ? rc : fsm_rollout_scope_put(x, id, scope);
    rc = rc != 0 ? rc : rollout_put_places(x, id, &b->canary, &b->rings);
    if (rc == 0 && x->v->level >= LEVEL_30 && release[0] != '\0') {
        fsm_release_warn_systems(x, release);
    }
    return rc != 0 ? rc : forget_old(x);
}

int fsm_rollout_begin_implied(struct fsm_ctx *x, const char *scope, const char *release_id,
                              const struct rollout_start *options)
{
    char seed[UUID_TEXT_MAX + 32], id[UUID_TEXT_MAX];
    uint8_t hash[PKI_HASH_BYTES];
    /* Every replica derives the same id. Each start adds an audit event, so no two seeds are equal. */
    (void)snprintf(seed, sizeof seed, "%s %llu", x->cluster_id,
                   (unsigned long long)x->v->audit_seq);
    pki_sha256(blob_str(seed), hash);
    const struct uuid derived = uuid_make(x->now_ms, hash);
    const int rc = begin(x, options, fsm_id(&derived, id), scope, release_id);
    return rc != 0 ? rc
                   : fsm_audit_simple(x, "rollout_started", "rollout", id, "release",
                                      blob_str(release_id));
}

/* One statement would break the unique constraint if the new candidate's row came first. Below level 30 it stays one,
 * because older replicas refuse the command in that case. */
static int make_candidate(struct fsm_ctx *x, const char *release)
{
    int rc = 0;
    if (x->v->level >= LEVEL_30) {
        rc = db_run(fsm_select(
            x->db, "UPDATE releases SET channel = NULL WHERE channel = 'candidate' AND id <> ?",
            release));
    }
    return rc != 0 ? rc
                   : db_run(fsm_select(x->db,
                                       "UPDATE releases SET channel = CASE WHEN id = ?1 THEN"
                                       " 'candidate' END WHERE channel = 'candidate' OR (id = ?1"
                                       " AND channel IS NULL)",
                                       release));
}

static int update_channels(struct fsm_ctx *x, const struct rollout_start *b, const char *release)
{
    if (b->channel.len > 0) {
        return fsm_channel_match_rollout(x, b->channel, release, b->back);
    }
    const int rc = b->back ? 0 : sets_channels(x, "");
    return rc == 1 ? make_candidate(x, release) : rc;
}

static int check_followed(struct fsm_ctx *x, struct blob channel)
{
    const int rc = channel.len == 0 ? 1 : channel_is_followed(x->db, channel);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(channel_not_followed),
                          "no group follows channel %.*s: see `rap channel list`", (int)channel.len,
                          (const char *)channel.data);
    }
    return rc < 0 ? rc : 0;
}

int rollout_judge(struct prepare *p, uint64_t window_ms, uint64_t watch_ms,
                  const struct mp_list *canary, const struct mp_list *rings)
{
    if (window_ms != 0 && (int64_t)window_ms != rollout_window(window_ms, 0)) {
        return errmsg_set(p->em, -ERR_INVALID, "the rollout's window must be between 5s and 10m");
    }
    if (watch_ms != 0 && (int64_t)watch_ms != rollout_watch(watch_ms)) {
        return errmsg_set(p->em, -ERR_INVALID,
                          "the rollout's soak time is too long: watch must be at most 7d");
    }
    int rc = place_judge(p, canary);
    return rc != 0 ? rc : place_judge(p, rings);
}

static int judge_start(struct prepare *p, const void *body)
{
    const struct rollout_start *b = body;
    int rc = uuid_is_nil(&b->workload_id)
                 ? 0
                 : rollout_work_judge(p, blob_of(NULL, 0), &b->workload_id);
    return rc != 0 ? rc : rollout_judge(p, b->window_ms, b->watch_ms, &b->canary, &b->rings);
}

COMMAND(rollout_start, IN_CLUSTER, WIDENS, .judge = judge_start,
        .asked = {ASKED(rollout_start, rollout, start, FRESH(rollout_id),
                        NAMED(release_id, "release", releases), IS(back, 0), LIST(canary, "canary"),
                        LIST(rings, "ring"), NUMBER(at_most, "at_most"),
                        NUMBER(failures, "failures"), TIME(window_ms, "window"),
                        TIME(watch_ms, "watch"), MADE(workload_id),
                        TEXT(channel, "channel", .since = LEVEL_30)),
                  ASKED(rollout_start, rollout, back, FRESH(rollout_id), MADE(release_id),
                        IS(back, 1), LIST(canary, "canary"), LIST(rings, "ring"),
                        NUMBER(at_most, "at_most"), IS(failures, 0), IS(window_ms, 0),
                        IS(watch_ms, 0), NAMED(workload_id, "workload", workloads),
                        TEXT(channel, "channel", .since = LEVEL_30))});

int fsm_rollout_start(struct fsm_ctx *x, const struct rollout_start *b)
{
    char id[UUID_TEXT_MAX], named[UUID_TEXT_MAX];
    struct rollout_record last;
    const char *release = fsm_id(&b->release_id, named);
    if (!uuid_is_nil(&b->workload_id) && b->channel.len > 0) {
        return refuse_two_targets(x);
    }
    if (!uuid_is_nil(&b->workload_id)) {
        return b->back ? rollout_work_back(x, b)
                       : fsm_refuse(x, -ERR_INVALID, WHY(rollout_manifest_not_allowed),
                                    "a manifest can be rolled out only by applying its workload");
    }
    int rc = get_last(x, b->channel, &last);
    if (rc < 0) {
        return rc;
    }
    if (b->back && rc == 0) {
        return fsm_refuse(
            x, -ERR_NOT_FOUND, WHY(rollout_not_found),
            "no rollout exists, so the nodes run the version of their installed packages");
    }
    if (b->back && !uuid_is_nil(&b->release_id)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(rollback_target_invalid),
            "a rollback returns to the previous release and cannot specify a release");
    }
    release = b->back ? last.before : release;
    rc = check_followed(x, b->channel);
    rc = rc != 0 ? rc : begin(x, b, fsm_id(&b->rollout_id, id), last.scope, release);
    rc = rc != 0 ? rc : update_channels(x, b, release);
    rc = rc != 0
             ? rc
             : fsm_audit_simple(x, "rollout_started", "rollout", id, "release", blob_str(release));
    return rc != 0 ? rc : answer(x, id);
}

/* --- pause, resume --- */

static int set_status(struct fsm_ctx *x, const char *id, const char *status, struct blob detail,
                      bool over)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE rollouts SET status = ?, detail = ?, ended_at = ? WHERE id = ?");
    db_bind_text(st, status);
    db_bind_opt(st, detail);
    if (over) {
        db_bind_int(st, x->now_ms);
    } else {
        db_bind_null(st);
    }
    db_bind_text(st, id);
    return db_run(st);
}

/* A rollout forgives the nodes that have failed so far, and only another rollout tries them again. From level 30 a
 * rollback tries them again itself, because it is not complete without them. */
static int reset_failures(struct fsm_ctx *x, const struct rollout_record *last)
{
#define FAILED_NODES "(SELECT count(*) FROM node_releases WHERE rollout_id = ?1 AND status = 'failed')"
    if (x->v->level < LEVEL_30) {
        return db_run(fsm_select(
            x->db, "UPDATE rollouts SET failures = failures + " FAILED_NODES " WHERE id = ?1",
            last->id));
    }
    if (last->back) {
        struct db_stmt *st = fsm_select(x->db,
                                        "UPDATE node_releases SET status = 'told', go = NULL,"
                                        " detail = NULL, ended_at = NULL, told_at = ?2 WHERE"
                                        " rollout_id = ?1 AND status = 'failed'",
                                        last->id);
        db_bind_int(st, x->now_ms);
        const int rc = db_run(st);
        if (rc != 0) {
            return rc;
        }
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE rollouts SET failure_limit = coalesce(failure_limit, failures), failures ="
        " coalesce(failure_limit, failures) + " FAILED_NODES ", resumed_at = ?2 WHERE id = ?1",
        last->id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

COMMAND(rollout_set, IN_CLUSTER, WIDENS_UNLESS(paused), TAKES_AWAY_IF(paused),
        .asked = {ASKED(rollout_set, rollout, pause, IS(paused, 1), TEXT(reason, "reason"),
                        NAMED(workload_id, "workload", workloads),
                        TEXT(channel, "channel", .since = LEVEL_30)),
                  ASKED(rollout_set, rollout, resume, IS(paused, 0), TEXT(reason, "reason"),
                        NAMED(workload_id, "workload", workloads),
                        TEXT(channel, "channel", .since = LEVEL_30))});

int fsm_rollout_set(struct fsm_ctx *x, const struct rollout_set *b)
{
    struct rollout_record last;
    if (!uuid_is_nil(&b->workload_id) && b->channel.len > 0) {
        return refuse_two_targets(x);
    }
    if (!uuid_is_nil(&b->workload_id)) {
        return rollout_work_set(x, b);
    }
    int rc = get_last(x, b->channel, &last);
    if (rc < 0) {
        return rc;
    }
    bool running = strcmp(last.status, "running") == 0;
    bool held = strcmp(last.status, "paused") == 0 || strcmp(last.status, "halted") == 0;
    if (b->paused ? !running : !held) {
        return b->paused ? fsm_refuse(x, -ERR_CONFLICT, WHY(rollout_not_running),
                                      "no rollout is running: see `rap rollout show`")
                         : fsm_refuse(x, -ERR_CONFLICT, WHY(rollout_not_paused),
                                      "no rollout is paused or halted: see `rap rollout show`");
    }
    rc = b->paused ? 0 : check_target(x, last.release);
    rc = rc != 0 || b->paused ? rc : reset_failures(x, &last);
    rc = rc != 0 ? rc : set_status(x, last.id, b->paused ? "paused" : "running", b->reason, false);
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, b->paused ? "rollout_paused" : "rollout_resumed", "rollout",
                                    last.id, "reason", b->reason);
    return rc != 0 ? rc : answer(x, last.id);
}

/* --- what the leader does --- */

static int step_node(struct fsm_ctx *x, const struct rollout_record *last,
                     const struct rollout_step *b, const char *node)
{
    struct db_stmt *st;
    if (blob_equal(b->status, blob_str("told"))) {
        st = db_prepare(
            x->db, "INSERT INTO node_releases (node_id, cluster_id, rollout_id, release_id, status,"
                   " told_at) VALUES (?1, ?2, ?3, ?4, 'told', ?5) ON CONFLICT (node_id) DO UPDATE"
                   " SET before_id = CASE WHEN status = 'done' THEN release_id ELSE before_id END,"
                   " rollout_id = ?3, release_id = ?4, status = 'told', go = NULL, detail = NULL,"
                   " told_at = ?5, ended_at = NULL");
        db_bind_text(st, node);
        db_bind_text(st, x->cluster_id);
        db_bind_text(st, last->id);
        db_bind_opt(st, blob_str(last->release));
        db_bind_int(st, x->now_ms);
        return db_run(st);
    }
    if (blob_equal(b->status, blob_str("trying"))) {
        char go[UUID_TEXT_MAX];
        st = db_prepare(x->db, "UPDATE node_releases SET status = 'trying', go = ?, told_at = ?"
                               " WHERE node_id = ? AND rollout_id = ? AND status IN ('told',"
                               " 'trying', 'done')");
        db_bind_text(st, fsm_id(&b->go, go));
        db_bind_int(st, x->now_ms);
        db_bind_text(st, node);
        db_bind_text(st, last->id);
        return db_run(st);
    }
    st = db_prepare(x->db, "UPDATE node_releases SET status = ?, detail = ?, ended_at = ? WHERE"
                           " node_id = ? AND rollout_id = ?");
    db_bind_textn(st, (const char *)b->status.data, b->status.len);
    db_bind_opt(st, b->detail);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, node);
    db_bind_text(st, last->id);
    int rc = db_run(st);
    return rc != 0 || !blob_equal(b->status, blob_str("failed"))
               ? rc
               : fsm_audit_simple(x, "node_release_failed", "node", node, "detail", b->detail);
}

/* What everybody runs is `current`, and what they ran before `stable`, unless people went back from that. */
static int promote(struct fsm_ctx *x, const struct rollout_record *last)
{
    static const struct {
        bool back, forth;
        const char *sql;
    } steps[] = {
        {true, false, "UPDATE releases SET channel = NULL WHERE id <> ?1 AND channel = 'current'"},
        {false, true,
         "UPDATE releases SET channel = NULL WHERE id <> ?1 AND channel = 'stable' AND EXISTS"
         " (SELECT 1 FROM releases WHERE channel = 'current' AND id <> ?1)"},
        {false, true,
         "UPDATE releases SET channel = 'stable' WHERE id <> ?1 AND channel = 'current'"},
        {true, true, "UPDATE releases SET channel = 'current' WHERE id = ?1"},
    };
    int rc = sets_channels(x, last->scope);
    if (rc != 1) {
        return rc;
    }
    rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(steps); i++) {
        if (last->back ? steps[i].back : steps[i].forth && last->release[0] != '\0') {
            struct db_stmt *st = db_prepare(x->db, steps[i].sql);
            db_bind_text(st, last->release);
            rc = db_run(st);
        }
    }
    return rc;
}

/* The leader may have proposed a step before it saw that the node was pinned, or moved to another group. */
static int check_scope(struct fsm_ctx *x, const struct rollout_record *last,
                       const struct rollout_step *b, const char *node)
{
    const bool begins = blob_equal(b->status, blob_str("told")) ||
                        blob_equal(b->status, blob_str("trying"));
    const int rc = begins && x->v->level >= LEVEL_30
                       ? rollout_scope_has_node(x->db, last->scope, node)
                       : 1;
    if (rc == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(node_outside_rollout),
                          "the node is no longer part of this rollout");
    }
    return rc < 0 ? rc : 0;
}

COMMAND_OF_NOBODY(rollout_step);

int fsm_rollout_step(struct fsm_ctx *x, const struct rollout_step *b)
{
    static const char *const of_nodes[] = {"told", "trying", "done", "failed"};
    static const char *const of_all[] = {"done", "halted"};
    char id[UUID_TEXT_MAX], node[UUID_TEXT_MAX];
    struct rollout_record last;
    bool one = !uuid_is_nil(&b->node_id), known = false;
    int rc = rollout_work_has(x, fsm_id(&b->rollout_id, id));
    if (rc != 0) {
        return rc < 0 ? rc : rollout_work_step(x, b, id);
    }
    rc = rollout_scope_last_like(x->db, id, &last);
    if (rc < 0) {
        return rc;
    }
    if (strcmp(last.id, id) != 0 || strcmp(last.status, "ended") == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(rollout_superseded),
                          "cannot advance the rollout: another rollout has started since");
    }
    /* The leader may have asked for more before it saw that people want no more. */
    const bool held = strcmp(last.status, "paused") == 0 || strcmp(last.status, "halted") == 0;
    if (held &&
        (blob_equal(b->status, blob_str("told")) || blob_equal(b->status, blob_str("trying")) ||
         (!one && blob_equal(b->status, blob_str("done"))))) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(rollout_paused), "the rollout is paused");
    }
    for (size_t i = 0; i < (one ? ARRAY_SIZE(of_nodes) : ARRAY_SIZE(of_all)); i++) {
        known = known || blob_equal(b->status, blob_str(one ? of_nodes[i] : of_all[i]));
    }
    if (!known) {
        return fsm_refuse(x, -ERR_INVALID, WHY(rollout_step_invalid),
                          "invalid rollout step: its status is unknown");
    }
    if (one) {
        struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM nodes WHERE id = ?");
        db_bind_text(st, fsm_id(&b->node_id, node));
        rc = fsm_exists(st);
        if (rc != 1) {
            return rc < 0 ? rc
                          : fsm_refuse(x, -ERR_NOT_FOUND, WHY_VARIANT(node_not_found, 2),
                                       "the node does not exist");
        }
        rc = check_scope(x, &last, b, node);
        rc = rc != 0 ? rc : step_node(x, &last, b, node);
    } else {
        bool done = blob_equal(b->status, blob_str("done"));
        char status[16];
        text_copy(status, sizeof status, b->status);
        rc = set_status(x, id, status, b->detail, done);
        rc = rc != 0 || !done ? rc : promote(x, &last);
        rc = rc != 0 ? rc
                     : fsm_audit_simple(x, done ? "rollout_done" : "rollout_halted", "rollout", id,
                                        "detail", b->detail);
    }
    return rc != 0 ? rc : answer(x, id);
}

COMMAND(rollout_pin, IN_CLUSTER, WIDENS,
        .asked = {ASKED(rollout_pin, rollout, pin, AT(node_id, nodes), IS(pinned, 1)),
                  ASKED(rollout_pin, rollout, unpin, AT(node_id, nodes), IS(pinned, 0))});

int fsm_rollout_pin(struct fsm_ctx *x, const struct rollout_pin *b)
{
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, b->pinned
                   ? "INSERT INTO rollout_pins (node_id, cluster_id, pinned_at) VALUES (?1, ?2,"
                     " ?3) ON CONFLICT DO NOTHING"
                   : "DELETE FROM rollout_pins WHERE node_id = ?1 AND ?2 <> ?3");
    db_bind_text(st, n.id);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_release_pin_cancel(x, n.id,
                                    b->pinned ? "the node was pinned to its present version"
                                              : "the node was unpinned");
    }
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, b->pinned ? "node_pinned" : "node_unpinned", "node", n.id,
                                    "name", blob_str(n.name));
    return rc != 0
               ? rc
               : fsm_doc_put(x,
                             "SELECT n.id AS node_id, n.name AS node_name, EXISTS (SELECT 1 FROM"
                             " rollout_pins p WHERE p.node_id = n.id) AS pinned FROM nodes n"
                             " WHERE n.id = ?",
                             n.id);
}

/* SQL: the scope that "latest", "channel:NAME" or "node:NAME" stands for. */
#define SCOPE_OF_NAME                                                                       \
    "CASE WHEN ?1 = 'latest' THEN '' WHEN ?1 GLOB 'channel:*' THEN ?1 ELSE (SELECT 'node:'" \
    " || id FROM nodes WHERE 'node:' || name = ?1 AND enrollment_status = 'enrolled') END"

ROWS(rollouts,
     .find = {.noun = "rollout",
              .reason = "rollout_not_found",
              .list = "rap rollout list",
              QUERY_IDS("rollouts", "id"),
              .by_name = ROLLOUT_LAST_OF(SCOPE_OF_NAME),
              .by_name2 = "SELECT o.id FROM rollouts o JOIN workloads w ON w.id = o.workload_id"
                          " WHERE w.name = ?1"},
     .query = {{.one = FSM_SQL_SCOPED_ROLLOUT " WHERE o.id = ?",
                .page = FSM_SQL_SCOPED_ROLLOUT " WHERE o.id > ?1 ORDER BY o.id LIMIT ?2"}});
