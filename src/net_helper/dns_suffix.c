#include "net_helper/dns_suffix.h"

#include "wire/dns.h"

#define DNS_PORT 53
#define UDP_HEADER_BYTES 8
#define NAME_OFFSET (UDP_HEADER_BYTES + DNS_HEADER_BYTES)
#define SHORTEST_LABEL_BYTES 2
#define OFFSET_MAX 255
#define FIELD_DNS_FLAGS FIELD_TRANSPORT(UDP_HEADER_BYTES + 2, 1)
#define RESPONSE_AND_OPCODE 0xf8
#define WITHOUT_CASE 0xdf
#define PARTS_MAX ((DNS_ENCODED_NAME_MAX + NFT_VALUE_MAX - 1) / NFT_VALUE_MAX)

void dns_suffix_add_dispatch(struct nft_name output_chain, struct nft_name suffix_chain)
{
    NFT_APPEND(output_chain, nft_equals(FIELD_L4PROTO, IPPROTO_UDP),
               nft_equals(FIELD_DPORT, DNS_PORT),
               nft_masked_equals(FIELD_DNS_FLAGS, RESPONSE_AND_OPCODE, 0), nft_jump(suffix_chain));
}

/* nftables cannot search a packet, so there is one rule for each offset at which the suffix can begin. */
static bool add_matches(struct nft_name suffix_chain, const char *suffix, uint32_t first_offset,
                        struct nft_step action, struct nft_step verdict)
{
    uint8_t labels[DNS_ENCODED_NAME_MAX], mask[DNS_ENCODED_NAME_MAX];
    const uint32_t size = (uint32_t)dns_encode_name(suffix, labels);
    if (size == 0) {
        return false;
    }
    for (uint32_t i = 0; i < size; i++) {
        const uint8_t upper = labels[i] & WITHOUT_CASE;
        mask[i] = upper >= 'A' && upper <= 'Z' ? WITHOUT_CASE : UINT8_MAX;
    }
    const uint32_t last_part = (size - 1) / NFT_VALUE_MAX * NFT_VALUE_MAX;
    for (uint32_t offset = first_offset; offset + last_part <= OFFSET_MAX; offset++) {
        struct nft_step steps[PARTS_MAX + 3], *step = steps;
        for (uint32_t i = 0; i < size; i += NFT_VALUE_MAX) {
            const uint32_t part = size - i < NFT_VALUE_MAX ? size - i : NFT_VALUE_MAX;
            *step++ = nft_masked_bytes(FIELD_TRANSPORT(offset + i, part), mask + i, labels + i);
        }
        *step++ = action;
        *step++ = verdict;
        *step = (struct nft_step){.emit = NULL};
        nft_add_rule(suffix_chain, true, steps);
    }
    return true;
}

bool dns_suffix_add_rules(struct nft_name suffix_chain, const char *suffix, uint16_t zone)
{
    return add_matches(suffix_chain, suffix, NAME_OFFSET, nft_assign(FIELD_CT_ORIGINAL_ZONE, zone),
                       nft_accept());
}

void dns_suffix_add_jumps_below(struct nft_name suffix_chain, const char *suffix,
                                struct nft_name target)
{
    (void)add_matches(suffix_chain, suffix, NAME_OFFSET + SHORTEST_LABEL_BYTES, nft_jump(target),
                      (struct nft_step){.emit = NULL});
}

/* A socket that queries a link-local server is bound to that link and cannot reach ::1. An IPv6 query therefore goes
 * to its own source address. */
void dns_suffix_add_redirect(struct nft_name nat_chain, uint16_t zone, uint16_t port)
{
    const struct nft_step udp = nft_equals(FIELD_L4PROTO, IPPROTO_UDP);
    const struct nft_step in_zone = nft_equals(FIELD_CT_ORIGINAL_ZONE, zone);
    NFT_APPEND(nat_chain, udp, in_zone, nft_dnat_to_ipv6_source(port));
    NFT_APPEND(nat_chain, udp, in_zone, nft_redirect(port));
}

void dns_suffix_add_guard(struct nft_name input_chain, uint16_t zone, uint16_t port)
{
    const struct nft_step udp = nft_equals(FIELD_L4PROTO, IPPROTO_UDP);
    const struct nft_step to_port = nft_equals(FIELD_DPORT, port);
    const struct nft_step loopback = nft_prefix(FIELD_IP_DADDR, (struct cidr){INADDR_LOOPBACK, 32});
    NFT_APPEND(input_chain, udp, to_port, nft_equals(FIELD_CT_ORIGINAL_ZONE, zone), nft_accept());
    /* The port stays available on the other IPv4 addresses. */
    NFT_APPEND(input_chain, udp, to_port, loopback, nft_drop());
    NFT_APPEND(input_chain, udp, to_port, nft_equals(FIELD_NFPROTO, NFPROTO_IPV6), nft_drop());
}
