/* The datagrams that wait for one session's congestion window. The caller passes in the time.
 *
 * Each stream has a queue of its own, called a flow. Users take turns by deficit round robin, and the flows of a user take
 * turns within that user's turn, so that more tunnels or devices do not enlarge a user's share. When memory runs short, the
 * longest flow of the user with the most queued bytes loses its oldest datagrams. */
#ifndef RAP_FABRIC_DATAGRAM_FAIR_QUEUE_H
#define RAP_FABRIC_DATAGRAM_FAIR_QUEUE_H

#include "base/list.h"

#define FAIR_QUEUE_MAX_BYTES (4u << 20)
/* The fragments of the largest UDP datagram fit, and may wait for a new session's congestion window to grow. */
#define FAIR_FLOW_BURST_BYTES (128u << 10)

/* A QUIC datagram. Records may be added until it is sent. */
struct queued_datagram {
    struct link link;
    uint64_t queued_ms;
    size_t len, capacity;
    uint8_t data[];
};

/* A user or a flow, as a participant of a round robin. */
struct fair_share {
    struct link turn;  /* in no list while nothing is queued */
    struct link queue; /* of a user: its flows with datagrams; of a flow: its datagrams */
    size_t bytes;      /* the sum of the datagrams' capacities */
    size_t turn_bytes; /* sent in the current turn */
};

struct fair_flow {
    struct fair_share share;
    struct fair_user *user;
};

struct fair_queue {
    struct fair_user *by_name;
    struct link turns; /* the users with datagrams; the first has the turn */
    size_t bytes;
};

struct fair_limits {
    uint64_t now_ms;
    uint64_t backlog_ms; /* the longest wait in a flow that is longer than FAIR_FLOW_BURST_BYTES */
    size_t max_len;
};

/* A queue without flows holds no memory. */
void fair_queue_init(struct fair_queue *q);
void fair_queue_join(struct fair_queue *q, struct fair_flow *flow, const char *user);
/* Drops the flow's datagrams. */
void fair_queue_leave(struct fair_queue *q, struct fair_flow *flow);

/* Appends an empty datagram, which the caller fills. Call fair_queue_trim after each batch. */
struct queued_datagram *fair_queue_add(struct fair_queue *q, struct fair_flow *flow,
                                       size_t capacity, uint64_t now_ms);
/* Enforces FAIR_QUEUE_MAX_BYTES. Returns the number of dropped datagrams. */
size_t fair_queue_trim(struct fair_queue *q);
/* Drops the datagrams that have waited too long or are too large, and returns their number. */
size_t fair_queue_expire(struct fair_queue *q, const struct fair_limits *limits);

static inline bool fair_queue_is_empty(const struct fair_queue *q)
{
    return list_empty(&q->turns);
}
/* The datagram to send next, or NULL. */
struct queued_datagram *fair_queue_first(const struct fair_queue *q);
/* Frees that datagram, and charges it to its user and its flow. */
void fair_queue_remove_first(struct fair_queue *q);

#endif
