/* Sends a request through the API tunnel (client/https/api_tunnel.h) if the network interferes with the pinned TLS session, and
 * names the cause if the tunnel fails too. */
#ifndef RAP_ADMIN_CLI_DETOUR_H
#define RAP_ADMIN_CLI_DETOUR_H

#include "base/buf.h"
#include "base/net/addr.h"

/* What stopped a request after TCP had connected. No authority has received credentials in these cases. */
enum obstacle {
    OBSTACLE_NONE,
    OBSTACLE_CLOSED,     /* as by a filter on server names */
    OBSTACLE_STALLED,    /* by such a filter, or by a hung authority */
    OBSTACLE_UNANSWERED, /* an unverified server closed the connection after the handshake */
    OBSTACLE_FOREIGN_KEY,
    OBSTACLE_FOREIGN_RESPONSE,
    OBSTACLE_PORTAL, /* a redirect, a demand for a network login, or a web page */
};

struct detour {
    enum obstacle obstacle;         /* of the last transfer */
    struct errmsg response;         /* describes a foreign response or a portal's */
    char address[HOSTPORT_MAX + 1]; /* requests to it use the tunnel; "": none do */
    enum obstacle reason;           /* why they do */
    bool skip_direct;               /* the direct connection has just failed */
    struct api_tunnel *tunnel;
    struct diagnosis {
        int rc; /* the failure of the current request that it explains; 0: none */
        char text[768];
        const char *next;
    } diagnosis;
};

struct api_request;
struct cli;
struct remote;

/* As failover_send. It asks a server with an unknown key for its certificates at most `greetings` times in a row. */
typedef int (*detour_send)(struct cli *c, const struct api_request *request, int greetings,
                           struct buf *doc);
/* A failover_send. After OBSTACLE_STALLED it does not try the tunnel, because another address is more likely to work. */
int detour_request(struct cli *c, const struct api_request *request, detour_send send,
                   struct buf *doc);
/* Makes requests to this address use the tunnel, until it cannot be opened. */
void detour_begin(struct remote *r, const char *address, enum obstacle reason);
/* Also closes the connections of r->curl. */
void detour_end(struct remote *r);

/* Returns whether the next transfer of r->curl uses the tunnel, and then prepares the handle. The caller connects it to
 * DETOUR_PLACEHOLDER without a proxy. */
bool detour_attach(struct remote *r);
#define DETOUR_PLACEHOLDER "127.0.0.1:443" /* needs no DNS, and the tunnel replaces it */
/* Sets the obstacle after a transfer of r->curl. `doc` is empty unless the response was JSON. */
void detour_observe(struct remote *r, int curl_code, struct blob doc);

#endif
