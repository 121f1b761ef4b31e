/* SCIM and the users who lost a linked account, were enabled by an administrator, or are the last owner. */
#include "lib/scim_checks.h"

#include "authority/nouns/access/lease.h"

/* Logs in with a new code, and links the account. */
static int link_after(struct company *c, const char *method, const char *login,
                      const struct says *s)
{
    static uint32_t serial;
    struct admin device;
    fsm_must(c->w, scim_log_in_with_code(c, method, login, ++serial, &device));
    const int rc = sign_in(c, &device, s);
    pki_key_free(device.key);
    return rc;
}

static void lose_laptop(struct company *c, const char *login)
{
    static unsigned serial;
    fsm_request_must(c->w, "user.disable", login, "{}");
    fsm_request_must(c->w, "user.reset", login, "{\"code_hash\":\"%064u\"}", ++serial);
    fsm_request_must(c->w, "user.enable", login, "{}");
}

static void expect_advice(struct company *c, const char *text, uint32_t commands)
{
    struct mp_reader r;
    assert_non_null(strstr(explain_denial(c, "ben"), text));
    mp_reader_init(&r, mp_find(buf_blob(&c->w->doc), "commands"));
    assert_int_equal(mp_get_array(&r, UINT32_MAX), commands);
}

static void test_only_the_former_user_can_link_a_banned_account_again(void **state)
{
    struct company *c = *state;
    fsm_must(c->w, link_after(c, "user.create", "ben", FRESH_TOKEN));
    lose_laptop(c, "ben");
    scim_recreate_provider(c, 2);
    expect_list(show(c, "users", "ben"), "former_accounts", "corp:42");
    assert_int_equal(scim_log_in(c, FRESH_TOKEN), -ERR_DENIED);
    assert_int_equal(link_after(c, "user.create", "eve", FRESH_TOKEN), -ERR_DENIED);
    fsm_must(c->w, link_after(c, "user.code", "ben", FRESH_TOKEN));
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    assert_string_equal(fsm_doc_text(c->w, "login"), "ben");
    expect_list(show(c, "users", "ben"), "former_accounts", NULL);

    /* The ban of the account's next user is not ben's to lift. */
    fsm_request_must(c->w, "user.unlink", "ben", "{}");
    fsm_must(c->w, link_after(c, "user.code", "eve", FRESH_TOKEN));
    fsm_request_must(c->w, "user.remove", "eve", "{}");
    assert_int_equal(link_after(c, "user.code", "ben", FRESH_TOKEN), -ERR_DENIED);
}

static void test_a_former_link_keeps_its_object_id_and_the_advice_follows_the_provider(void **state)
{
    struct company *c = *state;
    fsm_request_must(c->w, "idp.set", "corp", "{\"type\":\"entra\"}");
    fsm_request_must(c->w, "user.create", "",
                     "{\"name\":\"ci\",\"robot\":true,\"code_hash\":\"f%063d\"}", 0);
    fsm_must(c->w, link_after(c, "user.create", "ben", ENTRA_TOKEN));
    expect_list(show(c, "idps", "corp"), "scim_outside_users", NULL);
    lose_laptop(c, "ben");
    expect_list(show(c, "idps", "corp"), "scim_outside_users", "ben");
    const struct uuid entry = scim_create_user(c, "object-1");
    expect_list(show(c, "idps", "corp"), "scim_outside_users", NULL);

    scim_set_active(c, entry, false);
    expect_advice(c, "reactivate the account at the provider", 0);
    (void)show(c, "users", "ben");
    assert_string_equal(fsm_doc_text(c->w, "scim_state"), "deactivated");
    scim_set_active(c, entry, true);
    expect_advice(c, "unlinked the account", 1);

    c->w->now_ms += MINUTE;
    fsm_request_must(c->w, "user.enable", "ben", "{}");
    fsm_must(c->w, link_after(c, "user.code", "ben", ENTRA_TOKEN));
    scim_set_active(c, entry, false);
    scim_set_active(c, entry, true);
    expect_advice(c, "next SSO login", 0);
}

static void test_an_entry_reaches_its_user_after_its_external_id_changes(void **state)
{
    static const char *const wrong_ids[] = {"nickname", ""};
    struct company *c = *state;
    const struct uuid entry = scim_create_user(c, "42");
    const struct blob members = blob_of(&entry, sizeof entry);
    const struct uuid group = scim_create_group(c, "/dev", members);
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    for (size_t i = 0; i < ARRAY_SIZE(wrong_ids); i++) {
        (void)scim_must(c, &(struct scim_change){SCIM_USER, SCIM_UPDATE, entry,
                                                 SCIM_EXTERNAL_ID | SCIM_USER_NAME,
                                                 .external_id = blob_str(wrong_ids[i]),
                                                 .user_name = blob_str("renamed")});
        (void)scim_must(c,
                        &(struct scim_change){SCIM_GROUP, SCIM_UPDATE, group, .remove = members});
        assert_int_equal(fsm_count(c->w, "SELECT count(*) FROM team_members"), 0);
        scim_set_active(c, entry, false);
        assert_false(scim_is_user_active(c, "ana.b"));
        scim_set_active(c, entry, true);
        fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    }
    (void)scim_create_user(c, "42");
    scim_delete(c, SCIM_USER, entry);
    assert_true(scim_is_user_active(c, "ana.b"));
}

static void activate_with_id(struct company *c, struct uuid entry, const char *external_id)
{
    (void)scim_must(c, &(struct scim_change){SCIM_USER, SCIM_UPDATE, entry,
                                             SCIM_EXTERNAL_ID | SCIM_ACTIVE, .active = true,
                                             .external_id = blob_str(external_id)});
}

static void test_an_entry_that_passes_to_another_account_reactivates_no_earlier_one(void **state)
{
    struct company *c = *state;
    const struct uuid entry = scim_create_user(c, "42");
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    activate_with_id(c, entry, "nickname");
    for (int round = 0; round < 2; round++) {
        scim_set_active(c, entry, false);
        activate_with_id(c, entry, "successor");
        assert_int_equal(scim_log_in(c, FRESH_TOKEN), -ERR_SUSPENDED);
    }
}

static void test_a_spared_owner_shields_no_other_user_of_the_account(void **state)
{
    struct company *c = *state;
    fsm_request_must(c->w, "idp.set", "corp", "{\"type\":\"entra\"}");
    fsm_must(c->w, link_after(c, "user.create", "ben", ENTRA_TOKEN));
    fsm_request_must(c->w, "user.role_add", "ben", "{\"role\":\"owner\"}");
    fsm_request_must(c->w, "user.unlink", "ben", "{}");
    fsm_must(c->w, link_after(c, "user.create", "eve", FRESH_TOKEN));
    scim_set_active(c, scim_create_user(c, "object-1"), false);
    (void)scim_log_in(c, ENTRA_TOKEN); /* it reveals the object id of eve's account */
    assert_false(scim_is_user_active(c, "eve"));
    assert_true(scim_is_user_active(c, "ben"));
}

static void test_an_override_covers_one_user_and_one_deactivation(void **state)
{
    struct company *c = *state;
    const struct uuid entry = scim_create_user(c, "42");
    fsm_must(c->w, link_after(c, "user.create", "ben", FRESH_TOKEN));
    scim_set_active(c, entry, false);
    fsm_request_must(c->w, "user.enable", "ben", "{}");
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    assert_string_equal(fsm_doc_text(c->w, "login"), "ben");
    assert_int_equal(mp_find_int(show(c, "idps", "corp"), "scim_blocked_count"), 0);

    fsm_request_must(c->w, "user.unlink", "ben", "{}");
    assert_int_equal(scim_log_in(c, FRESH_TOKEN), -ERR_SUSPENDED);
    assert_int_equal(link_after(c, "user.create", "eve", FRESH_TOKEN), -ERR_SUSPENDED);
    scim_set_active(c, entry, false);
    assert_false(scim_is_user_active(c, "ben"));
}

static void test_the_last_owner_is_disabled_when_another_can_log_in(void **state)
{
    struct company *c = *state;
    struct admin second;
    const struct uuid entry = scim_create_user(c, "42");
    fsm_must(c->w, link_after(c, "user.create", "ben", FRESH_TOKEN));
    fsm_request_must(c->w, "user.role_add", "ben", "{\"role\":\"owner\"}");
    scim_set_active(c, entry, false);
    scim_set_active(c, entry, true);
    expect_alert(c, NULL);
    scim_delete(c, SCIM_USER, entry);
    c->w->now_ms += 48 * FSM_HOUR;
    fsm_request_must(c->w, "user.unlink", "ben", "{}");
    fsm_request_must(c->w, "idp.delete", "corp", "%s", "");
    scim_expire(c);
    assert_false(leases_overdue(c->w->fsm, c->w->now_ms));
    expect_alert(c, "scim_last_owner");

    admin_make(c->w, 1, "second", "owner", "", &second);
    assert_true(leases_overdue(c->w->fsm, c->w->now_ms));
    scim_expire(c);
    assert_false(scim_is_user_active(c, "ben"));
    expect_alert(c, NULL);
    pki_key_free(second.key);
}

static void test_the_upgrade_applies_the_deactivations_that_missed_a_reset_user(void **state)
{
    static const char *const logins[] = {"missed", "overridden", "employed"};
    struct company c;
    begin_at(&c, *state, LEVEL_31);
    see_key(&c);
    fsm_must(c.w, scim_set_token(&c, SCIM_TEST_TOKEN));
    for (size_t i = 0; i < ARRAY_SIZE(logins); i++) {
        fsm_must(c.w,
                 link_after(&c, "user.create", logins[i], &(struct says){.subject = logins[i]}));
    }
    lose_laptop(&c, "missed");
    lose_laptop(&c, "employed");
    c.w->now_ms += MINUTE;
    scim_set_active(&c, scim_create_user(&c, "missed"), false);
    scim_set_active(&c, scim_create_user(&c, "overridden"), false);
    lose_laptop(&c, "overridden");
    assert_true(scim_is_user_active(&c, "missed"));

    fsm_world_raise(c.w);
    scim_expire(&c);
    assert_false(scim_has_due_deactivation(c.w->fsm));
    assert_false(scim_is_user_active(&c, "missed"));
    assert_true(scim_is_user_active(&c, "overridden"));
    fsm_must(c.w, link_after(&c, "user.code", "employed", &(struct says){.subject = "employed"}));
    end(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCIM_TEST(test_only_the_former_user_can_link_a_banned_account_again),
        SCIM_TEST(test_a_former_link_keeps_its_object_id_and_the_advice_follows_the_provider),
        SCIM_TEST(test_an_entry_reaches_its_user_after_its_external_id_changes),
        SCIM_TEST(test_an_entry_that_passes_to_another_account_reactivates_no_earlier_one),
        SCIM_TEST(test_a_spared_owner_shields_no_other_user_of_the_account),
        SCIM_TEST(test_an_override_covers_one_user_and_one_deactivation),
        SCIM_TEST(test_the_last_owner_is_disabled_when_another_can_log_in),
        FSM_TEST(test_the_upgrade_applies_the_deactivations_that_missed_a_reset_user),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
