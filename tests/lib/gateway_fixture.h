/* WireGuard gateways for tests of the state machine. Nodes are given by their fsm_fake numbers. */
#ifndef TESTS_LIB_GATEWAY_FIXTURE_H
#define TESTS_LIB_GATEWAY_FIXTURE_H

#include "lib/fsm_people.h"

struct gateway_report {
    uint32_t node;
    uint32_t sender;            /* 0: the node itself */
    const char *endpoint;       /* NULL: a valid one */
    struct uuid device;         /* of the delegation and the handshake */
    const struct pki_key *key;  /* signs a delegation; NULL: the report has none */
    const uint8_t *claimed_key; /* the public key in the delegation; NULL: that of `key` */
    const char *handshake_from; /* NULL: the report has no handshake */
    int64_t handshake_at_ms;
    bool supports_exits;
    struct blob endpoint_addresses;
    uint32_t key_of; /* the node whose WireGuard key is reported; 0: the node's own */
    const char *device_network, *service_network; /* NULL: the default */
    bool supports_groups;
    const struct wireguard_proposal *proposals;
    uint32_t proposal_count;
};
int gateway_report(struct fsm_world *w, const struct gateway_report *r);

/* Makes the node web1 the router of these pairs of a name and a network. */
void gateway_create_networks(struct fsm_world *w, const struct uuid *web1,
                             const char *const networks[][2], size_t count);

/* Inserts the rows of a gateway with this one node and empty settings. */
void gateway_insert(struct fsm_world *w, const char *node_id);
/* Inserts a device named "phone" that is active for 12 hours, whether or not the user has a factor. */
void gateway_insert_device(struct fsm_world *w, uint32_t node, const struct uuid *id,
                           const char *login);

#endif
