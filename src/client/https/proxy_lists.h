/* Parses the proxy settings of Windows and macOS, and the value of HTTPS_PROXY. Pure. */
#ifndef RAP_CLIENT_HTTPS_PROXY_LISTS_H
#define RAP_CLIENT_HTTPS_PROXY_LISTS_H

#include "base/os/host.h"

/* Converts the output of macOS's `scutil --proxy` to the lists of Windows. */
void proxy_lists_from_scutil(const char *text, struct proxy_settings *ret);

/* Returns the URL of the proxy for HTTPS, with a scheme and a port, or NULL if the list has none. The caller frees it. An entry is
 * `[PROTOCOL=][SCHEME://]HOST[:PORT]`. An entry for https precedes one for all protocols, which precedes one for socks. */
char *proxy_lists_choose(const char *servers);

/* Returns the value of HTTPS_PROXY as a URL that libcurl accepts, or "" if it is blank. The caller frees it. Quotes, spaces and
 * a comment are dropped, the user and password are percent-encoded, and libcurl's default port is made explicit. */
char *proxy_lists_from_variable(const char *value);

/* Whether the bypass list covers an HTTPS server. An entry is `<local>`, a subnet, or `[https://]PATTERN[:PORT]`, where `*`
 * matches any text. `host` has no brackets. */
bool proxy_lists_bypass(const char *bypass, const char *host, const char *port);

#endif
