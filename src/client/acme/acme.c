#include "client/acme/acme.h"

#include "base/clock.h"
#include "base/text.h"
#include "json/json.h"
#include "pki/jwt.h"
#include "pki/web_certificate.h"

#define ACME_BODY_MAX (1u << 17)
#define ACME_REQUEST_MAX 16384
#define ACME_NONCE_TRIES 20
#define ACME_POLL_MIN_MS 100
#define ACME_POLL_MAX_MS 10000
#define ACME_POLL_ASKED_MAX_MS 30000
#define ACME_PROBE_MS 5000
#define ACME_ERROR_PREFIX "urn:ietf:params:acme:error:"

struct acme_session {
    const struct acme_job *job;
    const struct acme_binding *binding;
    const struct acme_transport *transport;
    struct jwt_signer *signer;
    uint64_t deadline_ms;
    char name[ACME_NAME_MAX + 1], jwk[192];
    char account[ACME_URL_MAX + 1]; /* "": not known yet */
    char order[ACME_URL_MAX + 1], nonce[sizeof((struct acme_response *)0)->nonce];
    struct acme_response response; /* the last one */
    struct buf directory, doc;     /* as documents: the directory, and the last response */
    struct buf chain;
    struct web_certificate certificate;
    struct acme_result result;
    struct errmsg *em;
};

/* --- requests --- */

/* Only plain texts of the CA are used, so that they can go into JSON as they are. */
static int read_plain(struct acme_session *s, struct blob doc, const char *key,
                      char ret[ACME_URL_MAX + 1])
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    const struct blob text = mp_get_str(&r, ACME_URL_MAX);
    if (r.err != 0 || !acme_text_is_plain(text)) {
        return errmsg_set(s->em, -ERR_MALFORMED, "the CA's response has no valid \"%s\"", key);
    }
    text_copy(ret, ACME_URL_MAX + 1, text);
    return 0;
}

static bool member_is(struct blob doc, const char *key, const char *value)
{
    char text[128];
    mp_find_str(doc, key, text, sizeof text);
    return strcmp(text, value) == 0;
}

static bool has_status(const struct acme_session *s, const char *status)
{
    return member_is(buf_blob(&s->doc), "status", status);
}

/* Reports a problem document (RFC 9457). */
static int report_problem(struct acme_session *s, struct blob problem, const char *otherwise)
{
    char type[128];
    struct mp_reader r;
    mp_find_str(problem, "type", type, sizeof type);
    mp_reader_init(&r, mp_find(problem, "detail"));
    struct blob detail = mp_get_str(&r, ACME_BODY_MAX);
    detail = detail.len > 0 ? detail : blob_str(otherwise);
    const char *kind = strrchr(type, ':') != NULL ? strrchr(type, ':') + 1 : type;
    return errmsg_set(s->em, -ERR_DENIED, "the CA reports %s%s%.*s", kind,
                      kind[0] != '\0' ? ": " : "", (int)detail.len, (const char *)detail.data);
}

/* Whether the last request would fail again, however often it is repeated. */
static bool was_refused(const struct acme_session *s)
{
    return s->response.status / 100 == 4 && s->response.status != 429 &&
           !member_is(buf_blob(&s->doc), "type", ACME_ERROR_PREFIX "badNonce");
}

static int exchange(struct acme_session *s, const char *url, const char *body)
{
    struct acme_response *r = &s->response;
    char status[160];
    *r = (struct acme_response){.body = r->body};
    buf_clear(&r->body);
    buf_clear(&s->doc);
    if (s->transport->now_ms() >= s->deadline_ms) {
        return errmsg_set(s->em, -ERR_TIMEOUT, "the CA has not finished the order yet");
    }
    const int rc = s->transport->exchange(s->transport->data, url, body, r, s->em);
    if (rc != 0) {
        return rc;
    }
    if (acme_text_is_plain(blob_str(r->nonce))) {
        memcpy(s->nonce, r->nonce, sizeof s->nonce);
    }
    (void)json_to_doc_lenient(buf_blob(&r->body), &s->doc, &ERRMSG_INIT); /* else it stays empty */
    if (r->status / 100 == 2) {
        return 0;
    }
    s->result.retry_after_ms = r->retry_after_ms;
    (void)snprintf(status, sizeof status, "HTTP status %ld: %.120s", r->status, url);
    return report_problem(s, buf_blob(&s->doc), status);
}

/* Appends a flattened JWS. With a binding it has that HMAC, and otherwise the account's signature. */
static void put_jws(const struct acme_session *s, const char *header, const char *payload,
                    const struct acme_binding *binding, struct buf *out)
{
    AUTO_BUF(input, ACME_REQUEST_MAX);
    uint8_t mac[PKI_HASH_BYTES];
    b64url_encode(blob_str(header), &input);
    const int header_len = (int)input.len;
    buf_add_str(&input, ".");
    b64url_encode(blob_str(payload), &input);
    CHECK(input.err == 0);
    buf_addf(out, "{\"protected\":\"%.*s\",\"payload\":\"%s\",\"signature\":\"", header_len,
             buf_cstr(&input), buf_cstr(&input) + header_len + 1);
    if (binding != NULL) {
        pki_hmac_sha256(blob_of(binding->key, binding->key_len), buf_blob(&input), mac);
        b64url_encode(blob_of(mac, sizeof mac), out);
    } else {
        jws_sign(s->signer, buf_blob(&input), out);
    }
    buf_add_str(out, "\"}");
}

static int ensure_nonce(struct acme_session *s)
{
    char url[ACME_URL_MAX + 1];
    int rc;
    if (s->nonce[0] == '\0' &&
        ((rc = read_plain(s, buf_blob(&s->directory), "newNonce", url)) != 0 ||
         (rc = exchange(s, url, NULL)) != 0)) {
        return rc;
    }
    return s->nonce[0] != '\0' ? 0 : errmsg_set(s->em, -ERR_MALFORMED, "the CA sent no nonce");
}

/* An empty payload reads the resource (RFC 8555, section 6.3). */
static int post(struct acme_session *s, const char *url, const char *payload)
{
    for (unsigned tries = 1;; tries++) {
        AUTO_BUF(header, ACME_REQUEST_MAX);
        AUTO_BUF(body, ACME_REQUEST_MAX);
        int rc = ensure_nonce(s);
        if (rc != 0) {
            return rc;
        }
        buf_addf(&header, "{\"alg\":\"ES256\",\"nonce\":\"%s\",\"url\":\"%s\",", s->nonce, url);
        buf_addf(&header, s->account[0] != '\0' ? "\"kid\":\"%s\"}" : "\"jwk\":%s}",
                 s->account[0] != '\0' ? s->account : s->jwk);
        put_jws(s, buf_cstr(&header), payload, NULL, &body);
        s->nonce[0] = '\0';
        rc = exchange(s, url, buf_cstr(&body));
        if (rc == 0 || tries == ACME_NONCE_TRIES || s->response.retry_after_ms > 0 ||
            !member_is(buf_blob(&s->doc), "type", ACME_ERROR_PREFIX "badNonce")) {
            return rc;
        }
    }
}

static int read_location(struct acme_session *s, char ret[ACME_URL_MAX + 1])
{
    if (!acme_text_is_plain(blob_str(s->response.location))) {
        return errmsg_set(s->em, -ERR_MALFORMED, "the CA's response has no valid Location");
    }
    memcpy(ret, s->response.location, ACME_URL_MAX + 1);
    return 0;
}

/* Reads the resource until it has left the status of the last response. Some CAs ask for a day's delay and finish within minutes, so
 * the delay of a successful response is limited. */
static int poll_while(struct acme_session *s, const char *url, const char *status)
{
    uint32_t pause_ms = ACME_POLL_MIN_MS;
    int rc = 0;
    while (rc == 0 && (has_status(s, status) || has_status(s, "processing"))) {
        const uint32_t asked_ms = s->response.retry_after_ms < ACME_POLL_ASKED_MAX_MS
                                      ? s->response.retry_after_ms
                                      : ACME_POLL_ASKED_MAX_MS;
        const uint32_t ms = asked_ms > pause_ms ? asked_ms : pause_ms;
        if (s->transport->now_ms() + ms >= s->deadline_ms) {
            return errmsg_set(s->em, -ERR_TIMEOUT, "the CA has not finished the order yet");
        }
        s->transport->pause(ms);
        pause_ms = pause_ms < ACME_POLL_MAX_MS / 2 ? 2 * pause_ms : ACME_POLL_MAX_MS;
        rc = post(s, url, "");
    }
    return rc;
}

/* --- the account --- */

int acme_binding_parse(struct blob text, struct acme_binding *ret, struct errmsg *em)
{
    char all[1024], key[512], rest;
    struct buf bytes;
    text_copy(all, sizeof all, text);
    buf_init(&bytes, sizeof ret->key);
    bool valid = sscanf(all, "%511s %511s %c", ret->id, key, &rest) == 2 &&
                 acme_text_is_plain(blob_str(ret->id));
    for (char *c = key; valid && (c = strpbrk(c, "+/")) != NULL;) {
        *c = *c == '+' ? '-' : '_';
    }
    while (valid && text_cut_suffix(key, "=")) {
    }
    valid = valid && b64url_decode(key, strlen(key), &bytes) == 0 && bytes.len > 0;
    if (valid) {
        memcpy(ret->key, bytes.data, bytes.len);
        ret->key_len = bytes.len;
    }
    buf_wipe(&bytes);
    return valid ? 0
                 : errmsg_set(em, -ERR_INVALID,
                              "the file of acme-eab must contain only the key ID and the HMAC key "
                              "in Base64, on two lines");
}

static int create_account(struct acme_session *s, const char *url)
{
    AUTO_BUF(payload, ACME_REQUEST_MAX);
    AUTO_BUF(header, ACME_REQUEST_MAX);
    if (s->binding->key_len == 0 &&
        mp_find_bool(mp_find(buf_blob(&s->directory), "meta"), "externalAccountRequired")) {
        return errmsg_set(s->em, -ERR_DENIED,
                          "the CA requires an external account binding: set acme-eab in the "
                          "node's rap.yaml to a file that exists");
    }
    buf_add_str(&payload, "{\"termsOfServiceAgreed\":true");
    if (s->job->email.len > 0) {
        buf_addf(&payload, ",\"contact\":[\"mailto:%.*s\"]", (int)s->job->email.len,
                 (const char *)s->job->email.data);
    }
    if (s->binding->key_len > 0) {
        buf_addf(&header, "{\"alg\":\"HS256\",\"kid\":\"%s\",\"url\":\"%s\"}", s->binding->id, url);
        buf_add_str(&payload, ",\"externalAccountBinding\":");
        put_jws(s, buf_cstr(&header), s->jwk, s->binding, &payload);
    }
    buf_add_str(&payload, "}");
    return post(s, url, buf_cstr(&payload));
}

/* The account is looked up first, because a binding may be valid only once. */
static int find_account(struct acme_session *s)
{
    char url[ACME_URL_MAX + 1];
    int rc = read_plain(s, buf_blob(&s->directory), "newAccount", url);
    if (rc == 0 && (rc = post(s, url, "{\"onlyReturnExisting\":true}")) != 0 && was_refused(s)) {
        rc = create_account(s, url);
    }
    if (rc != 0) {
        return rc;
    }
    return read_location(s, s->account);
}

/* --- orders --- */

static struct blob find_error(struct blob doc)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "error"));
    return mp_peek(&r) == MP_MAP ? mp_skip(&r) : blob_of(NULL, 0);
}

static struct blob find_http_challenge(struct blob authorization)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(authorization, "challenges"));
    for (uint32_t n = mp_get_array(&r, ACME_BODY_MAX); n > 0; n--) {
        const struct blob challenge = mp_skip(&r);
        if (member_is(challenge, "type", "http-01")) {
            return challenge;
        }
    }
    return blob_of(NULL, 0);
}

/* The node that receives the challenge may learn of the claim a moment after this one. Many networks cannot reach their own public
 * address, so the validation starts even if the answer is never seen. */
static void await_answer(const struct acme_session *s, const char *token)
{
    const struct acme_transport *t = s->transport;
    const uint64_t until_ms = t->now_ms() + ACME_PROBE_MS;
    char *answer = xasprintf("%s.%s", token, jwt_signer_jwk(s->signer)->id);
    while (!t->is_answered(t->data, s->name, token, answer) && t->now_ms() < until_ms) {
        t->pause(ACME_PROBE_MS / 10);
    }
    free(answer);
}

static int authorize(struct acme_session *s, const char *url)
{
    char challenge_url[ACME_URL_MAX + 1], token[ACME_URL_MAX + 1];
    int rc = post(s, url, "");
    if (rc != 0 || has_status(s, "valid")) {
        return rc;
    }
    const struct blob challenge = find_http_challenge(buf_blob(&s->doc));
    if (challenge.len == 0) {
        return errmsg_set(s->em, -ERR_UNSUPPORTED, "the CA offers no HTTP challenge for %s",
                          s->name);
    }
    if (member_is(challenge, "status", "pending")) {
        if ((rc = read_plain(s, challenge, "url", challenge_url)) != 0 ||
            (rc = read_plain(s, challenge, "token", token)) != 0) {
            return rc;
        }
        await_answer(s, token);
        if ((rc = post(s, challenge_url, "{}")) != 0) {
            return rc;
        }
        /* step-ca validates during the request, and leaves a failed challenge pending. */
        if (has_status(s, "pending") && find_error(buf_blob(&s->doc)).len > 0) {
            return report_problem(s, find_error(buf_blob(&s->doc)), "a failed validation");
        }
        if ((rc = post(s, url, "")) != 0) {
            return rc;
        }
    }
    rc = poll_while(s, url, "pending");
    const struct blob error = find_error(find_http_challenge(buf_blob(&s->doc)));
    if (has_status(s, "valid") || (rc != 0 && error.len == 0)) {
        return rc;
    }
    return report_problem(s, error, "a failed validation");
}

static int post_order(struct acme_session *s, const char *url, struct blob replaces)
{
    AUTO_BUF(payload, ACME_REQUEST_MAX);
    buf_addf(&payload, "{\"identifiers\":[{\"type\":\"dns\",\"value\":\"%s\"}]", s->name);
    if (replaces.len > 0) {
        buf_addf(&payload, ",\"replaces\":\"%.*s\"", (int)replaces.len,
                 (const char *)replaces.data);
    }
    buf_add_str(&payload, "}");
    return post(s, url, buf_cstr(&payload));
}

static int place_order(struct acme_session *s)
{
    char url[ACME_URL_MAX + 1];
    struct mp_reader r;
    const struct blob none = blob_of(NULL, 0);
    const bool replaces = s->job->renewal_id.len > 0 &&
                          mp_find(buf_blob(&s->directory), "renewalInfo").len > 0;
    int rc;
    if ((rc = find_account(s)) != 0 ||
        (rc = read_plain(s, buf_blob(&s->directory), "newOrder", url)) != 0) {
        return rc;
    }
    rc = post_order(s, url, replaces ? s->job->renewal_id : none);
    if (rc != 0 && replaces && was_refused(s)) { /* An abandoned order may have replaced it. */
        rc = post_order(s, url, none);
    }
    if (rc != 0 || (rc = read_location(s, s->order)) != 0) {
        return rc;
    }
    mp_reader_init(&r, mp_find(buf_blob(&s->doc), "authorizations"));
    if (has_status(s, "pending") && mp_get_array(&r, 1) == 1) {
        text_copy(url, sizeof url, mp_get_str(&r, ACME_URL_MAX));
        rc = acme_text_is_plain(blob_str(url))
                 ? authorize(s, url)
                 : errmsg_set(s->em, -ERR_MALFORMED, "the CA's order has no valid authorization");
    }
    s->result.order_url = rc == 0 ? blob_str(s->order) : none;
    return rc;
}

static int finalize(struct acme_session *s)
{
    char url[ACME_URL_MAX + 1];
    AUTO_BUF(payload, ACME_REQUEST_MAX);
    buf_add_str(&payload, "{\"csr\":\"");
    b64url_encode(s->job->csr, &payload);
    buf_add_str(&payload, "\"}");
    int rc;
    if ((rc = read_plain(s, buf_blob(&s->doc), "finalize", url)) != 0 ||
        (rc = post(s, url, buf_cstr(&payload))) != 0) {
        return rc;
    }
    return poll_while(s, s->order, "processing");
}

static int download_certificate(struct acme_session *s)
{
    char url[ACME_URL_MAX + 1];
    int rc;
    if ((rc = post(s, s->order, "")) != 0 || (rc = poll_while(s, s->order, "pending")) != 0 ||
        (has_status(s, "ready") && (rc = finalize(s)) != 0)) {
        return rc;
    }
    if (!has_status(s, "valid")) {
        s->result.order_is_void = has_status(s, "invalid");
        return report_problem(s, mp_find(buf_blob(&s->doc), "error"), "an order that is not valid");
    }
    if ((rc = read_plain(s, buf_blob(&s->doc), "certificate", url)) != 0 ||
        (rc = post(s, url, "")) != 0) {
        return rc;
    }
    return web_certificate_read(buf_blob(&s->response.body), s->name, s->job->csr, &s->chain,
                                &s->certificate, s->em);
}

static int collect_order(struct acme_session *s)
{
    text_copy(s->order, sizeof s->order, s->job->order_url);
    int rc = find_account(s);
    if (rc == 0 && (rc = download_certificate(s)) == 0) {
        s->result.chain = buf_blob(&s->chain);
        s->result.renewal_id = blob_str(s->certificate.renewal_id);
        s->result.from_ms = s->certificate.valid_from_ms;
        s->result.until_ms = s->certificate.expires_at_ms;
    } else if (s->account[0] != '\0' && (rc == -ERR_BAD_CERT || was_refused(s))) {
        s->result.order_is_void = true;
    }
    return rc;
}

/* --- renewal information --- */

/* RFC 3339 also allows an offset from UTC, which clock_parse refuses. Returns 0 for an invalid time. */
static int64_t read_window_time(struct blob window, const char *key)
{
    char text[64];
    int64_t ms = 0, offset_ms = 0;
    mp_find_str(window, key, text, sizeof text);
    char *zone = strlen(text) > 6 ? text + strlen(text) - 6 : text;
    if ((zone[0] == '+' || zone[0] == '-') && strspn(zone + 1, "0123456789:") == 5) {
        offset_ms = (strtol(zone + 1, NULL, 10) * 60 + strtol(zone + 4, NULL, 10)) * 60000;
        offset_ms = zone[0] == '-' ? -offset_ms : offset_ms;
        memcpy(zone, "Z", 2);
    }
    return clock_parse(text, &ms) == 0 ? ms - offset_ms : 0;
}

static int fetch_renewal_window(struct acme_session *s)
{
    char base[ACME_URL_MAX + 1];
    if (read_plain(s, buf_blob(&s->directory), "renewalInfo", base) != 0) {
        return 0;
    }
    (void)text_cut_suffix(base, "/");
    char *url = xasprintf("%s/%.*s", base, (int)s->job->renewal_id.len,
                          (const char *)s->job->renewal_id.data);
    const int rc = exchange(s, url, NULL);
    free(url);
    const struct blob window = mp_find(buf_blob(&s->doc), "suggestedWindow");
    const int64_t from_ms = read_window_time(window, "start");
    const int64_t until_ms = read_window_time(window, "end");
    s->result.retry_after_ms = s->response.retry_after_ms;
    if (rc == 0 && from_ms > 0 && from_ms < until_ms) {
        s->result.from_ms = from_ms;
        s->result.until_ms = until_ms;
    }
    return rc;
}

static int run_task(struct acme_session *s)
{
    char url[ACME_URL_MAX + 1];
    text_copy(url, sizeof url, s->job->directory);
    const int rc = exchange(s, url, NULL);
    if (rc != 0) {
        return rc;
    }
    buf_add(&s->directory, s->doc.data, s->doc.len);
    if (mp_find(buf_blob(&s->directory), "newOrder").len == 0) {
        return errmsg_set(s->em, -ERR_MALFORMED, "%s is not an ACME directory", url);
    }
    switch ((enum acme_task)s->job->task) {
        case ACME_ORDER:
            return place_order(s);
        case ACME_COLLECT:
            return collect_order(s);
        case ACME_RENEWAL_INFO:
            return fetch_renewal_window(s);
    }
    return errmsg_set(s->em, -ERR_UNSUPPORTED, "unknown task");
}

void acme_run(const struct acme_job *job, const struct acme_binding *binding,
              const struct acme_transport *transport, struct buf *out)
{
    char error[ACME_ERROR_MAX + 1];
    struct acme_session s = {.job = job,
                             .binding = binding,
                             .transport = transport,
                             .signer = jwt_signer_of_seed(job->account_seed.data),
                             .deadline_ms = transport->now_ms() + ACME_DEADLINE_MS,
                             .em = &ERRMSG_INIT};
    const struct jwk *key = jwt_signer_jwk(s.signer);
    (void)snprintf(s.jwk, sizeof s.jwk,
                   "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"%s\",\"y\":\"%s\"}", key->x, key->y);
    text_copy(s.name, sizeof s.name, job->name);
    buf_init(&s.response.body, ACME_BODY_MAX);
    buf_init(&s.directory, ACME_BODY_MAX);
    buf_init(&s.doc, ACME_BODY_MAX);
    buf_init(&s.chain, ACME_CHAIN_MAX);
    if (run_task(&s) != 0) {
        s.result.error = acme_error_text(s.em->text, error);
    }
    msg_encode(&acme_result_desc, &s.result, out);
    buf_fini(&s.chain);
    buf_fini(&s.doc);
    buf_fini(&s.directory);
    buf_fini(&s.response.body);
    jwt_signer_free(s.signer);
}
