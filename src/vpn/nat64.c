#include "vpn/nat64.h"

#include "base/clock.h"
#include "base/net/place.h"
#include "base/thread.h"
#include "vpn/addr_own.h"
#include "vpn/around.h"
#include "vpn/dns/nat64_query.h"

#include <uv.h>

#define ROUTE_CHECK_MS 250
#define FIRST_LOOKUP_WAIT_MS 2000
#define LOOKUP_PAUSE_MIN_MS 1000
#define LOOKUP_PAUSE_MAX_MS 60000

static struct {
    uv_mutex_t lock;
    uv_cond_t lookup_ended;
    uint64_t network;        /* see ipv6_only_network */
    uint64_t lookup_network; /* where the running lookup began; 0: none is running */
    uint64_t check_at_ms, lookup_at_ms, pause_ms, wait_until_ms;
    struct ip6_prefix prefix;
} discovery;

static void init_discovery(void)
{
    CHECK(uv_mutex_init(&discovery.lock) == 0 && uv_cond_init(&discovery.lookup_ended) == 0);
}

static void lock_discovery(void)
{
    static uv_once_t once = UV_ONCE_INIT;
    uv_once(&once, init_discovery);
    uv_mutex_lock(&discovery.lock);
}

/* --- routes --- */

static bool has_ipv4_route(uint32_t ipv4, enum nat64_traffic traffic)
{
    const struct sockaddr_in in = {
        .sin_family = AF_INET, .sin_port = htons(9), .sin_addr.s_addr = htonl(ipv4)};
    struct addr to = {.len = sizeof in}, own;
    char device[AROUND_DEVICE_MAX];
    uint32_t source = 0;
    memcpy(&to.ss, &in, sizeof in);
    if (addr_source(&to, &own) != 0 || !addr_ipv4(&own, &source)) {
        return false;
    }
    if (OS_HAS_TUN && traffic == NAT64_OWN && around_is_inner(source) && around_is_needed()) {
        return around_device(&to, device) != 0;
    }
    /* Without a DHCP server, some systems add a default route for their link-local address. */
    return nat64_is_translatable(source);
}

/* Identifies the network by the first half of the host's IPv6 address. Returns 0 unless the network is IPv6-only. */
static uint64_t ipv6_only_network(void)
{
    static const uint32_t remote_ipv4 = 0xc00000aa; /* 192.0.0.170 is reserved (RFC 7050) */
    const struct sockaddr_in6 in6 = {.sin6_family = AF_INET6,
                                     .sin6_port = htons(9),
                                     .sin6_addr.s6_addr = {0x20, 0x01, 0x0d, 0xb8, 0xff, 0xff}};
    struct addr remote = {.len = sizeof in6}, own;
    uint64_t network = 0;
    memcpy(&remote.ss, &in6, sizeof in6);
    if (addr_source(&remote, &own) == 0 && !has_ipv4_route(remote_ipv4, NAT64_OWN) &&
        addr_own(&remote, 0, &own) == 0) {
        memcpy(&network, &((const struct sockaddr_in6 *)&own.ss)->sin6_addr, sizeof network);
    }
    return network;
}

/* --- discovery --- */

static bool ask_system_resolver(struct ip6_prefix *ret)
{
    const struct addrinfo hints = {.ai_family = AF_INET6, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *list = NULL;
    bool found = false;
    if (getaddrinfo(NAT64_DISCOVERY_NAME ".", NULL, &hints, &list) != 0) {
        return false;
    }
    for (const struct addrinfo *i = list; i != NULL && !found; i = i->ai_next) {
        struct sockaddr_in6 in6;
        memcpy(&in6, i->ai_addr, sizeof in6);
        found = nat64_prefix_of_address(in6.sin6_addr.s6_addr, ret);
    }
    freeaddrinfo(list);
    return found;
}

/* A failure keeps the prefix, because a DNS outage must not end connections. */
static void *look_up_prefix(void *unused)
{
    struct ip6_prefix prefix;
    const bool found = (OS_HAS_TUN && around_is_needed() && nat64_query_around_tunnels(&prefix)) ||
                       ask_system_resolver(&prefix);
    lock_discovery();
    if (discovery.lookup_network == discovery.network) {
        if (found) {
            discovery.prefix = prefix;
        }
        if (found || discovery.pause_ms > LOOKUP_PAUSE_MAX_MS) {
            discovery.pause_ms = LOOKUP_PAUSE_MAX_MS;
        }
        discovery.lookup_at_ms = clock_mono_ms() + discovery.pause_ms;
        discovery.pause_ms *= 2;
    }
    discovery.lookup_network = 0;
    uv_cond_broadcast(&discovery.lookup_ended);
    uv_mutex_unlock(&discovery.lock);
    return unused;
}

static void refresh_locked(uint64_t now_ms)
{
    if (now_ms < discovery.check_at_ms) {
        return;
    }
    discovery.check_at_ms = now_ms + ROUTE_CHECK_MS;
    const uint64_t network = ipv6_only_network();
    if (network != discovery.network) {
        discovery.network = network;
        discovery.prefix = (struct ip6_prefix){.length = 0};
        discovery.lookup_at_ms = now_ms;
        discovery.pause_ms = LOOKUP_PAUSE_MIN_MS;
        discovery.wait_until_ms = now_ms + FIRST_LOOKUP_WAIT_MS;
    }
    if (network != 0 && discovery.lookup_network == 0 && now_ms >= discovery.lookup_at_ms) {
        discovery.lookup_network = network;
        /* A lookup cannot be cancelled, and libuv's pool would delay the exit of the process. */
        CHECK(pthread_detach(thread_start(look_up_prefix, NULL)) == 0);
    }
}

bool nat64_refresh(void)
{
    lock_discovery();
    refresh_locked(clock_mono_ms());
    const bool running = discovery.lookup_network != 0;
    uv_mutex_unlock(&discovery.lock);
    return running;
}

void nat64_await(void)
{
    lock_discovery();
    uint64_t now_ms = clock_mono_ms();
    refresh_locked(now_ms);
    while (discovery.lookup_network != 0 && now_ms < discovery.wait_until_ms) {
        (void)uv_cond_timedwait(&discovery.lookup_ended, &discovery.lock,
                                (discovery.wait_until_ms - now_ms) * 1000000);
        now_ms = clock_mono_ms();
    }
    uv_mutex_unlock(&discovery.lock);
}

struct ip6_prefix nat64_prefix(void)
{
    lock_discovery();
    const struct ip6_prefix prefix = discovery.prefix;
    uv_mutex_unlock(&discovery.lock);
    return prefix;
}

bool nat64_is_missing(void)
{
    lock_discovery();
    const bool missing = discovery.network != 0 && discovery.prefix.length == 0;
    uv_mutex_unlock(&discovery.lock);
    return missing;
}

/* --- addresses --- */

bool nat64_is_needed(const struct addr *to, enum nat64_traffic traffic)
{
    uint32_t ipv4 = 0;
    return addr_ipv4(to, &ipv4) && nat64_is_translatable(ipv4) && !has_ipv4_route(ipv4, traffic);
}

struct addr nat64_synthesize(const struct ip6_prefix *prefix, const struct addr *to)
{
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(addr_port(to))};
    struct addr synthesized = {.len = sizeof in6};
    uint32_t ipv4 = 0;
    CHECK(addr_ipv4(to, &ipv4));
    nat64_embed(prefix, ipv4, in6.sin6_addr.s6_addr);
    memcpy(&synthesized.ss, &in6, sizeof in6);
    return synthesized;
}

struct addr nat64_destination(const struct addr *to, enum nat64_traffic traffic)
{
    const struct ip6_prefix prefix = nat64_prefix();
    if (prefix.length == 0 || !nat64_is_needed(to, traffic)) {
        return *to;
    }
    /* Callers have checked only `to`, and a forged prefix could turn it into an address of this host. */
    struct addr own[OWN_ADDRESSES_MAX];
    const size_t own_count = place_own_addresses(own);
    const struct addr synthesized = nat64_synthesize(&prefix, to);
    return place_of(&synthesized, own, own_count) == PLACE_ELSEWHERE ? synthesized : *to;
}
