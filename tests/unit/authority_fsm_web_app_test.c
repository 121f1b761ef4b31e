/* The settings of web applications in the state, the identity in a serving node's leases, and the keys that verify it. */
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"

#include "authority/nouns/access/web_app.h"
#include "authority/state/fsm_cut.h"
#include "base/text.h"
#include "pki/jwt.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct uuid laptop, server;
    struct admin ana;
    char text[512];
};

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    fsm_signed_begin(s->signed_state);
    s->w = &((struct fsm_signed *)s->signed_state)->w;
    s->laptop = fsm_make_node(s->w, 1, "laptop"); /* the entry node of all leases */
    s->server = fsm_make_node(s->w, 2, "server");
    admin_make(s->w, 1, "ana", "organization_user", "acme", &s->ana);
    fsm_request_must(
        s->w, "resource.create", "",
        "{\"name\":\"wiki\",\"protocol\":\"http\",\"node\":\"server\",\"identity\":true}");
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"wiki\"}");
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    pki_key_free(s->ana.key);
    const int rc = fsm_signed_teardown(&s->signed_state);
    free(s);
    return rc;
}

static void join_team(struct scene *s, const char *team, const char *resource)
{
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"%s\"}", team);
    fsm_request_must(s->w, "team.add", team, "{\"user\":\"ana\"}");
    if (resource != NULL) {
        fsm_request_must(s->w, "grant.create", "", "{\"team\":\"%s\",\"resource\":\"%s\"}", team,
                         resource);
    }
}

/* Describes the identity in a node's first lease. */
static const char *identity_at(struct scene *s, const struct uuid *node)
{
    struct config_lease lease;
    struct lease_identity who;
    struct mp_reader r;
    struct cut config;
    cut_init(&config);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_level(s->w->fsm), node, &config), 0);
    mp_reader_init(&r, config.body.leases.raw);
    text_copy(s->text, sizeof s->text,
              blob_str(config.body.leases.count == 0 ? "no lease" : "none"));
    if (config.body.leases.count > 0) {
        assert_int_equal(
            msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &lease), 0);
    }
    if (config.body.leases.count > 0 && lease.identity.len > 0) {
        assert_int_equal(msg_decode(&lease_identity_desc, MSG_STRICT, lease.identity, &who), 0);
        /* A node of release 0.1.0 knows only `serves`, and would pass forged headers on. */
        assert_true(config_lease_is_served(&lease) && !lease.serves);
        (void)snprintf(s->text, sizeof s->text, "%.*s [%.*s]%s", (int)who.user.len,
                       (const char *)who.user.data, (int)who.teams.len,
                       who.teams.len == 0 ? "" : (const char *)who.teams.data,
                       who.teams_truncated ? " truncated" : "");
    }
    cut_fini(&config);
    return s->text;
}

/* Also checks that the serving node has been sent every change so far. */
static const char *at_server(struct scene *s)
{
    uint8_t kept[PKI_HASH_BYTES], rebuilt[PKI_HASH_BYTES];
    merkle_root(fsm_tree(s->w->fsm), kept);
    fsm_witness_rebuilt(s->w->fsm, rebuilt);
    assert_memory_equal(kept, rebuilt, sizeof kept);
    return identity_at(s, &s->server);
}

static void test_a_lease_names_the_teams_that_have_a_grant_for_the_resource(void **state)
{
    struct scene *s = *state;
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "wiki"), 0);
    assert_string_equal(at_server(s), "ana []");
    assert_string_equal(identity_at(s, &s->laptop), "none");
    join_team(s, "ops", "wiki");
    join_team(s, "finance", NULL);
    join_team(s, "dev", "wi*");
    assert_string_equal(at_server(s), "ana [dev,ops]");
    fsm_request_must(s->w, "team.remove", "ops", "{\"user\":\"ana\"}");
    assert_string_equal(at_server(s), "ana [dev]");
    fsm_request_must(s->w, "team.delete", "dev", "%s", "");
    assert_string_equal(at_server(s), "ana []");
    for (int i = 0; i < 5; i++) {
        char team[NAME_MAX_BYTES + 1];
        (void)snprintf(team, sizeof team, "t%062d", i);
        join_team(s, team, "wiki");
        assert_true((strstr(at_server(s), "truncated") != NULL) == (i == 4));
    }
    assert_non_null(strstr(s->text, "003] truncated"));
}

static void test_a_name_that_was_chosen_at_a_provider_is_qualified(void **state)
{
    struct scene *s = *state;
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "wiki"), 0);
    struct db *db = fsm_db(s->w->fsm);
    assert_int_equal(db_run(db_prepare(db, "SAVEPOINT account")), 0);
    assert_int_equal(
        db_run(db_prepare(
            db, "INSERT INTO idp_people (idp_id, subject, user_id, cluster_id, joined) SELECT"
                " 'deleted', 's', id, cluster_id, 0 FROM admin_users WHERE login = 'ana'")),
        0);
    assert_string_equal(identity_at(s, &s->server), "ana@sso []");
    assert_int_equal(db_run(db_prepare(db, "UPDATE idp_people SET joined = 1")), 0);
    assert_string_equal(identity_at(s, &s->server), "ana []");
    assert_int_equal(db_run(db_prepare(db, "ROLLBACK TO account")), 0);
    assert_int_equal(db_run(db_prepare(db, "RELEASE account")), 0);
}

static void test_a_change_of_the_settings_ends_the_leases(void **state)
{
    struct scene *s = *state;
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "wiki"), 0);
    fsm_request_must(s->w, "resource.set", "wiki", "{\"identity\":true,\"tls_verify\":\"none\"}");
    assert_string_equal(at_server(s), "ana []");
    fsm_request_must(s->w, "resource.set", "wiki", "{\"sso_callbacks\":\"/acs\"}");
    assert_string_equal(at_server(s), "no lease");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "wiki"), 0);
    assert_string_equal(at_server(s), "ana []");
    fsm_request_must(s->w, "resource.set", "wiki", "{\"identity\":false}");
    assert_string_equal(at_server(s), "no lease");
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "wiki"), 0);
    assert_string_equal(at_server(s), "none");
}

static void test_settings_that_cannot_work_are_refused(void **state)
{
    static const struct {
        const char *json, *reason;
    } cases[] = {
        {"{\"protocol\":\"https\"}", "identity_requires_http"},
        {"{\"protocol\":\"ssh\"}", "identity_requires_http"},
        {"{\"tls_verify\":\"ca\"}", "tls_verify_requires_https"},
        {"{\"protocol\":\"https\",\"identity\":false,\"tls_verify\":\"abcd\"}",
         "tls_verify_invalid"},
        {"{\"protocol\":\"ssh\",\"identity\":false,\"sso_callbacks\":\"/a\"}",
         "sso_callback_requires_web_app"},
        {"{\"sso_callbacks\":\"acs\"}", "sso_callback_invalid"},
        {"{\"sso_callbacks\":\"/a,\"}", "sso_callback_invalid"},
        {"{\"sso_callbacks\":\"/a?b\"}", "sso_callback_invalid"},
        {"{\"sso_callbacks\":\"/*\"}", "sso_callback_invalid"},
    };
    struct scene *s = *state;
    assert_int_equal(fsm_request_lease(s->w, &s->ana, "wiki"), 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(fsm_request(s->w, NULL, "resource.set", "wiki", cases[i].json),
                         -ERR_INVALID);
        assert_string_equal(fsm_doc_text(s->w, "reason"), cases[i].reason);
    }
    assert_string_equal(at_server(s), "ana []");
}

static void report_key(struct scene *s, const struct uuid *node, const char *key)
{
    char *facts = xasprintf("{\"" JWT_KEY_FACT "\":\"%s\"}", key);
    fsm_must(s->w, fsm_do(s->w, CMD_NODE_HEALTH,
                          &(struct node_health){.node_id = *node,
                                                .health = blob_str("healthy"),
                                                .agent_version = blob_str("0.4.0"),
                                                .facts = blob_str(facts)}));
    free(facts);
}

static uint32_t count_keys(struct scene *s)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_reader r;
    buf_init(&doc, RPC_FRAME_MAX);
    mp_writer_init(&w, &doc);
    assert_int_equal(web_app_put_jwks(s->w->fsm, "wiki", false, &w, &ERRMSG_INIT), 0);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "keys"));
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    buf_fini(&doc);
    return count;
}

static void test_the_key_set_has_only_valid_keys_of_active_serving_nodes(void **state)
{
    struct scene *s = *state;
    struct jwt_signer *signer = jwt_signer_new(s->ana.key);
    char off_curve[JWT_PUBLIC_KEY_TEXT_MAX];
    text_copy(off_curve, sizeof off_curve, blob_str(jwt_signer_public_key(signer)));
    off_curve[50] = off_curve[50] == 'A' ? 'B' : 'A';
    report_key(s, &s->laptop, jwt_signer_public_key(signer));
    assert_int_equal(count_keys(s), 0);
    report_key(s, &s->server, off_curve);
    assert_int_equal(count_keys(s), 0);
    report_key(s, &s->server, jwt_signer_public_key(signer));
    assert_int_equal(count_keys(s), 1);
    fsm_request_must(s->w, "node.disable", "server", "{\"reason\":\"test\"}");
    assert_int_equal(count_keys(s), 0);
    fsm_request_must(s->w, "node.enable", "server", "%s", "");
    assert_int_equal(count_keys(s), 1);
    fsm_request_must(s->w, "node.revoke", "server", "{\"reason\":\"test\"}");
    assert_int_equal(count_keys(s), 0);
    jwt_signer_free(signer);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_lease_names_the_teams_that_have_a_grant_for_the_resource),
        TEST(test_a_name_that_was_chosen_at_a_provider_is_qualified),
        TEST(test_a_change_of_the_settings_ends_the_leases),
        TEST(test_settings_that_cannot_work_are_refused),
        TEST(test_the_key_set_has_only_valid_keys_of_active_serving_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
