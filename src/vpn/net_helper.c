#include "vpn/net_helper.h"

#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define WAIT_S 10
#define SLICES_PER_S 10
#define UNSUPPORTED /* verbatim */ "rap-net received an invalid or unsupported request"
#define ENDED "rap-net exited: check `journalctl -u 'rap-net@*'`"

const char *net_helper_path(void)
{
    const char *given = getenv("RAP_NET_SOCKET");
    return given != NULL ? given : "/run/rap-net.sock";
}

static const char *why_not(int error)
{
    return error == EACCES ? "this user is not allowed to create tunnels: run `sudo usermod -aG "
                             "rap-net USER`, then log in to this host again"
           : error == ENOENT
               ? "the tunnel helper rap-net is not installed: install the package rap or rap-client"
               : "rap-net did not respond: check `systemctl status rap-net.socket`";
}

static int dial(int flags, struct errmsg *em)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    (void)snprintf(to.sun_path, sizeof to.sun_path, "%s", net_helper_path());
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | flags, 0);
    if (fd < 0) {
        return errmsg_set(em, -ERR_IO, "cannot create a socket: %s", strerror(errno));
    }
    if (connect(fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        int error = errno;
        (void)close(fd);
        return errmsg_set(em,
                          error == EACCES   ? -ERR_DENIED
                          : error == ENOENT ? -ERR_UNSUPPORTED /* to try again is no help */
                                            : -ERR_UNREACHABLE,
                          "%s", why_not(error));
    }
    return fd;
}

int net_helper_open(struct errmsg *em)
{
    return net_helper_open_with_limit(NET_HELPER_CLIENT_WAIT_S, em);
}

int net_helper_open_with_limit(int wait_s, struct errmsg *em)
{
    const struct timeval wait = {.tv_sec = wait_s};
    int fd = dial(0, em);
    if (fd >= 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
    }
    return fd;
}

static ssize_t receive(int fd, char *text, size_t size, int *ret_fd)
{
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int))];
    } control;
    struct iovec part = {.iov_base = text, .iov_len = size - 1};
    struct msghdr m = {.msg_iov = &part,
                       .msg_iovlen = 1,
                       .msg_control = &control,
                       .msg_controllen = sizeof control};
    ssize_t n = recvmsg(fd, &m, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    struct cmsghdr *c = n < 0 ? NULL : CMSG_FIRSTHDR(&m);
    if (c != NULL && c->cmsg_type == SCM_RIGHTS) {
        int got;
        memcpy(&got, CMSG_DATA(c), sizeof got);
        if (ret_fd != NULL) {
            *ret_fd = got;
        } else {
            (void)close(got);
        }
    }
    text[n < 0 ? 0 : n] = '\0';
    if (strcmp(text, UNSUPPORTED) == 0) {
        (void)snprintf(text, size, UNSUPPORTED ": check that rap-net has the same version as rap");
    }
    return n;
}

int net_helper_answer(int fd, int *ret_fd, char *ret, size_t size, struct errmsg *em)
{
    char text[512];
    int got = -1;
    ssize_t n = receive(fd, text, sizeof text, &got);
    if (n < 0 && errno == EAGAIN) {
        return 0;
    }
    if (n <= 0) {
        return errmsg_set(em, -ERR_UNREACHABLE, ENDED);
    }
    bool ok = strncmp(text, "ok ", 3) == 0 && (ret_fd == NULL || got >= 0);
    if (got >= 0 && (!ok || ret_fd == NULL)) {
        (void)close(got);
    }
    if (!ok) {
        return errmsg_set(em, -ERR_CONFLICT, "%s", text);
    }
    if (ret_fd != NULL) {
        *ret_fd = got;
    }
    (void)snprintf(ret, size, "%s", text + 3);
    return 1;
}

/* The caller's loop cannot handle SIGINT or SIGTERM during this wait, so they shorten it to one second. Other signals
 * are delivered between the slices. */
static void wait_for_answer(int fd)
{
    const struct timespec slice = {.tv_nsec = 1000000000 / SLICES_PER_S};
    struct timeval limit = {.tv_sec = WAIT_S};
    sigset_t others;
    (void)getsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, &(socklen_t){sizeof limit});
    (void)sigfillset(&others);
    (void)sigdelset(&others, SIGINT);
    (void)sigdelset(&others, SIGTERM);
    for (time_t left = limit.tv_sec * SLICES_PER_S; left > 0; left--) {
        const int ready = ppoll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, &slice, &others);
        if (ready > 0) {
            return;
        }
        if (ready < 0 && left > SLICES_PER_S) {
            left = SLICES_PER_S;
        }
    }
}

int net_helper_ask(int fd, const char *what, int *ret_fd, char *ret, size_t size, struct errmsg *em)
{
    if (send(fd, what, strlen(what), MSG_NOSIGNAL) < 0) {
        return errmsg_set(em, -ERR_UNREACHABLE, ENDED);
    }
    wait_for_answer(fd);
    const int rc = net_helper_answer(fd, ret_fd, ret, size, em);
    if (rc == 0) {
        return errmsg_set(em, -ERR_UNREACHABLE,
                          "rap-net did not respond in time: check this host's load, and "
                          "`journalctl -u 'rap-net@*'`");
    }
    return rc < 0 ? rc : 0;
}

int net_helper_try(const char *what, struct errmsg *em)
{
    int fd = dial(SOCK_NONBLOCK, em);
    if (fd >= 0 && send(fd, what, strlen(what), MSG_NOSIGNAL) < 0) {
        (void)close(fd);
        return errmsg_set(em, -ERR_UNREACHABLE, ENDED);
    }
    return fd;
}

int net_helper_request(int fd, const char *what, struct errmsg *em)
{
    char answer[32];
    (void)net_helper_say(fd, what); /* a helper that has exited does not answer */
    while (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, WAIT_S * 1000) < 0 &&
           errno == EINTR) {
    }
    const int rc = net_helper_answer(fd, NULL, answer, sizeof answer, em);
    return rc == 0 ? errmsg_set(em, -ERR_TIMEOUT, "rap-net did not respond") : rc < 0 ? rc : 0;
}

int net_helper_send(int fd, const char *what)
{
    if (send(fd, what, strlen(what), MSG_NOSIGNAL | MSG_DONTWAIT) >= 0) {
        return 0;
    }
    return errno == EAGAIN ? -ERR_TIMEOUT : -ERR_CLOSED;
}

int net_helper_say(int fd, const char *what)
{
    return net_helper_send(fd, what) == -ERR_CLOSED ? -ERR_CLOSED : 0;
}

int net_helper_unread_bytes(int fd)
{
    int bytes = 0;
    return ioctl(fd, SIOCOUTQ, &bytes) == 0 ? bytes : 0;
}

int net_helper_heard(int fd, char *ret, size_t size)
{
    ssize_t n = receive(fd, ret, size, NULL);
    return n > 0 ? 1 : n < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -ERR_CLOSED;
}
