#include "client/oidc/provider.h"

#include "json/json.h"
#include "client/https/https_proxy.h"
#include "base/net/place.h"
#include "base/text.h"
#include "pki/id_token.h"
#include "wire/mp.h"

#include <curl/curl.h>
#include <sys/mman.h>
#include <unistd.h>

#define LIMIT_MS 15000L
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

struct exchange {
    const struct provider *p;
    char refused[ADDR_TEXT_MAX]; /* "": no address was */
    struct addr own[OWN_ADDRESSES_MAX];
    size_t own_count;
};

/* A provider names the addresses that it is asked at, and could name one that only this host may ask. */
static curl_socket_t on_open(void *data, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct exchange *x = data;
    struct addr a = {.len = to->addrlen};
    (void)purpose;
    memcpy(&a.ss, &to->addr, to->addrlen < sizeof a.ss ? to->addrlen : sizeof a.ss);
    enum place place = place_of(&a, x->own, x->own_count);
    if (place == PLACE_FORBIDDEN || (place == PLACE_HERE && !x->p->local_allowed)) {
        addr_format(&a, x->refused);
        return CURL_SOCKET_BAD;
    }
    return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

/* The host and port of a URL, for whoever asks which proxy leads there. */
static void host_of(const char *url, char ret[HOSTPORT_MAX + 1])
{
    const char *at = strstr(url, "://");
    at = at == NULL ? url : at + 3;
    const int len = (int)strcspn(at, "/?");
    const char *bracket = memchr(at, ']', (size_t)len);
    const char *from = bracket == NULL ? at : bracket;
    (void)snprintf(ret, HOSTPORT_MAX + 1, "%.*s%s", len, at,
                   memchr(from, ':', (size_t)(at + len - from)) == NULL ? ":443" : "");
}

#define PEM_BEGIN "-----BEGIN CERTIFICATE-----\n"
#define PEM_END "-----END CERTIFICATE-----\n"
#define PEM_COLUMNS 64
#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="

bool provider_ca_read(const char *pem, struct buf *out)
{
    const char *at = pem;
    while ((at = strstr(at, "-----BEGIN CERTIFICATE-----")) != NULL) {
        buf_add_str(out, out->len == 0 ? "" : " ");
        for (at += strlen(PEM_BEGIN) - 1; *(at += strspn(at, "\r\n")) != '-';) {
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

static void write_pem(const char *ca, struct buf *out)
{
    while (*ca != '\0') {
        buf_add_str(out, PEM_BEGIN);
        for (size_t left = strcspn(ca, " "); left > 0;) {
            const size_t len = left < PEM_COLUMNS ? left : PEM_COLUMNS;
            buf_addf(out, "%.*s\n", (int)len, ca);
            ca += len;
            left -= len;
        }
        buf_add_str(out, PEM_END);
        ca += strspn(ca, " ");
    }
}

/* curl reads authorities' certificates from a file. -1: the host's own count. */
static int put_ca(CURL *curl, const char *ca)
{
    char path[32];
    struct buf pem;
    if (ca == NULL || ca[0] == '\0') {
        return -1;
    }
    buf_init(&pem, (size_t)4 * IDP_CA_MAX);
    write_pem(ca, &pem);
    int fd = memfd_create("ca", MFD_CLOEXEC);
    CHECK(fd >= 0 && write(fd, pem.data, pem.len) == (ssize_t)pem.len);
    buf_fini(&pem);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    SETOPT(curl, CURLOPT_CAINFO, path);
    SETOPT(curl, CURLOPT_CAPATH, NULL);
    return fd;
}

/* form NULL: GET. The answer as a document; a refusal is one, too. */
static int fetch(const struct provider *p, const char *url, const char *form, long *ret_status,
                 struct buf *ret_doc, struct errmsg *em)
{
    char host[HOSTPORT_MAX + 1];
    struct exchange x = {.p = p};
    struct buf text;
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    buf_init(&text, PROVIDER_DOC_MAX);
    host_of(url, host);
    const char *proxy = https_proxy_to(host);
    const int ca = put_ca(curl, p->ca);
    SETOPT(curl, CURLOPT_URL, url);
    SETOPT(curl, CURLOPT_PROTOCOLS_STR, is_here(url) ? "http" : "https");
    SETOPT(curl, CURLOPT_NOSIGNAL, 1L);
    SETOPT(curl, CURLOPT_TIMEOUT_MS, LIMIT_MS);
    SETOPT(curl, CURLOPT_WRITEFUNCTION, on_body);
    SETOPT(curl, CURLOPT_WRITEDATA, &text);
    SETOPT(curl, CURLOPT_USERAGENT, "rap");
    SETOPT(curl, CURLOPT_PROXY, proxy);
    SETOPT(curl, CURLOPT_NOPROXY, "");
    if (proxy[0] == '\0') { /* else it is the proxy that connects there */
        x.own_count = place_own_addresses(x.own);
        SETOPT(curl, CURLOPT_OPENSOCKETFUNCTION, on_open);
        SETOPT(curl, CURLOPT_OPENSOCKETDATA, &x);
    }
    if (form != NULL) {
        SETOPT(curl, CURLOPT_POSTFIELDS, form);
    }
    CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, ret_status);
    curl_easy_cleanup(curl);
    int rc =
        code == CURLE_OK ? 0
        : x.refused[0] != '\0'
            ? errmsg_set(em, -ERR_DENIED,
                         "%s resolves to %s, which is a local or link-local address: if the "
                         "identity provider runs on an authority's host, configure the provider "
                         "with --allow-local on",
                         url, x.refused)
            : errmsg_set(
                  em, -ERR_UNREACHABLE, "%s: %s%s", url, curl_easy_strerror(code),
                  code == CURLE_PEER_FAILED_VERIFICATION && ca < 0
                      ? " (if the identity provider uses a private CA, specify it with --ca FILE)"
                      : "");
    if (rc == 0 && json_to_doc(buf_blob(&text), ret_doc, em) != 0) {
        rc = errmsg_set(em, -ERR_MALFORMED,
                        "%s returned HTTP %ld with a body that is not valid JSON", url,
                        *ret_status);
    }
    if (ca >= 0) {
        (void)close(ca);
    }
    buf_wipe(&text);
    return rc;
}

/* --- what it says of itself --- */

static int discover(const struct provider *p, struct buf *ret, struct errmsg *em)
{
    const char *issuer = p->issuer;
    char said[IDP_URL_MAX + 1];
    long status = 0;
    size_t len = strlen(issuer);
    char *url = xasprintf("%.*s/.well-known/openid-configuration",
                          (int)(len > 0 && issuer[len - 1] == '/' ? len - 1 : len), issuer);
    int rc = fetch(p, url, NULL, &status, ret, em);
    mp_find_str(buf_blob(ret), "issuer", said, sizeof said);
    if (rc == 0 && strcmp(said, issuer) != 0) {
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

static bool has_scope(struct blob doc, const char *scope)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "scopes_supported"));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, 1000) : 0;
    bool found = false;
    for (uint32_t i = 0; i < n && r.err == 0 && !found; i++) {
        found = blob_equal(mp_get_str(&r, 1000), blob_str(scope));
    }
    return found;
}

/* One that signs tokens; others are left out. */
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
    bool good = strcmp(text[3], "enc") != 0 && text[2][0] != '\0' &&
                strlen(text[2]) <= IDP_KID_MAX && id_token_key(&key, &der);
    if (good) {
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
    for (uint32_t i = 0; i < n && r.err == 0 && count < IDP_KEYS_MAX; i++) {
        count += put_key(mp_skip(&r), w);
    }
    mp_list_end(w, at, count);
    return count > 0 ? 0
                     : errmsg_set(em, -ERR_UNSUPPORTED,
                                  "the identity provider has no RS256, ES256 or EdDSA signing key: "
                                  "configure it to sign with one of these algorithms");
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
    mp_find_str(doc, "jwks_uri", url, sizeof url);
    rc = rc != 0 ? rc : fetch(p, url, NULL, &status, &jwks, em);
    if (rc == 0) {
        mp_find_str(doc, "authorization_endpoint", address, sizeof address);
        char *sign_in = xasprintf("%s%sscope=openid%%20email%%20profile%s%s", address,
                                  strchr(address, '?') == NULL ? "?" : "&",
                                  has_scope(doc, "groups") ? "%20groups" : "",
                                  has_scope(doc, "offline_access") ? "%20offline_access" : "");
        mp_writer_init(&w, ret_doc);
        mp_doc_begin(&w, &d);
        mp_doc_str(&w, &d, "issuer", p->issuer);
        mp_doc_str(&w, &d, "sign_in_url", sign_in);
        mp_find_str(doc, "token_endpoint", url, sizeof url);
        mp_doc_str(&w, &d, "token_url", url);
        mp_find_str(doc, "end_session_endpoint", url, sizeof url);
        if (url[0] != '\0') {
            mp_doc_str(&w, &d, "sign_out_url", url);
        }
        rc = put_keys(buf_blob(&jwks), &w, &d, em);
        mp_doc_end(&w, &d);
        free(sign_in);
    }
    buf_fini(&said);
    buf_fini(&jwks);
    return rc;
}

/* --- a code --- */

static void add_field(CURL *curl, struct buf *form, const char *name, const char *value)
{
    char *text = curl_easy_escape(curl, value, (int)strlen(value));
    CHECK(text != NULL);
    buf_addf(form, "%s%s=%s", form->len == 0 ? "" : "&", name, text);
    curl_free(text);
}

static void write_form(const struct provider_code *c, struct buf *out)
{
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    add_field(curl, out, "client_id", c->client_id);
    if (c->refresh != NULL) {
        add_field(curl, out, "grant_type", "refresh_token");
        add_field(curl, out, "refresh_token", c->refresh);
    } else {
        add_field(curl, out, "grant_type", "authorization_code");
        add_field(curl, out, "code", c->code);
        add_field(curl, out, "code_verifier", c->verifier);
        add_field(curl, out, "redirect_uri", c->redirect);
    }
    if (c->secret != NULL) {
        add_field(curl, out, "client_secret", c->secret);
    }
    curl_easy_cleanup(curl);
}

static size_t take(struct blob doc, const char *key, struct buf *out)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    const struct blob text = mp_peek(&r) == MP_STR ? mp_get_str(&r, ID_TOKEN_MAX) : blob_of("", 0);
    buf_add(out, text.data, text.len);
    return text.len;
}

static int read_tokens(const struct provider_code *c, long status, struct blob answer,
                       struct buf *ret_token, struct buf *ret_refresh, struct errmsg *em)
{
    char why[200], error[64];
    (void)take(answer, "refresh_token", ret_refresh);
    if (take(answer, "id_token", ret_token) > 0) {
        return ret_token->err != 0 ? ret_token->err : ret_refresh->err;
    }
    mp_find_str(answer, "error", error, sizeof error);
    mp_find_str(answer, "error_description", why, sizeof why);
    const bool wrong = strcmp(error, "invalid_grant") == 0;
    /* Its own trouble, or a secret of this client that has expired, says nothing about the person. */
    if (c->refresh != NULL && !wrong &&
        (status > HTTP_FORBIDDEN || strcmp(error, "invalid_client") == 0)) {
        return errmsg_set(em, -ERR_UNREACHABLE, "the identity provider returned HTTP %ld: %s",
                          status, why[0] != '\0' ? why : error);
    }
    return errmsg_set(em, wrong ? -ERR_CODE_UNKNOWN : -ERR_DENIED, "%s: %s%s",
                      c->refresh != NULL ? "the identity provider refused to renew your login"
                                         : "the identity provider rejected the authorization code",
                      why[0] != '\0'     ? why
                      : error[0] != '\0' ? error
                                         : "the response has no ID token",
                      wrong && c->refresh == NULL
                          ? ": sign in again, in this browser or with the same `rap login` command "
                            "(a code works only once, and only for the login that requested it)"
                          : "");
}

int provider_token(const struct provider *p, const struct provider_code *c, struct buf *ret_token,
                   struct buf *ret_refresh, struct errmsg *em)
{
    char url[IDP_URL_MAX + 1];
    long status = 0;
    struct buf said, form, answer;
    buf_init(&said, PROVIDER_DOC_MAX);
    buf_init(&form, PROVIDER_DOC_MAX);
    buf_init(&answer, PROVIDER_DOC_MAX);
    int rc = discover(p, &said, em);
    mp_find_str(buf_blob(&said), "token_endpoint", url, sizeof url);
    write_form(c, &form);
    rc = rc != 0 ? rc : fetch(p, url, buf_cstr(&form), &status, &answer, em);
    rc = rc != 0 ? rc : read_tokens(c, status, buf_blob(&answer), ret_token, ret_refresh, em);
    buf_fini(&said);
    buf_wipe(&form);
    buf_wipe(&answer);
    return rc;
}
