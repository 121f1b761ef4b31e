/* Resolves the host name in the gateway's endpoint, so that the authorities can leave its addresses out of the devices' AllowedIPs.
 * Replicas cannot resolve names, and neither can the web console. */
#include "node/gateway/gateway_impl.h"

#include "base/text.h"

#include <netinet/in.h>

#define LOOKUP_MS 60000
#define LOOKUP_RETRY_MS 5000
#define ADDRESS_BYTES 4

static int compare_addresses(const void *a, const void *b)
{
    return memcmp(a, b, ADDRESS_BYTES);
}

/* Many hosts have their own name in /etc/hosts with a loopback address, which no device uses. */
static size_t read_addresses(const struct addrinfo *list,
                             uint8_t ret[WIREGUARD_ADDRESSES_MAX_BYTES])
{
    size_t bytes = 0;
    for (; list != NULL && bytes < WIREGUARD_ADDRESSES_MAX_BYTES; list = list->ai_next) {
        struct sockaddr_in in;
        memcpy(&in, list->ai_addr, sizeof in);
        if (ntohl(in.sin_addr.s_addr) >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET) {
            memcpy(ret + bytes, &in.sin_addr, ADDRESS_BYTES);
            bytes += ADDRESS_BYTES;
        }
    }
    qsort(ret, bytes / ADDRESS_BYTES, ADDRESS_BYTES, compare_addresses); /* servers rotate them */
    return bytes;
}

static void on_endpoint_resolved(uv_getaddrinfo_t *lookup, int status, struct addrinfo *list)
{
    struct gateway *g = lookup->data;
    struct gateway_endpoint *e = &g->endpoint;
    e->looking_up = false;
    if (status == 0) {
        e->resolved = true;
        e->bytes = read_addresses(list, e->addresses);
        uv_freeaddrinfo(list);
    }
    e->lookup_due_ms = uv_now(&g->loop) + (status == UV_EAI_AGAIN ? LOOKUP_RETRY_MS : LOOKUP_MS);
    g->status.endpoint_unresolved = e->bytes == 0;
}

void endpoint_tick(struct gateway *g)
{
    static const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
    struct gateway_endpoint *e = &g->endpoint;
    char text[WIREGUARD_ENDPOINT_MAX_BYTES + 1], *host, *port;
    struct addr literal;
    if (e->looking_up || uv_now(&g->loop) < e->lookup_due_ms) {
        return;
    }
    text_copy(text, sizeof text, g->settings.endpoint);
    if (addr_parse(text, &literal, NULL) == 0 || !addr_split(text, &host, &port)) {
        e->lookup_due_ms = UINT64_MAX;
        return;
    }
    e->lookup.data = g;
    e->looking_up = uv_getaddrinfo(&g->loop, &e->lookup, on_endpoint_resolved, host, NULL,
                                   &hints) == 0;
}

/* The committed addresses stay until a lookup has succeeded. */
struct blob endpoint_addresses(const struct gateway *g)
{
    return !g->endpoint.resolved && blob_equal(g->listed.endpoint, g->settings.endpoint)
               ? g->listed.endpoint_addresses
               : blob_of(g->endpoint.addresses, g->endpoint.bytes);
}
