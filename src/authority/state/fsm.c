/* The engine: an entry is decoded whole before anything changes, its commands run in order inside
 * one transaction, and the first result of each request id is kept.
 *
 *   entry ── fsm_entry.c ──> commands ──┬─ cannot be read: refused, no trace stays
 *                                       ├─ seen id: the first result again (S4)
 *                                       └─ new: handler
 *                                            ok       -> changes stay
 *                                            refusal  -> changes undone, result and audit stay
 *                                            failure  -> the whole entry undone, replica stops
 *
 * A failure is one of this replica alone: its memory, or a program that is too old. Whatever follows from the command and
 * the rows is refused by all replicas alike, because a committed entry comes back at each start (decision 0045).
 *
 * Undoing one command needs a savepoint, which copies every page the command touches. Handlers
 * check before they write, so almost no refusal has anything to undo: an entry runs without
 * savepoints first, and once more with them when it turns out that one was needed. If the work that ends an entry
 * fails, a last attempt does that work after each command, so that only the command that causes the error is refused. */
#include "authority/state/fsm_entry.h"
#include "authority/state/fsm_cut.h"
#include "authority/state/fsm_error.h"
#include "authority/state/query_list.h"
#include "authority/state/refusal_target.h"
#include "authority/state/rehearsal.h"
#include "base/clock.h"

#define DOCS_MAX ((size_t)256 << 20)
#define WARNINGS_MAX_BYTES ((size_t)64 << 10)
#define PRUNE_PER_COMMAND 2

static struct fsm *fsm_around(const struct db_migration *schema, struct db *db)
{
    struct fsm *f = xcalloc(1, sizeof *f);
    f->schema = schema;
    f->db = db;
    f->vars.level = FSM_LEVEL_FIRST;
    fsm_segment_emit(f, 0);
    fsm_witness_reset(f);
    fsm_track_attach(f);
    return f;
}

int fsm_new_of(const struct db_migration *schema, struct fsm **ret, struct errmsg *em)
{
    struct db *db = NULL;
    const int rc = fsm_schema_new(schema, &db, em);
    if (rc == 0) {
        *ret = fsm_around(schema, db);
    }
    return rc;
}

int fsm_new_for_snapshot(struct fsm **ret, struct errmsg *em)
{
    struct db *db = NULL;
    const int rc = fsm_db_open(&db, em);
    if (rc == 0) {
        *ret = fsm_around(migrations_state, db);
    }
    return rc;
}

int fsm_new(struct fsm **ret, struct errmsg *em)
{
    return fsm_new_of(migrations_state, ret, em);
}

unsigned fsm_level(const struct fsm *f)
{
    return f->vars.level;
}

bool fsm_local_read_only(const struct fsm *f)
{
    return f->vars.local_read_only;
}

unsigned fsm_level_known(const struct fsm *f)
{
    return (unsigned)db_migrations_count(f->schema);
}

unsigned fsm_levels(void)
{
    return (unsigned)db_migrations_count(migrations_state);
}

void fsm_set_level_told(struct fsm *f, unsigned level)
{
    f->level_told = level;
}
void fsm_free(struct fsm *f)
{
    if (f == NULL) {
        return;
    }
    fsm_track_free(f);
    fsm_witness_reset(f);
    history_fini(&f->history);
    buf_fini(&f->segment_hashes);
    buf_fini(&f->segment_rows);
    query_orders_free(f->orders);
    db_close(f->db);
    free(f);
}

void fsm_position(const struct fsm *f, struct fsm_position *ret)
{
    *ret = (struct fsm_position){
        .epoch = f->vars.epoch,
        .term = f->vars.term,
        .index = f->vars.index,
        .time_ms = f->vars.time_ms,
        .config_index = f->vars.config_index,
        .audit_seq = f->vars.audit_seq,
    };
    memcpy(ret->digest, f->digest, sizeof ret->digest);
    memcpy(ret->audit_head, f->vars.audit_head, sizeof ret->audit_head);
}

struct db *fsm_db(struct fsm *f)
{
    return f->db;
}

/* --- results --- */

static void put_detail(struct mp_writer *w, const char *text)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "detail", text);
    mp_doc_end(w, &d);
}

static const char reused_detail[] =
    "the request ID was already used for another request; send the request with a new ID";

/* 1: there is a first result (or the id was used for something else), 0: there is none. kind 0:
 * any. */
static int find_result(struct db *db, const struct uuid *id, uint64_t kind, struct blob hash,
                       int *ret_rc, struct buf *doc)
{
    char text[UUID_TEXT_MAX];
    char hex[HEX32];
    struct db_stmt *st = db_prepare(db, "SELECT request_hash, kind, rc, doc FROM request_results"
                                        " WHERE request_id = ?");
    db_bind_text(st, fsm_id(id, text));
    int rc = db_step(st);
    if (rc == 1) {
        bool same = strcmp(db_col_text(st, "request_hash"), fsm_hex(hash, hex)) == 0 &&
                    (kind == 0 || (uint64_t)db_col_int(st, "kind") == kind);
        if (same) {
            *ret_rc = (int)db_col_int(st, "rc");
            fsm_result_put_repeated(*ret_rc, db_col_blob(st, "doc"), doc);
        } else {
            struct mp_writer w;
            mp_writer_init(&w, doc);
            put_detail(&w, reused_detail);
            *ret_rc = -ERR_REUSED_ID;
        }
    }
    db_done(st);
    return rc;
}

bool fsm_find_result(struct fsm *f, const struct uuid *request_id, struct blob request_hash,
                     int *ret_rc, struct buf *out)
{
    if (request_hash.len != 0 && request_hash.len != 32) {
        return false;
    }
    return find_result(f->db, request_id, 0, request_hash, ret_rc, out) == 1;
}

static int keep_result(struct fsm_ctx *x, int rc, struct blob doc)
{
    if (PLANTED("request_id_forgotten")) {
        return 0;
    }
    char id[UUID_TEXT_MAX];
    char hash[HEX32];
    struct db_stmt *st = db_prepare(x->db, "INSERT INTO request_results (request_id, request_hash,"
                                           " kind, rc, doc, \"index\", created_at)"
                                           " VALUES (?, ?, ?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(&x->cmd->request_id, id));
    db_bind_text(st, fsm_hex(x->cmd->request_hash, hash));
    db_bind_int(st, (int64_t)x->cmd->kind);
    db_bind_int(st, rc);
    db_bind_blob(st, doc);
    db_bind_int(st, (int64_t)x->index);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

/* Forgets results older than a day, a few at a time: seq rises with created_at, so the oldest row
 * tells whether there is anything to do. */
static int prune_results(struct fsm *f, int64_t now_ms, size_t max)
{
    for (size_t i = 0; i < max; i++) {
        struct db_stmt *st = db_prepare(
            f->db, "SELECT seq, created_at FROM request_results ORDER BY seq LIMIT 1");
        int rc = db_step(st);
        int64_t seq = rc == 1 ? db_col_int(st, "seq") : 0;
        int64_t at_ms = rc == 1 ? db_col_int(st, "created_at") : now_ms;
        at_ms = at_ms > now_ms ? fsm_clock_set_at(f->db, f->vars.level) : at_ms;
        bool old = at_ms < now_ms - FSM_RESULT_LIFE_MS;
        db_done(st);
        if (rc < 0 || !old) {
            return rc < 0 ? rc : 0;
        }
        st = db_prepare(f->db, "DELETE FROM request_results WHERE seq = ?");
        db_bind_int(st, seq);
        rc = db_run(st);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

/* --- one command --- */

/* Refusals that somebody should be able to find later: an enrolling host's, and every refused
 * high-risk act. Not what may succeed on a retry. */
static bool refusal_is_audited(const struct fsm_ctx *x, int rc)
{
    if (err_retryable(rc) || x->v->cluster_id[0] == '\0') {
        return false;
    }
    return x->cmd->kind == CMD_JOIN_SUBMIT || cmd_kind_high_risk(x->cmd->kind) || rc == -ERR_DENIED;
}

static int audit_refusal(struct fsm_ctx *x, int rc, const struct fsm_command *c)
{
    char fingerprint[HEX32];
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "command", cmd_kind_name(x->cmd->kind));
    fsm_json_text(&j, "error", err_slug(rc));
    fsm_json_text(&j, "detail", fsm_refusal_audit_detail(x));
    bool join = x->cmd->kind == CMD_JOIN_SUBMIT;
    int rv = x->v->level >= LEVEL_30 && !join ? refusal_target_add(x, &c->body, &j) : 0;
    if (join) {
        const struct join_submit *b = &c->body.join_submit;
        fsm_json_str(&j, "node_name", b->node_name);
        fsm_json_text(&j, "node_fingerprint", fsm_hex(b->fingerprint, fingerprint));
        fsm_json_str(&j, "source_address", b->source_address);
    }
    const struct fsm_audit a = {
        .event = join ? "join_denied" : "command_refused",
        .subject_type = join ? "join_request" : "command",
    };
    if (rv == 0) {
        rv = fsm_audit_add(x, &a, fsm_json_end(&j));
    }
    fsm_json_fini(&j);
    return rv;
}

/* Not an error of anybody's: run the entry again with savepoints. */
#define NEED_SAVEPOINTS 1

static int savepoint(struct fsm_ctx *x, const char *sql)
{
    return x->savepoints ? db_run(db_prepare(x->db, sql)) : 0;
}

/* What stood before a command. */
struct mark {
    struct fsm_vars vars;
    size_t changes_len, before_len, doc_at;
    size_t told_changes, told_before;
    struct db_faults faults;
};

static int undo(struct fsm_ctx *x, const struct mark *m)
{
    if (!x->savepoints && (x->f->changes.len != m->changes_len || fsm_overflow(x) != 0)) {
        return NEED_SAVEPOINTS;
    }
    int rc = savepoint(x, "ROLLBACK TO command");
    *x->v = m->vars;
    x->f->changes.len = m->changes_len;
    x->f->before.len = m->before_len;
    x->doc.out->len = m->doc_at;
    x->f->changes.err = x->f->before.err = x->doc.out->err = 0;
    x->f->told_changes = m->told_changes;
    x->f->told_before = m->told_before;
    x->config_changed = false;
    return rc;
}

static int run_handler(struct fsm_ctx *x, const struct fsm_command *c, const struct mark *at)
{
    bool config_changed = false;
    int result = fsm_dispatch(x, c, NULL);
    if (result == 0) {
        result = fsm_telling.applied(x, at->changes_len, at->before_len);
    }
    if (result == 0 && x->ends_entry) {
        result = fsm_telling.changed(x->f, &config_changed);
        x->config_changed = x->config_changed || config_changed;
    }
    /* The handler may have taken the error of such a statement for an empty result. */
    if (db_faults().misuses != at->faults.misuses) {
        x->refusal.reason = NULL;
        return -ERR_INTERNAL;
    }
    return result != 0 ? result : fsm_overflow(x);
}

/* No trace of it stays. */
static int undo_unread(struct fsm_ctx *x, const struct mark *at, const struct fsm_command *c,
                       struct fsm_result *ret)
{
    struct errmsg em = ERRMSG_INIT;
    int rc = undo(x, at);
    rc = rc != 0 ? rc : savepoint(x, "RELEASE command");
    ret->rc = fsm_command_certs_check(c, &em);
    ret->unread = true;
    put_detail(&x->doc, em.text);
    return rc;
}

/* Runs the handler and leaves its document in x->doc. 0 and ret, NEED_SAVEPOINTS, or a failure. */
static int run_new(struct fsm_ctx *x, const struct fsm_command *c, struct fsm_result *ret)
{
    const struct mark at = {.vars = *x->v,
                            .changes_len = x->f->changes.len,
                            .before_len = x->f->before.len,
                            .doc_at = x->doc.out->len,
                            .told_changes = x->f->told_changes,
                            .told_before = x->f->told_before,
                            .faults = db_faults()};
    int rc = savepoint(x, "SAVEPOINT command");
    if (rc != 0) {
        return rc;
    }
    x->v->time_ms = x->now_ms;
    int result = run_handler(x, c, &at);
    if (result == FSM_UNREAD) {
        return undo_unread(x, &at, c, ret);
    }
    if (result != 0 && x->refusal.reason == NULL) {
        if (fsm_error_is_local(x, at.faults, result)) {
            return result;
        }
        result = fsm_refuse_error(x, result);
    }
    if (result != 0) {
        rc = undo(x, &at);
        x->v->time_ms = x->now_ms;
        if (rc == 0 && refusal_is_audited(x, result)) {
            rc = audit_refusal(x, result, c);
        }
        fsm_refusal_put_stored(x);
    }
    if (rc == 0) {
        rc = savepoint(x, "RELEASE command");
    }
    struct blob doc = blob_of(x->doc.out->data + at.doc_at, x->doc.out->len - at.doc_at);
    if (rc == 0 && x->doc.out->err == 0 && !err_retryable(result)) {
        rc = keep_result(x, result, doc);
    }
    if (rc == 0 && x->doc.out->err == 0) {
        fsm_result_put_answer(x, result, at.doc_at);
    }
    if (rc == 0) {
        ret->rc = result;
    }
    return rc;
}

/* What is made of an entry while it is applied. */
struct run {
    struct fsm_command *list;
    size_t n;
    struct fsm_result *results;
    struct buf docs;
    struct fsm_rehearsal *rehearsal;
    bool savepoints, dry;
    bool ends_each_command; /* see fsm_ctx.ends_entry */
    bool config_changed;
};

/* S6: stamps never go back, whatever the clock of a new leader says. */
static int64_t effective_time(const struct fsm *f, const struct cmd *cmd)
{
    if (PLANTED("stamp_goes_back")) {
        return cmd->time_ms;
    }
    return cmd->time_ms > f->vars.time_ms ? cmd->time_ms : f->vars.time_ms;
}

/* Whoever proposed it is told; the state knows nothing of it. */
static int refuse_unread(struct fsm *f, struct run *run, struct fsm_command *c,
                         struct fsm_result *ret)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer w;
    mp_writer_init(&w, &run->docs);
    c->doc_at = run->docs.len;
    *ret = (struct fsm_result){
        .request_id = c->cmd.request_id,
        .kind = cmd_kind_name(c->cmd.kind) == NULL ? 0 : c->cmd.kind,
        .rc = fsm_command_check(c, f->vars.level, &em),
        .unread = true,
    };
    put_detail(&w, em.text);
    c->doc_len = run->docs.len - c->doc_at;
    return run->docs.err;
}

static int run_command(struct fsm *f, struct run *run, size_t i)
{
    struct fsm_command *c = &run->list[i];
    struct fsm_result *ret = &run->results[i];
    struct buf *docs = &run->docs;
    if (fsm_command_check(c, f->vars.level, NULL) != 0) {
        return refuse_unread(f, run, c, ret);
    }
    const struct cmd *cmd = &c->cmd;
    struct fsm_ctx x = {
        .f = f,
        .db = f->db,
        .v = &f->vars,
        .cmd = cmd,
        .now_ms = effective_time(f, cmd),
        .index = f->vars.index,
        .term = f->vars.term,
        .cluster_id = f->vars.cluster_id,
        .actor_kind = cmd->actor_kind,
        .actor_id = cmd->actor_id,
        .savepoints = run->savepoints,
        .ends_entry = run->ends_each_command,
        .dry = run->dry,
        .rehearsal = run->rehearsal,
    };
    if (PLANTED("fsm_uses_clock")) {
        x.now_ms = x.now_ms + clock_wall_ms() % 1000;
    }
    mp_writer_init(&x.doc, docs);
    *ret = (struct fsm_result){.request_id = cmd->request_id, .kind = cmd->kind};
    c->doc_at = docs->len;
    int rc = find_result(f->db, &cmd->request_id, cmd->kind, cmd->request_hash, &ret->rc, docs);
    if (rc == 1) {
        ret->replayed = ret->rc != -ERR_REUSED_ID;
        rc = 0;
    } else if (rc == 0) {
        buf_init(&x.warnings, WARNINGS_MAX_BYTES);
        rc = run_new(&x, c, ret);
        buf_fini(&x.warnings);
        run->config_changed = run->config_changed || x.config_changed;
    }
    c->doc_len = docs->len - c->doc_at;
    return rc != 0 ? rc : docs->err;
}

/* --- the entry --- */

static int write_position(struct fsm *f, bool config_changed)
{
    if (f->vars.cluster_id[0] == '\0') {
        return 0;
    }
    int rc = 0;
    if (config_changed) {
        f->vars.config_index = f->vars.index;
        struct db_stmt *st = db_prepare(
            f->db, "UPDATE clusters SET config_version = ?, updated_at = ? WHERE id = ?");
        db_bind_int(st, (int64_t)f->vars.index);
        db_bind_int(st, f->vars.time_ms);
        db_bind_text(st, f->vars.cluster_id);
        rc = db_run(st);
    }
    if (rc == 0) {
        struct db_stmt *st = db_prepare(
            f->db,
            "UPDATE authority_applied SET epoch = ?, term = ?, \"index\" = ? WHERE cluster_id = ?");
        db_bind_int(st, (int64_t)f->vars.epoch);
        db_bind_int(st, (int64_t)f->vars.term);
        db_bind_int(st, (int64_t)f->vars.index);
        db_bind_text(st, f->vars.cluster_id);
        rc = db_run(st);
    }
    return rc;
}

static void explain_failure(struct fsm *f, const struct fsm_command *c, size_t i, int rc,
                            struct errmsg *em)
{
    if (rc == -ERR_SCHEMA && c->cmd.kind == CMD_LEVEL_RAISE &&
        fsm_level_check(c->body.level_raise.level, em) != 0) {
        return;
    }
    (void)errmsg_set(em, rc, "%s (command %zu) cannot be applied: %s: %s",
                     cmd_kind_name(c->cmd.kind), i, err_text(rc), db_errmsg(f->db));
}

/* As NEED_SAVEPOINTS: run the entry again, and end it after each command. */
#define NEED_CULPRIT 2

static int end_entry(struct fsm *f, struct run *run)
{
    const struct db_faults before = db_faults();
    int rc = fsm_telling.changed(f, &run->config_changed);
    if (rc == 0 && db_faults().misuses != before.misuses) {
        rc = -ERR_INTERNAL;
    }
    if (rc == 0) {
        rc = f->changes.err != 0 ? f->changes.err : f->before.err;
    }
    /* A rehearsal makes its commands only once. */
    const bool may_repeat = !run->ends_each_command && run->rehearsal == NULL;
    return rc != 0 && may_repeat && db_faults().local == before.local ? NEED_CULPRIT : rc;
}

static int apply_commands(struct fsm *f, struct run *run, struct errmsg *em)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < run->n; i++) {
        rc = run_command(f, run, i);
        if (rc < 0) {
            explain_failure(f, &run->list[i], i, rc, em);
        }
    }
    if (rc == 0) {
        rc = prune_results(f, f->vars.time_ms, run->n * PRUNE_PER_COMMAND);
    }
    if (rc == 0) {
        rc = end_entry(f, run);
    }
    if (rc == 0) {
        rc = write_position(f, run->config_changed);
    }
    if (rc == 0) {
        rc = f->changes.err != 0 ? f->changes.err : f->before.err;
    }
    return rc;
}

/* Nothing of an attempt stays, but what run has of it. */
static void take_back(struct fsm *f, const struct fsm_vars *before)
{
    db_rollback(f->db);
    if (f->vars.level != before->level) {
        fsm_track_tables(f);
    }
    f->vars = *before;
    buf_clear(&f->changes);
    buf_clear(&f->before);
}

/* Everything up to the commit. On anything but 0 the transaction is rolled back and f as before. */
static int attempt(struct fsm *f, struct run *run, uint64_t index, uint64_t term, struct errmsg *em)
{
    struct fsm_vars before = f->vars;
    int rc = db_begin(f->db);
    if (rc != 0) {
        return errmsg_set(em, rc,
                          "cannot begin a transaction in this authority's state database: %s",
                          db_errmsg(f->db));
    }
    f->recording = true;
    f->told_changes = f->told_before = 0;
    f->vars.index = index;
    f->vars.term = term;
    rc = apply_commands(f, run, em);
    f->recording = false;
    if (rc != 0) {
        take_back(f, &before);
        run->config_changed = false;
        buf_clear(&run->docs);
    }
    return rc;
}

static int attempt_fully(struct fsm *f, struct run *run, uint64_t index, uint64_t term,
                         struct errmsg *em)
{
    int rc = attempt(f, run, index, term, em);
    if (rc == NEED_SAVEPOINTS) {
        run->savepoints = true;
        rc = attempt(f, run, index, term, em);
    }
    if (rc == NEED_CULPRIT) {
        run->savepoints = run->ends_each_command = true;
        rc = attempt(f, run, index, term, em);
    }
    CHECK(rc <= 0);
    return rc;
}

int fsm_would(struct fsm *f, struct blob command, int *ret_rc, struct buf *doc, struct errmsg *em)
{
    return fsm_rehearse(f, command, NULL, ret_rc, doc, em);
}

int fsm_rehearse(struct fsm *f, struct blob command, struct fsm_rehearsal *r, int *ret_rc,
                 struct buf *doc, struct errmsg *em)
{
    struct fsm_command one = {.doc_at = 0};
    struct fsm_result result = {.rc = 0};
    struct run run = {.list = &one,
                      .n = 1,
                      .results = &result,
                      .rehearsal = r,
                      .savepoints = r != NULL, /* a rehearsal makes its commands only once */
                      .dry = r == NULL || r->dry_run};
    const struct fsm_vars before = f->vars;
    buf_init(&run.docs, DOCS_MAX);
    fsm_command_read(command, &one);
    int rc = attempt_fully(f, &run, before.index + 1, before.term, em);
    if (rc == 0) {
        take_back(f, &before);
        buf_add(doc, run.docs.data, run.docs.len);
        *ret_rc = result.rc;
    }
    buf_fini(&run.docs);
    return rc;
}

static int finish(struct fsm *f, const struct fsm_vars *before, uint64_t index, struct errmsg *em)
{
    uint8_t digest[32];
    fsm_track_digest(f, index, digest);
    fsm_track_emit(f);
    int rc = db_commit(f->db);
    if (rc != 0) {
        (void)errmsg_set(em, rc, "cannot commit to the state database: %s", db_errmsg(f->db));
        db_rollback(f->db);
        fsm_track_tables(f);
        f->vars = *before;
        return rc;
    }
    memcpy(f->digest, digest, sizeof f->digest);
    fsm_ring_push(f, index, digest);
    fsm_witness_follow(f, index);
    return 0;
}

static int check_position(const struct fsm *f, uint64_t index, uint64_t term, struct errmsg *em)
{
    if (index <= f->vars.index || index > INT64_MAX) {
        return errmsg_set(em, -ERR_CORRUPT,
                          "this authority cannot apply its Raft log, which is damaged: entry %llu "
                          "cannot follow entry %llu",
                          (unsigned long long)index, (unsigned long long)f->vars.index);
    }
    if (term < f->vars.term || term > INT64_MAX) {
        return errmsg_set(em, -ERR_CORRUPT,
                          "this authority cannot apply its Raft log, which is damaged: term %llu "
                          "cannot follow term %llu",
                          (unsigned long long)term, (unsigned long long)f->vars.term);
    }
    return 0;
}

int fsm_apply(struct fsm *f, uint64_t index, uint64_t term, struct blob entry, fsm_result_cb cb,
              void *data, struct errmsg *em)
{
    struct run run = {.savepoints = false};
    struct fsm_vars before = f->vars;
    int rc = check_position(f, index, term, em);
    if (rc != 0) {
        return rc;
    }
    run.n = fsm_entry_read(entry, term, &run.list, em);
    run.results = xcalloc(run.n, sizeof *run.results);
    buf_init(&run.docs, DOCS_MAX);
    rc = attempt_fully(f, &run, index, term, em);
    if (rc == 0) {
        rc = finish(f, &before, index, em);
    }
    if (rc == 0 && f->vars.segments != before.segments) {
        fsm_segment_emit(f, before.segments);
    }
    if (rc == 0 && f->entry_cb != NULL) {
        struct fsm_position at;
        fsm_position(f, &at);
        f->entry_cb(f->entry_data, &at, buf_blob(&f->changes), buf_blob(&f->before));
    }
    if (rc == 0 && cb != NULL) {
        for (size_t i = 0; i < run.n; i++) {
            run.results[i].doc = blob_of(run.docs.data + run.list[i].doc_at, run.list[i].doc_len);
        }
        cb(data, run.n, run.results);
    }
    buf_clear(&f->changes);
    buf_clear(&f->before);
    buf_fini(&run.docs);
    free(run.results);
    free(run.list);
    return rc;
}
