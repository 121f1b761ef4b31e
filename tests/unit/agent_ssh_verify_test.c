/* Which logins sshd's key command admits, and what it refuses when a compromised daemon offers it. */
#include "agent/access/ssh_verify.h"
#include "lib/pki_fixture.h"
#include "lib/ssh_scene.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SESSION "77777777-7777-7777-7777-777777777777"
#define OTHER_ID test_uuid(99)

static struct ssh_scene *s, *forger;
static struct sshd_question question;
static struct buf anchor;
static struct sshd_login admitted;
static int admit_count;
static struct errmsg why;

static int note_login(const void *data, const struct sshd_login *login, struct errmsg *em)
{
    (void)data;
    (void)em;
    admitted = *login;
    admit_count++;
    return 0;
}

static int verify_answer(struct blob doc, struct blob proof)
{
    const struct access_answer answer = {.doc = doc, .ssh_proof = proof};
    why = (struct errmsg)ERRMSG_INIT;
    admit_count = 0;
    question.anchor = buf_blob(&anchor);
    const int rc = ssh_verify_answer(&question, &answer, &why);
    assert_int_equal(admit_count, rc < 0 ? 0 : rc);
    return rc;
}

static int verify_proof(const struct buf *proof)
{
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    AUTO_BUF(doc, RPC_FRAME_MAX);
    msg_encode(&access_ask_desc, &s->ask, &ask);
    ssh_scene_put_doc(s, buf_blob(&ask), &doc);
    return verify_answer(buf_blob(&doc), buf_blob(proof));
}

static int verify(struct ssh_scene *prover)
{
    AUTO_BUF(proof, SSH_PROOF_MAX);
    ssh_scene_prove(prover, &proof);
    return verify_proof(&proof);
}

static bool has_result(int rc, int expected, const char *text)
{
    const bool same = rc == expected && strstr(why.text, text) != NULL;
    if (!same) {
        print_error("the result is %d: %s\n", rc, why.text);
    }
    return same;
}

#define assert_admitted(rc) assert_true(has_result(rc, 1, ""))
#define assert_refused(rc, error, text) assert_true(has_result(rc, -(error), text))

static void set_anchor(struct ssh_anchor a)
{
    buf_clear(&anchor);
    msg_encode(&ssh_anchor_desc, &a, &anchor);
}

/* Moves the anchor to the scene's configuration, as the updater does. */
static void move_anchor(void)
{
    struct config *c = NULL;
    AUTO_BUF(proof, SSH_PROOF_MAX);
    AUTO_BUF(next, SSH_ANCHOR_MAX);
    ssh_scene_prove(s, &proof);
    assert_int_equal(
        ssh_anchor_verify(buf_blob(&anchor), buf_blob(&proof), FAKE_NOW_MS, &c, &next, NULL), 0);
    config_free(c);
    buf_clear(&anchor);
    buf_add(&anchor, next.data, next.len);
}

static int setup(void **state)
{
    (void)state;
    s = ssh_scene_new();
    forger = ssh_scene_new();
    forger->lease = s->lease;
    question = (struct sshd_question){.account = blob_str(SSH_SCENE_ACCOUNT),
                                      .key = blob_str(SSH_SCENE_KEY),
                                      .now_ms = FAKE_NOW_MS,
                                      .find_listener = ssh_scene_find_listener,
                                      .resolves_to = ssh_scene_resolves_to,
                                      .admit = note_login};
    buf_init(&anchor, SSH_ANCHOR_MAX);
    set_anchor(ssh_scene_anchor(s));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    ssh_scene_free(s);
    ssh_scene_free(forger);
    buf_fini(&anchor);
    return 0;
}

/* --- the lease and the request --- */

static void test_a_proved_login_is_admitted_under_the_name_in_its_lease(void **state)
{
    (void)state;
    s->login = "mallory";
    assert_admitted(verify(s));
    assert_int_equal(admitted.from, inet_addr(s->from));
    assert_int_equal(admitted.port, SSH_SCENE_PORT);
    assert_string_equal(admitted.user, "alice");
    assert_int_equal(admitted.record, RECORD_OFF);
}

static void test_another_account_is_refused(void **state)
{
    (void)state;
    static const char *const accounts[] = {"root", "deplo", "deploy2", "dev,deploy", ""};
    for (size_t i = 0; i < ARRAY_SIZE(accounts); i++) {
        question.account = blob_str(accounts[i]);
        assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    }
}

static void test_another_key_is_refused(void **state)
{
    (void)state;
    question.key = blob_str(SSH_SCENE_OTHER_KEY);
    assert_refused(verify(s), ERR_BAD_SIGNATURE, "has not signed this key");
    s->ask.ssh_key = blob_of(NULL, 0);
    assert_refused(verify(s), ERR_BAD_SIGNATURE, "has not signed this key");
}

static void test_a_request_that_another_device_signed_is_refused(void **state)
{
    (void)state;
    s->lease.device_key = blob_of(forger->device_key, PKI_KEY_BYTES);
    assert_refused(verify(s), ERR_BAD_SIGNATURE, "has not signed this key");
}

static void test_a_restricted_key_needs_a_signed_request_but_no_listed_account(void **state)
{
    (void)state;
    question.key = blob_of(NULL, 0);
    question.account = blob_str("git");
    assert_admitted(verify(s));
    s->lease.device_key = blob_of(forger->device_key, PKI_KEY_BYTES);
    assert_refused(verify(s), ERR_BAD_SIGNATURE, "has not signed this key");
}

static void test_a_request_for_another_resource_entry_node_or_cluster_is_refused(void **state)
{
    (void)state;
    struct access_ask asks[] = {s->ask, s->ask, s->ask};
    asks[0].resource = blob_str("web2");
    asks[1].entry_node_id = OTHER_ID;
    asks[2].cluster_id = OTHER_ID;
    for (size_t i = 0; i < ARRAY_SIZE(asks); i++) {
        s->ask = asks[i];
        assert_refused(verify(s), ERR_NO_GRANT, "is for another lease");
    }
}

static void test_an_expired_or_unknown_lease_is_refused(void **state)
{
    (void)state;
    question.now_ms = SSH_SCENE_LEASE_ENDS_MS;
    assert_refused(verify(s), ERR_LEASE_ENDED, "no current lease");
    question.now_ms--;
    assert_admitted(verify(s));
    s->lease_id = OTHER_ID;
    assert_refused(verify(s), ERR_LEASE_ENDED, "no current lease");
}

static void test_a_lease_outlasts_its_configuration(void **state)
{
    (void)state;
    s->config.expires_at_ms = ++question.now_ms;
    assert_admitted(verify(s));
}

static void test_an_account_is_refused_once_its_grant_has_expired(void **state)
{
    (void)state;
    ssh_scene_add_grant(s, &(struct lease_grant){.ssh_logins = blob_str("dev")});
    ssh_scene_add_grant(
        s, &(struct lease_grant){.ssh_logins = question.account, .expires_at_ms = FAKE_NOW_MS + 1});
    assert_admitted(verify(s));
    question.now_ms++;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
}

static void test_an_account_is_refused_once_its_confirmation_window_has_closed(void **state)
{
    (void)state;
    s->lease.serves_if = LEASE_FEATURE_CONFIRM;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account"); /* the list is empty */
    ssh_scene_add_grant(s, &(struct lease_grant){.ssh_logins = question.account,
                                                 .connect_until_ms = FAKE_NOW_MS + 1});
    assert_admitted(verify(s));
    question.now_ms++;
    question.key = blob_of(NULL, 0); /* a restricted key */
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    question.key = blob_str(SSH_SCENE_KEY);
    ssh_scene_add_grant(s, &(struct lease_grant){.ssh_logins = blob_str("dev")});
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    question.account = blob_str("dev");
    assert_admitted(verify(s));
}

static void test_an_account_also_expires_in_a_lease_that_lists_no_grants(void **state)
{
    (void)state;
    s->lease.ssh_logins_ms = FAKE_NOW_MS + 1;
    s->lease.ssh_logins_after = blob_str("dev");
    assert_admitted(verify(s));
    question.now_ms++;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
}

static void test_an_account_is_refused_outside_its_schedule(void **state)
{
    (void)state;
    ssh_scene_add_grant(s, &(struct lease_grant){.ssh_logins = question.account,
                                                 .hours = blob_str("mon 14:00-15:00")});
    assert_admitted(verify(s)); /* on a Monday at 14:13 UTC */
    question.now_ms = SSH_SCENE_LEASE_ENDS_MS - 1;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
}

static void test_a_lease_of_which_this_node_is_only_the_entry_node_is_refused(void **state)
{
    (void)state;
    s->lease.entry_node_id = s->ask.entry_node_id = s->node.id;
    assert_admitted(verify(s));
    s->lease.serves = false;
    assert_refused(verify(s), ERR_TARGET_REFUSED, "not for SSH on this host");
}

static void test_a_lease_for_another_protocol_is_refused(void **state)
{
    (void)state;
    s->lease.protocol = blob_str("http");
    assert_refused(verify(s), ERR_TARGET_REFUSED, "not for SSH on this host");
}

static void test_a_target_must_be_valid_and_allowed_to_be_local(void **state)
{
    (void)state;
    s->lease.target = blob_str("127.0.0.1:22");
    s->lease.local_allowed = true;
    assert_admitted(verify(s));
    struct config_lease leases[] = {s->lease, s->lease, s->lease};
    leases[0].local_allowed = false;
    leases[1].serves_restricted = true;
    leases[2].target = blob_str("127.0.0.1:0");
    for (size_t i = 0; i < ARRAY_SIZE(leases); i++) {
        s->lease = leases[i];
        assert_refused(verify(s), ERR_TARGET_REFUSED, "not for SSH on this host");
    }
}

static void test_the_target_must_be_where_the_connection_arrives(void **state)
{
    (void)state;
    static const char *const others[] = {"localhost:2222", "127.0.0.2:22", "[::1]:22",
                                         "other.example", (SSH_SCENE_HOST_NAME ":2222")};
    s->lease.local_allowed = true;
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        s->lease.target = blob_str(others[i]);
        assert_refused(verify(s), ERR_TARGET_REFUSED, "not for SSH on this host");
    }
    s->lease.target = blob_str(SSH_SCENE_HOST_NAME);
    assert_admitted(verify(s));
    s->lease.local_allowed = false;
    assert_refused(verify(s), ERR_TARGET_REFUSED, "not for SSH on this host");
}

/* --- what the daemon says --- */

static void test_the_daemon_cannot_omit_or_lower_mandatory_recording(void **state)
{
    (void)state;
    static const char *const claims[] = {NULL, "try", "must"};
    const char *unrecorded_from = s->from;
    s->lease.ssh_record = RECORD_MUST;
    for (size_t i = 0; i < ARRAY_SIZE(claims); i++) {
        s->record = claims[i];
        s->from = unrecorded_from;
        assert_refused(verify(s), ERR_RECORDED, "requires recording");
        s->from = SSH_SCENE_RECORDED_FROM;
        assert_admitted(verify(s));
        assert_int_equal(admitted.record, RECORD_MUST);
    }
}

static void test_each_account_has_the_recording_of_its_own_grant(void **state)
{
    (void)state;
    ssh_scene_add_grant(s, &(struct lease_grant){.ssh_logins = blob_str("dev")});
    ssh_scene_add_grant(
        s, &(struct lease_grant){.ssh_logins = question.account, .ssh_record = RECORD_MUST});
    assert_refused(verify(s), ERR_RECORDED, "requires recording");
    question.account = blob_str("dev");
    assert_admitted(verify(s));
}

static void test_the_daemon_can_add_recording(void **state)
{
    (void)state;
    const struct uuid session = test_uuid(0x77);
    s->record = "try";
    s->session = SESSION;
    assert_admitted(verify(s));
    assert_int_equal(admitted.record, RECORD_TRY);
    assert_true(uuid_equal(&admitted.session, &session));
}

static void test_an_authority_records_its_own_terminals(void **state)
{
    (void)state;
    s->lease.ssh_record = RECORD_MUST;
    s->lease.entry_node_id = s->ask.entry_node_id = s->authorities[0].id;
    assert_admitted(verify(s));
    assert_int_equal(admitted.record, RECORD_OFF);
}

/* The name follows the key in its line, where a quote has no meaning. */
static void test_a_name_stays_one_word(void **state)
{
    (void)state;
    s->login = "a\ncommand=\"sh\" b\r\t\x7f\xc3\xa4";
    assert_admitted(verify(s));
    assert_string_equal(admitted.user, "alice");
    s->lease.login = blob_str("al \"ice\"");
    assert_admitted(verify(s));
    assert_string_equal(admitted.user, "al_\"ice\"");
}

static void test_a_malformed_address_or_session_is_refused(void **state)
{
    (void)state;
    static const char *const fields[][2] = {
        {"*", NULL}, {"127.64.0.9\",pty", NULL}, {NULL, NULL}, {"127.64.0.9", "x; sh"}};
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        s->from = fields[i][0];
        s->session = fields[i][1];
        assert_refused(verify(s), ERR_MALFORMED, "answer is malformed");
    }
}

static void test_each_connection_needs_its_own_request(void **state)
{
    (void)state;
    struct mp_writer w;
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    AUTO_BUF(doc, RPC_FRAME_MAX);
    AUTO_BUF(proof, SSH_PROOF_MAX);
    ssh_scene_prove(s, &proof);
    ssh_scene_put_doc(s, blob_of(NULL, 0), &doc);
    assert_refused(verify_answer(buf_blob(&doc), buf_blob(&proof)), ERR_MALFORMED,
                   "has not sent the user's signed request");
    msg_encode(&access_ask_desc, &s->ask, &ask);
    buf_clear(&doc);
    mp_writer_init(&w, &doc);
    mp_put_array(&w, 4);
    for (int i = 0; i < 2; i++) {
        ssh_scene_put_connection(s, buf_blob(&ask), &w);
        ssh_scene_put_connection(s, blob_of(NULL, 0), &w);
    }
    assert_int_equal(verify_answer(buf_blob(&doc), buf_blob(&proof)), 2);
}

static void test_a_login_needs_a_proof_and_an_anchor(void **state)
{
    (void)state;
    AUTO_BUF(proof, SSH_PROOF_MAX);
    assert_refused(verify_proof(&proof), ERR_MALFORMED, "no signed configuration");
    ssh_scene_put_proof(s, blob_of(NULL, 0), buf_blob(&s->log), &proof);
    assert_refused(verify_proof(&proof), ERR_MALFORMED, "no signed configuration");
    buf_clear(&anchor);
    assert_refused(verify(s), ERR_CORRUPT, "trust anchor");
}

/* --- the configuration and the anchor --- */

static void test_a_configuration_that_the_daemon_edited_is_refused(void **state)
{
    (void)state;
    AUTO_BUF(proof, SSH_PROOF_MAX);
    ssh_scene_prove(s, &proof);
    void *account = memmem(proof.data, proof.len, question.account.data, question.account.len);
    assert_non_null(account);
    question.account = blob_str("backup");
    memcpy(account, question.account.data, question.account.len);
    assert_refused(verify_proof(&proof), ERR_BAD_SIGNATURE, "configuration signature is invalid");
}

static void test_a_lease_that_one_authority_added_is_refused(void **state)
{
    (void)state;
    s->witness.decided = &s->config; /* which has no lease */
    assert_refused(verify(s), ERR_BAD_PROOF, "node section");
}

static void test_a_configuration_older_than_the_anchor_is_refused(void **state)
{
    (void)state;
    move_anchor();
    assert_admitted(verify(s));
    s->config.version--;
    assert_refused(verify(s), ERR_ROLLBACK, "is not newer");
    ssh_scene_recover(s);
    s->config.version = 1;
    assert_admitted(verify(s));
}

static void test_a_configuration_of_another_node_or_cluster_is_refused(void **state)
{
    (void)state;
    s->config.node_id = OTHER_ID;
    assert_refused(verify(s), ERR_WRONG_NODE, "another node");
    s->config.node_id = s->node.id;
    s->config.cluster_id = s->ask.cluster_id = OTHER_ID;
    assert_refused(verify(s), ERR_WRONG_CLUSTER, "another cluster");
}

static void assert_quorum_is_required(void)
{
    assert_admitted(verify(s));
    s->witness.who = 1;
    assert_refused(verify(s), ERR_NOT_WITNESSED, "signed by 1 of the 3");
    s->witness.who = 0;
    assert_refused(verify(s), ERR_NOT_WITNESSED, "no other authority has co-signed");
}

static void test_one_authority_of_three_is_refused(void **state)
{
    (void)state;
    assert_quorum_is_required();
}

static void test_an_anchor_without_a_set_also_requires_a_quorum(void **state)
{
    (void)state;
    struct ssh_anchor without_set = ssh_scene_anchor(s);
    without_set.set = blob_of(NULL, 0);
    set_anchor(without_set);
    buf_clear(&s->log);
    assert_quorum_is_required();
}

static void test_a_former_set_is_refused_once_the_anchor_has_moved(void **state)
{
    (void)state;
    for (int in_log = 0; in_log < 2; in_log++) {
        AUTO_BUF(former, SSH_PROOF_MAX);
        s->config.version += 100; /* Its members can sign any version. */
        ssh_scene_prove(s, &former);
        s->config.version -= 100;
        ssh_scene_replace_authority(s, 1, SSH_SCENE_QUORUM);
        if (!in_log) {
            buf_clear(&s->log);
        }
        assert_admitted(verify_proof(&former));
        move_anchor();
        assert_refused(verify_proof(&former), ERR_NOT_WITNESSED, "different list of trusted");
    }
}

/* The latest link must count neither in the configuration nor in the log. */
static void assert_link_is_refused(const char *text)
{
    assert_refused(verify(s), ERR_BAD_SET, text);
    s->witness.show_link = false;
    assert_refused(verify(s), ERR_NOT_WITNESSED, "different list of trusted");
}

static void test_a_link_by_one_authority_is_refused(void **state)
{
    (void)state;
    ssh_scene_replace_authority(s, 1, 1);
    assert_link_is_refused("signed by 1 of the 3 previous");
}

static void test_a_link_by_an_invented_root_is_refused(void **state)
{
    (void)state;
    ssh_scene_appoint_authorities(s, forger->cluster.root_key);
    assert_link_is_refused("signed by 0 of the 3 previous");
}

static void test_a_link_by_a_retired_root_is_refused(void **state)
{
    (void)state;
    ssh_scene_rotate_root(s);
    ssh_scene_appoint_authorities(s, s->cluster.root_key);
    move_anchor();
    buf_clear(&s->log); /* The daemon conceals the rotation. */
    ssh_scene_appoint_authorities(s, s->other.root_key);
    assert_link_is_refused("signed by 0 of the 3 previous");
}

static void test_a_replayed_trust_record_does_not_revive_a_retired_root(void **state)
{
    (void)state;
    AUTO_BUF(replay, SSH_PROOF_MAX);
    ssh_scene_prepare_root(s);
    s->config.version += 100;
    ssh_scene_prove(s, &replay);
    s->config.version -= 100;
    ssh_scene_activate_root(s);
    ssh_scene_retire_root(s);
    assert_admitted(verify_proof(&replay));
    move_anchor();
    assert_refused(verify_proof(&replay), ERR_BAD_CERT, "configuration signer");
}

static void test_the_trust_record_beside_a_configuration_needs_no_log(void **state)
{
    (void)state;
    struct signed_config whole;
    AUTO_BUF(lease, CONFIG_MAX_BYTES);
    AUTO_BUF(plain, CONFIG_SIGNED_MAX);
    AUTO_BUF(config, CONFIG_SIGNED_MAX);
    AUTO_BUF(proof, SSH_PROOF_MAX);
    ssh_scene_prepare_root(s);
    ssh_scene_activate_root(s);
    msg_encode(&config_lease_desc, &s->lease, &lease);
    ssh_scene_put_config(s, buf_blob(&lease), &plain);
    assert_int_equal(msg_decode(&signed_config_desc, MSG_STRICT, buf_blob(&plain), &whole), 0);
    whole.trust = buf_blob(&s->trust);
    msg_encode(&signed_config_desc, &whole, &config);
    ssh_scene_put_proof(s, buf_blob(&config), blob_of(NULL, 0), &proof);
    assert_admitted(verify_proof(&proof));
}

static void test_a_forged_trust_record_is_refused(void **state)
{
    (void)state;
    for (int lists_real_root = 0; lists_real_root < 2; lists_real_root++) {
        ssh_scene_prepare_root(forger);
        if (lists_real_root) {
            buf_clear(&forger->cluster.root_der);
            buf_add(&forger->cluster.root_der, s->cluster.root_der.data, s->cluster.root_der.len);
        }
        ssh_scene_activate_root(forger);
        ssh_scene_appoint_authorities(forger, forger->cluster.root_key);
        assert_refused(verify(forger), ERR_BAD_CERT, "configuration signer");
    }
}

static void test_an_empty_or_damaged_anchor_admits_no_login(void **state)
{
    (void)state;
    const struct ssh_anchor intact = ssh_scene_anchor(s);
    struct ssh_anchor damaged[] = {intact, intact, intact, intact};
    damaged[0].root.len--;
    damaged[1].set.len--;
    damaged[2].trust = blob_str("damaged");
    damaged[3].cluster_id = OTHER_ID;
    anchor.len--;
    assert_refused(verify(s), ERR_CORRUPT, "anchor is damaged");
    buf_clear(&anchor);
    assert_refused(verify(s), ERR_CORRUPT, "anchor is damaged");
    for (size_t i = 0; i < ARRAY_SIZE(damaged); i++) {
        set_anchor(damaged[i]);
        assert_refused(verify(s), ERR_CORRUPT, "anchor is damaged");
    }
}

#define IN_SCENE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCENE(test_a_proved_login_is_admitted_under_the_name_in_its_lease),
        IN_SCENE(test_another_account_is_refused),
        IN_SCENE(test_another_key_is_refused),
        IN_SCENE(test_a_request_that_another_device_signed_is_refused),
        IN_SCENE(test_a_restricted_key_needs_a_signed_request_but_no_listed_account),
        IN_SCENE(test_a_request_for_another_resource_entry_node_or_cluster_is_refused),
        IN_SCENE(test_an_expired_or_unknown_lease_is_refused),
        IN_SCENE(test_a_lease_outlasts_its_configuration),
        IN_SCENE(test_an_account_is_refused_once_its_grant_has_expired),
        IN_SCENE(test_an_account_is_refused_once_its_confirmation_window_has_closed),
        IN_SCENE(test_an_account_also_expires_in_a_lease_that_lists_no_grants),
        IN_SCENE(test_an_account_is_refused_outside_its_schedule),
        IN_SCENE(test_a_lease_of_which_this_node_is_only_the_entry_node_is_refused),
        IN_SCENE(test_a_lease_for_another_protocol_is_refused),
        IN_SCENE(test_the_target_must_be_where_the_connection_arrives),
        IN_SCENE(test_a_target_must_be_valid_and_allowed_to_be_local),
        IN_SCENE(test_the_daemon_cannot_omit_or_lower_mandatory_recording),
        IN_SCENE(test_each_account_has_the_recording_of_its_own_grant),
        IN_SCENE(test_the_daemon_can_add_recording),
        IN_SCENE(test_an_authority_records_its_own_terminals),
        IN_SCENE(test_a_name_stays_one_word),
        IN_SCENE(test_a_malformed_address_or_session_is_refused),
        IN_SCENE(test_each_connection_needs_its_own_request),
        IN_SCENE(test_a_login_needs_a_proof_and_an_anchor),
        IN_SCENE(test_a_configuration_that_the_daemon_edited_is_refused),
        IN_SCENE(test_a_lease_that_one_authority_added_is_refused),
        IN_SCENE(test_a_configuration_older_than_the_anchor_is_refused),
        IN_SCENE(test_a_configuration_of_another_node_or_cluster_is_refused),
        IN_SCENE(test_one_authority_of_three_is_refused),
        IN_SCENE(test_an_anchor_without_a_set_also_requires_a_quorum),
        IN_SCENE(test_a_former_set_is_refused_once_the_anchor_has_moved),
        IN_SCENE(test_a_link_by_one_authority_is_refused),
        IN_SCENE(test_a_link_by_an_invented_root_is_refused),
        IN_SCENE(test_a_link_by_a_retired_root_is_refused),
        IN_SCENE(test_a_replayed_trust_record_does_not_revive_a_retired_root),
        IN_SCENE(test_the_trust_record_beside_a_configuration_needs_no_log),
        IN_SCENE(test_a_forged_trust_record_is_refused),
        IN_SCENE(test_an_empty_or_damaged_anchor_admits_no_login),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
