#include "base/os/network.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

/* The C library's struct tcp_info ends before tcpi_rcv_ooopack (Linux 5.4), and <linux/tcp.h> conflicts with its header. */
#define TCP_INFO_OUT_OF_ORDER_WORD 56

uint32_t os_tcp_repairs(int fd)
{
    union {
        uint32_t words[TCP_INFO_OUT_OF_ORDER_WORD + 1];
        struct tcp_info known;
    } info = {.words = {0}};
    socklen_t len = sizeof info;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0) {
        return 0;
    }
    return info.known.tcpi_total_retrans + info.words[TCP_INFO_OUT_OF_ORDER_WORD];
}
