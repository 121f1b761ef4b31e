/* Replaces each IP socket of the component with a socket pair. Delivery is immediate, and nothing leaves the process. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_WEB_NETWORK_H
#define RAP_TESTS_FUZZ_SUPPORT_WEB_NETWORK_H

#include "base/net/addr.h"

/* Creates two connected, non-blocking streams. Their buffers have the same size on every machine. */
void network_pair(int ret[2]);
/* Returns a connection to the component's TCP listener, or -1 if the port is closed. */
int network_connect(uint16_t port, const struct addr *from);
/* Returns each UDP datagram to the component. False: there was none. */
bool network_echo_datagrams(void);
void network_reset(void);

#endif
