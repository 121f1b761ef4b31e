/* Asking a provider of a company's own sign-in (OpenID Connect Discovery 1.0; RFC 6749, 7517, 7636). */
#ifndef RAP_ADMIN_USE_PROVIDER_H
#define RAP_ADMIN_USE_PROVIDER_H

#include "base/buf.h"
#include "base/err.h"

#define PROVIDER_DOC_MAX (1u << 18)

struct provider {
    const char *issuer;
    const char *
        ca; /* provider_ca_read: who has to vouch for its certificate; NULL, "": whom this host trusts */
    bool local_allowed; /* it may be this very host */
};

/* Puts the certificates of a PEM file on one line, because a text that people sign has no line breaks: the Base64 of
 * each certificate, with blanks between. False: the file has none. */
bool provider_ca_read(const char *pem, struct buf *out);

/* What it says of itself, as a document: {issuer, sign_in_url, token_url, keys: [{kid, public_key}]}. sign_in_url names the scopes
 * that it has. Blocks for some seconds at most. */
int provider_look(const struct provider *p, struct buf *ret_doc, struct errmsg *em);

struct provider_code {
    const char *client_id, *code, *verifier, *redirect;
    const char *refresh; /* instead of a code: what came with a token before; NULL: none */
    const char *secret;  /* of this client; NULL: it has none */
};
/* The ID token that it gives for it, and what another one is to be had for later; that may be nothing. -ERR_CODE_UNKNOWN: it
 * gave no such code, or it was used, or does not count any more. -ERR_DENIED: it refuses for another reason. All other errors of a
 * renewal may pass. */
int provider_token(const struct provider *p, const struct provider_code *c, struct buf *ret_token,
                   struct buf *ret_refresh, struct errmsg *em);

#endif
