/* Four hosts with real fabrics on one loop, with a virtual clock and the network of network.h. Each input starts
 * without any running host, and pays only for the hosts that it uses. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_QUIC_WORLD_H
#define RAP_TESTS_FUZZ_SUPPORT_QUIC_WORLD_H

#include "fabric/fabric.h"
#include "fabric/seam.h"
#include "fuzz/support/quic/network.h"
#include "lib/pki_fixture.h"

#define HOST_CHAIN_LENGTH 3

enum host_flags { HOST_SMALL_LIMITS = 1, HOST_BEHIND_NAT64 = 2, HOST_WANTS_PROOFS = 4 };

struct host {
    /* The target sets these once. A host without a key is not a member. */
    const char *name;
    struct uuid id;
    struct pki_key *key;
    struct blob chain[HOST_CHAIN_LENGTH];

    struct pki_trust *trust;
    struct fabric *fabric; /* NULL: the host is not running */
    unsigned flags;
    struct seam seam;
    struct fabric_stream *streams[HOST_COUNT]; /* the latest open one with each host */
    struct buf forged_answer;
};

struct world {
    uv_loop_t loop;
    struct host hosts[HOST_COUNT]; /* the first one is an authority */

    /* The target attaches its components with these callbacks. The last two may be NULL. */
    void (*started)(struct host *h);
    void (*stopping)(struct host *h);
    void (*stopped)(struct host *h);
    void (*received)(struct blob frame); /* on a stream that a step has opened */
};

extern struct world world;

/* Gives the host a key and a certificate, for the rest of the process. */
void host_certify(struct host *h, const struct test_ca *ca);
unsigned host_index(const struct host *h);
/* Returns NULL if no member has this id. */
struct host *host_by_id(const struct uuid *id);
void host_start(struct host *h, unsigned flags);
void host_stop(struct host *h);
/* The established session from one host to another, or NULL. */
struct session *host_session(const struct host *from, const struct host *to, bool bulk);

/* Resets the clock, the random numbers and the network. */
void world_begin(void);
void world_run(uint64_t duration_ms);
/* Stops all hosts. */
void world_end(void);

#endif
