#include "bench/unprivileged.h"

#include "bench/fabric_load.h"

#include <unistd.h>

#define NOBODY 65534
#define STOCK_BUFFER_BYTES (2 * 212992) /* the kernel doubles the size that it grants */

void bench_drop_privileges(void)
{
    bench_must(geteuid() != 0 || seteuid(NOBODY) == 0, "dropping privileges");
}

void bench_regain_privileges(void)
{
    bench_must(seteuid(getuid()) == 0, "regaining privileges");
}

static int buffer_bytes(int fd, int option)
{
    int bytes = 0;
    socklen_t len = sizeof bytes;
    bench_must(getsockopt(fd, SOL_SOCKET, option, &bytes, &len) == 0 && bytes <= STOCK_BUFFER_BYTES,
               "the check of the socket buffers");
    return bytes;
}

void bench_open_unprivileged(struct fabric_node *n)
{
    static bool printed;
    bench_drop_privileges();
    fabric_node_open(n);
    const int receive_bytes = buffer_bytes(n->f->ep.fd, SO_RCVBUF);
    const int send_bytes = buffer_bytes(n->f->ep.fd, SO_SNDBUF);
    if (!printed) {
        printf("as shipped: uid %u, UDP buffers of %d bytes to receive and %d to send\n", geteuid(),
               receive_bytes, send_bytes);
        printed = true;
    }
}
