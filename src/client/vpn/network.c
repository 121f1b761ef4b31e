/*      way to any node ──told──> who else may lead there: a way to each
 *                        │
 *                        └── the first that is told ── rap-net: a tunnel with a route there
 *
 *      tunnel <──> the way to whoever leads there, by the highest token                                                   */
#include "client/vpn/network.h"

#include "client/vpn/acks.h"
#include "client/vpn/network_dns.h"
#include "client/vpn/network_ipv6.h"
#include "client/vpn/policies.h"
#include "client/vpn/scope.h"
#include "client/tunnel/tunnel.h"

#include "vpn/around.h"
#include "base/clock.h"
#include "vpn/net_helper.h"
#include "vpn/tun_reader.h"
#include "base/text.h"
#include "wire/messages/vpn_msg.h"

#include <sys/queue.h>
#include <unistd.h>

#define AGAIN_MS 20 /* then twice as long each time */
#define AGAIN_MAX_MS 15000
#define FRESH_MS 500 /* a way that was told so lately leads to the node as it runs now */
#define THROUGH_MS 1000
#define SILENT_MS 3000 /* who leads to the internet says something each second */
#define LOST_MS 3000 /* another node takes over sooner */
#define ACKS_SAID 5 /* times, within two seconds */

static void say_through(uv_timer_t *t);

struct way {
    struct network *n;
    struct uuid node_id;   /* nil: any, and not told yet */
    struct tunnel *tunnel; /* NULL: the next try comes */
    struct packets packets;
    uv_timer_t again;
    bool open;
    bool was_active;                             /* it carried the packets when it last closed */
    bool running, told;                          /* told: since it was opened */
    bool lost;                                   /* it waits for this host to reach any other */
    bool gone;                                   /* its node did not answer the last time */
    uint64_t token, pause_ms, heard_ms, told_ms; /* told_ms: the first time */
    char offered6[IP6_PREFIX_TEXT_MAX];          /* the IPv6 prefix that its node forwards */
    LIST_ENTRY(way) link;
};

struct network {
    struct network_config cfg;
    LIST_HEAD(, way) ways;
    struct tunnel_scope scope;
    struct network_ipv6 ipv6;
    int helper, tun;
    char device[SCOPE_DEVICE_MAX];
    uv_poll_t tun_poll, helper_poll;
    struct tun_reader reader;
    uv_timer_t reader_timer;
    bool tun_open, waits; /* for room in the way, or for somebody who leads there */
    bool missed;          /* nobody has yet, or it was said that nobody does */
    struct way *by;       /* NULL: nobody does */
    struct acks *acks;
    struct network_dns *dns; /* NULL: no tunnel yet, or one that other hosts share */
    uv_timer_t acks_timer;
    bool internet;
    struct vpn_routes routes; /* that this host follows */
    bool here;                /* this host's node is the active router */
    uv_timer_t through, patience;
    bool lost;            /* and people know */
    struct tunnel *scout; /* asks for any node; NULL: not now */
    struct uuid scouted;
    uv_timer_t scout_timer;
    uint64_t scout_pause_ms;
    unsigned acks_said;
    uint8_t *frame;
    bool ended;
};

static void way_open(struct way *w);
static void way_end(struct way *w);
static void way_anew(struct way *w);

static void end(struct network *n, int rc, const char *detail)
{
    if (!n->ended) {
        n->ended = true;
        n->cfg.ended(n->cfg.data, rc, detail);
    }
}

static uint64_t longer(uint64_t pause_ms, uint64_t first_ms)
{
    return pause_ms == 0 ? first_ms : pause_ms * 2 < AGAIN_MAX_MS ? pause_ms * 2 : AGAIN_MAX_MS;
}

/* --- from this host --- */

/* A full stream must not hold up datagrams. Without datagrams, packets wait in the device, which drops the excess. */
static bool can_send(struct network *n)
{
    return n->by != NULL &&
           (packets_has_datagrams(&n->by->packets) || packets_has_room(&n->by->packets));
}

static void look_at_tun(struct network *n)
{
    bool waits = !can_send(n);
    if (n->tun_open && waits != n->waits) {
        n->waits = waits;
        tun_reader_set_polling(&n->reader, !waits);
    }
}

static void on_tun(uv_poll_t *h, int status, int events)
{
    struct network *n = h->data;
    (void)events;
    if (status < 0) {
        char text[sizeof n->device + 64];
        (void)snprintf(text, sizeof text, "the tunnel closed because its device %s was deleted",
                       n->device);
        end(n, -ERR_CLOSED, text);
        return;
    }
    tun_reader_begin_turn(&n->reader);
    while (can_send(n)) {
        ssize_t len = tun_reader_read(&n->reader, n->frame + PACKETS_HEAD);
        if (len <= PACKETS_VNET) {
            break;
        }
        const struct blob packet = blob_of(n->frame + PACKETS_HEAD, (size_t)len);
        if (scope_may_send(&n->scope, packet)) {
            acks_note(n->acks, packet);
            (void)packets_send(&n->by->packets, n->frame, PACKETS_HEAD + packet.len);
        }
    }
    if (n->by != NULL) {
        packets_flush(&n->by->packets);
    }
    look_at_tun(n);
}

/* --- who leads there --- */

/* Again with growing pauses: the firewall there may be a moment behind its node. */
static void say_acks(uv_timer_t *t)
{
    struct network *n = t->data;
    uint8_t frame[PACKETS_HEAD + ACK6_BYTES];
    if (n->by == NULL || n->acks_said == ACKS_SAID) {
        return;
    }
    (void)uv_timer_start(t, say_acks, 20ull << (2 * n->acks_said++), 0);
    for (size_t i = 0; i < ACKS_MAX; i++) {
        const struct ack *k = &n->acks->of[i];
        if (k->used && scope_may_send(&n->scope, blob_of(k->packet, k->len))) {
            memcpy(frame + PACKETS_HEAD, k->packet, k->len);
            (void)packets_send(&n->by->packets, frame, PACKETS_HEAD + k->len);
        }
    }
    packets_flush(&n->by->packets);
}

static void say_led(struct network *n, bool led)
{
    if (n->tun_open && n->missed == led) {
        n->missed = !led;
        n->cfg.led(n->cfg.data, led);
    }
}

/* This host may be between two networks: packets wait, and after a while people hear for what. */
static void say_lost(uv_timer_t *t)
{
    struct network *n = t->data;
    const bool lost = n->by != NULL && n->by->lost;
    if (lost != n->lost) {
        n->lost = lost;
        n->cfg.way(n->cfg.data, !lost);
    }
}

/* This host has a way of its own then. A route into the tunnel would take it, and send in a circle what the node forwards for others. */
static const struct vpn_routes all_around = {.count = 1, .rule = {{.action = VPN_AROUND}}};

static void look_at_here(struct network *n)
{
    struct errmsg em = ERRMSG_INIT;
    const bool here = n->by != NULL && n->cfg.share == NULL &&
                      uuid_equal(&n->by->node_id, &n->cfg.node_id);
    if (here != n->here) {
        n->here = here;
        (void)policies_follow(n->helper, here ? &n->routes : &all_around,
                              here ? &all_around : &n->routes, &em);
    }
}

/* While no node is active, the route stays, and packets wait. A site-to-site link carries only IPv4. */
static void follow_ipv6(struct network *n)
{
    struct errmsg em = ERRMSG_INIT;
    const struct way *w = n->by;
    if (w != NULL && w->tunnel != NULL && n->cfg.share == NULL &&
        network_ipv6_update(&n->ipv6, n->helper, n->here ? "" : tunnel_leased_network6(w->tunnel),
                            n->here ? "" : w->offered6, &n->scope.routed6, &em)) {
        if (n->scope.ipv6_only && n->ipv6.refused) {
            end(n, -ERR_CONFLICT, em.text);
        }
        n->cfg.ipv6(n->cfg.data, &n->scope.routed6, em.text);
    }
}

static void choose(struct network *n)
{
    struct way *w, *best = NULL;
    LIST_FOREACH(w, &n->ways, link)
    {
        if (w->open && w->running && (best == NULL || w->token > best->token)) {
            best = w;
        }
    }
    if (best != n->by) {
        n->by = best;
        look_at_here(n);
        follow_ipv6(n);
        n->acks_said = 0;
        say_acks(&n->acks_timer);
        if (n->internet && n->tun_open) {
            say_through(&n->through);
        }
        say_led(n, best != NULL);
        if (n->lost) {
            say_lost(&n->patience);
        }
        look_at_tun(n);
    }
}

/* As long as somebody leads there, and this program runs, the host goes to the internet by the tunnel. People hear first when it
 * will not any more. */
static void say_through(uv_timer_t *t)
{
    struct network *n = t->data;
    char text[32];
    (void)snprintf(text, sizeof text, "through %d", AROUND_MARK);
    if (n->by == NULL) {
        return;
    }
    const bool led = clock_mono_ms() - n->by->heard_ms < SILENT_MS;
    say_led(n, led);
    if (led && !n->here && net_helper_say(n->helper, text) != 0) {
        end(n, -ERR_CLOSED, "the tunnel closed because rap-net exited");
    }
}

/* It says something only when the tunnel is not what it was; and whoever removes RAP from this host stops it. */
static void on_helper(uv_poll_t *h, int status, int events)
{
    struct network *n = h->data;
    char text[256];
    int rc = net_helper_heard(n->helper, text, sizeof text);
    (void)status;
    (void)events;
    if (rc != 0) {
        (void)uv_poll_stop(h);
        end(n, -ERR_CLOSED, rc > 0 ? text : "the tunnel closed because rap-net exited");
    }
}

static void say_policies(const struct network *n, const char *unheeded)
{
    struct buf text;
    buf_init(&text, VPN_TOLD_MAX);
    policies_describe(&n->routes, &text);
    n->cfg.policies(n->cfg.data, buf_cstr(&text), unheeded);
    buf_fini(&text);
}

/* The node enforces them, whatever this host does. True: people are to hear of it; em says what could not be done. */
static bool follow(struct network *n, struct mp_list list, struct errmsg *em)
{
    struct vpn_routes routes;
    if (vpn_routes_read(list, &routes) != 0 || vpn_routes_equal(&routes, &n->routes)) {
        return false;
    }
    const bool matters = vpn_routes_restrict(&routes) || vpn_routes_restrict(&n->routes);
    if (!n->here) {
        (void)policies_follow(n->helper, &n->routes, &routes, em);
    }
    n->routes = routes;
    return matters;
}

static enum gateway_state gateway_state_of(void *data)
{
    const struct network *n = data;
    return n->by == NULL || n->lost ? GATEWAY_NONE : n->here ? GATEWAY_THIS_HOST : GATEWAY_REMOTE;
}

/* A site-to-site link leaves the DNS of its gateway alone. */
static void open_dns(struct way *w)
{
    struct network *n = w->n;
    if (n->cfg.share == NULL && !n->scope.ipv6_only) {
        n->dns = network_dns_open(
            &(struct network_dns_config){.loop = n->cfg.loop,
                                         .helper = n->helper,
                                         .device = n->device,
                                         .network = n->scope.routed,
                                         .cluster_id = n->cfg.device->cluster_id,
                                         .data = n,
                                         .gateway = gateway_state_of,
                                         .note = n->cfg.note,
                                         .note_data = n->cfg.data});
        network_dns_update(n->dns, tunnel_leased_dns(w->tunnel));
    }
}

static void on_answered(void *data, const struct uuid *node_id, uint64_t of)
{
    const struct way *w = data;
    (void)node_id;
    (void)of;
    if (w->n->dns != NULL) {
        network_dns_update(w->n->dns, tunnel_leased_dns(w->tunnel));
    }
    follow_ipv6(w->n);
}

static int make_tun(struct way *w, const char *network, struct mp_list routes)
{
    struct network *n = w->n;
    struct errmsg em = ERRMSG_INIT;
    n->internet = vpn_is_internet(blob_str(network)) || strcmp(network, "0.0.0.0/0") == 0;
    const int rc = scope_open_device(&n->scope, network, n->cfg.share, &n->helper, &n->tun,
                                     n->device, &em);
    if (rc != 0) {
        end(n, rc, em.text);
        return rc;
    }
    CHECK(uv_poll_init(n->cfg.loop, &n->tun_poll, n->tun) == 0);
    n->tun_poll.data = n;
    tun_reader_init(&n->reader, &n->tun_poll, &n->reader_timer, on_tun);
    CHECK(uv_poll_init(n->cfg.loop, &n->helper_poll, n->helper) == 0);
    n->helper_poll.data = n;
    CHECK(uv_poll_start(&n->helper_poll, UV_READABLE, on_helper) == 0);
    n->tun_open = n->waits = n->missed = true;
    const bool has_policies = follow(n, routes, &em);
    open_dns(w);
    n->cfg.opened(n->cfg.data, n->device, n->internet ? VPN_INTERNET : network);
    if (has_policies) {
        say_policies(n, em.text);
    }
    if (n->internet) {
        (void)uv_timer_start(&n->through, say_through, 0, THROUGH_MS);
    }
    return 0;
}

static struct way *way_new(struct network *n, const struct uuid *node_id);

static struct way *find_way(const struct network *n, const struct uuid *node_id)
{
    struct way *w;
    LIST_FOREACH(w, &n->ways, link)
    {
        if (uuid_equal(&w->node_id, node_id)) {
            return w;
        }
    }
    return NULL;
}

static void say_hello(struct way *w)
{
    const struct vpn_hello hello = {.address = w->n->scope.address,
                                    .ipv6 = w->n->cfg.share == NULL};
    struct buf out;
    buf_init(&out, 64);
    msg_encode(&vpn_hello_desc, &hello, &out);
    packets_say(&w->packets, buf_blob(&out));
    buf_fini(&out);
}

static void say_hello_again(uv_timer_t *t)
{
    struct way *w = t->data;
    if (w->open) {
        say_hello(w);
    }
}

/* The signed lease decides what this host routes, and never the router. */
static int make_leased_tun(struct way *w, struct mp_list routes)
{
    const char *leased = tunnel_leased_network(w->tunnel);
    if (leased[0] == '\0') {
        end(w->n, -ERR_LEASE_ENDED,
            "the lease names no subnet, because this host's configuration is out of date: run "
            "`rap doctor`");
        return -ERR_LEASE_ENDED;
    }
    return make_tun(w, vpn_is_internet(blob_str(leased)) ? "0.0.0.0/0" : leased, routes);
}

static void report_silent(const struct network *n)
{
    const struct way *w;
    unsigned count = 0;
    LIST_FOREACH(w, &n->ways, link)
    {
        count += !w->told || w->gone;
    }
    n->cfg.silent(n->cfg.data, count);
}

static void on_said(void *data, struct blob message)
{
    struct way *w = data;
    struct network *n = w->n;
    struct vpn_told m;
    struct errmsg em = ERRMSG_INIT;
    struct mp_reader r;
    w->heard_ms = clock_mono_ms();
    if (msg_decode(&vpn_told_desc, MSG_LENIENT, message, &m) != 0) {
        return;
    }
    if (m.taken) { /* one of 131,072; or by a way of ours that the node has not seen end yet */
        if (!n->tun_open) {
            scope_choose_address(&n->scope);
        }
        (void)uv_timer_start(&w->again, say_hello_again, AGAIN_MS, 0);
        return;
    }
    const bool changed = w->told && m.token > w->token;
    w->pause_ms = 0;
    w->told_ms = w->told ? w->told_ms : w->heard_ms;
    w->told = true;
    w->gone = false;
    w->node_id = m.node_id;
    w->token = m.token;
    w->running = m.running;
    text_copy(w->offered6, sizeof w->offered6, m.network6);
    if (!n->tun_open && make_leased_tun(w, m.routes) != 0) {
        return;
    }
    mp_reader_init(&r, m.nodes.raw);
    for (uint32_t i = 0; i < m.nodes.count && i < VPN_NODES_MAX; i++) {
        struct uuid id = mp_get_uuid(&r);
        struct way *o = find_way(n, &id);
        if (r.err != 0 || o == w) {
            continue;
        }
        if (o == NULL) {
            way_open(way_new(n, &id));
        } else if (uuid_equal(&id, &m.begun_node_id)
                       ? !o->told || w->heard_ms - o->told_ms > FRESH_MS
                       : changed && o->tunnel == NULL) {
            way_anew(o);
        }
    }
    report_silent(n);
    choose(n);
    follow_ipv6(n);
    if (w == n->by && follow(n, m.routes, &em)) {
        say_policies(n, em.text);
    }
}

/* --- from there --- */

static void on_packet(void *data, struct blob packet)
{
    struct way *w = data;
    w->heard_ms = clock_mono_ms();
    if (w->n->tun_open && scope_may_receive(&w->n->scope, packet)) {
        (void)!write(w->n->tun, packet.data, packet.len);
    }
}

static void on_room(void *data)
{
    const struct way *w = data;
    look_at_tun(w->n);
}

/* --- when no node answers --- */

/* Nodes tell of each other, so nobody tells of one that was added since. The node of this host knows it. */
static void scout(uv_timer_t *t);

static void scout_later(struct network *n)
{
    if (n->scout == NULL && !uv_is_active((uv_handle_t *)&n->scout_timer)) {
        n->scout_pause_ms = longer(n->scout_pause_ms, LOST_MS);
        (void)uv_timer_start(&n->scout_timer, scout, n->scout_pause_ms, 0);
    }
}

static void on_scout_at(void *data, const struct uuid *node_id, uint64_t of)
{
    struct network *n = data;
    (void)of;
    n->scouted = *node_id;
}

/* A refusal is for the ways to hear. */
static void on_scouted(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct network *n = data;
    (void)detail;
    (void)lease_id;
    tunnel_close(n->scout);
    n->scout = NULL;
    if (rc == 0 && find_way(n, &n->scouted) == NULL) {
        way_open(way_new(n, &n->scouted));
    }
    scout_later(n);
}

static void scout(uv_timer_t *t)
{
    struct network *n = t->data;
    const struct way *w;
    LIST_FOREACH(w, &n->ways, link)
    {
        if (!w->gone) {
            n->scout_pause_ms = 0;
            return;
        }
    }
    n->scout = tunnel_open(&(struct tunnel_config){.loop = n->cfg.loop,
                                                   .data_dir = n->cfg.data_dir,
                                                   .device = n->cfg.device,
                                                   .node_id = n->cfg.node_id,
                                                   .resource = n->cfg.resource,
                                                   .once = true,
                                                   .many = true,
                                                   .data = n,
                                                   .at = on_scout_at,
                                                   .opened = on_scouted,
                                                   .ended = on_scouted});
}

static void set_gone(struct way *w, bool gone)
{
    w->gone = gone;
    if (gone && w->n->tun_open) {
        scout_later(w->n);
    }
}

/* --- ways --- */

static void way_end(struct way *w)
{
    if (w->open) {
        w->was_active = w == w->n->by;
        w->open = w->running = false;
        packets_fini(&w->packets);
        choose(w->n);
    }
}

static void on_way_ended(void *data)
{
    way_end(data);
}

static void on_again(uv_timer_t *t)
{
    way_open(t->data);
}

/* Others may still lead there, and this one may come back; who is refused everywhere hears why. */
static void on_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct way *w = data;
    struct network *n = w->n;
    struct way *o;
    bool others = false;
    (void)lease_id;
    struct tunnel *t = w->tunnel;
    w->tunnel = NULL;
    way_end(w);
    tunnel_close(t);
    set_gone(w, rc != -ERR_TARGET_REFUSED);
    LIST_FOREACH(o, &n->ways, link)
    {
        /* An unreachable standby must not hide that the session was closed on purpose. */
        others = others || (o != w && o->tunnel != NULL && !(w->was_active && o->gone));
    }
    bool passing = rc == 0 || err_retryable(rc) || rc == -ERR_CLOSED || rc == -ERR_TARGET_REFUSED;
    if (w->told && rc == -ERR_EXPIRED) { /* a session lasts no longer: that is for all of them */
        end(n, -ERR_LEASE_ENDED, detail);
    } else if (rc == -ERR_NOT_LOGGED_IN) {
        end(n, rc, detail);
    } else if (!others && (!n->tun_open || !passing)) {
        end(n, rc == 0 ? -ERR_CLOSED : rc, detail);
    } else {
        w->pause_ms = longer(w->pause_ms, AGAIN_MS);
        (void)uv_timer_start(&w->again, on_again, w->pause_ms, 0);
    }
}

static void on_lost(void *data, bool up)
{
    struct way *w = data;
    w->lost = !up;
    set_gone(w, !up);
    if (up) {
        say_lost(&w->n->patience);
    } else {
        (void)uv_timer_start(&w->n->patience, say_lost, LOST_MS, 0);
    }
}

static void way_open(struct way *w)
{
    struct network *n = w->n;
    packets_init(
        &w->packets,
        &(struct packets){
            .data = w, .ip = on_packet, .said = on_said, .room = on_room, .ended = on_way_ended});
    w->open = true;
    w->told = w->lost = false;
    w->tunnel = tunnel_open(&(struct tunnel_config){.loop = n->cfg.loop,
                                                    .data_dir = n->cfg.data_dir,
                                                    .device = n->cfg.device,
                                                    .node_id = n->cfg.node_id,
                                                    .resource = n->cfg.resource,
                                                    .egress = w->node_id,
                                                    .network = true,
                                                    .data = w,
                                                    .at = on_answered,
                                                    .way = on_lost,
                                                    .ended = on_ended});
    tunnel_add(w->tunnel, &(struct tunnel_stream){.plug = &w->packets.plug});
    say_hello(w);
}

/* Without waiting for a pause to end, or for a stream to find out that its node has forgotten it. */
static void way_anew(struct way *w)
{
    struct tunnel *t = w->tunnel;
    (void)uv_timer_stop(&w->again);
    way_end(w);
    if (t != NULL) {
        tunnel_close(t);
    }
    w->pause_ms = 0;
    way_open(w);
}

static struct way *way_new(struct network *n, const struct uuid *node_id)
{
    struct way *w = xcalloc(1, sizeof *w);
    *w = (struct way){.n = n, .node_id = *node_id};
    CHECK(uv_timer_init(n->cfg.loop, &w->again) == 0);
    w->again.data = w;
    LIST_INSERT_HEAD(&n->ways, w, link);
    return w;
}

/* --- all of it --- */

void network_open(const struct network_config *cfg)
{
    struct network *n = xcalloc(1, sizeof *n);
    *n = (struct network){.cfg = *cfg,
                          .helper = -1,
                          .tun = -1,
                          .acks = xcalloc(1, sizeof *n->acks),
                          .frame = xmalloc(PACKETS_HEAD + PACKETS_MAX)};
    heap_keep();
    LIST_INIT(&n->ways);
    CHECK(uv_timer_init(cfg->loop, &n->acks_timer) == 0);
    n->acks_timer.data = n;
    CHECK(uv_timer_init(cfg->loop, &n->through) == 0);
    n->through.data = n;
    CHECK(uv_timer_init(cfg->loop, &n->patience) == 0);
    n->patience.data = n;
    CHECK(uv_timer_init(cfg->loop, &n->scout_timer) == 0);
    n->scout_timer.data = n;
    scope_choose_address(&n->scope);
    way_open(way_new(n, &UUID_NIL));
}
