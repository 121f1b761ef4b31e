/* Public join tokens, with which a host must present an OIDC token. authority_fsm_claim_rule_test covers the rules themselves. */
#include "lib/fsm_company.h"

#include "authority/nouns/membership/request.h"
#include "lib/fsm_request.h"
#include "lib/fsm_time.h"
#include "lib/fsm_warnings.h"
#include "wire/token.h"

#define SUBJECT "system:serviceaccount:rap:k1"
#define RULE_JSON "\"provider\":\"k1\",\"claims\":[\"sub=" SUBJECT "\"]"
#define DAY (24 * FSM_HOUR)

struct scene {
    struct company c;
    struct fsm_world *w;
    uint8_t public_secret[TOKEN_SECRET_BYTES];
    struct token_create token;
    struct buf id_token;
};

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    s->w = xcalloc(1, sizeof *s->w);
    fsm_world_init(s->w);
    begin(&s->c, s->w);
    s->c.idp = fsm_fake_id(35, 2);
    fsm_must(s->w, fsm_do(s->w, CMD_IDP_CREATE,
                          &(struct idp_create){.idp_id = s->c.idp,
                                               .name = blob_str("k1"),
                                               .issuer = blob_str(ISSUER),
                                               .client_id = blob_str("none"),
                                               .type = blob_str("kubernetes")}));
    see_key(&s->c);
    s->token = (struct token_create){
        .token_id = fsm_fake_id(3, 77),
        .token_hash = blob_of(s->public_secret, sizeof s->public_secret),
        .expires_at_ms = s->w->now_ms + FSM_HOUR,
        .max_uses = 1,
        .idp_id = s->c.idp,
        .claims = FSM_LIST("sub=" SUBJECT),
        .no_expiry = true,
        .no_use_limit = true};
    token_public_secret(&s->token.token_id, s->public_secret);
    buf_init(&s->id_token, ID_TOKEN_MAX);
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    buf_fini(&s->id_token);
    end(&s->c);
    fsm_world_fini(s->w);
    free(s->w);
    free(s);
    return 0;
}

static int create(struct scene *s)
{
    return fsm_do(s->w, CMD_TOKEN_CREATE, &s->token);
}

/* Issues the OIDC token of the pod k1-0, for the key with this fsm_fake number. 0: for no key. */
static void issue(struct scene *s, uint32_t key, const char *subject)
{
    char audience[ID_TOKEN_AUDIENCE_MAX];
    struct fsm_fake host;
    struct buf signature;
    const struct uuid cluster = cluster_of(s->w);
    const long long now = s->w->now_ms / 1000;
    fsm_fake(key, &host);
    id_token_audience(&cluster, blob_of(host.public_key, key == 0 ? 0 : PKI_KEY_BYTES), audience);
    char *claims = xasprintf("{\"iss\":\"" ISSUER "\",\"aud\":[\"%s\"],\"iat\":%lld,\"exp\":%lld,"
                             "\"sub\":\"%s\",\"kubernetes.io\":{\"namespace\":\"rap\",\"pod\":{"
                             "\"name\":\"k1-0\"}}}",
                             audience, now, now + 600, subject);
    buf_clear(&s->id_token);
    b64url_encode(blob_str("{\"alg\":\"RS256\",\"kid\":\"k1\"}"), &s->id_token);
    buf_add_str(&s->id_token, ".");
    b64url_encode(blob_str(claims), &s->id_token);
    buf_init(&signature, 1024);
    soft_passkey_sign(&s->c.provider, buf_blob(&s->id_token), &signature);
    buf_add_str(&s->id_token, ".");
    b64url_encode(buf_blob(&signature), &s->id_token);
    buf_fini(&signature);
    free(claims);
}

/* Submits with the last OIDC token. Returns the reason of the refusal, or "". The leader's check must agree. */
static const char *submit(struct scene *s, uint32_t key, const char *name)
{
    struct errmsg em = ERRMSG_INIT;
    struct join_submit b = fsm_submit(s->w, key, name, 1);
    b.token_hash = s->token.token_hash;
    b.id_token = buf_blob(&s->id_token);
    const int expected = fsm_check_join(s->w->fsm, &b, s->w->now_ms, &em);
    assert_int_equal(fsm_do(s->w, CMD_JOIN_SUBMIT, &b), expected);
    return expected == 0 ? "" : fsm_doc_text(s->w, "reason");
}

static const char *join(struct scene *s, uint32_t key, const char *name)
{
    issue(s, key, SUBJECT);
    return submit(s, key, name);
}

static int64_t count_tokens(struct scene *s)
{
    return fsm_count(s->w, "SELECT count(*) FROM node_join_tokens WHERE claims IS NOT NULL");
}

static void test_a_request_names_the_pod_and_is_repeated_without_a_new_token(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, create(s));
    assert_string_equal(fsm_doc_text(s->w, "provider"), "k1");
    assert_string_equal(fsm_doc_text(s->w, "expires_at"), "");
    assert_string_equal(join(s, 50, "k1-0"), "");
    assert_string_equal(submit(s, 50, "k1-0"), "");
    buf_clear(&s->id_token);
    assert_string_equal(submit(s, 50, "k1-0"), "");
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM node_join_requests WHERE status ="
                                     " 'pending' AND oidc_identity = 'rap pod k1-0'"),
                     1);
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                     " 'join_submitted' AND instr(details, '" SUBJECT "')"),
                     1);
}

static void test_the_public_token_alone_admits_no_host_and_discloses_nothing(void **state)
{
    struct scene *s = *state;
    s->token.scope_name = blob_str("a*");
    fsm_must(s->w, create(s));
    assert_string_equal(submit(s, 50, "a2"), "join_id_token_missing");
    issue(s, 51, SUBJECT);
    assert_string_equal(submit(s, 50, "a2"), "oidc_token_invalid");
    issue(s, 50, "system:serviceaccount:other:k1");
    assert_string_equal(submit(s, 50, "b2"), "oidc_claim_mismatch");
    assert_string_equal(join(s, 50, "b2"), "token_name_mismatch");
    assert_int_equal(
        fsm_count(s->w, "SELECT used_count FROM node_join_tokens WHERE claims IS NOT NULL"), 0);
    assert_string_equal(submit(s, 50, "a9"), ""); /* the refusal has not used up the OIDC token */
}

static void test_an_unbound_token_admits_one_host(void **state)
{
    struct scene *s = *state;
    s->token.unbound = true;
    fsm_must(s->w, create(s));
    issue(s, 0, SUBJECT);
    assert_string_equal(submit(s, 50, "k1-0"), "");
    assert_string_equal(submit(s, 51, "k1-1"), "oidc_token_replayed");
}

static void test_limits_apply_if_they_are_set(void **state)
{
    struct scene *s = *state;
    s->token.no_expiry = s->token.no_use_limit = false;
    fsm_must(s->w, create(s));
    assert_string_equal(join(s, 50, "k1-0"), "");
    assert_string_equal(join(s, 51, "k1-1"), "token_exhausted");
    s->w->now_ms += FSM_HOUR;
    assert_string_equal(join(s, 51, "k1-1"), "token_expired");
}

static void test_a_token_without_limits_stays_until_it_is_revoked(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, create(s));
    fsm_world_run(s->w, 35 * DAY);
    assert_int_equal(count_tokens(s), 1);
    see_key(&s->c);
    assert_string_equal(join(s, 50, "k1-0"), "");
    assert_string_equal(join(s, 51, "k1-1"), "");
    fsm_must(s->w,
             fsm_do(s->w, CMD_TOKEN_REVOKE, &(struct token_revoke){.token_id = s->token.token_id}));
    assert_string_equal(fsm_doc_text(s->w, "expires_at"), "");
    assert_string_equal(join(s, 52, "k1-2"), "token_revoked");
    fsm_world_run(s->w, 35 * DAY);
    assert_int_equal(count_tokens(s), 0);
}

static void test_deleting_the_provider_revokes_its_tokens(void **state)
{
    struct scene *s = *state;
    fsm_must(s->w, create(s));
    fsm_must(s->w, fsm_do(s->w, CMD_IDP_DELETE, &(struct idp_delete){.idp_id = s->c.idp}));
    assert_string_equal(join(s, 50, "k1-0"), "token_revoked");
    assert_int_equal(fsm_count(s->w, "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                     " 'token_revoked' AND instr(details, 'provider')"),
                     1);
}

static void test_a_token_has_either_a_rule_or_a_secret(void **state)
{
    struct scene *s = *state;
    s->public_secret[0] ^= 1;
    fsm_check_refused(s->w, "a rule and a secret", create(s), -ERR_INVALID);
    s->public_secret[0] ^= 1;
    s->token.idp_id = UUID_NIL;
    s->token.claims = (struct mp_list){.count = 0};
    fsm_check_refused(s->w, "no rule and no limits", create(s), -ERR_INVALID);
    s->token.no_expiry = s->token.no_use_limit = false;
    fsm_must(s->w, create(s));
    assert_string_equal(submit(s, 50, "k1-0"), "token_unknown");
}

static int create_as(struct scene *s, const struct admin *who, const char *json)
{
    return as_admin(s->w, who, "/v1/tokens", json, CMD_TOKEN_CREATE, &s->token);
}

static void test_creation_needs_step_up_and_follows_the_signed_request(void **state)
{
    struct scene *s = *state;
    struct admin ana;
    struct pki_key *password;
    admin_make(s->w, 1, "ana", "cluster_admin", "", &ana);
    fsm_must(s->w, fsm_request_password(s->w, &ana, &password));
    s->token.claims = FSM_LIST("sub=" SUBJECT);
    assert_int_equal(create_as(s, &ana, "{" RULE_JSON "}"), -ERR_TOUCH_NEEDED);
    ana.secret = password;
    ana.kind = FACTOR_PASSWORD;
    assert_int_equal(create_as(s, &ana, "{" RULE_JSON ",\"ttl\":\"1h\"}"), -ERR_BAD_SIGNATURE);
    assert_int_equal(create_as(s, &ana, "{" RULE_JSON ",\"max_uses\":1}"), -ERR_BAD_SIGNATURE);
    assert_int_equal(create_as(s, &ana, "{}"), -ERR_BAD_SIGNATURE);
    fsm_must(s->w, create_as(s, &ana, "{" RULE_JSON "}"));
    pki_key_free(password);
    pki_key_free(ana.key);
}

static int approve(struct scene *s, uint32_t key, bool by_token)
{
    char actor[sizeof ACTOR_TOKEN + UUID_TEXT_MAX] = ACTOR_TOKEN;
    struct fsm_fake host;
    struct cmd c = fsm_envelope(s->w, CMD_JOIN_APPROVE);
    fsm_fake(key, &host);
    uuid_format(&s->token.token_id, actor + strlen(actor));
    if (by_token) {
        c.actor_id = blob_str(actor);
    }
    const struct fsm_fake_cert cert = {.key = key, .issuer = 1, .serial = key};
    return fsm_do_cmd(s->w, c,
                      &(struct join_approve){.join_id = fsm_fake_id(4, key),
                                             .node_id = host.id,
                                             .cert = fsm_fake_cert(&cert)});
}

static bool leader_would_approve(struct scene *s)
{
    return fsm_exists(requests_to_admit(s->w->fsm, s->w->now_ms, 0, 1)) == 1;
}

static void enrol_first_pod(struct scene *s)
{
    s->token.auto_approve = true;
    s->token.claims = FSM_LIST("sub=" SUBJECT, "sub=other");
    fsm_must(s->w, create(s));
    assert_string_equal(join(s, 50, "k1-0"), "");
    fsm_must(s->w, approve(s, 50, true));
}

static void test_the_subject_of_a_revoked_host_needs_manual_approval(void **state)
{
    struct scene *s = *state;
    enrol_first_pod(s);
    assert_string_equal(join(s, 51, "early"), "");
    assert_true(leader_would_approve(s));
    fsm_request_must(s->w, "node.revoke", "k1-0", "{\"reason\":\"compromised\"}");
    assert_true(fsm_advised(s->w, "rap token revoke", s->token.token_id));
    assert_string_equal(join(s, 52, "late"), "");
    assert_false(leader_would_approve(s));
    assert_int_equal(approve(s, 51, true), -ERR_DENIED);
    assert_int_equal(approve(s, 52, true), -ERR_DENIED);
    issue(s, 53, "other");
    assert_string_equal(submit(s, 53, "other"), "");
    fsm_must(s->w, approve(s, 53, true));

    fsm_must(s->w, approve(s, 52, false));
    assert_true(fsm_warned(s->w, "revoked node k1-0"));
    assert_int_equal(approve(s, 51, true), -ERR_DENIED);
    assert_string_equal(join(s, 54, "next"), "");
    fsm_must(s->w, approve(s, 54, true));

    fsm_request_must(s->w, "node.revoke", "next", "{\"reason\":\"compromised\"}");
    fsm_must(s->w, approve(s, 51, false));
    assert_true(fsm_warned(s->w, "revoked node next"));
}

static void test_a_revoked_subject_outlasts_its_node_and_its_token(void **state)
{
    struct scene *s = *state;
    enrol_first_pod(s);
    fsm_request_must(s->w, "node.revoke", "k1-0", "{\"reason\":\"compromised\"}");
    fsm_request_must(s->w, "node.remove", "k1-0", "{}");
    s->token.token_id = fsm_fake_id(3, 78);
    s->token.claims = FSM_LIST("sub=" SUBJECT);
    token_public_secret(&s->token.token_id, s->public_secret);
    fsm_must(s->w, create(s));
    assert_string_equal(join(s, 51, "k1-0"), "");
    assert_int_equal(approve(s, 51, true), -ERR_DENIED);
}

static void test_a_revoked_host_from_before_the_upgrade_holds_its_whole_token(void **state)
{
    struct scene *s = *state;
    enrol_first_pod(s);
    assert_int_equal(
        db_exec(fsm_db(s->w->fsm), "UPDATE node_join_requests SET oidc_subject = NULL", NULL), 0);
    fsm_request_must(s->w, "node.revoke", "k1-0", "{\"reason\":\"compromised\"}");
    assert_string_equal(join(s, 51, "k1-1"), "");
    assert_int_equal(approve(s, 51, true), -ERR_DENIED);
    fsm_must(s->w, approve(s, 51, false));
    assert_string_equal(join(s, 52, "k1-2"), "");
    fsm_must(s->w, approve(s, 52, true));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_the_subject_of_a_revoked_host_needs_manual_approval),
        T(test_a_revoked_subject_outlasts_its_node_and_its_token),
        T(test_a_revoked_host_from_before_the_upgrade_holds_its_whole_token),
        T(test_a_request_names_the_pod_and_is_repeated_without_a_new_token),
        T(test_the_public_token_alone_admits_no_host_and_discloses_nothing),
        T(test_an_unbound_token_admits_one_host),
        T(test_limits_apply_if_they_are_set),
        T(test_a_token_without_limits_stays_until_it_is_revoked),
        T(test_deleting_the_provider_revokes_its_tokens),
        T(test_a_token_has_either_a_rule_or_a_secret),
        T(test_creation_needs_step_up_and_follows_the_signed_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
