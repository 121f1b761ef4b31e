/* Whether this node may serve users and run workloads.
 *
 * A node loses that right when it is revoked, disabled, or cut off for longer than the cluster allows. Revocation and
 * cut-off arrive without a new configuration, so each of their sources calls node_rights_changed. That calls the
 * `configure` hook of every part (node/part.h). A part that reads node_rights in its hook therefore follows every
 * change, and needs no timer or subscription of its own. */
#ifndef RAP_NODE_RIGHTS_H
#define RAP_NODE_RIGHTS_H

#include <stdbool.h>

struct node;

struct node_rights {
    bool revoked;  /* the cluster refuses this node's key */
    bool disabled; /* its membership is disabled */
    bool cut_off;  /* see node/cut_off.h */
};

/* Computed on each call, so the result is never stale. */
struct node_rights node_rights(const struct node *n);
/* True if none of the three applies. */
bool node_may_serve(const struct node *n);
/* Reconfigures all parts on the next loop turn, so it is safe inside any callback. */
void node_rights_changed(struct node *n);

#endif
