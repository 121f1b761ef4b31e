#include "net_helper/incoming.h"

#include "net_helper/links.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

static long long sent_ms; /* of the latest request, on the clock of links_now_ms */

int incoming_init(int fd)
{
    const int on = 1;
    return setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on) == 0 ? 0 : -errno;
}

/* The kernel's timestamp is wall-clock time. A step of that clock affects only the requests that wait at that moment. */
static long long waited_ms(struct msghdr *message)
{
    const struct cmsghdr *c = CMSG_FIRSTHDR(message);
    struct timespec sent, now;
    if (c == NULL || c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_TIMESTAMPNS ||
        clock_gettime(CLOCK_REALTIME, &now) != 0) {
        return 0;
    }
    memcpy(&sent, CMSG_DATA(c), sizeof sent);
    const long long ms = (now.tv_sec - sent.tv_sec) * 1000LL +
                         (now.tv_nsec - sent.tv_nsec) / 1000000;
    return ms > 0 ? ms : 0;
}

bool incoming_receive(int fd, char *ret, size_t size)
{
    /* The timestamp fills this buffer, so the kernel discards any descriptors that the caller attaches. */
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(struct timespec))];
    } control;
    struct iovec part = {.iov_base = ret, .iov_len = size - 1};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    const ssize_t n = recvmsg(fd, &message, MSG_TRUNC);
    if (n <= 0) {
        return false;
    }
    sent_ms = links_now_ms() - waited_ms(&message);
    const bool valid = (size_t)n < size && memchr(ret, '\0', (size_t)n) == NULL;
    ret[valid ? n : 0] = '\0';
    return true;
}

unsigned incoming_remaining_ms(unsigned period_ms)
{
    const long long left_ms = sent_ms + period_ms - links_now_ms();
    return left_ms > 0 ? (unsigned)left_ms : 0;
}
