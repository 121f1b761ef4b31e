/* Turns the difference between two versions of an object into the API requests of a plan. */
#ifndef RAP_ADMIN_CLI_POLICY_REQUESTS_H
#define RAP_ADMIN_CLI_POLICY_REQUESTS_H

#include "wire/policy/object.h"

/* Requests run in this order, so that a session moves to its new grant before it loses the old one. */
enum policy_phase {
    PHASE_MAKE_ROOM, /* for an object that is replaced */
    PHASE_ADD,
    PHASE_RELABEL, /* The new labels close sessions only at the end of the plan. */
    PHASE_EDIT_GRANTS,
    PHASE_DELETE_GRANTS,
    PHASE_REMOVE_ITEMS,
    PHASE_DELETE,
    PHASE_COUNT,
};

struct policy_requests {
    struct buf phases[PHASE_COUNT]; /* of encoded policy_request */
    uint32_t count;
    uint32_t change;    /* the index that new requests get */
    uint32_t oversized; /* a change with a request that exceeds its limit, or POLICY_NONE */
};
void policy_requests_init(struct policy_requests *r);
void policy_requests_fini(struct policy_requests *r);

/* The first key that no command can change from `current` to `wanted`, or NULL. */
const char *policy_fixed_key(const struct policy_object *current,
                             const struct policy_object *wanted);
bool policy_only_loses_members_or_roles(const struct policy_object *current,
                                        const struct policy_object *wanted);

void policy_request_create(struct policy_requests *r, const struct policy_object *wanted);
/* Also names a grant that has no name. policy_fixed_key must be NULL. */
void policy_request_update(struct policy_requests *r, const struct policy_object *current,
                           const struct policy_object *wanted);
void policy_request_replace(struct policy_requests *r, const struct policy_object *current,
                            const struct policy_object *wanted);
/* A user or node stays, and loses its roles. */
void policy_request_delete(struct policy_requests *r, const struct policy_object *current);
/* Whether this is a user or node that has nothing left to lose. */
bool policy_is_cleared(const struct policy_object *current);
void policy_request_membership(struct policy_requests *r, const struct policy_object *team,
                               struct blob login, bool added);

#endif
