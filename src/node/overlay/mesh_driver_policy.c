/* Reads the owner's intents and queue policies from the signed configuration. Those that this program does not know
 * are left out, because a newer authority may have written them. */
#include "node/overlay/mesh_driver_impl.h"

#include "base/text.h"
#include "wire/words.h"

/* FNV-1a. */
uint32_t mesh_driver_word_hash(struct blob word)
{
    uint32_t h = 2166136261u;
    for (size_t i = 0; i < word.len; i++) {
        h = (h ^ word.data[i]) * 16777619u;
    }
    return word.len == 0 ? 0 : h == 0 ? 1 : h;
}

static void read_intent(const struct config_intent *s, bool any_source, struct mesh_intents *ret)
{
    /* In the order of intent_policy_names and intent_via_names, from 1. */
    static const enum mesh_intent_kind kinds[] = {MESH_INTENT_PREFER, MESH_INTENT_AVOID,
                                                  MESH_INTENT_REQUIRE, MESH_INTENT_DENY};
    static const enum mesh_intent_via vias[] = {MESH_VIA_ANY, MESH_VIA_DIRECT, MESH_VIA_NODE,
                                                MESH_VIA_REGION};
    struct mp_reader r;
    bool service = s->policy == CONFIG_INTENT_DENY_SERVICE;
    if ((!service && (s->policy < 1 || s->policy > ARRAY_SIZE(kinds))) || s->via < 1 ||
        s->via > ARRAY_SIZE(vias) || service != (s->service_class.len > 0)) {
        return;
    }
    struct mesh_intent i = {
        .id = s->intent_id,
        .kind = service ? MESH_INTENT_DENY : kinds[s->policy - 1],
        .of_cluster = s->of_cluster,
        .any_source = any_source,
        .any_destination = s->any_destination,
        .via = vias[s->via - 1],
        .via_node = s->via_node_id,
        .via_region = mesh_driver_word_hash(s->via_region),
        .classed = s->qos_class > 1 && s->qos_class <= OVERLAY_CLASSES,
    };
    i.class = i.classed ? (enum overlay_class)(s->qos_class - 1) : OVERLAY_BULK;
    (void)snprintf(i.name, sizeof i.name, "%.*s", (int)s->name.len,
                   s->name.len == 0 ? "" : (const char *)s->name.data);
    (void)snprintf(i.service, sizeof i.service, "%.*s", (int)s->service_class.len,
                   s->service_class.len == 0 ? "" : (const char *)s->service_class.data);
    text_copy(i.organization, sizeof i.organization, s->organization_id);
    if (s->destinations.count > 0) {
        i.destination = xcalloc(s->destinations.count, sizeof *i.destination);
    }
    mp_reader_init(&r, s->destinations.raw);
    for (; i.count < s->destinations.count; i.count++) {
        i.destination[i.count] = mp_get_uuid(&r);
    }
    mesh_intents_add(ret, &i);
}

void mesh_driver_read_policy(const struct config *cfg, struct mesh_intents *ret)
{
    const struct mp_list lists[] = {cfg->body.all_intents, cfg->body.intents};
    struct config_iter it;
    struct config_intent intent;
    struct config_authority authority;
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        config_iter_init(&it, lists[i]);
        while (config_next(&it, &config_intent_desc, &intent) == 1) {
            read_intent(&intent, i == 0, ret);
        }
    }
    config_iter_init(&it, cfg->body.authorities);
    while (config_next(&it, &config_authority_desc, &authority) == 1) {
        mesh_intents_add_authority(ret, &authority.node_id);
    }
}

static bool switched(struct blob own, bool cluster)
{
    return blob_equal(own, blob_str("on")) || (cluster && !blob_equal(own, blob_str("off")));
}

void config_mesh(const struct config *c, struct config_mesh *ret)
{
    ret->own = (struct config_own_mesh){.kind = {0}};
    if (c->body.mesh.len > 0) { /* it was checked when it came */
        CHECK(msg_decode(&config_own_mesh_desc, MSG_LENIENT, c->body.mesh, &ret->own) == 0);
    }
    ret->overlay = switched(ret->own.overlay, c->body.overlay);
    ret->synthetic = switched(ret->own.synthetic, c->body.synthetic);
    ret->cut_off_after_ms = c->body.cut_off_after_ms;
}

/* Signed values are in range. Those of an authority with other ranges are brought into ours. */
static uint64_t within(uint64_t v, uint64_t low, uint64_t high)
{
    return v < low ? low : v > high ? high : v;
}

void mesh_driver_read_qos(const struct config *cfg, struct overlay_qos ret[OVERLAY_CLASSES])
{
    struct config_iter it;
    struct config_qos q;
    overlay_qos_default(ret);
    config_iter_init(&it, cfg->body.qos);
    while (config_next(&it, &config_qos_desc, &q) == 1) {
        if (q.channel_class < 1 || q.channel_class > OVERLAY_CLASSES) {
            continue;
        }
        ret[q.channel_class - 1] = (struct overlay_qos){
            .priority = (uint8_t)within(q.priority, 0, QOS_PRIORITY_MAX),
            .floor_permille = (uint16_t)within(q.floor_permille, 0, QOS_FLOOR_PERMILLE_MAX),
            .rate_kbps = (uint32_t)within(q.rate_kbps, 0, QOS_RATE_KBPS_MAX),
            .limit_bytes = (uint32_t)within(q.limit_kib, QOS_LIMIT_KIB_MIN, QOS_LIMIT_KIB_MAX)
                           << 10,
            .life_ms = (uint32_t)within(q.life_ms, QOS_LIFE_MS_MIN, QOS_LIFE_MS_MAX),
            .early = q.droppable,
        };
    }
}

/* --- which intent decided --- */

struct decision {
    const struct mesh_driver *md;
    struct mesh_choice choice;
    bool has_other;
    uint32_t taken_metric, other_metric; /* of the nearest way that was not taken */
};

static void weigh(void *data, const struct route_path *p)
{
    struct decision *d = data;
    bool usable = p->refusal == ROUTE_NONE || p->refusal == ROUTE_POLICY;
    if (!usable || p->metric == MESH_METRIC_INFINITE) {
        return;
    }
    struct mesh_verdict v = mesh_judge_way(d->md->mesh, &p->dst, &p->next);
    if (v.refused && d->choice.refusal == NULL) {
        d->choice.refusal = v.intent;
    }
    if (p->selected) {
        d->choice.taken = true;
        d->choice.taken_direct = uuid_equal(&p->next, &p->dst);
        d->taken_metric = p->metric;
    } else if (!d->has_other || p->metric < d->other_metric) {
        d->has_other = true;
        d->other_metric = p->metric;
        d->choice.of_other = v.intent;
    }
}

const struct mesh_intent *mesh_driver_decided(const struct mesh_driver *md, const struct uuid *dst)
{
    struct decision d = {.md = md, .choice.direct = mesh_judge_way(md->mesh, dst, dst)};
    route_paths(mesh_routes(md->mesh), dst, weigh, &d);
    d.choice.nearer = d.has_other && d.other_metric < d.taken_metric;
    return mesh_intents_decided(&d.choice);
}

static void take_selected(void *data, const struct route_path *p)
{
    uint64_t *us = data;
    if (p->selected) {
        *us = (uint64_t)p->metric + p->dislike;
    }
}

bool mesh_driver_denies(const struct mesh_driver *md, const struct uuid *peer, const char *service)
{
    return mesh_denies_service(md->mesh, peer, blob_str(service)) != NULL;
}

const struct mesh_intent *mesh_driver_restriction(const struct mesh_driver *md,
                                                  const struct uuid *peer, const char *service)
{
    const struct mesh_intent *of_service = mesh_denies_service(md->mesh, peer, blob_str(service));
    if (of_service != NULL) {
        return of_service;
    }
    const struct mesh_verdict direct = mesh_judge_way(md->mesh, peer, peer);
    if (direct.absolute) {
        return direct.intent;
    }
    struct decision d = {.md = md, .choice.refusal = direct.refused ? direct.intent : NULL};
    route_paths(mesh_routes(md->mesh), peer, weigh, &d);
    return d.choice.refusal;
}

int mesh_driver_cost(struct mesh_driver *md, const struct uuid *dst, uint64_t *ret_us)
{
    struct uuid next;
    enum route_refusal why = mesh_next_hop(md->mesh, dst, NULL, mesh_driver_now_us(), &next);
    if (why == ROUTE_NONE) {
        *ret_us = 0;
        route_paths(mesh_routes(md->mesh), dst, take_selected, ret_us);
        return 0;
    }
    bool direct = !mesh_judge_way(md->mesh, dst, dst).refused;
    if (!direct && why == ROUTE_POLICY) {
        return -ERR_DENIED;
    }
    struct mesh_event ev = {.kind = MESH_WANT, .peer = *dst};
    mesh_driver_step(md, &ev);
    return -ERR_UNREACHABLE;
}
