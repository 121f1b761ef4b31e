/* Fits relayed packets to the packet size of the connection with a neighbour. */
#ifndef RAP_FABRIC_HOP_H
#define RAP_FABRIC_HOP_H

#include "fabric/relay/fragment.h"

struct session;

struct hop {
    struct relay_packet *head;     /* taken from the neighbour's queue, and not yet sent */
    bool second_half;              /* the first fragment of `head` has been sent */
    uint16_t number;               /* of the fragments of `head` */
    struct reassembly *reassembly; /* NULL until a fragment arrives */
};

/* Whether an overlay packet of this length must be dropped. */
bool hop_refuses(const struct session *ss, size_t len);
/* Returns the next datagram to send, which may be built in `scratch`. It is empty if the packet was dropped. */
struct blob hop_next(struct session *ss, uint8_t scratch[FRAGMENT_MAX]);
/* The library has taken or refused the datagram of hop_next. */
void hop_advance(struct session *ss, struct blob datagram);
/* Runs inside the library's callback. */
void hop_receive_fragment(struct session *ss, struct blob fragment);
void hop_fini(struct hop *h);

#endif
