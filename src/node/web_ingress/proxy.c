#include "node/web_ingress/proxy.h"

#include "base/net/crowd.h"
#include "node/web_ingress/splice.h"
#include "client/proxy/visit.h"
#include "node/web_ingress/ingress_headers.h"
#include "wire/http/health_check.h"
#include "wire/messages/access_msg.h"

#include <strings.h>
#include <sys/queue.h>
#include <unistd.h>

#define LOOK_MS 1000
#define GUESTS_MAX 1024
#define CALLS_MAX 2048
#define IDLE_MS 120000 /* of a connection between two requests */
#define STATE_VALID_MS 3000 /* the daemon sends one every second */
#define ROUNDS 3       /* through all authorities, for one request */

struct caller { /* one connection; that of `rap` has no visit */
    struct ingress_proxy *proxy;
    struct visit *visit;
    struct addr from;
    struct guest guest;
    struct share_hold share; /* while it is active */
    unsigned tries;          /* for this request */
    unsigned asked;          /* in this round: a bit for each index in front_ingress.authorities */
    bool page, resumes_terminal;
    int scim_status;    /* ingress_scim_status of this request */
    struct uuid wanted; /* the authority that has the session; nil: any */
    struct uuid at;
    LIST_ENTRY(caller) link;
};

/* A stream to an authority. Its address is its id in messages, and it is freed at FRONT_WAY_ENDED. */
struct way {
    struct tunnel_stream stream; /* of a visit */
    struct caller *sealed;       /* or the connection of `rap`, until the stream is open */
};

struct ingress_proxy {
    struct ingress_proxy_config config;
    struct front_ingress state;
    uint64_t state_ms; /* when it arrived, by the loop's clock */
    struct https *listeners[FRONT_LISTENERS];
    uv_timer_t timer;
    struct crowd crowd;
    struct share_table shares;
    LIST_HEAD(, caller) callers;
};

/* --- authorities --- */

/* Each client network has its own order of the authorities that have the same standing. The order is stable, because a terminal
 * or a session may wait at the first one. */
static uint64_t rank(const struct caller *c, const struct uuid *id, enum front_standing standing)
{
    uint64_t h = (uint32_t)addr_crowd(&c->from) + 1u;
    for (size_t i = 0; i < sizeof id->b; i++) {
        h = (h ^ id->b[i]) * 0x100000001b3u; /* FNV-1a */
    }
    const bool is_wanted = uuid_equal(id, &c->wanted) && c->tries == 0;
    if (is_wanted && (standing == STANDING_GOOD || c->resumes_terminal)) {
        return UINT64_MAX;
    }
    return (uint64_t)standing << 62 | (uint64_t)is_wanted << 61 | (h ^ h >> 32) >> 3;
}

/* Sets the next authority to ask. False: each one was asked several times. */
static bool choose(struct caller *c)
{
    const struct front_ingress *in = &c->proxy->state;
    const unsigned all = in->authorities_count;
    unsigned best = all;
    uint64_t best_rank = 0;
    if (c->tries >= all * ROUNDS) {
        return false;
    }
    c->asked = c->tries % all == 0 ? 0 : c->asked;
    for (unsigned i = 0; i < all; i++) {
        const uint64_t r = rank(c, &in->authorities[i].id, in->authorities[i].standing);
        if ((c->asked & 1u << i) == 0 && r >= best_rank) {
            best = i;
            best_rank = r;
        }
    }
    if (best == all) { /* The list has become shorter. */
        return false;
    }
    c->tries++;
    c->asked |= 1u << best;
    c->at = in->authorities[best].id;
    return true;
}

static void ask_for_way(const struct caller *c, enum web_kind kind, struct way way)
{
    char from[ADDR_TEXT_MAX];
    struct way *w = xmalloc(sizeof *w);
    *w = way;
    addr_format(&c->from, from);
    c->proxy->config.send((struct front_msg){.verb = FRONT_WAY,
                                             .id = (uintptr_t)w,
                                             .node_id = c->at,
                                             .number = kind,
                                             .text = blob_str(from)});
}

/* --- callers --- */

static struct caller *caller_new(struct ingress_proxy *p, int fd, const struct addr *from)
{
    struct caller *c = xcalloc(1, sizeof *c);
    *c = (struct caller){.proxy = p, .from = *from};
    LIST_INSERT_HEAD(&p->callers, c, link);
    crowd_enter(&p->crowd, &c->guest, fd, addr_crowd(from));
    return c;
}

static void caller_gone(void *data)
{
    struct caller *c = data;
    crowd_leave(&c->proxy->crowd, &c->guest);
    share_release(&c->share);
    LIST_REMOVE(c, link);
    free(c);
}

static int activate_caller(struct caller *c, const struct addr *client, struct errmsg *em)
{
    const struct share_party party = share_party_of_address(client);
    const int rc = share_take(&c->proxy->shares, &party, &c->share, em);
    if (rc == 0) {
        crowd_set(&c->proxy->crowd, &c->guest, GUEST_HAS_CALL);
    }
    return rc;
}

/* --- `rap`, whose TLS session ends at an authority --- */

static void ask_for_sealed(struct caller *c)
{
    if (choose(c)) {
        ask_for_way(c, WEB_SEALED, (struct way){.sealed = c});
    } else {
        (void)close(c->guest.fd);
        caller_gone(c);
    }
}

static void on_sealed(void *data, int fd, const struct addr *from)
{
    struct ingress_proxy *p = data;
    struct caller *c = caller_new(p, fd, from);
    if (activate_caller(c, from, NULL) != 0) {
        (void)close(fd);
        caller_gone(c);
        return;
    }
    ask_for_sealed(c);
}

/* --- browsers --- */

static void add_way(void *data, const struct tunnel_stream *s)
{
    const struct caller *c = data;
    ask_for_way(c, c->page ? WEB_PAGE : WEB_API, (struct way){.stream = *s});
}

static void show(struct caller *c, int status, const char *text)
{
    if (c->scim_status != 0 && status >= 500) {
        ingress_put_scim_error(c->scim_status, text, visit_out(c->visit));
    } else {
        web_put_page(status, "RAP", text, visit_out(c->visit));
    }
    visit_say(c->visit);
}

static void pass(struct caller *c)
{
    char id[UUID_TEXT_MAX];
    if (!choose(c)) {
        show(c, 502, "No authority is reachable. The request was not queued. Try again.");
        return;
    }
    uuid_format(&c->at, id);
    id[0] = c->page ? 'p' : id[0]; /* a way of its own */
    visit_pass_by(c->visit, add_way, c, id);
}

/* NAME.apps.example.com, and no name below it. A certificate for *.example.com is for the console's own name, too. */
static bool is_page(const struct front_ingress *in, const char *host)
{
    const char *dot = strchr(host, '.');
    const char *console = in->console + strlen("https://");
    const size_t len = strlen(host);
    return in->pages[0] != '\0' && dot != NULL && dot != host && strcmp(dot + 1, in->pages) == 0 &&
           (strncasecmp(console, host, len) != 0 || strchr(":/", console[len]) == NULL);
}

static bool is_readiness_check(const struct web_request *rq)
{
    const char *path = health_check_path(rq->head.method, rq->path);
    return path != NULL && strcmp(path, HEALTH_READY_PATH "/web-ingress") == 0;
}

/* This check concerns the ingress node itself, so it is not passed to an authority. */
static void answer_readiness(struct caller *c, const struct web_request *rq)
{
    const struct ingress_proxy *p = c->proxy;
    const bool ready = p->state.ready && uv_now(p->config.loop) - p->state_ms < STATE_VALID_MS;
    const char *body = ready ? "{\"ready\":true}" : "{\"ready\":false}";
    buf_addf(visit_out(c->visit),
             "HTTP/1.1 %s\r\nContent-Type: application/json\r\nCache-Control: no-store\r\n"
             "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
             ready ? "200 OK" : "503 Service Unavailable", strlen(body),
             blob_equal(rq->head.method, blob_str("HEAD")) ? "" : body);
    visit_say(c->visit);
}

/* A load balancer may redirect the CA from port 80 to this listener. */
static bool answer_redirected_challenge(struct caller *c, const struct web_request *rq)
{
    const struct ingress_proxy_config *config = &c->proxy->config;
    const size_t skip = strlen(HTTPS_CHALLENGE_PATH);
    AUTO_BUF(text, HTTPS_CHALLENGE_MAX);
    if (rq->path.len <= skip || memcmp(rq->path.data, HTTPS_CHALLENGE_PATH, skip) != 0 ||
        !blob_equal(rq->head.method, blob_str("GET")) ||
        config->challenge(c->proxy, blob_str(rq->host),
                          blob_of(rq->path.data + skip, rq->path.len - skip), &text) != 0) {
        return false;
    }
    https_put_challenge(buf_blob(&text), visit_out(c->visit));
    visit_say(c->visit);
    return true;
}

static void on_request(void *data, struct visit *v)
{
    struct caller *c = data;
    const struct web_request *rq = visit_request(v);
    c->visit = v;
    c->tries = 0;
    c->page = is_page(&c->proxy->state, rq->host);
    c->scim_status = c->page ? 0 : ingress_scim_status(rq);
    if (rq->connect || !rq->own) {
        show(c, 400, "This server is not a forward proxy.");
        return;
    }
    if (answer_redirected_challenge(c, rq)) {
        return;
    }
    if (!c->page && is_readiness_check(rq)) {
        answer_readiness(c, rq);
        return;
    }
    struct errmsg em = ERRMSG_INIT;
    const struct addr client = ingress_client_address(rq, &c->from, c->proxy->config.proxies);
    if (activate_caller(c, &client, &em) != 0) {
        char *text = xasprintf("This ingress node is busy: %s.", em.text);
        show(c, 503, text);
        free(text);
        return;
    }
    c->wanted = UUID_NIL;
    if (c->page) {
        ingress_session_authority(rq, &c->wanted);
    } else {
        ingress_terminal_authority(rq, &c->wanted);
    }
    c->resumes_terminal = !c->page && !uuid_is_nil(&c->wanted);
    if (!c->page && !c->resumes_terminal) {
        c->wanted = c->at;
    }
    pass(c);
}

static void on_refused(void *data, struct visit *v, int rc, const char *detail)
{
    (void)v, (void)rc, (void)detail;
    pass(data);
}

static void on_lost(void *data, struct visit *v)
{
    on_refused(data, v, 0, "");
}

static void on_put_head(void *data, const struct web_request *rq, struct buf *out)
{
    const struct caller *c = data;
    const struct front_ingress *in = &c->proxy->state;
    char apps[sizeof in->pages + sizeof in->port] = "";
    if (!c->page && in->pages[0] != '\0') {
        (void)snprintf(apps, sizeof apps, "%s%s", in->pages, in->port);
    }
    ingress_put_request(rq, &c->from, c->proxy->config.proxies, apps, out);
    if (c->scim_status != 0) {
        const struct uuid id = uuid_new();
        ingress_add_scim_id(&id, out);
    }
}

static bool is_scim(void *data)
{
    return ((const struct caller *)data)->scim_status != 0;
}

static void on_accepted(void *data, int fd, const struct addr *from)
{
    struct ingress_proxy *p = data;
    uv_tcp_t *t = xcalloc(1, sizeof *t);
    CHECK(uv_tcp_init(p->config.loop, t) == 0);
    if (uv_tcp_open(t, fd) != 0) {
        (void)close(fd);
        uv_close((uv_handle_t *)t, (uv_close_cb)free);
        return;
    }
    struct caller *c = caller_new(p, fd, from);
    c->visit = visit_open(&(struct visit_config){.loop = p->config.loop,
                                                 .data = c,
                                                 .request = on_request,
                                                 .refused = on_refused,
                                                 .ended = caller_gone,
                                                 .put_head = on_put_head,
                                                 .lost = on_lost,
                                                 .may_repeat = is_scim},
                          (uv_stream_t *)t);
}

static void on_look(uv_timer_t *timer)
{
    struct ingress_proxy *p = timer->data;
    struct caller *c;
    LIST_FOREACH(c, &p->callers, link)
    {
        uint64_t idle_ms = c->visit == NULL ? 0 : visit_idle_ms(c->visit);
        if (idle_ms > IDLE_MS) {
            visit_close(c->visit);
        } else if (idle_ms > 0 && c->guest.state != GUEST_ASKS_NOTHING) {
            crowd_set(&p->crowd, &c->guest, GUEST_ASKS_NOTHING);
            share_release(&c->share);
        }
    }
}

/* --- orders of the daemon --- */

static void set_listener(struct ingress_proxy *p, enum front_listener which, int fd)
{
    https_close(p->listeners[which]);
    p->listeners[which] = NULL;
    if (fd >= 0) {
        p->listeners[which] = https_open(&(struct https_config){.loop = p->config.loop,
                                                                .identity = p->config.identity,
                                                                .proxies = p->config.proxies,
                                                                .data = p,
                                                                .accepted = on_accepted,
                                                                .sealed = on_sealed,
                                                                .challenge = p->config.challenge});
        https_listen(p->listeners[which], fd);
        CHECK(uv_timer_start(&p->timer, on_look, LOOK_MS, LOOK_MS) == 0);
    }
}

static void on_way_opened(struct ingress_proxy *p, struct way *w, int fd)
{
    struct blob none = blob_of(NULL, 0);
    if (w->sealed != NULL) {
        splice_start(p->config.loop, w->sealed->guest.fd, fd, caller_gone, w->sealed);
        w->sealed = NULL;
    } else {
        w->stream.socket = &fd;
        w->stream.opened(w->stream.data, &w->stream, &none);
        w->stream.socket = NULL;
    }
}

static void on_way_ended(struct way *w, int rc)
{
    if (w->sealed != NULL) {
        ask_for_sealed(w->sealed);
    } else if (w->stream.ended != NULL) {
        w->stream.ended(w->stream.data, rc, err_text(rc));
    }
    free(w);
}

void ingress_proxy_obey(struct ingress_proxy *p, const struct front_msg *order, int fd)
{
    struct way *w = (struct way *)(uintptr_t)order->id;
    if (order->verb == FRONT_INGRESS) {
        memcpy(&p->state, order->body.data, sizeof p->state);
        p->state_ms = uv_now(p->config.loop);
    } else if (order->verb == FRONT_LISTENER) {
        set_listener(p, (enum front_listener)order->number, fd);
    } else if (order->verb == FRONT_WAY_ENDED) {
        on_way_ended(w, err_from_wire(order->error));
    } else if (fd >= 0) {
        on_way_opened(p, w, fd);
    }
}

void ingress_proxy_read_shares(const struct ingress_proxy *p, struct share_status *ret)
{
    share_table_status(&p->shares, ret);
}

struct ingress_proxy *ingress_proxy_new(const struct ingress_proxy_config *config)
{
    struct ingress_proxy *p = xcalloc(1, sizeof *p);
    p->config = *config;
    p->crowd = (struct crowd){.guests_max = GUESTS_MAX, .calls_max = CALLS_MAX};
    p->shares = (struct share_table){.what = "active connections", .limit = CALLS_MAX};
    LIST_INIT(&p->callers);
    CHECK(uv_timer_init(config->loop, &p->timer) == 0);
    uv_unref((uv_handle_t *)&p->timer);
    p->timer.data = p;
    return p;
}
