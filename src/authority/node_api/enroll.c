/* Enrolment, the authority's side. Any authority takes the request and passes it to the leader; the
 * host waits on the stream for what *committed* state says. */
#include "authority/nouns/trust/certificate.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/membership/request.h"
#include "authority/nouns/membership/token.h"
#include "authority/authority_impl.h"
#include "authority/node_api/outdated.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/membership/revoked_subject.h"

#include "base/log.h"
#include "base/text.h"
#include "wire/token.h"

/* For the one request of a stream to arrive whole: a sender of a byte a second holds nothing for long. */
#define REQUEST_WITHIN_MS 10000
#define ENROLL_FRAME_MAX 32768
/* How long a request waits for the authorities to fetch the key that signed its OIDC token, as an SSO login does. */
#define KEY_WAIT_MS 30000
#define KEY_CHECK_MS 1000

static void forget(struct enrolling *e)
{
    if (e->submitting) {
        e->gone = true; /* the call's callback frees it */
        return;
    }
    LIST_REMOVE(e, link);
    buf_wipe(&e->request); /* a secret is in it */
    free(e);
}

static void send_status(struct enrolling *e, const struct enroll_status *msg)
{
    struct buf body;
    buf_init(&body, CONFIG_MAX_BYTES + 16384);
    msg_encode(&enroll_status_desc, msg, &body);
    if (body.err == 0) {
        (void)fabric_stream_send(e->stream, buf_blob(&body));
    }
    buf_fini(&body);
}

static void finish(struct enrolling *e, const struct enroll_status *msg)
{
    send_status(e, msg);
    fabric_stream_close(e->stream);
    e->stream = NULL;
    forget(e);
}

static void refuse(struct enrolling *e, int rc, const char *detail)
{
    finish(e, &(struct enroll_status){
                  .state = ENROLL_REFUSED,
                  .join_id = e->join_id,
                  .error = (uint64_t)-rc,
                  .detail = blob_of(detail, strnlen(detail, REASON_MAX_BYTES)),
              });
}

/* --- refusals of this authority, before the leader is asked --- */

static void note(struct enrolling *e, int rc, const char *detail)
{
    struct refusal r = {.rc = rc, .has_token = e->has_token};
    const struct fabric_peer *peer = fabric_stream_peer(e->stream);
    if (peer != NULL) {
        addr_format(&peer->address, r.source);
    }
    (void)snprintf(r.subject, sizeof r.subject, "%s", e->node_name);
    (void)snprintf(r.detail, sizeof r.detail, "%s", detail);
    memcpy(r.token_hash, e->token_hash, sizeof r.token_hash);
    refused_join(e->a, &r);
}

static void charge(struct enrolling *e, int rc)
{
    const struct fabric_peer *peer = fabric_stream_peer(e->stream);
    if (!err_retryable(rc) && peer != NULL) {
        fabric_enroll_failed(e->a->cfg.fabric, &peer->address);
    }
}

static void turn_away(struct enrolling *e, int rc, const char *detail)
{
    charge(e, rc);
    note(e, rc, detail);
    refuse(e, rc, detail);
}

/* --- what committed state says about a request --- */

static void approved(struct enrolling *e, const char *node_text)
{
    struct authority *a = e->a;
    struct enroll_status msg = {.state = ENROLL_APPROVED, .join_id = e->join_id};
    struct buf leaf;
    struct buf issuer;
    struct buf config;
    struct errmsg em = ERRMSG_INIT;
    char cluster_name[NAME_MAX_BYTES + 1];
    buf_init(&leaf, CERT_DER_MAX);
    buf_init(&issuer, CERT_DER_MAX);
    buf_init(&config, CONFIG_MAX_BYTES);
    node_certificate(state_db(a), node_text, &leaf, &issuer);
    (void)fsm_cluster_name(state_db(a), cluster_name);
    int rc = uuid_parse(node_text, &msg.node_id);
    if (rc == 0) {
        rc = authority_sign_config(a, &msg.node_id, &(struct config_held){0}, &config, &em);
    }
    if (rc == -ERR_BUSY) {
        /* Told when a majority has signed: enroll_applied comes again then. */
    } else if (leaf.len == 0 || rc == -ERR_NOT_FOUND) {
        /* Revoked between approval and delivery. */
        refuse(e, -ERR_REVOKED,
               "this identity is no longer valid; ask an administrator for a new join token");
    } else if (rc != 0) {
        log_warn(LOG_AUTHORITY, "cannot answer an approved host",
                 "why=\"%s\" next=\"the host will retry\"", em.text);
        refuse(e, -ERR_BUSY, em.text);
    } else {
        msg.leaf = buf_blob(&leaf);
        msg.issuer = buf_blob(&issuer);
        msg.root = buf_blob(&a->root_der);
        msg.config = buf_blob(&config);
        msg.cluster_name = blob_str(cluster_name);
        msg.level = fsm_level(a->fsm);
        finish(e, &msg);
    }
    buf_fini(&leaf);
    buf_fini(&issuer);
    buf_fini(&config);
}

/* Ends the wait when the request is decided; says "pending" once when asked to. */
static void look(struct enrolling *e, bool say_pending)
{
    struct request_fate r;
    request_fate(state_db(e->a), &e->join_id, &r);
    if (strcmp(r.status, "approved") == 0) {
        approved(e, r.node_id);
    } else if (strcmp(r.status, "rejected") == 0) {
        refuse(e, -ERR_REJECTED, r.reason);
    } else if (strcmp(r.status, "expired") == 0) {
        refuse(e, -ERR_EXPIRED,
               "the join request expired before it was approved; join again with a new token");
    } else if (say_pending) {
        /* Not applied here yet, or pending: the same to the host. */
        char id[UUID_TEXT_MAX], revoked[NAME_MAX_BYTES + 1];
        uuid_format(&e->join_id, id);
        const bool automatic = request_token_auto_approves(e->a->fsm, e->token_hash) &&
                               !request_is_held(e->a->fsm, id, revoked);
        send_status(e, &(struct enroll_status){.state = ENROLL_PENDING,
                                               .auto_approve = automatic,
                                               .join_id = e->join_id,
                                               .expires_at_ms = r.expires_at_ms});
    }
}

void enroll_applied(struct authority *a)
{
    struct enrolling *e;
    struct enrolling *next;
    for (e = LIST_FIRST(&a->serve->enrolling); e != NULL; e = next) {
        next = LIST_NEXT(e, link);
        if (!e->submitting && !uuid_is_nil(&e->join_id)) {
            look(e, false);
        }
    }
}

/* A call is back: false when nobody waits for it any more. */
static bool returned(struct enrolling *e)
{
    e->submitting = false;
    if (e->gone || e->stream == NULL) {
        e->gone = false;
        forget(e);
        return false;
    }
    return true;
}

static void submitted(void *data, int rc, struct blob doc)
{
    struct enrolling *e = data;
    char id[UUID_TEXT_MAX];
    char detail[REASON_MAX_BYTES + 1];
    if (!returned(e)) {
        return;
    }
    if (rc != 0) {
        charge(e, rc); /* the leader has noted it */
        mp_find_str(doc, "detail", detail, sizeof detail);
        refuse(e, rc, detail[0] == '\0' ? err_text(rc) : detail);
        return;
    }
    buf_wipe(&e->request);
    mp_find_str(doc, "id", id, sizeof id);
    if (uuid_parse(id, &e->join_id) != 0) {
        refuse(e, -ERR_MALFORMED, "the authority's response has no join request ID");
        return;
    }
    look(e, true);
}

/* The value by which the state finds the token. */
static void hash_token(const struct enroll_request *rq, uint8_t ret[PKI_HASH_BYTES])
{
    if (token_secret_is_public(rq->token_secret.data)) {
        memcpy(ret, rq->token_secret.data, PKI_HASH_BYTES);
    } else {
        pki_sha256(rq->token_secret, ret);
    }
}

void enroll_draft_of(const struct enroll_request *rq, struct enroll_draft *s)
{
    hash_token(rq, s->token_hash);
    if (PLANTED("token_in_a_log_line")) {
        char text[2 * PKI_HASH_BYTES + 1];
        hex_encode(rq->token_secret.data, rq->token_secret.len, text);
        log_info(LOG_AUTHORITY, "join request received", "token=%s", text);
    }
    pki_fingerprint(s->key, s->fingerprint);
    s->body = (struct join_submit){
        .join_id = rq->request_id, /* replaced by the leader */
        .token_hash = blob_of(s->token_hash, sizeof s->token_hash),
        .node_name = rq->node_name,
        .public_key = blob_of(s->key, sizeof s->key),
        .fingerprint = blob_of(s->fingerprint, sizeof s->fingerprint),
        .facts = rq->facts,
        .capabilities = rq->capabilities,
        .requested_roles = rq->requested_roles,
        .source_address = blob_str(s->source),
        .address = peer_told_address(rq->address),
        .expires_at_ms = 1, /* replaced by the leader */
    };
}

static void ask(struct enrolling *e, const struct enroll_request *rq, struct enroll_draft *s,
                bool dry_run, authority_call_cb cb)
{
    addr_format(&fabric_stream_peer(e->stream)->address, s->source);
    enroll_draft_of(rq, s);
    if (!dry_run && token_secret_is_public(s->token_hash)) {
        s->body.id_token = rq->id_token;
    }
    char actor[2 * PKI_HASH_BYTES + 1];
    hex_encode(s->fingerprint, sizeof s->fingerprint, actor);
    struct buf args;
    buf_init(&args, CMD_BODY_MAX);
    msg_encode(&join_submit_desc, &s->body, &args);
    e->submitting = true;
    e->a->call(e->a, &(struct authority_call){.method = "join.submit",
                                              .args = buf_blob(&args),
                                              .request_id = dry_run ? UUID_NIL : rq->request_id,
                                              .actor_kind = ACTOR_NODE,
                                              .actor_id = actor,
                                              .dry_run = dry_run,
                                              .cb = cb,
                                              .data = e});
    buf_fini(&args);
}

/* The proof that the host has its key is a signature, and costs as much as everything else together. */
static void submit(struct enrolling *e, const struct enroll_request *rq)
{
    struct errmsg em = ERRMSG_INIT;
    struct enroll_draft s = {.source = ""};
    int rc = pki_csr_parse(rq->csr, s.key, &em);
    if (rc != 0) {
        turn_away(e, rc, em.text);
        return;
    }
    ask(e, rq, &s, false, submitted);
}

/* Submits the stored request, unless its OIDC token has a signing key that the authorities may yet fetch. */
static void submit_stored(struct enrolling *e)
{
    struct enroll_request rq;
    const uint64_t now_ms = authority_mono_ms();
    CHECK(msg_decode(&enroll_request_desc, MSG_LENIENT, buf_blob(&e->request), &rq) == 0);
    const bool is_closing = fabric_stream_peer(e->stream) == NULL; /* on_closed follows */
    const bool waits = is_closing || (token_secret_is_public(e->token_hash) &&
                                      now_ms - e->began_ms < KEY_WAIT_MS &&
                                      e->a->idp_key_is_new(e->a, rq.id_token));
    e->key_check_ms = waits ? now_ms + KEY_CHECK_MS : 0;
    if (!waits) {
        submit(e, &rq);
    }
}

static void token_looked_up(void *data, int rc, struct blob doc)
{
    struct enrolling *e = data;
    char detail[REASON_MAX_BYTES + 1];
    if (!returned(e)) {
        return;
    }
    /* There is one, and this authority was behind. What else the leader has against it is about the token alone:
     * with the key it may know the request, which waits or is decided. */
    if (rc == 0 || (!err_retryable(rc) && rc != -ERR_TOKEN_UNKNOWN)) {
        e->has_token = true;
        submit_stored(e);
        return;
    }
    mp_find_str(doc, "detail", detail, sizeof detail);
    const char *text = detail[0] == '\0' ? err_text(rc) : detail;
    if (err_retryable(rc)) {
        refuse(e, rc, text);
    } else {
        turn_away(e, rc, text);
    }
}

/* A token that is not known here is a guess, or newer than what this authority has applied. The leader knows,
 * and is asked without a key: who guesses makes nobody verify signatures. */
static void look_up_token(struct enrolling *e, const struct enroll_request *rq)
{
    struct enroll_draft s = {.source = ""};
    ask(e, rq, &s, true, token_looked_up);
}

static bool has_request(const struct enrolling *e)
{
    return e->request.len > 0 || !uuid_is_nil(&e->join_id);
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    struct enrolling *e = data;
    struct enroll_request rq;
    const struct fabric_peer *peer = fabric_stream_peer(s);
    if (has_request(e) || peer == NULL) {
        return; /* one request a stream */
    }
    uint32_t wait_ms = fabric_enroll_wait_ms(e->a->cfg.fabric, &peer->address);
    if (wait_ms > 0) {
        note(e, -ERR_RATE_LIMITED, "too many attempts from this address");
        fabric_enroll_refuse(e->stream,
                             wait_ms); /* the next handshake costs us less than an answer */
        return;
    }
    int rc = msg_decode(&enroll_request_desc, MSG_LENIENT, frame, &rq);
    if (rc != 0) {
        turn_away(e, rc, err_text(rc));
        return;
    }
    buf_init(&e->request, ENROLL_FRAME_MAX);
    buf_add(&e->request, frame.data, frame.len);
    hash_token(&rq, e->token_hash);
    e->has_token = token_exists(e->a->fsm, e->token_hash);
    (void)snprintf(e->node_name, sizeof e->node_name, "%.*s", (int)rq.node_name.len,
                   (const char *)rq.node_name.data);
    if (build_is_outdated(rq.agent_version)) {
        turn_away(e, -ERR_UNSUPPORTED, OUTDATED_TEXT);
    } else if (!text_is_name((const char *)rq.node_name.data, rq.node_name.len)) {
        turn_away(
            e, -ERR_BAD_NAME,
            "a node name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    } else if (e->has_token) {
        submit_stored(e);
    } else {
        look_up_token(e, &rq);
    }
}

static void on_closed(struct fabric_stream *s, void *data, int rc)
{
    struct enrolling *e = data;
    (void)s;
    (void)rc;
    e->stream = NULL;
    forget(e);
}

static const struct fabric_stream_vtab vtab = {.frame = on_frame, .closed = on_closed};

static void on_stream(void *data, struct fabric_stream *s)
{
    struct authority *a = data;
    struct authority_state st;
    if (a->closing) {
        fabric_stream_reset(s, -ERR_CLOSED);
        return;
    }
    authority_state(a, &st);
    if (!st.member || authority_is_upgrading(a) || a->fence.fenced) {
        fabric_stream_reset(s, -ERR_NO_QUORUM); /* it has no usable state yet */
        return;
    }
    struct enrolling *e = xcalloc(1, sizeof *e);
    e->a = a;
    e->stream = s;
    e->began_ms = authority_mono_ms();
    LIST_INSERT_HEAD(&a->serve->enrolling, e, link);
    fabric_stream_accept(s, &vtab, e);
}

void enroll_tick(struct authority *a)
{
    struct enrolling *e;
    struct enrolling *next;
    uint64_t now = authority_mono_ms();
    for (e = LIST_FIRST(&a->serve->enrolling); e != NULL; e = next) {
        next = LIST_NEXT(e, link);
        if (e->key_check_ms != 0 && now >= e->key_check_ms) {
            submit_stored(e);
        } else if (!has_request(e) && e->stream != NULL && now - e->began_ms > REQUEST_WITHIN_MS) {
            fabric_stream_reset(e->stream, -ERR_TIMEOUT);
            e->stream = NULL;
            forget(e);
        }
    }
}

void enroll_serve(struct authority *a)
{
    clock_serve(a);
    fabric_serve(a->cfg.fabric, &(struct fabric_service){.name = "enroll",
                                                         .flags = FABRIC_SVC_ENROLL,
                                                         .frame_max_bytes = ENROLL_FRAME_MAX,
                                                         .data = a,
                                                         .stream = on_stream});
}

/* Calls were cancelled before, so nothing is submitting. */
void enroll_close(struct authority *a)
{
    while (!LIST_EMPTY(&a->serve->enrolling)) {
        struct enrolling *e = LIST_FIRST(&a->serve->enrolling);
        if (e->stream != NULL) {
            fabric_stream_close(e->stream);
        }
        e->submitting = false;
        forget(e);
    }
}
