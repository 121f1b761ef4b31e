/* The answers about grants at each level, and how a grant is found by its name. */
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/grants/grant_presence.h"
#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/grant_terms.h"
#include "authority/state/query_list.h"

#define FSM_SQL_GRANT                                                                         \
    "SELECT g.id, g.cluster_id, g.subject_kind, g.subject_id,"                                 \
    " coalesce(u.login, n.name, f.name) AS subject_name, g.resource_id,"                       \
    " r.name AS resource_name, r.protocol, nullif(r.organization_id, '') AS organization_id,"  \
    " g.expires_at, g.max_session_ms, g.hours, g.approval, g.created_by_user_id, g.created_at" \
    " FROM access_grants g LEFT JOIN admin_users u ON g.subject_kind = 'user' AND"             \
    " u.id = g.subject_id LEFT JOIN nodes n ON g.subject_kind = 'node' AND n.id = g.subject_id" \
    " LEFT JOIN node_groups f ON g.subject_kind = 'group' AND f.id = g.subject_id"             \
    " LEFT JOIN organization_resources r ON r.id = g.resource_id"

/* From LEVEL_29 on: adds grants to teams and networks, name patterns, and the recording and clipboard settings. */
#define FSM_SQL_GRANT_WITH(target, more)                                                        \
    "SELECT g.id, g.cluster_id, g.subject_kind, g.subject_id,"                                 \
    " coalesce(u.login, t.name, n.name, f.name, w.name) AS subject_name, CASE WHEN g.pattern IS NULL"  \
    " THEN g.resource_id END AS resource_id, " target " AS resource_name,"    \
    " r.protocol, nullif(coalesce(g.organization_id, r.organization_id), '') AS"               \
    " organization_id, g.expires_at, g.max_session_ms, g.hours, g.approval, g.ssh_logins,"     \
    " g.record, g.clipboard" more ", g.created_by_user_id, g.created_at FROM access_grants g LEFT JOIN" \
    " admin_users u ON g.subject_kind = 'user' AND u.id = g.subject_id LEFT JOIN teams t ON g.subject_kind ="   \
    " 'team' AND t.id = g.subject_id LEFT JOIN nodes n ON g.subject_kind = 'node' AND"         \
    " n.id = g.subject_id LEFT JOIN node_groups f ON g.subject_kind = 'group' AND"             \
    " f.id = g.subject_id LEFT JOIN organization_resources w ON g.subject_kind = 'network' AND" \
    " w.id = g.subject_id LEFT JOIN organization_resources r ON r.id = g.resource_id"
#define FSM_SQL_GRANT_29 FSM_SQL_GRANT_WITH("coalesce(g.pattern, r.name)", "")
#define FSM_SQL_GRANT_30_WITH(more) \
    FSM_SQL_GRANT_WITH(FSM_GRANT_TARGET, ", g.access_rules, g.wireguard, g.name, g.pattern, g.parent_grant_id, " \
                       "(SELECT name FROM teams WHERE id = g.reviewers_team_id) AS reviewers, " \
                       SQL_LABELS_LIST("g.selector") " AS labels, " FSM_GRANT_MAX_SESSION more)
#define FSM_SQL_GRANT_30 FSM_SQL_GRANT_30_WITH("")
/* The options that the grant has without their bits of enum role_term, where that can matter. */
#define FSM_SQL_GRANT_31_WITH(more)                                                                  \
    FSM_SQL_GRANT_30_WITH(                                                                           \
        ", CASE WHEN coalesce(r.protocol, '') NOT IN ('ssh', 'vnc', 'rdp') THEN nullif(trim("        \
        "iif(g.ssh_logins <> 'none' AND coalesce(g.role_terms, 0) & 1 = 0, 'login', '') ||"          \
        " iif(g.record IS NOT NULL AND coalesce(g.role_terms, 0) & 2 = 0, ',record', ''), ','), '')" \
        " END AS ssh_only" more)
#define FSM_SQL_GRANT_31 FSM_SQL_GRANT_31_WITH("")
#define FSM_SQL_GRANT_32_WITH(more) \
    FSM_SQL_GRANT_31_WITH(", g.db_roles, g.kube_groups, " SQL_GRANT_SUPERUSER_ROLE " AS superuser_role, " \
                          SQL_GRANT_PRESENCE more)
#define FSM_SQL_GRANT_32 FSM_SQL_GRANT_32_WITH("")
#define FSM_SQL_GRANT_33 FSM_SQL_GRANT_32_WITH(", g.protocols, coalesce(g.unreviewed, 0) AS unreviewed")

const char *grant_select_sql(const struct fsm_ctx *x)
{
    if (x->v->level >= LEVEL_GRANT_PROTOCOLS) {
        return FSM_SQL_GRANT_33 " WHERE g.id = ?";
    }
    if (x->v->level >= LEVEL_ROLE_OPTIONS) {
        return FSM_SQL_GRANT_32 " WHERE g.id = ?";
    }
    return x->v->level >= LEVEL_31   ? FSM_SQL_GRANT_31 " WHERE g.id = ?"
           : x->v->level >= LEVEL_30 ? FSM_SQL_GRANT_30 " WHERE g.id = ?"
           : x->v->level >= LEVEL_29 ? FSM_SQL_GRANT_29 " WHERE g.id = ?"
                                     : FSM_SQL_GRANT " WHERE g.id = ?";
}

int grant_put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, grant_select_sql(x), id);
}

/* The grant's name, or USER/RESOURCE. A temporary grant has neither. */
#define GRANT_BY_NAME GRANTS_BY_NAME " LIMIT 2"
#define GRANTS_BY_NAME                                                                           \
    "SELECT id FROM access_grants WHERE name = ?1 UNION ALL SELECT g.id FROM admin_users u JOIN"  \
    " access_grants g ON g.subject_kind = 'user' AND g.subject_id = u.id JOIN"                    \
    " organization_resources r ON r.id = g.resource_id WHERE u.login = " BEFORE_SLASH " AND"      \
    " r.name = " AFTER_SLASH " AND g.parent_grant_id IS NULL"
/* The grants that SUBJECT/TARGET stands for, if there are several. A user and a team can have the same name, and USER/RESOURCE must
 * not choose between their grants. */
#define SUBJECTS_NAMED(kind, table, column) \
    "SELECT '" kind "' AS kind, id FROM " table " WHERE " column " = " BEFORE_SLASH
/* clang-format off */
#define GRANTS_IF_SEVERAL                                                                             \
    "SELECT id FROM (SELECT g.id, count(*) OVER () AS matches FROM ("                                  \
    SUBJECTS_NAMED("user", "admin_users", "login") " UNION ALL "                                       \
    SUBJECTS_NAMED("team", "teams", "name") " UNION ALL "                                              \
    SUBJECTS_NAMED("node", "nodes", "name") " UNION ALL "                                              \
    SUBJECTS_NAMED("group", "node_groups", "name") ") w CROSS JOIN access_grants g ON g.subject_kind =" \
    " w.kind AND g.subject_id = w.id LEFT JOIN organization_resources r ON r.id = g.resource_id WHERE"  \
    " g.parent_grant_id IS NULL AND " FSM_GRANT_TARGET " = " AFTER_SLASH ") WHERE matches > 1"
/* clang-format on */

static int filter_grants(struct query_filter *f, const struct query_args *args, struct errmsg *em)
{
    int rc = query_filter_object(f, "subject_id = $", &rows_users, args->user, em);
    rc = rc != 0 ? rc : query_filter_object(f, "subject_id = $", &rows_teams, args->team, em);
    return rc != 0 ? rc
                   : query_filter_object(f, "resource_id = $", &rows_resources, args->resource, em);
}

static const struct query_list grant_list = {
    .sorts = {{"name", "name, subject_name, resource_name"},
              {"subject", "subject_name, resource_name"},
              {"resource", "resource_name, subject_name"},
              {"expires", "expires_at"},
              {"created", "created_at"}},
    .filter = filter_grants};

ROWS(grants,
     .find = {.noun = "grant",
              .reason = "grant_not_found",
              .list = "rap grant list",
              QUERY_IDS("access_grants", "id"),
              .by_name = GRANTS_BY_NAME " UNION ALL " GRANTS_IF_SEVERAL " LIMIT 2"},
     .said = {.by_name =
                  "SELECT g.id FROM access_grants g JOIN admin_users u ON u.id = g.subject_id JOIN"
                  " organization_resources r ON r.id = g.resource_id WHERE"
                  " u.login || '/' || r.name = ?1 LIMIT 2",
              .by_name_30 = GRANT_BY_NAME,
              .by_part = PART_OF("access_grants", "id")},
     .list = &grant_list,
     .query = {{.level = LEVEL_GRANT_PROTOCOLS, .all = FSM_SQL_GRANT_33},
               {.all = FSM_SQL_GRANT_32}});
