/* The fabric opens a group of sockets after a burst of packets. Here the group reads from its first socket alone. */
#include "base/os/udp_group.h"
#include "fuzz/support/seed.h"
#include "fuzz/support/wrap.h"

#include <fcntl.h>
#include <unistd.h>

#define STOCK_CAPACITY_BYTES 212992 /* net.core.rmem_max */

WRAPPED(os_udp_receive_capacity);
WRAPPED(os_udp_group_open);
WRAPPED(os_udp_group_close);
WRAPPED(os_udp_group_free);
WRAPPED(os_udp_group_fd);
WRAPPED(os_udp_group_poll);
WRAPPED(os_udp_group_receive);

struct udp_group {
    int socket_fd, poll_fd;
    uint8_t message[UINT16_MAX];
};

size_t __wrap_os_udp_receive_capacity(int fd)
{
    (void)fd;
    return STOCK_CAPACITY_BYTES;
}

struct udp_group *__wrap_os_udp_group_open(const struct udp_group_config *cfg)
{
    struct udp_group *g = xmalloc(sizeof *g);
    g->socket_fd = cfg->fd;
    g->poll_fd = fcntl(cfg->fd, F_DUPFD_CLOEXEC, 0);
    CHECK(g->poll_fd >= 0);
    fuzz_observe("socket group opened");
    return g;
}

void __wrap_os_udp_group_close(struct udp_group *g)
{
    CHECK(close(g->poll_fd) == 0);
    g->socket_fd = g->poll_fd = -1;
    fuzz_observe("socket group closed");
}

void __wrap_os_udp_group_free(struct udp_group *g)
{
    free(g);
}

int __wrap_os_udp_group_fd(const struct udp_group *g)
{
    return g->poll_fd;
}

int __wrap_os_udp_group_poll(struct udp_group *g)
{
    (void)g;
    return -1;
}

const uint8_t *__wrap_os_udp_group_receive(struct udp_group *g, struct udp_incoming *ret)
{
    const int count = os_udp_receive(g->socket_fd, g->message, sizeof g->message, ret, 1);
    return count == 1 ? g->message : NULL;
}
