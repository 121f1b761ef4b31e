/* Directs a libcurl handle to a URL that a remote server may have chosen, through the host's proxy if there is one. */
#ifndef RAP_CLIENT_HTTPS_CURL_ROUTE_H
#define RAP_CLIENT_HTTPS_CURL_ROUTE_H

#include "base/net/addr.h"
#include "client/https/https_proxy.h"

#include <curl/curl.h>

struct curl_route {
    bool local_allowed;          /* the server may be on this host */
    bool direct;                 /* use no proxy */
    struct https_proxy proxy;    /* the chosen one, whose URL the caller frees */
    char refused[ADDR_TEXT_MAX]; /* a local or link-local address that was not dialled, or "" */
};

/* Sets the URL and the proxy. `route` must stay valid during the transfer. */
void curl_route_set(CURL *curl, const char *url, struct curl_route *route);

#endif
