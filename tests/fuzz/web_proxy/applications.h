/* The script of fuzz_web_proxy, and the mock of its tunnels. Each stream to an application becomes a server peer. */
#ifndef RAP_TESTS_FUZZ_WEB_PROXY_APPLICATIONS_H
#define RAP_TESTS_FUZZ_WEB_PROXY_APPLICATIONS_H

#include "fuzz/support/web/steps.h"
#include "wire/messages/access_msg.h"

enum proxy_action { DO_CONNECT = WEB_ACTIONS, DO_VERDICT, DO_END_LEASES, PROXY_ACTIONS };
enum verdict { ACCEPT, DENY, UNREACHABLE, HOLD, VERDICTS };

/* Returns whether it has delivered an event. */
bool applications_move(enum verdict verdict);
void applications_end_leases(void);

#endif
