#include "vpn/dns/forwarder.h"

#include "vpn/dns/socket.h"
#include "wire/dns.h"

#include <errno.h>
#include <sys/queue.h>
#include <unistd.h>

#define LISTENERS_MAX 4
#define BIND_ATTEMPTS 16
#define BACKLOG 64
#define READS_PER_TURN 32
#define UDP_QUERY_MAX_BYTES 4096
#define IDLE_MS 10000
#define SWEEP_MS 1000
#define PREFERRED_MS 30000
#define OVERDUE_MS 500
#define TYPE_IXFR 251
#define TYPE_AXFR 252
#define OPTION_ORIGINAL_DST 80 /* SO_ORIGINAL_DST and IP6T_SO_ORIGINAL_DST */

struct listener {
    struct dns_forwarder *forwarder;
    struct dns_socket *socket;
};

/* The pending queries of one host for one upstream, the oldest first. An empty queue is freed. */
struct queue {
    struct addr host, upstream; /* the first server of the route */
    size_t count;
    TAILQ_HEAD(, client) clients;
    LIST_ENTRY(queue) link;
};

/* A pending UDP query, or a TCP connection. A connection has one query at a time. */
struct client {
    struct dns_forwarder *forwarder;
    struct addr address;
    int udp_fd; /* the listener that the query arrived on; -1: it was submitted */
    struct dns_socket *connection; /* NULL: UDP */
    struct dns_exchange *exchange;
    uint8_t failure[DNS_MESSAGE_MAX]; /* the response if no server answers */
    size_t failure_bytes;
    bool transfer; /* the response may have many messages */
    struct addr first_server;
    struct buf output;
    size_t output_sent;
    uint64_t active_ms;
    struct queue *queue; /* NULL: it waits for no server */
    TAILQ_ENTRY(client) in_queue;
    LIST_ENTRY(client) link;
};

struct dns_forwarder {
    struct dns_forwarder_config cfg;
    struct listener listeners[LISTENERS_MAX];
    LIST_HEAD(, client) clients;
    LIST_HEAD(, queue) queues;
    struct addr preferred;
    uint64_t preferred_until_ms;
    uv_timer_t sweep;
};

/* --- queues --- */

static struct queue *find_queue(const struct dns_forwarder *f, const struct addr *host,
                                const struct addr *upstream)
{
    struct queue *q = LIST_FIRST(&f->queues);
    while (q != NULL && !(addr_same_host(&q->host, host) && addr_equal(&q->upstream, upstream))) {
        q = LIST_NEXT(q, link);
    }
    return q;
}

/* If `host` is not NULL, only its queues count. */
static struct queue *longest_queue(const struct dns_forwarder *f, const struct addr *host)
{
    struct queue *longest = NULL;
    for (struct queue *q = LIST_FIRST(&f->queues); q != NULL; q = LIST_NEXT(q, link)) {
        if ((host == NULL || addr_same_host(&q->host, host)) &&
            (longest == NULL || q->count > longest->count)) {
            longest = q;
        }
    }
    return longest;
}

static void join_queue(struct client *c, const struct addr *upstream)
{
    c->queue = find_queue(c->forwarder, &c->address, upstream);
    if (c->queue == NULL) {
        c->queue = xcalloc(1, sizeof *c->queue);
        *c->queue = (struct queue){.host = c->address, .upstream = *upstream};
        TAILQ_INIT(&c->queue->clients);
        LIST_INSERT_HEAD(&c->forwarder->queues, c->queue, link);
    }
    TAILQ_INSERT_TAIL(&c->queue->clients, c, in_queue);
    c->queue->count++;
}

static void end_exchange(struct client *c)
{
    struct queue *q = c->queue;
    dns_exchange_free(c->exchange);
    c->exchange = NULL;
    c->queue = NULL;
    if (q != NULL) {
        TAILQ_REMOVE(&q->clients, c, in_queue);
        if (--q->count == 0) {
            LIST_REMOVE(q, link);
            free(q);
        }
    }
}

/* --- clients --- */

static struct client *client_new(struct dns_forwarder *f, const struct addr *from, int udp_fd)
{
    struct client *c = xcalloc(1, sizeof *c);
    *c = (struct client){
        .forwarder = f, .address = *from, .udp_fd = udp_fd, .active_ms = uv_now(f->cfg.loop)};
    buf_init(&c->output, DNS_FRAME_MAX_BYTES + 1);
    LIST_INSERT_HEAD(&f->clients, c, link);
    return c;
}

static void client_free(struct client *c)
{
    LIST_REMOVE(c, link);
    end_exchange(c);
    dns_socket_close(c->connection);
    buf_fini(&c->output);
    free(c);
}

/* Returns the connection that has been idle longest, or NULL. If `host` is not NULL, only its connections count. */
static struct client *find_idle(const struct dns_forwarder *f, const struct addr *host)
{
    struct client *oldest = NULL;
    for (struct client *c = LIST_FIRST(&f->clients); c != NULL; c = LIST_NEXT(c, link)) {
        if (c->exchange == NULL && (host == NULL || addr_same_host(&c->address, host)) &&
            (oldest == NULL || c->active_ms <= oldest->active_ms)) {
            oldest = c;
        }
    }
    return oldest;
}

static void send_datagram(const struct dns_forwarder *f, int fd, const struct addr *to,
                          struct blob response)
{
    if (response.len > 0 && fd < 0) {
        f->cfg.respond(f->cfg.data, to, response);
    } else if (response.len > 0) { /* the client repeats a query whose response is lost */
        (void)sendto(fd, response.data, response.len, 0, (const struct sockaddr *)&to->ss, to->len);
    }
}

/* Fails the oldest query of the queue, in favour of a query for the queue `own`. In a burst for a working server, the earlier queries
 * stay, because their responses are on the way. */
static bool displace(const struct dns_forwarder *f, const struct queue *q, const struct queue *own)
{
    struct client *oldest = q == NULL ? NULL : TAILQ_FIRST(&q->clients);
    if (oldest == NULL || (q->count <= (own == NULL ? 0 : own->count) + 1 &&
                           uv_now(f->cfg.loop) - oldest->active_ms < OVERDUE_MS)) {
        return false;
    }
    if (oldest->connection == NULL) {
        send_datagram(f, oldest->udp_fd, &oldest->address,
                      blob_of(oldest->failure, oldest->failure_bytes));
    }
    client_free(oldest);
    return true;
}

static bool make_room_in_queue(const struct dns_forwarder *f, const struct addr *from,
                               const struct addr *upstream)
{
    const struct queue *q = find_queue(f, from, upstream);
    return q == NULL || f->cfg.queries_per_upstream_max == 0 ||
           q->count < f->cfg.queries_per_upstream_max || displace(f, q, q);
}

/* For a new client. `upstream` is NULL for a connection, which has no query yet. */
static bool make_room(struct dns_forwarder *f, const struct addr *from, const struct addr *upstream)
{
    size_t all = 0, same_host = 0;
    for (const struct client *c = LIST_FIRST(&f->clients); c != NULL; c = LIST_NEXT(c, link)) {
        all++;
        same_host += addr_same_host(&c->address, from);
    }
    const struct addr *full_host = same_host >= f->cfg.clients_per_host_max ? from : NULL;
    if (full_host == NULL && all < f->cfg.clients_max) {
        return true;
    }
    struct client *idle = find_idle(f, full_host);
    if (idle != NULL) {
        client_free(idle);
        return true;
    }
    return displace(f, longest_queue(f, full_host),
                    upstream == NULL ? NULL : find_queue(f, from, upstream));
}

static void flush_output(struct client *c)
{
    const ssize_t n = send(c->connection->fd, c->output.data + c->output_sent,
                           c->output.len - c->output_sent, MSG_NOSIGNAL);
    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        client_free(c);
        return;
    }
    c->output_sent += n < 0 ? 0 : (size_t)n;
    if (c->output_sent < c->output.len) {
        dns_socket_wait(c->connection, UV_WRITABLE);
        return;
    }
    buf_clear(&c->output);
    c->output_sent = 0;
    c->active_ms = uv_now(c->forwarder->cfg.loop);
    dns_socket_wait(c->connection, UV_READABLE);
    if (c->exchange != NULL) {
        dns_exchange_continue(c->exchange);
    }
}

static void note_winner(struct client *c, const struct addr *server)
{
    struct dns_forwarder *f = c->forwarder;
    if (server != NULL && !addr_equal(server, &c->first_server)) {
        f->preferred = *server;
        f->preferred_until_ms = uv_now(f->cfg.loop) + PREFERRED_MS;
    }
}

static void on_response(void *data, struct blob response, const struct addr *server)
{
    struct client *c = data;
    note_winner(c, server);
    if (response.len == 0) {
        response = blob_of(c->failure, c->failure_bytes);
    }
    if (c->connection == NULL) {
        send_datagram(c->forwarder, c->udp_fd, &c->address, response);
    }
    if (c->connection == NULL || response.len == 0) {
        client_free(c);
        return;
    }
    dns_frame_add(&c->output, response);
    c->failure_bytes = 0;
    if (!c->transfer || server == NULL) {
        end_exchange(c);
    }
    flush_output(c);
}

/* --- queries --- */

static bool read_original_destination(int fd, struct addr *ret)
{
    struct addr local = {.len = sizeof local.ss};
    if (getsockname(fd, (struct sockaddr *)&local.ss, &local.len) != 0) {
        return false;
    }
    const bool ipv6 = local.ss.ss_family == AF_INET6;
    *ret = (struct addr){.len = local.len};
    if (getsockopt(fd, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, OPTION_ORIGINAL_DST, &ret->ss,
                   &ret->len) != 0) {
        return false;
    }
    if (ipv6) { /* a link-local server is on the link of the address that the client used */
        ((struct sockaddr_in6 *)&ret->ss)->sin6_scope_id = ((const struct sockaddr_in6 *)&local.ss)
                                                               ->sin6_scope_id;
    }
    return addr_port(ret) == DNS_PORT;
}

static void put_preferred_first(const struct dns_forwarder *f, struct dns_servers *list)
{
    for (size_t i = 1; i < list->count && uv_now(f->cfg.loop) < f->preferred_until_ms; i++) {
        if (addr_equal(&list->at[i], &f->preferred)) {
            memmove(&list->at[1], &list->at[0], i * sizeof list->at[0]);
            list->at[0] = f->preferred;
        }
    }
}

/* What happens to one query. */
struct plan {
    struct dns_route route;
    uint8_t response[DNS_MESSAGE_MAX]; /* if the route has no servers, or none answers */
    size_t response_bytes;
    bool transfer;
};

static void make_plan(const struct dns_forwarder *f, const struct addr *from,
                      const struct dns_socket *connection, struct blob message, struct plan *ret)
{
    struct dns_query query = {.type = 0};
    struct addr original;
    const bool parsed = dns_parse_query(message.data, message.len, &query);
    *ret = (struct plan){.transfer = query.type == TYPE_AXFR || query.type == TYPE_IXFR};
    struct dns_request request = {.name = query.name,
                                  .client = from,
                                  .tcp = connection != NULL,
                                  .lookup = parsed && !ret->transfer};
    if (connection != NULL && read_original_destination(connection->fd, &original)) {
        request.original = &original;
    }
    const enum dns_rcode rcode = !f->cfg.route(f->cfg.data, &request, &ret->route) ? DNS_NXDOMAIN
                                 : ret->route.local_answer != 0                    ? DNS_NOERROR
                                                                                   : DNS_SERVFAIL;
    if (parsed) {
        ret->response_bytes = dns_build_response(message.data, &query, rcode,
                                                 ret->route.local_answer, ret->response);
    }
}

static void forward(struct client *c, struct blob message, struct plan *plan)
{
    const struct dns_forwarder *f = c->forwarder;
    c->transfer = plan->transfer;
    c->failure_bytes = plan->response_bytes;
    memcpy(c->failure, plan->response, plan->response_bytes);
    if (plan->route.servers.count > 0) {
        join_queue(c, &plan->route.servers.at[0]);
    }
    put_preferred_first(f, &plan->route.servers);
    c->first_server = plan->route.servers.at[0];
    c->exchange = dns_exchange_start(f->cfg.loop, &plan->route, c->connection != NULL, message, c,
                                     on_response);
}

static void forward_datagram(struct dns_forwarder *f, int fd, const struct addr *from,
                             struct blob message)
{
    struct plan plan;
    make_plan(f, from, NULL, message, &plan);
    const struct addr *upstream = &plan.route.servers.at[0];
    if (plan.route.servers.count > 0 && message.len <= UDP_QUERY_MAX_BYTES &&
        make_room_in_queue(f, from, upstream) && make_room(f, from, upstream)) {
        forward(client_new(f, from, fd), message, &plan);
    } else {
        send_datagram(f, fd, from, blob_of(plan.response, plan.response_bytes));
    }
}

static void forward_from_connection(struct client *c, struct blob message)
{
    struct plan plan;
    end_exchange(c); /* a new query ends a zone transfer */
    make_plan(c->forwarder, &c->address, c->connection, message, &plan);
    if (plan.route.servers.count > 0 &&
        !make_room_in_queue(c->forwarder, &c->address, &plan.route.servers.at[0])) {
        plan.route.servers.count = 0;
    }
    forward(c, message, &plan);
}

void dns_forwarder_submit(struct dns_forwarder *f, const struct addr *client, struct blob query)
{
    forward_datagram(f, -1, client, query);
}

static void on_datagrams(void *data)
{
    const struct listener *l = data;
    for (int i = 0; i < READS_PER_TURN; i++) {
        uint8_t message[UDP_QUERY_MAX_BYTES + 1];
        struct addr from = {.len = sizeof from.ss};
        const ssize_t n = recvfrom(l->socket->fd, message, sizeof message, 0,
                                   (struct sockaddr *)&from.ss, &from.len);
        if (n < 0) {
            break;
        }
        forward_datagram(l->forwarder, l->socket->fd, &from, blob_of(message, (size_t)n));
    }
    dns_socket_wait(l->socket, UV_READABLE); /* libuv stops after a socket error */
}

static void on_connection_ready(void *data)
{
    struct client *c = data;
    struct blob message;
    if (c->output.len > 0) {
        flush_output(c);
        return;
    }
    const int rc = dns_socket_read_message(c->connection, &message);
    if (rc < 0) {
        client_free(c);
    } else if (rc > 0) {
        c->active_ms = uv_now(c->forwarder->cfg.loop);
        dns_socket_wait(c->connection, 0);
        forward_from_connection(c, message);
    }
}

/* Closes idle connections, and resumes a listener that ran out of descriptors. */
static void on_sweep(uv_timer_t *timer)
{
    struct dns_forwarder *f = timer->data;
    if (LIST_EMPTY(&f->clients)) {
        (void)uv_timer_stop(timer);
    }
    for (struct client *c = LIST_FIRST(&f->clients), *next; c != NULL; c = next) {
        next = LIST_NEXT(c, link);
        if (uv_now(timer->loop) - c->active_ms > IDLE_MS) {
            client_free(c);
        }
    }
    for (size_t i = 0; i < LISTENERS_MAX; i++) {
        if (f->listeners[i].socket != NULL) {
            dns_socket_wait(f->listeners[i].socket, UV_READABLE);
        }
    }
}

static void start_sweeping(struct dns_forwarder *f)
{
    if (!uv_is_active((uv_handle_t *)&f->sweep)) {
        CHECK(uv_timer_start(&f->sweep, on_sweep, SWEEP_MS, SWEEP_MS) == 0);
    }
}

void dns_forwarder_adopt(struct dns_forwarder *f, int fd, const struct addr *client)
{
    if (!make_room(f, client, NULL)) {
        (void)close(fd);
        return;
    }
    struct client *c = client_new(f, client, -1);
    c->connection = dns_socket_new(f->cfg.loop, fd, c, on_connection_ready);
    dns_socket_wait(c->connection, UV_READABLE);
    start_sweeping(f);
}

static void on_connections(void *data)
{
    const struct listener *l = data;
    struct dns_forwarder *f = l->forwarder;
    struct addr from = {.len = sizeof from.ss};
    const int fd = accept4(l->socket->fd, (struct sockaddr *)&from.ss, &from.len,
                           SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0 && errno != EAGAIN && errno != ECONNABORTED) {
        dns_socket_wait(l->socket, 0);
        start_sweeping(f);
    } else if (fd >= 0) {
        dns_forwarder_adopt(f, fd, &from);
    }
}

/* --- listeners --- */

/* Binds to *port, or chooses it if it is 0. Returns 0 or an errno. */
static int open_listener(struct listener *l, int family, int type, uint16_t *port)
{
    const int on = 1;
    struct addr at;
    CHECK(addr_parse(family == AF_INET ? "127.0.0.1:1" : "[::]:1", &at, NULL) == 0);
    addr_set_port(&at, *port);
    const int fd = socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return family == AF_INET6 && errno == EAFNOSUPPORT ? 0 : errno;
    }
    if ((family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) != 0) ||
        bind(fd, (const struct sockaddr *)&at.ss, at.len) != 0 ||
        (type == SOCK_STREAM && listen(fd, BACKLOG) != 0) ||
        getsockname(fd, (struct sockaddr *)&at.ss, &at.len) != 0) {
        const int error = errno;
        (void)close(fd);
        return error;
    }
    *port = addr_port(&at);
    l->socket = dns_socket_new(l->forwarder->cfg.loop, fd, l,
                               type == SOCK_STREAM ? on_connections : on_datagrams);
    dns_socket_wait(l->socket, UV_READABLE);
    return 0;
}

static void close_listeners(struct dns_forwarder *f)
{
    for (size_t i = 0; i < LISTENERS_MAX; i++) {
        dns_socket_close(f->listeners[i].socket);
        f->listeners[i] = (struct listener){.forwarder = f};
    }
}

int dns_forwarder_listen(struct dns_forwarder *f, enum dns_listeners which, uint16_t *ret_port,
                         struct errmsg *em)
{
    static const struct {
        int family, type;
    } kinds[LISTENERS_MAX] = {{AF_INET, SOCK_STREAM},
                              {AF_INET, SOCK_DGRAM},
                              {AF_INET6, SOCK_STREAM},
                              {AF_INET6, SOCK_DGRAM}};
    const size_t count = which == DNS_LISTEN_ALL ? LISTENERS_MAX : 1;
    int error = EADDRINUSE;
    for (int attempt = 0; attempt < BIND_ATTEMPTS && error == EADDRINUSE; attempt++) {
        uint16_t port = 0;
        error = 0;
        for (size_t i = 0; i < count && error == 0; i++) {
            f->listeners[i].forwarder = f;
            error = open_listener(&f->listeners[i], kinds[i].family, kinds[i].type, &port);
        }
        if (error == 0) {
            *ret_port = port;
            return 0;
        }
        close_listeners(f);
    }
    return errmsg_set(em, -ERR_IO, "cannot open a port for DNS: %s", strerror(error));
}

struct dns_forwarder *dns_forwarder_new(const struct dns_forwarder_config *cfg)
{
    struct dns_forwarder *f = xcalloc(1, sizeof *f);
    f->cfg = *cfg;
    LIST_INIT(&f->clients);
    LIST_INIT(&f->queues);
    CHECK(uv_timer_init(cfg->loop, &f->sweep) == 0);
    f->sweep.data = f;
    return f;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void dns_forwarder_free(struct dns_forwarder *f)
{
    if (f == NULL) {
        return;
    }
    for (struct client *c = LIST_FIRST(&f->clients), *next; c != NULL; c = next) {
        next = LIST_NEXT(c, link);
        client_free(c);
    }
    close_listeners(f);
    uv_close((uv_handle_t *)&f->sweep, on_closed);
}
