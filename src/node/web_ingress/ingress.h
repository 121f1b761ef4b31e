/* Where people come in who have a browser, when this node has the role web-ingress:
 *
 *   browser ══ TLS ══ ingress.c: request by request ── ingress_way.c ══ fabric ══ ingress_serve.c at an authority ── its API
 *   `rap`   ══ TLS ═════════════ passed on as it came ═══════════════════════════════════ ends at the authority
 *
 * Nothing is kept here, and nothing decided: an authority that is lost is followed by another one, which is told again what had no
 * answer yet. */
#ifndef RAP_NODE_INGRESS_H
#define RAP_NODE_INGRESS_H

#include "client/tunnel/tunnel.h"
#include "node/node_impl.h"
#include "wire/messages/access_msg.h"

#include <sys/queue.h>

#define INGRESS_SERVICE "web"

/* As visit_add: a connection to this authority, perhaps the one on this very node. */
struct ingress_to {
    struct node *n;
    unsigned *ways; /* how many there are */
    void (*way_over)(struct ingress *in);
    struct ingress *in;
    struct uuid authority;
    struct web_open hello;
};
void ingress_way_add(void *to, const struct tunnel_stream *s);

/* A person who came in at another node's ingress, with their streams. An authority serves such guests. */
struct ingress_guest {
    struct node *n;
    struct ingress *in;
    struct uuid by;      /* the node with the role */
    struct piped *piped; /* NULL: not open yet */
    struct admin_guest is;
    LIST_ENTRY(ingress_guest) link;
};
LIST_HEAD(ingress_guests, ingress_guest);
void ingress_serve(struct node *n);
/* Ends the guests that came by a node which has lost the role. */
void ingress_recheck(struct ingress_guests *all);
/* In ingress.c: adds a guest. The guests are rechecked once a second while there are any. */
void ingress_guest_add(struct ingress *in, struct ingress_guest *g);
void ingress_guest_gone(struct ingress_guest *g);

#endif
