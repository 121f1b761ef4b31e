#include "admin/server/web_proxy/gate.h"

#include "admin/server/web_proxy/app_headers.h"
#include "admin/server/web_proxy/query_string.h"
#include "admin/server/web_proxy/redirect.h"
#include "admin/server/web_proxy/session_quota.h"
#include "client/proxy/visit.h"
#include "base/clock.h"
#include "base/rng.h"
#include "base/text.h"
#include "fabric/https/tls_out.h"
#include "wire/messages/access_msg.h"

#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#define SECRET_BYTES 16
#define SIGNED_TARGET "/.rap/in?"
#define SIGNED_MAX 2048
#define AT_MAX 3072
#define IDLE_MS 1800000
#define LOOK_MS 30000
#define SESSION_EXPIRED                                                                          \
    "Your session has expired. Reload the page to log in again. A session expires after 30 "     \
    "minutes without a request, or with its lease."
#define UNCONFIRMED                                                                              \
    "This application requires a confirmation. Open it in a new tab to confirm with your MFA "   \
    "factor, and then try again."
_Static_assert(IDLE_MS == 30 * 60000 && GATE_SESSIONS_MAX == 1024 && AT_MAX == 3072,
               "error pages name these limits");

struct page { /* somebody's session at one */
    struct gate *g;
    struct uuid id; /* of the session: who knows the cookie knows it */
    char resource[RESOURCE_TEXT_MAX + 1];
    char said[SIGNED_MAX];
    char browser_address[ADDR_TEXT_MAX];
    struct device device;
    char device_hex[2 * PKI_KEY_BYTES + 1];
    struct tunnel *tunnel;
    struct web_settings settings; /* once it is open: views into the tunnel */
    bool open;
    uint64_t used_ms;
    LIST_ENTRY(page) link;
};

struct caller {
    struct gate *g;
    struct visit *visit;
    struct page *at;   /* that it uses, or waits for */
    bool again;        /* this request was told twice to its service */
    bool navigates;    /* this request loads a page, so it can be redirected */
    bool waits;        /* for it to open, and then goes to */
    char then[AT_MAX]; /* there */
    char console[512];
    char address[ADDR_TEXT_MAX];
    /* For the response to the current request, which may outlive the session. */
    char public_host[WEB_PUBLIC_HOST_MAX + 1], target_host[RESOURCE_REF_MAX_BYTES + 1];
    uint16_t target_port;
    struct share_hold share; /* of its source address, until a request shows its user */
    LIST_ENTRY(caller) link;
};

struct gate {
    uv_loop_t *loop;
    int (*connect_node)(void);
    struct uuid node_id, cluster_id;
    uv_timer_t timer;
    bool timer_closed, closing;
    size_t pages_count;
    struct share_table shares; /* of connections */
    LIST_HEAD(, page) pages;
    LIST_HEAD(, caller) callers;
};

static void maybe_free(struct gate *g)
{
    if (g->closing && g->timer_closed && LIST_EMPTY(&g->callers)) {
        free(g);
    }
}

static void show(struct caller *c, int status, const char *title, const char *text)
{
    web_put_page(status, title, text, visit_out(c->visit));
    visit_say(c->visit);
}

/* --- sessions --- */

static void session_of(const char *secret, struct uuid *ret)
{
    uint8_t hash[PKI_HASH_BYTES];
    const struct blob parts[] = {blob_str("rap-page"), blob_str(secret)};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), hash);
    memcpy(ret->b, hash, sizeof ret->b);
}

/* The browser returns to c->then with a new session, because the console may no longer be the device that opened the previous one. */
static void send_to_console(struct caller *c, const char *resource, bool confirms)
{
    uint8_t secret[SECRET_BYTES];
    char hex[2 * SECRET_BYTES + 1] = "";
    struct console_redirect r = {.console = c->console,
                                 .resource = resource,
                                 .node_id = c->g->node_id,
                                 .path = c->then,
                                 .secret = hex,
                                 .confirms = confirms};
    if (!c->navigates || c->console[0] == '\0') {
        show(c, confirms ? 403 : 401, c->public_host, confirms ? UNCONFIRMED : SESSION_EXPIRED);
        return;
    }
    rng_bytes(secret, sizeof secret);
    hex_encode(secret, sizeof secret, hex);
    session_of(hex, &r.session_id);
    redirect_put_to_console(&r, visit_out(c->visit));
    visit_say(c->visit);
}

static bool needs_confirmation(const struct page *p, int rc)
{
    return p != NULL && rc == -ERR_NO_GRANT && tunnel_needs_confirmation(p->tunnel);
}

/* Its streams end with it. */
static void page_end(struct page *p, int rc, const char *why)
{
    struct caller *c;
    LIST_FOREACH(c, &p->g->callers, link)
    {
        if (c->at == p) {
            c->at = NULL;
            if (c->waits && needs_confirmation(p, rc)) {
                send_to_console(c, p->resource, true);
            } else if (c->waits) {
                show(c, 403, p->resource, why[0] == '\0' ? err_text(rc) : why);
            }
            c->waits = false;
        }
    }
    tunnel_close(p->tunnel);
    LIST_REMOVE(p, link);
    p->g->pages_count--;
    explicit_bzero(p->said, sizeof p->said);
    free(p);
}

static void on_page_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    (void)lease_id;
    page_end(data, rc, detail);
}

static void go_in(struct caller *c)
{
    c->waits = false;
    buf_addf(visit_out(c->visit),
             "HTTP/1.1 303 See Other\r\nLocation: %s%s\r\nCache-Control: no-store\r\n"
             "Content-Length: 0\r\nConnection: close\r\n\r\n",
             redirect_same_host_prefix(c->then), c->then);
    visit_say(c->visit);
}

static void on_page_opened(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct page *p = data;
    struct caller *c;
    (void)rc;
    (void)detail;
    (void)lease_id;
    if (msg_decode(&web_settings_desc, MSG_STRICT, tunnel_web_settings(p->tunnel), &p->settings) !=
        0) {
        page_end(p, -ERR_LEASE_ENDED, "The lease has ended. Open the application again.");
        return;
    }
    p->open = true;
    LIST_FOREACH(c, &p->g->callers, link)
    {
        if (c->at == p && c->waits) {
            go_in(c);
        }
    }
}

static struct page *find_page(const struct gate *g, const struct uuid *id, const char *resource)
{
    struct page *p;
    LIST_FOREACH(p, &g->pages, link)
    {
        if (uuid_equal(&p->id, id) && strcmp(p->resource, resource) == 0) {
            return p;
        }
    }
    return NULL;
}

static void on_look(uv_timer_t *t)
{
    struct gate *g = t->data;
    uint64_t now_ms = clock_mono_ms();
    const struct caller *c;
    struct page *p, *next;
    LIST_FOREACH(c, &g->callers, link)
    {
        if (visit_idle_ms(c->visit) > GATE_IDLE_MS) {
            visit_close(c->visit);
        } else if (c->at != NULL && visit_idle_ms(c->visit) == 0) {
            c->at->used_ms = now_ms; /* a transfer, or a WebSocket */
        }
    }
    for (p = LIST_FIRST(&g->pages); p != NULL; p = next) {
        next = LIST_NEXT(p, link);
        if (now_ms - p->used_ms > IDLE_MS) {
            page_end(p, -ERR_TIMEOUT, "");
        }
    }
}

/* --- who asks --- */

/* NAME.apps.example.com; one of an organization is ORG--NAME. */
static void read_resource(const char *host, char ret[RESOURCE_TEXT_MAX + 1])
{
    (void)snprintf(ret, RESOURCE_TEXT_MAX + 1, "%.*s", (int)strcspn(host, "."), host);
    char *both = strstr(ret, "--");
    if (both != NULL && both != ret && both[2] != '\0') {
        *both = '/';
        memmove(both + 1, both + 2, strlen(both + 2) + 1);
    }
}

/* The session that the browser's cookie is for; nil: there is none of this node. Returns whether it has a cookie of any. */
static bool read_session(const struct gate *g, const struct web_request *rq, const char *name,
                         struct uuid *ret)
{
    bool has = false;
    struct blob fields = rq->head.fields, line = blob_of(NULL, 0), cookie;
    char id[UUID_TEXT_MAX], text[UUID_TEXT_MAX + 2 * SECRET_BYTES + 2];
    uuid_format(&g->node_id, id);
    *ret = UUID_NIL;
    while (app_next_cookie(&fields, &line, &cookie)) {
        if (app_cookie_is_named(cookie, name)) {
            has = true;
            const size_t skip = strlen(name) + 1;
            text_copy(text, sizeof text, blob_of(cookie.data + skip, cookie.len - skip));
            if (strncmp(text, id, strlen(id)) == 0 && text[strlen(id)] == '.') {
                session_of(text + strlen(id) + 1, ret);
            }
        }
    }
    return has;
}

static void on_put_head(void *data, const struct web_request *rq, struct buf *out)
{
    (void)data;
    app_put_request(rq, out);
}

static void on_put_field(void *data, const struct http1_field *f, struct buf *out)
{
    const struct caller *c = data;
    const struct http_rewrite rewrite = {.public_host = c->public_host,
                                         .target_host = c->target_host,
                                         .target_port = c->target_port};
    app_put_response_field(&rewrite, f, out);
}

/* --- signing in --- */

/* Whether the browser shows what comes to its person, who can be sent elsewhere first. */
static bool is_visit(const struct web_request *rq)
{
    struct blob mode = http1_value(&rq->head, "Sec-Fetch-Mode");
    struct blob takes = http1_value(&rq->head, "Accept");
    return blob_equal(rq->head.method, blob_str("GET")) && !rq->head.websocket &&
           (mode.len > 0 ? http1_is(mode, "navigate") : text_contains(takes, "text/html"));
}

/* "KEY ASK SIGNATURE" in hex, as the console says it. What else is wrong with it the authorities and the egress node say. */
static bool is_for(struct gate *g, const char *said, const struct uuid *session,
                   const char *resource)
{
    uint8_t bytes[ACCESS_ASK_MAX];
    struct access_ask ask;
    const char *at = strchr(said, ' ');
    size_t len = at == NULL ? 0 : strcspn(at + 1, " ") / 2;
    char *hex = at == NULL ? NULL : xasprintf("%.*s", (int)(2 * len), at + 1);
    bool good = len > 0 && len <= sizeof bytes && hex_decode(hex, bytes, len) == 0 &&
                msg_decode(&access_ask_desc, MSG_STRICT, blob_of(bytes, len), &ask) == 0 &&
                uuid_equal(&ask.session_id, session) &&
                uuid_equal(&ask.entry_node_id, &g->node_id) &&
                blob_equal(ask.resource, blob_str(resource));
    free(hex);
    return good;
}

static struct page *open_page(struct gate *g, const char *said, const struct uuid *session,
                              const char *resource, const char *address, const char *public_host,
                              struct errmsg *em)
{
    struct page *p = xcalloc(1, sizeof *p);
    *p = (struct page){.g = g, .id = *session, .used_ms = clock_mono_ms()};
    (void)snprintf(p->resource, sizeof p->resource, "%s", resource);
    (void)snprintf(p->browser_address, sizeof p->browser_address, "%s", address);
    (void)snprintf(p->said, sizeof p->said, "%s", said);
    p->device = (struct device){.cluster_id = g->cluster_id, .said = p->said};
    if (device_lent(&p->device, em) != 0) {
        free(p);
        return NULL;
    }
    hex_encode(p->device.public_key, PKI_KEY_BYTES, p->device_hex);
    LIST_INSERT_HEAD(&g->pages, p, link);
    g->pages_count++;
    p->tunnel = tunnel_open(&(struct tunnel_config){.loop = g->loop,
                                                    .data_dir = "",
                                                    .connect = g->connect_node,
                                                    .device = &p->device,
                                                    .node_id = g->node_id,
                                                    .resource = p->resource,
                                                    .client_address = p->browser_address,
                                                    .web_host = public_host,
                                                    .once = true,
                                                    .many = true,
                                                    .data = p,
                                                    .opened = on_page_opened,
                                                    .ended = on_page_ended});
    return p;
}

/* Two tabs began at once, and the browser has the cookie of the other one, which is in in a moment; or the authority that began is
 * gone. Who has no cookie takes none, and would come back for ever. */
static void show_begun_elsewhere(struct caller *c, const char *host, bool has_cookie)
{
    struct buf page, *out = visit_out(c->visit);
    buf_init(&page, HTTP1_HEAD_MAX);
    web_put_page(403, host,
                 "This login was started in another browser or replaced by a newer login. Open the "
                 "application again.",
                 &page);
    const size_t line = strcspn(buf_cstr(&page), "\n") + 1;
    buf_add(out, page.data, line);
    if (has_cookie) {
        buf_addf(out, "Refresh: 1; url=%s%s\r\n", redirect_same_host_prefix(c->then), c->then);
    }
    buf_add(out, page.data + line, page.len - line);
    buf_fini(&page);
    visit_say(c->visit);
}

/* c->then is a path of this page, and of no other. */
static void stay_here(struct caller *c)
{
    if (c->then[0] != '/' || !text_is_clean(c->then, strlen(c->then))) {
        (void)snprintf(c->then, sizeof c->then, "/");
    }
}

/* If all sessions are taken, ends one of an organization or a device that exceeds its quota. */
static void evict_over_quota(struct gate *g, bool by_device, size_t quota)
{
    static struct session_use uses[GATE_SESSIONS_MAX];
    size_t count = 0;
    struct page *p;
    if (g->pages_count < GATE_SESSIONS_MAX) {
        return;
    }
    LIST_FOREACH(p, &g->pages, link)
    {
        CHECK(count < ARRAY_SIZE(uses));
        /* Until the session is open, its device is only a claim. */
        const char *holder = by_device && p->open ? p->device_hex : tunnel_organization(p->tunnel);
        uses[count++] = (struct session_use){.holder = holder, .used_ms = p->used_ms, .session = p};
    }
    p = session_quota_pick_victim(uses, count, quota);
    if (p != NULL) {
        page_end(p, -ERR_BUSY, "");
    }
}

static void sign_in(struct caller *c, const struct uuid *session, bool has_cookie,
                    const char *resource)
{
    const struct web_request *rq = visit_request(c->visit);
    struct gate *g = c->g;
    struct errmsg em = ERRMSG_INIT;
    char said[SIGNED_MAX];
    char *query = xasprintf("%.*s", (int)(rq->path.len - (sizeof SIGNED_TARGET - 1)),
                            (const char *)rq->path.data + sizeof SIGNED_TARGET - 1);
    query_read_member(query, "signed", said, sizeof said);
    query_read_member(query, "at", c->then, sizeof c->then);
    free(query);
    stay_here(c);
    struct page *p = find_page(g, session, resource);
    if (p == NULL && (uuid_is_nil(session) || !is_for(g, said, session, resource))) {
        show_begun_elsewhere(c, rq->host, has_cookie);
        return;
    }
    if (p == NULL) {
        evict_over_quota(g, false, GATE_ORGANIZATION_SESSIONS_MAX);
        evict_over_quota(g, true, GATE_DEVICE_SESSIONS_MAX);
    }
    if (p == NULL && g->pages_count >= GATE_SESSIONS_MAX) {
        show(c, 403, rq->host,
             "This authority has reached its limit of 1,024 web application sessions. Try again "
             "later.");
        return;
    }
    p = p != NULL ? p : open_page(g, said, session, resource, c->address, c->public_host, &em);
    c->at = p;
    if (p == NULL) {
        show(c, 403, rq->host, em.text);
    } else if (p->open) {
        go_in(c);
    } else {
        c->waits = true;
    }
}

/* --- requests --- */

static void put_refusal(const struct errmsg *em, struct buf *out)
{
    char *text = xasprintf("This authority is busy: %s.", em->text);
    web_put_page(503, "RAP", text, out);
    free(text);
}

static void pass(struct caller *c)
{
    char id[UUID_TEXT_MAX]; /* of the session: a connection may go on with another one */
    struct errmsg em = ERRMSG_INIT;
    const struct share_party user = share_party_of_user(tunnel_organization(c->at->tunnel),
                                                        c->at->settings.login);
    if (share_take(&c->g->shares, &user, &c->share, &em) != 0) {
        put_refusal(&em, visit_out(c->visit));
        visit_say(c->visit);
        return;
    }
    if (!tunnel_may_reuse_streams(c->at->tunnel)) {
        visit_leave_site(c->visit);
    }
    uuid_format(&c->at->id, id);
    c->at->used_ms = clock_mono_ms();
    protocol_target_host(c->at->settings.target, c->target_host);
    c->target_port = protocol_service_port(c->at->settings.protocol, c->at->settings.target);
    visit_pass(c->visit, c->at->tunnel, id);
}

/* Services end connections that nobody uses, perhaps just when something is on its way to them. The ingress must not notice: it would
 * ask another authority, which knows nothing of this session. */
static void on_lost(void *data, struct visit *v)
{
    struct caller *c = data;
    const char *host = visit_request(v)->host;
    if (c->at == NULL) {
        show(c, 401, host, SESSION_EXPIRED);
        return;
    }
    if (c->again) {
        show(c, 502, host,
             "The web application closed the connection or sent an invalid HTTP response.");
        return;
    }
    c->again = true;
    pass(c);
}

/* An identity provider's page posts its response to the application. Only the listed callbacks accept a form from another origin. */
static void pass_cross_origin(struct caller *c, const struct web_request *rq)
{
    if (!app_request_is_form_post(rq)) {
        show(c, 403, rq->host, "This cross-origin request was blocked.");
    } else if (app_callbacks_match(c->at->settings.sso_callbacks, rq->path)) {
        pass(c);
    } else {
        show(c, 403, rq->host,
             "This cross-origin request was blocked.\nIf it is part of the application's own SSO "
             "login, ask an administrator to allow its path with `rap resource set RESOURCE "
             "--sso-callback PATH`.");
    }
}

static void on_request(void *data, struct visit *v)
{
    struct caller *c = data;
    c->visit = v;
    const struct web_request *rq = visit_request(v);
    char resource[RESOURCE_TEXT_MAX + 1];
    struct uuid session;
    if (rq->connect || !rq->own) {
        show(c, 400, "Bad request", "This server is not a forward proxy.");
        return;
    }
    read_resource(rq->host, resource);
    text_copy(c->public_host, sizeof c->public_host, http1_value(&rq->head, "Host"));
    c->navigates = is_visit(rq);
    if (c->navigates) { /* The request itself is gone once it has been passed on. */
        text_copy(c->then, sizeof c->then,
                  rq->path.len < AT_MAX ? rq->path : blob_str(LONG_LINK_TARGET));
        stay_here(c);
    }
    const bool has_cookie = read_session(c->g, rq, WEB_PAGE_COOKIE, &session);
    if (rq->path.len >= sizeof SIGNED_TARGET - 1 &&
        memcmp(rq->path.data, SIGNED_TARGET, sizeof SIGNED_TARGET - 1) == 0) {
        sign_in(c, &session, has_cookie, resource);
        return;
    }
    if (!has_cookie && app_request_is_form_post(rq)) {
        (void)read_session(c->g, rq, WEB_CALLBACK_COOKIE, &session); /* nil without that cookie */
    }
    struct page *p = uuid_is_nil(&session) ? NULL : find_page(c->g, &session, resource);
    c->at = p;
    c->again = false;
    if (p != NULL && !p->open && c->navigates) {
        c->waits = true; /* another tab is signing in */
    } else if (p == NULL || !p->open) {
        send_to_console(c, resource, false);
    } else if (blob_equal(rq->path, blob_str(LONG_LINK_TARGET))) {
        show(c, 414, rq->host,
             "You are now logged in, so open the link again. The login could not keep the link, "
             "which exceeds the "
             "limit of 3,071 bytes. The limit is lower for a link with many special characters.");
    } else if (!has_cookie || app_request_is_cross_origin(rq)) {
        pass_cross_origin(c, rq);
    } else {
        pass(c);
    }
}

static void put_tls_failure(const char *why, struct buf *out)
{
    char *text = xasprintf("The TLS connection to the web application failed: %s.", why);
    web_put_page(502, "TLS error", text, out);
    free(text);
}

static int on_unseal(void *data, int fd)
{
    const struct caller *c = data;
    struct errmsg em = ERRMSG_INIT;
    int clear = -1;
    if (c->at == NULL) { /* The session has ended, and its settings with it. */
        (void)close(fd);
        return -1;
    }
    const struct web_settings *settings = &c->at->settings;
    if (!blob_equal(settings->protocol, blob_str("https"))) {
        return fd;
    }
    struct tls_out_options options = {.host = c->target_host,
                                      .fallback_name = visit_request(c->visit)->host,
                                      .put_failure = put_tls_failure};
    if (app_fingerprint_parse(settings->tls_verify, options.fingerprint)) {
        options.verify = TLS_VERIFY_FINGERPRINT;
    } else if (settings->tls_verify.len > 0) {
        options.verify = TLS_VERIFY_CHAIN;
    }
    return tls_out_open(c->g->loop, fd, &options, &clear, &em) == 0 ? clear : -1;
}

static void on_refused(void *data, struct visit *v, int rc, const char *detail)
{
    struct caller *c = data;
    bool away = rc == -ERR_UNREACHABLE || rc == -ERR_TARGET_UNREACHABLE || rc == -ERR_TIMEOUT;
    if (c->g->closing) {
        visit_close(v);
    } else if (needs_confirmation(c->at, rc)) {
        send_to_console(c, c->at->resource, true);
    } else {
        show(c, away || rc == -ERR_SECRET ? 502 : 403, visit_request(v)->host,
             detail[0] == '\0' ? err_text(rc) : detail);
    }
}

static void on_ended(void *data)
{
    struct caller *c = data;
    struct gate *g = c->g;
    LIST_REMOVE(c, link);
    share_release(&c->share);
    free(c);
    maybe_free(g);
}

static void refuse_connection(int fd, const struct errmsg *em)
{
    struct buf page;
    buf_init(&page, HTTP1_HEAD_MAX);
    put_refusal(em, &page);
    /* The connection is closed whether or not the page is sent. */
    (void)send(fd, page.data, page.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    buf_fini(&page);
    (void)close(fd);
}

void gate_take(struct gate *g, const struct admin_guest *guest)
{
    struct errmsg em = ERRMSG_INIT;
    struct share_hold share = {.holder = NULL};
    const struct share_party source = share_party_of_address(&guest->from);
    if (share_take(&g->shares, &source, &share, &em) != 0) {
        refuse_connection(guest->fd, &em);
        return;
    }
    uv_tcp_t *client = xcalloc(1, sizeof *client);
    CHECK(uv_tcp_init(g->loop, client) == 0);
    if (uv_tcp_open(client, guest->fd) != 0) {
        share_release(&share);
        (void)close(guest->fd);
        uv_close((uv_handle_t *)client, (uv_close_cb)free);
        return;
    }
    struct caller *c = xcalloc(1, sizeof *c);
    c->g = g;
    (void)snprintf(c->console, sizeof c->console, "%s", guest->console);
    addr_format_ip(&guest->from, c->address);
    LIST_INSERT_HEAD(&g->callers, c, link);
    c->share = share;
    c->visit = visit_open(&(struct visit_config){.loop = g->loop,
                                                 .data = c,
                                                 .request = on_request,
                                                 .refused = on_refused,
                                                 .ended = on_ended,
                                                 .put_head = on_put_head,
                                                 .put_field = on_put_field,
                                                 .lost = on_lost,
                                                 .unseal = on_unseal},
                          (uv_stream_t *)client);
}

void gate_read_shares(const struct gate *g, struct share_status *ret)
{
    share_table_status(&g->shares, ret);
}

/* --- open and close --- */

struct gate *gate_new(uv_loop_t *loop, const struct http_config *config)
{
    struct gate *g = xcalloc(1, sizeof *g);
    *g = (struct gate){
        .loop = loop,
        .connect_node = config->daemon->connect_node,
        .node_id = config->node_id,
        .cluster_id = config->cluster_id,
        .shares = {.what = "connections to web applications", .limit = GATE_VISITS_MAX}};
    LIST_INIT(&g->pages);
    LIST_INIT(&g->callers);
    CHECK(uv_timer_init(loop, &g->timer) == 0);
    g->timer.data = g;
    CHECK(uv_timer_start(&g->timer, on_look, LOOK_MS, LOOK_MS) == 0);
    return g;
}

static void on_timer_closed(uv_handle_t *t)
{
    struct gate *g = t->data;
    g->timer_closed = true;
    maybe_free(g);
}

void gate_close(struct gate *g)
{
    struct caller *c;
    if (g == NULL) {
        return;
    }
    g->closing = true;
    LIST_FOREACH(c, &g->callers, link)
    {
        c->waits = false;
        c->at = NULL;
        visit_close(c->visit);
    }
    while (!LIST_EMPTY(&g->pages)) {
        page_end(LIST_FIRST(&g->pages), -ERR_CANCELED, "");
    }
    uv_close((uv_handle_t *)&g->timer, on_timer_closed);
}
