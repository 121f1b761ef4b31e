/* A peer can send any number as a time, and arithmetic on that number can overflow. */
#ifndef RAP_BASE_TIME_RANGE_H
#define RAP_BASE_TIME_RANGE_H

#include <stdint.h>

#define YEAR_9999_MS 253402300799999LL

/* The nearest time in the years 1970 to 9999. */
static inline int64_t time_clamp_ms(int64_t wall_ms)
{
    if (wall_ms < 0) {
        return 0;
    }
    return wall_ms < YEAR_9999_MS ? wall_ms : YEAR_9999_MS;
}

/* The nearest difference between two such times. */
static inline int64_t time_clamp_offset_ms(int64_t offset_ms)
{
    if (offset_ms < -YEAR_9999_MS) {
        return -YEAR_9999_MS;
    }
    return offset_ms < YEAR_9999_MS ? offset_ms : YEAR_9999_MS;
}

#endif
