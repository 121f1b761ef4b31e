/* QUIC flow control at the receiver: the windows of streams and sessions, within one budget for the node.
 *
 * The library can grow windows by itself, but it never shrinks them and has no budget across connections. */
#ifndef RAP_FABRIC_FLOW_CREDIT_H
#define RAP_FABRIC_FLOW_CREDIT_H

#include "fabric/flow/window.h"

#define STREAM_WINDOW_START (512u << 10)
#define STREAM_WINDOW_MAX (24u << 20)
#define SESSION_WINDOW_START (1u << 20)
#define SESSION_WINDOW_MAX (32u << 20)

struct fabric_stream;
struct session;

/* Starts zeroed. */
struct session_credit {
    struct receive_window window;
    size_t unconsumed;      /* the sum of its streams' rx_uncredited */
    unsigned unused_sweeps; /* consecutive sweeps that found most of the window unused */
};

void credit_note_arrival(struct fabric_stream *s, size_t len);
/* The reader has consumed so many bytes, which may be none. */
void credit_return(struct fabric_stream *s, size_t consumed);
/* Call it once a second. True: the budget is short, and only a new session would release this one's unused window. */
bool credit_sweep(struct session *ss);
void credit_session_gone(struct session *ss);

#endif
