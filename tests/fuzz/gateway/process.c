/* Takes the place of node/gateway/process.c: two devices, their resources, and a socket pair as the TUN device. */
#include "fuzz/gateway/steps.h"
#include "fuzz/support/ip_packet.h"
#include "fuzz/support/mock_socket.h"
#include "fuzz/support/clock/clock.h"
#include "fuzz/support/wrap.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/rng.h"
#include "node/gateway/gateway_impl.h"
#include "pki/derived/gateway_key.h"
#include "pki/pki_internal.h"
#include "wire/node_msg.h"

#include <errno.h>

#define EXIT_NODE_ID ((struct uuid){{3}})
#define DEVICE_LIFE_MS 900000
#define DRAIN_S 10 /* longer than a revoked device keeps its peer */

WRAPPED(socket);
WRAPPED(resolv_conf_read);
WRAPPED(rng_bytes);
WRAPPED(gateway_has_endpoints);

static struct gateway gateway;
static struct mock_socket tun_device;
static struct mp_list device_rows;

/* --- the host --- */

/* No DNS query leaves the process, so the forwarder answers with SERVFAIL. */
int __wrap_socket(int domain, int type, int protocol)
{
    (void)domain;
    (void)type;
    (void)protocol;
    errno = EMFILE;
    return -1;
}

void __wrap_resolv_conf_read(struct resolv_conf *ret)
{
    *ret = (struct resolv_conf){.servers.count = 0};
}

void __wrap_rng_bytes(void *out, size_t len)
{
    memset(out, 2, len);
}

bool __wrap_gateway_has_endpoints(struct gateway *g, uint64_t since_ms)
{
    (void)g;
    (void)since_ms;
    return true;
}

/* --- the configuration --- */

static struct mp_list list_services(void)
{
    static struct buf raw = {.max = SIZE_MAX};
    const struct config_wireguard_service rows[] = {
        {.resource_id = {{1}}, .name = blob_str("wiki"), .protocol = blob_str("http"), .port = 80},
        {.resource_id = {{2}},
         .name = blob_str("office"),
         .protocol = blob_str("network"),
         .network = blob_str("10.20.0.0/16"),
         .dns = blob_str("10.20.0.2 corp.example")},
        {.resource_id = EXIT_NODE_ID,
         .name = blob_str("exit"),
         .protocol = blob_str("network"),
         .network = blob_str(VPN_INTERNET)},
    };
    uint32_t count = 0;
    while (count < ARRAY_SIZE(rows)) {
        msg_list_add(&config_wireguard_service_desc, &rows[count], &raw, &count);
    }
    return (struct mp_list){.raw = buf_blob(&raw), .count = count};
}

static void list_device(uint8_t host, struct uuid exit_id)
{
    static struct buf raw = {.max = SIZE_MAX};
    uint8_t key[PKI_KEY_BYTES] = {0};
    const struct config_wireguard_device row = {.device_id = {{host}},
                                                .public_key = blob_of(key, sizeof key),
                                                .address = DEVICE_NETWORK + (uint32_t)host,
                                                .name = blob_str("phone"),
                                                .login = blob_str("ana"),
                                                .expires_at_ms = START_WALL_MS + DEVICE_LIFE_MS,
                                                .delegated_key = blob_of(key, sizeof key),
                                                .services = blob_str("\xff"),
                                                .exit_id = exit_id};
    struct pki_key *delegated = gateway_key_delegated(gateway.secret, NULL, &row.device_id);
    pki_key_public(delegated, key);
    pki_key_free(delegated);
    msg_list_add(&config_wireguard_device_desc, &row, &raw, &device_rows.count);
    device_rows.raw = buf_blob(&raw);
}

static void prepare_gateway(void)
{
    log_set_level(LOG_ERROR);
    gateway.data_dir = "/dev/null"; /* The gateway works without its cache files. */
    gateway.device_network = (struct vpn_network){DEVICE_NETWORK, 0xffff0000};
    gateway.service_network = (struct vpn_network){SERVICE_NETWORK, 0xffffff00};
    gateway.secret = pki_key_from_seed((const uint8_t[PKI_KEY_BYTES]){1});
    gateway.listed.services = list_services();
    gateway.tun = mock_socket_pair(&tun_device, SOCK_DGRAM);
    CHECK(uv_loop_init(&gateway.loop) == 0);
    catalog_update(&gateway);
    probe_open(&gateway);
    list_device(WIREGUARD_FIRST_HOST, UUID_NIL);
    list_device(WIREGUARD_FIRST_HOST + 1, EXIT_NODE_ID);
}

/* --- steps --- */

static void finish_step(void)
{
    struct flow flow;
    (void)uv_run(&gateway.loop, UV_RUN_NOWAIT);
    for (struct blob packet; mock_socket_receive(&tun_device, &packet);) {
        CHECK(flow_read(packet, &flow));
        ip_packet_observe("tun", packet);
    }
}

static void pass_seconds(uint64_t seconds)
{
    virtual_clock_advance_ms(seconds * 1000);
    uv_update_time(&gateway.loop);
    devices_tick(&gateway);
}

/* The reader starts afresh, because the loop does not watch the device between steps. */
static void dispatch_from_tun(struct blob packet)
{
    gateway.tun_reader = (struct tun_reader){.fd = gateway.tun, .watched_ms = clock_host_ms()};
    mock_socket_send(&tun_device, packet);
    dispatch_packets(&gateway);
}

static void run_gateway_step(void *data, const struct script_step *step)
{
    (void)data;
    if (step->action == TUN_PACKET) {
        dispatch_from_tun(step->payload);
    } else if (step->action == GATEWAY_WAIT) {
        pass_seconds(step->argument);
    } else {
        mock_router_step(step);
    }
    finish_step();
}

static void revoke_devices(void)
{
    gateway.listed.devices = (struct mp_list){.count = 0};
    devices_update(&gateway);
    devices_tick(&gateway);
    pass_seconds(DRAIN_S);
    CHECK(LIST_EMPTY(&gateway.devices));
}

void gateway_run_script(struct blob input)
{
    if (gateway.secret == NULL) {
        prepare_gateway();
    }
    virtual_clock_reset();
    uv_update_time(&gateway.loop);
    budget_init(&gateway.device_budget);
    budget_init(&gateway.user_budget);
    gateway.reread_resolvers_ms = 0;
    gateway.listed.devices = device_rows;
    devices_update(&gateway);
    resolver_open(&gateway);
    script_run(input, GATEWAY_ACTIONS, run_gateway_step, NULL);
    revoke_devices();
    dns_forwarder_free(gateway.forwarder);
    finish_step();
}
