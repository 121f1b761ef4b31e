/* This file replaces a function of the C library, because --wrap does not reach libuv. */
#include "fuzz/support/clock/clock.h"

#include "fuzz/support/wrap.h"

#include "base/clock.h"

#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define START_UPTIME_SECONDS 1000

WRAPPED(clock_host_ms);
WRAPPED(clock_wall_ms);

static int64_t elapsed_ns;

void virtual_clock_reset(void)
{
    elapsed_ns = 0;
}

void virtual_clock_advance_ns(uint64_t ns)
{
    elapsed_ns += (int64_t)ns;
}

void virtual_clock_advance_ms(uint64_t ms)
{
    virtual_clock_advance_ns(ms * 1000000);
}

/* libFuzzer needs the real wall clock to detect an input that hangs. */
int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    if (clock_id == CLOCK_REALTIME) {
        return (int)syscall(SYS_clock_gettime, clock_id, tp);
    }
    *tp = (struct timespec){.tv_sec = START_UPTIME_SECONDS + elapsed_ns / 1000000000,
                            .tv_nsec = elapsed_ns % 1000000000};
    return 0;
}

int64_t __wrap_clock_host_ms(void)
{
    return START_WALL_MS + elapsed_ns / 1000000;
}

int64_t __wrap_clock_wall_ms(void)
{
    return __wrap_clock_host_ms();
}
