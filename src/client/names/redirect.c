#include "client/names/redirect.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "stream/duct.h"
#include "wire/dns.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <linux/netfilter_ipv4.h>

#define REPLY_TIMEOUT_S 10
#define PENDING_MAX 256

struct query {
    int fd;
    struct sockaddr_storage from;
    socklen_t from_len;
    uint64_t came_ms;
    uint8_t message[DNS_MESSAGE_MAX];
    struct dns_query parsed;
};

struct redirect {
    struct redirect_sockets sockets;
    const struct redirect_callbacks *callbacks;
    void *data;
    uv_poll_t rules, udp[2];
    uv_tcp_t listener;
    unsigned open_handles;
    struct buf request; /* the last one that rap-net applied */
    struct query *pending[PENDING_MAX];
    size_t pending_count;
};

static bool receive_sockets(struct redirect_sockets *s)
{
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof s->fds)];
    } control = {.bytes = {0}};
    char ok = 0;
    struct msghdr message = {.msg_iov = &(struct iovec){&ok, 1},
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = CMSG_LEN(sizeof s->fds)};
    if (TEMP_FAILURE_RETRY(recvmsg(s->rules, &message, MSG_CMSG_CLOEXEC)) != 1 ||
        control.header.cmsg_len < CMSG_LEN(sizeof(int) * NAMES_UDP6)) {
        return false;
    }
    memcpy(s->fds, control.bytes + CMSG_LEN(0), control.header.cmsg_len - CMSG_LEN(0));
    return true;
}

int redirect_connect(struct redirect_sockets *ret)
{
    const struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = NAMES_RULES_SOCKET};
    const struct timeval timeout = {.tv_sec = REPLY_TIMEOUT_S};
    if (!file_exists(at.sun_path)) {
        return -ERR_NOT_FOUND;
    }
    struct redirect_sockets s = {socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0), {-1, -1, -1}};
    if (s.rules < 0) {
        return -ERR_IO;
    }
    if (setsockopt(s.rules, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
        connect(s.rules, (const struct sockaddr *)&at, sizeof at) != 0 || !receive_sockets(&s)) {
        close(s.rules);
        return -ERR_UNREACHABLE;
    }
    *ret = s;
    return 0;
}

/* --- the rules --- */

void redirect_add_service(struct buf *list, uint32_t address, uint16_t port)
{
    address = htonl(address);
    port = htons(port);
    buf_add(list, &address, sizeof address);
    buf_add(list, &port, sizeof port);
}

bool redirect_set(struct redirect *r, struct blob list)
{
    struct pollfd reply = {.fd = r->sockets.rules, .events = POLLIN};
    const char verb = NAMES_SET;
    char ok = 0;
    if (r->request.len > 0 && blob_equal(blob_of(r->request.data + 1, r->request.len - 1), list)) {
        return true;
    }
    buf_clear(&r->request);
    buf_add(&r->request, &verb, 1);
    buf_add(&r->request, list.data, list.len);
    if (r->request.err != 0 || send(reply.fd, r->request.data, r->request.len, MSG_NOSIGNAL) < 0) {
        buf_clear(&r->request);
        return false;
    }
    while (poll(&reply, 1, REPLY_TIMEOUT_S * 1000) < 0 && errno == EINTR) {
    }
    if (recv(reply.fd, &ok, 1, MSG_DONTWAIT) != 1 || ok != NAMES_OK) {
        buf_clear(&r->request);
        return false;
    }
    return true;
}

/* rap-net sends nothing unasked, so this is the end of the connection or a reply that came too late. */
static void on_rules_readable(uv_poll_t *handle, int status, int events)
{
    struct redirect *r = handle->data;
    (void)status;
    (void)events;
    r->callbacks->lost(r->data);
}

/* --- queries --- */

/* Returns false if the lookup is pending. */
static bool answer_query(struct redirect *r, const struct query *q)
{
    char name[DNS_ENCODED_NAME_MAX] = "";
    uint8_t response[DNS_MESSAGE_MAX];
    uint32_t address = 0;
    enum lookup_result result = LOOKUP_NOT_FOUND; /* for NAME.rap.SEARCH-DOMAIN */
    const size_t len = strlen(q->parsed.name);
    if (len > sizeof NAMES_DOMAIN && dns_name_has_suffix(q->parsed.name, NAMES_DOMAIN)) {
        memcpy(name, q->parsed.name, len - sizeof NAMES_DOMAIN);
        result = r->callbacks->lookup(r->data, name, q->came_ms, &address);
    }
    if (result == LOOKUP_PENDING) {
        return false;
    }
    const enum dns_rcode rcode = result == LOOKUP_FOUND       ? DNS_NOERROR
                                 : result == LOOKUP_NOT_FOUND ? DNS_NXDOMAIN
                                                              : DNS_SERVFAIL;
    /* The client repeats a query whose response is lost. */
    (void)sendto(q->fd, response,
                 dns_build_response(q->message, &q->parsed, rcode, address, response), 0,
                 (const struct sockaddr *)&q->from, q->from_len);
    return true;
}

static void on_query(uv_poll_t *handle, int status, int events)
{
    struct redirect *r = handle->data;
    struct query q = {.fd = r->sockets.fds[NAMES_UDP4 + (handle - r->udp)],
                      .from_len = sizeof q.from,
                      .came_ms = clock_mono_ms()};
    (void)events;
    if (status != 0) {
        r->callbacks->lost(r->data);
        return;
    }
    if (!r->callbacks->may_read(r->data)) {
        return;
    }
    const ssize_t n = recvfrom(q.fd, q.message, sizeof q.message, MSG_DONTWAIT,
                               (struct sockaddr *)&q.from, &q.from_len);
    if (n > 0 && dns_parse_query(q.message, (size_t)n, &q.parsed) && !answer_query(r, &q) &&
        r->pending_count < PENDING_MAX) {
        struct query *kept = xmalloc(sizeof *kept);
        *kept = q;
        r->pending[r->pending_count++] = kept;
    }
}

void redirect_answer_pending(struct redirect *r)
{
    size_t kept = 0;
    for (size_t i = 0; i < r->pending_count; i++) {
        if (answer_query(r, r->pending[i])) {
            free(r->pending[i]);
        } else {
            r->pending[kept++] = r->pending[i];
        }
    }
    r->pending_count = kept;
}

/* --- connections --- */

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

/* The rules let only this user connect to the listener. */
static void on_connection(uv_stream_t *listener, int status)
{
    struct redirect *r = listener->data;
    struct sockaddr_in to = {.sin_port = 0};
    socklen_t len = sizeof to;
    uv_os_fd_t fd = -1;
    if (status != 0) {
        return;
    }
    uv_tcp_t *client = xcalloc(1, sizeof *client);
    CHECK(uv_tcp_init(listener->loop, client) == 0);
    const bool accepted = uv_accept(listener, (uv_stream_t *)client) == 0 &&
                          uv_fileno((uv_handle_t *)client, &fd) == 0;
    if (accepted) {
        duct_reset_on_close((uv_stream_t *)client, true);
        (void)uv_tcp_nodelay(client, 1); /* a failure only adds latency */
    }
    if (!accepted || getsockopt(fd, IPPROTO_IP, SO_ORIGINAL_DST, &to, &len) != 0 ||
        !r->callbacks->connection(r->data, ntohl(to.sin_addr.s_addr), ntohs(to.sin_port),
                                  (uv_stream_t *)client)) {
        uv_close((uv_handle_t *)client, free_handle);
    }
}

/* --- opening and closing --- */

static void watch_socket(struct redirect *r, uv_poll_t *handle, int fd, uv_poll_cb cb)
{
    if (fd >= 0) {
        CHECK(uv_poll_init(r->listener.loop, handle, fd) == 0 &&
              uv_poll_start(handle, UV_READABLE, cb) == 0);
        handle->data = r;
        r->open_handles++;
    }
}

struct redirect *redirect_open(uv_loop_t *loop, const struct redirect_sockets *sockets,
                               const struct redirect_callbacks *callbacks, void *data)
{
    struct redirect *r = xcalloc(1, sizeof *r);
    *r = (struct redirect){
        .sockets = *sockets, .callbacks = callbacks, .data = data, .open_handles = 1};
    buf_init(&r->request, NAMES_REQUEST_MAX);
    file_allow_many();
    CHECK(uv_tcp_init(loop, &r->listener) == 0 &&
          uv_tcp_open(&r->listener, sockets->fds[NAMES_TCP]) == 0 &&
          uv_listen((uv_stream_t *)&r->listener, SOMAXCONN, on_connection) == 0);
    r->listener.data = r;
    watch_socket(r, &r->rules, sockets->rules, on_rules_readable);
    watch_socket(r, &r->udp[0], sockets->fds[NAMES_UDP4], on_query);
    watch_socket(r, &r->udp[1], sockets->fds[NAMES_UDP6], on_query);
    return r;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct redirect *r = handle->data;
    if (--r->open_handles > 0) {
        return;
    }
    for (size_t i = 0; i < r->pending_count; i++) {
        free(r->pending[i]);
    }
    buf_fini(&r->request);
    free(r);
}

static void close_watched(uv_poll_t *handle, int fd)
{
    if (fd >= 0) {
        uv_close((uv_handle_t *)handle, on_handle_closed);
        close(fd);
    }
}

void redirect_close(struct redirect *r, bool has_successor)
{
    const char end = NAMES_END;
    if (!has_successor) { /* if this fails, rap-net ends the rules a moment later */
        (void)send(r->sockets.rules, &end, 1, MSG_NOSIGNAL);
    }
    uv_close((uv_handle_t *)&r->listener, on_handle_closed);
    close_watched(&r->rules, r->sockets.rules);
    close_watched(&r->udp[0], r->sockets.fds[NAMES_UDP4]);
    close_watched(&r->udp[1], r->sockets.fds[NAMES_UDP6]);
}
