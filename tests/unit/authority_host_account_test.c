/* What a host reports about its personal accounts, and what the audit log, the alert and `rap access explain` make of it. */
#include "lib/explain_scene.h"

#include "authority/nouns/access/accounts/host_account.h"

#define ANA_UID 70000
#define LIMITS "'personal_sudo':'on','personal_groups':'adm,audit','personal_uids':'70000-99999'"
#define OPTED_IN "'personal_accounts':'on'," LIMITS

struct beat {
    const char *state, *error; /* NULL: "on", and no error */
    bool has_no_status;
    const struct uuid *node; /* NULL: the serving node */
    struct host_account accounts[2];
};
static struct host_account_findings found;

static int commit(struct scene *s, const struct host_account_report *r)
{
    struct cmd c = fsm_envelope(&s->w, CMD_HOST_ACCOUNT_REPORT);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    return fsm_do_cmd(&s->w, c, r);
}

static size_t take_heartbeat(struct scene *s, const struct heartbeat *hb)
{
    host_accounts_compare(s->w.fsm, hb, &found);
    for (size_t i = 0; i < found.count; i++) {
        fsm_must(&s->w, commit(s, &found.changes[i]));
    }
    return found.count;
}

/* Returns the number of commands. */
static size_t send_beat(struct scene *s, struct beat b)
{
    AUTO_BUF(list, 1024);
    AUTO_BUF(encoded, 2048);
    struct account_status status = {.limits = blob_str("limits"),
                                    .error = blob_str(b.error == NULL ? "" : b.error)};
    for (size_t i = 0; i < ARRAY_SIZE(b.accounts) && b.accounts[i].uid != 0; i++) {
        msg_list_add(&host_account_desc, &b.accounts[i], &list, &status.accounts.count);
    }
    status.accounts.raw = buf_blob(&list);
    if (!b.has_no_status) {
        msg_encode(&account_status_desc, &status, &encoded);
    }
    return take_heartbeat(
        s, &(struct heartbeat){.node_id = b.node == NULL ? s->host : *b.node,
                               .personal_accounts = blob_str(b.state == NULL ? "on" : b.state),
                               .account_status = buf_blob(&encoded)});
}
#define BEAT(...) send_beat(s, (struct beat){__VA_ARGS__})
#define ANA(...) .accounts = {{.uid = ANA_UID, __VA_ARGS__}}

static const char *select_text(struct scene *s, const char *sql)
{
    assert_true(fsm_one_text(db_prepare(fsm_db(s->w.fsm), sql), s->text, sizeof s->text) >= 0);
    return s->text;
}

#define EXPECT_EVENTS(want)                                                                       \
    assert_string_equal(select_text(s, "SELECT group_concat(iif(event_type = 'host_account_refused'," \
        " '!' || (details ->> 'cause'), details ->> 'change'), ' ') FROM (SELECT * FROM cluster_audit_events" \
        " WHERE event_type LIKE 'host_account_%' ORDER BY seq)"), want)

/* The members have single quotes. */
static void set_facts(struct scene *s, const char *members)
{
    assert_int_equal(db_run(fsm_select(fsm_db(s->w.fsm),
                                       "UPDATE nodes SET agent_version = '0.4.0', facts = '{' || "
                                       "replace(?, '''', '\"') || '}'",
                                       members)),
                     0);
}

static int setup_granted(void **state)
{
    (void)setup(state);
    struct scene *s = *state;
    grant(s, "user", "ana", "web1", "\"name\":\"own\",\"login\":\"+me,+sudo,+adm\"");
    set_facts(s, OPTED_IN);
    return 0;
}

static int setup_used(void **state)
{
    (void)setup_granted(state);
    struct scene *s = *state;
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->ana, "web1"));
    return 0;
}

/* --- reports --- */

static void each_change_is_audited_once(void **state)
{
    struct scene *s = *state;
    assert_int_equal(BEAT(ANA(.open = false)), 0);
    assert_int_equal(BEAT(ANA(.open = true, .groups = blob_str("adm"))), 1);
    assert_string_equal(
        select_text(s, "SELECT details FROM cluster_audit_events ORDER BY seq DESC"),
        "{\"login\":\"ana\",\"account\":\"ana_rap\",\"uid\":70000,\"node_name\":\"gate7\","
        "\"change\":\"unlocked\",\"groups\":\"adm\",\"sudo\":\"off\"}");
    assert_int_equal(BEAT(ANA(.open = true, .groups = blob_str("adm"))), 0);
    assert_int_equal(BEAT(ANA(.open = true, .groups = blob_str("adm,audit"))), 1);
    assert_int_equal(BEAT(ANA(.open = true, .groups = blob_str("audit,adm"))), 0);
    assert_int_equal(BEAT(ANA(.open = true)), 1);
    assert_int_equal(BEAT(ANA(.open = true, .sudo_until_ms = 1000)), 1);
    assert_int_equal(BEAT(ANA(.open = true, .sudo_until_ms = 2000)), 0);
    assert_int_equal(BEAT(ANA(.open = true)), 1);
    assert_int_equal(BEAT(.state = "off"), 1);
    assert_int_equal(BEAT(.state = "off"), 0);
    EXPECT_EVENTS("unlocked groups groups sudo sudo locked");
}

static void a_command_that_two_leaders_propose_is_audited_once(void **state)
{
    struct scene *s = *state;
    const struct host_account_report r = {
        .node_id = s->host, .uid = ANA_UID, .open = true, .refusal = blob_str("sudo_off")};
    fsm_must(&s->w, commit(s, &r));
    fsm_must(&s->w, commit(s, &r));
    EXPECT_EVENTS("unlocked !sudo_off");
}

static void a_refusal_is_audited_and_alerted_until_it_ends(void **state)
{
    struct scene *s = *state;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(BEAT(ANA(.refusal = ACCOUNT_REFUSAL_UID_TAKEN)), 1 - i);
        assert_non_null(strstr(found.problem, "ana_rap is refused (uid_taken)"));
    }
    assert_int_equal(BEAT(ANA(.refusal = ACCOUNT_REFUSAL_HOME_TAKEN)), 1);
    assert_int_equal(BEAT(.state = "on"), 1);
    assert_string_equal(found.problem, "");
    EXPECT_EVENTS("!uid_taken !home_taken");
    (void)BEAT(.state = "off", ANA(.refusal = ACCOUNT_REFUSAL_ACCOUNTS_OFF));
    assert_string_equal(found.problem, "");
}

static void a_stopped_or_failing_helper_locks_nothing(void **state)
{
    struct scene *s = *state;
    (void)BEAT(ANA(.open = true));
    assert_int_equal(BEAT(.state = "helper_down", .has_no_status = true), 0);
    assert_non_null(strstr(found.problem, "not running"));
    assert_int_equal(BEAT(.error = "usermod failed"), 0);
    assert_non_null(strstr(found.problem, "reports an error"));
    assert_int_equal(take_heartbeat(s, &(struct heartbeat){.node_id = s->host}), 0);
    assert_string_equal(found.problem, "");
    EXPECT_EVENTS("unlocked");
}

/* The helper reports an account as not open as soon as it must be locked, even if usermod then fails. */
static void a_refusal_does_not_prove_a_lock(void **state)
{
    struct scene *s = *state;
    (void)BEAT(ANA(.open = true, .groups = blob_str("adm")));
    (void)BEAT(.error = "usermod failed", ANA(.refusal = ACCOUNT_REFUSAL_FAILED));
    (void)BEAT(.error = "usermod failed", ANA(.refusal = ACCOUNT_REFUSAL_UID_OUTSIDE_LIMITS));
    EXPECT_EVENTS("unlocked");
    (void)BEAT(ANA(.refusal = ACCOUNT_REFUSAL_UID_OUTSIDE_LIMITS));
    (void)BEAT(.error = "usermod failed", ANA(.refusal = ACCOUNT_REFUSAL_FAILED));
    EXPECT_EVENTS("unlocked locked !uid_outside_limits !account_failed");
}

static void a_malformed_status_locks_nothing(void **state)
{
    struct scene *s = *state;
    AUTO_BUF(encoded, 64);
    (void)BEAT(ANA(.open = true));
    const struct account_status status = {.limits = blob_str("limits"),
                                          .accounts = {.raw = blob_str("\xc4\x01x"), .count = 1}};
    msg_encode(&account_status_desc, &status, &encoded);
    struct heartbeat hb = {.node_id = s->host, .account_status = buf_blob(&encoded)};
    assert_int_equal(take_heartbeat(s, &hb), 0);
    hb.account_status.len--;
    assert_int_equal(take_heartbeat(s, &hb), 0);
}

static void a_node_reports_only_the_accounts_of_its_list(void **state)
{
    struct scene *s = *state;
    const struct uuid other = fsm_make_node(&s->w, 3, "other");
    assert_int_equal(BEAT(.node = &other, ANA(.refusal = ACCOUNT_REFUSAL_UID_TAKEN)), 0);
    assert_string_equal(found.problem, "");
    assert_int_equal(BEAT(.accounts = {{.uid = ANA_UID + 1, .open = true}}), 0);
    fsm_must(&s->w, commit(s, &(struct host_account_report){other, ANA_UID, .open = true}));
    fsm_must(&s->w, commit(s, &(struct host_account_report){s->host, UINT64_MAX, .open = true}));
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM host_accounts"), 0);
    EXPECT_EVENTS("");
}

static void the_lock_of_a_deleted_user_is_audited_and_rows_go_with_the_node(void **state)
{
    struct scene *s = *state;
    (void)BEAT(ANA(.open = true));
    MUST("user.remove", "ana", "{}");
    assert_int_equal(BEAT(.state = "on"), 1);
    EXPECT_EVENTS("unlocked locked");
    MUST("resource.delete", "web1", "{}");
    MUST("resource.delete", "shop", "{}");
    MUST("node.revoke", "gate7", "{\"reason\":\"test\"}");
    assert_int_equal(commit(s, &(struct host_account_report){s->host, ANA_UID, .open = true}),
                     -ERR_REVOKED);
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM host_accounts"), 1);
    MUST("node.remove", "gate7", "{}");
    assert_int_equal(fsm_count(&s->w, "SELECT count(*) FROM host_accounts"), 0);
}

/* --- explanations --- */

/* The user and an administrator must get the same obstacles. */
static void expect_obstacles(struct scene *s, const char *account, const char *reasons,
                             const char *connection, const char *words)
{
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(try_explain(s, ASK(.caller = i == 0 ? NULL : &s->ana, .user = "ana",
                                            .resource = "web1", .account = account)),
                         0);
        EXPECT_COLUMN("obstacles", "reason", reasons);
        assert_string_equal(field(s, "connection"), connection);
        assert_non_null(strstr(column(s, "obstacles", "detail"), words));
    }
    assert_false(mentions(s, "gate7"));
    expect_unchanged_by_the_tenant_filter(s);
}
#define EXPECT_FAILS(account, reason, words) expect_obstacles(s, account, reason, "fails", words)
#define EXPECT_CLEAR(account) expect_obstacles(s, account, "", "not_checked", "")

static void the_answer_names_the_account_and_its_uid(void **state)
{
    struct scene *s = *state;
    EXPECT_CLEAR(NULL);
    assert_string_equal(field(s, "unix_account"), "ana_rap");
    assert_false(mentions(s, "unix_uid"));
    fsm_must(&s->w, fsm_request_lease(&s->w, &s->ana, "web1"));
    EXPECT_CLEAR("ana_rap");
    assert_string_equal(field(s, "verdict"), "allow");
    assert_int_equal(mp_find_int(buf_blob(&s->answer), "unix_uid"), ANA_UID);
    EXPECT_CLEAR("deploy");
    assert_false(mentions(s, "unix_account"));
    expect_concealed(s, ASK(.caller = &s->max, .resource = "web1", .account = "+me"), "web1");
}

static void the_limits_of_the_host_appear_before_any_login(void **state)
{
    struct scene *s = *state;
    set_facts(s, "'personal_accounts':'on','personal_sudo':'off','personal_groups':'admin','"
                 "personal_uids':'70000-70000'");
    EXPECT_CLEAR("+me");
    EXPECT_FAILS(
        "+sudo", "sudo_off",
        "web1 does not allow sudo. Root on that host can run `sudo rap ssh-server on --sudo on`.");
    EXPECT_FAILS("+adm", "group_not_allowed", "web1 does not allow the group adm.");
    expect_obstacles(s, NULL, "sudo_off|group_not_allowed", "not_checked", "");
    set_facts(s, "'personal_accounts':'on','personal_uids':'80000-89999'");
    EXPECT_FAILS("+me", "uid_outside_limits", "--uids");
    set_facts(s, "'personal_accounts':'on','personal_sshd':'0.0.0.0:22'," LIMITS);
    EXPECT_CLEAR("+sudo");
    set_facts(s, "'personal_accounts':'on','personal_sshd':'0.0.0.0:2200'," LIMITS);
    EXPECT_FAILS("+sudo", "not_own_sshd", "not its host's own sshd");
    set_facts(s, "'personal_accounts':'helper_down'," LIMITS);
    EXPECT_FAILS("+sudo", "helper_down", "systemctl start rap-accounts");
    set_facts(s, "'personal_accounts':'off'");
    EXPECT_FAILS(NULL, "accounts_off", "--accounts on");
    set_facts(s, "not JSON");
    EXPECT_FAILS("ana_rap", "accounts_off", "--accounts on");
    grant(s, "team", "devs", "web1", "\"login\":\"deploy\"");
    expect_obstacles(s, NULL, "accounts_off", "partial", "");
    EXPECT_CLEAR("deploy");
}

static void an_exhausted_range_stops_only_new_accounts(void **state)
{
    struct scene *s = *state;
    MUST("cluster.update", "", "{\"unix_uids\":\"70000-70000\"}");
    EXPECT_CLEAR("+me");
    grant(s, "user", "aud", "web1", "\"login\":\"+me\"");
    EXPECT("allow", "granted", .user = "aud", .resource = "web1");
    EXPECT_COLUMN("obstacles", "reason", "uid_unassigned");
}

static void each_refusal_is_explained_with_its_fix(void **state)
{
    struct scene *s = *state;
    for (uint64_t r = ACCOUNT_REFUSAL_NAME_TAKEN; r <= ACCOUNT_REFUSAL_HOME_TAKEN; r++) {
        (void)BEAT(ANA(.refusal = r));
        EXPECT_FAILS(NULL, account_refusal_name(r), "`rap user renumber ana`");
    }
    (void)BEAT(ANA(.refusal = ACCOUNT_REFUSAL_FAILED));
    EXPECT_FAILS("+me", "account_failed", "journalctl -u rap-accounts");
    (void)BEAT(ANA(.open = true, .refusal = ACCOUNT_REFUSAL_SUDO_FAILED));
    EXPECT_FAILS("+sudo", "sudo_failed", "journalctl -u rap-accounts");
    EXPECT_CLEAR("+me");
    (void)BEAT(
        ANA(.open = true, .refusal = ACCOUNT_REFUSAL_GROUP_MISSING, .groups = blob_str("audit")));
    EXPECT_FAILS("+adm", "group_missing", "`sudo groupadd adm`");
    EXPECT_CLEAR("+audit");
    (void)BEAT(ANA(.refusal = ACCOUNT_REFUSAL_UID_TAKEN));
    MUST("user.renumber", "ana", "{}");
    EXPECT_CLEAR("+me");
}

static void names_that_cannot_work_are_explained(void **state)
{
    struct scene *s = *state;
    MUST("grant.set", "own", "{\"login\":\"+sudo,bob_rap\"}");
    EXPECT_FAILS("+sudo", "personal_not_granted",
                 "`rap grant create --user ana --resource web1 --login +me`");
    EXPECT_FAILS("bob_rap", "account_reserved", "web1 opens bob_rap only as");
    set_facts(s, "'os':'Linux'");
    EXPECT_CLEAR("bob_rap");
    run_sql(s, "UPDATE organization_resources SET target_ref = 'web.example:22'");
    expect_obstacles(s, NULL, "personal_unavailable", "not_checked", "localhost");
    assert_false(mentions(s, "unix_account"));
    EXPECT("deny", "no_account", .user = "ana", .resource = "web1", .account = "+sudo");
    EXPECT_COLUMN("obstacles", "reason", "personal_unavailable");
}

static void sudo_and_groups_do_not_work_while_the_login_awaits_an_approval(void **state)
{
    struct scene *s = *state;
    MUST("grant.set", "own", "{\"login\":\"+me,+sudo\",\"approval\":true}");
    EXPECT_CLEAR("+sudo");
    grant(s, "user", "ana", "web1", "\"name\":\"rights\",\"login\":\"+sudo,+adm\"");
    EXPECT_CLEAR("+sudo");
    assert_string_equal(field(s, "verdict"), "request");
    grant(s, "user", "ana", "web1", "\"name\":\"shared\",\"login\":\"deploy\"");
    EXPECT_FAILS("+sudo", "personal_not_allowed", "`rap access explain ana +me@web1`");
    EXPECT_FAILS("+adm", "personal_not_allowed", "+adm applies only");
    EXPECT_CLEAR("+me");
}

#define BEFORE_LOGIN(test) cmocka_unit_test_setup_teardown(test, setup_granted, teardown)
#define AFTER_LOGIN(test) cmocka_unit_test_setup_teardown(test, setup_used, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AFTER_LOGIN(each_change_is_audited_once),
        AFTER_LOGIN(a_command_that_two_leaders_propose_is_audited_once),
        AFTER_LOGIN(a_refusal_is_audited_and_alerted_until_it_ends),
        AFTER_LOGIN(a_stopped_or_failing_helper_locks_nothing),
        AFTER_LOGIN(a_refusal_does_not_prove_a_lock),
        AFTER_LOGIN(a_malformed_status_locks_nothing),
        AFTER_LOGIN(a_node_reports_only_the_accounts_of_its_list),
        AFTER_LOGIN(the_lock_of_a_deleted_user_is_audited_and_rows_go_with_the_node),
        BEFORE_LOGIN(the_answer_names_the_account_and_its_uid),
        BEFORE_LOGIN(the_limits_of_the_host_appear_before_any_login),
        AFTER_LOGIN(an_exhausted_range_stops_only_new_accounts),
        AFTER_LOGIN(each_refusal_is_explained_with_its_fix),
        BEFORE_LOGIN(names_that_cannot_work_are_explained),
        BEFORE_LOGIN(sudo_and_groups_do_not_work_while_the_login_awaits_an_approval),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
