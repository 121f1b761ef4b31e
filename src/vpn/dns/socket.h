/* Non-blocking sockets on a libuv loop, and the framing of DNS messages over TCP (RFC 1035 section 4.2.2). */
#ifndef RAP_VPN_DNS_SOCKET_H
#define RAP_VPN_DNS_SOCKET_H

#include "base/buf.h"

#include <uv.h>

#define DNS_LENGTH_BYTES 2
#define DNS_FRAME_MAX_BYTES (DNS_LENGTH_BYTES + UINT16_MAX)

struct dns_socket {
    uv_poll_t poll;
    int fd;
    struct buf frame; /* the part of a TCP message that has arrived */
    void *data;
    void (*ready)(void *data);
};

/* Takes ownership of the descriptor. */
struct dns_socket *dns_socket_new(uv_loop_t *loop, int fd, void *data, void (*ready)(void *data));
/* `ready` runs when one of these UV_* events or an error occurs. 0 stops it. */
void dns_socket_wait(struct dns_socket *s, int events);
/* Accepts NULL. No callback follows. The loop must run once more to release the memory. */
void dns_socket_close(struct dns_socket *s);

/* Returns 1 with a message that stays valid until the next call, 0 if more bytes are needed, or -ERR_CLOSED. */
int dns_socket_read_message(struct dns_socket *s, struct blob *ret);
/* Appends a message of at most UINT16_MAX bytes, with its length. */
void dns_frame_add(struct buf *out, struct blob message);

#endif
