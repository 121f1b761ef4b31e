#include "client/vpn/network_ipv6.h"

#include "base/text.h"
#include "vpn/net_helper.h"

static int request_prefix(int helper, const char *prefix, struct errmsg *em)
{
    char request[IP6_PREFIX_TEXT_MAX + 8];
    (void)snprintf(request, sizeof request, "ipv6 %s", prefix);
    return net_helper_request(helper, request, em);
}

bool network_ipv6_update(struct network_ipv6 *v, int helper, const char *leased,
                         const char *offered, struct ip6_prefix *routed, struct errmsg *em)
{
    struct ip6_prefix wanted = {.length = 0};
    if (v->started && strcmp(leased, v->leased) == 0 && strcmp(offered, v->offered) == 0) {
        return false;
    }
    v->started = true;
    text_copy(v->leased, sizeof v->leased, blob_str(leased));
    text_copy(v->offered, sizeof v->offered, blob_str(offered));
    if (strcmp(leased, offered) == 0 && ip6_prefix_parse(leased, &wanted)) {
        v->refused = request_prefix(helper, leased, em) != 0;
        const struct ip6_prefix none = {.length = 0};
        *routed = v->refused ? none : wanted;
        return true;
    }
    /* If rap-net fails here, it has exited, and the tunnel closes. */
    if (routed->length != 0 || v->refused) {
        (void)request_prefix(helper, "none", &ERRMSG_INIT);
    }
    v->refused = false;
    *routed = (struct ip6_prefix){.length = 0};
    if (leased[0] == '\0' && offered[0] != '\0') {
        (void)errmsg_set(em, 0, "the lease names no IPv6 prefix");
    } else if (offered[0] != '\0') {
        (void)errmsg_set(em, 0, "the active router forwards another prefix than the lease names");
    } else if (leased[0] != '\0') {
        (void)errmsg_set(em, 0, "the active node does not forward IPv6");
    }
    return true;
}
