/* Providers for CI jobs and hosts, and the rules that admit their tokens. */
#include "lib/fsm_company.h"

#include "authority/nouns/identity/oidc/claim_rule.h"

#define GITHUB                                                                                       \
    "\"sub\":\"repo:acme/infra:ref:refs/heads/main\",\"repository\":\"acme\\/infra\","               \
    "\"repository_id\":\"740112233\",\"run_id\":\"12345678901\",\"ref\":\"refs/heads/main\""
#define PUSH GITHUB ",\"event_name\":\"push\""
#define POD                                                                                          \
    "\"sub\":\"system:serviceaccount:rap:k1\",\"kubernetes.io\":{\"namespace\":\"rap\",\"pod\":"     \
    "{\"name\":\"k1-0\"},\"serviceaccount\":{\"name\":\"k1\",\"uid\":\"7f3a\"}}"
#define CLAIMS(...) ((const char *const[]){__VA_ARGS__, NULL})

static const uint8_t job_key[PKI_KEY_BYTES] = {1}, other_key[PKI_KEY_BYTES] = {2};

struct scene {
    struct company c;
    struct claim_rule rule;
    struct fsm_ctx x;
    char cluster[UUID_TEXT_MAX];
};

static int create_provider(struct fsm_world *w, unsigned number, const char *type)
{
    char name[16];
    (void)snprintf(name, sizeof name, "p%u", number);
    return fsm_do(w, CMD_IDP_CREATE,
                  &(struct idp_create){.idp_id = fsm_fake_id(35, number),
                                       .name = blob_str(name),
                                       .issuer = blob_str(ISSUER),
                                       .client_id = blob_str("none"),
                                       .type = blob_str(type)});
}

/* The provider p2 has the issuer and the key of the SSO provider corp, as GitLab's two providers do. */
static void scene_begin_at(struct scene *s, struct fsm_world *w, const char *type, unsigned level)
{
    begin_at(&s->c, w, level);
    see_key(&s->c);
    fsm_must(w, create_provider(w, 2, type));
    s->c.idp = fsm_fake_id(35, 2);
    see_key(&s->c);
    const struct uuid cluster = cluster_of(w);
    uuid_format(&cluster, s->cluster);
    s->rule = (struct claim_rule){.id = "rule"};
    uuid_format(&s->c.idp, s->rule.idp_id);
}

static void scene_begin(struct scene *s, struct fsm_world *w, const char *type)
{
    scene_begin_at(s, w, type, fsm_level_known(w->fsm));
}

static struct fsm_ctx *context(struct scene *s)
{
    struct fsm *f = s->c.w->fsm;
    s->x = (struct fsm_ctx){
        .f = f, .db = f->db, .v = &f->vars, .now_ms = s->c.w->now_ms, .cluster_id = s->cluster};
    return &s->x;
}

/* Returns the reason of the refusal, or "". */
static const char *outcome(const struct scene *s, int rc)
{
    return rc == 0 ? "" : s->x.refusal.reason == NULL ? err_slug(rc) : s->x.refusal.reason;
}

static const char *make_rule(struct scene *s, const char *const *claims)
{
    struct buf raw;
    struct mp_writer w;
    uint32_t count = 0;
    buf_init(&raw, CMD_BODY_MAX);
    mp_writer_init(&w, &raw);
    for (; claims[count] != NULL; count++) {
        mp_put_str(&w, claims[count]);
    }
    const int rc = fsm_claim_rule_prepare(context(s), &(struct mp_list){buf_blob(&raw), count},
                                          &s->rule);
    buf_fini(&raw);
    return outcome(s, rc);
}

/* Zero is what a valid token has. */
struct job_token {
    const char *claims, *audience, *issuer, *kid;
    int64_t age_s, life_s;
    const struct soft_passkey *signer;
};

static void write_job_token(struct scene *s, const struct job_token *t, struct buf *out)
{
    char audience[ID_TOKEN_AUDIENCE_MAX];
    const struct uuid cluster = cluster_of(s->c.w);
    const long long issued = s->c.w->now_ms / 1000 - t->age_s;
    struct buf signature;
    id_token_audience(&cluster, blob_of(job_key, sizeof job_key), audience);
    char *head = xasprintf("{\"alg\":\"RS256\",\"kid\":\"%s\"}", t->kid == NULL ? "k1" : t->kid);
    char *claims = xasprintf(
        "{\"iss\":\"%s\",\"aud\":[\"%s\"],\"iat\":%lld,\"exp\":%lld,%s}",
        t->issuer == NULL ? ISSUER : t->issuer, t->audience == NULL ? audience : t->audience,
        issued, issued + (t->life_s == 0 ? 300 : t->life_s), t->claims == NULL ? PUSH : t->claims);
    b64url_encode(blob_str(head), out);
    buf_add_str(out, ".");
    b64url_encode(blob_str(claims), out);
    buf_init(&signature, 1024);
    soft_passkey_sign(t->signer == NULL ? &s->c.provider : t->signer, buf_blob(out), &signature);
    buf_add_str(out, ".");
    b64url_encode(buf_blob(&signature), out);
    buf_fini(&signature);
    free(head);
    free(claims);
}

/* Checks that the token is refused with a message that has `part`. "": it is accepted. */
static void expect_verdict(struct scene *s, const struct job_token *t, const char *part)
{
    struct buf token;
    buf_init(&token, ID_TOKEN_MAX);
    write_job_token(s, t, &token);
    const int rc = fsm_claim_rule_check(
        context(s), &s->rule,
        &(struct platform_proof){buf_blob(&token), blob_of(job_key, sizeof job_key)});
    buf_fini(&token);
    if ((rc == 0) != (part[0] == '\0') || strstr(s->x.refusal.text, part) == NULL) {
        fail_msg("expected \"%s\", found %s: %s", part, outcome(s, rc), s->x.refusal.text);
    }
}

static void test_a_rule_must_name_one_project_or_account(void **state)
{
    struct scene s;
    scene_begin(&s, *state, "github-actions");
    assert_string_equal(make_rule(&s, CLAIMS("repository_id=1", "ref=refs/tags/v*")), "");
    assert_string_equal(make_rule(&s, CLAIMS("repository=a/\"b\"=\\")), "");
    assert_string_equal(s.rule.claims, "[\"repository=a/\\\"b\\\"=\\\\\"]");
    assert_string_equal(make_rule(&s, CLAIMS(NULL)), "claim_rule_too_wide");
    assert_string_equal(make_rule(&s, CLAIMS("ref=refs/heads/main")), "claim_rule_too_wide");
    assert_string_equal(make_rule(&s, CLAIMS("repository=acme*")), "claim_rule_too_wide");
    assert_string_equal(make_rule(&s, CLAIMS("repository_id=1", "repository_id=?")),
                        "claim_rule_too_wide");
    static const char *const malformed[] = {"repository", "=1", "repository=", "repository =1", ""};
    for (size_t i = 0; i < ARRAY_SIZE(malformed); i++) {
        assert_string_equal(make_rule(&s, CLAIMS("repository_id=1", malformed[i])),
                            "claim_invalid");
    }
    const struct uuid sso = fsm_fake_id(35, 1);
    uuid_format(&sso, s.rule.idp_id);
    assert_string_equal(make_rule(&s, CLAIMS("sub=42")), "platform_provider_required");
    end(&s.c);
}

static void test_a_token_must_be_valid_and_for_this_key(void **state)
{
    char stranger[ID_TOKEN_AUDIENCE_MAX], elsewhere[ID_TOKEN_AUDIENCE_MAX],
        unbound[ID_TOKEN_AUDIENCE_MAX];
    struct scene s;
    scene_begin(&s, *state, "github-actions");
    const struct uuid cluster = cluster_of(s.c.w), other_cluster = fsm_fake_id(9, 9);
    id_token_audience(&cluster, blob_of(other_key, sizeof other_key), stranger);
    id_token_audience(&other_cluster, blob_of(job_key, sizeof job_key), elsewhere);
    id_token_audience(&cluster, blob_of(NULL, 0), unbound);
    assert_string_equal(make_rule(&s, CLAIMS("repository_id=740112233")), "");
    const struct {
        struct job_token token;
        const char *message;
    } rows[] = {
        {{.age_s = 0}, ""},
        {{.age_s = 3000, .life_s = 3600}, ""},
        {{.age_s = 301}, "expired 1 s ago"},
        {{.age_s = 90000, .life_s = 100000}, "expired 3600 s ago"},
        {{.age_s = -400}, "not valid yet"},
        {{.audience = stranger}, "another key"},
        {{.audience = elsewhere}, "another key, cluster"},
        {{.audience = unbound}, "--unbound"},
        {{.issuer = "https://other.example"}, "issued by \"https://other.example\""},
        {{.signer = &s.c.thief}, "not signed"},
        {{.kid = "k2"}, "has not fetched the signing key"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        expect_verdict(&s, &rows[i].token, rows[i].message);
    }
    s.rule.unbound = true;
    expect_verdict(&s, &(struct job_token){.audience = unbound}, "");
    id_token_audience(&other_cluster, blob_of(NULL, 0), elsewhere);
    expect_verdict(&s, &(struct job_token){.audience = elsewhere}, unbound);
    s.rule.claims[0] = '\0';
    assert_int_equal(fsm_claim_rule_check(context(&s), &s.rule, &(struct platform_proof){0}),
                     -ERR_DENIED);
    end(&s.c);
}

static void test_each_claim_must_match_one_of_its_values(void **state)
{
    const struct {
        const char *const *rule;
        const char *claims, *message;
    } rows[] = {
        {CLAIMS("repository=acme/infra", "ref=refs/heads/main"), PUSH, ""},
        {CLAIMS("repository=acme/infra", "ref=refs/tags/*", "ref=refs/heads/m*"), PUSH, ""},
        {CLAIMS("repository=acme/infra", "ref=refs/tags/*"), PUSH, "ref is refs/heads/main"},
        {CLAIMS("repository=acme/inf"), PUSH, "repository is acme/infra"},
        {CLAIMS("repository=acme/infra", "environment=*"), PUSH, "environment is missing"},
        {CLAIMS("repository=acme/infra", "n=7", "ok=true", "in=b"),
         PUSH ",\"n\":7,\"ok\":true,\"in\":[\"a\",\"b\"]", ""},
        {CLAIMS("repository=acme/web"), PUSH ",\"repository\":\"acme/web\"",
         "repository is missing"},
        {CLAIMS("repository=acme/infra", "ref=refs/heads/main"),
         GITHUB ",\"event_name\":\"pull_request_target\"", "event_name=pull_request_target"},
        {CLAIMS("repository=acme/infra"), GITHUB ",\"event_name\":\"pull_request\"",
         "pull or merge"},
        {CLAIMS("repository=acme/infra", "event_name=pull_request"),
         GITHUB ",\"event_name\":\"pull_request\"", ""},
    };
    struct scene s;
    scene_begin(&s, *state, "github-actions");
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        assert_string_equal(make_rule(&s, rows[i].rule), "");
        expect_verdict(&s, &(struct job_token){.claims = rows[i].claims}, rows[i].message);
    }
    end(&s.c);
}

static void test_a_gitlab_rule_is_unbound_and_tells_branches_from_tags(void **state)
{
    struct scene s;
    scene_begin(&s, *state, "gitlab-ci");
    assert_string_equal(make_rule(&s, CLAIMS("project_id=5")), "claim_rule_unbound_required");
    s.rule.unbound = true;
    assert_string_equal(make_rule(&s, CLAIMS("project_id=5", "ref=main")),
                        "claim_rule_ref_ambiguous");
    assert_string_equal(make_rule(&s, CLAIMS("project_id=5", "ref=main", "ref_type=branch")), "");
    assert_string_equal(make_rule(&s, CLAIMS("project_id=5")), "");
    expect_verdict(
        &s,
        &(struct job_token){
            .claims = "\"project_id\":\"5\",\"pipeline_source\":\"merge_request_event\""},
        "pull or merge");
    end(&s.c);
}

static void expect_events(struct scene *s, const char *claim, const char *const *events,
                          bool must_be_named)
{
    for (; *events != NULL; events++) {
        char *claims = xasprintf("\"sub\":\"s\",\"%s\":\"%s\"", claim, *events);
        char *condition = xasprintf("%s=%s", claim, *events);
        assert_string_equal(make_rule(s, CLAIMS("sub=s")), "");
        expect_verdict(s, &(struct job_token){.claims = claims}, must_be_named ? condition : "");
        assert_string_equal(make_rule(s, CLAIMS("sub=s", condition)), "");
        expect_verdict(s, &(struct job_token){.claims = claims}, "");
        free(claims);
        free(condition);
    }
}

static void test_a_github_rule_must_name_the_events_of_outsiders(void **state)
{
    struct scene s;
    scene_begin(&s, *state, "github-actions");
    expect_events(&s, "event_name",
                  CLAIMS("push", "release", "schedule", "workflow_dispatch", "registry_package"),
                  false);
    expect_events(&s, "event_name",
                  CLAIMS("pull_request_review", "workflow_run", "issue_comment", "issues",
                         "merge_group", "check_run", "check_suite", "status", "deployment",
                         "deployment_status", "discussion", "discussion_comment", "fork", "gollum",
                         "watch", "not_invented_yet"),
                  true);
    assert_string_equal(make_rule(&s, CLAIMS("repository=acme/infra")), "");
    expect_verdict(&s, &(struct job_token){.claims = GITHUB}, "event_name is missing");
    end(&s.c);
}

static void test_a_gitlab_rule_must_name_downstream_pipelines_from_level_32(void **state)
{
    const char *const *downstream = CLAIMS("parent_pipeline", "pipeline");
    struct scene s;
    scene_begin_at(&s, *state, "gitlab-ci", LEVEL_31);
    s.rule.unbound = true;
    expect_events(&s, "pipeline_source", downstream, false);
    expect_events(&s, "pipeline_source", CLAIMS("external_pull_request_event"), true);
    fsm_world_raise(s.c.w);
    expect_events(&s, "pipeline_source", downstream, true);
    expect_events(&s, "pipeline_source", CLAIMS("push", "web", "schedule", "api", "trigger"),
                  false);
    end(&s.c);
}

static void admit(struct scene *s, const struct job_token *t, const char *label, const char *detail)
{
    struct platform_identity identity;
    struct fsm_json audit;
    struct buf token;
    buf_init(&token, ID_TOKEN_MAX);
    write_job_token(s, t, &token);
    fsm_json_begin(&audit);
    const struct platform_proof proof = {buf_blob(&token), blob_of(job_key, sizeof job_key)};
    assert_int_equal(fsm_claim_rule_admit(context(s), &s->rule, &proof, &audit, &identity), 0);
    assert_string_equal(identity.label, label);
    assert_non_null(strstr(buf_cstr(&audit.out), detail));
    fsm_json_fini(&audit);
    buf_fini(&token);
}

static void test_a_token_is_accepted_once_and_forgotten_after_it_expires(void **state)
{
    struct scene s;
    scene_begin(&s, *state, "github-actions");
    assert_string_equal(make_rule(&s, CLAIMS("repository=acme/infra")), "");
    admit(&s, &(struct job_token){0}, "acme/infra run 12345678901", "\"run_id\":\"12345678901\"");
    (void)snprintf(s.rule.id, sizeof s.rule.id, "another rule");
    expect_verdict(&s, &(struct job_token){0}, "already used");
    s.c.w->now_ms += 5 * MINUTE;
    admit(&s, &(struct job_token){0}, "acme/infra run 12345678901", "\"provider\":\"p2\"");
    assert_int_equal(fsm_number(db_prepare(s.x.db, "SELECT count(*) FROM used_id_tokens")), 1);
    end(&s.c);
}

static void test_a_rule_reads_the_nested_claims_of_kubernetes(void **state)
{
    struct scene s;
    scene_begin(&s, *state, "kubernetes");
    assert_string_equal(make_rule(&s, CLAIMS("kubernetes.io.serviceaccount.uid=7f3a",
                                             "kubernetes.io.pod.name=k2-*")),
                        "");
    expect_verdict(&s, &(struct job_token){.claims = POD}, "kubernetes.io.pod.name is k1-0");
    assert_string_equal(make_rule(&s, CLAIMS("kubernetes.io.serviceaccount.uid=7f3a")), "");
    admit(&s, &(struct job_token){.claims = POD}, "rap pod k1-0", "system:serviceaccount:rap:k1");
    end(&s.c);
}

static bool keys_are_fetched(const struct scene *s)
{
    bool found = false;
    struct db_stmt *st = idps_to_look_at(s->c.w->fsm, "");
    while (db_step(st) == 1) {
        found = found || strcmp(db_col_text(st, "id"), s->rule.idp_id) == 0;
    }
    db_done(st);
    return found;
}

static void test_confirmed_kubernetes_keys_are_never_fetched_again(void **state)
{
    char hex[2 * IDP_KEY_DER_MAX + 1];
    struct scene s;
    struct buf keys;
    struct mp_writer w;
    scene_begin(&s, *state, "kubernetes");
    assert_string_equal(make_rule(&s, CLAIMS("sub=system:serviceaccount:rap:k1")), "");
    assert_true(keys_are_fetched(&s));
    char *key = xasprintf("k2 %s", fsm_hex(buf_blob(&s.c.provider.spki), hex));
    buf_init(&keys, CMD_BODY_MAX);
    mp_writer_init(&w, &keys);
    mp_put_str(&w, key);
    const struct idp_confirm confirm = {
        .idp_id = s.c.idp, .address = blob_str(ISSUER), .keys = {buf_blob(&keys), 1}};
    fsm_must(s.c.w, fsm_do(s.c.w, CMD_IDP_CONFIRM, &confirm));
    assert_false(keys_are_fetched(&s));
    expect_verdict(&s, &(struct job_token){.claims = POD, .kid = "k2"}, "");
    expect_verdict(&s, &(struct job_token){.claims = POD, .kid = "k1"}, "rap sso keys confirm p2");
    free(key);
    buf_fini(&keys);
    end(&s.c);
}

static void test_a_platform_logs_in_no_user(void **state)
{
    struct fsm_world *w = *state;
    struct admin laptop = {0};
    struct scene s;
    scene_begin(&s, w, "gitlab-ci");
    assert_int_equal(sign_in_at(&s.c, &laptop, &(struct says){.audience = "\"\""},
                                "/v1/login/provider", "{\"idp\":\"p2\"}"),
                     -ERR_NOT_FOUND);
    fsm_must(w, sign_in(&s.c, &laptop, &(struct says){0}));
    const struct team_create team = {
        .team_id = fsm_fake_id(34, 2), .name = blob_str("ci"), .idp_id = s.c.idp};
    assert_int_equal(fsm_do(w, CMD_TEAM_CREATE, &team), -ERR_INVALID);
    const struct idp_set changes[] = {
        {.idp_id = s.c.idp, .type = blob_str("gitlab")},
        {.idp_id = s.c.idp, .client_id = blob_str("rap")},
        {.idp_id = fsm_fake_id(35, 1), .type = blob_str("gitlab-ci")}};
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        assert_int_equal(fsm_do(w, CMD_IDP_SET, &changes[i]), -ERR_INVALID);
    }
    fsm_must(w, fsm_do(w, CMD_IDP_SET,
                       &(struct idp_set){.idp_id = s.c.idp, .local_allowed = SWITCH_ON}));
    pki_key_free(laptop.key);
    end(&s.c);
}

static void test_platforms_need_level_31_and_have_their_own_limit(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_30);
    assert_int_equal(create_provider(w, 1, "kubernetes"), -ERR_INVALID);
    fsm_world_raise(w);
    for (unsigned i = 1; i <= IDP_PLATFORMS_MAX; i++) {
        fsm_must(w, create_provider(w, i, "kubernetes"));
    }
    assert_int_equal(create_provider(w, 100, "platform"), -ERR_TOO_LARGE);
    fsm_must(w, create_provider(w, 100, "okta"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST(test_a_rule_must_name_one_project_or_account),
        FSM_TEST(test_a_token_must_be_valid_and_for_this_key),
        FSM_TEST(test_each_claim_must_match_one_of_its_values),
        FSM_TEST(test_a_gitlab_rule_is_unbound_and_tells_branches_from_tags),
        FSM_TEST(test_a_github_rule_must_name_the_events_of_outsiders),
        FSM_TEST(test_a_gitlab_rule_must_name_downstream_pipelines_from_level_32),
        FSM_TEST(test_a_token_is_accepted_once_and_forgotten_after_it_expires),
        FSM_TEST(test_a_rule_reads_the_nested_claims_of_kubernetes),
        FSM_TEST(test_confirmed_kubernetes_keys_are_never_fetched_again),
        FSM_TEST(test_a_platform_logs_in_no_user),
        FSM_TEST(test_platforms_need_level_31_and_have_their_own_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
