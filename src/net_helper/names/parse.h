/* The parsers of `rap-net --names`. They do no I/O. */
#ifndef RAP_NET_NAMES_PARSE_H
#define RAP_NET_NAMES_PARSE_H

#include "wire/dns.h"
#include "wire/service_names.h"

#define SEARCH_DOMAINS_MAX 16

struct names_request {
    bool end, has_hosts; /* NAMES_END, NAMES_HOSTS; otherwise NAMES_SET */
    char hosts[NAMES_HOSTS_MAX_BYTES + 1];
    size_t count;
    struct names_service {
        uint32_t address; /* in NAMES_NETWORK */
        uint16_t port;
    } services[NAMES_SERVICES_MAX];
};

/* Parses a request that any local user can send. Returns false if it is invalid, and `ret` is then undefined. */
bool names_parse_request(const uint8_t *message, size_t size, struct names_request *ret);

/* "rap.DOMAIN" for each search domain. Unused bytes are 0, so two lists can be compared with memcmp. */
struct search_suffixes {
    size_t count;
    char names[SEARCH_DOMAINS_MAX][DNS_ENCODED_NAME_MAX];
};

/* Reads the text of resolv.conf. As in resolvers, the last "search" or "domain" line counts, and the domain of the
 * host name is the default. Invalid domains are skipped. */
void names_parse_search(const char *resolv_conf, const char *host_name,
                        struct search_suffixes *ret);

/* Removes each suffix that has one of these hosts below it. Spaces separate the hosts. */
void names_drop_real_suffixes(struct search_suffixes *list, const char *hosts);

#endif
