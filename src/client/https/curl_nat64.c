#include "client/https/curl_nat64.h"

#include "vpn/around.h"

int curl_nat64_socket(struct curl_sockaddr *to, enum nat64_traffic traffic)
{
    /* libcurl lets the callback change the address, and has room for any family behind this field. */
    uint8_t *storage = (uint8_t *)to + offsetof(struct curl_sockaddr, addr);
    struct addr a = {.len = sizeof(struct sockaddr_in)};
    if (to->family == AF_INET) {
        memcpy(&a.ss, storage, sizeof(struct sockaddr_in));
    }
    if (!nat64_is_needed(&a, traffic)) {
        return os_socket(to->family, to->socktype, to->protocol);
    }
    nat64_await();
    a = nat64_destination(&a, traffic);
    to->family = a.ss.ss_family;
    to->addrlen = (unsigned)a.len;
    memcpy(storage, &a.ss, to->addrlen);
    const int fd = os_socket(to->family, to->socktype, to->protocol);
    if (OS_HAS_TUN && fd >= 0 && traffic == NAT64_OWN) {
        around_tunnels(fd, &a); /* an exit node cannot reach this network's translator */
    }
    return fd;
}

static curl_socket_t open_own(void *data, curlsocktype purpose, struct curl_sockaddr *to)
{
    (void)data, (void)purpose;
    return (curl_socket_t)curl_nat64_socket(to, NAT64_OWN);
}

static curl_socket_t open_ordinary(void *data, curlsocktype purpose, struct curl_sockaddr *to)
{
    (void)data, (void)purpose;
    return (curl_socket_t)curl_nat64_socket(to, NAT64_ORDINARY);
}

void curl_nat64_enable(CURL *curl, enum nat64_traffic traffic)
{
    const curl_opensocket_callback callback = traffic == NAT64_OWN ? open_own : open_ordinary;
    CHECK(curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, callback) == CURLE_OK);
}
