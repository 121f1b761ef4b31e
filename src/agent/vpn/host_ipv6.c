/* The IPv6 part of the node's networks, which rap-net sets up and reports on (net_helper/router6/requests.h). A network keeps its
 * IPv4 part whatever happens to the IPv6 part. */
#include "agent/vpn/vpn_impl.h"

#include "base/log.h"
#include "base/text.h"

#define REQUEST_MAX (IP6_PREFIX_TEXT_MAX + 40)

static void set_ipv6_state(struct vpn *n, enum vpn_ipv6_state state, const char *why)
{
    if (state == n->ipv6.state && strncmp(why, n->ipv6.why, VPN_DETAIL_MAX) == 0) {
        return;
    }
    n->ipv6.state = state;
    text_copy(n->ipv6.why, sizeof n->ipv6.why, blob_str(why));
    if (state == VPN_IPV6_ON) {
        log_info(LOG_AGENT, "ready to route IPv6", "network=%s prefix=%s", n->name, n->ipv6.text);
    } else if (state == VPN_IPV6_UNAVAILABLE && n->network.mask == 0) {
        log_info(LOG_AGENT, "exit node offers only IPv4", "network=%s why=\"%s\"", n->name, why);
    } else if (state != VPN_IPV6_PENDING) {
        log_warn(LOG_AGENT, "cannot route IPv6", "network=%s why=\"%s\"", n->name, why);
    }
    vswitch_tell(n->v->sw, &n->id);
}

static void send_ipv6_request(const struct vpn *n, const char *verb, bool renewal)
{
    char text[REQUEST_MAX];
    if (n->valid && n->ipv6.text[0] != '\0' && !n->ipv6.withheld) {
        (void)snprintf(text, sizeof text, "ipv6 %s %s", verb, n->ipv6.text);
        (void)vpn_host_send(n->v, text, renewal);
    }
}

void vpn_ipv6_hang_up(struct vpns *v)
{
    struct vpn *n;
    LIST_FOREACH(n, &v->all, link)
    {
        n->ipv6.state = VPN_IPV6_PENDING;
        n->ipv6.why[0] = '\0';
    }
}

void vpn_ipv6_prepare(struct vpn *n)
{
    if (n->ipv6.withheld) {
        set_ipv6_state(n, VPN_IPV6_UNAVAILABLE,
                       "IPv6 would bypass the route policies of this exit node");
    }
    send_ipv6_request(n, "add", false);
}

void vpn_ipv6_hold(const struct vpn *n, int64_t left_ms)
{
    char verb[32];
    (void)snprintf(verb, sizeof verb, "hold %lld", (long long)left_ms);
    send_ipv6_request(n, verb, left_ms > 0);
}

static bool uses_prefix(const struct vpn *n, const char *prefix)
{
    return !n->ipv6.withheld && strcmp(n->ipv6.text, prefix) == 0;
}

void vpn_ipv6_forget(struct vpn *n)
{
    const struct vpn *other;
    bool shared = false; /* with another exit, or with a subnet that replaces this one */
    LIST_FOREACH(other, &n->v->all, link)
    {
        shared = shared || (other != n && uses_prefix(other, n->ipv6.text));
    }
    if (!shared) {
        send_ipv6_request(n, "forget", false);
    }
    set_ipv6_state(n, VPN_IPV6_PENDING, "");
}

/* The hosts of a public IPv4 subnet may be on any link, and an exit node must not expose their IPv6 addresses. */
void vpn_ipv6_send_link_policy(struct vpns *v)
{
    (void)vpn_host_send(v, v->has_public_subnet ? "ipv6 links local" : "ipv6 links by-ipv4",
                        false); /* a failure closes the connection */
}

void vpn_ipv6_set_subnets(struct vpns *v, const struct vpn_network *all, size_t count)
{
    bool has_public = false;
    for (size_t i = 0; i < count; i++) {
        has_public = has_public || !vpn_is_private(&all[i]);
    }
    if (has_public != v->has_public_subnet) {
        v->has_public_subnet = has_public;
        vpn_ipv6_send_link_policy(v);
    }
}

bool vpn_ipv6_take_answer(struct vpns *v, const char *text)
{
    char prefix[IP6_PREFIX_TEXT_MAX], word[16];
    int why_at = 0;
    struct vpn *n;
    _Static_assert(sizeof prefix == 44, "the width in the format");
    if (sscanf(text, "ipv6 %43s %15s %n", prefix, word, &why_at) != 2) {
        return false;
    }
    const enum vpn_ipv6_state state = strcmp(word, "on") == 0            ? VPN_IPV6_ON
                                      : strcmp(word, "unavailable") == 0 ? VPN_IPV6_UNAVAILABLE
                                                                         : VPN_IPV6_FAILED;
    LIST_FOREACH(n, &v->all, link) /* all exits have the same prefix */
    {
        if (uses_prefix(n, prefix)) {
            set_ipv6_state(n, state, text + why_at);
        }
    }
    return true;
}

void vpns_put_ipv6_status(const struct vpns *v, struct mp_writer *w)
{
    const struct vpn *n;
    uint32_t count = 0;
    const size_t at = mp_list_begin(w);
    LIST_FOREACH(n, &v->all, link)
    {
        struct mp_doc d;
        if (n->ipv6.state == VPN_IPV6_PENDING) {
            continue;
        }
        mp_doc_begin(w, &d);
        mp_doc_str(w, &d, "name", n->name);
        mp_doc_str(w, &d, "prefix", n->ipv6.text);
        mp_doc_bool(w, &d, "exit_node", n->network.mask == 0);
        mp_doc_str(w, &d, "state",
                   n->ipv6.state == VPN_IPV6_ON            ? "on"
                   : n->ipv6.state == VPN_IPV6_UNAVAILABLE ? "unavailable"
                                                           : "failed");
        mp_doc_str(w, &d, "problem", n->ipv6.why[0] == '\0' ? NULL : n->ipv6.why);
        mp_doc_end(w, &d);
        count++;
    }
    mp_list_end(w, at, count);
}
