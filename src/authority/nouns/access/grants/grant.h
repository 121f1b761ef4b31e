/* What others ask of grants. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_H
#define RAP_AUTHORITY_NOUN_GRANT_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* SQL for a FROM: the grants g that a user or the user's teams have for a resource r. From LEVEL_29 on. */
#define FSM_GRANT_COVERS                                                                      \
    "(g.resource_id = r.id OR (g.pattern IS NOT NULL AND g.organization_id ="                  \
    " r.organization_id AND r.name GLOB g.pattern))"
#define FSM_GRANTS_OF_USER(user)                                                              \
    "(SELECT 'user' AS kind, " user " AS id UNION ALL SELECT 'team', team_id FROM team_members" \
    " WHERE user_id = " user ") w JOIN access_grants g ON g.subject_kind = w.kind AND"         \
    " g.subject_id = w.id JOIN organization_resources r ON " FSM_GRANT_COVERS
/* SQL for a FROM: the grants g of a node, of the node's group, and of the networks that the node may lead to. */
#define FSM_GRANTS_OF_NODE(node)                                                              \
    "(SELECT 'node' AS kind, " node " AS id UNION ALL SELECT 'group', group_id FROM"           \
    " cluster_memberships WHERE node_id = " node " UNION ALL SELECT 'network', v.id FROM"      \
    " egress_pool_members m JOIN organization_resources v ON v.egress_pool_id = m.pool_id"     \
    " WHERE m.node_id = " node ") w JOIN access_grants g ON"                                    \
    " g.subject_kind = w.kind AND g.subject_id = w.id JOIN organization_resources r ON "       \
    FSM_GRANT_COVERS

/* SQL: the account that a person gets on a host when no grant names one, which is the person's own login. A person whom
 * a provider named has none, because people may choose their name at a provider. Neither has a guest, whose login has a
 * colon. `user` is an expression that gives the person's id. */
#define OWN_SSH_LOGIN(user)                                                                    \
    "(SELECT nullif(login, 'root') FROM admin_users WHERE id = " user " AND id NOT IN (SELECT" \
    " user_id FROM idp_people WHERE joined = 0) AND instr(login, ':') = 0)"
/* The accounts that the host of a resource opens to the person who comes by a lease: "dev,root", or "" for none. From
 * LEVEL_29 on. */
struct ssh_logins {
    char now[SSH_LOGINS_MAX_BYTES + 1];
    int64_t until_ms; /* a grant for one of them ends then, and the lease later; 0: none does */
    char after[SSH_LOGINS_MAX_BYTES + 1]; /* the accounts that last as long as the lease */
    /* The accounts that end between until_ms and the lease, each with its end: "ops=1780003600000". An account that does not fit
     * ends at until_ms. */
    char ends[SSH_LOGINS_MAX_BYTES + 1];
};
int fsm_ssh_logins(struct db *state, const char *lease_id, struct ssh_logins *ret);

int fsm_grants_end_about(struct fsm_ctx *x, const char *subject_kind, const char *subject_id,
                         const char *reason);
int fsm_grants_end_resource(struct fsm_ctx *x, const char *resource_id, const char *reason);
int fsm_grants_expire(struct fsm_ctx *x, int64_t before_ms);
/* The terms of a lease, as the grant that counts allows them. */
struct grant_found {
    char id[UUID_TEXT_MAX];
    bool approval;
    bool must_record; /* from LEVEL_29 on */
    int64_t until_ms; /* a lease that begins now ends by then */
};
/* Finds the grant that counts now for this user and resource; with user_id NULL, for the node or a group that the node
 * is in. Returns 1, or 0 when no grant counts: *ret_why then has the word for the refusal's text. */
int fsm_grant_find(struct fsm_ctx *x, const char *user_id, const char *node_id,
                   const char *resource_id, struct grant_found *ret, const char **ret_why);
/* As fsm_grant_find, but only this grant is considered. With grant_id NULL, all are. */
int fsm_grant_find_by_id(struct fsm_ctx *x, const char *grant_id, const char *user_id,
                         const char *node_id, const char *resource_id, struct grant_found *ret,
                         const char **ret_why);
/* Deletes and audits the grants in the statement's column id. Takes over the statement. */
int fsm_grants_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);

#endif
