#include "authority/node_api/reach.h"

#include "authority/nouns/membership/node.h"
#include "base/net/interface.h"

static void answered(struct fabric_call *call, int rc, struct blob body)
{
    struct reach *r = call->data;
    r->done(r, rc, body);
}

static int dial(struct reach *r)
{
    r->call = (struct fabric_call){.data = r, .routine = r->routine};
    return fabric_call_start(r->a->cfg.fabric, &r->call, &r->node_id, r->method, r->body,
                             r->deadline_ms, answered);
}

static void looked_up(uv_getaddrinfo_t *req, int status, struct addrinfo *list)
{
    struct reach *r = container_of(req, struct reach, look_up);
    struct authority *a = r->a;
    struct addr addr;
    int rc = -ERR_UNREACHABLE;
    if (status == 0 && !a->closing && list->ai_addrlen <= sizeof addr.ss) {
        addr = (struct addr){.len = list->ai_addrlen};
        memcpy(&addr.ss, list->ai_addr, list->ai_addrlen);
        fabric_peer_set(a->cfg.fabric, &r->node_id, &addr, 1);
        rc = dial(r);
    }
    uv_freeaddrinfo(list);
    if (rc != 0) {
        r->done(r, rc, blob_of(NULL, 0));
    }
    authority_release(a);
}

int reach_node(struct reach *r)
{
    struct authority *a = r->a;
    char host[ADDRESS_MAX_BYTES + 1];
    struct addr addr;
    char *name, *port;
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
    if (!r->anew && fabric_peer_connected(a->cfg.fabric, &r->node_id)) {
        return dial(r);
    }
    node_address(state_db(a), &r->node_id, host);
    if (peer_told_address(blob_str(host)).len == 0) {
        host[0] = '\0';
    }
    if (addr_parse(host, &addr, NULL) == 0) {
        fabric_peer_set(a->cfg.fabric, &r->node_id, &addr, 1);
        return dial(r);
    }
    if (!addr_split(host, &name, &port) || interface_zone_is_absent(name) ||
        uv_getaddrinfo(a->cfg.loop, &r->look_up, looked_up, name, port, &hints) != 0) {
        return r->anew ? -ERR_UNREACHABLE : dial(r); /* by whatever way the fabric knows */
    }
    authority_hold(a);
    return 0;
}
