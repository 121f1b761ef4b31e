#include "agent/vpn/exit_dns.h"

#include "base/log.h"
#include "vpn/dns/forwarder.h"
#include "vpn/packets.h"
#include "wire/limits.h"

#include <netinet/ip.h>
#include <netinet/udp.h>

#define CLIENTS_MAX 1024
#define CLIENTS_PER_HOST_MAX 128
#define TIMEOUT_MS 4000 /* the C library waits for 5 s */
#define REREAD_MS 500
#define HOP_LIMIT 64

struct exit_dns {
    uv_loop_t *loop;
    struct dns_forwarder *forwarder;
    uint16_t port;
    struct resolv_conf host;
    uint64_t reread_at_ms;
    void *data;
    exit_dns_send_cb send;
};

/* The servers may trust this host with zone transfers and dynamic updates, so only lookups reach them. */
static bool on_route(void *data, const struct dns_request *request, struct dns_route *ret)
{
    struct exit_dns *d = data;
    if (uv_now(d->loop) >= d->reread_at_ms) {
        d->reread_at_ms = uv_now(d->loop) + REREAD_MS;
        resolv_conf_read(&d->host);
    }
    if (request->lookup) {
        ret->servers = d->host.servers;
    }
    ret->timeout_ms = TIMEOUT_MS;
    return true;
}

/* RFC 1071 */
static uint16_t header_checksum(const struct iphdr *ip)
{
    uint16_t words[sizeof *ip / 2];
    uint32_t sum = 0;
    memcpy(words, ip, sizeof words);
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        sum += words[i];
    }
    sum = (sum & UINT16_MAX) + (sum >> 16);
    return (uint16_t)~(sum + (sum >> 16));
}

/* IPv4 allows UDP without a checksum, and the tunnel is authenticated. */
static void on_response(void *data, const struct addr *client, struct blob response)
{
    const struct exit_dns *d = data;
    uint32_t address = 0;
    CHECK(addr_ipv4(client, &address));
    const size_t udp_bytes = sizeof(struct udphdr) + response.len;
    const struct udphdr udp = {.source = htons(DNS_PORT),
                               .dest = htons(addr_port(client)),
                               .len = htons((uint16_t)udp_bytes)};
    struct iphdr ip = {.version = 4,
                       .ihl = sizeof ip / 4,
                       .tot_len = htons((uint16_t)(sizeof ip + udp_bytes)),
                       .id = udp.dest,
                       .ttl = HOP_LIMIT,
                       .protocol = IPPROTO_UDP,
                       .saddr = htonl(VPN_DNS),
                       .daddr = htonl(address)};
    ip.check = header_checksum(&ip);
    const size_t ip_at = PACKETS_HEAD + PACKETS_VNET, len = ip_at + sizeof ip + udp_bytes;
    uint8_t *frame = xcalloc(1, len);
    memcpy(frame + ip_at, &ip, sizeof ip);
    memcpy(frame + ip_at + sizeof ip, &udp, sizeof udp);
    memcpy(frame + len - response.len, response.data, response.len);
    d->send(d->data, address, frame, len);
    free(frame);
}

bool exit_dns_parse_packet(struct blob packet, uint32_t *ret_client, uint16_t *ret_port,
                           struct blob *ret_query)
{
    struct iphdr ip;
    struct udphdr udp;
    uint32_t from, to;
    if (!ipv4_ends(packet, &from, &to) || to != VPN_DNS) {
        return false;
    }
    memcpy(&ip, packet.data + PACKETS_VNET, sizeof ip);
    const size_t udp_at = PACKETS_VNET + (size_t)ip.ihl * 4;
    if (ip.protocol != IPPROTO_UDP || (ntohs(ip.frag_off) & (IP_MF | IP_OFFMASK)) != 0 ||
        packet.len <= udp_at + sizeof udp) {
        return false;
    }
    memcpy(&udp, packet.data + udp_at, sizeof udp);
    if (ntohs(udp.dest) != DNS_PORT || ntohs(udp.len) != packet.len - udp_at) {
        return false;
    }
    *ret_client = from;
    *ret_port = ntohs(udp.source);
    *ret_query = blob_of(packet.data + udp_at + sizeof udp, packet.len - udp_at - sizeof udp);
    return true;
}

bool exit_dns_take(struct exit_dns *d, struct blob packet)
{
    uint32_t address;
    uint16_t port;
    struct blob query;
    if (!exit_dns_parse_packet(packet, &address, &port, &query)) {
        return false;
    }
    const struct sockaddr_in in = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(address)}};
    struct addr client = {.len = sizeof in};
    memcpy(&client.ss, &in, sizeof in);
    dns_forwarder_submit(d->forwarder, &client, query);
    return true;
}

struct exit_dns *exit_dns_new(uv_loop_t *loop, void *data, exit_dns_send_cb send)
{
    struct errmsg em = ERRMSG_INIT;
    struct exit_dns *d = xcalloc(1, sizeof *d);
    *d = (struct exit_dns){.loop = loop, .data = data, .send = send};
    d->forwarder = dns_forwarder_new(
        &(struct dns_forwarder_config){.loop = loop,
                                       .clients_max = CLIENTS_MAX,
                                       .clients_per_host_max = CLIENTS_PER_HOST_MAX,
                                       .data = d,
                                       .route = on_route,
                                       .respond = on_response});
    if (dns_forwarder_listen(d->forwarder, DNS_LISTEN_TCP_LOOPBACK, &d->port, &em) != 0) {
        log_warn(LOG_AGENT, "DNS over TCP uses only the first IPv4 server", "why=\"%s\"", em.text);
    }
    return d;
}

uint16_t exit_dns_port(const struct exit_dns *d)
{
    return d->port;
}

void exit_dns_free(struct exit_dns *d)
{
    if (d != NULL) {
        dns_forwarder_free(d->forwarder);
        free(d);
    }
}
