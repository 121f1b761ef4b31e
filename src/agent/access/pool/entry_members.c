/* The nodes that may serve a client's request, and what this node knows about each of them. */
#include "agent/access/entry_impl.h"

#include "base/clock.h"

#define MEASURE_MS 20 /* for the handshake of a member that is as near as the nearest known one */
#define MEASURE_MAX_MS 250

static const struct mesh_intent *find_restriction(const struct client *c, const struct uuid *egress)
{
    const struct access *a = c->a;
    if (a->cfg.restriction == NULL || uuid_equal(egress, &a->node_id)) {
        return NULL;
    }
    return a->cfg.restriction(a->cfg.data, egress, c->network ? "vpn_packet" : "remote_workspace");
}

/* The fabric cannot enforce an intent for a service, because the streams of all leases have one name there. It also lets an
 * authority or a relay use a session that a denied node has opened. */
static bool is_denied(const struct client *c, const struct uuid *egress)
{
    const struct mesh_intent *i = find_restriction(c, egress);
    return i != NULL && i->kind == MESH_INTENT_DENY && i->via == MESH_VIA_ANY;
}

/* A session's hold carries no data, so it may resume at any member, also at the last one of its pool. */
static bool is_bound(const struct client *c, const struct access_request *rq,
                     const struct config_lease *l)
{
    const bool may_move = !c->network && l->egress.count > 0 && rq->resume && rq->stream == 0;
    return !uuid_is_nil(&rq->egress_node_id) && !may_move;
}

static void add_member(const struct client *c, const struct uuid *id, bool denied,
                       struct member_list *list)
{
    const bool is_usable = !uuid_equal(id, &c->a->node_id) || c->a->cfg.serving != NULL;
    if (is_usable && is_denied(c, id) == denied && list->count < ARRAY_SIZE(list->id)) {
        list->id[list->count++] = *id;
    }
}

/* Lists the members that an intent denies, or the others. */
static struct member_list list_members(const struct client *c, const struct config_lease *l,
                                       bool denied)
{
    struct access_request rq;
    struct member_list list = {.count = 0};
    struct mp_reader r;
    entry_decode_request(c, &rq);
    /* A full list may be a part of a larger pool. The serving node itself refuses the stream if it has left the pool. */
    if (c->is_pooled && rq.resume && rq.stream != 0 && l->egress.count == LEASE_EGRESS_MAX &&
        is_bound(c, &rq, l)) {
        add_member(c, &rq.egress_node_id, denied, &list);
        return list;
    }
    mp_reader_init(&r, l->egress.raw);
    for (uint32_t i = 0; i < l->egress.count; i++) {
        const struct uuid id = mp_get_uuid(&r);
        if (!is_bound(c, &rq, l) || uuid_equal(&id, &rq.egress_node_id)) {
            add_member(c, &id, denied, &list);
        }
    }
    return list;
}

struct member_list entry_members(const struct client *c, const struct config_lease *l)
{
    return list_members(c, l, false);
}

/* --- ranks --- */

static bool has_database_connection(const struct client *c, const struct uuid *egress)
{
    const enum protocol_family family = protocol_family(blob_str(c->protocol));
    const struct client *o;
    if (family != FAMILY_POSTGRES && family != FAMILY_MYSQL) {
        return false;
    }
    LIST_FOREACH(o, &c->a->clients, entry_)
    {
        const bool has_path = o->way != NULL ||
                              (o->stream != NULL && fabric_stream_away_ms(o->stream) == 0);
        if (o->connection && o->state == CL_RELAYING && has_path &&
            uuid_equal(&o->lease_id, &c->lease_id) && uuid_equal(&o->egress, egress)) {
            return true;
        }
    }
    return false;
}

static uint64_t event_time(const struct client *c, const struct uuid *node_id,
                           enum member_event event)
{
    const struct member_key key = {.lease_id = c->lease_id, .node_id = *node_id};
    return member_history_time(&c->a->member_history, &key, event, clock_mono_ms());
}

void entry_member_note(const struct client *c, const struct uuid *node_id, enum member_event event)
{
    const struct member_key key = {.lease_id = c->lease_id, .node_id = *node_id};
    if (c->is_pooled) {
        member_history_note(&c->a->member_history, &key, event, clock_mono_ms());
    }
}

void entry_member_answered(const struct client *c, const struct uuid *node_id)
{
    const struct member_key key = {.lease_id = c->lease_id, .node_id = *node_id};
    member_history_forget(&c->a->member_history, &key, MEMBER_SILENT);
}

struct member_rank entry_member_rank(const struct client *c, const struct uuid *node_id)
{
    struct access_request rq;
    struct member_rank rank = {.is_local = uuid_equal(node_id, &c->a->node_id),
                               .rtt_us = MEMBER_RTT_UNKNOWN};
    /* A subnet's client finds the active router itself, from the answer of any router. */
    if (!c->is_pooled) {
        rank.rtt_us = fabric_peer_connected(c->a->cfg.fabric, node_id) ? 0 : MEMBER_RTT_UNKNOWN;
        return rank;
    }
    if (rank.is_local) {
        rank.rtt_us = 0;
    } else {
        (void)fabric_peer_rtt(c->a->cfg.fabric, node_id, &rank.rtt_us);
    }
    entry_decode_request(c, &rq);
    rank.has_affinity = has_database_connection(c, node_id);
    rank.failed_ms = event_time(c, node_id, MEMBER_FAILED);
    rank.silent_ms = event_time(c, node_id, MEMBER_SILENT);
    rank.weight = member_rank_weight(rq.device_key, node_id);
    return rank;
}

/* --- measuring --- */

/* An empty stream makes the fabric open a session, whose handshake measures the path. The serving node sees no request. */
static void dial_member(const struct client *c, const struct uuid *node_id)
{
    static const struct fabric_stream_vtab no_callbacks = {0};
    struct fabric_stream *s;
    entry_member_note(c, node_id, MEMBER_DIALLED);
    if (entry_open_stream(c, node_id, &no_callbacks, NULL, &s) == 0) {
        fabric_stream_close(s);
    }
}

bool entry_members_measure(const struct client *c, const struct member_list *members)
{
    struct member_rank ranks[LEASE_EGRESS_MAX];
    uint64_t dialled_ms = 0;
    if (!c->is_pooled || members->count < 2) {
        return true;
    }
    for (size_t i = 0; i < members->count; i++) {
        ranks[i] = entry_member_rank(c, &members->id[i]);
        if (ranks[i].rtt_us != MEMBER_RTT_UNKNOWN) {
            continue;
        }
        if (event_time(c, &members->id[i], MEMBER_DIALLED) == 0) {
            dial_member(c, &members->id[i]);
        }
        const uint64_t at_ms = event_time(c, &members->id[i], MEMBER_DIALLED);
        if (member_rank_is_by_distance(&ranks[i]) && at_ms > dialled_ms) {
            dialled_ms = at_ms;
        }
    }
    const struct member_rank *best = &ranks[member_rank_best(ranks, members->count)];
    if (dialled_ms == 0 || !member_rank_is_by_distance(best)) {
        return true;
    }
    const uint64_t waited_ms = clock_mono_ms() - dialled_ms;
    return waited_ms >= MEASURE_MAX_MS || waited_ms >= MEASURE_MS + 2 * (best->rtt_us / 1000);
}

/* --- errors --- */

/* An intent blocks whole nodes, so it can belong to another tenant. The user learns its name only if it has the resource's owner. */
static int blame_intent(const struct config_lease *l, const struct mesh_intent *i, int rc,
                        const char *effect, struct errmsg *em)
{
    const bool named = l->organization_id.len == 0
                           ? i->of_cluster
                           : blob_equal(l->organization_id, blob_str(i->organization));
    return errmsg_set(em, rc, "%s%s %s: ask an administrator to check `rap intent list`",
                      named ? "the routing intent " : "a routing intent", named ? i->name : "",
                      effect);
}

int entry_members_explain(const struct client *c, const struct config_lease *l, bool forbidden,
                          struct errmsg *em)
{
    struct access_request rq;
    const struct member_list allowed = list_members(c, l, false);
    const struct member_list denied = list_members(c, l, true);
    entry_decode_request(c, &rq);
    const struct mesh_intent *denial = denied.count == 0 ? NULL
                                                         : find_restriction(c, &denied.id[0]);
    if (allowed.count == 0 && denial != NULL) {
        return blame_intent(l, denial, -ERR_DENIED,
                            "blocks the path from this host to the serving node", em);
    }
    if (allowed.count == 0 && is_bound(c, &rq, l)) {
        return errmsg_set(em, -ERR_LEASE_ENDED,
                          "the serving node was revoked or no longer serves this resource: run the "
                          "command again");
    }
    if (l->egress.count == 0) {
        return errmsg_set(em, -ERR_UNREACHABLE,
                          "this resource has no serving node: ask an administrator to "
                          "assign a node with `rap resource set`");
    }
    for (size_t n = 0; n < allowed.count; n++) {
        const struct mesh_intent *i = find_restriction(c, &allowed.id[n]);
        if (i != NULL) {
            return blame_intent(l, i, -ERR_UNREACHABLE,
                                "restricts the paths to the serving node, which is unreachable on "
                                "the remaining ones",
                                em);
        }
    }
    if (forbidden) {
        return errmsg_set(em, -ERR_UNREACHABLE,
                          "a routing intent of the serving node refuses this host: ask an "
                          "administrator to run `rap access explain`");
    }
    return errmsg_set(em, -ERR_UNREACHABLE,
                      "the serving node is offline or unreachable from this host: ask an "
                      "administrator to check the node, or run `rap doctor` to check connectivity");
}
