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
            "expected [tcp:|udp:|icmp:]ADDRESS[:PORTS] with an IPv4 address or a CIDR "
            "from /8 to /32, such as 10.20.3.0/24:22,443");
    }
    if ((ret->base & ~ret->mask) != 0) {
        vpn_part_format(ret, given);
        vpn_part_format(&(struct vpn_network){ret->base & ret->mask, ret->mask}, corrected);
        return errmsg_set(em, -ERR_INVALID, "%s has host bits set: use %s", given, corrected);
    }
    return 0;
}

int access_rule_parse(struct blob text, struct access_rule *ret, struct errmsg *em)
{
    struct access_rule rule = {.protocol = 0};
    struct blob word;
    bool more = split_at(&text, ':', &word);
    for (size_t i = 0; i < ARRAY_SIZE(protocols) && rule.protocol == 0; i++) {
        if (blob_equal(word, blob_str(protocols[i].name))) {
            rule.protocol = protocols[i].number;
            more = split_at(&text, ':', &word);
        }
    }
    int rc = parse_range(word, &rule.range, em);
    if (rc == 0 && more) {
        rc = parse_ports(text, &rule, em);
    }
    if (rc == 0) {
        *ret = rule;
    }
    return rc;
}

void access_rule_format(const struct access_rule *rule, struct buf *out)
{
    char range[VPN_NETWORK_MAX_BYTES + 1];
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        if (protocols[i].number == rule->protocol) {
            buf_addf(out, "%s:", protocols[i].name);
        }
    }
    vpn_part_format(&rule->range, range);
    buf_add(out, range, rule->range.mask == UINT32_MAX ? strcspn(range, "/") : strlen(range));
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

static bool rule_includes(const struct access_rule *a, const struct access_rule *b)
{
    bool included = (a->range.mask & ~b->range.mask) == 0 &&
                    (b->range.base & a->range.mask) == a->range.base &&
                    (a->protocol == 0 || a->protocol == b->protocol) &&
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
    struct blob rest = wanted.len > 0 ? wanted : blob_str(ACCESS_RULE_ALL);
    for (struct blob text; allowed.len > 0 && access_rules_next(&rest, &text);) {
        if (access_rule_parse(text, &rule, &ERRMSG_INIT) != 0 ||
            !has_including_rule(allowed, &rule)) {
            return false;
        }
    }
    return true;
}

bool access_rule_matches(const struct access_rule *rule, const struct access_endpoint *endpoint)
{
    if ((endpoint->address & rule->range.mask) != rule->range.base ||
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
