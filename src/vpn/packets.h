/* IP packets over a stream of bytes. Each is as a TUN device gives it: up to 64 KiB of one TCP connection at once,
 * with a header that says what the receiver still has to finish. So no packet is cut to fit what carries the stream.
 *
 *   length (4 bytes, big endian, of what follows), type, the rest
 *
 * UDP and ICMP packets travel beside the stream as datagrams, if both ends support that (stream/duct_datagram.h). */
#ifndef RAP_BASE_PACKETS_H
#define RAP_BASE_PACKETS_H

#include "stream/duct.h"

#define PACKETS_HEAD 5
#define PACKETS_VNET 10 /* sizeof(struct virtio_net_hdr) */
#define PACKETS_MAX (PACKETS_VNET + 65535)
#define PACKETS_WAITING (256u << 10) /* bytes that may wait for a slow reader; further packets are lost, as on every wire */
enum packets_type { PACKETS_IP = 'p', PACKETS_SAID = 's' };

/* A stream loses nothing, so TCP within it would send ever faster until the window is full: seconds of a narrow line, for which
 * every keystroke waits. So the time until a packet is confirmed is taken, of one at a time, and while that stays far above what
 * the way itself takes, a large packet is dropped now and then. Pure. */
struct packets_delay {
    uint64_t mark;              /* the position that is waited for; 0: none yet */
    uint64_t marked_ms, due_ms; /* since when; from when on it is late */
    uint64_t way_ms;            /* what the way itself takes */
    bool alone;                 /* hardly anything was ahead of it */
    bool late, was_late;        /* this one; the one before */
};
/* A packet of `len` bytes is about to go behind `waiting` bytes that follow the position `confirmed`. True: it is to be dropped. */
bool packets_delay_drops(struct packets_delay *d, uint64_t confirmed, size_t waiting, size_t len,
                         uint64_t now_ms);

struct packets {
    struct duct_plug plug; /* the stream: the caller plugs it in */
    uint8_t *in;           /* of a frame that is not whole yet */
    size_t in_len;
    struct packets_delay delay;
    struct datagram_batch *batch; /* datagrams that wait for packets_flush; NULL: none */
    uint64_t lost;
    void *data;
    /* No callback may free p. */
    void (*ip)(void *data, struct blob vnet_and_packet);
    void (*said)(void *data, struct blob message);
    void (*room)(void *data);  /* after packets_has_room was false; may be NULL */
    void (*ended)(void *data); /* the stream is over; not after packets_fini */
};

/* With the callbacks of `is`. */
void packets_init(struct packets *p, const struct packets *is);
/* Ends the stream. */
void packets_fini(struct packets *p);
/* frame: PACKETS_HEAD bytes of room, then a packet with its header. -ERR_BUSY: the packet is lost. Small ones
 * wait for packets_flush, and go together: each frame wakes the programs on its way. */
int packets_send(struct packets *p, uint8_t *frame, size_t len);
void packets_flush(struct packets *p);
void packets_say(struct packets *p, struct blob message);
/* Whether what is sent goes at once. */
static inline bool packets_has_room(struct packets *p)
{
    return duct_has_room(&p->plug);
}

/* Whether UDP and ICMP packets bypass the stream, and therefore need no room in it. */
static inline bool packets_has_datagrams(const struct packets *p)
{
    return p->plug.duct != NULL && p->plug.duct->datagrams;
}

/* --- a TUN device --- */
/* Makes the descriptor non-blocking, and lets the device give and take large packets. */
int tun_begin(int fd, struct errmsg *em);

/* True for UDP and ICMP, including their fragments. */
bool ipv4_is_datagram(struct blob vnet_and_packet);
/* Reads where an IPv4 packet comes from and goes to, in host order. False: it is no IPv4 packet, or not whole. */
bool ipv4_ends(struct blob vnet_and_packet, uint32_t *ret_from, uint32_t *ret_to);
/* True if a router reports that a packet of ours cannot go on, because it is too large for instance. ret_to: where
 * that packet was to go. */
bool ipv4_returned(struct blob vnet_and_packet, uint32_t *ret_to);
/* True if the packet would open a TCP connection, or is a first fragment that is too short to show its TCP flags. */
bool ipv4_opens_connection(struct blob vnet_and_packet);

/* --- IPv6 (packets_ipv6.c) --- */
#define IPV6_HEADER_BYTES 40

/* All pointers are views into the packet. An address has 16 bytes. */
struct ipv6_packet {
    const uint8_t *source, *destination;
    uint8_t
        protocol; /* behind the extension headers; a later fragment shows only the first header of its datagram */
    bool later_fragment;
    struct blob
        payload; /* unless this is a later fragment, it has the header of TCP, UDP or ICMPv6 */
};
/* Walks the extension headers. Returns false for a packet that a tunnel does not carry: one that is malformed, has a
 * routing header, has an unknown or overlong chain of headers, or is a first fragment without the whole chain. */
bool ipv6_parse(struct blob vnet_and_packet, struct ipv6_packet *ret);
bool ipv6_is_icmp_error(const struct ipv6_packet *packet);
/* Parses the packet that an ICMPv6 error quotes, of whose transport header only 8 bytes are required. Returns false for
 * any other packet, and unless the error goes to the sender of the quoted packet. */
bool ipv6_parse_quoted(const struct ipv6_packet *error, struct ipv6_packet *ret);

/* These correspond to the IPv4 functions. They return false for a packet that ipv6_parse rejects. */
bool ipv6_is_datagram(struct blob vnet_and_packet);
bool ipv6_ends(struct blob vnet_and_packet, const uint8_t **ret_from, const uint8_t **ret_to);
bool ipv6_returned(struct blob vnet_and_packet, const uint8_t **ret_to);
bool ipv6_opens_connection(struct blob vnet_and_packet);

/* Reads only the version. */
static inline bool packet_is_ipv6(struct blob vnet_and_packet)
{
    return vnet_and_packet.len > PACKETS_VNET && vnet_and_packet.data[PACKETS_VNET] >> 4 == 6;
}

static inline bool packet_is_datagram(struct blob vnet_and_packet)
{
    return packet_is_ipv6(vnet_and_packet) ? ipv6_is_datagram(vnet_and_packet)
                                           : ipv4_is_datagram(vnet_and_packet);
}

#endif
