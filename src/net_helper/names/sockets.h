/* The loopback sockets that queries and connections are redirected to, and the responder for users without names. */
#ifndef RAP_NET_NAMES_SOCKETS_H
#define RAP_NET_NAMES_SOCKETS_H

#include "wire/service_names.h"

#include <stdbool.h>
#include <stdint.h>

struct names_sockets {
    int fds[NAMES_SOCKETS]; /* -1: not open */
    uint16_t dns_port, tcp_port;
};

/* Opens the UDP sockets, and the TCP listener if asked, on ephemeral ports. Returns false if that fails. */
bool names_sockets_open(bool with_tcp, struct names_sockets *ret);
void names_sockets_close(struct names_sockets *s);
/* Sends the first message of NAMES_RULES_SOCKET. */
bool names_sockets_send(const struct names_sockets *s, int client);

/* Starts a child without capabilities that answers every query with NXDOMAIN. A firewall reject would not do, because
 * systemd-resolved then repeats the query over TCP, where no rule can see its name. Returns a descriptor that reports
 * POLLHUP when the child has exited, or -1. The child exits when that descriptor is closed. */
int names_start_nxdomain_responder(const struct names_sockets *s);

#endif
