/* Guest contexts: the contexts of the clusters to which a login's home cluster exports the user (decision 0126). A guest
 * context uses the device key of its home context, and needs no login of its own. */
#ifndef RAP_ADMIN_CLI_GUEST_H
#define RAP_ADMIN_CLI_GUEST_H

#include "admin/cli/cli_priv.h"
#include "client/login/context.h"

bool context_is_guest(const struct context *context);
/* Call this before a resource operand is parsed. If the operand or the options name a peer of the current context, the
 * function creates or repairs that guest context. It reports problems as notes, and the command then fails by itself. */
void guest_context_prepare(struct cli *c, const char *operand);
/* Advice for a resource that was not found because its last label is no peer. Otherwise NULL. */
const char *guest_context_hint(void);
/* Creates the guest contexts for the active peers in `person`, which is the home cluster's answer to person.show. */
void guest_contexts_create(const struct context *home, struct blob person);
/* Gives the guest contexts of this context the key of its new login. */
void guest_contexts_follow_login(struct cli *c, const struct context *home);
/* Removes the guest contexts of this context, also those that have the key of an earlier login. */
void guest_contexts_remove(struct cli *c, const struct context *home);

#endif
