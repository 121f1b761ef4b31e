/* Access policy as code on the replicated state (decision 0152). All of this needs LEVEL_30.
 *
 *   policy.c          runs a plan: on every replica, and on the leader's copy of the state
 *   ownership.c       the policy that owns each object, and the revision
 *   export.c          reads the objects of the state
 *   simulate.c        the leader's trial of a plan, which makes its commands and its preview
 *   access.c          the access of one subject to one resource, and the policy tests
 *   access_changes.c  the differences in access between two states
 *   losses.c          what a plan removes although no file can restore it */
#ifndef RAP_AUTHORITY_NOUN_POLICY_H
#define RAP_AUTHORITY_NOUN_POLICY_H

#include "authority/state/fsm_impl.h"
#include "wire/policy/object.h"

struct policy_run {
    const struct policy_decoded_plan *plan;
    /* Provides the body of the command for the next request, or refuses. The body is valid until the next call. */
    int (*next_command)(struct policy_run *run, struct fsm_ctx *x, const struct policy_request *rq,
                        struct blob *ret_body);
    uint32_t change; /* after a refusal, the index of its change, or POLICY_NONE */
};
/* Returns as a command handler does. The caller undoes a refused plan. */
int policy_plan_run(struct fsm_ctx *x, struct policy_run *run);
/* The kind of command that a method of a plan becomes. */
uint64_t policy_command_kind(const struct method *m);

/* --- ownership.c --- */
int policy_revision(struct db *db, uint64_t *ret);
/* Records or ends the ownership of the change's object. Refused if another policy owns the object. */
int policy_ownership_set(struct fsm_ctx *x, struct blob policy, const struct policy_change *change);
/* Remembers a team from which a plan removes a user whom the policy releases. */
int policy_remember_departure(struct fsm_ctx *x, const struct team_member *b);
/* Any later decision about the membership overrides that record. Returns 1 if there was one, 0, or an error. */
int policy_forget_departure(struct fsm_ctx *x, const struct team_member *b);
/* If a released user loses a role, the former policy can take the user back only with --adopt. */
int policy_note_role_removal(struct fsm_ctx *x, const char *user_id);
/* The id of the object with this name: returns 1, 0 if there is none, or an error. */
int policy_object_id(struct db *db, enum policy_kind kind, const char *name,
                     char ret[UUID_TEXT_MAX]);
/* The policy that owns the object with this id; "" if there is none. */
int policy_owner_of(struct db *db, const char *object_id, char ret[NAME_MAX_BYTES + 1]);

/* --- export.c --- */
/* Reads all objects, sorted. The caller calls policy_objects_fini in every case. */
int policy_export(struct db *db, struct policy_objects *ret);
/* The digest of one object's current settings. Replicas store it, so exporting an existing row differently needs a new level. */
int policy_stored_digest(struct db *db, enum policy_kind kind, const char *id,
                         uint8_t ret[PKI_HASH_BYTES]);

/* --- losses.c --- */
struct access_state;
/* Writes the list of texts for what `before` has and `after` lacks. before NULL: the plan changes nothing. */
int policy_put_losses(const struct access_state *before, const struct access_state *after,
                      struct mp_writer *w);

#endif
