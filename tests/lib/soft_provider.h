/* An identity provider in software, registered in a state machine as "corp". */
#ifndef TESTS_LIB_SOFT_PROVIDER_H
#define TESTS_LIB_SOFT_PROVIDER_H

#include "lib/fsm_people.h"

/* key signs the provider's tokens. It is of the kind SOFT_RSA. */
void soft_provider_register(struct fsm_world *w, const struct soft_passkey *key);
/* Appends an ID token for an account that has just signed in, and is in no group. */
void soft_provider_token(struct fsm_world *w, const struct soft_passkey *key, const char *subject,
                         const char *nonce, struct buf *out);
/* Links the account to the user of the device, as `rap login --provider corp --join` does. */
int soft_provider_link(struct fsm_world *w, const struct soft_passkey *key, const struct admin *who,
                       const char *subject);

#endif
