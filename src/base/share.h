/* Shares something among many: each may have as much as is left, so the first gets at most half, the next half of the
 * rest. */
#ifndef RAP_BASE_SHARE_H
#define RAP_BASE_SHARE_H

#include "base/base.h"

/* Whether somebody may take one more. mine: how many he has; all: how many are taken; most: how many there are. */
static inline bool has_share(uint64_t mine, uint64_t all, uint64_t most)
{
    return all < most && mine < most - all;
}

/* A larger share, for a capacity that a single party must be able to use almost completely. Returns the most that a party may
 * hold: seven eighths of what the other parties leave free. The last unit is available to a party that holds nothing.
 *
 * Shares nest. The `limit` of a user is the share of the user's organization, and `others` is what its other users hold. */
static inline uint64_t share_size(uint64_t limit, uint64_t others)
{
    const uint64_t left = others < limit ? limit - others : 0;
    return left <= 1 ? left : left - 1 - (left - 1) / 8;
}

/* Whether a party deserves an alert: it holds three quarters of its share. A party with less than an eighth of the limit does not,
 * because its share is small only when the other parties have filled the limit. */
static inline bool share_is_nearly_used(uint64_t limit, uint64_t share, uint64_t held)
{
    return held > 0 && held >= limit / 8 && held >= share - share / 4;
}

#endif
