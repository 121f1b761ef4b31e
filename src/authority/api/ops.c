/* What each mutation becomes. Everything here runs on the leader, reads only applied state and the
 * call's arguments, and decides what the command must carry: times, ids, certificates. Apply checks
 * all of it again. */
#include "authority/state/rows.h"
#include "authority/nouns/membership/authority.h"
#include "authority/api/call_impl.h"
#include "authority/api/ops_impl.h"
#include "authority/node_api/serve.h"
#include "authority/api/calls.h"

#include "base/clock.h"
#include "base/rng.h"
#include "base/text.h"

void op_put_body(struct prepare *p, enum cmd_kind kind, const void *body)
{
    p->out->kind = kind;
    msg_encode(cmd_body_desc(kind), body, &p->out->body);
}

int op_arg_id(struct prepare *p, const struct rows *rows, struct uuid *ret)
{
    char text[128];
    mp_find_str(p->args, "id", text, sizeof text);
    return query_resolve(p->fsm, rows, text, ret, p->em);
}

int op_arg_hex(struct prepare *p, const char *key, uint8_t *out, size_t len)
{
    char text[2 * PKI_SIG_BYTES + 1];
    mp_find_str(p->args, key, text, sizeof text);
    return hex_decode(text, out, len) == 0
               ? 0
               : errmsg_set(p->em, -ERR_INVALID, "%s must be %zu hex-encoded bytes", key, len);
}

void op_load_addresses(struct authority *a)
{
    struct buf *out = &a->voter_addresses;
    char *before = xstrdup(buf_cstr(out));
    struct authority_row row;
    struct db_stmt *st = authority_rows(a->fsm);
    buf_clear(out);
    a->calling->token_https_generation = 0;
    while (authority_next(st, &row)) {
        if (strcmp(row.status, "voter") == 0 && peer_told_address(blob_str(row.address)).len > 0) {
            buf_addf(out, "%s%s", out->len == 0 ? "" : ",", row.address);
        }
    }
    db_done(st);
    if (strcmp(before, buf_cstr(out)) != 0 && authority_is_current(a)) {
        a->serve->moved_ms = authority_mono_ms();
    }
    free(before);
}

/* --- nodes --- */

int op_node_renew(struct prepare *p)
{
    struct renew_request rq;
    uint8_t key[PKI_KEY_BYTES];
    int rc = msg_decode(&renew_request_desc, MSG_LENIENT, p->args, &rq);
    if (rc == 0) {
        rc = pki_csr_parse(rq.csr, key, p->em);
    }
    if (rc != 0) {
        return rc;
    }
    struct buf cert;
    buf_init(&cert, CMD_CERT_MAX);
    rc = issue_leaf(p->a, &rq.node_id, key, &cert, p->em);
    if (rc == 0) {
        struct cert_renew body = {.node_id = rq.node_id, .cert = buf_blob(&cert)};
        op_put_body(p, CMD_CERT_RENEW, &body);
    }
    buf_fini(&cert);
    return rc;
}

/* Who may ask for a method, and with it what an authority that passes a call on may say of its caller.
 * The leader cannot see who sat at another authority's socket, so it takes the word of the one that
 * passes the call on, within these bounds; what only the leader itself decides is nobody else's to ask
 * for. The numbers start above those of a bool. */
enum op_caller {
    OP_BY_LEADER = 2, /* the leader, who has decided all of it */
    OP_BY_PERSON,     /* an administrator at the socket of any authority */
    OP_BY_NODE,       /* a node that any authority serves */
    OP_BY_SELF,       /* any authority, about itself */
    OP_BY_MEMBER,     /* any authority, about what it saw */
};

static const struct op {
    const char *method;
    enum op_caller by;
    /* NULL: what people ask for is made by the command's own row (state/command.h); of all else the arguments are the encoded
     * body. */
    int (*prepare)(struct prepare *p);
    enum cmd_kind kind; /* what it becomes */
} ops[] = {
#define CHANGE(noun, verb, command, ...) \
    {#noun "." #verb, OP_BY_PERSON, NULL, CMD_##command},
#include "wire/method_rows.h"
    /* What authorities and nodes ask for, and the last step of what begins otherwise. */
    {"mirror.enable", OP_BY_PERSON, op_mirror_enable, CMD_MIRROR_SET},
    {"policy.apply", OP_BY_PERSON, NULL, CMD_POLICY_APPLY},
    {"authority.remove", OP_BY_PERSON, NULL, CMD_AUTHORITY_REMOVE},
    {"authority.demote", OP_BY_PERSON, NULL, CMD_AUTHORITY_VOTE},
    {"mirror.event", OP_BY_LEADER, NULL, CMD_MIRROR_EVENT},
    {"join.submit", OP_BY_NODE, op_join_submit, CMD_JOIN_SUBMIT},
    {"refusal.noted", OP_BY_MEMBER, NULL, CMD_REFUSAL_NOTED},
    {"join.expire", OP_BY_LEADER, op_join_expire, CMD_JOIN_EXPIRE},
    {"node.renew", OP_BY_NODE, op_node_renew, CMD_CERT_RENEW},
    {"node.health", OP_BY_LEADER, NULL, CMD_NODE_HEALTH},
    {"gate.step", OP_BY_LEADER, NULL, CMD_GATE_STEP},
    {"host_account.report", OP_BY_LEADER, NULL, CMD_HOST_ACCOUNT_REPORT},
    {"acme.step", OP_BY_LEADER, NULL, CMD_ACME_STEP},
    {"authority.renewed", OP_BY_SELF, NULL, CMD_CERT_RENEW},
    {"authority.commit", OP_BY_LEADER, NULL, CMD_AUTHORITY_ADD},
    {"authority.status", OP_BY_LEADER, NULL, CMD_AUTHORITY_STATUS},
    {"authority.fenced", OP_BY_LEADER, NULL, CMD_AUTHORITY_FENCED},
    {"authority.damaged", OP_BY_LEADER, NULL, CMD_AUTHORITY_DAMAGED},
    {"divergence.report", OP_BY_SELF, NULL, CMD_DIVERGENCE_REPORTED},
    {"partition.seen", OP_BY_LEADER, NULL, CMD_PARTITION_SEEN},
    {"authority.set_next", OP_BY_LEADER, NULL, CMD_AUTHORITY_SET_NEXT},
    {"node.forgery", OP_BY_NODE, NULL, CMD_FORGERY_REPORTED},
    {"certificate.alarm", OP_BY_LEADER, NULL, CMD_CERT_ALARM},
    {"device.bind", OP_BY_NODE, op_device_bind, CMD_DEVICE_BIND},
    {"device.sign_in", OP_BY_NODE, NULL, CMD_DEVICE_SIGN_IN},
    {"device.vouch", OP_BY_NODE, NULL, CMD_DEVICE_VOUCH},
    {"job.login", OP_BY_NODE, NULL, CMD_JOB_LOGIN},
    {"idp.seen", OP_BY_SELF, NULL, CMD_IDP_SEEN},
    {SCIM_METHOD_WRITE, OP_BY_MEMBER, NULL, CMD_SCIM_APPLY},
    {"scim.note", OP_BY_MEMBER, NULL, CMD_SCIM_NOTE},
    {"peer.contact", OP_BY_MEMBER, NULL, CMD_PEER_CONTACT},
    {"peer.sync", OP_BY_LEADER, NULL, CMD_PEER_SYNC},
    {"peer.status", OP_BY_LEADER, NULL, CMD_PEER_STATUS},
    {"lease.issue", OP_BY_NODE, op_lease_issue, CMD_LEASE_ISSUE},
    {"lease.expire", OP_BY_LEADER, NULL, CMD_LEASE_EXPIRE},
    {"session.report", OP_BY_NODE, op_session_report, CMD_SESSION_REPORT},
    {"wireguard.report", OP_BY_NODE, op_wireguard_report, CMD_WIREGUARD_REPORT},
    {"recording.report", OP_BY_SELF, NULL, CMD_RECORDING_REPORT},
    {"fault.inject", OP_BY_PERSON, op_fault_inject, CMD_FAULT_INJECT},
    {"fault.clear", OP_BY_PERSON, op_fault_clear, CMD_FAULT_CLEAR},
    {"fault.failed", OP_BY_LEADER, NULL, CMD_FAULT_CLEAR},
    {"fault.over", OP_BY_LEADER, NULL, CMD_FAULT_OVER},
    {"mesh.log", OP_BY_LEADER, NULL, CMD_MESH_LOG},
    {"clock.set", OP_BY_LEADER, NULL, CMD_CLOCK_SET},
    {"heartbeat.log", OP_BY_LEADER, NULL, CMD_HEARTBEAT_LOG},
    {"alert.set", OP_BY_LEADER, NULL, CMD_ALERT_SET},
    {"alert.over", OP_BY_LEADER, NULL, CMD_ALERT_OVER},
    {"alert.tell", OP_BY_MEMBER, NULL, CMD_ALERT_TELL},
    {"cluster.viewed", OP_BY_MEMBER, NULL, CMD_CLUSTER_VIEWED},
    {"rollout.step", OP_BY_LEADER, NULL, CMD_ROLLOUT_STEP},
    {"workload.data_note", OP_BY_LEADER, NULL, CMD_WORKLOAD_DATA_NOTE},
    {"vpn.take", OP_BY_LEADER, NULL, CMD_VPN_TAKE},
    {"feed.progress", OP_BY_LEADER, NULL, CMD_FEED_PROGRESS},
    {"audit.seal", OP_BY_LEADER, NULL, CMD_AUDIT_SEAL},
};

/* The commands of methods that prepare them elsewhere. */
static const struct {
    const char *method;
    enum cmd_kind kind;
} others[] = {{"authority.add", CMD_AUTHORITY_ADD},
              {"authority.renew", CMD_AUTHORITY_RENEW},
              {"authority.anchor", CMD_AUTHORITY_SET_NEXT},
              {"batch.apply", CMD_REQUEST_BATCH},
              {"trust.rotate", CMD_TRUST_ROTATE}};

/* An encoded body from a node, an authority or the leader itself, who decided all of it. */
static int pass_on(struct prepare *p, uint64_t kind)
{
    union {
#define MEMBER_(NAME, num, name, ...) struct name name;
        CMD_KINDS(MEMBER_)
#undef MEMBER_
    } body;
    int rc = msg_decode(cmd_body_desc(kind), MSG_STRICT, p->args, &body);
    if (rc == 0) {
        op_put_body(p, (enum cmd_kind)kind, &body);
    }
    return rc;
}

static const struct op *find_op(const char *method)
{
    for (size_t i = 0; i < ARRAY_SIZE(ops); i++) {
        if (strcmp(ops[i].method, method) == 0) {
            return &ops[i];
        }
    }
    return NULL;
}

/* Of people's commands, those that need more than the state: keys, other nodes, what the answer says besides. */
static const struct {
    const char *method;
    int (*prepare)(struct prepare *p);
} apart[] = {{"token.create", op_token_create},
             {"computer.admit", op_computer_admit},
             {"request.approve", op_request_approve},
             {"split.begin", op_split_begin},
             {"split.finish", op_split_finish}};

int op_make(struct prepare *p, const char *method)
{
    const struct op *op = find_op(method);
    int (*prepare)(struct prepare *p) = op->prepare;
    for (size_t i = 0; i < ARRAY_SIZE(apart); i++) {
        prepare = strcmp(apart[i].method, method) == 0 ? apart[i].prepare : prepare;
    }
    if (prepare != NULL) {
        return prepare(p);
    }
    p->out->kind = op->kind;
    return op->by == OP_BY_PERSON ? prepare_command(p, method_find(method), op->kind, &p->out->body)
                                  : pass_on(p, op->kind);
}

/* 0: no method that is passed on. */
static int caller_of(const char *method)
{
    if (strcmp(method, LOGIN_REQUEST_NOTE_METHOD) == 0) {
        return OP_BY_MEMBER;
    }
    const struct op *op = find_op(method);
    return op != NULL ? (int)op->by : call_way(method) >= WAY_STALE ? (int)OP_BY_PERSON : 0;
}

const char *op_method_at(size_t i)
{
    return i < ARRAY_SIZE(ops) ? ops[i].method : NULL;
}

bool op_is_for_leader(const char *method)
{
    return caller_of(method) == OP_BY_LEADER;
}

int op_admits(const struct op_input *in, const struct uuid *via, struct errmsg *em)
{
    int by = caller_of(in->method);
    bool person = strcmp(in->actor_kind, ACTOR_ADMIN) == 0;
    bool ok = false;
    if (via == NULL) { /* our own socket, our own services and this authority itself */
        ok = by == 0 || by == OP_BY_PERSON || !person;
        return ok ? 0
                  : errmsg_set(em, -ERR_DENIED,
                               "%s is an internal method, which API clients cannot call",
                               in->method);
    }
    if (by == 0 && !call_is_read(in->method) && call_way(in->method) != WAY_LOCAL) {
        return errmsg_set(em, -ERR_NOT_FOUND, NO_METHOD_TEXT "%s", in->method);
    }
    char self[UUID_TEXT_MAX];
    uuid_format(via, self);
    bool node = strcmp(in->actor_kind, ACTOR_NODE) == 0;
    switch ((enum op_caller)by) { /* 0: a read, or an act on one member alone */
        case OP_BY_LEADER:
            break;
        case OP_BY_PERSON:
            ok = person && (strncmp(in->actor_id, "uid:", 4) == 0 || in->signed_by_actor);
            break;
        case OP_BY_NODE:
            ok = node && in->actor_id[0] != '\0';
            break;
        case OP_BY_SELF:
            ok = node && strcmp(in->actor_id, self) == 0;
            break;
        case OP_BY_MEMBER:
            ok = strcmp(in->actor_kind, ACTOR_SYSTEM) == 0 && in->actor_id[0] == '\0';
            break;
    }
    return ok ? 0
              : errmsg_set(em, -ERR_DENIED,
                           "permission denied: an authority may not forward the request %s on "
                           "behalf of a caller of type %s",
                           in->method, in->actor_kind);
}

uint64_t op_kind(const char *method)
{
    const struct op *op = find_op(method);
    for (size_t i = 0; op == NULL && i < ARRAY_SIZE(others); i++) {
        if (strcmp(others[i].method, method) == 0) {
            return others[i].kind;
        }
    }
    return op == NULL ? 0 : op->kind;
}

int op_prepare(struct authority *a, const struct op_input *in, struct op_prepared *ret,
               struct errmsg *em)
{
    const struct op *op = find_op(in->method);
    if (op == NULL) {
        return errmsg_set(em, -ERR_NOT_FOUND, NO_METHOD_TEXT "%s", in->method);
    }
    unsigned level = cmd_kind_level(op->kind);
    if (level > fsm_level(a->fsm)) {
        return errmsg_set(em, -ERR_UNSUPPORTED, FSM_LEVEL_TEXT, fsm_level(a->fsm), in->method,
                          level);
    }
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    int64_t now_ms = authority_now_ms(a);
    struct prepare p = {
        .fsm = a->fsm,
        .ids = &a->calling->ids,
        .args = in->args,
        .a = a,
        .in = in,
        .now_ms = now_ms > pos.time_ms ? now_ms : pos.time_ms,
        .out = ret,
        .em = em,
    };
    if (in->who != NULL) {
        p.tenant = person_tenant(in->who, method_find(in->method));
    }
    int rc = op_make(&p, in->method);
    return rc != 0 ? rc : ret->body.err != 0 ? ret->body.err : mirror_allows(&p);
}
