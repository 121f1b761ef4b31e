#include "fabric/nat/clat.h"

#include "base/log.h"
#include "base/os/udp.h"
#include "fabric/fabric_impl.h"
#include "vpn/nat64.h"

#define CACHED_ROUTES 251 /* a prime */

struct cached_route {
    uint32_t ipv4;
    bool translated;
};

struct clat {
    struct ip6_prefix prefix;
    struct cached_route routes[CACHED_ROUTES]; /* until the next sweep */
    struct addr results[UDP_BATCH_MAX];        /* a ring */
    size_t result_count;
};

static bool is_translated(struct clat *c, const struct addr *a)
{
    uint32_t ipv4 = 0;
    if (!addr_ipv4(a, &ipv4)) {
        return false;
    }
    struct cached_route *route = &c->routes[ipv4 % CACHED_ROUTES];
    if (route->ipv4 != ipv4) {
        *route = (struct cached_route){ipv4, nat64_is_needed(a, NAT64_OWN)};
    }
    return route->translated;
}

const struct addr *clat_to_ipv6(struct clat *c, const struct addr *to)
{
    if (!is_translated(c, to)) {
        return to;
    }
    struct addr *result = &c->results[c->result_count++ % UDP_BATCH_MAX];
    *result = nat64_synthesize(&c->prefix, to);
    return result;
}

/* A packet from the prefix cannot pose as one from loopback or from a local IPv4 network, because those are not translated. */
void clat_to_ipv4(struct clat *c, struct addr *from)
{
    static const struct ip6_prefix ipv4_mapped = {{[10] = 0xff, [11] = 0xff}, 96};
    struct addr mapped = *from;
    uint8_t *ip = ((struct sockaddr_in6 *)&mapped.ss)->sin6_addr.s6_addr;
    uint32_t ipv4 = 0;
    if (from->ss.ss_family != AF_INET6 || !nat64_extract(&c->prefix, ip, &ipv4)) {
        return;
    }
    nat64_embed(&ipv4_mapped, ipv4, ip);
    if (is_translated(c, &mapped)) {
        *from = mapped;
    }
}

/* A session with an address from DNS64 that began before the prefix was known would not recognize its packets any more. */
static void review_sessions(struct fabric *f)
{
    for (struct link *l = f->sessions.next, *next; l != &f->sessions; l = next) {
        struct session *ss = container_of(l, struct session, link);
        struct addr at;
        next = l->next;
        if (ss->state != SESSION_UP || ss->path.relayed) {
            continue;
        }
        path_address(ss, &at);
        struct addr seen = at;
        clat_incoming(f->ep.clat, &seen);
        if (!addr_equal(&seen, &at)) {
            session_drop(ss, -ERR_TIMEOUT);
        } else if (at.ss.ss_family == AF_INET) {
            packet_size_doubt(ss); /* the IP header has changed its size */
        }
    }
    peer_hurry_all(f);
}

static void adopt_prefix(struct fabric *f, const struct ip6_prefix *prefix)
{
    char text[IP6_PREFIX_TEXT_MAX] = "none";
    free(f->ep.clat);
    f->ep.clat = NULL;
    if (prefix->length != 0) {
        f->ep.clat = xcalloc(1, sizeof *f->ep.clat);
        f->ep.clat->prefix = *prefix;
        ip6_prefix_format(prefix, text);
    }
    log_debug(LOG_FABRIC, "NAT64 prefix changed", "prefix=%s", text);
    review_sessions(f);
}

void clat_sweep(struct fabric *f)
{
    static const struct ip6_prefix none = {.length = 0};
    struct clat *c = f->ep.clat;
    if (nat64_refresh()) {
        f->sweeping.needed = true; /* to collect the result */
    }
    const struct ip6_prefix prefix = f->ep.bound.ss.ss_family == AF_INET6 ? nat64_prefix() : none;
    if (memcmp(&prefix, c == NULL ? &none : &c->prefix, sizeof prefix) != 0) {
        adopt_prefix(f, &prefix);
    } else if (c != NULL) {
        memset(c->routes, 0, sizeof c->routes);
    }
}
