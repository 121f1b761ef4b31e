/* These systems grant large socket buffers to every user, and have no groups. */
#include "base/os/udp_group.h"

struct udp_group *os_udp_group_open(const struct udp_group_config *cfg)
{
    (void)cfg;
    return NULL;
}

void os_udp_group_close(struct udp_group *g)
{
    (void)g;
}

void os_udp_group_free(struct udp_group *g)
{
    (void)g;
}

int os_udp_group_fd(const struct udp_group *g)
{
    (void)g;
    return -1;
}

int os_udp_group_poll(struct udp_group *g)
{
    (void)g;
    return -1;
}

const uint8_t *os_udp_group_receive(struct udp_group *g, struct udp_incoming *ret)
{
    (void)g, (void)ret;
    return NULL;
}
