/* Somebody signs in at a provider with a browser, and this command line gets the code. */
#ifndef RAP_ADMIN_CLI_IDP_H
#define RAP_ADMIN_CLI_IDP_H

#include "admin/cli/cli_util.h"

struct idp_way {
    const char *sign_in_url, *client_id;
    const char *page; /* where the provider sends people back, to be passed on here; "": here */
    const char *nonce;
};
struct idp_code {
    char code[4096], verifier[64], redirect[IDP_URL_MAX + 1];
};
/* Exit code; it has said what went wrong. */
int idp_sign_in(struct cli *c, const struct idp_way *way, struct idp_code *ret);

#endif
