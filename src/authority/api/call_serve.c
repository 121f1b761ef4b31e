/* What other authorities ask of the leader: the service "op". The other end of call.c's forwarding, and of
 * its question for an index to read at. */
#include "authority/api/call_impl.h"
#include "authority/node_api/serve.h"
#include "authority/api/calls.h"

#include "base/text.h"

static void op_answered(void *data, int rc, struct blob doc)
{
    fabric_answer(data, rc, doc);
}

struct index_asked {
    struct core_read read;
    struct authority *a;
    struct fabric_request *rq;
    struct buf args; /* call_put_seen */
};

static void index_free(struct index_asked *ask)
{
    buf_fini(&ask->args);
    free(ask);
}

static void read_index_done(struct core_read *r, int rc, uint64_t index)
{
    struct index_asked *ask = container_of(r, struct index_asked, read);
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, RPC_FRAME_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_int(&w, &d, "index", (int64_t)index);
    if (rc == 0) {
        call_put_seen(ask->a, buf_blob(&ask->args), &w, &d);
    }
    mp_doc_end(&w, &d);
    fabric_answer(ask->rq, rc, buf_blob(&doc));
    buf_fini(&doc);
    index_free(ask);
}

static void read_index(struct authority *a, struct fabric_request *rq, struct blob args)
{
    struct index_asked *ask = xcalloc(1, sizeof *ask);
    *ask = (struct index_asked){.a = a, .rq = rq};
    buf_init(&ask->args, RPC_FRAME_MAX);
    buf_add(&ask->args, args.data, args.len);
    int rc = core_read_index(a->core, &ask->read, read_index_done);
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
        index_free(ask);
    }
}

struct op_person {
    char method[48];
    char actor[AUTHORITY_ACTOR_MAX];
    struct buf args;
    bool dry_run;
};

/* A person asks, by the word of their device and not of the authority that passes it on: what is done is what they
 * signed, read anew from its bytes. */
static int take_person(struct authority *a, const struct op_request *op, struct op_person *ret,
                       struct errmsg *em)
{
    struct person_call c;
    struct person_who who;
    int rc = msg_decode(&person_call_desc, MSG_LENIENT, op->person, &c);
    if (rc != 0) {
        return rc;
    }
    rc = person_read_request(a, &c, ret->method, &ret->args, &ret->dry_run, em);
    if (rc == 0 && (!blob_equal(op->method, blob_str(ret->method)) ||
                    !uuid_equal(&op->request_id, &c.request_id))) {
        rc = errmsg_set(
            em, -ERR_BAD_SIGNATURE,
            "the user's signature is for a different request, so this request is refused");
    }
    const struct person_wants wants = {
        .method = ret->method, .args = buf_blob(&ret->args), .dry_run = ret->dry_run};
    rc = rc != 0 ? rc : person_admit(a, &c, &wants, &who, em);
    if (rc == 0) {
        (void)snprintf(ret->actor, sizeof ret->actor, ACTOR_USER "%s", who.login);
    }
    return rc;
}

static void refuse_text(struct fabric_request *rq, int rc, const char *detail)
{
    struct buf doc;
    fabric_answer(rq, rc, mp_detail(detail[0] == '\0' ? err_text(rc) : detail, &doc));
    buf_fini(&doc);
}

static void call_for(struct authority *a, struct fabric_request *rq, bool passes,
                     struct authority_call *call)
{
    call->via = fabric_request_peer(rq);
    call->passed_on = passes;
    call->timeout_ms = passes ? FORWARD_TIMEOUT_MS : fabric_request_left_ms(rq);
    call->cb = passes ? call_passed_answered : op_answered;
    call->data = passes ? call_passed(a, rq) : rq;
    authority_call(a, call);
}

static void on_person_op(struct authority *a, struct fabric_request *rq,
                         const struct op_request *op, bool passes)
{
    struct op_person p = {.dry_run = false};
    struct errmsg em = ERRMSG_INIT;
    buf_init(&p.args, RPC_FRAME_MAX);
    int rc = take_person(a, op, &p, &em);
    if (rc != 0 && !authority_is_current(a)) {
        /* A new leader may not have applied the user's login or role yet. The other authority asks again. */
        fabric_answer(rq, -ERR_NOT_LEADER, blob_of(NULL, 0));
    } else if (rc != 0) {
        refuse_text(rq, rc, em.text);
    } else {
        call_for(a, rq, passes,
                 &(struct authority_call){
                     .method = p.method,
                     .args = buf_blob(&p.args),
                     .request_id = op->request_id,
                     .actor_kind = ACTOR_ADMIN,
                     .actor_id = p.actor,
                     .person = op->person,
                     .dry_run = p.dry_run,
                     .faults_until_ms = op->faults_until_ms,
                     .totp_step = op->totp_step,
                 });
    }
    buf_fini(&p.args);
}

static void on_op(void *data, struct fabric_request *rq, struct blob body)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_request_peer(rq);
    struct op_request op;
    struct core_status s;
    if (a->closing) {
        fabric_answer(rq, -ERR_CLOSED, blob_of(NULL, 0));
        return;
    }
    int rc = msg_decode(&op_request_desc, MSG_LENIENT, body, &op);
    core_status_brief(a->core, &s);
    const bool passes = rc == 0 && op.pass_on && s.role != CORE_LEADER;
    if (rc == 0 && !passes && s.role != CORE_LEADER) {
        rc = -ERR_NOT_LEADER; /* one hop only, or two: no loops */
    }
    if (rc == 0 && (op.epoch == 0 ? EPOCH_FIRST : op.epoch) != authority_epoch(a)) {
        rc = -ERR_FENCED; /* an index of this history means nothing in another */
    }
    if (rc == 0) {
        rc = authority_admits(a, peer);
    }
    if (rc == -ERR_DENIED) {
        refused_peer(a, REFUSAL_SERVICE, peer, "op", rc);
    } else if (rc == -ERR_NO_QUORUM) {
        rc = -ERR_NOT_LEADER; /* not in earnest yet: the other end asks again (call.c) */
    }
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
        return;
    }
    if (!passes && blob_equal(op.method, blob_str("read.index"))) {
        read_index(a, rq, op.args);
        return;
    }
    if (op.person.len > 0) {
        on_person_op(a, rq, &op, passes);
        return;
    }
    char method[48];
    char kind[16];
    char id[128];
    text_copy(method, sizeof method, op.method);
    text_copy(kind, sizeof kind, op.actor_kind);
    text_copy(id, sizeof id, op.actor_id);
    call_for(a, rq, passes,
             &(struct authority_call){
                 .method = method,
                 .args = op.args,
                 .request_id = op.request_id,
                 .actor_kind = kind,
                 .actor_id = id,
                 .dry_run = op.dry_run,
                 .faults_until_ms = op.faults_until_ms,
             });
}

void call_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric,
                 &(struct fabric_service){
                     .name = "op", .flags = FABRIC_SVC_AUTHORITY, .data = a, .request = on_op});
}
