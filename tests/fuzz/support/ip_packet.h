/* IP packets for seeds, in the format of a TUN device (vpn/packets.h). Their checksums are 0. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_IP_PACKET_H
#define RAP_TESTS_FUZZ_SUPPORT_IP_PACKET_H

#include "base/buf.h"

#include <netinet/in.h>

struct ip_packet {
    const char *from, *to; /* both IPv4, or both IPv6 */
    uint8_t protocol;      /* IPPROTO_ICMP also stands for ICMPv6 */
    uint16_t from_port, to_port;
    bool is_ack;         /* TCP: otherwise it is a SYN */
    bool has_extensions; /* IPv6: it is a first fragment, with hop-by-hop and destination options */
    const char *dns_name;           /* UDP: the payload is a query for this name; may be NULL */
    const struct ip_packet *quoted; /* ICMP: the unreachable packet; NULL: an echo request */
};

void ip_packet_put(const struct ip_packet *p, struct buf *out);
/* Reports a packet with fuzz_observe, for example as "LABEL tcp 10.0.0.1 > 10.0.0.2". */
void ip_packet_observe(const char *label, struct blob packet);

#endif
