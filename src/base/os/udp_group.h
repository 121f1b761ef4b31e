/* Enlarges the receive buffer of a UDP socket without privileges. Only Linux needs and supports this.
 *
 * net.core.rmem_max limits each socket, by default to about two milliseconds of a gigabit. A group opens more sockets
 * at the same address, and the kernel gives each message to a random one. The reader restores the order by the kernel's
 * timestamps. */
#ifndef RAP_BASE_OS_UDP_GROUP_H
#define RAP_BASE_OS_UDP_GROUP_H

#include "base/os/udp.h"

#define UDP_GROUP_MAX 16

struct udp_group;

struct udp_group_config {
    int fd;                                 /* a bound socket, which remains the caller's */
    size_t count;                           /* of the sockets, including that one */
    bool wildcard, has_twin, queues_errors; /* describe that socket (base/os/udp.h) */
};

/* Returns NULL on failure. */
struct udp_group *os_udp_group_open(const struct udp_group_config *cfg);
/* The caller's socket receives alone again. Unread messages are lost. The last message stays valid until the free. */
void os_udp_group_close(struct udp_group *g);
void os_udp_group_free(struct udp_group *g);
/* A descriptor that is readable while one of the sockets is. */
int os_udp_group_fd(const struct udp_group *g);

/* Begins a series of reads. Returns a socket that has an error (os_udp_next_error), or -1. */
int os_udp_group_poll(struct udp_group *g);
/* Returns the oldest message, which is valid until the next call. NULL: wait for the descriptor. Until then, the group
 * may hold messages that the descriptor does not report. */
const uint8_t *os_udp_group_receive(struct udp_group *g, struct udp_incoming *ret);

#endif
