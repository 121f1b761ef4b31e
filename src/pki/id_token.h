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

#define ID_TOKEN_ALGORITHMS "RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 or EdDSA"
bool id_token_algorithm_is_known(const char *alg);

/* A key without a "kid" is recorded under this prefix and the start of its hash. */
#define ID_TOKEN_UNNAMED_KEY "sha256:"

/* Converts a key of the provider (RFC 7517) to DER: RSA of 2048 to 4096 bits, P-256, P-384, P-521 or Ed25519. False: it is
 * none of these. */
struct id_token_jwk {
    /* "RSA", "", n, e; "EC", "P-256", x, y; "OKP", "Ed25519", x, "" */
    const char *kty, *crv, *first, *second;
};
bool id_token_key(const struct id_token_jwk *jwk, struct buf *ret_der);
/* Whether the state may hold this key. P-384 and P-521 need LEVEL_30. */
bool id_token_key_is_sound(struct blob der, unsigned level);

struct id_token {
    struct buf claims; /* JSON */
    struct blob said;  /* what is signed: a view into the token */
    struct buf signature;
    unsigned level; /* whose rules apply */
    char kid[IDP_KID_MAX + 1], alg[16];
};
/* -ERR_MALFORMED. The caller calls id_token_fini either way. Below LEVEL_30 a token needs a "kid", whole seconds, and RS256,
 * ES256 or EdDSA. */
int id_token_read(struct blob token, unsigned level, struct id_token *ret, struct errmsg *em);
/* The level for a reader that is not a replica. */
#define ID_TOKEN_NEWEST_RULES UINT32_MAX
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
/* -ERR_BAD_SIGNATURE: no key can make this token valid. */
int id_token_check_algorithm(const struct id_token *t, struct errmsg *em);

/* From LEVEL_30 on, a claim name with dots also selects a member of a nested object. From LEVEL_31 on, the name of that
 * object may have dots too, as in kubernetes.io.pod.name. */

/* A claim that is a time, such as "iat", in ms; 0: there is none. */
int64_t id_token_time(const struct id_token *t, const char *claim);
bool id_token_has(const struct id_token *t, const char *claim);
/* A claim that is a text. False: there is none, or it does not fit. */
bool id_token_text(const struct id_token *t, const char *claim, char *out, size_t size);
/* The claim "iss". Google also sends its issuer without the scheme, and from LEVEL_31 on that form yields the full URL. */
bool id_token_issuer(const struct id_token *t, char ret[IDP_URL_MAX + 1]);
/* Each text of a list, or the one that the claim is, with a NUL behind it. */
void id_token_texts(const struct id_token *t, const char *claim, struct buf *out);
/* Whether the provider left the claim out and points to another source instead (OpenID Connect Core 1.0, section 5.6.2).
 * Entra ID does so for a user with too many groups. */
bool id_token_is_overage(const struct id_token *t, const char *claim);

/* As id_token_texts, but a number, true or false yields its JSON text. */
void id_token_values(const struct id_token *t, const char *claim, struct buf *out);

/* --- id_token/platform.c: tokens of CI jobs and hosts --- */

#define ID_TOKEN_PLATFORM_AGE_MS (24LL * 3600 * 1000)
#define ID_TOKEN_AUDIENCE_MAX (4 + ID_TOKEN_NONCE_MAX)
/* The audience that binds a token to a key in a cluster. With an empty key, the audience of an unbound token. */
void id_token_audience(const struct uuid *cluster_id, struct blob public_key,
                       char ret[ID_TOKEN_AUDIENCE_MAX]);
/* The time from which the token is refused: its expiry, or a day after it was issued. */
int64_t id_token_platform_end(const struct id_token *t);
/* -ERR_DENIED. It does not check the signature. */
int id_token_check_issuer(const struct id_token *t, const char *issuer, struct errmsg *em);

/* From LEVEL_31 on, -ERR_DENIED for the token of a CI job. GitLab issues them like the tokens of its users, with an audience that
 * the job chooses. It does not check the signature. */
int id_token_refuse_job(const struct id_token *t, struct errmsg *em);

struct platform_token_wants {
    const char *issuer;
    struct uuid cluster_id;
    struct blob public_key;
    bool unbound; /* the audience may also name only the cluster */
    int64_t now_ms;
};
/* -ERR_BAD_SIGNATURE, -ERR_DENIED, -ERR_EXPIRED. */
int id_token_check_platform(const struct id_token *t, struct blob key,
                            const struct platform_token_wants *w, struct errmsg *em);

/* id_token/login.c. Derives a valid user name from `claim` ("": none), or else from the standard claims. The result for the
 * same token never changes, because replicas store it. */
void id_token_login(const struct id_token *t, const char *claim, char ret[NAME_MAX_BYTES + 1]);

#endif
