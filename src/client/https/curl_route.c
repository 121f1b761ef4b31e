#include "client/https/curl_route.h"

#include "base/net/place.h"
#include "client/https/curl_nat64.h"

#define SETOPT(curl, option, value) CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK)

/* A server names the addresses of further requests, and could name one that only this host may reach. */
static curl_socket_t open_checked_socket(void *data, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct curl_route *route = data;
    struct addr a = {.len = (socklen_t)to->addrlen};
    (void)purpose;
    memcpy(&a.ss, &to->addr, to->addrlen < sizeof a.ss ? to->addrlen : sizeof a.ss);
    if (place_check_receiver(&a, route->local_allowed, NULL) != 0) {
        addr_format(&a, route->refused);
        return CURL_SOCKET_BAD;
    }
    return (curl_socket_t)curl_nat64_socket(to, NAT64_ORDINARY);
}

static void read_host_and_port(const char *url, char ret[HOSTPORT_MAX + 1])
{
    const char *at = strstr(url, "://");
    at = at == NULL ? url : at + 3;
    const int len = (int)strcspn(at, "/?");
    const char *bracket = memchr(at, ']', (size_t)len);
    const char *from = bracket == NULL ? at : bracket;
    (void)snprintf(ret, HOSTPORT_MAX + 1, "%.*s%s", len, at,
                   memchr(from, ':', (size_t)(at + len - from)) == NULL ? ":443" : "");
}

void curl_route_set(CURL *curl, const char *url, struct curl_route *route)
{
    char host[HOSTPORT_MAX + 1];
    read_host_and_port(url, host);
    https_proxy_find(host, &route->proxy);
    if (route->direct) {
        route->proxy.url[0] = '\0';
    }
    SETOPT(curl, CURLOPT_URL, url);
    SETOPT(curl, CURLOPT_PROXY, route->proxy.url);
    SETOPT(curl, CURLOPT_NOPROXY, "");
    if (route->proxy.url[0] == '\0') { /* otherwise the proxy connects to the server */
        SETOPT(curl, CURLOPT_OPENSOCKETFUNCTION, open_checked_socket);
        SETOPT(curl, CURLOPT_OPENSOCKETDATA, route);
    } else {
        curl_nat64_enable(curl, NAT64_ORDINARY);
    }
}
