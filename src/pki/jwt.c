#include "pki/jwt.h"

#include "base/text.h"
#include "pki/pki_internal.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>

#define CURVE "P-256"
#define COORDINATE_BYTES 32
#define COORDINATES_BYTES 64
#define POINT_BYTES (1 + COORDINATES_BYTES) /* uncompressed (SEC 1, section 2.3.3) */
#define SIGNATURE_DER_MAX 72
#define JSON_MAX 256

struct jwt_signer {
    EVP_PKEY *key;
    struct jwk jwk;
    char public_key[JWT_PUBLIC_KEY_TEXT_MAX];
};

static void encode(struct blob bytes, char *ret, size_t size)
{
    AUTO_BUF(text, size);
    b64url_encode(bytes, &text);
    text_copy(ret, size, buf_blob(&text));
}

static bool decode(const char *text, uint8_t *ret, size_t len)
{
    AUTO_BUF(bytes, JSON_MAX);
    const bool valid = b64url_decode(text, strlen(text), &bytes) == 0 && bytes.len == len;
    if (valid) {
        memcpy(ret, bytes.data, len);
    }
    return valid;
}

/* `secret` is NULL for a public key. Returns NULL if the point is not on the curve. */
static EVP_PKEY *make_key(const uint8_t point[POINT_BYTES], const BIGNUM *secret)
{
    EVP_PKEY *key = NULL;
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    CHECK(builder != NULL && ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1);
    CHECK(OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, CURVE, 0) == 1);
    CHECK(OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, POINT_BYTES) ==
          1);
    CHECK(secret == NULL || OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_PRIV_KEY, secret) == 1);
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(builder);
    CHECK(params != NULL);
    if (EVP_PKEY_fromdata(ctx, &key, secret == NULL ? EVP_PKEY_PUBLIC_KEY : EVP_PKEY_KEYPAIR,
                          params) != 1) {
        ERR_clear_error();
    }
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(builder);
    EVP_PKEY_CTX_free(ctx);
    return key;
}

static void describe_point(const uint8_t point[POINT_BYTES], struct jwk *ret)
{
    char json[JSON_MAX];
    uint8_t hash[PKI_HASH_BYTES];
    encode(blob_of(point + 1, COORDINATE_BYTES), ret->x, sizeof ret->x);
    encode(blob_of(point + 1 + COORDINATE_BYTES, COORDINATE_BYTES), ret->y, sizeof ret->y);
    (void)snprintf(json, sizeof json,
                   "{\"crv\":\"" CURVE "\",\"kty\":\"EC\",\"x\":\"%s\",\"y\":\"%s\"}", ret->x,
                   ret->y);
    pki_sha256(blob_str(json), hash);
    encode(blob_of(hash, sizeof hash), ret->id, sizeof ret->id);
}

bool jwk_parse(const char *text, struct jwk *ret)
{
    uint8_t point[POINT_BYTES] = {POINT_CONVERSION_UNCOMPRESSED};
    EVP_PKEY *key = decode(text, point + 1, COORDINATES_BYTES) ? make_key(point, NULL) : NULL;
    if (key == NULL) {
        return false;
    }
    EVP_PKEY_free(key);
    describe_point(point, ret);
    return true;
}

bool jwk_put_pem(const char *x, const char *y, struct buf *out)
{
    uint8_t point[POINT_BYTES] = {POINT_CONVERSION_UNCOMPRESSED};
    char *text = NULL;
    EVP_PKEY *key = decode(x, point + 1, COORDINATE_BYTES) &&
                            decode(y, point + 1 + COORDINATE_BYTES, COORDINATE_BYTES)
                        ? make_key(point, NULL)
                        : NULL;
    if (key == NULL) {
        return false;
    }
    BIO *bio = BIO_new(BIO_s_mem());
    CHECK(bio != NULL && PEM_write_bio_PUBKEY(bio, key) == 1);
    const long len = BIO_get_mem_data(bio, &text);
    buf_add(out, text, (size_t)len);
    BIO_free(bio);
    EVP_PKEY_free(key);
    return true;
}

/* HMAC with a counter, until the result is a valid scalar. Changing this changes the key of every node. */
static BIGNUM *derive_secret(const uint8_t seed[PKI_KEY_BYTES], const EC_GROUP *group)
{
    uint8_t candidate[PKI_HASH_BYTES];
    char label[JSON_MAX];
    BIGNUM *secret = BN_secure_new();
    unsigned counter = 0;
    CHECK(secret != NULL);
    BN_set_flags(secret, BN_FLG_CONSTTIME);
    do {
        (void)snprintf(label, sizeof label, "rap-jwt-es256 %u", counter++);
        pki_hmac_sha256(blob_of(seed, PKI_KEY_BYTES), blob_str(label), candidate);
        CHECK(BN_bin2bn(candidate, sizeof candidate, secret) != NULL);
    } while (BN_is_zero(secret) || BN_cmp(secret, EC_GROUP_get0_order(group)) >= 0);
    pki_wipe(candidate, sizeof candidate);
    return secret;
}

struct jwt_signer *jwt_signer_of_seed(const uint8_t seed[PKI_KEY_BYTES])
{
    uint8_t bytes[POINT_BYTES];
    struct jwt_signer *s = xcalloc(1, sizeof *s);
    EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    CHECK(group != NULL);
    BIGNUM *secret = derive_secret(seed, group);
    EC_POINT *point = EC_POINT_new(group);
    CHECK(point != NULL && EC_POINT_mul(group, point, secret, NULL, NULL, NULL) == 1);
    CHECK(EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, bytes, sizeof bytes,
                             NULL) == sizeof bytes);
    s->key = make_key(bytes, secret);
    CHECK(s->key != NULL);
    describe_point(bytes, &s->jwk);
    encode(blob_of(bytes + 1, COORDINATES_BYTES), s->public_key, sizeof s->public_key);
    EC_POINT_free(point);
    BN_clear_free(secret);
    EC_GROUP_free(group);
    return s;
}

struct jwt_signer *jwt_signer_new(const struct pki_key *node_key)
{
    uint8_t seed[PKI_KEY_BYTES];
    pki_key_seed(node_key, seed);
    struct jwt_signer *s = jwt_signer_of_seed(seed);
    pki_wipe(seed, sizeof seed);
    return s;
}

void jwt_acme_account_seed(const struct pki_key *node_key, uint8_t ret[PKI_KEY_BYTES])
{
    uint8_t seed[PKI_KEY_BYTES];
    pki_key_seed(node_key, seed);
    pki_hmac_sha256(blob_of(seed, sizeof seed), blob_str("rap-acme-account"), ret);
    pki_wipe(seed, sizeof seed);
}

const struct jwk *jwt_signer_jwk(const struct jwt_signer *s)
{
    return &s->jwk;
}

void jwt_signer_free(struct jwt_signer *s)
{
    if (s != NULL) {
        EVP_PKEY_free(s->key);
        free(s);
    }
}

const char *jwt_signer_public_key(const struct jwt_signer *s)
{
    return s->public_key;
}

/* JWS has both numbers of the signature side by side (RFC 7518, section 3.4), and OpenSSL writes DER. */
static void sign(EVP_PKEY *key, struct blob input, uint8_t ret[COORDINATES_BYTES])
{
    uint8_t der[SIGNATURE_DER_MAX];
    size_t len = sizeof der;
    const uint8_t *cursor = der;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    CHECK(ctx != NULL && EVP_DigestSignInit(ctx, NULL, EVP_sha256(), NULL, key) == 1);
    CHECK(EVP_DigestSign(ctx, der, &len, input.data, input.len) == 1);
    ECDSA_SIG *signature = d2i_ECDSA_SIG(NULL, &cursor, (long)len);
    CHECK(signature != NULL);
    CHECK(BN_bn2binpad(ECDSA_SIG_get0_r(signature), ret, COORDINATE_BYTES) > 0);
    CHECK(BN_bn2binpad(ECDSA_SIG_get0_s(signature), ret + COORDINATE_BYTES, COORDINATE_BYTES) > 0);
    ECDSA_SIG_free(signature);
    EVP_MD_CTX_free(ctx);
}

void jws_sign(const struct jwt_signer *s, struct blob input, struct buf *out)
{
    uint8_t signature[COORDINATES_BYTES];
    sign(s->key, input, signature);
    b64url_encode(blob_of(signature, sizeof signature), out);
}

void jwt_sign(const struct jwt_signer *s, struct blob claims, struct buf *out)
{
    char header[JSON_MAX];
    uint8_t signature[COORDINATES_BYTES];
    const size_t begin = out->len;
    (void)snprintf(header, sizeof header, "{\"alg\":\"ES256\",\"typ\":\"JWT\",\"kid\":\"%s\"}",
                   s->jwk.id);
    b64url_encode(blob_str(header), out);
    buf_add_str(out, ".");
    b64url_encode(claims, out);
    if (out->err != 0) {
        return;
    }
    sign(s->key, blob_of(out->data + begin, out->len - begin), signature);
    buf_add_str(out, ".");
    b64url_encode(blob_of(signature, sizeof signature), out);
}
