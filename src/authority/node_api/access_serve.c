/* What nodes ask an authority for in the name of people who work there (rpc "lease"), its own node too: an
 * access_request, answered by an access_answer. */
#include "authority/authority_impl.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/logout.h"
#include "authority/node_api/observation.h"
#include "authority/node_api/outdated.h"
#include "authority/node_api/serve.h"
#include "wire/messages/access_msg.h"

struct asking {
    struct authority *a;
    authority_access_cb cb;
    void *data;
    struct buf answer; /* of what is known at once */
    bool is_call;      /* the caller also gets the document of an error */
};

static void put_answer(struct buf *out, int rc, struct blob doc, const char *detail,
                       const char *reason)
{
    const struct access_answer m = {
        .error = (uint64_t)-rc, .detail = blob_str(detail), .reason = blob_str(reason), .doc = doc};
    msg_encode(&access_answer_desc, &m, out);
}

static void finish(struct asking *q, struct buf *answer)
{
    q->cb(q->data, answer->err, buf_blob(answer));
    buf_fini(&q->answer);
    free(q);
}

static void decided(void *data, int rc, struct blob doc)
{
    const struct asking *q = data;
    struct buf body;
    char detail[384], reason[ERR_REASON_MAX];
    mp_find_str(doc, "reason", reason, sizeof reason);
    mp_find_str(doc, "detail", detail, sizeof detail);
    buf_init(&body, RPC_FRAME_MAX);
    put_answer(&body, rc, rc == 0 || q->is_call ? doc : blob_of(NULL, 0),
               detail[0] == '\0' && rc != 0 ? err_text(rc) : detail, rc == 0 ? "" : reason);
    finish(data, &body);
    buf_fini(&body);
}

static void known(void *data)
{
    struct asking *q = data;
    finish(q, &q->answer);
}

/* From the state as it is applied here: who asks wants a list, not a decision. */
static int whoami(struct authority *a, const struct uuid *node_id, const struct access_request *rq,
                  struct buf *out, struct errmsg *em)
{
    char entry_node_id[UUID_TEXT_MAX];
    struct mp_writer w;
    const struct check_source checks = resource_health_source(a);
    mp_writer_init(&w, out);
    int rc = rq->device_key.len == 0 || rq->signature.len == 0
                 ? -ERR_MALFORMED
                 : pki_verify(rq->device_key.data, ACCESS_ASK_DOMAIN, rq->ask, rq->signature);
    if (rc != 0) {
        return errmsg_set(em, rc, "the device's signature does not match the request");
    }
    uuid_format(node_id, entry_node_id);
    return query_of_device(a->fsm, rq->device_key, entry_node_id, rq->cursor, authority_now_ms(a),
                           &checks, &w, em);
}

/* Step-up authentication for an approval needs the list of the user's factors. */
static bool is_about_access_requests(const char *method)
{
    return strncmp(method, "access.", strlen("access.")) == 0 || strcmp(method, "factor.list") == 0;
}

/* A node relays the API request by which a device revokes itself, and those about access requests. 0: decided() follows. */
static int start_relayed(struct asking *q, const struct access_request *rq, struct errmsg *em)
{
    struct authority *a = q->a;
    struct person_call signed_call;
    struct buf args, person;
    char method[48] = "", actor[AUTHORITY_ACTOR_MAX] = "", totp[PERSON_TOTP_MAX];
    struct authority_call call = {.method = method,
                                  .totp = totp,
                                  .actor_kind = ACTOR_ADMIN,
                                  .actor_id = actor,
                                  .cb = decided,
                                  .data = q};
    q->is_call = rq->verb == ACCESS_CALL;
    call.not_repeated = rq->verb == ACCESS_LOGOUT;
    int rc = msg_decode(&person_call_desc, MSG_LENIENT, q->is_call ? rq->call : rq->ask,
                        &signed_call);
    if (rc != 0) {
        return rc;
    }
    signed_call.address = blob_of(NULL, 0); /* The caller must not choose the audited address. */
    text_copy(totp, sizeof totp, signed_call.totp);
    signed_call.totp = blob_of(NULL, 0);
    buf_init(&args, RPC_FRAME_MAX);
    buf_init(&person, PERSON_CALL_MAX);
    msg_encode(&person_call_desc, &signed_call, &person);
    rc = person.err != 0 ? person.err
                         : a->read_person(a, &signed_call, method, &args, &call.dry_run, em);
    call.args = buf_blob(&args);
    call.person = buf_blob(&person);
    if (rc == 0 && q->is_call && !is_about_access_requests(method)) {
        rc = errmsg_set(em, -ERR_UNSUPPORTED,
                        "a node does not relay the request %s; use the web console, or run `rap "
                        "login URL` with the HTTPS address of an authority",
                        method);
    }
    if (rc == 0 && !q->is_call &&
        !logout_is_requested(a->fsm, signed_call.device_key, method, call.args)) {
        rc = errmsg_set(em, -ERR_INVALID,
                        "cannot log out: the request does not revoke the device that signed it");
    }
    if (rc == 0) {
        rc = a->admit_person(a, &call, actor, em);
    }
    if (rc == 0) {
        a->call(a, &call);
    }
    explicit_bzero(totp, sizeof totp);
    buf_fini(&args);
    buf_fini(&person);
    return rc;
}

static const char *method_of(uint64_t verb)
{
    return verb == ACCESS_LOGIN       ? "device.bind"
           : verb == ACCESS_LEASE     ? "lease.issue"
           : verb == ACCESS_WIREGUARD ? "wireguard.report"
           : verb == ACCESS_REPORT    ? "session.report"
                                      : NULL;
}

void authority_access(struct authority *a, const struct uuid *node_id, struct blob request,
                      authority_access_cb cb, void *data)
{
    struct access_request rq;
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    char actor[UUID_TEXT_MAX];
    struct asking *q = xcalloc(1, sizeof *q);
    *q = (struct asking){.a = a, .cb = cb, .data = data};
    buf_init(&q->answer, RPC_FRAME_MAX);
    int rc = msg_decode(&access_request_desc, MSG_LENIENT, request, &rq);
    const char *method = rc == 0 ? method_of(rq.verb) : NULL;
    if (method != NULL) {
        uuid_format(node_id, actor);
        const struct authority_call call = {.method = method,
                                            .args = request,
                                            .actor_kind = ACTOR_NODE,
                                            .actor_id = actor,
                                            .not_repeated = rq.verb == ACCESS_LOGIN ||
                                                            rq.verb == ACCESS_LEASE,
                                            .cb = decided,
                                            .data = q};
        a->call(a, &call);
        return;
    }
    if (rc == 0) {
        rc = authority_check_upgraded(a, &em);
    }
    if (rc == 0 && (rq.verb == ACCESS_LOGOUT || rq.verb == ACCESS_CALL)) {
        rc = start_relayed(q, &rq, &em);
        if (rc == 0) {
            return;
        }
    }
    buf_init(&doc, RPC_FRAME_MAX / 2);
    if (rc == 0) {
        rc = rq.verb == ACCESS_WHOAMI
                 ? whoami(a, node_id, &rq, &doc, &em)
                 : errmsg_set(&em, -ERR_UNSUPPORTED,
                              "this authority does not support the request type");
    }
    put_answer(&q->answer, rc, rc == 0 ? buf_blob(&doc) : blob_of(NULL, 0), em.text, "");
    buf_fini(&doc);
    a->io_env.defer(a->io_env.data, known, q);
}

/* --- the service --- */

static void answered(void *data, int rc, struct blob answer)
{
    fabric_answer(data, rc, answer);
}

/* The state decides whether the node's claim is audited, or the address that is observed here. Appends nothing to `out` for other requests. */
static void stamp_client_address(struct authority *a, const struct uuid *node_id,
                                 struct blob request, struct buf *out)
{
    struct access_request rq;
    char address[ADDR_TEXT_MAX];
    if (msg_decode(&access_request_desc, MSG_LENIENT, request, &rq) == 0 &&
        rq.verb == ACCESS_LEASE) {
        fabric_peer_ip(a->cfg.fabric, node_id, address);
        rq.claimed_address = rq.client_address;
        rq.client_address = blob_str(address);
        msg_encode(&access_request_desc, &rq, out);
    }
}

static void serve_ask(struct authority *a, struct fabric_request *fr, struct blob body,
                      enum fabric_version version)
{
    if (version == FABRIC_VERSION_OUTDATED) {
        AUTO_BUF(answer, RPC_FRAME_MAX);
        put_answer(&answer, -ERR_UNSUPPORTED, blob_of(NULL, 0), OUTDATED_TEXT, "");
        fabric_answer(fr, 0, buf_blob(&answer));
        return;
    }
    const struct uuid *node_id = &fabric_request_peer(fr)->identity.node_id;
    AUTO_BUF(stamped, body.len + 256);
    stamp_client_address(a, node_id, body, &stamped);
    authority_access(a, node_id, stamped.len > 0 ? buf_blob(&stamped) : body, answered, fr);
}

/* A client that has just started may ask before its first heartbeat arrives, or ask another authority. Its request waits for that
 * heartbeat, because the state does not yet know its version, or has the one from before its upgrade. */
#define HELD_ASK_MS 2000

struct held_ask {
    struct fabric_request *fr;
    struct buf body;
    uint64_t until_ms; /* monotonic */
    LIST_ENTRY(held_ask) link;
};

static void hold_ask(struct authority *a, struct fabric_request *fr, struct blob body)
{
    struct held_ask *h = xcalloc(1, sizeof *h);
    h->fr = fr;
    h->until_ms = authority_mono_ms() + HELD_ASK_MS;
    buf_init(&h->body, RPC_FRAME_MAX);
    buf_add(&h->body, body.data, body.len);
    LIST_INSERT_HEAD(&a->serve->held_asks, h, link);
}

static int admit_ask(struct authority *a, const struct fabric_request *fr)
{
    return a->closing        ? -ERR_CLOSED
           : a->fence.fenced ? -ERR_FENCED
                             : authority_admits(a, fabric_request_peer(fr));
}

/* With an `error`, the request is refused. */
static void release_ask(struct authority *a, struct held_ask *h, int error,
                        enum fabric_version version)
{
    LIST_REMOVE(h, link);
    if (error != 0) {
        fabric_answer(h->fr, error, blob_of(NULL, 0));
    } else {
        serve_ask(a, h->fr, buf_blob(&h->body), version);
    }
    buf_wipe(&h->body); /* It may have a login code. */
    free(h);
}

void access_version_known(struct authority *a, const struct uuid *node_id,
                          enum fabric_version version)
{
    for (struct held_ask *h = LIST_FIRST(&a->serve->held_asks), *next; h != NULL; h = next) {
        next = LIST_NEXT(h, link);
        if (uuid_equal(&fabric_request_peer(h->fr)->identity.node_id, node_id)) {
            release_ask(a, h, admit_ask(a, h->fr), version);
        }
    }
}

void access_serve_tick(struct authority *a)
{
    for (struct held_ask *h = LIST_FIRST(&a->serve->held_asks), *next; h != NULL; h = next) {
        next = LIST_NEXT(h, link);
        const enum fabric_version version = outdated_judge(a, fabric_request_peer(h->fr));
        if (version == FABRIC_VERSION_SUPPORTED || authority_mono_ms() >= h->until_ms) {
            release_ask(a, h, admit_ask(a, h->fr), version);
        }
    }
}

void access_serve_close(struct authority *a)
{
    while (!LIST_EMPTY(&a->serve->held_asks)) {
        release_ask(a, LIST_FIRST(&a->serve->held_asks), -ERR_CLOSED, FABRIC_VERSION_UNKNOWN);
    }
}

/* An outdated node may still report the sessions of its last leases, and its user may log out. */
static bool needs_supported_version(struct blob body)
{
    struct access_request rq;
    return msg_decode(&access_request_desc, MSG_LENIENT, body, &rq) == 0 &&
           rq.verb != ACCESS_REPORT && rq.verb != ACCESS_WIREGUARD && rq.verb != ACCESS_LOGOUT;
}

static void on_access(void *data, struct fabric_request *fr, struct blob body)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_request_peer(fr);
    const int rc = admit_ask(a, fr);
    if (rc != 0) {
        fabric_answer(fr, rc, blob_of(NULL, 0));
    } else if (outdated_judge(a, peer) == FABRIC_VERSION_SUPPORTED ||
               !needs_supported_version(body)) {
        serve_ask(a, fr, body, FABRIC_VERSION_SUPPORTED);
    } else if (peer->version == FABRIC_VERSION_OUTDATED) {
        serve_ask(a, fr, body, FABRIC_VERSION_OUTDATED);
    } else {
        hold_ask(a, fr, body);
    }
}

void access_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric,
                 &(struct fabric_service){.name = "lease", .data = a, .request = on_access});
}
