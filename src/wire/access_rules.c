#include "wire/access_rules.h"

#include "base/os/socket.h"
#include "wire/vpn_routes.h"

#define PORT_DIGITS_MAX 5
#define QUOTED_MAX 40 /* bytes of a user's text that an error repeats */

static const struct {
    const char *name;
    uint8_t number;
} protocols[] = {{"tcp", IPPROTO_TCP}, {"udp", IPPROTO_UDP}, {"icmp", IPPROTO_ICMP}};

/* Moves the text before the first separator into ret_head. Returns false, and moves all of the text, if there is no separator. */
static bool split_at(struct blob *text, char separator, struct blob *ret_head)
{
    const uint8_t *at = text->len == 0 ? NULL : memchr(text->data, separator, text->len);
    if (at == NULL) {
        *ret_head = *text;
        *text = blob_str("");
        return false;
    }
    *ret_head = blob_of(text->data, (size_t)(at - text->data));
    *text = blob_of(at + 1, text->len - ret_head->len - 1);
    return true;
}

static int quoted_len(struct blob text)
{
    size_t len = 0;
    while (len < text.len && len < QUOTED_MAX && text.data[len] >= ' ' && text.data[len] <= '~') {
        len++;
    }
    return (int)len;
}

static bool parse_port(struct blob text, uint16_t *ret)
{
    uint32_t port = 0;
    if (text.len == 0 || text.len > PORT_DIGITS_MAX || text.data[0] == '0') {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        port = port * 10 + (uint32_t)(text.data[i] - '0');
    }
    if (port > UINT16_MAX) {
        return false;
    }
    *ret = (uint16_t)port;
    return true;
}

static bool parse_port_range(struct blob text, struct port_range *ret)
{
    struct blob first;
    const bool has_last = split_at(&text, '-', &first);
    return parse_port(first, &ret->first) && parse_port(has_last ? text : first, &ret->last) &&
           ret->first <= ret->last;
}

static int parse_ports(struct blob text, struct access_rule *rule, struct errmsg *em)
{
    if (rule->protocol == IPPROTO_ICMP) {
        return errmsg_set(em, -ERR_INVALID, "ICMP has no ports");
    }
    for (bool more = true; more; rule->ports_count++) {
        struct blob item;
        more = split_at(&text, ',', &item);
        if (rule->ports_count == ACCESS_RULE_PORTS_MAX) {
            return errmsg_set(em, -ERR_INVALID, "a rule can have at most %d ports or port ranges",
                              ACCESS_RULE_PORTS_MAX);
        }
        if (!parse_port_range(item, &rule->ports[rule->ports_count])) {
            return errmsg_set(em, -ERR_INVALID,
                              "\"%.*s\" is not a port from 1 to 65535 or a range such as 8000-8099",
                              quoted_len(item), (const char *)item.data);
        }
    }
    return 0;
}

static int parse_range(struct blob text, struct vpn_network *ret, struct errmsg *em)
{
    char given[VPN_NETWORK_MAX_BYTES + 1];
    char corrected[VPN_NETWORK_MAX_BYTES + 1];
    if (!vpn_part_read(text, ret)) {
        return errmsg_set(
            em, -ERR_INVALID,
            "expected [tcp:|udp:|icmp:]ADDRESS[:PORTS] with an IPv4 address, an IPv4 CIDR "
            "from /8 to /32 or an IPv6 prefix, such as 10.20.3.0/24:22,443 or [fd00:1::/64]:22");
    }
    if ((ret->base & ~ret->mask) != 0) {
        vpn_part_format(ret, given);
        vpn_part_format(&(struct vpn_network){ret->base & ret->mask, ret->mask}, corrected);
        return errmsg_set(em, -ERR_INVALID, "%s has host bits set: use %s", given, corrected);
    }
    return 0;
}

/* Removes the protocol and its colon from the text. Returns 0 if the text has none. */
static uint8_t take_protocol(struct blob *text)
{
    struct blob rest = *text;
    struct blob word;
    (void)split_at(&rest, ':', &word); /* a protocol alone leaves no address, which is an error */
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        if (blob_equal(word, blob_str(protocols[i].name))) {
            *text = rest;
            return protocols[i].number;
        }
    }
    return 0;
}

int access_rule_parse_ipv4(struct blob text, struct access_rule *ret, struct errmsg *em)
{
    struct access_rule rule = {.protocol = take_protocol(&text)};
    struct blob range;
    const bool has_ports = split_at(&text, ':', &range);
    int rc = parse_range(range, &rule.range, em);
    if (rc == 0 && has_ports) {
        rc = parse_ports(text, &rule, em);
    }
    if (rc == 0) {
        *ret = rule;
    }
    return rc;
}

/* Leaves the ports in the text, with their colon. Returns false if the brackets are wrong or missing. */
static bool take_range6(struct blob *text, struct blob *ret_range)
{
    if (text->data[0] == '[') {
        *text = blob_of(text->data + 1, text->len - 1);
        return split_at(text, ']', ret_range) && (text->len == 0 || text->data[0] == ':');
    }
    struct blob length = *text;
    struct blob address;
    (void)split_at(&length, '/', &address); /* an address alone has an empty length */
    *ret_range = *text;
    *text = blob_str("");
    return memchr(length.data, ':', length.len) == NULL &&
           memchr(address.data, ',', address.len) == NULL &&
           memchr(address.data, '-', address.len) == NULL;
}

int access_rule_parse(struct blob text, struct access_rule *ret, struct errmsg *em)
{
    struct blob rest = text;
    struct blob range;
    struct access_rule rule = {.ipv6 = true, .protocol = take_protocol(&rest)};
    if (!vpn_looks_like_ipv6(rest)) {
        return access_rule_parse_ipv4(text, ret, em);
    }
    if (!take_range6(&rest, &range)) {
        return errmsg_set(em, -ERR_INVALID,
                          "an IPv6 address or prefix with ports needs brackets, such as "
                          "tcp:[fd00:1::/64]:22,443");
    }
    int rc = vpn_prefix6_parse(range, &rule.range6, em);
    if (rc == 0 && rest.len > 0) {
        rc = parse_ports(blob_of(rest.data + 1, rest.len - 1), &rule, em);
    }
    if (rc == 0) {
        *ret = rule;
    }
    return rc;
}

static void format_range(const struct access_rule *rule, struct buf *out)
{
    char range[IP6_PREFIX_TEXT_MAX];
    if (rule->ipv6) {
        ip6_prefix_format(&rule->range6, range);
    } else {
        vpn_part_format(&rule->range, range);
    }
    if (rule->ipv6 ? rule->range6.length == 128 : rule->range.mask == UINT32_MAX) {
        range[strcspn(range, "/")] = '\0';
    }
    buf_addf(out, rule->ipv6 && rule->ports_count > 0 ? "[%s]" : "%s", range);
}

void access_rule_format(const struct access_rule *rule, struct buf *out)
{
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        if (protocols[i].number == rule->protocol) {
            buf_addf(out, "%s:", protocols[i].name);
        }
    }
    format_range(rule, out);
    for (size_t i = 0; i < rule->ports_count; i++) {
        const struct port_range *ports = &rule->ports[i];
        buf_addf(out, "%c%u", i == 0 ? ':' : ',', (unsigned)ports->first);
        if (ports->last != ports->first) {
            buf_addf(out, "-%u", (unsigned)ports->last);
        }
    }
}

bool access_rules_next(struct blob *text, struct blob *ret_rule)
{
    if (text->len == 0) {
        return false;
    }
    (void)split_at(text, ' ', ret_rule); /* the last rule has no separator */
    return true;
}

static bool has_port_range(const struct access_rule *rule, const struct port_range *wanted)
{
    for (size_t i = 0; i < rule->ports_count; i++) {
        if (rule->ports[i].first <= wanted->first && wanted->last <= rule->ports[i].last) {
            return true;
        }
    }
    return false;
}

static bool range_includes(const struct access_rule *a, const struct access_rule *b)
{
    if (a->ipv6 != b->ipv6) {
        return false;
    }
    return a->ipv6 ? ip6_prefix_is_within(&b->range6, &a->range6)
                   : (a->range.mask & ~b->range.mask) == 0 &&
                         (b->range.base & a->range.mask) == a->range.base;
}

static bool rule_includes(const struct access_rule *a, const struct access_rule *b)
{
    bool included = range_includes(a, b) && (a->protocol == 0 || a->protocol == b->protocol) &&
                    (a->ports_count == 0 || b->ports_count > 0);
    for (size_t i = 0; included && a->ports_count > 0 && i < b->ports_count; i++) {
        included = has_port_range(a, &b->ports[i]);
    }
    return included;
}

static bool has_including_rule(struct blob rules, const struct access_rule *wanted)
{
    struct access_rule rule;
    for (struct blob text; access_rules_next(&rules, &text);) {
        if (access_rule_parse(text, &rule, &ERRMSG_INIT) == 0 && rule_includes(&rule, wanted)) {
            return true;
        }
    }
    return false;
}

bool access_rules_include(struct blob allowed, struct blob wanted)
{
    struct access_rule rule;
    struct blob rest = wanted.len > 0 ? wanted : blob_str(ACCESS_RULES_ALL_FAMILIES);
    for (struct blob text; allowed.len > 0 && access_rules_next(&rest, &text);) {
        if (access_rule_parse(text, &rule, &ERRMSG_INIT) != 0 ||
            !has_including_rule(allowed, &rule)) {
            return false;
        }
    }
    return true;
}

static bool range_has(const struct access_rule *rule, const struct access_endpoint *endpoint)
{
    if (rule->ipv6 != endpoint->ipv6) {
        return false;
    }
    return rule->ipv6 ? ip6_prefix_has(&rule->range6, endpoint->address6)
                      : (endpoint->address & rule->range.mask) == rule->range.base;
}

bool access_rule_matches(const struct access_rule *rule, const struct access_endpoint *endpoint)
{
    if (!range_has(rule, endpoint) ||
        (rule->protocol != 0 && rule->protocol != endpoint->protocol)) {
        return false;
    }
    if (rule->ports_count == 0) {
        return true;
    }
    if (endpoint->protocol != IPPROTO_TCP && endpoint->protocol != IPPROTO_UDP) {
        return false;
    }
    for (size_t i = 0; i < rule->ports_count; i++) {
        if (endpoint->port >= rule->ports[i].first && endpoint->port <= rule->ports[i].last) {
            return true;
        }
    }
    return endpoint->any_port;
}
