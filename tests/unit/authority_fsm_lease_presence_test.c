/* Leases under grants with --confirm and --devices: who gets one, what the serving node receives, and what explain says. */
#include "lib/lease_scene.h"

#include "authority/nouns/access/explain/explain.h"
#include "authority/nouns/access/lease_terms.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "json/json.h"
#include "lib/gateway_fixture.h"
#include "lib/peer_fixture.h"

#define HOUR_MS (60 * MINUTE_MS)
#define WINDOW_MS (15 * MINUTE_MS)
#define LAPTOP 1 /* the entry node of open_session */
#define OTHER_HOST 3
#define ROOT "'login':'root','confirm':'15m'"

static struct soft_passkey passkey;
static struct admin extra; /* a further device or user */
static struct buf answer;

static int setup_presence(void **state)
{
    (void)setup(state);
    struct scene *s = *state;
    (void)fsm_make_node(s->w, OTHER_HOST, "elsewhere");
    soft_passkey_init(&passkey, SOFT_ED25519);
    fsm_must(s->w, fsm_request_passkey(s->w, &s->ana, &passkey));
    s->ana.passkey = &passkey;
    extra = (struct admin){.key = NULL};
    buf_init(&answer, RPC_FRAME_MAX);
    return 0;
}

static int teardown_presence(void **state)
{
    buf_fini(&answer);
    pki_key_free(extra.key);
    soft_passkey_fini(&passkey);
    return teardown(state);
}

/* --- steps --- */

static const char *text_of(struct scene *s, const char *sql)
{
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(s->w->fsm), sql), s->text, sizeof s->text), 1);
    return s->text;
}

/* Confirms the newest grant that meets the SQL condition, and returns the end of its window. */
static int64_t confirm_at(struct scene *s, const char *entry_id, const char *condition)
{
    char sql[160], json[160];
    (void)snprintf(sql, sizeof sql,
                   "SELECT id FROM access_grants WHERE %s ORDER BY created_at DESC", condition);
    (void)snprintf(json, sizeof json, "{'entry_node_id':'%s','grants':['%.36s']}", entry_id,
                   text_of(s, sql));
    run_as(s, &s->ana, "access.confirm", "", json);
    return fsm_count(s->w, "SELECT max(confirmed_at) FROM access_confirmations") + WINDOW_MS;
}

static int64_t confirm(struct scene *s, const char *condition)
{
    struct fsm_fake laptop;
    fsm_fake(LAPTOP, &laptop);
    return confirm_at(s, laptop.id_text, condition);
}

static void assert_refused(struct scene *s, int rc, const char *reason)
{
    assert_int_equal(rc, -ERR_NO_GRANT);
    assert_string_equal(fsm_doc_text(s->w, "reason"), reason);
}

static int64_t leases(struct scene *s)
{
    return fsm_count(s->w, "SELECT count(*) FROM service_channel_leases");
}

/* The first entry of the served lease that names the account. It is zeroed if there is none. */
static struct lease_grant entry_of(struct scene *s, const char *account)
{
    struct mp_list rest = served(s).grants;
    for (struct lease_grant entry; lease_grants_next(&rest, &entry);) {
        if (blob_equal(entry.ssh_logins, blob_str(account))) {
            return entry;
        }
    }
    return (struct lease_grant){.expires_at_ms = 0};
}

/* Asks as `who`, or as root. The arguments are JSON with single quotes. */
static int try_explain(struct scene *s, const struct admin *who, const char *json)
{
    char text[256];
    struct mp_writer w;
    AUTO_BUF(args, 512);
    text_copy(text, sizeof text, blob_str(json));
    for (char *c = strchr(text, '\''); c != NULL; c = strchr(c, '\'')) {
        *c = '"';
    }
    assert_int_equal(json_to_doc(blob_str(text), &args, NULL), 0);
    const struct explain_query query = {
        .device_key = who == NULL ? blob_of(NULL, 0) : blob_of(who->public_key, PKI_KEY_BYTES),
        .args = buf_blob(&args),
        .now_ms = s->w->now_ms};
    buf_clear(&answer);
    mp_writer_init(&w, &answer);
    return access_explain(s->w->fsm, &query, &w, &ERRMSG_INIT);
}

static void explain_at(struct scene *s, uint32_t node, const char *account)
{
    char json[160];
    struct fsm_fake entry;
    fsm_fake(node, &entry);
    (void)snprintf(json, sizeof json, "{'resource':'db','account':'%s','node':'%s'}", account,
                   entry.id_text);
    assert_int_equal(try_explain(s, &s->ana, json), 0);
}

/* A member of the answer, or of the first item of one of its lists. */
static const char *said(struct scene *s, const char *list, const char *key)
{
    struct mp_reader r;
    struct blob doc = buf_blob(&answer);
    if (list != NULL) {
        mp_reader_init(&r, mp_find(doc, list));
        doc = mp_get_array(&r, UINT32_MAX) > 0 ? mp_skip(&r) : blob_of(NULL, 0);
    }
    mp_find_str(doc, key, s->text, sizeof s->text);
    return s->text;
}

/* --- --confirm --- */

static void test_a_confirmation_opens_only_its_grant_device_and_node(void **state)
{
    struct scene *s = *state;
    run(s, "resource.create", "", "{'name':'db2','protocol':'ssh','node':'host'}");
    run(s, "resource.create", "", "{'name':'vault','protocol':'ssh','node':'host'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'db*','name':'fleet'," ROOT "}");
    run(s, "grant.create", "", "{'user':'ana','resource':'vault','name':'vault'," ROOT "}");
    fsm_must(s->w, fsm_request_sign_in(s->w, &s->ana, &extra));
    assert_refused(s, fsm_request_lease(s->w, &s->ana, "db"), "confirmation_required");
    assert_string_equal(
        fsm_doc_text(s->w, "detail"),
        "db requires a confirmation; run `rap access confirm db`, or confirm in the web console");
    const int64_t ends_ms = confirm(s, "name = 'fleet'");
    assert_refused(s, fsm_request_lease(s->w, &s->ana, "vault"), "confirmation_required");
    assert_refused(s, fsm_request_lease(s->w, &extra, "db"), "confirmation_required");
    assert_refused(s, fsm_request_lease_at(s->w, OTHER_HOST, &s->ana, "db"),
                   "confirmation_required");
    open_session(s);
    const struct config_lease lease = served(s);
    assert_false(lease.serves);
    assert_int_equal(lease.serves_if, LEASE_FEATURE_CONFIRM);
    assert_int_equal(lease.ssh_logins.len, 0);
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db2"));
}

static void make_authority(struct scene *s, const char *node)
{
    struct db_stmt *st = fsm_select(
        fsm_db(s->w->fsm),
        "UPDATE cluster_authorities SET node_id = (SELECT id FROM nodes WHERE name = ?)", node);
    assert_int_equal(db_run(st), 0);
}

static void test_the_window_of_a_browser_opens_only_at_an_authority(void **state)
{
    struct scene *s = *state;
    char cluster_id[UUID_TEXT_MAX];
    text_copy(cluster_id, sizeof cluster_id, blob_str(text_of(s, "SELECT id FROM clusters")));
    grant(s, "root", ROOT);
    make_authority(s, "elsewhere");
    (void)confirm(s, "1");
    assert_refused(s, fsm_request_lease_at(s->w, OTHER_HOST, &s->ana, "db"),
                   "confirmation_required");
    explain_at(s, OTHER_HOST, "");
    assert_string_equal(said(s, NULL, "confirm_node_id"), cluster_id);
    s->w->now_ms += WINDOW_MS;
    (void)confirm_at(s, cluster_id, "1");
    assert_refused(s, fsm_request_lease(s->w, &s->ana, "db"), "confirmation_required");
    fsm_must(s->w, fsm_request_lease_at(s->w, OTHER_HOST, &s->ana, "db"));
}

static void test_a_lease_outlasts_its_window_by_eight_hours(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT);
    const int64_t ends_ms = confirm(s, "1");
    open_session(s);
    fsm_world_run(s->w, 7 * HOUR_MS);
    run(s, "resource.set", "db", "{'record':'try'}"); /* causes a review */
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db")); /* a renewal */
    fsm_world_run(s->w, HOUR_MS - MINUTE_MS);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db"));
    assert_int_equal(served(s).expires_at_ms, ends_ms + 8 * HOUR_MS);
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
    fsm_world_run(s->w, WINDOW_MS + MINUTE_MS);
    assert_int_equal(leases(s), 0);
    assert_refused(s, fsm_request_lease(s->w, &s->ana, "db"), "confirmation_required");
}

static void test_max_session_limits_the_time_after_the_window(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT ",'max_session':'10m'");
    const int64_t ends_ms = confirm(s, "1");
    s->w->now_ms = ends_ms - 1000;
    open_session(s);
    fsm_world_run(s->w, 10 * MINUTE_MS - 500);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db"));
    assert_true(served(s).expires_at_ms <= ends_ms + 10 * MINUTE_MS);
    assert_int_equal(entry_of(s, "root").max_session_ms, 10 * MINUTE_MS);
    fsm_world_run(s->w, MINUTE_MS);
    assert_int_equal(leases(s), 0);
}

static void test_a_closed_window_gets_no_new_lease(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT);
    s->w->now_ms = confirm(s, "1");
    assert_refused(s, fsm_request_lease(s->w, &s->ana, "db"), "confirmation_required");
}

static void test_a_new_confirmation_extends_the_lease_at_once(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT);
    (void)confirm(s, "1");
    open_session(s);
    fsm_world_run(s->w, HOUR_MS);
    const int64_t ends_ms = confirm(s, "1");
    assert_true(ends_ms > s->w->now_ms);
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
}

static void test_a_renewal_does_not_wait_for_the_review_of_a_confirmation(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT);
    const int64_t ends_ms = confirm(s, "1");
    open_session(s);
    assert_int_equal(db_exec(fsm_db(s->w->fsm),
                             "UPDATE access_confirmations SET confirmed_at = confirmed_at + 1",
                             NULL),
                     0);
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "db"));
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms + 1);
}

static void test_an_unconfirmed_grant_adds_nothing_to_a_standing_one(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT ",'max_session':'20h'");
    grant(s, "deploy", "'login':'deploy','for':'2h','record':'try'");
    open_session(s);
    const struct config_lease before = served(s);
    assert_true(
        before.serves); /* also on an older node, which skips the entry with the unknown field */
    assert_int_equal(before.serves_if, 0);
    assert_true(blob_equal(before.ssh_logins, blob_str("deploy")));
    assert_int_equal(before.ssh_record, RECORD_TRY);
    assert_true(before.expires_at_ms <= s->opened_ms + 2 * HOUR_MS);
    assert_int_equal(entry_of(s, "root").connect_until_ms, 1);

    const int64_t ends_ms = confirm(s, "name = 'root'");
    assert_int_equal(served(s).serves_if, LEASE_FEATURE_CONFIRM);
    assert_true(blob_equal(served(s).ssh_logins, blob_str("deploy")));
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
    assert_int_equal(entry_of(s, "deploy").connect_until_ms, 0);

    fsm_world_run(s->w, HOUR_MS);
    run(s, "grant.delete", "deploy", "");
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
}

/* A configuration that is too large keeps only the lease's own grant, or none. */
static void test_a_shortened_lease_keeps_its_window_or_allows_nothing(void **state)
{
    struct scene *s = *state;
    struct lease_grant entry;
    grant(s, "root", ROOT);
    const int64_t ends_ms = confirm(s, "1");
    open_session(s);
    struct db_stmt *st = db_prepare(fsm_db(s->w->fsm), "SELECT terms FROM service_channel_leases");
    assert_int_equal(db_step(st), 1);
    struct lease_cut cut = {
        .terms = db_col_blob(st, "terms"), .scope = LEASE_RULES_OWN_GRANT, .serves = true};
    struct config_lease lease = {.serves = true};
    assert_int_equal(lease_terms_cut(&cut, &lease), 0);
    assert_true(lease_grants_next(&lease.grants, &entry));
    assert_int_equal(entry.connect_until_ms, ends_ms);
    cut.scope = LEASE_RULES_NONE;
    lease = (struct config_lease){.serves = true};
    assert_int_equal(lease_terms_cut(&cut, &lease), 0);
    assert_int_equal(lease.serves_if, LEASE_FEATURE_CONFIRM);
    assert_int_equal(lease.grants.count + lease.ssh_logins.len, 0);
    db_done(st);
}

static void test_setting_and_unsetting_the_term_changes_open_leases(void **state)
{
    struct scene *s = *state;
    grant(s, "root", "'login':'root'");
    open_session(s);
    run(s, "grant.set", "root", "{'confirm':'15m'}");
    assert_int_equal(leases(s), 0);
    (void)confirm(s, "1");
    open_session(s);
    run(s, "grant.set", "root", "{'unset':['confirm']}");
    assert_true(served(s).serves);
}

static void test_the_rules_of_a_subnet_have_their_own_windows(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w,
             fsm_do(s->w, CMD_NODE_HEALTH,
                    &(struct node_health){.node_id = s->host,
                                          .health = blob_str("healthy"),
                                          .capabilities = FSM_LIST("can_run_vpn_connector")}));
    run(s, "role.assign", "", "{'node':'host','role':'vpn-connector'}");
    run(s, "vpn.create", "", "{'name':'office','network':'10.20.0.0/16','nodes':['host']}");
    run(s, "grant.create", "", "{'user':'ana','resource':'office','confirm':'15m'}");
    const int64_t ends_ms = confirm(s, "1");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "office"));
    text_copy(s->lease_id, sizeof s->lease_id, blob_str(fsm_doc_text(s->w, "id")));
    assert_true(served(s).serves_restricted); /* so that the router filters packets */
    assert_int_equal(entry_of(s, "").connect_until_ms, ends_ms);

    run(s, "grant.create", "",
        "{'user':'ana','resource':'office','name':'dns','to':['10.20.0.53:53']}");
    struct mp_list rest = served(s).grants;
    assert_int_equal(rest.count, 2);
    for (struct lease_grant entry; lease_grants_next(&rest, &entry);) {
        const bool is_dns = blob_equal(entry.access_rules, blob_str("10.20.0.53:53"));
        assert_int_equal(entry.connect_until_ms, is_dns ? 0 : ends_ms);
    }
}

/* --- access requests --- */

static void test_an_approved_request_still_needs_a_confirmation(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT ",'approval':true");
    request_and_approve(s, "{'resource':'db','reason':'incident','for':'1h'}");
    assert_refused(s, fsm_request_lease(s->w, &s->ana, "db"), "confirmation_required");
    const int64_t ends_ms = confirm(s, "parent_grant_id IS NOT NULL");
    open_session(s);
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
    assert_true(served(s).expires_at_ms <= s->opened_ms + HOUR_MS);
}

static void test_an_approved_connection_attempt_still_needs_a_confirmation(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT ",'approval':true");
    open_session(s);
    assert_string_equal(fsm_doc_text(s->w, "status"), "pending");
    run(s, "lease.approve", s->lease_id, "{}");
    assert_int_equal(served(s).serves_if, LEASE_FEATURE_CONFIRM);
    assert_int_equal(entry_of(s, "root").connect_until_ms, 1);
    explain_at(s, LAPTOP, "root");
    assert_string_equal(said(s, NULL, "reason"), "unconfirmed");
    const int64_t ends_ms = confirm(s, "1");
    assert_int_equal(entry_of(s, "root").connect_until_ms, ends_ms);
}

static void test_an_approval_ends_when_its_grant_gains_a_term(void **state)
{
    static const char *const terms[] = {"{'confirm':'1h'}", "{'confirm':'15m'}",
                                        "{'devices':'approved'}"};
    struct scene *s = *state;
    grant(s, "root", "'login':'root','approval':true");
    for (size_t i = 0; i < ARRAY_SIZE(terms); i++) {
        request_and_approve(s, "{'resource':'db','reason':'incident','for':'1h'}");
        assert_int_equal(fsm_count(s->w, "SELECT count(parent_grant_id) FROM access_grants"), 1);
        run(s, "grant.set", "root", terms[i]);
        assert_int_equal(fsm_count(s->w, "SELECT count(parent_grant_id) FROM access_grants"), 0);
    }
}

/* --- logins that cannot confirm --- */

static void grant_to_team(struct scene *s, const char *user)
{
    char json[64];
    (void)snprintf(json, sizeof json, "{'user':'%s'}", user);
    run(s, "team.create", "", "{'name':'sre'}");
    run(s, "grant.create", "", "{'team':'sre','resource':'db'," ROOT "}");
    run(s, "team.add", "sre", json);
}

static void assert_cannot_confirm(struct scene *s, const struct admin *who)
{
    assert_refused(s, fsm_request_lease(s->w, who, "db"), "cannot_confirm");
    assert_string_equal(fsm_doc_text(s->w, "detail"),
                        "the grant for db requires a confirmation, which this login cannot give");
}

/* The key of a service account and the rule of a CI job are both such a row. */
static void test_a_service_account_cannot_confirm(void **state)
{
    struct scene *s = *state;
    admin_make(s->w, 2, "ci", "", "", &extra);
    grant_to_team(s, "ci");
    assert_refused(s, fsm_request_lease(s->w, &extra, "db"), "confirmation_required");
    assert_int_equal(
        db_exec(
            fsm_db(s->w->fsm),
            "INSERT INTO admin_login_codes (id, cluster_id, user_id, code_hash, created_at, "
            "expires_at, robot)"
            " SELECT 'key', cluster_id, id, '', 1, 1 << 62, 1 FROM admin_users WHERE login = 'ci'",
            NULL),
        0);
    assert_cannot_confirm(s, &extra);
    assert_int_equal(try_explain(s, NULL, "{'resource':'db','user':'ci'}"), 0);
    assert_string_equal(said(s, NULL, "reason"), "cannot_confirm");
    assert_string_equal(said(s, "commands", "command"), "rap grant create --user ci --resource db");
}

static void test_a_guest_cannot_confirm(void **state)
{
    struct scene *s = *state;
    admin_make(s->w, 2, "gus", "", "", &extra);
    grant_to_team(s, "gus");
    peer_fixture_make_guest(s->w, fsm_fake_id(92, 1), &extra);
    assert_cannot_confirm(s, &extra);
}

static void approve_node(struct scene *s, const char *node)
{
    assert_int_equal(db_run(fsm_select(fsm_db(s->w->fsm),
                                       "UPDATE nodes SET approved_at = 1 WHERE name = ?", node)),
                     0);
}

static uint32_t services_of_gateway(struct scene *s)
{
    struct config_wireguard config;
    struct fsm_fake gateway;
    uint8_t sent[PKI_HASH_BYTES], rebuilt[PKI_HASH_BYTES];
    merkle_root(fsm_tree(s->w->fsm), sent);
    fsm_witness_rebuilt(s->w->fsm, rebuilt);
    assert_memory_equal(sent, rebuilt, sizeof sent);
    fsm_fake(LAPTOP, &gateway);
    cut_fini(&s->config);
    cut_init(&s->config);
    assert_int_equal(cut_node(fsm_db(s->w->fsm), fsm_level(s->w->fsm), &gateway.id, &s->config), 0);
    assert_int_equal(
        msg_decode(&config_wireguard_desc, MSG_STRICT, s->config.body.wireguard, &config), 0);
    return config.services.count;
}

static void test_a_wireguard_device_is_neither_confirmed_nor_approved(void **state)
{
    struct scene *s = *state;
    char key[WIREGUARD_KEY_TEXT_BYTES + 1], json[128];
    struct gateway_report report = {.node = LAPTOP, .endpoint = "gw.example:51820"};
    run(s, "role.assign", "", "{'node':'laptop','role':'wireguard-gateway'}");
    fsm_must(s->w, gateway_report(s->w, &report));
    grant(s, "root", "'login':'root'");
    wireguard_key_format((const uint8_t[WIREGUARD_KEY_BYTES]){0xfb, 0xff, 1}, key);
    (void)snprintf(json, sizeof json, "{'name':'phone','public_key':'%s'}", key);
    run_as(s, &s->ana, "device.add", "", json);
    assert_int_equal(uuid_parse(fsm_doc_text(s->w, "id"), &report.device), 0);
    extra = s->ana;
    report.key = extra.key = pki_key_generate();
    pki_key_public(extra.key, extra.public_key);
    fsm_must(s->w, gateway_report(s->w, &report));
    fsm_must(s->w, fsm_request_lease(s->w, &extra, "db"));
    assert_int_equal(services_of_gateway(s), 1);

    run(s, "grant.set", "root", "{'confirm':'15m'}");
    assert_int_equal(leases(s), 0);
    assert_int_equal(services_of_gateway(s), 0);
    assert_cannot_confirm(s, &extra);

    run(s, "grant.set", "root", "{'unset':['confirm'],'devices':'approved'}");
    assert_int_equal(services_of_gateway(s), 0);
    approve_node(s, "laptop");
    assert_refused(s, fsm_request_lease(s->w, &extra, "db"), "device_unapproved");
    assert_string_equal(
        fsm_doc_text(s->w, "detail"),
        "db requires an approved device; use the RAP client on an approved computer");
}

/* --- --devices; authority_fsm_device_approval_test has the commands that approve --- */

static void test_only_an_approved_entry_node_gets_a_lease(void **state)
{
    struct scene *s = *state;
    grant(s, "root", ROOT ",'devices':'approved'");
    (void)confirm(s, "1");
    assert_refused(s, fsm_request_lease(s->w, &s->ana, "db"), "device_unapproved");
    assert_string_equal(
        fsm_doc_text(s->w, "detail"),
        "db requires an approved device; ask an administrator to run `rap device approve laptop`");
    explain_at(s, LAPTOP, "root");
    assert_string_equal(said(s, NULL, "reason"), "device_unapproved");
    assert_string_equal(said(s, "commands", "command"),
                        "rap device approve laptop --fingerprint FINGERPRINT");
    approve_node(s, "laptop");
    open_session(s);
    assert_refused(s, fsm_request_lease_at(s->w, OTHER_HOST, &s->ana, "db"), "device_unapproved");
    approve_node(s, "elsewhere");
    assert_refused(s, fsm_request_lease_at(s->w, OTHER_HOST, &s->ana, "db"),
                   "confirmation_required");
    make_authority(s, "elsewhere");
    assert_refused(s, fsm_request_lease_at(s->w, OTHER_HOST, &s->ana, "db"), "device_unapproved");
}

/* --- what users and applications learn --- */

static void test_explain_names_the_grant_to_confirm_and_the_end_of_the_window(void **state)
{
    struct scene *s = *state;
    char id[UUID_TEXT_MAX], until[64];
    struct fsm_fake laptop;
    fsm_fake(LAPTOP, &laptop);
    grant(s, "root", ROOT);
    text_copy(id, sizeof id, blob_str(fsm_doc_text(s->w, "id")));
    grant(s, "deploy", "'login':'deploy'");
    explain_at(s, LAPTOP, "deploy");
    assert_string_equal(said(s, NULL, "verdict"), "allow");
    assert_string_equal(said(s, "confirmations", "grant_id"), "");
    explain_at(s, LAPTOP, "root");
    assert_string_equal(said(s, NULL, "verdict"), "deny");
    assert_string_equal(said(s, NULL, "reason"), "unconfirmed");
    assert_string_equal(said(s, NULL, "accounts"), "deploy");
    assert_string_equal(said(s, "commands", "command"), "rap access confirm root@db");
    assert_string_equal(said(s, "confirmations", "grant_id"), id);
    assert_string_equal(said(s, "confirmations", "confirmed_until"), "");
    assert_string_equal(said(s, NULL, "confirm_node_id"), laptop.id_text);
    assert_string_equal(said(s, NULL, "confirm_device_id"), fsm_id(&s->ana.device, id));

    (void)confirm(s, "name = 'root'");
    explain_at(s, LAPTOP, "root");
    assert_string_equal(said(s, NULL, "verdict"), "allow");
    text_copy(until, sizeof until, blob_str(said(s, NULL, "until")));
    assert_int_not_equal(until[0], '\0');
    assert_string_equal(said(s, "confirmations", "confirmed_until"), until);
    assert_string_equal(said(s, "grants", "expires_at"), "");
    explain_at(s, OTHER_HOST, "root");
    assert_string_equal(said(s, NULL, "reason"), "unconfirmed");

    /* An administrator sees the device on which the window is open. */
    assert_int_equal(try_explain(s, NULL, "{'resource':'db','user':'ana','account':'root'}"), 0);
    assert_string_equal(said(s, NULL, "reason"), "unconfirmed");
    assert_string_equal(said(s, "devices", "verdict"), "allow");

    assert_int_equal(try_explain(s, &s->ana, "{'resource':'db','node':'laptop'}"), -ERR_INVALID);
}

static void list_resources(struct scene *s, const char *entry_node_id)
{
    struct mp_writer w;
    buf_clear(&answer);
    mp_writer_init(&w, &answer);
    assert_int_equal(query_of_device(s->w->fsm, blob_of(s->ana.public_key, PKI_KEY_BYTES),
                                     entry_node_id, blob_of(NULL, 0), s->w->now_ms, NULL, &w,
                                     &ERRMSG_INIT),
                     0);
}

static void test_the_list_of_resources_names_the_grants_to_confirm(void **state)
{
    struct scene *s = *state;
    struct fsm_fake laptop, other;
    fsm_fake(LAPTOP, &laptop);
    fsm_fake(OTHER_HOST, &other);
    grant(s, "root", ROOT);
    list_resources(s, "");
    assert_string_equal(said(s, "resources", "state"), "unconfirmed");
    assert_string_equal(said(s, "resources", "ssh_logins"), "root");
    assert_string_equal(said(s, NULL, "confirm_node_id"), laptop.id_text);
    (void)confirm(s, "1");
    list_resources(s, laptop.id_text);
    assert_string_equal(said(s, "resources", "state"), "chosen");
    list_resources(s, other.id_text);
    assert_string_equal(said(s, "resources", "state"), "unconfirmed");
    assert_string_equal(said(s, NULL, "confirm_node_id"), other.id_text);

    /* After `rap login URL`, the node of the login is an authority, and the device enters at its client node. */
    assert_int_equal(
        db_exec(
            fsm_db(s->w->fsm),
            "UPDATE nodes SET device_id = (SELECT id FROM admin_devices) WHERE name = 'elsewhere'",
            NULL),
        0);
    list_resources(s, "");
    assert_string_equal(said(s, NULL, "confirm_node_id"), other.id_text);
}

static const char *served_teams(struct scene *s)
{
    struct lease_identity identity;
    assert_int_equal(msg_decode(&lease_identity_desc, MSG_STRICT, served(s).identity, &identity),
                     0);
    text_copy(s->text, sizeof s->text, identity.teams);
    return s->text;
}

static void test_a_web_identity_has_no_team_outside_its_window(void **state)
{
    struct scene *s = *state;
    run(s, "resource.create", "",
        "{'name':'wiki','protocol':'http','node':'host','identity':true}");
    run(s, "team.create", "", "{'name':'sre'}");
    run(s, "team.add", "sre", "{'user':'ana'}");
    run(s, "grant.create", "", "{'team':'sre','resource':'wiki','name':'admins'}");
    run(s, "grant.create", "", "{'user':'ana','resource':'wiki','name':'readers'}");
    fsm_must(s->w, fsm_request_lease(s->w, &s->ana, "wiki"));
    text_copy(s->lease_id, sizeof s->lease_id, blob_str(fsm_doc_text(s->w, "id")));
    run(s, "grant.set", "admins", "{'confirm':'15m'}");
    assert_string_equal(served_teams(s), "");
    (void)confirm(s, "name = 'admins'");
    run(s, "grant.delete", "readers", "");
    assert_string_equal(served_teams(s), "sre");

    /* The lease stays under `admins`, but `readers` admits requests after that window. */
    run(s, "grant.create", "", "{'user':'ana','resource':'wiki','name':'readers','confirm':'1h'}");
    assert_string_equal(served_teams(s), "sre");
    (void)confirm(s, "name = 'readers'");
    assert_string_equal(served_teams(s), "");
    run(s, "grant.set", "readers", "{'confirm':'1m'}");
    assert_string_equal(served_teams(s), "sre");
    run(s, "grant.delete", "readers", "");
    run(s, "grant.create", "", "{'user':'ana','resource':'wiki'}");
    assert_string_equal(served_teams(s), "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_presence, teardown_presence)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_confirmation_opens_only_its_grant_device_and_node),
        TEST(test_the_window_of_a_browser_opens_only_at_an_authority),
        TEST(test_a_lease_outlasts_its_window_by_eight_hours),
        TEST(test_max_session_limits_the_time_after_the_window),
        TEST(test_a_closed_window_gets_no_new_lease),
        TEST(test_a_new_confirmation_extends_the_lease_at_once),
        TEST(test_a_renewal_does_not_wait_for_the_review_of_a_confirmation),
        TEST(test_an_unconfirmed_grant_adds_nothing_to_a_standing_one),
        TEST(test_a_shortened_lease_keeps_its_window_or_allows_nothing),
        TEST(test_setting_and_unsetting_the_term_changes_open_leases),
        TEST(test_the_rules_of_a_subnet_have_their_own_windows),
        TEST(test_an_approved_request_still_needs_a_confirmation),
        TEST(test_an_approved_connection_attempt_still_needs_a_confirmation),
        TEST(test_an_approval_ends_when_its_grant_gains_a_term),
        TEST(test_a_service_account_cannot_confirm),
        TEST(test_a_guest_cannot_confirm),
        TEST(test_a_wireguard_device_is_neither_confirmed_nor_approved),
        TEST(test_only_an_approved_entry_node_gets_a_lease),
        TEST(test_explain_names_the_grant_to_confirm_and_the_end_of_the_window),
        TEST(test_the_list_of_resources_names_the_grants_to_confirm),
        TEST(test_a_web_identity_has_no_team_outside_its_window),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
