/* A window that follows the bandwidth-delay product of a path. It performs no I/O, and the caller passes the time.
 *
 * A round marks a position that the sender can pass only after a round trip, and ends when later data arrives.
 * The shortest round estimates the round trip. The window is what the reader takes in four round trips. */
#ifndef RAP_STREAM_DUCT_WINDOW_H
#define RAP_STREAM_DUCT_WINDOW_H

#include "base/base.h"

#define DUCT_FIRST (64u << 10) /* the first window, and the smallest */
#define DUCT_LAN_WINDOW (4u << 20) /* the largest on a short path */
#define DUCT_WINDOW (16u << 20)    /* the largest: 160 MB/s at a round trip of 100 ms */

/* Starts zeroed. Any content is safe, so it may come from another process. */
struct duct_window {
    uint64_t bytes;
    uint64_t round_trip_ms; /* 0: unknown */
    uint64_t from, mark;    /* the positions of the current round; mark 0: there is none */
    uint64_t began_ms;
};

/* Between DUCT_FIRST and DUCT_WINDOW. */
size_t duct_window_size(const struct duct_window *w);
/* Begins a round unless one is in progress. The reader is at `position`. */
void duct_window_begin_round(struct duct_window *w, uint64_t position, uint64_t mark,
                             uint64_t now_ms);
/* Data up to `arrived` is here, and the reader has reached `position`. */
void duct_window_advance(struct duct_window *w, uint64_t arrived, uint64_t position,
                         uint64_t now_ms);

static inline uint64_t duct_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t duct_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
