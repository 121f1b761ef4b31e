/* An overlay packet that is too large for one hop crosses that hop as two fragments. Pure.
 *
 *     0        type       OVERLAY_FRAGMENT
 *     1        index      0 or 1
 *     2        number     16 bits, the same in both fragments
 *     4        half of the overlay packet
 *
 * Two fragments always suffice, because every QUIC path carries 1,200 bytes. They have equal sizes, so that the kernel
 * can send many in one system call. */
#ifndef RAP_FABRIC_FRAGMENT_H
#define RAP_FABRIC_FRAGMENT_H

#include "fabric/relay/overlay.h"

#define OVERLAY_PACKET_MAX (OVERLAY_HEADER_BYTES + OVERLAY_PAYLOAD_MAX)
#define FRAGMENT_HEADER_BYTES 4
#define FRAGMENT_MAX (FRAGMENT_HEADER_BYTES + OVERLAY_PACKET_MAX / 2)
#define FRAGMENT_SLOTS 8 /* the number of packets across which fragments may be reordered */

/* Writes fragment `index` of a packet of 2 to OVERLAY_PACKET_MAX bytes, and returns its length. */
size_t fragment_put(struct blob packet, uint16_t number, unsigned index, uint8_t out[FRAGMENT_MAX]);

/* Starts zeroed. */
struct reassembly {
    struct waiting_fragment {
        uint16_t len; /* 0: the slot is free */
        uint8_t data[FRAGMENT_MAX];
    } slot[FRAGMENT_SLOTS];
};

/* Returns the length of the packet that this fragment completes, 0 if the other fragment is missing, or -ERR_MALFORMED. */
int reassembly_add(struct reassembly *r, struct blob fragment, uint8_t out[OVERLAY_PACKET_MAX]);

#endif
