/* Lets libcurl reach a server or a proxy by its IPv4 address from behind NAT64. These functions may wait for DNS. */
#ifndef RAP_CLIENT_HTTPS_CURL_NAT64_H
#define RAP_CLIENT_HTTPS_CURL_NAT64_H

#include "vpn/nat64.h"

#include <curl/curl.h>

/* Opens the socket in a CURLOPT_OPENSOCKETFUNCTION, and replaces `to` if it needs translation. Returns -1 on failure. */
int curl_nat64_socket(struct curl_sockaddr *to, enum nat64_traffic traffic);
/* Sets a CURLOPT_OPENSOCKETFUNCTION that does only that. */
void curl_nat64_enable(CURL *curl, enum nat64_traffic traffic);

#endif
