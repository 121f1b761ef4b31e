#include "desktop_worker/watchdog.h"

#include "base/base.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#define LOOK_MS 500

static timer_t timer;
static bool begun;

/* SIGKILL, for no library can catch or block it, and it ends a process that was stopped, too. The watchdog is
 * no security boundary, because the worker resets it, so a worker also runs without it. */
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

static void *excuse(void *server)
{
    struct pollfd node = {.fd = STDIN_FILENO};
    while (poll(&node, 1, LOOK_MS) <= 0) {
        if (poll(server, 1, 0) == 0) {
            watchdog_allow(WATCHDOG_S);
        }
    }
    return NULL;
}

/* By a thread, for FreeRDP does not return until all is written. */
void watchdog_excuse(int server)
{
    static struct pollfd takes;
    pthread_t thread;
    takes = (struct pollfd){.fd = server, .events = POLLOUT};
    if (pthread_create(&thread, NULL, excuse, &takes) == 0) {
        (void)pthread_detach(thread);
    }
}
