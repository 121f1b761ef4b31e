/* UDP sockets for QUIC. Linux moves a batch with one system call (sendmmsg, recvmmsg, GSO and GRO). The other systems move one
 * datagram per call, and always choose the local address themselves. A function that fails returns -1 and sets errno. */
#ifndef RAP_BASE_OS_UDP_H
#define RAP_BASE_OS_UDP_H

#include "base/os/socket.h"

#define UDP_BATCH_MAX 32

/* This host's side of a datagram. */
struct udp_local {
    int family; /* 0: the system chooses the address, or did not report it */
    uint8_t ip[16];
    unsigned ifindex; /* 0: any interface */
};

/* A message holds datagrams of `segment` bytes each. The last one may be shorter. */
struct udp_outgoing {
    const struct sockaddr_storage *to;
    socklen_t to_len;
    struct udp_local local;
    uint8_t ttl; /* 0: the default */
    uint8_t *data;
    size_t len, segment;
};

struct udp_incoming {
    struct sockaddr_storage from;
    socklen_t from_len;
    struct udp_local local; /* with an interface only for a link-local address */
    size_t len, segment;
    uint64_t arrived_ns; /* by the wall clock; set only within a group (udp_group.h) */
};

/* Opens a non-blocking socket with large buffers. An IPv6 socket also carries IPv4. `wildcard`: it will listen on all addresses. */
int os_udp_open(int family, bool wildcard);
/* Opens a second socket at the address of `fd`, which from now on receives all datagrams whose first bit is set. Only Linux can. */
int os_udp_open_twin(int fd, bool wildcard);

/* Whether a message may hold more than one datagram. */
bool os_udp_can_segment(int fd);
/* Whether the system may fragment some datagrams of this socket, so that a probe does not prove the path's MTU. */
bool os_udp_may_fragment(int fd, int family);
/* The payload that the receive buffer holds, in bytes. */
size_t os_udp_receive_capacity(int fd);

/* Returns how many of the messages were sent, at least one. EAGAIN: wait until the socket is writable. */
int os_udp_send(int fd, const struct udp_outgoing *messages, size_t count);
/* Receives message i into slots + i * slot_bytes. Returns how many were received, at least one. EAGAIN: none is waiting. Any other
 * error concerns a single datagram. */
int os_udp_receive(int fd, uint8_t *slots, size_t slot_bytes, struct udp_incoming *ret,
                   size_t count);

/* An error that an earlier datagram caused. */
struct udp_error {
    int icmp_errno; /* 0: the error is this host's own, such as an oversized datagram */
    struct sockaddr_storage to;
    socklen_t to_len;
    uint8_t quoted[32]; /* the start of the datagram */
    size_t quoted_len;
};

/* Makes the socket queue these errors, and report them as a failed poll or send. Only Linux can. */
void os_udp_queue_errors(int fd);
/* Returns false if the queue is empty. */
bool os_udp_next_error(int fd, struct udp_error *ret);

#endif
