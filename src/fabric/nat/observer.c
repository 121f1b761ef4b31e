#include "fabric/nat/observer.h"

#include "fabric/fabric_impl.h"
#include "fabric/nat/message.h"
#include "vpn/addr_own.h"

/* A relay that sees a neighbour at a private address is probably behind the same router. It reports its own public IP, which every
 * node knows anyway, with the neighbour's port, which most routers preserve. */
static bool infer_address(const struct fabric *f, struct addr *observed)
{
    const struct relay *r = &f->relay;
    if (nat_is_probe_target(observed) || addr_is_loopback(observed) ||
        observed->ss.ss_family != AF_INET || f->cfg.advertise.ss.ss_family != AF_INET || !r->on ||
        !r->vtab.may_relay(r->vtab.data, &f->node_id)) {
        return false;
    }
    const uint16_t port = addr_port(observed);
    *observed = f->cfg.advertise;
    addr_set_port(observed, port);
    return true;
}

static void on_observe(void *data, struct fabric_request *rq, struct blob body)
{
    const struct session *ss = rq->s->ss;
    struct nat_message m = {.type = NAT_MSG_OBSERVED};
    struct addr observed;
    (void)body;
    if (ss == NULL || ss->path.relayed) {
        fabric_answer(rq, -ERR_UNREACHABLE, blob_of(NULL, 0));
        return;
    }
    path_address(ss, &observed);
    m.inferred = infer_address(data, &observed);
    nat_candidates_add(&m.candidates, &observed);
    AUTO_BUF(out, NAT_MESSAGE_MAX);
    nat_message_encode(&m, &out);
    fabric_answer(rq, 0, buf_blob(&out));
}

void nat_observer_init(struct fabric *f)
{
    fabric_serve(f, &(struct fabric_service){.name = NAT_OBSERVE_SERVICE,
                                             .flags = FABRIC_SVC_ROUTINE,
                                             .frame_max_bytes = NAT_MESSAGE_MAX,
                                             .data = f,
                                             .request = on_observe});
}

/* A session over HTTPS shows no UDP mapping. */
static bool can_observe(const struct session *ss)
{
    struct addr at;
    if (ss == NULL || !session_answers(ss) ||
        (!ss->who.identity.authority && !peer_is_relay(ss->peer))) {
        return false;
    }
    path_address(ss, &at);
    return !carried_has(ss->f, &at);
}

static bool has_public_ipv4(const struct session *ss)
{
    struct addr at;
    path_address(ss, &at);
    addr_set_port(&at, UINT16_MAX);
    return at.ss.ss_family == AF_INET && nat_is_probe_target(&at);
}

/* Observers at public IPv4 addresses come first, because only they are sure to be beyond this node's NAT. A session on the
 * spare port shows only the public IP, but after an outage a node may have no other session. */
static int rank_of(const struct session *ss)
{
    return (has_public_ipv4(ss) ? 0 : 2) + (ss->src.spare ? 1 : 0);
}

size_t nat_find_observers(struct fabric *f, struct session *ret[NAT_OBSERVERS_MAX])
{
    size_t count = 0;
    for (int rank = 0; rank < 4; rank++) {
        for (struct peer *p = f->peers; p != NULL && count < NAT_OBSERVERS_MAX; p = p->hh.next) {
            struct session *ss = relay_carrier(p, false);
            if (can_observe(ss) && rank_of(ss) == rank) {
                ret[count++] = ss;
            }
        }
    }
    return count;
}

struct addr nat_source_address(const struct fabric *f, int family)
{
    const struct addr *bound = &f->ep.bound;
    struct addr own = {.len = 0};
    struct addr remote;
    if (!f->ep.wildcard) {
        return bound->ss.ss_family == family ? *bound : own;
    }
    /* A route lookup for a documentation address finds the default route, and sends nothing. */
    CHECK(addr_parse(family == AF_INET ? "203.0.113.255:9" : "[2001:db8:ffff::1]:9", &remote,
                     NULL) == 0);
    if (family == AF_INET || bound->ss.ss_family == AF_INET6) {
        (void)addr_own(&remote, addr_port(bound), &own); /* without a route, `own` stays empty */
    }
    return own;
}
