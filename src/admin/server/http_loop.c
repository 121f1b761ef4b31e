/* Where HTTP comes in - the local socket, a loopback port for metrics, HTTPS by fabric/https/https.h - and the uv loop that drives
 * libmicrohttpd there. With http.c, http_guard.c, http_reply.c and pages.c the only file that knows that library. */
#include "admin/server/http_impl.h"
#include "admin/server/scim/exchange.h"
#include "admin/listen.h"
#include "base/log.h"
#include "fabric/https/https.h"

#include <sys/socket.h>
#include <unistd.h>
#include <utlist.h>

#define HEADERS_MAX_BYTES 16384
#define STOP_GRACE_MS 1000u
#define DOOR_AGAIN_MS 5000u
#define ACCEPTED_AT_ONCE_MAX 16 /* by one MHD_run, before who was cut off is gone */

static void on_log(void *data, const char *fmt, va_list ap)
{
    char text[256];
    (void)data;
    (void)vsnprintf(text, sizeof text, fmt, ap);
    text[strcspn(text, "\r\n\"")] = '\0';
    log_debug(LOG_ADMIN, "http", "text=\"%s\"", text);
}

/* --- the loop --- */

static void close_handles(struct http *h)
{
    wake_close(&h->wake, NULL);
    https_close(h->https);
    ingress_close(h);
    for (size_t i = 0; i < DOORS; i++) {
        if (h->doors[i].http != NULL) {
            uv_close((uv_handle_t *)&h->doors[i].poll, NULL);
        }
    }
    uv_close((uv_handle_t *)&h->timer, NULL);
    uv_close((uv_handle_t *)&h->stop_timer, NULL);
    uv_close((uv_handle_t *)&h->again, NULL);
}

static void finish_stop(struct http *h)
{
    h->stopped = true;
    h->config.ending(h->config.data);
    if (h->carry != NULL) {
        carry_close(h->carry); /* one that was on its way when http_stop ended the others */
    }
    http_tunnels_close(h);
    for (size_t i = 0; i < DOORS; i++) {
        if (h->doors[i].daemon != NULL) {
            CHECK(uv_poll_stop(&h->doors[i].poll) == 0);
            MHD_stop_daemon(h->doors[i].daemon);
            h->doors[i].daemon = NULL;
        }
    }
    close_handles(h);
}

static void on_mhd_timer(uv_timer_t *t)
{
    http_pump(container_of(t, struct http, timer));
}

void http_pump(struct http *h)
{
    MHD_UNSIGNED_LONG_LONG ms, soonest = UINT64_MAX;
    if (h->stopped) {
        return;
    }
    h->soon = false;
    for (size_t i = 0; i < DOORS; i++) {
        struct door *d = &h->doors[i];
        d->left = false;
        if (d->daemon != NULL && MHD_run(d->daemon) == MHD_YES &&
            MHD_get_timeout(d->daemon, &ms) == MHD_YES && ms < soonest) {
            soonest = ms;
        }
        /* At its limit of connections or files it listens no more, and takes that back at the beginning of the
         * next MHD_run only: no event would ever bring one about. */
        soonest = d->left ? 0 : soonest;
    }
    soonest = h->soon ? 0 : soonest; /* asked for by what the library called just now */
    if (soonest != UINT64_MAX) {
        CHECK(uv_timer_start(&h->timer, on_mhd_timer, soonest, 0) == 0);
    } else {
        CHECK(uv_timer_stop(&h->timer) == 0);
    }
    if (h->stopping && h->requests == NULL) {
        finish_stop(h);
    }
}

void http_pump_soon(struct http *h)
{
    if (!h->stopped) {
        h->soon = true;
        CHECK(uv_timer_start(&h->timer, on_mhd_timer, 0, 0) == 0);
    }
}

static void on_poll(uv_poll_t *p, int status, int events)
{
    (void)status;
    (void)events;
    http_pump(container_of(p, struct door, poll)->http);
}

static void on_wake(struct wake *w)
{
    struct http *h = container_of(w, struct http, wake);
    if (!h->stopped) {
        h->config.wake(h->config.data);
        http_pump(h);
    }
}

static void on_stop_timer(uv_timer_t *t)
{
    struct http *h = container_of(t, struct http, stop_timer);
    if (!h->stopped) {
        finish_stop(h); /* a client does not take its answer */
    }
}

void http_add(struct http *h, struct door *d, int fd, const struct addr *from)
{
    (void)MHD_add_connection(d->daemon, fd, (const struct sockaddr *)&from->ss, from->len);
    http_pump_soon(h);
}

/* From fabric/https/https.h: somebody whose handshake is done. The library takes fd, also when it fails. */
static void on_remote(void *data, int fd, const struct addr *from)
{
    struct http *h = data;
    http_add(h, &h->doors[2], fd, from);
}

void http_stop(struct http *h)
{
    if (h->stopping) {
        return;
    }
    h->stopping = true;
    CHECK(uv_timer_stop(&h->again) == 0);
    if (h->socket_path != NULL) {
        (void)unlink(h->socket_path);
    }
    if (h->https != NULL) {
        https_quiesce(h->https);
    }
    for (size_t i = 0; i < DOORS; i++) {
        int fd = h->doors[i].daemon == NULL ? -1 : MHD_quiesce_daemon(h->doors[i].daemon);
        if (fd >= 0) {
            (void)close(fd);
        }
    }
    requests_cancel(h);
    downloads_cancel(h);
    if (h->carry != NULL) {
        carry_close(h->carry);
    }
    CHECK(uv_timer_start(&h->stop_timer, on_stop_timer, STOP_GRACE_MS, 0) == 0);
}

void http_wake(struct http *h)
{
    wake_send(&h->wake);
}

uv_loop_t *http_loop(struct http *h)
{
    return &h->loop;
}

void http_run(struct http *h)
{
    CHECK(uv_run(&h->loop, UV_RUN_DEFAULT) == 0);
}

void http_free(struct http *h)
{
    CHECK(uv_loop_close(&h->loop) == 0);
    carry_free(h->carry);
    scim_server_free(h->scim);
    CHECK(pthread_mutex_destroy(&h->lock) == 0);
    free(h->socket_path);
    free(h);
}

/* Takes fd, also on an error; -1: its connections are added (on_remote). */
static int open_door(struct http *h, struct door *d, int fd, struct errmsg *em)
{
    static const size_t most[DOORS][2] = {{SERVER_CONNECTIONS_MAX, SERVER_CALLS_MAX},
                                          {METRICS_CONNECTIONS_MAX, METRICS_CALLS_MAX},
                                          {REMOTE_CONNECTIONS_MAX, REMOTE_CALLS_MAX},
                                          {REMOTE_CONNECTIONS_MAX, REMOTE_CALLS_MAX},
                                          {REMOTE_CONNECTIONS_MAX, REMOTE_CALLS_MAX}};
    d->crowd.guests_max = most[d - h->doors][0];
    d->crowd.calls_max = most[d - h->doors][1];
    unsigned limit = (unsigned)(d->crowd.guests_max + 2 * d->crowd.calls_max) + PEER_POLLS_MAX +
                     ACCEPTED_AT_ONCE_MAX +
                     (d->remote ? CARRY_MAX + API_TUNNELS_MAX + SCIM_CONNECTIONS_MAX : 0);
    const struct MHD_OptionItem where[] = {
        {fd < 0 ? MHD_OPTION_END : MHD_OPTION_LISTEN_SOCKET, fd, NULL}, {MHD_OPTION_END, 0, NULL}};
    d->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG |
            (d->remote ? MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_UPGRADE : 0),
        0, NULL, NULL, request_go_on, h, MHD_OPTION_EXTERNAL_LOGGER, on_log, h, MHD_OPTION_ARRAY,
        where, MHD_OPTION_STRICT_FOR_CLIENT, 1, MHD_OPTION_CONNECTION_LIMIT, limit,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)2 * HEADERS_MAX_BYTES,
        MHD_OPTION_URI_LOG_CALLBACK, request_new, d, MHD_OPTION_NOTIFY_COMPLETED, request_over, d,
        MHD_OPTION_NOTIFY_CONNECTION, connection_changed, d, MHD_OPTION_END);
    if (d->daemon == NULL) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return errmsg_set(em, -ERR_IO, "cannot start the HTTP server");
    }
    d->http = h;
    int epoll_fd = MHD_get_daemon_info(d->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    CHECK(uv_poll_init(&h->loop, &d->poll, epoll_fd) == 0);
    CHECK(uv_poll_start(&d->poll, UV_READABLE, on_poll) == 0);
    return 0;
}

int http_open_remote(struct http *h, struct door *d, struct errmsg *em)
{
    if (h->carry == NULL) {
        h->carry = carry_new(&h->loop, h->config.daemon->open_relay, &h->config.node_id);
    }
    return d->daemon != NULL ? 0 : open_door(h, d, -1, em);
}

int http_listen(struct http *h, int fd, struct errmsg *em)
{
    h->https = https_open(&(struct https_config){.loop = &h->loop,
                                                 .identity = h->config.identity,
                                                 .proxies = h->config.proxies,
                                                 .data = h,
                                                 .accepted = on_remote});
    https_listen(h->https, fd);
    return http_open_remote(h, &h->doors[2], em);
}

/* --- doors that others may keep closed --- */

static int open_group(struct http *h, struct errmsg *em)
{
    return listen_share(h->socket_path, h->config.group, em);
}

static int open_metrics(struct http *h, struct errmsg *em)
{
    int fd = -1;
    int rc = listen_loopback(h->config.metrics, &fd, em);
    return rc != 0 ? rc : open_door(h, &h->doors[1], fd, em);
}

/* True: it is open, or need not be. */
static bool try_door(struct http *h, struct admin_door *d,
                     int (*open)(struct http *, struct errmsg *))
{
    struct errmsg em = ERRMSG_INIT;
    if (d->at == NULL || d->open) {
        return true;
    }
    bool is_open = open(h, &em) == 0;
    if (is_open) {
        log_info(LOG_ADMIN, "listener started", "door=%s at=%s", d->name, d->at);
    } else if (strcmp(em.text, d->why.text) != 0) {
        log_warn(LOG_ADMIN, "listener failed to start, will retry", "door=%s why=\"%s\"", d->name,
                 em.text);
    }
    CHECK(pthread_mutex_lock(&h->lock) == 0);
    d->open = is_open;
    d->why = em;
    CHECK(pthread_mutex_unlock(&h->lock) == 0);
    return is_open;
}

static void on_again(uv_timer_t *t)
{
#define OPEN_(name) open_##name,
    static int (*const open[])(struct http *, struct errmsg *) = {ADMIN_DOORS(OPEN_)};
#undef OPEN_
    struct http *h = container_of(t, struct http, again);
    bool all = true;
    for (size_t i = 0; i < ADMIN_DOORS_COUNT; i++) {
        all = try_door(h, &h->state[i], open[i]) && all;
    }
    if (!all) {
        CHECK(uv_timer_start(&h->again, on_again, h->config.again_ms, 0) == 0);
    }
    /* Who waits since listen(2): the first pump arms libmicrohttpd's epoll set. */
    CHECK(uv_timer_start(&h->timer, on_mhd_timer, 0, 0) == 0);
}

void http_doors(struct http *h, struct admin_door ret[ADMIN_DOORS_COUNT])
{
    CHECK(pthread_mutex_lock(&h->lock) == 0);
    memcpy(ret, h->state, sizeof h->state);
    CHECK(pthread_mutex_unlock(&h->lock) == 0);
}

int http_open(const struct http_config *config, struct http **ret, struct errmsg *em)
{
    struct http *h = xcalloc(1, sizeof *h);
    int fd = -1;
    int rc = config->socket_path == NULL ? 0 : listen_unix(config->socket_path, &fd, em);
    if (rc != 0) {
        free(h);
        return rc;
    }
    h->config = *config;
    h->download_shares = (struct share_table){.what = "concurrent package downloads",
                                              .limit = DOWNLOADS_MAX,
                                              .party_max = DOWNLOADS_PER_ADDRESS_MAX};
    if (h->config.deadline_ms == 0) {
        h->config.deadline_ms = SERVER_DEADLINE_MS;
    }
    h->config.again_ms = config->again_ms == 0 ? DOOR_AGAIN_MS : config->again_ms;
    h->socket_path = fd < 0 ? NULL : xstrdup(config->socket_path);
    h->state[ADMIN_DOOR_group] = (struct admin_door){.name = "group", .at = config->group};
    h->state[ADMIN_DOOR_metrics] = (struct admin_door){.name = "metrics", .at = config->metrics};
    CHECK(pthread_mutex_init(&h->lock, NULL) == 0);
    CHECK(uv_loop_init(&h->loop) == 0);
    wake_init(&h->wake, &h->loop, on_wake);
    CHECK(uv_timer_init(&h->loop, &h->timer) == 0);
    CHECK(uv_timer_init(&h->loop, &h->stop_timer) == 0);
    CHECK(uv_timer_init(&h->loop, &h->again) == 0);
    h->doors[1].metrics = true;
    h->doors[2].remote = h->doors[3].remote = h->doors[3].ingress = true;
    h->doors[DOOR_TUNNEL].remote = h->doors[DOOR_TUNNEL].tunnel = true;
    h->tunnel_crowd.guests_max = API_TUNNELS_MAX;
    rc = fd < 0 ? 0 : open_door(h, &h->doors[0], fd, em);
    if (rc != 0) {
        finish_stop(h);
        (void)unlink(config->socket_path);
        (void)uv_run(&h->loop, UV_RUN_DEFAULT);
        http_free(h);
        return rc;
    }
    on_again(&h->again);
    *ret = h;
    return 0;
}
