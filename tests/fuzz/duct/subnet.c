/* The node's subnet router, and the mocks around it: rap-net with its TUN device, the leader and a standby router. */
#include "fuzz/duct/scene.h"
#include "fuzz/support/ip_packet.h"

#include "agent/vpn/vpn.h"
#include "base/text.h"
#include "vpn/dns/forwarder.h"
#include "vpn/net_helper.h"
#include "vpn/packets.h"
#include "wire/messages/vpn_msg.h"

WRAPPED(net_helper_try);
WRAPPED(net_helper_answer);
WRAPPED(tun_begin);
WRAPPED(resolv_conf_read);
WRAPPED(dns_forwarder_listen);
WRAPPED(fabric_call_start);
WRAPPED(fabric_request_peer);
WRAPPED(fabric_answer);

static struct vpns *router;
static struct mock_socket net_helper, tun_device;
static struct buf tenure_answer = {.max = SIZE_MAX};

/* --- rap-net --- */

int __wrap_net_helper_try(const char *what, struct errmsg *em)
{
    (void)what;
    (void)em;
    return mock_socket_pair(&net_helper, SOCK_SEQPACKET);
}

int __wrap_net_helper_answer(int fd, int *ret_fd, char *ret, size_t size, struct errmsg *em)
{
    (void)fd;
    (void)em;
    *ret_fd = mock_socket_pair(&tun_device, SOCK_DGRAM);
    text_copy(ret, size, blob_str("rap0"));
    return 1;
}

int __wrap_tun_begin(int fd, struct errmsg *em)
{
    (void)fd;
    (void)em;
    return 0;
}

static void answer_as_net_helper(struct blob request)
{
    static const char *const answers[][2] = {{"ipv6 add fd20::/64", "ipv6 fd20::/64 on"},
                                             {"ipv6 add 2000::/3", "ipv6 2000::/3 on"},
                                             {"exit-dns 53", "ok exit-dns"}};
    fuzz_observe_bytes("rap-net", request);
    for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
        if (blob_equal(request, blob_str(answers[i][0]))) {
            mock_socket_send(&net_helper, blob_str(answers[i][1]));
        }
    }
}

/* A client can neither use a source outside the tunnel nor bypass the route policy. */
static void check_forwarded_packet(struct blob packet)
{
    const uint8_t *from6, *to6;
    uint32_t from, to;
    ip_packet_observe("subnet", packet);
    if (ipv4_ends(packet, &from, &to)) {
        CHECK((from & VPN_INNER_MASK) == VPN_INNER && !vpn_network_has(&REFUSED_NETWORK, to));
    } else {
        CHECK(ipv6_ends(packet, &from6, &to6) && ip6_prefix_has(&ip6_tunnel_range, from6));
    }
}

bool mock_subnet_receive(void)
{
    bool received = false;
    for (struct blob request; mock_socket_receive(&net_helper, &request); received = true) {
        answer_as_net_helper(request);
    }
    for (struct blob packet; mock_socket_receive(&tun_device, &packet); received = true) {
        check_forwarded_packet(packet);
    }
    return received;
}

void step_subnet_packet(const struct script_step *step)
{
    mock_socket_send(&tun_device, step->payload);
}

void step_net_helper_text(const struct script_step *step)
{
    mock_socket_send(&net_helper, step->payload);
}

/* --- DNS. Without servers, the exit node sends no query, and answers with SERVFAIL. --- */

void __wrap_resolv_conf_read(struct resolv_conf *ret)
{
    *ret = (struct resolv_conf){.servers.count = 0};
}

int __wrap_dns_forwarder_listen(struct dns_forwarder *f, enum dns_listeners which,
                                uint16_t *ret_port, struct errmsg *em)
{
    (void)f;
    (void)which;
    (void)em;
    *ret_port = DNS_PORT;
    return 0;
}

/* --- the leader and the standby router --- */

static int ask_leader(void *data, struct blob ask, vpns_answered cb, void *cb_data)
{
    (void)data;
    (void)ask;
    scene_answer_later(cb, cb_data, buf_blob(&tenure_answer));
    return 0;
}

static void complete_call(void *data, int rc, struct blob answer)
{
    struct fabric_call *call = data;
    call->cb(call, rc, answer);
}

int __wrap_fabric_call_start(struct fabric *f, struct fabric_call *call, const struct uuid *to,
                             const char *service, struct blob body, uint32_t deadline_ms,
                             fabric_call_cb cb)
{
    (void)f;
    (void)service;
    (void)deadline_ms;
    CHECK(uuid_equal(to, &STANDBY_NODE_ID));
    call->cb = cb;
    return ask_leader(NULL, body, complete_call, call);
}

struct fabric_request {
    struct fabric_peer peer;
    unsigned answers;
};

const struct fabric_peer *__wrap_fabric_request_peer(const struct fabric_request *rq)
{
    return &rq->peer;
}

void __wrap_fabric_answer(struct fabric_request *rq, int rc, struct blob body)
{
    (void)body;
    rq->answers++;
    fuzz_observe("standby %s", rc == 0 ? "answered" : "refused");
}

void step_standby_call(const struct script_step *step)
{
    struct fabric_request rq = {.peer.identity.node_id = STANDBY_NODE_ID};
    vpns_heard(router, &rq, step->payload);
    CHECK(rq.answers == 1);
}

void step_tenure_answer(const struct script_step *step)
{
    buf_clear(&tenure_answer);
    buf_add(&tenure_answer, step->payload.data, step->payload.len);
}

/* --- the router --- */

void scene_router_open(void)
{
    buf_clear(&tenure_answer);
    msg_encode(&vpn_word_desc, &(struct vpn_word){.token = 1, .yes = true, .owner = true},
               &tenure_answer);
    router = vpns_open(
        &(struct vpns_config){.loop = &scene.loop, .node_id = SERVING_NODE_ID, .ask = ask_leader});
}

void scene_router_configure(void)
{
    vpns_configure(router, &scene.config, (scene.settings & SETTING_CUT_OFF) == 0);
}

int scene_router_join(void *data, const struct config_lease *l, struct duct_plug **ret,
                      struct errmsg *em)
{
    (void)data;
    return vpns_join(router, l, ret, em);
}

static void observe_router_status(void)
{
    const char *detail;
    struct mp_writer w;
    AUTO_BUF(ipv6, SIZE_MAX);
    const bool runs = vpns_service_state(router, false, &detail) == SERVICE_RUNNING;
    fuzz_observe("router %s", runs ? "running" : detail);
    mp_writer_init(&w, &ipv6);
    vpns_put_ipv6_status(router, &w);
    fuzz_observe_bytes("IPv6", buf_blob(&ipv6));
}

void scene_router_close(void)
{
    observe_router_status();
    vpns_close(router, NULL, NULL);
    router = NULL;
    mock_socket_close(&net_helper);
    mock_socket_close(&tun_device);
}
