/* A service on a loopback address of its own, at the port that it has over there: the same address each time. */
#ifndef RAP_ADMIN_USE_DOOR_H
#define RAP_ADMIN_USE_DOOR_H

#include "client/tunnel/port.h"

struct door {
    struct port *port; /* NULL: closed */
    uint32_t address;  /* in host byte order */
};

struct door_wish {
    const uint8_t *person; /* PKI_KEY_BYTES: their device's key */
    const char *service;   /* its id */
    uint16_t port;
};
/* The nth choice for the service's address, in 127.128.0.0/9. The last byte is 1 to 254, as a host's. */
uint32_t door_address(const struct door_wish *w, unsigned nth);
/* Ports below 1024 need the package (nss/bind_low.c). -ERR_BUSY: a program of this computer has that port on every address. */
int door_open(struct door *d, uv_loop_t *loop, const struct door_wish *w,
              void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em);
/* Reports whether door_open could use the port now, on an address that no service has. */
int door_try(uint16_t port, struct errmsg *em);
static inline bool door_is_open(const struct door *d)
{
    return d->port != NULL;
}
void door_close(struct door *d);

#endif
