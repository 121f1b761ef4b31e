/* The hosts and actions of fuzz_mesh. */
#ifndef RAP_TESTS_FUZZ_MESH_TARGET_H
#define RAP_TESTS_FUZZ_MESH_TARGET_H

#include "fuzz/support/quic/steps.h"
#include "node/overlay/mesh_driver.h"

/* The id of a host is test_uuid(host + 1). */
enum { RELAY, BACKUP, CLIENT, SERVER };

enum mesh_action {
    DO_CONFIGURE = COMMON_ACTIONS, /* the first byte has config_features */
    DO_MESH_MESSAGE,               /* with the current tokens of the link */
    DO_FLOOD,  /* copies of an overlay packet, in the class that the option says */
    DO_PIN,    /* sessions to RELAY, or with option 1 to no relay */
    DO_REPORT, /* what the host has learned, as for `rap route` and the heartbeat */
    DO_ICMP, /* "port unreachable", quoting the payload; the option may have UDP_WITH_CONNECTION_ID */
};

#define ON_ALL_HOSTS 1 /* the option of DO_CONFIGURE */

/* Without these, only RELAY relays. The intents are about CLIENT and SERVER. */
enum config_features {
    WITH_BACKUP_RELAY = 1,
    WITH_OFFLINE_RELAYS = 2,
    WITH_LEASE = 4, /* between CLIENT and SERVER, which allows NAT traversal */
    WITH_RATE_LIMIT = 8,
    WITH_PREFERENCES = 16,
    WITH_DIRECT_DENIED = 32,
    WITH_ECHO_DENIED = 64,
    WITH_ALL_DENIED = 128,
};

/* Applies a configuration, as the agent does after it has verified the signature. */
void apply_configuration(struct host *h, struct mesh_driver *driver, unsigned features);

#endif
