/* Faults are made by the nodes that they befall, and end there by themselves, whoever is lost meanwhile. So all of them
 * have to know a fault before it begins:
 *
 *   inject ─> prepared, and tried against the state ─> each node: would you? ─> committed, with its audit row
 *               ─> each node: begin in FAULT_LEAD_MS ─┬ all said yes ─> answer
 *                                                     └ one did not ─> all: end; committed as failed ─> refusal
 *
 * fault_clear.c ends them early. */
#include "authority/api/fault_tell.h"
#include "authority/nouns/operations/fault.h"
#include "authority/api/calls.h"

#include "base/log.h"

#define ASK_MS 2000
#define BEGIN_MS (FAULT_LEAD_MS - 300) /* who answers later may have been told too late */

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

/* Some may have begun to wait for its beginning. */
static void call_off(struct fault_round *r, const struct fault *f, const struct errmsg *why)
{
    const struct fault_ask end = {.step = FAULT_END, .fault_id = f->fault_id};
    char reason[REASON_MAX_BYTES];
    (void)snprintf(reason, sizeof reason, "%.255s", why->text);
    const struct fault_clear body = {
        .fault_id = f->fault_id, .outcome = blob_str("failed"), .reason = blob_str(reason)};
    fault_tell(&(struct fault_told_to){
        .a = r->a, .nodes = &f->nodes, .ask = &end, .deadline_ms = FAULT_END_MS});
    call_system(r->a, "fault.failed", &fault_clear_desc, &body, call_ignore, NULL);
}

static void begun(struct fault_round *r)
{
    struct errmsg em = ERRMSG_INIT;
    struct fault_ask ask;
    struct fault f;
    const struct fault_told *not = fault_tell_refusal(r, &em);
    if (not!= NULL) {
        CHECK(msg_decode(&fault_ask_desc, MSG_STRICT, buf_blob(&not->ask), &ask) == 0);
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

void call_fault_inject(struct pending_call *pc)
{
    if (pc->dry_run) {
        call_execute(pc, pc->method, NULL);
    } else {
        inject(pc);
    }
}
