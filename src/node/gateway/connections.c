/* TCP connections of devices to services. A device has one session for each service that it uses. */
#include "node/gateway/gateway_impl.h"

#include "base/log.h"
#include "base/share.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#define CONNECTIONS_MAX 2000 /* the node gives one Unix user half of its 4,096 */
#define SESSION_IDLE_MS 30000
#define KEEPALIVE_S 7200 /* a sleeping phone keeps its connections for this long */
#define ENDPOINT_AGE_MS 1000 /* for a connection that may join an open session */
#define ACCEPTS_PER_TURN 32
#define OPTION_ORIGINAL_DST 80 /* SO_ORIGINAL_DST */

struct waiting_connection {
    int fd;
    STAILQ_ENTRY(waiting_connection) link;
};

struct service_session {
    struct gateway_device *device;
    struct uuid resource_id;
    char resource[UUID_TEXT_MAX];
    char source[IP_TEXT_MAX_BYTES + 1]; /* the device's address when the session began */
    struct tunnel *tunnel;              /* NULL: it waits for that address, or is closed */
    bool open;
    bool closed; /* it is freed once its connections have ended */
    /* Until the session is open, each stream would send its own lease request. */
    STAILQ_HEAD(, waiting_connection) waiting;
    unsigned connections;         /* including the waiting ones */
    uint64_t created_ms, used_ms; /* of the loop */
    LIST_ENTRY(service_session) link;
};

static void on_connection_ended(void *data, int rc, const char *detail)
{
    struct service_session *s = data;
    (void)rc;
    (void)detail;
    s->connections--;
    s->device->connections--;
    s->device->gateway->status.connections--;
    s->used_ms = uv_now(&s->device->gateway->loop);
}

static void start_stream(struct service_session *s, int fd)
{
    uv_tcp_t *socket = xcalloc(1, sizeof *socket);
    CHECK(uv_tcp_init(&s->device->gateway->loop, socket) == 0 && uv_tcp_open(socket, fd) == 0);
    (void)uv_tcp_nodelay(socket, 1); /* fails only for a connection that was reset */
    tunnel_add(s->tunnel, &(struct tunnel_stream){.in = (uv_stream_t *)socket,
                                                  .out = (uv_stream_t *)socket,
                                                  .handles = socket,
                                                  .free_handles = free,
                                                  .data = s,
                                                  .ended = on_connection_ended});
}

/* Starts the waiting connections, or resets them if the session is closed. */
static void release_waiting(struct service_session *s)
{
    while (!STAILQ_EMPTY(&s->waiting)) {
        struct waiting_connection *w = STAILQ_FIRST(&s->waiting);
        STAILQ_REMOVE_HEAD(&s->waiting, link);
        if (s->tunnel != NULL) {
            start_stream(s, w->fd);
        } else {
            (void)close(w->fd);
            on_connection_ended(s, 0, "");
        }
        free(w);
    }
}

static void on_session_opened(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct service_session *s = data;
    (void)detail;
    (void)lease_id;
    if (rc == 0) {
        s->open = true;
        release_waiting(s);
    }
}

static void close_session(struct service_session *s)
{
    struct tunnel *tunnel = s->tunnel;
    s->tunnel = NULL;
    s->closed = true;
    if (tunnel != NULL) {
        tunnel_close(tunnel);
    }
    release_waiting(s);
}

static void on_session_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct service_session *s = data;
    (void)lease_id;
    if (rc != 0) {
        log_info(LOG_AGENT, "session of a WireGuard device ended",
                 "device=%s resource=%s why=\"%s\"", s->device->label, s->resource, detail);
    }
    close_session(s);
}

static void open_session(struct service_session *s)
{
    if (s->tunnel != NULL || s->closed ||
        !gateway_has_endpoints(s->device->gateway, s->created_ms)) {
        return;
    }
    struct tunnel_config config = device_tunnel_config(s->device, s->resource);
    config.many = true;
    config.data = s;
    config.opened = on_session_opened;
    config.ended = on_session_ended;
    memcpy(s->source, s->device->source, sizeof s->source);
    s->tunnel = tunnel_open(&config);
}

/* A session is recorded with one address, so a device that has roamed gets a new one for new connections. */
static bool is_from_old_address(const struct service_session *s)
{
    return s->tunnel != NULL && strcmp(s->source, s->device->source) != 0;
}

/* Returns NULL if the device opens too many sessions. */
static struct service_session *session_for(struct gateway_device *d, const struct uuid *resource_id)
{
    struct service_session *s;
    LIST_FOREACH(s, &d->sessions, link)
    {
        if (!s->closed && !is_from_old_address(s) && uuid_equal(&s->resource_id, resource_id)) {
            return s;
        }
    }
    if (!device_may_open_session(d)) {
        return NULL;
    }
    s = xcalloc(1, sizeof *s);
    *s = (struct service_session){
        .device = d, .resource_id = *resource_id, .created_ms = uv_now(&d->gateway->loop)};
    STAILQ_INIT(&s->waiting);
    uuid_format(resource_id, s->resource);
    LIST_INSERT_HEAD(&d->sessions, s, link);
    open_session(s);
    return s;
}

bool connections_have_room(const struct gateway_device *d)
{
    struct gateway_status *status = &d->gateway->status;
    const bool has_room = has_share(d->connections, status->connections, CONNECTIONS_MAX);
    status->limited_connections += !has_room;
    return has_room;
}

static void add_connection(struct service_session *s, int fd)
{
    s->connections++;
    s->device->connections++;
    s->device->gateway->status.connections++;
    if (s->open) {
        start_stream(s, fd);
        return;
    }
    struct waiting_connection *w = xcalloc(1, sizeof *w);
    w->fd = fd;
    STAILQ_INSERT_TAIL(&s->waiting, w, link);
}

/* The rights are checked again, because they may have changed since the SYN. Returns false if the caller keeps `fd`. */
static bool take_connection(struct gateway *g, int fd, const struct addr *peer)
{
    struct sockaddr_in original = {.sin_port = 0};
    socklen_t size = sizeof original;
    uint32_t source = 0;
    struct gateway_device *d = addr_ipv4(peer, &source) ? devices_find(g, source) : NULL;
    if (d == NULL || getsockopt(fd, IPPROTO_IP, OPTION_ORIGINAL_DST, &original, &size) != 0) {
        return false;
    }
    if (d == &g->probe) {
        (void)send(fd, "", 1, MSG_NOSIGNAL); /* the doctor reports a missing byte */
        return false;
    }
    const uint32_t address = ntohl(original.sin_addr.s_addr);
    if (address == gateway_dns_address(g)) {
        const struct linger orderly = {.l_onoff = 0};
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &orderly, sizeof orderly); /* cannot fail */
        dns_forwarder_adopt(g->forwarder, fd, peer);
        return true;
    }
    const struct gateway_service *service = catalog_find_address(d, address);
    if (service == NULL || service->port != ntohs(original.sin_port) || !connections_have_room(d)) {
        return false;
    }
    struct service_session *s = session_for(d, &service->row.resource_id);
    if (s != NULL) {
        add_connection(s, fd);
    }
    return s != NULL;
}

static void on_connections(uv_poll_t *poll, int status, int events)
{
    struct gateway *g = poll->data;
    (void)status;
    (void)events;
    if (!gateway_has_endpoints(g, uv_now(&g->loop) - ENDPOINT_AGE_MS)) {
        (void)uv_poll_stop(poll); /* cannot fail */
        return;
    }
    for (int i = 0; i < ACCEPTS_PER_TURN; i++) {
        struct addr peer = {.len = sizeof peer.ss};
        const int fd = accept4(g->listener, (struct sockaddr *)&peer.ss, &peer.len,
                               SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0) {
            return;
        }
        if (!take_connection(g, fd, &peer)) {
            (void)close(fd);
        }
    }
}

/* The address exists only once rap-net knows the port. Accepted sockets inherit SO_LINGER, so closing one resets it. They
 * also inherit the keepalive, because a device that turns its tunnel off closes nothing. */
int connections_listen(struct gateway *g, uint16_t *ret_port, struct errmsg *em)
{
    const int on = 1, idle_s = KEEPALIVE_S;
    const struct linger reset = {.l_onoff = 1};
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr = {htonl(gateway_listener_address(g))}};
    socklen_t size = sizeof at;
    g->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (g->listener < 0 || setsockopt(g->listener, IPPROTO_IP, IP_FREEBIND, &on, sizeof on) != 0 ||
        setsockopt(g->listener, SOL_SOCKET, SO_LINGER, &reset, sizeof reset) != 0 ||
        setsockopt(g->listener, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on) != 0 ||
        setsockopt(g->listener, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s) != 0 ||
        bind(g->listener, (const struct sockaddr *)&at, sizeof at) != 0 ||
        listen(g->listener, SOMAXCONN) != 0 ||
        getsockname(g->listener, (struct sockaddr *)&at, &size) != 0) {
        return errmsg_set(em, -ERR_IO, "cannot open the gateway's listener: %s", strerror(errno));
    }
    CHECK(uv_poll_init(&g->loop, &g->listener_poll, g->listener) == 0);
    g->listener_poll.data = g;
    CHECK(uv_poll_start(&g->listener_poll, UV_READABLE, on_connections) == 0);
    *ret_port = ntohs(at.sin_port);
    return 0;
}

void connections_resume(struct gateway *g)
{
    const struct gateway_device *d;
    struct service_session *s;
    if (!uv_is_active((uv_handle_t *)&g->listener_poll)) {
        CHECK(uv_poll_start(&g->listener_poll, UV_READABLE, on_connections) == 0);
    }
    LIST_FOREACH(d, &g->devices, link)
    {
        LIST_FOREACH(s, &d->sessions, link)
        {
            open_session(s);
        }
    }
}

void connections_renew_leases(struct gateway_device *d)
{
    const struct service_session *s;
    LIST_FOREACH(s, &d->sessions, link)
    {
        if (s->tunnel != NULL) {
            tunnel_renew_lease(s->tunnel);
        }
    }
}

void connections_sweep(struct gateway_device *d)
{
    for (struct service_session *s = LIST_FIRST(&d->sessions), *next; s != NULL; s = next) {
        next = LIST_NEXT(s, link);
        if (catalog_find_id(d, &s->resource_id) == NULL ||
            (s->connections == 0 && (is_from_old_address(s) ||
                                     uv_now(&d->gateway->loop) - s->used_ms >= SESSION_IDLE_MS))) {
            close_session(s);
        }
        if (s->closed && s->connections == 0) {
            LIST_REMOVE(s, link);
            free(s);
        }
    }
}
