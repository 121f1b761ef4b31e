/* CI jobs that log in by a rule: what ends their access, and what cannot extend it. */
#include "lib/fsm_company.h"
#include "lib/fsm_request.h"
#include "lib/fsm_warnings.h"

#include "authority/nouns/identity/oidc/robot_rule.h"
#include "authority/state/provider.h"

#define TERMS "\"provider\":\"gh\",\"claims\":[\"repository_id=123\",\"ref=refs/heads/main\"]"
#define CODE_HASH "\"code_hash\":\"00000000000000000000000000000000000000000000000000000000000000aa\""
#define JOBS_MAX 24

/* The providers `corp`, for users, and `gh`, for jobs, have one issuer and one key, as GitLab has. */
struct lab {
    struct fsm_world w;
    struct company c;
    char rule[UUID_TEXT_MAX]; /* the one that was created last */
    struct admin jobs[JOBS_MAX];
    size_t jobs_count;
};

static int add_rule(struct lab *l, const struct admin *who, const char *user, const char *more)
{
    char json[512];
    (void)snprintf(json, sizeof json, "{" TERMS "%s}", more);
    const int rc = fsm_request(&l->w, who, user[0] == '\0' ? "robot.create" : "robot.rule_add",
                               user, json);
    if (rc == 0) {
        text_copy(l->rule, sizeof l->rule, blob_str(fsm_doc_text(&l->w, "id")));
    }
    return rc;
}

static int lab_setup(void **state)
{
    struct lab *l = *state = xcalloc(1, sizeof *l);
    fsm_world_init(&l->w);
    begin(&l->c, &l->w);
    see_key(&l->c);
    fsm_request_must(&l->w, "idp.create", "",
                     "{\"name\":\"gh\",\"type\":\"github-actions\",\"issuer\":\"" ISSUER "\"}");
    assert_int_equal(uuid_parse(fsm_doc_text(&l->w, "id"), &l->c.idp), 0);
    see_key(&l->c);
    fsm_must(&l->w, add_rule(l, NULL, "", ",\"name\":\"ci\",\"role\":\"cluster_admin\""));
    return 0;
}

static int lab_teardown(void **state)
{
    struct lab *l = *state;
    for (size_t i = 0; i < l->jobs_count; i++) {
        pki_key_free(l->jobs[i].key);
    }
    end(&l->c);
    fsm_world_fini(&l->w);
    free(l);
    return 0;
}

static struct admin *new_job(struct lab *l)
{
    assert_true(l->jobs_count < JOBS_MAX);
    struct admin *job = &l->jobs[l->jobs_count++];
    *job = (struct admin){.login = "ci", .key = pki_key_generate()};
    pki_key_public(job->key, job->public_key);
    return job;
}

/* The subject is that of the user in fsm_company.h. */
static void write_job_token(struct lab *l, const char *audience, const char *repository,
                            struct buf *out)
{
    const long long at = l->w.now_ms / 1000;
    struct buf signature;
    char *claims = xasprintf(
        "{\"iss\":\"" ISSUER "\",\"sub\":\"42\",\"aud\":\"%s\",\"iat\":%lld,\"exp\":%lld,"
        "\"repository\":\"%s\",\"repository_id\":\"123\",\"ref\":\"refs/heads/main\","
        "\"run_id\":\"4711\",\"event_name\":\"push\",\"groups\":[\"/dev\"]}",
        audience, at, at + 300, repository);
    buf_init(out, ID_TOKEN_MAX);
    buf_init(&signature, 1024);
    b64url_encode(blob_str("{\"alg\":\"RS256\",\"kid\":\"k1\"}"), out);
    buf_add_str(out, ".");
    b64url_encode(blob_str(claims), out);
    soft_passkey_sign(&l->c.provider, buf_blob(out), &signature);
    buf_add_str(out, ".");
    b64url_encode(buf_blob(&signature), out);
    buf_fini(&signature);
    free(claims);
}

/* As an authority proposes a request that a new device signed. */
static int propose(struct lab *l, const struct admin *device, const char *target, const char *json,
                   struct blob sso_token)
{
    struct signed_command s;
    struct fsm_fake seed;
    fsm_fake(1, &seed);
    sign_command(&l->w, device, target, json, sso_token.len > 0 ? CMD_DEVICE_VOUCH : CMD_JOB_LOGIN,
                 &s);
    const struct job_login login = {.said = s.cmd.person};
    const struct device_vouch vouch = {.said = s.cmd.person, .id_token = sso_token};
    s.cmd.actor_kind = blob_str(ACTOR_NODE);
    s.cmd.actor_id = blob_str(seed.id_text);
    s.cmd.person = blob_of(NULL, 0);
    const int rc = fsm_do_cmd(&l->w, s.cmd, sso_token.len > 0 ? (const void *)&vouch : &login);
    buf_fini(&s.proof);
    return rc;
}

struct attempt {
    const char *life, *repository, *target; /* NULL: the usual one */
    const struct admin *bound_to;           /* NULL: the job */
};

/* The receiving authority's check must predict the result, or refusals would enter the log. */
static int log_in(struct lab *l, struct admin *job, struct attempt a)
{
    char audience[ID_TOKEN_AUDIENCE_MAX], rule_id[UUID_TEXT_MAX];
    const struct uuid cluster = cluster_of(&l->w);
    const struct admin *bound_to = a.bound_to != NULL ? a.bound_to : job;
    struct errmsg em = ERRMSG_INIT;
    struct buf token;
    id_token_audience(&cluster, blob_of(bound_to->public_key, PKI_KEY_BYTES), audience);
    write_job_token(l, audience, a.repository != NULL ? a.repository : "acme/infra", &token);
    char *json = xasprintf("{\"rule\":\"%s\",\"token\":\"%s\",\"for\":\"%s\"}", l->rule,
                           buf_cstr(&token), a.life != NULL ? a.life : "");
    const struct person_call call = {.device_key = blob_of(job->public_key, PKI_KEY_BYTES),
                                     .body = blob_str(json)};
    const int predicted = job_login_check(l->w.fsm, l->w.now_ms, &call, rule_id, &em);
    const int rc = propose(l, job, a.target != NULL ? a.target : "/v1/login/job", json,
                           blob_of(NULL, 0));
    assert_true(a.target != NULL || predicted == rc);
    free(json);
    buf_fini(&token);
    return rc;
}

static struct admin *running_job(struct lab *l, const char *life)
{
    struct admin *job = new_job(l);
    fsm_must(&l->w, log_in(l, job, (struct attempt){.life = life}));
    return job;
}

static int create_team(struct lab *l, const struct admin *who)
{
    char json[64];
    (void)snprintf(json, sizeof json, "{\"name\":\"t%llu\"}", (unsigned long long)l->w.index);
    return fsm_request(&l->w, who, "team.create", "", json);
}

static void expect_reason(struct lab *l, int rc, const char *reason)
{
    assert_int_not_equal(rc, 0);
    assert_string_equal(fsm_doc_text(&l->w, "reason"), reason);
}

static int64_t last_login_ms(struct lab *l)
{
    return fsm_count(&l->w,
                     "SELECT expires_at - created_at FROM admin_devices ORDER BY rowid DESC");
}

static void test_the_audit_log_names_the_repository_and_the_run(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    fsm_must(w, create_team(l, running_job(l, NULL)));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE event_type IN"
                                  " ('device_signed_in', 'team_created') AND"
                                  " details ->> '$.by.device' = 'acme/infra run 4711'"),
                     2);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM cluster_audit_events WHERE"
                                  " details ->> '$.claims.repository_id' = '123'"),
                     1);
    assert_int_equal(fsm_count(w, "SELECT last_used_at > 0 AND last_job = 'acme/infra run 4711'"
                                  " FROM admin_login_codes"),
                     1);
    const char *long_name = "acme/éééééééééééééééééééééééééééééééééééééé/infra-x";
    fsm_must(w, log_in(l, new_job(l), (struct attempt){.repository = long_name}));
    assert_string_equal(fsm_doc_text(w, "name"), "..éééééééééééééééééééééé/infra-x run 4711");
}

static void test_a_login_needs_a_new_token_for_its_own_key(void **state)
{
    struct lab *l = *state;
    struct admin *job = new_job(l), *other = new_job(l);
    expect_reason(l, log_in(l, other, (struct attempt){.bound_to = job}), "oidc_token_invalid");
    expect_reason(l, log_in(l, job, (struct attempt){.target = "/v1/login/factor"}),
                  "signed_request_mismatch");
    expect_reason(l, log_in(l, job, (struct attempt){.life = "0s"}), "job_login_invalid");
    fsm_must(&l->w, log_in(l, job, (struct attempt){0}));
    expect_reason(l, log_in(l, job, (struct attempt){0}), "oidc_token_replayed");
}

static void test_the_id_of_a_key_is_no_rule(void **state)
{
    struct lab *l = *state;
    fsm_request_must(&l->w, "user.code", "ci", "{\"robot\":true," CODE_HASH "}");
    assert_int_equal(fsm_one_text(db_prepare(fsm_db(l->w.fsm), "SELECT id FROM admin_login_codes"
                                                               " WHERE idp_id IS NULL"),
                                  l->rule, sizeof l->rule),
                     1);
    expect_reason(l, log_in(l, new_job(l), (struct attempt){0}), "job_rule_unknown");
    assert_int_equal(fsm_request(&l->w, NULL, "robot.revoke", l->rule, ""), -ERR_NOT_FOUND);
}

static void test_the_rule_limits_the_lifetime_of_a_login(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    const struct admin *job = running_job(l, NULL);
    assert_int_equal(last_login_ms(l), FSM_HOUR);
    w->now_ms += FSM_HOUR;
    expect_reason(l, create_team(l, job), "signing_device_not_active");
    (void)running_job(l, "30d");
    assert_int_equal(last_login_ms(l), 12 * FSM_HOUR);
    fsm_must(w, add_rule(l, NULL, "ci", ",\"max_login\":\"10m\",\"ttl\":\"15m\""));
    (void)running_job(l, "2h");
    assert_int_equal(last_login_ms(l), 10 * MINUTE);
    w->now_ms += 12 * MINUTE;
    (void)running_job(l, "2h");
    assert_in_range(last_login_ms(l), 2 * MINUTE, 3 * MINUTE);
    w->now_ms += 3 * MINUTE;
    expect_reason(l, log_in(l, new_job(l), (struct attempt){0}), "job_rule_unknown");
    struct cmd sweep = fsm_envelope(w, CMD_LEASE_EXPIRE);
    sweep.actor_kind = blob_str(ACTOR_SYSTEM);
    fsm_must(w, fsm_do_cmd(w, sweep, &(struct lease_expire){.before_ms = w->now_ms}));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_login_codes"), 1);
    expect_reason(l, add_rule(l, NULL, "ci", ",\"max_login\":\"13h\""), "rule_max_login_invalid");
}

static void test_a_job_cannot_extend_its_access(void **state)
{
    static const struct {
        const char *method, *id, *json, *reason;
    } attempts[] = {
        {"user.code", "ci", "{" CODE_HASH "}", "job_cannot_create_credentials"},
        {"user.code", "ci", "{\"robot\":true," CODE_HASH "}", "job_cannot_create_credentials"},
        {"user.reset", "ci", "{" CODE_HASH "}", "job_cannot_create_credentials"},
        {"user.create", "", "{\"name\":\"eve\"," CODE_HASH "}", "job_cannot_create_credentials"},
        {"robot.rule_add", "ci", "{" TERMS "}", "job_cannot_create_credentials"},
        {"robot.create", "", "{\"name\":\"eve\"," TERMS "}", "job_cannot_create_credentials"},
        {"idp.keys_confirm", "gh", "{\"sign_in_url\":\"" ISSUER "\",\"keys\":[\"k 00\"]}",
         "job_cannot_create_credentials"},
        {"factor.codes", "", "{\"public_keys\":[]}", "service_account_cannot_have_factors"},
        {"device.add", "", "{\"name\":\"phone\",\"public_key\":\"AA\"}", "wireguard_requires_mfa"}};
    struct lab *l = *state;
    struct admin *job = running_job(l, NULL);
    struct pki_key *password = NULL;
    fsm_request_must(&l->w, "user.role_add", "ci", "{\"role\":\"platform_admin\"}");
    for (size_t i = 0; i < ARRAY_SIZE(attempts); i++) {
        expect_reason(l,
                      fsm_request(&l->w, job, attempts[i].method, attempts[i].id, attempts[i].json),
                      attempts[i].reason);
    }
    expect_reason(l, fsm_request_password(&l->w, job, &password),
                  "service_account_cannot_have_factors");
    pki_key_free(password);
    expect_reason(l, sign_in(&l->c, job, &(struct says){0}), "service_account_cannot_link");
    expect_reason(l, renew(&l->c, job, &(struct says){0}), "sso_login_failed");
    assert_int_equal(last_login_ms(l), FSM_HOUR);
}

static void test_deleting_a_rule_ends_only_its_own_jobs(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    const struct admin *first = running_job(l, NULL);
    fsm_must(w, add_rule(l, NULL, "ci", ""));
    const struct admin *second = running_job(l, NULL);
    fsm_make_resource(w, 1, "db", l->c.nodes[0]);
    fsm_request_must(w, "grant.create", "", "{\"user\":\"ci\",\"resource\":\"db\"}");
    fsm_must(w, fsm_request_lease(w, first, "db"));
    fsm_must(w, fsm_request_lease(w, second, "db"));
    fsm_must(w, fsm_request(w, first, "robot.revoke", l->rule + 28, ""));
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM service_channel_leases"), 1);
    expect_reason(l, create_team(l, second), "signing_device_not_active");
    expect_reason(l, log_in(l, new_job(l), (struct attempt){0}), "job_rule_unknown");
    fsm_must(w, create_team(l, first));
}

static void test_rules_and_their_jobs_end_with_the_account_or_the_provider(void **state)
{
    static const char *const ends[][3] = {{"user.disable", "ci", "{}"},
                                          {"user.reset", "ci", "{" CODE_HASH "}"},
                                          {"user.remove", "ci", "{}"},
                                          {"idp.delete", "gh", ""}};
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        const struct admin *job = running_job(l, NULL);
        fsm_must(w, create_team(l, job));
        fsm_must(w, fsm_request(w, NULL, ends[i][0], ends[i][1], ends[i][2]));
        if (i == 0) {
            fsm_request_must(w, "user.enable", "ci", "{}");
        }
        assert_int_not_equal(create_team(l, job), 0);
        expect_reason(l, log_in(l, new_job(l), (struct attempt){0}), "job_rule_unknown");
        if (i < 2) {
            fsm_must(w, add_rule(l, NULL, "ci", ""));
        } else if (i == 2) {
            fsm_must(w, add_rule(l, NULL, "", ",\"name\":\"ci\",\"role\":\"cluster_admin\""));
        }
    }
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_login_codes"), 0);
}

static void test_a_job_loses_its_role_with_its_organization(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    fsm_request_must(w, "organization.set", "acme", "{\"name\":\"Acme\"}");
    fsm_must(w, add_rule(l, NULL, "",
                         ",\"name\":\"bot\",\"role\":\"organization_admin\","
                         "\"organization_id\":\"acme\""));
    struct admin *job = running_job(l, NULL);
    job->login = "bot";
    fsm_request_must(w, "user.create", "",
                     "{\"name\":\"tom\",\"role\":\"organization_user\","
                     "\"organization_id\":\"acme\"," CODE_HASH "}");
    fsm_must(w, fsm_request(w, job, "user.disable", "tom", "{}"));
    fsm_must(w, fsm_request(w, NULL, "organization.delete", "acme", ""));
    fsm_request_must(w, "organization.set", "acme", "{\"name\":\"Acme\"}");
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM admin_role_bindings WHERE"
                                  " organization_id = 'acme'"),
                     0);
    assert_int_not_equal(fsm_request(w, job, "user.enable", "tom", "{}"), 0);
}

static void test_a_rule_needs_a_cluster_administrator_and_step_up(void **state)
{
    struct lab *l = *state;
    struct fsm_world *w = &l->w;
    struct admin tenant, ana;
    struct pki_key *password = NULL;
    fsm_request_must(w, "organization.set", "acme", "{\"name\":\"Acme\"}");
    admin_make(w, 1, "tom", "organization_admin", "acme", &tenant);
    admin_make(w, 2, "ana", "cluster_admin", "", &ana);
    expect_reason(l, add_rule(l, &tenant, "tom", ""), "role_required");
    expect_reason(l, fsm_request(w, &tenant, "robot.revoke", l->rule, ""), "role_required");
    fsm_must(w, fsm_request_password(w, &ana, &password));
    expect_reason(l, add_rule(l, &ana, "ci", ""), "step_up_required");
    ana.secret = password;
    ana.kind = FACTOR_PASSWORD;
    fsm_must(w, add_rule(l, &ana, "ci", ""));
    expect_reason(l, add_rule(l, &ana, "ana", ""), "rule_requires_service_account");
    expect_reason(l, add_rule(l, &ana, "", ",\"name\":\"CI\""), "service_account_name_taken");
    expect_reason(l, add_rule(l, &ana, "", ",\"name\":\"up\",\"role\":\"owner\""), "role_required");
    fsm_must(w, add_rule(l, NULL, "", ",\"name\":\"up\",\"role\":\"owner\""));
    expect_reason(l, add_rule(l, &ana, "up", ""), "role_required");
    expect_reason(l, fsm_request(w, &ana, "robot.revoke", l->rule, ""), "role_required");
    pki_key_free(password);
    pki_key_free(tenant.key);
    pki_key_free(ana.key);
}

static void test_a_service_account_has_a_limited_number_of_rules(void **state)
{
    struct lab *l = *state;
    for (int i = 1; i < ROBOT_RULES_MAX; i++) {
        fsm_must(&l->w, add_rule(l, NULL, "ci", ""));
    }
    expect_reason(l, add_rule(l, NULL, "ci", ""), "rule_limit_reached");
}

static void test_the_claims_of_a_rule_are_shown_as_they_were_given(void **state)
{
    struct lab *l = *state;
    struct mp_reader r;
    fsm_request_must(&l->w, "robot.rule_add", "ci",
                     "{\"provider\":\"gh\",\"claims\":[\"sub=a\\\"b\\\\c\"]}");
    mp_reader_init(&r, mp_find(buf_blob(&l->w.doc), "claims"));
    assert_int_equal(mp_get_array(&r, 1), 1);
    assert_true(blob_equal(mp_get_str(&r, SIZE_MAX), blob_str("sub=a\"b\\c")));
}

/* The job has chosen the SSO client as its audience. A renewal needs no nonce, so nothing else would tell the tokens apart. */
static void test_the_token_of_a_job_is_no_sso_token(void **state)
{
    static const char *const requests[][2] = {{"/v1/login/provider", "{\"idp\":\"corp\"}"},
                                              {"/v1/login/renew", "{}"}};
    struct lab *l = *state;
    struct admin *user = new_job(l);
    struct errmsg em = ERRMSG_INIT;
    const uint8_t request_hash[PKI_HASH_BYTES] = {0};
    char user_id[UUID_TEXT_MAX];
    struct buf token;
    fsm_must(&l->w, sign_in(&l->c, user, &(struct says){0}));
    text_copy(user_id, sizeof user_id, blob_str(fsm_doc_text(&l->w, "user_id")));
    l->w.now_ms += MINUTE;
    write_job_token(l, "rap", "acme/infra", &token);
    for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
        assert_int_equal(propose(l, i == 0 ? new_job(l) : user, requests[i][0], requests[i][1],
                                 buf_blob(&token)),
                         -ERR_DENIED);
        assert_non_null(strstr(fsm_doc_text(&l->w, "detail"), "belongs to a CI job"));
    }
    char *touch = xasprintf(PROVIDER_TOUCH "%s", buf_cstr(&token));
    assert_int_equal(provider_step_up(fsm_db(l->w.fsm), LEVEL_31, l->w.now_ms, user_id,
                                      blob_str(touch), request_hash, &em),
                     -ERR_TOUCH_WRONG);
    assert_non_null(strstr(em.text, "belongs to a CI job"));
    free(touch);
    buf_fini(&token);
}

#define LAB_TEST(name) cmocka_unit_test_setup_teardown(name, lab_setup, lab_teardown)

static void test_a_revocation_names_the_rule_that_stays_valid(void **state)
{
    struct lab *l = *state;
    struct admin ana;
    struct uuid rule;
    struct device_revoke job = {.reason = {0}};
    admin_make(&l->w, 7, "ana", "owner", "", &ana);
    fsm_must(&l->w, add_rule(l, &ana, "ci", ""));
    assert_int_equal(uuid_parse(l->rule, &rule), 0);
    (void)running_job(l, NULL);
    assert_int_equal(uuid_parse(fsm_doc_text(&l->w, "id"), &job.device_id), 0);
    fsm_must(&l->w, fsm_do(&l->w, CMD_DEVICE_REVOKE, &job));
    assert_true(fsm_advised(&l->w, "rap robot revoke", rule));
    fsm_request_must(&l->w, "device.revoke", "ana%2Flaptop", "{}");
    assert_true(fsm_advised(&l->w, "rap robot revoke", rule));
    pki_key_free(ana.key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_a_revocation_names_the_rule_that_stays_valid),
        LAB_TEST(test_the_audit_log_names_the_repository_and_the_run),
        LAB_TEST(test_a_login_needs_a_new_token_for_its_own_key),
        LAB_TEST(test_the_id_of_a_key_is_no_rule),
        LAB_TEST(test_the_rule_limits_the_lifetime_of_a_login),
        LAB_TEST(test_a_job_cannot_extend_its_access),
        LAB_TEST(test_deleting_a_rule_ends_only_its_own_jobs),
        LAB_TEST(test_rules_and_their_jobs_end_with_the_account_or_the_provider),
        LAB_TEST(test_a_job_loses_its_role_with_its_organization),
        LAB_TEST(test_a_rule_needs_a_cluster_administrator_and_step_up),
        LAB_TEST(test_a_service_account_has_a_limited_number_of_rules),
        LAB_TEST(test_the_claims_of_a_rule_are_shown_as_they_were_given),
        LAB_TEST(test_the_token_of_a_job_is_no_sso_token),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
