/* Gives a process the socket buffers that it has without CAP_NET_ADMIN where net.core.rmem_max and wmem_max have Debian's
 * default. Those settings apply to the whole machine, so tests preload this library and leave them alone. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int setsockopt(int fd, int level, int optname, const void *optval, socklen_t optlen)
{
    static const unsigned limit = 212992;
    if (level == SOL_SOCKET && (optname == SO_RCVBUFFORCE || optname == SO_SNDBUFFORCE)) {
        errno = EPERM;
        return -1;
    }
    if (level == SOL_SOCKET && (optname == SO_RCVBUF || optname == SO_SNDBUF) &&
        optlen >= sizeof limit) {
        unsigned wanted;
        memcpy(&wanted, optval, sizeof wanted);
        optval = wanted > limit ? &limit : optval;
    }
    return (int)syscall(SYS_setsockopt, fd, level, optname, optval, optlen);
}
