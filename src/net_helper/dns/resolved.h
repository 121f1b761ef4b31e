/* Gives systemd-resolved the DNS settings of a tunnel. The firewall rules cannot read queries that resolved encrypts,
 * and resolved would reject unsigned responses for a signed domain. It forgets the settings when the device disappears. */
#ifndef RAP_NET_DNS_RESOLVED_H
#define RAP_NET_DNS_RESOLVED_H

#include "wire/split_dns.h"

/* Settings without domains remove the previous ones. Returns false if resolved is running and did not accept them. */
bool resolved_configure(char *device, const struct split_dns *dns);

#endif
