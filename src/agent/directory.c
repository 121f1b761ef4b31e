/* Addresses out of the configuration. Numeric ones go straight to the fabric, names through a look-up:
 *
 *   directory_apply / directory_refresh -> lookup_start -> (pool) -> on_lookup -> fabric_peer_set
 *   closing: directory_cancel -> on_lookup with UV_ECANCELED -> agent_maybe_closed
 *   failing: logged, the directory keeps what it had; the next attempt to connect asks again */
#include "agent/agent_impl.h"
#include "base/os/socket.h"
#include "fabric/carried.h"

#define LOOKUPS_MAX 32
#define ADDRS_PER_PEER 4

struct agent_lookup {
    uv_getaddrinfo_t req;
    struct agent *agent;
    struct uuid id;
    struct agent_lookup *next;
};

/* Where it was met goes before where it is said to be. */
static void tell_fabric(struct agent *a, const struct uuid *id, const struct addr *addrs, size_t n)
{
    struct addr all[ADDRS_PER_PEER + 1];
    const struct addr *met = seek_found(a, id);
    size_t first = 0;
    if (met != NULL) {
        all[first++] = *met;
    }
    memcpy(all + first, addrs, n * sizeof *addrs);
    fabric_peer_set(a->fabric, id, all, first + n);
}

static void lookup_free(struct agent_lookup *l)
{
    struct agent *a = l->agent;
    struct agent_lookup **p = &a->lookups;
    while (*p != l) {
        p = &(*p)->next;
    }
    *p = l->next;
    a->lookups_count--;
    free(l);
}

static void on_lookup(uv_getaddrinfo_t *req, int status, struct addrinfo *list)
{
    struct agent_lookup *l = container_of(req, struct agent_lookup, req);
    struct agent *a = l->agent;
    static struct log_limit limit;
    if (!a->closing && status == 0) {
        struct addr addrs[ADDRS_PER_PEER];
        size_t n = 0;
        for (struct addrinfo *i = list; i != NULL && n < ADDRS_PER_PEER; i = i->ai_next) {
            if (i->ai_addrlen <= sizeof addrs[n].ss) {
                addrs[n] = (struct addr){.len = (socklen_t)i->ai_addrlen};
                memcpy(&addrs[n].ss, i->ai_addr, i->ai_addrlen);
                n++;
            }
        }
        tell_fabric(a, &l->id, addrs, n);
    } else if (!a->closing && log_allow(&limit, 5)) {
        char id[UUID_TEXT_MAX];
        uuid_format(&l->id, id);
        log_warn(LOG_AGENT, "peer address does not resolve", "peer=%s error=\"%s\"", id,
                 uv_strerror(status));
    }
    if (!a->closing) {
        fabric_peer_resolving(a->fabric, &l->id, false);
    }
    if (!a->closing && status != 0) {
        fabric_carry_soon(a->fabric); /* A proxy may resolve the authorities' names. */
    }
    uv_freeaddrinfo(list);
    lookup_free(l);
    agent_maybe_closed(a);
}

static bool lookup_running(const struct agent *a, const struct uuid *id)
{
    for (const struct agent_lookup *l = a->lookups; l != NULL; l = l->next) {
        if (uuid_equal(&l->id, id)) {
            return true;
        }
    }
    return false;
}

static void lookup_start(struct agent *a, const struct uuid *id, const char *text)
{
    char host[HOSTPORT_MAX + 1];
    char *port;
    (void)snprintf(host, sizeof host, "%s", text);
    port = strrchr(host, ':');
    /* A name has no zone, for which getaddrinfo could start modprobe. */
    if (port == NULL || strchr(host, '%') != NULL || a->lookups_count >= LOOKUPS_MAX ||
        lookup_running(a, id)) {
        return;
    }
    *port++ = '\0';
    struct agent_lookup *l = xcalloc(1, sizeof *l);
    l->agent = a;
    l->id = *id;
    const struct addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICSERV};
    if (uv_getaddrinfo(a->cfg.loop, &l->req, on_lookup, host, port, &hints) != 0) {
        free(l);
        return;
    }
    l->next = a->lookups;
    a->lookups = l;
    a->lookups_count++;
    fabric_peer_resolving(a->fabric, id, true);
}

static void set_peer(struct agent *a, const struct uuid *id, struct blob address)
{
    char text[HOSTPORT_MAX + 1];
    struct addr addr;
    if (uuid_equal(id, &a->member->node_id)) {
        return;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)address.len, (const char *)address.data);
    if (addr_parse(text, &addr, NULL) == 0) {
        tell_fabric(a, id, &addr, 1);
    } else {
        lookup_start(a, id, text);
    }
}

static bool lists_peer(const struct config *cfg, const struct uuid *id, struct blob *ret_address)
{
    struct config_iter it;
    struct config_authority authority;
    struct config_peer peer;
    struct config_relay relay;
    config_iter_init(&it, cfg->body.authorities);
    while (config_next(&it, &config_authority_desc, &authority) == 1) {
        if (uuid_equal(&authority.node_id, id)) {
            *ret_address = authority.address;
            return true;
        }
    }
    config_iter_peers(&it, &cfg->body);
    while (config_next(&it, &config_peer_desc, &peer) == 1) {
        if (uuid_equal(&peer.node_id, id)) {
            *ret_address = peer.address;
            return true;
        }
    }
    config_iter_relays(&it, &cfg->body);
    while (config_next(&it, &config_relay_desc, &relay) == 1) {
        if (uuid_equal(&relay.node_id, id)) {
            *ret_address = relay.address;
            return true;
        }
    }
    return false;
}

/* An authority's Raft member keeps a directory of its own, which is ahead of its configuration. */
static void forget_peer(struct agent *a, const struct uuid *id)
{
    struct blob unused;
    if (!a->uplink.local && !uuid_equal(id, &a->member->node_id) &&
        !lists_peer(a->in_force, id, &unused)) {
        fabric_peer_forget(a->fabric, id);
    }
}

void directory_apply(struct agent *a, const struct config *old)
{
    struct config_iter it;
    struct config_authority authority;
    struct config_peer peer;
    struct config_relay relay;
    config_iter_init(&it, a->in_force->body.authorities);
    while (config_next(&it, &config_authority_desc, &authority) == 1) {
        seek_forget(a, &authority.node_id, authority.address);
        set_peer(a, &authority.node_id, authority.address);
    }
    config_iter_peers(&it, &a->in_force->body);
    while (config_next(&it, &config_peer_desc, &peer) == 1) {
        set_peer(a, &peer.node_id, peer.address);
    }
    config_iter_relays(&it, &a->in_force->body);
    while (config_next(&it, &config_relay_desc, &relay) == 1) {
        set_peer(a, &relay.node_id, relay.address);
    }
    if (old == NULL) {
        return;
    }
    config_iter_init(&it, old->body.authorities);
    while (config_next(&it, &config_authority_desc, &authority) == 1) {
        forget_peer(a, &authority.node_id);
    }
    config_iter_peers(&it, &old->body);
    while (config_next(&it, &config_peer_desc, &peer) == 1) {
        forget_peer(a, &peer.node_id);
    }
    config_iter_relays(&it, &old->body);
    while (config_next(&it, &config_relay_desc, &relay) == 1) {
        forget_peer(a, &relay.node_id);
    }
}

void directory_refresh(struct agent *a, const struct uuid *id)
{
    struct blob address;
    if (directory_stated(a, id, &address)) {
        set_peer(a, id, address);
    }
}

void agent_resolve_peer(struct agent *a, const struct uuid *id)
{
    struct addr numeric;
    if (!a->closing && !directory_address(a, id, &numeric)) {
        directory_refresh(a, id);
    }
}

bool directory_stated(const struct agent *a, const struct uuid *id, struct blob *ret)
{
    return a->in_force != NULL && lists_peer(a->in_force, id, ret);
}

bool directory_address(const struct agent *a, const struct uuid *id, struct addr *ret)
{
    char text[HOSTPORT_MAX + 1];
    struct blob address;
    if (!directory_stated(a, id, &address)) {
        return false;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)address.len, (const char *)address.data);
    return addr_parse(text, ret, NULL) == 0;
}

void directory_cancel(struct agent *a)
{
    for (struct agent_lookup *l = a->lookups; l != NULL; l = l->next) {
        (void)uv_cancel((uv_req_t *)&l->req);
    }
}
