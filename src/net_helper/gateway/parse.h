/* Parsers for the requests of a WireGuard gateway (wire/messages/gateway_host.h). They change the text. */
#ifndef RAP_NET_GATEWAY_PARSE_H
#define RAP_NET_GATEWAY_PARSE_H

#include "net_helper/links.h"

#include <stddef.h>

struct gateway_settings {
    struct cidr devices, services;
    unsigned port, listener_port;
};

/* Parses the words after "gateway ". */
bool gateway_parse_settings(char *text, struct gateway_settings *ret);
/* Converts the lines after "peers\n" to a configuration for `wg`. Every address must be in the device network. */
bool gateway_parse_peers(char *text, const struct gateway_settings *settings, char *ret_conf,
                         size_t size);

#endif
