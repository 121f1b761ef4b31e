#include "fabric/flow/window.h"

/* A sender doubles its rate in a round trip, and a lost packet holds the window for a second round trip. */
#define ROUNDS_AHEAD 4
/* The need falls by an eighth in each round trip, so the window outlasts a short pause of the sender. */
#define DECAY_ROUNDS 8

void receive_window_measure(struct receive_window *w, size_t consumed, uint64_t rtt_ns,
                            uint64_t now_ns)
{
    if (now_ns - w->round_ns >= rtt_ns) {
        const uint64_t rounds = (now_ns - w->round_ns) / rtt_ns;
        w->needed = rounds >= DECAY_ROUNDS ? 0 : w->needed / DECAY_ROUNDS * (DECAY_ROUNDS - rounds);
        w->round_ns = now_ns;
        w->round_bytes = 0;
    }
    w->round_bytes += consumed;
    if (w->needed < ROUNDS_AHEAD * w->round_bytes) {
        w->needed = ROUNDS_AHEAD * w->round_bytes;
    }
}

size_t receive_window_credit(struct receive_window *w, size_t consumed, size_t target)
{
    const size_t before = w->growth;
    w->growth = target + consumed < before ? before - consumed : target;
    return consumed + w->growth - before;
}
