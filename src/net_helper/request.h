/* Strict parsers for the arguments of requests to rap-net. Networks are parsed in net_helper/cidr.h. */
#ifndef RAP_NET_REQUEST_H
#define RAP_NET_REQUEST_H

#include <stdbool.h>

/* Parses decimal digits, without a sign or white space. Returns false for anything else, or a value above max. */
bool request_number(const char *text, unsigned max, unsigned *ret);
/* Whether a WireGuard configuration has only the settings that a node sends. `wg` accepts others, such as FwMark,
 * that would give the caller more than a tunnel. */
bool request_wireguard_is_allowed(const char *conf);

#endif
