/* The fields in which two manifests differ by meaning (wire/workload_canonical.h). The state machine stores the result
 * in a workload's history, so a change to it needs a new schema level. Pure. */
#ifndef RAP_WIRE_WORKLOAD_DIFF_H
#define RAP_WIRE_WORKLOAD_DIFF_H

#include "base/buf.h"

struct workload_change {
    const char *field;
    struct blob before, after; /* canonical JSON; empty: the field is not set */
};

/* Calls `changed` for each differing field: first the fields of `after`, then the removed ones. */
void workload_diff(struct blob before, struct blob after, void *data,
                   void (*changed)(void *data, const struct workload_change *change));

#endif
