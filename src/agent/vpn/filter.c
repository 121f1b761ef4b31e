/* Fragments. A first fragment must contain its ports. A later fragment passes if a rule allows some port of its address and protocol.
 * The later fragments of a rejected datagram are harmless: they begin behind the ports, and the kernel cannot reassemble them
 * without the first one. In IPv6, the first fragment must contain all extension headers too (vpn/packets.h).
 *
 * ICMP errors. An error belongs to the flow of the packet that it quotes, so it passes if that packet would. */
#include "agent/vpn/filter.h"

#include "agent/access/lease_grants.h"
#include "base/text.h"
#include "vpn/packets.h"
#include "wire/access_rules.h"

#include <linux/icmp.h>
#include <linux/virtio_net.h>
#include <netinet/in.h>

#define IP_BYTES 20
#define IP_OFFSET_MASK 0x1fff
#define PORTS_BYTES 4
#define ICMP_BYTES 8
#define REFRESH_MS 500 /* how often expiry times and schedules are compared with the clock */

struct filter_grant {
    struct access_rule *rules;
    size_t rules_count;
    struct lease_grant conditions;
    char hours[GRANT_HOURS_MAX_BYTES + 1], zone_rule[ZONE_RULE_MAX_BYTES + 1];
    bool applies;
};

struct packet_filter {
    bool refreshed;
    int64_t refreshed_at_ms, opened_at_ms;
    size_t grants_count;
    struct filter_grant grants[];
};

/* --- the grants of the lease --- */

static void read_rules(struct blob text, struct filter_grant *grant)
{
    struct blob rule;
    size_t count = 0;
    for (struct blob rest = text; access_rules_next(&rest, &rule);) {
        count++;
    }
    grant->rules = xcalloc(count + 1, sizeof *grant->rules);
    while (access_rules_next(&text, &rule)) {
        if (access_rule_parse(rule, &grant->rules[grant->rules_count], &ERRMSG_INIT) == 0) {
            grant->rules_count++;
        }
    }
}

struct packet_filter *packet_filter_new(const struct config_lease *lease, int64_t opened_at_ms)
{
    struct mp_list rest = lease->grants;
    if (!lease->serves_restricted && (lease->serves_if & LEASE_FEATURE_CONFIRM) == 0) {
        return NULL;
    }
    struct packet_filter *filter = xcalloc(1, sizeof *filter +
                                                  lease->grants.count * sizeof filter->grants[0]);
    filter->opened_at_ms = opened_at_ms;
    for (struct lease_grant m; lease_grants_next(&rest, &m);) {
        struct filter_grant *grant = &filter->grants[filter->grants_count++];
        text_copy(grant->hours, sizeof grant->hours, m.hours);
        text_copy(grant->zone_rule, sizeof grant->zone_rule, m.zone_rule);
        grant->conditions = m;
        grant->conditions.zone_rule = blob_of(grant->zone_rule, m.zone_rule.len);
        grant->conditions.hours = blob_of(grant->hours, m.hours.len);
        grant->conditions.access_rules = grant->conditions.ssh_logins = blob_of(NULL, 0);
        read_rules(m.access_rules, grant);
    }
    return filter;
}

void packet_filter_free(struct packet_filter *filter)
{
    for (size_t i = 0; filter != NULL && i < filter->grants_count; i++) {
        free(filter->grants[i].rules);
    }
    free(filter);
}

static void refresh_grants(struct packet_filter *filter, int64_t now_ms)
{
    if (filter->refreshed && now_ms >= filter->refreshed_at_ms &&
        now_ms - filter->refreshed_at_ms < REFRESH_MS) {
        return;
    }
    filter->refreshed = true;
    filter->refreshed_at_ms = now_ms;
    /* The filter tracks no connections, so each packet must be inside a confirmation window. */
    const struct lease_use use = {.opened_at_ms = filter->opened_at_ms, .connected_at_ms = now_ms};
    for (size_t i = 0; i < filter->grants_count; i++) {
        struct filter_grant *grant = &filter->grants[i];
        grant->applies = lease_grant_cover(&grant->conditions, &use, now_ms) == COVER_APPLIES;
    }
}

bool packet_filter_has_grant(struct packet_filter *filter, int64_t now_ms)
{
    refresh_grants(filter, now_ms);
    for (size_t i = 0; i < filter->grants_count; i++) {
        if (filter->grants[i].applies) {
            return true;
        }
    }
    return false;
}

static bool any_rule_matches(const struct packet_filter *filter,
                             const struct access_endpoint *endpoint)
{
    for (size_t i = 0; i < filter->grants_count; i++) {
        const struct filter_grant *grant = &filter->grants[i];
        for (size_t k = 0; grant->applies && k < grant->rules_count; k++) {
            if (access_rule_matches(&grant->rules[k], endpoint)) {
                return true;
            }
        }
    }
    return false;
}

/* --- IPv4 --- */

struct datagram {
    uint32_t source, destination;
    uint8_t protocol;
    bool has_options;
    bool later_fragment;
    struct blob payload;
};

static uint16_t get16(const uint8_t *p)
{
    return (uint16_t)(p[0] << 8 | p[1]);
}

static uint32_t get32(const uint8_t *p)
{
    return (uint32_t)get16(p) << 16 | get16(p + 2);
}

/* The kernel ignores the bytes behind the header's total length, so they are not part of the payload. */
static bool parse_datagram(struct blob ip, struct datagram *ret)
{
    if (ip.len < IP_BYTES || ip.data[0] >> 4 != 4) {
        return false;
    }
    const size_t header_len = (size_t)(ip.data[0] & 15) * 4;
    const size_t total_len = get16(ip.data + 2);
    const size_t len = total_len < ip.len ? total_len : ip.len;
    if (header_len < IP_BYTES || len < header_len) {
        return false;
    }
    *ret = (struct datagram){.source = get32(ip.data + 12),
                             .destination = get32(ip.data + 16),
                             .protocol = ip.data[9],
                             .has_options = header_len > IP_BYTES,
                             .later_fragment = (get16(ip.data + 6) & IP_OFFSET_MASK) != 0,
                             .payload = blob_of(ip.data + header_len, len - header_len)};
    return true;
}

static bool allows_datagram(const struct packet_filter *filter, enum packet_direction direction,
                            const struct datagram *d)
{
    const bool from_client = direction == PACKET_FROM_CLIENT;
    struct access_endpoint endpoint = {.address = from_client ? d->destination : d->source,
                                       .protocol = d->protocol,
                                       .any_port = d->later_fragment};
    if (!d->later_fragment && (d->protocol == IPPROTO_TCP || d->protocol == IPPROTO_UDP)) {
        if (d->payload.len < PORTS_BYTES) {
            return false;
        }
        endpoint.port = get16(d->payload.data + (from_client ? 2 : 0));
    }
    return any_rule_matches(filter, &endpoint);
}

static bool is_icmp_error(uint8_t type)
{
    return type == ICMP_DEST_UNREACH || type == ICMP_TIME_EXCEEDED || type == ICMP_PARAMETERPROB;
}

/* An error goes to the sender of the quoted packet. Any router may send one to a client, but a client reports only on its own
 * packets. */
static bool allows_icmp_error(const struct packet_filter *filter, enum packet_direction direction,
                              const struct datagram *error)
{
    struct datagram quoted;
    if (!parse_datagram(blob_of(error->payload.data + ICMP_BYTES, error->payload.len - ICMP_BYTES),
                        &quoted) ||
        quoted.source != error->destination) {
        return false;
    }
    if (direction == PACKET_TO_CLIENT) {
        return allows_datagram(filter, PACKET_FROM_CLIENT, &quoted);
    }
    return quoted.destination == error->source &&
           allows_datagram(filter, PACKET_TO_CLIENT, &quoted);
}

/* Whether the kernel could change the packet's destination after the filter has seen it. A source route replaces the address. An
 * offloaded checksum is written where the client says, which must not be a part of the packet that the filter reads. */
static bool may_be_redirected(struct blob packet, const struct datagram *d)
{
    struct virtio_net_hdr offload;
    memcpy(&offload, packet.data, sizeof offload);
    if (d->has_options) {
        return true;
    }
    return (offload.flags & VIRTIO_NET_HDR_F_NEEDS_CSUM) != 0 &&
           (d->protocol == IPPROTO_ICMP ||
            (size_t)offload.csum_start + offload.csum_offset < IP_BYTES + PORTS_BYTES);
}

static bool parse_packet(struct blob packet, struct datagram *ret)
{
    _Static_assert(sizeof(struct virtio_net_hdr) == PACKETS_VNET, "the header of a TUN device");
    return packet.len >= PACKETS_VNET &&
           parse_datagram(blob_of(packet.data + PACKETS_VNET, packet.len - PACKETS_VNET), ret);
}

/* --- IPv6 --- */

static bool allows_ipv6_datagram(const struct packet_filter *filter,
                                 enum packet_direction direction, const struct ipv6_packet *p)
{
    static const uint8_t rule_protocols[] = {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP};
    const bool from_client = direction == PACKET_FROM_CLIENT;
    struct access_endpoint endpoint = {
        .ipv6 = true, .protocol = p->protocol, .any_port = p->later_fragment};
    memcpy(endpoint.address6, from_client ? p->destination : p->source, sizeof endpoint.address6);
    if (p->protocol == IPPROTO_ICMPV6) {
        endpoint.protocol = IPPROTO_ICMP;
    } else if (p->protocol == IPPROTO_ICMP) { /* an icmp rule does not cover ICMP for IPv4 here */
        endpoint.protocol = IPPROTO_RAW;
    } else if (p->protocol == IPPROTO_DSTOPTS) { /* a later fragment that shows no protocol */
        bool allowed = false;
        for (size_t i = 0; !allowed && i < sizeof rule_protocols; i++) {
            endpoint.protocol = rule_protocols[i];
            allowed = any_rule_matches(filter, &endpoint);
        }
        return allowed;
    } else if (!p->later_fragment && (p->protocol == IPPROTO_TCP || p->protocol == IPPROTO_UDP)) {
        endpoint.port = get16(p->payload.data + (from_client ? 2 : 0));
    }
    return any_rule_matches(filter, &endpoint);
}

/* The parser rejects routing headers, which leaves the offloaded checksum of may_be_redirected. */
static bool parse_final_ipv6(struct blob packet, struct ipv6_packet *ret)
{
    struct virtio_net_hdr offload;
    if (!ipv6_parse(packet, ret)) {
        return false;
    }
    memcpy(&offload, packet.data, sizeof offload);
    const size_t headers_len = (size_t)(ret->payload.data - packet.data) - PACKETS_VNET;
    return (offload.flags & VIRTIO_NET_HDR_F_NEEDS_CSUM) == 0 ||
           (ret->protocol != IPPROTO_ICMPV6 &&
            (size_t)offload.csum_start + offload.csum_offset >= headers_len + PORTS_BYTES);
}

static bool allows_ipv6(const struct packet_filter *filter, enum packet_direction direction,
                        struct blob packet)
{
    struct ipv6_packet p, quoted;
    const bool from_client = direction == PACKET_FROM_CLIENT;
    if (!(from_client ? parse_final_ipv6(packet, &p) : ipv6_parse(packet, &p))) {
        return false;
    }
    if (!ipv6_is_icmp_error(&p)) {
        return allows_ipv6_datagram(filter, direction, &p);
    }
    return ipv6_parse_quoted(&p, &quoted) &&
           (!from_client || memcmp(quoted.destination, p.source, sizeof(struct in6_addr)) == 0) &&
           allows_ipv6_datagram(filter, from_client ? PACKET_TO_CLIENT : PACKET_FROM_CLIENT,
                                &quoted);
}

/* --- both families --- */

bool packet_destination_is_final(struct blob packet)
{
    struct datagram d;
    if (packet_is_ipv6(packet)) {
        return parse_final_ipv6(packet, &(struct ipv6_packet){.source = NULL});
    }
    return parse_packet(packet, &d) && !may_be_redirected(packet, &d);
}

bool packet_filter_allows(struct packet_filter *filter, enum packet_direction direction,
                          struct blob packet, int64_t now_ms)
{
    struct datagram d;
    refresh_grants(filter, now_ms);
    if (packet_is_ipv6(packet)) {
        return allows_ipv6(filter, direction, packet);
    }
    if (!parse_packet(packet, &d) ||
        (direction == PACKET_FROM_CLIENT && may_be_redirected(packet, &d))) {
        return false;
    }
    if (d.protocol == IPPROTO_ICMP && !d.later_fragment) {
        if (d.payload.len < ICMP_BYTES) {
            return false;
        }
        if (is_icmp_error(d.payload.data[0])) {
            return allows_icmp_error(filter, direction, &d);
        }
    }
    return allows_datagram(filter, direction, &d);
}
