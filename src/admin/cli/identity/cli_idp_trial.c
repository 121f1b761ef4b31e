/* `rap sso test`: a login at an identity provider that creates no user. It prints the claims, and for each feature that would
 * not work, the setting that fixes it. */
#include "admin/cli/identity/cli_idp.h"

#include "base/clock.h"
#include "client/oidc/provider.h"
#include "json/json.h"
#include "pki/id_token.h"

/* A provider has to send auth_time if the request has max_age. The value is a year, so that it asks for no new login. */
#define ASK_FOR_AUTH_TIME "max_age=31536000"

/* What to change at the provider, by type. NULL: the generic advice applies. */
static const struct advice {
    const char *type, *groups, *refresh, *auth_time;
} advices[] = {
    {"generic",
     "configure the provider to put the groups into the ID token, or name another claim with `rap "
     "sso set NAME --groups-claim CLAIM`",
     "allow the refresh token grant and the scope offline_access for this client; a strict "
     "provider also needs `rap sso set NAME --auth-params prompt=consent`",
     "configure the provider to send auth_time, or give administrators a RAP password or passkey"},
    {"entra",
     "in the app registration, open Token configuration, select Add groups claim, and enable it "
     "for ID tokens",
     "under API permissions of the app registration, add offline_access",
     "in the app registration, open Token configuration, and add the optional claim auth_time to "
     "ID tokens"},
    {"google",
     "log in with a Google Workspace account, because Google sends its domain in the claim hd and "
     "sends no groups",
     "restore access_type=offline&prompt=consent with `rap sso set NAME --auth-params default`",
     "give administrators a RAP password or passkey, because Google cannot be asked for a fresh "
     "login"},
    {"okta",
     "use a custom authorization server as the issuer, and add the claim groups to it with Include "
     "in token type set to ID Token and Always",
     "in the general settings of the application, enable the grant type Refresh Token", NULL},
    {"keycloak",
     "add a Group Membership mapper named groups to the client's dedicated scope, and turn on Add "
     "to ID token",
     "assign the client scope offline_access to the client, and the role offline_access to the "
     "user",
     "assign the client scope basic to the client"},
    {"gitlab",
     "run `rap sso set NAME --groups-claim groups_direct`, because GitLab puts only direct "
     "memberships into the ID token",
     NULL, NULL},
    {"authentik",
     "in the advanced protocol settings of the provider, select the scope profile and turn on "
     "Include claims in id_token",
     "in the advanced protocol settings of the provider, select the scope offline_access", NULL},
    {"dex",
     "enable groups in the connector, with groupSearch for LDAP or insecureEnableGroups for OIDC",
     "use a connector that supports refresh tokens, which the SAML connector does not",
     "give administrators a RAP password or passkey, because Dex does not send auth_time"},
};

struct trial {
    char type[IDP_TYPE_MAX + 1], groups_claim[IDP_CLAIM_MAX + 1], username_claim[IDP_CLAIM_MAX + 1];
    char issuer[IDP_URL_MAX + 1], client_id[IDP_CLIENT_MAX + 1],
        login_url[IDP_LOGIN_URL_MAX + sizeof ASK_FOR_AUTH_TIME + 1];
    char nonce[64];
    bool local_allowed;
};

static struct advice advice_for(const char *type)
{
    struct advice found = advices[0];
    for (size_t i = 0; i < ARRAY_SIZE(advices); i++) {
        if (strcmp(advices[i].type, type) == 0) {
            found.groups = advices[i].groups;
            found.refresh = advices[i].refresh != NULL ? advices[i].refresh : found.refresh;
            found.auth_time = advices[i].auth_time != NULL ? advices[i].auth_time : found.auth_time;
        }
    }
    return found;
}

/* Puts the provider's name in the place of NAME. */
static void report_problem(struct cli *c, const char *problem, const char *fix)
{
    const char *name = strstr(fix, "NAME");
    cli_note(c, "warning: %s\n  fix: %.*s%s%s", problem,
             name == NULL ? (int)strlen(fix) : (int)(name - fix), fix,
             name == NULL ? "" : c->operands[0], name == NULL ? "" : name + strlen("NAME"));
}

static void report_missing_groups(struct cli *c, const struct trial *trial,
                                  const struct id_token *t, bool in_userinfo)
{
    static const char *const usual_claims[] = {"groups", "groups_direct", "roles", "cognito:groups",
                                               "realm_access.roles"};
    if (id_token_is_overage(t, trial->groups_claim)) {
        report_problem(c,
                       "the provider left the groups out of the ID token, because this account has "
                       "too many (group overage), so the "
                       "account cannot log in while a team is mapped to a group",
                       "in Entra ID, open Token configuration of the app registration, and limit "
                       "the groups claim to "
                       "Groups assigned to the application");
        return;
    }
    char *problem = xasprintf(
        "the ID token has no claim %s, so this account is in no team that is mapped to a group%s",
        trial->groups_claim,
        in_userinfo
            ? "; the provider lists the groups only at its UserInfo endpoint, which RAP cannot use"
            : "");
    report_problem(c, problem, advice_for(trial->type).groups);
    free(problem);
    for (size_t i = 0; i < ARRAY_SIZE(usual_claims); i++) {
        if (id_token_has(t, usual_claims[i])) {
            cli_note(c, "  or use the claim that the token has: `rap sso set %s --groups-claim %s`",
                     c->operands[0], usual_claims[i]);
        }
    }
}

static bool has_group_names(const struct id_token *t, const char *claim)
{
    AUTO_BUF(names, ID_TOKEN_MAX);
    id_token_texts(t, claim, &names);
    return names.len > 0;
}

/* Makes the checks of a login, with the keys that a quorum of authorities has seen. Exit code. */
static int verify_token(struct cli *c, const struct trial *trial, const struct id_token *t)
{
    const struct id_token_wants wants = {.issuer = trial->issuer,
                                         .client_id = trial->client_id,
                                         .nonce = trial->nonce,
                                         .now_ms = clock_wall_ms()};
    struct errmsg em = ERRMSG_INIT;
    struct buf path;
    struct mp_reader r;
    int err = id_token_check(t, blob_of("", 0), &wants, &em); /* the result if no key is active */
    AUTO_BUF(keys, CLIENT_DOC_MAX);
    util_path(&path, "/v1/idps/", c->operands[0], "/keys");
    const int rc = client_get(c, &path, &keys);
    mp_reader_init(&r, mp_find(buf_blob(&keys), "items"));
    for (uint32_t n = mp_get_array(&r, UINT32_MAX);
         n > 0 && r.err == 0 && err == -ERR_BAD_SIGNATURE; n--) {
        char hex[2 * IDP_KEY_DER_MAX + 1];
        uint8_t der[IDP_KEY_DER_MAX];
        const struct blob key = mp_skip(&r);
        mp_find_str(key, "public_key", hex, sizeof hex);
        const size_t len = strlen(hex) / 2;
        if (blob_equal(provider_text(key, "state"), blob_str("active")) &&
            hex_decode(hex, der, len) == 0) {
            err = id_token_check(t, blob_of(der, len), &wants, &em);
        }
    }
    if (rc == CLI_OK && err == -ERR_BAD_SIGNATURE && id_token_algorithm_is_known(t->alg)) {
        char *problem = xasprintf(
            "no active key of the provider verifies the %s signature of the ID token", t->alg);
        report_problem(c, problem,
                       "check that the provider's key suits this algorithm; a new key is fetched "
                       "at the next login (`rap sso keys NAME`)");
        free(problem);
    } else if (rc == CLI_OK && err != 0) {
        cli_note(c, "warning: %s", em.text);
    }
    buf_fini(&path);
    return rc;
}

static void report_findings(struct cli *c, const struct trial *trial, const struct id_token *t,
                            struct blob result)
{
    char login[NAME_MAX_BYTES + 1];
    const struct advice advice = advice_for(trial->type);
    id_token_login(t, trial->username_claim, login);
    cli_note(c, "The ID token has %zu of at most %d bytes. A new user would be named %s.",
             provider_text(result, "id_token").len, ID_TOKEN_MAX, login);
    if (!id_token_has(t, trial->groups_claim)) {
        report_missing_groups(c, trial, t, mp_find_bool(result, "groups_in_userinfo"));
    } else if (!has_group_names(t, trial->groups_claim)) {
        report_problem(c,
                       "the groups claim has no group names, so this account is in no team that is "
                       "mapped to a group",
                       "add the account to a group, and configure the provider to send the groups "
                       "as a list of strings");
    }
    if (!mp_find_bool(result, "has_refresh_token")) {
        report_problem(
            c, "the provider issued no refresh token, so users must log in again every 12 hours",
            advice.refresh);
    }
    if (id_token_time(t, "auth_time") == 0) {
        report_problem(c,
                       "the ID token has no claim auth_time, so the provider cannot be used for "
                       "step-up authentication",
                       advice.auth_time);
    }
}

static int show_result(struct cli *c, const struct trial *trial, struct blob result)
{
    struct errmsg em = ERRMSG_INIT;
    struct id_token t;
    mp_find_str(result, "error", em.text, sizeof em.text);
    if (em.text[0] != '\0') {
        return cli_fail(c, -ERR_DENIED, NULL, "%s", em.text);
    }
    AUTO_BUF(claims, PROVIDER_DOC_MAX);
    int rc = id_token_read(provider_text(result, "id_token"), ID_TOKEN_NEWEST_RULES, &t, &em);
    if (rc != 0) {
        rc = cli_fail(c, rc, NULL, "%s", em.text);
    } else {
        if (json_to_doc(buf_blob(&t.claims), &claims, NULL) == 0) {
            out_doc(c, buf_blob(&claims));
        } else {
            fprintf(c->out, "%s\n", buf_cstr(&t.claims));
        }
        (void)fflush(c->out); /* only the order of the output depends on it */
        report_findings(c, trial, &t, result);
        rc = verify_token(c, trial, &t);
    }
    id_token_fini(&t);
    return rc;
}

static int exchange_on_this_host(struct cli *c, const struct trial *trial,
                                 const struct idp_code *got, struct buf *ret_result)
{
    struct errmsg em = ERRMSG_INIT;
    struct provider p = {.issuer = trial->issuer, .local_allowed = trial->local_allowed};
    struct provider_code code = {.client_id = trial->client_id,
                                 .code = got->code,
                                 .verifier = got->verifier,
                                 .redirect = got->redirect};
    struct buf secret;
    AUTO_BUF(ca, IDP_CA_MAX);
    const int err = idp_read_secret(cli_get(c, "secret-file"), &secret, &code.secret, &em);
    const int rc = err != 0 ? cli_fail(c, err, NULL, "%s", em.text) : idp_read_ca(c, &ca, &p.ca);
    if (rc == CLI_OK) {
        idp_load_curl();
        provider_trial(&p, &code, trial->groups_claim, ret_result);
    }
    buf_wipe(&secret);
    return rc;
}

static int exchange_on_authority(struct cli *c, const struct idp_code *got, struct buf *ret_result)
{
    struct util_body body;
    struct buf path;
    util_path(&path, "/v1/idps/", c->operands[0], "/trial");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "code", got->code);
    mp_doc_str(&body.w, &body.d, "verifier", got->verifier);
    mp_doc_str(&body.w, &body.d, "redirect", got->redirect);
    const int rc = client_act(c, "POST", &path, util_body_end(&body), ret_result);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* An auditor may not use the authority's secret. Exit code. */
static int authority_can_exchange(struct cli *c, bool *ret)
{
    struct buf person;
    struct mp_reader r;
    const int rc = util_fetch(c, "/v1/person", NULL, &person);
    *ret = false;
    mp_reader_init(&r, mp_find(buf_blob(&person), "can"));
    for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        *ret = blob_equal(mp_get_str(&r, SIZE_MAX), blob_str("idp.trial")) || *ret;
    }
    buf_fini(&person);
    return rc;
}

static int fetch_settings(struct cli *c, struct trial *ret)
{
    struct buf doc;
    int rc = util_fetch(c, "/v1/idps/", c->operands[0], &doc);
    const struct blob idp = buf_blob(&doc);
    mp_find_str(idp, "type", ret->type, sizeof ret->type);
    mp_find_str(idp, "groups_claim", ret->groups_claim, sizeof ret->groups_claim);
    mp_find_str(idp, "username_claim", ret->username_claim, sizeof ret->username_claim);
    mp_find_str(idp, "issuer", ret->issuer, sizeof ret->issuer);
    mp_find_str(idp, "client_id", ret->client_id, sizeof ret->client_id);
    mp_find_str(idp, "sign_in_url", ret->login_url, IDP_LOGIN_URL_MAX + 1);
    ret->local_allowed = mp_find_bool(idp, "local_allowed");
    buf_fini(&doc);
    const size_t len = strlen(ret->login_url);
    if (platform_of(blob_str(ret->type)) != NULL) {
        return cli_fail(c, -ERR_INVALID, NULL,
                        "provider %s identifies CI jobs or hosts, and has no login to test",
                        c->operands[0]);
    }
    if (rc == CLI_OK && len == 0) {
        rc = cli_fail(c, -ERR_NOT_FOUND,
                      "run `rap sso ask --issuer URL` on an authority to find the cause",
                      "a quorum of authorities has not fetched the keys of %s yet", ret->issuer);
    }
    if (strstr(ret->login_url, "max_age=") == NULL) {
        (void)snprintf(ret->login_url + len, sizeof ret->login_url - len, "%c" ASK_FOR_AUTH_TIME,
                       strchr(ret->login_url, '?') == NULL ? '?' : '&');
    }
    return rc;
}

int cli_run_idp_test(struct cli *c)
{
    char redirect[IDP_URL_MAX + 1] = "";
    const char *given = cli_get(c, "redirect-uri");
    bool on_authority = false;
    struct trial trial;
    struct idp_code got;
    struct buf result;
    if (given != NULL && strlen(given) > IDP_URL_MAX) {
        return cli_usage(c, NULL, "--redirect-uri must be at most %d bytes long", IDP_URL_MAX);
    }
    int rc = fetch_settings(c, &trial);
    if (rc == CLI_OK && given == NULL) {
        rc = idp_redirect_uri(c, redirect);
    }
    if (rc == CLI_OK && cli_get(c, "secret-file") == NULL && cli_get(c, "ca") == NULL) {
        rc = authority_can_exchange(c, &on_authority);
    }
    idp_random_text(32, trial.nonce,
                    sizeof trial.nonce); /* it names no device, so the token cannot log in */
    const struct idp_way way = {.sign_in_url = trial.login_url,
                                .client_id = trial.client_id,
                                .page = given != NULL ? given : redirect,
                                .nonce = trial.nonce};
    rc = rc != CLI_OK ? rc : idp_sign_in(c, &way, &got);
    if (rc != CLI_OK) {
        return rc;
    }
    buf_init(&result, CLIENT_DOC_MAX);
    rc = on_authority ? exchange_on_authority(c, &got, &result)
                      : exchange_on_this_host(c, &trial, &got, &result);
    if (rc == CLI_OK) {
        rc = show_result(c, &trial, buf_blob(&result));
    }
    buf_wipe(&result);
    return rc;
}
