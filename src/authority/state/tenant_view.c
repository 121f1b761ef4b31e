/* The view shadows each table that a statement mentions with a common table expression of the same name.
 *
 * From level 30, replicas use the view to check the names in a signed request and to build a command's result. A change to a
 * released rule therefore needs a new entry with `since`. */
#include "authority/state/tenant_view.h"

#include "authority/state/fsm_impl.h"
#include "wire/right.h"

/* Conditions and masks call the row `t`. They read other tables as `main.TABLE`, which the view does not shadow. */
#define OWN(organization) "view_allows(" organization ")"
#define MEMBER(user)                                                            \
    "EXISTS (SELECT 1 FROM main.admin_role_bindings b WHERE b.user_id = " user  \
    " AND " OWN("b.organization_id") ")"
#define OWN_ROW(table, id) \
    "EXISTS (SELECT 1 FROM main." table " o WHERE o.id = " id " AND " OWN("o.organization_id") ")"
#define OWN_RESOURCE(id) OWN_ROW("organization_resources", id)
#define ONLY_IF(condition, column) {#column, "CASE WHEN " condition " THEN t." #column " END"}

/* A device that logs in on a platform host takes the host's name. */
#define HOST_NAMED_29(d) \
    "EXISTS (SELECT 1 FROM main.nodes n WHERE n.id = " d ".node_id AND n.name = " d ".name)"
#define HOST_NAMED(d) "(" d ".named_after_host IS 1 OR " HOST_NAMED_29(d) ")"

#define DEVICE_COLUMNS \
    " id cluster_id user_id public_key trust_state created_at expires_at revoked_at accredited_at" \
    " wireguard_host "
#define DEVICE_NAME(host_named) \
    {"name", "CASE WHEN " host_named("t") " THEN 'device-' || substr(t.id, -8) ELSE t.name END"}

#define GRANT_COLUMNS                                                                        \
    " id cluster_id subject_kind resource_id organization_id pattern expires_at max_session_ms" \
    " hours zone_rule approval ssh_logins record clipboard access_rules wireguard selector parent_grant_id created_at" \
    " role_terms db_roles kube_groups confirm_ms devices protocols unreviewed "
/* A team's id joins its grants to the organization's users. The team itself is not visible. */
#define GRANT_SUBJECT \
    ONLY_IF("t.subject_kind = 'team' OR " MEMBER("t.subject_id") " OR " OWN_RESOURCE("t.subject_id"), subject_id)

#define SESSION_COLUMNS                                                                     \
    " id cluster_id lease_id resource_id resource_name opened_at closed_at bytes_in bytes_out" \
    " reason recording recording_gaps recording_sha256 account "
#define SESSION_MASKS(host_named)                                                            \
    ONLY_IF(MEMBER("t.user_id"), user_id), ONLY_IF(MEMBER("t.user_id"), login),              \
    ONLY_IF(MEMBER("t.user_id") " AND EXISTS (SELECT 1 FROM main.admin_devices d WHERE"      \
            " d.user_id = t.user_id AND d.name = t.device_name AND NOT " host_named("d") ")", \
            device_name)

#define RESOURCE_COLUMNS                                                                     \
    " id cluster_id organization_id name protocol target_ref local_allowed purpose"          \
    " identity tls_verify sso_callbacks"                                                     \
    " legacy_rdp_allowed check_interval_ms self_service record labels created_at updated_at" \
    " has_roles "

/* A login in an audit event is visible if it belongs to a member who already existed at the time of the event. */
#define MEMBER_NAMED(login)                                                                  \
    "EXISTS (SELECT 1 FROM main.admin_users u WHERE u.login = " login " AND u.created_at <=" \
    " t.created_at AND " MEMBER("u.id") ")"
#define ACTOR_IS_MEMBER "t.actor_id GLOB 'user:*' AND " MEMBER_NAMED("substr(t.actor_id, 6)")
#define DETAIL(key) "json_extract(t.details, '$." key "')"
#define KEEP(key) "'" key "', " DETAIL(key) ", "
#define KEEP_IF(condition, key) "'" key "', CASE WHEN " condition " THEN " DETAIL(key) " END, "
/* The details of an event are rebuilt from the listed keys. json_patch drops the keys that are NULL. */
/* clang-format off */
#define AUDIT_DETAILS                                                                                      \
    "json_patch('{}', json_object("                                                                        \
    KEEP("resource") KEEP("resource_name") KEEP("protocol") KEEP("target_ref") KEEP("purpose")             \
    KEEP("targets") KEEP("title") KEEP("network") KEEP("subject_kind") KEEP("hours") KEEP("approval")      \
    KEEP("access_rules") KEEP("reason") KEEP("seconds") KEEP("bytes_in") KEEP("bytes_out") KEEP("role")    \
    KEEP("labels") KEEP("network6") KEEP("ssh_logins") KEEP("db_roles") KEEP("kube_groups")                \
    KEEP("database_roles") KEEP("database_names") KEEP("statement_count") KEEP("error_count")              \
    KEEP("confirm_ms") KEEP_IF("t.subject_type = 'grant'", "devices")                                      \
    KEEP("account") KEEP("account_claimed") KEEP("opened_at") KEEP("last_at")                              \
    KEEP_IF(MEMBER_NAMED(DETAIL("approved_by")), "approved_by")                                            \
    KEEP_IF("t.subject_type NOT IN ('user', 'device')", "name")                                            \
    KEEP_IF("t.subject_type IN ('user', 'device') OR " MEMBER_NAMED(DETAIL("login")), "login")             \
    KEEP_IF(DETAIL("subject_kind") " = 'user' AND " MEMBER_NAMED(DETAIL("subject_name")), "subject_name")  \
    "'by', CASE WHEN " ACTOR_IS_MEMBER " THEN json_object(" KEEP_BY " ) END))"
#define KEEP_BY "'login', " DETAIL("by.login") ", 'confirmed_by', " DETAIL("by.confirmed_by")
/* clang-format on */

struct column_mask {
    const char *column;
    const char *expression;
};

struct visible_table {
    const char *name;
    unsigned since;      /* the first entry of a table whose level is reached applies */
    const char *rows;    /* the condition for a visible row */
    const char *columns; /* visible as they are; each is between spaces */
    struct column_mask masks[3];
};

/* clang-format off */
static const struct visible_table visible_tables[] = {
    {.name = "clusters", .rows = "1", .columns = " id "},
    {.name = "organizations", .rows = OWN("t.id"),
     .columns = " id cluster_id name slug status test_telemetry created_at "},
    {.name = "admin_users", .rows = MEMBER("t.id"),
     .columns = " id cluster_id login status disabled_by_scim created_at updated_at "},
    {.name = "admin_role_bindings", .rows = OWN("t.organization_id"),
     .columns = " id user_id role organization_id "},
    {.name = "admin_devices", .since = LEVEL_WIREGUARD_EXITS, .rows = MEMBER("t.user_id"), .columns = DEVICE_COLUMNS,
     .masks = {DEVICE_NAME(HOST_NAMED), ONLY_IF(OWN_RESOURCE("t.exit_resource_id"), exit_resource_id)}},
    {.name = "admin_devices", .since = LEVEL_TENANT_ISOLATION, .rows = MEMBER("t.user_id"),
     .columns = DEVICE_COLUMNS, .masks = {DEVICE_NAME(HOST_NAMED)}},
    {.name = "admin_devices", .rows = MEMBER("t.user_id"),
     .columns = DEVICE_COLUMNS, .masks = {DEVICE_NAME(HOST_NAMED_29)}},
    {.name = "team_members", .rows = MEMBER("t.user_id"), .columns = " team_id user_id "},
    {.name = "unix_accounts", .rows = MEMBER("t.user_id"), .columns = " uid name user_id replaced_at "},
    {.name = "idp_people", .rows = MEMBER("t.user_id"), .columns = " user_id idp_id joined "},
    /* These three give the kind of a user's MFA factor. */
    {.name = "admin_factors", .rows = MEMBER("t.user_id"), .columns = " user_id kind "},
    {.name = "admin_login_codes", .rows = MEMBER("t.user_id"), .columns = " user_id robot "},
    {.name = "idps", .rows = "1", .columns = " id "},
    {.name = "organization_resources", .rows = OWN("t.organization_id"), .columns = RESOURCE_COLUMNS,
     .masks = {ONLY_IF(OWN_ROW("egress_pools", "t.egress_pool_id"), egress_pool_id)}},
    {.name = "vpn_connections", .rows = OWN_RESOURCE("t.id"),
     .columns = " id cluster_id desired_state network6 dns_servers dns_domains dns_search created_at "},
    /* Events about other types of subjects, such as the roles of a node, concern the platform's hosts. Events from before
     * the organization was created belong to a deleted organization of the same name. An access request has its
     * requester's reason, so only those of members are visible. */
    {.name = "cluster_audit_events",
     .rows = "t.organization_id IS NOT NULL AND " OWN("t.organization_id") " AND (t.subject_type IN ('organization',"
             " 'resource', 'pool', 'vpn', 'grant', 'lease', 'session', 'user', 'device') OR (t.subject_type ="
             " 'access_request' AND " MEMBER_NAMED(DETAIL("login")) ")) AND NOT EXISTS (SELECT 1 FROM"
             " main.organizations o WHERE o.id = t.organization_id AND o.created_at > t.created_at)",
     .columns = " seq id cluster_id organization_id event_type actor_kind subject_type subject_id high_risk"
                " created_at ",
     .masks = {ONLY_IF(ACTOR_IS_MEMBER, actor_id), {"details", AUDIT_DETAILS}}},
    {.name = "access_grants", .since = LEVEL_29,
     .rows = OWN("t.organization_id") " OR " OWN_RESOURCE("t.resource_id"),
     .columns = GRANT_COLUMNS, .masks = {GRANT_SUBJECT}},
    {.name = "access_grants", .rows = OWN_RESOURCE("t.resource_id"),
     .columns = GRANT_COLUMNS, .masks = {GRANT_SUBJECT}},
    {.name = "service_channel_leases", .rows = OWN("t.organization_id"),
     .columns = " id cluster_id organization_id resource_id service_class grant_id status"
                " issued_at expires_at ",
     .masks = {ONLY_IF(MEMBER("t.user_id"), user_id), ONLY_IF(MEMBER("t.user_id"), device_id)}},
    {.name = "access_sessions", .since = LEVEL_RECORDING_DELETION, .rows = OWN_RESOURCE("t.resource_id"),
     .columns = SESSION_COLUMNS "database_roles database_names statement_count error_count recording_deleted_at ",
     .masks = {SESSION_MASKS(HOST_NAMED)}},
    {.name = "access_sessions", .since = LEVEL_DATABASE_SUMMARIES, .rows = OWN_RESOURCE("t.resource_id"),
     .columns = SESSION_COLUMNS "database_roles database_names statement_count error_count ",
     .masks = {SESSION_MASKS(HOST_NAMED)}},
    {.name = "access_sessions", .since = LEVEL_TENANT_ISOLATION, .rows = OWN_RESOURCE("t.resource_id"),
     .columns = SESSION_COLUMNS, .masks = {SESSION_MASKS(HOST_NAMED)}},
    {.name = "access_sessions", .rows = OWN_RESOURCE("t.resource_id"),
     .columns = SESSION_COLUMNS, .masks = {SESSION_MASKS(HOST_NAMED_29)}},
    {.name = "egress_pools", .rows = OWN("t.organization_id"),
     .columns = " id cluster_id name organization_id targets title created_at "},
    {.name = "cluster_route_intents", .rows = OWN("t.organization_id"),
     .columns = " id cluster_id name organization_id service_class policy source_kind"
                " destination_kind qos_class status created_at updated_at ",
     .masks = {ONLY_IF("t.source_kind = 'organization' AND " OWN("t.source_ref"), source_ref),
               ONLY_IF(OWN_RESOURCE("t.destination_ref") " OR "
                       OWN_ROW("egress_pools", "t.destination_ref"), destination_ref)}},
};
/* clang-format on */

static const struct visible_table *find_visible_table(const char *name, unsigned level)
{
    static const struct visible_table hidden = {.rows = "0", .columns = ""};
    for (size_t i = 0; i < ARRAY_SIZE(visible_tables); i++) {
        if (strcmp(visible_tables[i].name, name) == 0 && visible_tables[i].since <= level) {
            return &visible_tables[i];
        }
    }
    return &hidden;
}

static void put_column(const struct visible_table *t, const char *column, struct buf *out)
{
    char word[80];
    (void)snprintf(word, sizeof word, " %s ", column);
    if (strstr(t->columns, word) != NULL) {
        buf_addf(out, "t.\"%s\"", column);
        return;
    }
    const char *expression = "NULL";
    for (size_t i = 0; i < ARRAY_SIZE(t->masks) && t->masks[i].column != NULL; i++) {
        if (strcmp(t->masks[i].column, column) == 0) {
            expression = t->masks[i].expression;
        }
    }
    buf_addf(out, "%s AS \"%s\"", expression, column);
}

/* NOT MATERIALIZED lets SQLite use the table's indexes. */
static void put_shadow_table(const struct fsm_table *table, unsigned level, struct buf *out)
{
    const struct visible_table *visible = find_visible_table(table->name, level);
    buf_addf(out, "%s AS NOT MATERIALIZED (SELECT ", table->name);
    for (int i = 0; i < table->columns_count; i++) {
        buf_add_str(out, i == 0 ? "" : ", ");
        put_column(visible, table->columns[i], out);
    }
    buf_addf(out, " FROM main.%s t WHERE %s) ", table->name, visible->rows);
}

static void rewrite_statement(const struct db_view *base, const char *sql, struct buf *out)
{
    const struct fsm *f = ((const struct tenant_view *)base)->fsm;
    for (size_t i = 0; i < f->tables_count; i++) {
        if (strstr(sql, f->tables[i].name) != NULL) {
            buf_add_str(out, out->len == 0 ? "WITH " : ", ");
            put_shadow_table(&f->tables[i], f->vars.level, out);
        }
    }
    /* A statement can have only one WITH clause at its top level. */
    const bool nested = strncmp(sql, "WITH ", 5) == 0;
    buf_addf(out, "%s%s%s", nested ? "SELECT * FROM (" : "", sql, nested ? ")" : "");
}

static bool allows_organization(const struct db_view *base, const char *organization)
{
    const struct tenant_view *v = (const struct tenant_view *)base;
    for (size_t i = 0; i < v->organizations_count; i++) {
        if (strcmp(v->organizations[i], organization) == 0) {
            return true;
        }
    }
    return false;
}

int tenant_view_begin(struct tenant_view *v, struct fsm *f, const struct tenant *t)
{
    enum method_right role;
    int rc;
    v->base = (struct db_view){.rewrite = rewrite_statement, .allows = allows_organization};
    v->fsm = f;
    v->organizations_count = 0;
    if (t->user_id == NULL) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        f->db,
        "SELECT role, organization_id FROM admin_role_bindings WHERE user_id = ?1 AND"
        " organization_id <> '' AND ?2 IN ('', organization_id) ORDER BY id",
        t->user_id);
    db_bind_text(st, t->device_organization);
    while ((rc = db_step(st)) == 1 && v->organizations_count < ARRAY_SIZE(v->organizations)) {
        if (right_parse(blob_str(db_col_text(st, "role")), &role) && right_covers(role, t->right)) {
            text_copy(v->organizations[v->organizations_count++], sizeof v->organizations[0],
                      blob_str(db_col_text(st, "organization_id")));
        }
    }
    db_done(st);
    /* The list of tables is loaded on first use, which must not happen inside the view. */
    CHECK(fsm_track_table(f, blob_str("admin_users")) != NULL);
    CHECK(db_set_view(f->db, &v->base) == NULL);
    return rc < 0 ? rc : 0;
}

void tenant_view_end(struct tenant_view *v)
{
    (void)db_set_view(v->fsm->db, NULL); /* views do not nest, so there is none to restore */
}

bool tenant_view_applies(enum method_right right)
{
    return right != RIGHT_SELF && right_covers(RIGHT_ORGANIZATION_ADMIN, right);
}
