#include "pki/derived/gateway_key.h"

#include "pki/pki_internal.h"

#include <openssl/evp.h>

static void derive(const struct pki_key *secret, struct blob label, uint8_t ret[PKI_HASH_BYTES])
{
    uint8_t seed[PKI_KEY_BYTES];
    pki_key_seed(secret, seed);
    pki_hmac_sha256(blob_of(seed, sizeof seed), label, ret);
    pki_wipe(seed, sizeof seed);
}

static void derive_x25519(const struct pki_key *secret, const char *label,
                          uint8_t ret_private[PKI_KEY_BYTES], uint8_t ret_public[PKI_KEY_BYTES])
{
    size_t size = PKI_KEY_BYTES;
    derive(secret, blob_str(label), ret_private);
    /* RFC 7748 section 5. WireGuard stores the clamped key, and drops all sessions if it is given another one. */
    ret_private[0] &= 248;
    ret_private[PKI_KEY_BYTES - 1] = (uint8_t)((ret_private[PKI_KEY_BYTES - 1] & 127) | 64);
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, ret_private, size);
    CHECK(key != NULL && EVP_PKEY_get_raw_public_key(key, ret_public, &size) == 1);
    EVP_PKEY_free(key);
}

void gateway_key_wireguard(const struct pki_key *secret, uint8_t ret_private[PKI_KEY_BYTES],
                           uint8_t ret_public[PKI_KEY_BYTES])
{
    derive_x25519(secret, "rap-gateway-wireguard-key", ret_private, ret_public);
}

void gateway_key_probe(const struct pki_key *secret, uint8_t ret_private[PKI_KEY_BYTES],
                       uint8_t ret_public[PKI_KEY_BYTES])
{
    derive_x25519(secret, "rap-gateway-probe-key", ret_private, ret_public);
}

/* No label above has the length of one id or of two, so the derivations cannot collide. */
struct pki_key *gateway_key_delegated(const struct pki_key *secret, const struct uuid *node_id,
                                      const struct uuid *device_id)
{
    const struct uuid ids[] = {*device_id, node_id == NULL ? UUID_NIL : *node_id};
    uint8_t seed[PKI_HASH_BYTES];
    derive(secret, blob_of(ids, node_id == NULL ? sizeof ids[0] : sizeof ids), seed);
    struct pki_key *key = pki_key_from_seed(seed);
    pki_wipe(seed, sizeof seed);
    return key;
}
