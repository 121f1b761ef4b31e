/* Preloaded into rap-net, to observe it and to simulate hardware. RAP_NET_PROBE names a directory.
 *
 *   netfilter    grows by one byte for each byte that rap-net exchanges with nftables
 *   lro-DEVICE   exists while the device has large receive offload, which no virtual device supports */
#undef _FORTIFY_SOURCE /* it defines recv inline */
#include <fcntl.h>
#include <linux/ethtool.h>
#include <linux/netlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static void probe_path(const char *prefix, const char *name, char ret[512])
{
    const char *dir = getenv("RAP_NET_PROBE");
    if (dir == NULL) {
        abort();
    }
    (void)snprintf(ret, 512, "%s/%s%s", dir, prefix, name);
}

static ssize_t count_bytes(int fd, ssize_t n)
{
    int protocol = 0;
    socklen_t size = sizeof protocol;
    char path[512];
    if (n > 0 && getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &size) == 0 &&
        protocol == NETLINK_NETFILTER) {
        probe_path("", "netfilter", path);
        const int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        if (file < 0 || ftruncate(file, lseek(file, 0, SEEK_END) + n) != 0) {
            abort();
        }
        (void)close(file);
    }
    return n;
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    return count_bytes(fd, syscall(SYS_sendmsg, fd, message, flags));
}

ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
    return count_bytes(fd, syscall(SYS_recvmsg, fd, message, flags));
}

ssize_t recv(int fd, void *buf, size_t n, int flags)
{
    return count_bytes(fd, syscall(SYS_recvfrom, fd, buf, n, flags, NULL, NULL));
}

int ioctl(int fd, unsigned long request, ...)
{
    va_list ap;
    va_start(ap, request);
    struct ifreq *device = va_arg(ap, struct ifreq *);
    va_end(ap);
    if (request != SIOCETHTOOL) {
        return (int)syscall(SYS_ioctl, fd, request, device);
    }
    /* The kernel still sees each request, and must accept it. */
    struct ethtool_value *value = (void *)device->ifr_data;
    const unsigned command = value->cmd;
    char path[512];
    probe_path("lro-", device->ifr_name, path);
    const int rc = (int)syscall(SYS_ioctl, fd, request, device);
    if (rc == 0 && command == ETHTOOL_GFLAGS && access(path, F_OK) == 0) {
        value->data |= ETH_FLAG_LRO;
    } else if (rc == 0 && command == ETHTOOL_SFLAGS && (value->data & ETH_FLAG_LRO) == 0) {
        (void)unlink(path);
    }
    return rc;
}
