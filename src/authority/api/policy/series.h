/* The steps of a large plan on the leader (decision 0197). One copy of the state serves the trials of all steps, and their commands
 * wait here, so the cost of a step does not depend on the size of the state. Like an upload, a series is only in memory. */
#ifndef RAP_AUTHORITY_API_POLICY_SERIES_H
#define RAP_AUTHORITY_API_POLICY_SERIES_H

#include "authority/api/call_impl.h"
#include "authority/nouns/policy/simulate.h"
#include "wire/policy/plan.h"

struct policy_series {
    struct policy_steps_trial trial;
    struct prepared_step *prepared;
    size_t prepared_count, prepared_bytes;
    uint64_t revision;        /* that the next step must have */
    uint64_t leader_since_ms; /* at the last trial */
    uint64_t used_ms;         /* monotonic; 0: the slot is free */
    char actor[AUTHORITY_ACTOR_MAX];
    uint8_t whole_plan[PKI_HASH_BYTES];
    bool prepares;
    bool refused; /* the last step was too large, so its client may start again */
    bool running; /* a job uses `trial` */
};

/* Begins or continues the caller's series, as the call's arguments request, and marks it as running. */
int policy_series_enter(struct pending_call *pc, const struct policy_plan *step,
                        struct policy_series **ret, struct errmsg *em);
/* Keeps the attachment of a step that passed its trial, and leaves the buffer empty. */
int policy_series_add(struct policy_series *s, struct blob step, struct buf *attachment,
                      struct errmsg *em);
void policy_series_end(struct policy_series *s);
/* Moves the attachment for the hash in the call's arguments into the call. Returns false if no series of the caller has it. */
bool policy_series_take(struct pending_call *pc);

void policy_series_tick(struct authority *a, uint64_t now_ms);

#endif
