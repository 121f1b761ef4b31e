/* What the files of this folder share. */
#ifndef RAP_AUTHORITY_REPLAY_LEVEL_30_IMPL_H
#define RAP_AUTHORITY_REPLAY_LEVEL_30_IMPL_H

#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/lease_terms.h"

#define FSM_GRANTS_OF_USER_29(user) FSM_GRANTS_OF_USER_(user, FSM_GRANT_COVERS_29)
#define FSM_GRANTS_OF_NODE_(node, covers)                                     \
    FSM_SUBJECTS_OF_NODE(node) " JOIN access_grants g ON " FSM_GRANT_OF_SUBJECT \
    " JOIN organization_resources r ON " covers
#define FSM_GRANTS_OF_NODE(node) FSM_GRANTS_OF_NODE_(node, FSM_GRANT_COVERS)
#define FSM_GRANTS_OF_NODE_29(node) FSM_GRANTS_OF_NODE_(node, FSM_GRANT_COVERS_29)

int fsm_ssh_logins(struct db *state, unsigned level, const char *lease_id, struct ssh_logins *ret);

/* The terms of a lease, as its grant allows them. */
struct grant_found {
    char id[UUID_TEXT_MAX];
    bool approval;
    bool must_record; /* from LEVEL_29 on */
    int64_t until_ms; /* a lease that begins now ends by then */
};
/* Finds the grant that applies now for this user and resource, or for the node if user_id is NULL. Only grant_id is considered, unless
 * it is NULL. Returns 1, or 0 if no grant applies: *ret_why is then "none", "expired" or "hours". */
int fsm_grant_find_by_id(struct fsm_ctx *x, const char *grant_id, const char *user_id,
                         const char *node_id, const char *resource_id, struct grant_found *ret,
                         const char **ret_why);
/* As fsm_grant_find_by_id, for a lease of this device. A WireGuard device skips the grants that exclude it. */
struct grant_lookup {
    const char *grant_id, *user_id, *device_id, *node_id,
        *resource_id; /* the first three may be NULL */
};
int fsm_grant_find_for_device(struct fsm_ctx *x, const struct grant_lookup *search,
                              struct grant_found *ret, const char **ret_why);

#endif
