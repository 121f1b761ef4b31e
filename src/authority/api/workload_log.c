/* What a workload has written, from the node that runs it. The leader asks it by rpc "workload.log", itself without the fabric. */
#include "authority/api/call_impl.h"
#include "authority/state/rows.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/node_api/reach.h"

#include "base/clock.h"
#include "base/quantity.h"
#include "base/text.h"

#define WAIT_MAX_MS 2000 /* another authority that passes the question on gives up after FORWARD_TIMEOUT_MS */
#define ANSWER_MS 4000 /* the way there and back */
#define LINES 100

struct asking {
    struct pending_call *pc;
    struct reach reach;
    struct uuid node_id;
    char node_name[NAME_MAX_BYTES + 1];
    struct buf ask;
};

/* Bytes of a program are text for people: what is none becomes U+FFFD. */
static void put_clean(struct mp_writer *w, struct mp_doc *d, struct blob bytes)
{
    const char *s = (const char *)bytes.data;
    struct buf text;
    buf_init(&text, 3 * bytes.len + 4);
    for (size_t i = 0; i < bytes.len;) {
        size_t next = i;
        uint32_t cp = s[i] == '\0' ? UINT32_MAX : text_next(s, bytes.len, &next);
        text_put(&text, cp == UINT32_MAX ? 0xfffd : cp);
        i = next > i ? next : i + 1;
    }
    mp_doc_key(w, d, "text");
    mp_put_strn(w, (const char *)text.data, text.len);
    buf_fini(&text);
}

static void put_exact(struct mp_writer *w, struct mp_doc *d, struct blob bytes)
{
    struct buf encoded;
    buf_init(&encoded, 2 * bytes.len + 8);
    if (!text_is_utf8((const char *)bytes.data, bytes.len)) {
        b64url_encode(bytes, &encoded);
    }
    mp_doc_str(w, d, "base64url", encoded.len == 0 ? NULL : buf_cstr(&encoded));
    buf_fini(&encoded);
}

static void put_log(struct asking *q, const struct workload_log *l, struct buf *doc)
{
    struct mp_writer w;
    struct mp_doc d;
    char cursor[48];
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    put_clean(&w, &d, l->bytes);
    put_exact(&w, &d, l->bytes);
    (void)snprintf(cursor, sizeof cursor, "%llu.%llu", (unsigned long long)l->file,
                   (unsigned long long)l->offset);
    mp_doc_str(&w, &d, "cursor", cursor);
    mp_doc_str(&w, &d, "node_name", q->node_name);
    mp_doc_int(&w, &d, "skipped_bytes", (int64_t)l->skipped_bytes);
    mp_doc_bool(&w, &d, "more", l->more);
    mp_doc_end(&w, &d);
}

static void answered(void *data, int rc, struct blob body)
{
    struct asking *q = data;
    struct errmsg em = ERRMSG_INIT;
    struct workload_log l;
    struct buf doc;
    buf_init(&doc, CALL_DOC_MAX);
    if (!call_returned(q->pc)) {
        rc = rc != 0 ? rc : msg_decode(&workload_log_desc, MSG_LENIENT, body, &l);
        if (rc == 0) {
            put_log(q, &l, &doc);
            call_answer(q->pc, doc.err, buf_blob(&doc));
        } else if (rc == -ERR_NO_SERVICE) {
            call_answer_text(
                q->pc, -ERR_UNSUPPORTED,
                (errmsg_set(
                     &em, rc,
                     "node %s runs a version that does not support workloads; upgrade the node",
                     q->node_name),
                 &em));
        } else if (rc == -ERR_NOT_FOUND) {
            call_answer_text(
                q->pc, rc,
                (errmsg_set(&em, rc, "the workload has not run on node %s", q->node_name), &em));
        } else {
            (void)errmsg_set(&em, -ERR_UNREACHABLE,
                             "node %s, which stores the logs, is not responding: %s", q->node_name,
                             err_text(rc));
            call_answer_text(q->pc, -ERR_UNREACHABLE, &em);
        }
    }
    buf_fini(&doc);
    buf_fini(&q->ask);
    free(q);
}

static void reached(struct reach *r, int rc, struct blob body)
{
    answered(container_of(r, struct asking, reach), rc, body);
}

/* --- what is asked for --- */

static int find_node(struct pending_call *pc, const char *workload, struct asking *q,
                     struct errmsg *em)
{
    char wanted[128], id[UUID_TEXT_MAX] = "";
    struct uuid node;
    unsigned count = 0;
    mp_find_str(buf_blob(&pc->args), "node", wanted, sizeof wanted);
    int rc = wanted[0] == '\0' ? 0 : query_resolve(pc->a->fsm, &rows_nodes, wanted, &node, em);
    if (rc != 0) {
        return rc;
    }
    if (wanted[0] != '\0') {
        uuid_format(&node, id);
    }
    struct db_stmt *st = workload_nodes(state_db(pc->a), workload);
    while (db_step(st) == 1) {
        if (id[0] == '\0' || strcmp(id, db_col_text(st, "id")) == 0) {
            (void)uuid_parse(db_col_text(st, "id"), &q->node_id);
            (void)snprintf(q->node_name, sizeof q->node_name, "%s", db_col_text(st, "name"));
            count++;
        }
    }
    db_done(st);
    return count == 1  ? 0
           : count > 1 ? errmsg_set(em, -ERR_AMBIGUOUS,
                                    "the workload runs on %u nodes; specify a node", count)
           : id[0] == '\0'
               ? errmsg_set(em, -ERR_NOT_FOUND, "the workload is not placed on any node")
               : errmsg_set(em, -ERR_NOT_FOUND, "the workload is not placed on node %s", wanted);
}

static int read_cursor(struct blob args, struct workload_log_ask *ask, struct errmsg *em)
{
    char text[64];
    unsigned long long file = 0, offset = 0;
    int len = 0;
    mp_find_str(args, "cursor", text, sizeof text);
    if (text[0] != '\0' && (sscanf(text, "%20llu.%20llu%n", &file, &offset, &len) != 2 ||
                            text[len] != '\0' || file == 0)) {
        return errmsg_set(em, -ERR_INVALID,
                          "the cursor is invalid; use a cursor that a previous response returned");
    }
    ask->file = file;
    ask->offset = offset;
    return 0;
}

static int read_since(struct blob args, struct workload_log_ask *ask, struct errmsg *em)
{
    char text[64];
    int64_t ms = 0;
    mp_find_str(args, "since", text, sizeof text);
    if (text[0] == '\0') {
        return 0;
    }
    if (quantity_parse_duration(text, &ms) == 0) {
        ms = clock_wall_ms() - ms;
    } else if (quantity_parse_time(text, &ms) != 0) {
        return errmsg_set(em, -ERR_INVALID,
                          "since must be a duration such as 10m, or an RFC 3339 time such as "
                          "2026-01-31T12:00:00Z");
    }
    ask->since_ms = ms > 0 ? ms : 1;
    return 0;
}

void call_workload_logs(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct blob args = buf_blob(&pc->args);
    char name[128], id[UUID_TEXT_MAX];
    struct workload_log_ask ask = {.max_bytes = WORKLOAD_LOG_BYTES_MAX};
    struct asking *q = xcalloc(1, sizeof *q);
    int64_t lines = mp_find_int(args, "lines"), wait_ms = mp_find_int(args, "wait_ms");
    q->pc = pc;
    buf_init(&q->ask, 256);
    mp_find_str(args, "id", name, sizeof name);
    int rc = query_resolve(pc->a->fsm, &rows_workloads, name, &ask.workload_id, &em);
    uuid_format(&ask.workload_id, id);
    rc = rc != 0 ? rc : find_node(pc, id, q, &em);
    rc = rc != 0 ? rc : read_cursor(args, &ask, &em);
    rc = rc != 0 ? rc : read_since(args, &ask, &em);
    if (rc == 0 && (wait_ms < 0 || wait_ms > WAIT_MAX_MS)) {
        rc = errmsg_set(&em, -ERR_INVALID, "wait must be at most 2s");
    }
    if (rc == 0) {
        ask.lines = lines > 0 ? (uint64_t)lines : ask.since_ms > 0 ? 0 : LINES;
        ask.timestamps = mp_find_int(args, "timestamps") != 0;
        ask.wait_ms = (uint64_t)wait_ms;
        msg_encode(&workload_log_ask_desc, &ask, &q->ask);
        q->reach = (struct reach){.a = pc->a,
                                  .node_id = q->node_id,
                                  .method = "workload.log",
                                  .body = buf_blob(&q->ask),
                                  .deadline_ms = (uint32_t)wait_ms + ANSWER_MS,
                                  .done = reached};
        pc->state = CALL_ASK_NODE;
        pc->outstanding = true;
        rc = !uuid_equal(&q->node_id, &pc->a->cfg.node_id) ? reach_node(&q->reach)
             : pc->a->cfg.workload_log == NULL
                 ? -ERR_NO_SERVICE
                 : pc->a->cfg.workload_log(pc->a->cfg.data, buf_blob(&q->ask), answered, q);
        if (rc == 0) {
            return;
        }
        pc->outstanding = false;
        (void)errmsg_set(&em, rc, "node %s is not responding: %s", q->node_name, err_text(rc));
    }
    call_answer_text(pc, rc, &em);
    buf_fini(&q->ask);
    free(q);
}
