/* An OIDC provider that signs any header and claims. */
#include "fuzz/login/login.h"

#include "base/clock.h"
#include "base/text.h"
#include "client/oidc/provider.h"
#include "json/json.h"
#include "lib/soft_passkey.h"
#include "pki/id_token.h"

#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#define SIGNATURE_MAX_BYTES 256
#define RSA_MODULUS_BYTES 256
#define RSA_EXPONENT_DER_BYTES 5

static struct soft_passkey rsa;
static EVP_PKEY *ed25519, *p384;

static const struct algorithm {
    const char *name, *digest;
    EVP_PKEY *const *key;
    int coordinate_bytes;
} algorithms[] = {{"RS256", "SHA256", &rsa.key, 0},
                  {"PS512", "SHA512", &rsa.key, 0},
                  {"ES384", "SHA384", &p384, 48},
                  {"EdDSA", NULL, &ed25519, 0}};

static const struct algorithm *algorithm_of(struct blob header)
{
    size_t i = 0;
    while (i + 1 < ARRAY_SIZE(algorithms) && !text_contains(header, algorithms[i].name)) {
        i++;
    }
    return &algorithms[i];
}

/* Replaces an ECDSA signature in DER with its two numbers (RFC 7518 section 3.4), and returns the new length. */
static size_t flatten(uint8_t *signature, size_t len, int coordinate_bytes)
{
    const uint8_t *der = signature;
    ECDSA_SIG *numbers = d2i_ECDSA_SIG(NULL, &der, (long)len);
    CHECK(numbers != NULL);
    CHECK(BN_bn2binpad(ECDSA_SIG_get0_r(numbers), signature, coordinate_bytes) > 0);
    CHECK(BN_bn2binpad(ECDSA_SIG_get0_s(numbers), signature + coordinate_bytes, coordinate_bytes) >
          0);
    ECDSA_SIG_free(numbers);
    return 2 * (size_t)coordinate_bytes;
}

static void write_signature(const struct algorithm *alg, struct blob message, struct buf *out)
{
    uint8_t signature[SIGNATURE_MAX_BYTES];
    size_t len = sizeof signature;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options;
    CHECK(EVP_DigestSignInit_ex(ctx, &options, alg->digest, NULL, NULL, *alg->key, NULL) == 1);
    if (alg->name[0] == 'P') {
        CHECK(EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1);
        CHECK(EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1);
    }
    CHECK(EVP_DigestSign(ctx, signature, &len, message.data, message.len) == 1);
    EVP_MD_CTX_free(ctx);
    if (alg->coordinate_bytes > 0) {
        len = flatten(signature, len, alg->coordinate_bytes);
    }
    b64url_encode(blob_of(signature, len), out);
}

static void write_token(struct buf *out)
{
    AUTO_BUF(header, TEXT_MAX_BYTES);
    AUTO_BUF(claims, TEXT_MAX_BYTES);
    AUTO_BUF(message, TEXT_MAX_BYTES);
    expand_template(TOKEN_HEADER, &header);
    expand_template(TOKEN_CLAIMS, &claims);
    b64url_encode(buf_blob(&header), &message);
    buf_add_str(&message, ".");
    b64url_encode(buf_blob(&claims), &message);
    buf_addf(out, "%s.", buf_cstr(&message));
    write_signature(algorithm_of(buf_blob(&header)), buf_blob(&message), out);
}

static void write_nonce(struct buf *out)
{
    char nonce[ID_TOKEN_NONCE_MAX];
    id_token_nonce(&server.cluster->member->cluster_id,
                   blob_of(server.sender->public_key, PKI_KEY_BYTES), nonce);
    buf_add_str(out, nonce);
}

static void write_now(struct buf *out)
{
    buf_add_int(out, clock_wall_ms() / 1000);
}

/* Reads the JWKS as `rap sso ask` does. */
static void write_keys(struct buf *out)
{
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(text, TEXT_MAX_BYTES);
    AUTO_BUF(jwks, PROVIDER_DOC_MAX);
    AUTO_BUF(result, PROVIDER_DOC_MAX);
    expand_template(JWKS, &text);
    if (json_to_doc_lenient(buf_blob(&text), &jwks, &em) == 0 &&
        provider_read_keys("https://idp.example", buf_blob(&jwks), &result, &em) == 0) {
        (void)json_from_doc(mp_find(buf_blob(&result), "keys"), 0, out); /* It may not fit. */
    }
}

/* Defines a member of a JWK. Its bytes end `tail` bytes before the end of the key's DER form. */
static void define_key_part(const char *name, const EVP_PKEY *key, size_t len, size_t tail)
{
    uint8_t *der = NULL;
    AUTO_BUF(text, TEXT_MAX_BYTES);
    const int der_len = i2d_PUBKEY(key, &der);
    CHECK(der_len > 0);
    b64url_encode(blob_of(der + der_len - tail - len, len), &text);
    define_bytes(name, buf_blob(&text));
    OPENSSL_free(der);
}

void provider_create(void)
{
    soft_passkey_init(&rsa, SOFT_RSA);
    ed25519 = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    p384 = EVP_EC_gen("P-384");
    define_key_part("rsa-n", rsa.key, RSA_MODULUS_BYTES, RSA_EXPONENT_DER_BYTES);
    define_key_part("ed25519-x", ed25519, PKI_KEY_BYTES, 0);
    define_key_part("p384-x", p384, 48, 48);
    define_key_part("p384-y", p384, 48, 0);
    define_function("token", write_token);
    define_function("nonce", write_nonce);
    define_function("now", write_now);
    define_function("keys", write_keys);
    template_set_default_json(TOKEN_HEADER, "{'alg':'EdDSA','kid':'first'}");
    template_set_default_json(TOKEN_CLAIMS,
                              "{'iss':'https://idp.example','aud':'rap','sub':'cleo','name':'Cleo',"
                              "'nonce':'<nonce>','iat':<now>,'exp':1900000000,'groups':['ops']}");
    template_set_default_json(
        JWKS, "{'keys':[{'kid':'first','kty':'OKP','crv':'Ed25519','x':'<ed25519-x>'}]}");
    template_set_default_json(TOKEN_OUTPUT, "{'id_token':'<token>','refresh':'r'}");
    template_set_default_json(KEYS_OUTPUT,
                              "{'sign_in_url':'https://idp.example/auth?scope=openid',"
                              "'sign_out_url':'https://idp.example/logout','keys':<keys>}");
}
