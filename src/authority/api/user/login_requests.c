/* Login requests. The authority that a client polls answers an approval from its own state, and otherwise passes the request to
 * the leader, where a signed-in user finds it. A poll never causes an entry in the log, not even a read barrier. */
#include "authority/api/call_impl.h"
#include "authority/api/calls.h"
#include "authority/api/guesses.h"
#include "authority/api/user/pending_logins.h"
#include "authority/nouns/identity/login_approval.h"
#include "base/text.h"

#define POLL_TIMEOUT_MS 3000

struct login_requests {
    struct budget polls; /* apart from the budgets of members, which a flood would displace */
    struct pending_logins *pending;
};

static const struct budget_rate polls_of_source = {.burst = 200, .per_minute = 3000};

static struct login_requests *requests_of(struct authority *a)
{
    if (a->calling->login_requests == NULL) {
        struct login_requests *r = xcalloc(1, sizeof *r);
        budget_init(&r->polls);
        r->pending = pending_logins_new();
        a->calling->login_requests = r;
    }
    return a->calling->login_requests;
}

void login_requests_free(struct login_requests *r)
{
    if (r != NULL) {
        pending_logins_free(r->pending);
    }
    free(r);
}

static bool find_hash(struct blob args, const char *key, uint8_t ret[PKI_HASH_BYTES])
{
    char text[HEX32 + 1];
    mp_find_str(args, key, text, sizeof text);
    return hex_decode(text, ret, PKI_HASH_BYTES) == 0;
}

/* Names and systems have the form of a host name, so that a device cannot put a message on the approval page. */
static bool find_label(struct blob args, const char *key, char *ret, size_t size)
{
    char text[NAME_MAX_BYTES + 2], lower[sizeof text];
    mp_find_str(args, key, text, sizeof text);
    text_lower_copy(lower, blob_str(text));
    text_copy(ret, size, blob_str(text));
    return strlen(text) < size && text_is_name(lower, strlen(lower));
}

/* Reads the members that the client chooses. */
static int read_request(struct blob args, struct login_request *request, struct errmsg *em)
{
    if (!find_hash(args, "id", request->id) || !find_hash(args, "tag", request->tag) ||
        !find_hash(args, "root", request->root)) {
        return errmsg_set(em, -ERR_INVALID, "id, tag and root must be 32 hex-encoded bytes");
    }
    if (!find_label(args, "name", request->name, sizeof request->name) ||
        !find_label(args, "system", request->system, sizeof request->system)) {
        return errmsg_set(em, -ERR_INVALID,
                          "name and system must be short, and have only letters, digits and -");
    }
    request->life_ms = mp_find_int(args, "for_ms");
    if (request->life_ms < 0 || request->life_ms > SIGN_IN_LIFE_MAX_MS) {
        return errmsg_set(em, -ERR_INVALID, "an approved login can last at most 30 days");
    }
    return 0;
}

static void put_request(const struct login_request *request, struct mp_writer *w, struct mp_doc *d)
{
    mp_doc_hex(w, d, "public_key", blob_of(request->public_key, PKI_KEY_BYTES));
    mp_doc_hex(w, d, "tag", blob_of(request->tag, PKI_HASH_BYTES));
    mp_doc_hex(w, d, "root", blob_of(request->root, PKI_HASH_BYTES));
    mp_doc_str(w, d, "name", request->name);
    mp_doc_str(w, d, "system", request->system);
    mp_doc_int(w, d, "for_ms", request->life_ms);
    mp_doc_str(w, d, "address", request->address);
}

/* --- the authority that the client polls --- */

static void put_approval(const struct login_approval *approval, struct mp_writer *w)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "state", "approved");
    mp_doc_str(w, &d, "id", approval->device_id);
    mp_doc_str(w, &d, "login", approval->login);
    mp_doc_str(w, &d, "name", approval->name);
    mp_doc_time(w, &d, "expires_at", approval->expires_at_ms);
    mp_doc_str(w, &d, "proof", approval->proof);
    mp_doc_end(w, &d);
}

static void pass_to_leader(struct authority *a, const struct authority_call *call,
                           const struct login_request *request)
{
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(args, CMD_BODY_MAX);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &d);
    mp_doc_hex(&w, &d, "id", blob_of(request->id, PKI_HASH_BYTES));
    mp_doc_bool(&w, &d, "cancel", mp_find_int(call->args, "cancel") != 0);
    put_request(request, &w, &d);
    mp_doc_end(&w, &d);
    authority_call(a, &(struct authority_call){.method = LOGIN_REQUEST_NOTE_METHOD,
                                               .args = buf_blob(&args),
                                               .actor_kind = ACTOR_SYSTEM,
                                               .actor_id = "",
                                               .timeout_ms = POLL_TIMEOUT_MS,
                                               .cb = call->cb,
                                               .data = call->data});
}

int authority_login_poll(struct authority *a, const struct authority_call *call,
                         struct mp_writer *w, bool *ret_later, struct errmsg *em)
{
    struct login_request request = {.life_ms = 0};
    struct login_approval approval;
    struct person_call c;
    uint8_t touch[PKI_HASH_BYTES];
    int rc;
    if ((rc = state_check_known(a, em)) != 0 ||
        (rc = msg_decode(&person_call_desc, MSG_LENIENT, call->person, &c)) != 0 ||
        (rc = person_check(&a->cfg.cluster_id, authority_now_ms(a), &c, touch, em)) != 0 ||
        (rc = read_request(call->args, &request, em)) != 0) {
        return rc;
    }
    /* The client has not verified this root. It trusts the root after the approval, so the root must be the cluster's. */
    if (!pki_trust_has_root(a->cfg.trust, request.root)) {
        return errmsg_set(em, -ERR_WRONG_CLUSTER,
                          "the client received a root certificate that is not this cluster's, so "
                          "the connection may be intercepted");
    }
    if ((rc = login_approval_find(state_db(a), c.device_key, &approval)) < 0) {
        return rc;
    }
    if (rc == 1) {
        put_approval(&approval, w);
        *ret_later = false;
        return 0;
    }
    const uint64_t source = guesses_source(person_guesses(a), c.address);
    if (!budget_take(&requests_of(a)->polls, blob_of(&source, sizeof source), &polls_of_source,
                     authority_mono_ms())) {
        return errmsg_set(em, -ERR_RATE_LIMITED, "too many logins are waiting at this address");
    }
    memcpy(request.public_key, c.device_key.data, PKI_KEY_BYTES);
    text_copy(request.address, sizeof request.address, c.address);
    pass_to_leader(a, call, &request);
    *ret_later = true;
    return 0;
}

/* --- the leader --- */

static int note_request(struct pending_call *pc, struct buf *out, struct errmsg *em)
{
    static const char *const states[] = {[LOGIN_PENDING] = "pending",
                                         [LOGIN_DENIED] = "denied",
                                         [LOGIN_CANCELED] = "canceled",
                                         [LOGIN_EXPIRED] = "expired"};
    struct pending_logins *pending = requests_of(pc->a)->pending;
    const struct blob args = buf_blob(&pc->args);
    const uint64_t now_ms = authority_mono_ms();
    struct login_request request = {.life_ms = 0};
    const int rc = read_request(args, &request, em);
    if (rc != 0) {
        return rc;
    }
    if (!find_hash(args, "public_key", request.public_key)) {
        return errmsg_set(em, -ERR_INVALID, "public_key must be 32 hex-encoded bytes");
    }
    mp_find_str(args, "address", request.address, sizeof request.address);
    request.source = guesses_source(person_guesses(pc->a), blob_str(request.address));
    if (mp_find_bool(args, "cancel")) {
        pending_logins_cancel(pending, &request, now_ms);
    }
    struct mp_writer w;
    struct mp_doc d;
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "state", states[pending_logins_poll(pending, &request, now_ms)]);
    mp_doc_end(&w, &d);
    return 0;
}

void call_login_request_note(struct pending_call *pc)
{
    call_answer_made(pc, note_request);
}

static const struct login_request *find_request(struct pending_call *pc)
{
    uint8_t id[PKI_HASH_BYTES];
    struct login_approval approval;
    if (!find_hash(buf_blob(&pc->args), "id", id)) {
        return NULL;
    }
    const struct login_request *request = pending_logins_find(requests_of(pc->a)->pending, id,
                                                              authority_mono_ms());
    if (request == NULL ||
        login_approval_find(state_db(pc->a), blob_of(request->public_key, PKI_KEY_BYTES),
                            &approval) != 0) {
        return NULL;
    }
    return request;
}

static int show_request(struct pending_call *pc, struct buf *out, struct errmsg *em)
{
    char address[PENDING_LOGIN_ADDRESS_MAX + 1] = "";
    struct person_call c;
    const int rc = state_check_known(pc->a, em);
    if (rc != 0) {
        return rc;
    }
    const struct login_request *request = find_request(pc);
    if (request == NULL) {
        (void)errmsg_set(em, -ERR_NOT_FOUND,
                         "no login is waiting for this code; check the code, or run `rap login` "
                         "again");
        errmsg_set_reason(em, "login_request_not_found");
        return -ERR_NOT_FOUND;
    }
    if (msg_decode(&person_call_desc, MSG_LENIENT, buf_blob(&pc->person), &c) == 0) {
        text_copy(address, sizeof address, c.address);
    }
    struct mp_writer w;
    struct mp_doc d;
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    put_request(request, &w, &d);
    mp_doc_str(&w, &d, "caller_address", address);
    mp_doc_end(&w, &d);
    return 0;
}

void call_login_request_show(struct pending_call *pc)
{
    call_answer_made(pc, show_request);
}

static int deny_request(struct pending_call *pc, struct buf *out, struct errmsg *em)
{
    const int rc = show_request(pc, out, em);
    const struct login_request *request = rc == 0 ? find_request(pc) : NULL;
    if (request != NULL) {
        pending_logins_deny(requests_of(pc->a)->pending, request, authority_mono_ms());
    }
    return rc;
}

void call_login_request_deny(struct pending_call *pc)
{
    call_answer_made(pc, deny_request);
}
