#include "node/audit_feed/connection.h"

#include "base/clock.h"
#include "base/net/place.h"
#include "fabric/https/tls_client.h"
#include "vpn/nat64.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define UNCONFIRMED "the server did not confirm the end of the connection"

static int socket_failure(const char *action, struct errmsg *em)
{
    if (errno == EAGAIN || errno == EINTR) {
        return -ERR_BUSY;
    }
    return errmsg_set(em, -ERR_UNREACHABLE, "%s: %s", action, strerror(errno));
}

static int closed_prematurely(struct errmsg *em)
{
    return errmsg_set(em, -ERR_CLOSED, "the server closed the connection prematurely");
}

/* Waits until a call that returned -ERR_BUSY can be repeated. `events` applies to a connection without TLS. */
static int await_socket(const struct feed_connection *c, short events, uint64_t deadline_ms,
                        const char *action, struct errmsg *em)
{
    struct pollfd p = {.fd = c->fd, .events = events};
    if (c->tls != NULL) {
        p.events = tls_client_awaits(c->tls);
    }
    for (uint64_t now_ms = clock_mono_ms(); now_ms < deadline_ms; now_ms = clock_mono_ms()) {
        if (poll(&p, 1, (int)(deadline_ms - now_ms)) > 0) {
            return 0;
        }
    }
    return errmsg_set(em, -ERR_TIMEOUT, "%s: %s", action, strerror(ETIMEDOUT));
}

static int connect_socket(struct feed_connection *c, struct errmsg *em)
{
    const int on = 1;
    int error = 0;
    socklen_t size = sizeof error;
    if (nat64_is_needed(&c->peer, NAT64_ORDINARY)) {
        nat64_await(); /* The sender is a process of its own, and does not have the daemon's prefix. */
    }
    const struct addr to = nat64_destination(&c->peer, NAT64_ORDINARY);
    c->fd = socket(to.ss.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (c->fd < 0 || setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        (connect(c->fd, (const struct sockaddr *)&to.ss, to.len) != 0 && errno != EINPROGRESS)) {
        return errmsg_set(em, -ERR_UNREACHABLE, "cannot connect: %s", strerror(errno));
    }
    const int rc = await_socket(c, POLLOUT, clock_mono_ms() + FEED_TIMEOUT_MS, "cannot connect",
                                em);
    if (rc != 0) {
        return rc;
    }
    CHECK(getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0);
    return error == 0 ? 0 : errmsg_set(em, -ERR_UNREACHABLE, "cannot connect: %s", strerror(error));
}

int feed_connection_start(struct feed_connection *c, const struct feed_receiver *to,
                          const struct addr *address, struct errmsg *em)
{
    c->peer = *address;
    int rc = place_check_receiver(address, to->local_allowed, em);
    if (rc == 0) {
        rc = connect_socket(c, em);
    }
    if (rc != 0 || !feed_uses_tls(&to->url)) {
        return rc;
    }
    c->handshaking = true;
    return tls_client_new(c->fd, to->url.host, to->ca_pem, &c->tls, em);
}

static int continue_handshake(struct feed_connection *c, struct errmsg *em)
{
    const int rc = c->handshaking ? tls_client_handshake(c->tls, em) : 0;
    c->handshaking = rc != 0;
    return rc;
}

int feed_connection_handshake(struct feed_connection *c, struct errmsg *em)
{
    const uint64_t deadline_ms = clock_mono_ms() + FEED_TIMEOUT_MS;
    int rc;
    while ((rc = continue_handshake(c, em)) == -ERR_BUSY) {
        rc = await_socket(c, POLLIN, deadline_ms, "the TLS handshake failed", em);
        if (rc != 0) {
            break;
        }
    }
    return rc;
}

int feed_connection_open(struct feed_connection *c, const struct feed_receiver *to,
                         struct errmsg *em)
{
    const struct feed_url *url = &to->url;
    struct addr found[ADDR_RESOLVE_MAX];
    size_t count = 0;
    char *name = xasprintf(strchr(url->host, ':') != NULL ? "[%s]:%u" : "%s:%u", url->host,
                           url->port);
    int rc = addr_resolve_all(name, found, &count, em);
    free(name);
    for (size_t i = 0; i < count; i++) {
        feed_connection_close(c);
        rc = feed_connection_start(c, to, &found[i], em);
        if (rc == 0) {
            return feed_connection_handshake(c, em);
        }
    }
    CHECK(rc != 0); /* a name that resolves has an address */
    return rc;
}

static int write_some(struct feed_connection *c, struct blob bytes, size_t *ret_len,
                      struct errmsg *em)
{
    if (c->tls != NULL) {
        return tls_client_write(c->tls, bytes, ret_len, em);
    }
    const ssize_t n = send(c->fd, bytes.data, bytes.len, MSG_NOSIGNAL);
    if (n < 0) {
        return socket_failure("cannot send", em);
    }
    *ret_len = (size_t)n;
    return 0;
}

int feed_connection_write(struct feed_connection *c, struct blob bytes, struct errmsg *em)
{
    int rc = 0;
    for (size_t at = 0; at < bytes.len && rc == 0;) {
        size_t len = 0;
        rc = write_some(c, blob_of(bytes.data + at, bytes.len - at), &len, em);
        if (rc == -ERR_BUSY) {
            rc = await_socket(c, POLLOUT, clock_mono_ms() + FEED_TIMEOUT_MS, "cannot send", em);
        }
        at += len;
    }
    return rc;
}

static int read_some(struct feed_connection *c, void *room, size_t size, size_t *ret_len,
                     struct errmsg *em)
{
    if (c->tls != NULL) {
        return tls_client_read(c->tls, room, size, ret_len, em);
    }
    const ssize_t n = recv(c->fd, room, size, 0);
    if (n < 0) {
        return socket_failure("the server closed the connection prematurely", em);
    }
    *ret_len = (size_t)n;
    return 0;
}

int feed_connection_read(struct feed_connection *c, void *room, size_t size, size_t *ret_len,
                         struct errmsg *em)
{
    const uint64_t deadline_ms = clock_mono_ms() + FEED_TIMEOUT_MS;
    int rc;
    while ((rc = read_some(c, room, size, ret_len, em)) == -ERR_BUSY) {
        rc = await_socket(c, POLLIN, deadline_ms, "the server did not respond", em);
        if (rc != 0) {
            break;
        }
    }
    return rc == 0 && *ret_len == 0 ? closed_prematurely(em) : rc;
}

/* Returns 0 at the end of the server's data, and -ERR_BUSY before that. */
static int discard_some(struct feed_connection *c, struct errmsg *em)
{
    char ignored[16384]; /* A whole TLS record fits, so none waits where poll cannot see it. */
    size_t len = 0;
    const int rc = read_some(c, ignored, sizeof ignored, &len, em);
    return rc == 0 && len > 0 ? -ERR_BUSY : rc;
}

int feed_connection_check(struct feed_connection *c, struct errmsg *em)
{
    struct pollfd p = {.fd = c->fd, .events = POLLRDHUP};
    int rc = continue_handshake(c, em);
    if (rc == 0) {
        rc = discard_some(c, em);
    }
    if (rc == 0 || (rc == -ERR_BUSY && poll(&p, 1, 0) > 0)) {
        return closed_prematurely(em);
    }
    return rc == -ERR_BUSY ? 0 : rc;
}

static int await_end_of_data(struct feed_connection *c, uint64_t deadline_ms, struct errmsg *em)
{
    int rc;
    while ((rc = discard_some(c, em)) == -ERR_BUSY) {
        rc = await_socket(c, POLLIN, deadline_ms, UNCONFIRMED, em);
        if (rc != 0) {
            break;
        }
    }
    return rc;
}

static int end_tls_session(struct feed_connection *c, uint64_t deadline_ms, struct errmsg *em)
{
    int rc;
    while ((rc = tls_client_shutdown(c->tls, em)) == -ERR_BUSY) {
        rc = await_socket(c, POLLOUT, deadline_ms, UNCONFIRMED, em);
        if (rc != 0) {
            break;
        }
    }
    if (rc == 0) {
        rc = await_end_of_data(c, deadline_ms, em);
    }
    tls_client_free(c->tls);
    c->tls = NULL;
    return rc;
}

/* A server that closes with unread data resets the connection. Data that had not reached it yet stays unacknowledged. */
int feed_connection_finish(struct feed_connection *c, uint32_t timeout_ms, struct errmsg *em)
{
    const uint64_t deadline_ms = clock_mono_ms() + timeout_ms;
    int unacknowledged = 0;
    int rc = feed_connection_check(c, em);
    if (rc == 0 && c->tls != NULL) {
        rc = end_tls_session(c, deadline_ms, em);
    }
    if (rc != 0) {
        return rc;
    }
    /* After TLS's close_notify the server may have closed already. A reset shows in recv. */
    (void)shutdown(c->fd, SHUT_WR);
    rc = await_end_of_data(c, deadline_ms, em);
    if (rc != 0) {
        return rc;
    }
    /* This end's FIN counts as one byte. */
    return ioctl(c->fd, SIOCOUTQ, &unacknowledged) == 0 && unacknowledged <= 1
               ? 0
               : closed_prematurely(em);
}

void feed_connection_close(struct feed_connection *c)
{
    tls_client_free(c->tls);
    if (c->fd >= 0) {
        (void)close(c->fd); /* The outcome is known. */
    }
    *c = FEED_CONNECTION_INIT;
}
