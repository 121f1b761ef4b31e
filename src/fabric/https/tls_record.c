#include "fabric/https/tls_record.h"

#include <gnutls/crypto.h>

#define APPLICATION_DATA 23
#define TAG_BYTES 16
#define NONCE_BYTES 12

struct record_cipher {
    gnutls_aead_cipher_hd_t aead;
    uint8_t iv[NONCE_BYTES];
};

static void *open_cipher(const struct tls_traffic_key *key)
{
    const gnutls_datum_t datum = {.data = (uint8_t *)(uintptr_t)key->key, .size = sizeof key->key};
    struct record_cipher *c = xmalloc(sizeof *c);
    if (gnutls_aead_cipher_init(&c->aead, GNUTLS_CIPHER_AES_128_GCM, &datum) != 0) {
        free(c);
        return NULL;
    }
    memcpy(c->iv, key->iv, sizeof c->iv);
    return c;
}

static void close_cipher(void *cipher)
{
    struct record_cipher *c = cipher;
    if (c != NULL) {
        gnutls_aead_cipher_deinit(c->aead);
        free(c);
    }
}

static void make_nonce(const struct record_cipher *c, uint64_t sequence, uint8_t out[NONCE_BYTES])
{
    for (size_t i = NONCE_BYTES; i-- > 0; sequence >>= 8) {
        out[i] = c->iv[i] ^ (uint8_t)sequence;
    }
}

static size_t encrypt_record(void *cipher, uint64_t sequence, struct blob plain,
                             uint8_t out[TLS_RECORD_MAX])
{
    const struct record_cipher *c = cipher;
    size_t len = plain.len + 1 + TAG_BYTES;
    const uint8_t header[] = {APPLICATION_DATA, 3, 3, (uint8_t)(len >> 8), (uint8_t)len};
    uint8_t nonce[NONCE_BYTES], *body = out + sizeof header;
    make_nonce(c, sequence, nonce);
    memcpy(out, header, sizeof header);
    memcpy(body, plain.data, plain.len);
    body[plain.len] = APPLICATION_DATA;
    CHECK(gnutls_aead_cipher_encrypt(c->aead, nonce, sizeof nonce, header, sizeof header, TAG_BYTES,
                                     body, plain.len + 1, body, &len) == 0);
    return sizeof header + len;
}

static ssize_t decrypt_record(void *cipher, uint64_t sequence, struct blob record,
                              uint8_t out[TLS_RECORD_MAX])
{
    const struct record_cipher *c = cipher;
    uint8_t nonce[NONCE_BYTES];
    size_t len = TLS_RECORD_MAX;
    make_nonce(c, sequence, nonce);
    if (record.len <= TLS_RECORD_HEADER_BYTES + TAG_BYTES ||
        gnutls_aead_cipher_decrypt(c->aead, nonce, sizeof nonce, record.data,
                                   TLS_RECORD_HEADER_BYTES, TAG_BYTES,
                                   record.data + TLS_RECORD_HEADER_BYTES,
                                   record.len - TLS_RECORD_HEADER_BYTES, out, &len) != 0) {
        return -1;
    }
    while (len > 1 && out[len - 1] == 0) { /* the padding */
        len--;
    }
    return out[len - 1] == APPLICATION_DATA ? (ssize_t)len - 1 : -1;
}

const struct loan_cipher tls_record_cipher = {.open = open_cipher,
                                              .close = close_cipher,
                                              .encrypt = encrypt_record,
                                              .decrypt = decrypt_record};
