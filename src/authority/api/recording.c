/* Reads a recording from the authority that stores it: its lines, or the statements that they describe. The audit log must show that
 * the caller has started the playback within the hour (nouns/access/recording.c). */
#include "authority/api/call_impl.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/session.h"
#include "authority/node_api/reach.h"
#include "authority/state/audit_select.h"
#include "authority/state/rows.h"
#include "authority/state/settled_time.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/recording_gap.h"

#define ANSWER_MS 10000
#define WATCH_MS 3600000

struct asking {
    struct pending_call *pc;
    struct reach reach;
    struct buf ask;
    struct uuid recording_id;
    uint64_t from;
    char node[NAME_MAX_BYTES + 1];
    char gaps[256];
    bool closed, finished; /* the session, and its recording */
    /* Writes the members of the API's answer. */
    int (*put)(const struct asking *q, struct blob body, struct mp_writer *w, struct mp_doc *d);
};

static int explain_failure(const struct asking *q, int rc, struct blob body, struct errmsg *em)
{
    char detail[256];
    mp_find_str(body, "detail", detail, sizeof detail);
    if (rc == -ERR_INVALID) {
        return errmsg_set(em, rc, "%s", detail);
    }
    if (rc == -ERR_BUSY) {
        return errmsg_set(em, rc, "you have too many requests for statements queued on node %s",
                          q->node);
    }
    if (rc == -ERR_NOT_FOUND) {
        return errmsg_set(em, rc,
                          "node %s no longer has this recording: its retention period has "
                          "passed, or its files were removed",
                          q->node);
    }
    if (rc == -ERR_IO) {
        return errmsg_set(em, rc, "node %s cannot read the files of this recording", q->node);
    }
    return errmsg_set(em, -ERR_UNREACHABLE,
                      "node %s, which stores the recording, is not responding: %s", q->node,
                      err_text(rc));
}

static void asking_free(struct asking *q)
{
    buf_fini(&q->ask);
    free(q);
}

/* Answers the call, and frees q. */
static void answer(struct asking *q, int rc, struct blob body)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, CALL_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    rc = rc != 0 ? rc : q->put(q, body, &w, &d);
    mp_doc_end(&w, &d);
    if (rc == 0) {
        call_answer(q->pc, doc.err, buf_blob(&doc));
    } else {
        call_answer_text(q->pc, explain_failure(q, rc, body, &em), &em);
    }
    buf_fini(&doc);
    asking_free(q);
}

static void on_answer(void *data, int rc, struct blob body)
{
    struct asking *q = data;
    if (call_returned(q->pc)) {
        asking_free(q);
    } else {
        answer(q, rc, body);
    }
}

static void reached(struct reach *r, int rc, struct blob body)
{
    on_answer(container_of(r, struct asking, reach), rc, body);
}

static int find_recording(struct pending_call *pc, struct asking *q, struct errmsg *em)
{
    char name[128], id[UUID_TEXT_MAX];
    struct uuid session;
    mp_find_str(buf_blob(&pc->args), "id", name, sizeof name);
    int rc = query_resolve(pc->a->fsm, &rows_sessions, name, &session, em);
    if (rc != 0) {
        return rc;
    }
    uuid_format(&session, id);
    if ((rc = session_recording_check_kept(state_db(pc->a), fsm_level(pc->a->fsm), id, em)) != 0) {
        return rc;
    }
    if (!session_is_watched(state_db(pc->a), id, pc->actor_id,
                            authority_now_ms(pc->a) - WATCH_MS)) {
        rc = errmsg_set(
            em, -ERR_CONFLICT,
            "playback must be recorded in the audit log first: POST /v1/sessions/%s/watch", id);
        errmsg_set_reason(em, "playback_not_audited");
        return rc;
    }
    struct db_stmt *st = session_recording_location(pc->a->fsm, id);
    if (db_step(st) != 1 || uuid_parse(db_col_text(st, "recording"), &q->recording_id) != 0) {
        rc = errmsg_set(em, -ERR_NOT_FOUND, "this session was not recorded");
    } else if (db_col_int(st, "pending") != 0) {
        rc = errmsg_set(em, -ERR_NOT_FOUND,
                        "the serving node has not delivered this recording to an authority");
        errmsg_set_reason(em, "recording_not_uploaded");
    } else if (db_col_int(st, "removed") != 0 ||
               uuid_parse(db_col_text(st, "node_id"), &q->reach.node_id) != 0) {
        const char *node = db_col_text(st, "node_name");
        rc = errmsg_set(em, -ERR_NOT_FOUND,
                        "the authority%s%s that stored this recording was removed; copy the files "
                        "in its directory `recordings` to another authority",
                        node[0] == '\0' ? "" : " ", node);
    } else {
        (void)snprintf(q->node, sizeof q->node, "%s", db_col_text(st, "node_name"));
        q->closed = db_col_int(st, "closed_at") != 0;
    }
    if (rc == 0) {
        text_copy(q->gaps, sizeof q->gaps, blob_str(db_col_text(st, "recording_gaps")));
        q->finished = db_col_text(st, "recording_sha256")[0] != '\0';
    }
    db_done(st);
    return rc;
}

/* Returns NULL after it has refused the call. */
static struct asking *asking_new(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct asking *q = xcalloc(1, sizeof *q);
    q->pc = pc;
    buf_init(&q->ask, 1024);
    const int rc = find_recording(pc, q, &em);
    if (rc != 0) {
        call_answer_text(pc, rc, &em);
        asking_free(q);
        return NULL;
    }
    return q;
}

static bool is_stored_here(const struct asking *q)
{
    return uuid_equal(&q->reach.node_id, &q->pc->a->cfg.node_id);
}

static void ask_storing_node(struct asking *q, const char *service)
{
    struct pending_call *pc = q->pc;
    const struct authority_config *cfg = &pc->a->cfg;
    q->reach = (struct reach){.a = pc->a,
                              .node_id = q->reach.node_id,
                              .method = service,
                              .body = buf_blob(&q->ask),
                              .deadline_ms = ANSWER_MS,
                              .done = reached};
    pc->state = CALL_ASK_NODE;
    pc->outstanding = true;
    const int rc = !is_stored_here(q) ? reach_node(&q->reach)
                   : cfg->statements == NULL
                       ? -ERR_NO_SERVICE
                       : cfg->statements(cfg->data, q->reach.body, on_answer, q);
    if (rc != 0) {
        pc->outstanding = false;
        answer(q, rc, blob_of(NULL, 0));
    }
}

/* --- lines --- */

static int put_lines(const struct asking *q, struct blob body, struct mp_writer *w,
                     struct mp_doc *d)
{
    struct recording_part part;
    const int rc = msg_decode(&recording_part_desc, MSG_LENIENT, body, &part);
    if (rc == 0) {
        mp_doc_key(w, d, "text");
        mp_put_strn(w, (const char *)part.lines.data, part.lines.len);
        mp_doc_int(w, d, "next", (int64_t)(q->from + part.lines.len));
        mp_doc_bool(w, d, "more", part.more);
    }
    return rc;
}

void call_session_recording(struct pending_call *pc)
{
    const struct authority_config *cfg = &pc->a->cfg;
    const int64_t from = mp_find_int(buf_blob(&pc->args), "from");
    struct asking *q = asking_new(pc);
    if (q == NULL) {
        return;
    }
    q->put = put_lines;
    q->from = from < 0 ? 0 : (uint64_t)from;
    msg_encode(&recording_ask_desc,
               &(struct recording_ask){.recording_id = q->recording_id, .from = q->from}, &q->ask);
    if (!is_stored_here(q)) {
        ask_storing_node(q, "recording.read");
        return;
    }
    struct buf own;
    buf_init(&own, RPC_FRAME_MAX);
    const int rc = cfg->recording == NULL ? -ERR_NO_SERVICE
                                          : cfg->recording(cfg->data, buf_blob(&q->ask), &own);
    answer(q, rc, buf_blob(&own));
    buf_fini(&own);
}

/* --- statements --- */

static int put_statement_text(const struct asking *q, struct blob body, struct mp_writer *w,
                              struct mp_doc *d)
{
    struct mp_reader r;
    (void)q;
    mp_reader_init(&r, body);
    if (mp_peek(&r) != MP_MAP || mp_skip(&r).len != body.len) {
        return -ERR_MALFORMED;
    }
    mp_doc_copy(w, d, body);
    return 0;
}

static int put_statements(const struct asking *q, struct blob body, struct mp_writer *w,
                          struct mp_doc *d)
{
    const bool has_gaps = q->gaps[0] != '\0';
    mp_doc_str(w, d, "recording_status",
               has_gaps      ? "incomplete"
               : q->finished ? "complete"
               : q->closed   ? "unconfirmed"
                             : "active");
    mp_doc_str(w, d, "recording_gaps", has_gaps ? q->gaps : NULL);
    return put_statement_text(q, body, w, d);
}

static struct blob text_argument(const struct pending_call *pc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(buf_blob(&pc->args), key));
    return mp_get_str(&r, SIZE_MAX);
}

static int read_arguments(const struct pending_call *pc, struct statements_ask *ask,
                          struct errmsg *em)
{
    char since[64], until[64];
    text_copy(since, sizeof since, text_argument(pc, "since"));
    text_copy(until, sizeof until, text_argument(pc, "until"));
    ask->cursor = text_argument(pc, "cursor");
    ask->search = text_argument(pc, "q");
    ask->limit = (uint64_t)mp_find_int(buf_blob(&pc->args), "limit");
    if (ask->cursor.len > STATEMENTS_CURSOR_MAX) {
        return query_bad_cursor(em);
    }
    if (ask->search.len > STATEMENTS_SEARCH_MAX) {
        return errmsg_set(em, -ERR_INVALID, "a search can have at most %d bytes",
                          STATEMENTS_SEARCH_MAX);
    }
    const struct query_args period = {.since = since[0] == '\0' ? NULL : since,
                                      .until = until[0] == '\0' ? NULL : until};
    return query_period(&period, &ask->since_ms, &ask->until_ms, em);
}

static void ask_for_statements(struct pending_call *pc, bool text)
{
    struct errmsg em = ERRMSG_INIT;
    struct statements_ask ask = {
        .actor_id = blob_str(pc->actor_id), .text = text, .until_ms = INT64_MAX};
    const int rc = read_arguments(pc, &ask, &em);
    if (rc != 0) {
        call_answer_text(pc, rc, &em);
        return;
    }
    struct asking *q = asking_new(pc);
    if (q == NULL) {
        return;
    }
    q->put = text ? put_statement_text : put_statements;
    ask.recording_id = q->recording_id;
    ask.ended = q->finished || (recording_gaps_parse(q->gaps) & RECORDING_GAP_NODE_LOST) != 0;
    msg_encode(&statements_ask_desc, &ask, &q->ask);
    ask_storing_node(q, "recording.statements");
}

void call_session_statements(struct pending_call *pc)
{
    ask_for_statements(pc, false);
}

void call_session_statement_text(struct pending_call *pc)
{
    ask_for_statements(pc, true);
}

int authority_recording_find(struct authority *a, const struct uuid *recording_id,
                             struct authority_recording *ret)
{
    char id[UUID_TEXT_MAX];
    if (a->closing || a->fence.fenced || !state_is_known(a)) {
        return -ERR_BUSY;
    }
    struct db_stmt *st = session_of_recording(state_db(a), fsm_id(recording_id, id));
    const bool found = db_step(st) == 1;
    if (found) {
        *ret = (struct authority_recording){
            .gaps = recording_gaps_parse(db_col_text(st, "recording_gaps")),
            .stranded = db_col_int(st, "stranded") != 0,
            .deleted = recording_is_deleted(a->fsm, id)};
        ret->finished = hex_decode(db_col_text(st, "recording_sha256"), ret->sha256,
                                   sizeof ret->sha256) == 0;
        text_copy(ret->login, sizeof ret->login, blob_str(db_col_text(st, "login")));
        session_recording_organization(a->fsm, db_col_text(st, "id"), ret->organization);
        /* An id that is NULL stays nil. */
        (void)uuid_parse(db_col_text(st, "id"), &ret->session_id);
        (void)uuid_parse(db_col_text(st, "egress_node_id"), &ret->serving_node_id);
        (void)uuid_parse(db_col_text(st, "stored_at"), &ret->stored_at);
    }
    db_done(st);
    return found ? 0 : -ERR_NOT_FOUND;
}

int authority_recording_deletions(struct authority *a, recording_id_cb cb, void *data,
                                  int64_t *ret_last_ms)
{
    char self[UUID_TEXT_MAX];
    struct uuid id;
    int rc;
    if (a->closing || a->fence.fenced || !state_is_known(a)) {
        return -ERR_BUSY;
    }
    struct db_stmt *st = recordings_to_erase(state_db(a), fsm_id(&a->cfg.node_id, self));
    while ((rc = db_step(st)) == 1) {
        if (uuid_parse(db_col_text(st, "recording"), &id) == 0) {
            cb(data, &id);
        }
    }
    db_done(st);
    if (rc == 0) {
        *ret_last_ms = recordings_last_deletion_ms(state_db(a));
    }
    return rc;
}

bool authority_recordings_are_at_limit(struct authority *a)
{
    return sessions_recorded_count(state_db(a)) > RECORDED_SESSIONS_MAX;
}

void authority_recordings_count(struct authority *a, uint64_t min_count,
                                void (*cb)(void *data, const char *login, const char *organization,
                                           uint64_t count),
                                void *data)
{
    if (a->closing || !state_is_known(a) ||
        sessions_recorded_count(state_db(a)) < (int64_t)min_count) {
        return;
    }
    struct db_stmt *st = sessions_recorded_by_owner(a->fsm);
    while (db_step(st) == 1) {
        cb(data, db_col_text(st, "login"), db_col_text(st, "organization"),
           (uint64_t)db_col_int(st, "count"));
    }
    db_done(st);
}

int authority_recording_retention(struct authority *a, struct authority_retention *ret)
{
    int64_t ahead_ms = 0;
    if (a->closing || a->fence.fenced || !authority_is_current(a) ||
        !core_clock_ahead_ms(a->core, &ahead_ms) || llabs(ahead_ms) >= CLOCK_AHEAD_WARN_MS) {
        return -ERR_BUSY;
    }
    struct authority_retention r = {.now_ms = authority_now_ms(a)};
    int rc = settled_time(state_db(a), fsm_level(a->fsm), r.now_ms, &r.settled_ms);
    if (rc == 0) {
        rc = recording_retention(state_db(a), &r.period_ms);
    }
    if (rc == 0) {
        *ret = r;
    }
    return rc;
}

void authority_recording_report(struct authority *a, const struct recording_report *report,
                                authority_call_cb cb, void *data)
{
    char self[UUID_TEXT_MAX];
    struct buf args;
    buf_init(&args, 256);
    msg_encode(&recording_report_desc, report, &args);
    call_internal(a, "recording.report", buf_blob(&args), NULL, ACTOR_NODE,
                  fsm_id(&a->cfg.node_id, self), cb == NULL ? call_ignore : cb, data);
    buf_fini(&args);
}
