/* Detects that the round trip of a busy path has become much longer. Pure.
 *
 * The sender's own queue looks the same, so the sender pauses for one round trip, which empties that queue.
 *
 *     STEADY --a long sample--> LONG --only long samples--> TESTING --only long samples--> the path is longer
 *
 * A short sample leads back to STEADY. */
#ifndef RAP_FABRIC_FLOW_RTT_JUMP_H
#define RAP_FABRIC_FLOW_RTT_JUMP_H

#include "base/base.h"

enum rtt_jump_state { RTT_STEADY, RTT_LONG, RTT_TESTING };

/* Starts zeroed. */
struct rtt_jump {
    enum rtt_jump_state state;
    unsigned samples;   /* in this state */
    uint64_t since_ns;  /* when this state began */
    uint64_t tested_ns; /* when the last test began; 0: never */
    uint64_t rtt_ns;    /* the last sample before the test */
};

/* `assumed_ns` is the round trip that congestion control works with. */
void rtt_jump_sample(struct rtt_jump *j, uint64_t rtt_ns, uint64_t assumed_ns, uint64_t now_ns);
/* Call it while data waits to be sent. Returns for how long the sender must pause, which is usually 0. */
uint64_t rtt_jump_pause_ns(struct rtt_jump *j, uint64_t now_ns);
bool rtt_jump_is_proven(const struct rtt_jump *j, uint64_t now_ns);

#endif
