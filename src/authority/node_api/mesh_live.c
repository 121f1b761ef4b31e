#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/network/mesh.h"
#include "authority/node_api/mesh_live.h"

#include "authority/state/fsm_impl.h"

/* --- taking a report --- */

static void copy_text(struct blob from, char *to, size_t size)
{
    (void)snprintf(to, size, "%.*s", (int)from.len, from.len == 0 ? "" : (const char *)from.data);
}

static uint32_t small(uint64_t v)
{
    return v < UINT32_MAX ? (uint32_t)v : UINT32_MAX;
}

static int by_link(const void *a, const void *b)
{
    const struct live_link *x = a;
    const struct live_link *y = b;
    return uuid_compare(&x->to, &y->to);
}

static int by_route(const void *a, const void *b)
{
    const struct live_route *x = a;
    const struct live_route *y = b;
    return uuid_compare(&x->to, &y->to);
}

static void take_links(const struct mp_list *list, struct mesh_report *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; i < list->count && ret->links < LINKS_MAX; i++) {
        struct link_sample s;
        struct blob one = mp_get_bin(&r, SAMPLE_BYTES_MAX);
        if (r.err != 0) {
            break;
        }
        if (msg_decode(&link_sample_desc, MSG_LENIENT, one, &s) == 0) {
            struct live_link *l = &ret->link[ret->links++];
            *l = (struct live_link){.to = s.peer_id,
                                    .relay = s.relay,
                                    .rtt_us = small(s.rtt_us),
                                    .jitter_us = small(s.jitter_us),
                                    .loss_permille = small(s.loss_permille),
                                    .cost_us = small(s.cost_us),
                                    .refused_routes = small(s.refused_routes)};
            copy_text(s.state, l->status, sizeof l->status);
        }
    }
    qsort(ret->link, ret->links, sizeof ret->link[0], by_link);
}

static void take_routes(const struct mp_list *list, struct mesh_report *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; i < list->count && ret->routes < ROUTE_SAMPLES_MAX; i++) {
        struct route_sample s;
        struct blob one = mp_get_bin(&r, SAMPLE_BYTES_MAX);
        if (r.err != 0) {
            break;
        }
        if (msg_decode(&route_sample_desc, MSG_LENIENT, one, &s) == 0) {
            struct live_route *l = &ret->route[ret->routes++];
            *l = (struct live_route){.to = s.destination_id,
                                     .next_hop = s.next_hop_id,
                                     .intent = s.intent_id,
                                     .metric_us = small(s.metric_us),
                                     .hops = small(s.hops)};
            copy_text(s.state, l->status, sizeof l->status);
        }
    }
    qsort(ret->route, ret->routes, sizeof ret->route[0], by_route);
}

static bool same(const struct mesh_report *a, const struct mesh_report *b)
{
    bool so = a->links == b->links && a->routes == b->routes;
    for (uint32_t i = 0; so && i < a->links; i++) {
        so = uuid_equal(&a->link[i].to, &b->link[i].to) &&
             strcmp(a->link[i].status, b->link[i].status) == 0;
    }
    for (uint32_t i = 0; so && i < a->routes; i++) {
        const struct live_route *x = &a->route[i];
        const struct live_route *y = &b->route[i];
        so = uuid_equal(&x->to, &y->to) && uuid_equal(&x->next_hop, &y->next_hop) &&
             uuid_equal(&x->intent, &y->intent) && strcmp(x->status, y->status) == 0;
    }
    return so;
}

bool mesh_report_take(const struct heartbeat *hb, struct mesh_report *ret)
{
    struct mesh_report before = *ret;
    ret->links = ret->routes = 0;
    take_links(&hb->links, ret);
    take_routes(&hb->routes, ret);
    return !same(&before, ret);
}

/* --- showing it --- */
