/* Recognizes the kind of an identity provider by its issuer URL. */
#ifndef RAP_WIRE_OIDC_ISSUER_H
#define RAP_WIRE_OIDC_ISSUER_H

#include "base/buf.h"

#define GOOGLE_ISSUER_HOST "accounts.google.com"
#define GOOGLE_ISSUER "https://" GOOGLE_ISSUER_HOST

struct oidc_issuer_guess {
    const char *type; /* as in `rap sso create --type`; "": unknown */
    bool certain; /* the host belongs to the vendor; otherwise the URL only has a typical form */
};
/* Replicas store a certain result, so a change of these results needs a new schema level. */
const struct oidc_issuer_guess *oidc_issuer_guess(struct blob issuer);

#endif
