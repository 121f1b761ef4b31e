#include "client/oidc/token_response.h"

#include "base/text.h"
#include "wire/limits.h"
#include "wire/messages/oidc_issuer.h"
#include "wire/mp.h"
#include "wire/said.h"

#define STATUS_OK 200
#define STATUS_UNAUTHORIZED 401
#define STATUS_TOO_MANY_REQUESTS 429
#define STATUS_SERVER_ERROR 500
#define CAUSE_MAX 200
#define SECRET_START_BYTES 12

/* The first matching row applies. */
static const struct {
    const char *error;
    const char *description; /* a part of error_description; "": any */
    long status;             /* 0: any */
    enum token_error about;
} known_errors[] = {
    /* RFC 6749 section 5.2, and OpenID Connect Core section 3.1.2.6. */
    {"invalid_grant", "", 0, TOKEN_ERROR_GRANT},
    {"interaction_required", "", 0, TOKEN_ERROR_GRANT},
    {"login_required", "", 0, TOKEN_ERROR_GRANT},
    {"consent_required", "", 0, TOKEN_ERROR_GRANT},
    {"account_selection_required", "", 0, TOKEN_ERROR_GRANT},
    /* Auth0 answers a wrong client secret with this error and status. */
    {"access_denied", "", STATUS_UNAUTHORIZED, TOKEN_ERROR_CLIENT},
    {"access_denied", "", 0, TOKEN_ERROR_GRANT},
    /* Auth0. Gateways also send the error `unauthorized`. */
    {"mfa_required", "", 0, TOKEN_ERROR_GRANT},
    {"unauthorized", "user is blocked", 0, TOKEN_ERROR_GRANT},
    /* Dex reports a revoked or expired refresh token as a bad request. */
    {"invalid_request", "is invalid or has already been claimed", 0, TOKEN_ERROR_GRANT},
    {"invalid_request", "Refresh token expired", 0, TOKEN_ERROR_GRANT},
    {"invalid_client", "", 0, TOKEN_ERROR_CLIENT},
    {"unauthorized_client", "", 0, TOKEN_ERROR_CLIENT},
    {"invalid_request", "", STATUS_UNAUTHORIZED, TOKEN_ERROR_CLIENT},
    {"invalid_scope", "", 0, TOKEN_ERROR_REQUEST},
    /* Dex reports a scope that was not granted in this way. */
    {"invalid_request", "", 0, TOKEN_ERROR_REQUEST},
};

static struct blob member_text(struct token_response r, const char *key)
{
    struct mp_reader reader;
    mp_reader_init(&reader, mp_find(r.doc, key));
    return mp_peek(&reader) == MP_STR ? mp_get_str(&reader, SIZE_MAX) : blob_of("", 0);
}

enum token_error token_response_error(struct token_response r)
{
    char description[CAUSE_MAX];
    /* An overloaded or failing provider may not have looked at the grant. */
    if (r.status == STATUS_TOO_MANY_REQUESTS || r.status >= STATUS_SERVER_ERROR) {
        return TOKEN_ERROR_OTHER;
    }
    text_copy(description, sizeof description, member_text(r, "error_description"));
    for (size_t i = 0; i < ARRAY_SIZE(known_errors); i++) {
        if (blob_equal(member_text(r, "error"), blob_str(known_errors[i].error)) &&
            strstr(description, known_errors[i].description) != NULL &&
            (known_errors[i].status == 0 || known_errors[i].status == r.status)) {
            return known_errors[i].about;
        }
    }
    return r.status == STATUS_UNAUTHORIZED ? TOKEN_ERROR_CLIENT : TOKEN_ERROR_OTHER;
}

void provider_tokens_init(struct provider_tokens *t)
{
    buf_init(&t->id_token, ID_TOKEN_MAX);
    buf_init(&t->refresh, ID_TOKEN_MAX);
    buf_init(&t->scopes, IDP_GRANTED_SCOPES_MAX);
}

void provider_tokens_wipe(struct provider_tokens *t)
{
    buf_wipe(&t->id_token);
    buf_wipe(&t->refresh);
    buf_fini(&t->scopes);
}

/* Some providers quote a rejected token, and the text may end in the middle of it. */
static bool quotes_request_secret(struct token_response r, const char *text)
{
    for (size_t i = 0; i < ARRAY_SIZE(r.secrets); i++) {
        char start[SECRET_START_BYTES + 1];
        text_copy(start, sizeof start, blob_str(r.secrets[i] == NULL ? "" : r.secrets[i]));
        if (start[0] != '\0' && strstr(text, start) != NULL) {
            return true;
        }
    }
    return false;
}

/* Gateways put their text into `message`. Only the first line counts, because Entra ID appends lines with trace ids. */
static void find_cause(struct token_response r, char ret[CAUSE_MAX])
{
    static const char *const keys[] = {"error_description", "error", "message"};
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        text_copy(ret, CAUSE_MAX, member_text(r, keys[i]));
        ret[strcspn(ret, "\r\n")] = '\0';
        if (ret[0] != '\0' && text_is_clean(ret, strlen(ret)) && !quotes_request_secret(r, ret)) {
            return;
        }
    }
    (void)snprintf(ret, CAUSE_MAX, "the response has no ID token");
}

static int describe_failed_renewal(struct token_response r, const char *cause, struct errmsg *em)
{
    const enum token_error about = token_response_error(r);
    if (about == TOKEN_ERROR_GRANT) {
        return errmsg_set(em, -ERR_CODE_UNKNOWN,
                          "the identity provider refused to renew your login: %s", cause);
    }
    if (r.status == STATUS_OK && member_text(r, "access_token").len > 0) {
        return errmsg_set(em, -ERR_UNREACHABLE,
                          "the identity provider accepted the refresh token, but returned no ID "
                          "token; ask an administrator to enable ID tokens for renewals at the "
                          "provider");
    }
    return errmsg_set(em, about == TOKEN_ERROR_REQUEST ? -ERR_REJECTED : -ERR_UNREACHABLE,
                      "the identity provider returned HTTP %ld: %s", r.status, cause);
}

static int describe_failed_login(struct token_response r, const char *cause, struct errmsg *em)
{
    if (token_response_error(r) == TOKEN_ERROR_CLIENT) {
        return errmsg_set(em, -ERR_DENIED,
                          "the identity provider rejected this cluster's client id or secret: %s; "
                          "ask an administrator to check the client id, and to run `rap sso set "
                          "NAME --secret-file FILE` on each authority",
                          cause);
    }
    if (blob_equal(member_text(r, "error"), blob_str("invalid_grant"))) {
        return errmsg_set(em, -ERR_CODE_UNKNOWN,
                          "the identity provider rejected the authorization code: %s: sign in "
                          "again, in this browser or with the same `rap login` command (a code "
                          "works only once, and only for the login that requested it)",
                          cause);
    }
    return errmsg_set(em, -ERR_DENIED, "the identity provider rejected the authorization code: %s",
                      cause);
}

/* RFC 6749 section 3.3. */
static bool is_scope_list(struct blob text)
{
    bool valid = text.len <= IDP_GRANTED_SCOPES_MAX;
    for (size_t i = 0; valid && i < text.len; i++) {
        valid = text.data[i] >= ' ' && text.data[i] <= '~' && strchr("\"\\", text.data[i]) == NULL;
    }
    return valid;
}

int token_response_read(struct token_response r, bool renews, struct provider_tokens *ret,
                        struct errmsg *em)
{
    char cause[CAUSE_MAX];
    const struct blob id_token = member_text(r, "id_token");
    const struct blob refresh = member_text(r, "refresh_token");
    const struct blob scopes = member_text(r, "scope");
    if (refresh.len <= ID_TOKEN_MAX) {
        buf_add(&ret->refresh, refresh.data, refresh.len);
    }
    if (is_scope_list(scopes)) {
        buf_add(&ret->scopes, scopes.data, scopes.len);
    }
    if (id_token.len == 0) {
        find_cause(r, cause);
        return renews ? describe_failed_renewal(r, cause, em) : describe_failed_login(r, cause, em);
    }
    if (id_token.len > ID_TOKEN_MAX || refresh.len > ID_TOKEN_MAX) {
        const bool is_id = id_token.len > ID_TOKEN_MAX;
        return errmsg_set(em, -ERR_TOO_LARGE,
                          "the %s token has %zu bytes, and the limit is %d bytes; ask an "
                          "administrator to make the identity provider send fewer groups or claims",
                          is_id ? "ID" : "refresh", is_id ? id_token.len : refresh.len,
                          ID_TOKEN_MAX);
    }
    buf_add(&ret->id_token, id_token.data, id_token.len);
    return 0;
}

/* Moves *list past the scope that it returns. */
static struct blob next_scope(const char **list)
{
    const struct blob scope = blob_of(*list, strcspn(*list, " "));
    *list += scope.len + strspn(*list + scope.len, " ");
    return scope;
}

static bool has_scope(const char *list, struct blob scope)
{
    while (*list != '\0') {
        if (blob_equal(next_scope(&list), scope)) {
            return true;
        }
    }
    return false;
}

static bool is_provider_type(const struct renewal_scopes *s, const char *type)
{
    return strcmp(s->type, type) == 0 ||
           strcmp(oidc_issuer_guess(blob_str(s->issuer))->type, type) == 0;
}

/* Whether the provider may have granted a scope without listing it. Entra ID never lists offline_access, but replaces the refresh
 * token only if the request has that scope. Keycloak omits a scope without "Include in token scope". A renewal without such a scope
 * would lose its claims, and Keycloak ignores a scope that it did not grant. */
static bool may_be_unlisted(const struct renewal_scopes *s, struct blob scope)
{
    return is_provider_type(s, "keycloak") ||
           (is_provider_type(s, "entra") && blob_equal(scope, blob_str("offline_access")));
}

void renewal_scopes_write(const struct renewal_scopes *s, struct buf *out)
{
    AUTO_BUF(requested, IDP_GRANTED_SCOPES_MAX);
    if (!said_parameter(blob_str(s->login_url), "scope", &requested) || requested.err != 0) {
        buf_clear(&requested);
    }
    const char *scopes = s->granted[0] != '\0' ? s->granted : buf_cstr(&requested);
    if (scopes[0] != '\0') {
        buf_addf(out, "%s%s", has_scope(scopes, blob_str("openid")) ? "" : "openid ", scopes);
    }
    for (const char *rest = buf_cstr(&requested); *rest != '\0';) {
        const struct blob scope = next_scope(&rest);
        if (!has_scope(buf_cstr(out), scope) && may_be_unlisted(s, scope)) {
            buf_addf(out, " %.*s", (int)scope.len, (const char *)scope.data);
        }
    }
}
