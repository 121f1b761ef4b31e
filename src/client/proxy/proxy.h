/* A proxy for browsers and curl on a port of loopback: what is a web page of this person's goes through the fabric, by
 * one session a resource; anything else is refused with a page that says what to do. What it does not know is asked for
 * anew, so that a grant counts from the next request on. */
#ifndef RAP_ADMIN_USE_PROXY_H
#define RAP_ADMIN_USE_PROXY_H

#include "client/login/device.h"
#include "client/tunnel/port.h"
#include "client/proxy/sites.h"

#define PROXY_PORT 7480

struct proxy_config {
    uv_loop_t *loop;
    const char *data_dir;
    const struct device *device;
    struct uuid node_id;    /* of this host */
    const char *context;    /* of `device`; other contexts are reached as NAME.CONTEXT[.rap] */
    struct web_sites sites; /* of now; its items are the proxy's from here on */
    uint16_t port;
    bool or_near; /* where it is taken: port_listen_near */
    void *data;
    /* Something that the person should hear of a site. */
    void (*say)(void *data, const char *site, const char *text);
};

struct proxy;
/* cfg and what it points to outlive the proxy. */
int proxy_open(const struct proxy_config *cfg, struct proxy **ret, struct errmsg *em);
/* "127.0.0.1:7480" */
const char *proxy_address(const struct proxy *p);
/* All connections end. Its memory is the caller's to free when the loop has run out. */
void proxy_close(struct proxy *p);
void proxy_free(struct proxy *p);

#endif
