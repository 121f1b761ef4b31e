#include "node/doctor/gateway_probe.h"

#include "base/net/interface.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/rng.h"
#include "node/gateway/packet.h"
#include "pki/derived/gateway_key.h"
#include "wire/dns.h"
#include "wire/messages/gateway_host.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#define MESSAGE_MAX_BYTES 2048
#define FIRST_SOURCE_PORT 32768

static int read_plan(const char *data_dir, struct gateway_plan *ret, struct errmsg *em)
{
    char *path = path_join(data_dir, GATEWAY_PLAN_FILE);
    AUTO_BUF(file, 2 * sizeof *ret);
    int rc = file_read(path, &file, em);
    if (rc == 0 && file.len == sizeof *ret) {
        memcpy(ret, file.data, sizeof *ret);
        ret->endpoint[sizeof ret->endpoint - 1] = '\0';
    }
    if (rc == 0 && (ret->version != GATEWAY_PLAN_VERSION ||
                    !wireguard_endpoint_is_valid(blob_str(ret->endpoint)) ||
                    ret->service_count > GATEWAY_PLAN_TARGETS_MAX ||
                    ret->subnet_count > GATEWAY_PLAN_TARGETS_MAX)) {
        rc = errmsg_set(em, -ERR_UNSUPPORTED, "%s is damaged, or from another version", path);
    }
    free(path);
    return rc;
}

/* A peer has one session at a time, so two doctors would take each other's answers. */
static int load_keys(struct gateway_probe *p, const char *data_dir, struct errmsg *em)
{
    char *path = path_join(data_dir, GATEWAY_KEY_FILE);
    struct pki_key *secret = NULL;
    const int rc = pki_key_load(path, NULL, &secret, em);
    if (rc == 0) {
        gateway_key_wireguard(secret, p->session.private_key, p->session.responder);
        gateway_key_probe(secret, p->session.private_key, p->session.public_key);
        p->lock = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (p->lock >= 0) {
        (void)flock(p->lock, LOCK_EX); /* a single doctor works without the lock */
    }
    pki_key_free(secret);
    free(path);
    return rc;
}

int gateway_probe_open(struct gateway_probe *p, const char *data_dir, struct errmsg *em)
{
    uint8_t initiation[WIREGUARD_INITIATION_BYTES];
    *p = (struct gateway_probe){.socket = -1, .lock = -1};
    if (interface_index(GATEWAY_WIREGUARD) == 0) {
        return errmsg_set(em, -ERR_UNREACHABLE,
                          "this network namespace has no interface " GATEWAY_WIREGUARD);
    }
    int rc = read_plan(data_dir, &p->plan, em);
    rc = rc != 0 ? rc : load_keys(p, data_dir, em);
    if (rc != 0) {
        return rc;
    }
    if (!wireguard_initiate(&p->session, 0, initiation)) {
        return errmsg_set(em, -ERR_UNSUPPORTED, "OpenSSL does not offer WireGuard's algorithms");
    }
    p->address = p->plan.devices.base + GATEWAY_PROBE_HOST;
    p->port = (uint16_t)strtoul(strrchr(p->plan.endpoint, ':') + 1, NULL, 10);
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(p->port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    p->socket = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (p->socket < 0 || connect(p->socket, (const struct sockaddr *)&to, sizeof to) != 0) {
        return errmsg_set(em, -ERR_IO, "cannot open a socket to 127.0.0.1: %s", strerror(errno));
    }
    return 0;
}

void gateway_probe_close(struct gateway_probe *p)
{
    if (p->socket >= 0) {
        (void)close(p->socket);
    }
    if (p->lock >= 0) {
        (void)close(p->lock);
    }
    pki_wipe(&p->session, sizeof p->session);
}

/* Returns an empty message at the deadline. */
static struct blob receive_message(const struct gateway_probe *p, uint64_t deadline_ms,
                                   uint8_t out[MESSAGE_MAX_BYTES])
{
    for (uint64_t now_ms = clock_mono_ms(); now_ms < deadline_ms; now_ms = clock_mono_ms()) {
        struct pollfd readable = {.fd = p->socket, .events = POLLIN};
        const ssize_t n = poll(&readable, 1, (int)(deadline_ms - now_ms)) == 1
                              ? recv(p->socket, out, MESSAGE_MAX_BYTES, 0)
                              : 0;
        if (n > 0) {
            return blob_of(out, (size_t)n);
        }
    }
    return blob_of(NULL, 0);
}

/* A packet that cannot be sent shows as a missing answer. */
static void send_packet(struct gateway_probe *p, const uint8_t *packet, size_t size)
{
    uint8_t message[MESSAGE_MAX_BYTES];
    wireguard_encrypt(&p->session, blob_of(packet + PACKETS_VNET, size - PACKETS_VNET), message);
    (void)send(p->socket, message, size - PACKETS_VNET + WIREGUARD_OVERHEAD_BYTES, 0);
}

/* Returns the next packet that answers the flow, or an empty one at the deadline. */
static struct blob receive_reply(const struct gateway_probe *p, const struct flow *sent,
                                 uint64_t deadline_ms,
                                 uint8_t out[PACKETS_VNET + MESSAGE_MAX_BYTES])
{
    uint8_t bytes[MESSAGE_MAX_BYTES];
    struct blob message;
    memset(out, 0, PACKETS_VNET);
    while ((message = receive_message(p, deadline_ms, bytes)).len > 0) {
        const uint8_t *ip = out + PACKETS_VNET;
        const size_t padded = wireguard_decrypt(&p->session, message, out + PACKETS_VNET);
        const size_t size = padded < 4 ? 0 : (size_t)(ip[2] << 8 | ip[3]);
        struct flow flow;
        if (size <= padded && flow_read(blob_of(out, PACKETS_VNET + size), &flow) &&
            flow.protocol == sent->protocol && flow.from == sent->to &&
            flow.from_port == sent->to_port && flow.to_port == sent->from_port) {
            return blob_of(out, PACKETS_VNET + size);
        }
    }
    return blob_of(NULL, 0);
}

static bool shake_hands(struct gateway_probe *p, uint64_t deadline_ms)
{
    uint8_t bytes[MESSAGE_MAX_BYTES];
    struct blob message;
    CHECK(wireguard_initiate(&p->session, clock_host_ms(), bytes));
    (void)send(p->socket, bytes, WIREGUARD_INITIATION_BYTES, 0);
    do {
        message = receive_message(p, deadline_ms, bytes);
    } while (message.len > 0 && !wireguard_take_response(&p->session, message));
    return message.len > 0;
}

/* Neither name exists. The gateway answers SERVFAIL if its forwarder gets no response. */
static bool look_up(struct gateway_probe *p, struct flow *flow, const char *name,
                    uint64_t deadline_ms)
{
    uint8_t packet[PACKETS_VNET + MESSAGE_MAX_BYTES];
    const size_t size = dns_build_query(flow->id, name, packet + FLOW_UDP_HEAD_BYTES);
    flow->protocol = IPPROTO_UDP;
    flow_put_udp_head(flow, size, packet);
    send_packet(p, packet, FLOW_UDP_HEAD_BYTES + size);
    const struct blob reply = receive_reply(p, flow, deadline_ms, packet);
    const struct blob response = reply.len == 0 ? reply : flow_udp_payload(reply);
    return response.len >= DNS_HEADER_BYTES && (response.data[3] & 15) == DNS_NXDOMAIN;
}

/* A firewall may answer with a reset too, so only a SYN-ACK, and data from the listener, count as success. */
static bool open_connection(struct gateway_probe *p, const struct flow *flow, bool to_listener,
                            uint64_t deadline_ms)
{
    uint8_t packet[PACKETS_VNET + MESSAGE_MAX_BYTES];
    struct flow_tcp own = {.sequence = (uint32_t)rng_u64(), .flags = TH_SYN}, theirs;
    flow_put_tcp(flow, &own, packet);
    send_packet(p, packet, FLOW_TCP_BYTES);
    struct blob reply = receive_reply(p, flow, deadline_ms, packet);
    if (reply.len == 0 || ((theirs = flow_read_tcp(reply)).flags & TH_SYN) == 0) {
        return false;
    }
    if (!to_listener) {
        return true;
    }
    own = (struct flow_tcp){
        .sequence = own.sequence + 1, .acknowledgement = theirs.sequence + 1, .flags = TH_ACK};
    flow_put_tcp(flow, &own, packet);
    send_packet(p, packet, FLOW_TCP_BYTES);
    reply = receive_reply(p, flow, deadline_ms, packet);
    return reply.len > 0 && (flow_read_tcp(reply).flags & TH_PUSH) != 0;
}

bool gateway_probe_try(struct gateway_probe *p, const struct probe_target *target,
                       unsigned timeout_ms)
{
    const uint64_t deadline_ms = clock_mono_ms() + timeout_ms;
    struct flow flow = {.from = p->address,
                        .to = target->address,
                        .from_port = (uint16_t)(rng_u64() | FIRST_SOURCE_PORT),
                        .to_port = target->port,
                        .id = (uint16_t)rng_u64(),
                        .protocol = IPPROTO_TCP};
    switch (target->kind) {
        case PROBE_HANDSHAKE:
            return shake_hands(p, deadline_ms);
        case PROBE_DNS:
            return look_up(p, &flow, "doctor.rap", deadline_ms);
        case PROBE_SUBNET_DNS:
            return look_up(p, &flow, "doctor.invalid", deadline_ms);
        case PROBE_DNS_TCP:
        case PROBE_SERVICE:
            return open_connection(p, &flow, true, deadline_ms);
        case PROBE_SUBNET:
        case PROBE_OWN_ADDRESS:
        case PROBE_EXIT_NODE:
            return open_connection(p, &flow, false, deadline_ms);
    }
    return false;
}
