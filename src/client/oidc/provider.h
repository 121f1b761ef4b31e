/* Asking a provider of a company's own sign-in (OpenID Connect Discovery 1.0; RFC 6749, 7517, 7636). */
#ifndef RAP_ADMIN_USE_PROVIDER_H
#define RAP_ADMIN_USE_PROVIDER_H

#include "base/buf.h"
#include "base/err.h"
#include "client/oidc/token_response.h"

#define PROVIDER_DOC_MAX (1u << 18)
#define PROVIDER_QUESTION_MAX ((size_t)1 << 17) /* what an authority passes to `rap sso ask` */

struct provider {
    const char *issuer;
    const char *
        ca; /* provider_ca_read: who has to vouch for its certificate; NULL, "": whom this host trusts */
    bool local_allowed; /* it may be this very host */
    bool platform;      /* it identifies CI jobs or hosts, and has no login URL */
    /* Receives the delay that the last response requested, or 0. May be NULL. */
    uint32_t *retry_after_ms;
};

/* Puts the certificates of a PEM file on one line, because a text that people sign has no line breaks: the Base64 of
 * each certificate, with blanks between. False: the file has none. */
bool provider_ca_read(const char *pem, struct buf *out);

struct provider_request {
    const char *body;          /* a form; NULL: GET */
    const char *authorization; /* the whole header line; NULL: none */
    bool is_json;              /* the body is JSON instead */
    bool direct;               /* use no proxy */
};
/* Returns the response as a document, whatever its status. Blocks for some seconds at most. */
int provider_fetch(const struct provider *p, const char *url, struct provider_request options,
                   long *ret_status, struct buf *ret_doc, struct errmsg *em);

/* The text under a key of a document, whatever its length. Empty: there is none. */
struct blob provider_text(struct blob doc, const char *key);

/* What it says of itself, as a document: {issuer, sign_in_url, token_url, keys: [{kid, public_key}], keys_omitted}.
 * sign_in_url names the scopes
 * that it has. Blocks for some seconds at most. */
int provider_look(const struct provider *p, struct buf *ret_doc, struct errmsg *em);

/* The same for a platform, from its JWK Set as a document. */
int provider_read_keys(const char *issuer, struct blob jwks, struct buf *ret_doc,
                       struct errmsg *em);

struct provider_code {
    const char *client_id, *code, *verifier, *redirect;
    const char *refresh; /* instead of a code: what came with a token before; NULL: none */
    const char *scopes;  /* to request with the refresh token; NULL or "": no parameter */
    const char *secret;  /* of this client; NULL: it has none */
};
/* The caller initialises and wipes ret. See token_response_read for the errors and for the tokens of a failed request. */
int provider_token(const struct provider *p, const struct provider_code *c,
                   struct provider_tokens *ret, struct errmsg *em);
/* Exchanges a code for `rap sso test`, and writes the answer of the method idp.trial. */
void provider_trial(const struct provider *p, const struct provider_code *c,
                    const char *groups_claim, struct buf *ret_doc);

#endif
