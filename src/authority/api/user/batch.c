/* batch.apply on the leader (decision 0178). A rehearsal makes the command of each request and finds every refusal, so
 * only a batch that is expected to succeed enters the log.
 *
 * The argument `requests` is a list of documents with `method`, an API method's name, and `args`, its arguments. */
#include "authority/api/call_impl.h"
#include "authority/api/calls.h"
#include "authority/nouns/operations/batch.h"
#include "authority/state/rehearsal.h"

struct batch_maker {
    struct fsm_rehearsal rehearsal;
    struct pending_call *pc;
    struct mp_reader requests;
    uint32_t made;           /* requests that the rehearsal has reached */
    struct op_prepared last; /* of the last of these */
    struct buf commands;
    struct errmsg refusal; /* of the preparation; it is more exact than the rehearsal's */
};

static uint32_t open_batch_requests(const struct pending_call *pc, struct mp_reader *ret)
{
    mp_reader_init(ret, mp_find(buf_blob(&pc->args), "requests"));
    return mp_get_array(ret, BATCH_REQUESTS_MAX);
}

static const struct method *batched_method(struct blob request)
{
    char name[48];
    mp_find_str(request, "method", name, sizeof name);
    return method_find(name);
}

/* The role is checked first, because a preparation discloses which names exist. */
static int prepare_batched(struct batch_maker *k, struct blob request)
{
    struct pending_call *pc = k->pc;
    struct person_who who = pc->who;
    const struct method *m = batched_method(request);
    if (m == NULL || !batch_accepts(op_kind(m->name))) {
        return 0; /* The kind stays 0, which the batch refuses. */
    }
    int rc = pc->person.len == 0 ? 0 : person_may_call(pc->a, m->name, &who, &k->refusal);
    const struct op_input in = {.args = mp_find(request, "args"),
                                .method = m->name,
                                .actor_kind = pc->actor_kind,
                                .actor_id = pc->actor_id,
                                .who = who.scoped ? &who : NULL};
    rc = rc != 0 ? rc : op_prepare(pc->a, &in, &k->last, &k->refusal);
    if (rc == 0 && cmd_body_check(k->last.kind, buf_blob(&k->last.body)) != 0) {
        rc = errmsg_set(&k->refusal, -ERR_INVALID,
                        "a required parameter of %s is missing, or a parameter is malformed",
                        m->name);
    }
    return rc;
}

/* pc->prep.extra collects one document for each request. */
static int make_next_command(struct fsm_rehearsal *r, uint64_t *ret_kind, struct blob *ret_body)
{
    struct batch_maker *k = container_of(r, struct batch_maker, rehearsal);
    struct mp_writer w;
    call_begin_prepared(&k->last);
    k->last.kind = 0;
    k->made++;
    const int rc = prepare_batched(k, mp_skip(&k->requests));
    if (rc != 0) {
        return rc;
    }
    mp_writer_init(&w, &k->commands);
    mp_put_u64(&w, k->last.kind);
    mp_put_bin(&w, buf_blob(&k->last.body));
    mp_writer_init(&w, &k->pc->prep.extra);
    if (k->last.extra.len == 0) {
        mp_put_map(&w, 0);
    } else {
        mp_put_raw(&w, buf_blob(&k->last.extra));
    }
    *ret_kind = k->last.kind;
    *ret_body = buf_blob(&k->last.body);
    return k->commands.err;
}

/* Adds to each result what only the leader knows, such as the addresses for a join token. */
static void batch_decided(struct pending_call *pc, struct blob doc)
{
    struct mp_reader results, extras;
    struct mp_writer w;
    struct mp_doc top, one;
    struct buf answer;
    buf_init(&answer, CALL_DOC_MAX);
    mp_writer_init(&w, &answer);
    mp_reader_init(&results, mp_find(doc, "results"));
    mp_reader_init(&extras, buf_blob(&pc->prep.extra));
    const uint32_t count = mp_get_array(&results, BATCH_REQUESTS_MAX);
    mp_doc_begin(&w, &top);
    mp_doc_key(&w, &top, "results");
    mp_put_array(&w, count);
    for (uint32_t i = 0; i < count; i++) {
        mp_doc_begin(&w, &one);
        mp_doc_copy(&w, &one, mp_skip(&results));
        mp_doc_copy(&w, &one, mp_skip(&extras));
        mp_doc_end(&w, &one);
    }
    if (mp_find(doc, "warnings").len > 0) {
        mp_doc_key(&w, &top, "warnings");
        mp_put_raw(&w, mp_find(doc, "warnings"));
    }
    mp_doc_end(&w, &top);
    call_answer(pc, answer.err, buf_blob(&answer));
    buf_wipe(&answer);
}

static int rehearse_batch(struct pending_call *pc, struct errmsg *em)
{
    struct batch_maker k = {.rehearsal = {.next = make_next_command, .dry_run = pc->dry_run},
                            .pc = pc};
    const struct request_batch body = {.count = open_batch_requests(pc, &k.requests)};
    struct mp_writer w;
    struct mp_doc d;
    pc->prep.kind = CMD_REQUEST_BATCH;
    msg_encode(&request_batch_desc, &body, &pc->prep.body);
    buf_init(&k.commands, CMD_ATTACHMENT_MAX);
    AUTO_BUF(doc, CALL_DOC_MAX);
    const int rc = call_would_result(pc, &k.rehearsal, &doc, em);
    if (k.refusal.text[0] != '\0') {
        *em = k.refusal;
    }
    const bool over_limit = strcmp(em->reason, "batch_too_large") == 0 ||
                            strcmp(em->reason, "batch_results_too_large") == 0;
    if (rc != 0 && k.made > 0 && !over_limit) {
        mp_writer_init(&w, &pc->prep.more);
        mp_doc_begin(&w, &d);
        mp_doc_int(&w, &d, "request_index", k.made - 1);
        mp_doc_end(&w, &d);
    }
    pc->attachment = k.commands;
    call_forget_prepared(&k.last);
    return rc;
}

void call_batch_apply(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    if (call_answer_again(pc)) {
        return;
    }
    call_begin_prepared(&pc->prep);
    buf_fini(&pc->attachment);
    const int rc = rehearse_batch(pc, &em);
    if (rc != 0) {
        call_refuse(pc, rc, &em);
        return;
    }
    pc->decided = batch_decided;
    call_propose_prepared(pc, pc->method);
}

int call_batch_filter_answer(const struct pending_call *pc, struct blob doc, struct buf *out)
{
    struct mp_reader requests, results;
    struct mp_writer w;
    struct mp_doc d;
    const uint32_t count = open_batch_requests(pc, &requests);
    mp_reader_init(&results, mp_find(doc, "results"));
    int rc = mp_get_array(&results, count) == count ? 0 : -ERR_MALFORMED;
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "results");
    mp_put_array(&w, count);
    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        const struct method *m = batched_method(mp_skip(&requests));
        rc = m == NULL ? -ERR_DENIED : tenant_filter_answer(m, mp_skip(&results), out);
    }
    mp_doc_end(&w, &d);
    return rc != 0 ? rc : out->err;
}
