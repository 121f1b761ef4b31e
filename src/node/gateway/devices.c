/* The devices of the gateway's configuration, their peers, and the report about them to the authorities. */
#include "node/gateway/gateway_impl.h"

#include "agent/config.h"
#include "base/clock.h"
#include "base/rng.h"
#include "base/text.h"
#include "wire/messages/gateway_host.h"

#define RESET_MS 2000         /* a revoked device keeps its peer for this long */
#define CONNECTED_MS 180000   /* WireGuard discards a session key after this time */
#define REPORT_RETRY_MS 1000
#define MOVED_REPORT_MS 10000 /* handshakes go into the Raft log */
#define HANDSHAKE_REPORT_MS 300000

bool device_is_active(const struct gateway_device *d)
{
    return d->listed && d->registered && clock_wall_ms() < d->expires_at_ms;
}

bool device_may_open_session(struct gateway_device *d)
{
    static const struct budget_rate of_device = {.burst = 100, .per_minute = 60};
    static const struct budget_rate of_user = {.burst = 150, .per_minute = 120};
    struct gateway *g = d->gateway;
    const uint64_t now_ms = clock_mono_ms();
    const bool may = budget_take(&g->device_budget, blob_of(d->id.b, sizeof d->id.b), &of_device,
                                 now_ms) &&
                     budget_take(&g->user_budget, blob_of(d->label, d->user_bytes), &of_user,
                                 now_ms);
    g->status.limited_connections += !may;
    return may;
}

struct tunnel_config device_tunnel_config(struct gateway_device *d, const char *resource)
{
    return (struct tunnel_config){.loop = &d->gateway->loop,
                                  .data_dir = d->gateway->data_dir,
                                  .device = &d->identity,
                                  .node_id = d->gateway->settings.node_id,
                                  .client_address = d->source,
                                  .resource = resource};
}

struct gateway_device *devices_find(const struct gateway *g, uint32_t address)
{
    const uint32_t host = address - g->device_network.base;
    return host < ARRAY_SIZE(g->by_host) ? g->by_host[host] : NULL;
}

static struct gateway_device *find_or_add(struct gateway *g,
                                          const struct config_wireguard_device *row)
{
    struct gateway_device *d;
    LIST_FOREACH(d, &g->devices, link)
    {
        if (uuid_equal(&d->id, &row->device_id)) {
            return d;
        }
    }
    d = xcalloc(1, sizeof *d);
    *d = (struct gateway_device){
        .gateway = g,
        .id = row->device_id,
        .next_ip_id = (uint16_t)rng_u64(),
        .identity = {.cluster_id = g->settings.cluster_id, .key = keys_delegated(g, row)}};
    pki_key_public(d->identity.key, d->identity.public_key);
    LIST_INSERT_HEAD(&g->devices, d, link);
    return d;
}

static void apply_row(struct gateway *g, const struct config_wireguard_device *row)
{
    struct gateway_device *d = find_or_add(g, row);
    const uint64_t host = row->address - g->device_network.base;
    memcpy(d->public_key, row->public_key.data, sizeof d->public_key);
    (void)snprintf(d->label, sizeof d->label, "%.*s/%.*s", (int)row->login.len,
                   (const char *)row->login.data, (int)row->name.len, (const char *)row->name.data);
    d->user_bytes = (uint8_t)row->login.len;
    d->address = (uint32_t)row->address;
    if (row->expires_at_ms > d->expires_at_ms) {
        connections_renew_leases(d);
        subnets_renew_leases(d);
    }
    d->expires_at_ms = row->expires_at_ms;
    d->exit_id = row->exit_id;
    memset(d->services, 0, sizeof d->services);
    if (row->services.len > 0) {
        memcpy(d->services, row->services.data, row->services.len);
    }
    d->registered = blob_equal(row->delegated_key, blob_of(d->identity.public_key, PKI_KEY_BYTES));
    /* The address is outside the network until the authorities have this gateway's new settings. */
    d->listed = d->has_peer = host >= WIREGUARD_FIRST_HOST && host <= WIREGUARD_LAST_HOST;
    if (d->listed) {
        g->by_host[host] = d;
    }
}

/* A listed device takes the key or the address of a revoked one at once. */
static bool is_replaced(const struct gateway_device *revoked)
{
    const struct gateway_device *d;
    LIST_FOREACH(d, &revoked->gateway->devices, link)
    {
        if (d->listed && (d->address == revoked->address ||
                          memcmp(d->public_key, revoked->public_key, sizeof d->public_key) == 0)) {
            return true;
        }
    }
    return false;
}

/* A new member cannot ask for leases before the authorities have its delegated keys. The flag stays set, because every new device
 * lacks its keys for a moment, on all members at once. */
static void note_delegations(struct gateway *g)
{
    const struct gateway_device *d;
    bool some_registered = false, some_pending = false;
    LIST_FOREACH(d, &g->devices, link)
    {
        some_registered = some_registered || (d->listed && d->registered);
        some_pending = some_pending || (d->listed && !d->registered);
    }
    g->status.delegated = g->status.registered && g->listed.problem.len == 0 &&
                          (g->status.delegated || some_registered || !some_pending);
}

void devices_update(struct gateway *g)
{
    struct config_iter it;
    struct config_wireguard_device row;
    struct gateway_device *d;
    memset((void *)g->by_host, 0, sizeof g->by_host);
    g->by_host[GATEWAY_PROBE_HOST] = &g->probe;
    LIST_FOREACH(d, &g->devices, link)
    {
        d->unlisted_ms = d->listed ? uv_now(&g->loop) : d->unlisted_ms;
        d->listed = false;
    }
    const struct mp_list lists[] = {g->listed.devices, g->listed.exit_devices};
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        config_iter_init(&it, lists[i]);
        while (config_next(&it, &config_wireguard_device_desc, &row) == 1) {
            apply_row(g, &row);
        }
    }
    LIST_FOREACH(d, &g->devices, link)
    {
        d->has_peer = d->has_peer && (d->listed || !is_replaced(d));
    }
    g->status.registered = g->listed.supports_exits && g->listed.supports_groups &&
                           blob_equal(g->listed.endpoint, g->settings.endpoint) &&
                           blob_equal(g->listed.device_network, g->settings.device_network) &&
                           blob_equal(g->listed.service_network, g->settings.service_network) &&
                           blob_equal(g->listed.public_key,
                                      blob_of(g->public_key, sizeof g->public_key));
    note_delegations(g);
}

void devices_tick(struct gateway *g)
{
    const int64_t now_ms = clock_wall_ms();
    g->status.active_devices = g->status.expired_devices = g->status.connected_devices = 0;
    g->status.exit_devices = g->status.devices_without_exit = 0;
    for (struct gateway_device *d = LIST_FIRST(&g->devices), *next; d != NULL; d = next) {
        next = LIST_NEXT(d, link);
        connections_sweep(d);
        subnets_sweep(d);
        if (d->listed) {
            g->status.active_devices += device_is_active(d);
            g->status.exit_devices += !uuid_is_nil(&d->exit_id);
            g->status.devices_without_exit += subnets_exit_is_unreachable(d);
            g->status.expired_devices += now_ms >= d->expires_at_ms;
            g->status.connected_devices += now_ms - d->handshake_ms < CONNECTED_MS;
        } else if (uv_now(&g->loop) - d->unlisted_ms >= RESET_MS) {
            d->has_peer = false;
            if (LIST_EMPTY(&d->sessions) && LIST_EMPTY(&d->tunnels)) {
                LIST_REMOVE(d, link);
                device_fini(&d->identity);
                free(d);
            }
        }
    }
}

static void put_peer(const struct gateway_device *d, struct buf *out)
{
    char key[WIREGUARD_KEY_TEXT_BYTES + 1];
    wireguard_key_format(d->public_key, key);
    buf_addf(out, "%s %u.%u.%u.%u\n", key, d->address >> 24, d->address >> 16 & 255,
             d->address >> 8 & 255, d->address & 255);
}

void devices_put_peers(const struct gateway *g, struct buf *out)
{
    const struct gateway_device *d;
    unsigned count = 0;
    LIST_FOREACH(d, &g->devices, link)
    {
        if (d->has_peer) {
            put_peer(d, out);
            count++;
        }
    }
    if (count < GATEWAY_PEERS_MAX) {
        put_peer(&g->probe, out);
    }
}

/* The columns are the key, the preshared key, the endpoint, the allowed addresses and the time of the handshake. */
static void note_handshake(struct gateway *g, char *line)
{
    char *columns[5] = {NULL};
    uint8_t key[WIREGUARD_KEY_BYTES];
    struct addr now, before;
    struct gateway_device *d;
    for (size_t i = 0; i < ARRAY_SIZE(columns); i++) {
        columns[i] = strsep(&line, "\t");
    }
    if (line == NULL || !wireguard_key_parse(blob_str(columns[0]), key) ||
        addr_parse(columns[2], &now, NULL) != 0) {
        return;
    }
    char ip[ADDR_TEXT_MAX];
    addr_format_ip(&now, ip);
    LIST_FOREACH(d, &g->devices, link)
    {
        if (d->listed && memcmp(d->public_key, key, sizeof key) == 0) {
            d->moved = d->moved || addr_parse(d->endpoint, &before, NULL) != 0 ||
                       !addr_same_host(&before, &now);
            d->handshake_ms = (int64_t)(uint32_t)strtoul(columns[4], NULL, 10) * 1000;
            text_copy(d->endpoint, sizeof d->endpoint, blob_str(columns[2]));
            text_copy(d->source, sizeof d->source, blob_of(ip, strcspn(ip, "%")));
        }
    }
}

void devices_note_handshakes(struct gateway *g, char *dump)
{
    while (dump != NULL) {
        note_handshake(g, strsep(&dump, "\n"));
    }
}

static void put_delegations(const struct gateway *g, struct buf *out, struct mp_list *ret)
{
    const struct gateway_device *d;
    LIST_FOREACH(d, &g->devices, link)
    {
        uint8_t bytes[WIREGUARD_DELEGATION_BYTES], signature[PKI_SIG_BYTES];
        if (!d->listed || d->registered || ret->count == WIREGUARD_DELEGATIONS_MAX) {
            continue;
        }
        wireguard_delegation_bytes(&g->settings.node_id, &d->id, bytes);
        pki_sign(d->identity.key, WIREGUARD_DELEGATION_DOMAIN, blob_of(bytes, sizeof bytes),
                 signature);
        const struct wireguard_delegation delegation = {
            .device_id = d->id,
            .key = blob_of(d->identity.public_key, PKI_KEY_BYTES),
            .signature = blob_of(signature, sizeof signature)};
        msg_list_add(&wireguard_delegation_desc, &delegation, out, &ret->count);
    }
    ret->raw = buf_blob(out);
}

static void put_handshakes(struct gateway *g, struct buf *out, struct mp_list *ret)
{
    const uint64_t since_ms = uv_now(&g->loop) - g->handshakes_reported_ms;
    struct gateway_device *d;
    LIST_FOREACH(d, &g->devices, link)
    {
        const bool due = d->moved
                             ? since_ms >= MOVED_REPORT_MS
                             : d->handshake_ms - d->reported_handshake_ms >= HANDSHAKE_REPORT_MS &&
                                   since_ms >= HANDSHAKE_REPORT_MS;
        if (!d->listed || d->handshake_ms == 0 || !due || ret->count == WIREGUARD_HANDSHAKES_MAX) {
            continue;
        }
        const struct wireguard_handshake handshake = {
            .device_id = d->id, .at_ms = d->handshake_ms, .endpoint = blob_str(d->endpoint)};
        msg_list_add(&wireguard_handshake_desc, &handshake, out, &ret->count);
        d->moved = false;
        d->reported_handshake_ms = d->handshake_ms;
        g->handshakes_reported_ms = uv_now(&g->loop);
    }
    ret->raw = buf_blob(out);
}

void devices_put_report(struct gateway *g, struct buf *out)
{
    struct wireguard_report report = {.endpoint = g->settings.endpoint,
                                      .public_key = blob_of(g->public_key, sizeof g->public_key),
                                      .device_network = g->settings.device_network,
                                      .service_network = g->settings.service_network,
                                      .supports_exits = true,
                                      .supports_groups = true};
    if (!g->status.serving || uv_now(&g->loop) - g->reported_ms < REPORT_RETRY_MS) {
        return;
    }
    report.endpoint_addresses = endpoint_addresses(g);
    AUTO_BUF(delegations, GATEWAY_FRAME_MAX_BYTES);
    AUTO_BUF(handshakes, GATEWAY_FRAME_MAX_BYTES);
    AUTO_BUF(proposals, GATEWAY_FRAME_MAX_BYTES);
    put_delegations(g, &delegations, &report.delegations);
    catalog_put_proposals(g, &proposals, &report.proposals);
    if (report.proposals.count == 0) { /* three full lists would exceed the size of a command */
        put_handshakes(g, &handshakes, &report.handshakes);
    }
    if (!g->status.registered ||
        !blob_equal(report.endpoint_addresses, g->listed.endpoint_addresses) ||
        report.delegations.count + report.proposals.count + report.handshakes.count > 0) {
        g->reported_ms = uv_now(&g->loop);
        msg_encode(&wireguard_report_desc, &report, out);
    }
}
