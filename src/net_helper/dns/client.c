#include "net_helper/dns/client.h"

#include "net_helper/cidr.h"
#include "net_helper/dns/resolved.h"
#include "net_helper/dns/rules.h"
#include "net_helper/needs.h"
#include "net_helper/parts.h"
#include "net_helper/request.h"
#include "wire/dns.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INVALID "rap-net received an invalid or unsupported request"
#define PORT_MIN 1024

static char tunnel[IF_NAMESIZE];
static unsigned tunnel_index;
static struct cidr subnet;
static uint16_t exit_port;
static char answer[400];

void dns_client_begin(const char *device, struct cidr network)
{
    (void)snprintf(tunnel, sizeof tunnel, "%s", device);
    tunnel_index = links_index(device);
    subnet = network;
}

static bool has_tunnel(void)
{
    return tunnel_index != 0 && links_index(tunnel) == tunnel_index;
}

static const char *configure_subnet(uint16_t port, const struct split_dns *dns)
{
    for (size_t i = 0; i < dns->server_count; i++) {
        if (!cidr_is_within((struct cidr){dns->servers[i], 32}, subnet)) {
            return INVALID;
        }
    }
    for (size_t i = 0; i < dns->domain_count; i++) {
        if (!cidr_may_divert_domain(dns->domains[i].text)) {
            (void)snprintf(answer, sizeof answer,
                           "the domain %s is not allowed on this host: ask root to add it to %s",
                           dns->domains[i].text, ALLOWED);
            return answer;
        }
    }
    if (dns_rules_replace(tunnel, port, dns) != 0) {
        return nft_error();
    }
    return resolved_configure(tunnel, dns)
               ? "ok dns"
               : "ok systemd-resolved did not accept the settings, so they do not apply to DNS "
                 "over "
                 "TLS: install polkitd, or check `journalctl -u 'rap-net@*'`";
}

static const char *configure(char *arguments)
{
    struct split_dns dns;
    unsigned port;
    char *settings = arguments + strcspn(arguments, " ");
    if (*settings == ' ') {
        *settings++ = '\0';
    }
    if (!has_tunnel() || !request_number(arguments, UINT16_MAX, &port) ||
        (port != 0 && port < PORT_MIN) || !split_dns_parse(settings, &dns) ||
        (dns.domain_count > 0) != (subnet.len != 0 && port != 0)) {
        return INVALID;
    }
    if (subnet.len != 0) {
        return configure_subnet((uint16_t)port, &dns);
    }
    if (dns_rules_replace(tunnel, (uint16_t)port, &dns) != 0) {
        return nft_error();
    }
    exit_port = (uint16_t)port;
    return "ok dns";
}

static const char *keep_resolvers(char *addresses)
{
    struct cidr resolvers[PARTS_BYPASS_MAX];
    size_t count = 0;
    char *rest = NULL;
    if (!has_tunnel() || subnet.len == 0) {
        return INVALID;
    }
    for (char *w = strtok_r(addresses, " ", &rest); w != NULL; w = strtok_r(NULL, " ", &rest)) {
        struct cidr host = {.len = 32};
        if (count == PARTS_BYPASS_MAX || !needs_address(w, &host.base)) {
            return INVALID;
        }
        resolvers[count++] = host;
    }
    /* The client still queries these addresses in the subnet. Strict filtering would drop the responses. */
    int rc = count == 0 ? 0 : links_loosen_rp_filter(tunnel);
    if (rc == 0) {
        rc = parts_bypass(resolvers, count);
    }
    (void)snprintf(answer, sizeof answer, "cannot set the tunnel's routes: %s", strerror(-rc));
    return rc == 0 ? "ok resolvers" : answer;
}

const char *dns_client_request(char *request)
{
    if (strncmp(request, "dns ", 4) == 0) {
        return configure(request + 4);
    }
    return strncmp(request, "resolvers ", 10) == 0 ? keep_resolvers(request + 10) : NULL;
}

void dns_client_add_exit_rules(struct nft_name nat_chain)
{
    if (exit_port != 0) {
        dns_rules_add_ipv6_redirect(nat_chain, exit_port);
    }
}
