/* ID tokens (OpenID Connect Core 1.0, section 2; RFC 7515): a provider says who signed in. Its nonce is the hash of
 * the device's key, so the token makes nobody else's device theirs. Authorities decide by it when they apply the log,
 * so the answer needs no network, and never changes for the same bytes. */
#ifndef RAP_PKI_ID_TOKEN_H
#define RAP_PKI_ID_TOKEN_H

#include "pki/pki.h"

#define ID_TOKEN_SKEW_MS (5LL * 60 * 1000)
#define ID_TOKEN_AGE_MS (10LL * 60 * 1000)

#define ID_TOKEN_NONCE_MAX 44
void id_token_nonce(const struct uuid *cluster_id, struct blob device_key,
                    char ret[ID_TOKEN_NONCE_MAX]);

/* A key of the provider (RFC 7517) as DER: RSA of 2048 to 4096 bits by n and e, a point of P-256 by x and y, Ed25519 by x.
 * False: it is none of these. */
struct id_token_jwk {
    /* "RSA", "", n, e; "EC", "P-256", x, y; "OKP", "Ed25519", x, "" */
    const char *kty, *crv, *first, *second;
};
bool id_token_key(const struct id_token_jwk *jwk, struct buf *ret_der);

struct id_token {
    char kid[IDP_KID_MAX + 1], alg[8];
    struct buf claims; /* JSON */
    struct blob said;  /* what is signed: a view into the token */
    struct buf signature;
};
/* -ERR_MALFORMED. The caller calls id_token_fini either way. */
int id_token_read(struct blob token, struct id_token *ret, struct errmsg *em);
void id_token_fini(struct id_token *t);

struct id_token_wants {
    const char *issuer, *client_id, *nonce;
    int64_t now_ms;
    bool renews; /* some providers leave the nonce out then */
};
/* Whether the token is signed with this key, by that issuer, for that client and nonce, lately. -ERR_BAD_SIGNATURE,
 * -ERR_DENIED, -ERR_EXPIRED. */
int id_token_check(const struct id_token *t, struct blob key, const struct id_token_wants *w,
                   struct errmsg *em);
/* The first of these alone. */
bool id_token_is_signed(const struct id_token *t, struct blob key);

/* A claim that is a time, such as "iat", in ms; 0: there is none. */
int64_t id_token_time(const struct id_token *t, const char *claim);
bool id_token_has(const struct id_token *t, const char *claim);
/* A claim that is a text. False: there is none, or it does not fit. */
bool id_token_text(const struct id_token *t, const char *claim, char *out, size_t size);
/* Each text of a list, or the one that the claim is, with a NUL behind it. */
void id_token_texts(const struct id_token *t, const char *claim, struct buf *out);

#endif
