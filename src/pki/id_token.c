#include "pki/id_token.h"

#include "base/text.h"
#include "pki/passkey.h"
#include "pki/pki_internal.h"
#include "wire/said.h"
#include "wire/refusals_29.h"

#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>

#define P256_BYTES 32

/* The algorithms that are taken. A token names the one by which it is signed, and a key the one for which it is made.
 * "none" and HS256 are not taken. */
static const struct {
    const char *alg, *kty, *crv, *type;
} algs[] = {{"RS256", "RSA", "", "RSA"},
            {"ES256", "EC", "P-256", "EC"},
            {"EdDSA", "OKP", "Ed25519", "ED25519"}};
enum { RSA_ALG, EC_ALG, ED_ALG };

void id_token_nonce(const struct uuid *cluster_id, struct blob device_key,
                    char ret[ID_TOKEN_NONCE_MAX])
{
    char id[UUID_TEXT_MAX], key[2 * PKI_KEY_BYTES + 1];
    uint8_t hash[PKI_HASH_BYTES];
    struct buf said, text;
    buf_init(&said, 256);
    buf_init(&text, ID_TOKEN_NONCE_MAX);
    uuid_format(cluster_id, id);
    hex_encode(device_key.data, PKI_KEY_BYTES, key);
    buf_addf(&said, "rap-oidc-device\n%s\n%s\n", id, key);
    pki_sha256(buf_blob(&said), hash);
    b64url_encode(blob_of(hash, sizeof hash), &text);
    (void)snprintf(ret, ID_TOKEN_NONCE_MAX, "%s", buf_cstr(&text));
    buf_fini(&said);
    buf_fini(&text);
}

/* --- keys --- */

static OSSL_PARAM *params_of(size_t alg, struct blob first, struct blob second)
{
    uint8_t point[1 + 2 * P256_BYTES] = {4};
    BIGNUM *n = NULL, *e = NULL;
    OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
    CHECK(b != NULL);
    bool good = false;
    if (alg == RSA_ALG) {
        n = BN_bin2bn(first.data, (int)first.len, NULL);
        e = BN_bin2bn(second.data, (int)second.len, NULL);
        good = OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
               OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_E, e) == 1;
    } else if (alg == EC_ALG && first.len == P256_BYTES && second.len == P256_BYTES) {
        memcpy(point + 1, first.data, P256_BYTES);
        memcpy(point + 1 + P256_BYTES, second.data, P256_BYTES);
        good = OSSL_PARAM_BLD_push_utf8_string(b, OSSL_PKEY_PARAM_GROUP_NAME, "prime256v1", 0) ==
                   1 &&
               OSSL_PARAM_BLD_push_octet_string(b, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof point) ==
                   1;
    } else if (alg == ED_ALG && first.len == PKI_KEY_BYTES) {
        good = OSSL_PARAM_BLD_push_octet_string(b, OSSL_PKEY_PARAM_PUB_KEY, first.data,
                                                first.len) == 1;
    }
    OSSL_PARAM *params = good ? OSSL_PARAM_BLD_to_param(b) : NULL;
    OSSL_PARAM_BLD_free(b);
    BN_free(n);
    BN_free(e);
    return params;
}

static void make_key(size_t alg, struct blob first, struct blob second, struct buf *ret_der)
{
    uint8_t *der = NULL;
    EVP_PKEY *key = NULL;
    OSSL_PARAM *params = params_of(alg, first, second);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, algs[alg].type, NULL);
    if (params != NULL && ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1 &&
        EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params) == 1) {
        int len = i2d_PUBKEY(key, &der);
        buf_add(ret_der, der, len > 0 ? (size_t)len : 0);
    }
    OPENSSL_free(der);
    EVP_PKEY_free(key);
    EVP_PKEY_CTX_free(ctx);
    OSSL_PARAM_free(params);
    ERR_clear_error();
}

bool id_token_key(const struct id_token_jwk *jwk, struct buf *ret_der)
{
    struct buf first, second;
    buf_init(&first, 1024);
    buf_init(&second, 1024);
    buf_clear(ret_der);
    if (b64url_decode(jwk->first, strlen(jwk->first), &first) == 0 &&
        b64url_decode(jwk->second, strlen(jwk->second), &second) == 0) {
        for (size_t i = 0; i < ARRAY_SIZE(algs); i++) {
            if (strcmp(jwk->kty, algs[i].kty) == 0 && strcmp(jwk->crv, algs[i].crv) == 0) {
                make_key(i, buf_blob(&first), buf_blob(&second), ret_der);
            }
        }
    }
    buf_fini(&first);
    buf_fini(&second);
    return ret_der->err == 0 && ret_der->len > 0 && passkey_key_is_sound(buf_blob(ret_der));
}

/* --- tokens --- */

static bool text_of(struct blob json, const char *key, char *out, size_t size)
{
    struct blob raw;
    struct buf text;
    buf_init(&text, size - 1);
    out[0] = '\0';
    bool good = said_member(json, key, &raw) == SAID_STRING && said_string(raw, &text) &&
                text.len > 0 && text_is_clean((const char *)text.data, text.len);
    if (good) {
        (void)snprintf(out, size, "%s", buf_cstr(&text));
    }
    buf_fini(&text);
    return good;
}

/* Takes the text up to the next dot off *rest. */
static struct blob take_part(struct blob *rest)
{
    const uint8_t *dot = rest->len == 0 ? NULL : memchr(rest->data, '.', rest->len);
    struct blob part = blob_of(rest->data, dot == NULL ? rest->len : (size_t)(dot - rest->data));
    size_t taken = part.len + (dot != NULL);
    *rest = blob_of(rest->data + taken, rest->len - taken);
    return part;
}

int id_token_read(struct blob token, struct id_token *ret, struct errmsg *em)
{
    struct blob rest = token, raw;
    struct buf head;
    *ret = (struct id_token){.kid = ""};
    buf_init(&head, 8192);
    buf_init(&ret->claims, ID_TOKEN_MAX);
    buf_init(&ret->signature, 1024);
    const struct blob first = take_part(&rest), second = take_part(&rest);
    bool good = token.len <= ID_TOKEN_MAX && rest.len > 0 &&
                memchr(rest.data, '.', rest.len) == NULL &&
                b64url_decode((const char *)first.data, first.len, &head) == 0 &&
                b64url_decode((const char *)second.data, second.len, &ret->claims) == 0 &&
                b64url_decode((const char *)rest.data, rest.len, &ret->signature) == 0;
    ret->said = blob_of(token.data, first.len + 1 + second.len);
    good = good && text_of(buf_blob(&head), "alg", ret->alg, sizeof ret->alg) &&
           text_of(buf_blob(&head), "kid", ret->kid, sizeof ret->kid) &&
           said_member(buf_blob(&head), "crit", &raw) == SAID_ABSENT && ret->claims.len > 0;
    buf_fini(&head);
    return good ? 0
                : errmsg_set_old(em, -ERR_MALFORMED, OLD_TEXT(id_token_read_1),
                                 "the identity provider's response is not a supported ID token");
}

void id_token_fini(struct id_token *t)
{
    buf_fini(&t->claims);
    buf_fini(&t->signature);
}

bool id_token_text(const struct id_token *t, const char *claim, char *out, size_t size)
{
    return text_of(buf_blob(&t->claims), claim, out, size);
}

bool id_token_has(const struct id_token *t, const char *claim)
{
    struct blob raw;
    return said_member(buf_blob(&t->claims), claim, &raw) != SAID_ABSENT;
}

static void add_text(struct blob raw, struct buf *out)
{
    struct buf text;
    buf_init(&text, ID_TOKEN_MAX);
    if (said_string(raw, &text) && strlen(buf_cstr(&text)) == text.len) {
        buf_add(out, buf_cstr(&text), text.len + 1);
    }
    buf_fini(&text);
}

void id_token_texts(const struct id_token *t, const char *claim, struct buf *out)
{
    struct blob raw, one;
    enum said_type type = said_member(buf_blob(&t->claims), claim, &raw);
    if (type == SAID_STRING) {
        add_text(raw, out);
    }
    for (size_t i = 0; type == SAID_LIST && said_string_at(raw, i, &one) == 1; i++) {
        add_text(one, out);
    }
}

/* A P-256 signature in a token is the two numbers as they are (RFC 7518 section 3.4); OpenSSL wants them in DER. */
static bool is_signed(const struct id_token *t, struct blob key)
{
    uint8_t der[80], *p = der;
    const struct blob s = buf_blob(&t->signature);
    if (strcmp(t->alg, algs[EC_ALG].alg) != 0) {
        return passkey_key_signed(key, t->said, s);
    }
    if (s.len != (size_t)2 * P256_BYTES) {
        return false;
    }
    ECDSA_SIG *rs = ECDSA_SIG_new();
    CHECK(rs != NULL && ECDSA_SIG_set0(rs, BN_bin2bn(s.data, P256_BYTES, NULL),
                                       BN_bin2bn(s.data + P256_BYTES, P256_BYTES, NULL)) == 1);
    int len = i2d_ECDSA_SIG(rs, &p);
    ECDSA_SIG_free(rs);
    return len > 0 && passkey_key_signed(key, t->said, blob_of(der, (size_t)len));
}

/* The length of the key tells the algorithm: 44 bytes are Ed25519, 91 are P-256, more are RSA. */
static const char *alg_of(struct blob key)
{
    return algs[key.len <= 44 ? ED_ALG : key.len <= 91 ? EC_ALG : RSA_ALG].alg;
}

bool id_token_is_signed(const struct id_token *t, struct blob key)
{
    return strcmp(t->alg, alg_of(key)) == 0 && is_signed(t, key);
}

/* The token is for one audience, which is us; or for several, and then "azp" must name us. */
static bool is_for(const struct id_token *t, const char *client_id)
{
    char azp[IDP_CLIENT_MAX + 1];
    struct buf all;
    size_t count = 0;
    bool found = false;
    buf_init(&all, ID_TOKEN_MAX);
    id_token_texts(t, "aud", &all);
    for (size_t at = 0; at < all.len; at += strlen((const char *)all.data + at) + 1, count++) {
        found = found || strcmp((const char *)all.data + at, client_id) == 0;
    }
    buf_fini(&all);
    if (count > 1 || id_token_has(t, "azp")) {
        found = found && id_token_text(t, "azp", azp, sizeof azp) && strcmp(azp, client_id) == 0;
    }
    return found;
}

int64_t id_token_time(const struct id_token *t, const char *claim)
{
    struct blob raw;
    uint64_t s = 0;
    return said_member(buf_blob(&t->claims), claim, &raw) == SAID_NUMBER && said_number(raw, &s) &&
                   s < 1ULL << 40
               ? (int64_t)s * 1000
               : 0;
}

int id_token_check(const struct id_token *t, struct blob key, const struct id_token_wants *w,
                   struct errmsg *em)
{
    char issuer[IDP_URL_MAX + 1], nonce[128];
    const int64_t since = id_token_time(t, "iat"), until = id_token_time(t, "exp");
    if (!id_token_is_signed(t, key)) {
        return errmsg_set_old(em, -ERR_BAD_SIGNATURE, OLD_TEXT(id_token_check_1),
                              "the ID token is not signed by the identity provider");
    }
    if (!id_token_text(t, "iss", issuer, sizeof issuer) || strcmp(issuer, w->issuer) != 0) {
        return errmsg_set_old(em, -ERR_DENIED, OLD_TEXT(id_token_check_2, issuer, w->issuer),
                              "the ID token is issued by \"%.100s\", not by %.100s", issuer,
                              w->issuer);
    }
    if (!is_for(t, w->client_id)) {
        return errmsg_set_old(em, -ERR_DENIED, OLD_TEXT(id_token_check_3, w->client_id),
                              "the ID token is for another client than %.100s", w->client_id);
    }
    if ((!w->renews || id_token_has(t, "nonce")) &&
        (!id_token_text(t, "nonce", nonce, sizeof nonce) || strcmp(nonce, w->nonce) != 0)) {
        return errmsg_set_old(em, -ERR_DENIED, OLD_TEXT(id_token_check_4),
                              "the ID token's nonce is missing or belongs to another device");
    }
    if (since > w->now_ms + ID_TOKEN_SKEW_MS) {
        return errmsg_set_old(
            em, -ERR_EXPIRED, OLD_TEXT(id_token_check_5, (long long)((since - w->now_ms) / 1000)),
            "the ID token is dated in the future: the provider's clock is %lld s ahead",
            (long long)((since - w->now_ms) / 1000));
    }
    return until <= w->now_ms - ID_TOKEN_SKEW_MS ||
                   since <= w->now_ms - ID_TOKEN_AGE_MS - ID_TOKEN_SKEW_MS
               ? errmsg_set_old(
                     em, -ERR_EXPIRED,
                     OLD_TEXT(id_token_check_6, (long long)((w->now_ms - since) / 1000)),
                     "the ID token is %lld s old, or the provider's clock is behind: sign in again",
                     (long long)((w->now_ms - since) / 1000))
               : 0;
}
