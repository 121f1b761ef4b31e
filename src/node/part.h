/* A part of a node: one thing that a running node does, in a file of its own. It opens with the node, hears of every
 * configuration, tells of itself, and closes with the node. daemon.c, document.c and metrics.c go through the list of the node's
 * kind (node/kind.h) and name none.
 *
 * To add one: a file that ends with a `const struct part NAME_part`, functions that it does not need left out; its row in the list
 * of host.c, of computer.c or of both; and what it keeps as a member of struct node. */
#ifndef RAP_NODE_PART_H
#define RAP_NODE_PART_H

#include "agent/config.h"
#include "base/metrics/prom.h"
#include "wire/mp.h"

struct node;

struct part {
    /* The agent has the stored configuration, and the loop does not run yet. An error ends the process. */
    int (*open)(struct node *n, struct errmsg *em);
    /* A configuration is in force: right after open, with each newer one, and when options changed. cfg NULL: none yet. mesh:
     * its switches, all off when there is none or the node is disabled. This hook is also called when the node loses or regains
     * its rights, so a part that provides a service must check node_may_serve here (node/rights.h). */
    void (*configure)(struct node *n, const struct config *cfg, const struct config_mesh *mesh);
    /* For a heartbeat that is about to go: fills it in with what it appends to the buffers. */
    void (*report)(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes);
    /* Members of what `rap status` shows. */
    void (*document)(struct node *n, struct mp_writer *w, struct mp_doc *doc);
    void (*metrics)(struct node *n, struct prom *p);
    /* For a part that implements one of HEALTH_ROLES (wire/http/health_check.h): that role, and why this node cannot serve its
     * users now, or NULL if it can. The hook is called only while the node has the role. Anyone may ask, so it must be cheap. An
     * outage of the control plane alone must not fail it, because all nodes of the role would then lose their floating address. */
    const char *role;
    const char *(*not_ready)(const struct node *n);
    /* The node stops: nothing new begins. What needs more turns of the loop is between node_hold and node_let_go. */
    void (*close)(struct node *n);
    /* Authority and agent speak over it: it closes when both have ended. */
    bool carries;
};

/* For the lists of parts: LIST(PART_DECLARATION) declares them, and {LIST(PART_POINTER) NULL} is node_kind.parts. */
#define PART_DECLARATION(name) extern const struct part name##_part;
#define PART_POINTER(name) &name##_part,

/* Until as many have let go, the agent and the fabric stay open. */
void node_hold(struct node *n);
void node_let_go(struct node *n);

#endif
