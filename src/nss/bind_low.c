/* Binds the socket that is its standard input to a port below 1024, which only root may otherwise: `bind-low ADDRESS PORT`. The
 * package gives this program, and no other, the capability to do so. It does nothing else, and only in 127.128.0.0/9, where
 * nobody but a person's own programs listens (client/names/door.c). Exit code: 0, or an errno. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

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
    at.sin_port = htons((unsigned short)port);
    return bind(STDIN_FILENO, (const struct sockaddr *)&at, sizeof at) == 0 ? 0 : errno;
}
