#include "worker/watchdog.h"

#include "base/base.h"

#include <signal.h>
#include <time.h>

static timer_t timer;
static bool begun;

/* SIGKILL, for no library can catch or block it, and it ends a process that was stopped, too. */
void watchdog_begin(void)
{
    struct sigevent end = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    begun = timer_create(CLOCK_MONOTONIC, &end, &timer) == 0;
    watchdog_allow(WATCHDOG_S);
}

void watchdog_allow(unsigned seconds)
{
    if (begun) {
        (void)timer_settime(timer, 0, &(struct itimerspec){.it_value.tv_sec = seconds}, NULL);
    }
}
