#include "authority/node_api/observation.h"

#include "authority/node_api/serve.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/operations/cluster_health.h"
#include "authority/nouns/operations/config.h"

/* The work grows with the number of workloads times the number of nodes, and every open console asks for the result. */
#define CACHE_FROM_NODES 200
#define CACHE_MS 5000
/* Storage nodes are chosen by a hash, so these hosts are a random sample that uses every storage node many times. */
#define COPY_OWNERS_SAMPLED 256
#define REASONS_NAMED_MAX 10

static void tally_add(struct tally *t, const char *node_name, const struct service_status *s)
{
    const bool degraded = s->state == SERVICE_DEGRADED;
    if (s->state != SERVICE_RUNNING && (t->detail[0] == '\0' || (degraded && t->degraded == 0))) {
        (void)snprintf(t->node_name, sizeof t->node_name, "%s", node_name);
        (void)snprintf(t->detail, sizeof t->detail, "node %s: %s", node_name,
                       s->detail[0] != '\0' ? s->detail : service_state_word(s->state));
    }
    t->nodes++;
    t->running += s->state == SERVICE_RUNNING;
    t->degraded += degraded;
    t->idle += s->state == SERVICE_STOPPED;
    t->awaited += s->awaited;
}

/* Adds a tally for the id and name of the statement's row. */
static struct tally *tally_begin(struct tallies *list, struct db_stmt *row)
{
    if (list->count % 16 == 0) {
        list->all = xrealloc(list->all, (list->count + 16) * sizeof *list->all);
    }
    struct tally *t = &list->all[list->count++];
    *t = (struct tally){.nodes = 0};
    (void)snprintf(t->id, sizeof t->id, "%s", db_col_text(row, "id"));
    (void)snprintf(t->name, sizeof t->name, "%s", db_col_text(row, "name"));
    return t;
}

static void observe_role(struct authority *a, const struct role_kind *role, struct tally *t)
{
    (void)snprintf(t->name, sizeof t->name, "%s", role->name);
    struct db_stmt *st = role_holders(state_db(a), role->name);
    while (db_step(st) == 1) {
        struct service_status s;
        struct uuid node_id;
        if (db_col_int(st, "eligible") != 0 &&
            uuid_parse(db_col_text(st, "node_id"), &node_id) == 0) {
            service_live_role(a, &node_id, role, &s);
            tally_add(t, db_col_text(st, "name"), &s);
        }
    }
    db_done(st);
}

static void observe_workload(struct authority *a, struct tally *t)
{
    struct uuid workload_id, node_id;
    if (t->unapproved || uuid_parse(t->id, &workload_id) != 0) {
        return;
    }
    struct db_stmt *st = workload_nodes(state_db(a), t->id);
    while (db_step(st) == 1) {
        struct service_status s;
        if (uuid_parse(db_col_text(st, "id"), &node_id) == 0) {
            service_live_workload(a, &node_id, &workload_id, &s);
            s.state = s.offline ? SERVICE_DEGRADED : s.state;
            tally_add(t, db_col_text(st, "name"), &s);
        }
    }
    db_done(st);
}

void copy_status_read(struct authority *a, const char *node_id, uint64_t config_index,
                      struct copy_status *ret)
{
    struct keepers keepers;
    *ret = (struct copy_status){.requested = (uint32_t)copies_requested(state_db(a))};
    if (keepers_of(state_db(a), fsm_level(a->fsm), node_id, &keepers) != 0) {
        return;
    }
    for (size_t i = 0; i < keepers.count; i++) {
        struct service_status s;
        struct uuid keeper_id = UUID_NIL;
        (void)uuid_parse(keepers.list[i].id, &keeper_id); /* an unknown id has no report */
        (void)fsm_node_name(state_db(a), keepers.list[i].id,
                            ret->keepers[i].name); /* the name is for display */
        service_live_builtin(a, &keeper_id, "config-storage", &s);
        const bool lost = s.offline || s.state == SERVICE_DEGRADED;
        ret->keepers[i].state = s.offline                         ? "offline"
                                : lost                            ? "failing"
                                : s.state != SERVICE_RUNNING      ? "unknown"
                                : s.config_version < config_index ? "outdated"
                                                                  : "current";
        ret->available += !lost;
        ret->unknown += !lost && s.state != SERVICE_RUNNING;
        ret->awaited += s.awaited;
    }
    ret->keepers_count = keepers.count;
    /* A storage node keeps no copy of its own configuration, so the original counts in place of one. */
    if (keepers.count < ret->requested && node_has_role(state_db(a), node_id, "config-storage")) {
        ret->requested--;
    }
}

static void observe_copies(struct authority *a, struct observation *o)
{
    int64_t assigned, eligible;
    uint32_t most_missing = 0;
    query_role_holders(state_db(a), "config-storage", &assigned, &eligible);
    if (assigned == 0) {
        return;
    }
    struct db_stmt *st = copies_owners(state_db(a), "", COPY_OWNERS_SAMPLED);
    while (db_step(st) == 1) {
        struct copy_status s;
        copy_status_read(a, db_col_text(st, "id"), 0, &s);
        const uint32_t missing = s.requested - s.available;
        o->copies.awaited = o->copies.awaited || s.awaited > 0;
        if (s.keepers_count > 0 &&
            (missing > most_missing ||
             (missing == most_missing && s.requested > o->copies.requested))) {
            most_missing = missing;
            o->copies.requested = s.requested;
            o->copies.lowest = s.available;
            (void)snprintf(o->copies.node_name, sizeof o->copies.node_name, "%s",
                           db_col_text(st, "name"));
        }
    }
    db_done(st);
}

static struct observation *observe(struct authority *a)
{
    struct observation *o = xcalloc(1, sizeof *o);
    o->made_ms = authority_mono_ms();
    buf_init(&o->single_points, RPC_FRAME_MAX);
    for (size_t i = 0; i < ROLE_KINDS_COUNT; i++) {
        observe_role(a, &role_kinds[i], &o->roles[i]);
    }
    observe_copies(a, o);
    struct db_stmt *st = workloads_wanted(state_db(a));
    while (db_step(st) == 1) {
        struct tally *t = tally_begin(&o->workloads, st);
        t->unapproved = db_col_int(st, "unapproved") != 0;
        t->rollout_unapproved = db_col_int(st, "rollout_unapproved") != 0;
        observe_workload(a, t);
    }
    db_done(st);
    resource_healths_observe(a, &o->resources);
    return o;
}

static void observation_free(struct observation *o)
{
    if (o != NULL) {
        free(o->workloads.all);
        resource_healths_fini(&o->resources);
        buf_fini(&o->single_points);
        free(o);
    }
}

void observation_forget(struct authority *a)
{
    observation_free(a->serve->observation);
    a->serve->observation = NULL;
}

struct observation *observation_acquire(struct authority *a)
{
    struct serving *s = a->serve;
    if (HASH_COUNT(s->live) < CACHE_FROM_NODES) {
        return observe(a);
    }
    if (s->observation == NULL || authority_mono_ms() - s->observation->made_ms >= CACHE_MS) {
        observation_forget(a);
        s->observation = observe(a);
    }
    return s->observation;
}

void observation_release(struct authority *a, struct observation *o)
{
    if (o != a->serve->observation) {
        observation_free(o);
    }
}

/* --- documents --- */

static void put_roles(const struct observation *o, struct mp_writer *w)
{
    struct mp_doc all, d;
    mp_doc_begin(w, &all);
    for (const struct tally *t = o->roles; t < o->roles + ROLE_KINDS_COUNT; t++) {
        mp_doc_key(w, &all, t->name);
        mp_doc_begin(w, &d);
        mp_doc_int(w, &d, "running", t->running);
        mp_doc_int(w, &d, "degraded", t->degraded);
        mp_doc_int(w, &d, "idle", t->idle);
        mp_doc_str(w, &d, "detail", t->detail);
        mp_doc_end(w, &d);
    }
    mp_doc_end(w, &all);
}

static void put_workloads(const struct observation *o, struct mp_writer *w)
{
    struct mp_doc d;
    int64_t short_count = 0, unknown = 0;
    for (size_t i = 0; i < o->workloads.count; i++) {
        const struct tally *t = &o->workloads.all[i];
        short_count += t->degraded > 0;
        unknown += t->degraded == 0 && t->awaited > 0;
    }
    mp_doc_begin(w, &d);
    mp_doc_int(w, &d, "total", (int64_t)o->workloads.count);
    mp_doc_int(w, &d, "short", short_count);
    mp_doc_int(w, &d, "unknown", unknown);
    mp_doc_end(w, &d);
}

static void put_reasons(const struct observation *o, struct mp_writer *w)
{
    char text[512];
    uint32_t count = 0, more = 0;
    const size_t at = mp_list_begin(w);
    for (size_t i = 0; i < o->workloads.count; i++) {
        const struct tally *t = &o->workloads.all[i];
        if (t->degraded > 0 && count == REASONS_NAMED_MAX) {
            more++;
        } else if (t->degraded > 0) {
            (void)snprintf(text, sizeof text,
                           "workload %s runs on %u of %u nodes: run `rap workload show %s`",
                           t->name, t->running, t->nodes, t->name);
            mp_put_str(w, text);
            count++;
        }
    }
    if (more > 0) {
        (void)snprintf(text, sizeof text,
                       "%u more workloads are short of instances: run `rap workload list`", more);
        mp_put_str(w, text);
        count++;
    }
    if (o->copies.lowest < o->copies.requested) {
        (void)snprintf(text, sizeof text,
                       "node %s has %u of %u configuration copies: run `rap config placement`",
                       o->copies.node_name, o->copies.lowest, o->copies.requested);
        mp_put_str(w, text);
        count++;
    }
    mp_list_end(w, at, count);
}

void observation_put_cluster(const struct observation *o, struct mp_writer *w)
{
    struct mp_doc d, copies;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "roles");
    put_roles(o, w);
    mp_doc_key(w, &d, "workload_health");
    put_workloads(o, w);
    if (o->copies.requested > 0) {
        mp_doc_key(w, &d, "config_copies");
        mp_doc_begin(w, &copies);
        mp_doc_int(w, &copies, "requested", o->copies.requested);
        mp_doc_int(w, &copies, "lowest", o->copies.lowest);
        mp_doc_end(w, &copies);
    }
    mp_doc_key(w, &d, "reasons");
    put_reasons(o, w);
    mp_doc_end(w, &d);
}
