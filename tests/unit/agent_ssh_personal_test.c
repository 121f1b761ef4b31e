/* Which logins to personal accounts sshd's key command admits. The daemon offers the connection in every test. */
#include "agent/access/ssh_verify.h"
#include "lib/pki_fixture.h"
#include "lib/ssh_scene.h"

#include <pwd.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ALICE_UID 70000
#define BOB_UID 70001
#define ALICE_GECOS PERSONAL_GECOS "11111111-1111-1111-1111-111111111111"
#define BOB_GECOS PERSONAL_GECOS "22222222-2222-2222-2222-222222222222"

static struct ssh_scene *s;
static struct sshd_question question;
static struct errmsg why;
static struct buf anchor, listed_accounts, host_limits;
static struct passwd entry;
static char alice_gecos[] = ALICE_GECOS, bob_gecos[] = BOB_GECOS, other_gecos[] = "Alice Rapp";

static int admit(const void *data, const struct sshd_login *login, struct errmsg *em)
{
    (void)data;
    (void)login;
    (void)em;
    return 0;
}

/* Returns the number of admitted connections, or the error. */
static int verify(struct ssh_scene *prover)
{
    AUTO_BUF(proof, SSH_PROOF_MAX);
    AUTO_BUF(ask, ACCESS_ASK_MAX);
    AUTO_BUF(doc, RPC_FRAME_MAX);
    ssh_scene_prove(prover, &proof);
    msg_encode(&access_ask_desc, &s->ask, &ask);
    ssh_scene_put_doc(s, buf_blob(&ask), &doc);
    const struct access_answer answer = {.doc = buf_blob(&doc), .ssh_proof = buf_blob(&proof)};
    why = (struct errmsg)ERRMSG_INIT;
    return ssh_verify_answer(&question, &answer, &why);
}

#define assert_admitted(rc) assert_int_equal(rc, 1)
#define assert_refused(rc, error, words) assert_true((rc) == -(error) && strstr(why.text, words) != NULL)

static void set_limits(bool accounts)
{
    const struct account_limits limits = {.accounts = accounts,
                                          .uids = blob_str(PERSONAL_UIDS_DEFAULT)};
    buf_clear(&host_limits);
    msg_encode(&account_limits_desc, &limits, &host_limits);
    question.limits = buf_blob(&host_limits);
}

static void list_account(const char *name, uint64_t uid, uint8_t user)
{
    const struct config_account account = {.user_id = test_uuid(user),
                                           .name = blob_str(name),
                                           .uid = uid,
                                           .ends_at_ms = SSH_SCENE_LEASE_ENDS_MS};
    msg_list_add(&config_account_desc, &account, &listed_accounts, &s->config.accounts.count);
    s->config.accounts.raw = buf_blob(&listed_accounts);
}

/* The host has opted in, and alice logs in to the account that the helper has created for her. */
static int setup(void **state)
{
    (void)state;
    s = ssh_scene_new();
    const struct ssh_anchor trusted = ssh_scene_anchor(s);
    buf_init(&anchor, SSH_ANCHOR_MAX);
    msg_encode(&ssh_anchor_desc, &trusted, &anchor);
    question = (struct sshd_question){.anchor = buf_blob(&anchor),
                                      .account = blob_str("alice_rap"),
                                      .key = blob_str(SSH_SCENE_KEY),
                                      .is_reserved = true,
                                      .entry = &entry,
                                      .now_ms = FAKE_NOW_MS,
                                      .find_listener = ssh_scene_find_listener,
                                      .resolves_to = ssh_scene_resolves_to,
                                      .admit = admit};
    buf_init(&listed_accounts, CONFIG_MAX_BYTES);
    buf_init(&host_limits, ACCOUNT_LIMITS_MAX);
    list_account("bob_rap", BOB_UID, 0x22);
    list_account("alice_rap", ALICE_UID, 0x11);
    set_limits(true);
    s->lease.ssh_logins = blob_str("+me,+sudo,+adm");
    s->lease.unix_uid = ALICE_UID;
    entry = (struct passwd){.pw_uid = ALICE_UID, .pw_gecos = alice_gecos};
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    ssh_scene_free(s);
    buf_fini(&anchor);
    buf_fini(&listed_accounts);
    buf_fini(&host_limits);
    return 0;
}

static void test_only_me_opens_the_personal_account(void **state)
{
    (void)state;
    assert_admitted(verify(s));
    s->lease.ssh_logins = blob_str("+sudo,+adm,alice_rap");
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
}

static void test_a_lease_without_a_listed_uid_opens_no_personal_account(void **state)
{
    (void)state;
    s->lease.unix_uid = 0;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    s->lease.unix_uid = entry.pw_uid = BOB_UID + 1;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
}

static void test_a_literal_name_opens_no_reserved_account(void **state)
{
    (void)state;
    s->lease.ssh_logins = blob_str("+me,bob_rap,Backup_rap");
    entry = (struct passwd){.pw_uid = BOB_UID, .pw_gecos = bob_gecos};
    question.account = blob_str("bob_rap");
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    question.account = blob_str("Backup_rap");
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
}

static void test_a_host_without_limits_takes_the_suffix_literally(void **state)
{
    (void)state;
    question.is_reserved = false;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    s->lease.ssh_logins = blob_str("alice_rap");
    assert_admitted(verify(s));
}

static void test_a_plus_name_is_never_an_account(void **state)
{
    (void)state;
    static const char *const accounts[] = {"+me", "+sudo", "+adm", ","};
    question.is_reserved = false;
    for (size_t i = 0; i < ARRAY_SIZE(accounts); i++) {
        question.account = blob_str(accounts[i]);
        assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    }
}

static void test_a_colliding_account_is_never_opened(void **state)
{
    (void)state;
    const struct passwd entries[] = {{.pw_uid = 1000, .pw_gecos = alice_gecos},
                                     {.pw_uid = 0, .pw_gecos = alice_gecos},
                                     {.pw_uid = ALICE_UID, .pw_gecos = other_gecos},
                                     {.pw_uid = ALICE_UID, .pw_gecos = bob_gecos}};
    for (size_t i = 0; i < ARRAY_SIZE(entries); i++) {
        entry = entries[i];
        assert_refused(verify(s), ERR_CONFLICT, "has not created this account");
    }
    question.entry = NULL;
    assert_refused(verify(s), ERR_CONFLICT, "has not created this account");
}

static void test_a_personal_account_needs_limits_that_allow_it(void **state)
{
    (void)state;
    question.limits.len--;
    assert_refused(verify(s), ERR_DENIED, "personal accounts are off");
    question.limits = blob_of(NULL, 0);
    assert_refused(verify(s), ERR_DENIED, "personal accounts are off");
    set_limits(false);
    assert_refused(verify(s), ERR_DENIED, "personal accounts are off");
}

static void test_a_restricted_key_opens_no_personal_account(void **state)
{
    (void)state;
    question.key = blob_of(NULL, 0);
    assert_refused(verify(s), ERR_DENIED, "");
}

static void test_a_personal_account_has_the_conditions_of_me(void **state)
{
    (void)state;
    ssh_scene_add_grant(s, &(struct lease_grant){.ssh_logins = blob_str("+sudo")});
    ssh_scene_add_grant(s, &(struct lease_grant){.ssh_logins = blob_str("+me"),
                                                 .ssh_record = RECORD_MUST,
                                                 .expires_at_ms = FAKE_NOW_MS + 1});
    assert_refused(verify(s), ERR_RECORDED, "requires recording");
    s->from = SSH_SCENE_RECORDED_FROM;
    assert_admitted(verify(s));
    question.now_ms++;
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
}

static void test_the_daemon_cannot_give_a_lease_another_uid(void **state)
{
    (void)state;
    entry = (struct passwd){.pw_uid = BOB_UID, .pw_gecos = bob_gecos};
    question.account = blob_str("bob_rap");
    s->login = "bob";
    assert_refused(verify(s), ERR_NO_GRANT, "does not allow this account");
    struct ssh_scene *forger = ssh_scene_new();
    forger->lease = s->lease;
    forger->lease.unix_uid = BOB_UID;
    forger->config.accounts = s->config.accounts;
    assert_true(verify(forger) < 0);
    ssh_scene_free(forger);
    s->lease.unix_uid = BOB_UID; /* Only the signatures were missing. */
    assert_admitted(verify(s));
}

#define IN_SCENE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCENE(test_only_me_opens_the_personal_account),
        IN_SCENE(test_a_lease_without_a_listed_uid_opens_no_personal_account),
        IN_SCENE(test_a_literal_name_opens_no_reserved_account),
        IN_SCENE(test_a_host_without_limits_takes_the_suffix_literally),
        IN_SCENE(test_a_plus_name_is_never_an_account),
        IN_SCENE(test_a_colliding_account_is_never_opened),
        IN_SCENE(test_a_personal_account_needs_limits_that_allow_it),
        IN_SCENE(test_a_restricted_key_opens_no_personal_account),
        IN_SCENE(test_a_personal_account_has_the_conditions_of_me),
        IN_SCENE(test_the_daemon_cannot_give_a_lease_another_uid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
