/* Lists and aborts the host's TCP and UDP sockets through sock_diag(7). On a kernel without that interface the functions
 * do nothing, and the firewall resets a connection when it next sends. */
#ifndef RAP_NET_EXIT_SOCKETS_H
#define RAP_NET_EXIT_SOCKETS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

struct connection {
    struct in6_addr source, destination; /* IPv4 addresses are mapped */
    uint32_t priority, tos;
};

/* Calls `found` once for each port. */
void sockets_list_tcp_listeners(void (*found)(uint16_t port, void *data), void *data);
/* Aborts each connected socket that `selects` returns true for, unless a server listens on its local port. */
void sockets_abort_outgoing(bool (*selects)(const struct connection *c, const void *data),
                            const void *data);

#endif
