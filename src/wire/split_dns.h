/* The split DNS settings of a subnet, as one line of words. A lease carries the first three kinds. The entry node and the
 * client add the other words, and rap-net receives the whole line. This file needs only the C library and does no I/O.
 *
 *   10.20.0.2          a DNS server in the subnet
 *   corp.example       a domain whose names those servers resolve; it may be a private top-level domain, such as lan
 *   +corp.example      a search domain of the subnet, which is always in one of the domains
 *   !a1.corp.example   a host that the client needs in order to reach the cluster, and therefore resolves locally
 *   ~lan               a search domain of the client */
#ifndef RAP_WIRE_SPLIT_DNS_H
#define RAP_WIRE_SPLIT_DNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SPLIT_DNS_SERVERS_MAX 3
#define SPLIT_DNS_DOMAINS_MAX 8
#define SPLIT_DNS_DOMAIN_MAX_BYTES 63
#define SPLIT_DNS_EXEMPT_MAX 16
#define SPLIT_DNS_SEARCH_MAX 16
#define SPLIT_DNS_SUBNET_SEARCH_MAX 4
#define SPLIT_DNS_NAME_MAX_BYTES 127
#define SPLIT_DNS_LEASE_MAX_BYTES 560 /* the servers, domains and search domains of a subnet */
#define SPLIT_DNS_TEXT_MAX_BYTES 1900

/* The forwarder's own sockets have this SO_PRIORITY, so that the rules do not divert their queries again. */
#define SPLIT_DNS_PRIORITY 5
/* A TCP query that the forwarder of tunnel rapN passes on has this hop limit plus N. Only later tunnels divert it. */
#define SPLIT_DNS_FIRST_HOP_LIMIT 150
#define SPLIT_DNS_TUNNELS_MAX 96

struct split_dns_name {
    char text[SPLIT_DNS_NAME_MAX_BYTES + 1]; /* in lower case, without a final dot */
};

struct split_dns {
    size_t server_count, domain_count, subnet_search_count, exempt_count, search_count;
    size_t text_bytes;
    uint32_t servers[SPLIT_DNS_SERVERS_MAX]; /* in host byte order */
    struct split_dns_name domains[SPLIT_DNS_DOMAINS_MAX];
    struct split_dns_name subnet_search[SPLIT_DNS_SUBNET_SEARCH_MAX];
    struct split_dns_name exempt[SPLIT_DNS_EXEMPT_MAX];
    struct split_dns_name search[SPLIT_DNS_SEARCH_MAX];
};

/* These functions add one entry to settings that began zeroed, and ignore a duplicate. They return NULL, or the reason
 * why the entry was not added. */
const char *split_dns_add_server(struct split_dns *s, const char *address);
const char *split_dns_add_domain(struct split_dns *s, const char *domain);
const char *split_dns_add_subnet_search(struct split_dns *s, const char *domain);
const char *split_dns_add_search(struct split_dns *s, const char *domain);
/* Ignores a host that is in none of the domains, unless it is a single label. */
const char *split_dns_add_exempt(struct split_dns *s, const char *host);

/* Makes a domain of each search domain of the subnet that is in none of the domains. Returns NULL, or the reason. */
const char *split_dns_cover_subnet_search(struct split_dns *s);
/* Replaces each exempt host of a single label with the names that the client's search domains make of it. */
void split_dns_qualify_exempt(struct split_dns *s);

bool split_dns_is_top_level(const char *domain);
/* Whether unrelated networks use this domain too, because it is a private top-level domain or home.arpa. */
bool split_dns_is_shared(const char *domain);
bool split_dns_has_name(const struct split_dns_name *list, size_t count, const char *name);

/* Returns false for an invalid word, and for servers without domains or domains without servers. "" is valid. */
bool split_dns_parse(const char *text, struct split_dns *ret);
void split_dns_format(const struct split_dns *s, char out[SPLIT_DNS_TEXT_MAX_BYTES + 1]);

/* Release 0.2.0 drops all settings if it cannot parse one word, so messages carry the line in two fields. */
struct split_dns_parts {
    char base[SPLIT_DNS_TEXT_MAX_BYTES + 1]; /* valid settings for release 0.2.0 */
    char more[SPLIT_DNS_TEXT_MAX_BYTES + 1]; /* the other words */
};
void split_dns_format_parts(const struct split_dns *s, struct split_dns_parts *ret);
/* Like split_dns_parse, but skips the invalid words of `more`, which may come from a later release. */
bool split_dns_parse_parts(const struct split_dns_parts *parts, struct split_dns *ret);

enum split_dns_match {
    SPLIT_DNS_OTHER,
    SPLIT_DNS_SUBNET,
    SPLIT_DNS_EXEMPT,
    /* A name of the subnet with a search domain appended, which resolvers try after a failed lookup. */
    SPLIT_DNS_SEARCHED,
    /* The same for a top-level domain. It may also be a real name, such as db.internal.example.com. */
    SPLIT_DNS_MAYBE_SEARCHED,
};
/* `name` is in lower case and has no final dot. */
enum split_dns_match split_dns_classify(const struct split_dns *s, const char *name);

/* The N of the device rapN, at most SPLIT_DNS_TUNNELS_MAX - 1. */
unsigned split_dns_tunnel_number(const char *device);

#endif
