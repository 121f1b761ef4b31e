/* What others ask of authority sets. */
#ifndef RAP_AUTHORITY_NOUN_AUTHORITY_SET_H
#define RAP_AUTHORITY_NOUN_AUTHORITY_SET_H

#include "authority/state/fsm_impl.h"

/* The owner's recovery says who signs from there on; x->v->epoch is the new one already. */
int fsm_authority_set_recovered(struct fsm_ctx *x, struct blob signed_recovery);
/* The authority set moves along a link, as witness_set_advance checks it by the active root. */
int fsm_take_link(struct fsm_ctx *x, struct blob link, struct witness_set *ret);
/* The first link a node needs that believes set `held`: the one after it, or the last that the root
 * signed when that is newer. */
uint64_t authority_set_first_link(struct fsm *f, uint64_t held);
struct mp_list authority_set_links(struct fsm *f, uint64_t first, struct buf *out);

#endif
