/* The initiator's side of one short WireGuard session, for the test packets of `rap doctor`. It has no preshared key, no
 * cookies, no rekeying and no replay protection, so it must not carry users' traffic. The functions do no I/O. */
#ifndef RAP_PKI_WIREGUARD_INITIATOR_H
#define RAP_PKI_WIREGUARD_INITIATOR_H

#include "pki/pki.h"

#define WIREGUARD_INITIATION_BYTES 148
#define WIREGUARD_OVERHEAD_BYTES 32

/* The caller wipes it. */
struct wireguard_initiator {
    uint8_t private_key[PKI_KEY_BYTES], public_key[PKI_KEY_BYTES], responder[PKI_KEY_BYTES];
    /* The functions set the following members. */
    uint8_t ephemeral[PKI_KEY_BYTES], chain[PKI_KEY_BYTES], hash[PKI_KEY_BYTES];
    uint8_t send_key[PKI_KEY_BYTES], receive_key[PKI_KEY_BYTES];
    uint8_t own_index[4], remote_index[4];
    uint64_t sent;
};

/* Starts a new handshake. Returns false if the crypto library lacks an algorithm. */
bool wireguard_initiate(struct wireguard_initiator *w, int64_t wall_ms,
                        uint8_t ret[WIREGUARD_INITIATION_BYTES]);
/* Returns true if the message completes the last handshake. */
bool wireguard_take_response(struct wireguard_initiator *w, struct blob message);
/* `ret` gets WIREGUARD_OVERHEAD_BYTES more than the packet has. */
void wireguard_encrypt(struct wireguard_initiator *w, struct blob packet, uint8_t *ret);
/* Returns the size of the packet with its padding, or 0 for any other message. `ret` must be as large as the message. */
size_t wireguard_decrypt(const struct wireguard_initiator *w, struct blob message, uint8_t *ret);

#endif
