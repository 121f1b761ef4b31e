#include "wire/messages/oidc_issuer.h"

#include "base/text.h"
#include "wire/limits.h"

/* A star stands for any text. The first matching row applies. */
static const struct {
    const char *host, *path;
    struct oidc_issuer_guess guess;
} known_issuers[] = {
    {GOOGLE_ISSUER_HOST, "", {"google", true}},
    {"login.microsoftonline.com", "/*/v2.0", {"entra", true}},
    {"login.microsoftonline.us", "/*/v2.0", {"entra", true}},
    {"login.partner.microsoftonline.cn", "/*/v2.0", {"entra", true}},
    {"*.okta.com", "*", {"okta", true}},
    {"*.oktapreview.com", "*", {"okta", true}},
    {"*.okta-emea.com", "*", {"okta", true}},
    {"*.okta-gov.com", "*", {"okta", true}},
    {"*.okta.mil", "*", {"okta", true}},
    {"gitlab.com", "", {"gitlab", true}},
    {"sts.windows.net", "*", {"entra", false}},
    {"*.ciamlogin.com", "/*/v2.0", {"entra", false}},
    {"*", "*/realms/*", {"keycloak", false}},
    {"*", "*/application/o/*", {"authentik", false}},
    {"*", "/oauth2/default", {"okta", false}},
    {"*", "/oauth2/aus*", {"okta", false}},
    {"*", "*/dex", {"dex", false}},
    {"dex.*", "", {"dex", false}},
    {"gitlab.*", "", {"gitlab", false}},
};

static bool matches_pattern(const char *pattern, const char *text)
{
    const char *after_star = NULL, *resume = NULL;
    while (*text != '\0') {
        if (*pattern == '*') {
            after_star = ++pattern;
            resume = text;
        } else if (*pattern == *text) {
            pattern++;
            text++;
        } else if (after_star != NULL) {
            pattern = after_star;
            text = ++resume;
        } else {
            return false;
        }
    }
    return pattern[strspn(pattern, "*")] == '\0';
}

const struct oidc_issuer_guess *oidc_issuer_guess(struct blob issuer)
{
    static const struct oidc_issuer_guess unknown = {"", false};
    char url[IDP_URL_MAX + 1];
    text_copy(url, sizeof url, issuer);
    char *scheme_end = strstr(url, "://");
    if (scheme_end == NULL) {
        return &unknown;
    }
    char host[sizeof url];
    char *authority = scheme_end + strlen("://");
    char *path = authority + strcspn(authority, "/");
    text_copy(host, sizeof host, blob_of(authority, (size_t)(path - authority)));
    for (char *c = host; *c != '\0'; c++) {
        *c = text_lower(*c);
    }
    /* Both cuts are optional. */
    (void)text_cut_suffix(host, ":443");
    (void)text_cut_suffix(path, "/");
    /* A user name, a port or a query would let the pattern match something other than the host. */
    const bool is_plain_https = strncmp(url, "https://", strlen("https://")) == 0 &&
                                host[strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789-.")] ==
                                    '\0';
    for (size_t i = 0; i < ARRAY_SIZE(known_issuers); i++) {
        if ((is_plain_https || !known_issuers[i].guess.certain) &&
            matches_pattern(known_issuers[i].host, host) &&
            matches_pattern(known_issuers[i].path, path)) {
            return &known_issuers[i].guess;
        }
    }
    return &unknown;
}
