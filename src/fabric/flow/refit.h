/* Replaces a busy data session whose congestion control no longer fits its path. Its streams resume (resume.c).
 *
 * The library cannot correct these in a live connection:
 * - BBR keeps its shortest round trip for ten seconds, and its window is far too small on a longer path.
 * - CUBIC, which a session on a LAN uses, is slow on a distant path that loses packets.
 * - After heavy loss, BBR's window hardly grows.
 * - After jumbo packets, both count in units that overflow a short queue. */
#ifndef RAP_FABRIC_FLOW_REFIT_H
#define RAP_FABRIC_FLOW_REFIT_H

#include "fabric/flow/rtt_jump.h"
#include "fabric/flow/stuck_window.h"

struct session;

/* Starts zeroed. */
struct session_refit {
    struct rtt_jump jump;
    uint64_t bytes_in, bytes_out; /* the session's totals when its round trip became long */
    struct stuck_window window;
};

/* What outlasts the sessions with a peer. Starts zeroed. */
struct peer_refit {
    uint64_t last_ns; /* of an attempt to replace one; 0: never */
    unsigned backoff;
    bool is_distant; /* by the latest sample of a data session */
};

/* The library has a new sample of the round trip. */
void refit_note_sample(struct session *ss);
/* Call it after a write that has left data waiting. True: call session_replace. */
bool refit_is_due(struct session *ss);

#endif
