#include "node/supervise.h"

#include "node/node_impl.h"

#include "base/log.h"
#include "base/notify.h"

#include <signal.h>

static void say_ready(const struct node *n)
{
    char lines[512];
    (void)snprintf(lines, sizeof lines, "READY=1\nSTATUS=%s of cluster %s, %s at %s",
                   n->member->node_name, n->member->cluster_name,
                   n->authority != NULL ? "an authority" : "a node", n->member->listen);
    notify_send(lines);
}

/* Runs on the loop, so a node whose loop stands still is silent, and the manager starts it anew. */
static void on_watchdog(uv_timer_t *t)
{
    (void)t;
    notify_send("WATCHDOG=1");
}

/* Reads anew what may have changed on the host. A terminal that goes away sends SIGHUP, too, and the node goes on. */
static void on_sighup(uv_signal_t *h, int signum)
{
    struct node *n = h->data;
    struct errmsg em = ERRMSG_INIT;
    struct cli_reloaded now = {.later = ""};
    (void)signum;
    int reopened = log_reopen(&em);
    log_info(LOG_BASE, "hang-up", "next=\"continuing\"");
    if (reopened != 0) {
        log_warn(LOG_BASE, "cannot reopen the log file", "why=\"%s\"", em.text);
    }
    if (n->options->reload == NULL) {
        return;
    }
    notify_reloading();
    int rc = n->options->reload(n->options->data, &now, &em);
    if (rc == 0) {
        n->overlay_on = now.overlay;
        n->synthetic_on = now.synthetic;
        node_configure(n);
        log_info(LOG_BASE, "configuration reloaded", "after_restart=\"%s\"", now.later);
    } else {
        log_error(LOG_BASE, "cannot reload the configuration, keeping the previous settings",
                  "why=\"%s\"", em.text);
    }
    say_ready(n);
}

static void on_stop(uv_signal_t *h, int signum)
{
    log_info(LOG_BASE, "stopping", "signal=%d", signum);
    node_stop(h->data);
}

static void heed(struct node *n, uv_signal_t *h, int signum, uv_signal_cb cb)
{
    CHECK(uv_signal_init(&n->loop, h) == 0);
    h->data = n;
    CHECK(uv_signal_start(h, cb, signum) == 0);
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    uint64_t every_ms = notify_watchdog_ms() / 4;
    heed(n, &n->supervise.sigint, SIGINT, on_stop);
    heed(n, &n->supervise.sigterm, SIGTERM, on_stop);
    heed(n, &n->supervise.sighup, SIGHUP, on_sighup);
    CHECK(uv_timer_init(&n->loop, &n->supervise.watchdog) == 0);
    if (every_ms > 0) {
        CHECK(uv_timer_start(&n->supervise.watchdog, on_watchdog, 0, every_ms) == 0);
    }
    say_ready(n);
    return 0;
}

static void part_close(struct node *n)
{
    if (!n->restart && !n->updates.again) { /* else the service goes on */
        notify_send("STOPPING=1");
    }
    uv_close((uv_handle_t *)&n->supervise.sigint, NULL);
    uv_close((uv_handle_t *)&n->supervise.sigterm, NULL);
    uv_close((uv_handle_t *)&n->supervise.sighup, NULL);
    uv_close((uv_handle_t *)&n->supervise.watchdog, NULL);
}

const struct part supervise_part = {.open = part_open, .close = part_close};
