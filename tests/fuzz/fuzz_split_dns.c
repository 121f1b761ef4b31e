#include "agent/vpn/exit_dns.h"
#include "fuzz/fuzz.h"
#include "vpn/dns/resolv_conf.h"
#include "wire/split_dns.h"

static void try_settings(const char *text)
{
    struct split_dns first, second;
    char once[SPLIT_DNS_TEXT_MAX_BYTES + 1], twice[sizeof once];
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
    (void)split_dns_classify(&first, text);
}

/* The input is used as split DNS settings, as resolv.conf and as a packet for an exit node. */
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
    free(text);
    if (exit_dns_parse_packet(blob_of(data, size), &client, &port, &query)) {
        CHECK(query.len > 0 && query.data + query.len == data + size);
    }
    return 0;
}
