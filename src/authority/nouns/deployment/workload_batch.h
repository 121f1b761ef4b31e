/* Several manifests in one command. A refusal of one manifest undoes the others, like any refused command. */
#ifndef RAP_AUTHORITY_NOUN_WORKLOAD_BATCH_H
#define RAP_AUTHORITY_NOUN_WORKLOAD_BATCH_H

#include "authority/state/fsm_impl.h"

/* Reads a JSON list of 1 to WORKLOAD_PLACES_MAX texts. *ret points into `storage`, which the caller ends with buf_fini,
 * also after a failure. */
bool workload_placement_read(struct blob json, struct buf *storage, struct mp_list *ret);
/* If the command is refused, puts "PREFIX: " before the text of the refusal. Returns rc. */
int workload_prefix_refusal(struct fsm_ctx *x, int rc, const char *prefix);

#endif
