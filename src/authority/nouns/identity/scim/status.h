/* SQL for the SCIM columns of providers and users, from LEVEL_31 on. The row i is a provider. */
#ifndef RAP_AUTHORITY_NOUN_SCIM_STATUS_H
#define RAP_AUTHORITY_NOUN_SCIM_STATUS_H

#include "authority/nouns/identity/oidc/former_link.h"

/* clang-format off */
#define SCIM_IS_USER "type = 1" /* enum scim_type */
#define SCIM_IS_GROUP "type = 2"

/* A provider that was created without a type can have an issuer of Entra ID. */
#define SCIM_IS_ENTRA "(i.type IS 'entra' OR i.issuer GLOB 'https://login.microsoftonline.com/*')"

/* FROM and WHERE: the accounts p of active users u that no directory user of i matches. */
#define SCIM_UNMATCHED_ACCOUNTS                                                                                        \
    " FROM idp_people p JOIN admin_users u ON u.id = p.user_id WHERE p.idp_id = i.id AND u.status = 'active' AND NOT"  \
    " EXISTS (SELECT 1 FROM scim_resources r WHERE r.idp_id = i.id AND r." SCIM_IS_USER " AND r.external_id IN"        \
    " (p.subject, p.object_id))"

/* FROM and WHERE: the blocks b of a user's accounts. */
#define SCIM_BLOCKS_OF(user)                                                                                           \
    " FROM idp_people p CROSS JOIN scim_blocks b ON b.issuer = p.issuer AND b.external_id IN (p.subject, p.object_id)" \
    " WHERE p.user_id = " user

/* An administrator has overridden the block b for a user who meets the condition. */
#define SCIM_IS_OVERRIDDEN(condition)                                                                                  \
    "EXISTS (SELECT 1 FROM scim_exemptions WHERE issuer = b.issuer AND external_id = b.external_id AND NOT"            \
    " is_deferred" condition ")"
/* FROM and WHERE: the blocks b that are in force against a user, from LEVEL_SCIM_EXEMPTIONS on. */
#define SCIM_BLOCKS_AGAINST(user)                                                                                      \
    " FROM " ALL_ACCOUNTS_OF(user) " p CROSS JOIN scim_blocks b ON b.issuer = p.issuer AND b.external_id IN"           \
    " (p.subject, p.object_id) WHERE NOT b.reactivated AND NOT " SCIM_IS_OVERRIDDEN(" AND user_id = " user)
#define SCIM_COUNT_BLOCKS                                                                                              \
    "SELECT count(*) FROM scim_blocks b WHERE issuer = i.issuer AND reactivated = 0 AND NOT " SCIM_IS_OVERRIDDEN("")

#define SCIM_JOIN " LEFT JOIN scim_directories s ON s.idp_id = i.id"
#define SCIM_COLUMN(value, name) "CASE WHEN s.idp_id IS NOT NULL THEN (" value ") END AS " name
#define SCIM_COUNT(type) "SELECT count(*) FROM scim_resources WHERE idp_id = i.id AND " type
#define SCIM_STATUS                                                                                                    \
    SCIM_COLUMN("iif(s.token_hash IS NULL, 'off', 'on')", "scim") ", s.request_at AS scim_request_at,"                 \
    " s.rejected_at AS scim_rejected_at, s.rejected_cause AS scim_rejected_cause, "                                    \
    SCIM_COLUMN(SCIM_COUNT(SCIM_IS_USER), "scim_users_count") ", " SCIM_COLUMN(SCIM_COUNT(SCIM_IS_GROUP), "scim_groups_count") \
    ", " SCIM_COLUMN(SCIM_COUNT_BLOCKS, "scim_blocked_count")

#define SCIM_LOGINS(condition)                                                                                         \
    "SELECT json_group_array(login) FROM (SELECT DISTINCT u.login" SCIM_UNMATCHED_ACCOUNTS condition " ORDER BY 1 LIMIT 100)"
#define SCIM_UNMATCHED                                                                                                 \
    SCIM_COLUMN("SELECT count(DISTINCT u.id)" SCIM_UNMATCHED_ACCOUNTS, "scim_unmatched_count") ", "                    \
    SCIM_COLUMN(SCIM_LOGINS(""), "scim_unmatched_users") ", "                                                          \
    SCIM_COLUMN(SCIM_LOGINS(" AND p.object_id IS NULL AND " SCIM_IS_ENTRA), "scim_waiting_users") ", "                 \
    SCIM_COLUMN("SELECT json_group_array(name) FROM (SELECT name FROM teams t WHERE t.idp_id = i.id AND t.idp_group"   \
                " <> '*' AND NOT EXISTS (SELECT 1 FROM scim_resources WHERE idp_id = i.id AND " SCIM_IS_GROUP " AND"   \
                " external_id = t.idp_group) AND NOT EXISTS (SELECT 1 FROM scim_resources WHERE idp_id = i.id AND "    \
                SCIM_IS_GROUP " AND display_name = t.idp_group COLLATE NOCASE AND display_name = t.idp_group)"         \
                " ORDER BY name)", "scim_unmatched_teams")

/* FROM and WHERE: the users u whom no provider with SCIM can deactivate, and whom none lists as unmatched. */
#define SCIM_OUTSIDE_USERS                                                                                             \
    " FROM admin_users u WHERE u.status = 'active' AND u.peer_id IS NULL AND u.id NOT IN (SELECT user_id FROM"         \
    " admin_login_codes WHERE robot = 1) AND NOT EXISTS (SELECT 1 FROM idp_people p CROSS JOIN scim_directories d ON"  \
    " d.idp_id = p.idp_id WHERE p.user_id = u.id AND d.token_hash IS NOT NULL) AND NOT EXISTS (SELECT 1 FROM "         \
    ALL_ACCOUNTS_OF("u.id") " p CROSS JOIN idps o ON o.issuer = p.issuer CROSS JOIN scim_directories d ON d.idp_id ="  \
    " o.id CROSS JOIN scim_resources r ON r.idp_id = o.id AND r." SCIM_IS_USER " AND r.external_id IN (p.subject,"     \
    " p.object_id) WHERE d.token_hash IS NOT NULL)"
#define SCIM_OUTSIDE                                                                                                   \
    SCIM_COLUMN("SELECT count(*)" SCIM_OUTSIDE_USERS, "scim_outside_count") ", "                                       \
    SCIM_COLUMN("SELECT json_group_array(login) FROM (SELECT u.login" SCIM_OUTSIDE_USERS " ORDER BY 1 LIMIT 100)",     \
                "scim_outside_users")

/* A user's scim_state. Only a current account can be `reactivated`, because a former one cannot log in. */
#define SCIM_STATE(user)                                                                                               \
    "coalesce((SELECT 'deactivated'" SCIM_BLOCKS_AGAINST(user) "), (SELECT 'reactivated'" SCIM_BLOCKS_OF(user)         \
    " AND b.reactivated))"

/* `user` is a row with id and status. */
#define SCIM_USER_STATUS(user)                                                                                         \
    "CASE WHEN " user ".status = 'disabled' THEN (SELECT CASE disabled_by_scim WHEN 1 THEN 'scim' WHEN 2 THEN"         \
    " 'scim,administrator' ELSE 'administrator' END FROM admin_users WHERE id = " user ".id) END AS disabled_by,"      \
    " CASE WHEN " user ".status = 'disabled' THEN " SCIM_STATE(user ".id") " END AS scim_state"
/* clang-format on */

#endif
