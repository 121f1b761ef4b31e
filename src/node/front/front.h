/* The daemon's side of the HTTPS process, `rap __front` (decision 0290). That process parses TLS, HTTP, JSON, SCIM and
 * WebSockets in a sandbox. It has no key of the node, and the daemon trusts it no more than an unauthenticated peer.
 *
 *     clients ══ TLS ══ HTTPS process ── channel ── core loop: admit.c, terminals.c, node/web_ingress/
 *                                     └─ broker ─── a thread:  broker.c, relay.c
 *
 * The process starts with the first listener or connection, and starts again when it exits. The daemon keeps the listening
 * sockets, so new connections wait meanwhile. */
#ifndef RAP_NODE_FRONT_H
#define RAP_NODE_FRONT_H

#include "node/node_impl.h"
#include "node/front/protocol.h"

/* The daemon's part of the web ingress. */
struct front_ingress_hooks {
    void (*started)(struct node *n); /* A new process needs FRONT_INGRESS. */
    void (*gone)(struct node *n);
    void (*open_way)(struct node *n, const struct front_msg *request);
};
void front_attach_ingress(struct node *n, const struct front_ingress_hooks *hooks);

/* Takes a socket of https_bind. -1 closes the listener. */
void front_listen(struct node *n, enum front_listener which, int fd);
/* Takes guest->fd. */
void front_take(struct node *n, const struct admin_guest *guest);
/* Takes fd, which may be -1. The message is discarded unless the process runs. */
void front_send(struct node *n, struct front_msg m, int fd);
/* To be called when n->chain has changed. */
void front_chain_renewed(struct node *n);

/* Sets the elements, by enum shared_limit, of the limits that the process and the terminals have. */
void front_read_shares(const struct node *n, struct share_status *ret);

/* Why the process cannot start; NULL: it runs, is starting, or is not needed. */
const char *front_problem(const struct node *n);
/* The same for the listener of the option `api`. */
const char *front_api_problem(const struct node *n);
/* Whether the process has answered each ping within a second, or has not been needed yet. */
bool front_is_responsive(const struct node *n);

#endif
