/* The tests of the state machine sign a request and apply it at once, and verifying takes twice as long as signing.
 * Programs that are linked with --wrap for pki_sign and pki_verify remember each thread's last signature, and accept
 * exactly that one without the arithmetic. Any other key, domain, message or signature gets the real check. */
#include "pki/key_store.h"
#include "pki/pki.h"

#include <string.h>

void __real_pki_sign(const struct pki_key *k, const char *domain, struct blob msg,
                     uint8_t out[PKI_SIG_BYTES]);
void __wrap_pki_sign(const struct pki_key *k, const char *domain, struct blob msg,
                     uint8_t out[PKI_SIG_BYTES]);
int __real_pki_verify(const uint8_t public_key[PKI_KEY_BYTES], const char *domain, struct blob msg,
                      struct blob sig);
int __wrap_pki_verify(const uint8_t public_key[PKI_KEY_BYTES], const char *domain, struct blob msg,
                      struct blob sig);

struct signed_message {
    uint8_t public_key[PKI_KEY_BYTES];
    uint8_t domain_hash[PKI_HASH_BYTES];
    uint8_t message_hash[PKI_HASH_BYTES];
    uint8_t signature[PKI_SIG_BYTES];
};

static thread_local struct signed_message last_signed;

static struct signed_message signed_message_of(const uint8_t public_key[PKI_KEY_BYTES],
                                               const char *domain, struct blob msg,
                                               const uint8_t signature[PKI_SIG_BYTES])
{
    struct signed_message m;
    memcpy(m.public_key, public_key, sizeof m.public_key);
    pki_sha256(blob_str(domain), m.domain_hash);
    pki_sha256(msg, m.message_hash);
    memcpy(m.signature, signature, sizeof m.signature);
    return m;
}

void __wrap_pki_sign(const struct pki_key *k, const char *domain, struct blob msg,
                     uint8_t out[PKI_SIG_BYTES])
{
    uint8_t public_key[PKI_KEY_BYTES];
    __real_pki_sign(k, domain, msg, out);
    if (pki_key_error(k, NULL) != 0) {
        return;
    }
    pki_key_public(k, public_key);
    last_signed = signed_message_of(public_key, domain, msg, out);
}

int __wrap_pki_verify(const uint8_t public_key[PKI_KEY_BYTES], const char *domain, struct blob msg,
                      struct blob sig)
{
    if (sig.len == PKI_SIG_BYTES) {
        const struct signed_message m = signed_message_of(public_key, domain, msg, sig.data);
        if (memcmp(&m, &last_signed, sizeof m) == 0) {
            return 0;
        }
    }
    return __real_pki_verify(public_key, domain, msg, sig);
}
