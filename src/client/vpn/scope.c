#include "client/vpn/scope.h"

#include "base/rng.h"
#include "vpn/net_helper.h"
#include "vpn/packets.h"
#include "wire/own_traffic.h"

#include <netinet/in.h>

#define HOP_LIMIT_AT (PACKETS_VNET + 7)

void scope_choose_address(struct tunnel_scope *s)
{
    uint32_t r;
    rng_bytes(&r, sizeof r);
    s->address = VPN_INNER | (r & ~VPN_INNER_MASK);
}

int scope_open_device(struct tunnel_scope *s, const char *network, const char *share,
                      int *ret_helper, int *ret_tun, char ret_device[SCOPE_DEVICE_MAX],
                      struct errmsg *em)
{
    char request[96];
    const uint32_t a = s->address;
    const char *parsed = strcmp(network, "0.0.0.0/0") == 0 ? VPN_INTERNET : network;
    s->ipv6_only = vpn_is_ipv6_only(blob_str(network));
    if (s->ipv6_only && share != NULL) {
        return errmsg_set(
            em, -ERR_UNSUPPORTED,
            "a site-to-site link carries only IPv4, and this subnet has no IPv4 prefix");
    }
    if (!s->ipv6_only && vpn_network_parse(blob_str(parsed), &s->routed, em) != 0) {
        return -ERR_MALFORMED;
    }
    (void)snprintf(request, sizeof request, "person %u.%u.%u.%u %s%s%s", a >> 24, a >> 16 & 255,
                   a >> 8 & 255, a & 255, network, share == NULL ? "" : " ",
                   share == NULL ? "" : share);
    *ret_helper = net_helper_open(em);
    if (*ret_helper < 0) {
        return *ret_helper;
    }
    const int rc = net_helper_ask(*ret_helper, request, ret_tun, ret_device, SCOPE_DEVICE_MAX, em);
    return rc != 0 ? rc : tun_begin(*ret_tun, em);
}

static bool is_between(const struct tunnel_scope *s, const uint8_t *own, const uint8_t *remote)
{
    uint8_t address[16];
    ip6_tunnel_address(s->address, address);
    return s->routed6.length != 0 && memcmp(own, address, sizeof address) == 0 &&
           ip6_prefix_has(&s->routed6, remote);
}

bool scope_may_send(const struct tunnel_scope *s, struct blob packet)
{
    struct ipv6_packet p;
    if (!packet_is_ipv6(packet)) {
        return !s->ipv6_only;
    }
    /* The overlay notices a new route only after a second. It must not find a path through its own tunnel meanwhile. */
    return ipv6_parse(packet, &p) && is_between(s, p.source, p.destination) &&
           (p.protocol != IPPROTO_UDP || packet.data[HOP_LIMIT_AT] != OWN_TRAFFIC_HOP_LIMIT);
}

/* An ICMP error may come from any router on the path. */
bool scope_may_receive(const struct tunnel_scope *s, struct blob packet)
{
    const uint8_t *from6, *to6, *original_to6;
    uint32_t from, to, original_to;
    if (ipv6_ends(packet, &from6, &to6)) {
        return ipv6_returned(packet, &original_to6)
                   ? is_between(s, to6, original_to6)
                   : is_between(s, to6, from6) && !ipv6_opens_connection(packet);
    }
    if (s->ipv6_only || !ipv4_ends(packet, &from, &to) || to != s->address) {
        return false;
    }
    return ipv4_returned(packet, &original_to)
               ? vpn_network_has(&s->routed, original_to)
               : vpn_network_has(&s->routed, from) && !ipv4_opens_connection(packet);
}
