/* What others ask of grants. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_H
#define RAP_AUTHORITY_NOUN_GRANT_H

#include "authority/nouns/access/resource_labels.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* SQL: whether grant g covers resource r. The forms that end in _29 ignore labels. They are for level 29, and for site-to-site
 * grants, which cannot have labels. */
#define FSM_GRANT_COVERS_(more)                                                               \
    "(g.resource_id = r.id OR (g.pattern IS NOT NULL AND g.organization_id ="                  \
    " r.organization_id AND r.name GLOB g.pattern" more "))"
#define FSM_GRANT_COVERS_29 FSM_GRANT_COVERS_("")
#define FSM_GRANT_COVERS \
    FSM_GRANT_COVERS_(" AND (g.selector IS NULL OR " SQL_LABELS_MATCH("r.labels", "g.selector") ")")
/* SQL for a FROM: the subjects w whose grants a user has, which are the user and the user's teams. */
#define FSM_SUBJECTS_OF_USER(user)                                                              \
    "(SELECT 'user' AS kind, " user " AS id UNION ALL SELECT 'team', team_id FROM team_members" \
    " WHERE user_id = " user ") w"
/* SQL: grant g belongs to subject w. */
#define FSM_GRANT_OF_SUBJECT "g.subject_kind = w.kind AND g.subject_id = w.id"
/* SQL for a FROM: the grants g that a user or the user's teams have for a resource r. */
#define FSM_GRANTS_OF_USER_(user, covers)                                     \
    FSM_SUBJECTS_OF_USER(user) " JOIN access_grants g ON " FSM_GRANT_OF_SUBJECT \
    " JOIN organization_resources r ON " covers
#define FSM_GRANTS_OF_USER(user) FSM_GRANTS_OF_USER_(user, FSM_GRANT_COVERS)
#define FSM_GRANTS_OF_USER_29(user) FSM_GRANTS_OF_USER_(user, FSM_GRANT_COVERS_29)
/* As FSM_GRANTS_OF_USER, if the statement considers only the resources whose IDs the query `resources` gives. It skips the user's
 * grants for other single resources, of which a team can have thousands. */
#define FSM_GRANTS_OF_USER_FOR_(user, resources, covers)                                       \
    FSM_SUBJECTS_OF_USER(user) " CROSS JOIN access_grants g ON " FSM_GRANT_MAY_COVER(resources) \
    " JOIN organization_resources r ON " covers
#define FSM_GRANT_MAY_COVER(resources)                                                          \
    FSM_GRANT_OF_SUBJECT " AND g.resource_id IN (" resources " UNION"                            \
    " ALL SELECT p.resource_id FROM access_grants p WHERE p.subject_kind = w.kind AND"           \
    " p.subject_id = w.id AND p.pattern IS NOT NULL)"
#define FSM_GRANTS_OF_USER_FOR(user, resources) \
    FSM_GRANTS_OF_USER_FOR_(user, resources, FSM_GRANT_COVERS)
/* SQL for a FROM: the subjects w whose grants a node has, which are the node, its group, and the subnets that it may route. */
#define FSM_SUBJECTS_OF_NODE(node)                                                         \
    "(SELECT 'node' AS kind, " node " AS id UNION ALL SELECT 'group', group_id FROM"       \
    " cluster_memberships WHERE node_id = " node " UNION ALL SELECT 'network', v.id FROM"  \
    " egress_pool_members m JOIN organization_resources v ON v.egress_pool_id = m.pool_id" \
    " WHERE m.node_id = " node ") w"
#define FSM_GRANTS_OF_NODE_(node, covers)                                     \
    FSM_SUBJECTS_OF_NODE(node) " JOIN access_grants g ON " FSM_GRANT_OF_SUBJECT \
    " JOIN organization_resources r ON " covers
#define FSM_GRANTS_OF_NODE(node) FSM_GRANTS_OF_NODE_(node, FSM_GRANT_COVERS)
#define FSM_GRANTS_OF_NODE_29(node) FSM_GRANTS_OF_NODE_(node, FSM_GRANT_COVERS_29)
/* SQL, from level 30: the target of grant g as listings show it: "db1", "web-*", "env=prod" or "web-* env=prod". r is the
 * grant's resource, if it has one. */
#define FSM_GRANT_TARGET FSM_GRANT_TARGET_OR("r.name")
#define FSM_GRANT_TARGET_OR(name)                                                               \
    "CASE WHEN g.selector IS NULL THEN coalesce(g.pattern, " name ") WHEN g.pattern = '*' THEN" \
    " g.selector ELSE g.pattern || ' ' || g.selector END"
/* SQL: the column max_session, which is the session limit of grant g as users type it. */
#define FSM_GRANT_MAX_SESSION                                                                  \
    "CASE WHEN g.max_session_ms = 0 THEN NULL WHEN g.max_session_ms % 3600000 = 0 THEN"         \
    " (g.max_session_ms / 3600000) || 'h' WHEN g.max_session_ms % 60000 = 0 THEN"               \
    " (g.max_session_ms / 60000) || 'm' ELSE (g.max_session_ms / 1000) || 's' END AS max_session"
/* FSM_GRANT_TARGET, with the organization before a pattern or labels. */
#define FSM_GRANT_QUALIFIED_TARGET \
    "coalesce(nullif(g.organization_id, '') || '/', '') || " FSM_GRANT_TARGET

/* SQL: the account that a person gets on a host when no grant names one, which is the person's own login. A person whom
 * a provider named has none, because people may choose their name at a provider. Neither has a guest, whose login has a
 * colon. `user` is an expression that gives the person's id. */
#define OWN_SSH_LOGIN(user)                                                                    \
    "(SELECT nullif(login, 'root') FROM admin_users WHERE id = " user " AND id NOT IN (SELECT" \
    " user_id FROM idp_people WHERE joined = 0) AND instr(login, ':') = 0)"
struct ssh_logins;
int fsm_ssh_logins(struct db *state, unsigned level, const char *lease_id, struct ssh_logins *ret);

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
/* The grants in the order in which fsm_grant_find tries them: id, expires_at, max_session_ms, hours and approval. */
struct db_stmt *fsm_grants_ranked(struct fsm_ctx *x, const char *user_id, const char *node_id,
                                  const char *resource_id);
/* As fsm_grant_find, but only this grant is considered. With grant_id NULL, all are. */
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
/* For a temporary grant, whose row an approval has inserted. */
int fsm_grant_audit_created(struct fsm_ctx *x, const char *id);
/* Removes the reviewers of the grants in the statement's column id, which then require an administrator's approval. Takes over the
 * statement. */
int fsm_grants_forget_reviewers(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
/* Deletes and audits the grants in the statement's column id. Takes over the statement. */
int fsm_grants_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);

#endif
