/* Runs the probes that authorities ask for (wire/messages/probe_msg.h), and limits them for each user. */
#ifndef RAP_NODE_HEALTH_RESOURCE_PROBES_H
#define RAP_NODE_HEALTH_RESOURCE_PROBES_H

#include "wire/messages/health_msg.h"
#include "wire/messages/probe_msg.h"

struct node;

/* authority_config.probe. data: the node. */
int resource_probes_ask(void *data, struct blob encoded,
                        void (*cb)(void *cb_data, int rc, struct blob answer), void *cb_data);

/* resource_checks.c. Repeats the resource's health check soon if its result is not the one that a probe has just found. */
void resource_checks_compare(struct node *n, const struct uuid *resource_id, bool has_failed);
/* resource_checks.c. Words a finding for the status of the resource. */
void resource_checks_describe(const struct probe_finding *f, char ret[HEALTH_DETAIL_MAX + 1]);

#endif
