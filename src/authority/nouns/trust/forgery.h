/* What others ask of reports of forgeries. */
#ifndef RAP_AUTHORITY_NOUN_FORGERY_H
#define RAP_AUTHORITY_NOUN_FORGERY_H

#include "authority/state/fsm_impl.h"

/* Counts the forgeries that were reported after since_ms. */
int64_t forgeries_since(struct fsm *f, int64_t since_ms);

#endif
