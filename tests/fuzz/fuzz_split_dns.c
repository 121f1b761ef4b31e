#include "agent/vpn/exit_dns.h"
#include "fuzz/fuzz.h"
#include "vpn/dns/resolv_conf.h"
#include "wire/split_dns.h"

/* Release 0.2.0 must be able to parse the base, and both parts together must lose nothing. */
static void try_parts(const struct split_dns *s)
{
    struct split_dns_parts parts;
    struct split_dns base, both;
    split_dns_format_parts(s, &parts);
    CHECK(split_dns_parse(parts.base, &base) && base.subnet_search_count == 0);
    for (size_t i = 0; i < base.domain_count; i++) {
        CHECK(!split_dns_is_top_level(base.domains[i].text));
    }
    CHECK(split_dns_parse_parts(&parts, &both));
    CHECK(both.server_count == s->server_count && both.domain_count == s->domain_count &&
          both.subnet_search_count == s->subnet_search_count &&
          both.exempt_count == s->exempt_count && both.search_count == s->search_count);
    split_dns_qualify_exempt(&both);
}

static void try_settings(const char *text)
{
    struct split_dns first, second;
    char once[SPLIT_DNS_TEXT_MAX_BYTES + 1], twice[sizeof once];
    struct split_dns_parts lenient = {.base = "10.20.0.2 corp.example"};
    (void)snprintf(lenient.more, sizeof lenient.more, "%s", text);
    if (split_dns_parse_parts(&lenient, &first)) {
        try_parts(&first);
    }
    if (!split_dns_parse(text, &first)) {
        return;
    }
    split_dns_format(&first, once);
    CHECK(split_dns_parse(once, &second));
    split_dns_format(&second, twice);
    CHECK(strcmp(once, twice) == 0);
    for (size_t i = 0; i < first.domain_count; i++) {
        const enum split_dns_match match = split_dns_classify(&first, first.domains[i].text);
        CHECK(match == SPLIT_DNS_SUBNET || match == SPLIT_DNS_EXEMPT);
    }
    for (size_t i = 0; i < first.subnet_search_count; i++) {
        const enum split_dns_match match = split_dns_classify(&first, first.subnet_search[i].text);
        CHECK(match == SPLIT_DNS_SUBNET || match == SPLIT_DNS_EXEMPT);
    }
    try_parts(&first);
    (void)split_dns_classify(&first, text);
}

/* The input is used as split DNS settings, as resolv.conf, as the output of resolvectl and as a packet for an exit node. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct resolv_conf conf;
    struct blob query;
    uint32_t client;
    uint16_t port;
    char *text = xcalloc(1, size + 1);
    memcpy(text, data, size);
    try_settings(text);
    resolv_conf_parse(text, &conf);
    CHECK(conf.servers.count <= DNS_SERVERS_MAX && conf.search_count <= RESOLV_CONF_SEARCH_MAX);
    (void)resolved_searches_outside_tunnels(text, "lan");
    free(text);
    if (exit_dns_parse_packet(blob_of(data, size), &client, &port, &query)) {
        CHECK(query.len > 0 && query.data + query.len == data + size);
    }
    return 0;
}
