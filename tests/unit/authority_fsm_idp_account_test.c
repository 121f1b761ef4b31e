/* Accounts at identity providers keep their users and bans, and linked accounts end when they should. */
#include "lib/fsm_company.h"

#include "authority/nouns/access/lease.h"

static int log_in_on_new_device(struct company *c)
{
    struct admin device = {.login = ""};
    const int rc = sign_in(c, &device, &(struct says){.head = NULL});
    pki_key_free(device.key);
    return rc;
}

static struct uuid user_named(struct company *c, const char *login)
{
    char text[UUID_TEXT_MAX];
    struct uuid id;
    struct db_stmt *st = fsm_select(fsm_db(c->w->fsm), "SELECT id FROM admin_users WHERE login = ?",
                                    login);
    assert_int_equal(fsm_one_text(st, text, sizeof text), 1);
    assert_int_equal(uuid_parse(text, &id), 0);
    return id;
}

/* A provider "corp" with a team for everybody takes the place of the present one. */
static void replace_provider(struct company *c, uint32_t n, const char *issuer)
{
    char team[16];
    (void)snprintf(team, sizeof team, "all-%u", n);
    fsm_must(c->w, fsm_do(c->w, CMD_IDP_DELETE, &(struct idp_delete){.idp_id = c->idp}));
    c->idp = fsm_fake_id(35, n);
    fsm_must(c->w, fsm_do(c->w, CMD_IDP_CREATE,
                          &(struct idp_create){.idp_id = c->idp,
                                               .name = blob_str("corp"),
                                               .issuer = blob_str(issuer),
                                               .client_id = blob_str("rap")}));
    fsm_must(c->w,
             fsm_do(c->w, CMD_TEAM_CREATE,
                    &(struct team_create){
                        .team_id = fsm_fake_id(34, n), .name = blob_str(team), .idp_id = c->idp}));
    see_key(c);
}

static void disable(struct company *c, struct uuid user)
{
    fsm_must(c->w,
             fsm_do(c->w, CMD_USER_SET, &(struct user_set){.user_id = user, .disabled = true}));
}

static void remove_user(struct company *c, const char *login)
{
    fsm_must(c->w,
             fsm_do(c->w, CMD_USER_REMOVE, &(struct user_remove){.user_id = user_named(c, login)}));
}

static void readmit(struct company *c, const char *name)
{
    fsm_must(c->w, fsm_do(c->w, CMD_USER_READMIT, &(struct user_readmit){.login = blob_str(name)}));
}

static void reset(struct company *c, struct uuid user)
{
    const uint8_t hash[32] = {9};
    fsm_must(c->w, fsm_do(c->w, CMD_USER_RESET,
                          &(struct user_reset){.user_id = user,
                                               .code_id = fsm_fake_id(28, 1),
                                               .code_hash = blob_of(hash, sizeof hash),
                                               .code_expires_at_ms = c->w->now_ms + FSM_HOUR}));
}

static void test_users_and_bans_follow_the_issuer_to_a_new_provider(void **state)
{
    struct company c;
    begin(&c, *state);
    see_key(&c);
    fsm_must(c.w, log_in_on_new_device(&c));
    replace_provider(&c, 2, ISSUER);
    fsm_must(c.w, log_in_on_new_device(&c));
    assert_string_equal(fsm_doc_text(c.w, "login"), "ana.b");
    disable(&c, user_named(&c, "ana.b"));
    replace_provider(&c, 3, ISSUER);
    fsm_check_refused(c.w, "disabled", log_in_on_new_device(&c), -ERR_SUSPENDED);
    remove_user(&c, "ana.b");
    replace_provider(&c, 4, ISSUER);
    fsm_check_refused(c.w, "removed", log_in_on_new_device(&c), -ERR_DENIED);
    readmit(&c, "ana.b");
    fsm_must(c.w, log_in_on_new_device(&c));
    end(&c);
}

static void test_another_issuer_gets_neither_the_user_nor_the_ban(void **state)
{
    struct company c;
    struct admin other = {.login = ""}, third = {.login = ""};
    begin(&c, *state);
    see_key(&c);
    fsm_must(c.w, log_in_on_new_device(&c));
    replace_provider(&c, 2, "https://other.example");
    fsm_must(c.w, sign_in(&c, &other, &(struct says){.issuer = "https://other.example"}));
    assert_string_equal(fsm_doc_text(c.w, "login"), "ana.b-2");
    remove_user(&c, "ana.b");
    replace_provider(&c, 3, "https://third.example");
    fsm_must(c.w, sign_in(&c, &third, &(struct says){.issuer = "https://third.example"}));
    assert_string_equal(fsm_doc_text(c.w, "login"), "ana.b");

    /* Two removed users had the same name. Readmitting the second leaves the first one banned. */
    remove_user(&c, "ana.b");
    readmit(&c, "ana.b-2");
    replace_provider(&c, 4, ISSUER);
    fsm_check_refused(c.w, "the first ban", log_in_on_new_device(&c), -ERR_DENIED);
    pki_key_free(other.key);
    pki_key_free(third.key);
    end(&c);
}

/* The user "own" links the account to the device that a code admitted. */
static void begin_linked(struct company *c, struct fsm_world *w, unsigned level, struct admin *own)
{
    begin_at(c, w, level);
    see_key(c);
    admin_make(w, 1, "own", "", "", own);
    fsm_must(w, sign_in(c, own, &(struct says){.head = NULL}));
}

static void expect_login_as(struct company *c, const char *login)
{
    fsm_must(c->w, log_in_on_new_device(c));
    assert_string_equal(fsm_doc_text(c->w, "login"), login);
}

static void test_a_reset_ends_a_linked_account_and_keeps_a_primary_one(void **state)
{
    struct company c;
    struct admin own;
    begin_linked(&c, *state, fsm_levels(), &own);
    expect_login_as(&c, "own");
    reset(&c, own.user);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 0);
    expect_login_as(&c, "ana.b");
    fsm_check_refused(
        c.w, "a primary account",
        fsm_do(c.w, CMD_USER_UNLINK, &(struct user_unlink){.user_id = user_named(&c, "ana.b")}),
        -ERR_NOT_FOUND);
    fsm_must(c.w, fsm_do(c.w, CMD_USER_REMOVE, &(struct user_remove){.user_id = own.user}));
    reset(&c, user_named(&c, "ana.b"));
    expect_login_as(&c, "ana.b");
    pki_key_free(own.key);
    end(&c);
}

static void test_unlinking_ends_the_logins_of_the_account_and_no_others(void **state)
{
    struct company c;
    struct admin own;
    begin_linked(&c, *state, fsm_levels(), &own);
    expect_login_as(&c, "own");
    fsm_must(c.w, fsm_do(c.w, CMD_USER_UNLINK,
                         &(struct user_unlink){.user_id = own.user, .idp_id = c.idp}));
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM admin_devices WHERE (idp_id IS NULL) ="
                                    " (trust_state = 'known')"),
                     2);
    expect_login_as(&c, "ana.b");
    pki_key_free(own.key);
    end(&c);
}

static void test_the_unlinked_account_of_a_disabled_user_is_banned(void **state)
{
    struct company c;
    struct admin own;
    begin_linked(&c, *state, fsm_levels(), &own);
    disable(&c, own.user);
    reset(&c, own.user);
    fsm_check_refused(c.w, "as a new user", log_in_on_new_device(&c), -ERR_DENIED);
    pki_key_free(own.key);
    end(&c);
}

static void test_the_raise_to_level_30_ends_a_link_that_survived_a_reset(void **state)
{
    struct company c;
    struct admin own;
    begin_linked(&c, *state, LEVEL_29, &own);
    reset(&c, own.user);
    expect_login_as(&c, "own");
    fsm_world_raise(c.w);
    expect_login_as(&c, "ana.b");
    pki_key_free(own.key);
    end(&c);
}

static void test_the_raise_to_level_30_keeps_other_links(void **state)
{
    struct company c;
    struct admin own;
    begin_linked(&c, *state, LEVEL_29, &own);
    replace_provider(&c, 2, ISSUER);
    fsm_world_raise(c.w);
    expect_login_as(&c, "own");
    pki_key_free(own.key);
    end(&c);
}

static void test_a_ban_of_an_unknown_issuer_still_counts(void **state)
{
    struct company c;
    begin_at(&c, *state, LEVEL_29);
    see_key(&c);
    fsm_must(c.w, log_in_on_new_device(&c));
    remove_user(&c, "ana.b");
    replace_provider(&c, 2, ISSUER);
    assert_int_equal(db_exec(fsm_db(c.w->fsm),
                             "UPDATE cluster_audit_events SET event_type = 'idp_changed'"
                             " WHERE event_type = 'idp_deleted'",
                             NULL),
                     0);
    fsm_world_raise(c.w);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM idp_people WHERE issuer IS NULL"), 1);
    fsm_check_refused(c.w, "removed", log_in_on_new_device(&c), -ERR_DENIED);
    end(&c);
}

static void test_a_service_account_cannot_link_an_account(void **state)
{
    struct company c;
    struct admin job = {.login = "ci", .device = fsm_fake_id(22, 1)};
    const uint8_t key[32] = {7};
    begin(&c, *state);
    see_key(&c);
    fsm_must(c.w, fsm_do(c.w, CMD_USER_CREATE,
                         &(struct user_create){.user_id = fsm_fake_id(20, 1),
                                               .login = blob_str("ci"),
                                               .code_id = fsm_fake_id(21, 1),
                                               .code_hash = blob_of(key, sizeof key),
                                               .code_expires_at_ms = c.w->now_ms + FSM_HOUR,
                                               .robot = true}));
    fsm_must(c.w, admin_bind(c.w, &job, key, 0));
    assert_int_equal(sign_in(&c, &job, &(struct says){.head = NULL}), -ERR_DENIED);
    assert_string_equal(fsm_doc_text(c.w, "reason"), "service_account_cannot_link");
    pki_key_free(job.key);
    end(&c);
}

static void test_the_groups_of_a_linked_account_count_only_during_its_login(void **state)
{
    struct company c;
    struct admin own;
    begin_linked(&c, *state, fsm_levels(), &own);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 0);
    expect_login_as(&c, "own");
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 1);
    assert_false(leases_overdue(c.w->fsm, c.w->now_ms + 11 * FSM_HOUR));
    c.w->now_ms += 13 * FSM_HOUR;
    assert_true(leases_overdue(c.w->fsm, c.w->now_ms));
    struct cmd expire = fsm_envelope(c.w, CMD_LEASE_EXPIRE);
    expire.actor_kind = blob_str(ACTOR_SYSTEM);
    fsm_must(c.w, fsm_do_cmd(c.w, expire, &(struct lease_expire){.before_ms = c.w->now_ms}));
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM team_members"), 0);
    assert_false(leases_overdue(c.w->fsm, c.w->now_ms));
    pki_key_free(own.key);
    end(&c);
}

static void test_a_changed_provider_keeps_its_users_and_unnamed_settings(void **state)
{
    struct company c;
    struct admin ana = {.login = ""};
    begin(&c, *state);
    see_key(&c);
    fsm_must(c.w, log_in_on_new_device(&c));
    fsm_check_refused(c.w, "no change",
                      fsm_do(c.w, CMD_IDP_SET, &(struct idp_set){.idp_id = c.idp}), -ERR_INVALID);
    fsm_must(c.w,
             fsm_do(c.w, CMD_IDP_SET, &(struct idp_set){.idp_id = c.idp, .ca = blob_str("UEVN")}));
    fsm_must(c.w, fsm_do(c.w, CMD_IDP_SET,
                         &(struct idp_set){.idp_id = c.idp, .client_id = blob_str("rap2")}));
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM idps WHERE ca = 'UEVN'"), 1);
    fsm_check_refused(c.w, "the previous client id", log_in_on_new_device(&c), -ERR_DENIED);
    fsm_must(c.w,
             fsm_do(c.w, CMD_IDP_SET, &(struct idp_set){.idp_id = c.idp, .ca = blob_str("none")}));
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM idps WHERE ca IS NULL"), 1);
    fsm_must(c.w, sign_in(&c, &ana, &(struct says){.audience = "\"rap2\""}));
    assert_string_equal(fsm_doc_text(c.w, "login"), "ana.b");
    pki_key_free(ana.key);
    end(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_users_and_bans_follow_the_issuer_to_a_new_provider),
        FSM_TEST(test_another_issuer_gets_neither_the_user_nor_the_ban),
        FSM_TEST(test_a_reset_ends_a_linked_account_and_keeps_a_primary_one),
        FSM_TEST(test_unlinking_ends_the_logins_of_the_account_and_no_others),
        FSM_TEST(test_the_unlinked_account_of_a_disabled_user_is_banned),
        FSM_TEST(test_the_raise_to_level_30_ends_a_link_that_survived_a_reset),
        FSM_TEST(test_the_raise_to_level_30_keeps_other_links),
        FSM_TEST(test_a_ban_of_an_unknown_issuer_still_counts),
        FSM_TEST(test_a_service_account_cannot_link_an_account),
        FSM_TEST(test_the_groups_of_a_linked_account_count_only_during_its_login),
        FSM_TEST(test_a_changed_provider_keeps_its_users_and_unnamed_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
