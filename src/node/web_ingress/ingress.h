/* Where people come in who have a browser, when this node has the role web-ingress:
 *
 *   browser ══ TLS ══ proxy.c: request by request ──── ingress_way.c ══ fabric ══ ingress_serve.c at an authority ── its API
 *   `rap`   ══ TLS ═════════════ passed on as it came ═══════════════════════════════════ ends at the authority
 *
 * proxy.c runs in the HTTPS process, and the other files in the daemon. ingress.c opens the listeners while the node is healthy,
 * and authority_probes.c finds the authorities that can serve.
 * Nothing is kept here, and nothing decided: an authority that is lost is followed by another one, which is told again what had no
 * answer yet. */
#ifndef RAP_NODE_INGRESS_H
#define RAP_NODE_INGRESS_H

#include "node/front/front.h"
#include "wire/messages/access_msg.h"

#include <sys/queue.h>

#define INGRESS_SERVICE "web"

/* Sends FRONT_INGRESS if it has changed. */
void ingress_describe(struct node *n);

/* The streams of the HTTPS process to authorities. Starts zeroed, but for `n`. */
struct ingress_ways {
    struct node *n;
    struct ingress_way *list;
    size_t count;
};
/* For FRONT_WAY. The authority may be this node. After an error, the caller reports the end. */
int ingress_way_open(struct ingress_ways *all, const struct front_msg *request,
                     const char *console);
void ingress_way_report_end(struct node *n, uint64_t id, int rc);
/* Ends the streams without reporting that. */
void ingress_ways_close(struct ingress_ways *all);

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
