/* Strict parsers for the arguments of requests to rap-net. Networks are parsed in net_helper/cidr.h. */
#ifndef RAP_NET_REQUEST_H
#define RAP_NET_REQUEST_H

#include <stdbool.h>

/* Parses decimal digits, without a sign or white space. Returns false for anything else, or a value above max. */
bool request_number(const char *text, unsigned max, unsigned *ret);
/* Whether a WireGuard configuration has only the settings that a node sends. `wg` accepts others, such as FwMark,
 * that would give the caller more than a tunnel. */
bool request_wireguard_is_allowed(const char *conf);

struct kill_switch_settings {
    char resource[160];
    unsigned priority;
    char names[1536]; /* host names, separated by spaces */
};
/* Parses "RESOURCE PRIORITY [NAME...]". Returns false if a word is too long or has an unexpected character. */
bool request_kill_switch(const char *text, struct kill_switch_settings *ret);

#endif
