#include "admin/cli/client.h"

#include "admin/cli/cli_features.h"
#include "admin/cli/failover.h"
#include "admin/cli/relay.h"
#include "admin/cli/identity/touch.h"
#include "client/daemon/local_api.h"
#include "client/https/curl_trust.h"
#include "client/login/computer.h"
#include "json/json.h"
#include "client/https/https_proxy.h"
#include "client/https/retry_after.h"
#include "base/net/addr.h"
#include "base/os/local_network.h"
#include "base/os/network.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "client/https/curl_nat64.h"
#include "vpn/around.h"
#include "wire/limits.h"

#include <ctype.h>
#include <curl/curl.h>
#include <errno.h>

#define SERVER_TIMEOUT_MAX_MS 120000u
#define GRACE_MS 4000u
#define ATTEMPT_MIN_MS 2000u
#define SILENT_MS 5000
#define CONNECT_MS 10000L
#define NEWS_PAUSE_MS 100
#define NEWS_TRIES 10

static void escape(struct buf *out, const char *s)
{
    for (; *s != '\0'; s++) {
        unsigned char ch = (unsigned char)*s;
        if (isalnum(ch) || ch == '-' || ch == '.' || ch == '_' || ch == '~') {
            buf_add(out, &ch, 1);
        } else {
            buf_addf(out, "%%%02X", ch);
        }
    }
}

void client_segment(struct buf *path, const char *value)
{
    escape(path, value);
}

void client_query(struct buf *path, const char *key, const char *value)
{
    if (value != NULL) {
        buf_add_str(path, strchr(buf_cstr(path), '?') == NULL ? "?" : "&");
        buf_add_str(path, key);
        buf_add_str(path, "=");
        escape(path, value);
    }
}

static size_t on_body(char *data, size_t size, size_t count, void *out)
{
    struct buf *b = out;
    buf_add(b, data, size * count);
    return b->err == 0 ? size * count : 0;
}

/* No HTTP answer: why, in our terms. */
static int transport_error(CURLcode code, long os_errno)
{
    if (code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_COULDNT_RESOLVE_PROXY) {
        return -ERR_UNREACHABLE;
    }
    if (code == CURLE_COULDNT_CONNECT) {
        return os_errno == EACCES || os_errno == EPERM ? -ERR_DENIED : -ERR_UNREACHABLE;
    }
    if (code == CURLE_SSL_PINNEDPUBKEYNOTMATCH) {
        return -ERR_WRONG_NODE;
    }
    if (code == CURLE_OPERATION_TIMEDOUT) {
        return -ERR_TIMEOUT;
    }
    return code == CURLE_WRITE_ERROR ? -ERR_TOO_LARGE : -ERR_CLOSED;
}

static int read_answer(long status, struct buf *text, struct buf *doc)
{
    struct errmsg em = ERRMSG_INIT;
    char slug[64];
    int rc = json_to_doc(buf_blob(text), doc, &em);
    if (status >= 200 && status < 300) {
        return rc;
    }
    mp_find_str(buf_blob(doc), "code", slug, sizeof slug);
    rc = err_from_slug(slug);
    /* A reverse proxy's own response has no code, and these statuses are temporary. */
    if (rc == -ERR_INVALID && status >= 502 && status <= 504) {
        return -ERR_UNREACHABLE;
    }
    return rc == -ERR_INVALID && status == 429 ? -ERR_RATE_LIMITED : rc;
}

struct exchange {
    struct cli *c;
    int64_t began_ms;
    bool waiting;             /* said */
    struct https_proxy proxy; /* without a URL for the local socket */
    bool request_sent;        /* at least in part */
    enum remote_delivery delivery;
    CURLcode code;
    CURL *curl;
    struct curl_slist *headers, *to;
    struct buf text;
};

static void exchange_header(struct exchange *x, const char *fmt, const char *value)
{
    char *line = xasprintf("%s: %s", fmt, value);
    struct curl_slist *longer = curl_slist_append(x->headers, line);
    CHECK(longer != NULL);
    x->headers = longer;
    free(line);
}

/* A daemon that is stuck is waited for as long as --timeout says, but not without a word. */
static int on_progress(void *data, curl_off_t down_total, curl_off_t down, curl_off_t up_total,
                       curl_off_t up)
{
    struct exchange *x = data;
    (void)down_total, (void)down, (void)up_total, (void)up;
    if (!x->waiting && (int64_t)clock_mono_ms() - x->began_ms > SILENT_MS) {
        x->waiting = true;
        cli_note(x->c, "waiting for the daemon to respond");
    }
    return x->c->gone != NULL && atomic_load(x->c->gone);
}

/* libcurl calls this after the TLS handshake and the check of the pinned key, just before it sends the request. */
static int on_before_request(void *data, char *server_ip, char *local_ip, int server_port,
                             int local_port)
{
    struct exchange *x = data;
    (void)server_ip, (void)local_ip, (void)server_port, (void)local_port;
    x->request_sent = true;
    return CURL_PREREQFUNC_OK;
}

#define SETOPT(x, option, value) CHECK(curl_easy_setopt((x)->curl, option, value) == CURLE_OK)

static void exchange_prepare(struct exchange *x, const char *method, const char *url,
                             uint32_t timeout_ms)
{
    SETOPT(x, CURLOPT_URL, url);
    SETOPT(x, CURLOPT_CUSTOMREQUEST, method);
    SETOPT(x, CURLOPT_NOSIGNAL, 1L);
    SETOPT(x, CURLOPT_FOLLOWLOCATION, 0L);
    SETOPT(x, CURLOPT_TIMEOUT_MS, (long)timeout_ms + (x->c->hurry ? 0 : (long)GRACE_MS));
    SETOPT(x, CURLOPT_NOPROGRESS, 0L);
    SETOPT(x, CURLOPT_XFERINFOFUNCTION, on_progress);
    SETOPT(x, CURLOPT_XFERINFODATA, x);
    SETOPT(x, CURLOPT_WRITEFUNCTION, on_body);
    SETOPT(x, CURLOPT_WRITEDATA, &x->text);
    SETOPT(x, CURLOPT_HTTPHEADER, x->headers);
}

/* --- an authority elsewhere --- */

/* A login must work on a path with a small MTU, and while a kill switch blocks other traffic. */
static int mark_socket(void *data, curl_socket_t fd, curlsocktype purpose)
{
    (void)data, (void)purpose;
    os_tcp_limit_segments((int)fd, TCP_SAFE_SEGMENT_BYTES);
    if (OS_HAS_TUN) {
        around_refusal((int)fd);
    }
    return CURL_SOCKOPT_OK;
}

/* Where to connect, whatever the URL says. Who answers is judged by the cluster's root alone: by a chain that it tells
 * (greet), whose key it has to show in each handshake from then on. */
static void go_there(struct exchange *x, struct remote *r)
{
    const bool tunnels = detour_attach(r);
    char *to = xasprintf("::%s", tunnels ? DETOUR_PLACEHOLDER : r->via);
    if (!tunnels) {
        https_proxy_find(r->via, &x->proxy);
        curl_nat64_enable(x->curl, NAT64_OWN);
        SETOPT(x, CURLOPT_SOCKOPTFUNCTION, mark_socket);
    }
    curl_trust_host(x->curl); /* for an HTTPS proxy */
    SETOPT(x, CURLOPT_PROXY, tunnels ? "" : x->proxy.url);
    SETOPT(x, CURLOPT_NOPROXY, ""); /* it would look for the name in the URL */
    x->to = curl_slist_append(NULL, to);
    CHECK(x->to != NULL);
    free(to);
    SETOPT(x, CURLOPT_CONNECT_TO, x->to);
    SETOPT(x, CURLOPT_PREREQFUNCTION, on_before_request);
    SETOPT(x, CURLOPT_PREREQDATA, x);
    SETOPT(x, CURLOPT_SSL_VERIFYPEER, 0L);
    SETOPT(x, CURLOPT_SSL_VERIFYHOST, 0L);
    SETOPT(x, CURLOPT_CAINFO, NULL); /* the host's, which take a while to read */
    SETOPT(x, CURLOPT_CAPATH, NULL);
    SETOPT(x, CURLOPT_SSL_SESSIONID_CACHE, 0L); /* each handshake shows who it is */
    SETOPT(x, CURLOPT_CONNECTTIMEOUT_MS,
           r->connect_timeout_ms != 0 ? (long)r->connect_timeout_ms : CONNECT_MS);
    SETOPT(x, CURLOPT_PATH_AS_IS, 1L); /* it is signed as it is */
    SETOPT(x, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
}

static void pin(struct exchange *x, const struct remote *r)
{
    struct buf text;
    buf_init(&text, 1024);
    for (size_t i = 0; i < ARRAY_SIZE(r->at.servers); i++) {
        const struct context_server *s = &r->at.servers[i];
        if (s->until_ms > clock_wall_ms()) {
            buf_add_str(&text, text.len == 0 ? "sha256//" : ";sha256//");
            b64_encode(blob_of(s->key, sizeof s->key), &text);
        }
    }
    SETOPT(x, CURLOPT_PINNEDPUBLICKEY, buf_cstr(&text));
    buf_fini(&text);
}

static void exchange_fini(struct exchange *x)
{
    if (x->c->remote != NULL) {
        curl_easy_reset(x->curl); /* and keeps its connection */
    } else {
        curl_easy_cleanup(x->curl);
    }
    curl_slist_free_all(x->headers);
    curl_slist_free_all(x->to);
    free(x->proxy.url);
    buf_fini(&x->text);
}

static CURL *curl_of(struct cli *c)
{
    if (c->remote == NULL) {
        return curl_easy_init();
    }
    if (c->remote->curl == NULL) {
        c->remote->curl = curl_easy_init();
    }
    return c->remote->curl;
}

void remote_close(struct cli *c)
{
    if (c->remote != NULL) {
        detour_end(c->remote);
        pki_key_free(c->remote->key);
        pki_key_free(c->remote->factor);
        pki_key_free(c->remote->step_up_key);
        pki_wipe(c->remote, sizeof *c->remote);
        free(c->remote);
        c->remote = NULL;
    }
}

/* Headers and trust of a request to an authority elsewhere. */
static void exchange_sign(struct exchange *x, const char *method, const char *target,
                          struct blob body, const char *key)
{
    struct remote *r = x->c->remote;
    struct remote_signature s;
    remote_sign(r, method, target, body, key, &s);
    if (r->provider[0] != '\0' && s.touch[0] == '\0' && strcmp(method, "GET") != 0) {
        provider_touch(x->c, s.hash, s.touch);
    }
    exchange_header(x, "Rap-Device", s.device);
    exchange_header(x, "Rap-Time", s.time);
    exchange_header(x, "Rap-Signature", s.signature);
    exchange_header(x, "Idempotency-Key", s.request_id);
    if (s.touch[0] != '\0') {
        exchange_header(x, "Rap-Touch", s.touch);
    }
    if (r->totp[0] != '\0' && !r->unknown) { /* only an authority may see the code */
        exchange_header(x, "Rap-Totp", r->totp);
    }
    go_there(x, r);
    if (r->unknown) {
        SETOPT(x, CURLOPT_FRESH_CONNECT, 1L); /* behind a load balancer that is somebody else */
        SETOPT(x, CURLOPT_FORBID_REUSE, 1L);
    } else {
        pin(x, r);
    }
}

/* An authority elsewhere: it accepted, perhaps, but there was no handshake. */
static bool told_nothing(const struct exchange *x)
{
    long connections = 0;
    curl_off_t shaken_us = 0;
    (void)curl_easy_getinfo(x->curl, CURLINFO_NUM_CONNECTS, &connections);
    (void)curl_easy_getinfo(x->curl, CURLINFO_APPCONNECT_TIME_T, &shaken_us);
    return x->c->remote != NULL && connections > 0 && shaken_us == 0;
}

/* A variable that was set for another network is easily forgotten. */
static void note_proxy(struct exchange *x)
{
    long status = 0;
    (void)curl_easy_getinfo(x->curl, CURLINFO_HTTP_CONNECTCODE, &status);
    struct errmsg note;
    if (x->proxy.url != NULL && !x->c->proxy_told &&
        https_proxy_explain(&x->proxy, status, &note)) {
        x->c->proxy_told = true;
        cli_note(x->c, "%s%s", note.text, curl_trust_advice(x->code));
    }
}

static void note_local_network(struct exchange *x, long os_errno)
{
    static bool noted;
    struct addr to;
    if (OS_HAS_LOCAL_NETWORK_PRIVACY && os_errno == EHOSTUNREACH && !noted &&
        x->c->remote != NULL && addr_resolve(x->c->remote->via, &to, NULL) == 0 &&
        os_local_network_contains(&to.ss)) {
        noted = true;
        cli_note(x->c, "cannot send to %s: " LOCAL_NETWORK_ADVICE, x->c->remote->via);
    }
}

/* An authority sends the header's minimum of one second with every temporary error, but most of them, such as an election, end much
 * sooner. The usual backoff applies to those. */
static void note_retry_after(struct exchange *x, struct blob problem)
{
    const uint32_t delay_ms = retry_after_ms(x->curl);
    const bool is_authority_default = delay_ms <= 1000 && mp_find(problem, "code").len > 0;
    x->c->retry_after_ms = is_authority_default ? 0 : delay_ms;
}

/* Once, or again for as long as nothing was said: in a crowd the socket's queue may be full, where connect(2) gives
 * EAGAIN, or somebody who was let in is cut off at once. */
static int perform(struct exchange *x, uint32_t timeout_ms, struct buf *doc)
{
    for (;;) {
        long status = 0, os_errno = 0, said = 0;
        CURLcode code = curl_easy_perform(x->curl);
        x->code = code;
        (void)curl_easy_getinfo(x->curl, CURLINFO_RESPONSE_CODE, &status);
        (void)curl_easy_getinfo(x->curl, CURLINFO_OS_ERRNO, &os_errno);
        (void)curl_easy_getinfo(x->curl, CURLINFO_REQUEST_SIZE, &said);
        /* libcurl reconnects if a reused connection closes, so a failure to connect may follow a request that was sent. */
        x->delivery = code == CURLE_OK  ? DELIVERY_ANSWERED
                      : x->request_sent ? DELIVERY_UNKNOWN
                                        : DELIVERY_NOT_SENT;
        if (code == CURLE_OK) {
            return read_answer(status, &x->text, doc);
        }
        if (code != CURLE_SSL_PINNEDPUBKEYNOTMATCH && code != CURLE_COULDNT_CONNECT &&
            told_nothing(x)) {
            note_proxy(x);
            return -ERR_UNREACHABLE;
        }
        bool connects = code == CURLE_COULDNT_CONNECT || code == CURLE_SEND_ERROR ||
                        code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING;
        if (!connects || said > 0 || (os_errno != 0 && os_errno != EAGAIN && os_errno != EPIPE)) {
            if (said == 0) {
                note_proxy(x);
                note_local_network(x, os_errno);
            }
            return transport_error(code, os_errno);
        }
        if ((int64_t)clock_mono_ms() - x->began_ms >= (int64_t)timeout_ms) {
            return -ERR_TIMEOUT;
        }
        (void)on_progress(x, 0, 0, 0, 0);
        clock_pause_ms(10);
    }
}

/* Returns the timeout, limited to what the server accepts. */
static uint32_t add_timeout(struct buf *target, uint32_t timeout_ms)
{
    char ms[32];
    if (timeout_ms > SERVER_TIMEOUT_MAX_MS) {
        timeout_ms = SERVER_TIMEOUT_MAX_MS;
    }
    (void)snprintf(ms, sizeof ms, "%ums", timeout_ms < 100 ? 100 : timeout_ms);
    client_query(target, "timeout", ms);
    return timeout_ms;
}

static int exchange_once(struct cli *c, const char *method, const char *path, struct blob body,
                         const char *key, uint32_t timeout_ms, struct buf *doc)
{
    struct exchange x = {.c = c, .began_ms = (int64_t)clock_mono_ms(), .curl = curl_of(c)};
    struct buf json;
    CHECK(x.curl != NULL);
    buf_init(&x.text, CLIENT_DOC_MAX);
    buf_init(&json, CLIENT_DOC_MAX);
    buf_clear(doc);
    char *socket_path = path_join(c->data_dir, "rap.sock");
    struct buf url;
    buf_init(&url, 16384);
    const char *host = c->remote == NULL ? "http://localhost" : "https://" REMOTE_HOST;
    buf_addf(&url, "%s%s", host, path);
    timeout_ms = add_timeout(&url, timeout_ms);
    if (key != NULL && c->remote == NULL) {
        exchange_header(&x, "Idempotency-Key", key);
    }
    exchange_header(&x, "Expect", "");
    if (body.len > 0) {
        CHECK(json_from_doc(body, 0, &json) == 0);
        exchange_header(&x, "Content-Type", "application/json");
        SETOPT(&x, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)json.len);
        SETOPT(&x, CURLOPT_POSTFIELDS, buf_cstr(&json));
    }
    if (c->remote == NULL) {
        SETOPT(&x, CURLOPT_UNIX_SOCKET_PATH, socket_path);
        SETOPT(&x, CURLOPT_PROXY, ""); /* they are about another world */
    } else {
        exchange_sign(&x, method, buf_cstr(&url) + strlen(host), buf_blob(&json), key);
    }
    exchange_prepare(&x, method, buf_cstr(&url), timeout_ms);
    int rc = perform(&x, timeout_ms, doc);
    note_retry_after(&x, buf_blob(doc));
    if (c->remote != NULL) {
        c->remote->delivery = x.delivery;
        detour_observe(c->remote, (int)x.code, buf_blob(doc));
    }
    exchange_fini(&x);
    buf_wipe(&json);
    buf_fini(&url);
    free(socket_path);
    return rc;
}

/* Asked of whoever is there: what comes back is believed by its signatures only. */
static int greet(struct cli *c, uint32_t timeout_ms, struct errmsg *em)
{
    char pem[CHAIN_MAX * 2 * CERT_DER_MAX];
    struct remote *r = c->remote;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    r->unknown = true;
    int rc = exchange_once(c, "GET", "/v1/login/chain", blob_of(NULL, 0), NULL, timeout_ms, &doc);
    r->unknown = false;
    mp_find_str(buf_blob(&doc), "chain", pem, sizeof pem);
    rc = rc != 0 ? rc : remote_believe(r, blob_str(pem), em);
    buf_fini(&doc);
    return rc;
}

static int put_detail(struct buf *doc, int rc, const struct errmsg *em)
{
    struct mp_writer w;
    struct mp_doc d;
    buf_clear(doc);
    if (em->text[0] != '\0') {
        mp_writer_init(&w, doc);
        mp_doc_begin(&w, &d);
        mp_doc_str(&w, &d, "code", err_slug(rc));
        mp_doc_str(&w, &d, "detail", em->text);
        mp_doc_end(&w, &d);
    }
    return rc;
}

/* Until an authority is met that was not known: behind one address several may take turns. */
static int meet(struct cli *c, uint32_t timeout_ms, int greetings, struct errmsg *em)
{
    struct remote *r = c->remote;
    for (int i = 0; i < greetings; i++) {
        r->learned = false;
        int rc = greet(c, timeout_ms, em);
        if (rc != 0 || r->learned) {
            return rc;
        }
    }
    r->detour.obstacle = OBSTACLE_FOREIGN_KEY;
    return errmsg_set(
        em, -ERR_WRONG_NODE,
        "the server at https://%s presented an authority's certificates but does not have its "
        "private key, so the connection may be intercepted. No usable credentials were sent",
        r->via);
}

static bool knows_somebody(const struct remote *r)
{
    for (size_t i = 0; i < ARRAY_SIZE(r->at.servers); i++) {
        if (r->at.servers[i].until_ms > clock_wall_ms()) {
            return true;
        }
    }
    return false;
}

static int exchange_request(struct cli *c, const struct api_request *rq, struct buf *doc)
{
    return exchange_once(c, rq->method, rq->path, rq->body, rq->key, rq->timeout_ms, doc);
}

static int ask_verified(struct cli *c, const struct api_request *rq, int greetings, struct buf *doc)
{
    struct errmsg em = ERRMSG_INIT;
    struct remote *r = c->remote;
    buf_clear(doc);
    r->delivery = DELIVERY_NOT_SENT;
    int rc = r->unknown || knows_somebody(r) ? exchange_request(c, rq, doc) : -ERR_WRONG_NODE;
    /* Another key than before: another authority has that address, perhaps. */
    for (int i = 0; i <= AUTHORITIES_MAX && rc == -ERR_WRONG_NODE && doc->len == 0; i++) {
        if (r->delivery == DELIVERY_UNKNOWN && rq->key == NULL && strcmp(rq->method, "GET") != 0) {
            return -ERR_CLOSED; /* the previous server may have executed the request */
        }
        rc = meet(c, rq->timeout_ms, greetings, &em);
        if (rc != 0) {
            r->delivery = r->delivery == DELIVERY_ANSWERED ? DELIVERY_UNVERIFIED
                                                           : DELIVERY_NOT_SENT;
            return put_detail(doc, rc, &em);
        }
        rc = exchange_request(c, rq, doc);
    }
    return rc;
}

static int ask_there(struct cli *c, const struct api_request *rq, struct buf *doc)
{
    return detour_request(c, rq, ask_verified, doc);
}

/* -ERR_UNSUPPORTED without a document: the node has an unsupported version. */
static int call_background_node(struct cli *c, const struct api_request *rq, struct buf *doc)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf target, json, response;
    buf_init(&target, 16384);
    buf_init(&json, CLIENT_DOC_MAX);
    buf_init(&response, CLIENT_DOC_MAX);
    buf_add_str(&target, rq->path);
    const uint32_t timeout_ms = add_timeout(&target, rq->timeout_ms);
    CHECK(rq->body.len == 0 || json_from_doc(rq->body, 0, &json) == 0);
    const struct local_request request = {
        .method = rq->method, .target = buf_cstr(&target), .body = buf_cstr(&json), .key = rq->key};
    int rc = local_api_call(c->data_dir, &request, timeout_ms + (c->hurry ? 0 : GRACE_MS),
                            &response);
    if (response.len > 0) {
        const int parsed = json_to_doc(buf_blob(&response), doc, &em);
        rc = rc != 0 ? rc : parsed;
    }
    buf_fini(&response);
    buf_wipe(&json);
    buf_fini(&target);
    return rc;
}

/* No node on Windows has rap.sock, and another user could create that path there. */
static bool can_use_api_socket(const struct cli *c)
{
    return !OS_IS_WINDOWS && !cli_lacks_node(c) &&
           (curl_version_info(CURLVERSION_NOW)->features & CURL_VERSION_UNIX_SOCKETS) != 0;
}

static int call_local_node(struct cli *c, const struct api_request *rq, struct buf *doc)
{
    buf_clear(doc);
    if (computer_is(c->data_dir)) {
        return call_background_node(c, rq, doc);
    }
    return can_use_api_socket(c) ? exchange_request(c, rq, doc) : -ERR_UNREACHABLE;
}

int client_once(struct cli *c, const char *method, const char *path, struct blob body,
                const char *key, uint32_t timeout_ms, struct buf *doc)
{
    const struct api_request rq = {
        .method = method, .path = path, .body = body, .key = key, .timeout_ms = timeout_ms};
    c->retry_after_ms = 0;
    if (c->remote == NULL) {
        return call_local_node(c, &rq, doc);
    }
    if (c->remote->relayed) {
        return relay_request(c, &rq, doc);
    }
    int rc = failover_request(c, &rq, ask_there, doc);
    /* A code or a device of this very moment: an authority that follows hears of it a little later. */
    const int tries = c->remote->is_established ? 0 : NEWS_TRIES;
    for (int i = 0; i < tries && (rc == -ERR_CODE_UNKNOWN || rc == -ERR_NOT_LOGGED_IN); i++) {
        clock_pause_ms(NEWS_PAUSE_MS);
        rc = ask_there(c, &rq, doc);
    }
    return rc;
}

bool client_again(int rc, struct blob problem, bool contacted, int64_t since_ms, int64_t timeout_ms)
{
    char outcome[16];
    if (rc == 0 || !err_retryable(rc) || since_ms >= timeout_ms) {
        return false;
    }
    if (rc == -ERR_UNREACHABLE && problem.len == 0) {
        return contacted; /* a daemon that was never there will not come by waiting */
    }
    if (rc == -ERR_NO_QUORUM) {
        mp_find_str(problem, "outcome", outcome, sizeof outcome);
        return strcmp(outcome, "unknown") == 0 || since_ms < CLIENT_NO_QUORUM_MS;
    }
    return true;
}

uint32_t client_attempt_ms(uint64_t spent_ms, uint32_t timeout_ms)
{
    const uint32_t least_ms = timeout_ms < ATTEMPT_MIN_MS ? timeout_ms : ATTEMPT_MIN_MS;
    return spent_ms + least_ms < timeout_ms ? timeout_ms - (uint32_t)spent_ms : least_ms;
}

/* Refusals that say nothing was begun: these may be repeated even without an Idempotency-Key. */
static bool nothing_begun(int rc, struct blob problem)
{
    return problem.len > 0 && (rc == -ERR_NOT_LEADER || rc == -ERR_NO_QUORUM || rc == -ERR_BUSY);
}

static int64_t now_ms(void)
{
    return (int64_t)clock_mono_ms();
}

static int exchange_until(struct cli *c, const char *method, struct buf *path, struct blob body,
                          const char *key, bool repeatable, struct buf *doc)
{
    int64_t start = now_ms();
    bool contacted = false;
    unsigned wait_ms = 50;
    char fresh[UUID_TEXT_MAX];
    for (;;) {
        const uint32_t attempt_ms = client_attempt_ms((uint64_t)(now_ms() - start), c->timeout_ms);
        int rc = client_once(c, method, buf_cstr(path), body, key, attempt_ms, doc);
        if (rc == 0) {
            touch_done(c);
            return CLI_OK;
        }
        if (touch_may_help(c, rc)) {
            int asked = touch_for(c, rc, buf_blob(doc));
            if (asked != CLI_OK) {
                return asked;
            }
            /* The first one was refused under its id; and typing takes its time. */
            struct uuid id = uuid_new();
            uuid_format(&id, fresh);
            key = key == NULL ? NULL : fresh;
            start = now_ms();
            continue;
        }
        const int64_t since = now_ms() - start;
        bool may = repeatable || nothing_begun(rc, buf_blob(doc));
        const uint32_t delay_ms = c->retry_after_ms;
        if (delay_ms > 0) {
            contacted = true;
            cli_note(c, "the server or a proxy asks to wait %us before the next request",
                     delay_ms / 1000);
        }
        if (!may || !client_again(rc, buf_blob(doc), contacted, since + delay_ms, c->timeout_ms)) {
            return cli_problem(c, rc, buf_blob(doc));
        }
        if (wait_ms == 50) {
            char why[384] = "";
            if (rc == -ERR_BUSY) { /* with what, only the other end knows */
                mp_find_str(buf_blob(doc), "detail", why, sizeof why);
            }
            unsigned most = rc == -ERR_NO_QUORUM && c->timeout_ms > CLIENT_NO_QUORUM_MS
                                ? CLIENT_NO_QUORUM_MS
                                : c->timeout_ms;
            cli_note(c, "waiting: %s; retrying for up to %us", why[0] == '\0' ? err_text(rc) : why,
                     (most + 999) / 1000);
        }
        contacted = contacted || rc != -ERR_UNREACHABLE || doc->len > 0;
        clock_pause_ms(delay_ms > wait_ms ? delay_ms : wait_ms);
        wait_ms = wait_ms < 400 ? wait_ms * 2 : 400;
    }
}

int client_get(struct cli *c, struct buf *path, struct buf *doc)
{
    client_query(path, "stale", c->stale ? "true" : NULL);
    return exchange_until(c, "GET", path, blob_of(NULL, 0), NULL, true, doc);
}

int client_send(struct cli *c, const char *method, struct buf *path, struct blob body,
                struct buf *doc)
{
    struct uuid id = uuid_new();
    char key[UUID_TEXT_MAX];
    uuid_format(&id, key);
    client_query(path, "dry_run", c->dry_run ? "true" : NULL);
    return exchange_until(c, method, path, body, key, true, doc);
}

int client_act(struct cli *c, const char *method, struct buf *path, struct blob body,
               struct buf *doc)
{
    return exchange_until(c, method, path, body, NULL, false, doc);
}
