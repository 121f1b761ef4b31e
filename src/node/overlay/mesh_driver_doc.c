/* What the overlay tells people: `rap route list` and `rap route explain DST`. */
#include "node/overlay/mesh_driver_impl.h"

#include "wire/words.h"

struct rows {
    const struct mesh_driver *md; /* of put_route */
    struct mp_writer *w;
    const struct route_table *routes; /* of put_link */
    const struct mesh_peers *peers;   /* likewise */
    uint32_t count;
};

static void put_path(const struct mesh_driver *md, struct mp_writer *w, struct mp_doc *doc,
                     const struct route_path *p)
{
    struct mesh_verdict v = mesh_judge_way(md->mesh, &p->dst, &p->next);
    bool usable = p->metric != MESH_METRIC_INFINITE;
    mp_doc_uuid(w, doc, "next_hop", usable ? &p->next : &UUID_NIL);
    mp_doc_bool(w, doc, "direct", p->direct);
    mp_doc_key(w, doc, "metric_us");
    if (usable) {
        mp_put_u64(w, p->metric);
    } else {
        mp_put_nil(w);
    }
    mp_doc_int(w, doc, "hops", p->hops);
    mp_doc_int(w, doc, "seqno", p->seqno);
    mp_doc_bool(w, doc, "selected", p->selected);
    mp_doc_bool(w, doc, "feasible", p->feasible);
    mp_doc_str(w, doc, "intent", v.intent == NULL ? NULL : v.intent->name);
    mp_doc_int(w, doc, "intent_cost_us", v.cost_us);
    mp_doc_str(w, doc, "refusal", p->refusal == ROUTE_NONE ? NULL : route_refusal_text(p->refusal));
}

static void put_route(void *data, const struct route_path *p)
{
    struct rows *rows = data;
    struct mp_doc doc;
    mp_doc_begin(rows->w, &doc);
    mp_doc_uuid(rows->w, &doc, "destination", &p->dst);
    put_path(rows->md, rows->w, &doc, p);
    mp_doc_end(rows->w, &doc);
    rows->count++;
}

static const char *set_text(const struct mesh_link_info *info)
{
    if (info->peer == NULL) {
        return "attached"; /* the peer has dialled us */
    }
    switch (info->peer->set) {
        case MESH_PEER_COLD:
            return "cold";
        case MESH_PEER_WARM:
            return "warm";
        case MESH_PEER_ACTIVE:
            return "active";
    }
    return "unknown";
}

/* Writes what the node would cost as a peer, and how that cost is made up. */
static void put_score(const struct mesh_peers *peers, const struct mesh_peer *peer,
                      struct mp_writer *w, struct mp_doc *doc)
{
    if (peer == NULL) {
        return;
    }
    struct mesh_peer_inputs in = mesh_peer_inputs(peers, peer);
    struct mp_doc inner;
    mp_doc_int(w, doc, "score_us", mesh_peer_score(peers, peer));
    mp_doc_key(w, doc, "score_inputs");
    mp_doc_begin(w, &inner);
#define PUT_(name, weight, unit) mp_doc_int(w, &inner, #name, in.name);
    MESH_PEER_WEIGHTS(PUT_)
#undef PUT_
    mp_doc_end(w, &inner);
}

static void put_link(void *data, const struct mesh_link_info *info)
{
    struct rows *rows = data;
    struct mp_writer *w = rows->w;
    struct mp_doc doc;
    mp_doc_begin(w, &doc);
    mp_doc_uuid(w, &doc, "node_id", &info->id);
    mp_doc_str(w, &doc, "state", mesh_link_state_text(info->link->state));
    mp_doc_str(w, &doc, "set", set_text(info));
    mp_doc_bool(w, &doc, "relay", info->relay);
    mp_doc_bool(w, &doc, "refused", info->refused || info->link->peer_full);
    mp_doc_bool(w, &doc, "one_way", info->link->one_way);
    mp_doc_int(w, &doc, "rtt_us", info->link->srtt_us);
    mp_doc_int(w, &doc, "jitter_us", info->link->jitter_us);
    mp_doc_int(w, &doc, "loss_permille", info->loss_permille);
    mp_doc_int(w, &doc, "out_loss_permille", info->link->out_loss_permille);
    mp_doc_int(w, &doc, "load_percent", info->link->peer_load);
    mp_doc_int(w, &doc, "cost_us", info->cost_us);
    mp_doc_int(w, &doc, "refused_routes", (int64_t)route_refused_from(rows->routes, &info->id));
    put_score(rows->peers, info->peer, w, &doc);
    mp_doc_end(w, &doc);
    rows->count++;
}

static void put_counters(struct mesh_driver *md, struct mp_writer *w, struct mp_doc *doc)
{
    struct route_counters rc;
    struct mesh_counters mc;
    struct mp_doc inner;
    route_counters(mesh_routes(md->mesh), &rc);
    mesh_counters(md->mesh, &mc);
    mp_doc_key(w, doc, "counters");
    mp_doc_begin(w, &inner);
#define PUT_(name) mp_doc_int(w, &inner, #name, (int64_t)rc.name);
    ROUTE_COUNTERS(PUT_)
#undef PUT_
    mp_doc_int(w, &inner, "links_up", (int64_t)mc.links_up);
    mp_doc_int(w, &inner, "links_down", (int64_t)mc.links_down);
    mp_doc_int(w, &inner, "links_suspect", (int64_t)mc.links_suspect);
    mp_doc_int(w, &inner, "links_one_way", (int64_t)mc.links_one_way);
    mp_doc_int(w, &inner, "probes_in", (int64_t)mc.probes_in);
    mp_doc_int(w, &inner, "probes_out", (int64_t)mc.probes_out);
    mp_doc_int(w, &inner, "leaves_refused", (int64_t)mc.leaves_refused);
    mp_doc_int(w, &inner, "drop_unknown_peer", (int64_t)mc.drop_unknown_peer);
    mp_doc_int(w, &inner, "drop_malformed_probe", (int64_t)mc.drop_malformed);
    mp_doc_end(w, &inner);
}

static void put_links(struct mesh_driver *md, struct mp_writer *w, struct mp_doc *doc)
{
    struct rows rows = {.w = w, .routes = mesh_routes(md->mesh), .peers = mesh_peers(md->mesh)};
    mp_doc_key(w, doc, "links");
    size_t at = mp_list_begin(w);
    mesh_links(md->mesh, mesh_driver_now_us(), put_link, &rows);
    mp_list_end(w, at, rows.count);
}

void mesh_driver_list_doc(struct mesh_driver *md, struct mp_writer *w)
{
    struct rows rows = {.md = md, .w = w};
    struct mp_doc doc;
    mp_doc_begin(w, &doc);
    mp_doc_key(w, &doc, "items");
    size_t at = mp_list_begin(w);
    route_list(mesh_routes(md->mesh), put_route, &rows);
    mp_list_end(w, at, rows.count);
    mp_doc_str(w, &doc, "next_cursor", NULL);
    mp_doc_bool(w, &doc, "relay", md->relay);
    mp_doc_int(w, &doc, "active_peers", mesh_peers_active(mesh_peers(md->mesh)));
    put_links(md, w, &doc);
    put_counters(md, w, &doc);
    mp_doc_end(w, &doc);
}

/* --- explain --- */

struct search {
    const char *part; /* the beginning or the end of an id */
    struct uuid found;
    unsigned count;
};

static void consider(struct search *s, const struct uuid *id)
{
    char text[UUID_TEXT_MAX];
    uuid_format(id, text);
    size_t len = strlen(s->part);
    bool is = len < sizeof text &&
              (strncmp(text, s->part, len) == 0 || strcmp(text + strlen(text) - len, s->part) == 0);
    if (is && (s->count == 0 || !uuid_equal(&s->found, id))) {
        s->found = *id;
        s->count++;
    }
}

static void consider_route(void *data, const struct route_path *p)
{
    consider(data, &p->dst);
}

int mesh_driver_find(const struct mesh_driver *md, const char *text, struct uuid *ret,
                     struct errmsg *em)
{
    struct search s = {.part = text};
    const struct mesh_peers *p = mesh_peers(md->mesh);
    if (strlen(text) >= 4) {
        route_list(mesh_routes(md->mesh), consider_route, &s);
        for (size_t i = 0; i < p->count; i++) {
            if (!route_has(mesh_routes(md->mesh), &p->peer[i].entry.id)) {
                consider(&s, &p->peer[i].entry.id);
            }
        }
    }
    if (s.count == 0) {
        return errmsg_set(em, -ERR_NOT_FOUND,
                          "node \"%s\" is unknown to this node: give the full node ID (`rap node "
                          "list` on an authority shows it)",
                          text);
    }
    if (s.count > 1) {
        return errmsg_set(em, -ERR_AMBIGUOUS, "%u nodes have an ID that begins or ends with \"%s\"",
                          s.count, text);
    }
    *ret = s.found;
    return 0;
}

/* Writes the services that intents forbid on any way. */
static void put_denied_services(const struct mesh_driver *md, const struct uuid *dst,
                                struct mp_writer *w, struct mp_doc *doc)
{
    uint32_t count = 0;
    mp_doc_key(w, doc, "denied_services");
    size_t at = mp_list_begin(w);
    for (size_t i = 0; service_class_names[i] != NULL; i++) {
        const struct mesh_intent *deny = mesh_denies_service(md->mesh, dst,
                                                             blob_str(service_class_names[i]));
        struct mp_doc item;
        if (deny != NULL) {
            mp_doc_begin(w, &item);
            mp_doc_str(w, &item, "service_class", service_class_names[i]);
            mp_doc_str(w, &item, "intent", deny->name);
            mp_doc_end(w, &item);
            count++;
        }
    }
    mp_list_end(w, at, count);
}

struct in_use {
    const struct uuid *dst;
    struct uuid next; /* nil: there is no session with it */
};

static void look_at(void *data, const struct fabric_session_info *info)
{
    struct in_use *u = data;
    if (uuid_equal(&info->peer.identity.node_id, u->dst) && !uuid_equal(&u->next, u->dst)) {
        u->next = info->relayed ? info->via : *u->dst;
    }
}

/* Finds the way that packets really take. A live session has its way, whatever the routing table knows: nodes that
 * are no relays talk directly, and have no route to each other until they ask for one. table: the routing table's
 * answer, with its next hop in *next. */
static enum route_refusal find_way(struct mesh_driver *md, const struct uuid *dst,
                                   enum route_refusal table, struct uuid *next)
{
    struct in_use used = {.dst = dst};
    fabric_sessions(md->cfg.fabric, look_at, &used);
    if (uuid_equal(&used.next, dst) || (table == ROUTE_NO_ROUTE && !uuid_is_nil(&used.next))) {
        *next = used.next;
        return ROUTE_NONE;
    }
    return table;
}

void mesh_driver_explain_doc(struct mesh_driver *md, const struct uuid *dst, struct mp_writer *w)
{
    struct uuid next = UUID_NIL;
    struct mp_doc doc;
    bool self = uuid_equal(dst, &md->cfg.member->node_id);
    enum route_refusal table = self ? ROUTE_NONE
                                    : mesh_next_hop(md->mesh, dst, NULL, mesh_driver_now_us(),
                                                    &next);
    enum route_refusal why = self ? ROUTE_NONE : find_way(md, dst, table, &next);
    mp_doc_begin(w, &doc);
    mp_doc_uuid(w, &doc, "destination", dst);
    mp_doc_str(w, &doc, "result",
               self                     ? "self"
               : why != ROUTE_NONE      ? "refused"
               : uuid_equal(&next, dst) ? "direct"
                                        : "relayed");
    mp_doc_str(w, &doc, "refusal", why == ROUTE_NONE ? NULL : route_refusal_text(why));
    mp_doc_uuid(w, &doc, "next_hop", &next);
    const struct mesh_intent *decided = mesh_driver_decided(md, dst);
    mp_doc_str(w, &doc, "decided_by", decided == NULL ? NULL : decided->name);
    mp_doc_bool(w, &doc, "direct_allowed", !mesh_judge_way(md->mesh, dst, dst).refused);
    mp_doc_str(w, &doc, "data_class", overlay_class_name(mesh_driver_class(md, dst)));
    put_denied_services(md, dst, w, &doc);
    struct rows rows = {.md = md, .w = w};
    mp_doc_key(w, &doc, "paths");
    size_t at = mp_list_begin(w);
    route_paths(mesh_routes(md->mesh), dst, put_route, &rows);
    mp_list_end(w, at, rows.count);
    put_links(md, w, &doc);
    mp_doc_end(w, &doc);
    if (table != ROUTE_NONE) { /* a node that is no relay learns only the routes it asks for */
        struct mesh_event ev = {.kind = MESH_WANT, .peer = *dst};
        mesh_driver_step(md, &ev);
    }
}

/* --- the heartbeat's --- */

struct samples {
    struct mesh_driver *md;
    struct buf *raw;
    uint32_t count;
    bool relays;
};

static void add_link(void *data, const struct mesh_link_info *info)
{
    struct samples *s = data;
    if (s->count == LINKS_MAX || info->relay != s->relays) {
        return;
    }
    struct link_sample one = {
        .peer_id = info->id,
        .state = blob_str(mesh_link_state_text(info->link->state)),
        .rtt_us = info->link->srtt_us,
        .jitter_us = info->link->jitter_us,
        .loss_permille = info->loss_permille,
        .cost_us = info->cost_us,
        .relay = info->relay,
        .refused_routes = route_refused_from(mesh_routes(s->md->mesh), &info->id)};
    msg_list_add(&link_sample_desc, &one, s->raw, &s->count);
}

static void add_route(void *data, const struct route_path *p)
{
    struct samples *s = data;
    if (s->count == ROUTE_SAMPLES_MAX ||
        (s->relays && !mesh_peers_is_relay(mesh_peers(s->md->mesh), &p->dst))) {
        return;
    }
    bool usable = p->refusal == ROUTE_NONE && p->metric != MESH_METRIC_INFINITE;
    struct route_sample one = {
        .destination_id = p->dst,
        .state = blob_str(usable ? "usable" : route_refusal_text(p->refusal)),
        .next_hop_id = usable ? p->next : UUID_NIL,
        .metric_us = usable ? p->metric : 0,
        .hops = p->hops,
    };
    const struct mesh_intent *decided = mesh_driver_decided(s->md, &p->dst);
    one.intent_id = decided == NULL ? UUID_NIL : decided->id;
    msg_list_add(&route_sample_desc, &one, s->raw, &s->count);
}

void mesh_driver_report(struct mesh_driver *md, struct heartbeat *hb, struct buf *links,
                        struct buf *routes)
{
    struct samples l = {.md = md, .raw = links, .relays = true};
    struct samples r = {.md = md, .raw = routes, .relays = md->relay};
    mesh_links(md->mesh, mesh_driver_now_us(), add_link, &l);
    l.relays = false;
    mesh_links(md->mesh, mesh_driver_now_us(), add_link, &l);
    route_list(mesh_routes(md->mesh), add_route, &r);
    hb->links = (struct mp_list){.raw = buf_blob(links), .count = l.count};
    hb->routes = (struct mp_list){.raw = buf_blob(routes), .count = r.count};
}
