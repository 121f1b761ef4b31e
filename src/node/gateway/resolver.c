/* DNS for devices. No query is logged. */
#include "node/gateway/gateway_impl.h"

#include "wire/dns.h"

#include <arpa/inet.h>

#define CLIENTS_MAX 2048
#define CLIENTS_PER_DEVICE_MAX 256
#define QUERIES_PER_UPSTREAM_MAX 64 /* of one device */
#define TIMEOUT_MS 4000 /* resolvers wait for 5 s */
#define REREAD_MS 1000
#define SERVICE_DOMAIN "rap"
#define REVERSE_DOMAIN "in-addr.arpa"

static const struct dns_servers *public_resolvers(struct gateway *g)
{
    if (g->settings.resolvers.len == 0 && uv_now(&g->loop) >= g->reread_resolvers_ms) {
        struct resolv_conf host;
        resolv_conf_read(&host);
        g->resolvers = host.servers;
        g->reread_resolvers_ms = uv_now(&g->loop) + REREAD_MS;
    }
    return &g->resolvers;
}

/* `name` is `domain` or a name below it. */
static void labels_before(const char *name, const char *domain, char ret[DNS_ENCODED_NAME_MAX])
{
    const size_t len = strlen(name) - strlen(domain);
    (void)snprintf(ret, DNS_ENCODED_NAME_MAX, "%.*s", len > 0 ? (int)len - 1 : 0, name);
}

static uint32_t service_address(const struct gateway_device *d, const char *name)
{
    char resource[DNS_ENCODED_NAME_MAX];
    labels_before(name, SERVICE_DOMAIN, resource);
    const struct gateway_service *s = catalog_find_name(d, resource);
    return s == NULL ? 0 : s->address;
}

static bool is_own_reverse_name(const struct gateway *g, const char *name)
{
    char labels[DNS_ENCODED_NAME_MAX];
    uint8_t octets[4];
    if (!dns_name_has_suffix(name, REVERSE_DOMAIN)) {
        return false;
    }
    labels_before(name, REVERSE_DOMAIN, labels);
    if (inet_pton(AF_INET, labels, octets) != 1) {
        return false;
    }
    const uint32_t address = (uint32_t)octets[3] << 24 | (uint32_t)octets[2] << 16 |
                             (uint32_t)octets[1] << 8 | octets[0];
    return vpn_network_has(&g->device_network, address) ||
           vpn_network_has(&g->service_network, address);
}

/* Whether the gateway itself answers. The address is 0 if the name does not exist.
 * A forwarded answer for resolver.arpa (RFC 9462) would offer a device the public resolver's encrypted DNS, which bypasses the
 * gateway. Firefox enables its own encrypted DNS unless use-application-dns.net does not exist. */
static bool is_local_name(const struct gateway_device *d, const char *name, uint32_t *ret_address)
{
    if (dns_name_has_suffix(name, SERVICE_DOMAIN)) {
        *ret_address = service_address(d, name);
        return true;
    }
    *ret_address = 0;
    return dns_name_has_suffix(name, "resolver.arpa") ||
           strcmp(name, "use-application-dns.net") == 0 || is_own_reverse_name(d->gateway, name);
}

/* A route without servers gives SERVFAIL. The servers may trust this host with updates, so only lookups reach them. */
static bool on_route(void *data, const struct dns_request *request, struct dns_route *ret)
{
    struct gateway *g = data;
    uint32_t source = 0;
    struct gateway_device *d = addr_ipv4(request->client, &source) ? devices_find(g, source) : NULL;
    g->status.dns_queries++;
    ret->timeout_ms = TIMEOUT_MS;
    if (d == NULL || !request->lookup) {
        return true;
    }
    if (is_local_name(d, request->name, &ret->local_answer)) {
        return ret->local_answer != 0;
    }
    if (d == &g->probe) {
        probe_route_query(g, ret);
        return true;
    }
    const struct gateway_service *subnet = catalog_find_domain(d, request->name);
    const bool has_exit = !uuid_is_nil(&d->exit_id);
    if (subnet == NULL && has_exit) {
        subnet = catalog_find_id(d, &d->exit_id);
    }
    if (subnet != NULL) {
        subnets_route_query(d, subnet, ret);
    } else if (!has_exit) { /* also while the device cannot use its exit node */
        ret->servers = *public_resolvers(g);
    }
    return true;
}

static void on_response(void *data, const struct addr *client, struct blob response)
{
    const struct gateway *g = data;
    struct flow flow = {
        .from = gateway_dns_address(g), .from_port = DNS_PORT, .to_port = addr_port(client)};
    if (!addr_ipv4(client, &flow.to) || response.len > FLOW_UDP_PAYLOAD_MAX_BYTES) {
        return;
    }
    struct gateway_device *d = devices_find(g, flow.to);
    if (d == NULL) {
        return;
    }
    flow.id = d->next_ip_id++;
    uint8_t *packet = xmalloc(FLOW_UDP_HEAD_BYTES + response.len);
    flow_put_udp_head(&flow, response.len, packet);
    memcpy(packet + FLOW_UDP_HEAD_BYTES, response.data, response.len);
    dispatch_write(g, blob_of(packet, FLOW_UDP_HEAD_BYTES + response.len));
    free(packet);
}

void resolver_open(struct gateway *g)
{
    g->forwarder = dns_forwarder_new(
        &(struct dns_forwarder_config){.loop = &g->loop,
                                       .clients_max = CLIENTS_MAX,
                                       .clients_per_host_max = CLIENTS_PER_DEVICE_MAX,
                                       .queries_per_upstream_max = QUERIES_PER_UPSTREAM_MAX,
                                       .data = g,
                                       .route = on_route,
                                       .respond = on_response});
}
