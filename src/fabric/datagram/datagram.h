/* Unreliable datagrams that belong to a stream. They travel in the stream's session, direct or relayed, and end with the
 * stream. A datagram is never sent again, and is dropped if it waits too long at either end or on the path. */
#ifndef RAP_FABRIC_DATAGRAM_DATAGRAM_H
#define RAP_FABRIC_DATAGRAM_DATAGRAM_H

#include "fabric/fabric.h"

/* `data` is that of the stream's other callbacks. `batch` is a frame of stream/datagram_batch.h. */
typedef void (*fabric_datagrams_cb)(struct fabric_stream *s, void *data, struct blob batch);

/* Lets an open bulk stream send and receive datagrams. At the accepting end, returns false if the opener's version has
 * no datagrams. The opener must learn from its own protocol that the accepting end has enabled them. On a congested
 * session, all streams with the same `user` share one part of the bandwidth (fair_queue.h). */
bool fabric_stream_enable_datagrams(struct fabric_stream *s, struct blob user,
                                    fabric_datagrams_cb cb);
/* Sends the datagrams of a batch. They are lost if the batch is malformed or stale, if the stream has no session or has
 * not enabled datagrams, or if its user sends more than a fair share. */
void fabric_stream_send_datagrams(struct fabric_stream *s, struct blob batch);

#endif
