/* The ACME settings, the ledger of orders, and what nodes and administrators see of them. */
#include "authority/maintenance/alerts.h"
#include "authority/state/query.h"
#include "lib/acme_scene.h"
#include "lib/fsm_signed.h"
#include "lib/fsm_warnings.h"

#define OTHER_CA "https://ca.example.net/directory"
#define CLAIM_MS 150000
#define LIFE_MS (90 * ACME_DAY)
#define UPDATE(w, ...) update(w, (struct cluster_update){__VA_ARGS__})
#define TURN_ON(w, ...) fsm_must(w, UPDATE(w, .acme = blob_str(ACME_TEST_DOMAIN), __VA_ARGS__))
#define REPORT(w, node, label, ...) send_step(w, node, label, (struct acme_step){__VA_ARGS__})
#define REQUEST(w, ...) (fsm_request_must(w, __VA_ARGS__), assert_tree_follows_rows(w))
#define assert_text(blob, text) assert_true(blob_equal(blob, blob_str(text)))

/* Otherwise no authority signs a configuration. */
static void assert_tree_follows_rows(struct fsm_world *w)
{
    uint8_t kept[PKI_HASH_BYTES], rebuilt[PKI_HASH_BYTES];
    merkle_root(fsm_tree(w->fsm), kept);
    fsm_witness_rebuilt(w->fsm, rebuilt);
    assert_memory_equal(kept, rebuilt, sizeof kept);
}

static int update(struct fsm_world *w, struct cluster_update b)
{
    b.ingress_role_id = fsm_fake_id(72, w->next_request);
    const int rc = fsm_do(w, CMD_CLUSTER_UPDATE, &b);
    assert_tree_follows_rows(w);
    return rc;
}

/* Commits the step even if it is not due, as after a race between two proposals. Returns whether it was due. */
static bool send_step(struct fsm_world *w, uint32_t node, const char *label, struct acme_step step)
{
    char name[ACME_NAME_MAX + 1];
    (void)snprintf(name, sizeof name, "%s%s" ACME_TEST_DOMAIN, label, label[0] != '\0' ? "." : "");
    step.node_id = acme_node_id(node);
    step.label = blob_str(label);
    step.name = step.name.len > 0 ? step.name : blob_str(name);
    const bool is_due = acme_step_is_due(w->fsm, &step, w->now_ms);
    static const char sum[] = "SELECT total(attempts + retry_at + coalesce(expires_at, 1) +"
                              " (attempt_id IS NULL) * 7) FROM acme_certificates";
    const int64_t before = fsm_count(w, sum);
    fsm_must(w, fsm_do_cmd(w, acme_step_envelope(w), &step));
    assert_int_equal(fsm_count(w, sum) != before, is_due);
    assert_tree_follows_rows(w);
    return is_due;
}

static const struct acme_config *config_of(struct fsm_world *w, uint32_t node)
{
    return acme_config_of(w, acme_node_id(node));
}

static struct config_acme_name entry_of(struct fsm_world *w, uint32_t node, const char *label)
{
    const struct acme_config *c = config_of(w, node);
    size_t i = 0;
    while (i < c->count && !blob_equal(c->names[i].label, blob_str(label))) {
        i++;
    }
    assert_true(i < c->count);
    return c->names[i];
}

static int64_t wait_ms(struct fsm_world *w, uint32_t node, const char *label)
{
    const int64_t ms = entry_of(w, node, label).not_before_ms - w->now_ms;
    return ms > 0 ? ms : 0;
}

static bool claim(struct fsm_world *w, uint32_t node, const char *label)
{
    return REPORT(w, node, label, .attempt = fsm_fake_id(73, w->next_request),
                  .thumbprint = acme_thumbprint_of(node));
}

/* Each of these two waits until the node may claim the name. */
static void attempt_fails(struct fsm_world *w, uint32_t node, const char *label,
                          uint64_t retry_after_ms)
{
    w->now_ms += wait_ms(w, node, label);
    assert_true(claim(w, node, label));
    const struct config_acme_name e = entry_of(w, node, label);
    assert_true(REPORT(w, node, label, .attempt = e.attempt, .error = blob_str("no DNS record"),
                       .valid_from_ms = e.expires_at_ms != 0 ? e.expires_at_ms - LIFE_MS : 0,
                       .expires_at_ms = e.expires_at_ms, .retry_after_ms = retry_after_ms));
}

static void attempt_succeeds(struct fsm_world *w, uint32_t node, const char *label)
{
    w->now_ms += wait_ms(w, node, label);
    assert_true(claim(w, node, label));
    assert_true(REPORT(w, node, label, .attempt = entry_of(w, node, label).attempt,
                       .valid_from_ms = w->now_ms, .expires_at_ms = w->now_ms + LIFE_MS));
}

/* The state is a struct fsm_signed, which begins with its world. */
static int setup_signed(void **state)
{
    (void)fsm_signed_setup(state);
    fsm_signed_begin(*state);
    acme_report_ready(*state, acme_authority_id(*state));
    return 0;
}

/* The ingress nodes 2 and 3, the applications app0 and app1, and Let's Encrypt. */
static int setup_ingress(void **state)
{
    (void)setup_signed(state);
    acme_add_ingress(*state, 2);
    acme_add_ingress(*state, 3);
    acme_publish_many(*state, "", "app", 2);
    TURN_ON(*state);
    return 0;
}

static int64_t count_ingress_roles(struct fsm_world *w)
{
    return fsm_count(w, "SELECT count(*) FROM node_role_assignments WHERE role = 'web-ingress'");
}

/* --- settings --- */

static void test_invalid_settings_are_refused_and_change_nothing(void **state)
{
    static const char *const cases[][4] = {
        /* the option that the refusal names, the name, the directory, the contact */
        {"--acme must", "localhost", "", ""},
        {"--acme must", "https://rap.example.com", "", ""},
        {"--acme must", "rap.example.com:443", "", ""},
        {"--acme must", "*.example.com", "", ""},
        {"--acme must", "192.0.2.1", "", ""},
        {"--acme must", "a_b.example.com", "", ""},
        {"--acme must", "b\xc3\xbc.example.com", "", ""},
        {"--acme must", "rap..example.com", "", ""},
        {"--acme must", "console.RAP.", "", ""},
        {"--acme-directory", ACME_TEST_DOMAIN, "http://ca.example.net/", ""},
        {"--acme-directory", ACME_TEST_DOMAIN, "https://", ""},
        {"--acme-directory", ACME_TEST_DOMAIN, "https:///directory", ""},
        {"--acme-directory", ACME_TEST_DOMAIN, "https://ana@ca.example.net/", ""},
        {"--acme-directory", ACME_TEST_DOMAIN, "https://ca.example.net/\"", ""},
        {"--acme-email", ACME_TEST_DOMAIN, "", "ops"},
        {"--acme-email", ACME_TEST_DOMAIN, "", "a@example.com,b@example.com"},
        {"--acme-email", ACME_TEST_DOMAIN, "", "mailto:ops@example.com"},
        {"--acme-email", ACME_TEST_DOMAIN, "", "Ops <ops@example.com>"},
        {"require --acme NAME", "", OTHER_CA, ""},
        {"require --acme NAME", "off", "", "ops@example.com"},
    };
    struct fsm_world *w = *state;
    char name[ACME_DOMAIN_MAX + 2] = "";
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        fsm_check_refused(w, cases[i][1],
                          UPDATE(w, .acme = blob_str(cases[i][1]),
                                 .acme_directory = blob_str(cases[i][2]),
                                 .acme_email = blob_str(cases[i][3])),
                          -ERR_INVALID);
        assert_non_null(strstr(fsm_doc_text(w, "detail"), cases[i][0]));
    }
    memset(name, 'a', sizeof name - 1);
    name[50] = name[100] = name[150] = '.';
    fsm_check_refused(w, name, UPDATE(w, .acme = blob_str(name)), -ERR_INVALID);
    assert_int_equal(fsm_count(w, "SELECT count(acme_name) FROM clusters"), 0);
    assert_int_equal(count_ingress_roles(w), 0);
    fsm_must(w, UPDATE(w, .acme = blob_str(name + 1)));
}

static int request_acme(struct fsm_world *w)
{
    return fsm_request(w, NULL, "cluster.update", "", "{\"acme\":\"" ACME_TEST_DOMAIN "\"}");
}

static void test_below_its_level_acme_is_refused(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_ACME - 1);
    assert_int_equal(request_acme(w), -ERR_UNSUPPORTED);
    assert_int_equal(count_ingress_roles(w), 0);
    fsm_world_raise(w);
    acme_report_ready(w, acme_authority_id(w));
    assert_int_equal(request_acme(w), 0);
}

static void test_an_authority_that_cannot_open_the_ports_refuses_acme(void **state)
{
    struct fsm_world *w = *state;
    assert_int_equal(request_acme(w), -ERR_CAPABILITY);
    assert_int_equal(fsm_count(w, "SELECT count(acme_name) FROM clusters"), 0);
}

static void test_the_audit_log_records_the_consent(void **state)
{
    struct fsm_world *w = *state;
    fsm_must(w, UPDATE(w, .acme = blob_str("RAP.Example.com."),
                       .acme_email = blob_str("ops@example.com")));
    fsm_must(w, UPDATE(w, .acme = blob_str("off")));
#define EVENTS_WITH(condition)                                                             \
    fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE actor_id = 'uid:0' AND " \
                 "event_type = 'cluster_acme_changed' AND " condition)
    assert_int_equal(EVENTS_WITH("details ->> 'acme' = '" ACME_TEST_DOMAIN "' AND"
                                 " details ->> 'terms' = 'accepted' AND"
                                 " details ->> 'email' = 'ops@example.com' AND"
                                 " details ->> 'directory' = '" ACME_LETS_ENCRYPT "'"),
                     1);
    assert_int_equal(EVENTS_WITH("details ->> 'acme' = 'off'"), 1);
}

static void test_a_single_authority_becomes_the_ingress_node_once(void **state)
{
    struct fsm_world *w = *state;
    TURN_ON(w);
    assert_true(fsm_warned(w, "gets the role web-ingress"));
    assert_text(acme_config_of(w, acme_authority_id(w))->settings.domain, ACME_TEST_DOMAIN);
    TURN_ON(w);
    assert_false(fsm_warned(w, "web-ingress"));
    assert_int_equal(count_ingress_roles(w), 1);
}

static void test_one_of_several_authorities_gets_no_role(void **state)
{
    struct fsm_world *w = *state;
    (void)fsm_make_authority(w, 2, "a2");
    fsm_world_raise(w);
    assert_int_equal(request_acme(w), 0);
    assert_true(fsm_warned(w, "no node has the role web-ingress"));
    assert_int_equal(count_ingress_roles(w), 0);
}

static void test_only_ingress_nodes_get_the_section(void **state)
{
    struct fsm_world *w = *state;
    (void)fsm_make_node(w, 4, "server");
    assert_int_equal(count_ingress_roles(w), 2);
    assert_int_equal(acme_config_of(w, acme_authority_id(w))->cut.body.acme.len, 0);
    assert_int_equal(config_of(w, 4)->cut.body.acme.len, 0);
    assert_int_equal(config_of(w, 2)->count, 3);
    assert_false(claim(w, 4, ""));
}

static void test_another_directory_forgets_the_certificates_and_the_root(void **state)
{
    struct fsm_world *w = *state;
    TURN_ON(w, .acme_directory = blob_str(OTHER_CA), .acme_ca = blob_str("cm9vdA"),
            .acme_email = blob_str("ops@example.com"));
    attempt_succeeds(w, 2, "");
    TURN_ON(w);
    assert_text(config_of(w, 2)->settings.directory, OTHER_CA);
    assert_text(config_of(w, 2)->settings.ca, "cm9vdA");
    assert_int_equal(entry_of(w, 2, "").expires_at_ms, w->now_ms + LIFE_MS);
    attempt_fails(w, 2, "app0", ACME_DAY);

    TURN_ON(w, .acme_directory = blob_str("letsencrypt"));
    assert_text(config_of(w, 2)->settings.directory, ACME_LETS_ENCRYPT);
    assert_text(config_of(w, 2)->settings.ca, "");
    assert_text(config_of(w, 2)->settings.email, "ops@example.com");
    assert_int_equal(entry_of(w, 2, "").expires_at_ms, 0);
    assert_int_equal(wait_ms(w, 2, "app0"), 0);

    TURN_ON(w, .acme_directory = blob_str(OTHER_CA), .acme_email = blob_str("none"));
    assert_text(config_of(w, 2)->settings.email, "");
    assert_int_equal(wait_ms(w, 2, "app0"), ACME_DAY);
}

static void test_off_stops_orders_and_keeps_the_role(void **state)
{
    struct fsm_world *w = *state;
    attempt_succeeds(w, 2, "");
    fsm_must(w, UPDATE(w, .acme = blob_str("off")));
    assert_int_equal(config_of(w, 2)->cut.body.acme.len, 0);
    assert_false(claim(w, 2, "app0"));
    assert_int_equal(count_ingress_roles(w), 2);
    TURN_ON(w);
    assert_int_equal(entry_of(w, 2, "").expires_at_ms, w->now_ms + LIFE_MS);
}

/* --- names --- */

static void assert_labels(struct fsm_world *w, const char *expected)
{
    AUTO_BUF(labels, 4096);
    const struct acme_config *c = config_of(w, 2);
    for (size_t i = 0; i < c->count; i++) {
        buf_add(&labels, c->names[i].label.data, c->names[i].label.len);
        buf_add_str(&labels, ",");
    }
    assert_string_equal(buf_cstr(&labels), expected);
}

static void test_a_name_is_a_label_that_leads_to_one_web_application(void **state)
{
#define LETTERS_57 "abcdefghijabcdefghijabcdefghijabcdefghijabcdefghijabcdefg"
    static const char *const resources[][3] = {
        {"", "secure", "https"},    {"", "charts", "grafana"},    {"corp", "wiki", "http"},
        {"", "db", "postgres"},     {"", "shell", "ssh"},         {"", "wiki.prod", "http"},
        {"", "corp--wiki", "http"}, {"", "my_app", "http"},       {"corp", "a--b", "http"},
        {"x--y", "wiki", "http"},   {"corp", LETTERS_57, "http"}, {"corp", LETTERS_57 "h", "http"},
    };
    struct fsm_world *w = *state;
    for (uint32_t i = 0; i < ARRAY_SIZE(resources); i++) {
        fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                           &(struct resource_create){.resource_id = fsm_fake_id(71, 1000 + i),
                                                     .organization_id = blob_str(resources[i][0]),
                                                     .name = blob_str(resources[i][1]),
                                                     .protocol = blob_str(resources[i][2]),
                                                     .target_ref = blob_str("10.0.0.9:80"),
                                                     .node_id = acme_authority_id(w)}));
        assert_tree_follows_rows(w);
    }
    assert_labels(w, ",app0,app1,secure,charts,corp--wiki,corp--a--b,corp--" LETTERS_57 ",");
    assert_false(claim(w, 2, "db"));
    REQUEST(w, "resource.set", "app0", "{\"protocol\":\"ssh\"}");
    REQUEST(w, "resource.set", "shell", "{\"protocol\":\"http\"}");
    REQUEST(w, "resource.delete", "secure", "%s", "");
    assert_labels(w, ",app1,charts,corp--wiki,shell,corp--a--b,corp--" LETTERS_57 ",");
}

static void test_self_service_resources_are_the_first_beyond_the_limit(void **state)
{
    struct fsm_world *w = *state;
    acme_publish_many(w, "corp", "own", 2);
    acme_mark_self_service(w);
    acme_publish_many(w, "", "app", ACME_APPLICATIONS_MAX - 1);
    acme_add_ingress(w, 2);
    TURN_ON(w);
    const struct acme_config *c = config_of(w, 2);
    assert_int_equal(c->count, 1 + ACME_APPLICATIONS_MAX);
    assert_text(c->names[1].label, "app0");
    assert_text(c->names[ACME_APPLICATIONS_MAX].label, "corp--own0");
    assert_false(claim(w, 2, "corp--own1"));
    struct db_stmt *st = acme_problems(fsm_db(w->fsm), w->now_ms);
    assert_int_equal(db_step(st), 1);
    assert_string_equal(db_col_text(st, "name"), "corp--own1." ACME_TEST_DOMAIN);
    assert_non_null(strstr(db_col_text(st, "problem"), "only the first 1000"));
    db_done(st);
}

/* --- claims --- */

static void test_a_name_has_one_claim_and_so_has_a_node(void **state)
{
    struct fsm_world *w = *state;
    assert_true(claim(w, 2, ""));
    const struct config_acme_name at_other = entry_of(w, 3, "");
    assert_text(at_other.thumbprint, "thumbprint-2");
    assert_true(uuid_is_nil(&at_other.attempt));
    assert_false(claim(w, 3, ""));
    assert_false(claim(w, 2, "app0"));
    assert_true(claim(w, 3, "app0"));

    const struct uuid attempt = entry_of(w, 2, "").attempt;
    assert_false(REPORT(w, 3, "", .attempt = attempt));
    assert_false(REPORT(w, 2, "", .attempt = fsm_fake_id(74, 1)));
    assert_true(REPORT(w, 2, "", .attempt = attempt, .error = blob_str("failed")));
    assert_text(entry_of(w, 3, "").thumbprint, "");
    assert_true(claim(w, 2, "app1"));
}

static void test_the_claim_of_a_crashed_node_expires(void **state)
{
    struct fsm_world *w = *state;
    assert_true(claim(w, 2, ""));
    w->now_ms += CLAIM_MS - 1;
    assert_false(claim(w, 3, ""));
    assert_false(claim(w, 2, "app0"));
    w->now_ms++;
    assert_true(claim(w, 3, ""));
    assert_true(claim(w, 2, "app0"));
    assert_text(entry_of(w, 2, "").thumbprint, "thumbprint-3");
}

static void assert_claim_ends_with(struct fsm_world *w, const char *method, const char *id,
                                   const char *json)
{
    assert_true(claim(w, 2, ""));
    REQUEST(w, method, id, "%s", json);
    assert_text(entry_of(w, 3, "").thumbprint, "");
    assert_true(claim(w, 3, ""));
    w->now_ms += CLAIM_MS;
    assert_false(claim(w, 2, "app0"));
}

static void test_a_claim_ends_with_the_role(void **state)
{
    assert_claim_ends_with(*state, "role.unassign", "",
                           "{\"node\":\"edge2\",\"role\":\"web-ingress\"}");
}

static void test_a_claim_ends_when_the_node_is_revoked(void **state)
{
    assert_claim_ends_with(*state, "node.revoke", "edge2", "{\"reason\":\"lost\"}");
}

static void test_an_unsound_step_changes_nothing(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid id = fsm_fake_id(74, 1);
    assert_false(REPORT(w, 2, "", .thumbprint = blob_str("without-attempt")));
    assert_false(REPORT(w, 2, "", .attempt = id, .thumbprint = blob_str("a b")));
    assert_false(
        REPORT(w, 2, "", .attempt = id, .thumbprint = blob_str("a"), .name = blob_str("a b")));
    assert_false(REPORT(w, 2, "", .valid_from_ms = FSM_T0, .expires_at_ms = FSM_T0));
    assert_false(REPORT(w, 2, "", .valid_from_ms = INT64_MIN, .expires_at_ms = FSM_T0));
    assert_false(REPORT(w, 2, "", .valid_from_ms = 1, .expires_at_ms = INT64_MAX));
    assert_false(REPORT(w, 2, "", .error = blob_str("without a claim"), .retry_after_ms = 1000));
}

/* --- waits --- */

static void test_the_backoff_grows_fourfold_until_a_success(void **state)
{
    static const int64_t seconds[] = {15, 60, 240, 960, 3840, 15360, 15360};
    struct fsm_world *w = *state;
    for (size_t i = 0; i < ARRAY_SIZE(seconds); i++) {
        attempt_fails(w, 2, "app0", 0);
        assert_int_equal(wait_ms(w, 2, "app0"), seconds[i] * 1000);
        assert_false(claim(w, 2, "app0"));
    }
    assert_int_equal(wait_ms(w, 3, "app0") + wait_ms(w, 2, "app1"), 0);
    REQUEST(w, "resource.delete", "app0", "%s", "");
    attempt_succeeds(w, 2, "");
    acme_publish_many(w, "", "app", 1);
    assert_int_equal(wait_ms(w, 2, "app0"), 256 * ACME_MINUTE);
    attempt_succeeds(w, 2, "app0");
    attempt_fails(w, 2, "app0", 0);
    assert_int_equal(wait_ms(w, 2, "app0"), 15000);
}

static void test_repeating_the_option_shortens_the_backoff(void **state)
{
    struct fsm_world *w = *state;
    for (unsigned attempts = 1; attempts <= 6; attempts++) {
        attempt_fails(w, 2, "", 0);
        TURN_ON(w);
        assert_int_equal(wait_ms(w, 2, ""), attempts < 4 ? 0 : 12 * ACME_MINUTE);
    }
}

static void test_retry_after_pauses_the_name_and_briefly_the_node(void **state)
{
    struct fsm_world *w = *state;
    attempt_fails(w, 2, "", 5 * ACME_MINUTE);
    assert_int_equal(wait_ms(w, 2, ""), 5 * ACME_MINUTE);
    assert_int_equal(wait_ms(w, 2, "app0"), 5 * ACME_MINUTE);
    attempt_fails(w, 2, "", UINT64_MAX);
    TURN_ON(w);
    assert_int_equal(wait_ms(w, 2, ""), 7 * ACME_DAY);
    assert_int_equal(wait_ms(w, 2, "app0"), FSM_HOUR);
    assert_false(claim(w, 2, "app0"));
    assert_true(claim(w, 3, ""));
}

static void test_only_lets_encrypt_limits_the_certificates_of_a_name(void **state)
{
    struct fsm_world *w = *state;
    for (uint32_t i = 0; i < 5; i++) {
        attempt_succeeds(w, 2 + i % 2, "");
    }
    assert_int_equal(entry_of(w, 3, "").not_before_ms, FSM_T0 + 34 * FSM_HOUR);
    TURN_ON(w, .acme_directory = blob_str(OTHER_CA));
    for (uint32_t i = 0; i < 6; i++) {
        attempt_succeeds(w, 2 + i % 2, "");
    }
    assert_int_equal(wait_ms(w, 3, ""), FSM_HOUR);
}

static void test_a_certificate_that_a_node_already_has_takes_no_token(void **state)
{
    struct fsm_world *w = *state;
    assert_true(REPORT(w, 2, "app0", .valid_from_ms = FSM_T0, .expires_at_ms = FSM_T0 + LIFE_MS));
    assert_int_equal(entry_of(w, 2, "app0").expires_at_ms, FSM_T0 + LIFE_MS);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM acme_budgets"), 0);
}

/* --- status --- */

/* Checks the first row of the list, which is the console at node 2. */
static void assert_listed(struct fsm_world *w, const char *state, const char *problem)
{
    char text[ACME_ERROR_MAX + 1];
    struct mp_writer out;
    struct mp_reader r;
    AUTO_BUF(doc, 1u << 16);
    mp_writer_init(&out, &doc);
    assert_int_equal(query_run(w->fsm, "https_certificates",
                               &(struct query_args){.now_ms = w->now_ms}, &out, &ERRMSG_INIT),
                     0);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
    assert_int_equal(mp_get_array(&r, 100), 6);
    const struct blob row = mp_skip(&r);
    const char *const expected[][2] = {
        {"node_name", "edge2"}, {"name", ACME_TEST_DOMAIN}, {"state", state}, {"problem", problem}};
    for (size_t i = 0; i < ARRAY_SIZE(expected); i++) {
        mp_find_str(row, expected[i][0], text, sizeof text);
        assert_string_equal(text, expected[i][1]);
    }
}

static void test_the_list_follows_the_life_of_a_certificate(void **state)
{
    struct fsm_world *w = *state;
    assert_listed(w, "pending", "");
    attempt_fails(w, 2, "", 0);
    assert_listed(w, "failed", "no DNS record");
    attempt_succeeds(w, 2, "");
    assert_listed(w, "valid", "");
    w->now_ms += 81 * ACME_DAY;
    assert_listed(w, "valid", "");
    w->now_ms++;
    assert_listed(w, "expiring", "the renewal is overdue");
    attempt_fails(w, 2, "", 0);
    assert_listed(w, "expiring", "no DNS record");
    w->now_ms += 9 * ACME_DAY;
    assert_listed(w, "expired", "no DNS record");
}

/* Returns the only finding as one text, or "". */
static const char *alert_text(struct fsm_world *w)
{
    static struct findings f;
    static char text[3 * ALERT_TEXT_MAX_BYTES];
    f.count = 0;
    text[0] = '\0';
    alert_find_acme(w->fsm, w->now_ms, &f);
    assert_true(f.count <= 1);
    if (f.count == 1) {
        (void)snprintf(text, sizeof text, "%s: %s. %s", f.all[0].severity, f.all[0].title,
                       f.all[0].detail);
    }
    return text;
}

static void assert_alert_has(struct fsm_world *w, const char *part)
{
    if (strstr(alert_text(w), part) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", alert_text(w), part);
    }
}

static void test_the_second_failure_raises_one_alert_per_node(void **state)
{
    struct fsm_world *w = *state;
    attempt_fails(w, 2, "app0", 0);
    w->now_ms += wait_ms(w, 2, "app0");
    assert_true(claim(w, 2, "app0"));
    assert_string_equal(alert_text(w), "");
    attempt_fails(w, 2, "app0", 0);
    attempt_fails(w, 2, "", 0);
    attempt_fails(w, 2, "", 0);
    assert_alert_has(w, "bad: edge2 cannot get the HTTPS certificate for " ACME_TEST_DOMAIN " ");
    assert_alert_has(w, " and others: no DNS record");
    assert_alert_has(w, "Cause: no DNS record. Run `rap doctor`");
    attempt_succeeds(w, 2, "");
    attempt_succeeds(w, 2, "app0");
    attempt_succeeds(w, 2, "app1");
    assert_string_equal(alert_text(w), "");

    attempt_fails(w, 2, "app0", ACME_DAY); /* No second attempt follows soon. */
    assert_alert_has(w, "warn: edge2 cannot renew the HTTPS certificate for app0.");
    w->now_ms += LIFE_MS;
    assert_alert_has(w, "bad: edge2 cannot renew");
    fsm_must(w, UPDATE(w, .acme = blob_str("off")));
    assert_string_equal(alert_text(w), "");
}

static void test_a_certificate_counts_even_if_its_node_has_crashed(void **state)
{
    struct fsm_world *w = *state;
    for (uint32_t node = 4; node <= 7; node++) {
        acme_add_ingress(w, node);
        attempt_succeeds(w, node, "");
    }
    assert_true(claim(w, 2, "")); /* The CA issues the fifth certificate, and the node crashes. */
    w->now_ms += CLAIM_MS;
    assert_false(claim(w, 3, ""));
}

static void test_a_corrected_name_does_not_wait_for_the_previous_one(void **state)
{
    struct fsm_world *w = *state;
    attempt_fails(w, 2, "", 3 * ACME_DAY);
    fsm_must(w, UPDATE(w, .acme = blob_str("off")));
    fsm_must(w, UPDATE(w, .acme = blob_str("corrected.example.com")));
    assert_int_equal(wait_ms(w, 2, ""), FSM_HOUR);
    assert_alert_has(w, "for corrected.example.com and others: the order waits");
}

static void test_a_node_that_has_lost_its_certificates_renews_them_at_once(void **state)
{
    struct fsm_world *w = *state;
    char label[16];
    acme_publish_many(w, "", "more", 30);
    for (int i = 0; i < 30; i++) {
        (void)snprintf(label, sizeof label, "more%d", i);
        attempt_succeeds(w, 2, label);
        assert_true(REPORT(w, 2, label, .expires_at_ms = 0));
    }
    const int64_t lost_ms = w->now_ms;
    for (int i = 0; i < 30; i++) {
        (void)snprintf(label, sizeof label, "more%d", i);
        attempt_succeeds(w, 2, label);
    }
    assert_in_range(w->now_ms - lost_ms, 0, ACME_MINUTE);
}

static void test_publishing_a_failing_name_again_does_not_reset_its_backoff(void **state)
{
    struct fsm_world *w = *state;
    attempt_fails(w, 2, "app0", 0);
    fsm_request_must(w, "resource.delete", "app0", "{}");
    w->now_ms += ACME_MINUTE;
    attempt_succeeds(w, 2, "");
    acme_publish_many(w, "", "app", 1);
    attempt_fails(w, 2, "app0", 0);
    assert_int_equal(wait_ms(w, 2, "app0"), ACME_MINUTE);
}

static void test_waits_move_back_with_the_clock(void **state)
{
    struct fsm_world *w = *state;
    const int64_t true_ms = w->now_ms + ACME_MINUTE;
    w->now_ms += 365 * ACME_DAY;
    attempt_fails(w, 2, "", FSM_HOUR);
    struct cmd set = acme_step_envelope(w);
    set.kind = CMD_CLOCK_SET;
    fsm_must(w, fsm_do_cmd(w, set, &(struct clock_set){.to_ms = true_ms}));
    w->now_ms = true_ms;
    assert_tree_follows_rows(w);
    assert_in_range(wait_ms(w, 2, ""), FSM_HOUR - ACME_MINUTE, FSM_HOUR);
}

static void test_one_organization_cannot_fill_the_list_of_names(void **state)
{
    struct fsm_world *w = *state;
    acme_publish_many(w, "greedy", "app", ACME_APPLICATIONS_MAX);
    acme_publish_many(w, "modest", "app", 1);
    acme_mark_self_service(w);
    acme_add_ingress(w, 2);
    TURN_ON(w);
    assert_true(claim(w, 2, "modest--app0"));
}

#define INGRESS_TEST(name) cmocka_unit_test_setup_teardown(name, setup_ingress, fsm_signed_teardown)
#define SIGNED_TEST(name) cmocka_unit_test_setup_teardown(name, setup_signed, fsm_signed_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SIGNED_TEST(test_invalid_settings_are_refused_and_change_nothing),
        FSM_TEST(test_below_its_level_acme_is_refused),
        FSM_TEST_RAISED(test_an_authority_that_cannot_open_the_ports_refuses_acme),
        SIGNED_TEST(test_the_audit_log_records_the_consent),
        SIGNED_TEST(test_a_single_authority_becomes_the_ingress_node_once),
        FSM_TEST(test_one_of_several_authorities_gets_no_role),
        INGRESS_TEST(test_only_ingress_nodes_get_the_section),
        INGRESS_TEST(test_another_directory_forgets_the_certificates_and_the_root),
        INGRESS_TEST(test_off_stops_orders_and_keeps_the_role),
        INGRESS_TEST(test_a_name_is_a_label_that_leads_to_one_web_application),
        SIGNED_TEST(test_self_service_resources_are_the_first_beyond_the_limit),
        INGRESS_TEST(test_a_name_has_one_claim_and_so_has_a_node),
        INGRESS_TEST(test_the_claim_of_a_crashed_node_expires),
        INGRESS_TEST(test_a_claim_ends_with_the_role),
        INGRESS_TEST(test_a_claim_ends_when_the_node_is_revoked),
        INGRESS_TEST(test_an_unsound_step_changes_nothing),
        INGRESS_TEST(test_the_backoff_grows_fourfold_until_a_success),
        INGRESS_TEST(test_repeating_the_option_shortens_the_backoff),
        INGRESS_TEST(test_retry_after_pauses_the_name_and_briefly_the_node),
        INGRESS_TEST(test_only_lets_encrypt_limits_the_certificates_of_a_name),
        INGRESS_TEST(test_a_certificate_that_a_node_already_has_takes_no_token),
        INGRESS_TEST(test_the_list_follows_the_life_of_a_certificate),
        INGRESS_TEST(test_the_second_failure_raises_one_alert_per_node),
        INGRESS_TEST(test_a_certificate_counts_even_if_its_node_has_crashed),
        INGRESS_TEST(test_a_corrected_name_does_not_wait_for_the_previous_one),
        INGRESS_TEST(test_a_node_that_has_lost_its_certificates_renews_them_at_once),
        INGRESS_TEST(test_publishing_a_failing_name_again_does_not_reset_its_backoff),
        INGRESS_TEST(test_waits_move_back_with_the_clock),
        SIGNED_TEST(test_one_organization_cannot_fill_the_list_of_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
