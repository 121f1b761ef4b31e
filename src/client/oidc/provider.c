#include "client/oidc/provider.h"

#include "client/https/curl_trust.h"
#include "json/json.h"
#include "client/https/retry_after.h"
#include "base/text.h"
#include "client/https/curl_route.h"
#include "pki/id_token.h"
#include "wire/mp.h"

#include <curl/curl.h>

#define LIMIT_MS 15000L
#define HTTP_OK 200
#define HTTP_BAD_REQUEST 400
#define HTTP_FORBIDDEN 403 /* the last status by which providers refuse somebody */
#define SETOPT(curl, option, value) CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK)

static size_t on_body(char *data, size_t size, size_t count, void *out)
{
    struct buf *b = out;
    buf_add(b, data, size * count);
    return b->err == 0 ? size * count : 0;
}

/* http leads nowhere but to this very host. */
static bool is_here(const char *url)
{
    return text_is_url_here(url, strlen(url));
}

#define PEM_BEGIN "-----BEGIN CERTIFICATE-----\n"
#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="

bool provider_ca_read(const char *pem, struct buf *out)
{
    const char *at = pem;
    while ((at = strstr(at, "-----BEGIN CERTIFICATE-----")) != NULL) {
        buf_add_str(out, out->len == 0 ? "" : " ");
        for (at += strlen(PEM_BEGIN) - 1; *(at += strspn(at, "\r\n \t")) != '-';) {
            const size_t len = strspn(at, BASE64);
            if (len == 0) {
                return false;
            }
            buf_add(out, at, len);
            at += len;
        }
    }
    return out->len > 0 && out->err == 0;
}

int provider_fetch(const struct provider *p, const char *url, struct provider_request options,
                   long *ret_status, struct buf *ret_doc, struct errmsg *em)
{
    struct curl_route x = {.local_allowed = p->local_allowed, .direct = options.direct};
    struct buf text;
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    struct temp_file ca = {.path = NULL};
    int rc = curl_trust_line(curl, p->ca, &ca, em);
    if (rc != 0) {
        curl_easy_cleanup(curl);
        return rc;
    }
    buf_init(&text, PROVIDER_DOC_MAX);
    curl_route_set(curl, url, &x);
    SETOPT(curl, CURLOPT_PROTOCOLS_STR, is_here(url) ? "http" : "https");
    SETOPT(curl, CURLOPT_NOSIGNAL, 1L);
    SETOPT(curl, CURLOPT_TIMEOUT_MS, LIMIT_MS);
    SETOPT(curl, CURLOPT_WRITEFUNCTION, on_body);
    SETOPT(curl, CURLOPT_WRITEDATA, &text);
    SETOPT(curl, CURLOPT_USERAGENT, "rap");
    if (options.body != NULL) {
        SETOPT(curl, CURLOPT_POSTFIELDS, options.body);
    }
    struct curl_slist *headers = curl_slist_append(NULL, "Accept: application/json");
    CHECK(headers != NULL && (options.authorization == NULL ||
                              curl_slist_append(headers, options.authorization) != NULL));
    CHECK(!options.is_json || curl_slist_append(headers, "Content-Type: application/json") != NULL);
    SETOPT(curl, CURLOPT_HTTPHEADER, headers);
    CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, ret_status);
    long connect_status = 0;
    (void)curl_easy_getinfo(curl, CURLINFO_HTTP_CONNECTCODE, &connect_status);
    if (p->retry_after_ms != NULL) {
        *p->retry_after_ms = retry_after_ms(curl);
    }
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    rc = code == CURLE_OK ? 0
         : text.err != 0
             ? errmsg_set(em, -ERR_TOO_LARGE, "the response of %s exceeds the limit of %u bytes",
                          url, PROVIDER_DOC_MAX)
         : x.refused[0] != '\0'
             ? errmsg_set(em, -ERR_DENIED,
                          "%s resolves to %s, which is a local or link-local address: if the "
                          "identity provider runs on an authority's host, configure the provider "
                          "with --allow-local on",
                          url, x.refused)
             : errmsg_set(
                   em, -ERR_UNREACHABLE, "%s: %s%s%s", url,
                   curl_trust_explain(code, "", &ERRMSG_INIT),
                   code == CURLE_PEER_FAILED_VERIFICATION && ca.path == NULL
                       ? " (if the identity provider uses a private CA, specify it with --ca FILE)"
                       : "",
                   ca.path == NULL ? curl_trust_advice(code) : "");
    if (rc == -ERR_UNREACHABLE) {
        https_proxy_add_note(&x.proxy, connect_status, em);
    }
    free(x.proxy.url);
    if (rc == 0 && json_to_doc_lenient(buf_blob(&text), ret_doc, em) != 0) {
        rc = errmsg_set(em, -ERR_MALFORMED,
                        "%s returned HTTP %ld with a body that is not valid JSON", url,
                        *ret_status);
    }
    temp_file_remove(&ca);
    buf_wipe(&text);
    return rc;
}

/* --- what it says of itself --- */

struct blob provider_text(struct blob doc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    return mp_peek(&r) == MP_STR ? mp_get_str(&r, SIZE_MAX) : blob_of("", 0);
}

static int read_endpoint(struct blob discovery, const char *key, char ret[IDP_URL_MAX + 1],
                         struct errmsg *em)
{
    const struct blob url = provider_text(discovery, key);
    text_copy(ret, IDP_URL_MAX + 1, url);
    return url.len == 0 ? errmsg_set(em, -ERR_MALFORMED,
                                     "the identity provider's discovery document has no %s", key)
           : url.len > IDP_URL_MAX
               ? errmsg_set(em, -ERR_TOO_LARGE,
                            "the identity provider's %s exceeds the limit of %d bytes", key,
                            IDP_URL_MAX)
               : 0;
}

#define DISCOVERY_PATH "/.well-known/openid-configuration"

static int discover(const struct provider *p, struct buf *ret, struct errmsg *em)
{
    const char *issuer = p->issuer;
    char said[IDP_URL_MAX + 1];
    long status = 0;
    size_t len = strlen(issuer);
    const char *suffix = strstr(issuer, DISCOVERY_PATH);
    char *url = xasprintf("%.*s" DISCOVERY_PATH,
                          (int)(len > 0 && issuer[len - 1] == '/' ? len - 1 : len), issuer);
    int rc = provider_fetch(p, url, (struct provider_request){0}, &status, ret, em);
    mp_find_str(buf_blob(ret), "issuer", said, sizeof said);
    if (rc == 0 && said[0] == '\0' && suffix != NULL) {
        rc = errmsg_set(em, -ERR_NOT_FOUND,
                        "the issuer is the URL of a discovery document; remove %s from it", suffix);
    } else if (rc == 0 && strstr(said, "{tenantid}") != NULL && strcmp(said, issuer) != 0) {
        rc = errmsg_set(em, -ERR_INVALID,
                        "an issuer for many tenants is not supported; use %s with your tenant's ID "
                        "in place of {tenantid}",
                        said);
    } else if (rc == 0 && strcmp(said, issuer) != 0) {
        rc = said[0] == '\0' ? errmsg_set(em, -ERR_NOT_FOUND,
                                          "%s returned HTTP %ld without an OIDC discovery document",
                                          url, status)
                             : errmsg_set(em, -ERR_INVALID,
                                          "the identity provider reports the issuer %s, but the "
                                          "configured issuer is %s",
                                          said, issuer);
    }
    free(url);
    return rc;
}

static bool list_has(struct blob doc, const char *key, const char *word)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, 1000) : 0;
    bool found = false;
    for (uint32_t i = 0; i < n && r.err == 0 && !found; i++) {
        found = blob_equal(mp_get_str(&r, 1000), blob_str(word));
    }
    return found;
}

/* Whether the key can sign tokens. Writes such a key, unless w is NULL. */
static bool put_key(struct blob jwk, struct mp_writer *w)
{
    char text[6][1024];
    static const char *const members[] = {"kty", "crv", "kid", "use", "n", "e"};
    struct buf der;
    struct mp_doc d;
    for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
        mp_find_str(jwk, members[i], text[i], sizeof text[i]);
    }
    const bool rsa = strcmp(text[0], "RSA") == 0;
    if (!rsa) {
        mp_find_str(jwk, "x", text[4], sizeof text[4]);
        mp_find_str(jwk, "y", text[5], sizeof text[5]);
    }
    buf_init(&der, IDP_KEY_DER_MAX);
    const struct id_token_jwk key = {
        .kty = text[0], .crv = text[1], .first = text[4], .second = text[5]};
    text[4][strcspn(text[4], "=")] = '\0'; /* some providers pad their base64url */
    text[5][strcspn(text[5], "=")] = '\0';
    const bool good = strcmp(text[3], "enc") != 0 && id_token_key(&key, &der);
    if (good && (text[2][0] == '\0' || strlen(text[2]) > IDP_KID_MAX)) {
        uint8_t hash[PKI_HASH_BYTES];
        char hex[2 * PKI_HASH_BYTES + 1];
        pki_sha256(buf_blob(&der), hash);
        hex_encode(hash, sizeof hash, hex);
        (void)snprintf(text[2], sizeof text[2], ID_TOKEN_UNNAMED_KEY "%.32s", hex);
    }
    if (good && w != NULL) {
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "kid", text[2]);
        mp_doc_hex(w, &d, "public_key", buf_blob(&der));
        mp_doc_end(w, &d);
    }
    buf_fini(&der);
    return good;
}

static int put_keys(struct blob jwks, struct mp_writer *w, struct mp_doc *d, struct errmsg *em)
{
    struct mp_reader r;
    uint32_t count = 0;
    mp_reader_init(&r, mp_find(jwks, "keys"));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, 1000) : 0;
    mp_doc_key(w, d, "keys");
    size_t at = mp_list_begin(w);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        count += put_key(mp_skip(&r), count < IDP_KEYS_MAX ? w : NULL);
    }
    mp_list_end(w, at, count < IDP_KEYS_MAX ? count : IDP_KEYS_MAX);
    if (count > IDP_KEYS_MAX) {
        mp_doc_int(w, d, "keys_omitted", count - IDP_KEYS_MAX);
    }
    return count > 0 ? 0
                     : errmsg_set(em, -ERR_UNSUPPORTED,
                                  "the identity provider publishes no supported signing key: "
                                  "configure it to sign with an RSA "
                                  "key (2048 to 4096 bits, exponent 65537), or a P-256, P-384, "
                                  "P-521 or Ed25519 key");
}

int provider_read_keys(const char *issuer, struct blob jwks, struct buf *ret_doc, struct errmsg *em)
{
    struct mp_writer w;
    struct mp_doc d;
    mp_writer_init(&w, ret_doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "issuer", issuer);
    mp_doc_str(&w, &d, "sign_in_url", issuer); /* every report of keys has a URL */
    const int rc = put_keys(jwks, &w, &d, em);
    mp_doc_end(&w, &d);
    return rc;
}

static int check_algorithms(struct blob discovery, struct errmsg *em)
{
    char alg[16] = "";
    struct mp_reader r;
    mp_reader_init(&r, mp_find(discovery, "id_token_signing_alg_values_supported"));
    const uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, 1000) : 0;
    for (uint32_t i = 0; i < n && !id_token_algorithm_is_known(alg); i++) {
        text_copy(alg, sizeof alg, mp_get_str(&r, SIZE_MAX));
    }
    return n == 0 || id_token_algorithm_is_known(alg)
               ? 0
               : errmsg_set(em, -ERR_UNSUPPORTED,
                            "the identity provider signs ID tokens with the unsupported algorithm "
                            "%s: give it a signing "
                            "key for " ID_TOKEN_ALGORITHMS,
                            alg);
}

int provider_look(const struct provider *p, struct buf *ret_doc, struct errmsg *em)
{
    char url[IDP_URL_MAX + 1], address[IDP_URL_MAX + 1];
    long status = 0;
    struct buf said, jwks;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&said, PROVIDER_DOC_MAX);
    buf_init(&jwks, PROVIDER_DOC_MAX);
    int rc = discover(p, &said, em);
    const struct blob doc = buf_blob(&said);
    rc = rc != 0 ? rc : check_algorithms(doc, em);
    rc = rc != 0 || p->platform ? rc : read_endpoint(doc, "authorization_endpoint", address, em);
    rc = rc != 0 ? rc : read_endpoint(doc, "jwks_uri", url, em);
    rc = rc != 0 ? rc : provider_fetch(p, url, (struct provider_request){0}, &status, &jwks, em);
    if (rc == 0 && status != HTTP_OK) {
        rc = errmsg_set(em, -ERR_UNREACHABLE, "%s returned HTTP %ld instead of the signing keys",
                        url, status);
    }
    if (rc == 0 && p->platform) {
        rc = provider_read_keys(p->issuer, buf_blob(&jwks), ret_doc, em);
    } else if (rc == 0) {
        char *sign_in = xasprintf(
            "%s%sscope=openid%%20email%%20profile%s%s", address,
            strchr(address, '?') == NULL ? "?" : "&",
            list_has(doc, "scopes_supported", "groups") ? "%20groups" : "",
            list_has(doc, "scopes_supported", "offline_access") ? "%20offline_access" : "");
        mp_writer_init(&w, ret_doc);
        mp_doc_begin(&w, &d);
        mp_doc_str(&w, &d, "issuer", p->issuer);
        mp_doc_str(&w, &d, "sign_in_url", sign_in);
        mp_find_str(doc, "token_endpoint", url, sizeof url);
        mp_doc_str(&w, &d, "token_url", url);
        if (read_endpoint(doc, "end_session_endpoint", url, NULL) == 0) {
            mp_doc_str(&w, &d, "sign_out_url", url);
        }
        rc = strlen(sign_in) > IDP_URL_MAX
                 ? errmsg_set(
                       em, -ERR_TOO_LARGE,
                       "the identity provider's authorization_endpoint, with the default scopes, "
                       "exceeds the limit of %d bytes",
                       IDP_URL_MAX)
                 : put_keys(buf_blob(&jwks), &w, &d, em);
        mp_doc_end(&w, &d);
        free(sign_in);
    }
    buf_fini(&said);
    buf_fini(&jwks);
    return rc;
}

/* --- a code --- */

static void add_escaped(struct buf *out, const char *value)
{
    char *text = curl_easy_escape(NULL, value, (int)strlen(value));
    CHECK(text != NULL);
    buf_add_str(out, text);
    pki_wipe(text, strlen(text));
    curl_free(text);
}

static void add_field(struct buf *form, const char *name, const char *value)
{
    buf_addf(form, "%s%s=", form->len == 0 ? "" : "&", name);
    add_escaped(form, value);
}

/* RFC 6749 section 2.3.1 encodes both parts before they are joined. */
static void write_basic_header(const struct provider_code *c, struct buf *out)
{
    struct buf pair;
    buf_init(&pair, PROVIDER_DOC_MAX);
    add_escaped(&pair, c->client_id);
    buf_add_str(&pair, ":");
    add_escaped(&pair, c->secret);
    buf_add_str(out, "Authorization: Basic ");
    b64_encode(buf_blob(&pair), out);
    buf_wipe(&pair);
}

struct grant_response {
    struct buf doc;
    long status;
};

static struct token_response view_response(const struct grant_response *r,
                                           const struct provider_code *c)
{
    return (struct token_response){r->status, buf_blob(&r->doc), {c->refresh, c->secret}};
}

/* basic: the secret goes into a header (client_secret_basic) instead of the form (client_secret_post). */
static int post_grant(const struct provider *p, const char *url, const struct provider_code *c,
                      bool basic, struct grant_response *ret, struct errmsg *em)
{
    struct buf form, header;
    buf_init(&form, PROVIDER_DOC_MAX);
    buf_init(&header, PROVIDER_DOC_MAX);
    if (c->refresh != NULL) {
        add_field(&form, "grant_type", "refresh_token");
        add_field(&form, "refresh_token", c->refresh);
        if (c->scopes != NULL && c->scopes[0] != '\0') {
            add_field(&form, "scope", c->scopes);
        }
    } else {
        add_field(&form, "grant_type", "authorization_code");
        add_field(&form, "code", c->code);
        add_field(&form, "code_verifier", c->verifier);
        add_field(&form, "redirect_uri", c->redirect);
    }
    if (basic) {
        write_basic_header(c, &header);
    } else {
        add_field(&form, "client_id", c->client_id);
    }
    if (!basic && c->secret != NULL) {
        add_field(&form, "client_secret", c->secret);
    }
    buf_clear(&ret->doc);
    const struct provider_request options = {.body = buf_cstr(&form),
                                             .authorization = basic ? buf_cstr(&header) : NULL};
    const int rc = provider_fetch(p, url, options, &ret->status, &ret->doc, em);
    buf_wipe(&form);
    buf_wipe(&header);
    return rc;
}

/* The provider may not have granted every scope, or may not accept the parameter at all. */
static int post_grant_with_fallback(const struct provider *p, const char *url,
                                    const struct provider_code *c, bool basic,
                                    struct grant_response *ret, struct errmsg *em)
{
    const int rc = post_grant(p, url, c, basic, ret, em);
    if (rc != 0 || c->scopes == NULL || c->scopes[0] == '\0' ||
        token_response_error(view_response(ret, c)) != TOKEN_ERROR_REQUEST) {
        return rc;
    }
    struct provider_code without_scopes = *c;
    without_scopes.scopes = NULL;
    return post_grant(p, url, &without_scopes, basic, ret, em);
}

/* Discovery lists the methods of the provider, but a client may be registered for only one of them. A provider checks the
 * client before it uses up the code, so the other method can follow a refusal. */
static int request_tokens(const struct provider *p, struct blob discovery,
                          const struct provider_code *c, struct grant_response *ret,
                          struct errmsg *em)
{
    char url[IDP_URL_MAX + 1];
    static const char methods[] = "token_endpoint_auth_methods_supported";
    const bool basic = c->secret != NULL && list_has(discovery, methods, "client_secret_basic") &&
                       !list_has(discovery, methods, "client_secret_post");
    int rc = read_endpoint(discovery, "token_endpoint", url, em);
    rc = rc != 0 ? rc : post_grant_with_fallback(p, url, c, basic, ret, em);
    /* Some providers refuse a client with an empty response. */
    const bool unexplained = rc == -ERR_MALFORMED && ret->status >= HTTP_BAD_REQUEST &&
                             ret->status <= HTTP_FORBIDDEN;
    const bool refuses_client = token_response_error(view_response(ret, c)) == TOKEN_ERROR_CLIENT;
    return c->secret != NULL && (refuses_client || unexplained)
               ? post_grant_with_fallback(p, url, c, !basic, ret, em)
               : rc;
}

/* A failed request counts as no groups, because the answer only selects a hint. */
static bool userinfo_has_groups(const struct provider *p, struct blob discovery,
                                const struct grant_response *r, const char *groups_claim)
{
    char url[IDP_URL_MAX + 1];
    long status = 0;
    struct errmsg em = ERRMSG_INIT;
    struct buf header, claims;
    const struct blob access_token = provider_text(buf_blob(&r->doc), "access_token");
    buf_init(&header, PROVIDER_DOC_MAX);
    buf_init(&claims, PROVIDER_DOC_MAX);
    buf_add_str(&header, "Authorization: Bearer ");
    buf_add(&header, access_token.data, access_token.len);
    const bool found = text_is_clean((const char *)access_token.data, access_token.len) &&
                       read_endpoint(discovery, "userinfo_endpoint", url, &em) == 0 &&
                       provider_fetch(p, url,
                                      (struct provider_request){.authorization = buf_cstr(&header)},
                                      &status, &claims, &em) == 0 &&
                       (mp_find(buf_blob(&claims), groups_claim).len > 0 ||
                        mp_find(buf_blob(&claims), "groups").len > 0);
    buf_wipe(&header);
    buf_fini(&claims);
    return found;
}

/* With a groups claim, also asks the UserInfo endpoint for it. */
static int exchange_grant(const struct provider *p, const struct provider_code *c,
                          const char *groups_claim, struct provider_tokens *ret,
                          bool *ret_in_userinfo, struct errmsg *em)
{
    struct buf discovery;
    struct grant_response response = {.status = 0};
    buf_init(&discovery, PROVIDER_DOC_MAX);
    buf_init(&response.doc, PROVIDER_DOC_MAX);
    int rc = discover(p, &discovery, em);
    rc = rc != 0 ? rc : request_tokens(p, buf_blob(&discovery), c, &response, em);
    rc = rc != 0 ? rc
                 : token_response_read(view_response(&response, c), c->refresh != NULL, ret, em);
    if (rc == 0 && groups_claim != NULL) {
        *ret_in_userinfo = userinfo_has_groups(p, buf_blob(&discovery), &response, groups_claim);
    }
    buf_fini(&discovery);
    buf_wipe(&response.doc);
    return rc;
}

int provider_token(const struct provider *p, const struct provider_code *c,
                   struct provider_tokens *ret, struct errmsg *em)
{
    return exchange_grant(p, c, NULL, ret, NULL, em);
}

void provider_trial(const struct provider *p, const struct provider_code *c,
                    const char *groups_claim, struct buf *ret_doc)
{
    struct errmsg em = ERRMSG_INIT;
    struct provider_tokens tokens;
    struct mp_writer w;
    struct mp_doc d;
    bool in_userinfo = false;
    provider_tokens_init(&tokens);
    const int rc = exchange_grant(p, c, groups_claim, &tokens, &in_userinfo, &em);
    mp_writer_init(&w, ret_doc);
    mp_doc_begin(&w, &d);
    if (rc != 0) {
        mp_doc_str(&w, &d, "error", em.text);
    } else {
        mp_doc_str(&w, &d, "id_token", buf_cstr(&tokens.id_token));
        mp_doc_bool(&w, &d, "has_refresh_token", tokens.refresh.len > 0);
        mp_doc_bool(&w, &d, "groups_in_userinfo", in_userinfo);
    }
    mp_doc_end(&w, &d);
    provider_tokens_wipe(&tokens);
}
