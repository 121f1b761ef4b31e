/* A copy of a trust's root fingerprints, with which another thread can verify a chain. */
#ifndef RAP_PKI_DERIVED_TRUST_PINS_H
#define RAP_PKI_DERIVED_TRUST_PINS_H

#include "pki/pki.h"

struct trust_pins {
    struct uuid cluster_id;
    uint8_t of[TRUST_ROOTS_MAX][PKI_HASH_BYTES];
    size_t count;
};

void trust_pins_of(const struct pki_trust *t, struct trust_pins *ret);
/* Whether the chain of leaf, issuing CA and root leads to a pinned root. Validity periods and bans are not checked. */
bool trust_pins_accept(const struct trust_pins *pins, const struct blob chain[3]);

#endif
