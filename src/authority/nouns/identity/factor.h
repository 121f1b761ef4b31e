/* What others ask of factors. */
#ifndef RAP_AUTHORITY_NOUN_FACTOR_H
#define RAP_AUTHORITY_NOUN_FACTOR_H

#include "authority/state/rows.h"

extern const struct rows rows_factors;

#endif
