/* A user's device with a fixed key. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_DEVICE_H
#define RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_DEVICE_H

#include "pki/pki.h"

struct test_device {
    struct pki_key *key;
    uint8_t public_key[PKI_KEY_BYTES];
    uint8_t code_hash[PKI_HASH_BYTES];     /* of an invite code for this device */
    uint8_t bind_signature[PKI_SIG_BYTES]; /* for the login with that code */
};

void test_device_init(struct test_device *d, const char *name, const struct uuid *cluster_id);
/* Creates a user with the device's invite code. */
void test_device_invite(const struct test_device *d, const char *login);

#endif
