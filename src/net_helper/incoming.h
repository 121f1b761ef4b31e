/* Receives requests, and measures how long each one waited in the socket. */
#ifndef RAP_NET_INCOMING_H
#define RAP_NET_INCOMING_H

#include <stdbool.h>
#include <stddef.h>

/* Makes the kernel record when each later request is sent. Returns 0 or a negative errno. */
int incoming_init(int fd);
/* Receives one request as a string. A request that is too long or contains a null byte becomes the empty string.
 * Returns false when the connection has closed. */
bool incoming_receive(int fd, char *ret, size_t size);
/* Returns what remains of a period that began when the latest request was sent. */
unsigned incoming_remaining_ms(unsigned period_ms);

#endif
