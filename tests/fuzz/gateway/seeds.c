/* Traffic of WireGuard devices, and the answers of subnet routers. */
#include "fuzz/gateway/steps.h"
#include "fuzz/support/ip_packet.h"
#include "fuzz/support/seed.h"

#include "wire/messages/vpn_msg.h"

#define HOST "10.20.1.1"
#define SUBNET_DNS_PORT 4 /* The forwarder's port for the first server of the first tunnel. */
#define ADD_PACKET(action, ...) add_packet(action, &(struct ip_packet){__VA_ARGS__})

static struct buf steps = {.max = SIZE_MAX};

static void add_packet(uint8_t action, const struct ip_packet *p)
{
    AUTO_BUF(bytes, SIZE_MAX);
    ip_packet_put(p, &bytes);
    script_add(&steps, action, 0, buf_blob(&bytes));
}

static void add_query(const char *device, const char *name)
{
    ADD_PACKET(TUN_PACKET, device, GATEWAY_ADDRESS, IPPROTO_UDP, 1024, 53, .dns_name = name);
}

/* Router 0 or 1 reports that it is active. */
static void add_active_router(uint8_t number)
{
    static const struct uuid routers[] = {{{1}}, {{2}}};
    struct mp_writer w;
    AUTO_BUF(nodes, SIZE_MAX);
    AUTO_BUF(message, SIZE_MAX);
    mp_writer_init(&w, &nodes);
    mp_put_uuid(&w, &routers[0]);
    mp_put_uuid(&w, &routers[1]);
    const struct vpn_told told = {.node_id = routers[number],
                                  .nodes = {.raw = buf_blob(&nodes), .count = 2},
                                  .token = number + 1U,
                                  .running = true};
    msg_encode(&vpn_told_desc, &told, &message);
    script_add(&steps, ROUTER_MESSAGE, number, buf_blob(&message));
}

static void finish_seed(const char *name, const char *expected)
{
    fuzz_seed(name, buf_blob(&steps), expected);
    buf_fini(&steps);
}

static void seed_names(void)
{
    static const char *const names[] = {"wiki.rap", "2.0.96.100.in-addr.arpa", "example.com"};
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        add_query(DEVICE_ADDRESS, names[i]);
        finish_seed(names[i], "tun udp " GATEWAY_ADDRESS " > " DEVICE_ADDRESS);
    }

    add_query(DEVICE_ADDRESS, "git.corp.example");
    add_active_router(0);
    ADD_PACKET(TUN_PACKET, FORWARDER_ADDRESS, DEVICE_ADDRESS, IPPROTO_UDP, 1024,
               .to_port = SUBNET_DNS_PORT);
    ADD_PACKET(ROUTER_PACKET, "10.20.0.2", TUNNEL_ADDRESS, IPPROTO_UDP, 53, .to_port = 1024);
    finish_seed("split-dns", "router udp|tun udp " DEVICE_ADDRESS " > " FORWARDER_ADDRESS);
}

static void seed_connections(void)
{
    const struct ip_packet translated = {TUNNEL_ADDRESS, HOST, IPPROTO_TCP, .to_port = 80};
    ADD_PACKET(TUN_PACKET, DEVICE_ADDRESS, WIKI_ADDRESS, IPPROTO_TCP, .to_port = 80);
    ADD_PACKET(TUN_PACKET, DEVICE_ADDRESS, WIKI_ADDRESS, IPPROTO_TCP, .to_port = 81);
    finish_seed("service", "tun tcp " DEVICE_ADDRESS "|tun tcp " WIKI_ADDRESS);

    ADD_PACKET(TUN_PACKET, DEVICE_ADDRESS, HOST, IPPROTO_TCP, .to_port = 80, .is_ack = true);
    add_active_router(0);
    ADD_PACKET(ROUTER_PACKET, HOST, TUNNEL_ADDRESS, IPPROTO_TCP, 80, .is_ack = true);
    ADD_PACKET(ROUTER_PACKET, HOST, TUNNEL_ADDRESS, IPPROTO_ICMP, .quoted = &translated);
    script_add(&steps, GATEWAY_WAIT, 1, blob_str(""));
    add_active_router(1);
    finish_seed("subnet", "router tcp " TUNNEL_ADDRESS "|tun tcp " HOST "|tun icmp|router tcp");

    add_query(EXIT_DEVICE_ADDRESS, "example.com");
    ADD_PACKET(TUN_PACKET, EXIT_DEVICE_ADDRESS, "12.0.0.1", IPPROTO_TCP, .to_port = 80);
    script_add(&steps, ROUTER_LOST, 0, blob_str(""));
    finish_seed("exit-node-lost", "tun tcp 12.0.0.1");

    add_query(PROBE_ADDRESS, "example.com");
    ADD_PACKET(TUN_PACKET, FORWARDER_ADDRESS, PROBE_ADDRESS, IPPROTO_UDP,
               .dns_name = "example.com");
    ADD_PACKET(TUN_PACKET, PROBE_ADDRESS, HOST, IPPROTO_TCP, .to_port = 80);
    finish_seed("probe", "tun udp " PROBE_ADDRESS "|tun tcp " HOST);
}

void fuzz_generate_seeds(void)
{
    seed_names();
    seed_connections();
}
