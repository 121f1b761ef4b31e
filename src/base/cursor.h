/* Reads the fields of a binary message. Every parser of a foreign binary format uses this cursor for its bounds checks.
 *
 * The error is sticky: after a field that is missing, `failed` is set and all later fields are empty or 0. A parser therefore reads
 * all fields, and checks once. The returned blobs point into the message. */
#ifndef RAP_BASE_CURSOR_H
#define RAP_BASE_CURSOR_H

#include "base/base.h"

struct cursor {
    struct blob rest;
    bool failed;
};

struct blob cursor_take(struct cursor *c, uint64_t len);
/* An unsigned little-endian or big-endian integer of up to eight bytes. */
uint64_t cursor_take_le(struct cursor *c, size_t len);
uint64_t cursor_take_be(struct cursor *c, size_t len);
/* A string that ends with a NUL or with the message. The NUL is consumed, but is not part of the result. */
struct blob cursor_take_text(struct cursor *c);

/* The unsigned little-endian integer in up to eight bytes. */
uint64_t little_endian_value(struct blob bytes);

#endif
