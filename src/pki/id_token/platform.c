/* The tokens that CI systems, Kubernetes and clouds issue to their jobs and hosts. They have no nonce, so the audience binds them. */
#include "pki/id_token.h"

#include "wire/cmd.h"

#define AUDIENCE_PREFIX "rap:"

void id_token_audience(const struct uuid *cluster_id, struct blob public_key,
                       char ret[ID_TOKEN_AUDIENCE_MAX])
{
    char text[ID_TOKEN_NONCE_MAX];
    if (public_key.len == 0) {
        uuid_format(cluster_id, text);
    } else {
        id_token_nonce(cluster_id, public_key, text);
    }
    (void)snprintf(ret, ID_TOKEN_AUDIENCE_MAX, AUDIENCE_PREFIX "%s", text);
}

int64_t id_token_platform_end(const struct id_token *t)
{
    const int64_t expires_ms = id_token_time(t, "exp");
    const int64_t limit_ms = id_token_time(t, "iat") + ID_TOKEN_PLATFORM_AGE_MS;
    return expires_ms < limit_ms ? expires_ms : limit_ms;
}

int id_token_check_issuer(const struct id_token *t, const char *issuer, struct errmsg *em)
{
    char found[IDP_URL_MAX + 1];
    return id_token_issuer(t, found) && strcmp(found, issuer) == 0
               ? 0
               : errmsg_set(em, -ERR_DENIED,
                            "the OIDC token is issued by \"%.150s\", which is not the issuer of "
                            "the rule's provider",
                            found);
}

int id_token_refuse_job(const struct id_token *t, struct errmsg *em)
{
    const bool names_job = (id_token_has(t, "job_id") && id_token_has(t, "pipeline_id")) ||
                           (id_token_has(t, "run_id") && id_token_has(t, "repository_id"));
    if (t->level < LEVEL_JOB_LOGIN || !names_job || id_token_has(t, "nonce")) {
        return 0;
    }
    return errmsg_set(em, -ERR_DENIED,
                      "the ID token belongs to a CI job, so it cannot authenticate a user");
}

static bool has_audience(const struct id_token *t, const char *audience)
{
    bool found = false;
    AUTO_BUF(all, ID_TOKEN_MAX);
    id_token_texts(t, "aud", &all);
    for (size_t at = 0; at < all.len; at += strlen((const char *)all.data + at) + 1) {
        found = found || strcmp((const char *)all.data + at, audience) == 0;
    }
    return found;
}

static int check_audience(const struct id_token *t, const struct platform_token_wants *w,
                          struct errmsg *em)
{
    char bound[ID_TOKEN_AUDIENCE_MAX], unbound[ID_TOKEN_AUDIENCE_MAX];
    id_token_audience(&w->cluster_id, w->public_key, bound);
    id_token_audience(&w->cluster_id, blob_of(NULL, 0), unbound);
    if (has_audience(t, bound) || (w->unbound && has_audience(t, unbound))) {
        return 0;
    }
    if (w->unbound) {
        return errmsg_set(em, -ERR_DENIED, "the audience of the OIDC token must be %s", unbound);
    }
    return errmsg_set(
        em, -ERR_DENIED,
        has_audience(t, unbound)
            ? "the audience of the OIDC token names no key, which only a rule with "
              "--unbound accepts"
            : "the audience of the OIDC token is for another key, cluster or service");
}

static int check_time(const struct id_token *t, int64_t now_ms, struct errmsg *em)
{
    const int64_t issued_ms = id_token_time(t, "iat"), not_before_ms = id_token_time(t, "nbf");
    const int64_t ahead_ms = (not_before_ms > issued_ms ? not_before_ms : issued_ms) - now_ms;
    const int64_t end_ms = id_token_platform_end(t);
    if (issued_ms == 0 || end_ms == 0) {
        return errmsg_set(em, -ERR_DENIED, "the OIDC token lacks the claim iat or exp");
    }
    if (ahead_ms > ID_TOKEN_SKEW_MS) {
        return errmsg_set(em, -ERR_EXPIRED,
                          "the OIDC token is not valid yet: the issuer's clock is %lld s ahead",
                          (long long)(ahead_ms / 1000));
    }
    return end_ms > now_ms ? 0
                           : errmsg_set(em, -ERR_EXPIRED, "the OIDC token expired %lld s ago",
                                        (long long)((now_ms - end_ms) / 1000));
}

int id_token_check_platform(const struct id_token *t, struct blob key,
                            const struct platform_token_wants *w, struct errmsg *em)
{
    if (!id_token_is_signed(t, key)) {
        return errmsg_set(em, -ERR_BAD_SIGNATURE,
                          "the OIDC token is not signed by the rule's provider");
    }
    int rc = id_token_check_issuer(t, w->issuer, em);
    rc = rc != 0 ? rc : check_audience(t, w, em);
    return rc != 0 ? rc : check_time(t, w->now_ms, em);
}
