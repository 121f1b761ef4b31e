/* Applying A, then B with --prune, and then A again gives the state of A, except for what the plan of B has named. */
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/policy_fixture.h"
#include "lib/test_size.h"

#include "authority/nouns/policy/policy.h"

#include <setjmp.h>

#include <cmocka.h>

#define HEAD POLICY_HEAD
#define PRUNE ((struct policy_options){.prune = true})
#define REPLACE ((struct policy_options){.prune = true, .replace = true})
#define TEXT_MAX_BYTES (4u << 20)
#define WITH_BOB HEAD "users: {bob: {roles: [auditor]}}\n"

static void apply(struct fsm_world *w, const char *text, struct policy_options options)
{
    fsm_must(w, policy_apply_text(w, NULL, text, options));
}

static void run_sql(struct fsm_world *w, const char *sql)
{
    assert_int_equal(db_exec(fsm_db(w->fsm), sql, NULL), 0);
}

/* Applies the text. `losses` receives a line for each item that the plan names. */
static void apply_and_list(struct fsm_world *w, const char *text, struct policy_options options,
                           struct buf *losses)
{
    struct policy_attempt a;
    struct mp_reader r;
    if (policy_attempt_plan(w, text, options, &a) != 0 || policy_attempt_preview(w, &a) != 0 ||
        policy_attempt_prepare(w, &a) != 0) {
        fail_msg("%s\n%s", a.em.text, text);
    }
    buf_clear(losses);
    mp_reader_init(&r, mp_find(buf_blob(&a.preview), "not_restorable"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0; left--) {
        const struct blob item = mp_get_str(&r, SIZE_MAX);
        buf_addf(losses, "%.*s\n", (int)item.len, (const char *)item.data);
    }
    assert_int_equal(r.err, 0);
    fsm_must(w, policy_attempt_commit(w, NULL, &a));
    policy_attempt_fini(&a);
}

/* --- the whole state as text --- */

/* History, sessions and derived rows. Every other table is compared, including those of later levels. */
#define UNCOMPARED_TABLES                                                                                     \
    "'cluster_audit_events', 'request_results', 'authority_applied', 'fsm_state', 'policy_revisions', "        \
    "'service_channel_leases', 'access_sessions', 'spent_keys', 'cluster_peer_users'"
/* Omits when and by whom a row was written. */
#define COMPARED_COLUMNS                                                                                      \
    "SELECT name FROM pragma_table_info(?) WHERE name NOT IN ('created_at', 'updated_at', 'added_at',"         \
    " 'assigned_at', 'owned_at', 'token', 'cause') AND name NOT GLOB '*_index' AND name NOT GLOB '*_by_user_id'" \
    " AND name NOT GLOB '*_version'"

/* An object that is created again has a new id, so the text has its name instead. */
static void put_cell(const struct policy_objects *objects, const char *value, struct buf *out)
{
    struct uuid id;
    if (uuid_parse(value, &id) != 0) {
        buf_add_str(out, value);
        return;
    }
    for (size_t i = 0; i < objects->count; i++) {
        if (strcmp(objects->items[i].id, value) == 0) {
            buf_add_str(out, objects->items[i].name);
            return;
        }
    }
    buf_add_str(out, "(id)");
}

static void dump_table(struct db *db, const struct policy_objects *objects, const char *table,
                       struct buf *out)
{
    struct buf sql;
    unsigned count = 0;
    buf_init(&sql, TEXT_MAX_BYTES);
    buf_add_str(&sql, "SELECT 0");
    struct db_stmt *st = fsm_select(db, COMPARED_COLUMNS, table);
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        buf_addf(&sql, ", iif(typeof(\"%s\") = 'blob', hex(\"%s\"), \"%s\") AS c%u", name, name,
                 name, count++);
    }
    db_done(st);
    buf_addf(&sql, " FROM %s", table);
    st = db_prepare(db, buf_cstr(&sql));
    while (db_step(st) == 1) {
        buf_add_str(out, table);
        for (unsigned i = 0; i < count; i++) {
            char column[16];
            (void)snprintf(column, sizeof column, "c%u", i);
            buf_add_str(out, "|");
            put_cell(objects, db_col_text(st, column), out);
        }
        buf_add_str(out, "|\n");
    }
    db_done(st);
    buf_fini(&sql);
}

/* Each row is a line, and a line break precedes the first. The caller ends `ret`. */
static void dump_state(struct fsm_world *w, struct buf *ret)
{
    struct policy_objects objects;
    struct db *db = fsm_db(w->fsm);
    assert_int_equal(policy_export(db, &objects), 0);
    buf_init(ret, TEXT_MAX_BYTES);
    buf_add_str(ret, "\n");
    struct db_stmt *st = db_prepare(
        db,
        "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT IN (" UNCOMPARED_TABLES
        ")");
    while (db_step(st) == 1) {
        dump_table(db, &objects, db_col_text(st, "name"), ret);
    }
    db_done(st);
    policy_objects_fini(&objects);
}

/* The state that no file describes: the parts of its row, and how a plan names its loss. */
static const struct {
    const char *table, *part, *loss;
} outside[] = {
    {"team_members", "|staff|ana|",
     "the membership of user ana in team staff from the identity provider"},
    {"access_requests", "|pending|", "the pending access request of ana for desk"},
    {"access_requests", "|approved|", "the approved access request of ana for box"},
    {"access_grants", "|user|ana|box|", "the approved access request of ana for box"},
    {"vpn_connections", "|far|", "the disabled state of network far"},
    {"node_role_assignments", "|web1|relay-node|",
     "the disabled state of role relay-node on node web1"},
    {"alert_mutes", "|wiki|", "the mute of alert resource_down for wiki"},
};

static bool is_row_of(const char *line, const char *table)
{
    return strncmp(line + 1, table, strlen(table)) == 0 && line[1 + strlen(table)] == '|';
}

/* Fails unless the rows that are gone and the items that the plan has named are the same. */
static void expect_only_named_losses(struct buf *before, struct buf *after, struct buf *losses,
                                     unsigned *seen)
{
    char *unexplained = xstrdup(buf_cstr(losses));
    for (const char *row = buf_cstr(before); row[1] != '\0'; row = strchr(row + 1, '\n')) {
        char *line = xasprintf("%.*s", (int)strcspn(row + 1, "\n") + 2, row);
        bool explained = strstr(buf_cstr(after), line) != NULL;
        for (size_t i = 0; !explained && i < ARRAY_SIZE(outside); i++) {
            explained = is_row_of(line, outside[i].table) &&
                        strstr(line, outside[i].part) != NULL &&
                        strstr(buf_cstr(losses), outside[i].loss) != NULL;
            char *item = explained ? strstr(unexplained, outside[i].loss) : NULL;
            if (item != NULL) {
                memset(item, '\n', strlen(outside[i].loss));
            }
            *seen |= (unsigned)explained << i;
        }
        if (!explained) {
            fail_msg("this row is lost:%sThe plan named only:\n%s", line, buf_cstr(losses));
        }
        free(line);
    }
    if (unexplained[strspn(unexplained, "\n")] != '\0') {
        fail_msg("the plan named what is not lost:\n%s", unexplained);
    }
    free(unexplained);
}

/* A new row is the record of a removed role, or takes the place of a row whose loss the plan has named. */
static void expect_no_other_new_rows(struct buf *before, struct buf *after, struct buf *losses)
{
    for (const char *row = buf_cstr(after); row[1] != '\0'; row = strchr(row + 1, '\n')) {
        char *line = xasprintf("%.*s", (int)strcspn(row + 1, "\n") + 2, row);
        bool explained = strstr(buf_cstr(before), line) != NULL ||
                         (is_row_of(line, "node_role_assignments") &&
                          strstr(line, "|removed|") != NULL);
        for (size_t i = 0; i < ARRAY_SIZE(outside); i++) {
            explained = explained || (is_row_of(line, outside[i].table) &&
                                      strstr(buf_cstr(losses), outside[i].loss) != NULL);
        }
        if (!explained) {
            fail_msg("this row is new:%s", line);
        }
        free(line);
    }
}

/* --- A, B and A again --- */

static void request_access(struct fsm_world *w, const struct admin *user, const char *resource)
{
    char *json = xasprintf("{\"resource\":\"%s\",\"reason\":\"incident\"}", resource);
    fsm_must(w, fsm_request(w, user, "access.request", "", json));
    free(json);
}

/* The entries of A. B omits an entry if it omits one that the entry needs. */
static const struct entry {
    const char *section, *text;
    const char *needs[2];
    const char *changed; /* what B may have instead */
} entries[] = {
    {"users", "ana: {roles: [auditor, organization_user@acme]}", {NULL}, NULL},
    {"users", "ben: {}", {NULL}, "ben: {roles: [auditor]}"},
    {"teams", "dev: {members: [ana, ben]}", {NULL}, "dev: {members: [ben]}"},
    {"teams", "ops: {members: [ben], notify: 'file:ops'}", {NULL}, "ops: {}"},
    {"teams", "staff: {from: corp, group: Staff}", {NULL}, "staff: {from: corp}"},
    {"nodes",
     "web1: {roles: [relay-node, vpn-connector@acme, wireguard-gateway]}",
     {NULL},
     "web1: {roles: [vpn-connector]}"},
    {"pools",
     "eu: {org: acme, nodes: [web1, web2], targets: [10.1.0.0/16]}",
     {NULL},
     "eu: {org: acme, nodes: [web2], targets: [10.1.0.0/17]}"},
    {"networks",
     "lan: {network: 10.30.0.0/16, nodes: [gateway], dns: [10.30.0.2], domain: [lan.example], "
     "routes: {10.30.7.0/24: "
     "refuse}}",
     {NULL},
     "lan: {network: 10.30.0.0/16, nodes: [web2]}"},
    {"networks",
     "far: {network: 10.40.0.0/16, nodes: [web2]}",
     {NULL},
     "far: {network: 10.41.0.0/16, nodes: [web2]}"},
    {"resources",
     "box: {protocol: ssh, node: web1, labels: {env: test}, check: 60s}",
     {NULL},
     "box: {protocol: ssh, node: web2}"},
    {"resources",
     "desk: {protocol: rdp, node: web1, target: 'desk:3389'}",
     {NULL},
     "desk: {protocol: vnc, node: web1, target: 'desk:5900'}"},
    {"resources",
     "wiki: {protocol: http, node: web1, target: 'wiki:80', identity: true}",
     {NULL},
     NULL},
    {"resources",
     "acme/pg: {protocol: postgres, pool: eu, target: '10.1.0.5:5432'}",
     {"eu:"},
     NULL},
    {"grants",
     "g1: {team: dev, resource: box, approval: true}",
     {"dev:", "box:"},
     "g1: {team: dev, resource: db, approval: true}"},
    {"grants",
     "g2: {user: ana, resource: desk, reviewers: ops}",
     {"ops:", "desk:"},
     "g2: {user: ben, resource: desk}"},
    {"grants", "g3: {network: lan, resource: office}", {"lan:"}, NULL},
    {"grants", "g4: {user: ana, resource: acme/pg}", {"ana:", "acme/pg:"}, NULL},
};

/* Without `rng` it writes A. The caller ends `ret`. */
static void write_policy(struct prng *rng, struct buf *ret)
{
    buf_init(ret, TEXT_MAX_BYTES);
    buf_add_str(ret, HEAD);
    const char *section = "";
    for (const struct entry *e = entries; e < entries + ARRAY_SIZE(entries); e++) {
        const uint64_t choice = rng == NULL ? 2 : prng_below(rng, 4);
        bool possible = choice != 0;
        for (size_t i = 0; i < ARRAY_SIZE(e->needs) && e->needs[i] != NULL; i++) {
            char *start = xasprintf("\n  %s", e->needs[i]);
            possible = possible && strstr(buf_cstr(ret), start) != NULL;
            free(start);
        }
        if (possible && strcmp(section, e->section) != 0) {
            section = e->section;
            buf_addf(ret, "%s:\n", section);
        }
        if (possible) {
            buf_addf(ret, "  %s\n", choice == 1 && e->changed != NULL ? e->changed : e->text);
        }
    }
}

/* Applies A, and attaches to its objects what no file describes. */
static void create_scene(struct fsm_world *w, const char *policy)
{
    char id[UUID_TEXT_MAX];
    struct admin ana;
    scene_create_platform(w);
    fsm_request_must(
        w, "idp.create", "",
        "{\"name\":\"corp\",\"issuer\":\"https://login.corp.example\",\"client_id\":\"rap\"}");
    admin_make(w, 1, "ana", "", "", &ana);
    scene_create_wireguard_device(w, &ana);
    apply(w, policy, POLICY_FORCE);
    fsm_request_must(w, "team.create", "", "{\"name\":\"oncall\"}");
    fsm_request_must(w, "team.add", "oncall", "{\"user\":\"ana\"}");
    fsm_request_must(w, "team.add", "oncall", "{\"user\":\"ben\"}");
    fsm_request_must(w, "grant.create", "", "{\"user\":\"ben\",\"resource\":\"db\"}");
    fsm_request_must(w, "vpn.disable", "far", "{}");
    fsm_request_must(w, "role.disable", "", "{\"node\":\"web1\",\"role\":\"relay-node\"}");
    request_access(w, &ana, "desk");
    request_access(w, &ana, "box");
    text_copy(id, sizeof id, blob_str(fsm_doc_text(w, "id")));
    fsm_request_must(w, "access.approve", id, "{}");
    run_sql(w, "INSERT INTO team_members SELECT t.id, u.id, t.cluster_id, 1, 1 FROM teams t, "
               "admin_users u WHERE"
               " t.name = 'staff' AND u.login = 'ana';"
               "INSERT INTO alert_mutes SELECT 'resource_down', id, cluster_id, 9000000000000 FROM"
               " organization_resources WHERE name = 'wiki'");
    pki_key_free(ana.key);
}

/* Seed 0 prunes everything. */
static void test_a_revert_restores_everything_that_the_plan_has_not_named(void **state)
{
    struct fsm_world *w = *state;
    struct errmsg em = ERRMSG_INIT;
    struct buf a, b, image, before, after, losses;
    unsigned seen = 0;
    write_policy(NULL, &a);
    create_scene(w, buf_cstr(&a));
    dump_state(w, &before);
    buf_init(&losses, TEXT_MAX_BYTES);
    buf_init(&image, IMAGE_MAX_BYTES);
    assert_int_equal(fsm_image(w->fsm, &image), 0);
    for (uint64_t seed = 0; seed <= (test_full_size() ? 300 : 25); seed++) {
        struct prng rng;
        prng_seed(&rng, seed);
        write_policy(&rng, &b);
        assert_int_equal(fsm_restore(w->fsm, buf_blob(&image), &em), 0);
        apply_and_list(w, seed == 0 ? HEAD : buf_cstr(&b), REPLACE, &losses);
        apply(w, buf_cstr(&a), REPLACE);
        dump_state(w, &after);
        expect_only_named_losses(&before, &after, &losses, &seen);
        expect_no_other_new_rows(&before, &after, &losses);
        assert_int_equal(fsm_count(w, "SELECT count(*) FROM policy_former_users"), 0);
        assert_int_equal(fsm_count(w, "SELECT count(*) FROM policy_former_members"), 0);
        buf_fini(&after);
        buf_fini(&b);
    }
    assert_int_equal(seen, (1u << ARRAY_SIZE(outside)) - 1);
    buf_fini(&a);
    buf_fini(&image);
    buf_fini(&before);
    buf_fini(&losses);
}

/* --- users who return --- */

/* bob is in the teams oncall and pager, which belong to no policy, and then leaves the files. */
static void prune_bob(struct fsm_world *w)
{
    static const char *const teams[] = {"oncall", "pager"};
    struct buf losses;
    buf_init(&losses, TEXT_MAX_BYTES);
    apply(w, WITH_BOB, PRUNE);
    for (size_t i = 0; i < ARRAY_SIZE(teams); i++) {
        fsm_request_must(w, "team.create", "", "{\"name\":\"%s\"}", teams[i]);
        fsm_request_must(w, "team.add", teams[i], "{\"user\":\"bob\"}");
    }
    apply_and_list(w, HEAD, PRUNE, &losses);
    assert_int_equal(losses.len, 0);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM team_members"), 0);
    buf_fini(&losses);
}

static void expect_needs_adopt(struct fsm_world *w, const char *text)
{
    assert_int_equal(policy_apply_text(w, NULL, text, PRUNE), -ERR_CONFLICT);
    assert_non_null(strstr(fsm_doc_text(w, "detail"), "add --adopt"));
}

static void test_a_revert_respects_later_decisions_about_the_user(void **state)
{
    struct fsm_world *w = *state;
    prune_bob(w);
    fsm_request_must(w, "team.add", "pager", "{\"user\":\"bob\"}");
    fsm_request_must(w, "team.remove", "pager", "{\"user\":\"bob\"}");
    fsm_request_must(w, "user.role_add", "bob", "{\"role\":\"cluster_admin\"}");
    expect_needs_adopt(w, WITH_BOB);
    apply(w, WITH_BOB, (struct policy_options){.adopt = true});
    assert_int_equal(fsm_count(w, "SELECT group_concat(t.name) = 'oncall' FROM team_members JOIN "
                                  "teams t ON t.id = team_id"),
                     1);
}

static void test_a_removal_from_a_team_after_the_prune_stays(void **state)
{
    struct fsm_world *w = *state;
    prune_bob(w);
    fsm_request_must(w, "team.remove", "oncall", "{\"user\":\"bob\"}");
    assert_int_equal(fsm_request(w, NULL, "team.remove", "oncall", "{\"user\":\"bob\"}"),
                     -ERR_DECIDED);
    apply(w, WITH_BOB, PRUNE);
    assert_int_equal(fsm_count(w, "SELECT group_concat(t.name) = 'pager' FROM team_members JOIN "
                                  "teams t ON t.id = team_id"),
                     1);
}

static void test_a_removal_from_a_team_by_another_policy_stays(void **state)
{
    struct fsm_world *w = *state;
    prune_bob(w);
    apply(w, "version: 1\npolicy: other\nteams: {pager: {members: [bob]}}\n",
          (struct policy_options){.adopt = true});
    apply(w, "version: 1\npolicy: other\nteams: {pager: {}}\n", PRUNE);
    apply(w, "version: 1\npolicy: other\n", (struct policy_options){.disown = true});
    apply(w, WITH_BOB, PRUNE);
    assert_int_equal(fsm_count(w, "SELECT group_concat(t.name) = 'oncall' FROM team_members JOIN "
                                  "teams t ON t.id = team_id"),
                     1);
}

static void test_a_role_that_an_administrator_removed_returns_only_with_adopt(void **state)
{
    struct fsm_world *w = *state;
    apply(w, WITH_BOB, PRUNE);
    apply(w, HEAD, (struct policy_options){.disown = true});
    fsm_request_must(w, "user.role_remove", "bob", "{\"role\":\"auditor\"}");
    expect_needs_adopt(w, WITH_BOB);
}

/* The policy owned an earlier user of this name, so a revert will not take this one back. */
static void test_the_plan_names_the_teams_of_a_user_who_was_created_again(void **state)
{
    struct fsm_world *w = *state;
    struct buf losses;
    buf_init(&losses, TEXT_MAX_BYTES);
    apply(w, HEAD "users: {bob: {}}\n", PRUNE);
    fsm_request_must(w, "user.remove", "bob", "%s", "");
    fsm_request_must(w, "user.create", "", "{\"name\":\"bob\",\"code_hash\":\"%064x\"}", 1);
    fsm_request_must(w, "team.create", "", "{\"name\":\"oncall\"}");
    fsm_request_must(w, "team.add", "oncall", "{\"user\":\"bob\"}");
    apply_and_list(w, HEAD, POLICY_FORCE, &losses);
    assert_string_equal(buf_cstr(&losses), "the membership of user bob in team oncall\n");
    buf_fini(&losses);
}

static void test_only_the_same_user_returns_and_only_to_the_same_policy(void **state)
{
    static const char other[] = "version: 1\npolicy: other\nusers: {bob: {}}\n";
    struct fsm_world *w = *state;
    prune_bob(w);
    expect_needs_adopt(w, other);
    apply(w, other, (struct policy_options){.adopt = true});
    apply(w, "version: 1\npolicy: other\n", PRUNE);
    expect_needs_adopt(w, WITH_BOB);
    fsm_request_must(w, "user.remove", "bob", "%s", "");
    fsm_request_must(w, "user.create", "", "{\"name\":\"bob\",\"code_hash\":\"%064x\"}", 1);
    expect_needs_adopt(w, other);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM team_members"), 0);
}

static void test_a_user_does_not_rejoin_a_team_that_a_policy_now_owns(void **state)
{
    struct fsm_world *w = *state;
    prune_bob(w);
    apply(w, "version: 1\npolicy: other\nteams: {pager: {}}\n",
          (struct policy_options){.adopt = true});
    fsm_request_must(w, "team.delete", "oncall", "%s", "");
    apply(w, WITH_BOB, PRUNE);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM team_members"), 0);
}

static void test_the_plan_names_what_an_adoption_or_an_older_role_loses(void **state)
{
    struct fsm_world *w = *state;
    struct buf losses;
    buf_init(&losses, TEXT_MAX_BYTES);
    scene_create_platform(w);
    apply(w, WITH_BOB, PRUNE);
    fsm_request_must(w, "grant.create", "",
                     "{\"name\":\"g\",\"user\":\"bob\",\"resource\":\"db\"}");
    run_sql(w, "UPDATE node_role_assignments SET role = 'vnc-worker' WHERE role = 'relay-node';"
               "UPDATE node_role_assignments SET organization_id = 'acme' WHERE node_id IN (SELECT "
               "id FROM nodes WHERE"
               " name = 'web2')");
    apply_and_list(
        w, WITH_BOB "nodes: {web1: {}, web2: {}}\ngrants: {g: {group: builders, resource: db}}\n",
        POLICY_FORCE, &losses);
    assert_string_equal(buf_cstr(&losses),
                        "grant g, which belongs to no policy\n"
                        "the enablement of VNC desktops on node web1\n"
                        "the cluster-wide effect of role vpn-connector@acme on node web2\n");
    buf_fini(&losses);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_a_revert_restores_everything_that_the_plan_has_not_named),
        FSM_TEST_RAISED(test_a_revert_respects_later_decisions_about_the_user),
        FSM_TEST_RAISED(test_a_removal_from_a_team_after_the_prune_stays),
        FSM_TEST_RAISED(test_a_removal_from_a_team_by_another_policy_stays),
        FSM_TEST_RAISED(test_a_role_that_an_administrator_removed_returns_only_with_adopt),
        FSM_TEST_RAISED(test_the_plan_names_the_teams_of_a_user_who_was_created_again),
        FSM_TEST_RAISED(test_only_the_same_user_returns_and_only_to_the_same_policy),
        FSM_TEST_RAISED(test_a_user_does_not_rejoin_a_team_that_a_policy_now_owns),
        FSM_TEST_RAISED(test_the_plan_names_what_an_adoption_or_an_older_role_loses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
