#include "net_helper/lro.h"

#include "base/net/interface.h"

#include <dirent.h>
#include <errno.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#define LOWER "lower_"
#define DEVICES_MAX 256

static void disable_on_device(int fd, const char *device)
{
    struct ethtool_value flags = {.cmd = ETHTOOL_GFLAGS};
    struct ifreq request = {.ifr_data = (void *)&flags};
    (void)snprintf(request.ifr_name, sizeof request.ifr_name, "%.*s", IF_NAMESIZE - 1, device);
    if (interface_index(device) == 0 || ioctl(fd, SIOCETHTOOL, &request) != 0 ||
        (flags.data & ETH_FLAG_LRO) == 0) {
        return;
    }
    flags.cmd = ETHTOOL_SFLAGS;
    flags.data &= ~(unsigned)ETH_FLAG_LRO;
    if (ioctl(fd, SIOCETHTOOL, &request) != 0) {
        (void)fprintf(stderr, "%s: cannot disable large receive offload: %s\n", device,
                      strerror(errno));
    }
}

void lro_disable(int fd, const char *device)
{
    char queue[DEVICES_MAX][IF_NAMESIZE], path[64];
    size_t count = 1;
    (void)snprintf(queue[0], IF_NAMESIZE, "%s", device);
    for (size_t i = 0; i < count; i++) {
        disable_on_device(fd, queue[i]);
        (void)snprintf(path, sizeof path, "/sys/class/net/%.*s", IF_NAMESIZE - 1, queue[i]);
        DIR *dir = opendir(path);
        if (dir == NULL) {
            continue;
        }
        for (const struct dirent *e = readdir(dir); e != NULL; e = readdir(dir)) {
            if (count < DEVICES_MAX && strncmp(e->d_name, LOWER, strlen(LOWER)) == 0) {
                (void)snprintf(queue[count++], IF_NAMESIZE, "%.*s", IF_NAMESIZE - 1,
                               e->d_name + strlen(LOWER));
            }
        }
        (void)closedir(dir);
    }
}
