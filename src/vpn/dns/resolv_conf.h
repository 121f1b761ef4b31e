/* The host's DNS servers and search domains, as resolv.conf(5) lists them. */
#ifndef RAP_VPN_DNS_RESOLV_CONF_H
#define RAP_VPN_DNS_RESOLV_CONF_H

#include "base/buf.h"
#include "base/net/addr.h"

#define DNS_PORT 53
#define DNS_SERVERS_MAX 6
#define RESOLV_CONF_SEARCH_MAX 16

struct dns_servers {
    size_t count;
    struct addr at[DNS_SERVERS_MAX];
};

struct resolv_conf {
    struct dns_servers servers;
    size_t search_count;
    char search[RESOLV_CONF_SEARCH_MAX][256];
    bool use_vc; /* the C library sends every query over TCP */
};

/* Skips invalid lines, and entries beyond the limits. */
void resolv_conf_parse(const char *text, struct resolv_conf *ret);
/* Reads /etc/resolv.conf. The stub of systemd-resolved is replaced with resolved's own servers, if it has any, so that a
 * forwarded query cannot read this host's /etc/hosts. Without any server, the result has 127.0.0.1, as in the C library. */
void resolv_conf_read(struct resolv_conf *ret);
/* Whether /etc/resolv.conf is a link to a file that systemd-resolved writes. */
bool resolv_conf_is_from_resolved(void);
/* Whether the output of `resolvectl domain` has this search domain globally, or on a link that is not a RAP tunnel. */
bool resolved_searches_outside_tunnels(const char *output, const char *domain);

/* Parses one to DNS_SERVERS_MAX entries of the form IP or IP:PORT, separated by commas. */
bool dns_servers_parse(struct blob text, struct dns_servers *ret);
/* Adds port 53 of an IPv4 address in host byte order, unless the list is full. */
void dns_servers_add_ipv4(struct dns_servers *list, uint32_t address);

#endif
