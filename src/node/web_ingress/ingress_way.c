/* One connection from the ingress to an authority. */
#include "node/web_ingress/ingress.h"

#include "fabric/piped.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

struct way {
    struct node *n;
    struct ingress *in;
    unsigned *ways;
    void (*way_over)(struct ingress *in);
    struct tunnel_stream s;
    struct piped *piped; /* NULL: to this very node */
    struct web_open hello;
    char from[ADDR_TEXT_MAX], console[512];
    uv_timer_t later; /* nothing is called inside of ingress_way_add */
    int rc;
};

static void way_over(struct way *w, int rc)
{
    w->s.ended(w->s.data, rc, err_text(rc));
    --*w->ways;
    w->way_over(w->in);
    free(w);
}

static void on_opened(void *data, struct piped *p)
{
    struct way *w = data;
    struct blob none = blob_of(NULL, 0);
    if (w->s.in == NULL) {
        w->s.opened(w->s.data, &w->s, &none);
    }
    piped_attach(p, w->s.in);
}

static void on_ended(void *data, int rc)
{
    way_over(data, rc);
}

/* The other end of what the visit has made is the authority's. */
static void join_own(struct way *w)
{
    struct admin_guest g = {.kind = w->hello.kind};
    struct blob none = blob_of(NULL, 0);
    uv_os_fd_t fd = -1;
    if (w->s.in == NULL) {
        w->s.opened(w->s.data, &w->s, &none);
    }
    CHECK(uv_fileno((uv_handle_t *)w->s.in, &fd) == 0);
    g.fd = fcntl(fd, F_DUPFD_CLOEXEC, 0); /* no workload gets somebody's connection */
    (void)addr_parse(w->from, &g.from, NULL);
    (void)snprintf(g.console, sizeof g.console, "%s", w->console);
    if (g.fd >= 0 && w->n->admin != NULL) {
        admin_take(w->n->admin, &g);
    } else if (g.fd >= 0) {
        (void)close(g.fd);
    }
    uv_close((uv_handle_t *)w->s.in, (uv_close_cb)free);
}

static void on_later_closed(uv_handle_t *h)
{
    struct way *w = h->data;
    way_over(w, w->rc);
}

static void on_later(uv_timer_t *t)
{
    struct way *w = t->data;
    if (w->rc == 0) {
        join_own(w);
    }
    uv_close((uv_handle_t *)t, on_later_closed);
}

static int begin(struct way *w, const struct uuid *authority)
{
    struct buf hello;
    buf_init(&hello, PIPED_HELLO_MAX);
    msg_encode(&web_open_desc, &w->hello, &hello);
    const struct piped_config cfg = {
        .loop = &w->n->loop, .data = w, .opened = on_opened, .ended = on_ended};
    int rc = hello.err != 0 ? hello.err
                            : piped_open(w->n->fabric, authority, INGRESS_SERVICE, buf_blob(&hello),
                                         &cfg, &w->piped);
    buf_fini(&hello);
    return rc;
}

void ingress_way_add(void *to, const struct tunnel_stream *s)
{
    const struct ingress_to *t = to;
    struct way *w = xcalloc(1, sizeof *w);
    *w = (struct way){.n = t->n,
                      .in = t->in,
                      .ways = t->ways,
                      .way_over = t->way_over,
                      .s = *s,
                      .hello = t->hello};
    (void)snprintf(w->from, sizeof w->from, "%.*s", (int)t->hello.from.len,
                   (const char *)t->hello.from.data);
    (void)snprintf(w->console, sizeof w->console, "%.*s", (int)t->hello.console.len,
                   (const char *)t->hello.console.data);
    ++*w->ways;
    bool own = uuid_equal(&t->authority, &w->n->member->node_id);
    w->rc = own ? 0 : begin(w, &t->authority);
    if (own || w->rc != 0) {
        CHECK(uv_timer_init(&w->n->loop, &w->later) == 0);
        w->later.data = w;
        CHECK(uv_timer_start(&w->later, on_later, 0, 0) == 0);
    }
}
