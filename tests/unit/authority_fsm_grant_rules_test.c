/* Access rules in the state: which ones a grant accepts, and which ones a gateway finds in a lease. */
#include "lib/enforcement_alert.h"
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"

#include "authority/nouns/identity/device.h"
#include "authority/state/fsm_cut.h"
#include "base/text.h"
#include "wire/messages/access_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define GATEWAY_KEY 2
#define SSH "10.20.3.0/24:22"
#define WEB "10.20.4.0/24:443"
#define TO(rule) ",\"to\":[\"" rule "\"]"
#define WHOLE "the whole subnet"

struct scene {
    void *signed_state;
    struct fsm_world *w;
    struct uuid gateway;
    struct admin ana;
    char text[2 * LEASE_RULES_MAX_BYTES];
};

static void create_office(struct scene *s)
{
    s->gateway = fsm_make_node(s->w, GATEWAY_KEY, "gateway");
    fsm_must(s->w, fsm_do(s->w, CMD_NODE_HEALTH,
                          &(struct node_health){.node_id = s->gateway,
                                                .health = blob_str("healthy"),
                                                .capabilities = FSM_LIST("can_run_vpn_connector",
                                                                         "can_run_vpn_exit")}));
    fsm_request_must(s->w, "role.assign", "", "{\"node\":\"gateway\",\"role\":\"vpn-exit\"}");
    fsm_request_must(s->w, "vpn.create", "",
                     "{\"name\":\"office\",\"network\":\"10.20.0.0/16\",\"nodes\":[\"gateway\"]}");
    admin_make(s->w, 1, "ana", "organization_user", "acme", &s->ana);
}

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    assert_int_equal(fsm_signed_setup(&s->signed_state), 0);
    fsm_signed_begin(s->signed_state);
    s->w = &((struct fsm_signed *)s->signed_state)->w;
    (void)fsm_make_node(s->w, 1, "laptop"); /* the entry node of all leases */
    create_office(s);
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

/* Creates a team with Ana in it, and a grant for the team. */
static void grant_through(struct scene *s, const char *team, const char *resource,
                          const char *terms)
{
    fsm_request_must(s->w, "team.create", "", "{\"name\":\"%s\"}", team);
    fsm_request_must(s->w, "team.add", team, "{\"user\":\"ana\"}");
    fsm_request_must(s->w, "grant.create", "", "{\"team\":\"%s\",\"resource\":\"%s\"%s}", team,
                     resource, terms);
}

static void grant_ana(struct scene *s, const char *terms)
{
    fsm_request_must(s->w, "grant.create", "", "{\"user\":\"ana\",\"resource\":\"office\"%s}",
                     terms);
}

static void describe_grants(const struct config_lease *lease, struct buf *out)
{
    struct mp_reader r;
    mp_reader_init(&r, lease->grants.raw);
    for (uint32_t i = 0; i < lease->grants.count; i++) {
        struct lease_grant g;
        assert_int_equal(msg_decode(&lease_grant_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &g),
                         0);
        buf_addf(out, "%s%.*s%s%.*s%s%s", i == 0 ? "" : " + ", (int)g.access_rules.len,
                 (const char *)g.access_rules.data, g.hours.len > 0 ? " " : "", (int)g.hours.len,
                 g.hours.len > 0 ? (const char *)g.hours.data : "",
                 g.expires_at_ms != 0 ? " expiring" : "", g.max_session_ms != 0 ? " limited" : "");
    }
}

/* Describes the gateway's first lease. Also checks that the gateway has been sent every change so far. */
static const char *at_gateway(struct scene *s)
{
    uint8_t kept[PKI_HASH_BYTES];
    uint8_t rebuilt[PKI_HASH_BYTES];
    struct config_lease lease = {.serves = false};
    struct mp_reader r;
    struct cut config;
    struct buf text;
    merkle_root(fsm_tree(s->w->fsm), kept);
    fsm_witness_rebuilt(s->w->fsm, rebuilt);
    assert_memory_equal(kept, rebuilt, sizeof kept);
    buf_init(&text, sizeof s->text - 1);
    cut_init(&config);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_level(s->w->fsm), &s->gateway, &config), 0);
    assert_true(config.body.leases.raw.len <= LEASES_BYTES_MAX);
    mp_reader_init(&r, config.body.leases.raw);
    if (config.body.leases.count == 0) {
        buf_add_str(&text, "no lease");
    } else {
        assert_int_equal(
            msg_decode(&config_lease_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &lease), 0);
        assert_true(lease.serves != lease.serves_restricted);
        buf_add_str(&text, lease.serves ? WHOLE : "");
        describe_grants(&lease, &text);
    }
    text_copy(s->text, sizeof s->text, buf_blob(&text));
    cut_fini(&config);
    buf_fini(&text);
    return s->text;
}

/* The rules that `rap ls` shows for Ana's only resource. */
static const char *listed(struct scene *s)
{
    struct mp_writer w;
    struct mp_reader r;
    struct buf doc;
    buf_init(&doc, RPC_FRAME_MAX);
    mp_writer_init(&w, &doc);
    assert_int_equal(query_of_device(s->w->fsm, blob_of(s->ana.public_key, PKI_KEY_BYTES), "",
                                     blob_of(NULL, 0), s->w->now_ms, NULL, &w, &ERRMSG_INIT),
                     0);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "resources"));
    assert_int_equal(mp_get_array(&r, 1), 1);
    mp_find_str(mp_skip(&r), "access_rules", s->text, sizeof s->text);
    buf_fini(&doc);
    return s->text;
}

static void test_rules_must_lie_in_the_subnet_as_users_see_it(void **state)
{
    static const struct {
        const char *resource, *rule, *reason; /* reason NULL: accepted */
    } cases[] = {
        {"office", "10.30.0.0/24", "access_rule_outside_network"},
        {"office", "10.0.0.0/8:22", "access_rule_outside_network"},
        {"office", "10.20.3.0/24:ssh", "access_rule_invalid"},
        {"office", "", "access_rule_invalid"},
        {"office", "10.20.3.7 10.30.0.1", "access_rule_invalid"},
        {"off*", SSH, "access_rule_with_wildcard"},
        {"db", SSH, "access_rule_requires_network"},
        {"lab", "192.168.1.9", "access_rule_outside_network"},
        {"out", SSH, "access_rule_outside_network"},
        {"lab", "10.120.1.9", NULL},
        {"out", "tcp:0.0.0.0/0:443", NULL},
    };
    struct scene *s = *state;
    fsm_make_resource(s->w, 1, "db", s->gateway);
    fsm_request_must(s->w, "vpn.create", "",
                     "{\"name\":\"out\",\"network\":\"internet\",\"nodes\":[\"gateway\"]}");
    fsm_request_must(s->w, "vpn.create", "",
                     "{\"name\":\"lab\",\"network\":\"10.120.1.0/24\",\"real_network\":"
                     "\"192.168.1.0/24\",\"nodes\":[\"gateway\"]}");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char json[256];
        (void)snprintf(json, sizeof json, "{\"user\":\"ana\",\"resource\":\"%s\",\"to\":[\"%s\"]}",
                       cases[i].resource, cases[i].rule);
        const int rc = fsm_request(s->w, NULL, "grant.create", "", json);
        assert_int_equal(rc, cases[i].reason == NULL ? 0 : -ERR_INVALID);
        assert_string_equal(fsm_doc_text(s->w, rc == 0 ? "access_rules" : "reason"),
                            rc == 0 ? cases[i].rule : cases[i].reason);
    }
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM access_grants"), 2);
}

static void test_grants_add_up_with_their_conditions(void **state)
{
    struct scene *s = *state;
    grant_ana(s, TO(SSH));
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "office"));
    assert_string_equal(at_gateway(s), SSH);
    grant_through(s, "on-call", "office", ",\"approval\":true");
    grant_through(s, "audited", "off*", ",\"record\":\"must\"");
    assert_string_equal(at_gateway(s), SSH);
    grant_through(s, "web", "office", TO(WEB) ",\"for\":\"1h\",\"max_session\":\"10m\"");
    assert_string_equal(at_gateway(s), SSH " + " WEB " expiring limited");
    /* A gateway of release 0.2.0 reads an offset only with a colon. */
    grant_through(s, "weekend", "office", ",\"hours\":\"sun 08:00-18:00 +0130\"");
    assert_string_equal(at_gateway(s),
                        SSH " + 0.0.0.0/0 ::/0 sun 08:00-18:00 +01:30 + " WEB " expiring limited");
    assert_string_equal(listed(s), SSH " " WEB);
    grant_through(s, "ops", "off*", "");
    assert_string_equal(at_gateway(s), WHOLE);
    assert_string_equal(listed(s), "");

    fsm_request_must(s->w, "team.remove", "ops", "{\"user\":\"ana\"}");
    fsm_request_must(s->w, "team.delete", "weekend", "{}");
    assert_string_equal(at_gateway(s), SSH " + " WEB " expiring limited");
    fsm_request_must(s->w, "grant.delete", "ana%2Foffice", "{}");
    assert_string_equal(at_gateway(s), WEB " limited");
}

static void test_an_approved_lease_has_the_rules_of_the_requested_grant(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX];
    grant_ana(s, TO(SSH) ",\"approval\":true");
    grant_through(s, "on-call", "office", ",\"approval\":true,\"for\":\"1h\"");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "office"));
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    assert_string_equal(at_gateway(s), "no lease");
    fsm_request_must(s->w, "lease.approve", id, "{}");
    assert_string_equal(at_gateway(s), SSH);
}

static void test_the_lease_outlives_the_grant_that_expires_first(void **state)
{
    struct scene *s = *state;
    grant_ana(s, ",\"for\":\"1h\""); /* a user's own grant otherwise comes first */
    grant_through(s, "dev", "office", TO(SSH) ",\"for\":\"30d\"");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "office"));
    assert_string_equal(at_gateway(s), SSH " + 0.0.0.0/0 ::/0 expiring");
    s->w->now_ms += FSM_HOUR;
    s->w->actor_kind = ACTOR_SYSTEM;
    fsm_must(s->w,
             fsm_do(s->w, CMD_LEASE_EXPIRE, &(struct lease_expire){.before_ms = s->w->now_ms}));
    assert_string_equal(at_gateway(s), SSH);
}

static void run_sql(struct scene *s, const char *sql)
{
    assert_int_equal(db_run(db_prepare(fsm_db(s->w->fsm), sql)), 0);
}

static void test_the_grants_of_a_host_follow_its_group_and_its_subnets(void **state)
{
    struct scene *s = *state;
    fsm_request_must(s->w, "group.create", "", "{\"name\":\"builders\"}");
    fsm_request_must(s->w, "vpn.create", "",
                     "{\"name\":\"lab\",\"network\":\"10.30.0.0/16\",\"nodes\":[\"gateway\"]}");
    fsm_request_must(s->w, "grant.create", "",
                     "{\"group\":\"builders\",\"resource\":\"office\"" TO(WEB) "}");
    fsm_request_must(s->w, "grant.create", "", "{\"network\":\"lab\",\"resource\":\"office\"}");
    fsm_request_must(s->w, "grant.create", "",
                     "{\"node\":\"laptop\",\"resource\":\"office\"" TO(SSH) "}");
    /* The fixture's nodes cannot sign, so the host gets a key that can. */
    struct admin host = {.key = pki_key_generate()};
    pki_key_public(host.key, host.public_key);
    struct db_stmt *st = db_prepare(fsm_db(s->w->fsm),
                                    "UPDATE node_identities SET public_key = ? WHERE node_id ="
                                    " (SELECT id FROM nodes WHERE name = 'laptop')");
    db_bind_blob(st, blob_of(host.public_key, PKI_KEY_BYTES));
    assert_int_equal(db_run(st), 0);
    fsm_must(s->w, fsm_request_lease(s->w, &host, "office"));
    pki_key_free(host.key);
    assert_string_equal(at_gateway(s), SSH);
    fsm_request_must(s->w, "node.group", "laptop", "{\"group\":\"builders\"}");
    assert_string_equal(at_gateway(s), SSH " + " WEB);
    fsm_request_must(s->w, "pool.add", "lab", "{\"node\":\"laptop\"}");
    assert_string_equal(at_gateway(s), WHOLE);
    fsm_request_must(s->w, "pool.remove", "lab", "{\"node\":\"laptop\"}");
    assert_string_equal(at_gateway(s), SSH " + " WEB);
}

/* The option "to" with this many rules of 22 characters. */
static const char *many_rules(unsigned count, unsigned first, struct buf *terms)
{
    buf_clear(terms);
    for (unsigned i = 0; i < count; i++) {
        buf_addf(terms, "%s\"10.20.%u.0/24:443,993\"", i == 0 ? ",\"to\":[" : ",", first + i);
    }
    buf_add_str(terms, "]");
    return buf_cstr(terms);
}

static void test_rules_that_do_not_fit_are_refused_or_left_out(void **state)
{
    struct scene *s = *state;
    struct buf terms;
    buf_init(&terms, 2048);
    char *json = xasprintf("{\"user\":\"ana\",\"resource\":\"office\"%s}",
                           many_rules(45, 100, &terms));
    assert_int_equal(fsm_request(s->w, NULL, "grant.create", "", json), -ERR_TOO_LARGE);
    free(json);
    grant_ana(s, TO(SSH));
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "office"));
    for (char team[] = "a"; team[0] < 'f'; team[0]++) {
        grant_through(s, team, "office", many_rules(44, 100 + (unsigned)(team[0] - 'a'), &terms));
    }
    assert_in_range(strlen(at_gateway(s)), 3 * (GRANT_RULES_MAX_BYTES - 22), LEASE_RULES_MAX_BYTES);
    assert_string_equal(enforcement_alert(s->w->fsm), "");
    /* Ana has 120 more devices, whose leases would not fit into the gateway's configuration. */
    run_sql(s,
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 120)"
            " INSERT INTO service_channel_leases (id, cluster_id, organization_id, resource_id,"
            " service_class, entry_node_id, grant_id, user_id, device_id, device_key, status,"
            " issued_at, expires_at, terms) SELECT format('ffffffff-0000-7000-8000-%012d', i),"
            " cluster_id, organization_id, resource_id, service_class,"
            " (SELECT id FROM nodes WHERE name = 'gateway'), grant_id,"
            " user_id, device_id, format('%064d', i), status, issued_at, expires_at, terms FROM n,"
            " service_channel_leases");
    grant_through(s, "web", "office", TO(WEB));
    assert_string_equal(enforcement_alert(s->w->fsm), "warn node_size_limit gateway");
    assert_string_equal(enforcement_alert_after_restart(s->w->fsm), "warn node_size_limit gateway");
    assert_string_equal(at_gateway(s), SSH);

    run_sql(s, "UPDATE organization_resources SET credential_ref = hex(zeroblob(5000))");
    assert_string_equal(enforcement_alert_after_restart(s->w->fsm), "bad node_size_limit gateway");
    run_sql(s, "UPDATE organization_resources SET credential_ref = NULL");

    for (char team[] = "a"; team[0] < 'f'; team[0]++) {
        fsm_request_must(s->w, "team.delete", team, "{}");
    }
    assert_string_equal(enforcement_alert(s->w->fsm), "");
    buf_fini(&terms);
}

static void test_only_a_cluster_administrator_sets_rules_and_signs_each_one(void **state)
{
    static const char request[] = "{\"user\":\"ana\",\"resource\":\"office\"" TO(SSH) "}";
    struct scene *s = *state;
    struct admin delegate;
    struct admin ops;
    struct grant_create made = {.grant_id = fsm_fake_id(27, 1),
                                .subject_kind = blob_str("user"),
                                .subject_id = s->ana.user};
    char id[UUID_TEXT_MAX];
    admin_make(s->w, 2, "boss", "organization_admin", "acme", &delegate);
    admin_make(s->w, 3, "ops", "cluster_admin", "", &ops);
    assert_true(fsm_request(s->w, &delegate, "grant.create", "", request) < 0);
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM access_grants"), 0);

    /* A leader drops or replaces the rule that the administrator signed. */
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(s->w->fsm), "SELECT id FROM vpn_connections"),
                                  id, sizeof id),
                     1);
    assert_int_equal(uuid_parse(id, &made.resource_id), 0);
    assert_int_equal(as_admin(s->w, &ops, "/v1/grants", request, CMD_GRANT_CREATE, &made),
                     -ERR_BAD_SIGNATURE);
    made.access_rules = FSM_LIST(SSH, WEB);
    assert_int_equal(as_admin(s->w, &ops, "/v1/grants", request, CMD_GRANT_CREATE, &made),
                     -ERR_BAD_SIGNATURE);
    made.access_rules = FSM_LIST(SSH);
    fsm_must(s->w, as_admin(s->w, &ops, "/v1/grants", request, CMD_GRANT_CREATE, &made));
    pki_key_free(delegate.key);
    pki_key_free(ops.key);
}

static void test_level_29_refuses_rules_instead_of_granting_the_whole_subnet(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    s->w = *state;
    fsm_world_raise_to(s->w, LEVEL_29);
    create_office(s);
    assert_int_equal(fsm_request(s->w, NULL, "grant.create", "",
                                 "{\"user\":\"ana\",\"resource\":\"office\"" TO(SSH) "}"),
                     -ERR_UNSUPPORTED);
    pki_key_free(s->ana.key);
    free(s);
}

#define LOGIN_OF_64 "firstname.middlename.lastname@emea.subsidiary.ad.corp.example.eu"
_Static_assert(sizeof LOGIN_OF_64 == SSH_LOGIN_MAX_BYTES + 1, "the longest valid name");

/* login is the contents of a JSON string. */
static int grant_login(struct fsm_world *w, const char *login)
{
    char body[256];
    (void)snprintf(body, sizeof body, "{\"user\":\"ana\",\"resource\":\"web1\",\"login\":\"%s\"}",
                   login);
    const int rc = fsm_request(w, NULL, "grant.create", "", body);
    if (rc == 0) {
        char id[UUID_TEXT_MAX];
        (void)snprintf(id, sizeof id, "%s", fsm_doc_text(w, "id"));
        fsm_request_must(w, "grant.delete", id, "{}");
    }
    return rc;
}

static void test_directory_accounts_are_granted_from_level_30(void **state)
{
    static const char *const invalid[] = {(LOGIN_OF_64 "x"), "CORP\\\\", "\\\\jane", "a\\\\\\\\b",
                                          "a\\\\b\\\\c",     "a b",      "a'b",      "-o",
                                          "@admins"};
    struct scene *s = xcalloc(1, sizeof *s);
    s->w = *state;
    fsm_world_raise_to(s->w, LEVEL_29);
    create_office(s);
    fsm_request_must(s->w, "resource.create", "",
                     "{\"name\":\"web1\",\"node\":\"gateway\",\"protocol\":\"ssh\"}");
    assert_int_equal(grant_login(s->w, "jane@corp.example"), 0);
    assert_int_equal(grant_login(s->w, "CORP\\\\jane"), -ERR_INVALID);
    assert_int_equal(grant_login(s->w, "firstname.lastname@ad.corp.example"), -ERR_INVALID);
    fsm_world_raise_to(s->w, LEVEL_30);
    assert_int_equal(grant_login(s->w, "CORP\\\\jane," LOGIN_OF_64), 0);
    for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
        assert_int_equal(grant_login(s->w, invalid[i]), -ERR_INVALID);
    }
    pki_key_free(s->ana.key);
    free(s);
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(test_rules_must_lie_in_the_subnet_as_users_see_it),
        SCENE_TEST(test_grants_add_up_with_their_conditions),
        SCENE_TEST(test_an_approved_lease_has_the_rules_of_the_requested_grant),
        SCENE_TEST(test_the_lease_outlives_the_grant_that_expires_first),
        SCENE_TEST(test_the_grants_of_a_host_follow_its_group_and_its_subnets),
        SCENE_TEST(test_rules_that_do_not_fit_are_refused_or_left_out),
        SCENE_TEST(test_only_a_cluster_administrator_sets_rules_and_signs_each_one),
        FSM_TEST(test_level_29_refuses_rules_instead_of_granting_the_whole_subnet),
        FSM_TEST(test_directory_accounts_are_granted_from_level_30),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
