/* When a far data connection sends. Pure.
 *
 * The library's BBR sends at the rate that arrived in the last round trip whenever a packet was lost in it. On a line
 * that always loses some, that rate can only fall, until the next probe a second or two later. And a TCP connection
 * inside, which probes by itself, finds no room. So a connection that has become fast sends half as fast again as the
 * library would, as long as its round trip shows no queue. The library's window still holds.
 *
 * A control connection also uses this pacing if its handshake was answered late (session_write.c).
 *
 * A connection never returns to the library's pacing, which would then wait for all that was sent meanwhile. */
#ifndef RAP_FABRIC_PACE_H
#define RAP_FABRIC_PACE_H

#include "base/base.h"

/* What the library knows of the way. */
struct pace_way {
    uint64_t quantum_bytes; /* what it would send in a millisecond: two packets to 64 KiB */
    uint64_t window_bytes, smoothed_rtt_ns, min_rtt_ns;
};

struct pace {
    bool own;         /* else the library paces */
    uint64_t next_ns; /* nothing is sent before */
};

/* Notes that these bytes have just been sent. */
void pace_sent(struct pace *p, const struct pace_way *way, uint64_t bytes, uint64_t now_ns);

#endif
