#include "vpn/around6.h"

#include "wire/ip6_prefix.h"

#include <net/route.h>

struct proc_route6 {
    struct ip6_prefix to;
    unsigned long metric, flags;
    char device[AROUND_DEVICE_MAX]; /* "": none */
};

/* Reads the next route and moves *text behind it. Returns false at the end. */
static bool next_route6(const char **text, struct proc_route6 *ret)
{
    while (**text != '\0') {
        char line[256], to[33], length[3], metric[9], flags[9];
        const size_t len = strcspn(*text, "\n");
        (void)snprintf(line, sizeof line, "%.*s", (int)len, *text);
        *text += len + ((*text)[len] == '\n');
        if (sscanf(line, "%32[0-9a-f] %2s %*s %*s %*s %8s %*s %*s %8s %15s", to, length, metric,
                   flags, ret->device) != 5 ||
            strlen(to) != 2 * sizeof ret->to.address || strtoul(length, NULL, 16) > 128) {
            continue;
        }
        for (size_t i = 0; i < sizeof ret->to.address; i++) {
            const char digits[] = {to[2 * i], to[2 * i + 1], '\0'};
            ret->to.address[i] = (uint8_t)strtoul(digits, NULL, 16);
        }
        ret->to.length = (uint8_t)strtoul(length, NULL, 16);
        ret->metric = strtoul(metric, NULL, 16);
        ret->flags = strtoul(flags, NULL, 16);
        return true;
    }
    return false;
}

/* Every device has link-local and multicast routes, and a router's device has one to the tunnel range. */
static bool is_client_route6(const struct proc_route6 *r)
{
    return around_is_tunnel(r->device) && !ip6_prefix_is_reserved(&r->to);
}

bool around6_covers(const char *routes)
{
    struct proc_route6 r;
    while (next_route6(&routes, &r)) {
        if (is_client_route6(&r)) {
            return true;
        }
    }
    return false;
}

bool around6_find(const char *routes, const uint8_t to[16], char ret[AROUND_DEVICE_MAX])
{
    struct proc_route6 r, best = {.device = ""};
    bool tunnelled = false;
    while (next_route6(&routes, &r)) {
        if (!ip6_prefix_has(&r.to, to) || (r.flags & RTF_REJECT) != 0) {
            continue;
        }
        if ((r.flags & RTF_LOCAL) != 0) {
            return false;
        }
        if (around_is_tunnel(r.device)) {
            tunnelled = tunnelled || is_client_route6(&r);
        } else if (best.device[0] == '\0' || r.to.length > best.to.length ||
                   (r.to.length == best.to.length && r.metric < best.metric)) {
            best = r;
        }
    }
    if (tunnelled) {
        (void)snprintf(ret, AROUND_DEVICE_MAX, "%s", best.device[0] == '\0' ? "lo" : best.device);
    }
    return tunnelled;
}
