/* Two sites: hosts of a network to which this node leads reach another one by this node. For each there is a `rap connect --share` of
 * this node's own, as somebody would run it here by hand:
 *
 *   host ── router ── this node: rap connect ══ the node that leads to the other network ── host
 *
 * A node that only may lead to the first network has it, too, so that it can take over at once. */
#include "node/node_impl.h"

#include "base/log.h"
#include "base/text.h"
#include "wire/vpn_routes.h"

#include <signal.h>

#define AGAIN_MS 3000

struct join {
    struct joins *all;
    char from[VPN_NETWORK_MAX_BYTES + 1], to[NAME_MAX_BYTES + 1];
    uv_process_t process;
    uv_timer_t again;
    bool runs, wanted;
    LIST_ENTRY(join) link;
};

struct joins {
    struct node *n;
    LIST_HEAD(, join) list;
    bool closing;
};

static void begin(struct join *j);

static void on_freed(uv_handle_t *h)
{
    struct join *j = h->data;
    struct joins *all = j->all;
    LIST_REMOVE(j, link);
    free(j);
    if (all->closing && LIST_EMPTY(&all->list)) {
        struct node *n = all->n;
        free(all);
        node_let_go(n);
    }
}

static void forget(struct join *j)
{
    if (!uv_is_closing((uv_handle_t *)&j->again)) {
        uv_close((uv_handle_t *)&j->again, on_freed);
    }
}

static void on_again(uv_timer_t *t)
{
    begin(t->data);
}

static void on_closed(uv_handle_t *h)
{
    struct join *j = h->data;
    j->runs = false;
    if (!j->wanted) {
        forget(j);
    } else {
        CHECK(uv_timer_start(&j->again, on_again, AGAIN_MS, 0) == 0);
    }
}

static void on_exit_(uv_process_t *p, int64_t status, int signum)
{
    const struct join *j = p->data;
    if (j->wanted) {
        log_warn(LOG_AGENT, "site-to-site connection failed",
                 "from=%s to=%s status=%lld signal=%d next=\"retrying in %d s\"", j->from, j->to,
                 (long long)status, signum, AGAIN_MS / 1000);
    }
    uv_close((uv_handle_t *)p, on_closed);
}

static void begin(struct join *j)
{
    char *args[] = {"rap",
                    "connect",
                    j->to,
                    "--share",
                    j->from,
                    "--data-dir",
                    (char *)(uintptr_t)j->all->n->member->data_dir,
                    NULL};
    uv_stdio_container_t stdio[] = {
        {.flags = UV_IGNORE}, {.flags = UV_IGNORE}, {.flags = UV_INHERIT_FD, .data.fd = 2}};
    const uv_process_options_t options = {.exit_cb = on_exit_,
                                          .file = "/proc/self/exe",
                                          .args = args,
                                          .stdio_count = ARRAY_SIZE(stdio),
                                          .stdio = stdio};
    if (!j->wanted) {
        forget(j);
        return;
    }
    j->runs = true;
    j->process.data = j;
    if (uv_spawn(&j->all->n->loop, &j->process, &options) != 0) {
        uv_close((uv_handle_t *)&j->process, on_closed);
    }
}

static void end(struct join *j)
{
    j->wanted = false;
    if (!j->runs) {
        forget(j);
    } else if (!uv_is_closing((uv_handle_t *)&j->process)) {
        (void)uv_process_kill(&j->process, SIGTERM);
    }
}

static void want(struct joins *all, struct blob from, struct blob to)
{
    struct join *j;
    char f[sizeof j->from], t[sizeof j->to];
    text_copy(f, sizeof f, from);
    text_copy(t, sizeof t, to);
    LIST_FOREACH(j, &all->list, link)
    {
        if (strcmp(j->from, f) == 0 && strcmp(j->to, t) == 0 &&
            !uv_is_closing((uv_handle_t *)&j->again)) {
            j->wanted = true;
            return;
        }
    }
    j = xcalloc(1, sizeof *j);
    *j = (struct join){.all = all, .wanted = true};
    memcpy(j->from, f, sizeof f);
    memcpy(j->to, t, sizeof t);
    LIST_INSERT_HEAD(&all->list, j, link);
    CHECK(uv_timer_init(&all->n->loop, &j->again) == 0);
    j->again.data = j;
    CHECK(uv_timer_start(&j->again, on_again, 0, 0) == 0);
}

static void read_config(struct joins *all, const struct config *cfg)
{
    struct config_iter it;
    struct config_vpn v;
    struct mp_reader r;
    config_iter_init(&it, cfg->body.vpns);
    while (config_next(&it, &config_vpn_desc, &v) == 1) {
        config_vpn_unveil(&v);
        mp_reader_init(&r, v.joined.raw);
        for (uint32_t i = 0; i < v.joined.count && !vpn_is_internet(v.network); i++) {
            struct blob to = mp_get_str(&r, NAME_MAX_BYTES);
            if (r.err == 0) {
                want(all, v.real_network.len > 0 ? v.real_network : v.network, to);
            }
        }
    }
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct join *j, *next;
    (void)mesh;
    if (n->joins == NULL) {
        return;
    }
    LIST_FOREACH(j, &n->joins->list, link)
    {
        j->wanted = false;
    }
    if (cfg != NULL && node_may_serve(n)) {
        read_config(n->joins, cfg);
    }
    for (j = LIST_FIRST(&n->joins->list); j != NULL; j = next) {
        next = LIST_NEXT(j, link);
        if (!j->wanted) {
            end(j);
        }
    }
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    n->joins = xcalloc(1, sizeof *n->joins);
    n->joins->n = n;
    LIST_INIT(&n->joins->list);
    return 0;
}

static void part_close(struct node *n)
{
    struct joins *all = n->joins;
    struct join *j, *next;
    n->joins = NULL;
    if (LIST_EMPTY(&all->list)) {
        free(all);
        return;
    }
    all->closing = true;
    node_hold(n);
    for (j = LIST_FIRST(&all->list); j != NULL; j = next) {
        next = LIST_NEXT(j, link);
        end(j);
    }
}

const struct part joins_part = {.open = part_open, .configure = configure, .close = part_close};
