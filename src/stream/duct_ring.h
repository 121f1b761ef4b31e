/* The bytes that a duct keeps: a queue that grows up to what its caller allows. */
#ifndef RAP_BASE_DUCT_RING_H
#define RAP_BASE_DUCT_RING_H

#include "base/buf.h"

struct duct_ring {
    uint8_t *data;
    size_t cap, at, len;
};

/* Finds room at the end, as far as it is contiguous, and returns its size: at least one byte, or 0 if the ring holds
 * `max`. */
size_t duct_ring_room(struct duct_ring *r, size_t max, uint8_t **ret);
/* Moves the bytes into a buffer of `cap` bytes, in which they must fit. */
void duct_ring_resize(struct duct_ring *r, size_t cap);
/* Appends bytes that fit within `max`. */
void duct_ring_add(struct duct_ring *r, struct blob b, size_t max);
/* Removes the first n bytes. */
void duct_ring_drop(struct duct_ring *r, size_t n);
/* Gives its memory back if it is empty: an idle stream holds nothing. */
void duct_ring_trim(struct duct_ring *r);
/* At most `max` bytes from `from` on, as far as they are contiguous. */
struct blob duct_ring_view(const struct duct_ring *r, size_t from, size_t max);

#endif
