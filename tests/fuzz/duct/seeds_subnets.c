/* Seeds for the subnet router and the exit node. */
#include "fuzz/duct/seeds.h"
#include "fuzz/duct/scene.h"
#include "fuzz/support/ip_packet.h"

#include "stream/datagram_batch.h"
#include "vpn/packets.h"
#include "wire/messages/vpn_msg.h"

#include <arpa/inet.h>

#define CLIENT_ADDRESS (VPN_INNER + 2)
#define CLIENT_IPV4 "198.18.0.2"
#define ROUTER_START_MS 4000

#define CLIENT_SENDS(...) seed_packet(ENTRY_PACKET, &(struct ip_packet){__VA_ARGS__})
#define SUBNET_SENDS(...) seed_packet(SUBNET_PACKET, &(struct ip_packet){__VA_ARGS__})

static void seed_packet(enum duct_action sender, const struct ip_packet *p)
{
    AUTO_BUF(bytes, SIZE_MAX);
    if (sender == ENTRY_PACKET) {
        buf_add(&bytes, &(char){PACKETS_IP}, 1);
    }
    ip_packet_put(p, &bytes);
    seed_bytes(sender, 0, buf_blob(&bytes));
}

static void seed_datagram(const struct ip_packet *p)
{
    struct datagram_batch *batch = datagram_batch_new(START_WALL_MS + ROUTER_START_MS);
    AUTO_BUF(bytes, SIZE_MAX);
    ip_packet_put(p, &bytes);
    CHECK(datagram_batch_add(batch, buf_blob(&bytes)));
    seed_bytes(ENTRY_FRAME, 0, blob_of(batch->frame, batch->len));
    free(batch);
}

static void join_network(enum served_resource network)
{
    AUTO_BUF(hello, SIZE_MAX);
    buf_add(&hello, &(char){PACKETS_SAID}, 1);
    msg_encode(&vpn_hello_desc, &(struct vpn_hello){.address = CLIENT_ADDRESS, .ipv6 = true},
               &hello);
    seed_step(NODE_CONFIGURE, SETTING_ROUTER);
    seed_wait(ROUTER_START_MS);
    seed_open(network);
    seed_bytes(ENTRY_PACKET, 0, buf_blob(&hello));
}

struct traffic {
    const char *name;
    enum served_resource network;
    const char *client, *allowed, *refused;
};

static void seed_traffic(const struct traffic *t)
{
    const struct ip_packet request = {t->client, t->allowed, IPPROTO_TCP, .to_port = 80};
    const struct ip_packet reply = {t->allowed, t->client, IPPROTO_UDP, .from_port = 80};
    AUTO_BUF(expected, SIZE_MAX);
    join_network(t->network);
    seed_packet(ENTRY_PACKET, &request);
    seed_packet(SUBNET_PACKET, &reply);
    seed_datagram(&(struct ip_packet){t->client, t->allowed, .protocol = IPPROTO_ICMP});
    CLIENT_SENDS(t->client, t->allowed, IPPROTO_ICMP, .quoted = &reply);
    SUBNET_SENDS(t->allowed, t->client, IPPROTO_ICMP, .quoted = &request);
    buf_add_str(&expected, "subnet tcp|client udp|subnet icmp|subnet icmp|client icmp|");

    CLIENT_SENDS(t->client, t->refused, IPPROTO_TCP, .to_port = 80);
    CLIENT_SENDS(t->client, t->refused, IPPROTO_UDP, .to_port = 80);
    SUBNET_SENDS(t->refused, t->client, IPPROTO_TCP, .is_ack = true);
    buf_addf(&expected, "client tcp %s|client icmp %s|client tcp", t->refused, t->refused);
    seed_step(ENTRY_CONFIRM, 0);
    seed_step(ENTRY_END, 0);
    seed_finish(t->name, buf_cstr(&expected));
}

static void seed_packets(void)
{
    uint8_t address[16];
    char client_ipv6[INET6_ADDRSTRLEN];
    ip6_tunnel_address(CLIENT_ADDRESS, address);
    CHECK(inet_ntop(AF_INET6, address, client_ipv6, sizeof client_ipv6) != NULL);
    const struct traffic rows[] = {
        {"route-policy", SERVED_SUBNET, CLIENT_IPV4, "10.20.1.1", "10.20.7.1"},
        {"access-rules", SERVED_FILTERED_SUBNET, CLIENT_IPV4, "10.20.1.1", "10.20.2.1"},
        {"access-rules-ipv6", SERVED_FILTERED_SUBNET, client_ipv6, "fd20::1", "fd20::2"},
        {"exit-node", SERVED_INTERNET, CLIENT_IPV4, "12.0.0.1", "11.0.0.1"},
        {"exit-node-ipv6", SERVED_INTERNET, client_ipv6, "2600::1", "2002::1"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        seed_traffic(&rows[i]);
    }

    join_network(SERVED_FILTERED_SUBNET);
    CLIENT_SENDS(client_ipv6, "fd20::1", IPPROTO_UDP, .to_port = 80, .has_extensions = true);
    seed_finish("extension-headers", "subnet udp");

    join_network(SERVED_INTERNET);
    CLIENT_SENDS(CLIENT_IPV4, "198.18.0.1", IPPROTO_UDP, 1024, 53, .dns_name = "example.com");
    seed_finish("exit-node-dns", "client udp 198.18.0.1");

    seed_step(NODE_CONFIGURE, SETTING_ROUTER);
    SEED_REQUEST(SERVED_SUBNET, 0, .stream = 1, .desk = true);
    seed_finish("subnet-as-desktop", "refused network is not a desktop protocol");

    join_network(SERVED_WIREGUARD_PEER);
    SEED_TEXT(ENTRY_DATA, "\0\0\0"); /* a frame of an unknown type, in two parts */
    SEED_TEXT(ENTRY_DATA, "\2??");
    CLIENT_SENDS(CLIENT_IPV4, "11.0.0.1", IPPROTO_TCP, .to_port = 80);
    seed_finish("wireguard-peer", "PresharedKey|subnet tcp");
}

static void seed_router_changes(void)
{
    join_network(SERVED_SUBNET);
    SEED_MESSAGE(TENURE_ANSWER, vpn_word, .token = 2);
    for (uint64_t verb = VPN_ASK; verb <= VPN_HERE; verb++) {
        SEED_MESSAGE(STANDBY_CALL, vpn_ask, .verb = verb, .vpn_id = NUMBERED_ID(SERVED_SUBNET),
                     .token = 2);
    }
    seed_wait(3000);
    seed_finish("failover", "standby answered|release 10.20.0.0/16");

    join_network(SERVED_FILTERED_SUBNET);
    seed_step(NODE_CONFIGURE, 0);
    seed_open(SERVED_SUBNET);
    seed_finish("subnet-deleted", "forget 10.20.0.0/16|not a router");

    join_network(SERVED_SUBNET);
    SEED_TEXT(NET_HELPER_TEXT, "no 10.20.0.0/16 it has no route");
    SEED_TEXT(NET_HELPER_TEXT, "ipv6 fd20::/64 failed forwarding is off");
    seed_wait(3000);
    seed_finish("rap-net-refuses", "router it has no route");

    join_network(SERVED_SUBNET);
    SEED_TEXT(NET_HELPER_TEXT, "the firewall has failed");
    seed_wait(100);
    seed_finish("rap-net-fails", "router the firewall has failed");
}

void seed_subnets(void)
{
    seed_packets();
    seed_router_changes();
}
