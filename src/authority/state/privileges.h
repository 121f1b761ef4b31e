/* The one definition of a privileged user: a user who has a role other than organization_user, or who is a reviewer. The MFA policy,
 * device trust and the limits of organization administrators use it.
 *
 * The SQL reads the schema of level 30. The state machine counts reviewers from LEVEL_31 on. `user` is an expression for a user id. */
#ifndef RAP_AUTHORITY_PRIVILEGES_H
#define RAP_AUTHORITY_PRIVILEGES_H

#define PRIVILEGE_REVIEWER "reviewer"

/* clang-format off */
/* SQL: whether a team of the user reviews a grant. A guest cannot approve, and so is no reviewer. The plus sign makes SQLite search
 * by the user's teams, and not by all teams that review. */
#define IS_REVIEWER(user)                                                                                            \
    "EXISTS (SELECT 1 FROM team_members rm JOIN admin_users ru ON ru.id = rm.user_id WHERE rm.user_id = " user       \
    " AND ru.peer_id IS NULL AND +rm.team_id IN (SELECT reviewers_team_id FROM access_grants WHERE"                  \
    " reviewers_team_id IS NOT NULL))"

/* SQL: a table of the user's privileges, with the columns role (a role or PRIVILEGE_REVIEWER) and organization_id. */
#define PRIVILEGES_OF(user)                                                                                          \
    "(SELECT role, organization_id FROM admin_role_bindings WHERE user_id = " user " AND role <>"                    \
    " 'organization_user' UNION ALL SELECT '" PRIVILEGE_REVIEWER "', '' WHERE " IS_REVIEWER(user) ")"
/* clang-format on */

#define IS_PRIVILEGED(user) "EXISTS " PRIVILEGES_OF(user)

#endif
