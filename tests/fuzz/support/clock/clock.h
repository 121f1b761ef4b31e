/* The clocks of RAP and libuv start from fixed times and advance only on request. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_CLOCK_CLOCK_H
#define RAP_TESTS_FUZZ_SUPPORT_CLOCK_CLOCK_H

#include <stdint.h>

#define START_WALL_MS INT64_C(1800000000000)

void virtual_clock_reset(void);
void virtual_clock_advance_ns(uint64_t ns);
void virtual_clock_advance_ms(uint64_t ms);

#endif
