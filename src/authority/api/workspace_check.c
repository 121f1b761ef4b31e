/* Whether a node's worker for desktops is well, by the node itself: rpc "workspace.check", whose answer is passed on. By the same it says
 * which desktops are open there, for the report. */
#include "authority/api/call_impl.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/membership/role.h"
#include "authority/node_api/reach.h"
#include "authority/state/rows.h"

#define ANSWER_MS 12000 /* the node takes 10 s at most */

struct asking {
    struct pending_call *pc;
    struct reach reach;
    char kind[WORKSPACE_KIND_MAX + 1], node[128], node_id[UUID_TEXT_MAX];
    bool report;
};

static bool is_document(struct blob body)
{
    struct mp_reader r;
    mp_reader_init(&r, body);
    const bool map = mp_peek(&r) == MP_MAP;
    (void)mp_skip(&r);
    return map && r.err == 0 && r.p == r.end;
}

/* What is decided stands here, whether the node answers or not. */
static void put_report(const struct asking *q, int rc, struct blob body, struct buf *doc)
{
    struct mp_writer w;
    struct mp_doc d;
    char fault[WORKSPACE_EVIDENCE_MAX] = "";
    const bool answers = rc == 0 && is_document(body);
    if (answers) {
        mp_find_str(mp_find(body, WORKSPACE_FAULTS), q->kind, fault, sizeof fault);
    }
    char role[ROLE_MAX_BYTES + 1];
    (void)snprintf(role, sizeof role, "%s-worker", q->kind);
    if (!node_has_role(state_db(q->pc->a), q->node_id, role)) {
        (void)snprintf(fault, sizeof fault,
                       "enablement: the role %s is not in effect; see `rap node role list`",
                       DESKTOP_ROLE);
    }
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    doc->err = doc->err != 0 ? doc->err
                             : workspace_put_report(state_db(q->pc->a), q->node_id, q->node,
                                                    q->kind, fault, &w, &d);
    mp_doc_key(&w, &d, "sessions");
    if (answers) {
        mp_put_raw(&w, body);
    } else {
        mp_put_nil(&w);
    }
    mp_doc_end(&w, &d);
}

static void answered(void *data, int rc, struct blob body)
{
    struct asking *q = data;
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, CALL_DOC_MAX);
    const bool gone = call_returned(q->pc);
    if (!gone && q->report) {
        put_report(q, rc, body, &doc);
        call_answer(q->pc, doc.err, buf_blob(&doc));
    } else if (!gone) {
        rc = rc == 0 && !is_document(body) ? -ERR_MALFORMED : rc;
        if (rc == 0) {
            mp_writer_init(&w, &doc);
            mp_doc_begin(&w, &d);
            mp_doc_str(&w, &d, "node_name", q->node);
            mp_doc_copy(&w, &d, body);
            mp_doc_str(&w, &d, "next_gate",
                       workspace_next_gate(state_db(q->pc->a), q->node_id, q->kind));
            mp_doc_end(&w, &d);
            call_answer(q->pc, doc.err, buf_blob(&doc));
        } else {
            rc = rc == -ERR_INVALID
                     ? errmsg_set(&em, rc, "the desktop protocol must be vnc or rdp")
                     : errmsg_set(&em, -ERR_UNREACHABLE, "node %s is not responding: %s", q->node,
                                  err_text(rc));
            call_answer_text(q->pc, rc, &em);
        }
    }
    buf_fini(&doc);
    free(q);
}

static void reached(struct reach *r, int rc, struct blob body)
{
    answered(container_of(r, struct asking, reach), rc, body);
}

static void ask(struct pending_call *pc, bool report)
{
    struct errmsg em = ERRMSG_INIT;
    struct uuid node;
    struct asking *q = xcalloc(1, sizeof *q);
    *q = (struct asking){.pc = pc, .report = report};
    mp_find_str(buf_blob(&pc->args), "id", q->node, sizeof q->node);
    mp_find_str(buf_blob(&pc->args), "kind", q->kind, sizeof q->kind);
    if (q->kind[0] == '\0') {
        memcpy(q->kind, "vnc", sizeof "vnc");
    }
    int rc = query_resolve(pc->a->fsm, &rows_nodes, q->node, &node, &em);
    if (rc == 0) {
        const struct blob wanted = blob_str(report ? WORKSPACE_SESSIONS : q->kind);
        uuid_format(&node, q->node_id);
        q->reach = (struct reach){.a = pc->a,
                                  .node_id = node,
                                  .method = "workspace.check",
                                  .body = wanted,
                                  .deadline_ms = ANSWER_MS,
                                  .done = reached};
        pc->state = CALL_ASK_NODE;
        pc->outstanding = true;
        rc = !uuid_equal(&node, &pc->a->cfg.node_id) ? reach_node(&q->reach)
             : pc->a->cfg.workspace_check == NULL
                 ? -ERR_NO_SERVICE
                 : pc->a->cfg.workspace_check(pc->a->cfg.data, wanted, answered, q);
        if (rc == 0) {
            return;
        }
        if (report) { /* it is known that it does not answer */
            answered(q, rc, blob_of(NULL, 0));
            return;
        }
        pc->outstanding = false;
        (void)errmsg_set(&em, rc, "node %s is not responding: %s", q->node, err_text(rc));
    }
    call_answer_text(pc, rc, &em);
    free(q);
}

void call_workspace_check(struct pending_call *pc)
{
    ask(pc, false);
}

void call_workspace_report(struct pending_call *pc)
{
    ask(pc, true);
}
