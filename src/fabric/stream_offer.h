/* Control over when the data of streams is queued and sent. */
#ifndef RAP_FABRIC_STREAM_OFFER_H
#define RAP_FABRIC_STREAM_OFFER_H

#include "fabric/fabric.h"
#include "fabric/flow/bulk_limit.h"

struct sender_pair {
    struct recent_sender {
        int64_t id;
        uint64_t sent_ns; /* 0: the stream is gone */
    } last, previous;
};

/* The streams of a session that have sent last. Starts zeroed. */
struct recent_senders {
    struct sender_pair any;
    struct sender_pair interactive; /* those that had only a few bytes to send */
    struct bulk_limit bulk_limit;
};

struct session;
/* The library has closed this stream. */
void stream_forget_sender(struct session *ss, int64_t id);
/* Whether no other open stream of the session has sent recently. */
bool stream_sends_alone(const struct fabric_stream *s);
/* Whether another open stream has recently sent a short message, such as a keystroke. */
bool stream_is_beside_interactive(const struct fabric_stream *s);

/* Like fabric_stream_send, for the frame that consists of head and body. */
int fabric_stream_send_parts(struct fabric_stream *s, struct blob head, struct blob body);
/* The same for a source that can always produce more data, such as a file transfer. It also returns -ERR_BUSY, and `drained`
 * follows, if the stream already has enough data to keep its path busy. The queue therefore stays in the CPU's cache,
 * and other streams wait behind little data at the receiver. fabric_stream_send still accepts frames meanwhile. */
int fabric_stream_offer(struct fabric_stream *s, struct blob head, struct blob body);

/* Sends the queued frames now instead of at the end of the turn, for a caller that is about to compute for a while. */
void fabric_stream_flush(struct fabric_stream *s);

#endif
