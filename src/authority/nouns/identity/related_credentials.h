/* The credentials that are related to a revoked object: those that can create it again, and those that it created. Most of them also
 * serve other hosts, jobs or users, so the command only warns of them and prints the command that ends each one. Unused invite codes
 * end with the device that created them, because they are easy to replace and no command lists them.
 *
 * These functions do nothing below LEVEL_CREDENTIAL_CREATORS. */
#ifndef RAP_AUTHORITY_NOUN_RELATED_CREDENTIALS_H
#define RAP_AUTHORITY_NOUN_RELATED_CREDENTIALS_H

#include "authority/state/fsm_impl.h"

/* Records the caller as the creator of an invite code, a service account key or a rule. */
int fsm_credentials_record_creator(struct fsm_ctx *x, const char *code_id);
/* Call when a node is revoked or disabled. */
int fsm_credentials_warn_of_node(struct fsm_ctx *x, const char *node_id);
/* Call when a user is disabled or loses a role, and before a user is removed. */
int fsm_credentials_warn_of_user(struct fsm_ctx *x, const char *user_id);
/* Call when a device is revoked whose key an attacker may have. Ends its invite codes, and warns of the rest. */
int fsm_credentials_distrust_device(struct fsm_ctx *x, const char *device_id);
/* The same for all devices of a user who is reset. */
int fsm_credentials_distrust_user(struct fsm_ctx *x, const char *user_id);

#endif
