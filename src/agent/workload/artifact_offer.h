/* In the node's daemon: decides whether a workload may install the release that its configuration names. The node trusts
 * neither the authorities alone nor the signers alone. Pure. */
#ifndef RAP_AGENT_WORKLOAD_ARTIFACT_OFFER_H
#define RAP_AGENT_WORKLOAD_ARTIFACT_OFFER_H

#include "agent/workload/artifact_msg.h"
#include "pki/release.h"
#include "wire/messages/workload_msg.h"

/* Verifies the workload's release with these keys, and selects the archive for `system`, for its architecture, or for any
 * system. ret has views into the workload. A blocked release sets ret too, and returns -ERR_DENIED. */
int artifact_offer_verify(const struct config_workload *workload, const struct release_keys *keys,
                          const char *system, struct artifact_offer *ret, uint64_t *ret_size,
                          struct errmsg *em);

#endif
