/* Finds and reports the resources that this node cannot serve, also without a health check. fault_table.h has the rules. */
#ifndef RAP_NODE_HEALTH_RESOURCE_FAULTS_H
#define RAP_NODE_HEALTH_RESOURCE_FAULTS_H

#include "agent/access/login_failures.h"
#include "wire/msg.h"

struct node;

/* access_config.note_outcome. data: the node. */
void resource_faults_note(void *data, const struct uuid *resource_id, const struct uuid *lease_id,
                          const struct serving_outcome *outcome);
/* agent_config.drop_faults and authority_config.drop_faults. data: the node. */
void resource_faults_drop(void *data, const struct mp_list *obsolete);
/* Call when another probe of the resource has a new result. Repeats the probe of its fault, if it has one. */
void resource_faults_hurry(struct node *n, const struct uuid *resource_id);

#endif
