/* What a gateway and `rap doctor` agree on. The gateway has one WireGuard peer for the doctor's test packets. That peer has no
 * grants, and the gateway process answers its packets itself:
 *
 *   DNS query for a name in .rap    answered like the query of a device
 *   DNS query for another name      takes the forwarder's path to a subnet's server, up to the TUN device and back
 *   TCP to a service or to DNS      admitted; the listener sends one byte, and resets the connection
 *   TCP to any other address        the process answers the SYN with a SYN-ACK */
#ifndef RAP_NODE_GATEWAY_PROBE_H
#define RAP_NODE_GATEWAY_PROBE_H

#include "wire/messages/vpn_msg.h"
#include "wire/messages/wireguard_msg.h"

#define GATEWAY_KEY_FILE "wireguard.key"
#define GATEWAY_PLAN_FILE "wireguard.probe"
#define GATEWAY_PLAN_VERSION 1
#define GATEWAY_PLAN_TARGETS_MAX 64
#define GATEWAY_PROBE_HOST (WIREGUARD_LAST_HOST + 1) /* in the device network */

/* The content of GATEWAY_PLAN_FILE, which the gateway process writes: where devices send their packets. */
struct gateway_plan {
    uint32_t version;
    char endpoint[WIREGUARD_ENDPOINT_MAX_BYTES + 1];
    struct vpn_network devices, services;
    uint32_t forwards_dns; /* to a subnet or an exit node */
    uint32_t has_exit_node;
    uint32_t service_count, subnet_count;
    struct {
        uint32_t address, port;
    } service[GATEWAY_PLAN_TARGETS_MAX];
    struct vpn_network subnet[GATEWAY_PLAN_TARGETS_MAX];
};

#endif
