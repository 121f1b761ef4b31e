#include "vpn/dns/exchange.h"

#include "vpn/dns/socket.h"
#include "wire/dns.h"
#include "wire/split_dns.h"

#include <errno.h>
#include <unistd.h>

#define NEXT_SERVER_MAX_MS 1000
#define UDP_RESPONSE_MAX_BYTES 8192
#define RCODE_NOTIMP 4
#define RCODE_REFUSED 5

struct attempt {
    struct dns_exchange *exchange;
    struct dns_socket *socket; /* NULL: not started, or failed */
    bool sent;
};

struct dns_exchange {
    struct dns_route route;
    bool tcp;
    struct buf query;   /* as it is sent */
    struct buf failure; /* the last response that reported one */
    struct attempt attempts[DNS_SERVERS_MAX];
    struct attempt *winner;
    size_t started;
    uint64_t deadline_ms;
    uv_timer_t timer;
    void *data;
    dns_exchange_cb cb;
};

static void on_timer(uv_timer_t *timer);

static void close_attempts(struct dns_exchange *x, const struct attempt *except)
{
    for (size_t i = 0; i < x->started; i++) {
        if (&x->attempts[i] != except) {
            dns_socket_close(x->attempts[i].socket);
            x->attempts[i].socket = NULL;
        }
    }
}

static void fail_attempt(struct attempt *a)
{
    dns_socket_close(a->socket);
    a->socket = NULL;
    CHECK(uv_timer_start(&a->exchange->timer, on_timer, 0, 0) == 0);
}

static bool reports_failure(struct blob response)
{
    const unsigned rcode = response.len < DNS_HEADER_BYTES ? DNS_NOERROR : response.data[3] & 15u;
    return rcode == DNS_SERVFAIL || rcode == RCODE_NOTIMP || rcode == RCODE_REFUSED;
}

static void on_response(struct attempt *a, struct blob response)
{
    struct dns_exchange *x = a->exchange;
    if (reports_failure(response)) {
        buf_clear(&x->failure);
        buf_add(&x->failure, response.data, response.len);
        fail_attempt(a);
        return;
    }
    x->winner = a;
    buf_clear(&x->failure);
    close_attempts(x, a);
    dns_socket_wait(a->socket, 0);
    (void)uv_timer_stop(&x->timer);
    x->cb(x->data, response, &x->route.servers.at[a - x->attempts]);
}

static int read_datagram(int fd, uint8_t room[UDP_RESPONSE_MAX_BYTES], struct blob *ret)
{
    const ssize_t n = recv(fd, room, UDP_RESPONSE_MAX_BYTES, MSG_TRUNC);
    if (n <= 0 || n > UDP_RESPONSE_MAX_BYTES) {
        return n < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -ERR_CLOSED;
    }
    *ret = blob_of(room, (size_t)n);
    return 1;
}

static void on_ready(void *data)
{
    struct attempt *a = data;
    const struct dns_exchange *x = a->exchange;
    uint8_t room[UDP_RESPONSE_MAX_BYTES];
    struct blob response;
    int rc;
    if (!a->sent) {
        const ssize_t n = send(a->socket->fd, x->query.data, x->query.len, MSG_NOSIGNAL);
        a->sent = true;
        rc = n == (ssize_t)x->query.len ? 0 : -ERR_CLOSED;
    } else if (x->tcp) {
        rc = dns_socket_read_message(a->socket, &response);
    } else {
        rc = read_datagram(a->socket->fd, room, &response);
    }
    if (rc < 0) {
        fail_attempt(a);
    } else if (rc == 0) {
        dns_socket_wait(a->socket, UV_READABLE);
    } else {
        on_response(a, response);
    }
}

static bool configure_socket(int fd, const struct dns_route *route, bool ipv6)
{
    const int priority = SPLIT_DNS_PRIORITY;
    if (setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof priority) != 0) {
        return false;
    }
    if (route->device[0] != '\0' && setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, route->device,
                                               (socklen_t)strlen(route->device)) != 0) {
        return false;
    }
    return route->hop_limit == 0 ||
           setsockopt(fd, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, ipv6 ? IPV6_UNICAST_HOPS : IP_TTL,
                      &route->hop_limit, sizeof route->hop_limit) == 0;
}

static bool start_attempt(struct dns_exchange *x)
{
    const struct addr *server = &x->route.servers.at[x->started];
    struct attempt *a = &x->attempts[x->started++];
    const int fd = socket(server->ss.ss_family,
                          (x->tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    if (!configure_socket(fd, &x->route, server->ss.ss_family == AF_INET6) ||
        (connect(fd, (const struct sockaddr *)&server->ss, server->len) != 0 &&
         errno != EINPROGRESS)) {
        (void)close(fd);
        return false;
    }
    a->exchange = x;
    a->socket = dns_socket_new(x->timer.loop, fd, a, on_ready);
    dns_socket_wait(a->socket, UV_WRITABLE);
    return true;
}

static bool is_waiting(const struct dns_exchange *x)
{
    for (size_t i = 0; i < x->started; i++) {
        if (x->attempts[i].socket != NULL) {
            return true;
        }
    }
    return false;
}

static void on_timer(uv_timer_t *timer)
{
    struct dns_exchange *x = timer->data;
    const uint64_t now_ms = uv_now(timer->loop);
    const size_t count = x->winner != NULL ? x->started : x->route.servers.count;
    while (now_ms < x->deadline_ms && x->started < count && !start_attempt(x)) {
    }
    if (now_ms >= x->deadline_ms || !is_waiting(x)) {
        close_attempts(x, NULL);
        x->cb(x->data, buf_blob(&x->failure), NULL);
        return;
    }
    uint64_t wait_ms = x->deadline_ms - now_ms;
    if (x->started < count) { /* every server gets a share of the remaining time */
        wait_ms /= count - x->started + 2;
        wait_ms = wait_ms < NEXT_SERVER_MAX_MS ? wait_ms : NEXT_SERVER_MAX_MS;
    }
    CHECK(uv_timer_start(timer, on_timer, wait_ms, 0) == 0);
}

struct dns_exchange *dns_exchange_start(uv_loop_t *loop, const struct dns_route *route, bool tcp,
                                        struct blob query, void *data, dns_exchange_cb cb)
{
    struct dns_exchange *x = xcalloc(1, sizeof *x);
    *x = (struct dns_exchange){.route = *route,
                               .tcp = tcp,
                               .deadline_ms = uv_now(loop) + route->timeout_ms,
                               .data = data,
                               .cb = cb};
    buf_init(&x->query, DNS_FRAME_MAX_BYTES + 1);
    buf_init(&x->failure, DNS_FRAME_MAX_BYTES);
    if (tcp) {
        dns_frame_add(&x->query, query);
    } else {
        buf_add(&x->query, query.data, query.len);
    }
    CHECK(uv_timer_init(loop, &x->timer) == 0);
    x->timer.data = x;
    CHECK(uv_timer_start(&x->timer, on_timer, 0, 0) == 0);
    return x;
}

void dns_exchange_continue(struct dns_exchange *x)
{
    x->deadline_ms = uv_now(x->timer.loop) + x->route.timeout_ms;
    dns_socket_wait(x->winner->socket, UV_READABLE);
    CHECK(uv_timer_start(&x->timer, on_timer, x->route.timeout_ms, 0) == 0);
}

static void on_closed(uv_handle_t *handle)
{
    struct dns_exchange *x = handle->data;
    buf_fini(&x->query);
    buf_fini(&x->failure);
    free(x);
}

void dns_exchange_free(struct dns_exchange *x)
{
    if (x != NULL) {
        close_attempts(x, NULL);
        uv_close((uv_handle_t *)&x->timer, on_closed);
    }
}
