#include "wire/messages/allowed_ips.h"

#include "wire/vpn_routes.h"

static bool append_network(struct allowed_ips *list, struct vpn_network network)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->networks[i].base == network.base && list->networks[i].mask == network.mask) {
            return true;
        }
    }
    if (list->count == ALLOWED_IPS_MAX) {
        return false;
    }
    list->networks[list->count++] = network;
    return true;
}

bool allowed_ips_add(struct allowed_ips *list, struct blob network)
{
    struct vpn_network parsed;
    return vpn_part_read(network, &parsed) && parsed.mask != 0 && append_network(list, parsed);
}

void allowed_ips_exclude(struct allowed_ips *list, uint32_t address)
{
    const struct allowed_ips before = *list;
    list->count = 0;
    for (const struct vpn_network *n = before.networks; n < before.networks + before.count; n++) {
        if (!vpn_network_has(n, address)) {
            (void)append_network(list, *n);
            continue;
        }
        /* Each step keeps the half that lacks the address. */
        for (uint32_t mask = n->mask; mask != UINT32_MAX;) {
            const uint32_t bit = (~mask >> 1) + 1;
            mask |= bit;
            (void)append_network(list, (struct vpn_network){(address ^ bit) & mask, mask});
        }
    }
}

void allowed_ips_format(const struct allowed_ips *list, const char *separator, struct buf *out)
{
    for (size_t i = 0; i < list->count; i++) {
        char text[VPN_NETWORK_MAX_BYTES + 1];
        vpn_part_format(&list->networks[i], text);
        buf_addf(out, "%s%s", i == 0 ? "" : separator, text);
    }
}
