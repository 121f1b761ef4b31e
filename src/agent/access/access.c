#include "agent/access/entry_impl.h"

#include "base/clock.h"
#include "base/os/local.h"
#include "base/rng.h"

#include <unistd.h>

void access_release(struct access *a)
{
    if (--a->open > 0) {
        return;
    }
    void (*cb)(void *) = a->close_cb;
    void *data = a->close_data;
    if (a->cfg.serving != NULL) {
        a->cfg.serving->release(a);
    }
    leases_free(&a->leases);
    member_history_prune(&a->member_history, UINT64_MAX);
    free(a);
    if (cb != NULL) {
        cb(data);
    }
}

static void on_tick(uv_timer_t *t)
{
    struct access *a = t->data;
    uint64_t now_ms = clock_mono_ms();
    entry_tick(a, now_ms);
    if (a->cfg.serving != NULL) {
        a->cfg.serving->tick(a, now_ms);
    } else {
        access_config_changed(a); /* leases end by the clock, too */
    }
}

static void on_closed(uv_handle_t *h)
{
    access_release(h->data);
}

static int listen_for_clients(struct access *a, struct errmsg *em)
{
    const char *path = a->cfg.socket_path;
    CHECK(uv_pipe_init(a->cfg.loop, &a->listener, 0) == 0);
    a->listener.data = a;
    a->listening = true;
    access_hold(a);
    int rv;
    if (a->cfg.background) {
        rv = os_local_adopt_listener(&a->listener, path);
    } else {
        (void)unlink(path); /* of a process that is gone: the data directory is locked */
        rv = uv_pipe_bind(&a->listener, path);
        rv = rv != 0 ? rv : uv_pipe_chmod(&a->listener, UV_READABLE | UV_WRITABLE);
    }
    rv = rv != 0 ? rv : uv_listen((uv_stream_t *)&a->listener, CLIENTS_MAX, entry_accept);
    return rv == 0 ? 0 : errmsg_set(em, -ERR_IO, "%s: %s", path, uv_strerror(rv));
}

int access_open(const struct access_config *cfg, struct access **ret, struct errmsg *em)
{
    struct access *a = xcalloc(1, sizeof *a);
    *a = (struct access){
        .cfg = *cfg, .node_id = cfg->member->node_id, .dialled = (uint32_t)rng_u64()};
    budget_init(&a->users);
    LIST_INIT(&a->waiting);
    LIST_INIT(&a->sessions);
    LIST_INIT(&a->people);
    LIST_INIT(&a->clients);
    CHECK(uv_timer_init(cfg->loop, &a->timer) == 0);
    a->timer.data = a;
    access_hold(a);
    if (cfg->serving != NULL) {
        cfg->serving->open(a);
    }
    int rc = listen_for_clients(a, em);
    a->cfg.socket_path = NULL; /* the caller's */
    if (rc != 0) {
        access_close(a, NULL, NULL);
        return rc;
    }
    CHECK(uv_timer_start(&a->timer, on_tick, TICK_MS, TICK_MS) == 0);
    *ret = a;
    return 0;
}

void access_config_changed(struct access *a)
{
    if (a->closing) {
        return;
    }
    entry_recheck(a);
    if (a->cfg.serving != NULL) {
        a->cfg.serving->recheck(a);
    }
}

void access_counts(const struct access *a, struct access_counts *ret)
{
    *ret = a->counts;
    ret->reports = a->reports.count;
}

void access_close(struct access *a, void (*cb)(void *data), void *data)
{
    a->closing = true;
    a->close_cb = cb;
    a->close_data = data;
    access_hold(a); /* what ends at once must not free it under the others */
    entry_close(a);
    if (a->cfg.serving != NULL) {
        a->cfg.serving->close(a);
    }
    uv_close((uv_handle_t *)&a->timer, on_closed);
    if (a->listening) {
        uv_close((uv_handle_t *)&a->listener, on_closed);
    }
    access_release(a);
}
