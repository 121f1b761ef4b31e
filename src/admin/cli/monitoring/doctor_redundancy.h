/* The cluster's single points of failure in `rap doctor`. They are warnings, so they never change the exit code. */
#ifndef RAP_ADMIN_CLI_DOCTOR_REDUNDANCY_H
#define RAP_ADMIN_CLI_DOCTOR_REDUNDANCY_H

#include "admin/cli/cli_priv.h"

/* Reads GET /v1/cluster/single-points from the local authority, or on a client as its user. status is the local node's status.
 * `out` stays empty on other nodes, for a user without the right, and if the cluster does not answer or lacks the route. */
void doctor_redundancy_fetch(struct cli *c, struct blob status, struct buf *out);
/* Adds nothing for an empty document, or one of a cluster that was not evaluated. */
void doctor_redundancy_report(struct blob doc,
                              void (*add)(void *data, const struct cli_check *check), void *data);

#endif
