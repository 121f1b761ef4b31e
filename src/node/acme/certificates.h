/* Gets and renews the HTTPS certificates of an ingress node by ACME (decision 0360), one name at a time:
 *
 *     a name is due ── heartbeat: acme_step ──> the configuration grants the claim, and the other ingress nodes answer for it
 *       ── ACME_ORDER ──> the order and a new key are stored ── ACME_COLLECT ──> the certificate is stored and served
 *       ── heartbeat: acme_step ──> the configuration shows the end of the claim
 *
 * After a crash, the stored order is collected instead of a new one, so the CA does not issue twice. */
#ifndef RAP_NODE_ACME_CERTIFICATES_H
#define RAP_NODE_ACME_CERTIFICATES_H

#include "node/node_impl.h"

/* The cluster's ACME name, or NULL unless this is an ingress node of a cluster with ACME. */
const char *acme_cluster_name(const struct node *n);
/* The same, but also NULL on a node with api-cert, which only answers the challenges of others. */
const char *acme_console_name(const struct node *n);
/* Whether the console lacks a valid certificate from ACME, and why. */
bool acme_console_is_missing(const struct node *n, struct errmsg *ret_why);
/* Sends everything to a new HTTPS process. */
void acme_resend(struct node *n);

#endif
