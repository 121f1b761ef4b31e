#include "base/os/network.h"

uint32_t os_tcp_repairs(int fd)
{
    (void)fd;
    return 0;
}
