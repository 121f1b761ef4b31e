/* No stored state stops a replica (decision 0045). A command that fails on it is refused and leaves nothing behind, and a
 * query returns an error. The tests damage the state with SQL, because no known command produces these rows. */
#include "lib/any_request.h"
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"
#include "lib/fsm_time.h"
#include "lib/root_key_request.h"
#include "lib/test_size.h"

#include "authority/api/call_impl.h"
#include "authority/api/calls.h"
#include "authority/nouns/deployment/channel.h"
#include "authority/nouns/references.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/query.h"
#include "authority/state/tenant_view.h"

#include <setjmp.h>

#include <cmocka.h>

#define GROUPS "SELECT count(*) FROM node_groups"
#define BAD_JSON " BEGIN SELECT json('{'); END"

static void damage(struct fsm_world *w, const char *sql)
{
    struct errmsg em = ERRMSG_INIT;
    if (db_exec(fsm_db(w->fsm), sql, &em) != 0) {
        fail_msg("%s: %s", sql, em.text);
    }
}

static struct group_create group(uint32_t n, const char *name)
{
    return (struct group_create){.group_id = fsm_fake_id(5, n), .name = blob_str(name)};
}

static int create_group(struct fsm_world *w, uint32_t n, const char *name)
{
    const struct group_create body = group(n, name);
    return fsm_do(w, CMD_GROUP_CREATE, &body);
}

static void expect_internal_error(struct fsm_world *w, int rc)
{
    assert_int_equal(rc, -ERR_INTERNAL);
    assert_string_equal(fsm_doc_text(w, "reason"), "state_unexpected");
}

static void test_a_missing_result_row_refuses_the_command(void **state)
{
    struct fsm_world *w = *state;
    damage(w, "CREATE TEMP TRIGGER t AFTER INSERT ON node_groups BEGIN"
              " DELETE FROM node_groups WHERE id = new.id; END");
    const int64_t events = fsm_count(w, "SELECT count(*) FROM cluster_audit_events");
    expect_internal_error(w, create_group(w, 1, "east"));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events"), events);
}

static void test_an_sql_function_that_fails_on_a_value_refuses_the_command(void **state)
{
    struct fsm_world *w = *state;
    damage(w, "CREATE TEMP TRIGGER t AFTER INSERT ON cluster_audit_events" BAD_JSON);
    expect_internal_error(w, create_group(w, 1, "east"));
    assert_int_equal(fsm_count(w, GROUPS), 0);
    damage(w, "DROP TRIGGER t");
    fsm_must(w, create_group(w, 1, "east"));
}

static void test_a_table_that_the_level_lacks_refuses_the_command_and_the_query(void **state)
{
    struct fsm_world *w = *state;
    struct mp_writer out;
    damage(w, "ALTER TABLE node_groups RENAME TO later");
    expect_internal_error(w, create_group(w, 1, "east"));
    mp_writer_init(&out, &w->doc);
    assert_int_equal(query_run(w->fsm, "groups", &(struct query_args){0}, &out, &ERRMSG_INIT),
                     -ERR_INTERNAL);
    w->misuses = db_faults().misuses;
}

static void test_a_row_that_does_not_parse_refuses_the_command(void **state)
{
    struct fsm_world *w = *state;
    (void)fsm_make_node(w, 2, "web1");
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"db\",\"protocol\":\"ssh\",\"node\":\"web1\"}");
    fsm_request_must(w, "grant.create", "", "{\"node\":\"web1\",\"resource\":\"db\"}");
    char id[UUID_TEXT_MAX];
    text_copy(id, sizeof id, blob_str(fsm_doc_text(w, "id")));
    damage(w, "UPDATE access_grants SET subject_id = 'x'");
    expect_internal_error(w, fsm_request(w, NULL, "grant.set", id, "{\"for\":\"1h\"}"));
}

static void note_results(void *data, size_t n, const struct fsm_result *results)
{
    int *codes = data;
    for (size_t i = 0; i < n; i++) {
        codes[i] = results[i].rc;
    }
}

/* The nodes whose configurations change are marked at the end of the entry. */
static void test_an_error_at_the_end_of_an_entry_refuses_only_its_cause(void **state)
{
    struct fsm_world *w = *state;
    const struct group_create east = group(1, "east"), west = group(2, "west");
    const struct role_assign role = {.assignment_id = fsm_fake_id(6, 1),
                                     .node_id = fsm_make_node(w, 2, "web1"),
                                     .role = blob_str("relay-node")};
    struct fsm_entry e;
    int codes[3];
    damage(w, "CREATE TEMP TRIGGER t AFTER UPDATE OF config_index ON nodes" BAD_JSON);
    fsm_entry_begin(&e, w->term);
    fsm_entry_add(&e, fsm_envelope(w, CMD_GROUP_CREATE), &east);
    fsm_entry_add(&e, fsm_envelope(w, CMD_ROLE_ASSIGN), &role);
    fsm_entry_add(&e, fsm_envelope(w, CMD_GROUP_CREATE), &west);
    fsm_world_apply(w, &e, note_results, codes);
    fsm_entry_fini(&e);
    assert_memory_equal(codes, ((int[]){0, -ERR_INTERNAL, 0}), sizeof codes);
    assert_int_equal(fsm_count(w, GROUPS), 2);
    assert_int_equal(
        fsm_count(w, "SELECT count(*) FROM node_role_assignments WHERE role = 'relay-node'"), 0);
}

static void test_too_many_row_changes_refuse_the_command(void **state)
{
    struct fsm_world *w = *state;
    damage(w, "CREATE TEMP TRIGGER t AFTER INSERT ON node_groups BEGIN INSERT INTO banned_keys"
              " (fingerprint, reason, banned_at) VALUES ('f', hex(zeroblob(8192)), 0); END");
    w->fsm->changes.max = 8192;
    assert_int_equal(create_group(w, 1, "east"), -ERR_TOO_LARGE);
    assert_int_equal(fsm_count(w, GROUPS), 0);
}

static void test_a_full_memory_still_stops_the_replica(void **state)
{
    struct fsm_world *w = *state;
    const struct group_create east = group(1, "east");
    struct fsm_entry e;
    damage(w, "CREATE TEMP TRIGGER t AFTER INSERT ON node_groups BEGIN INSERT INTO banned_keys"
              " (fingerprint, reason, banned_at) VALUES ('f', hex(zeroblob(1000000)), 0); END;"
              " PRAGMA max_page_count = 1");
    fsm_entry_begin(&e, w->term);
    fsm_entry_add(&e, fsm_envelope(w, CMD_GROUP_CREATE), &east);
    assert_int_equal(
        fsm_apply(w->fsm, w->index + 1, w->term, fsm_entry_end(&e), NULL, NULL, &ERRMSG_INIT),
        -ERR_IO);
    fsm_entry_fini(&e);
}

static void test_a_configuration_that_cannot_be_built_stops_nothing(void **state)
{
    struct fsm_signed *x = *state;
    uint8_t sound[PKI_HASH_BYTES], damaged[PKI_HASH_BYTES];
    fsm_signed_begin(x);
    fsm_witness_rebuilt(x->w.fsm, sound);
    damage(&x->w, "ALTER TABLE node_role_assignments RENAME TO later");
    fsm_witness_rebuilt(x->w.fsm, damaged);
    assert_memory_not_equal(sound, damaged, sizeof sound);
    x->w.misuses = db_faults().misuses;
}

static void test_helpers_refuse_what_they_cannot_hold(void **state)
{
    struct fsm_world *w = *state;
    struct fsm_vars vars = w->fsm->vars;
    struct fsm_ctx x = {.f = w->fsm, .db = fsm_db(w->fsm), .v = &vars};
    static char text[20000];
    memset(text, 'a', sizeof text - 1);
    assert_int_equal(fsm_audit_simple(&x, "node_revoked", "node", "id", "reason", blob_str(text)),
                     -ERR_TOO_LARGE);
    assert_string_equal(x.refusal.reason, "audit_event_too_large");
    assert_int_equal(fsm_channel_assign(&x, "id", blob_str("nightly")), -ERR_INVALID);
    vars.level = LEVEL_29;
    assert_int_equal(fsm_references_end(&x, OBJECT_NODE, OBJECT_REVOKED, "id", "reason"),
                     -ERR_INTERNAL);
}

/* --- every query and every command --- */

/* A query may refuse. The fixture fails the test if a statement does not fit the level. */
static void run_query(struct fsm_world *w, const char *kind, const char *id, struct buf *ret)
{
    struct mp_writer out;
    buf_clear(ret);
    mp_writer_init(&out, ret);
    (void)query_run(w->fsm, kind, &(struct query_args){.id = id, .now_ms = w->now_ms}, &out,
                    &ERRMSG_INIT);
}

/* Reads each list, and then its first items one by one. Returns the number of those items. */
static unsigned run_queries(struct fsm_world *w, const char *tenant_id)
{
    unsigned items = 0;
    AUTO_BUF(list, CALL_DOC_MAX);
    for (const struct method *m = methods; m->name != NULL; m++) {
        const char *kind = call_query(m->name);
        const struct tenant tenant = {
            .user_id = tenant_id, .device_organization = "", .right = m->right};
        struct tenant_view view;
        struct mp_reader r;
        if (kind == NULL) {
            continue;
        }
        assert_int_equal(tenant_view_begin(&view, w->fsm, &tenant), 0);
        run_query(w, kind, NULL, &list);
        mp_reader_init(&r, mp_find(buf_blob(&list), "items"));
        const uint32_t count = mp_get_array(&r, PAGE_MAX);
        for (uint32_t i = 0; i < count && i < 3; i++, items++) {
            char id[QUERY_FOUND_MAX];
            mp_find_str(mp_skip(&r), "id", id, sizeof id);
            run_query(w, kind, id, &w->doc);
        }
        tenant_view_end(&view);
    }
    return items;
}

/* Returns how many were accepted. The fixture fails the test if an entry does not apply. */
static unsigned run_commands(struct fsm_world *w, struct prng *rng)
{
    unsigned accepted = 0;
    for (const struct method *m = methods; m->name != NULL; m++) {
        struct any_request request;
        /* The leader refuses a higher level before it reads a row. The fixture plans a policy only on a sound state. */
        if (fsm_request_supports(m) && cmd_kind_level(op_kind(m->name)) <= fsm_level(w->fsm) &&
            m != METHOD(policy, apply)) {
            any_request_make(w, rng, m, &request);
            w->now_ms += 10;
            accepted += fsm_request(w, NULL, m->name, request.id, request.json) == 0;
        }
    }
    return accepted;
}

/* Deletes about half of the rows of some tables. The engine's own tables are checked when a snapshot is restored. */
static void delete_rows(struct fsm_world *w, struct prng *rng)
{
    AUTO_BUF(sql, 1u << 16);
    struct db_stmt *st = db_prepare(
        fsm_db(w->fsm),
        "SELECT l.name, (SELECT name FROM pragma_table_info(l.name) WHERE pk = 1) AS key FROM"
        " pragma_table_list l WHERE l.schema = 'main' AND l.name NOT LIKE 'sqlite_%' AND l.name"
        " NOT IN ('clusters', 'fsm_state', 'authority_applied', 'cluster_audit_events') ORDER BY "
        "1");
    while (db_step(st) == 1) {
        const char *table = db_col_text(st, "name"), *key = db_col_text(st, "key");
        if (key[0] != '\0' && prng_below(rng, 5) == 0) {
            buf_addf(&sql,
                     "DELETE FROM %s WHERE \"%s\" IN (SELECT \"%s\" FROM %s ORDER BY 1 %s LIMIT"
                     " (SELECT count(*) / 2 + 1 FROM %s));",
                     table, key, key, table, prng_below(rng, 2) == 0 ? "ASC" : "DESC", table);
        }
    }
    db_done(st);
    damage(w, "PRAGMA foreign_keys = OFF");
    damage(w, buf_cstr(&sql));
    damage(w, "PRAGMA foreign_keys = ON");
}

static void run_all_methods(const struct root_keys *keys, unsigned level, uint64_t seed)
{
    struct fsm_world w;
    struct prng rng;
    struct admin tenant;
    char tenant_id[UUID_TEXT_MAX];
    prng_seed(&rng, seed);
    root_key_world_init(&w, keys, level);
    scene_create_platform(&w);
    scene_create_releases(&w, &keys->owner);
    admin_make(&w, 1, "boss", "organization_admin", SCENE_TENANT, &tenant);
    uuid_format(&tenant.user, tenant_id);
    scene_create_users(&w);
    if (level >= LEVEL_30) {
        scene_create_access_requests(&w, &tenant, false);
    }
    for (int round = 0; round < 2; round++) {
        delete_rows(&w, &rng);
        assert_true(run_queries(&w, NULL) > 0);
        (void)run_queries(&w, tenant_id); /* The tenant's role may be among the deleted rows. */
        assert_true(run_commands(&w, &rng) > 0);
        w.now_ms += 40 * 24 * FSM_HOUR; /* leases, logins, tokens and certificates expire */
    }
    pki_key_free(tenant.key);
    fsm_world_fini(&w);
}

static void test_every_query_and_command_survives_missing_and_expired_rows(void **state)
{
    struct root_keys keys;
    (void)state;
    root_keys_init(&keys);
    for (unsigned level = test_full_size() ? LEVEL_29 : fsm_levels(); level <= fsm_levels();
         level++) {
        for (uint64_t seed = 1; seed <= (test_full_size() ? 10 : 1); seed++) {
            run_all_methods(&keys, level, seed * 100 + level);
        }
    }
    root_keys_fini(&keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_a_missing_result_row_refuses_the_command),
        FSM_TEST_RAISED(test_an_sql_function_that_fails_on_a_value_refuses_the_command),
        FSM_TEST_RAISED(test_a_table_that_the_level_lacks_refuses_the_command_and_the_query),
        FSM_TEST_RAISED(test_a_row_that_does_not_parse_refuses_the_command),
        FSM_TEST_RAISED(test_an_error_at_the_end_of_an_entry_refuses_only_its_cause),
        FSM_TEST_RAISED(test_too_many_row_changes_refuse_the_command),
        FSM_TEST_RAISED(test_a_full_memory_still_stops_the_replica),
        cmocka_unit_test_setup_teardown(test_a_configuration_that_cannot_be_built_stops_nothing,
                                        fsm_signed_setup, fsm_signed_teardown),
        FSM_TEST_RAISED(test_helpers_refuse_what_they_cannot_hold),
        cmocka_unit_test(test_every_query_and_command_survives_missing_and_expired_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
