/* The fabric's side of datagram.h. A channel is the datagram state of one stream. */
#ifndef RAP_FABRIC_DATAGRAM_CHANNEL_H
#define RAP_FABRIC_DATAGRAM_CHANNEL_H

#include "fabric/datagram/fair_queue.h"

struct datagram_channel;
struct fabric_stream;
struct session;

struct session_channels {
    struct datagram_channel *by_stream_id;
    struct fair_queue queue;
    size_t lead_bytes; /* datagram bytes sent in excess of stream and relayed bytes */
};

/* The stream has moved to another session. */
void channel_attach(struct fabric_stream *s);
/* The stream's session has ended. */
void channel_detach(struct fabric_stream *s);
void channel_free(struct fabric_stream *s);
/* Runs inside the library's callback. */
void channel_receive(struct session *ss, struct blob in);
/* Passes the received datagrams to the stream's user. */
void channel_deliver(struct fabric_stream *s);
/* Once a second. */
void channel_sweep(struct fabric_stream *s);

/* Drops the datagrams that have waited too long or no longer fit the path. */
void channel_queue_expire(struct session *ss);

#endif
