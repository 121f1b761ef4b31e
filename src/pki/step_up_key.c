#include "pki/step_up_key.h"

#include "base/text.h"

#define DOMAIN "rap-step-up-key"
#define PROOF_BYTES (PKI_KEY_BYTES + PKI_SIG_BYTES)

static void nonce_of(const uint8_t public_key[PKI_KEY_BYTES], uint8_t ret[PKI_HASH_BYTES])
{
    uint8_t input[sizeof DOMAIN + PKI_KEY_BYTES];
    memcpy(input, DOMAIN, sizeof DOMAIN);
    memcpy(input + sizeof DOMAIN, public_key, PKI_KEY_BYTES);
    pki_sha256(blob_of(input, sizeof input), ret);
}

void step_up_key_nonce(const struct pki_key *key, uint8_t ret[PKI_HASH_BYTES])
{
    uint8_t public_key[PKI_KEY_BYTES];
    pki_key_public(key, public_key);
    nonce_of(public_key, ret);
}

void step_up_key_sign(const struct pki_key *key, const uint8_t said[PKI_HASH_BYTES],
                      const char *token, struct buf *out)
{
    uint8_t proof[PROOF_BYTES];
    pki_key_public(key, proof);
    pki_sign(key, DOMAIN, blob_of(said, PKI_HASH_BYTES), proof + PKI_KEY_BYTES);
    buf_add_str(out, STEP_UP_KEY_PREFIX);
    b64url_encode(blob_of(proof, sizeof proof), out);
    buf_addf(out, ".%s", token);
}

bool step_up_key_verify(struct blob header, const uint8_t said[PKI_HASH_BYTES],
                        uint8_t ret_nonce[PKI_HASH_BYTES], struct blob *ret_token)
{
    const size_t prefix = sizeof STEP_UP_KEY_PREFIX - 1;
    if (header.len <= STEP_UP_KEY_OVERHEAD ||
        memcmp(header.data, STEP_UP_KEY_PREFIX, prefix) != 0 ||
        header.data[STEP_UP_KEY_OVERHEAD - 1] != '.') {
        return false;
    }
    AUTO_BUF(proof, PROOF_BYTES);
    const bool valid = b64url_decode((const char *)header.data + prefix, STEP_UP_KEY_PROOF_CHARS,
                                     &proof) == 0 &&
                       proof.len == PROOF_BYTES &&
                       pki_verify(proof.data, DOMAIN, blob_of(said, PKI_HASH_BYTES),
                                  blob_of(proof.data + PKI_KEY_BYTES, PKI_SIG_BYTES)) == 0;
    if (valid) {
        nonce_of(proof.data, ret_nonce);
        *ret_token = blob_of(header.data + STEP_UP_KEY_OVERHEAD, header.len - STEP_UP_KEY_OVERHEAD);
    }
    return valid;
}
