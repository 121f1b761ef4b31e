#include "authority/node_api/service_list.h"

#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/membership/heartbeat.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/network/mesh.h"

#define DETAILS_UNTIL_BYTES 4000 /* beyond this size of a record, the rest is kept for states */
/* A node may record this many changes of its services at once, and then one per period. */
#define SERVICE_CHANGES_BURST 10
#define SERVICE_CHANGE_PERIOD_MS 60000ULL

struct listing {
    struct authority *a;
    void (*visit)(void *data, const struct service_row *row);
    void *data;
    struct uuid node;
    char id[UUID_TEXT_MAX];
    struct service_status overlay;
    struct node_ids listed; /* the workloads that have a row */
    uint32_t count;
};

static void put_row(struct listing *l, struct service_row row)
{
    row.is_current = !l->overlay.awaited && !l->overlay.offline;
    if (!row.is_current) {
        row.state = "unknown";
        row.detail = l->overlay.detail;
    }
    row.is_part = role_is_part_of_desktop(state_db(l->a), l->id, row.type);
    l->visit(l->data, &row);
    l->count++;
}

static void put(struct listing *l, const char *type, const char *runs, const char *state,
                const char *why)
{
    put_row(l, (struct service_row){.type = type,
                                    .key = type,
                                    .runtime = runs,
                                    .state = state,
                                    .detail = why == NULL ? "" : why});
}

static void put_own(struct listing *l)
{
    char address[ADDRESS_MAX_BYTES + 1];
    bool echo = mesh_synthetic_is_on(state_db(l->a), l->id);
    node_address(state_db(l->a), &l->node, address);
    struct service_status mesh = l->overlay;
    if (node_has_role(state_db(l->a), l->id, "core-mesh")) {
        service_live_builtin(l->a, &l->node, "core-mesh", &mesh);
    }
    put(l, "core-mesh", "built in", service_state_word(mesh.state), mesh.detail);
    put(l, "mesh-listener", "built in", address[0] != '\0' ? "running" : "degraded",
        address[0] != '\0' ? address : "the node has no advertised address");
    put(l, "synthetic.echo", "built in", echo ? "running" : "stopped",
        echo ? NULL : "test traffic is off; run `rap mesh set --synthetic on`");
}

static void put_updates(struct listing *l)
{
    struct release_seen seen;
    char why[sizeof seen.detail + 64];
    if (!release_live_find(l->a, &l->node, &seen) || release_state_word(seen.state) == NULL) {
        put(l, "updates", "built in", "unknown", NULL);
        return;
    }
    const bool stuck = seen.state == RELEASE_ROLLED_BACK || seen.state == RELEASE_WAITING ||
                       seen.state == RELEASE_REFUSED;
    (void)snprintf(why, sizeof why, "update state: %s%s%s", release_state_word(seen.state),
                   seen.detail[0] == '\0' ? "" : "; ", seen.detail);
    put(l, "updates", "built in", stuck ? "degraded" : "running", why);
}

/* The statement's row has the id, name and manifest of a workload. */
static void put_workload(struct listing *l, const char *type, struct db_stmt *row)
{
    struct workload_sample s = {.state = 0};
    struct service_status status;
    struct uuid id = UUID_NIL;
    char why[HEALTH_DETAIL_MAX + NAME_MAX_BYTES + 32];
    bool heard;
    (void)uuid_parse(db_col_text(row, "id"), &id); /* an unknown id has no report */
    service_live_workload(l->a, &l->node, &id, &status);
    const bool reported = work_live_find(l->a, &l->node, &id, &s, &heard);
    const bool finished = reported && s.state == WORKLOAD_FINISHED;
    (void)snprintf(why, sizeof why, "workload %s%s%s", db_col_text(row, "name"),
                   status.detail[0] == '\0' ? "" : ": ", status.detail);
    const bool container = strstr(db_col_text(row, "manifest"), "\"image\":") != NULL;
    put_row(l,
            (struct service_row){.type = type,
                                 .key = db_col_text(row, "id"),
                                 .runtime = container ? "container" : "native",
                                 .state = finished ? "finished" : service_state_word(status.state),
                                 .detail = why,
                                 .instance_state = reported ? workload_state_word(s.state) : NULL,
                                 .instance_detail = status.detail});
    node_ids_add(&l->listed, db_col_text(row, "id"));
}

static void put_workloads_of_role(struct listing *l, const struct role_kind *k)
{
    uint32_t before = l->count;
    struct db_stmt *st = workloads_of_role(state_db(l->a), k->name, l->id);
    while (db_step(st) == 1) {
        put_workload(l, k->name, st);
    }
    db_done(st);
    if (l->count == before) {
        char why[160];
        (void)snprintf(
            why, sizeof why,
            "no workload implements this role; apply a workload with `role: %s`, preferably %s",
            k->name, strcmp(k->workload, "container") == 0 ? "as a container" : "on the host");
        put(l, k->name, k->workload, "degraded", why);
    }
}

static void put_roles(struct listing *l)
{
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        struct service_status s;
        if (strcmp(k->name, "core-mesh") == 0) {
            continue; /* put_own lists it */
        }
        if (!node_has_role(state_db(l->a), l->id, k->name)) {
            if (node_has_disabled_role(state_db(l->a), l->id, k->name)) {
                put(l, k->name, k->workload == NULL ? "built in" : k->workload, "stopped",
                    "the role is disabled or awaits verification; see `rap node role list`");
            }
        } else if (k->workload != NULL) {
            put_workloads_of_role(l, k);
        } else {
            service_live_builtin(l->a, &l->node, k->name, &s);
            put(l, k->name, "built in", service_state_word(s.state), s.detail);
        }
    }
}

static void put_other_workloads(struct listing *l)
{
    struct db_stmt *st = workloads_of_node(state_db(l->a), l->id);
    while (db_step(st) == 1) {
        char type[NAME_MAX_BYTES + 16];
        bool listed = false;
        for (size_t i = 0; i < l->listed.count && !listed; i++) {
            listed = strcmp(l->listed.id[i], db_col_text(st, "id")) == 0;
        }
        if (!listed) {
            (void)snprintf(type, sizeof type, "workload:%s", db_col_text(st, "name"));
            put_workload(l, type, st);
        }
    }
    db_done(st);
}

void service_list(struct authority *a, const struct uuid *node_id,
                  void (*visit)(void *data, const struct service_row *row), void *data)
{
    struct listing l = {.a = a, .visit = visit, .data = data, .node = *node_id};
    uuid_format(node_id, l.id);
    service_live_builtin(a, node_id, SERVICE_OVERLAY, &l.overlay);
    put_own(&l);
    put_updates(&l);
    put_roles(&l);
    put_other_workloads(&l);
    node_ids_fini(&l.listed);
}

/* --- the record --- */

static void record_row(void *data, const struct service_row *row)
{
    struct fsm_json *record = data;
    struct fsm_json one;
    char detail[HEALTH_DETAIL_MAX + 1];
    if (strcmp(row->state, "unknown") == 0) {
        return;
    }
    fsm_json_begin(&one);
    fsm_json_text(&one, "state", row->state);
    if (row->instance_state != NULL && strcmp(row->instance_state, row->state) != 0) {
        fsm_json_text(&one, "instance_state", row->instance_state);
    }
    health_detail_copy(detail,
                       blob_str(row->instance_detail != NULL ? row->instance_detail : row->detail));
    if (detail[0] != '\0' && record->out.len < DETAILS_UNTIL_BYTES) {
        fsm_json_text(&one, "detail", detail);
    }
    const size_t bytes = fsm_json_end(&one).len + strlen(row->key) + sizeof ",\"\":}";
    if (record->out.len + bytes <= SERVICE_STATES_MAX_BYTES) {
        fsm_json_raw(record, row->key, buf_cstr(&one.out));
    }
    fsm_json_fini(&one);
}

int64_t service_states_encode(struct authority *a, const struct live_node *n, struct buf *ret)
{
    struct fsm_json record;
    buf_init(ret, SERVICE_STATES_MAX_BYTES);
    if (!n->heard || strcmp(n->committed, "stale") == 0) {
        return 0;
    }
    fsm_json_begin(&record);
    service_list(a, &n->node_id, record_row, &record);
    const struct blob states = fsm_json_end(&record);
    if (!service_states_are_recorded(state_db(a), &n->node_id, states)) {
        buf_add(ret, states.data, states.len);
    }
    fsm_json_fini(&record);
    return n->heard_ms;
}

bool service_change_is_due(const struct live_node *n, uint64_t mono_ms)
{
    return n->services_digest != n->services_recorded && strcmp(n->committed, "stale") != 0 &&
           n->services_budget_full_ms <=
               mono_ms + (SERVICE_CHANGES_BURST - 1) * SERVICE_CHANGE_PERIOD_MS;
}

void service_change_charge(struct live_node *n, uint64_t mono_ms)
{
    const uint64_t from_ms = n->services_budget_full_ms > mono_ms ? n->services_budget_full_ms
                                                                  : mono_ms;
    n->services_budget_full_ms = from_ms + SERVICE_CHANGE_PERIOD_MS;
}
