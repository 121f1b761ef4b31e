/* What the issuer of an identity provider implies: its type, and for Google a second form in ID tokens. */
#include "lib/fsm_company.h"

#include "authority/state/provider.h"
#include "lib/fsm_request.h"
#include "wire/messages/oidc_issuer.h"

static void test_only_the_parsed_host_makes_a_type_certain(void **state)
{
    static const struct {
        const char *issuer;
        struct oidc_issuer_guess expected;
    } rows[] = {
        {"https://accounts.google.com", {"google", true}},
        {"https://Accounts.Google.com:443/", {"google", true}},
        {"https://login.microsoftonline.com/0a1b/v2.0", {"entra", true}},
        {"https://login.microsoftonline.us/0a1b/v2.0", {"entra", true}},
        {"https://corp.okta.com", {"okta", true}},
        {"https://corp.oktapreview.com/oauth2/default", {"okta", true}},
        {"https://corp.okta-emea.com/oauth2/aus1", {"okta", true}},
        {"https://gitlab.com", {"gitlab", true}},
        {"https://sts.windows.net/0a1b/", {"entra", false}},
        {"https://login.corp.example/oauth2/default", {"okta", false}},
        {"https://login.corp.example:8443/auth/realms/staff", {"keycloak", false}},
        {"https://auth.corp.example/application/o/rap/", {"authentik", false}},
        {"http://127.0.0.1:5556/dex", {"dex", false}},
        {"https://gitlab.com.corp.example", {"gitlab", false}},
        {"https://accounts.google.com.corp.example", {"", false}},
        {"https://accounts.google.com@corp.example", {"", false}},
        {"https://accounts.google.com:8443", {"", false}},
        {"https://accounts.google.com/other", {"", false}},
        {"http://accounts.google.com", {"", false}},
        {"https://corp.example/accounts.google.com", {"", false}},
        {"https://corp.example/x.okta.com", {"", false}},
        {"https://corp.example?x.okta.com", {"", false}},
        {"https://notokta.com", {"", false}},
        {"https://corp.okta.com.example", {"", false}},
        {"https://corp.example/index", {"", false}},
        {"accounts.google.com", {"", false}},
        {"", {"", false}},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct oidc_issuer_guess *guess = oidc_issuer_guess(blob_str(rows[i].issuer));
        if (strcmp(guess->type, rows[i].expected.type) != 0 ||
            guess->certain != rows[i].expected.certain) {
            fail_msg("%s: %s, %d", rows[i].issuer, guess->type, guess->certain);
        }
    }
}

/* part "": the last result has no warning. */
static void assert_warning(struct fsm_world *w, const char *part)
{
    const struct blob warnings = mp_find(buf_blob(&w->doc), "warnings");
    if (part[0] == '\0' ? warnings.len > 0
                        : warnings.len == 0 ||
                              memmem(warnings.data, warnings.len, part, strlen(part)) == NULL) {
        fail_msg("expected \"%s\" in \"%.*s\"", part, (int)warnings.len,
                 (const char *)warnings.data);
    }
}

static void test_a_well_known_issuer_selects_its_preset_from_level_31_on(void **state)
{
    static const char keycloak[] = "https://login.corp.example/realms/staff";
    static const struct {
        unsigned level;
        const char *issuer, *more, *type, *groups_claim, *warning;
    } rows[] = {
        {LEVEL_30, GOOGLE_ISSUER, "", "generic", "groups", "`rap sso set corp --type google`"},
        {LEVEL_31, GOOGLE_ISSUER, "", "google", "hd", "selects the type google"},
        {LEVEL_31, GOOGLE_ISSUER, ",\"groups_claim\":\"own\"", "google", "own", "selects"},
        {LEVEL_31, GOOGLE_ISSUER, ",\"type\":\"google\"", "google", "hd", ""},
        {LEVEL_31, GOOGLE_ISSUER, ",\"type\":\"generic\"", "generic", "groups", "--type google"},
        {LEVEL_31, GOOGLE_ISSUER, ",\"type\":\"okta\"", "okta", "groups",
         "belongs to the type google"},
        {LEVEL_31, "https://gitlab.com", "", "gitlab", "groups_direct", "selects the type gitlab"},
        {LEVEL_31, keycloak, "", "generic", "groups", "suggests the type keycloak"},
        {LEVEL_31, keycloak, ",\"type\":\"generic\"", "generic", "groups", ""},
        {LEVEL_31, ISSUER, ",\"type\":\"google\"", "google", "hd", "Google's issuer is"},
        {LEVEL_31, ISSUER, "", "generic", "groups", ""},
    };
    struct fsm_world *w = *state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (fsm_level(w->fsm) < rows[i].level) {
            fsm_world_raise_to(w, rows[i].level);
        }
        fsm_request_must(w, "idp.create", "",
                         "{\"name\":\"corp\",\"client_id\":\"rap\",\"issuer\":\"%s\"%s}",
                         rows[i].issuer, rows[i].more);
        assert_string_equal(fsm_doc_text(w, "type"), rows[i].type);
        assert_string_equal(fsm_doc_text(w, "groups_claim"), rows[i].groups_claim);
        assert_warning(w, rows[i].warning);
        fsm_request_must(w, "idp.set", "corp", "{\"type\":\"dex\"}");
        assert_warning(w, strcmp(rows[i].issuer, ISSUER) == 0 ? "" : "the type is dex, but");
        fsm_request_must(w, "idp.delete", "corp", "{}");
    }
}

static int log_in_as(struct company *c, const char *idp, const char *issuer)
{
    struct admin device = {.login = ""};
    char *json = xasprintf("{\"idp\":\"%s\",\"name\":\"laptop\"}", idp);
    const int rc = sign_in_at(c, &device, &(struct says){.issuer = issuer}, "/v1/login/provider",
                              json);
    pki_key_free(device.key);
    free(json);
    return rc;
}

static int step_up_as(struct company *c, const char *issuer)
{
    static const uint8_t request_hash[PKI_HASH_BYTES];
    char user_id[UUID_TEXT_MAX], claims[64];
    struct errmsg em = ERRMSG_INIT;
    struct db *db = fsm_db(c->w->fsm);
    struct buf nonce, token, header;
    assert_int_equal(
        fsm_one_text(db_prepare(db, "SELECT user_id FROM idp_people"), user_id, sizeof user_id), 1);
    buf_init(&nonce, ID_TOKEN_NONCE_MAX);
    buf_init(&token, ID_TOKEN_MAX);
    buf_init(&header, PERSON_TOUCH_MAX);
    b64url_encode(blob_of(request_hash, sizeof request_hash), &nonce);
    (void)snprintf(claims, sizeof claims, ",\"auth_time\":%lld", (long long)(c->w->now_ms / 1000));
    write_token(c, &(struct admin){.login = ""},
                &(struct says){.issuer = issuer, .nonce = buf_cstr(&nonce), .more = claims},
                &token);
    buf_addf(&header, PROVIDER_TOUCH "%s", buf_cstr(&token));
    const int rc = provider_step_up(db, fsm_level(c->w->fsm), c->w->now_ms, user_id,
                                    buf_blob(&header), request_hash, &em);
    buf_fini(&nonce);
    buf_fini(&token);
    buf_fini(&header);
    return rc;
}

static void test_both_issuer_forms_of_google_are_one_account_from_level_31_on(void **state)
{
    struct company c;
    begin_at(&c, *state, LEVEL_30);
    see_key(&c);
    c.idp = fsm_fake_id(35, 2);
    fsm_must(c.w, fsm_do(c.w, CMD_IDP_CREATE,
                         &(struct idp_create){.idp_id = c.idp,
                                              .name = blob_str("google"),
                                              .issuer = blob_str(GOOGLE_ISSUER),
                                              .client_id = blob_str("rap")}));
    see_key(&c);
    fsm_must(c.w, fsm_do(c.w, CMD_TEAM_CREATE,
                         &(struct team_create){.team_id = fsm_fake_id(34, 2),
                                               .name = blob_str("staff"),
                                               .idp_id = c.idp,
                                               .idp_group = blob_str("/dev")}));
    fsm_must(c.w, log_in_as(&c, "google", GOOGLE_ISSUER));
    assert_int_equal(log_in_as(&c, "google", GOOGLE_ISSUER_HOST), -ERR_DENIED);
    assert_int_equal(step_up_as(&c, GOOGLE_ISSUER_HOST), -ERR_TOUCH_WRONG);

    fsm_world_raise_to(c.w, LEVEL_31);
    fsm_must(c.w, log_in_as(&c, "google", GOOGLE_ISSUER_HOST));
    assert_int_equal(step_up_as(&c, GOOGLE_ISSUER_HOST), 0);
    assert_int_equal(fsm_count(c.w, "SELECT count(*) FROM idp_people"), 1);
    assert_int_equal(log_in_as(&c, "google", "http://" GOOGLE_ISSUER_HOST), -ERR_DENIED);
    assert_int_equal(log_in_as(&c, "corp", GOOGLE_ISSUER_HOST), -ERR_DENIED);
    assert_int_equal(log_in_as(&c, "corp", "login.corp.example"), -ERR_DENIED);
    end(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_parsed_host_makes_a_type_certain),
        FSM_TEST(test_a_well_known_issuer_selects_its_preset_from_level_31_on),
        FSM_TEST(test_both_issuer_forms_of_google_are_one_account_from_level_31_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
