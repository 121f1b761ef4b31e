/* Requests by HTTP: libmicrohttpd calls, http_loop.c drives it.
 *
 * A request:  request_new -> request_go_on: guard -> body [-> authenticate, suspended]
 *             -> api_parse -> dispatch, suspended
 *             -> http_answer, resumed -> request_go_on: response -> request_over (freed)
 * Ends early: guard or api_parse refuse it; the body is over the limit; the connection's deadline
 *             passes (shutdown); the answer does not come in time (504, and the call is forgotten);
 *             http_stop (503).
 *
 * libmicrohttpd 0.9.75 counts only idleness against its timeout: hence the deadline. */
#include "admin/server/http_guard.h"
#include "admin/server/http_impl.h"
#include "admin/server/http_reply.h"
#include "admin/server/pages.h"
#include "admin/server/person.h"
#include "admin/server/scim/exchange.h"
#include "admin/server/terminal/terminal.h"
#include "json/json.h"
#include "admin/listen.h"
#include "admin/ready.h"
#include "base/metrics/prom.h"
#include "wire/http/health_check.h"
#include "wire/mp.h"

#include <unistd.h>
#include <utlist.h>

#define ANSWER_GRACE_MS 2000u

static void set_state(struct request *r, enum request_state state)
{
    static const enum guest_state as[] = {[REQUEST_NEW] = GUEST_ASKS_NOTHING,
                                          [REQUEST_BODY] = GUEST_ASKS_NOTHING,
                                          [REQUEST_WAITING] = GUEST_HAS_CALL,
                                          [REQUEST_ANSWERED] = GUEST_TAKES_ANSWER};
    r->state = state;
    crowd_set(&r->conn->door->crowd, &r->conn->guest, as[state]);
}

/* --- answers --- */

static void set_problem(struct request *r, const struct api_problem *problem)
{
    struct api_problem p = *problem;
    char path[256];
    (void)snprintf(path, sizeof path, "%.*s", r->target == NULL ? 0 : (int)strcspn(r->target, "?"),
                   r->target == NULL ? "" : r->target);
    p.path = path;
    p.request_id = r->api.request_id;
    r->status = p.status;
    buf_clear(&r->out);
    api_problem(&p, &r->out);
    set_state(r, REQUEST_ANSWERED);
}

static void set_error(struct request *r, int rc, const char *detail)
{
    struct api_problem p = {.status = err_http(rc), .code = err_slug(rc), .detail = detail};
    set_problem(r, &p);
}

static int64_t header_value(struct blob doc, const char *key)
{
    return mp_find(doc, key).len > 0 ? mp_find_int(doc, key) : -1;
}

/* Readiness is public, so the answer carries nothing else of the node's status. */
static void set_readiness(struct request *r, bool ready)
{
    r->status = ready ? 200 : 503;
    buf_clear(&r->out);
    buf_add_str(&r->out, ready ? "{\"ready\":true}" : "{\"ready\":false}");
    set_state(r, REQUEST_ANSWERED);
}

static void set_refusal(struct request *r, int rc, struct blob doc)
{
    set_problem(r, &(struct api_problem){.status = err_http(rc), .code = err_slug(rc), .doc = doc});
}

/* libmicrohttpd repeats the call in which the connection was suspended, so finish_request runs again. */
static void set_authentication(struct request *r, int rc, struct blob doc)
{
    if (rc != 0) {
        set_refusal(r, rc, doc);
        return;
    }
    r->authenticated = true;
    set_state(r, REQUEST_BODY);
}

static void set_answer(struct request *r, int rc, struct blob doc)
{
    /* A signed request keeps the reason why it was refused. */
    if (r->api.method->kind == METHOD_READY && (rc == 0 || r->health_check)) {
        const char *role = r->checked_role;
        const struct blob checked = role == NULL ? doc : status_role_readiness(doc, role);
        set_readiness(r, rc == 0 && status_is_ready(checked));
        return;
    }
    if (rc != 0) {
        set_refusal(r, rc, doc);
        return;
    }
    if (r->api.method->kind == METHOD_SOCKET) {
        r->terminal = (uint64_t)mp_find_int(doc, ADMIN_TERMINAL_TICKET);
        set_state(r, REQUEST_ANSWERED);
        return;
    }
    r->index = header_value(doc, "_index");
    r->last_contact_ms = header_value(doc, "_last_contact_ms");
    r->status = r->api.method->status;
    buf_clear(&r->out);
    if (r->api.method->kind == METHOD_TEXT) {
        struct mp_reader text;
        mp_reader_init(&text, mp_find(doc, "text"));
        struct blob b = mp_get_bin(&text, SERVER_DOC_MAX);
        buf_add(&r->out, b.data, b.len);
    } else if (doc.len == 0) {
        buf_add_str(&r->out, "{}");
    } else if (json_from_doc(doc, JSON_HIDE, &r->out) != 0) {
        set_error(r, -ERR_CORRUPT, "cannot encode the response as JSON (this is a bug in rap)");
    }
    set_state(r, REQUEST_ANSWERED);
}

static enum MHD_Result send_response(struct request *r)
{
    if (r->carries) {
        return http_carry_send(r) ? MHD_YES : MHD_NO;
    }
    if (r->tunnels) {
        return http_tunnel_send(r) ? MHD_YES : MHD_NO;
    }
    if (r->download != NULL) {
        return download_send(r) ? MHD_YES : MHD_NO;
    }
    if (r->page) {
        return page_send(r->mhd, r->target) ? MHD_YES : MHD_NO;
    }
    if (r->terminal != 0) {
        return terminal_send(r) ? MHD_YES : MHD_NO;
    }
    bool problem = r->status >= 400 &&
                   (r->api.method == NULL || r->api.method->kind != METHOD_READY);
    bool plain = !problem && r->api.method != NULL && r->api.method->kind == METHOD_TEXT;
    bool file = r->api.method != NULL && r->api.method->kind == METHOD_FILE &&
                r->api.method->answer == NULL;
    const struct http_reply reply = {.status = (unsigned)r->status,
                                     .type = problem ? "application/problem+json"
                                             : file  ? "application/octet-stream"
                                             : plain ? PROM_CONTENT_TYPE
                                                     : "application/json",
                                     .allow = r->allow,
                                     .retry_after_s = api_retry_later(r->status) ? 1 : 0,
                                     .index = r->index,
                                     .last_contact_ms = r->last_contact_ms,
                                     .request_id = r->api.request_id,
                                     .body = buf_blob(&r->out)};
    return http_send(r->mhd, &reply) ? MHD_YES : MHD_NO;
}

static void on_deadline(uv_timer_t *t);

static void restart_deadline(struct conn *c, uint64_t ms)
{
    CHECK(uv_timer_start(&c->deadline, on_deadline, ms, 0) == 0);
}

/* The call, if any, goes on without us. */
static void forget_call(struct request *r)
{
    if (r->call != NULL) {
        r->call->request = NULL;
        r->call = NULL;
    }
}

void request_made_progress(struct request *r)
{
    restart_deadline(r->conn, r->http->config.deadline_ms);
}

static void resume(struct request *r)
{
    request_made_progress(r);
    MHD_resume_connection(r->mhd);
}

static void abandon_call(struct request *r, int rc, const char *detail)
{
    forget_call(r);
    if (r->scim != NULL) {
        scim_exchange_answer(r->scim, rc, blob_of(NULL, 0));
    } else {
        set_error(r, rc, detail);
    }
    resume(r);
}

void request_wait_for(struct request *r, struct call *c)
{
    c->request = r;
    r->call = c;
    r->state = REQUEST_WAITING;
    restart_deadline(r->conn, (uint64_t)c->pub.timeout_ms + ANSWER_GRACE_MS);
    MHD_suspend_connection(r->mhd);
    r->http->config.dispatch(r->http->config.data, c);
}

static void on_deadline(uv_timer_t *t)
{
    struct conn *c = container_of(t, struct conn, deadline);
    struct request *r = c->request;
    if (r != NULL && r->state == REQUEST_WAITING) {
        abandon_call(r, -ERR_TIMEOUT, "the request timed out, and its outcome is unknown");
    } else {
        crowd_cut_off(&c->door->crowd, &c->guest);
    }
    http_pump(c->door->http);
}

/* --- requests --- */

static bool is_peer_poll(const struct request *r)
{
    return r != NULL && r->api.method == METHOD(login, peer);
}

/* The polls of peers wait for changes most of the time, so they have a limit of their own. SCIM has its own, too. */
static bool has_room_for_call(const struct door *d, const struct request *r, size_t calls_max)
{
    size_t polls = 0, others = 0;
    struct guest *g = NULL;
    if (d->crowd.calls_count < calls_max) {
        return true;
    }
    DL_FOREACH(d->crowd.guests, g)
    {
        const struct request *caller = container_of(g, struct conn, guest)->request;
        if (g->group != NULL && g->state == GUEST_HAS_CALL && caller->scim == NULL) {
            polls += is_peer_poll(caller);
            others += !is_peer_poll(caller);
        }
    }
    return is_peer_poll(r) ? polls < PEER_POLLS_MAX : others < calls_max;
}

static void serve_file(struct request *r)
{
    const char *why;
    const int rc = download_begin(r, &why);
    if (rc != 0) {
        set_error(r, rc, why);
        return;
    }
    r->status = r->api.method->status;
    set_state(r, REQUEST_ANSWERED);
}

static void dispatch(struct request *r)
{
    struct http *h = r->http;
    const struct door *d = r->conn->door;
    const struct method *m = r->api.method;
    if (m->kind == METHOD_LIVE) {
        r->status = m->status;
        buf_add_str(&r->out, "{\"live\":true}");
        set_state(r, REQUEST_ANSWERED);
        return;
    }
    if (h->stopping) {
        set_error(r, -ERR_CANCELED, "the node is stopping");
        return;
    }
    if (m->kind == METHOD_FILE) {
        serve_file(r);
        return;
    }
    if (!r->conn->known && !d->metrics && !d->remote) {
        set_error(r, -ERR_DENIED, "cannot identify the connected Unix user");
        return;
    }
    const char *name = m->kind == METHOD_READY ? "status.show" : m->name;
    /* How this node is is answered at once, whatever the others wait for. */
    size_t calls_max = d->crowd.calls_max * (strcmp(name, "status.show") == 0 ? 2 : 1);
    if (!has_room_for_call(d, r, calls_max)) {
        set_error(r, -ERR_BUSY, "too many requests are in progress");
        return;
    }
    struct call *c = xcalloc(1, sizeof *c);
    *c = (struct call){.args = r->api.args, .pub.ready = m->kind == METHOD_READY};
    r->api.args = (struct buf){.max = 0};
    (void)snprintf(c->pub.method, sizeof c->pub.method, "%s", name);
    if (d->metrics) {
        (void)snprintf(c->pub.actor_kind, sizeof c->pub.actor_kind, "metrics");
    } else if (d->remote) {
        c->person = r->person;
        r->person = (struct buf){.max = 0};
        http_take_totp(r->mhd, c->pub.totp, sizeof c->pub.totp);
        (void)snprintf(c->pub.console_url, sizeof c->pub.console_url, "%s",
                       r->conn->console_url == NULL ? "" : r->conn->console_url);
        ingress_pages(r, c->pub.pages, sizeof c->pub.pages);
    } else {
        (void)snprintf(c->pub.actor_kind, sizeof c->pub.actor_kind, "admin");
        (void)snprintf(c->pub.actor_id, sizeof c->pub.actor_id, "uid:%u", r->conn->uid);
    }
    c->pub.args = buf_blob(&c->args);
    c->pub.person = buf_blob(&c->person);
    c->pub.request_id = r->api.request_id;
    /* Readiness is about this node, whether or not others can be reached. */
    c->pub.stale = r->api.stale || c->pub.ready;
    c->pub.dry_run = r->api.dry_run;
    c->pub.timeout_ms = r->api.timeout_ms;
    set_state(r, REQUEST_WAITING);
    request_wait_for(r, c);
}

static const char *header(struct request *r, const char *name)
{
    return MHD_lookup_connection_value(r->mhd, MHD_HEADER_KIND, name);
}

/* Headers are here, the body is not. */
static void begin_request(struct request *r, const char *method)
{
    const char *why;
    int rc = http_refuse(r->mhd, method, r->target, r->conn->door->metrics, &why);
    set_state(r, REQUEST_BODY);
    if (rc != 0) {
        set_error(r, rc, why);
    }
}

/* Web applications fetch their keys without a login. A request that names a device is checked as usual. */
static bool is_anonymous_jwks(struct request *r, const char *method)
{
    const char *path = METHOD(resource, jwks)->path;
    return (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0) &&
           strncmp(r->target, path, strcspn(path, "{")) == 0 && header(r, PERSON_DEVICE) == NULL;
}

/* Every remote request must be signed, except for health checks, downloads and a resource's public keys. */
static int take_person(struct request *r, const char *method)
{
    struct errmsg em = ERRMSG_INIT;
    struct person_headers h;
    http_person(r->mhd, &h);
    if (!r->conn->door->remote) {
        return 0;
    }
    struct addr from = r->conn->from;
    http_asker(r->mhd, ingress_or_proxies(r), &from);
    buf_init(&r->person, PERSON_CALL_MAX);
    int rc = person_read(&h, method, r->target, buf_blob(&r->body), &from, &r->person, &em);
    if (rc != 0) {
        set_error(r, rc, em.text);
    }
    return rc;
}

static void authenticate(struct request *r)
{
    const struct door *d = r->conn->door;
    const char *request_id = header(r, "Idempotency-Key");
    if (request_id != NULL) {
        (void)uuid_parse(request_id, &r->api.request_id); /* A refusal reports this id. */
    }
    if (r->http->stopping) {
        set_error(r, -ERR_CANCELED, "the node is stopping");
        return;
    }
    if (!has_room_for_call(d, r, d->crowd.calls_max)) {
        set_error(r, -ERR_BUSY, "too many requests are in progress");
        return;
    }
    struct call *c = xcalloc(1, sizeof *c);
    c->person = r->person;
    r->person = (struct buf){.max = 0};
    c->pub = (struct admin_call){.method = ADMIN_AUTHENTICATE,
                                 .person = buf_blob(&c->person),
                                 .timeout_ms = API_TIMEOUT_DEFAULT_MS};
    set_state(r, REQUEST_WAITING);
    request_wait_for(r, c);
}

static void serve_tunnel(struct request *r)
{
    struct errmsg em = ERRMSG_INIT;
    const int rc = http_tunnel_prepare(r, &em);
    if (rc != 0) {
        set_error(r, rc, em.text);
        return;
    }
    r->tunnels = true;
    set_state(r, REQUEST_ANSWERED);
}

static void finish_request(struct request *r, const char *method)
{
    struct api_fault fault;
    if (r->body.err != 0) {
        set_error(r, -ERR_TOO_LARGE, "the request body exceeds 1 MiB");
        return;
    }
    if (r->conn->door->remote && page_is_asked(method, r->target)) {
        r->page = true;
        set_state(r, REQUEST_ANSWERED);
        return;
    }
    if (http_carry_is_asked(r, method)) {
        const char *why;
        int rc = http_carry_refuse(r, &why);
        if (rc != 0) {
            set_error(r, rc, why);
            return;
        }
        r->carries = true;
        set_state(r, REQUEST_ANSWERED);
        return;
    }
    if (http_tunnel_is_asked(r, method)) {
        serve_tunnel(r);
        return;
    }
    const char *health = health_check_path(blob_str(method), blob_str(r->target));
    r->health_check = health != NULL;
    r->checked_role = health == NULL ? NULL : health_check_role(health);
    const bool is_public = health != NULL || is_anonymous_jwks(r, method) ||
                           download_is_asked(r, method);
    if (!is_public && take_person(r, method) != 0) {
        return;
    }
    if (r->conn->door->remote && !r->authenticated &&
        api_body_needs_login(method, r->target, buf_blob(&r->body))) {
        authenticate(r);
        return;
    }
    if (health != NULL && strcmp(method, "OPTIONS") == 0) {
        (void)snprintf(r->allow, sizeof r->allow, "%s", HEALTH_METHODS);
    }
    struct api_input in = {
        .method = health != NULL ? "GET" : method,
        .target = r->checked_role != NULL  ? HEALTH_READY_PATH
                  : health != NULL         ? health
                  : r->conn->door->metrics ? "/v1/metrics"
                                           : r->target,
        .content_type = header(r, "Content-Type"),
        .idempotency_key = header(r, "Idempotency-Key"),
        .body = buf_blob(&r->body),
    };
    if (api_parse(&in, &r->api, &fault) != 0) {
        struct api_problem p = {.status = fault.status,
                                .code = fault.code,
                                .detail = fault.em.text,
                                .pointer = fault.pointer};
        if (fault.status == 405) {
            (void)snprintf(r->allow, sizeof r->allow, "%s", fault.allow);
        }
        set_problem(r, &p);
        return;
    }
    const char *why;
    int rc = r->api.method->kind == METHOD_SOCKET ? terminal_refuse(r, r->http->config.page, &why)
                                                  : 0;
    if (rc != 0) {
        set_error(r, rc, why);
        return;
    }
    if (r->api.method->kind == METHOD_CHANGE && uuid_is_nil(&r->api.request_id)) {
        r->api.request_id = uuid_new();
    }
    buf_wipe(&r->body);
    dispatch(r);
}

enum MHD_Result request_go_on(void *data, struct MHD_Connection *mhd, const char *url,
                              const char *method, const char *version, const char *upload,
                              size_t *upload_len, void **ctx)
{
    struct request *r = *ctx;
    (void)data;
    (void)mhd;
    (void)url;
    (void)version;
    if (r->scim != NULL) {
        return scim_exchange_go_on(r->scim, method, upload, upload_len);
    }
    if (r->state == REQUEST_NEW) {
        begin_request(r, method);
        return r->state == REQUEST_ANSWERED ? send_response(r) : MHD_YES;
    }
    if (r->state == REQUEST_BODY) {
        if (*upload_len > 0) {
            buf_add(&r->body, upload, *upload_len); /* over the limit: sticky, and dropped */
            *upload_len = 0;
            return MHD_YES;
        }
        finish_request(r, method);
    }
    return r->state == REQUEST_ANSWERED ? send_response(r) : MHD_YES;
}

void *request_new(void *data, const char *uri, struct MHD_Connection *mhd)
{
    struct http *h = ((struct door *)data)->http;
    struct request *r = xcalloc(1, sizeof *r);
    r->http = h;
    r->mhd = mhd;
    r->conn = MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    r->conn->request = r;
    r->index = r->last_contact_ms = -1;
    r->target = strlen(uri) <= API_TARGET_MAX ? xstrdup(uri) : NULL;
    buf_init(&r->body, API_BODY_MAX);
    buf_init(&r->out, (size_t)2 * SERVER_DOC_MAX);
    r->scim = r->conn->door->remote ? scim_exchange_new(r, uri) : NULL;
    DL_APPEND(h->requests, r);
    return r;
}

void request_over(void *data, struct MHD_Connection *mhd, void **ctx,
                  enum MHD_RequestTerminationCode why)
{
    struct http *h = ((struct door *)data)->http;
    struct request *r = *ctx;
    (void)mhd;
    (void)why;
    if (r == NULL) {
        return;
    }
    forget_call(r);
    download_end(r);
    terminal_start(r, -1);
    scim_exchange_free(r->scim);
    r->conn->request = NULL;
    crowd_set(&r->conn->door->crowd, &r->conn->guest, GUEST_ASKS_NOTHING);
    restart_deadline(r->conn, h->config.deadline_ms);
    DL_DELETE(h->requests, r);
    buf_wipe(&r->body);
    buf_wipe(&r->out);
    buf_wipe(&r->person);
    api_request_fini(&r->api);
    free(r->target);
    free(r);
    *ctx = NULL;
}

static void on_conn_freed(uv_handle_t *t)
{
    free(container_of((uv_timer_t *)t, struct conn, deadline));
}

void connection_changed(void *data, struct MHD_Connection *mhd, void **socket_ctx,
                        enum MHD_ConnectionNotificationCode what)
{
    struct door *d = data;
    struct http *h = d->http;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
        struct conn *c = *socket_ctx;
        crowd_leave(&d->crowd, &c->guest);
        d->left = true;
        free(c->console_url);
        c->console_url = NULL;
        uv_close((uv_handle_t *)&c->deadline, on_conn_freed);
        *socket_ctx = NULL;
        return;
    }
    struct conn *c = xcalloc(1, sizeof *c);
    c->door = d;
    int fd = MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    pid_t pid = 0;
    if (d->remote) {
        http_client(mhd, &c->from);
        c->console_url = ingress_claim_console_url(h, &c->from);
        pid = addr_crowd(&c->from);
    } else {
        c->known = !d->metrics && listen_peer(fd, &c->uid, &pid) == 0;
    }
    CHECK(uv_timer_init(&h->loop, &c->deadline) == 0);
    restart_deadline(c, h->config.deadline_ms);
    *socket_ctx = c;
    crowd_enter(&d->crowd, &c->guest, fd, pid);
}

void http_answer(struct http *h, struct call *c)
{
    struct request *r = c->request;
    (void)h;
    if (r != NULL) {
        r->call = NULL;
        if (r->scim != NULL) {
            scim_exchange_answer(r->scim, c->rc, buf_blob(&c->doc));
        } else if (strcmp(c->pub.method, ADMIN_AUTHENTICATE) == 0) {
            set_authentication(r, c->rc, buf_blob(&c->doc));
        } else {
            set_answer(r, c->rc, buf_blob(&c->doc));
        }
        resume(r);
    }
    call_free(c);
}

void requests_cancel(struct http *h)
{
    struct request *r = NULL;
    DL_FOREACH(h->requests, r)
    {
        if (r->state == REQUEST_WAITING) {
            abandon_call(r, -ERR_CANCELED, "the node is stopping");
        }
    }
}
