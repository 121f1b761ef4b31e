#include "net_helper/exit/sockets.h"

#include "net_helper/netlink.h"

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>

#define PORTS 65536
#define PASSES_MAX 8
#define STATE(name) (1u << (name))
#define CONNECTED (STATE(TCP_ESTABLISHED) | STATE(TCP_SYN_SENT) | STATE(TCP_CLOSE_WAIT))

struct abort {
    bool (*selects)(const struct connection *c, const void *data);
    const void *data;
    uint8_t protocol;
    unsigned count;
};

static bool is_server_port[PORTS];

static void dump(uint8_t protocol, uint32_t states, mnl_cb_t found, void *data)
{
    static const uint8_t families[] = {AF_INET, AF_INET6};
    for (size_t i = 0; i < sizeof families; i++) {
        union netlink_request q;
        struct inet_diag_req_v2 *r = netlink_begin(&q, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, sizeof *r);
        /* With INET_DIAG_TCLASS, the kernel also reports INET_DIAG_CLASS_ID, which defaults to the priority. */
        *r = (struct inet_diag_req_v2){.sdiag_family = families[i],
                                       .sdiag_protocol = protocol,
                                       .idiag_ext = 1u << (INET_DIAG_TOS - 1) |
                                                    1u << (INET_DIAG_TCLASS - 1),
                                       .idiag_states = states};
        (void)netlink_send(NETLINK_SOCK_DIAG, &q, found, data); /* see the header */
    }
}

static int on_server(const struct nlmsghdr *message, void *data)
{
    const struct inet_diag_msg *m = mnl_nlmsg_get_payload(message);
    (void)data;
    is_server_port[ntohs(m->id.idiag_sport)] = true;
    return MNL_CB_OK;
}

/* The state of an unconnected UDP socket is TCP_CLOSE. */
static void find_servers(uint8_t protocol)
{
    memset(is_server_port, 0, sizeof is_server_port);
    dump(protocol, protocol == IPPROTO_TCP ? STATE(TCP_LISTEN) : STATE(TCP_CLOSE), on_server, NULL);
}

void sockets_list_tcp_listeners(void (*found)(uint16_t port, void *data), void *data)
{
    find_servers(IPPROTO_TCP);
    for (size_t port = 0; port < PORTS; port++) {
        if (is_server_port[port]) {
            found((uint16_t)port, data);
        }
    }
}

static struct in6_addr address_of(uint8_t family, const uint32_t words[4])
{
    struct in6_addr address = {.s6_addr = {[10] = 0xff, [11] = 0xff}};
    if (family == AF_INET) {
        address.s6_addr32[3] = words[0];
    } else {
        memcpy(&address, words, sizeof address);
    }
    return address;
}

static int on_connection(const struct nlmsghdr *message, void *data)
{
    struct abort *abort = data;
    const struct inet_diag_msg *m = mnl_nlmsg_get_payload(message);
    const struct connection c = {
        .source = address_of(m->idiag_family, m->id.idiag_src),
        .destination = address_of(m->idiag_family, m->id.idiag_dst),
        .priority = netlink_number(netlink_attribute(message, sizeof *m, INET_DIAG_CLASS_ID)),
        .tos = netlink_number(netlink_attribute(message, sizeof *m, INET_DIAG_TOS))};
    if (!is_server_port[ntohs(m->id.idiag_sport)] && abort->selects(&c, abort->data)) {
        union netlink_request q;
        struct inet_diag_req_v2 *r = netlink_begin(&q, SOCK_DESTROY, 0, sizeof *r);
        *r = (struct inet_diag_req_v2){
            .sdiag_family = m->idiag_family, .sdiag_protocol = abort->protocol, .id = m->id};
        abort->count += netlink_send(NETLINK_SOCK_DIAG, &q, NULL, NULL) == 0;
    }
    return MNL_CB_OK;
}

void sockets_abort_outgoing(bool (*selects)(const struct connection *c, const void *data),
                            const void *data)
{
    static const uint8_t protocols[] = {IPPROTO_TCP, IPPROTO_UDP};
    for (size_t i = 0; i < sizeof protocols; i++) {
        struct abort abort = {
            .selects = selects, .data = data, .protocol = protocols[i], .count = 1};
        find_servers(protocols[i]);
        /* A dump can skip sockets when others are removed meanwhile. */
        for (unsigned pass = 0; pass < PASSES_MAX && abort.count > 0; pass++) {
            abort.count = 0;
            dump(protocols[i], CONNECTED, on_connection, &abort);
        }
    }
}
