/* The gateway's side of the test packets of `rap doctor` (probe.h). */
#include "node/gateway/gateway_impl.h"

#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "pki/derived/gateway_key.h"
#include "wire/dns.h"
#include "wire/messages/gateway_host.h"

#include <netinet/tcp.h>

void probe_open(struct gateway *g)
{
    uint8_t private_key[PKI_KEY_BYTES];
    g->probe.gateway = g;
    g->probe.address = g->device_network.base + GATEWAY_PROBE_HOST;
    gateway_key_probe(g->secret, private_key, g->probe.public_key);
    pki_wipe(private_key, sizeof private_key);
}

void probe_update_plan(struct gateway *g)
{
    struct gateway_plan plan = {.version = GATEWAY_PLAN_VERSION,
                                .devices = g->device_network,
                                .services = g->service_network};
    struct errmsg em = ERRMSG_INIT;
    text_copy(plan.endpoint, sizeof plan.endpoint, g->settings.endpoint);
    for (const struct gateway_service *s = g->services; s < g->services + g->service_count; s++) {
        plan.forwards_dns |= s->dns != NULL;
        plan.has_exit_node |= vpn_is_internet(s->row.network);
        if (s->address != 0 && s->port != 0 && plan.service_count < GATEWAY_PLAN_TARGETS_MAX) {
            plan.service[plan.service_count].address = s->address;
            plan.service[plan.service_count++].port = s->port;
        } else if (s->subnet.mask != 0 && plan.subnet_count < GATEWAY_PLAN_TARGETS_MAX) {
            plan.subnet[plan.subnet_count++] = s->subnet;
        }
    }
    if (memcmp(&plan, &g->plan, sizeof plan) == 0) {
        return;
    }
    char *path = path_join(g->data_dir, GATEWAY_PLAN_FILE);
    if (file_write_atomic(path, blob_of(&plan, sizeof plan), 0600, &em) == 0) {
        g->plan = plan;
    } else {
        log_warn(LOG_AGENT, "cannot save the gateway's addresses for rap doctor", "why=\"%s\"",
                 em.text);
    }
    free(path);
}

void probe_route_query(const struct gateway *g, struct dns_route *ret)
{
    (void)snprintf(ret->device, sizeof ret->device, GATEWAY_TUN);
    dns_servers_add_ipv4(&ret->servers, g->probe.address);
}

static void answer_query(struct gateway *g, const struct flow *reply, struct blob message)
{
    uint8_t packet[FLOW_UDP_HEAD_BYTES + DNS_MESSAGE_MAX];
    struct dns_query query;
    if (dns_parse_query(message.data, message.len, &query)) {
        const size_t size = dns_build_response(message.data, &query, DNS_NXDOMAIN, 0,
                                               packet + FLOW_UDP_HEAD_BYTES);
        flow_put_udp_head(reply, size, packet);
        dispatch_write(g, blob_of(packet, FLOW_UDP_HEAD_BYTES + size));
    }
}

bool probe_take_packet(struct gateway *g, struct blob packet, const struct flow *flow)
{
    const struct flow reply = {.from = flow->to,
                               .to = flow->from,
                               .from_port = flow->to_port,
                               .to_port = flow->from_port,
                               .id = g->probe.next_ip_id++};
    uint8_t answer[FLOW_TCP_BYTES];
    if (flow->to == gateway_dns_address(g)) {
        return false;
    }
    if (flow->from == gateway_listener_address(g)) {
        answer_query(g, &reply, flow_udp_payload(packet));
    } else if (ipv4_opens_connection(packet) && vpn_network_has(&g->service_network, flow->to)) {
        dispatch_write(g, packet);
    } else if (ipv4_opens_connection(packet)) {
        flow_put_tcp(&reply, &(struct flow_tcp){.flags = TH_SYN | TH_ACK}, answer);
        dispatch_write(g, blob_of(answer, sizeof answer));
    }
    return true;
}
