/* A port of loopback, or a socket, that serves the user who opened it and nobody else on this host. */
#ifndef RAP_ADMIN_USE_PORT_H
#define RAP_ADMIN_USE_PORT_H

#include "base/err.h"

#include <uv.h>

#define PORT_USER (OS_IS_WINDOWS ? "Windows account" : "Unix user") /* for messages */

struct port {
    union {
        uv_tcp_t tcp;
        uv_pipe_t unix;
    } listener;
    bool open;
    char text[300]; /* "127.0.0.1:23456", or the path */
    void *data;
    /* A connected stream on the heap, which the callee closes and frees; by TCP with duct_reset_on_close. */
    void (*client)(void *data, uv_stream_t *client);
    /* Gets the message that a connection was refused. May be NULL. */
    void (*refused)(void *data, const char *text);
    int64_t refused_uid; /* the last one; -1: none */
    bool shadows_server; /* at the last connection (base/os/network.h) */
};

/* The port of a resource is the same each time: between 20000 and 29999, by its name. */
uint16_t port_of_resource(const char *name);
/* port 0: any. -ERR_BUSY: taken. */
int port_listen(struct port *p, uv_loop_t *loop, uint16_t port,
                void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em);
/* As port_listen. If the port is taken, by somebody else who works here, takes another one: the same each time for
 * this person, or any. Nothing else may be on the loop yet. */
struct port_wish {
    uint16_t port;
    const uint8_t *person; /* PKI_KEY_BYTES: their device's key */
};
int port_listen_near(struct port *p, uv_loop_t *loop, const struct port_wish *w,
                     void (*client)(void *data, uv_stream_t *client), void *data,
                     struct errmsg *em);
/* A socket that a killed program left there is no obstacle. */
int port_listen_unix(struct port *p, uv_loop_t *loop, const char *path,
                     void (*client)(void *data, uv_stream_t *client), void *data,
                     struct errmsg *em);
/* A socket of TCP that is bound; it is the port's from here on. */
int port_adopt(struct port *p, uv_loop_t *loop, int fd,
               void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em);
void port_close(struct port *p);
/* As port_close, for a port on the heap, which is freed, too. NULL ok. */
void port_free(struct port *p);

#endif
