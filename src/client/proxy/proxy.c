/*   request ── whose? ── ours, or nobody's ──> a page, then closed
 *                └ a site's ──> its session ──> a stream of it, or the one that this program has there (visit.h)
 *
 * Before "nobody's" is said, what there is is asked for anew (whoami.h), unless that was just done. */
#include "client/proxy/proxy.h"

#include "client/proxy/visit.h"
#include "client/login/whoami.h"

#include "base/clock.h"
#include "stream/duct.h"

#include <sys/queue.h>

#define LOOK_AGAIN_MS 2000

struct session { /* at one site */
    struct proxy *p;
    struct web_site site;
    struct tunnel *tunnel; /* NULL: none is open */
    LIST_ENTRY(session) link;
};
LIST_HEAD(session_list, session);

struct visitor {
    struct proxy *p;
    struct visit *visit;
    bool looks; /* for what there is */
    LIST_ENTRY(visitor) link;
};
LIST_HEAD(visitor_list, visitor);

struct proxy {
    struct proxy_config cfg;
    struct port port;
    struct web_sites sites;
    struct session_list sessions;
    struct visitor_list visitors;
    bool looking;
    uint64_t looked_ms;
    bool closing;
};

/* --- pages --- */

static void show(struct visitor *v, int status, const char *title, const char *text)
{
    if (visit_request(v->visit)->connect) { /* browsers show nothing of what a proxy says to that */
        v->p->cfg.say(v->p->cfg.data, title, text);
    }
    web_put_page(status, title, text, visit_out(v->visit));
    visit_say(v->visit);
}

/* --- through the fabric --- */

static void on_session_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct session *s = data;
    struct tunnel *t = s->tunnel;
    (void)lease_id;
    s->tunnel = NULL; /* the next request opens another one */
    s->p->cfg.say(s->p->cfg.data, s->site.name, detail[0] == '\0' ? err_text(rc) : detail);
    tunnel_close(t);
}

static void on_way(void *data, bool up)
{
    struct session *s = data;
    s->p->cfg.say(s->p->cfg.data, s->site.name,
                  up ? "connection restored" : "connection lost: looking for another path");
}

static void on_refused(void *data, struct visit *visit, int rc, const char *detail)
{
    struct visitor *v = data;
    bool away = rc == -ERR_UNREACHABLE || rc == -ERR_TARGET_UNREACHABLE || rc == -ERR_TIMEOUT;
    if (v->p->closing) {
        visit_close(visit);
    } else {
        show(v, away ? 502 : 403, visit_request(visit)->host,
             detail[0] == '\0' ? err_text(rc) : detail);
    }
}

static struct session *session_at(struct proxy *p, const struct web_site *site)
{
    struct session *s;
    LIST_FOREACH(s, &p->sessions, link)
    {
        if (strcmp(s->site.id, site->id) == 0) {
            return s;
        }
    }
    s = xcalloc(1, sizeof *s);
    *s = (struct session){.p = p, .site = *site};
    LIST_INSERT_HEAD(&p->sessions, s, link);
    return s;
}

static void pass(struct visitor *v, const struct web_site *site)
{
    struct proxy *p = v->p;
    struct session *s = session_at(p, site);
    if (s->tunnel == NULL && !visit_is_at(v->visit, s->site.id)) {
        s->tunnel = tunnel_open(&(struct tunnel_config){.loop = p->cfg.loop,
                                                        .data_dir = p->cfg.data_dir,
                                                        .device = p->cfg.device,
                                                        .node_id = p->cfg.node_id,
                                                        .resource = s->site.id,
                                                        .many = true,
                                                        .data = s,
                                                        .ended = on_session_ended,
                                                        .way = on_way});
    }
    visit_pass(v->visit, s->tunnel, s->site.id);
}

/* --- requests --- */

static bool wants_pac(const struct web_request *rq)
{
    return rq->own && blob_equal(rq->path, blob_str("/proxy.pac"));
}

/* What browsers ask the proxy itself; not by a name that a stranger's page has pointed here. */
static void answer_own(struct visitor *v)
{
    char text[800];
    const struct web_request *rq = visit_request(v->visit);
    bool here = strcmp(rq->host, "127.0.0.1") == 0 || strcmp(rq->host, "localhost") == 0;
    if (here && wants_pac(rq)) {
        web_put_pac(&v->p->sites, v->p->port.text, visit_out(v->visit));
        visit_say(v->visit);
        return;
    }
    (void)snprintf(
        text, sizeof text,
        "This is the local proxy started by `rap proxy`. Set your browser's automatic proxy "
        "configuration URL to http://%s/proxy.pac, or set a program's HTTP proxy to http://%s.",
        v->p->port.text, v->p->port.text);
    show(v, here && blob_equal(rq->path, blob_str("/")) ? 200 : 404, "rap proxy", text);
}

static void refuse(struct visitor *v)
{
    char text[WEB_HOST_MAX + 600];
    const struct web_request *rq = visit_request(v->visit);
    (void)snprintf(text, sizeof text,
                   "%s, port %u, is not a web application that you can access through RAP.\n"
                   "Run `rap whoami` to list your resources, or ask an administrator for a grant.\n"
                   "To reach other sites directly, set your browser's automatic proxy "
                   "configuration URL to http://%s/proxy.pac.",
                   rq->host, rq->port, v->p->port.text);
    show(v, 403, rq->host, text);
}

static bool look_again(struct proxy *p);

static void answer(struct visitor *v)
{
    const struct web_request *rq = visit_request(v->visit);
    const struct web_site *site = rq->own ? NULL : web_find(&v->p->sites, rq);
    v->looks = (wants_pac(rq) || (!rq->own && site == NULL)) && look_again(v->p);
    if (v->looks) {
        return;
    }
    if (rq->own) {
        answer_own(v);
    } else if (site == NULL) {
        refuse(v);
    } else if (site->tls && !rq->connect) {
        web_put_redirect(site, rq, visit_out(v->visit));
        visit_say(v->visit);
    } else {
        pass(v, site);
    }
}

static void on_looked(void *data, int rc, struct blob doc)
{
    struct proxy *p = data;
    struct visitor *v;
    p->looking = false;
    p->looked_ms = clock_mono_ms();
    if (rc == 0) {
        free(p->sites.item);
        sites_read(doc, &p->sites);
    }
    LIST_FOREACH(v, &p->visitors, link)
    {
        if (v->looks && !p->closing) {
            answer(v);
        }
    }
}

/* False: what is known is as good as new. */
static bool look_again(struct proxy *p)
{
    if (!p->looking && clock_mono_ms() - p->looked_ms >= LOOK_AGAIN_MS) {
        p->looking = true;
        whoami_ask(p->cfg.loop,
                   &(struct whoami){.data_dir = p->cfg.data_dir,
                                    .device = p->cfg.device,
                                    .node_id = p->cfg.node_id},
                   on_looked, p);
    }
    return p->looking;
}

static void on_request(void *data, struct visit *visit)
{
    struct visitor *v = data;
    v->visit = visit;
    answer(v);
}

static void on_ended(void *data)
{
    struct visitor *v = data;
    LIST_REMOVE(v, link);
    free(v);
}

static void on_client(void *data, uv_stream_t *client)
{
    struct proxy *p = data;
    struct visitor *v = xcalloc(1, sizeof *v);
    v->p = p;
    duct_reset_on_close(client, false); /* HTTP says how long an answer is */
    LIST_INSERT_HEAD(&p->visitors, v, link);
    v->visit = visit_open(&(struct visit_config){.loop = p->cfg.loop,
                                                 .data = v,
                                                 .request = on_request,
                                                 .refused = on_refused,
                                                 .ended = on_ended},
                          client);
}

/* --- open and close --- */

int proxy_open(const struct proxy_config *cfg, struct proxy **ret, struct errmsg *em)
{
    struct proxy *p = xcalloc(1, sizeof *p);
    *p = (struct proxy){.cfg = *cfg, .sites = cfg->sites, .looked_ms = clock_mono_ms()};
    LIST_INIT(&p->visitors);
    LIST_INIT(&p->sessions);
    *ret = p;
    return cfg->or_near ? port_listen_near(&p->port, cfg->loop,
                                           &(struct port_wish){.port = cfg->port,
                                                               .person = cfg->device->public_key},
                                           on_client, p, em)
                        : port_listen(&p->port, cfg->loop, cfg->port, on_client, p, em);
}

const char *proxy_address(const struct proxy *p)
{
    return p->port.text;
}

void proxy_close(struct proxy *p)
{
    struct session *s;
    struct visitor *v;
    if (p->closing) {
        return;
    }
    p->closing = true;
    port_close(&p->port);
    LIST_FOREACH(s, &p->sessions, link)
    {
        if (s->tunnel != NULL) {
            tunnel_close(s->tunnel);
            s->tunnel = NULL;
        }
    }
    LIST_FOREACH(v, &p->visitors, link)
    {
        visit_close(v->visit);
    }
}

void proxy_free(struct proxy *p)
{
    struct session *s;
    while ((s = LIST_FIRST(&p->sessions)) != NULL) {
        LIST_REMOVE(s, link);
        free(s);
    }
    free(p->sites.item);
    free(p);
}
