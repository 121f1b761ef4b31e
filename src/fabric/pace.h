/* When a far data connection sends. Pure.
 *
 * The library's BBR sends at the rate that arrived in the last round trip whenever a packet was lost in it. On a line
 * that always loses some, that rate can only fall, until the next probe a second or two later. And a TCP connection
 * inside, which probes by itself, finds no room. So a connection that has become fast sends half as fast again as the
 * library would, as long as its round trip shows no queue. The library's window still holds.
 *
 * A sender whose queue keeps running empty is limited by its source, such as a TCP connection in a tunnel. Pacing only
 * lengthens that source's round trip, so it is much faster until a packet is lost. Under heavy loss, the path's queue may
 * be shorter than a burst, so the bursts shrink.
 *
 * A control connection also uses this pacing if its handshake was answered late, and so does a data connection that
 * mostly receives (session_write.c).
 *
 * A connection never returns to the library's pacing, which would then wait for all that was sent meanwhile. */
#ifndef RAP_FABRIC_PACE_H
#define RAP_FABRIC_PACE_H

#include "base/base.h"

/* What the library knows of the way. */
struct pace_way {
    uint64_t quantum_bytes; /* what it would send in a millisecond: two packets to 64 KiB */
    uint64_t window_bytes, smoothed_rtt_ns, min_rtt_ns;
    bool drained; /* the write has left nothing waiting */
};

struct pace {
    bool own;         /* else the library paces */
    uint64_t next_ns; /* nothing is sent before */
    uint64_t drained_ns,
        lossy_ns; /* when the queue was last empty, and a packet last lost; 0: never */
    uint64_t interval_ns, interval_bytes,
        lost;               /* the start of the loss interval, and its counters */
    uint64_t long_queue_ns; /* when the round trip last showed a long queue */
    uint64_t shifted_ns;    /* the last heavy loss, or the last growth of the bursts */
    unsigned burst_shift;   /* the bursts have been halved so many times */
};

/* Notes that these bytes have just been sent. */
void pace_sent(struct pace *p, const struct pace_way *way, uint64_t bytes, uint64_t now_ns);
/* Whether enough has been sent to call pace_note_losses with the connection's total of lost packets. */
bool pace_wants_losses(const struct pace *p, const struct pace_way *way, uint64_t now_ns);
void pace_note_losses(struct pace *p, uint64_t lost, uint64_t now_ns);
/* How much one write may send. */
size_t pace_burst_bytes(const struct pace *p, size_t quantum_bytes);

#endif
