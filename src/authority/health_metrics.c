/* Metrics from the leader's observation (node_api/observation.h). Like all metrics, they identify objects by id. */
#include "authority/authority_impl.h"
#include "authority/node_api/observation.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/deployment/workload_data.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/operations/cluster_health.h"
#include "authority/nouns/operations/cluster_summary.h"
#include "base/metrics/prom.h"

static void put_states(struct prom *p, const char *label, const char *value, const struct tally *t)
{
    const struct {
        const char *state;
        uint32_t count;
    } states[] = {{"running", t->running},
                  {"degraded", t->degraded},
                  {"stopped", t->idle},
                  {"unknown", t->nodes - t->running - t->degraded - t->idle}};
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        prom_label(p, label, value);
        prom_labelled(p, "state", states[i].state, states[i].count);
    }
}

static void put_roles(struct authority *a, const struct observation *o, struct prom *p)
{
    struct mp_writer w;
    prom_family(p, PROM_GAUGE, "rap_role_nodes",
                "Nodes with a role, by the state of the role's service. Reported by the leader.");
    for (const struct tally *t = o->roles; t < o->roles + ROLE_KINDS_COUNT; t++) {
        if (t->nodes > 0) {
            put_states(p, "role", t->name, t);
        }
    }
    AUTO_BUF(observed, RPC_FRAME_MAX);
    mp_writer_init(&w, &observed);
    observation_put_cluster(o, &w);
    prom_family(
        p, PROM_GAUGE, "rap_role_gap",
        "1 while no node performs a role that is required or assigned. Reported by the leader.");
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        struct role_coverage c;
        query_role_coverage(a->fsm, buf_blob(&observed), k->name, &c);
        prom_labelled(p, "role", k->name, c.gap);
    }
}

static void put_workloads(const struct observation *o, struct prom *p)
{
    prom_family(p, PROM_GAUGE, "rap_workload_instances",
                "Instances of each workload that should run, by state. Reported by the leader.");
    for (size_t i = 0; i < o->workloads.count; i++) {
        put_states(p, "workload_id", o->workloads.all[i].id, &o->workloads.all[i]);
    }
}

static void put_data_copies(struct authority *a, struct prom *p)
{
    prom_family(
        p, PROM_GAUGE, "rap_workload_data_copies",
        "Copies of a workload's data that its nodes have set aside. Reported by the leader.");
    struct db_stmt *workloads = workloads_with_data(state_db(a));
    while (db_step(workloads) == 1) {
        const char *id = db_col_text(workloads, "id");
        prom_labelled(p, "workload_id", id,
                      workload_data_count(workload_data_copies(state_db(a), id)));
    }
    db_done(workloads);
}

static void put_gateway_members(struct authority *a, struct prom *p)
{
    prom_family(p, PROM_GAUGE, "rap_wireguard_gateway_members",
                "Members of a WireGuard gateway, by whether they serve its devices. Reported by "
                "the leader.");
    struct db_stmt *st = wireguard_member_counts(state_db(a));
    while (db_step(st) == 1) {
        prom_label(p, "gateway_id", db_col_text(st, "gateway_id"));
        prom_labelled(p, "state", "serving", (uint64_t)db_col_int(st, "serving_count"));
        prom_label(p, "gateway_id", db_col_text(st, "gateway_id"));
        prom_labelled(p, "state", "failed", (uint64_t)db_col_int(st, "failed_count"));
    }
    db_done(st);
}

static void put_checks(const struct observation *o, struct prom *p)
{
    prom_family(p, PROM_GAUGE, "rap_resource_check_failing",
                "Serving nodes that cannot serve a resource. Absent while the resource has neither "
                "a fault nor a result of its health check. Reported by the leader.");
    for (size_t i = 0; i < o->resources.count; i++) {
        const struct resource_health *h = &o->resources.all[i];
        if (resource_health_is_known(h)) {
            prom_labelled(p, "resource_id", h->id, h->failing_count);
        }
    }
    prom_family(p, PROM_GAUGE, "rap_resource_working_nodes",
                "The other serving nodes of these resources, without those that are offline. "
                "Reported by the leader.");
    for (size_t i = 0; i < o->resources.count; i++) {
        const struct resource_health *h = &o->resources.all[i];
        if (resource_health_is_known(h)) {
            prom_labelled(p, "resource_id", h->id, h->working + h->awaited);
        }
    }
}

static void put_approvals(struct authority *a, const struct observation *o, struct prom *p)
{
    uint64_t requests = 0, workloads = 0;
    for (size_t i = 0; i < o->workloads.count; i++) {
        workloads += o->workloads.all[i].unapproved || o->workloads.all[i].rollout_unapproved;
    }
    struct db_stmt *st = access_requests_pending(state_db(a), authority_now_ms(a));
    while (db_step(st) == 1) {
        requests++;
    }
    db_done(st);
    prom_family(p, PROM_GAUGE, "rap_approvals_pending",
                "Access requests and workloads that wait for an approver. Reported by the leader.");
    prom_labelled(p, "kind", "access_request", requests);
    prom_labelled(p, "kind", "workload", workloads);
}

static void put_scim_failures(struct authority *a, struct prom *p)
{
    uint64_t refused = 0;
    struct scim_open_refusal refusal;
    struct db_stmt *st = scim_directories(a->fsm, authority_now_ms(a));
    while (db_step(st) == 1) {
        refused += scim_find_refusal(a->fsm, db_col_text(st, "id"), &refusal);
    }
    db_done(st);
    prom_gauge(p, "rap_scim_providers_refused",
               "Providers that have to repeat a refused SCIM request. Reported by the leader.",
               refused);
    prom_gauge(
        p, "rap_scim_last_owner_spared",
        "1 while the last owner keeps access after a SCIM deactivation. Reported by the leader.",
        fsm_exists(scim_spared_owner(state_db(a))) == 1);
}

static void put_scim(struct authority *a, struct prom *p)
{
    static const struct {
        const char *name, *column, *help;
    } families[] = {
        {"rap_scim_last_request_timestamp_seconds", "request_seconds",
         "Time of a provider's last SCIM request with the right token, or 0. Reported by the "
         "leader."},
        {"rap_scim_unmatched_users", NULL,
         "Users with a valid SSO login whom SCIM cannot match. Reported by the leader."}};
    for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
        prom_family(p, PROM_GAUGE, families[i].name, families[i].help);
        const int64_t now_ms = authority_now_ms(a);
        struct db_stmt *st = scim_directories(a->fsm, now_ms);
        while (db_step(st) == 1) {
            const char *id = db_col_text(st, "id");
            const int64_t value = families[i].column != NULL ? db_col_int(st, families[i].column)
                                                             : scim_count_unmatched_logins(
                                                                   state_db(a), id, now_ms, now_ms);
            if (db_col_int(st, "is_on") != 0) {
                prom_labelled(p, "provider_id", id, (uint64_t)value);
            }
        }
        db_done(st);
    }
}

static void put_used(void *data, const char *name, int64_t used, int64_t limit)
{
    (void)limit;
    prom_labelled(data, "limit", name, (uint64_t)used);
}

static void put_limit(void *data, const char *name, int64_t used, int64_t limit)
{
    (void)used;
    prom_labelled(data, "limit", name, (uint64_t)limit);
}

static void put_capacity(struct authority *a, struct prom *p)
{
    prom_family(p, PROM_GAUGE, "rap_capacity_used",
                "Objects that count against each cluster-wide limit. Reported by the leader.");
    cluster_capacity(a->fsm, put_used, p);
    prom_family(p, PROM_GAUGE, "rap_capacity_limit",
                "The value of each cluster-wide limit. Reported by the leader.");
    cluster_capacity(a->fsm, put_limit, p);
}

void authority_health_metrics(struct authority *a, struct prom *p)
{
    struct observation *o = observation_acquire(a);
    put_roles(a, o, p);
    put_workloads(o, p);
    put_data_copies(a, p);
    put_gateway_members(a, p);
    put_checks(o, p);
    put_approvals(a, o, p);
    put_scim(a, p);
    put_scim_failures(a, p);
    put_capacity(a, p);
    prom_gauge(p, "rap_backlog_jobs",
               "Unfinished parts of large deletions and lease reviews. Reported by the leader.",
               (uint64_t)backlog_count_jobs(a->fsm));
    prom_gauge(
        p, "rap_config_copies_missing",
        "Requested configuration copies that the worst-off node lacks. Reported by the leader.",
        o->copies.requested - o->copies.lowest);
    observation_release(a, o);
}
