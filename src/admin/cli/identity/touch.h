/* Asking whoever types for their password, or a recovery code: it confirms what they ask for, and signs them in on a new
 * machine (pki/factor.h). Only what it signs leaves this process. */
#ifndef RAP_ADMIN_CLI_TOUCH_H
#define RAP_ADMIN_CLI_TOUCH_H

#include "admin/cli/remote.h"

struct touch_ask {
    const char *file;   /* it is in there; NULL: it is typed */
    const char *prompt; /* "Password of ana" */
    bool recovery;      /* nothing but a code will do */
};
/* Into c->remote->factor. Exit code. */
int touch_take(struct cli *c, const struct touch_ask *ask);
/* Reads the TOTP code that goes with that password into c->remote->totp. Exit code. */
int touch_take_totp(struct cli *c);
/* Reads six digits. Spaces are ignored, because authenticator apps show a code as "123 456". */
bool touch_parse_totp(const char *typed, uint32_t *ret);

/* --- for client.c --- */
/* Whether a request that failed by rc is worth another try that is confirmed. */
bool touch_may_help(const struct cli *c, int rc);
/* CLI_OK: it is to be sent again; else what went wrong was said. problem: the answer. */
int touch_for(struct cli *c, int rc, struct blob problem);
/* A request was done: a code is good once, a password for the commands to come. */
void touch_done(struct cli *c);

#endif
