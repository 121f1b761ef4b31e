#include "wire/own_sshd.h"

#include "wire/messages/ssh_login.h"
#include "wire/protocol.h"

#include <arpa/inet.h>

static bool lists_listener(struct blob listeners, uint32_t address, uint16_t port)
{
    char text[sizeof "255.255.255.255:65535"];
    (void)snprintf(text, sizeof text, "%u.%u.%u.%u:%u", address >> 24, (address >> 16) & 0xff,
                   (address >> 8) & 0xff, address & 0xff, port);
    return account_list_has(listeners, blob_str(text));
}

bool own_sshd_is_target(struct blob listeners, struct blob target)
{
    char host[RESOURCE_REF_MAX_BYTES + 1];
    struct in_addr parsed = {.s_addr = htonl(INADDR_LOOPBACK)};
    protocol_target_host(target, host);
    /* inet_aton reads forms such as 127.1 and 127.0.0.010 in the same way as the node does when it connects. */
    if (strcmp(host, "localhost") != 0 && inet_aton(host, &parsed) == 0) {
        return false;
    }
    const uint32_t address = ntohl(parsed.s_addr);
    const uint16_t port = protocol_service_port(blob_str("ssh"), target);
    return address >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET && port != 0 &&
           (lists_listener(listeners, address, port) ||
            lists_listener(listeners, INADDR_ANY, port));
}

bool own_sshd_serves_lease(struct blob listeners, const struct config_lease *lease)
{
    const bool may_be_local = !lease->serves_restricted &&
                              (lease->target.len == 0 || lease->local_allowed);
    return config_lease_is_served(lease) && blob_equal(lease->protocol, blob_str("ssh")) &&
           may_be_local && own_sshd_is_target(listeners, lease->target);
}
