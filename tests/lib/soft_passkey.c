#include "lib/soft_passkey.h"

#include "base/rng.h"
#include "base/text.h"

#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

/* OpenSSL takes about a second for a key of two primes. The public key of three primes has the same form. */
static EVP_PKEY *generate_rsa(void)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    CHECK(ctx != NULL && EVP_PKEY_keygen_init(ctx) == 1);
    CHECK(EVP_PKEY_CTX_set_rsa_keygen_bits(ctx, 2048) == 1);
    CHECK(EVP_PKEY_CTX_set_rsa_keygen_primes(ctx, 3) == 1);
    CHECK(EVP_PKEY_generate(ctx, &key) == 1);
    EVP_PKEY_CTX_free(ctx);
    return key;
}

/* The cases of a test program share RSA keys. Two passkeys that exist at once never have the same key. */
static struct {
    EVP_PKEY *key;
    bool borrowed;
} rsa_pool[4];

static EVP_PKEY *borrow_rsa(void)
{
    for (size_t i = 0; i < ARRAY_SIZE(rsa_pool); i++) {
        if (!rsa_pool[i].borrowed) {
            rsa_pool[i].key = rsa_pool[i].key != NULL ? rsa_pool[i].key : generate_rsa();
            rsa_pool[i].borrowed = true;
            return rsa_pool[i].key;
        }
    }
    return generate_rsa();
}

static void release_key(EVP_PKEY *key)
{
    for (size_t i = 0; i < ARRAY_SIZE(rsa_pool); i++) {
        if (rsa_pool[i].key == key) {
            rsa_pool[i].borrowed = false;
            return;
        }
    }
    EVP_PKEY_free(key);
}

void soft_passkey_init(struct soft_passkey *p, enum soft_passkey_kind kind)
{
    unsigned char *der = NULL;
    p->key = kind == SOFT_P256      ? EVP_EC_gen("P-256")
             : kind == SOFT_ED25519 ? EVP_PKEY_Q_keygen(NULL, NULL, "ED25519")
                                    : borrow_rsa();
    CHECK(p->key != NULL);
    rng_bytes(p->credential_id, sizeof p->credential_id);
    int len = i2d_PUBKEY(p->key, &der);
    CHECK(len > 0);
    buf_init(&p->spki, FACTOR_KEY_MAX);
    buf_add(&p->spki, der, (size_t)len);
    OPENSSL_free(der);
}

void soft_passkey_fini(struct soft_passkey *p)
{
    release_key(p->key);
    buf_fini(&p->spki);
}

/* As browsers write it (section 5.8.1.1). */
static void write_client_data(const struct soft_ask *ask, const uint8_t *said, struct buf *out)
{
    buf_init(out, 1024);
    buf_addf(out, "{\"type\":\"%s\",\"challenge\":\"",
             ask->type == NULL ? "webauthn.get" : ask->type);
    b64url_encode(blob_of(said, PKI_HASH_BYTES), out);
    if (ask->origin == NULL) {
        buf_addf(out, "\",\"origin\":\"https://%s", ask->site);
    } else {
        buf_addf(out, "\",\"origin\":\"%s", ask->origin);
    }
    buf_addf(out, "\",\"crossOrigin\":%s}", ask->cross_origin ? "true" : "false");
}

void soft_passkey_sign(const struct soft_passkey *p, struct blob msg, struct buf *out)
{
    uint8_t signature[512];
    size_t len = sizeof signature;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    const EVP_MD *md = EVP_PKEY_is_a(p->key, "ED25519") ? NULL : EVP_sha256();
    CHECK(ctx != NULL && EVP_DigestSignInit(ctx, NULL, md, NULL, p->key) == 1 &&
          EVP_DigestSign(ctx, signature, &len, msg.data, msg.len) == 1);
    EVP_MD_CTX_free(ctx);
    buf_add(out, signature, len);
}

void soft_passkey_touch(const struct soft_passkey *p, const struct soft_ask *ask, struct buf *out)
{
    uint8_t msg[37 + PKI_HASH_BYTES] = {0};
    struct buf client, signature;
    write_client_data(ask, ask->said, &client);
    pki_sha256(blob_str(ask->site), msg);
    msg[32] = ask->unverified ? 0x01 : 0x05;
    pki_sha256(buf_blob(&client), msg + 37);

    buf_init(&signature, 512);
    soft_passkey_sign(p, blob_of(msg, sizeof msg), &signature);
    if (ask->edited_to != NULL) {
        buf_fini(&client);
        write_client_data(ask, ask->edited_to, &client);
    }
    buf_add_str(out, "passkey.");
    b64url_encode(blob_of(p->credential_id, sizeof p->credential_id), out);
    buf_add_str(out, ".");
    b64url_encode(blob_of(msg, 37), out);
    buf_add_str(out, ".");
    b64url_encode(buf_blob(&client), out);
    buf_add_str(out, ".");
    b64url_encode(buf_blob(&signature), out);
    buf_fini(&signature);
    buf_fini(&client);
}
