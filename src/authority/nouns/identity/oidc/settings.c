#include "authority/nouns/identity/oidc/settings.h"

#include "wire/messages/oidc_issuer.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define BASIC_SCOPES "openid email profile"

/* An empty value is stored as NULL. */
static const struct preset {
    const char *type, *scopes, *groups_claim, *auth_params;
} presets[] = {
    {"generic", "", "", ""},
    {"entra", BASIC_SCOPES " offline_access", "", ""},
    /* Google has no groups in its tokens. The claim hd is the Workspace domain. */
    {"google", BASIC_SCOPES, "hd", "access_type=offline&prompt=consent"},
    /* Only some of Okta's authorization servers have the scope groups, and their discovery documents say so. */
    {"okta", "", "", ""},
    /* Keycloak advertises every scope of the realm, but refuses those that are not assigned to the client. */
    {"keycloak", BASIC_SCOPES " offline_access", "", ""},
    {"gitlab", BASIC_SCOPES, "groups_direct", ""},
    {"authentik", BASIC_SCOPES " offline_access", "", ""},
    {"dex", BASIC_SCOPES " groups offline_access", "", ""},
};

static const struct preset *find_preset(struct blob type)
{
    for (size_t i = 0; i < ARRAY_SIZE(presets); i++) {
        if (blob_equal(type, blob_str(presets[i].type))) {
            return &presets[i];
        }
    }
    return NULL;
}

/* Writes the scopes with single spaces between them, and with openid first. */
static int normalize_scopes(struct fsm_ctx *x, struct blob given, struct buf *out)
{
    char text[IDP_SCOPES_MAX + 1];
    char *rest = NULL;
    bool has_openid = false;
    text_copy(text, sizeof text, given);
    if (text[strspn(text, ALPHANUMERIC "-._~:/@*, ")] != '\0') {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(idp_scopes_invalid),
            "a scope may contain only letters, digits and the characters - . _ ~ : / @ *");
    }
    buf_add_str(out, "openid");
    for (const char *scope = strtok_r(text, ", ", &rest); scope != NULL;
         scope = strtok_r(NULL, ", ", &rest)) {
        if (strcmp(scope, "openid") == 0) {
            has_openid = true;
        } else {
            buf_addf(out, " %s", scope);
        }
    }
    return has_openid ? 0
                      : fsm_refuse(x, -ERR_INVALID, WHY_NEW(idp_scope_openid_missing),
                                   "the scopes must include openid, as in openid,email,profile");
}

/* A request object (request, request_uri) overrides the other parameters. Some web frameworks ignore the case of a name, or
 * read a dot as an underscore. */
static bool is_reserved_parameter(struct blob name)
{
    static const char *const reserved[] = {
        "client_id",     "client_secret", "code_challenge", "code_challenge_method",
        "nonce",         "redirect_uri",  "request",        "request_uri",
        "response_mode", "response_type", "scope",          "state"};
    char folded[IDP_PARAMS_MAX + 1];
    text_copy(folded, sizeof folded, name);
    for (char *c = folded; *c != '\0'; c++) {
        *c = text_lower((char)(*c == '.' ? '_' : *c));
    }
    for (size_t i = 0; i < ARRAY_SIZE(reserved); i++) {
        if (strcmp(folded, reserved[i]) == 0) {
            return true;
        }
    }
    return false;
}

static int check_auth_params(struct fsm_ctx *x, struct blob given)
{
    char text[IDP_PARAMS_MAX + 1];
    text_copy(text, sizeof text, given);
    for (const char *pair = text;; pair++) {
        const struct blob name = blob_of(pair, strspn(pair, ALPHANUMERIC "-._"));
        const bool has_value = name.len > 0 && pair[name.len] == '=';
        pair += name.len + strspn(pair + name.len, ALPHANUMERIC "-._~:/@*,+=%");
        if (!has_value || (*pair != '&' && *pair != '\0')) {
            return fsm_refuse(
                x, -ERR_INVALID, WHY_NEW(idp_auth_params_invalid),
                "the extra parameters must have the form a=1&b=2, with percent-encoded values");
        }
        if (is_reserved_parameter(name)) {
            return fsm_refuse(
                x, -ERR_INVALID, WHY_NEW(idp_auth_param_reserved),
                "%.*s cannot be an extra parameter, because the login depends on its value",
                (int)name.len, (const char *)name.data);
        }
        if (*pair == '\0') {
            return 0;
        }
    }
}

static bool is_custom(struct blob value)
{
    return value.len > 0 && !blob_equal(value, blob_str("default"));
}

/* Binds the new value of a setting, or NULL to keep the current one. */
static void bind_setting(struct db_stmt *st, struct blob given, const char *preset, bool reset)
{
    if (is_custom(given)) {
        db_bind_opt(st, given);
    } else if (reset || given.len > 0) {
        db_bind_text(st, preset);
    } else {
        db_bind_opt(st, blob_of(NULL, 0));
    }
}

static int store_settings(struct fsm_ctx *x, const char *idp_id,
                          const struct idp_settings_change *change, const struct preset *preset,
                          bool reset)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE idps SET type = nullif(?2, 'generic'),"
        " scopes = nullif(coalesce(?3, scopes), ''),"
        " groups_claim = nullif(coalesce(?4, groups_claim), ''),"
        " username_claim = nullif(coalesce(?5, username_claim), ''),"
        " auth_params = nullif(nullif(coalesce(?6, auth_params), ''), 'none') WHERE id = ?1",
        idp_id);
    db_bind_text(st, preset->type);
    bind_setting(st, change->scopes, preset->scopes, reset);
    bind_setting(st, change->groups_claim, preset->groups_claim, reset);
    bind_setting(st, change->username_claim, "", reset);
    bind_setting(st, change->auth_params, preset->auth_params, reset);
    return db_run(st);
}

int fsm_idp_settings_apply(struct fsm_ctx *x, const char *idp_id,
                           const struct idp_settings_change *change)
{
    char current[IDP_TYPE_MAX + 1];
    struct idp_settings_change normalized = *change;
    int rc = fsm_one_text(fsm_select(x->db, "SELECT " IDP_TYPE " FROM idps i WHERE id = ?", idp_id),
                          current, sizeof current);
    if (rc < 0) {
        return rc;
    }
    const struct preset *preset = find_preset(change->type.len > 0 ? change->type
                                                                   : blob_str(current));
    if (preset == NULL) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(idp_type_unknown),
            "the type must be generic, entra, google, okta, keycloak, gitlab, authentik or dex, or "
            "for a new provider github-actions, gitlab-ci, kubernetes or platform");
    }
    rc = is_custom(change->auth_params) && !blob_equal(change->auth_params, blob_str("none"))
             ? check_auth_params(x, change->auth_params)
             : 0;
    AUTO_BUF(scopes, IDP_SCOPES_MAX + sizeof "openid");
    if (rc == 0 && is_custom(change->scopes)) {
        rc = normalize_scopes(x, change->scopes, &scopes);
        normalized.scopes = buf_blob(&scopes);
    }
    if (rc == 0) {
        rc = store_settings(x, idp_id, &normalized, preset, strcmp(preset->type, current) != 0);
    }
    return rc;
}

void fsm_idp_type_check(struct fsm_ctx *x, struct blob name, struct blob issuer, struct blob type)
{
    const struct oidc_issuer_guess *guess = oidc_issuer_guess(issuer);
    const bool is_generic = blob_equal(type, blob_str("generic"));
    if (guess->type[0] == '\0' && blob_equal(type, blob_str("google"))) {
        fsm_warn(
            x,
            "the type google does not suit this issuer, because Google's issuer is " GOOGLE_ISSUER);
    }
    /* The form of a URL is no reason to question a deliberate choice of the generic type. */
    if (guess->type[0] == '\0' || blob_equal(type, blob_str(guess->type)) ||
        (is_generic && !guess->certain)) {
        return;
    }
    fsm_warn(x,
             "the type is %.*s, but the issuer %s the type %s; to use that preset, run `rap sso "
             "set %.*s --type %s`",
             type.len > 0 ? (int)type.len : (int)strlen("generic"),
             type.len > 0 ? (const char *)type.data : "generic",
             guess->certain ? "belongs to" : "suggests", guess->type, (int)name.len,
             (const char *)name.data, guess->type);
}

struct blob fsm_idp_type_select(struct fsm_ctx *x, const struct idp_create *b)
{
    const struct oidc_issuer_guess *guess = oidc_issuer_guess(b->issuer);
    if (b->type.len > 0 || !guess->certain || x->v->level < LEVEL_IDP_TYPE_FROM_ISSUER) {
        fsm_idp_type_check(x, b->name, b->issuer, b->type);
        return b->type;
    }
    fsm_warn(x, "the issuer selects the type %s and its preset", guess->type);
    return blob_str(guess->type);
}

bool idp_settings_change_is_empty(const struct idp_settings_change *change)
{
    return change->type.len == 0 && change->scopes.len == 0 && change->groups_claim.len == 0 &&
           change->username_claim.len == 0 && change->auth_params.len == 0;
}

static void audit_setting(struct fsm_json *j, const char *key, struct blob value)
{
    if (value.len > 0) {
        fsm_json_str(j, key, value);
    }
}

void idp_settings_audit(const struct idp_settings_change *change, struct fsm_json *j)
{
    audit_setting(j, "type", change->type);
    audit_setting(j, "scopes", change->scopes);
    audit_setting(j, "groups_claim", change->groups_claim);
    audit_setting(j, "username_claim", change->username_claim);
    audit_setting(j, "auth_params", change->auth_params);
}
