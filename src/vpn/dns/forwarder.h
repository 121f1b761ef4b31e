/* A DNS forwarder without a cache, for split DNS on a client and for the clients of an exit node.
 *
 * A query is forwarded over the protocol that it arrived on. It gets SERVFAIL if no server answers or the forwarder is
 * full, because silence makes resolvers try other servers. A server that answered in place of the first is asked first
 * for a while.
 *
 * The pending queries of one host for one list of servers form a queue. A full forwarder first closes the TCP connection that has
 * been idle longest, and then fails the oldest query of the longest queue. Silent servers therefore delay only their own names. */
#ifndef RAP_VPN_DNS_FORWARDER_H
#define RAP_VPN_DNS_FORWARDER_H

#include "vpn/dns/exchange.h"

struct dns_request {
    const char *name; /* as in struct dns_query; "" if the message is not a standard query */
    const struct addr *client;
    bool tcp;
    bool lookup; /* a standard query, other than a zone transfer */
    const struct addr
        *original; /* the server that a redirected TCP connection was meant for, or NULL */
};

struct dns_forwarder_config {
    uv_loop_t *loop;
    size_t clients_max;              /* pending UDP queries plus TCP connections */
    size_t clients_per_host_max;     /* the same, for one source address */
    size_t queries_per_upstream_max; /* in one queue; 0: no limit of its own */
    void *data;
    /* Fills the zeroed route. Returns false if the name does not exist. */
    bool (*route)(void *data, const struct dns_request *request, struct dns_route *ret);
    /* Delivers the response to a query of dns_forwarder_submit. */
    void (*respond)(void *data, const struct addr *client, struct blob response);
};

struct dns_forwarder;

struct dns_forwarder *dns_forwarder_new(const struct dns_forwarder_config *cfg);
/* Accepts NULL. No callback follows. The loop must run once more to release the memory. */
void dns_forwarder_free(struct dns_forwarder *f);

enum dns_listeners {
    DNS_LISTEN_TCP_LOOPBACK,
    DNS_LISTEN_ALL, /* UDP and TCP, on 127.0.0.1 and on every IPv6 address: the firewall must guard the port */
};
/* Listens on a free port. Call it once. */
int dns_forwarder_listen(struct dns_forwarder *f, enum dns_listeners which, uint16_t *ret_port,
                         struct errmsg *em);
/* Takes over a non-blocking TCP connection that the caller accepted. */
void dns_forwarder_adopt(struct dns_forwarder *f, int fd, const struct addr *client);
/* Forwards a UDP query that arrived by other means than a listener. `respond` may run inside this call. */
void dns_forwarder_submit(struct dns_forwarder *f, const struct addr *client, struct blob query);

#endif
