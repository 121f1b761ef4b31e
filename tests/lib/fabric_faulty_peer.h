/* A QUIC endpoint that breaks the rules. It runs on the loop of a fabric_world, and has one connection with one node.
 * ngtcp2 and GnuTLS do its handshake. Afterwards, the test can send any frames under the connection's keys. */
#ifndef RAP_TESTS_FABRIC_FAULTY_PEER_H
#define RAP_TESTS_FABRIC_FAULTY_PEER_H

#include "lib/fabric_pair.h"

#include <ngtcp2/ngtcp2.h>

#define FAULTY_PEER_PORTS 3

struct faulty_peer;

struct faulty_peer_options {
    struct fabric_node *node;       /* the other end */
    const struct fabric_node *self; /* whose certificate it shows; NULL: it dials to enrol */
    bool accepts;                   /* it waits until the node dials `self` */
    bool held;             /* it sends nothing once it has 1-RTT keys, until faulty_peer_release */
    bool omits_parameters; /* the QUIC transport parameters */
    struct blob after_finished; /* TLS data that follows its Finished, at this level: */
    ngtcp2_encryption_level after_finished_level;
};

struct faulty_peer *faulty_peer_open(const struct faulty_peer_options *o);
void faulty_peer_close(struct faulty_peer *p);
void faulty_peer_release(struct faulty_peer *p);

/* Sends a 1-RTT packet from one of its ports, and runs the loop until the node has received it. The handshake used port 0.
 * From then on, the peer acknowledges nothing. */
void faulty_peer_send(struct faulty_peer *p, unsigned port, struct blob frames);

/* Conditions for fabric_world_run. */
bool faulty_peer_has_keys(void *peer);
bool faulty_peer_is_closed(void *peer);
/* Runs the loop until the node has closed the connection, and returns the error code of its CONNECTION_CLOSE. */
uint64_t faulty_peer_await_close(struct faulty_peer *p);

#endif
