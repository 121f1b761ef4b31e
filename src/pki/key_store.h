/* Where a key is kept: in a file, or with an external signer. */
#ifndef RAP_PKI_KEY_STORE_H
#define RAP_PKI_KEY_STORE_H

#include "pki/pki.h"

/* Each signature is verified before use. A failure is sticky, like that of a buffer: this signature and all later ones
 * are zeros. Call pki_key_error before you store or send the result. */
struct pki_signer {
    int (*sign)(struct pki_signer *s, struct blob msg, uint8_t out[PKI_SIG_BYTES]);
    void (*release)(struct pki_signer *s);
    uint8_t public_key[PKI_KEY_BYTES];
    char *reference; /* the text that pki_key_save writes instead of a key */
    int err;
    struct errmsg em; /* `sign` sets it when it fails */
};

/* The key owns the signer, and has no seed. */
struct pki_key *pki_key_external(struct pki_signer *signer);
/* The error of the first signature that failed, or 0. */
int pki_key_error(const struct pki_key *k, struct errmsg *em);
/* Reads a key file as pki_key_load does, but does not decode it. The caller wipes ret, also after a failure. */
int pki_key_read_text(const char *path, struct buf *ret, struct errmsg *em);
/* Writes NAME.key as pki_key_save does, and then NAME.crt. */
int pki_pair_save(const struct pki_key *k, const char *passphrase, struct blob cert_der,
                  const char *dir, const char *name, struct errmsg *em);

#endif
