/* The code that `rap login` shows and the user types into the web console: 60 random bits, such as "7F3K-9M2Q-XT4B". Only those two
 * ends know it. They authenticate their messages to each other with it, and the cluster passes these on (decision 0310).
 * console/src/keys/approval_code.ts is the other end. */
#ifndef RAP_PKI_APPROVAL_CODE_H
#define RAP_PKI_APPROVAL_CODE_H

#include "pki/pki.h"

#define APPROVAL_CODE_TEXT_MAX 15

struct approval_code {
    char text[APPROVAL_CODE_TEXT_MAX];
    uint8_t
        key[PKI_HASH_BYTES]; /* stretched, because a guess can be tested offline against the id */
};

/* What the user approves. */
struct approval_subject {
    uint8_t public_key[PKI_KEY_BYTES];
    uint8_t root[PKI_HASH_BYTES]; /* the fingerprint of the root that the device will trust */
    const char *name, *system;
    int64_t life_ms;
};

/* The caller wipes ret. */
void approval_code_generate(const struct uuid *cluster_id, struct approval_code *ret);
/* Names the request at the cluster. */
void approval_code_id(const struct approval_code *code, uint8_t ret[PKI_HASH_BYTES]);
/* Proves to the browser that the terminal with this code has sent the subject. */
void approval_code_tag(const struct approval_code *code, const struct approval_subject *subject,
                       uint8_t ret[PKI_HASH_BYTES]);
/* Proves to the terminal that a browser with this code has approved the tagged subject for this user. */
void approval_code_proof(const struct approval_code *code, const uint8_t tag[PKI_HASH_BYTES],
                         const char *login, uint8_t ret[PKI_HASH_BYTES]);
/* Proves to the browser that the terminal with this code has made the confirmation link (decision 0355). The three values are
 * those of the link. */
void approval_code_confirmation(const struct approval_code *code, const char *device,
                                const char *node, const char *grants, uint8_t ret[PKI_HASH_BYTES]);

#endif
