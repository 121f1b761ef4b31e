/* What SCIM changes do to users, teams and logins. The account "42" is the user ana.b. */
#include "lib/scim_checks.h"

#define MEMBERS(id) blob_of((id).b, sizeof(id).b)

static int64_t count_active(struct company *c)
{
    return fsm_count(c->w, "SELECT count(*) FROM admin_users WHERE status = 'active'");
}

static int64_t count_members(struct company *c)
{
    return fsm_count(c->w, "SELECT count(*) FROM team_members");
}

static void expect_blocked(struct company *c, const struct says *s)
{
    fsm_check_refused(c->w, "a blocked account", scim_log_in(c, s), -ERR_SUSPENDED);
}

static void test_deactivation_ends_all_access_and_names_its_cause(void **state)
{
    struct company *c = *state;
    struct admin ana = {.login = "ana.b"};
    const int64_t events = fsm_count(c->w, "SELECT count(*) FROM cluster_audit_events");
    const struct uuid row = scim_create_user(c, "42");
    assert_int_equal(fsm_count(c->w, "SELECT count(*) FROM cluster_audit_events"), events);
    assert_int_equal(count_active(c), 0);
    fsm_must(c->w, sign_in(c, &ana, FRESH_TOKEN));
    fsm_must(c->w, fsm_request_lease(c->w, &ana, "db"));
    fsm_make_resource(c->w, 2, "vault", c->nodes[1]);
    fsm_request_must(c->w, "grant.create", "",
                     "{\"user\":\"ana.b\",\"resource\":\"vault\",\"approval\":true}");
    fsm_must(c->w, fsm_request(c->w, &ana, "access.request", "",
                               "{\"resource\":\"vault\",\"reason\":\"audit\"}"));
    fsm_request_must(c->w, "user.code", "ana.b", "{\"code_hash\":\"%064d\"}", 1);
    fsm_request_must(c->w, "team.create", "", "{\"name\":\"manual\"}");
    fsm_request_must(c->w, "team.add", "manual", "{\"user\":\"ana.b\"}");

    scim_set_active(c, row, false);
    scim_set_active(c, row, false);
    assert_int_equal(count_active(c), 0);
    assert_int_equal(count_members(c), 1);
    assert_int_equal(
        fsm_count(c->w, "SELECT count(*) FROM (SELECT 1 FROM service_channel_leases UNION ALL"
                        " SELECT 1 FROM admin_devices WHERE trust_state <> 'revoked' UNION ALL"
                        " SELECT 1 FROM admin_login_codes UNION ALL"
                        " SELECT 1 FROM access_requests WHERE ended_at IS NULL)"),
        0);
    assert_int_equal(fsm_count(c->w,
                               "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                               " 'user_disabled' AND actor_kind = 'scim' AND actor_id = 'corp'"),
                     1);
    (void)show(c, "users", "ana.b");
    assert_string_equal(fsm_doc_text(c->w, "disabled_by"), "scim");
    assert_string_equal(fsm_doc_text(c->w, "scim_state"), "deactivated");
    expect_blocked(c, FRESH_TOKEN);
    assert_int_equal(renew(c, &ana, FRESH_TOKEN), -ERR_NOT_LOGGED_IN);
    assert_non_null(strstr(explain_denial(c, "ana.b"), "SCIM"));
    pki_key_free(ana.key);
}

static void test_reactivation_needs_a_later_token_and_respects_the_administrator(void **state)
{
    struct company *c = *state;
    const struct uuid row = scim_create_user(c, "42");
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    scim_set_active(c, row, false);
    scim_set_active(c, row, true);
    assert_int_equal(count_active(c), 0);
    fsm_check_refused(c->w, "an older token", scim_log_in(c, OLD_TOKEN), -ERR_EXPIRED);
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    assert_int_equal(count_active(c), 1);
    assert_int_equal(count_members(c), 1);

    for (int administrator_first = 0; administrator_first < 2; administrator_first++) {
        scim_set_active(c, row, administrator_first);
        fsm_request_must(c->w, "user.disable", "ana.b", "{}");
        scim_set_active(c, row, false);
        scim_set_active(c, row, true);
        expect_blocked(c, FRESH_TOKEN);
        (void)show(c, "users", "ana.b");
        assert_string_equal(fsm_doc_text(c->w, "disabled_by"), "scim,administrator");
        fsm_request_must(c->w, "user.enable", "ana.b", "{}");
        fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    }
}

static void test_a_block_outlives_its_row_its_token_and_its_provider(void **state)
{
    struct company *c = *state;
    struct uuid row = scim_create_user(c, "42");
    scim_set_active(c, row, false);
    expect_blocked(c, FRESH_TOKEN);
    (void)scim_must(c, &(struct scim_change){SCIM_USER, SCIM_UPDATE, row, SCIM_EXTERNAL_ID,
                                             .external_id = blob_str("43")});
    expect_blocked(c, &(struct says){.subject = "43"});
    scim_set_active(c, row, true);
    expect_blocked(c, FRESH_TOKEN);
    scim_delete(c, SCIM_USER, row);
    expect_blocked(c, &(struct says){.subject = "43"});
    row = scim_create_user(c, "44");

    const struct scim_change change = {SCIM_USER, SCIM_DELETE, .id = row};
    fsm_must(c->w, scim_set_token(c, "second token"));
    fsm_check_refused(c->w, "a replaced token", scim_send(c, &change), -ERR_DENIED);
    fsm_must(c->w, scim_set_token(c, NULL));
    fsm_check_refused(c->w, "SCIM is off", scim_send_to(c, "corp", "second token", &change),
                      -ERR_DENIED);
    expect_blocked(c, FRESH_TOKEN);

    (void)scim_set_token(c, SCIM_TEST_TOKEN);
    (void)scim_create_group(c, "/dev", MEMBERS(row));
    assert_false(scim_overdue(fsm_db(c->w->fsm), c->w->now_ms));
    fsm_request_must(c->w, "idp.delete", "corp", "%s", "");
    assert_true(scim_overdue(fsm_db(c->w->fsm), c->w->now_ms));
    scim_expire(c);
    assert_int_equal(
        fsm_count(c->w,
                  "SELECT count(*) + (SELECT count(*) FROM scim_members) FROM scim_resources"),
        0);
    c->idp = fsm_fake_id(35, 2);
    fsm_must(c->w, fsm_do(c->w, CMD_IDP_CREATE,
                          &(struct idp_create){c->idp, blob_str("corp"), blob_str(ISSUER),
                                               .client_id = blob_str("rap")}));
    see_key(c);
    expect_blocked(c, FRESH_TOKEN);
}

static void test_a_user_who_is_created_again_can_log_in_unless_another_provider_objects(
    void **state)
{
    struct company *c = *state;
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    scim_delete(c, SCIM_USER, scim_create_user(c, "42"));
    const struct uuid row = scim_create_user(c, "42");
    assert_int_equal(count_active(c), 0);
    fsm_check_refused(c->w, "an older token", scim_log_in(c, OLD_TOKEN), -ERR_EXPIRED);
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));

    scim_set_active(c, row, false);
    struct company second = *c;
    second.idp = fsm_fake_id(35, 2);
    fsm_must(c->w, fsm_do(c->w, CMD_IDP_CREATE,
                          &(struct idp_create){second.idp, blob_str("second"), blob_str(ISSUER),
                                               .client_id = blob_str("other")}));
    fsm_must(c->w, scim_set_token(&second, SCIM_TEST_TOKEN));
    const struct scim_change create = {SCIM_USER, SCIM_CREATE,
                                       .set = SCIM_USER_NAME | SCIM_EXTERNAL_ID,
                                       .user_name = blob_str("ana"), .external_id = blob_str("42")};
    fsm_must(c->w, scim_send_to(c, "second", SCIM_TEST_TOKEN, &create));
    expect_blocked(c, FRESH_TOKEN);
    scim_set_active(c, row, true);
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
}

static void test_a_linked_account_blocks_every_login_and_only_the_cluster_lifts_it(void **state)
{
    struct company *c = *state;
    struct admin ben, boss, again = {.login = "ben"};
    struct soft_passkey passkey;
    soft_passkey_init(&passkey, SOFT_RSA);
    fsm_request_must(c->w, "organization.set", "acme", "{\"name\":\"Acme\"}");
    admin_make(c->w, 1, "ben", "organization_user", "acme", &ben);
    admin_make(c->w, 2, "boss", "organization_admin", "acme", &boss);
    fsm_must(c->w, sign_in(c, &ben, FRESH_TOKEN));
    fsm_request_must(c->w, "device.accredit", "ben%2Flaptop", "{}");
    fsm_must(c->w, fsm_request_passkey(c->w, &ben, &passkey));
    fsm_must(c->w, fsm_request(c->w, &boss, "user.disable", "ben", "{}"));

    scim_delete(c, SCIM_USER, scim_create_user(c, "42"));
    assert_int_equal(fsm_request(c->w, &boss, "user.enable", "ben", "{}"), -ERR_DENIED);
    assert_int_equal(fsm_request(c->w, &boss, "idp.unblock", "corp", "{\"since\":\"1h\"}"),
                     -ERR_DENIED);
    fsm_request_must(c->w, "policy.apply", "", "%s",
                     "version: 1\npolicy: main\nusers:\n  ben: {}\n");
    ben.passkey = &passkey;
    assert_int_equal(fsm_request_sign_in(c->w, &ben, &again), -ERR_SUSPENDED);
    pki_key_free(again.key);
    fsm_request_must(c->w, "user.enable", "ben", "{}");
    fsm_must(c->w, fsm_request_sign_in(c->w, &ben, &again));
    pki_key_free(again.key);
    soft_passkey_fini(&passkey);
    pki_key_free(ben.key);
    pki_key_free(boss.key);
}

static void test_a_removal_ends_mapped_memberships_and_older_tokens(void **state)
{
    struct company *c = *state;
    const struct uuid row = scim_create_user(c, "42");
    const struct uuid group = scim_create_group(c, "/dev", MEMBERS(row));
    const struct scim_change removals[] = {
        {SCIM_GROUP, SCIM_UPDATE, group, .remove = MEMBERS(row)},
        {SCIM_GROUP, SCIM_UPDATE, group, .set = SCIM_MEMBERS},
        {SCIM_GROUP, SCIM_UPDATE, group, SCIM_DISPLAY_NAME, .display_name = blob_str("*")},
        {SCIM_GROUP, SCIM_DELETE, .id = group}};
    const struct scim_change restore = {SCIM_GROUP,
                                        SCIM_UPDATE,
                                        group,
                                        SCIM_DISPLAY_NAME | SCIM_MEMBERS,
                                        .display_name = blob_str("/dev"),
                                        .add = MEMBERS(row)};
    fsm_request_must(c->w, "team.create", "", "{\"name\":\"all\",\"idp\":\"corp\"}");
    fsm_request_must(c->w, "user.create", "", "{\"name\":\"ben\",\"code_hash\":\"%064d\"}", 1);
    fsm_request_must(c->w, "team.add", "dev", "{\"user\":\"ben\"}");
    for (size_t i = 0; i < ARRAY_SIZE(removals); i++) {
        struct admin ana = {.login = ""};
        c->w->now_ms += 2 * MINUTE;
        fsm_must(c->w, sign_in(c, &ana, FRESH_TOKEN));
        fsm_must(c->w, fsm_request_lease(c->w, &ana, "db"));
        pki_key_free(ana.key);
        (void)scim_must(c, &restore);
        assert_int_equal(count_members(c), 3);
        (void)scim_must(c, &removals[i]);
        assert_int_equal(count_members(c), 2);
        assert_int_equal(fsm_count(c->w, "SELECT count(*) FROM service_channel_leases"), 0);
        (void)scim_send(c, &restore);
        fsm_must(c->w, scim_log_in(c, OLD_TOKEN));
        assert_int_equal(count_members(c), 2);
    }
    scim_expire(c);
    assert_int_equal(fsm_count(c->w, "SELECT count(*) FROM scim_removals"), 2);
    c->w->now_ms += 30 * MINUTE;
    scim_expire(c);
    assert_int_equal(fsm_count(c->w, "SELECT count(*) FROM scim_removals"), 0);
}

static void test_a_removal_by_object_id_spares_other_users_and_manual_members(void **state)
{
    struct company *c = *state;
    const struct uuid rows[] = {scim_create_user(c, "42"), scim_create_user(c, "43"),
                                scim_create_user(c, "44")};
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    fsm_must(c->w, scim_log_in(c, &(struct says){.subject = "43"}));
    fsm_request_must(c->w, "team.remove", "dev", "{\"user\":\"ana.b-2\"}");
    fsm_request_must(c->w, "team.add", "dev", "{\"user\":\"ana.b-2\"}");
    const struct uuid group = scim_must(
        c, &(struct scim_change){
               SCIM_GROUP, SCIM_CREATE, .set = SCIM_EXTERNAL_ID | SCIM_DISPLAY_NAME,
               .external_id = blob_str("/dev"), .display_name = blob_str("Developers")});
    (void)scim_must(c, &(struct scim_change){SCIM_GROUP, SCIM_UPDATE, group, SCIM_DISPLAY_NAME,
                                             .display_name = blob_str("Engineers")});
    assert_int_equal(count_members(c), 2);
    (void)scim_must(c, &(struct scim_change){SCIM_GROUP, SCIM_UPDATE, group,
                                             .remove = blob_of(rows, sizeof rows)});
    assert_int_equal(count_members(c), 1);
    assert_int_equal(scim_log_in(c, &(struct says){.subject = "44", .age_ms = MINUTE}),
                     -ERR_DENIED);
    fsm_must(c->w, scim_log_in(c, &(struct says){.subject = "45", .age_ms = MINUTE}));
    assert_int_equal(count_members(c), 2);
}

static void test_only_entra_matches_by_oid_and_a_renewal_reveals_the_block(void **state)
{
    struct company *c = *state;
    struct admin ana = {.login = ""};
    const struct uuid row = scim_create_user(c, "object-1");
    fsm_must(c->w, sign_in(c, &ana, ENTRA_TOKEN));
    scim_set_active(c, row, false);
    fsm_request_must(c->w, "idp.set", "corp", "{\"type\":\"entra\"}");
    assert_int_equal(count_active(c), 1);
    expect_list(show(c, "idps", "corp"), "scim_waiting_users", "ana.b");

    c->w->now_ms += MINUTE;
    fsm_must(c->w, renew(c, &ana, ENTRA_TOKEN));
    assert_true(mp_find_bool(buf_blob(&c->w->doc), SCIM_RESULT_BLOCKED));
    assert_int_equal(count_active(c), 0);
    assert_int_equal(
        fsm_count(c->w, "SELECT count(*) FROM admin_devices WHERE trust_state <> 'revoked'"), 0);
    expect_blocked(c, FRESH_TOKEN); /* without the claim */
    scim_set_active(c, row, true);
    fsm_must(c->w, scim_log_in(c, ENTRA_TOKEN));
    expect_list(show(c, "idps", "corp"), "scim_unmatched_users", NULL);

    /* The first login stores the claim. */
    fsm_must(c->w,
             scim_log_in(c, &(struct says){.subject = "43",
                                           .more = ",\"oid\":\"object-2\",\"groups\":[\"/dev\"]"}));
    assert_int_equal(count_active(c), 2);
    scim_set_active(c, scim_create_user(c, "object-2"), false);
    assert_int_equal(count_active(c), 1);
    pki_key_free(ana.key);
}

static void test_the_last_owner_who_can_log_in_is_spared(void **state)
{
    struct company *c = *state;
    struct admin second;
    const struct uuid row = scim_create_user(c, "42");
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    fsm_request_must(c->w, "user.role_add", "ana.b", "{\"role\":\"owner\"}");
    fsm_request_must(c->w, "user.create", "",
                     "{\"name\":\"invited\",\"role\":\"owner\",\"code_hash\":\"%064d\"}", 1);
    scim_set_active(c, row, false);
    assert_string_equal(fsm_doc_text(c->w, SCIM_RESULT_LAST_OWNER), "ana.b");
    scim_delete(c, SCIM_USER, row);
    assert_string_equal(fsm_doc_text(c->w, SCIM_RESULT_LAST_OWNER), "ana.b");
    assert_int_equal(fsm_count(c->w, "SELECT count(*) FROM scim_resources WHERE NOT active"), 1);
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    expect_alert(c, "scim_last_owner");

    admin_make(c->w, 1, "second", "owner", "", &second);
    scim_set_active(c, row, false);
    expect_blocked(c, FRESH_TOKEN);
    expect_alert(c, NULL);
    pki_key_free(second.key);
}

static void test_a_mass_deactivation_alerts_and_can_be_undone(void **state)
{
    static const char *const subjects[] = {"0", "1", "2", "3", "4", "5"};
    struct company *c = *state;
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        expect_alert(c, NULL);
        fsm_must(c->w, scim_log_in(c, &(struct says){.subject = subjects[i]}));
        scim_delete(c, SCIM_USER, scim_create_user(c, subjects[i]));
        c->w->now_ms += i == 0 ? 3 * FSM_HOUR : 0;
    }
    expect_alert(c, "scim_mass_deactivation");
    fsm_request_must(c->w, "idp.unblock", "corp", "{\"since\":\"2h\"}");
    assert_int_equal(mp_find_int(buf_blob(&c->w->doc), "accounts_count"), 5);
    expect_alert(c, NULL);
    assert_int_equal(count_active(c), 0);
    expect_blocked(c, &(struct says){.subject = "0"});
    fsm_must(c->w, scim_log_in(c, &(struct says){.subject = "1"}));
}

static void test_status_reports_what_scim_cannot_match(void **state)
{
    struct company *c = *state;
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    (void)scim_create_user(c, "ana.b@corp.example");
    (void)scim_create_group(c, "/DEV", blob_of(NULL, 0));
    struct blob doc = show(c, "idps", "corp");
    assert_string_equal(fsm_doc_text(c->w, "scim"), "on");
    assert_string_not_equal(fsm_doc_text(c->w, "scim_request_at"), "");
    assert_int_equal(mp_find_int(doc, "scim_users_count"), 1);
    expect_list(doc, "scim_unmatched_users", "ana.b");
    expect_list(doc, "scim_waiting_users", NULL);
    expect_list(doc, "scim_unmatched_teams", "dev");

    c->w->now_ms += FSM_HOUR - c->w->now_ms % FSM_HOUR;
    expect_alert(c, NULL);
    c->w->now_ms += 25 * FSM_HOUR;
    expect_alert(c, NULL); /* the login has expired */
    fsm_must(c->w, scim_log_in(c, FRESH_TOKEN));
    expect_alert(c, "scim_unmatched_users");
    (void)scim_create_user(c, "42");
    (void)scim_create_group(c, "/dev", blob_of(NULL, 0));
    expect_alert(c, NULL);
    doc = show(c, "idps", "corp");
    expect_list(doc, "scim_unmatched_users", NULL);
    expect_list(doc, "scim_unmatched_teams", NULL);
}

/* Leaves the first item in w->doc, and returns the total or an error. */
static int64_t read_first(struct company *c, const struct scim_query *q)
{
    struct errmsg em = ERRMSG_INIT;
    struct scim_directory d;
    struct buf query, page;
    struct mp_writer w;
    struct mp_reader r;
    assert_int_equal(scim_directory_open(c->w->fsm, blob_str("corp"), blob_of(NULL, 0), &d), 0);
    buf_init(&query, 1024);
    buf_init(&page, 65536);
    mp_writer_init(&w, &page);
    msg_encode(&scim_query_desc, q, &query);
    const int rc = scim_directory_read(fsm_db(c->w->fsm), &d, buf_blob(&query), &w, &em);
    const int64_t total = mp_find_int(buf_blob(&page), "total");
    mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
    const struct blob first = mp_get_array(&r, SCIM_PAGE_MAX) > 0 ? mp_skip(&r) : blob_of(NULL, 0);
    buf_clear(&c->w->doc);
    buf_add(&c->w->doc, first.data, first.len);
    buf_fini(&query);
    buf_fini(&page);
    return rc != 0 ? rc : total;
}

static void test_the_directory_reads_back_what_was_written(void **state)
{
    struct company *c = *state;
    char text[UUID_TEXT_MAX];
    const struct uuid ana = scim_create_user(c, "Ana"), ben = scim_create_user(c, "Ben");
    const struct uuid group = scim_create_group(c, "Staff", MEMBERS(ana));
    (void)scim_must(c, &(struct scim_change){SCIM_USER, SCIM_UPDATE, ben, SCIM_EMAIL,
                                             .email = blob_str("b@corp.example")});
    assert_int_equal(read_first(c, &(struct scim_query){SCIM_USER, .filter = SCIM_USER_NAME,
                                                        .value = blob_str("BEN"), .count = 9}),
                     1);
    assert_string_equal(fsm_doc_text(c->w, "email"), "b@corp.example");
    assert_string_equal(fsm_doc_text(c->w, "external_id"), "Ben");
    assert_int_equal(read_first(c, &(struct scim_query){SCIM_USER, .filter = SCIM_EXTERNAL_ID,
                                                        .value = blob_str("BEN")}),
                     0);
    assert_int_equal(read_first(c, &(struct scim_query){SCIM_USER, .offset = 1, .count = 1}), 2);
    assert_string_equal(fsm_doc_text(c->w, "user_name"), "Ben");
    assert_int_equal(read_first(c, &(struct scim_query){SCIM_USER, .id = group}), -ERR_NOT_FOUND);

    const struct uuid added[] = {ben, group, ben};
    (void)scim_must(c, &(struct scim_change){SCIM_GROUP, SCIM_UPDATE, group,
                                             .add = blob_of(added, sizeof added)});
    scim_delete(c, SCIM_USER, ana);
    assert_int_equal(read_first(c, &(struct scim_query){SCIM_GROUP, group, .with_members = true}),
                     1);
    expect_list(buf_blob(&c->w->doc), "members", fsm_id(&ben, text));

    const struct {
        struct scim_change change;
        int rc;
    } refusals[] = {{{SCIM_USER, SCIM_CREATE, .set = SCIM_USER_NAME, .user_name = blob_str("bEN")},
                     -ERR_EXISTS},
                    {{SCIM_USER, SCIM_CREATE, .set = SCIM_USER_NAME | SCIM_EXTERNAL_ID,
                      .user_name = blob_str("x"), .external_id = blob_str("Ben")},
                     -ERR_EXISTS},
                    {{SCIM_GROUP, SCIM_CREATE, .set = SCIM_MEMBERS}, -ERR_INVALID},
                    {{SCIM_USER, SCIM_UPDATE, ben, .set = SCIM_USER_NAME}, -ERR_INVALID},
                    {{SCIM_GROUP, SCIM_UPDATE, group, .add = blob_str("short")}, -ERR_INVALID},
                    {{SCIM_USER, SCIM_DELETE, .id = ana}, -ERR_NOT_FOUND}};
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
        fsm_check_refused(c->w, "a change", scim_send(c, &refusals[i].change), refusals[i].rc);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCIM_TEST(test_deactivation_ends_all_access_and_names_its_cause),
        SCIM_TEST(test_reactivation_needs_a_later_token_and_respects_the_administrator),
        SCIM_TEST(test_a_block_outlives_its_row_its_token_and_its_provider),
        SCIM_TEST(test_a_user_who_is_created_again_can_log_in_unless_another_provider_objects),
        SCIM_TEST(test_a_linked_account_blocks_every_login_and_only_the_cluster_lifts_it),
        SCIM_TEST(test_a_removal_ends_mapped_memberships_and_older_tokens),
        SCIM_TEST(test_a_removal_by_object_id_spares_other_users_and_manual_members),
        SCIM_TEST(test_only_entra_matches_by_oid_and_a_renewal_reveals_the_block),
        SCIM_TEST(test_the_last_owner_who_can_log_in_is_spared),
        SCIM_TEST(test_a_mass_deactivation_alerts_and_can_be_undone),
        SCIM_TEST(test_status_reports_what_scim_cannot_match),
        SCIM_TEST(test_the_directory_reads_back_what_was_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
