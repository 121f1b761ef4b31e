/* The `health` listener, at which load balancers and keepalived ask for health checks in plain HTTP (decision 0347).
 *
 * Any host may connect, and this process has the node's keys. The listener therefore has no HTTP parser: it compares the first line
 * of a request with constants, and sends one of a few constant responses. */
#include "node/health/check_listener.h"

#include "base/log.h"
#include "base/net/crowd.h"
#include "fabric/https/https.h"
#include "node/node_impl.h"
#include "wire/http/health_check.h"

#include <sys/queue.h>

#define CONNECTIONS_MAX 64
#define REQUEST_MAX_BYTES 4096
#define RETRY_MS 5000

struct check_connection {
    uv_tcp_t tcp;
    struct check_listener *listener;
    struct guest guest;
    char request[REQUEST_MAX_BYTES];
    size_t request_bytes;
    LIST_ENTRY(check_connection) link;
};

struct check_listener {
    struct node *node;
    uv_timer_t retry_timer;
    uv_tcp_t tcp;
    bool listening;
    struct errmsg problem;
    struct crowd crowd;
    LIST_HEAD(, check_connection) connections;
};

static void on_connection_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void close_connection(struct check_connection *c)
{
    crowd_leave(&c->listener->crowd, &c->guest);
    LIST_REMOVE(c, link);
    uv_close((uv_handle_t *)&c->tcp, on_connection_closed);
}

static const char *run_check(const struct node *n, const char *path, const char **ret_body)
{
    if (path == NULL) {
        *ret_body = "{\"detail\":\"this listener serves only health checks\"}";
        return "404 Not Found";
    }
    if (strcmp(path, HEALTH_LIVE_PATH) == 0) {
        *ret_body = "{\"live\":true}";
        return "200 OK";
    }
    const char *role = health_check_role(path);
    const bool ready = role == NULL ? node_is_ready(n) : node_role_is_ready(n, role);
    *ret_body = ready ? "{\"ready\":true}" : "{\"ready\":false}";
    return ready ? "200 OK" : "503 Service Unavailable";
}

static void send_response(struct check_connection *c, const struct health_request *request)
{
    const char *body, *status = run_check(c->listener->node, request->path, &body);
    char text[256];
    const int size = snprintf(text, sizeof text,
                              "HTTP/1.1 %s\r\nContent-Type: application/json\r\nContent-Length: "
                              "%zu\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n%s",
                              status, strlen(body), request->omits_body ? "" : body);
    const uv_buf_t out = uv_buf_init(text, (unsigned)size);
    (void)uv_try_write((uv_stream_t *)&c->tcp, &out, 1); /* a failure shows as a failed check */
}

static void on_request_room(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    struct check_connection *c = handle->data;
    (void)suggested;
    *ret = uv_buf_init(c->request + c->request_bytes,
                       (unsigned)(sizeof c->request - c->request_bytes));
}

/* A request that fills the buffer ends with UV_ENOBUFS. */
static void on_request_bytes(uv_stream_t *stream, ssize_t count, const uv_buf_t *room)
{
    struct check_connection *c = stream->data;
    struct health_request request;
    (void)room;
    if (count < 0) {
        close_connection(c);
        return;
    }
    c->request_bytes += (size_t)count;
    if (health_request_read(blob_of(c->request, c->request_bytes), &request)) {
        send_response(c, &request);
        close_connection(c);
    }
}

static void on_check_connection(uv_stream_t *server, int status)
{
    struct check_listener *l = server->data;
    struct addr from = {.len = 0};
    int fd = -1, size = sizeof from.ss;
    if (status < 0) {
        return;
    }
    struct check_connection *c = xcalloc(1, sizeof *c);
    c->listener = l;
    CHECK(uv_tcp_init(server->loop, &c->tcp) == 0);
    c->tcp.data = c;
    if (uv_accept(server, (uv_stream_t *)&c->tcp) != 0 ||
        uv_fileno((uv_handle_t *)&c->tcp, &fd) != 0 ||
        uv_tcp_getpeername(&c->tcp, (struct sockaddr *)&from.ss, &size) != 0 ||
        uv_read_start((uv_stream_t *)&c->tcp, on_request_room, on_request_bytes) != 0) {
        uv_close((uv_handle_t *)&c->tcp, on_connection_closed);
        return;
    }
    from.len = (socklen_t)size;
    LIST_INSERT_HEAD(&l->connections, c, link);
    crowd_enter(&l->crowd, &c->guest, fd, addr_crowd(&from));
}

static void on_listen_due(uv_timer_t *timer)
{
    struct check_listener *l = timer->data;
    struct errmsg em = ERRMSG_INIT;
    const int fd = https_bind(l->node->options->health, &em);
    if (fd < 0) {
        if (strcmp(em.text, l->problem.text) != 0) {
            log_warn(LOG_ADMIN, "listener failed to start, will retry", "door=health why=\"%s\"",
                     em.text);
        }
        l->problem = em;
        CHECK(uv_timer_start(timer, on_listen_due, RETRY_MS, 0) == 0);
        return;
    }
    CHECK(uv_tcp_open(&l->tcp, fd) == 0 &&
          uv_listen((uv_stream_t *)&l->tcp, HTTPS_LISTEN_QUEUE, on_check_connection) == 0);
    l->listening = true;
}

const char *check_listener_problem(const struct node *n)
{
    const struct check_listener *l = n->check_listener;
    return l == NULL || l->listening ? NULL : l->problem.text;
}

static int open_check_listener(struct node *n, struct errmsg *em)
{
    (void)em;
    if (n->options->health == NULL) {
        return 0;
    }
    struct check_listener *l = n->check_listener = xcalloc(1, sizeof *l);
    l->node = n;
    l->crowd.guests_max = CONNECTIONS_MAX;
    CHECK(uv_timer_init(&n->loop, &l->retry_timer) == 0 && uv_tcp_init(&n->loop, &l->tcp) == 0);
    l->retry_timer.data = l->tcp.data = l;
    on_listen_due(&l->retry_timer);
    return 0;
}

static void on_retry_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct check_listener *l = handle->data;
    uv_close((uv_handle_t *)&l->retry_timer, on_retry_timer_closed);
}

static void close_check_listener(struct node *n)
{
    struct check_listener *l = n->check_listener;
    if (l == NULL) {
        return;
    }
    n->check_listener = NULL;
    while (!LIST_EMPTY(&l->connections)) {
        close_connection(LIST_FIRST(&l->connections));
    }
    CHECK(uv_timer_stop(&l->retry_timer) == 0);
    uv_close((uv_handle_t *)&l->tcp, on_listener_closed);
}

const struct part check_listener_part = {.open = open_check_listener,
                                         .close = close_check_listener};
