/* A temporary key that lets one sign-in at an identity provider confirm all requests of one command. The client keeps the key in
 * memory only. The nonce of the ID token names the key, and the key signs each request. The header Rap-Touch is then
 *
 *     provider-key.PROOF.TOKEN       PROOF is the public key followed by its signature, in base64url without padding
 *
 * The key is valid as long as the token is accepted (pki/id_token.h). */
#ifndef RAP_PKI_STEP_UP_KEY_H
#define RAP_PKI_STEP_UP_KEY_H

#include "pki/pki.h"

#define STEP_UP_KEY_PREFIX "provider-key."
#define STEP_UP_KEY_PROOF_CHARS 128
/* The characters before the token. */
#define STEP_UP_KEY_OVERHEAD (sizeof STEP_UP_KEY_PREFIX + STEP_UP_KEY_PROOF_CHARS)
/* The reason of the error `touch_needed` from a cluster that accepts such keys. */
#define STEP_UP_KEY_REASON "sso_step_up_required"

/* The nonce with which the client asks the provider for the token. */
void step_up_key_nonce(const struct pki_key *key, uint8_t ret[PKI_HASH_BYTES]);
/* Appends the text of the header for the request with this hash. */
void step_up_key_sign(const struct pki_key *key, const uint8_t said[PKI_HASH_BYTES],
                      const char *token, struct buf *out);
/* Whether the header has this form and its key signed the request. The caller must still check that the token, a view into the
 * header, has this nonce. */
bool step_up_key_verify(struct blob header, const uint8_t said[PKI_HASH_BYTES],
                        uint8_t ret_nonce[PKI_HASH_BYTES], struct blob *ret_token);

#endif
