/* Tunnels from devices to subnets and exit nodes. A tunnel opens at the first packet, and has a stream to each router.
 * Packets take the stream of the active router, with the device's address translated to one in VPN_INNER.
 *
 * The DNS forwarder reaches a subnet's servers through the same tunnel. It sends to the device's address on the TUN
 * device, and the port encodes the tunnel and the server. */
#include "node/gateway/gateway_impl.h"

#include "base/log.h"
#include "base/rng.h"
#include "client/vpn/acks.h"
#include "stream/datagram_batch.h"
#include "wire/messages/gateway_host.h"

#include <netinet/in.h>

#define WAITING_MAX 64 /* packets that wait for the active router */
#define WAITING_MAX_BYTES 2048
#define OPENING_WAIT_MS 5000 /* of UDP and ICMP in a new tunnel, which may need a lease first */
#define RETRY_MS 1000
#define FIRST_PAUSE_MS 250
#define PAUSE_MAX_MS 8000
#define REOPEN_MAX_MS 15000
#define REOPEN_SHARE 8 /* a tunnel waits for this fraction of its outage before it opens again */
#define FAILOVER_MS 3000
#define IDLE_MS 600000
#define FRESH_MS 500
#define QUERIES_MAX 256
#define QUERY_MS 5000
#define ANSWERED_QUERY_MS 500 /* for the remaining fragments */
#define ACK_REPEATS 3
#define PORTS_PER_TUNNEL 4
#define TUNNEL_NUMBERS (UINT16_MAX / PORTS_PER_TUNNEL)

struct router {
    struct subnet_tunnel *owner;
    struct uuid node_id;   /* nil: any router, until it has answered */
    struct tunnel *stream; /* NULL: it is opened again after a pause */
    struct packets packets;
    bool open, running, needs_hello, restarted;
    uint64_t token, opened_ms, ended_ms, pause_ms;
};

struct subnet_tunnel {
    struct gateway_device *device;
    struct uuid resource_id;
    char resource[UUID_TEXT_MAX];
    struct vpn_network subnet;
    uint32_t address; /* in VPN_INNER */
    unsigned number;
    struct router routers[VPN_NODES_MAX];
    size_t router_count;
    struct router *active;
    bool established; /* a router has accepted the address */
    bool closed;      /* from closed_until_ms, a packet replaces it with a new tunnel */
    bool refused;     /* until then, the device's packets are refused and not just dropped */
    uint64_t created_ms, used_ms, closed_until_ms;
    /* When this tunnel, or one that it replaced, last had an active router. */
    uint64_t down_since_ms;
    struct acks *acks; /* before translation */
    unsigned ack_repeats;
    struct waiting_packet {
        struct buf frame; /* before translation */
        uint64_t stale_ms;
    } waiting[WAITING_MAX];
    size_t waiting_count;
    uint32_t dns_servers[SPLIT_DNS_SERVERS_MAX];
    struct query {
        uint64_t until_ms;
        uint16_t port;
        uint8_t protocol;
    } queries[QUERIES_MAX];
    struct flow fragmented; /* the last response that had more fragments, before translation */
    LIST_ENTRY(subnet_tunnel) link;
};

static uint64_t now_of(const struct subnet_tunnel *t)
{
    return uv_now(&t->device->gateway->loop);
}

/* --- to the subnet --- */

static struct blob packet_of(const struct buf *frame)
{
    return blob_of(frame->data + PACKETS_HEAD, frame->len - PACKETS_HEAD);
}

static void drop_stale_datagrams(struct subnet_tunnel *t)
{
    size_t kept = 0;
    for (struct waiting_packet *w = t->waiting; w < t->waiting + t->waiting_count; w++) {
        if (now_of(t) >= w->stale_ms && ipv4_is_datagram(packet_of(&w->frame))) {
            buf_fini(&w->frame);
        } else {
            t->waiting[kept++] = *w;
        }
    }
    t->waiting_count = kept;
}

static void wait_for_router(struct subnet_tunnel *t, struct blob frame)
{
    drop_stale_datagrams(t);
    if (t->waiting_count < WAITING_MAX) {
        struct waiting_packet *w = &t->waiting[t->waiting_count++];
        w->stale_ms = now_of(t) + (t->established ? DATAGRAM_MAX_AGE_MS : OPENING_WAIT_MS);
        buf_init(&w->frame, frame.len + 1);
        buf_add(&w->frame, frame.data, frame.len);
    }
}

static void send_frame(struct subnet_tunnel *t, uint8_t *frame, size_t size, struct flow flow)
{
    t->used_ms = now_of(t);
    if (t->active != NULL) {
        flow.from = t->address;
        flow_write(frame + PACKETS_HEAD, size, &flow, &t->device->next_ip_id);
        (void)packets_send(&t->active->packets, frame, PACKETS_HEAD + size); /* or it is lost */
    } else if (!t->closed && size <= WAITING_MAX_BYTES) {
        wait_for_router(t, blob_of(frame, PACKETS_HEAD + size));
    }
}

static uint16_t query_port(const struct subnet_tunnel *t, size_t server)
{
    return (uint16_t)((size_t)t->number * PORTS_PER_TUNNEL + server);
}

/* As with a client's kill switch, a device without a working exit node fails to connect at once, and its open connections wait. */
static bool refuses(const struct subnet_tunnel *t, struct blob packet)
{
    const bool exit_is_down = t->subnet.mask == 0 && t->active == NULL &&
                              (t->closed ||
                               (t->established && now_of(t) - t->down_since_ms >= FAILOVER_MS));
    return t->refused ||
           (exit_is_down && (ipv4_opens_connection(packet) || ipv4_is_datagram(packet)));
}

/* A query of the forwarder gets its original destination back, so that the refusal reaches its socket. */
static void refuse_frame(const struct subnet_tunnel *t, uint8_t *frame, size_t size,
                         struct flow flow)
{
    for (size_t i = 0; i < SPLIT_DNS_SERVERS_MAX && flow.from != t->device->address; i++) {
        if (t->dns_servers[i] == flow.to) {
            flow.to = t->device->address;
            flow.to_port = query_port(t, i);
            flow_write(frame + PACKETS_HEAD, size, &flow, &t->device->next_ip_id);
        }
    }
    dispatch_refusal(t->device->gateway, blob_of(frame + PACKETS_HEAD, size));
}

/* Sends the waiting packets, or refuses or drops them if the tunnel is closed. */
static void release_waiting(struct subnet_tunnel *t)
{
    drop_stale_datagrams(t);
    for (size_t i = 0; i < t->waiting_count; i++) {
        struct buf *frame = &t->waiting[i].frame;
        const struct blob packet = packet_of(frame);
        struct flow flow;
        CHECK(flow_read(packet, &flow));
        if (t->active != NULL) {
            send_frame(t, frame->data, packet.len, flow);
        } else if (refuses(t, packet)) {
            refuse_frame(t, frame->data, packet.len, flow);
        }
        buf_fini(frame);
    }
    t->waiting_count = 0;
}

/* A new router's firewall learns the open connections from their last acknowledgements. */
static void repeat_acks(struct subnet_tunnel *t)
{
    for (size_t i = 0; i < ACKS_MAX && t->active != NULL; i++) {
        uint8_t frame[PACKETS_HEAD + ACK_BYTES];
        struct flow flow;
        if (t->acks->of[i].used && flow_read(blob_of(t->acks->of[i].packet, ACK_BYTES), &flow)) {
            memcpy(frame + PACKETS_HEAD, t->acks->of[i].packet, ACK_BYTES);
            send_frame(t, frame, ACK_BYTES, flow);
        }
    }
}

static void choose_router(struct subnet_tunnel *t)
{
    struct router *best = NULL;
    for (struct router *r = t->routers; r < t->routers + t->router_count; r++) {
        if (r->open && r->running && (best == NULL || r->token > best->token)) {
            best = r;
        }
    }
    const bool changed = best != t->active;
    if (t->active != NULL) {
        t->down_since_ms = now_of(t);
    }
    t->active = best;
    if (changed && best != NULL) {
        t->ack_repeats = t->acks->notes == 0 ? 0 : ACK_REPEATS;
        release_waiting(t);
        packets_flush(&best->packets);
    }
}

/* --- from the subnet --- */

/* Returns the entry of the forwarder's socket, or else the entry that expires first. */
static struct query *query_entry(struct subnet_tunnel *t, uint16_t port, uint8_t protocol)
{
    struct query *first = t->queries;
    for (struct query *q = t->queries; q < t->queries + QUERIES_MAX; q++) {
        if (q->port == port && q->protocol == protocol) {
            return q;
        }
        first = q->until_ms < first->until_ms ? q : first;
    }
    return first;
}

/* Addresses a response to the forwarder if the forwarder sent the query. */
static bool redirect_response(struct subnet_tunnel *t, struct flow *flow)
{
    const bool continues = flow->later_fragment && flow->id == t->fragmented.id &&
                           flow->from == t->fragmented.from;
    const struct flow *head = continues ? &t->fragmented : flow;
    struct query *q = head->from_port == DNS_PORT ? query_entry(t, head->to_port, flow->protocol)
                                                  : NULL;
    if (q == NULL || q->port != head->to_port || q->protocol != flow->protocol ||
        now_of(t) >= q->until_ms) {
        return false;
    }
    for (size_t i = 0; i < SPLIT_DNS_SERVERS_MAX; i++) {
        if (t->dns_servers[i] == flow->from) {
            if (flow->first_fragment) {
                t->fragmented = *flow;
            }
            if (flow->protocol == IPPROTO_UDP) {
                q->until_ms = now_of(t) + ANSWERED_QUERY_MS;
            }
            flow->from = t->device->address;
            flow->from_port = query_port(t, i);
            flow->to = gateway_listener_address(t->device->gateway);
            return true;
        }
    }
    return false;
}

/* An exit node must not answer for a granted subnet that has public addresses. */
static bool serves_address(const struct subnet_tunnel *t, uint32_t address)
{
    if (t->subnet.mask != 0 || address == VPN_DNS) {
        return vpn_network_has(&t->subnet, address);
    }
    const struct gateway_service *s = catalog_find_address(t->device, address);
    return s != NULL && uuid_equal(&s->row.resource_id, &t->resource_id);
}

/* A router is not trusted: it may send only replies from its subnet, and never from the gateway's own networks. */
static bool may_be_reply(const struct subnet_tunnel *t, struct blob packet, const struct flow *flow)
{
    const struct gateway *g = t->device->gateway;
    uint32_t remote = flow->from;
    (void)ipv4_returned(packet, &remote); /* an ICMP error counts as from the quoted destination */
    return flow->to == t->address && serves_address(t, remote) &&
           !vpn_network_has(&g->device_network, flow->from) &&
           !vpn_network_has(&g->service_network, flow->from) && !ipv4_opens_connection(packet);
}

static void on_packet(void *data, struct blob packet)
{
    uint8_t head[FLOW_HEAD_BYTES];
    struct subnet_tunnel *t = ((struct router *)data)->owner;
    struct flow flow;
    if (!flow_read(packet, &flow) || !may_be_reply(t, packet, &flow)) {
        return;
    }
    if (!redirect_response(t, &flow)) {
        flow.to = t->device->address;
    }
    const size_t len = packet.len < sizeof head ? packet.len : sizeof head;
    memcpy(head, packet.data, len);
    flow_write(head, len, &flow, &t->device->next_ip_id);
    dispatch_write_parts(t->device->gateway, blob_of(head, len),
                         blob_of(packet.data + len, packet.len - len));
}

/* --- routers --- */

static void choose_address(struct subnet_tunnel *t)
{
    rng_bytes(&t->address, sizeof t->address);
    t->address = VPN_INNER | (t->address & ~VPN_INNER_MASK);
}

static void send_hello(struct router *r)
{
    AUTO_BUF(out, 64);
    msg_encode(&vpn_hello_desc, &(struct vpn_hello){.address = r->owner->address}, &out);
    packets_say(&r->packets, buf_blob(&out));
    r->needs_hello = false;
}

static void note_router(struct subnet_tunnel *t, const struct uuid *node_id, bool restarted)
{
    for (struct router *r = t->routers; r < t->routers + t->router_count; r++) {
        if (uuid_equal(&r->node_id, node_id)) {
            r->restarted = r->restarted || (restarted && now_of(t) - r->opened_ms > FRESH_MS);
            return;
        }
    }
    if (t->router_count < VPN_NODES_MAX) {
        t->routers[t->router_count++] = (struct router){.owner = t, .node_id = *node_id};
    }
}

static void on_message(void *data, struct blob message)
{
    struct router *r = data;
    struct subnet_tunnel *t = r->owner;
    struct vpn_told told;
    struct mp_reader nodes;
    if (msg_decode(&vpn_told_desc, MSG_LENIENT, message, &told) != 0) {
        return;
    }
    if (told.taken) {
        if (!t->established) {
            choose_address(t);
        }
        r->needs_hello = true;
        return;
    }
    t->established = true;
    r->pause_ms = 0;
    r->node_id = told.node_id;
    r->token = told.token;
    r->running = told.running;
    mp_reader_init(&nodes, told.nodes.raw);
    for (uint32_t i = 0; i < told.nodes.count; i++) {
        const struct uuid id = mp_get_uuid(&nodes);
        if (nodes.err == 0 && !uuid_equal(&id, &r->node_id)) {
            note_router(t, &id, uuid_equal(&id, &told.begun_node_id));
        }
    }
    choose_router(t);
}

static void on_packets_ended(void *data)
{
    struct router *r = data;
    if (r->open) {
        r->open = r->running = false;
        packets_fini(&r->packets);
        choose_router(r->owner);
    }
}

static void close_router(struct router *r)
{
    struct tunnel *stream = r->stream;
    r->stream = NULL;
    on_packets_ended(r);
    if (stream != NULL) {
        tunnel_close(stream);
    }
}

static void close_tunnel(struct subnet_tunnel *t, bool refused)
{
    t->closed = true;
    t->refused = refused;
    t->device->gateway->status.subnet_tunnels--;
    for (size_t i = 0; i < t->router_count; i++) {
        close_router(&t->routers[i]);
    }
    /* Apps retry without pause, and each attempt uses up the sessions that the device may open to its other resources. */
    const uint64_t pause_ms = RETRY_MS + (now_of(t) - t->down_since_ms) / REOPEN_SHARE;
    t->closed_until_ms = now_of(t) + (pause_ms < REOPEN_MAX_MS ? pause_ms : REOPEN_MAX_MS);
    release_waiting(t);
    for (size_t i = 0; refused && i < ACKS_MAX; i++) {
        if (t->acks->of[i].used) { /* an idle connection is reset, too */
            dispatch_refusal(t->device->gateway, blob_of(t->acks->of[i].packet, ACK_BYTES));
        }
    }
}

static void on_stream_ended(void *data, int rc, const char *detail, const struct uuid *lease_id)
{
    struct router *r = data;
    struct subnet_tunnel *t = r->owner;
    const bool temporary = rc == 0 || err_retryable(rc) || rc == -ERR_CLOSED ||
                           rc == -ERR_TARGET_REFUSED;
    bool others = false;
    (void)lease_id;
    close_router(r);
    r->ended_ms = now_of(t);
    if (r->pause_ms < PAUSE_MAX_MS) {
        r->pause_ms = r->pause_ms == 0 ? FIRST_PAUSE_MS : 2 * r->pause_ms;
    }
    for (size_t i = 0; i < t->router_count; i++) {
        others = others || t->routers[i].stream != NULL;
    }
    if (!others || rc == -ERR_EXPIRED || rc == -ERR_LEASE_ENDED) {
        log_info(LOG_AGENT, "subnet tunnel of a WireGuard device ended",
                 "device=%s resource=%s why=\"%s\"", t->device->label, t->resource, detail);
        close_tunnel(t, !temporary);
    }
}

static void open_router(struct router *r)
{
    if (!gateway_has_endpoints(r->owner->device->gateway, r->owner->created_ms)) {
        return; /* maintain_routers tries again */
    }
    struct tunnel_config config = device_tunnel_config(r->owner->device, r->owner->resource);
    config.egress = r->node_id;
    config.network = true;
    config.ignores_settings = true; /* the catalog has them */
    config.data = r;
    config.ended = on_stream_ended;
    packets_init(&r->packets,
                 &(struct packets){
                     .data = r, .ip = on_packet, .said = on_message, .ended = on_packets_ended});
    r->open = true;
    r->restarted = false;
    r->opened_ms = now_of(r->owner);
    r->stream = tunnel_open(&config);
    tunnel_add(r->stream, &(struct tunnel_stream){.plug = &r->packets.plug});
    send_hello(r);
}

/* --- tunnels --- */

static void free_tunnel(struct subnet_tunnel *t)
{
    LIST_REMOVE(t, link);
    free(t->acks);
    free(t);
}

/* Returns NULL if the device opens too many sessions. */
static struct subnet_tunnel *tunnel_for(struct gateway_device *d, const struct gateway_service *s)
{
    struct subnet_tunnel *t;
    LIST_FOREACH(t, &d->tunnels, link)
    {
        if (uuid_equal(&t->resource_id, &s->row.resource_id)) {
            break;
        }
    }
    if (t != NULL && (!t->closed || now_of(t) < t->closed_until_ms)) {
        return t;
    }
    if (!device_may_open_session(d)) {
        return NULL;
    }
    const uint64_t down_since_ms = t != NULL ? t->down_since_ms : uv_now(&d->gateway->loop);
    if (t != NULL) {
        free_tunnel(t);
    }
    t = xcalloc(1, sizeof *t);
    t->down_since_ms = down_since_ms;
    t->device = d;
    t->resource_id = s->row.resource_id;
    uuid_format(&t->resource_id, t->resource);
    t->subnet = s->subnet;
    choose_address(t);
    t->number = d->last_tunnel = d->last_tunnel % TUNNEL_NUMBERS + 1;
    t->acks = xcalloc(1, sizeof *t->acks);
    t->created_ms = t->used_ms = now_of(t);
    LIST_INSERT_HEAD(&d->tunnels, t, link);
    d->gateway->status.subnet_tunnels++;
    note_router(t, &UUID_NIL, false);
    open_router(&t->routers[0]);
    return t;
}

void subnets_send(struct gateway_device *d, const struct gateway_service *subnet, uint8_t *frame,
                  size_t size, const struct flow *flow)
{
    const struct blob packet = blob_of(frame + PACKETS_HEAD, size);
    struct subnet_tunnel *t = tunnel_for(d, subnet);
    if (t == NULL || refuses(t, packet)) {
        dispatch_refusal(d->gateway, packet);
        return;
    }
    acks_note(t->acks, packet);
    send_frame(t, frame, size, *flow);
}

void subnets_route_query(struct gateway_device *d, const struct gateway_service *subnet,
                         struct dns_route *ret)
{
    struct subnet_tunnel *t = tunnel_for(d, subnet);
    (void)snprintf(ret->device, sizeof ret->device, GATEWAY_TUN);
    for (size_t i = 0; t != NULL && !t->closed && i < subnet->dns->server_count; i++) {
        t->dns_servers[i] = subnet->dns->servers[i];
        dns_servers_add_ipv4(&ret->servers, d->address);
        addr_set_port(&ret->servers.at[i], query_port(t, i));
    }
}

void subnets_send_query(struct gateway_device *d, uint8_t *frame, size_t size,
                        const struct flow *flow)
{
    const size_t server = flow->to_port % PORTS_PER_TUNNEL;
    struct subnet_tunnel *t = LIST_FIRST(&d->tunnels);
    while (t != NULL && t->number != flow->to_port / PORTS_PER_TUNNEL) {
        t = LIST_NEXT(t, link);
    }
    if (t == NULL || server >= SPLIT_DNS_SERVERS_MAX || t->dns_servers[server] == 0) {
        return;
    }
    struct flow query = *flow;
    query.to = t->dns_servers[server];
    query.to_port = DNS_PORT;
    *query_entry(t, flow->from_port, flow->protocol) = (struct query){
        .until_ms = now_of(t) + QUERY_MS, .port = flow->from_port, .protocol = flow->protocol};
    flow_write(frame + PACKETS_HEAD, size, &query, &d->next_ip_id);
    if (refuses(t, blob_of(frame + PACKETS_HEAD, size))) {
        refuse_frame(t, frame, size, query);
    } else {
        send_frame(t, frame, size, query);
    }
}

bool subnets_exit_is_unreachable(const struct gateway_device *d)
{
    const struct subnet_tunnel *t;
    LIST_FOREACH(t, &d->tunnels, link)
    {
        if (t->subnet.mask == 0 && t->active == NULL && !t->refused &&
            now_of(t) - t->down_since_ms >= FAILOVER_MS) {
            return true;
        }
    }
    return false;
}

void subnets_flush(struct gateway_device *d)
{
    const struct subnet_tunnel *t;
    LIST_FOREACH(t, &d->tunnels, link)
    {
        if (t->active != NULL) {
            packets_flush(&t->active->packets);
        }
    }
}

void subnets_renew_leases(struct gateway_device *d)
{
    const struct subnet_tunnel *t;
    LIST_FOREACH(t, &d->tunnels, link)
    {
        if (t->active != NULL) { /* the streams to all routers share one lease */
            tunnel_renew_lease(t->active->stream);
        }
    }
}

static bool is_idle(struct subnet_tunnel *t)
{
    if (now_of(t) - t->used_ms < IDLE_MS) {
        return false;
    }
    for (size_t i = 0; i < ACKS_MAX; i++) {
        if (t->acks->of[i].open) {
            t->used_ms = now_of(t);
            return false;
        }
    }
    return true;
}

static void maintain_routers(struct subnet_tunnel *t)
{
    for (struct router *r = t->routers; r < t->routers + t->router_count; r++) {
        const uint64_t pause_ms = t->active == NULL && r->pause_ms > RETRY_MS ? RETRY_MS
                                                                              : r->pause_ms;
        if (r->restarted || (r->stream == NULL && now_of(t) >= r->ended_ms + pause_ms)) {
            close_router(r);
            open_router(r);
        } else if (r->open && r->needs_hello) {
            send_hello(r);
        }
    }
    if (t->ack_repeats > 0) {
        t->ack_repeats--;
        repeat_acks(t);
    }
}

void subnets_sweep(struct gateway_device *d)
{
    for (struct subnet_tunnel *t = LIST_FIRST(&d->tunnels), *next; t != NULL; t = next) {
        const struct gateway_service *s = catalog_find_id(d, &t->resource_id);
        next = LIST_NEXT(t, link);
        if (t->closed) {
            if (s == NULL || now_of(t) >= t->closed_until_ms + REOPEN_MAX_MS) {
                free_tunnel(t);
            }
        } else if (s == NULL || s->subnet.base != t->subnet.base ||
                   s->subnet.mask != t->subnet.mask) {
            close_tunnel(t, true);
        } else if (is_idle(t)) {
            close_tunnel(t, false);
            t->closed_until_ms = 0; /* the next sweep frees it */
        } else {
            maintain_routers(t);
        }
    }
    subnets_flush(d);
}
