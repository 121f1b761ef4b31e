/* Carries records in both directions between an event loop and a thread that waits in os_poll. It replaces a SOCK_SEQPACKET pair,
 * which only Linux has. Each end belongs to one thread at a time, and no call blocks. */
#ifndef RAP_BASE_NET_RECORD_PIPE_H
#define RAP_BASE_NET_RECORD_PIPE_H

#include "base/buf.h"

#define RECORD_PIPE_BYTES (256u << 10) /* per direction; a fast reader gets more (record_queue.h) */

enum record_end { RECORD_END_LOOP, RECORD_END_THREAD };

struct record_pipe;
struct wake;

/* Returns NULL if the process has no sockets left. The pipe is freed when both ends are closed. */
struct record_pipe *record_pipe_new(void);
void record_pipe_close(struct record_pipe *p, enum record_end end);
bool record_pipe_peer_closed(struct record_pipe *p, enum record_end end);

/* An end is notified when its empty queue gets a record, and when the other end closes. It is not notified again while records
 * are left. The loop's notification is `wake`, which must stay open until the loop's end is closed. */
void record_pipe_set_wake(struct record_pipe *p, struct wake *wake);
/* The thread's notification makes this socket readable. The thread clears it before it receives. */
int record_pipe_socket(const struct record_pipe *p);
void record_pipe_clear_socket(struct record_pipe *p);

/* Sends head and body as one record, which must not be empty. Drops it if the queue is full or the other end is closed. */
void record_pipe_send(struct record_pipe *p, enum record_end end, struct blob head,
                      struct blob body);
/* Returns the record's length, 0 if none is waiting, or -ERR_CLOSED after the last one. A record longer than `max` is cut. */
ssize_t record_pipe_receive(struct record_pipe *p, enum record_end end, uint8_t *out, size_t max);

#endif
