/* Carries one connection to an authority's API in a WebSocket, which is opened under the server's public name. The tunnel provides
 * no security: the caller runs its pinned TLS session inside.
 *
 *     libcurl ── loopback ── thread ══ WebSocket, through any proxy ══ admin/server/http_tunnel.c */
#ifndef RAP_CLIENT_HTTPS_API_TUNNEL_H
#define RAP_CLIENT_HTTPS_API_TUNNEL_H

#include "client/https/carrier.h"

#include <curl/curl.h>

struct api_tunnel;

/* For CURLOPT_OPENSOCKETFUNCTION, where `to` is an IPv4 address. Points `to` at the tunnel, and returns the only socket that may
 * connect there, or CURL_SOCKET_BAD. If the WebSocket cannot be opened, that connection closes. */
curl_socket_t api_tunnel_open(const char *address, enum carrier_trust trust,
                              struct curl_sockaddr *to, struct api_tunnel **ret);
/* Returns whether the WebSocket was opened. The report has the cause if it was not. NULL-safe. */
bool api_tunnel_report(const struct api_tunnel *t, struct carrier_report *ret);
/* Ends the connection and waits for the thread. NULL-safe. */
void api_tunnel_close(struct api_tunnel *t);

#endif
