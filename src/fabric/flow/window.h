/* A receive window that follows the bytes that its reader consumes in a round trip. Pure.
 *
 * A window cannot be taken back (RFC 9000 section 4.1). It grows when the sender gets more credit than the reader has
 * consumed, and shrinks when the sender gets less. */
#ifndef RAP_FABRIC_FLOW_WINDOW_H
#define RAP_FABRIC_FLOW_WINDOW_H

#include "base/base.h"

/* Starts zeroed. */
struct receive_window {
    uint64_t round_ns;  /* when the current round trip began */
    size_t round_bytes; /* consumed since then */
    size_t needed;      /* the size that would not limit the sender */
    size_t growth;      /* granted in addition to the initial window */
};

/* Updates `needed`. Call it with no bytes to account for idle time. */
void receive_window_measure(struct receive_window *w, size_t consumed, uint64_t rtt_ns,
                            uint64_t now_ns);
/* Moves `growth` towards the target, and returns the credit for the consumed bytes. */
size_t receive_window_credit(struct receive_window *w, size_t consumed, size_t target);

#endif
