/* What an entry node does for the streams that carry a subnet's packets. */
#include "agent/access/entry_impl.h"

#include "base/clock.h"
#include "base/net/addr.h"
#include "base/text.h"
#include "fabric/datagram/datagram.h"
#include "wire/node_msg.h"

#define AWAY_MS 3000

static void exempt_host(struct split_dns *dns, struct blob address)
{
    char text[HOSTPORT_MAX + 1], *host, *port;
    text_copy(text, sizeof text, address);
    if (addr_split(text, &host, &port)) {
        (void)split_dns_add_exempt(dns,
                                   host); /* an IPv6 address is no name, and the list has a limit */
    }
}

static void exempt_hosts(struct split_dns *dns, struct mp_list list, const struct msg_desc *desc,
                         size_t address_offset)
{
    struct mp_reader r;
    mp_reader_init(&r, list.raw);
    for (uint32_t i = 0; i < list.count; i++) {
        union {
            struct config_authority authority;
            struct config_relay relay;
            struct config_peer peer;
        } row;
        struct blob address;
        if (msg_decode(desc, MSG_LENIENT, mp_get_bin(&r, CONFIG_MAX_BYTES), &row) == 0) {
            memcpy(&address, (const char *)&row + address_offset, sizeof address);
            exempt_host(dns, address);
        }
    }
}

/* This node must resolve the names of other nodes while the tunnel is down, so those names are exempt. Returns NULL if the
 * lease has no DNS settings. */
static char *describe_dns(const struct access *a, const struct config_lease *lease)
{
    char text[SPLIT_DNS_TEXT_MAX_BYTES + 1];
    struct split_dns dns;
    if (!access_dns_parse(lease->dns, lease->dns_more, &dns)) {
        return NULL;
    }
    const struct config_body *body = &a->cfg.config(a->cfg.data)->body;
    exempt_hosts(&dns, body->authorities, &config_authority_desc,
                 offsetof(struct config_authority, address));
    exempt_hosts(&dns, body->lease_peers, &config_peer_desc, offsetof(struct config_peer, address));
    exempt_hosts(&dns, body->relays, &config_relay_desc, offsetof(struct config_relay, address));
    exempt_hosts(&dns, body->peers, &config_peer_desc, offsetof(struct config_peer, address));
    split_dns_format(&dns, text);
    return xstrdup(text);
}

/* An exit node's lease has no IPv6 prefix. Naming it tells the client that this node keeps its own IPv6 packets out of the tunnel. */
static struct blob network6_of(const struct config_lease *lease)
{
    return blob_equal(lease->network, blob_str("internet")) ? blob_str("2000::/3")
                                                            : lease->network6;
}

void entry_network_use_lease(struct client *c, const struct config_lease *lease)
{
    text_copy(c->protocol, sizeof c->protocol, lease->protocol);
    c->network = blob_equal(lease->protocol, blob_str("network"));
    text_copy(c->leased_network, sizeof c->leased_network, lease->network);
    text_copy(c->leased_network6, sizeof c->leased_network6, network6_of(lease));
    free(c->leased_dns);
    c->leased_dns = describe_dns(c->a, lease);
    c->settings_changed = false;
}

static void on_datagrams(struct fabric_stream *s, void *data, struct blob batch)
{
    struct client *c = data;
    (void)s;
    if (c->state == CL_RELAYING) {
        (void)frame_pipe_send(&c->pipe, batch); /* the batch is lost if the client is busy */
    }
}

void entry_network_answered(struct client *c, const struct access_answer *answer)
{
    if (!c->network || c->state != CL_RELAYING) {
        return;
    }
    frame_pipe_set_bulk(&c->pipe);
    if (c->stream != NULL && answer->speaks >= DUCT_DATAGRAMS) {
        (void)fabric_stream_enable_datagrams(c->stream, blob_str(c->login), on_datagrams);
    }
}

void entry_network_recheck(struct client *c)
{
    struct config_lease lease;
    if (!c->network || c->ignores_settings ||
        lease_find(c->a->cfg.config(c->a->cfg.data), &(struct lease_wanted){.id = &c->lease_id},
                   clock_wall_ms(), &lease) != 0) {
        return;
    }
    char *dns = describe_dns(c->a, &lease);
    c->settings_changed = strcmp(dns == NULL ? "" : dns,
                                 c->leased_dns == NULL ? "" : c->leased_dns) != 0 ||
                          !blob_equal(network6_of(&lease), blob_str(c->leased_network6));
    free(dns);
}

void entry_network_dns(const struct client *c, struct split_dns_parts *ret)
{
    struct split_dns dns;
    ret->base[0] = ret->more[0] = '\0';
    if (c->leased_dns != NULL && split_dns_parse(c->leased_dns, &dns)) {
        split_dns_format_parts(&dns, ret);
    }
}

bool entry_network_must_reopen(const struct client *c)
{
    return c->network && c->state == CL_RELAYING &&
           (c->settings_changed ||
            (c->stream != NULL && fabric_stream_away_ms(c->stream) > AWAY_MS));
}
