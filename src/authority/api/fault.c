/* Faults are made by the nodes that they befall, and end there by themselves, whoever is lost meanwhile. So all of them
 * have to know a fault before it begins:
 *
 *   inject ─> prepared, and tried against the state ─> each node: would you? ─> committed, with its audit row
 *               ─> each node: begin in FAULT_LEAD_MS ─┬ all said yes ─> answer
 *                                                     └ one did not ─> all: end; committed as failed ─> refusal
 *   clear ──> each node in reach: end ─> committed ─> answer
 *
 * An authority that is asked to clear tells the nodes also when it does not lead: the fault may be why there is no leader. */
#include "authority/api/fault_tell.h"
#include "authority/nouns/operations/fault.h"
#include "authority/api/calls.h"

#include "base/log.h"

#define ASK_MS 2000
#define BEGIN_MS (FAULT_LEAD_MS - 300) /* who answers later may have been told too late */
#define END_MS 1000
#define CLEARED_NODES_MAX 256

void fault_put_cluster(struct authority *a, struct mp_writer *w, struct mp_doc *d)
{
    struct fault_settings s;
    int64_t on;
    unsigned level = fsm_level(a->fsm);
    if (fault_settings_get(state_db(a), level, &s) != 0 ||
        faults_on(state_db(a), level, authority_now_ms(a), &on) != 0) {
        return;
    }
    mp_doc_bool(w, d, "faults_allowed", s.allowed);
    mp_doc_int(w, d, "faults_seq", s.seq);
    mp_doc_int(w, d, "faults_on", on);
}

/* --- inject --- */

/* Some may have begun to wait for its beginning. */
static void call_off(struct fault_round *r, const struct fault *f, const struct errmsg *why)
{
    const struct fault_ask end = {.step = FAULT_END, .fault_id = f->fault_id};
    char reason[REASON_MAX_BYTES];
    (void)snprintf(reason, sizeof reason, "%.255s", why->text);
    const struct fault_clear body = {
        .fault_id = f->fault_id, .outcome = blob_str("failed"), .reason = blob_str(reason)};
    fault_tell(
        &(struct fault_told_to){.a = r->a, .nodes = &f->nodes, .ask = &end, .deadline_ms = END_MS});
    call_system(r->a, "fault.failed", &fault_clear_desc, &body, call_ignore, NULL);
}

static void begun(struct fault_round *r)
{
    struct errmsg em = ERRMSG_INIT;
    struct fault_ask ask;
    struct fault f;
    const struct fault_told *not = fault_tell_refusal(r, &em);
    if (not!= NULL) {
        CHECK(msg_decode(&fault_ask_desc, MSG_STRICT, buf_blob(&r->ask), &ask) == 0);
        CHECK(msg_decode(&fault_desc, MSG_STRICT, ask.fault, &f) == 0);
        call_off(r, &f, &em);
    }
    if (call_returned(r->pc)) {
        return;
    }
    if (not== NULL) {
        call_answer(r->pc, 0, buf_blob(&r->doc));
    } else {
        call_answer_text(r->pc, -ERR_CONFLICT, &em);
    }
}

static void decided(struct pending_call *pc, struct blob doc)
{
    struct fault_inject body;
    struct fault f;
    CHECK(msg_decode(&fault_inject_desc, MSG_STRICT, buf_blob(&pc->prep.body), &body) == 0);
    CHECK(msg_decode(&fault_desc, MSG_STRICT, body.fault, &f) == 0);
    const struct fault_ask ask = {.step = FAULT_BEGIN, .fault = body.fault, .in_ms = FAULT_LEAD_MS};
    fault_tell(&(struct fault_told_to){.a = pc->a,
                                       .pc = pc,
                                       .done = begun,
                                       .nodes = &f.nodes,
                                       .ask = &ask,
                                       .doc = doc,
                                       .deadline_ms = BEGIN_MS});
}

static void asked(struct fault_round *r)
{
    struct pending_call *pc = r->pc;
    struct errmsg em = ERRMSG_INIT;
    struct fault_inject body;
    if (call_returned(pc)) {
        return;
    }
    const struct fault_told *not = fault_tell_refusal(r, &em);
    if (not!= NULL) {
        /* What waiting would not mend is not to be tried again by the one who asks. */
        call_answer_text(
            pc, not->rc == -ERR_BUSY || !err_retryable(not->rc) ? not->rc : -ERR_CONFLICT, &em);
        return;
    }
    CHECK(msg_decode(&fault_inject_desc, MSG_STRICT, buf_blob(&r->doc), &body) == 0);
    pc->decided = decided;
    call_propose(pc, CMD_FAULT_INJECT, &body);
}

static void inject(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    struct fault_inject body;
    struct fault f;
    if (call_answer_again(pc)) {
        return;
    }
    int rc = call_prepare(pc, &em);
    rc = rc != 0 ? rc : call_would(pc, &em);
    if (rc != 0) {
        call_refuse(pc, rc, &em);
        return;
    }
    CHECK(msg_decode(&fault_inject_desc, MSG_STRICT, buf_blob(&pc->prep.body), &body) == 0);
    CHECK(msg_decode(&fault_desc, MSG_STRICT, body.fault, &f) == 0);
    const struct fault_ask ask = {.step = FAULT_ASK, .fault = body.fault};
    fault_tell(&(struct fault_told_to){.a = pc->a,
                                       .pc = pc,
                                       .done = asked,
                                       .nodes = &f.nodes,
                                       .ask = &ask,
                                       .doc = buf_blob(&pc->prep.body),
                                       .deadline_ms = ASK_MS});
}

/* --- clear --- */

/* Whom the faults befall that are to end, and this node in any case: it may know of one that its state does not. */
static void befallen(struct authority *a, const struct uuid *fault_id, struct buf *out,
                     struct mp_list *ret)
{
    char id[UUID_TEXT_MAX];
    struct mp_writer w;
    mp_writer_init(&w, out);
    mp_put_uuid(&w, &a->cfg.node_id);
    ret->count = 1;
    uuid_format(fault_id, id);
    if (fsm_level(a->fsm) >= LEVEL_FAULTS) {
        struct db_stmt *st = faults_befall(state_db(a), uuid_is_nil(fault_id) ? "" : id,
                                           CLEARED_NODES_MAX);
        while (db_step(st) == 1) {
            struct uuid node;
            if (uuid_parse(db_col_text(st, "node_id"), &node) == 0 &&
                !uuid_equal(&node, &a->cfg.node_id)) {
                mp_put_uuid(&w, &node);
                ret->count++;
            }
        }
        db_done(st);
    }
    ret->raw = buf_blob(out);
}

static void tell_end(struct pending_call *pc, bool waits, void (*done)(struct fault_round *r))
{
    char text[64];
    struct buf ids;
    struct mp_list nodes;
    struct fault_ask end = {.step = FAULT_END};
    mp_find_str(buf_blob(&pc->args), "id", text, sizeof text);
    if (text[0] != '\0' &&
        query_resolve(pc->a->fsm, &rows_faults, text, &end.fault_id, NULL) != 0) {
        end.fault_id = pc->request_id; /* of no fault: the command says what is wrong with it */
    }
    buf_init(&ids, RPC_FRAME_MAX);
    befallen(pc->a, &end.fault_id, &ids, &nodes);
    fault_tell(&(struct fault_told_to){.a = pc->a,
                                       .pc = waits ? pc : NULL,
                                       .done = done,
                                       .nodes = &nodes,
                                       .ask = &end,
                                       .deadline_ms = END_MS});
    buf_fini(&ids);
}

void fault_clear_in_reach(struct pending_call *pc)
{
    if (strcmp(pc->method, "fault.clear") == 0 && !pc->dry_run) {
        tell_end(pc, false, NULL);
    }
}

static void ended(struct fault_round *r)
{
    char silent[512];
    if (!call_returned(r->pc)) {
        fault_tell_silent(r, silent, sizeof silent);
        call_execute_with(r->pc, "not_reached", silent);
    }
}

void call_fault_inject(struct pending_call *pc)
{
    if (pc->dry_run) {
        call_execute(pc, pc->method, NULL);
    } else {
        inject(pc);
    }
}

void call_fault_clear(struct pending_call *pc)
{
    if (pc->dry_run) {
        call_execute(pc, pc->method, NULL);
    } else {
        tell_end(pc, true, ended);
    }
}
