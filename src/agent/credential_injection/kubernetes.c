/* Kubernetes: one request per connection, which gets the node's token and impersonates the user.
 *
 *   TLS ──> await_request ──> rights ──> forward_request ──> await_response ──> over
 *                                              └──────────────────┴──> refused, with a Status object
 *
 * A request without Impersonate-User would act as the node's own account. The server therefore gets nothing after the first request,
 * unless it has answered with 101. */
#include "agent/credential_injection/sign_in.h"

#include "agent/observer/kubernetes.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#define NAME_PREFIX "rap:" /* so that no name of RAP is system:masters or an existing account */
#define BAD_GATEWAY "502 Bad Gateway"
#define STATUS_BODY_MAX 4096
#define TLS_HANDSHAKE 0x16 /* the first byte of a client that uses https:// */

struct exchange {
    const char *status; /* of the node's own response */
    bool websocket, spdy;
    /* The request is refused, and is sent only to learn whether the server refuses it too. */
    bool probes;
};

static struct kubernetes_observer *observer_of(const struct sign_in *s)
{
    return s->observer == NULL ? NULL : container_of(s->observer, struct kubernetes_observer, base);
}

/* --- refusals --- */

static void put_message(struct buf *out, const char *why)
{
    buf_add_str(out, "\"rap: ");
    for (; *why != '\0'; why++) {
        buf_add(out, *why >= ' ' && *why < 0x7f && *why != '"' && *why != '\\' ? why : "?", 1);
    }
    buf_add_str(out, "\"");
}

static void put_refusal(struct sign_in *s, const char *why)
{
    const char *status = ((struct exchange *)s->own)->status;
    const struct http1_head head = {.status = (unsigned)strtoul(status, NULL, 10)};
    struct kubernetes_observer *k = observer_of(s);
    buf_clear(&s->to_service);
    AUTO_BUF(body, STATUS_BODY_MAX);
    buf_addf(&body,
             "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"metadata\":{},\"status\":\"Failure\","
             "\"code\":%u,\"reason\":\"",
             head.status);
    for (const char *c = strchr(status, ' '); *c != '\0'; c++) {
        buf_add(&body, c, *c != ' ');
    }
    buf_add_str(&body, "\",\"message\":");
    put_message(&body, why);
    buf_add_str(&body, "}\n");
    buf_addf(&s->to_client,
             "HTTP/1.1 %s\r\nContent-Type: application/json\r\nCache-Control: no-store\r\n"
             "Content-Length: %zu\r\nConnection: close\r\n",
             status, body.len);
    /* During discovery, client-go ignores the body of an error, but prints warnings. */
    if (k == NULL || !k->request.has_resource) {
        buf_add_str(&s->to_client, "Warning: 299 - ");
        put_message(&s->to_client, why);
        buf_add_str(&s->to_client, "\r\n");
    }
    buf_add_str(&s->to_client, "\r\n");
    buf_add(&s->to_client, body.data, body.len);
    if (k != NULL) {
        kubernetes_observer_respond(k, &head);
    }
}

static int refuse(struct sign_in *s, const char *status, const char *why)
{
    ((struct exchange *)s->own)->status = status;
    return sign_in_refuse(s, why);
}

/* `cause` is for the node's log. */
static int fail(struct sign_in *s, enum sign_in_fault fault, const char *cause)
{
    s->fault = fault;
    s->refusal = cause;
    return refuse(s, BAD_GATEWAY, sign_in_fault_text(fault));
}

static int refuse_unrecordable(struct sign_in *s)
{
    char *text = xasprintf("Session recording is required, and %s.",
                           observer_of(s)->request.unrecordable);
    const int rc = refuse(s, "403 Forbidden", text);
    free(text);
    return rc;
}

/* --- the response --- */

/* The server names the user in a denial by RBAC, and the node's account if that may not impersonate. */
static bool denies_impersonation(struct blob body)
{
    return text_contains(body, "cannot impersonate resource") &&
           !text_contains(body, "User \\\"" NAME_PREFIX) &&
           !text_contains(body, "User \"" NAME_PREFIX);
}

static int forward_response(struct sign_in *s, const struct http1_head *h)
{
    const struct exchange *x = s->own;
    struct kubernetes_observer *k = observer_of(s);
    if (h->status == 401 && !k->request.proxied) {
        return fail(s, SIGN_IN_FAULT_CREDENTIAL,
                    "the API server rejected the token, which has expired or is invalid: "
                    "replace the secret with a new token of the service account");
    }
    if (h->status == 101 && !(x->websocket && h->websocket) && !(x->spdy && h->spdy)) {
        return fail(s, SIGN_IN_FAULT_SERVICE,
                    "the API server switched to a protocol that the client did not request");
    }
    const struct blob body = blob_of(s->from_service.data + h->len, s->from_service.len - h->len);
    const bool denied = h->status == 403 && !k->request.proxied;
    if ((denied || x->probes) && body.len < h->length && h->length <= STATUS_BODY_MAX &&
        h->framing == HTTP1_LENGTH) {
        return 0;
    }
    if (x->probes && (h->status < 400 || text_contains(body, "Upgrade request required"))) {
        return refuse_unrecordable(s);
    }
    if (denied) {
        if (denies_impersonation(body)) {
            s->fault = SIGN_IN_FAULT_CREDENTIAL;
            s->refusal =
                "the token's account may not impersonate this user or these groups: bind it "
                "to a ClusterRole with the verb impersonate on users and groups";
        }
        if (s->refusal != NULL && !k->request.has_resource) { /* kubectl would print "unknown" */
            return refuse(s, "403 Forbidden",
                          "the serving node cannot impersonate you: ask an administrator to check "
                          "that node's log");
        }
    }
    kubernetes_observer_respond(k, h);
    http1_put_answer(h, false, false, &s->to_client);
    s->switched = h->status == 101;
    sign_in_drop(&s->from_service, h->len);
    if (!s->switched) {
        buf_clear(&s->from_client);
    }
    if (k->terminal == NULL) {
        s->observer->free(s->observer);
        s->observer = NULL;
    }
    s->state = SIGN_IN_OVER;
    return sign_in_next(s, NULL);
}

static int await_response(struct sign_in *s, struct errmsg *em)
{
    struct http1_head h;
    int rc;
    if (s->failure != NULL) {
        return refuse(s, BAD_GATEWAY, s->failure);
    }
    if (http_forward_body(s, em) != 0) {
        return refuse(s, "400 Bad Request", "The request body is malformed, or has trailers.");
    }
    while ((rc = http1_read_answer(buf_blob(&s->from_service), blob_str(s->method), &h)) == 1 &&
           h.status < 200 && h.status != 101) {
        http1_put_answer(&h, false, true, &s->to_client);
        sign_in_drop(&s->from_service, h.len);
    }
    if (rc < 0) {
        return fail(s, SIGN_IN_FAULT_SERVICE,
                    "the target did not answer in HTTP/1.1: check the resource's --target");
    }
    return rc == 0 ? 0 : forward_response(s, &h);
}

/* --- the request --- */

/* These fields would authenticate the client in another way, falsify the server's own audit log, or compress a terminal. */
static bool is_dropped(struct blob name)
{
    static const char *const prefixes[] = {"Authorization",   "X-Remote-",
                                           "X-Forwarded-For", "X-Real-IP",
                                           "Audit-ID",        "Sec-WebSocket-Extensions"};
    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (http1_name_starts_with(name, prefixes[i])) {
            return true;
        }
    }
    return false;
}

static int put_impersonation(struct sign_in *s, struct buf *out)
{
    if (s->user[0] == '\0' || !text_is_clean(s->user, strlen(s->user)) ||
        !text_is_clean(s->groups, strlen(s->groups))) {
        return -ERR_MALFORMED;
    }
    buf_addf(out, "Impersonate-User: " NAME_PREFIX "%s\r\n", s->user);
    for (struct blob rest = blob_str(s->groups), group; account_list_next(&rest, &group);) {
        buf_addf(out, "Impersonate-Group: " NAME_PREFIX "%.*s\r\n", (int)group.len,
                 (const char *)group.data);
    }
    buf_add_str(out, "Authorization: Bearer ");
    buf_add(out, s->secret.data, s->secret.len);
    buf_add_str(out, "\r\n");
    return 0;
}

/* Such a request is refused, because without the field `kubectl --as viewer delete` would run with the user's full rights. */
static const char *identity_refusal(const struct http1_head *h)
{
    struct blob rest = h->fields;
    for (struct http1_field f; http1_next_field(&rest, &f);) {
        if (http1_name_starts_with(f.name, "Impersonate-")) {
            return "Impersonation (--as, --as-group, --as-uid) is not allowed. Your grants "
                   "determine your Kubernetes user and groups.";
        }
        /* A browser marks no cross-site GET to a plain-HTTP name, and such a request can reach a pod through the server's proxy. */
        if (http1_is(f.name, "User-Agent") && text_contains(f.value, "Mozilla/")) {
            return "Requests from browsers are not allowed, because a web page could act as you. "
                   "Use kubectl, or another User-Agent.";
        }
        if (http1_is(f.name, "Sec-WebSocket-Protocol") &&
            text_contains(f.value, "bearer.authorization.k8s.io")) {
            return "Remove the token from the WebSocket subprotocols. The serving node logs in for "
                   "you.";
        }
    }
    return NULL;
}

bool kubernetes_secret_is_valid(struct blob secret)
{
    return secret.len > 0 && text_is_clean((const char *)secret.data, secret.len);
}

static int forward_request(struct sign_in *s, struct errmsg *em)
{
    struct exchange *x = s->own;
    struct http1_head h;
    const char *status;
    (void)em;
    const bool valid = http1_read_request(buf_blob(&s->from_client), &h) == 1;
    struct kubernetes_observer *k = kubernetes_observer_new(s->transcript, s->groups,
                                                            valid ? &h : NULL);
    s->observer = &k->base;
    if (!valid) {
        return refuse(s, "400 Bad Request",
                      "The request is not valid HTTP/1.1, or its URL and headers exceed the limit "
                      "of 64 KiB or 256 lines. The server's URL must begin with http://.");
    }
    const char *why = http_request_refusal(s, &h, &status);
    if (why != NULL) {
        return refuse(s, status, why);
    }
    why = identity_refusal(&h);
    if (why != NULL) {
        return refuse(s, "403 Forbidden", why);
    }
    if (!k->valid_path) {
        return refuse(s, "400 Bad Request",
                      "The path has an invalid escape, or a segment that is empty, '.' or '..'.");
    }
    if (s->transcript->record == RECORD_MUST && k->request.unrecordable != NULL) {
        if (!k->request.spdy_exec) {
            return refuse_unrecordable(s);
        }
        /* kubectl tries SPDY after any refusal of its WebSocket, and prints only the second error. Without an upgrade, the server
         * starts no command, but repeats its first refusal. */
        x->probes = true;
        h.method = blob_str("GET");
        h.spdy = false;
    }
    if (s->failure != NULL) {
        return refuse(s, BAD_GATEWAY, s->failure);
    }
    CHECK(s->by_tls);
    if (!kubernetes_secret_is_valid(s->secret)) {
        return fail(s, SIGN_IN_FAULT_SECRET, KUBERNETES_SECRET_INVALID);
    }
    x->websocket = h.websocket;
    x->spdy = h.spdy;
    if (http_forward_head(s, &h, is_dropped) != 0) {
        return fail(s, SIGN_IN_FAULT_SERVICE, "the lease has an invalid user or group name");
    }
    k->forwarded = !x->probes;
    return sign_in_next(s, await_response);
}

static int await_request(struct sign_in *s, struct errmsg *em)
{
    struct http1_head h;
    (void)em;
    const bool speaks_tls = s->from_client.len > 0 && s->from_client.data[0] == TLS_HANDSHAKE;
    if (!speaks_tls && http1_read_request(buf_blob(&s->from_client), &h) == 0) {
        return 0;
    }
    return sign_in_await(s, SIGN_IN_NEEDS_RIGHTS, forward_request);
}

/* The handshake runs while the client's request is on its way. */
int kubernetes_begin(struct sign_in *s, struct errmsg *em)
{
    struct exchange *x = xcalloc(1, sizeof *x);
    (void)em;
    x->status = "403 Forbidden";
    s->own = x;
    s->own_size = sizeof *x;
    s->put_refusal = put_refusal;
    s->put_identity = put_impersonation;
    s->without_secret = true; /* put_impersonation adds it */
    s->state = SIGN_IN_CLIENT;
    return sign_in_await(s, s->failure != NULL ? SIGN_IN_NEEDS_NOTHING : SIGN_IN_NEEDS_TLS,
                         await_request);
}
