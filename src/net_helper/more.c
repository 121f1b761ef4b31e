#include "net_helper/more.h"

#include "net_helper/cidr.h"
#include "net_helper/state.h"

#include <string.h>

#define ROUTES_MAX 256

bool more_has(const struct led *l, const char *device)
{
    bool has = strcmp(l->device, device) == 0;
    for (size_t i = 0; i < LED_MORE_MAX; i++) {
        has = has || strcmp(l->more[i].name, device) == 0;
    }
    return has;
}

static void add(struct led *l, size_t *count, const char device[IF_NAMESIZE])
{
    if (*count < LED_MORE_MAX && strcmp(device, "lo") != 0 && strncmp(device, "rap", 3) != 0 &&
        !more_has(l, device) && links_index(device) != 0 && state_forward(device) == 0) {
        struct led_device *d = &l->more[(*count)++];
        memcpy(d->name, device, strlen(device) + 1);
        d->guarded = state_is_ours(device);
    }
}

static uint32_t last_of(struct cidr c)
{
    return c.len == 32 ? c.base : c.base | 0xffffffffu >> c.len;
}

/* The first address of the network that none of these routes has. False: they have all. */
static bool find_rest(struct cidr network, const struct cidr_route *routes, size_t count,
                      uint32_t *ret)
{
    uint32_t at = network.base;
    for (size_t i = 0; i < count;) {
        if (!cidr_is_within((struct cidr){at, 32}, routes[i].to)) {
            i++;
        } else if (last_of(routes[i].to) == last_of(network)) {
            return false;
        } else {
            at = last_of(routes[i].to) + 1;
            i = 0;
        }
    }
    *ret = at;
    return true;
}

void more_look(struct led *l)
{
    static struct cidr_route routes[ROUTES_MAX];
    char device[IF_NAMESIZE];
    size_t count = 0;
    uint32_t rest;
    memset(l->more, 0, sizeof l->more);
    const size_t n = l->peer || l->network.len == 0 ? 0
                                                    : cidr_routes(l->network, routes, ROUTES_MAX);
    for (size_t i = 0; i < n; i++) {
        add(l, &count, routes[i].device);
    }
    /* Without any route of its own the network is behind l->device alone, or that one is down. */
    if (n > 0 && find_rest(l->network, routes, n, &rest) && links_way(rest, device) == 0) {
        add(l, &count, device);
    }
}
