/* How a call ends: with a document, a refusal with a text, or the news that nobody can decide. */
#include "authority/api/call_impl.h"
#include "authority/nouns/identity/logout.h"
#include "authority/api/calls.h"
#include "authority/node_api/serve.h"
#include "authority/state/prepare.h"

void call_forget_prepared(struct op_prepared *p)
{
    buf_fini(&p->body);
    buf_wipe(&p->extra); /* it may be a secret: a new token */
    buf_fini(&p->more);
}

void call_begin_prepared(struct op_prepared *p)
{
    call_forget_prepared(p);
    buf_init(&p->body, CMD_BODY_MAX);
    buf_init(&p->extra, CALL_DOC_MAX);
    buf_init(&p->more, CALL_DOC_MAX);
}

static void release(struct pending_call *pc)
{
    if (!pc->answered || pc->outstanding) {
        return;
    }
    buf_wipe(&pc->args);
    buf_wipe(&pc->person);
    buf_fini(&pc->seen);
    buf_fini(&pc->observed);
    buf_fini(&pc->attachment);
    call_forget_prepared(&pc->prep);
    free(pc);
}

static void answer_tenant(struct pending_call *pc, struct blob all)
{
    struct buf doc;
    const struct method *m = method_find(pc->method);
    buf_init(&doc, CALL_DOC_MAX);
    const int rc = m == NULL ? -ERR_DENIED
                   : m == METHOD(batch, apply) && !pc->dry_run
                       ? call_batch_filter_answer(pc, all, &doc)
                       : tenant_filter_answer(m, all, &doc);
    pc->cb(pc->data, rc, rc == 0 ? buf_blob(&doc) : blob_of(NULL, 0));
    buf_wipe(&doc);
}

void call_answer(struct pending_call *pc, int rc, struct blob doc)
{
    CHECK(!pc->answered);
    /* The query may have taken the error of such a statement for an empty result. */
    if (rc == 0 && pc->reads && pc->misuses != db_faults().misuses) {
        rc = -ERR_INTERNAL;
        doc = blob_of(NULL, 0);
    }
    split_try_note(pc, rc, doc);
    LIST_REMOVE(pc, link); /* what is still outstanding may come back when the authority is gone */
    pc->answered = true;
    pc->state = CALL_DONE;
    if (rc == 0 && pc->who.scoped) {
        answer_tenant(pc, doc);
    } else {
        pc->cb(pc->data, rc, doc);
    }
    release(pc);
}

/* A logout concerns the caller's own device, which is in no view of a user without a role. */
static bool is_logout(const struct pending_call *pc)
{
    struct person_call c;
    return msg_decode(&person_call_desc, MSG_LENIENT, buf_blob(&pc->person), &c) == 0 &&
           logout_is_requested(pc->a->fsm, c.device_key, pc->method, buf_blob(&pc->args));
}

struct op_input call_input(const struct pending_call *pc)
{
    return (struct op_input){.args = buf_blob(&pc->args),
                             .method = pc->method,
                             .actor_kind = pc->actor_kind,
                             .actor_id = pc->actor_id,
                             .who = pc->who.scoped && !is_logout(pc) ? &pc->who : NULL};
}

int call_prepare(struct pending_call *pc, struct errmsg *em)
{
    const struct op_input in = call_input(pc);
    call_begin_prepared(&pc->prep);
    return op_prepare(pc->a, &in, &pc->prep, em);
}

void call_note_refused(struct pending_call *pc, int rc, const char *detail)
{
    const struct op_input in = call_input(pc);
    if (!pc->dry_run) {
        refused_call(pc->a, &in, pc->kind, rc, detail);
    }
}

void call_answer_text(struct pending_call *pc, int rc, const struct errmsg *em)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    call_note_refused(pc, rc, em->text);
    buf_init(&doc, CALL_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "detail", em->text[0] != '\0' ? em->text : err_text(rc));
    if (em->reason[0] != '\0') {
        mp_doc_str(&w, &d, "reason", em->reason);
    }
    if (pc->prep.more.len > 0) {
        mp_doc_copy(&w, &d, buf_blob(&pc->prep.more));
    }
    mp_doc_end(&w, &d);
    call_answer(pc, rc, buf_blob(&doc));
    buf_fini(&doc);
}

void call_answer_made(struct pending_call *pc,
                      int (*make)(struct pending_call *pc, struct buf *out, struct errmsg *em))
{
    struct buf doc;
    struct errmsg em = ERRMSG_INIT;
    buf_init(&doc, CALL_DOC_MAX);
    int rc = make(pc, &doc, &em);
    if (rc == 0) {
        call_answer(pc, 0, buf_blob(&doc));
    } else {
        call_answer_text(pc, rc, &em);
    }
    buf_fini(&doc);
}

bool call_returned(struct pending_call *pc)
{
    pc->outstanding = false;
    if (pc->answered) {
        release(pc);
        return true;
    }
    return false;
}

/* Why there is no decision, and what is known of the request. */
static void put_undecided(const struct core_status *s, const struct pending_call *pc,
                          const char *detail, struct buf *out)
{
    struct mp_writer w;
    struct mp_doc d;
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_int(&w, &d, "epoch", (int64_t)authority_epoch(pc->a));
    mp_doc_int(&w, &d, "term", (int64_t)s->term);
    mp_doc_int(&w, &d, "seen", s->seen);
    mp_doc_int(&w, &d, "needed", s->needed);
    mp_doc_str(&w, &d, "outcome", pc->maybe_done ? "unknown" : "none");
    mp_doc_str(&w, &d, "detail", detail);
    mp_doc_end(&w, &d);
}

void call_answer_fenced(struct pending_call *pc)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, 4096);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_int(&w, &d, "epoch", (int64_t)pc->a->fence.epoch);
    mp_doc_str(&w, &d, "outcome", pc->maybe_done ? "unknown" : "none");
    mp_doc_str(
        &w, &d, "detail",
        "this authority is fenced, because the cluster was recovered in a newer epoch without it. "
        "Use another authority. If no authority of the newer epoch is left, restore a backup "
        "without --epoch to start a later epoch; run `rap partition divergence` to list the "
        "changes that this authority committed separately, or `rap authority restore` to restore");
    mp_doc_end(&w, &d);
    call_answer(pc, -ERR_FENCED, buf_blob(&doc));
    buf_fini(&doc);
}

static void answer_undecided(struct pending_call *pc, int rc, const char *detail)
{
    struct core_status s;
    struct buf doc;
    char upgrade[AUTHORITY_UPGRADE_TEXT_MAX];
    if (pc->a->fence.fenced) {
        call_answer_fenced(pc);
        return;
    }
    if (upgrade_describe(pc->a, upgrade)) {
        rc = -ERR_BUSY;
        detail = upgrade;
    }
    core_status_brief(pc->a->core, &s);
    buf_init(&doc, 4096);
    put_undecided(&s, pc, detail, &doc);
    call_answer(pc, rc, buf_blob(&doc));
    buf_fini(&doc);
}

void call_answer_no_quorum(struct pending_call *pc)
{
    answer_undecided(
        pc, -ERR_NO_QUORUM,
        pc->maybe_done ? "the quorum was lost while the change was being committed; repeat the "
                         "request with the same idempotency key to learn the outcome"
        : state_is_known(pc->a) ? "the cluster has no quorum, so the request was neither committed "
                                  "nor queued; reads still work with --stale"
                                : STATE_UNKNOWN_TEXT);
}

void call_answer_timeout(struct pending_call *pc)
{
    answer_undecided(pc, -ERR_TIMEOUT,
                     pc->maybe_done
                         ? "the cluster has a quorum, but the commit timed out; repeat the request "
                           "with the same idempotency key to learn the outcome"
                         : "the cluster has a quorum, but the request timed out and was neither "
                           "committed nor queued");
}

int call_would(struct pending_call *pc, struct errmsg *em)
{
    struct buf doc;
    buf_init(&doc, CALL_DOC_MAX);
    const int rc = call_would_result(pc, NULL, &doc, em);
    buf_fini(&doc);
    return rc;
}

/* The CLI or the web console shows a plan that it makes from the result of these commands. */
static bool has_plan(uint64_t kind)
{
    return kind == CMD_WORKLOAD_APPLY || kind == CMD_WORKLOAD_APPLY_BATCH ||
           kind == CMD_WORKLOAD_REVERT || kind == CMD_ACCESS_CONFIRM;
}

void call_answer_dry_run(struct pending_call *pc, const char *method)
{
    call_answer_dry_run_with(pc, method, blob_of(NULL, 0));
}

void call_answer_dry_run_with(struct pending_call *pc, const char *method, struct blob result)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, 4096 + result.len);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_bool(&w, &d, "dry_run", true);
    mp_doc_str(&w, &d, "method", method);
    mp_doc_str(&w, &d, "command", cmd_kind_name(pc->prep.kind));
    if (result.len > 0 && has_plan(pc->prep.kind)) {
        mp_doc_copy(&w, &d, result);
    } else if (mp_find(result, "warnings").len > 0) {
        mp_doc_key(&w, &d, "warnings");
        mp_put_raw(&w, mp_find(result, "warnings"));
    }
    mp_doc_end(&w, &d);
    call_answer(pc, 0, buf_blob(&doc));
    buf_fini(&doc);
}

bool call_refuse_for_leader(struct pending_call *pc, raft_id leader)
{
    struct errmsg em = ERRMSG_INIT;
    struct prepare p = {.fsm = pc->a->fsm, .args = buf_blob(&pc->args), .em = &em};
    if (leader == 0) {
        return false;
    }
    const struct method *m = method_find(pc->method);
    const unsigned known = core_level_of(pc->a->core, leader);
    const int rc = prepare_check_known(&p, m, pc->kind, known);
    if (rc != 0) {
        call_answer_text(pc, rc, &em);
    }
    return rc != 0;
}
