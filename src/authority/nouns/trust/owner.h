/* What others ask of what the owner signed. */
#ifndef RAP_AUTHORITY_NOUN_OWNER_H
#define RAP_AUTHORITY_NOUN_OWNER_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

int fsm_owner_made_authority(struct fsm_ctx *x, const struct authority_add *b,
                             const struct cmd_cert *leaf);
int fsm_owner_renewed_issuer(struct fsm_ctx *x, const struct authority_renew *b);
int fsm_owner_rotated(struct fsm_ctx *x, const struct trust_rotate *b);

#endif
