/* Writes IEEE 754 numbers as text. */
#ifndef RAP_BASE_FLOAT_TEXT_H
#define RAP_BASE_FLOAT_TEXT_H

#include "base/buf.h"

/* Adds the number whose encoding of 4 or 8 bytes is `bits`, with as many digits as it takes to distinguish it from its neighbours. */
void float_text_add(uint64_t bits, size_t size_bytes, struct buf *out);

#endif
