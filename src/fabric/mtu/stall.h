/* Detects a session that hears its peer, but cannot deliver its own packets. */
#ifndef RAP_FABRIC_STALL_H
#define RAP_FABRIC_STALL_H

#include "base/base.h"

struct session;

struct stall {
    uint64_t proved_ns;   /* when a full-sized datagram was last acknowledged */
    uint64_t doubt_ns;    /* when the first unanswered probe was queued; 0: there is none */
    uint64_t silent_ns;   /* when the peer was last found silent */
    uint64_t transfer_ns; /* when a transfer beside unanswered probes last made progress */
    unsigned probes;      /* unanswered */
};

/* A datagram that filled a packet of at least 1,200 bytes was acknowledged. */
void stall_note_proof(struct session *ss);
/* Runs once a second. Returns true if the session must be closed, so that its streams resume on another path. */
bool stall_sweep(struct session *ss);
/* Whether retransmissions have delayed everything else for seconds. The library resends all lost stream data first, which
 * takes long if a path becomes slow under a large window. In a new session, that data takes turns with other traffic. */
bool stall_has_backlog(const struct session *ss);

#endif
