/* Follows section 5.4 of the WireGuard paper. */
#include "pki/derived/wireguard_initiator.h"

#include "base/rng.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>

#define KEY PKI_KEY_BYTES
#define TAG 16
#define DIGEST "BLAKE2S-256"
#define TYPE_INITIATION 1
#define TYPE_RESPONSE 2
#define TYPE_DATA 4
#define RESPONSE_BYTES 92
#define DATA_HEAD_BYTES 16
#define TAI64_EPOCH 0x400000000000000aULL

/* `ret` may be one of the inputs. */
static bool hash_two(struct blob a, struct blob b, uint8_t ret[KEY])
{
    uint8_t both[128];
    CHECK(a.len + b.len <= sizeof both);
    memcpy(both, a.data, a.len);
    memcpy(both + a.len, b.data, b.len);
    return EVP_Q_digest(NULL, DIGEST, NULL, both, a.len + b.len, ret, NULL) == 1;
}

static bool mix_hash(struct wireguard_initiator *w, const uint8_t *data, size_t size)
{
    return hash_two(blob_of(w->hash, KEY), blob_of(data, size), w->hash);
}

static bool hmac_blake2s(const uint8_t key[KEY], struct blob data, uint8_t ret[KEY])
{
    return EVP_Q_mac(NULL, "HMAC", NULL, DIGEST, NULL, key, KEY, data.data, data.len, ret, KEY,
                     NULL) != NULL;
}

/* HKDF. The first output replaces the chaining key, and `ret` gets the second and the third. */
static bool mix_key(struct wireguard_initiator *w, struct blob input, uint8_t ret[2][KEY])
{
    uint8_t secret[KEY], block[KEY + 1] = {1};
    uint8_t *const outputs[] = {w->chain, ret[0], ret[1]};
    bool ok = hmac_blake2s(w->chain, input, secret);
    for (size_t i = 0; ok && i < ARRAY_SIZE(outputs); i++) {
        ok = hmac_blake2s(secret, blob_of(block, i == 0 ? 1 : sizeof block), outputs[i]);
        memcpy(block, outputs[i], KEY);
        block[KEY] = (uint8_t)(i + 2);
    }
    return ok;
}

static bool x25519(const uint8_t private_key[KEY], const uint8_t public_key[KEY], uint8_t ret[KEY])
{
    size_t size = KEY;
    EVP_PKEY *own = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, private_key, KEY);
    EVP_PKEY *peer = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL, public_key, KEY);
    EVP_PKEY_CTX *ctx = own == NULL || peer == NULL ? NULL : EVP_PKEY_CTX_new(own, NULL);
    const bool ok = ctx != NULL && EVP_PKEY_derive_init(ctx) == 1 &&
                    EVP_PKEY_derive_set_peer(ctx, peer) == 1 &&
                    EVP_PKEY_derive(ctx, ret, &size) == 1;
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(peer);
    EVP_PKEY_free(own);
    return ok;
}

static bool mix_shared_secret(struct wireguard_initiator *w, const uint8_t private_key[KEY],
                              const uint8_t public_key[KEY], uint8_t ret[2][KEY])
{
    uint8_t shared[KEY];
    return x25519(private_key, public_key, shared) && mix_key(w, blob_of(shared, KEY), ret);
}

/* ChaCha20-Poly1305. The tag follows the ciphertext, which has `size` bytes. `counter` may be NULL for zero. */
static bool aead(bool encrypt, const uint8_t key[KEY], const uint8_t *counter, struct blob extra,
                 const uint8_t *in, size_t size, uint8_t *ret)
{
    uint8_t nonce[12] = {0}, tag[TAG] = {0};
    int n = 0;
    if (counter != NULL) {
        memcpy(nonce + 4, counter, 8);
    }
    if (!encrypt) {
        memcpy(tag, in + size, TAG);
    }
    EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, "ChaCha20-Poly1305", NULL);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    const bool ok = cipher != NULL && ctx != NULL &&
                    EVP_CipherInit_ex2(ctx, cipher, key, nonce, encrypt, NULL) == 1 &&
                    (extra.len == 0 ||
                     EVP_CipherUpdate(ctx, NULL, &n, extra.data, (int)extra.len) == 1) &&
                    (size == 0 || EVP_CipherUpdate(ctx, ret, &n, in, (int)size) == 1) &&
                    (encrypt || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, TAG, tag) == 1) &&
                    EVP_CipherFinal_ex(ctx, ret + size, &n) == 1 &&
                    (!encrypt ||
                     EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, TAG, ret + size) == 1);
    EVP_CIPHER_CTX_free(ctx);
    EVP_CIPHER_free(cipher);
    return ok;
}

static bool put_encrypted(struct wireguard_initiator *w, const uint8_t private_key[KEY],
                          struct blob plain, uint8_t *ret)
{
    uint8_t keys[2][KEY];
    return mix_shared_secret(w, private_key, w->responder, keys) &&
           aead(true, keys[0], NULL, blob_of(w->hash, KEY), plain.data, plain.len, ret) &&
           mix_hash(w, ret, plain.len + TAG);
}

static bool put_mac(const struct wireguard_initiator *w, uint8_t *message, size_t size)
{
    uint8_t key[KEY];
    size_t mac_bytes = TAG;
    const OSSL_PARAM params[] = {OSSL_PARAM_size_t(OSSL_MAC_PARAM_SIZE, &mac_bytes),
                                 OSSL_PARAM_END};
    return hash_two(blob_str("mac1----"), blob_of(w->responder, KEY), key) &&
           EVP_Q_mac(NULL, "BLAKE2SMAC", NULL, NULL, params, key, KEY, message, size,
                     message + size, TAG, NULL) != NULL;
}

bool wireguard_initiate(struct wireguard_initiator *w, int64_t wall_ms,
                        uint8_t ret[WIREGUARD_INITIATION_BYTES])
{
    static const uint8_t base_point[KEY] = {9};
    const uint64_t seconds = TAI64_EPOCH + (uint64_t)wall_ms / 1000;
    const uint64_t nanoseconds = (uint64_t)wall_ms % 1000 * 1000000;
    uint8_t timestamp[12], unused[2][KEY];
    for (size_t i = 0; i < sizeof timestamp; i++) {
        timestamp[i] = (uint8_t)(i < 8 ? seconds >> (56 - 8 * i) : nanoseconds >> (88 - 8 * i));
    }
    uint8_t *ephemeral = ret + 8, *identity = ephemeral + KEY, *stamp = identity + KEY + TAG;
    rng_bytes(w->ephemeral, KEY);
    rng_bytes(w->own_index, sizeof w->own_index);
    memset(ret, 0, WIREGUARD_INITIATION_BYTES);
    ret[0] = TYPE_INITIATION;
    memcpy(ret + 4, w->own_index, sizeof w->own_index);
    return hash_two(blob_str("Noise_IKpsk2_25519_ChaChaPoly_BLAKE2s"), blob_str(""), w->chain) &&
           hash_two(blob_of(w->chain, KEY), blob_str("WireGuard v1 zx2c4 Jason@zx2c4.com"),
                    w->hash) &&
           mix_hash(w, w->responder, KEY) && x25519(w->ephemeral, base_point, ephemeral) &&
           mix_key(w, blob_of(ephemeral, KEY), unused) && mix_hash(w, ephemeral, KEY) &&
           put_encrypted(w, w->ephemeral, blob_of(w->public_key, KEY), identity) &&
           put_encrypted(w, w->private_key, blob_of(timestamp, sizeof timestamp), stamp) &&
           put_mac(w, ret, WIREGUARD_INITIATION_BYTES - 2 * TAG);
}

bool wireguard_take_response(struct wireguard_initiator *w, struct blob message)
{
    static const uint8_t no_preshared_key[KEY];
    uint8_t keys[2][KEY], nothing[TAG];
    if (message.len != RESPONSE_BYTES || message.data[0] != TYPE_RESPONSE ||
        memcmp(message.data + 8, w->own_index, sizeof w->own_index) != 0) {
        return false;
    }
    const uint8_t *ephemeral = message.data + 12;
    if (!mix_key(w, blob_of(ephemeral, KEY), keys) || !mix_hash(w, ephemeral, KEY) ||
        !mix_shared_secret(w, w->ephemeral, ephemeral, keys) ||
        !mix_shared_secret(w, w->private_key, ephemeral, keys) ||
        !mix_key(w, blob_of(no_preshared_key, KEY), keys) || !mix_hash(w, keys[0], KEY) ||
        !aead(false, keys[1], NULL, blob_of(w->hash, KEY), ephemeral + KEY, 0, nothing) ||
        !mix_key(w, blob_str(""), keys)) {
        return false;
    }
    memcpy(w->send_key, w->chain, KEY);
    memcpy(w->receive_key, keys[0], KEY);
    memcpy(w->remote_index, message.data + 4, sizeof w->remote_index);
    w->sent = 0;
    return true;
}

void wireguard_encrypt(struct wireguard_initiator *w, struct blob packet, uint8_t *ret)
{
    memset(ret, 0, DATA_HEAD_BYTES);
    ret[0] = TYPE_DATA;
    memcpy(ret + 4, w->remote_index, sizeof w->remote_index);
    for (size_t i = 0; i < 8; i++) {
        ret[8 + i] = (uint8_t)(w->sent >> 8 * i);
    }
    w->sent++;
    CHECK(aead(true, w->send_key, ret + 8, blob_str(""), packet.data, packet.len,
               ret + DATA_HEAD_BYTES));
}

size_t wireguard_decrypt(const struct wireguard_initiator *w, struct blob message, uint8_t *ret)
{
    if (message.len <= WIREGUARD_OVERHEAD_BYTES || message.data[0] != TYPE_DATA) {
        return 0;
    }
    const size_t size = message.len - WIREGUARD_OVERHEAD_BYTES;
    return aead(false, w->receive_key, message.data + 8, blob_str(""),
                message.data + DATA_HEAD_BYTES, size, ret)
               ? size
               : 0;
}
