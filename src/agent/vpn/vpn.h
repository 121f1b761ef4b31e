/* Networks that this node may lead to. One node at a time does (vpn/tenure.h); the others have their tunnel ready.
 *
 *   configuration ── vpn.c: whose turn it is ── host.c, rap-net: device, address, firewall
 *                      │                              │ descriptor
 *   people's streams ──┴── switch.c ──────────────────┴── the network */
#ifndef RAP_AGENT_VPN_VPN_H
#define RAP_AGENT_VPN_VPN_H

#include "agent/config.h"
#include "agent/secret/secret.h"
#include "stream/duct.h"
#include "fabric/fabric.h"
#include "wire/messages/access_msg.h"

struct vpns;

typedef void (*vpns_answered)(void *data, int rc, struct blob answer);

struct vpns_config {
    uv_loop_t *loop;
    struct fabric *fabric;
    struct uuid node_id;
    struct secret_source secrets; /* keys of WireGuard */
    void *data;
    /* An encoded vpn_ask to the leader; cb exactly once, never inside this call. Otherwise an error, and cb is not called. */
    int (*ask)(void *data, struct blob ask, vpns_answered cb, void *cb_data);
};
struct vpns *vpns_open(const struct vpns_config *cfg);
/* may: the node may serve people. cfg NULL: it is told of no network. */
void vpns_configure(struct vpns *v, const struct config *cfg, bool may);
/* Another node asks: a vpn_ask of the service "vpn.word", which is answered. */
void vpns_heard(struct vpns *v, struct fabric_request *rq, struct blob body);
/* Somebody with this lease comes in: what their stream is to be plugged into, at once. */
int vpns_join(struct vpns *v, const struct config_lease *l, struct duct_plug **ret,
              struct errmsg *em);
/* As vswitch_class (agent/vpn/switch.h). */
unsigned vpns_class(const struct vpns *v, const struct uuid *entry_node_id);
/* The state of this node as an exit node, or as a subnet router. An active gateway and a ready standby both count as running. */
enum service_state vpns_service_state(const struct vpns *v, bool exit_node,
                                      const char **ret_detail);
/* Writes a list with the state of each network's IPv6 part on this host, for the node's status. */
void vpns_put_ipv6_status(const struct vpns *v, struct mp_writer *w);
void vpns_counts(const struct vpns *v, uint32_t *ret_all, uint32_t *ret_running);
/* Says that it stops, so that another node can begin at once. cb on a later turn. */
void vpns_close(struct vpns *v, void (*cb)(void *data), void *data);

#endif
