/* SQL that finds the grants of a subject that select a resource. scope.h decides whether such a grant also covers it. 
 * tools/access_rule.py lists the files that may use the FSM_ macros. Replicas run these statements, so a change needs a new schema level. */
#ifndef RAP_AUTHORITY_NOUN_COVERAGE_H
#define RAP_AUTHORITY_NOUN_COVERAGE_H

#include "authority/nouns/access/resource_labels.h"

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

/* SQL: the account that a grant without --login opens, which is the user's own login. A user whom an SSO login created has none,
 * because users may choose their name at a provider. Nor has a guest, whose login has a colon. `user` is an expression for a user ID. */
#define OWN_SSH_LOGIN(user)                                                                     \
    "(SELECT nullif(login, 'root') FROM admin_users WHERE id = " user " AND NOT EXISTS (SELECT" \
    " 1 FROM idp_people WHERE user_id = admin_users.id AND joined = 0) AND instr(login, ':') = 0)"

/* --- Lists that follow from coverage alone. They give no access, because each connection needs a lease. So they ignore schedules,
 * approval and recording, and a grant that would be refused is listed too. --- */

/* The enum grant_scope of grant g for a resource r that it selects. At a level whose tables lack a column, SQLite reads the outer value. */
#define COVERAGE_SCOPE                                                                                  \
    "(SELECT (SELECT grant_scope(protocols, g.ssh_logins, db_roles, kube_groups, g.pattern IS NOT NULL," \
    " r.protocol, has_roles, self_service, r.target_ref) FROM access_grants a, organization_resources b" \
    " WHERE a.id = g.id AND b.id = r.id) FROM (SELECT '" GRANT_PROTOCOLS_UNRESTRICTED "' AS protocols,"   \
    " NULL AS db_roles, NULL AS kube_groups, NULL AS has_roles, NULL AS self_service))"
#define COVERAGE_EXCLUDES COVERAGE_SCOPE " = 0"
#define COVERAGE_OPENS COVERAGE_SCOPE " = 2"

/* For a told_way, from LEVEL_GRANT_PROTOCOLS: the columns of a grant that COVERAGE_SCOPE reads. */
#define GRANT_SCOPE_COLUMNS " protocols ssh_logins db_roles kube_groups "

/* For a FROM: each grant g with each resource r that it selects, or that it opens. */
#define COVERAGE_PAIRS "access_grants g JOIN organization_resources r ON " FSM_GRANT_COVERS
#define COVERAGE_OPEN_PAIRS COVERAGE_PAIRS " AND " COVERAGE_OPENS

/* For a FROM: the grants g of the user and of the user's teams. */
#define COVERAGE_GRANTS_OF_USER(user) \
    FSM_SUBJECTS_OF_USER(user) " CROSS JOIN access_grants g ON " FSM_GRANT_OF_SUBJECT

/* Grant g has neither --confirm nor --devices. Below LEVEL_PRESENCE the table lacks the columns, so SQLite reads the outer NULLs. */
#define COVERAGE_WITHOUT_PRESENCE                                                               \
    "(SELECT (SELECT coalesce(confirm_ms, devices) FROM access_grants WHERE id = g.id) FROM" \
    " (SELECT NULL AS confirm_ms, NULL AS devices)) IS NULL"

/* Grant g joins this site to the subnet r. */
#define COVERAGE_JOINS_SITE(site) \
    "g.subject_kind = 'network' AND g.subject_id = " site " AND " FSM_GRANT_COVERS_29 " AND " COVERAGE_OPENS

/* For a FROM and its WHERE: the teams t of the user that have a grant for the resource r. */
#define COVERAGE_TEAMS(user, resource)                                                     \
    FSM_GRANTS_OF_USER_FOR(user, "SELECT " resource) " JOIN teams t ON t.id = w.id WHERE" \
    " w.kind = 'team' AND r.id = " resource " AND " COVERAGE_OPENS

/* For a FROM and its WHERE: the grants g of the user that select the resource r, but do not cover it. */
#define COVERAGE_EXCLUSIONS(user, resource) \
    FSM_GRANTS_OF_USER_FOR(user, "SELECT " resource) " WHERE r.id = " resource " AND " COVERAGE_EXCLUDES

/* For a FROM and its WHERE: the grants g of the user that would cover the resource r if it had other labels. */
#define COVERAGE_LABEL_MISMATCHES(user, resource)                                                 \
    FSM_GRANTS_OF_USER_FOR_(user, "SELECT " resource, FSM_GRANT_COVERS_29) " WHERE r.id = " resource \
    " AND g.selector IS NOT NULL AND (" SQL_LABELS_MATCH("r.labels", "g.selector") ") IS NOT 1 AND " COVERAGE_OPENS

/* A WireGuard device lists the services of grant g. */
#define COVERAGE_FOR_WIREGUARD "g.wireguard IS NULL AND " COVERAGE_WITHOUT_PRESENCE
/* For a FROM and its WHERE: the resources r that the WireGuard devices of the user list, without those whose grants have expired. */
#define COVERAGE_WIREGUARD_RESOURCES(user, now_ms)                          \
    FSM_GRANTS_OF_USER(user) " WHERE " COVERAGE_FOR_WIREGUARD " AND coalesce(g.expires_at > " now_ms ", 1) AND " \
    COVERAGE_OPENS

#endif
