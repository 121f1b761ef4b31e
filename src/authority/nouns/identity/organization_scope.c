/* Which rows are an organization's, for the people who administer it. */
#include "authority/nouns/identity/organization.h"

/* ?1 who, ?2 what, ?3 the organization that their device is good for; "": all. */
#define IN_REACH(column) "(?3 = '' OR " column " = ?3)"
#define OF(organization)                                                              \
    "SELECT 1 FROM admin_role_bindings b WHERE b.user_id = ?1 AND b.role ="           \
    " 'organization_admin' AND " IN_REACH("b.organization_id") " AND " organization
#define PANEL(id) \
    "SELECT 1 FROM admin_role_bindings WHERE user_id = ?1 AND " IN_REACH("organization_id") " AND organization_id = " id
#define ORGANIZATION(id) OF("b.organization_id = " id)
#define OF_ROW(table, id) OF("b.organization_id = (SELECT organization_id FROM " table " WHERE id = " id ")")
#define OF_RESOURCE(table, id)                                                                \
    OF("b.organization_id = (SELECT r.organization_id FROM " table " x JOIN"                   \
       " organization_resources r ON r.id = x.resource_id WHERE x.id = " id ")")
#define USER(id)                                                                              \
    OF("EXISTS (SELECT 1 FROM admin_role_bindings t WHERE t.user_id = " id " AND"               \
       " t.organization_id = b.organization_id)")
#define DEVICE(id)                                                                            \
    OF("EXISTS (SELECT 1 FROM admin_devices d JOIN admin_role_bindings t ON t.user_id ="        \
       " d.user_id WHERE d.id = " id " AND t.organization_id = b.organization_id)")
/* The first of theirs behind ?2. */
#define NEXT(table, theirs) \
    "SELECT one.id FROM " table " one WHERE one.id > ?2 AND EXISTS (" theirs ") ORDER BY one.id LIMIT 1"
#define ROWS_OF(kind, table, theirs) {kind, theirs(table, "?2"), NEXT(table, theirs(table, "one.id"))}
#define ROWS_BY(kind, table, theirs) {kind, theirs("?2"), NEXT(table, theirs("one.id"))}
static const struct scope {
    const char *kind, *theirs, *next;
} scopes[] = {
    {"panels", PANEL("?2"), NULL},
    {"who", OF_ROW("organization_resources", "?2"), NULL}, /* of one resource */
    ROWS_BY("organizations", "organizations", ORGANIZATION),
    ROWS_OF("resources", "organization_resources", OF_ROW),
    ROWS_OF("grants", "access_grants", OF_RESOURCE),
    ROWS_OF("leases", "service_channel_leases", OF_ROW),
    ROWS_OF("sessions", "access_sessions", OF_RESOURCE),
    ROWS_OF("pools", "egress_pools", OF_ROW),
    ROWS_OF("intents", "cluster_route_intents", OF_ROW),
    ROWS_BY("users", "admin_users", USER),
    ROWS_BY("devices", "admin_devices", DEVICE),
};

/* What they have in other organizations is not told. */
#define IN_THEIRS(column)                                                                       \
    column " IN (SELECT organization_id FROM admin_role_bindings WHERE user_id = ?1 AND role =" \
           " 'organization_admin') AND " IN_REACH(column)
static const char *const of_users[][2] = {
    {"roles",
     "SELECT role || '@' || organization_id AS name FROM admin_role_bindings WHERE user_id = ?2"
     " AND " IN_THEIRS("organization_id") " ORDER BY 1"},
    {"resources",
     "SELECT r.name FROM access_grants g JOIN organization_resources r ON r.id ="
     " g.resource_id WHERE g.subject_kind = 'user' AND g.subject_id = ?2 AND " IN_THEIRS(
         "r.organization_id") " ORDER BY 1"},
};

static struct db_stmt *ask(struct db *db, const char *sql, const struct viewer *who,
                           const char *what)
{
    struct db_stmt *st = fsm_select(db, sql, who->user_id);
    db_bind_text(st, what);
    db_bind_text(st, who->reach);
    return st;
}

const struct scope *scope_find(const char *kind)
{
    for (size_t i = 0; i < ARRAY_SIZE(scopes); i++) {
        if (strcmp(scopes[i].kind, kind) == 0) {
            return &scopes[i];
        }
    }
    return NULL;
}

bool scope_has(struct db *db, const struct scope *s, const struct viewer *who, const char *id)
{
    return fsm_exists(ask(db, s->theirs, who, id)) == 1;
}

bool scope_next(struct db *db, const struct scope *s, const struct viewer *who, const char *after,
                char *out, size_t size)
{
    if (s->next != NULL) {
        (void)fsm_one_text(ask(db, s->next, who, after), out, size);
    }
    return s->next != NULL;
}

struct db_stmt *scope_of_user(struct db *db, struct blob key, const struct viewer *who,
                              const char *user_id)
{
    for (size_t i = 0; i < ARRAY_SIZE(of_users); i++) {
        if (blob_equal(key, blob_str(of_users[i][0]))) {
            return ask(db, of_users[i][1], who, user_id);
        }
    }
    return NULL;
}
