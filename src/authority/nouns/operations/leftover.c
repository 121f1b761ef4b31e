/* Rows that may have outlived their object below LEVEL_30 and that the raise to that level keeps, because an
 * administrator may rely on them. `rap doctor` reports them. */
#include "authority/state/rows.h"

/* Each part has the columns id, kind, detail and next. */
#define OLDER_ROLES                                                                              \
    "SELECT b.id AS id, 'role_inherited' AS kind, format('User %s has the role %s in"            \
    " organization %s from a deleted organization of that name', u.login, b.role, o.id)"         \
    " AS detail, format('rap user role remove %s %s --organization %s', u.login, b.role, o.id)"  \
    " AS next FROM admin_role_bindings b JOIN organizations o ON o.id = b.organization_id"       \
    " JOIN admin_users u ON u.id = b.user_id WHERE b.created_at < o.created_at"
#define OLDER_GRANTS                                                                             \
    "SELECT g.id, 'grant_inherited', format('The grant for %s/%s is older than that"             \
    " organization and may have been made for a deleted one', o.id, g.pattern),"                 \
    " 'rap grant delete ' || g.id FROM access_grants g JOIN organizations o"                     \
    " ON o.id = g.organization_id WHERE g.pattern IS NOT NULL AND g.created_at < o.created_at"
#define EVADED_BANS                                                                              \
    "SELECT u.id, 'ban_evaded', format('User %s logs in with the provider account of %s, who was" \
    " disabled or removed', u.login, min(coalesce(v.login, q.login))),"                          \
    " 'rap user disable ' || u.login FROM idp_people p JOIN admin_users u ON u.id = p.user_id"   \
    " AND u.status = 'active' JOIN idp_people q ON q.subject = p.subject AND"                    \
    " q.idp_id <> p.idp_id AND coalesce(q.issuer = p.issuer, 1) LEFT JOIN admin_users v"         \
    " ON v.id = q.user_id WHERE v.status IS NOT 'active' AND p.idp_id IN (SELECT id FROM idps)"  \
    " GROUP BY u.id"

ROWS(leftovers,
     .query = {{.page = "SELECT * FROM (" OLDER_ROLES " UNION ALL " OLDER_GRANTS
                        " UNION ALL " EVADED_BANS ") WHERE id > ?1 ORDER BY id LIMIT ?2"}});
