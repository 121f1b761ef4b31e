/* One SCIM request:
 *
 *   headers -> CHECK the token in this authority's state -> BODY -> CALL [-> MEMBERS] -> DONE
 *                 `-> CONFIRM a refusal with the quorum -´
 *
 * The token is checked before the body is read, so a caller without it gets no memory and none of the provider's
 * allowance. The first check is local and has no rate limit, so such a caller cannot lock the provider out either, even
 * from the same address. The call itself checks the token again.
 *
 * libmicrohttpd repeats the call in which a connection was suspended, so scim_exchange_go_on starts each stage. */
#include "admin/server/scim/exchange.h"

#include "admin/server/http_guard.h"
#include "admin/server/http_reply.h"
#include "admin/server/scim/attribute.h"
#include "base/budget.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/http/http1.h"

#define SCIM_TIMEOUT_MS 15000u
/* An early response closes the connection, and the client may miss it. A short body is therefore read first. */
#define SCIM_DISCARDED_MAX (64u << 10)
#define SCIM_HOST_MAX 260
/* Wrong tokens wait for the quorum, so they must leave room for the local check of a correct one. */
#define SCIM_CONFIRMS_MAX (SCIM_CHECKS_MAX / 2)

static const struct budget_rate wrong_token_rate = {.burst = 30, .per_minute = 60};

struct scim_server {
    struct scim_allowance *allowances;
    struct budget wrong_tokens; /* by address */
    unsigned checks;
};

enum exchange_stage {
    EXCHANGE_CHECK,
    EXCHANGE_CONFIRM,
    EXCHANGE_CHECKED,
    EXCHANGE_BODY,
    EXCHANGE_CALL,
    EXCHANGE_MEMBERS,
    EXCHANGE_DONE
};

struct scim_exchange {
    struct request *request;
    struct scim_server *server;
    enum exchange_stage stage;
    struct scim_route route;
    uint8_t token_hash[PKI_HASH_BYTES];
    bool is_checking;                 /* it counts in server->checks */
    struct scim_allowance *allowance; /* NULL: not admitted */
    struct scim_request parsed;
    struct scim_fault fault; /* status 0: none */
    char *base, *location;
};

static const char *exchange_header(const struct scim_exchange *x, const char *name)
{
    const char *value = MHD_lookup_connection_value(x->request->mhd, MHD_HEADER_KIND, name);
    return value == NULL ? "" : value;
}

static uint64_t exchange_now_ms(const struct scim_exchange *x)
{
    return uv_now(&x->request->http->loop);
}

static void throttle(struct scim_exchange *x, const char *detail)
{
    (void)scim_fail(&x->fault, 429, NULL, detail);
    x->fault.retry_after_s = 1;
}

/* --- calls --- */

static struct call *scim_call_new(const struct scim_exchange *x, const char *method,
                                  struct blob body, const char *cause)
{
    struct call *c = xcalloc(1, sizeof *c);
    struct scim_call call = {.provider = blob_str(x->route.provider),
                             .token_hash = blob_of(x->token_hash, sizeof x->token_hash),
                             .body = body,
                             .cause = blob_of(cause, strnlen(cause, REASON_MAX_BYTES))};
    buf_init(&c->args, SCIM_CALL_MAX);
    msg_encode(&scim_call_desc, &call, &c->args);
    CHECK(c->args.err == 0);
    text_copy(c->pub.method, sizeof c->pub.method, blob_str(method));
    c->pub.args = buf_blob(&c->args);
    c->pub.request_id = strcmp(method, SCIM_METHOD_READ) == 0 ? UUID_NIL : uuid_new();
    c->pub.timeout_ms = SCIM_TIMEOUT_MS;
    return c;
}

static void start_scim_call(struct scim_exchange *x, const struct scim_request *parsed)
{
    if (x->request->http->stopping) {
        scim_exchange_answer(x, -ERR_CANCELED, blob_of(NULL, 0));
        return;
    }
    AUTO_BUF(body, SCIM_CHANGE_MAX);
    const char *method = scim_encode(parsed, &body);
    if (body.err != 0) {
        scim_exchange_answer(x, body.err, blob_of(NULL, 0));
        return;
    }
    struct call *c = scim_call_new(x, method, buf_blob(&body), "");
    c->pub.stale = x->stage == EXCHANGE_CHECK;
    if (parsed->change.action != 0 && x->request->conn->door->ingress) {
        struct blob id = blob_str(exchange_header(x, SCIM_REQUEST_ID_HEADER));
        (void)scim_id_parse(id, &c->pub.request_id);
    }
    request_wait_for(x->request, c);
}

/* Records why this server refused a provider's request, without waiting for the result. */
static void report_fault(struct scim_exchange *x, bool is_change)
{
    struct http *h = x->request->http;
    struct scim_query target = {.type = SCIM_NOTHING};
    if (h->stopping || x->fault.status == 404) {
        return;
    }
    AUTO_BUF(body, SCIM_CHANGE_MAX);
    if (is_change && scim_id_parse(blob_str(x->route.id), &target.id)) {
        msg_encode(&scim_query_desc, &target, &body);
    }
    h->config.dispatch(h->config.data,
                       scim_call_new(x, SCIM_METHOD_REJECT, buf_blob(&body), x->fault.detail));
}

/* --- authentication --- */

static void hash_bearer_token(struct scim_exchange *x)
{
    const char *value = exchange_header(x, "Authorization");
    const size_t scheme_len = strcspn(value, " ");
    /* Okta's header authentication sends no scheme unless the administrator types one. */
    const char *token = http1_is(blob_of(value, scheme_len), "Bearer") ? value + scheme_len : value;
    token += strspn(token, " ");
    pki_sha256(blob_of(token, strcspn(token, " \t")), x->token_hash);
}

static bool may_confirm_refusal(struct scim_exchange *x)
{
    struct addr from = x->request->conn->from;
    http_asker(x->request->mhd, ingress_or_proxies(x->request), &from);
    const int source = addr_crowd(&from);
    return budget_take(&x->server->wrong_tokens, blob_of(&source, sizeof source), &wrong_token_rate,
                       exchange_now_ms(x));
}

static void check_token(struct scim_exchange *x)
{
    const char *ambiguity = http_ambiguity(x->request->mhd);
    if (ambiguity != NULL) {
        (void)scim_fail(&x->fault, 400, "invalidSyntax", ambiguity);
    } else if (x->request->target == NULL) {
        (void)scim_fail(&x->fault, 414, NULL, "The URL exceeds 4096 bytes.");
    } else if (x->route.provider[0] == '\0') {
        (void)scim_fail(&x->fault, 404, NULL, "The base URL is " SCIM_PATH "PROVIDER.");
    } else if (x->server->checks >=
               (x->stage == EXCHANGE_CONFIRM ? SCIM_CONFIRMS_MAX : SCIM_CHECKS_MAX)) {
        throttle(x, "Too many requests wait for the check of their token.");
    } else if (x->stage == EXCHANGE_CONFIRM && !may_confirm_refusal(x)) {
        throttle(x, "Too many requests from this address had a wrong token.");
    } else {
        x->is_checking = true;
        x->server->checks++;
        hash_bearer_token(x);
        start_scim_call(x, &(struct scim_request){.change.type = SCIM_NOTHING});
        return;
    }
    x->stage = EXCHANGE_CHECKED;
}

static void end_check(struct scim_exchange *x)
{
    x->server->checks -= x->is_checking;
    x->is_checking = false;
}

static void on_token_checked(struct scim_exchange *x, int rc, struct blob doc)
{
    end_check(x);
    /* This authority may not have applied a new token yet, and Entra ID suspends a job after a 401. */
    if (rc == -ERR_DENIED && x->stage == EXCHANGE_CHECK) {
        x->stage = EXCHANGE_CONFIRM;
        return;
    }
    x->stage = EXCHANGE_CHECKED;
    if (rc != 0) {
        scim_refusal(rc, doc, &x->fault);
        return;
    }
    x->allowance = scim_allowance_enter(&x->server->allowances, &x->route, exchange_now_ms(x));
    if (x->allowance == NULL) {
        throttle(x, "The provider has too many requests in progress.");
    }
}

/* --- the request --- */

static bool pay(struct scim_exchange *x, size_t size_bytes)
{
    if (!scim_allowance_spend(x->allowance, size_bytes, exchange_now_ms(x))) {
        throttle(x, "The provider has exceeded its request rate.");
        return false;
    }
    return true;
}

static void refuse_large_body(struct scim_exchange *x)
{
    const bool is_within_rate = pay(x, 0);
    (void)scim_fail(&x->fault, 413, NULL, "The request body exceeds 4 MiB.");
    if (is_within_rate) {
        report_fault(x, true);
    }
}

static void begin_body(struct scim_exchange *x)
{
    struct request *r = x->request;
    const unsigned long long length = strtoull(exchange_header(x, "Content-Length"), NULL, 10);
    if (x->fault.status == 0 && length > SCIM_BODY_MAX) {
        refuse_large_body(x);
    }
    if (x->fault.status == 0) {
        buf_init(&r->body, SCIM_BODY_MAX);
        crowd_set(&r->conn->door->crowd, &r->conn->guest, GUEST_HAS_CALL);
    }
    const bool answers_early = x->fault.status != 0 &&
                               (length > SCIM_DISCARDED_MAX || http_ambiguity(r->mhd) != NULL);
    x->stage = answers_early ? EXCHANGE_DONE : EXCHANGE_BODY;
}

static void finish_body(struct scim_exchange *x, const char *method)
{
    struct request *r = x->request;
    x->stage = EXCHANGE_DONE;
    if (r->body.err != 0) {
        refuse_large_body(x);
    }
    if (x->fault.status != 0 || !pay(x, r->body.len)) {
        return;
    }
    const char *host = exchange_header(x, "Host");
    const bool has_host = strlen(host) <= SCIM_HOST_MAX && text_is_clean(host, strlen(host));
    x->base = xasprintf("https://%s" SCIM_PATH "%s", has_host ? host : "", x->route.provider);
    if (scim_parse(method, &x->route, buf_blob(&r->body), &x->parsed, &x->fault) != 0) {
        report_fault(x, strcmp(method, "GET") != 0);
    } else {
        x->stage = EXCHANGE_CALL;
    }
    buf_wipe(&r->body);
}

static void on_result(struct scim_exchange *x, int rc, struct blob doc)
{
    struct scim_request *parsed = &x->parsed;
    x->stage = EXCHANGE_DONE;
    scim_allowance_charge(x->allowance, doc.len);
    if (scim_respond(parsed, rc, doc, x->base, &x->request->out, &x->fault) != 0 ||
        parsed->change.action == 0 || parsed->status == 204) {
        return;
    }
    mp_find_str(doc, "id", parsed->route.id, sizeof parsed->route.id);
    x->location = scim_location(parsed, x->base, parsed->route.id);
    /* The result of a write has no members, so the request becomes a read of the group. */
    if (parsed->change.type == SCIM_GROUP && (parsed->returned & SCIM_MEMBERS) != 0 &&
        uuid_parse(parsed->route.id, &parsed->change.id) == 0) {
        parsed->change.action = 0;
        x->stage = EXCHANGE_MEMBERS;
    }
}

void scim_exchange_answer(struct scim_exchange *x, int rc, struct blob doc)
{
    x->request->state = REQUEST_BODY;
    if (x->stage == EXCHANGE_CHECK || x->stage == EXCHANGE_CONFIRM) {
        on_token_checked(x, rc, doc);
    } else if (x->stage == EXCHANGE_MEMBERS && rc != 0) {
        x->stage = EXCHANGE_DONE; /* The write has succeeded, and its response is ready. */
    } else {
        buf_clear(&x->request->out);
        on_result(x, rc, doc);
    }
}

static bool send_scim_response(struct scim_exchange *x)
{
    struct request *r = x->request;
    struct scim_fault *fault = &x->fault;
    if (fault->status == 503) {
        fault->status = scim_outage_status(blob_str(exchange_header(x, "User-Agent")));
    }
    if (fault->status != 0) {
        buf_clear(&r->out);
        scim_error_json(fault, &r->out);
    }
    const struct http_reply reply = {
        .status = (unsigned)(fault->status != 0 ? fault->status : x->parsed.status),
        .type = SCIM_MEDIA_TYPE,
        .allow = fault->allow == NULL ? "" : fault->allow,
        .retry_after_s = fault->retry_after_s,
        .location = x->location,
        .challenge = fault->status == 401 ? "Bearer" : NULL,
        .index = -1,
        .last_contact_ms = -1,
        .body = buf_blob(&r->out)};
    r->state = REQUEST_ANSWERED;
    return http_send(r->mhd, &reply);
}

enum MHD_Result scim_exchange_go_on(struct scim_exchange *x, const char *method, const char *upload,
                                    size_t *upload_len)
{
    struct request *r = x->request;
    while (r->state != REQUEST_WAITING) {
        switch (x->stage) {
            case EXCHANGE_CHECK:
            case EXCHANGE_CONFIRM:
                check_token(x);
                break;
            case EXCHANGE_CHECKED:
                begin_body(x);
                if (x->stage == EXCHANGE_BODY) {
                    return MHD_YES;
                }
                break;
            case EXCHANGE_BODY:
                if (*upload_len > 0) {
                    buf_add(&r->body, upload, x->fault.status == 0 ? *upload_len : 0);
                    *upload_len = 0;
                    return MHD_YES;
                }
                finish_body(x, method);
                break;
            case EXCHANGE_CALL:
            case EXCHANGE_MEMBERS:
                start_scim_call(x, &x->parsed);
                break;
            case EXCHANGE_DONE:
                return send_scim_response(x) ? MHD_YES : MHD_NO;
        }
    }
    return MHD_YES;
}

struct scim_exchange *scim_exchange_new(struct request *r, const char *target)
{
    struct http *h = r->http;
    struct scim_route route;
    /* The route keeps a view into the target, which is never read if the target was too long to copy. */
    if (!scim_route(r->target != NULL ? r->target : target, &route)) {
        return NULL;
    }
    if (h->scim == NULL) {
        h->scim = xcalloc(1, sizeof *h->scim);
        budget_init(&h->scim->wrong_tokens);
    }
    struct scim_exchange *x = xcalloc(1, sizeof *x);
    *x = (struct scim_exchange){.request = r, .server = h->scim, .route = route};
    return x;
}

void scim_exchange_free(struct scim_exchange *x)
{
    if (x == NULL) {
        return;
    }
    end_check(x);
    if (x->allowance != NULL) {
        scim_allowance_leave(x->allowance);
    }
    scim_request_fini(&x->parsed);
    free(x->base);
    free(x->location);
    free(x);
}

void scim_server_free(struct scim_server *s)
{
    if (s != NULL) {
        scim_allowances_free(&s->allowances);
        free(s);
    }
}
