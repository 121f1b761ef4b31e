/* The access rules of grants (wire/access_rules.h) in the state. They exist from level 30. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_RULES_H
#define RAP_AUTHORITY_NOUN_GRANT_RULES_H

#include "authority/state/fsm_impl.h"

/* Checks the command's rules against the subnet, and stores them in the row of the new grant. */
int grant_rules_store(struct fsm_ctx *x, const struct grant_create *b, const char *grant_id);
/* Refuses if a grant has an IPv6 rule outside its subnet, as it may after a change of the subnet's prefix. */
int grant_rules_check_ipv6(struct fsm_ctx *x);

#endif
