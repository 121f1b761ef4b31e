/* What others ask of epochs. */
#ifndef RAP_AUTHORITY_NOUN_EPOCH_H
#define RAP_AUTHORITY_NOUN_EPOCH_H

#include "authority/state/fsm_impl.h"
/* Appends the owner's signed statement that began this epoch, by which a node believes the epoch. The first epoch has
 * none. */
void epoch_statement(struct fsm *f, uint64_t epoch, struct buf *out);

#endif
