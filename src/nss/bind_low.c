/* Binds the socket that is its standard input to a port below 1024, which only root may otherwise: `bind-low ADDRESS PORT`. The
 * package gives this program, and no other, the capability to do so. It does nothing else, and only in 127.128.0.0/9, where
 * nobody but a person's own programs listens (client/names/door.c). Exit code: 0, or an errno. */
#include "wire/service_names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define TCP_FLAGS_OFFSET 13

/* NFS and rpcbind take a reserved source port as proof of root. A locked filter that drops SYN-ACK segments keeps the
 * socket, and the sockets that it accepts, from ever completing an outgoing connection. Returns 0 or an errno. */
static int allow_only_listening(int fd)
{
    struct sock_filter code[] = {BPF_STMT(BPF_LD | BPF_B | BPF_ABS, TCP_FLAGS_OFFSET),
                                 BPF_STMT(BPF_ALU | BPF_AND | BPF_K, TH_SYN | TH_ACK),
                                 BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, TH_SYN | TH_ACK, 0, 1),
                                 BPF_STMT(BPF_RET | BPF_K, 0),
                                 BPF_STMT(BPF_RET | BPF_K, UINT32_MAX)};
    const struct sock_fprog program = {.len = sizeof code / sizeof code[0], .filter = code};
    const int on = 1;
    int protocol = 0;
    socklen_t len = sizeof protocol;
    if (getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &len) != 0 || protocol != IPPROTO_TCP) {
        return EPROTOTYPE;
    }
    /* The caller shares the socket, and can replace the filter until it is locked. */
    struct sock_filter locked[sizeof code / sizeof code[0]] = {{0}};
    len = program.len;
    if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_LOCK_FILTER, &on, sizeof on) != 0 ||
        getsockopt(fd, SOL_SOCKET, SO_GET_FILTER, locked, &len) != 0) {
        /* Recent kernels reserve filters on TCP sockets for CAP_NET_ADMIN. */
        (void)fprintf(stderr,
                      "bind-low: not binding, because the kernel refuses the socket filter that "
                      "prevents outgoing connections: %s\n",
                      strerror(errno));
        return NAMES_BIND_LOW_NO_FILTER;
    }
    return memcmp(locked, code, sizeof code) == 0 ? 0 : EPERM;
}

int main(int argc, char **argv)
{
    struct sockaddr_in at = {.sin_family = AF_INET};
    if (argc != 3 || inet_pton(AF_INET, argv[1], &at.sin_addr) != 1 ||
        ntohl(at.sin_addr.s_addr) >> 23 != 0x7f800000u >> 23 || strlen(argv[2]) > 5 ||
        strspn(argv[2], "0123456789") != strlen(argv[2])) {
        return EINVAL;
    }
    unsigned long port = strtoul(argv[2], NULL, 10);
    if (port == 0 || port > 65535) {
        return EINVAL;
    }
    const int rc = allow_only_listening(STDIN_FILENO);
    if (rc != 0) {
        return rc;
    }
    at.sin_port = htons((unsigned short)port);
    return bind(STDIN_FILENO, (const struct sockaddr *)&at, sizeof at) == 0 ? 0 : errno;
}
