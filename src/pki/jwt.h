/* The JSON Web Tokens (RFC 7519) that a serving node signs for web applications, with ES256. */
#ifndef RAP_PKI_JWT_H
#define RAP_PKI_JWT_H

#include "pki/pki.h"

/* The fact in which a node reports its public key: both coordinates, as one base64url text. */
#define JWT_KEY_FACT "jwt_key"
#define JWT_PUBLIC_KEY_TEXT_MAX 87
#define JWK_MEMBER_MAX 44

/* The members of a JSON Web Key on P-256, in base64url. */
struct jwk {
    char x[JWK_MEMBER_MAX], y[JWK_MEMBER_MAX];
    char id[JWK_MEMBER_MAX]; /* the thumbprint (RFC 7638) */
};
/* Reads the text of a public key. Returns false unless it is a point on the curve. */
bool jwk_parse(const char *text, struct jwk *ret);
/* Appends the key with these coordinates as a PEM "PUBLIC KEY". Returns false unless it is a point on the curve. */
bool jwk_put_pem(const char *x, const char *y, struct buf *out);

struct jwt_signer;
/* The signing key is derived from the node's key, so it needs no file and lasts as long as the node's identity. */
struct jwt_signer *jwt_signer_new(const struct pki_key *node_key);
/* The seed of the node's ACME account key. It discloses nothing about the node's key. */
void jwt_acme_account_seed(const struct pki_key *node_key, uint8_t ret[PKI_KEY_BYTES]);
struct jwt_signer *jwt_signer_of_seed(const uint8_t seed[PKI_KEY_BYTES]);
const struct jwk *jwt_signer_jwk(const struct jwt_signer *s);
/* Appends the signature of a JWS signing input (RFC 7515) in base64url. */
void jws_sign(const struct jwt_signer *s, struct blob input, struct buf *out);
void jwt_signer_free(struct jwt_signer *s); /* NULL-safe */
const char *jwt_signer_public_key(const struct jwt_signer *s);
/* Appends a token with these claims, which are a JSON object. */
void jwt_sign(const struct jwt_signer *s, struct blob claims, struct buf *out);

#endif
