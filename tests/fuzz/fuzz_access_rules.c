/* Access rules as an administrator types them, and the gateway's filter on arbitrary leases and packets. The input is
 * also read as the grants of an SSH lease. */
#include "fuzz/fuzz.h"

#include "agent/access/lease_grants.h"
#include "agent/vpn/filter.h"
#include "wire/access_rules.h"
#include "wire/node_msg.h"

#include <arpa/inet.h>

static void check_round_trip(struct blob text)
{
    struct access_rule rule;
    struct access_rule again;
    struct buf canonical;
    if (access_rule_parse(text, &rule, &ERRMSG_INIT) != 0) {
        return;
    }
    buf_init(&canonical, GRANT_RULES_MAX_BYTES);
    access_rule_format(&rule, &canonical);
    /* "::" may stand for a single zero group, which the canonical text spells out. */
    CHECK(canonical.err == 0 && canonical.len <= text.len + rule.ipv6);
    CHECK(access_rule_parse(buf_blob(&canonical), &again, &ERRMSG_INIT) == 0);
    CHECK(again.range.base == rule.range.base && again.range.mask == rule.range.mask);
    CHECK(again.ipv6 == rule.ipv6 && memcmp(&again.range6, &rule.range6, sizeof rule.range6) == 0);
    CHECK(access_rules_include(text, buf_blob(&canonical)));
    /* A version without IPv6 skips an IPv6 rule, and never reads it as another rule. */
    CHECK((access_rule_parse_ipv4(text, &(struct access_rule){0}, &ERRMSG_INIT) != 0) == rule.ipv6);
    CHECK(again.protocol == rule.protocol && again.ports_count == rule.ports_count);
    CHECK(memcmp(again.ports, rule.ports, rule.ports_count * sizeof rule.ports[0]) == 0);
    buf_fini(&canonical);
}

/* The parser agrees with the C library, except that it refuses the dotted notation. */
static void check_ipv6_address(struct blob in)
{
    char text[64] = "";
    uint8_t expected[16];
    struct ip6_prefix prefix;
    if (in.len > 0 && in.len < sizeof text) {
        memcpy(text, in.data, in.len);
    }
    const bool parsed = ip6_prefix_parse(text, &prefix);
    if (strpbrk(text, "./") == NULL) {
        CHECK(parsed == (inet_pton(AF_INET6, text, expected) == 1));
        CHECK(!parsed || memcmp(prefix.address, expected, sizeof expected) == 0);
    }
    if (vpn_subnet6_parse(in, &prefix, &ERRMSG_INIT) == 0) {
        CHECK(parsed && !ip6_prefix_is_reserved(&prefix));
    }
}

static bool allows(struct mp_list grants, struct blob packet)
{
    struct packet_filter *filter = packet_filter_new(
        &(struct config_lease){.serves_restricted = true, .grants = grants}, 1);
    const bool outbound = packet_filter_allows(filter, PACKET_FROM_CLIENT, packet, 1);
    const bool inbound = packet_filter_allows(filter, PACKET_TO_CLIENT, packet, 1);
    packet_filter_free(filter);
    return outbound || inbound;
}

static bool rules_allow(const char *rules, struct blob packet)
{
    struct mp_list grants = {.count = 0};
    struct buf raw;
    buf_init(&raw, LEASE_RULES_MAX_BYTES);
    msg_list_add(&lease_grant_desc, &(struct lease_grant){.access_rules = blob_str(rules)}, &raw,
                 &grants.count);
    grants.raw = buf_blob(&raw);
    const bool allowed = allows(grants, packet);
    buf_fini(&raw);
    return allowed;
}

/* Each listed account can be used with the recording that its session would get. */
static void check_accounts(struct mp_list grants)
{
    enum { NOW_MS = 1000000 };
    char listed[SSH_LOGINS_MAX_BYTES + 1];
    struct lease_use use = {.opened_at_ms = 1, .record = RECORD_MUST};
    lease_grants_accounts(grants, &use, NOW_MS, listed);
    for (struct blob rest = blob_str(listed); account_list_next(&rest, &use.account);) {
        use.record = lease_ssh_record(&(struct config_lease){.grants = grants}, &use, NOW_MS);
        CHECK(lease_grants_cover(grants, &use, 1, NOW_MS) == COVER_APPLIES);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct blob in = blob_of(data, size);
    struct blob rule;
    for (struct blob rest = in; access_rules_next(&rest, &rule);) {
        check_round_trip(rule);
        check_ipv6_address(rule);
    }
    /* A narrower rule never allows more. */
    CHECK(!rules_allow("10.20.3.0/24:22", in) || rules_allow("10.20.0.0/16", in));
    CHECK(!allows((struct mp_list){.count = 0}, in));
    (void)allows((struct mp_list){.raw = in, .count = 2}, in); /* must not crash */
    check_accounts((struct mp_list){.raw = in, .count = 4});
    return 0;
}
