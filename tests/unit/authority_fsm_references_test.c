/* Every reference in the state has a rule, and a new object inherits nothing from a deleted one of the same name. */
#include "lib/fsm_people.h"
#include "lib/gateway_fixture.h"

#include "lib/peer_fixture.h"
#include "lib/fsm_time.h"
#include "authority/nouns/references.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define ISSUER "https://login.corp.example"
#define ID_MAX (ORGANIZATION_MAX_BYTES + 1)

static void run_sql(struct fsm_world *w, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void run_sql(struct fsm_world *w, const char *fmt, ...)
{
    char sql[2048];
    struct errmsg em = ERRMSG_INIT;
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(sql, sizeof sql, fmt, ap);
    va_end(ap);
    if (db_exec(fsm_db(w->fsm), sql, &em) != 0) {
        fail_msg("%s: %s", sql, em.text);
    }
}

/* --- the rules match the schema --- */

#define ALL_COLUMNS                                                                            \
    "SELECT t.name AS tbl, c.name AS col FROM sqlite_schema t, pragma_table_info(t.name) c" \
    " WHERE t.type = 'table'"

static bool has_rule(const char *table, const char *column)
{
    for (const struct reference *r = reference_rules; r->column != NULL; r++) {
        if (strcmp(r->column, column) == 0 && (r->table == NULL || strcmp(r->table, table) == 0)) {
            return true;
        }
    }
    return false;
}

static void list_columns_without_rule(struct fsm_world *w, struct buf *out)
{
    struct db_stmt *st = db_prepare(fsm_db(w->fsm), ALL_COLUMNS
                                    " AND (c.name GLOB '*_id' OR c.name GLOB '*_ids' OR c.name GLOB"
                                    " '*ref' OR c.name GLOB '*_by') ORDER BY 1, 2");
    while (db_step(st) == 1) {
        if (!has_rule(db_col_text(st, "tbl"), db_col_text(st, "col"))) {
            buf_addf(out, "%s.%s ", db_col_text(st, "tbl"), db_col_text(st, "col"));
        }
    }
    db_done(st);
}

/* If this fails for a new column, add its rule to src/authority/nouns/reference_rules.c. */
static void test_every_referencing_column_has_a_rule(void **state)
{
    struct fsm_world *w = *state;
    struct buf missing;
    buf_init(&missing, 4096);
    list_columns_without_rule(w, &missing);
    assert_string_equal(buf_cstr(&missing), "");
    run_sql(w, "ALTER TABLE teams ADD COLUMN lead_user_id TEXT");
    list_columns_without_rule(w, &missing);
    assert_string_equal(buf_cstr(&missing), "teams.lead_user_id ");
    buf_fini(&missing);
}

static bool has_column(struct fsm_world *w, const struct reference *r)
{
    struct db_stmt *st = fsm_select(
        fsm_db(w->fsm), ALL_COLUMNS " AND c.name = ? AND coalesce(t.name = ?, 1)", r->column);
    db_bind_text(st, r->table);
    return fsm_exists(st) == 1;
}

static bool is_object_table(const char *table)
{
    bool found = false;
    for (enum object_kind kind = OBJECT_OTHER + 1; kind < OBJECT_KIND_COUNT; kind++) {
        found = found || strcmp(object_table(kind), table) == 0;
    }
    return found;
}

static void test_every_rule_is_complete_and_has_its_column(void **state)
{
    struct fsm_world *w = *state;
    for (const struct reference *r = reference_rules; r->column != NULL; r++) {
        if (!has_column(w, r)) {
            fail_msg("a rule names the missing column %s", r->column);
        }
        assert_true(r->on_delete != 0 && r->on_revoke != 0);
        assert_int_not_equal(r->on_revoke, REFERENCE_REFUSE);
        assert_int_equal(r->call != NULL,
                         r->on_delete == REFERENCE_CALL || r->on_revoke == REFERENCE_CALL);
        assert_int_equal(r->noun != NULL && r->name != NULL && r->command != NULL,
                         r->on_delete == REFERENCE_REFUSE);
        if (r->on_delete != REFERENCE_KEEP || r->on_revoke != REFERENCE_KEEP) {
            assert_true(r->table != NULL && r->object != OBJECT_OTHER);
        }
        /* A plain deletion would skip the rules of the deleted row. */
        if (r->on_delete == REFERENCE_DELETE || r->on_revoke == REFERENCE_DELETE) {
            assert_false(is_object_table(r->table));
        }
    }
}

/* --- a cluster with one of everything --- */

struct scene {
    struct fsm_world *w;
    struct admin ana;
    struct uuid id[OBJECT_KIND_COUNT]; /* of the current object of each kind */
    struct uuid gateway;
    uint32_t serial;
};

static struct uuid fresh_id(struct scene *s)
{
    return fsm_fake_id(90, ++s->serial);
}

static const char *id_text(const struct scene *s, enum object_kind kind, char out[ID_MAX])
{
    if (kind == OBJECT_ORGANIZATION) {
        (void)snprintf(out, ID_MAX, "acme");
    } else {
        uuid_format(&s->id[kind], out);
    }
    return out;
}

#define MUST(s, KIND, name, ...) fsm_must((s)->w, TRY(s, KIND, name, __VA_ARGS__))
#define TRY(s, KIND, name, ...) fsm_do((s)->w, CMD_##KIND, &(struct name){__VA_ARGS__})

static void give_code(struct scene *s, uint8_t ret_hash[32])
{
    fsm_fake_token(5000 + ++s->serial, ret_hash);
    MUST(s, USER_CODE, user_code, .user_id = s->ana.user, .code_id = fresh_id(s),
         .code_hash = blob_of(ret_hash, 32), .code_expires_at_ms = s->w->now_ms + FSM_HOUR);
}

static struct uuid grant(struct scene *s, const char *kind, struct uuid subject,
                         const char *pattern)
{
    const struct uuid id = fresh_id(s);
    MUST(s, GRANT_CREATE, grant_create, .grant_id = id, .subject_kind = blob_str(kind),
         .subject_id = subject, .resource_id = s->id[OBJECT_RESOURCE],
         .pattern = blob_str(pattern));
    return id;
}

static void apply_workload(struct scene *s, struct uuid id, const char *manifest, bool rollout)
{
    MUST(s, WORKLOAD_APPLY, workload_apply, .workload_id = id, .name = blob_str("box"),
         .manifest = blob_str(manifest), .nodes = FSM_LIST("n1", "group:west"), .rollout = rollout);
}

static void create_peer(struct scene *s, struct uuid id)
{
    struct admin guest;
    admin_make(s->w, 200 + s->serial, "gus", "", "", &guest);
    peer_fixture_make_guest(s->w, id, &guest);
    (void)grant(s, "user", guest.user, "");
    pki_key_free(guest.key);
}

/* Creates the object of this kind, always under the same name. */
static void create_object(struct scene *s, enum object_kind kind)
{
    uint8_t hash[32];
    struct uuid id = fresh_id(s);
    switch (kind) {
        case OBJECT_ORGANIZATION:
            MUST(s, ORGANIZATION_SET, organization_set, .organization_id = blob_str("acme"));
            break;
        case OBJECT_USER:
            pki_key_free(s->ana.key);
            admin_make(s->w, s->serial, "ana", "", "", &s->ana);
            id = s->ana.user;
            break;
        case OBJECT_DEVICE:
            give_code(s, hash);
            pki_key_free(s->ana.key);
            s->ana.device = id;
            fsm_must(s->w, admin_bind(s->w, &s->ana, hash, FSM_HOUR));
            break;
        case OBJECT_TEAM:
            MUST(s, TEAM_CREATE, team_create, .team_id = id, .name = blob_str("dev"),
                 .idp_id = s->id[OBJECT_IDP]);
            break;
        case OBJECT_IDP:
            MUST(s, IDP_CREATE, idp_create, .idp_id = id, .name = blob_str("corp"),
                 .issuer = blob_str(ISSUER), .client_id = blob_str("rap"));
            break;
        case OBJECT_PEER:
            create_peer(s, id);
            break;
        case OBJECT_NODE:
            id = fsm_make_node(s->w, 100 + s->serial, "n1");
            break;
        case OBJECT_GROUP:
            MUST(s, GROUP_CREATE, group_create, .group_id = id, .name = blob_str("west"));
            break;
        case OBJECT_POOL:
            MUST(s, POOL_CREATE, pool_create, .pool_id = id, .name = blob_str("exits"),
                 .organization_id = blob_str("acme"));
            break;
        case OBJECT_RESOURCE:
            MUST(s, RESOURCE_CREATE, resource_create, .resource_id = id, .name = blob_str("db"),
                 .organization_id = blob_str("acme"), .protocol = blob_str("postgres"),
                 .node_id = s->id[OBJECT_NODE]);
            break;
        case OBJECT_NETWORK:
            MUST(s, VPN_CREATE, vpn_create, .vpn_id = id, .pool_id = fresh_id(s),
                 .name = blob_str("office"), .network = blob_str("10.20.0.0/16"),
                 .nodes = FSM_LIST("gateway"));
            break;
        case OBJECT_GRANT:
            id = grant(s, "user", s->ana.user, "");
            break;
        case OBJECT_WORKLOAD:
            apply_workload(s, id, "{\"run\":[\"/bin/sleep\",\"1\"]}", false);
            break;
        case OBJECT_ROLLOUT:
            if (fsm_count(s->w, "SELECT count(*) FROM workloads") == 0) {
                apply_workload(s, fresh_id(s), "{\"run\":[\"/bin/sleep\",\"1\"]}", false);
            }
            apply_workload(s, id, "{\"run\":[\"/bin/sleep\",\"2\"]}", true);
            break;
        case OBJECT_FAULT: /* It has no name, and authority_fsm_fault_test prunes it. */
        case OBJECT_OTHER:
        case OBJECT_KIND_COUNT:
            fail();
    }
    s->id[kind] = id;
}

static int as_system(struct fsm_world *w, uint64_t kind, const void *body)
{
    struct cmd c = fsm_envelope(w, kind);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    return fsm_do_cmd(w, c, body);
}

/* Returns the result of the command that deletes the object. */
static int delete_object(struct scene *s, enum object_kind kind)
{
    const struct uuid id = s->id[kind];
    switch (kind) {
        case OBJECT_ORGANIZATION:
            return TRY(s, ORGANIZATION_DELETE, organization_delete,
                       .organization_id = blob_str("acme"));
        case OBJECT_USER:
            return TRY(s, USER_REMOVE, user_remove, .user_id = id);
        case OBJECT_DEVICE:
            s->w->now_ms += 5 * 24 * FSM_HOUR;
            fsm_world_settle(s->w);
            return 0;
        case OBJECT_TEAM:
            return TRY(s, TEAM_DELETE, team_delete, .team_id = id);
        case OBJECT_IDP:
            return TRY(s, IDP_DELETE, idp_delete, .idp_id = id);
        case OBJECT_PEER:
            MUST(s, PEER_REMOVE, peer_remove, .peer_id = id);
            s->w->now_ms += PEER_TOMBSTONE_MS;
            return as_system(s->w, CMD_PEER_STATUS,
                             &(struct peer_status){.peer_id = id, .state = blob_str("removed")});
        case OBJECT_NODE:
            (void)TRY(s, NODE_REVOKE, node_revoke, .node_id = id, .reason = blob_str("retired"),
                      .force = true); /* It is refused the second time. */
            return TRY(s, NODE_REMOVE, node_remove, .node_id = id);
        case OBJECT_GROUP:
            return TRY(s, GROUP_DELETE, group_delete, .group_id = id);
        case OBJECT_POOL:
            return TRY(s, POOL_DELETE, pool_delete, .pool_id = id);
        case OBJECT_RESOURCE:
            return TRY(s, RESOURCE_DELETE, resource_delete, .resource_id = id);
        case OBJECT_NETWORK:
            return TRY(s, VPN_DELETE, vpn_delete, .vpn_id = id);
        case OBJECT_GRANT:
            return TRY(s, GRANT_DELETE, grant_delete, .grant_id = id);
        case OBJECT_WORKLOAD:
        case OBJECT_ROLLOUT:
            return TRY(s, WORKLOAD_DELETE, workload_delete, .workload_id = s->id[OBJECT_WORKLOAD]);
        case OBJECT_FAULT:
        case OBJECT_OTHER:
        case OBJECT_KIND_COUNT:
            break;
    }
    return -ERR_INVALID;
}

/* Ana asks for the resource through this node. */
static void take_lease(struct scene *s, struct uuid node)
{
    char actor[UUID_TEXT_MAX];
    uint8_t signature[PKI_SIG_BYTES];
    struct buf ask;
    buf_init(&ask, ACCESS_ASK_MAX);
    msg_encode(&access_ask_desc,
               &(struct access_ask){.cluster_id = cluster_of(s->w),
                                    .entry_node_id = node,
                                    .session_id = fresh_id(s),
                                    .resource = blob_str("acme/db"),
                                    .asked_at_ms = s->w->now_ms},
               &ask);
    pki_sign(s->ana.key, ACCESS_ASK_DOMAIN, buf_blob(&ask), signature);
    struct cmd c = fsm_envelope(s->w, CMD_LEASE_ISSUE);
    uuid_format(&node, actor);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(actor);
    const struct lease_issue body = {.lease_id = fresh_id(s),
                                     .entry_node_id = node,
                                     .device_key = blob_of(s->ana.public_key, PKI_KEY_BYTES),
                                     .ask = buf_blob(&ask),
                                     .signature = blob_of(signature, sizeof signature),
                                     .resource_id = s->id[OBJECT_RESOURCE]};
    fsm_must(s->w, fsm_do_cmd(s->w, c, &body));
    buf_fini(&ask);
}

/* authority_fsm_access_request_test makes these rows with commands. Here the one grant has both of its roles. */
static void attach_access_requests(struct scene *s)
{
    char id[ID_MAX];
    run_sql(s->w, "UPDATE access_grants SET reviewers_team_id = '%s' WHERE subject_kind = 'node'",
            id_text(s, OBJECT_TEAM, id));
    run_sql(s->w,
            "INSERT INTO access_requests (id, cluster_id, organization_id, user_id, login,"
            " resource_id, resource_name, duration_ms, grant_id, temporary_grant_id, status,"
            " created_at, expires_at) SELECT 'request', cluster_id, 'acme', subject_id, 'ana',"
            " resource_id, 'db', 1000, id, id, 'approved', 1, 1 FROM access_grants WHERE id = '%s'",
            id_text(s, OBJECT_GRANT, id));
}

/* Commands make the references that have effects beyond their row. */
static void scene_init(struct scene *s, struct fsm_world *w, unsigned level)
{
    static const enum object_kind order[] = {
        OBJECT_ORGANIZATION, OBJECT_USER,     OBJECT_DEVICE, OBJECT_IDP,      OBJECT_TEAM,
        OBJECT_NODE,         OBJECT_GROUP,    OBJECT_POOL,   OBJECT_RESOURCE, OBJECT_NETWORK,
        OBJECT_GRANT,        OBJECT_WORKLOAD, OBJECT_ROLLOUT};
    char user[ID_MAX], device[ID_MAX], idp[ID_MAX];
    fsm_world_init(w);
    fsm_world_raise_to(w, level);
    *s = (struct scene){.w = w, .gateway = fsm_make_node(w, 50, "gateway")};
    MUST(s, NODE_HEALTH, node_health, .node_id = s->gateway, .health = blob_str("healthy"),
         .capabilities = FSM_LIST("can_run_vpn_connector"));
    MUST(s, ROLE_ASSIGN, role_assign, .assignment_id = fresh_id(s), .node_id = s->gateway,
         .role = blob_str("vpn-connector"));
    for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
        create_object(s, order[i]);
    }
    MUST(s, USER_ROLE, user_role, .user_id = s->ana.user, .binding_id = fresh_id(s),
         .role = blob_str("organization_admin"), .organization_id = blob_str("acme"));
    MUST(s, TEAM_MEMBER, team_member, .team_id = s->id[OBJECT_TEAM], .user_id = s->ana.user);
    MUST(s, POOL_MEMBER, pool_member, .pool_id = s->id[OBJECT_POOL], .node_id = s->id[OBJECT_NODE]);
    take_lease(s, s->id[OBJECT_NODE]);
    (void)grant(s, "user", s->ana.user, "acme/*");
    (void)grant(s, "team", s->id[OBJECT_TEAM], "");
    (void)grant(s, "node", s->id[OBJECT_NODE], "");
    (void)grant(s, "group", s->id[OBJECT_GROUP], "");
    (void)grant(s, "network", s->id[OBJECT_NETWORK], "lab-*");

    /* These rows come from signed flows that other tests cover. */
    (void)fsm_make_node(w, 51, "laptop");
    run_sql(w, "UPDATE nodes SET device_id = '%s' WHERE name = 'laptop'",
            id_text(s, OBJECT_DEVICE, device));
    run_sql(w, "UPDATE admin_devices SET organization_id = 'acme', idp_id = '%s' WHERE id = '%s'",
            id_text(s, OBJECT_IDP, idp), device);
    run_sql(w,
            "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id, joined)"
            " VALUES ('%s', '42', '%s', '', 1)",
            idp, id_text(s, OBJECT_USER, user));
    run_sql(
        w,
        "INSERT INTO admin_factors (id, cluster_id, user_id, kind, name, public_key, last_step,"
        " created_at, organization_id) VALUES ('f', '', '%s', 'password', '', '', 0, 1, 'acme')",
        user);
    MUST(s, ROLLOUT_PIN, rollout_pin, .node_id = s->id[OBJECT_NODE], .pinned = true);
    if (level >= LEVEL_31) {
        run_sql(w, "UPDATE node_join_tokens SET idp_id = '%s'", idp);
    }
    if (level >= LEVEL_30) {
        run_sql(w, "UPDATE idp_people SET issuer = '" ISSUER "'");
        gateway_insert(w, id_text(s, OBJECT_NODE, idp));
        run_sql(w,
                "INSERT INTO admin_devices (id, cluster_id, user_id, name, public_key, "
                "trust_state, created_at, gateway_node_id, wireguard_host) VALUES ('phone', '', "
                "'%s', 'phone', 'key', 'known', 1, '%s', 2)",
                user, idp);
        run_sql(w, "UPDATE admin_users SET quota_organization_id = 'acme'");
        MUST(s, CHANNEL_FOLLOW, channel_follow, .group_id = s->id[OBJECT_GROUP],
             .channel = blob_str("stable"));
        MUST(s, GRANT_CREATE, grant_create, .grant_id = fresh_id(s),
             .subject_kind = blob_str("user"), .subject_id = s->ana.user,
             .resource_id = s->id[OBJECT_NETWORK], .access_rules = FSM_LIST("10.20.3.0/24:22"));
        MUST(s, RESOURCE_CREATE, resource_create, .resource_id = fresh_id(s),
             .name = blob_str("published"), .organization_id = blob_str(""),
             .protocol = blob_str("ssh"), .node_id = s->id[OBJECT_NODE]);
        run_sql(w, "UPDATE organization_resources SET published_node_id = node_id WHERE name ="
                   " 'published'");
        run_sql(w, "UPDATE access_grants SET parent_grant_id = '%s' WHERE pattern = '*'",
                id_text(s, OBJECT_GRANT, device));
        attach_access_requests(s);
    }
    if (level >= LEVEL_31) {
        run_sql(w,
                "INSERT INTO admin_login_codes (id, cluster_id, user_id, code_hash, created_at, "
                "expires_at, idp_id)"
                " VALUES ('rule', '', '%s', 'rule', 1, 2, '%s')",
                user, id_text(s, OBJECT_IDP, idp));
    }
}

static void scene_fini(struct scene *s)
{
    pki_key_free(s->ana.key);
    fsm_world_fini(s->w);
}

static bool refers(struct scene *s, const struct reference *rule, const char *id)
{
    return fsm_exists(reference_rows(fsm_db(s->w->fsm), rule, "1", id)) == 1;
}

/* Inserts a row that the rule covers, with filler in its other columns. A rule for one kind of a polymorphic column
 * has the condition "COLUMN = 'KIND'". */
static void attach_filler_row(struct scene *s, const struct reference *rule, const char *id)
{
    char kind_column[64] = "", kind[64] = "";
    struct buf columns, values;
    buf_init(&columns, 1024);
    buf_init(&values, 1024);
    buf_addf(&columns, "%s", rule->column);
    buf_addf(&values, "'%s'", id);
    if (rule->only != NULL && sscanf(rule->only, "%63s = '%63[a-z]'", kind_column, kind) == 2) {
        buf_addf(&columns, ", %s", kind_column);
        buf_addf(&values, ", '%s'", kind);
    }
    struct db_stmt *st = fsm_select(fsm_db(s->w->fsm),
                                    "SELECT name, type FROM pragma_table_info(?) WHERE \"notnull\"",
                                    rule->table);
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        if (strcmp(name, rule->column) != 0 &&
            (kind[0] == '\0' || strcmp(name, kind_column) != 0)) {
            buf_addf(&columns, ", \"%s\"", name);
            buf_addf(&values, ", CAST('%u' AS %s)", ++s->serial, db_col_text(st, "type"));
        }
    }
    db_done(st);
    run_sql(s->w,
            "PRAGMA ignore_check_constraints = ON; INSERT INTO %s (%s) VALUES (%s);"
            " PRAGMA ignore_check_constraints = OFF",
            rule->table, buf_cstr(&columns), buf_cstr(&values));
    buf_fini(&columns);
    buf_fini(&values);
}

/* After this, a row refers to the object under every rule that ends rows. */
static void attach_everything(struct scene *s, enum object_kind kind, const char *id)
{
    for (const struct reference *r = reference_rules; r->column != NULL; r++) {
        if (r->object != kind || r->since > fsm_level(s->w->fsm) || !has_column(s->w, r) ||
            (r->on_delete != REFERENCE_DELETE && r->on_delete != REFERENCE_CALL)) {
            continue;
        }
        const bool is_approval = strcmp(r->column, "approver_device_id") == 0;
        if ((r->on_delete == REFERENCE_DELETE || is_approval) && !refers(s, r, id)) {
            attach_filler_row(s, r, id);
        }
        if (!refers(s, r, id)) {
            fail_msg("scene_init must make a row for %s.%s", r->table, r->column);
        }
    }
}

/* Removes what would block the deletion. */
static void unblock(struct scene *s, enum object_kind kind)
{
    if (kind == OBJECT_ORGANIZATION) {
        fsm_must(s->w, delete_object(s, OBJECT_RESOURCE));
        fsm_must(s->w, delete_object(s, OBJECT_POOL));
    }
    if (kind == OBJECT_GROUP) {
        fsm_must(s->w, delete_object(s, OBJECT_WORKLOAD));
    }
}

/* The columns that may hold the id of a deleted object. This list is independent of the rules that it checks. */
static bool is_history(enum object_kind kind, const char *table, const char *column)
{
    static const struct {
        enum object_kind kind;
        const char *table, *column;
    } kept[] = {
        {OBJECT_USER, "access_requests", "user_id"},
        {OBJECT_RESOURCE, "access_requests", "resource_id"},
        {OBJECT_GRANT, "access_requests", "grant_id"},
        {OBJECT_GRANT, "access_requests", "temporary_grant_id"},
        {OBJECT_DEVICE, "nodes", "device_id"},
        {OBJECT_NODE, "node_join_requests", "approved_node_id"},
    };
    bool found = strcmp(table, "cluster_audit_events") == 0;
    for (size_t i = 0; i < ARRAY_SIZE(kept); i++) {
        found = found || (kept[i].kind == kind && strcmp(kept[i].table, table) == 0 &&
                          strcmp(kept[i].column, column) == 0);
    }
    return found;
}

/* Searches every column of the state for the id. The row of the new object has the old id only for an organization. */
static void list_inherited(struct scene *s, enum object_kind kind, const char *id, struct buf *out)
{
    struct db_stmt *st = db_prepare(fsm_db(s->w->fsm), ALL_COLUMNS " ORDER BY 1, 2");
    while (db_step(st) == 1) {
        const char *table = db_col_text(st, "tbl"), *column = db_col_text(st, "col");
        char sql[300];
        (void)snprintf(sql, sizeof sql, "SELECT count(*) FROM %s WHERE \"%s\" = '%s'", table,
                       column, id);
        if (strcmp(table, "organizations") != 0 && !is_history(kind, table, column) &&
            fsm_count(s->w, sql) > 0) {
            buf_addf(out, "%s:%s.%s ", object_noun(kind), table, column);
        }
    }
    db_done(st);
}

/* With `raise`, the state moves to the highest level between the deletion and the new object. */
static void list_inherited_by_all_kinds(unsigned level, bool raise, struct buf *out)
{
    for (enum object_kind kind = OBJECT_OTHER + 1; kind < OBJECT_KIND_COUNT; kind++) {
        struct fsm_world w;
        struct scene s;
        char id[ID_MAX];
        if (kind == OBJECT_FAULT || (kind == OBJECT_PEER && level < LEVEL_30)) {
            continue;
        }
        scene_init(&s, &w, level);
        if (kind == OBJECT_PEER) {
            create_object(&s, kind);
        }
        attach_everything(&s, kind, id_text(&s, kind, id));
        unblock(&s, kind);
        fsm_must(&w, delete_object(&s, kind));
        if (raise) {
            fsm_world_raise(&w);
        }
        create_object(&s, kind);
        list_inherited(&s, kind, id, out);
        if (kind == OBJECT_USER) {
            assert_int_equal(fsm_count(&w, "SELECT count(*) FROM idp_people WHERE user_id = ''"),
                             1);
        }
        if (level >= LEVEL_30) {
            assert_int_equal(fsm_count(&w, "SELECT count(access_rules) FROM access_grants"),
                             kind != OBJECT_USER && kind != OBJECT_NETWORK);
        }
        if (kind == OBJECT_NODE) {
            assert_int_equal(fsm_count(&w, "SELECT count(*) FROM banned_keys"), 1);
        }
        if (kind == OBJECT_DEVICE || kind == OBJECT_USER) {
            assert_int_equal(fsm_count(&w, "SELECT count(*) FROM nodes WHERE name = 'laptop' AND"
                                           " enrollment_status = 'enrolled'"),
                             0);
        }
        scene_fini(&s);
    }
}

static void expect_inherited(unsigned level, bool raise, const char *want)
{
    struct buf inherited;
    buf_init(&inherited, 4096);
    list_inherited_by_all_kinds(level, raise, &inherited);
    assert_string_equal(buf_cstr(&inherited), want);
    buf_fini(&inherited);
}

static void test_a_new_object_inherits_nothing_from_one_of_the_same_name(void **state)
{
    (void)state;
    expect_inherited(fsm_levels(), false, "");
}

static void test_the_property_fails_under_the_rules_of_level_29(void **state)
{
    (void)state;
    expect_inherited(LEVEL_29, false,
                     "organization:access_grants.organization_id "
                     "organization:admin_devices.organization_id "
                     "organization:admin_factors.organization_id "
                     "organization:admin_login_codes.organization_id "
                     "organization:admin_role_bindings.organization_id "
                     "provider:admin_devices.idp_id provider:idp_people.idp_id ");
}

static void test_the_raise_to_level_30_removes_what_level_29_left(void **state)
{
    (void)state;
    expect_inherited(LEVEL_29, true, "");
}

/* Each rule must block alone, so the test removes all other blocking rows. */
static void test_every_refusing_rule_blocks_the_deletion(void **state)
{
    (void)state;
    for (const struct reference *r = reference_rules; r->column != NULL; r++) {
        struct fsm_world w;
        struct scene s;
        char id[ID_MAX];
        if (r->on_delete != REFERENCE_REFUSE) {
            continue;
        }
        scene_init(&s, &w, fsm_levels());
        unblock(&s, r->object);
        attach_filler_row(&s, r, id_text(&s, r->object, id));
        if (strcmp(r->table, "cluster_split_nodes") == 0) {
            run_sql(&w,
                    "INSERT INTO cluster_splits (id, cluster_id, name, new_cluster_id, root_pin,"
                    " seed_node_id, status, begun_at) SELECT split_id, '', 'lab-2', '', '', '',"
                    " 'open', 1 FROM cluster_split_nodes");
        }
        assert_true(refers(&s, r, id));
        fsm_check_refused(&w, r->table, delete_object(&s, r->object), -ERR_CONFLICT);
        run_sql(&w, "DELETE FROM %s WHERE %s = '%s'", r->table, r->column, id);
        fsm_must(&w, delete_object(&s, r->object));
        scene_fini(&s);
    }
}

static void test_a_reset_ends_every_credential_and_keeps_the_rights(void **state)
{
    struct fsm_world w;
    struct scene s;
    char id[ID_MAX];
    uint8_t hash[32] = {9};
    (void)state;
    scene_init(&s, &w, fsm_levels());
    attach_everything(&s, OBJECT_USER, id_text(&s, OBJECT_USER, id));
    run_sql(&w, "UPDATE access_requests SET temporary_grant_id = NULL, status = 'pending'");
    MUST(&s, USER_RESET, user_reset, .user_id = s.ana.user, .code_id = fresh_id(&s),
         .code_hash = blob_of(hash, sizeof hash), .code_expires_at_ms = w.now_ms + FSM_HOUR);
    assert_int_equal(fsm_count(&w, "SELECT count(ended_at) FROM access_requests"), 1);
    assert_int_equal(
        fsm_count(&w, "SELECT (SELECT count(*) FROM admin_devices WHERE trust_state <> 'revoked') +"
                      " (SELECT count(*) FROM admin_factors) + (SELECT count(*) FROM idp_people) +"
                      " (SELECT count(*) FROM service_channel_leases) + (SELECT count(*) FROM nodes"
                      " WHERE device_id IS NOT NULL AND enrollment_status = 'enrolled')"),
        0);
    assert_int_equal(fsm_count(&w, "SELECT count(*) FROM admin_login_codes"), 1);
    assert_int_equal(fsm_count(&w, "SELECT count(*) FROM admin_role_bindings"), 1);
    assert_int_equal(fsm_count(&w, "SELECT count(*) FROM team_members"), 1);
    assert_int_equal(
        fsm_count(&w, "SELECT count(*) FROM access_grants WHERE subject_kind = 'user'"), 3);
    scene_fini(&s);
}

static void test_a_pattern_grant_creates_its_organization_or_is_refused(void **state)
{
    struct fsm_world w;
    struct scene s;
    (void)state;
    scene_init(&s, &w, fsm_levels());
    (void)grant(&s, "user", s.ana.user, "globex/*");
    assert_int_equal(fsm_count(&w, "SELECT count(*) FROM organizations WHERE id = 'globex'"), 1);
    assert_int_equal(TRY(&s, GRANT_CREATE, grant_create, .grant_id = fresh_id(&s),
                         .subject_kind = blob_str("user"), .subject_id = s.ana.user,
                         .resource_id = s.id[OBJECT_RESOURCE], .pattern = blob_str("No Name/*")),
                     -ERR_INVALID);
    assert_string_equal(fsm_doc_text(&w, "reason"), "organization_reference_invalid");
    scene_fini(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_every_referencing_column_has_a_rule),
        FSM_TEST_RAISED(test_every_rule_is_complete_and_has_its_column),
        cmocka_unit_test(test_a_new_object_inherits_nothing_from_one_of_the_same_name),
        cmocka_unit_test(test_the_property_fails_under_the_rules_of_level_29),
        cmocka_unit_test(test_the_raise_to_level_30_removes_what_level_29_left),
        cmocka_unit_test(test_every_refusing_rule_blocks_the_deletion),
        cmocka_unit_test(test_a_reset_ends_every_credential_and_keeps_the_rights),
        cmocka_unit_test(test_a_pattern_grant_creates_its_organization_or_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
