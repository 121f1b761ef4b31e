/* Time passes only when the target says so. */
#include "fuzz/support/quic/parts.h"

#include "base/clock.h"
#include "base/os/timer.h"

#include <sys/syscall.h>
#include <unistd.h>

#define NS_PER_SECOND 1000000000
#define UPTIME_SECONDS 1000

WRAPPED(clock_host_ms);
WRAPPED(clock_wall_ms);
WRAPPED(fine_timer_set);

static uint64_t elapsed_ns;

void virtual_clock_reset(void)
{
    elapsed_ns = 0;
}

void virtual_clock_advance_ns(uint64_t ns)
{
    elapsed_ns += ns;
}

/* The linker cannot wrap the calls of libuv, which is a shared library. libFuzzer needs the real wall clock. */
int clock_gettime(clockid_t id, struct timespec *tp)
{
    if (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE && id != CLOCK_BOOTTIME) {
        return (int)syscall(SYS_clock_gettime, id, tp);
    }
    *tp = (struct timespec){.tv_sec = UPTIME_SECONDS + (time_t)(elapsed_ns / NS_PER_SECOND),
                            .tv_nsec = (long)(elapsed_ns % NS_PER_SECOND)};
    return 0;
}

int64_t __wrap_clock_host_ms(void)
{
    return TEST_NOW_MS + (int64_t)(elapsed_ns / NS_PER_MS);
}

int64_t __wrap_clock_wall_ms(void)
{
    return __wrap_clock_host_ms();
}

/* The kernel's timer would follow the real clock. The loop's own timer expires within a millisecond. */
void __wrap_fine_timer_set(struct fine_timer *t, uint64_t wait_ns)
{
    (void)t, (void)wait_ns;
}
