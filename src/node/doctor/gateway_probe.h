/* Sends test packets through this host's WireGuard gateway, as its peer on the loopback interface (node/gateway/probe.h). They
 * leave the interface rapgw like a device's packets, and never leave the host. All functions block. */
#ifndef RAP_NODE_DOCTOR_GATEWAY_PROBE_H
#define RAP_NODE_DOCTOR_GATEWAY_PROBE_H

#include "node/gateway/probe.h"
#include "pki/derived/wireguard_initiator.h"

struct gateway_probe {
    struct gateway_plan plan;
    uint32_t address; /* of the peer */
    uint16_t port;    /* of WireGuard */
    int socket, lock;
    struct wireguard_initiator session;
};

enum probe_kind {
    PROBE_HANDSHAKE, /* must succeed before the others */
    PROBE_DNS,
    PROBE_DNS_TCP,
    PROBE_SERVICE,
    PROBE_SUBNET,
    PROBE_OWN_ADDRESS, /* an address of this host in a subnet */
    PROBE_EXIT_NODE,
    PROBE_SUBNET_DNS,
};

struct probe_target {
    enum probe_kind kind;
    uint32_t address;
    uint16_t port;
};

/* Waits until no other doctor uses the peer. Call gateway_probe_close after a failure too. */
int gateway_probe_open(struct gateway_probe *p, const char *data_dir, struct errmsg *em);
/* Makes one attempt. Returns true if the gateway has answered in time. */
bool gateway_probe_try(struct gateway_probe *p, const struct probe_target *target,
                       unsigned timeout_ms);
void gateway_probe_close(struct gateway_probe *p);

#endif
