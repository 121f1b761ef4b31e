#include "fuzz/support/ip_packet.h"

#include "fuzz/support/seed.h"

#include "vpn/packets.h"
#include "wire/dns.h"

#include <arpa/inet.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>

static bool has_ipv6_addresses(const struct ip_packet *p)
{
    return strchr(p->from, ':') != NULL;
}

static void put_transport(const struct ip_packet *p, struct buf *out)
{
    if (p->protocol == IPPROTO_TCP) {
        const struct tcphdr tcp = {.th_sport = htons(p->from_port),
                                   .th_dport = htons(p->to_port),
                                   .th_off = sizeof tcp / 4,
                                   .th_flags = p->is_ack ? TH_ACK : TH_SYN};
        buf_add(out, &tcp, sizeof tcp);
    } else if (p->protocol == IPPROTO_UDP) {
        uint8_t query[DNS_MESSAGE_MAX] = {0};
        const size_t len = p->dns_name == NULL ? 0 : dns_build_query(1, p->dns_name, query);
        const struct udphdr udp = {.source = htons(p->from_port),
                                   .dest = htons(p->to_port),
                                   .len = htons((uint16_t)(sizeof udp + len))};
        buf_add(out, &udp, sizeof udp);
        buf_add(out, query, len);
    } else {
        static const uint8_t types[2][2] = {{ICMP_ECHO, ICMP_DEST_UNREACH},
                                            {ICMP6_ECHO_REQUEST, ICMP6_DST_UNREACH}};
        const struct icmphdr icmp = {.type = types[has_ipv6_addresses(p)][p->quoted != NULL]};
        buf_add(out, &icmp, sizeof icmp);
    }
}

/* Returns the type of the header that follows the fixed one. */
static uint8_t put_extensions(const struct ip_packet *p, struct buf *out)
{
    const uint8_t transport = p->protocol == IPPROTO_ICMP ? IPPROTO_ICMPV6 : p->protocol;
    const uint8_t headers[][8] = {{IPPROTO_FRAGMENT, 0, IP6OPT_PADN, 4},
                                  {IPPROTO_DSTOPTS, 0, 0, 1},
                                  {transport, 0, IP6OPT_PADN, 4}};
    if (!p->has_extensions) {
        return transport;
    }
    buf_add(out, headers, sizeof headers);
    return IPPROTO_HOPOPTS;
}

static void put_ip(const struct ip_packet *p, struct blob quoted, struct buf *out)
{
    AUTO_BUF(payload, PACKETS_MAX);
    const uint8_t next_header = put_extensions(p, &payload);
    put_transport(p, &payload);
    buf_add(&payload, quoted.data, quoted.len);
    if (has_ipv6_addresses(p)) {
        struct ip6_hdr ip = {.ip6_flow = htonl(6U << 28),
                             .ip6_plen = htons((uint16_t)payload.len),
                             .ip6_nxt = next_header,
                             .ip6_hlim = IPDEFTTL};
        CHECK(inet_pton(AF_INET6, p->from, &ip.ip6_src) == 1 &&
              inet_pton(AF_INET6, p->to, &ip.ip6_dst) == 1);
        buf_add(out, &ip, sizeof ip);
    } else {
        struct iphdr ip = {.version = 4,
                           .ihl = sizeof ip / 4,
                           .tot_len = htons((uint16_t)(sizeof ip + payload.len)),
                           .frag_off = htons(IP_DF),
                           .ttl = IPDEFTTL,
                           .protocol = p->protocol};
        CHECK(inet_pton(AF_INET, p->from, &ip.saddr) == 1 &&
              inet_pton(AF_INET, p->to, &ip.daddr) == 1);
        buf_add(out, &ip, sizeof ip);
    }
    buf_add(out, payload.data, payload.len);
}

void ip_packet_put(const struct ip_packet *p, struct buf *out)
{
    static const uint8_t no_offload[PACKETS_VNET];
    AUTO_BUF(quoted, PACKETS_MAX);
    if (p->quoted != NULL) {
        put_ip(p->quoted, blob_str(""), &quoted);
    }
    buf_add(out, no_offload, sizeof no_offload);
    put_ip(p, buf_blob(&quoted), out);
}

static void observe_ends(const char *label, int family, uint8_t protocol, const void *from,
                         const void *to)
{
    char from_text[INET6_ADDRSTRLEN], to_text[INET6_ADDRSTRLEN];
    fuzz_observe("%s %s %s > %s", label,
                 protocol == IPPROTO_TCP   ? "tcp"
                 : protocol == IPPROTO_UDP ? "udp"
                                           : "icmp",
                 inet_ntop(family, from, from_text, sizeof from_text),
                 inet_ntop(family, to, to_text, sizeof to_text));
}

void ip_packet_observe(const char *label, struct blob packet)
{
    struct ipv6_packet ipv6;
    struct iphdr ip;
    if (ipv6_parse(packet, &ipv6)) {
        observe_ends(label, AF_INET6, ipv6.protocol, ipv6.source, ipv6.destination);
    } else if (packet.len >= PACKETS_VNET + sizeof ip) {
        memcpy(&ip, packet.data + PACKETS_VNET, sizeof ip);
        observe_ends(label, AF_INET, ip.protocol, &ip.saddr, &ip.daddr);
    }
}
