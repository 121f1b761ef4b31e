/* The table of `rap-net --names`. The functions only queue changes (nftables/ruleset.h).
 *
 *   a UDP query for NAME.rap    goes to the DNS port of the user who sent it, or else to the NXDOMAIN responder
 *   a connection to a service   goes to the TCP port of the user who opened it, if that user has the service
 *   anything else that is sent to the address of a service is rejected */
#ifndef RAP_NET_NAMES_RULES_H
#define RAP_NET_NAMES_RULES_H

#include "net_helper/names/parse.h"

#include <sys/types.h>

#define NAMES_USERS_MAX 500

/* A user's index in an array of these selects the user's chains and conntrack zone. */
struct names_route {
    uid_t uid;
    uint16_t dns_port, tcp_port; /* 0: the slot is unused */
    bool active;                 /* false: the user's traffic is treated like that of other users */
};

/* Replaces the table, if this process's netlink socket owns one. */
void names_rules_create(void);
void names_rules_set_suffixes(const struct search_suffixes *search);
/* Must precede the first names_rules_set_routes that has this slot in use. */
void names_rules_set_services(size_t slot, uint16_t tcp_port, const struct names_service *services,
                              size_t count);
void names_rules_set_routes(const struct names_route routes[NAMES_USERS_MAX],
                            uint16_t nxdomain_port);

#endif
