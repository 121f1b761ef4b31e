#include "vpn/dns/nat64_query.h"

#include "base/rng.h"
#include "vpn/around.h"
#include "vpn/dns/resolv_conf.h"

#include <errno.h>

#define PREFIX_QUERY_MS 1000

static bool query_prefix(int fd, const struct addr *server, struct ip6_prefix *ret)
{
    uint8_t message[DNS_MESSAGE_MAX];
    const uint16_t id = (uint16_t)rng_u64();
    around_tunnels(fd, server);
    if (os_socket_set_timeout(fd, PREFIX_QUERY_MS) != 0 ||
        os_connect(fd, &server->ss, server->len) != 0 ||
        os_send(fd, message, nat64_build_query(id, message)) < 0) {
        return false;
    }
    ssize_t size;
    do {
        size = os_recv(fd, message, sizeof message);
    } while (size < 0 && errno == EINTR);
    return size > 0 && nat64_prefix_of_response(id, blob_of(message, (size_t)size), ret);
}

bool nat64_query_around_tunnels(struct ip6_prefix *ret)
{
    struct resolv_conf conf;
    bool found = false;
    resolv_conf_read(&conf);
    for (size_t i = 0; i < conf.servers.count && !found; i++) {
        const struct addr *server = &conf.servers.at[i];
        const int fd = server->ss.ss_family == AF_INET6 ? os_socket(AF_INET6, SOCK_DGRAM, 0) : -1;
        if (fd >= 0) {
            found = query_prefix(fd, server, ret);
            os_socket_close(fd);
        }
    }
    return found;
}
