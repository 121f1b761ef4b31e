/* What vpn.c, host.c and host_ipv6.c share. */
#ifndef RAP_AGENT_VPN_VPN_IMPL_H
#define RAP_AGENT_VPN_VPN_IMPL_H

#include "agent/vpn/switch.h"
#include "agent/vpn/vpn.h"
#include "vpn/tenure.h"

#include <sys/queue.h>

enum vpn_ipv6_state {
    VPN_IPV6_PENDING, /* rap-net has not reported yet, or the network has no IPv6 part */
    VPN_IPV6_ON,
    VPN_IPV6_UNAVAILABLE, /* the host has no IPv6 path, which is normal for an exit node */
    VPN_IPV6_FAILED,
};

struct vpn_ipv6 {
    char text[IP6_PREFIX_TEXT_MAX]; /* "": the network has no IPv6 part */
    struct ip6_prefix prefix;
    bool withheld; /* IPv6 would bypass the route policies of this exit node */
    enum vpn_ipv6_state state;
    char why[VPN_DETAIL_MAX + 1]; /* why it is not on; while it is on, a warning or "" */
};

struct vpn {
    struct vpns *v;
    struct uuid id;
    char name[NAME_MAX_BYTES + 1], text[VPN_NETWORK_MAX_BYTES + 1],
        address[VPN_NETWORK_MAX_BYTES + 1];
    char real[VPN_NETWORK_MAX_BYTES + 1]; /* as this host knows it; `text` is as people do */
    bool bare;                            /* without NAT: its hosts answer by way of `address` */
    struct vpn_network network;
    struct vpn_ipv6 ipv6;
    bool ipv6_only;
    struct vpn_routes routes;
    struct uuid nodes[VPN_NODES_MAX], other[VPN_NODES_MAX]; /* all; all but this one */
    unsigned nodes_count, others_count;
    uint64_t configured; /* the token that the configuration had */
    struct tenure tenure;
    bool asked;                   /* by the owner of the token that is known */
    bool runs, ran;               /* now; since it is ours */
    bool valid;                   /* the network makes sense */
    char why[VPN_DETAIL_MAX + 1]; /* this host does not lead there; "": it can */
    bool trying;                  /* whether that is still so */
    uint64_t again_ms;            /* monotonic: then it is tried, or was not refused */
    bool known;                   /* another node has heard that this one has begun */
    struct uuid begun;            /* another node that has: while people are told so */
    uint64_t asked_ms, wanted_ms, learned_ms, here_ms, told_ms;          /* monotonic */
    char peer[VPN_PEER_MAX + 1], credential[RESOURCE_REF_MAX_BYTES + 1]; /* peer "": none */
    bool peer_asked, peer_up; /* for its keys; rap-net has them */
    bool seen;                /* in the configuration that is being read */
    LIST_ENTRY(vpn) link;
};

struct vpns {
    struct vpns_config cfg;
    LIST_HEAD(, vpn) all;
    struct vswitch *sw;
    uv_timer_t timer;
    bool may;
    int helper; /* -1: none */
    int asked;  /* one that has not made the tunnel yet; -1: none */
    char why[VPN_DETAIL_MAX + 1];
    uint64_t helper_ms;
    bool dns_port_sent;     /* on this connection to rap-net */
    bool has_public_subnet; /* in IPv4, enabled or not */
    int unread_bytes;       /* of the requests to rap-net, when last measured */
    uint64_t read_ms;       /* when rap-net last read a request, or had none to read */
    unsigned questions;     /* under way */
    unsigned open;
    bool closing;
    void (*close_cb)(void *data);
    void *close_data;
};

/* vpn.c */
struct vpn *vpns_find(const struct vpns *v, const struct uuid *id);
/* Returns why this host cannot route the network, or "". */
const char *vpn_problem(const struct vpn *n);
/* To be called when a question has its answer. */
void vpns_maybe_closed(struct vpns *v);

/* host.c */
/* At each tick: starts rap-net where there is none, and reads what it says. */
void vpn_host_look(struct vpns *v);
void vpn_host_hang_up(struct vpns *v);
/* Returns false if the connection to rap-net is closed. A renewal is dropped if the queue is full. */
bool vpn_host_send(struct vpns *v, const char *request, bool renewal);
void vpn_host_prepare(struct vpn *n);
void vpn_host_try_again(struct vpn *n, uint64_t now_ms);
/* The host leads to the network for so long from now. */
void vpn_host_hold(struct vpn *n, int64_t left_ms);
/* It does not any more; forget: nor will it. */
void vpn_host_let_go(struct vpn *n, bool forget);

/* host_ipv6.c; host.c calls these from the functions with the same purpose. */
/* Call it before the other requests of a connection. */
void vpn_ipv6_send_link_policy(struct vpns *v);
void vpn_ipv6_hang_up(struct vpns *v);
void vpn_ipv6_prepare(struct vpn *n);
/* left_ms 0 releases the network. */
void vpn_ipv6_hold(const struct vpn *n, int64_t left_ms);
void vpn_ipv6_forget(struct vpn *n);
/* Takes all IPv4 subnets of this node. */
void vpn_ipv6_set_subnets(struct vpns *v, const struct vpn_network *all, size_t count);
/* Returns true if this message of rap-net was about IPv6. */
bool vpn_ipv6_take_answer(struct vpns *v, const char *text);

#endif
