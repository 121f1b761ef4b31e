/* The part of config.h that asks for a majority (decision 0008). */
#ifndef RAP_AGENT_CONFIG_WITNESS_H
#define RAP_AGENT_CONFIG_WITNESS_H

#include "agent/config.h"

/* Checks msg->witness against what is held; in the order of decision 0008. Fills c->set, c->set_statement
 * and c->witness. body_bytes: those of c->body. */
int config_witness_check(const struct signed_config *msg, const struct config_expect *e,
                         struct config *c, struct errmsg *em);
/* Whether the next authority is to go on from the audit as it was seen before c, which is in force now. A neighbour's copy shows
 * nothing of the way there; but the owner begins a later epoch from an earlier point, which is all that its authorities know. */
bool config_keeps_seen(const struct config_expect *before, const struct config *c);

#endif
