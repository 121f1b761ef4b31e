/* Detects sustained packet loss in a node's ordinary traffic (pure). */
#ifndef RAP_FABRIC_THROTTLE_LOSS_H
#define RAP_FABRIC_THROTTLE_LOSS_H

#include "base/buf.h"

#define LOSS_WINDOWS 5

enum loss_direction { LOSS_IN, LOSS_OUT, LOSS_DIRECTIONS };

struct loss_counts {
    int64_t packets, bytes; /* `packets` includes the lost ones */
    int64_t lost;           /* a late arrival takes back a loss, possibly of an earlier window */
};

struct loss_window {
    unsigned percent; /* of the worse direction; 0 if the loss is insignificant */
    uint64_t rate;    /* delivered bytes per second, in the busier direction */
};

struct loss_meter {
    struct loss_counts open[LOSS_DIRECTIONS]; /* the caller adds to these */
    uint64_t opened_ms;
    struct loss_window recent[LOSS_WINDOWS]; /* the newest first */
};

/* Call about once a second. Closes the open window when it has enough packets. */
void loss_advance(struct loss_meter *m, uint64_t now_ms);
/* The current rate, and the median loss of the recent windows, so that one outage or burst does not count. */
struct loss_window loss_sustained(const struct loss_meter *m);

/* The low bytes of a QUIC packet number. */
struct packet_number {
    uint32_t value;
    unsigned len; /* 0: there is none */
};

/* Reads the number at the end of an unprotected 1-RTT header. Other packet types have their own numbers, and yield none. */
struct packet_number packet_number_of(struct blob header);
/* Updates a session's highest number. Returns how many numbers the packet skips, or -1 if it arrives late. */
int packet_number_gap(struct packet_number *highest, struct packet_number next);

#endif
