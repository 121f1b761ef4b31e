/* The packet path of a WireGuard gateway, driven by a script (support/script.h). */
#ifndef RAP_TESTS_FUZZ_GATEWAY_STEPS_H
#define RAP_TESTS_FUZZ_GATEWAY_STEPS_H

#include "fuzz/support/script.h"

/* The argument of a router's step selects one of the open streams. */
enum gateway_action {
    TUN_PACKET, /* from a device, or from the DNS forwarder */
    ROUTER_PACKET,
    ROUTER_MESSAGE, /* a vpn_told */
    ROUTER_LOST,
    GATEWAY_WAIT, /* for so many seconds */
    GATEWAY_ACTIONS
};

#define DEVICE_NETWORK 0x64600000  /* 100.96.0.0/16 */
#define SERVICE_NETWORK 0x64610000 /* 100.97.0.0/24 */
#define GATEWAY_ADDRESS "100.96.0.1"
#define DEVICE_ADDRESS "100.96.0.2"
#define EXIT_DEVICE_ADDRESS "100.96.0.3" /* This device has an exit node. */
#define PROBE_ADDRESS "100.96.1.255"
#define FORWARDER_ADDRESS "100.97.0.0"
#define WIKI_ADDRESS "100.97.0.1"
#define TUNNEL_ADDRESS "198.18.2.2" /* Every random byte is 2. */

void gateway_run_script(struct blob input);

/* routers.c */
void mock_router_step(const struct script_step *step);

#endif
