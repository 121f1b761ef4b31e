/* An organization as its own people see it: what it has, who uses it, and whether it works. It names no node, relay or route, and
 * nothing of anybody else's. Names are told, and ids only where they are needed to end something. */
#include "authority/nouns/access/grants/grant.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "authority/nouns/membership/membership.h"
#include "wire/messages/vpn_msg.h"

#define SHOWN_MAX "500"
#define EVENTS_MAX "100"

/* The status of a tenant's resource follows the same rule (access/resource_list.c). */
#define IS_WELL                                                                                  \
    "n.enrollment_status = 'enrolled' AND n.health_status NOT IN ('stale', 'unhealthy') AND"      \
    " (SELECT membership_status FROM cluster_memberships WHERE node_id = n.id) = 'active'"
/* Whoever is in it by a role: others are the platform's, or another tenant's. */
#define IS_IN(user)                                                                              \
    "EXISTS (SELECT 1 FROM admin_role_bindings b WHERE b.user_id = " user " AND b.organization_id" \
    " = ?1)"

/* Whether a node of the pool is online. */
#define POOL_WORKS(pool)                                                                       \
    "EXISTS (SELECT 1 FROM egress_pool_members m JOIN nodes n ON n.id = m.node_id WHERE"       \
    " m.pool_id = " pool " AND " IS_WELL ")"
#define RESOURCES                                                                            \
    "SELECT r.name, r.protocol, r.purpose, CASE WHEN p.organization_id = ?1 THEN coalesce("  \
    "p.title, p.name) END AS pool, coalesce(r.self_service, 0) AS self_service, "            \
    " NOT (r.self_service IS 1 AND p.targets IS NULL) AND"                                   \
    " (EXISTS (SELECT 1 FROM nodes n WHERE n.id = r.node_id AND " IS_WELL ") OR "            \
    POOL_WORKS("p.id") ") AS works, coalesce(o.n, 0) AS open FROM organization_resources r"  \
    " LEFT JOIN egress_pools p ON p.id = r.egress_pool_id LEFT JOIN (SELECT resource_id,"    \
    " count(*) AS n FROM access_sessions WHERE closed_at IS NULL GROUP BY resource_id) o ON" \
    " o.resource_id = r.id WHERE r.organization_id = ?1 ORDER BY r.name LIMIT " SHOWN_MAX
/* The pools, except those of subnets, and the entry nodes that the organization's client devices receive. Tenants do not get the
 * columns nodes and ready. */
#define ENTRIES                                                                                \
    "SELECT p.name, 'pool' AS kind, p.title AS title, NULL AS address, " POOL_WORKS("p.id")    \
    " AS works, count(m.node_id) AS nodes, coalesce(sum(" IS_WELL "), 0) AS ready FROM"        \
    " egress_pools p LEFT JOIN egress_pool_members m ON m.pool_id = p.id LEFT JOIN nodes n ON" \
    " n.id = m.node_id WHERE p.organization_id = ?1 AND NOT EXISTS (SELECT 1 FROM"             \
    " organization_resources r JOIN vpn_connections v ON v.id = r.id WHERE r.egress_pool_id =" \
    " p.id) GROUP BY p.id UNION ALL SELECT n.address, 'entry', NULL, n.address, " IS_WELL      \
    ", 1, " IS_WELL " FROM nodes n JOIN cluster_memberships c ON c.node_id = n.id WHERE"       \
    " c.membership_status = 'active' AND n.address <> '' AND n.id IN (SELECT node_id FROM"     \
    " node_role_assignments WHERE role = 'entry-node' AND status = 'active' AND"               \
    " coalesce(organization_id, ?1) = ?1) ORDER BY 2 DESC, 1 LIMIT " SHOWN_MAX

/* The node roles that are assigned for the organization. They describe the platform's hosts, so tenants do not get them. */
#define ROLE_ENTRIES                                                                           \
    "SELECT a.role AS name, 'role' AS kind, NULL AS title, NULL AS address, max(" IS_WELL      \
    ") AS works, count(*) AS nodes, sum(" IS_WELL ") AS ready FROM node_role_assignments a"    \
    " JOIN nodes n ON n.id = a.node_id WHERE a.organization_id = ?1 AND a.status = 'active'"   \
    " GROUP BY a.role ORDER BY 1 LIMIT " SHOWN_MAX

#define NETWORKS                                                                              \
    "SELECT r.name, nullif(r.target_ref, '" VPN_IPV6_ONLY "') AS network, v.network6,"        \
    " v.desired_state IS NOT 'disabled' AS enabled,"                                          \
    " v.desired_state IS NOT 'disabled' AND EXISTS (SELECT 1 FROM egress_pool_members m JOIN" \
    " nodes n ON n.id = m.node_id WHERE m.pool_id = r.egress_pool_id AND n.id ="              \
    " v.owner_node_id AND " IS_WELL ") AS works FROM vpn_connections v JOIN"                  \
    " organization_resources r ON r.id = v.id WHERE r.organization_id = ?1 ORDER BY r.name"   \
    " LIMIT " SHOWN_MAX

#define GRANTS                                                                                       \
    "SELECT CASE WHEN " IS_IN("u.id") " THEN u.login END AS name, g.subject_kind = 'team' AS"        \
    " team, " FSM_GRANT_TARGET " AS resource_name, g.expires_at, g.hours, g.approval, g.record FROM" \
    " access_grants g LEFT JOIN organization_resources r ON r.id = g.resource_id LEFT JOIN"          \
    " admin_users u ON g.subject_kind = 'user' AND u.id = g.subject_id WHERE"                        \
    " coalesce(g.organization_id, r.organization_id) = ?1 ORDER BY resource_name, 1 LIMIT " SHOWN_MAX

#define IF_MEMBER(login) \
    "CASE WHEN " IS_IN("(SELECT id FROM admin_users WHERE login = " login ")") " THEN " login " END"
#define DETAIL(key) "json_extract(e.details, '$." key "')"
/* Role assignments concern the platform's hosts, and are left out. So are the events of a deleted organization of the same name. */
#define EVENTS                                                                                 \
    "SELECT e.created_at, e.event_type, CASE WHEN e.actor_id LIKE 'user:%' THEN "              \
    IF_MEMBER("substr(e.actor_id, 6)") " END AS actor, "                                       \
    IF_MEMBER("coalesce(" DETAIL("login") ", " DETAIL("subject_name") ")") " AS login,"        \
    " coalesce(" DETAIL("resource_name") ", " DETAIL("resource") ", CASE WHEN e.subject_type"  \
    " IN ('resource', 'vpn') THEN " DETAIL("name") " END) AS resource_name FROM"               \
    " cluster_audit_events e WHERE e.organization_id = ?1 AND e.event_type NOT GLOB 'role_*'"  \
    " AND e.created_at >= (SELECT created_at FROM organizations WHERE id = ?1)"                \
    " ORDER BY e.seq DESC LIMIT " EVENTS_MAX

static const struct {
    const char *name, *sql;
    const char *platform_sql; /* further rows, for callers with a cluster-wide role */
} parts[] = {
    {.name = "resources", .sql = RESOURCES},
    {.name = "networks", .sql = NETWORKS},
    {.name = "people",
     .sql = "SELECT u.login, u.status, max(b.role = 'organization_admin') AS administers FROM"
            " admin_role_bindings b JOIN admin_users u ON u.id = b.user_id WHERE "
            "b.organization_id = ?1"
            " GROUP BY u.id ORDER BY u.login LIMIT " SHOWN_MAX},
    {.name = "grants", .sql = GRANTS},
    {.name = "sessions",
     .sql = "SELECT s.id, CASE WHEN " IS_IN(
         "s.user_id") " THEN s.login END AS login, s.resource_name,"
                      " s.opened_at, s.recording IS NOT NULL AS recorded FROM "
                      "access_sessions s JOIN"
                      " organization_resources r ON r.id = s.resource_id WHERE "
                      "r.organization_id = ?1 AND s.closed_at"
                      " IS NULL ORDER BY s.opened_at DESC LIMIT " SHOWN_MAX},
    {.name = "entries",
     .sql = ENTRIES,

     .platform_sql = ROLE_ENTRIES},
    {.name = "events", .sql = EVENTS},
};

static int put_rows(struct db *db, const char *sql, const char *id, struct mp_writer *w,
                    uint32_t *count)
{
    int rc;
    struct db_stmt *st = db_prepare(db, sql);
    db_bind_text(st, id);
    for (; (rc = db_step(st)) == 1; ++*count) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    return rc;
}

static int query_panel(struct db *db, const struct query_args *args, struct mp_writer *w,
                       struct errmsg *em)
{
    char id[QUERY_FOUND_MAX];
    struct mp_doc d;
    int rc = query_find(db, &rows_organizations.find, args->id == NULL ? "" : args->id, id, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(db, "SELECT name FROM organizations WHERE id = ?");
    db_bind_text(st, id);
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "id", id);
    mp_doc_str(w, &d, "name", db_step(st) == 1 ? db_col_text(st, "name") : id);
    db_done(st);
    /* The parts summarize the health of hosts and the audit log, which a tenant view hides. Each is limited to the organization. */
    const struct db_view *view = db_set_view(db, NULL);
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(parts); i++) {
        mp_doc_key(w, &d, parts[i].name);
        uint32_t count = 0;
        const size_t at = mp_list_begin(w);
        rc = put_rows(db, parts[i].sql, id, w, &count);
        if (rc == 0 && view == NULL && parts[i].platform_sql != NULL) {
            rc = put_rows(db, parts[i].platform_sql, id, w, &count);
        }
        mp_list_end(w, at, count);
    }
    (void)db_set_view(db, view); /* it returns the NULL that was set above */
    mp_doc_end(w, &d);
    return rc;
}

ROWS(panels, .query = {{.run = query_panel}});
