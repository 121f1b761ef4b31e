/* The services and subnets of the gateway's configuration, and the addresses of the services. */
#include "node/gateway/gateway_impl.h"

#include "agent/config.h"
#include "base/file.h"
#include "base/text.h"
#include "client/tunnel/port.h"
#include "wire/dns.h"
#include "wire/messages/access_msg.h"

#include <unistd.h>

#define ADDRESS_FILE "wireguard.addresses"

/* The file is an array of these. Releases before 0.4.0 wrote it, to keep the addresses that resulted from hash collisions.
 * It is read until the authorities have assigned its addresses. */
struct stored_address {
    struct uuid resource_id;
    uint32_t address;
};
#define ADDRESS_FILE_MAX_BYTES ((WIREGUARD_SERVICES_MAX + 1) * sizeof(struct stored_address))

static bool is_subnet(const struct gateway_service *s)
{
    return blob_equal(s->row.protocol, blob_str("network"));
}

static void describe(struct gateway_service *s)
{
    char text[SPLIT_DNS_LEASE_MAX_BYTES + 1];
    if (!is_subnet(s)) {
        text_copy(text, sizeof text, s->row.name);
        s->port = s->row.port != 0 ? (uint16_t)s->row.port : port_of_resource(text);
        return;
    }
    struct errmsg em = ERRMSG_INIT;
    struct split_dns dns;
    s->is_network = vpn_network_parse(s->row.network, &s->subnet, &em) == 0;
    if (s->is_network && s->subnet.mask == 0) {
        s->dns = xcalloc(1, sizeof *s->dns);
        s->dns->servers[s->dns->server_count++] = VPN_DNS;
    } else if (s->is_network && access_dns_parse(s->row.dns, s->row.dns_more, &dns)) {
        s->dns = xmalloc(sizeof *s->dns);
        *s->dns = dns;
    }
}

static void restore_addresses(struct gateway *g, struct blob file, bool *taken)
{
    struct stored_address stored;
    for (size_t at = 0; at + sizeof stored <= file.len; at += sizeof stored) {
        memcpy(&stored, file.data + at, sizeof stored);
        const uint32_t host = stored.address & ~g->service_network.mask;
        for (size_t i = 0; i < g->service_count && !taken[host]; i++) {
            struct gateway_service *s = &g->services[i];
            if (uuid_equal(&s->row.resource_id, &stored.resource_id) && !is_subnet(s) &&
                s->address == 0) {
                s->address = g->service_network.base | host;
                taken[host] = true;
            }
        }
    }
}

static void assign_address(const struct gateway *g, struct gateway_service *s, bool *taken)
{
    const uint32_t last = ~g->service_network.mask;
    const uint8_t *random = s->row.resource_id.b + sizeof s->row.resource_id.b - 2;
    for (uint32_t i = 0; i <= last && s->address == 0; i++) {
        const uint32_t host = ((uint32_t)(random[0] << 8 | random[1]) + i) & last;
        if (!taken[host]) {
            s->address = g->service_network.base | host;
            taken[host] = true;
        }
    }
}

static void take_assigned_addresses(struct gateway *g, bool *taken)
{
    for (struct gateway_service *s = g->services; s < g->services + g->service_count; s++) {
        if (!is_subnet(s) && s->row.host <= ~g->service_network.mask && !taken[s->row.host]) {
            s->address = g->service_network.base | (uint32_t)s->row.host;
            taken[s->row.host] = true;
        }
    }
}

static bool is_provisional(const struct gateway_service *s)
{
    return s->address != 0 && s->row.host == 0;
}

static bool has_only_assigned_addresses(const struct gateway *g)
{
    for (const struct gateway_service *s = g->services; s < g->services + g->service_count; s++) {
        if (is_provisional(s)) {
            return false;
        }
    }
    return g->listed.supports_groups && g->listed.problem.len == 0;
}

static void assign_addresses(struct gateway *g)
{
    const uint32_t last = ~g->service_network.mask;
    bool *taken = xcalloc((size_t)last + 1, sizeof *taken);
    char *path = path_join(g->data_dir, ADDRESS_FILE);
    AUTO_BUF(file, ADDRESS_FILE_MAX_BYTES);
    taken[0] = taken[last] = true;
    take_assigned_addresses(g, taken);
    const bool has_file = file_read(path, &file, NULL) == 0;
    restore_addresses(g, buf_blob(&file), taken);
    for (struct gateway_service *s = g->services; s < g->services + g->service_count; s++) {
        if (!is_subnet(s)) {
            assign_address(g, s, taken);
            g->status.services_omitted = g->status.services_omitted || s->address == 0;
        }
    }
    if (has_file && has_only_assigned_addresses(g)) {
        (void)unlink(path); /* a file that remains is harmless */
    }
    free(path);
    free(taken);
}

void catalog_put_proposals(const struct gateway *g, struct buf *out, struct mp_list *ret)
{
    for (const struct gateway_service *s = g->services; s < g->services + g->service_count; s++) {
        if (is_provisional(s) && ret->count < WIREGUARD_PROPOSALS_MAX) {
            const struct wireguard_proposal proposal = {
                .resource_id = s->row.resource_id, .host = s->address & ~g->service_network.mask};
            msg_list_add(&wireguard_proposal_desc, &proposal, out, &ret->count);
        }
    }
    ret->raw = buf_blob(out);
}

void catalog_update(struct gateway *g)
{
    struct config_iter it;
    for (size_t i = 0; i < g->service_count; i++) {
        free(g->services[i].dns);
    }
    free(g->services);
    g->services = xcalloc((size_t)g->listed.services.count + 1, sizeof *g->services);
    g->service_count = 0;
    config_iter_init(&it, g->listed.services);
    while (config_next(&it, &config_wireguard_service_desc, &g->services[g->service_count].row) ==
           1) {
        describe(&g->services[g->service_count++]);
    }
    g->status.services_omitted = g->listed.services_omitted;
    assign_addresses(g);
}

static bool is_exit_node(const struct gateway_service *s)
{
    return s->is_network && s->subnet.mask == 0;
}

/* Iterates over the services that the device may use now. Begin with NULL. */
static const struct gateway_service *next_granted(const struct gateway_device *d,
                                                  const struct gateway_service *previous)
{
    const struct gateway *g = d->gateway;
    const struct config_wireguard_device row = {
        .services = blob_of(d->services, sizeof d->services)};
    if (previous == NULL && !device_is_active(d)) {
        return NULL;
    }
    for (size_t i = previous == NULL ? 0 : (size_t)(previous - g->services) + 1;
         i < g->service_count; i++) {
        const struct gateway_service *s = &g->services[i];
        if (wireguard_device_may_use(&row, i) &&
            (!is_exit_node(s) || uuid_equal(&s->row.resource_id, &d->exit_id))) {
            return s;
        }
    }
    return NULL;
}

const struct gateway_service *catalog_find_id(const struct gateway_device *d, const struct uuid *id)
{
    const struct gateway_service *s = next_granted(d, NULL);
    while (s != NULL && !uuid_equal(&s->row.resource_id, id)) {
        s = next_granted(d, s);
    }
    return s;
}

const struct gateway_service *catalog_find_address(const struct gateway_device *d, uint32_t address)
{
    const bool is_service = vpn_network_has(&d->gateway->service_network, address);
    const struct gateway_service *found = NULL;
    if (vpn_network_has(&d->gateway->device_network, address) || address == VPN_DNS) {
        return NULL;
    }
    for (const struct gateway_service *s = next_granted(d, NULL); s != NULL;
         s = next_granted(d, s)) {
        if (is_service ? s->address == address
                       : s->is_network && vpn_network_has(&s->subnet, address) &&
                             (found == NULL || s->subnet.mask > found->subnet.mask)) {
            found = s;
        }
    }
    return found;
}

/* As on a client: a resource of no organization comes first, and a self-service resource comes last. */
const struct gateway_service *catalog_find_name(const struct gateway_device *d, const char *name)
{
    const struct gateway_service *found = NULL;
    for (const struct gateway_service *s = next_granted(d, NULL); s != NULL;
         s = next_granted(d, s)) {
        const size_t len = s->row.name.len;
        char organization[ORGANIZATION_MAX_BYTES + 1];
        if (s->address == 0 || strlen(name) < len || memcmp(name, s->row.name.data, len) != 0) {
            continue;
        }
        text_copy(organization, sizeof organization, s->row.organization_id);
        const bool qualified = name[len] == '.' && strcasecmp(name + len + 1, organization) == 0;
        const bool preferred = found == NULL ||
                               (!s->row.self_service &&
                                (found->row.self_service || qualified || organization[0] == '\0'));
        if ((qualified || name[len] == '\0') && preferred) {
            found = s;
        }
    }
    return found;
}

const struct gateway_service *catalog_find_domain(const struct gateway_device *d, const char *name)
{
    const struct gateway_service *found = NULL;
    size_t longest = 0;
    for (const struct gateway_service *s = next_granted(d, NULL); s != NULL;
         s = next_granted(d, s)) {
        for (size_t i = 0; s->dns != NULL && i < s->dns->domain_count; i++) {
            const char *domain = s->dns->domains[i].text;
            if (strlen(domain) > longest && dns_name_has_suffix(name, domain)) {
                longest = strlen(domain);
                found = s;
            }
        }
    }
    return found;
}
