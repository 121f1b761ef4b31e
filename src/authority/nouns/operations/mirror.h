/* What others ask of mirrors. */
#ifndef RAP_AUTHORITY_NOUN_MIRROR_H
#define RAP_AUTHORITY_NOUN_MIRROR_H

#include "authority/state/fsm_impl.h"
/* Whether these settings could leave the cluster worse off than it is. They cannot when the connection string stays and
 * nothing new depends on PostgreSQL. So an operator can always leave a lost PostgreSQL: the same string with --mode
 * async. */
bool mirror_is_new(struct fsm *f, const struct mirror_set *want);

#endif
