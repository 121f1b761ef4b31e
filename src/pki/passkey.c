#include "pki/passkey.h"

#include "base/text.h"
#include "pki/der.h"
#include "pki/pki_internal.h"
#include "wire/said.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#define RSA_BYTES_MIN 256
#define RSA_BYTES_MAX 512
#define FLAG_PRESENT 0x01
#define FLAG_VERIFIED 0x04

/* --- keys --- */

/* SubjectPublicKeyInfo of an uncompressed point on P-256 (RFC 5480 section 2) up to its coordinates. */
static const uint8_t p256_head[] = {0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48,
                                    0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48,
                                    0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04};
#define P256_SPKI_BYTES (sizeof p256_head + 64)

static bool is_p256(struct blob spki)
{
    return spki.len == P256_SPKI_BYTES && memcmp(spki.data, p256_head, sizeof p256_head) == 0;
}

/* RFC 8017 appendix A.1. Only one spelling of each key is taken, and none that makes verifying slow or weak. */
static bool is_rsa(struct blob spki)
{
    static const uint8_t algorithm[] = {0x30, 0x0d, 0x06, 0x09, 0x2a, 0x86, 0x48, 0x86,
                                        0xf7, 0x0d, 0x01, 0x01, 0x01, 0x05, 0x00};
    static const uint8_t exponent[] = {0x01, 0x00, 0x01};
    struct der_reader whole;
    struct der_reader bits;
    der_reader_init(&whole, spki);
    struct der_reader r = der_enter(&whole, DER_SEQUENCE);
    bool known = blob_equal(der_take_any(&r), blob_of(algorithm, sizeof algorithm));
    struct blob string = der_take(&r, DER_BIT_STRING);
    if (!known || string.len < 1 || string.data[0] != 0 || !der_at_end(&r) || !der_at_end(&whole)) {
        return false;
    }
    der_reader_init(&bits, blob_of(string.data + 1, string.len - 1));
    struct der_reader key = der_enter(&bits, DER_SEQUENCE);
    struct blob n = der_take(&key, DER_INTEGER);
    struct blob e = der_take(&key, DER_INTEGER);
    if (!der_at_end(&key) || !der_at_end(&bits) || n.len < 2) {
        return false;
    }
    /* The first bit of n is set, because the length of n counts; a zero before it keeps the number positive. */
    return n.data[0] == 0 && (n.data[1] & 0x80) != 0 && n.len - 1 >= RSA_BYTES_MIN &&
           n.len - 1 <= RSA_BYTES_MAX && (n.data[n.len - 1] & 1) == 1 &&
           blob_equal(e, blob_of(exponent, sizeof exponent));
}

/* Returns NULL when the key is none of these three kinds, or is not sound. */
static EVP_PKEY *read_key(struct blob spki)
{
    uint8_t raw[PKI_KEY_BYTES];
    bool ed25519 = pki_spki_read(spki, raw) && pki_public_key_is_sound(raw);
    if (!ed25519 && !is_p256(spki) && !is_rsa(spki)) {
        return NULL;
    }
    const uint8_t *p = spki.data;
    /* For P-256 this also checks that the point is on the curve. */
    EVP_PKEY *key = d2i_PUBKEY(NULL, &p, (long)spki.len);
    ERR_clear_error();
    return key;
}

bool passkey_key_is_sound(struct blob spki)
{
    EVP_PKEY *key = read_key(spki);
    EVP_PKEY_free(key);
    return key != NULL;
}

bool passkey_key_signed(struct blob spki, struct blob msg, struct blob signature)
{
    bool good = false;
    EVP_PKEY *key = read_key(spki);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    CHECK(ctx != NULL);
    if (key != NULL) {
        const EVP_MD *md = EVP_PKEY_is_a(key, "ED25519") ? NULL : EVP_sha256();
        good = EVP_DigestVerifyInit(ctx, NULL, md, NULL, key) == 1 &&
               EVP_DigestVerify(ctx, signature.data, signature.len, msg.data, msg.len) == 1;
    }
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return good;
}

/* --- sites --- */

bool passkey_site_is_sound(struct blob site)
{
    /* The last label has a letter: text_is_host takes 10.0.0.7 for a host, too. */
    bool word = false;
    for (size_t i = 0; i < site.len; i++) {
        char c = (char)site.data[i];
        if (c >= 'A' && c <= 'Z') {
            return false;
        }
        word = c != '.' && (word || c < '0' || c > '9');
    }
    return word && text_is_host((const char *)site.data, site.len);
}

/* The origin must be https://SITE, with or without a port. http is taken only for the browser's own machine, as
 * browsers do. */
static bool is_origin(struct blob origin, struct blob site)
{
    static const char https[] = "https://", http[] = "http://";
    size_t at = 0;
    if (origin.len > sizeof https - 1 && memcmp(origin.data, https, sizeof https - 1) == 0) {
        at = sizeof https - 1;
    } else if (blob_equal(site, blob_str("localhost")) && origin.len > sizeof http - 1 &&
               memcmp(origin.data, http, sizeof http - 1) == 0) {
        at = sizeof http - 1;
    }
    if (at == 0 || origin.len - at < site.len ||
        memcmp(origin.data + at, site.data, site.len) != 0) {
        return false;
    }
    struct blob port = blob_of(origin.data + at + site.len, origin.len - at - site.len);
    bool good = port.len == 0 || (port.data[0] == ':' && port.len >= 2 && port.len <= 6);
    for (size_t i = 1; i < port.len; i++) {
        good = good && port.data[i] >= '0' && port.data[i] <= '9';
    }
    return good;
}

/* --- the answer --- */

static bool says(const struct passkey_answer *a, const char *key, struct blob value)
{
    struct blob raw;
    struct buf text;
    if (!a->escapes) {
        return said_text(a->client_data, key, value);
    }
    buf_init(&text, a->client_data.len + 1);
    bool same = said_member(a->client_data, key, &raw) == SAID_STRING && said_string(raw, &text) &&
                blob_equal(buf_blob(&text), value);
    buf_fini(&text);
    return same;
}

static bool asked_on(const struct passkey_answer *a, struct blob site)
{
    struct blob raw;
    struct buf text;
    if (!a->escapes) {
        return said_plain(a->client_data, "origin", &raw) && is_origin(raw, site);
    }
    buf_init(&text, a->client_data.len + 1);
    bool good = said_member(a->client_data, "origin", &raw) == SAID_STRING &&
                said_string(raw, &text) && is_origin(buf_blob(&text), site);
    buf_fini(&text);
    return good;
}

/* Checks what the browser says it asked for, which the authenticator has signed with its answer. */
static const char *client_problem(const struct passkey_answer *a, struct blob site,
                                  const uint8_t said[PKI_HASH_BYTES])
{
    struct buf challenge;
    buf_init(&challenge, 64);
    b64url_encode(blob_of(said, PKI_HASH_BYTES), &challenge);
    bool this_request = says(a, "challenge", buf_blob(&challenge));
    buf_fini(&challenge);
    if (!says(a, "type", blob_str("webauthn.get"))) {
        return "the response is not a WebAuthn assertion";
    }
    if (!this_request) {
        return "the assertion confirms another request";
    }
    if (!asked_on(a, site) || !said_flag(a->client_data, "crossOrigin", false)) {
        return "the assertion was requested by another origin";
    }
    return NULL;
}

static bool is_signed(const struct passkey_answer *a, struct blob spki)
{
    struct buf msg;
    uint8_t hash[PKI_HASH_BYTES];
    pki_sha256(a->client_data, hash);
    buf_init(&msg, a->auth_data.len + sizeof hash);
    buf_add(&msg, a->auth_data.data, a->auth_data.len);
    buf_add(&msg, hash, sizeof hash);
    bool good = passkey_key_signed(spki, buf_blob(&msg), a->signature);
    buf_fini(&msg);
    return good;
}

int passkey_verify(const struct passkey_answer *a, struct blob spki, struct blob site,
                   const uint8_t said[PKI_HASH_BYTES], struct errmsg *em)
{
    uint8_t site_hash[PKI_HASH_BYTES];
    const char *problem = client_problem(a, site, said);
    pki_sha256(site, site_hash);
    if (problem == NULL && (a->auth_data.len < PASSKEY_AUTH_DATA_MIN ||
                            memcmp(a->auth_data.data, site_hash, sizeof site_hash) != 0)) {
        problem = "the passkey is registered for another site";
    }
    if (problem == NULL && (a->auth_data.data[32] & (FLAG_PRESENT | FLAG_VERIFIED)) !=
                               (FLAG_PRESENT | FLAG_VERIFIED)) {
        problem = "the authenticator did not verify the user: set up a PIN or fingerprint";
    }
    if (problem == NULL && !is_signed(a, spki)) {
        problem = "the signature is invalid";
    }
    return problem == NULL ? 0
                           : errmsg_set(em, -ERR_BAD_SIGNATURE, "passkey rejected: %s", problem);
}
