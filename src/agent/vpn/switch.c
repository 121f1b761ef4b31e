#include "agent/vpn/switch.h"

#include "agent/vpn/exit_dns.h"
#include "agent/vpn/filter.h"
#include "agent/vpn/refusal.h"
#include "base/clock.h"
#include "base/log.h"
#include "vpn/tun_reader.h"

#include <sys/queue.h>
#include <unistd.h>

#define PLACES 4096 /* by the end of the address */
#define CLASS_MS 1000
#define APART_MS 2000 /* rap-net maps a network that is gone until it has heard so, or its tunnel has stopped */

struct guest {
    struct vswitch *s;
    struct uuid vpn_id;
    struct vpn_network network;
    uint32_t address; /* within the tunnel; 0: not said yet */
    bool ipv6;        /* the client also uses the ip6_tunnel_address of `address` */
    struct packets packets;
    uv_idle_t last; /* what it is freed by */
    bool gone;
    struct uuid entry_node_id;
    char *whose; /* for the log; NULL: no host sees their address */
    uint64_t class_until_ms[VPN_CLASSES +
                            1]; /* of the loop: so long it counts that a packet had that class */
    LIST_ENTRY(guest) all, same, beside;
    struct vpn_routes routes;
    struct uuid lease_id;
    int64_t joined_at_ms;
    struct packet_filter *filter; /* NULL: the lease has no access rules */
};
LIST_HEAD(guests, guest);

/* Public addresses that are no part of the internet here. */
struct apart {
    struct vpn_network network; /* each list uses one of these two */
    struct ip6_prefix prefix6;
    uint64_t until_ms; /* of the loop */
    LIST_ENTRY(apart) link;
};
LIST_HEAD(apart_list, apart);

struct vswitch {
    struct vswitch_config cfg;
    int tun;
    uv_poll_t *tun_poll; /* freed when it is closed */
    struct tun_reader reader;
    uint8_t *frame;
    struct exit_dns *dns;                   /* NULL: the node has not been an exit node */
    struct guests all, at[PLACES], by[256]; /* by: the last byte of their entry node's id */
    struct apart_list apart, apart6;
    unsigned open; /* handles */
    bool closing;
    void (*close_cb)(void *data);
    void *close_data;
};

static void release(struct vswitch *s)
{
    if (--s->open == 0 && s->closing) {
        void (*cb)(void *) = s->close_cb;
        void *data = s->close_data;
        free(s->frame);
        free(s);
        if (cb != NULL) {
            cb(data);
        }
    }
}

/* --- networks beside the internet --- */

static void forget_apart(struct apart_list *list, uint64_t up_to_ms)
{
    for (struct apart *a = LIST_FIRST(list), *next; a != NULL; a = next) {
        next = LIST_NEXT(a, link);
        if (a->until_ms <= up_to_ms) {
            LIST_REMOVE(a, link);
            free(a);
        }
    }
}

static void keep_apart(struct apart_list *list, const struct apart *wanted)
{
    struct apart *a = LIST_FIRST(list);
    while (a != NULL && (memcmp(&a->network, &wanted->network, sizeof a->network) != 0 ||
                         memcmp(&a->prefix6, &wanted->prefix6, sizeof a->prefix6) != 0)) {
        a = LIST_NEXT(a, link);
    }
    if (a == NULL) {
        a = xcalloc(1, sizeof *a);
        *a = *wanted;
        LIST_INSERT_HEAD(list, a, link);
    }
    a->until_ms = UINT64_MAX;
}

static void expire_apart(struct apart_list *list, uint64_t now_ms)
{
    struct apart *a;
    forget_apart(list, now_ms);
    LIST_FOREACH(a, list, link)
    {
        a->until_ms = a->until_ms == UINT64_MAX ? now_ms + APART_MS : a->until_ms;
    }
}

void vswitch_networks(struct vswitch *s, const struct vpn_network *all, size_t count)
{
    expire_apart(&s->apart, uv_now(s->cfg.loop));
    for (size_t i = 0; i < count; i++) {
        if (!vpn_is_private(&all[i])) {
            keep_apart(&s->apart, &(struct apart){.network = all[i]});
        }
    }
}

void vswitch_prefixes6(struct vswitch *s, const struct ip6_prefix *all, size_t count)
{
    expire_apart(&s->apart6, uv_now(s->cfg.loop));
    for (size_t i = 0; i < count; i++) {
        if (ip6_prefix_overlaps(&all[i], &ip6_internet)) {
            keep_apart(&s->apart6, &(struct apart){.prefix6 = all[i]});
        }
    }
}

static const struct vpn_rule refused = {.action = VPN_REFUSE};

/* Like route policies, access rules do not apply to the resolver of an exit node. Without access rules, the destination
 * must still be final, or a source route would lead past the subnet's range and its policies. */
static bool lease_allows(const struct guest *g, uint32_t address, enum packet_direction direction,
                         struct blob packet)
{
    if (g->filter == NULL ||
        (address == VPN_DNS && packet_filter_has_grant(g->filter, clock_wall_ms()))) {
        return direction == PACKET_TO_CLIENT || packet_destination_is_final(packet);
    }
    return packet_filter_allows(g->filter, direction, packet, clock_wall_ms());
}

/* This host maps and routes a packet whoever sent it, so the internet would lead past the grants and policies of such a network. */
static const struct vpn_rule *decide(const struct guest *g, uint32_t address,
                                     enum packet_direction direction, struct blob packet)
{
    if (!lease_allows(g, address, direction, packet)) {
        return &refused;
    }
    const struct apart *a = g->network.mask == 0 ? LIST_FIRST(&g->s->apart) : NULL;
    for (; a != NULL; a = LIST_NEXT(a, link)) {
        if (vpn_network_has(&a->network, address) && a->until_ms > uv_now(g->s->cfg.loop)) {
            return &refused;
        }
    }
    return vpn_routes_decide(&g->routes, address);
}

static bool is_internet6(const struct vswitch *s, const uint8_t *address)
{
    const struct apart *a;
    LIST_FOREACH(a, &s->apart6, link)
    {
        if (ip6_prefix_has(&a->prefix6, address) && a->until_ms > uv_now(s->cfg.loop)) {
            return false;
        }
    }
    return ip6_is_public(address);
}

/* The same for IPv6, which has no route policies. */
static const struct vpn_rule *decide6(const struct guest *g, const uint8_t *address,
                                      enum packet_direction direction, struct blob packet)
{
    static const struct vpn_rule allowed = {.action = VPN_REACH};
    const bool is_exit = g->network.mask == 0;
    return lease_allows(g, 0, direction, packet) && (!is_exit || is_internet6(g->s, address))
               ? &allowed
               : &refused;
}

/* --- those who are connected --- */

static struct guests *place_of(struct vswitch *s, uint32_t address)
{
    return &s->at[address % PLACES];
}

static struct guest *find(struct vswitch *s, uint32_t address)
{
    struct guest *g;
    LIST_FOREACH(g, place_of(s, address), same)
    {
        if (g->address == address) {
            return g;
        }
    }
    return NULL;
}

static struct guest *find6(struct vswitch *s, const uint8_t address[16])
{
    uint8_t expected[16];
    uint32_t inner = 0;
    for (size_t i = sizeof expected - sizeof inner; i < sizeof expected; i++) {
        inner = inner << 8 | address[i];
    }
    ip6_tunnel_address(inner, expected);
    struct guest *g = memcmp(address, expected, sizeof expected) == 0 ? find(s, inner) : NULL;
    return g != NULL && g->ipv6 ? g : NULL;
}

static bool forwards6(const struct guest *g, const uint8_t *address)
{
    const struct ip6_prefix *prefix = g->s->cfg.prefix6(g->s->cfg.data, &g->vpn_id);
    return prefix != NULL && ip6_prefix_has(prefix, address);
}

static void on_guest_closed(uv_handle_t *h)
{
    struct guest *g = h->data;
    struct vswitch *s = g->s;
    packet_filter_free(g->filter);
    free(g->whose);
    free(g);
    release(s);
}

static void log_address(const struct guest *g, const char *phrase)
{
    const uint32_t a = g->address;
    if (g->whose != NULL) {
        log_info(LOG_AGENT, phrase, "address=%u.%u.%u.%u %s", a >> 24, a >> 16 & 255, a >> 8 & 255,
                 a & 255, g->whose);
    }
}

static void leave(struct guest *g)
{
    if (!g->gone) {
        g->gone = true;
        LIST_REMOVE(g, all);
        LIST_REMOVE(g, beside);
        if (g->address != 0) {
            LIST_REMOVE(g, same);
            log_address(g, "VPN client address released");
        }
        packets_fini(&g->packets);
        uv_close((uv_handle_t *)&g->last, on_guest_closed);
    }
}

static void on_left(void *data)
{
    leave(data);
}

static void tell(struct guest *g, bool taken)
{
    struct buf out;
    buf_init(&out, VPN_TOLD_MAX);
    g->s->cfg.put_told(g->s->cfg.data, &g->vpn_id, taken, &out);
    if (out.err == 0 && out.len > 0) {
        packets_say(&g->packets, buf_blob(&out));
    }
    buf_fini(&out);
}

/* They say who they are within the tunnel, once: all that comes has to be from there, and to the network that their lease is for. */
static void on_said(void *data, struct blob message)
{
    struct guest *g = data;
    struct vpn_hello m;
    if (g->address != 0 || msg_decode(&vpn_hello_desc, MSG_LENIENT, message, &m) != 0) {
        return;
    }
    uint32_t address = (uint32_t)m.address;
    bool taken = (address & VPN_INNER_MASK) != VPN_INNER || address == VPN_DNS ||
                 find(g->s, address) != NULL;
    if (!taken) {
        g->address = address;
        g->ipv6 = m.ipv6;
        LIST_INSERT_HEAD(place_of(g->s, address), g, same);
        log_address(g, "VPN client address assigned");
    }
    tell(g, taken);
}

/* Whether a policy keeps them from that address; then they hear so. */
static bool refuses(struct guest *g, const struct vpn_rule *rule, struct blob packet,
                    size_t (*make)(struct blob packet, uint8_t *ret))
{
    uint8_t frame[PACKETS_HEAD + REFUSAL_MAX];
    if (rule->action == VPN_REACH) {
        return false;
    }
    const size_t len = make(packet, frame + PACKETS_HEAD);
    if (len > 0) {
        (void)packets_send(&g->packets, frame, PACKETS_HEAD + len);
        packets_flush(&g->packets);
    }
    return true;
}

static bool may_send(struct guest *g, struct blob packet)
{
    struct vswitch *s = g->s;
    uint32_t from, to;
    return ipv4_ends(packet, &from, &to) && from == g->address && from != 0 &&
           vpn_network_has(&g->network, to) && s->cfg.runs(s->cfg.data, &g->vpn_id) &&
           !refuses(g, decide(g, to, PACKET_FROM_CLIENT, packet), packet, refusal_for_sender) &&
           !(to == VPN_DNS && s->dns != NULL && exit_dns_take(s->dns, packet));
}

static bool may_send6(struct guest *g, struct blob packet)
{
    const uint8_t *from, *to;
    return ipv6_ends(packet, &from, &to) && find6(g->s, from) == g && forwards6(g, to) &&
           !refuses(g, decide6(g, to, PACKET_FROM_CLIENT, packet), packet, refusal_for_sender);
}

static void on_packet(void *data, struct blob packet)
{
    struct guest *g = data;
    const struct vswitch *s = g->s;
    if (s->tun >= 0 && (packet_is_ipv6(packet) ? may_send6(g, packet) : may_send(g, packet))) {
        (void)!write(s->tun, packet.data, packet.len); /* what the kernel does not take is lost */
    }
}

struct duct_plug *vswitch_join(struct vswitch *s, const struct uuid *vpn_id,
                               const struct vpn_network *network, const struct vpn_routes *routes,
                               const struct config_lease *lease, bool seen)
{
    if (s->closing) {
        return NULL;
    }
    struct guest *g = xcalloc(1, sizeof *g);
    *g = (struct guest){.s = s,
                        .vpn_id = *vpn_id,
                        .network = *network,
                        .routes = *routes,
                        .entry_node_id = lease->entry_node_id,
                        .lease_id = lease->lease_id,
                        .joined_at_ms = clock_wall_ms()};
    g->filter = packet_filter_new(lease, g->joined_at_ms);
    if (seen) {
        char id[UUID_TEXT_MAX];
        uuid_format(&lease->lease_id, id);
        g->whose = xasprintf("network=%.*s login=%.*s lease=%s", (int)lease->resource_name.len,
                             (const char *)lease->resource_name.data, (int)lease->login.len,
                             (const char *)lease->login.data, id);
    }
    packets_init(&g->packets,
                 &(struct packets){.data = g, .ip = on_packet, .said = on_said, .ended = on_left});
    CHECK(uv_idle_init(s->cfg.loop, &g->last) == 0);
    g->last.data = g;
    s->open++;
    LIST_INSERT_HEAD(&s->all, g, all);
    LIST_INSERT_HEAD(&s->by[g->entry_node_id.b[15]], g, beside);
    return &g->packets.plug;
}

static void on_dns_response(void *data, uint32_t client, uint8_t *frame, size_t len)
{
    struct guest *g = find(data, client);
    if (g != NULL && g->network.mask == 0) {
        (void)packets_send(&g->packets, frame, len); /* the client repeats its query */
        packets_flush(&g->packets);
    }
}

uint16_t vswitch_open_exit_dns(struct vswitch *s)
{
    if (s->dns == NULL && !s->closing) {
        s->dns = exit_dns_new(s->cfg.loop, s, on_dns_response);
    }
    return s->dns == NULL ? 0 : exit_dns_port(s->dns);
}

void vswitch_tell(struct vswitch *s, const struct uuid *vpn_id)
{
    struct guest *g;
    LIST_FOREACH(g, &s->all, all)
    {
        if (g->address != 0 && uuid_equal(&g->vpn_id, vpn_id)) {
            tell(g, false);
        }
    }
}

void vswitch_routes(struct vswitch *s, const struct uuid *vpn_id, const struct vpn_routes *routes)
{
    struct guest *g;
    LIST_FOREACH(g, &s->all, all)
    {
        if (uuid_equal(&g->vpn_id, vpn_id)) {
            g->routes = *routes;
        }
    }
    vswitch_tell(s, vpn_id);
}

void vswitch_update_lease(struct vswitch *s, const struct config_lease *lease)
{
    struct guest *g;
    LIST_FOREACH(g, &s->by[lease->entry_node_id.b[15]], beside)
    {
        if (uuid_equal(&g->lease_id, &lease->lease_id)) {
            packet_filter_free(g->filter);
            g->filter = packet_filter_new(lease, g->joined_at_ms);
        }
    }
}

unsigned vswitch_class(const struct vswitch *s, const struct uuid *entry_node_id)
{
    const struct guest *g;
    unsigned worst = 0;
    LIST_FOREACH(g, &s->by[entry_node_id->b[15]], beside)
    {
        for (unsigned c = VPN_CLASSES; c > worst && uuid_equal(&g->entry_node_id, entry_node_id);
             c--) {
            worst = g->class_until_ms[c] > uv_now(s->cfg.loop) ? c : worst;
        }
    }
    return worst;
}

/* --- the tunnel --- */

/* Or from a router on the way there, such as this host, about a packet that was to go there. */
static bool comes_from(const struct vpn_network *network, uint32_t from, struct blob packet)
{
    uint32_t to;
    return (from & network->mask) == network->base ||
           (ipv4_returned(packet, &to) && (to & network->mask) == network->base);
}

static bool may_get(struct guest *g, const struct vpn_rule *rule, struct blob packet)
{
    if (refuses(g, rule, packet, refusal_for_receiver)) {
        return false;
    }
    g->class_until_ms[rule->qos_class == 0 ? VPN_CLASS_USUAL : rule->qos_class] =
        uv_now(g->s->cfg.loop) + CLASS_MS;
    return true;
}

/* Returns the client that may receive the packet, or NULL. An ICMP error counts as coming from the destination of the packet that
 * it quotes. */
static struct guest *receiver_of(struct vswitch *s, struct blob packet)
{
    uint32_t from, to, quoted_to;
    struct guest *g = ipv4_ends(packet, &from, &to) ? find(s, to) : NULL;
    if (g == NULL || !comes_from(&g->network, from, packet) ||
        !s->cfg.runs(s->cfg.data, &g->vpn_id)) {
        return NULL;
    }
    const uint32_t remote = ipv4_returned(packet, &quoted_to) ? quoted_to : from;
    return may_get(g, decide(g, remote, PACKET_TO_CLIENT, packet), packet) ? g : NULL;
}

static struct guest *receiver_of6(struct vswitch *s, struct blob packet)
{
    struct ipv6_packet p, quoted;
    struct guest *g = ipv6_parse(packet, &p) ? find6(s, p.destination) : NULL;
    if (g == NULL) {
        return NULL;
    }
    const uint8_t *remote = ipv6_parse_quoted(&p, &quoted) ? quoted.destination : p.source;
    return forwards6(g, remote) && may_get(g, decide6(g, remote, PACKET_TO_CLIENT, packet), packet)
               ? g
               : NULL;
}

static void on_tun(uv_poll_t *h, int status, int events)
{
    struct vswitch *s = h->data;
    struct guest *last = NULL; /* whose packets wait to go together */
    (void)events;
    if (status < 0) {
        vswitch_tun(s, -1);
        return;
    }
    tun_reader_begin_turn(&s->reader);
    for (;;) {
        ssize_t n = tun_reader_read(&s->reader, s->frame + PACKETS_HEAD);
        if (n <= 0) {
            break;
        }
        const struct blob packet = blob_of(s->frame + PACKETS_HEAD, (size_t)n);
        struct guest *g = packet_is_ipv6(packet) ? receiver_of6(s, packet) : receiver_of(s, packet);
        if (g != NULL) {
            if (last != NULL && last != g) {
                packets_flush(&last->packets);
            }
            last = g;
            (void)packets_send(&g->packets, s->frame, PACKETS_HEAD + (size_t)n);
        }
    }
    if (last != NULL) {
        packets_flush(&last->packets);
    }
}

static void on_tun_closed(uv_handle_t *h)
{
    struct vswitch *s = h->data;
    free(h);
    release(s);
}

void vswitch_tun(struct vswitch *s, int fd)
{
    if (s->tun >= 0) {
        uv_close((uv_handle_t *)s->tun_poll, on_tun_closed);
        s->reader.timer->data = s;
        uv_close((uv_handle_t *)s->reader.timer, on_tun_closed);
        (void)close(s->tun);
    }
    s->tun = fd;
    if (fd >= 0) {
        s->tun_poll = xcalloc(1, sizeof *s->tun_poll);
        CHECK(uv_poll_init(s->cfg.loop, s->tun_poll, fd) == 0);
        s->tun_poll->data = s;
        s->open++;
        tun_reader_init(&s->reader, s->tun_poll, xcalloc(1, sizeof *s->reader.timer), on_tun);
        tun_reader_set_polling(&s->reader, true);
        s->open++;
    }
}

bool vswitch_has_tun(const struct vswitch *s)
{
    return s->tun >= 0;
}

/* --- all of it --- */

static void on_held(uv_handle_t *h)
{
    struct vswitch *s = h->data;
    free(h);
    release(s);
}

struct vswitch *vswitch_new(const struct vswitch_config *cfg)
{
    struct vswitch *s = xcalloc(1, sizeof *s);
    *s = (struct vswitch){.cfg = *cfg, .tun = -1, .frame = xmalloc(PACKETS_HEAD + PACKETS_MAX)};
    LIST_INIT(&s->all);
    return s;
}

void vswitch_close(struct vswitch *s, void (*cb)(void *data), void *data)
{
    struct guest *g, *next;
    s->closing = true;
    s->close_cb = cb;
    s->close_data = data;
    uv_timer_t *last = xcalloc(1, sizeof *last); /* so that it ends on a later turn in any case */
    CHECK(uv_timer_init(s->cfg.loop, last) == 0);
    last->data = s;
    s->open++;
    for (g = LIST_FIRST(&s->all); g != NULL; g = next) {
        next = LIST_NEXT(g, all);
        leave(g);
    }
    forget_apart(&s->apart, UINT64_MAX);
    forget_apart(&s->apart6, UINT64_MAX);
    exit_dns_free(s->dns);
    s->dns = NULL;
    vswitch_tun(s, -1);
    uv_close((uv_handle_t *)last, on_held);
}
