/* Reads the objects of a policy from the state. The value of a key is in the column "key:NAME" of its kind's statement.
 * Without such a column, it is in the column that is named like the command's field for the option. */
#include "authority/nouns/policy/policy.h"

#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/identity/user_origin.h"
#include "authority/state/command.h"
#include "base/quantity.h"
#include "pki/policy_digest.h"
#include "wire/messages/vpn_msg.h"

#define VALUE_MAX_BYTES (4u << 20)

#define SET_OF(item, from) "(SELECT group_concat(" item ", char(10)) FROM " from ")"
#define QUALIFIED(organization, name) "coalesce(nullif(" organization ", '') || '/', '') || " name
#define ROLE(row) row ".role || coalesce('@' || nullif(" row ".organization_id, ''), '')"
#define POOL_NODES(pool) \
    SET_OF("n.name", "egress_pool_members m JOIN nodes n ON n.id = m.node_id WHERE m.pool_id = " pool)
#define SUBJECT(kind, name) \
    "CASE g.subject_kind WHEN '" kind "' THEN (SELECT " name " WHERE id = g.subject_id) END AS \"key:" kind "\", "
#define RESOURCE_EXTRAS "r.purpose AS \"key:description\", replace(r.labels, ',', char(10)) AS \"key:labels\", "

/* Each statement has the columns object_name, id, is_external and is_automatic. */
/* clang-format off */
static const char *const statements[POLICY_KIND_COUNT] = {
    [POLICY_USER] =
        ("SELECT u.login AS object_name, u.id, u.peer_id IS NOT NULL AS is_external, EXISTS (SELECT 1 FROM idp_people"
         " WHERE user_id = u.id AND joined = 0) AS is_automatic, "
         SET_OF(ROLE("b"), "admin_role_bindings b WHERE b.user_id = u.id") " AS \"key:roles\" FROM admin_users u"),
    [POLICY_TEAM] =
        ("SELECT t.name AS object_name, t.peer_id IS NOT NULL AS is_external, 0 AS is_automatic,"
         " (SELECT name FROM idps WHERE id = t.idp_id) AS \"key:from\", "
         SET_OF("u.login", "team_members m JOIN admin_users u ON u.id = m.user_id WHERE m.team_id = t.id AND NOT m.by_idp")
         " AS \"key:members\", t.* FROM teams t"),
    [POLICY_NODE] =
        ("SELECT n.name AS object_name, n.id, 0 AS is_external, 1 AS is_automatic, "
         SET_OF(ROLE("a"), "node_role_assignments a WHERE a.node_id = n.id AND a.status <> 'removed' AND"
                           " a.role NOT IN ('authority', '" DESKTOP_ROLE "')")
         " AS \"key:roles\" FROM nodes n WHERE n.enrollment_status = 'enrolled' AND n.device_id IS NULL"),
    [POLICY_POOL] =
        ("SELECT p.name AS object_name, EXISTS (SELECT 1 FROM organization_resources r JOIN vpn_connections v ON"
         " v.id = r.id WHERE r.egress_pool_id = p.id) AS is_external, 0 AS is_automatic, "
         POOL_NODES("p.id") " AS \"key:nodes\", p.* FROM egress_pools p"),
    [POLICY_NETWORK] =
        ("SELECT r.name AS object_name, 0 AS is_external, 0 AS is_automatic,"
         " nullif(r.target_ref, '" VPN_IPV6_ONLY "') AS \"key:network\","
         " r.credential_ref, r.organization_id, " RESOURCE_EXTRAS POOL_NODES("r.egress_pool_id") " AS \"key:nodes\", "
         SET_OF("cidr || ' ' || action || ' ' || priority || coalesce(' ' || qos_class, '')",
                "vpn_connection_route_policies WHERE vpn_connection_id = v.id")
         " AS \"key:routes\", v.* FROM vpn_connections v JOIN organization_resources r ON r.id = v.id"),
    [POLICY_RESOURCE] =
        ("SELECT " QUALIFIED("r.organization_id", "r.name") " AS object_name, r.self_service IS 1 OR"
         " r.published_node_id IS NOT NULL OR r.id IN (SELECT id FROM vpn_connections) AS is_external, 0 AS is_automatic,"
         " (SELECT name FROM nodes WHERE id = r.node_id) AS \"key:node\","
         " (SELECT name FROM egress_pools WHERE id = r.egress_pool_id) AS \"key:pool\", " RESOURCE_EXTRAS
         " r.check_interval_ms AS \"key:check\", r.* FROM organization_resources r"),
    [POLICY_GRANT] =
        ("SELECT g.name AS object_name,"
         " g.parent_grant_id IS NOT NULL AS is_external, 0 AS is_automatic, "
         SUBJECT("user", "login FROM admin_users") SUBJECT("team", "name FROM teams") SUBJECT("node", "name FROM nodes")
         SUBJECT("group", "name FROM node_groups") SUBJECT("network", "name FROM organization_resources")
         "nullif(" QUALIFIED("coalesce(g.organization_id, r.organization_id)", "coalesce(g.pattern, r.name)") ","
         " CASE WHEN g.selector IS NOT NULL THEN '*' END) AS \"key:resource\","
         " (SELECT name FROM teams WHERE id = g.reviewers_team_id) AS \"key:reviewers\","
         " replace(g.selector, ',', char(10)) AS \"key:labels\", g.expires_at AS \"key:until\", g.*"
         " FROM access_grants g LEFT JOIN organization_resources r ON r.id = g.resource_id"),
};
/* clang-format on */

struct source {
    int column;    /* -1: the statement has none for the key */
    bool prepared; /* the column is "key:NAME", and separates the items of a set with line breaks */
};

static int find_column(sqlite3_stmt *raw, const char *name)
{
    for (int i = 0; name != NULL && i < sqlite3_column_count(raw); i++) {
        if (strcmp(sqlite3_column_name(raw, i), name) == 0) {
            return i;
        }
    }
    return -1;
}

static const char *command_field_of(const struct method *m, const struct method_field *option)
{
    const struct asked *asked = option == NULL ? NULL : command_asked(policy_command_kind(m), m);
    for (size_t i = 0; asked != NULL && i < asked->count; i++) {
        if (asked->fields[i].key != NULL && strcmp(asked->fields[i].key, option->name) == 0) {
            return asked->fields[i].field;
        }
    }
    return NULL;
}

static struct source find_source(sqlite3_stmt *raw, const struct policy_schema *s,
                                 const struct policy_key *key)
{
    char alias[sizeof key->name + 4];
    (void)snprintf(alias, sizeof alias, "key:%s", key->name);
    const int column = find_column(raw, alias);
    if (column >= 0) {
        return (struct source){.column = column, .prepared = true};
    }
    return (struct source){.column = find_column(raw, key->create != NULL
                                                          ? command_field_of(s->create, key->create)
                                                          : command_field_of(s->set, key->set))};
}

/* A column holds a set as a JSON array or as words. Only access rules contain commas. */
static void put_stored_set(const char *text, enum policy_type type, struct buf *out)
{
    const char *separators = type == POLICY_RULE_SET ? " " : " ,[]\"";
    for (; *text != '\0'; text++) {
        buf_add(out, strchr(separators, *text) != NULL ? "\n" : text, 1);
    }
}

static void put_value(sqlite3_stmt *raw, struct source from, enum policy_type type, struct buf *out)
{
    char text[CLOCK_TEXT_MAX + QUANTITY_TEXT_MAX] = "";
    if (type == POLICY_FLAG || type == POLICY_DURATION || type == POLICY_TIME) {
        const int64_t number = sqlite3_column_int64(raw, from.column);
        if (number != 0 && type == POLICY_DURATION) {
            quantity_format_duration(number, text);
        } else if (number != 0 && type == POLICY_TIME) {
            policy_format_time(number, text);
        }
        buf_add_str(out, number != 0 && type == POLICY_FLAG ? "true" : text);
        return;
    }
    const char *stored = (const char *)sqlite3_column_text(raw, from.column);
    if (stored != NULL && policy_type_is_set(type) && !from.prepared) {
        put_stored_set(stored, type, out);
    } else if (stored != NULL) {
        buf_add_str(out, stored);
    }
}

static int read_objects(struct db_stmt *st, enum policy_kind kind, struct policy_objects *all)
{
    const struct policy_schema *s = policy_schema_of(kind);
    struct source sources[POLICY_KEYS_MAX];
    sqlite3_stmt *raw = db_stmt_handle(st);
    /* After a raise of the level, a kept statement has its new columns only from its first step on. */
    int rc = db_step(st);
    for (size_t key = 0; key < s->key_count; key++) {
        sources[key] = find_source(raw, s, &s->keys[key]);
    }
    const int unreviewed = find_column(raw, "unreviewed");
    AUTO_BUF(value, VALUE_MAX_BYTES);
    for (; rc == 1 && value.err == 0; rc = db_step(st)) {
        struct policy_object *o = policy_objects_add(all, kind, db_col_text(st, "object_name"));
        text_copy(o->id, sizeof o->id, blob_str(db_col_text(st, "id")));
        o->external = db_col_int(st, "is_external") != 0;
        o->implicit = db_col_int(st, "is_automatic") != 0;
        o->unreviewed = unreviewed >= 0 && sqlite3_column_int(raw, unreviewed) != 0;
        for (size_t key = 0; key < s->key_count; key++) {
            value.len = 0;
            if (sources[key].column >= 0) {
                put_value(raw, sources[key], s->keys[key].type, &value);
            }
            if (value.len > 0) {
                policy_value_set(o, key, buf_cstr(&value));
            }
            o->implicit = o->implicit && o->values[key] == NULL;
        }
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    return value.err;
}

int policy_stored_digest(struct db *db, enum policy_kind kind, const char *id,
                         uint8_t ret[PKI_HASH_BYTES])
{
    struct policy_objects found = {.count = 0};
    char *sql = xasprintf("SELECT * FROM (%s) WHERE id = ?", statements[kind]);
    const int rc = read_objects(fsm_select(db, sql, id), kind, &found);
    if (rc == 0) {
        const struct policy_object empty = {.kind = kind}; /* Client nodes are not exported. */
        policy_object_digest(found.count > 0 ? found.items : &empty, ret);
    }
    policy_objects_fini(&found);
    free(sql);
    return rc;
}

static int read_origins(struct db *db, struct policy_objects *all)
{
    struct db_stmt *st = user_origins(db);
    int rc;
    while ((rc = db_step(st)) == 1) {
        struct policy_object *o = policy_objects_find(all, POLICY_USER, db_col_text(st, "login"));
        const char *accounts = db_col_text(st, "accounts");
        if (o != NULL) {
            o->origin = xstrdup(db_col_text(st, "origin"));
            o->sso = accounts[0] == '\0' ? NULL : xstrdup(accounts);
        }
    }
    db_done(st);
    return rc;
}

static int read_owners(struct db *db, struct policy_objects *all)
{
    const size_t existing = all->count;
    struct db_stmt *st = db_prepare(
        db, "SELECT kind, name, policy, object_id, digest FROM policy_objects");
    int rc;
    while ((rc = db_step(st)) == 1) {
        const struct policy_objects sorted = {.items = all->items, .count = existing};
        const char *name = db_col_text(st, "name");
        enum policy_kind kind;
        if (!policy_kind_parse(blob_str(db_col_text(st, "kind")), &kind)) {
            rc = -ERR_CORRUPT;
            break;
        }
        struct policy_object *o = policy_objects_find(&sorted, kind, name);
        if (o == NULL) {
            o = policy_objects_add(all, kind, name);
            o->deleted = true;
        }
        o->owner = xstrdup(db_col_text(st, "policy"));
        o->name_reused = o->origin != NULL && strcmp(o->id, db_col_text(st, "object_id")) != 0;
        if (hex_decode(db_col_text(st, "digest"), o->applied, sizeof o->applied) != 0) {
            rc = -ERR_CORRUPT;
            break;
        }
    }
    db_done(st);
    return rc;
}

static int read_former_users(struct db *db, struct policy_objects *all)
{
    /* clang-format off */
    struct db_stmt *st = db_prepare(db,
        "SELECT u.login, f.policy, "
        SET_OF("name", "(SELECT t.name FROM policy_former_members m JOIN teams t ON t.id = m.team_id"
                       " WHERE m.user_id = u.id ORDER BY t.name)")
        " AS teams FROM policy_former_users f JOIN admin_users u ON u.id = f.user_id");
    /* clang-format on */
    int rc;
    while ((rc = db_step(st)) == 1) {
        struct policy_object *o = policy_objects_find(all, POLICY_USER, db_col_text(st, "login"));
        if (o != NULL) {
            o->former_owner = xstrdup(db_col_text(st, "policy"));
            o->former_teams = xstrdup(db_col_text(st, "teams"));
        }
    }
    db_done(st);
    return rc;
}

static int mark_superuser_roles(struct db *db, struct policy_objects *all)
{
    for (size_t i = 0; i < all->count; i++) {
        struct policy_object *o = &all->items[i];
        if (policy_value(o, "login")[0] == '\0') {
            continue;
        }
        const int found = fsm_exists(fsm_select(
            db, "SELECT 1 FROM access_grants g WHERE g.id = ? AND " SQL_GRANT_SUPERUSER_ROLE,
            o->id));
        if (found < 0) {
            return found;
        }
        o->superuser_role = found == 1;
    }
    return 0;
}

int policy_export(struct db *db, struct policy_objects *ret)
{
    *ret = (struct policy_objects){.has_desktop_role = true, .has_steps = true};
    int rc = policy_revision(db, &ret->revision);
    for (int kind = 0; rc == 0 && kind < POLICY_KIND_COUNT; kind++) {
        rc = read_objects(db_prepare(db, statements[kind]), (enum policy_kind)kind, ret);
    }
    if (rc == 0) {
        rc = mark_superuser_roles(db, ret);
    }
    if (rc == 0) {
        policy_objects_sort(ret);
        rc = read_origins(db, ret);
        rc = rc != 0 ? rc : read_owners(db, ret);
        policy_objects_sort(ret);
    }
    if (rc != 0) {
        return rc;
    }
    return read_former_users(db, ret);
}
