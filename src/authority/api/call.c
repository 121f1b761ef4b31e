/* Calls: reads that are linearizable unless the caller accepts stale ones, mutations executed by the
 * leader and forwarded to it by everybody else. */
#include "authority/nouns/membership/request.h"
#include "authority/api/call_impl.h"

#include "authority/state/fsm_local.h"
#include "authority/node_api/serve.h"
#include "authority/api/calls.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/text.h"

#define CALL_TIMEOUT_MS 10000
/* How long a call waits for a leader, in election timeouts. */
#define LEADER_WAIT 3ull
#define LEADER_WAIT_NOT_REPEATED 9ull

/* Elections take one to two timeouts: a caller who comes in the middle of one is not sent away. */
void call_wait_leader(struct pending_call *pc)
{
    const uint64_t timeouts = pc->not_repeated ? LEADER_WAIT_NOT_REPEATED : LEADER_WAIT;
    pc->state = CALL_WAIT_LEADER;
    pc->confirmed = false; /* that was of a leader who may not be one any more */
    pc->leader_by_ms = authority_mono_ms() + timeouts * pc->a->cfg.election_ms;
}

/* --- forwarding --- */

static bool asks_node(const char *method)
{
    return strcmp(method, "authority.prepare") == 0 || strcmp(method, "authority.add") == 0;
}

int call_rpc(struct pending_call *pc, const struct uuid *to, const char *service, struct blob body,
             fabric_call_cb cb)
{
    uint64_t now = authority_mono_ms();
    uint64_t left = pc->deadline_ms > now ? pc->deadline_ms - now : 1;
    /* Calls about the mirror wait for PostgreSQL, and those about a policy for the thread pool. */
    bool slow = (strncmp(pc->method, "mirror.", 7) == 0 && pc->way != WAY_NONE) ||
                (strncmp(pc->method, "policy.", 7) == 0 && pc->way == WAY_LEADER);
    uint64_t most = slow ? UINT32_MAX : FORWARD_TIMEOUT_MS;
    if (!slow && pc->state == CALL_FORWARDED && asks_node(pc->method)) {
        most *= 2; /* the leader waits for the node itself, and is to say so before we give up */
    }
    pc->rpc = (struct fabric_call){.data = pc};
    int rc = fabric_call_start(pc->a->cfg.fabric, &pc->rpc, to, service, body,
                               (uint32_t)(left < most ? left : most), cb);
    pc->outstanding = rc == 0;
    return rc;
}

void call_put_op(const struct pending_call *pc, const char *method, struct blob args, bool pass_on,
                 struct buf *out)
{
    msg_encode(&op_request_desc,
               &(struct op_request){
                   .method = blob_str(method),
                   .request_id = pc->request_id,
                   .actor_kind = blob_str(pc->actor_kind),
                   .actor_id = blob_str(pc->actor_id),
                   .args = args,
                   .person = buf_blob(&pc->person),
                   .dry_run = pc->dry_run,
                   .epoch = authority_epoch(pc->a) > EPOCH_FIRST ? authority_epoch(pc->a) : 0,
                   .pass_on = pass_on,
                   .faults_until_ms = pc->faults_until_ms,
                   .totp_step = pc->totp_step,
               },
               out);
}

int call_forward(struct pending_call *pc, const char *method, struct blob args, fabric_call_cb cb)
{
    struct core_status s;
    core_status_brief(pc->a->core, &s);
    const struct uuid *leader = s.leader == 0 ? NULL : raft_net_node(pc->a, s.leader);
    if (leader == NULL || !s.quorum || uuid_equal(leader, &pc->a->cfg.node_id)) {
        return -ERR_NO_QUORUM;
    }
    struct buf body;
    buf_init(&body, RPC_FRAME_MAX);
    call_put_op(pc, method, args, false, &body);
    pc->asked_ms = pc->sent_to == s.leader ? pc->asked_ms : authority_mono_ms();
    pc->state = CALL_FORWARDED;
    pc->sent_to = s.leader;
    int rc = body.err != 0 ? body.err : call_rpc(pc, leader, "op", buf_blob(&body), cb);
    buf_fini(&body);
    return rc;
}

/* In a rolling upgrade a leader of the version before has never heard of the method, which is known
 * here or it would not have been passed on: that is not "not found" for whoever asks. */
static bool is_unknown_to_leader(int rc, struct blob refusal)
{
    static const char unknown[] = NO_METHOD_TEXT;
    char detail[64];
    mp_find_str(refusal, "detail", detail, sizeof detail);
    return rc == -ERR_NOT_FOUND && strncmp(detail, unknown, sizeof unknown - 1) == 0;
}

/* The leader met the error on its own way, to a node or to PostgreSQL, and says so in words. Where it could not
 * decide there is an outcome. */
static bool is_leaders_answer(struct blob body)
{
    return mp_find(body, "detail").len > 0 && mp_find(body, "outcome").len == 0;
}

/* Whether a leader that is lost, or late, may have decided it. */
static bool may_be_done(const struct pending_call *pc)
{
    return !pc->dry_run && !pc->reads;
}

/* The way to the leader ended, or it turned us away: whatever the error is, it was said of this authority or of its
 * connection, and not of who asked. The next leader is asked the same. */
static void way_ended(struct pending_call *pc, int rc)
{
    bool asked = rc != -ERR_NO_SERVICE && rc != -ERR_NOT_AUTHORITY && rc != -ERR_SUSPENDED;
    pc->maybe_done = pc->maybe_done || (asked && may_be_done(pc));
    call_wait_leader(pc);
}

static void forwarded(struct fabric_call *call, int rc, struct blob body)
{
    struct pending_call *pc = call->data;
    char outcome[16];
    if (call_returned(pc)) {
        return;
    }
    if (!call->answered) {
        call_unanswered(pc);
        way_ended(pc, rc);
        return;
    }
    if (is_unknown_to_leader(rc, body)) {
        struct errmsg em = ERRMSG_INIT;
        (void)errmsg_set(&em, -ERR_UNSUPPORTED,
                         "the leader runs an older version that does not support %s; upgrade every "
                         "authority, then try again",
                         pc->method);
        call_answer_text(pc, -ERR_UNSUPPORTED, &em);
        return;
    }
    switch (-rc) {
        case ERR_TIMEOUT:
        case ERR_CLOSED:
        case ERR_UNREACHABLE:
        case ERR_CANCELED:
        case ERR_OUTCOME_UNKNOWN:
            if (is_leaders_answer(body)) {
                call_answer(pc, rc, body);
                return;
            }
            call_unanswered(pc);
            mp_find_str(body, "outcome", outcome, sizeof outcome);
            pc->maybe_done = pc->maybe_done || (may_be_done(pc) && strcmp(outcome, "none") != 0);
            call_wait_leader(pc);
            return;
        case ERR_NOT_LEADER:
            call_unanswered(pc);
            call_wait_leader(pc);
            return;
        default:
            call_answer_settled(pc, rc, body);
            return;
    }
}

/* --- executing on the leader --- */

/* A host that asks again is recognised by its key: its address, the request id or the token's uses may be others
 * than the first time. */
static bool answer_known_join(struct pending_call *pc)
{
    struct buf doc;
    if (pc->dry_run || pc->kind != CMD_JOIN_SUBMIT) {
        return false;
    }
    buf_init(&doc, CALL_DOC_MAX);
    bool known = request_is_known(pc->a->fsm, buf_blob(&pc->args), &doc);
    if (known) {
        call_answer(pc, 0, buf_blob(&doc));
    }
    buf_fini(&doc);
    return known;
}

static void proposed(struct core_proposal *p, int rc, const struct fsm_result *result)
{
    struct pending_call *pc = p->data;
    if (call_returned(pc)) {
        return;
    }
    if (rc == -ERR_OUTCOME_UNKNOWN || rc == -ERR_NOT_LEADER) {
        pc->maybe_done = pc->maybe_done || rc == -ERR_OUTCOME_UNKNOWN;
        call_forget_prepared(&pc->prep);
        call_wait_leader(pc);
        return;
    }
    if (rc == 0 && result->rc != 0 && answer_known_join(pc)) {
        return; /* it came twice, by two ways */
    }
    if (rc == 0 && result->rc == 0 && !result->replayed && pc->decided != NULL) {
        pc->decided(pc, result->doc);
        return;
    }
    if (rc != 0 || result->rc != 0 || pc->prep.extra.len == 0 || result->replayed) {
        call_answer_committed(pc, rc != 0 ? rc : result->rc,
                              rc != 0 ? blob_of(NULL, 0) : result->doc);
        return;
    }
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, CALL_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, result->doc);
    mp_doc_copy(&w, &d, buf_blob(&pc->prep.extra));
    mp_doc_end(&w, &d);
    call_answer(pc, 0, buf_blob(&doc));
    buf_wipe(&doc);
}

/* What was prepared, as the log would have it. */
static void encode_command(const struct pending_call *pc, const struct uuid *request_id,
                           struct buf *out)
{
    struct authority *a = pc->a;
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    int64_t now_ms = authority_now_ms(a);
    struct cmd cmd = {
        .kind = pc->prep.kind,
        .request_id = *request_id,
        .time_ms = now_ms > pos.time_ms ? now_ms : pos.time_ms,
        .actor_kind = blob_str(pc->actor_kind),
        .actor_id = blob_str(pc->actor_id),
        .body = buf_blob(&pc->prep.body),
        .request_hash = blob_of(pc->request_hash, sizeof pc->request_hash),
        .via = pc->via.identity.node_id,
        .attachment = buf_blob(&pc->attachment),
    };
    struct buf proof;
    buf_init(&proof, PERSON_PROOF_MAX);
    if (pc->person.len > 0) {
        struct person_call said;
        CHECK(msg_decode(&person_call_desc, MSG_LENIENT, buf_blob(&pc->person), &said) == 0);
        person_put_proof(&said, pc->totp_step, &proof);
        cmd.person = buf_blob(&proof);
        cmd.request_id = pc->request_id; /* they signed for it, also for a dry run */
    }
    buf_init(out, cmd_bytes_max(fsm_level(a->fsm)));
    msg_encode(&cmd_desc, &cmd, out);
    buf_fini(&proof);
}

int call_would_result(struct pending_call *pc, struct fsm_rehearsal *r, struct buf *doc,
                      struct errmsg *em)
{
    struct uuid other = uuid_new();
    struct buf command;
    int result = 0;
    encode_command(pc, &other, &command);
    int rc = command.err != 0 ? command.err
                              : fsm_rehearse(pc->a->fsm, buf_blob(&command), r, &result, doc, em);
    if (rc == 0 && result != 0) {
        mp_find_str(buf_blob(doc), "detail", em->text, sizeof em->text);
        mp_find_str(buf_blob(doc), "reason", em->reason, sizeof em->reason);
    }
    buf_fini(&command);
    return rc != 0 ? rc : result;
}

/* The command as it would be decided now: what would be refused then is refused, for want of a majority too. */
static void try_command(struct pending_call *pc, const char *method)
{
    struct errmsg em = ERRMSG_INIT;
    if (!call_is_confirmed(pc)) {
        return;
    }
    struct buf doc;
    buf_init(&doc, CALL_DOC_MAX);
    int rc = call_would_result(pc, NULL, &doc, &em);
    if (rc != 0) {
        call_refuse(pc, rc, &em);
    } else {
        call_answer_dry_run_with(pc, method, buf_blob(&doc));
    }
    buf_fini(&doc);
}

bool call_answer_again(struct pending_call *pc)
{
    struct buf first;
    buf_init(&first, CALL_DOC_MAX);
    int rc;
    bool found = !pc->dry_run &&
                 fsm_find_result(pc->a->fsm, &pc->request_id,
                                 blob_of(pc->request_hash, sizeof pc->request_hash), &rc, &first);
    if (found && rc == -ERR_REUSED_ID) {
        call_note_refused(pc, rc, "the request ID was already used for another request");
    }
    if (found) {
        call_answer_committed(pc, rc, buf_blob(&first));
    }
    buf_fini(&first);
    return found;
}

void call_propose(struct pending_call *pc, uint64_t kind, const void *body)
{
    call_begin_prepared(&pc->prep);
    pc->prep.kind = kind;
    msg_encode(cmd_body_desc(kind), body, &pc->prep.body);
    if (pc->prep.body.err != 0) {
        call_answer(pc, pc->prep.body.err, blob_of(NULL, 0));
        return;
    }
    call_propose_prepared(pc, pc->method);
}

void call_execute(struct pending_call *pc, const char *method, const struct blob *args)
{
    struct authority *a = pc->a;
    struct errmsg em = ERRMSG_INIT;
    if (answer_known_join(pc) || call_answer_again(pc)) {
        return;
    }
    struct op_input in = call_input(pc);
    in.args = args != NULL ? *args : in.args;
    in.method = method;
    call_begin_prepared(&pc->prep);
    int rc = op_prepare(a, &in, &pc->prep, &em);
    if (rc != 0) {
        call_refuse(pc, rc, &em);
        return;
    }
    call_propose_prepared(pc, method);
}

void call_execute_with(struct pending_call *pc, const char *key, const char *text)
{
    struct buf args;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&args, RPC_FRAME_MAX);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, buf_blob(&pc->args));
    if (text[0] != '\0') {
        mp_doc_str(&w, &d, key, text);
    }
    mp_doc_end(&w, &d);
    struct blob view = buf_blob(&args);
    call_execute(pc, pc->method, &view);
    buf_fini(&args);
}

void call_propose_prepared(struct pending_call *pc, const char *method)
{
    struct authority *a = pc->a;
    int rc = cmd_body_check(pc->prep.kind, buf_blob(&pc->prep.body));
    if (rc != 0) {
        struct errmsg em = ERRMSG_INIT;
        rc = errmsg_set(&em, -ERR_INVALID,
                        "a required parameter of %s is missing, or a parameter is malformed",
                        method);
        call_refuse(pc, rc, &em);
        return;
    }
    /* A host that wants to join has no key yet when its token is looked up: its preparation judged what there is. */
    if (pc->dry_run && pc->prep.kind == CMD_JOIN_SUBMIT) {
        call_answer_dry_run(pc, method);
        return;
    }
    if (pc->dry_run) {
        try_command(pc, method);
        return;
    }
    if (!call_enters(pc)) {
        return;
    }
    struct buf bytes;
    encode_command(pc, &pc->request_id, &bytes);
    pc->proposal = (struct core_proposal){.data = pc};
    rc = bytes.err != 0 ? bytes.err
                        : core_propose(a->core, &pc->proposal, buf_blob(&bytes), proposed);
    buf_fini(&bytes);
    if (rc == -ERR_FENCED) {
        call_answer_no_quorum(pc);
    } else if (rc == -ERR_NOT_LEADER || rc == -ERR_NO_QUORUM) {
        call_wait_leader(pc); /* It is handing over, or its followers are late. */
    } else if (rc != 0) {
        call_answer(pc, rc, blob_of(NULL, 0));
    } else {
        pc->state = CALL_PROPOSED;
        pc->outstanding = true;
    }
}

/* --- the start of a call --- */

/* Whether this would be answered from a state that lacks what was decided before. Other changes are not held up: what
 * they are refused for is confirmed first, and what they become is checked again when it is applied. */
static bool is_behind(const struct pending_call *pc, const struct core_status *s)
{
    bool leader = s->role == CORE_LEADER;
    if (pc->reads || pc->way == WAY_STALE) {
        return (leader || pc->stale) && !state_is_known(pc->a);
    }
    return pc->kind == CMD_JOIN_SUBMIT && leader && s->quorum && !authority_is_current(pc->a);
}

/* Before anything is done for it, and without an entry of the log for each attempt. Apply says the same of whatever a
 * leader proposes all the same. */
static bool refuse_local(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    if (pc->kind == 0 || !fsm_local_read_only(pc->a->fsm) ||
        local_may(pc->kind, blob_str(pc->actor_kind), blob_str(pc->actor_id), pc->person.len > 0)) {
        return false;
    }
    call_refuse(pc, errmsg_set(&em, -ERR_DENIED, "%s", LOCAL_REFUSED_TEXT), &em);
    return true;
}

void call_begin(struct pending_call *pc)
{
    struct authority *a = pc->a;
    struct core_status s;
    core_status_brief(a->core, &s);
    bool leader = s.role == CORE_LEADER;
    struct errmsg em = ERRMSG_INIT;

    const struct op_input in = {.method = pc->method,
                                .actor_kind = pc->actor_kind,
                                .actor_id = pc->actor_id,
                                .signed_by_actor = pc->person.len > 0};
    const struct uuid *via = pc->via.authenticated ? &pc->via.identity.node_id : NULL;
    int admitted = op_admits(&in, via, &em);
    if (admitted != 0) {
        if (via != NULL && admitted == -ERR_DENIED) {
            refused_forward(a, &pc->via, pc->method);
        }
        call_answer_text(pc, admitted, &em);
        return;
    }
    /* Without a quorum, the local calls are those that recover the cluster. They read the log, and not the state. */
    if (pc->way == WAY_LOCAL && !(authority_is_upgrading(a) && s.quorum)) {
        call_run(pc);
        return;
    }
    if (a->fence.fenced) {
        call_answer_fenced(pc);
        return;
    }
    if (authority_is_upgrading(a)) {
        /* Most upgrades, and the replay of a young log, end within this wait. */
        call_wait_leader(pc);
        return;
    }
    if (pc->reads && !pc->stale) {
        call_read_confirmed(pc, leader);
        return;
    }
    if (is_behind(pc, &s)) {
        call_wait_leader(pc);
        return;
    }
    if (pc->reads) {
        call_answer_read(pc);
        return;
    }
    if (pc->way == WAY_STALE && pc->stale) {
        call_run(pc);
        return;
    }
    if (pc->way == WAY_NONE && pc->kind == 0) {
        (void)errmsg_set(&em, -ERR_NOT_FOUND, NO_METHOD_TEXT "%s", pc->method);
        call_answer_text(pc, -ERR_NOT_FOUND, &em);
        return;
    }
    if (!leader && op_is_for_leader(pc->method)) {
        /* We led when we asked for it; the next leader decides for itself. */
        call_answer(pc, -ERR_NOT_LEADER, blob_of(NULL, 0));
        return;
    }
    if (!leader) {
        fault_clear_in_reach(pc);
        if (!call_refuse_for_leader(pc, s.leader) &&
            call_forward(pc, pc->method, buf_blob(&pc->args), forwarded) != 0) {
            call_wait_leader(pc);
        }
        return;
    }
    if (refuse_local(pc)) {
        return;
    }
    if (pc->way == WAY_NONE) {
        call_execute(pc, pc->method, NULL);
    } else if (pc->way == WAY_UNCONFIRMED || call_is_confirmed(pc)) {
        call_run(pc);
    }
}

static void begin_deferred(void *arg)
{
    struct pending_call *pc = arg;
    if (!call_returned(pc)) {
        call_begin(pc);
    }
}

void authority_call(struct authority *a, const struct authority_call *call)
{
    struct pending_call *pc = xcalloc(1, sizeof *pc);
    pc->a = a;
    text_copy(pc->method, sizeof pc->method, blob_str(call->method));
    text_copy(pc->actor_kind, sizeof pc->actor_kind, blob_str(call->actor_kind));
    text_copy(pc->actor_id, sizeof pc->actor_id, blob_str(call->actor_id));
    pc->way = call_way(pc->method);
    pc->kind = op_kind(pc->method);
    pc->reads = pc->kind == 0 && call_is_read(pc->method); /* no command is a read */
    buf_init(&pc->args, RPC_FRAME_MAX);
    buf_add(&pc->args, call->args.data, call->args.len);
    buf_init(&pc->person, PERSON_CALL_MAX);
    buf_add(&pc->person, call->person.data, call->person.len);
    if (pc->person.len > 0) {
        person_find(a, buf_blob(&pc->person), &pc->who);
    }
    buf_init(&pc->seen, RPC_FRAME_MAX);
    buf_init(&pc->observed, RPC_FRAME_MAX);
    call_begin_prepared(&pc->prep);
    pc->request_id = !uuid_is_nil(&call->request_id) ? call->request_id
                     : pc->person.len > 0            ? person_request(buf_blob(&pc->person))
                                                     : uuid_new();
    struct blob parts[] = {blob_str(pc->method), buf_blob(&pc->args)};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), pc->request_hash);
    if (call->via != NULL) {
        pc->via = *call->via;
    }
    pc->stale = call->stale;
    pc->dry_run = call->dry_run;
    pc->passed_on = call->passed_on;
    pc->not_repeated = call->not_repeated;
    pc->faults_until_ms = call->faults_until_ms;
    pc->totp_step = call->totp_step;
    uint32_t timeout_ms = call->timeout_ms == 0 ? CALL_TIMEOUT_MS : call->timeout_ms;
    pc->began_ms = authority_mono_ms();
    pc->deadline_ms = pc->began_ms + timeout_ms;
    pc->misuses = db_faults().misuses;
    pc->cb = call->cb;
    pc->data = call->data;
    pc->outstanding = true;
    LIST_INSERT_HEAD(&a->calling->calls, pc, link);
    a->io_env.defer(a->io_env.data, begin_deferred, pc);
}

void call_cancel_all(struct authority *a)
{
    struct pending_call *pc, *next;
    call_forget_round(a);
    for (pc = LIST_FIRST(&a->calling->calls); pc != NULL; pc = next) {
        next = LIST_NEXT(pc, link);
        if (!pc->answered) {
            call_answer(pc, -ERR_CANCELED, blob_of(NULL, 0));
        }
    }
}

/* What a change of leader, or time, means for one call. It may be gone afterwards. */
static void tick(struct pending_call *pc, const struct core_status *s, uint64_t now)
{
    /* A fenced authority still answers local calls: some of them list what it decided while it was apart. */
    bool fenced = pc->a->fence.fenced && pc->way != WAY_LOCAL;
    if (now >= pc->deadline_ms || fenced) {
        pc->maybe_done = pc->maybe_done || (may_be_done(pc) && (pc->state == CALL_PROPOSED ||
                                                                pc->state == CALL_FORWARDED));
        (pc->settling ? call_settled : s->quorum ? call_answer_timeout : call_answer_no_quorum)(pc);
    } else if (pc->state == CALL_WAIT_BACKLOG) {
        call_wait_backlog(pc, s->quorum);
    } else if (pc->state == CALL_WAIT_LEADER && s->leader != 0 && s->quorum &&
               !authority_is_upgrading(pc->a)) {
        call_begin(pc);
    } else if (pc->state == CALL_WAIT_LEADER && now >= pc->leader_by_ms) {
        call_answer_no_quorum(pc);
    } else if (pc->state == CALL_FORWARDED && (s->leader != pc->sent_to || !s->quorum)) {
        /* Raft knows before the connection does: ask the next leader instead of waiting. */
        fabric_call_cancel(&pc->rpc);
    }
}

void call_tick(struct authority *a)
{
    struct core_status s;
    struct pending_call *pc;
    struct pending_call *next;
    uint64_t now = authority_mono_ms();
    core_status_brief(a->core, &s);
    for (pc = LIST_FIRST(&a->calling->calls); pc != NULL; pc = next) {
        next = LIST_NEXT(pc, link);
        if (!pc->answered) {
            tick(pc, &s, now);
        }
    }
}
