/* How large a session's packets may be: what the library found, or less where large ones vanish. */
#ifndef RAP_FABRIC_PACKET_SIZE_H
#define RAP_FABRIC_PACKET_SIZE_H

#include "base/base.h"

#include <ngtcp2/ngtcp2.h>

/* Of connections without bulk, both ways. The library keeps a buffer of the largest packet that has arrived,
 * rounded up to a power of two: where jumbo frames pass, 16 KiB in each of many idle connections. */
#define CONTROL_PAYLOAD_MAX 4096
#define DATAGRAM_OVERHEAD 32 /* of a packet: header, frame header, tag */
/* The QUIC parameter max_datagram_frame_size. A node of 0.4.0 sends segments and fragments only to a peer with this value. */
#define REASSEMBLING_DATAGRAM_FRAME_MAX 65534

struct session;

struct packet_size {
    size_t limit;     /* 0: what the library found */
    uint64_t fell_ns; /* when the limit fell: only what came later says something about it */
    unsigned lost;    /* large datagrams lost since one arrived */
    uint64_t lost_ns; /* when the first of them was */
    size_t probe;     /* under way; 0: none */
    bool probe_due;
    uint64_t probe_ns, pause_ns; /* the next one, or the last that ended well */
};

#define PACKET_SIZES 6
extern const uint16_t packet_sizes[PACKET_SIZES]; /* that paths are tried with */
/* How large the next packet may be. `first`: of this write. */
size_t packet_size_for(struct session *ss, bool first);
/* The number by which the library knows a datagram, and what became of that datagram. */
uint64_t packet_size_datagram_id(size_t len);
void packet_size_fate(struct session *ss, uint64_t id, bool arrived);
/* To be called before the library resends something. */
void packet_size_tick(struct session *ss);
/* The packets go another way from now on, and the library does not know. */
void packet_size_doubt(struct session *ss);
/* Once a second. */
void packet_size_sweep(struct session *ss);
/* Writes a probe in place of a packet, when probe_due. Returns what the library's write functions do. */
ngtcp2_ssize packet_size_probe(struct session *ss, ngtcp2_path *path, uint8_t *out);

#endif
