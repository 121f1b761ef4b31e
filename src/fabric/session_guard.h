/* Limits that ngtcp2 lacks. They end a session before its peer can exhaust the memory or reach an assertion. */
#ifndef RAP_FABRIC_SESSION_GUARD_H
#define RAP_FABRIC_SESSION_GUARD_H

#include "base/base.h"

#include <ngtcp2/ngtcp2.h>

/* The library's memory for a peer without a certificate, whose windows never grow. */
#define GUARD_GUEST_BYTES (2u << 20)
/* A member's limit covers a full window in each direction, and a reordering buffer for each stream. */
#define GUARD_MEMBER_BYTES (128u << 20)
#define GUARD_STREAM_BYTES (16u << 10)
/* The library's assertions fail near 2^62, the end of the packet numbers. */
#define GUARD_PACKET_NUMBER_MAX (1ULL << 61)

struct session;

struct session_guard {
    ngtcp2_mem allocator; /* for the session's connection */
    size_t allocated_bytes;
    uint64_t packet_number_bound; /* the peer's numbers are not higher */
};

/* The struct must not move afterwards. */
void session_guard_init(struct session_guard *g);

/* These return 0, or an error for session_failed. */

/* Runs after each datagram. number_bytes is the length of the number of its 1-RTT packet, or 0 if none was decrypted. */
int session_guard_check_packet(struct session *ss, unsigned number_bytes);
/* Runs when the library has read the packets that waited for the end of the handshake. */
int session_guard_check_round_trip(const struct session *ss);

#endif
