/* The kill switch: the table `inet rap_kill_switch`, with a leak filter that outlives every process.
 *
 * /run/rap-net/kill-switch-COOKIE records "UID RESOURCE PRIORITY [NAME...]" while it is engaged. COOKIE identifies the
 * network namespace. All users can read the file, and client/vpn/kill_switch.c does. */
#ifndef RAP_NET_EXIT_KILL_SWITCH_H
#define RAP_NET_EXIT_KILL_SWITCH_H

/* Runs a request of the process at the other end of `client`, and returns the answer, which the next call overwrites.
 *
 *   on RESOURCE PRIORITY [NAME...]   engage, and allow DNS queries for the names
 *   off RESOURCE                     release; only the user who engaged it and root may
 *   check                            restore the table if another program has deleted it */
const char *kill_switch_request(int client, const char *request);
/* As the request `check`. Returns NULL, or the cause of a failure. */
const char *kill_switch_restore(void);
/* Releases the kill switch of any user. Returns NULL, or the cause of a failure. */
const char *kill_switch_release(void);

#endif
