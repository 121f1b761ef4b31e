/* The kernel ends a worker that hangs. Its node cannot: the worker is another user, and one that hangs does not see its socket close. */
#ifndef RAP_WORKER_WATCHDOG_H
#define RAP_WORKER_WATCHDOG_H

#define WATCHDOG_S 10

/* Before confine(), which lets nobody make a timer. Without it watchdog_allow does nothing. */
void watchdog_begin(void);
/* The process is killed unless this is called again within that time. From any thread. */
void watchdog_allow(unsigned seconds);
/* From here on the time does not count in which that socket takes nothing, as long as the node is there. Once, and after confine(). */
void watchdog_excuse(int server);

#endif
