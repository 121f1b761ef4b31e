/* Factors: keys of a person beside those of their devices. A factor confirms a request by signing the same request ("a
 * touch", header Rap-Touch), so whoever stole a device alone confirms nothing. The cluster knows public halves only.
 *
 *     passkey.CREDENTIAL.AUTHDATA.CLIENTDATA.SIGNATURE     W3C Web Authentication; the challenge is the hash
 *     password.SIGNATURE                                   Ed25519, the key made of the password by scrypt
 *     recovery.PUBLICKEY.SIGNATURE                         Ed25519, the key made of a recovery code
 *
 * in base64url without padding. What is signed is person_touch_hash (pki/person.h). */
#ifndef RAP_PKI_FACTOR_H
#define RAP_PKI_FACTOR_H

#include "pki/pki.h"

enum factor_kind { FACTOR_PASSKEY, FACTOR_PASSWORD, FACTOR_RECOVERY };
/* "passkey", "password", "recovery". */
const char *factor_kind_name(enum factor_kind kind);
bool factor_kind_read(struct blob name, enum factor_kind *ret);

#define FACTOR_KEY_MAX 640  /* an RSA key of 4096 bits, as DER */
#define FACTOR_NAMES_MAX 1023 /* a credential id */

struct factor_key {
    enum factor_kind kind;
    struct blob public_key; /* passkey: SubjectPublicKeyInfo; else the 32 bytes */
    struct blob site;       /* passkey: the name of the page that made it ("rp id"); else empty */
};
/* Whether a key may be kept. That of a passkey is P-256, Ed25519 or RSA (2048 to 4096 bits, exponent 65537), in its
 * one spelling. */
bool factor_key_is_sound(const struct factor_key *key);

#define FACTOR_TOUCH_MAX 2048
struct factor_touch {
    enum factor_kind kind;
    struct blob names; /* which one: credential id of a passkey, public key of a recovery code */
    struct blob auth_data, client_data, signature;
    bool escapes;                    /* passkey.h; false: as authorities decided below LEVEL_29 */
    uint8_t bytes[FACTOR_TOUCH_MAX]; /* the blobs are views of this: never copy the struct */
};
/* -ERR_MALFORMED. */
int factor_touch_parse(struct blob text, struct factor_touch *ret, struct errmsg *em);
/* 0 or -ERR_BAD_SIGNATURE, and why. The answer for the same bytes never changes: authorities decide by it when they
 * apply the log. */
int factor_touch_verify(const struct factor_touch *t, const struct factor_key *key,
                        const uint8_t said[PKI_HASH_BYTES], struct errmsg *em);

/* --- keys that are made from what people type, a password or a code --- */

#define FACTOR_WRAP_BYTES 32
#define FACTOR_PASSWORD_MIN 12 /* characters of a new one; console/src/factors/new_password.tsx has the same rules */
#define FACTOR_PASSWORD_MAX 1024 /* bytes */
/* -ERR_INVALID, and why. */
int factor_password_check(struct blob password, bool is_new, struct errmsg *em);
/* Takes 0.3 s and 32 MiB. ret_wrap seals the secret of the authenticator app (pki/totp.h); both are for the caller to wipe. */
struct pki_key *factor_from_password(struct blob password, const struct uuid *cluster_id,
                                     const char *login, uint8_t ret_wrap[FACTOR_WRAP_BYTES]);
/* Whether it is written as codes are shown, in four parts: no new password may be. */
bool factor_is_code(struct blob typed);
/* NULL: code is none. */
struct pki_key *factor_from_code(const char *code);
/* Appends the text; not for passkeys, whose keys never leave them. */
void factor_touch_sign(const struct pki_key *key, enum factor_kind kind,
                       const uint8_t said[PKI_HASH_BYTES], struct buf *out_text);

#endif
