/* Access questions about a scratch copy of the state (fsm_scratch_open). The functions here delete the copy's temporary grants,
 * so they must never see the replicated state. */
#ifndef RAP_AUTHORITY_NOUN_POLICY_ACCESS_H
#define RAP_AUTHORITY_NOUN_POLICY_ACCESS_H

#include "authority/nouns/policy/policy.h"

struct access_state {
    struct fsm_ctx *x;
    struct policy_objects objects;
    const struct policy_object **by_id; /* sorted by kind and id */
};
/* Exports the objects. The caller calls access_state_fini in every case. */
int access_state_init(struct access_state *s, struct fsm_ctx *x);
void access_state_fini(struct access_state *s);
const struct policy_object *access_state_find(const struct access_state *s, enum policy_kind kind,
                                              const char *id);

/* --- access.c --- */
/* Appends the terms on which the subject may use the resource, such as "allow (login: [deploy])". Appends nothing if the
 * subject has no access. A team stands for a user who is a member of only that team. */
int access_describe(const struct access_state *s, enum policy_kind subject_kind,
                    const char *subject, const char *resource_id, struct buf *out);
/* Writes the list of the plan's tests that fail. */
int access_run_tests(const struct access_state *s, const struct policy_decoded_plan *plan,
                     struct mp_writer *w, uint32_t *ret_failed);

/* --- access_changes.c --- */
/* Adds access_changes, access_changes_complete and closed_sessions to the document. */
int access_put_changes(const struct access_state *before, const struct access_state *after,
                       struct mp_writer *w, struct mp_doc *d);

#endif
