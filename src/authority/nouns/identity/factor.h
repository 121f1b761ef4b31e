/* What others ask of factors. */
#ifndef RAP_AUTHORITY_NOUN_FACTOR_H
#define RAP_AUTHORITY_NOUN_FACTOR_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* Deletes the factors in the statement's column id, each with an audit event. Takes over the statement. */
int fsm_factors_delete(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);

extern const struct rows rows_factors;

#endif
