/* Gives a fast connection jumbo packets on a path without jumbo frames, by sending each packet in segments (segment.h).
 * Most of QUIC's CPU time is spent per packet, not per byte. */
#ifndef RAP_FABRIC_JUMBO_H
#define RAP_FABRIC_JUMBO_H

#include "fabric/mtu/jumbo_gate.h"
#include "fabric/mtu/segment.h"

struct addr;
struct session;
struct source;

/* Starts zeroed. */
struct jumbo {
    struct segment_reassembly *reassembly; /* NULL while no segments arrive */
    struct jumbo_gate gate;
    uint64_t counted_ns,
        counted_lost;     /* the start of the interval, and session_lost at that time */
    uint64_t acked_bytes; /* of streams, since then */
    uint16_t path_bytes;  /* what the path was known to carry when a larger probe was sent */
    uint8_t probes;       /* that were sent whole since path_bytes last changed */
    uint8_t number;       /* of the next segmented packet */
    bool segmenting;      /* packets above path_bytes are sent in segments */
    bool received;        /* a segment, since the last sweep */
};

/* The largest UDP payload that the path is known to carry. */
size_t jumbo_path_bytes(const struct session *ss);
/* Call it before a session writes. */
void jumbo_update(struct session *ss);
/* Whether congestion control counts in jumbo packets on a lossy path that holds few of them. */
bool jumbo_is_too_coarse(const struct session *ss);
/* How large the next packet may be. `first`: of this write. */
size_t jumbo_packet_max(struct session *ss, bool first);
/* Returns the place for the next packet, which may be `scratch` with its TX_PACKET_MAX bytes. NULL: the socket is full. */
uint8_t *jumbo_reserve(struct session *ss, uint8_t *scratch);
/* Sends the packet that was written there. */
void jumbo_commit(struct session *ss, const struct addr *to, struct blob packet);
void jumbo_receive(struct session *ss, const struct addr *from, const struct source *src,
                   struct blob segment);
/* Call it once a second. */
void jumbo_sweep(struct session *ss);

#endif
