#include "node/audit_feed/syslog.h"

#include "base/clock.h"
#include "base/net/place.h"
#include "fabric/https/tls_client.h"
#include "wire/mp.h"

#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define TIMEOUT_S 10
#define SETTLE_MS 100
#define FACILITY_AUDIT 13
#define SEVERITY_WARNING 4
#define SEVERITY_NOTICE 5
#define SEVERITY_INFO 6

void syslog_put_event(const char *cluster, struct blob event, struct blob json, struct buf *out)
{
    char type[64], time[CLOCK_TEXT_MAX];
    mp_find_str(event, "event_type", type, sizeof type);
    mp_find_str(event, "created_at", time, sizeof time);
    const bool refusal = strstr(type, "_denied") != NULL || strstr(type, "_refused") != NULL;
    const int severity = refusal                            ? SEVERITY_WARNING
                         : mp_find_bool(event, "high_risk") ? SEVERITY_NOTICE
                                                            : SEVERITY_INFO;
    char *header = xasprintf("<%d>1 %s %s rap - %.32s - ", FACILITY_AUDIT * 8 + severity, time,
                             cluster, type);
    buf_addf(out, "%zu %s", strlen(header) + json.len, header);
    buf_add(out, json.data, json.len);
    free(header);
}

static int fail(const char *action, struct errmsg *em)
{
    const bool timeout = errno == EAGAIN || errno == EINPROGRESS;
    return errmsg_set(em, -ERR_UNREACHABLE, "%s: %s", action,
                      strerror(timeout ? ETIMEDOUT : errno));
}

static int connect_address(const struct addr *to, bool local_allowed, int *ret_fd,
                           struct errmsg *em)
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    const int rc = place_check_receiver(to, local_allowed, em);
    if (rc != 0) {
        return rc;
    }
    const int fd = socket(to->ss.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
        connect(fd, (const struct sockaddr *)&to->ss, to->len) == 0) {
        *ret_fd = fd;
        return 0;
    }
    const int failure = fail("cannot connect", em);
    if (fd >= 0) {
        (void)close(fd); /* Nothing was written. */
    }
    return failure;
}

static int connect_server(const struct feed_url *url, bool local_allowed, int *ret_fd,
                          struct errmsg *em)
{
    struct addr found[ADDR_RESOLVE_MAX];
    size_t count = 0;
    char *name = xasprintf(strchr(url->host, ':') != NULL ? "[%s]:%u" : "%s:%u", url->host,
                           url->port);
    int rc = addr_resolve_all(name, found, &count, em);
    free(name);
    for (size_t i = 0; i < count && *ret_fd < 0; i++) {
        rc = connect_address(&found[i], local_allowed, ret_fd, em);
    }
    CHECK(rc != 0 || *ret_fd >= 0); /* a name that resolves has an address */
    return rc;
}

static int write_plain(int fd, struct blob bytes, struct errmsg *em)
{
    for (size_t at = 0; at < bytes.len;) {
        const ssize_t n = TEMP_FAILURE_RETRY(
            send(fd, bytes.data + at, bytes.len - at, MSG_NOSIGNAL));
        if (n < 0) {
            return fail("cannot send", em);
        }
        at += (size_t)n;
    }
    return 0;
}

/* A load balancer without a backend, or a server that rejects this client, closes the connection first. */
static int check_still_open(int fd, struct errmsg *em)
{
    struct pollfd p = {.fd = fd, .events = POLLRDHUP};
    return poll(&p, 1, SETTLE_MS) == 0
               ? 0
               : errmsg_set(em, -ERR_CLOSED, "the server closed the connection prematurely");
}

/* A server that closes with unread data resets the connection. Data that had not reached it yet stays unacknowledged. */
static int wait_for_close(int fd, struct errmsg *em)
{
    char ignored[4096];
    ssize_t n;
    int unacknowledged = 0;
    /* After TLS's close_notify the server may have closed already. A reset shows in recv. */
    (void)shutdown(fd, SHUT_WR);
    do {
        n = TEMP_FAILURE_RETRY(recv(fd, ignored, sizeof ignored, 0));
    } while (n > 0);
    if (n < 0) {
        return fail("the server did not confirm the end of the connection", em);
    }
    /* This end's FIN counts as one byte. */
    return ioctl(fd, SIOCOUTQ, &unacknowledged) == 0 && unacknowledged <= 1
               ? 0
               : errmsg_set(em, -ERR_CLOSED, "the server closed the connection prematurely");
}

int syslog_deliver(const struct feed_url *url, struct blob ca_pem, bool local_allowed,
                   struct blob frames, struct errmsg *em)
{
    struct tls_client *tls = NULL;
    int fd = -1;
    int rc = connect_server(url, local_allowed, &fd, em);
    if (rc != 0) {
        return rc;
    }
    if (url->transport == FEED_SYSLOG_TLS) {
        rc = tls_client_new(fd, url->host, ca_pem, &tls, em);
    }
    if (rc == 0) {
        rc = tls != NULL ? tls_client_write(tls, frames, em) : write_plain(fd, frames, em);
    }
    rc = rc != 0 ? rc : check_still_open(fd, em);
    if (rc == 0 && tls != NULL) {
        rc = tls_client_finish(tls, em);
    }
    rc = rc != 0 ? rc : wait_for_close(fd, em);
    tls_client_free(tls);
    (void)close(fd); /* The outcome is known. */
    return rc;
}
