/* Reports wait in node.db until an authority has committed them, in their order; in memory while its disk is full. What was
 * open when this node died is reported as closed by the next start, with what was last known of it.
 *
 * The loop never waits for the disk here: what is written outlives this process at once, and a loss of power when a
 * thread has synced it, a second later at most. */
#include "agent/access/egress_impl.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#include <fcntl.h>
#include <unistd.h>

#define AGAIN_MS 5000
#define UNKNOWN_ERROR_MS 600000
#define AT_ONCE 32 /* of different sessions: each waits for the disks of a majority */
#define UNWRITTEN -1
#define UNWRITTEN_MAX 4096 /* 2 MiB */
#define MARK_OPEN 0
#define MARK_BUSY_MS 10000 /* of a session that carries something, and: */
#define MARK_IDLE_MS 60000

static struct db *store(const struct access *a)
{
    return a->cfg.member->db;
}

static int insert(struct access *a, const struct session_report *r, uint64_t event)
{
    struct buf body;
    buf_init(&body, CMD_BODY_MAX);
    msg_encode(&session_report_desc, r, &body);
    struct db_stmt *st = db_prepare(
        store(a), "INSERT INTO access_reports (session, event, body) VALUES (?, ?, ?)");
    db_bind_blob(st, blob_of(r->session_id.b, sizeof r->session_id.b));
    db_bind_int(st, (int64_t)event);
    db_bind_blob(st, buf_blob(&body));
    int rc = db_run(st);
    buf_fini(&body);
    return rc;
}

/* --- to the disk --- */

static int begin(struct access *a)
{
    a->reports.written = true;
    db_hurry(store(a), true);
    return db_begin(store(a));
}

/* Of what began: commits it unless rc says that something failed. */
static int end(struct access *a, int rc)
{
    rc = rc != 0 ? rc : db_commit(store(a));
    if (rc != 0) {
        db_rollback(store(a));
    }
    db_hurry(store(a), false);
    return rc;
}

struct syncing {
    uv_work_t rq;
    struct access *a;
    char *path;
};

static void sync_journal(uv_work_t *rq)
{
    struct syncing *s = container_of(rq, struct syncing, rq);
    int fd = open(s->path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) { /* a failure is met by the next commit that waits */
        (void)fdatasync(fd);
        (void)close(fd);
    }
}

static void on_synced(uv_work_t *rq, int status)
{
    struct syncing *s = container_of(rq, struct syncing, rq);
    struct access *a = s->a;
    (void)status;
    free(s->path);
    free(s);
    a->reports.syncing = false;
    access_release(a);
}

static void sync_what_was_written(struct access *a)
{
    if (!a->reports.written || a->reports.syncing || a->closing) {
        return;
    }
    struct syncing *s = xcalloc(1, sizeof *s);
    *s = (struct syncing){.a = a, .path = path_join(a->cfg.member->dir, "node.db" DB_JOURNAL)};
    a->reports.written = false;
    a->reports.syncing = true;
    access_hold(a);
    CHECK(uv_queue_work(a->cfg.loop, &s->rq, sync_journal, on_synced) == 0);
}

/* --- reports --- */

void egress_count_bytes(const struct stream *st, uint64_t *in, uint64_t *out)
{
    *in += st->duct.received - st->duct.peer_ended + st->duct.datagram_bytes_received;
    *out += duct_bytes_read(&st->duct) + st->duct.datagram_bytes_sent;
}

void egress_session_report(const struct session *s, enum session_event event,
                           struct session_report *ret)
{
    const struct stream *st;
    *ret = (struct session_report){.session_id = s->id,
                                   .event = event,
                                   .egress_node_id = s->a->node_id,
                                   .entry_node_id = s->entry,
                                   .lease_id = s->lease_id,
                                   .resource_id = s->resource_id,
                                   .resource_name = blob_str(s->resource_name),
                                   .login = blob_str(s->person->login),
                                   .device_key = blob_of(s->device_key, sizeof s->device_key),
                                   .opened_at_ms = s->opened_at_ms,
                                   .bytes_in = s->bytes_in,
                                   .bytes_out = s->bytes_out,
                                   .streams = s->streams_total,
                                   .reason = blob_str(s->reason),
                                   .organization_id = blob_str(s->organization),
                                   .account = blob_str(s->claimed_account),
                                   .peer_address = blob_str(s->peer_address),
                                   .browser_address = blob_str(s->browser_address),
                                   .recording_id = s->recording};
    database_summary_put(s->summary, ret);
    LIST_FOREACH(st, &s->streams, entry_)
    {
        egress_count_bytes(st, &ret->bytes_in, &ret->bytes_out);
    }
}

static int unmark(struct access *a, const struct session_report *r)
{
    struct db_stmt *st = db_prepare(store(a),
                                    "DELETE FROM access_reports WHERE session = ? AND event = 0");
    db_bind_blob(st, blob_of(r->session_id.b, sizeof r->session_id.b));
    return db_run(st);
}

/* The report of an end that this node may not live to see. */
static int mark(struct access *a, const struct session_report *r)
{
    struct session_report end = *r;
    int64_t now_ms = clock_wall_ms();
    end.event = SESSION_CLOSED;
    end.closed_at_ms = now_ms < r->opened_at_ms ? r->opened_at_ms : now_ms;
    end.reason = blob_str("node_stopped");
    int rc = unmark(a, r);
    return rc != 0 ? rc : insert(a, &end, MARK_OPEN);
}

void report_marks(struct access *a, uint64_t now_ms)
{
    struct session *s;
    struct session_report r;
    int rc = 0;
    bool began = false;
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        uint64_t age_ms = now_ms - s->marked_ms;
        if (rc != 0 || !s->reported || age_ms < MARK_BUSY_MS) {
            continue;
        }
        egress_session_report(s, SESSION_OPENED, &r);
        if (r.bytes_in + r.bytes_out != s->marked_bytes || age_ms >= MARK_IDLE_MS) {
            rc = began ? 0 : begin(a);
            began = true;
            rc = rc != 0 ? rc : mark(a, &r);
            s->marked_ms = now_ms;
            s->marked_bytes = r.bytes_in + r.bytes_out;
        }
    }
    if (began) {
        (void)end(a, rc); /* the marks of before are still there */
    }
}

static int write_one(struct access *a, const struct session_report *r)
{
    int rc = insert(a, r, r->event);
    rc = rc != 0 || r->event != SESSION_OPENED ? rc : mark(a, r);
    return rc != 0 || r->event != SESSION_CLOSED ? rc : unmark(a, r);
}

/* --- without room on the disk --- */

struct unwritten {
    STAILQ_ENTRY(unwritten) entry_;
    struct buf body;
};

static void missing(const char *why)
{
    static struct log_limit limit;
    if (log_allow(&limit, 5)) {
        log_error(LOG_AGENT, "cannot record a session in the audit log", "why=\"%s\"", why);
    }
}

static void forget_first(struct reports *r)
{
    struct unwritten *u = STAILQ_FIRST(&r->unwritten);
    STAILQ_REMOVE_HEAD(&r->unwritten, entry_);
    r->unwritten_count--;
    buf_fini(&u->body);
    free(u);
}

static bool keep_in_memory(struct reports *r, const struct session_report *report)
{
    static struct log_limit limit;
    if (r->unwritten_count == UNWRITTEN_MAX) {
        missing("cannot write session reports to node.db, and no authority is reachable");
        return false;
    }
    struct unwritten *u = xcalloc(1, sizeof *u);
    buf_init(&u->body, CMD_BODY_MAX);
    msg_encode(&session_report_desc, report, &u->body);
    STAILQ_INSERT_TAIL(&r->unwritten, u, entry_);
    r->unwritten_count++;
    if (log_allow(&limit, 5)) {
        log_warn(LOG_AGENT, "cannot save session reports to disk",
                 "next=\"free disk space: reports that have not reached an authority are lost when "
                 "this process exits\"");
    }
    return true;
}

/* There may be room again. */
static void write_what_waits(struct access *a)
{
    struct reports *r = &a->reports;
    struct unwritten *u;
    int rc = begin(a);
    STAILQ_FOREACH(u, &r->unwritten, entry_)
    {
        struct session_report one;
        rc = rc != 0 ? rc : msg_decode(&session_report_desc, MSG_LENIENT, buf_blob(&u->body), &one);
        rc = rc != 0 ? rc : write_one(a, &one);
    }
    if (end(a, rc) != 0) {
        return;
    }
    while (!STAILQ_EMPTY(&r->unwritten)) {
        forget_first(r);
    }
}

/* A report that an authority is asked to take, or has taken. */
struct telling {
    struct access *a;
    int64_t seq; /* UNWRITTEN: not in node.db */
    struct uuid session;
    uint8_t device_key[PKI_KEY_BYTES];
    bool heard;
    LIST_ENTRY(telling) entry_;
};

static void forget_telling(struct telling *t)
{
    LIST_REMOVE(t, entry_);
    free(t);
}

/* All that were heard. */
static void strike_off(struct access *a)
{
    struct telling *t, *next;
    int rc = begin(a);
    LIST_FOREACH(t, &a->reports.telling, entry_)
    {
        if (rc == 0 && t->heard) {
            struct db_stmt *st = db_prepare(store(a), "DELETE FROM access_reports WHERE seq = ?");
            db_bind_int(st, t->seq);
            rc = db_run(st);
        }
    }
    if (end(a, rc) != 0) {
        return;
    }
    for (t = LIST_FIRST(&a->reports.telling); t != NULL; t = next) {
        next = LIST_NEXT(t, entry_);
        if (t->heard) {
            forget_telling(t);
        }
    }
}

static void try_the_disk(struct access *a, uint64_t now_ms)
{
    struct reports *r = &a->reports;
    struct telling *t;
    if (now_ms < r->write_ms) {
        return;
    }
    LIST_FOREACH(t, &r->telling, entry_)
    {
        if (t->heard) {
            strike_off(a);
            break;
        }
    }
    if (!STAILQ_EMPTY(&r->unwritten) && !r->first_goes) {
        write_what_waits(a);
    }
    r->write_ms = now_ms + AGAIN_MS;
}

void reports_close(struct access *a)
{
    struct reports *r = &a->reports;
    try_the_disk(a, UINT64_MAX);
    while (!STAILQ_EMPTY(&r->unwritten)) {
        missing("could not write session reports to node.db before the process exited");
        forget_first(r);
    }
    while (!LIST_EMPTY(&r->telling)) {
        forget_telling(LIST_FIRST(&r->telling));
    }
}

/* --- what happens --- */

void report_session(struct access *a, const struct session_report *r)
{
    int rc = -ERR_BUSY;
    if (STAILQ_EMPTY(&a->reports.unwritten)) {
        rc = begin(a);
        rc = end(a, rc != 0 ? rc : write_one(a, r));
    }
    if (rc == 0 || keep_in_memory(&a->reports, r)) {
        a->reports.count++;
        reports_tick(a, 0);
    }
}

static bool is_open(const struct access *a, struct blob session_id)
{
    const struct session *s;
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        if (blob_equal(session_id, blob_of(s->id.b, sizeof s->id.b))) {
            return true;
        }
    }
    return false;
}

/* The next one that was open when the process before died, and that nobody left to us: it has ended. False: there is
 * none after `after`. */
static bool end_left_open(struct access *a, int64_t *after)
{
    struct db_stmt *st = db_prepare(store(a), "SELECT seq, session FROM access_reports"
                                              " WHERE event = 0 AND seq > ? ORDER BY seq LIMIT 1");
    db_bind_int(st, *after);
    bool found = db_step(st) == 1;
    bool over = false;
    if (found) {
        *after = db_col_int(st, "seq");
        over = !is_open(a, db_col_blob(st, "session"));
    }
    db_done(st);
    if (over) {
        st = db_prepare(store(a), "UPDATE access_reports SET event = 2 WHERE seq = ?");
        db_bind_int(st, *after);
        (void)db_run(st);
    }
    return found;
}

void reports_open(struct access *a)
{
    int64_t after = 0;
    a->reports = (struct reports){.a = a};
    STAILQ_INIT(&a->reports.unwritten);
    LIST_INIT(&a->reports.telling);
    while (end_left_open(a, &after)) {
    }
    struct db_stmt *st = db_prepare(store(a), "SELECT count(*) AS n FROM access_reports"
                                              " WHERE event <> 0");
    a->reports.count = db_step(st) == 1 ? (uint64_t)db_col_int(st, "n") : 0;
    db_done(st);
}

/* --- devices that report too much --- */

static void read_device_key(struct blob body, uint8_t ret[PKI_KEY_BYTES])
{
    struct session_report report;
    memset(ret, 0, PKI_KEY_BYTES);
    if (msg_decode(&session_report_desc, MSG_LENIENT, body, &report) == 0) {
        memcpy(ret, report.device_key.data, PKI_KEY_BYTES);
    }
}

static bool is_paused(const struct reports *r, const uint8_t device_key[PKI_KEY_BYTES])
{
    for (size_t i = 0; i < r->paused_count; i++) {
        if (memcmp(r->paused[i], device_key, PKI_KEY_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

/* Authorities limit the rate of each device, so the reports of other devices go ahead. Returns false if so many devices
 * are paused that all reports have to wait. */
static bool pause_device(struct reports *r, const uint8_t device_key[PKI_KEY_BYTES])
{
    if (is_paused(r, device_key)) {
        return true;
    }
    if (r->paused_count == REPORTS_PAUSED_MAX) {
        return false;
    }
    if (r->paused_count == 0) {
        r->paused_until_ms = clock_mono_ms() + AGAIN_MS;
    }
    memcpy(r->paused[r->paused_count++], device_key, PKI_KEY_BYTES);
    return true;
}

/* --- to the authorities --- */

/* A report is dropped only if the error is about the report. An authority's own failure has a status of 500 or more. An older
 * authority may never support a report, which would then block all later ones. An unknown error may be about the report too, so such
 * errors delay the queue only for a limited time. That time starts again once the queue has been empty. */
static bool is_worth_repeating(struct reports *r, int rc)
{
    if (strcmp(err_slug(rc), "unknown") == 0) {
        if (r->unknown_until_ms == 0) {
            r->unknown_until_ms = clock_mono_ms() + UNKNOWN_ERROR_MS;
        }
        return clock_mono_ms() < r->unknown_until_ms;
    }
    return err_retryable(rc) || rc == -ERR_FENCED || rc == -ERR_NOT_AUTHORITY ||
           (err_http(rc) >= 500 && rc != -ERR_UNSUPPORTED);
}

static void on_answer(void *data, int rc, struct blob body)
{
    struct telling *t = data;
    struct access *a = t->a;
    struct access_answer answer;
    rc = rc != 0 ? rc : msg_decode(&access_answer_desc, MSG_LENIENT, body, &answer);
    rc = rc != 0 ? rc : err_from_wire(answer.error);
    bool again = rc != 0 && is_worth_repeating(&a->reports, rc);
    if (rc != 0 && !err_retryable(rc)) {
        static struct log_limit limit;
        if (log_allow(&limit, 5)) {
            log_warn(LOG_AGENT, "authority rejected a session report", "error=%s kept=%s",
                     err_slug(rc), again ? "yes" : "no");
        }
    }
    a->reports.under_way--;
    a->reports.first_goes = false;
    if (rc == -ERR_BUSY && t->seq != UNWRITTEN && pause_device(&a->reports, t->device_key)) {
        forget_telling(t);
        reports_tick(a, 0);
    } else if (again) {
        a->reports.again_ms = clock_mono_ms() + AGAIN_MS;
        forget_telling(t);
    } else {
        a->reports.count -= a->reports.count > 0;
        if (a->reports.count == 0) {
            a->reports.unknown_until_ms = 0;
        }
        if (t->seq == UNWRITTEN) {
            forget_first(&a->reports);
            forget_telling(t);
        } else {
            t->heard = true;
            strike_off(a);
        }
        reports_tick(a, 0);
    }
    access_release(a);
}

/* Reports of one session arrive in their order: nothing else of it is under way. */
static bool may_go(const struct access *a, int64_t seq, struct blob session)
{
    const struct telling *t;
    LIST_FOREACH(t, &a->reports.telling, entry_)
    {
        if (t->seq == seq ||
            (!t->heard && blob_equal(session, blob_of(t->session.b, sizeof t->session.b)))) {
            return false;
        }
    }
    return true;
}

/* The oldest that authorities have not heard, and that may go. NULL: there is none. */
static struct telling *next_report(struct access *a, struct buf *out)
{
    struct reports *r = &a->reports;
    struct access_request rq = {.verb = ACCESS_REPORT};
    struct telling *t = xcalloc(1, sizeof *t);
    struct db_stmt *st = db_prepare(store(a), "SELECT seq, session, body FROM access_reports"
                                              " WHERE event <> 0 AND seq > ? ORDER BY seq");
    bool skipping = r->paused_count > 0;
    db_bind_int(st, r->skipped_seq);
    t->a = a;
    while (t->seq == 0 && db_step(st) == 1) {
        const int64_t seq = db_col_int(st, "seq");
        struct blob session = db_col_blob(st, "session");
        read_device_key(db_col_blob(st, "body"), t->device_key);
        if (session.len != sizeof t->session.b || !may_go(a, seq, session)) {
            skipping = false;
        } else if (is_paused(r, t->device_key)) {
            r->skipped_seq = skipping ? seq : r->skipped_seq;
        } else {
            memcpy(t->session.b, session.data, session.len);
            t->seq = seq;
            rq.report = db_col_blob(st, "body");
        }
    }
    if (t->seq == 0 && r->under_way == 0 && r->paused_count == 0 && !STAILQ_EMPTY(&r->unwritten)) {
        rq.report = buf_blob(&STAILQ_FIRST(&r->unwritten)->body);
        t->seq = UNWRITTEN;
        r->first_goes = true;
    }
    if (t->seq != 0) {
        msg_encode(&access_request_desc, &rq, out);
        LIST_INSERT_HEAD(&r->telling, t, entry_);
    } else {
        free(t);
        t = NULL;
    }
    db_done(st);
    return t;
}

static bool tell_one(struct access *a)
{
    struct buf body;
    buf_init(&body, RPC_FRAME_MAX);
    struct telling *t = next_report(a, &body);
    if (t != NULL) {
        access_hold(a);
        a->reports.under_way++;
        if (a->cfg.ask(a->cfg.data, buf_blob(&body), on_answer, t) != 0) {
            a->reports.under_way--;
            a->reports.first_goes = false;
            a->reports.again_ms = clock_mono_ms() + AGAIN_MS;
            forget_telling(t);
            access_release(a);
            t = NULL;
        }
    }
    buf_fini(&body);
    return t != NULL;
}

void reports_tick(struct access *a, uint64_t now_ms)
{
    struct reports *r = &a->reports;
    if (now_ms != 0) {
        sync_what_was_written(a);
        try_the_disk(a, now_ms);
    }
    if (now_ms >= r->paused_until_ms) {
        r->paused_count = 0;
        r->skipped_seq = 0;
    }
    if (a->closing || r->again_ms > (now_ms != 0 ? now_ms : clock_mono_ms())) {
        return;
    }
    while (r->count > r->under_way && r->under_way < AT_ONCE && !r->first_goes && tell_one(a)) {
    }
}
