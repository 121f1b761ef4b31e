/*   request ── whose? ── ours, or nobody's ──> a page, then closed
 *                └ a site's ──> its session ──> a stream of it, or the one that this program has there (visit.h)
 *
 * Before "nobody's" is said, what there is is asked for anew (whoami.h), unless that was just done. */
#include "client/proxy/proxy.h"

#include "client/proxy/visit.h"
#include "client/login/context_access.h"
#include "client/login/qualified_name.h"
#include "client/tunnel/refusal.h"

#include "base/clock.h"
#include "base/text.h"
#include "stream/duct.h"

#include <sys/queue.h>

#define LOOK_AGAIN_MS 2000
#define HTTPS_PORT 443

struct cluster {
    struct proxy *p;
    struct context_access access; /* of the proxy's own cluster, only `name` and `who` are set */
    struct web_sites sites;
    bool looking;
    uint64_t looked_ms;
    LIST_ENTRY(cluster) link;
};

struct session { /* at one site */
    struct proxy *p;
    struct cluster *cluster;
    char id[UUID_TEXT_MAX]; /* unlike the site's id, no other cluster can claim it */
    struct web_site site;
    struct tunnel *tunnel; /* NULL: none is open */
    LIST_ENTRY(session) link;
};
LIST_HEAD(session_list, session);

struct visitor {
    struct proxy *p;
    struct visit *visit;
    struct cluster *awaited;       /* whose list the request waits for; NULL: none */
    const struct session *session; /* of the last request that was passed on */
    LIST_ENTRY(visitor) link;
};
LIST_HEAD(visitor_list, visitor);

struct proxy {
    struct proxy_config cfg;
    struct port port;
    struct cluster own;
    LIST_HEAD(, cluster) others;
    struct session_list sessions;
    struct visitor_list visitors;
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

/* The proxy asks for a site by its ID, which an authority's refusal repeats. */
static void describe_unconfirmed(const struct session *s, char *out, size_t size)
{
    char *name = xasprintf("%s%s%s", s->site.organization,
                           s->site.organization[0] == '\0' ? "" : "/", s->site.name);
    (void)snprintf(out, size, ACCESS_UNCONFIRMED_FORMAT, name, name);
    refusal_complete_command(s->cluster->access.who.data_dir, blob_str(""), out, size);
    free(name);
}

static void on_refused(void *data, struct visit *visit, int rc, const char *detail)
{
    struct visitor *v = data;
    bool away = rc == -ERR_UNREACHABLE || rc == -ERR_TARGET_UNREACHABLE || rc == -ERR_TIMEOUT;
    char text[512];
    if (refusal_is_unconfirmed(detail)) {
        describe_unconfirmed(v->session, text, sizeof text);
        detail = text;
    }
    if (v->p->closing) {
        visit_close(visit);
    } else if ((rc == -ERR_NOT_LOGGED_IN || refusal_is_unconfirmed(detail)) &&
               !visit_request(visit)->connect) {
        refusal_put_http(rc, detail, visit_out(visit));
        visit_say(visit);
    } else {
        show(v, away || rc == -ERR_SECRET ? 502 : 403, visit_request(visit)->host,
             detail[0] == '\0' ? err_text(rc) : detail);
    }
}

static struct session *session_at(struct cluster *cluster, const struct web_site *site)
{
    struct proxy *p = cluster->p;
    struct session *s;
    LIST_FOREACH(s, &p->sessions, link)
    {
        if (s->cluster == cluster && strcmp(s->site.id, site->id) == 0) {
            return s;
        }
    }
    s = xcalloc(1, sizeof *s);
    *s = (struct session){.p = p, .cluster = cluster, .site = *site};
    const struct uuid id = uuid_new();
    uuid_format(&id, s->id);
    LIST_INSERT_HEAD(&p->sessions, s, link);
    return s;
}

static void pass(struct visitor *v, struct cluster *cluster, const struct web_site *site)
{
    struct proxy *p = v->p;
    const struct whoami *who = &cluster->access.who;
    struct session *s = session_at(cluster, site);
    if (s->tunnel == NULL && !visit_is_at(v->visit, s->id)) {
        s->tunnel = tunnel_open(&(struct tunnel_config){.loop = p->cfg.loop,
                                                        .data_dir = who->data_dir,
                                                        .device = who->device,
                                                        .node_id = who->node_id,
                                                        .resource = s->site.id,
                                                        .many = true,
                                                        .data = s,
                                                        .ended = on_session_ended,
                                                        .way = on_way});
    }
    v->session = s;
    visit_pass(v->visit, s->tunnel, s->id);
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
        web_put_pac(&v->p->own.sites, v->p->port.text, visit_out(v->visit));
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
                   "Run `rap ls` to list your resources, or ask an administrator for a grant.\n"
                   "To reach other sites directly, set your browser's automatic proxy "
                   "configuration URL to http://%s/proxy.pac.",
                   rq->host, rq->port, v->p->port.text);
    show(v, 403, rq->host, text);
}

static bool look_again(struct cluster *cluster);

/* Returns NULL if the context is unusable. */
static struct cluster *cluster_of_context(struct proxy *p, const char *context)
{
    struct cluster *cluster;
    if (strcmp(p->own.access.name, context) == 0) {
        return &p->own;
    }
    LIST_FOREACH(cluster, &p->others, link)
    {
        if (strcmp(cluster->access.name, context) == 0) {
            return cluster;
        }
    }
    cluster = xcalloc(1, sizeof *cluster);
    cluster->p = p;
    if (!context_access_init(&cluster->access, context)) {
        free(cluster);
        return NULL;
    }
    LIST_INSERT_HEAD(&p->others, cluster, link);
    return cluster;
}

/* In the proxy's own cluster, wiki.CONTEXT may also be the host name of a site's target. */
static const struct web_site *find_site(const struct cluster *cluster,
                                        const struct qualified_name *name,
                                        const struct web_request *rq)
{
    /* The host starts with NAME.ORGANIZATION, which has the length of ORGANIZATION/NAME. */
    const struct web_site *site = name->context[0] == '\0'
                                      ? NULL
                                      : web_find_name(&cluster->sites,
                                                      blob_of(rq->host, strlen(name->resource)));
    return site == NULL && cluster == &cluster->p->own ? web_find(&cluster->sites, rq) : site;
}

static void answer(struct visitor *v)
{
    const struct web_request *rq = visit_request(v->visit);
    struct qualified_name name = {.context = ""};
    const bool qualified = !rq->own && qualified_name_parse(rq->host, &name) &&
                           name.context[0] != '\0';
    struct cluster *cluster = qualified ? cluster_of_context(v->p, name.context) : &v->p->own;
    const struct web_site *site = rq->own || cluster == NULL ? NULL : find_site(cluster, &name, rq);
    const bool needs_list = wants_pac(rq) || (!rq->own && site == NULL && cluster != NULL);
    v->awaited = needs_list && look_again(cluster) ? cluster : NULL;
    if (v->awaited != NULL) {
        return;
    }
    if (rq->own) {
        answer_own(v);
    } else if (site == NULL) {
        refuse(v);
    } else if (site->tls && !rq->connect) {
        /* The site's own name and alias would lead to the proxy's own cluster. */
        struct web_site target = *site;
        if (cluster != &v->p->own) {
            text_copy(target.alias, sizeof target.alias, blob_str(rq->host));
            target.alias_port = HTTPS_PORT;
        }
        web_put_redirect(&target, rq, visit_out(v->visit));
        visit_say(v->visit);
    } else {
        pass(v, cluster, site);
    }
}

static void on_looked(void *data, int rc, struct blob doc)
{
    struct cluster *cluster = data;
    struct proxy *p = cluster->p;
    struct visitor *v;
    cluster->looking = false;
    cluster->looked_ms = clock_mono_ms();
    if (rc == 0) {
        free(cluster->sites.item);
        sites_read(doc, &cluster->sites);
    }
    LIST_FOREACH(v, &p->visitors, link)
    {
        if (v->awaited == cluster && !p->closing) {
            answer(v);
        }
    }
}

/* False: what is known is as good as new, or the cluster's node is not enrolled yet. */
static bool look_again(struct cluster *cluster)
{
    struct proxy *p = cluster->p;
    if (!cluster->looking && clock_mono_ms() - cluster->looked_ms >= LOOK_AGAIN_MS &&
        (cluster == &p->own || context_access_prepare(&cluster->access))) {
        cluster->looking = true;
        whoami_ask(p->cfg.loop, &cluster->access.who, on_looked, cluster);
    }
    return cluster->looking;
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

static void on_foreign_client(void *data, const char *text)
{
    const struct proxy *p = data;
    p->cfg.say(p->cfg.data, "proxy", text);
}

/* --- open and close --- */

int proxy_open(const struct proxy_config *cfg, struct proxy **ret, struct errmsg *em)
{
    struct proxy *p = xcalloc(1, sizeof *p);
    *p = (struct proxy){.cfg = *cfg,
                        .own = {.p = p, .sites = cfg->sites, .looked_ms = clock_mono_ms()}};
    p->own.access.who = (struct whoami){
        .data_dir = cfg->data_dir, .device = cfg->device, .node_id = cfg->node_id};
    text_copy(p->own.access.name, sizeof p->own.access.name, blob_str(cfg->context));
    LIST_INIT(&p->others);
    LIST_INIT(&p->visitors);
    LIST_INIT(&p->sessions);
    *ret = p;
    const int rc = cfg->or_near
                       ? port_listen_near(&p->port, cfg->loop,
                                          &(struct port_wish){.port = cfg->port,
                                                              .person = cfg->device->public_key},
                                          on_client, p, em)
                       : port_listen(&p->port, cfg->loop, cfg->port, on_client, p, em);
    p->port.refused = on_foreign_client;
    return rc;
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
    for (struct cluster *cluster = LIST_FIRST(&p->others), *next; cluster != NULL; cluster = next) {
        next = LIST_NEXT(cluster, link);
        context_access_fini(&cluster->access);
        free(cluster->sites.item);
        free(cluster);
    }
    free(p->own.sites.item);
    free(p);
}
