#include "node/health/resource_faults.h"

#include "agent/access/lease.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "node/health/fault_table.h"
#include "node/health/resource_probes.h"
#include "node/node_impl.h"
#include "wire/credential.h"
#include "wire/protocol.h"

#define FAULT_PROBE_MS 30000
#define PUBLISH_GAP_MS 1000 /* users' connections can begin and end faults at any rate */
#define SAVED_FAULTS_KEY "resource_faults"
#define SAVED_FAULTS_MAX_BYTES (16u << 20)

struct resource_faults {
    struct node *node;
    struct fault_table table;
    uv_timer_t timer;
    uint64_t publish_ms; /* no change is published before */
    struct buf samples;
};

struct fault_attempt {
    struct resource_faults *all;
    struct fault_entry *entry;
    struct target_probe *probe;
    bool has_credential;
};

static void on_faults_timer(uv_timer_t *timer);

static void wake_faults(struct resource_faults *all, uint64_t after_ms)
{
    CHECK(uv_timer_start(&all->timer, on_faults_timer, after_ms, 0) == 0);
}

/* --- probes --- */

/* Without a credential, the node only opens a TCP connection, and the rest is between the user and the target. */
static bool keeps_node_from_serving(enum probe_code code, bool has_credential)
{
    const struct probe_meaning *m = probe_meaning(code);
    if (code == PROBE_TARGET_UNREACHABLE || code == PROBE_TARGET_REFUSED) {
        return true;
    }
    return has_credential && m->result == PROBE_FAILED && code != PROBE_SECRET_LACKS_ROLE &&
           (m->step == STEP_TARGET || m->step == STEP_SECRET || m->step == STEP_LOGIN);
}

static void on_fault_probed(void *data, const struct probe_report *report)
{
    struct fault_attempt *attempt = data;
    struct resource_faults *all = attempt->all;
    const struct uuid resource_id = attempt->entry->resource_id;
    const bool had_fault = attempt->entry->code != PROBE_NO_FINDING;
    enum probe_code code = PROBE_NO_FINDING;
    char detail[HEALTH_DETAIL_MAX + 1] = "";
    for (size_t i = 0; i < report->count && code == PROBE_NO_FINDING; i++) {
        const struct probe_finding *f = &report->findings[i];
        if (keeps_node_from_serving((enum probe_code)f->code, attempt->has_credential)) {
            code = (enum probe_code)f->code;
            resource_checks_describe(f, detail);
        } else if (f->code == PROBE_NOT_RUN && attempt->has_credential) {
            code = report->count == 1 && attempt->entry->depth == PROBE_TO_SECRET
                       ? PROBE_SECRET_UNREADABLE
                       : PROBE_TARGET_ERROR;
            resource_checks_describe(f, detail);
        }
    }
    fault_table_end_probe(&all->table, attempt->entry, code, detail, clock_mono_ms());
    free(attempt);
    if (had_fault && code == PROBE_NO_FINDING) {
        resource_checks_compare(all->node, &resource_id, false);
    }
    wake_faults(all, 0);
}

static void cancel_fault_attempt(void *data)
{
    struct fault_attempt *attempt = data;
    target_probe_cancel(attempt->probe);
    free(attempt);
}

static void start_fault_attempt(struct resource_faults *all, struct fault_entry *e)
{
    struct probe_ask ask;
    CHECK(msg_decode(&probe_ask_desc, MSG_LENIENT, buf_blob(&e->ask), &ask) == 0);
    ask.timeout_ms = FAULT_PROBE_MS;
    const struct probe_options options = {.periodic = true,
                                          .stops_at_fault = true,
                                          .depth = e->depth,
                                          .rejection = e->has_new_rejection ? &e->rejection : NULL};
    struct fault_attempt *attempt = xmalloc(sizeof *attempt);
    *attempt = (struct fault_attempt){
        .all = all, .entry = e, .has_credential = ask.credential.len > 0};
    attempt->probe = target_probe_start(all->node->access, &ask, &options, on_fault_probed,
                                        attempt);
    e->attempt = attempt;
}

static void save_faults(struct resource_faults *all)
{
    static struct log_limit limit;
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(saved, SAVED_FAULTS_MAX_BYTES);
    all->table.has_changed = false;
    fault_table_save(&all->table, &saved);
    const struct blob value = saved.len > 0 ? buf_blob(&saved) : blob_str("");
    if (member_put(all->node->member, SAVED_FAULTS_KEY, value, &em) != 0 && log_allow(&limit, 1)) {
        log_warn(LOG_AGENT, "cannot save the faults of resources", "why=\"%s\"", em.text);
    }
}

static void on_faults_timer(uv_timer_t *timer)
{
    struct resource_faults *all = timer->data;
    const uint64_t now_ms = clock_mono_ms();
    uint64_t due_ms = UINT64_MAX;
    struct fault_entry *e;
    while (node_may_serve(all->node) &&
           (e = fault_table_begin_probe(&all->table, now_ms, &due_ms)) != NULL) {
        start_fault_attempt(all, e);
    }
    if (all->table.has_changed && now_ms >= all->publish_ms) {
        all->publish_ms = now_ms + PUBLISH_GAP_MS;
        save_faults(all);
        node_report_soon(all->node);
    } else if (all->table.has_changed && all->publish_ms < due_ms) {
        due_ms = all->publish_ms;
    }
    if (due_ms != UINT64_MAX) {
        wake_faults(all, due_ms - now_ms);
    }
}

/* --- users' connections --- */

static struct probe_ask ask_of_probe_row(const struct config_probe *row)
{
    return (struct probe_ask){.resource_id = row->resource_id,
                              .name = row->name,
                              .protocol = row->protocol,
                              .target = row->target,
                              .organization = row->organization,
                              .credential = row->credential,
                              .tls_verify = row->tls_verify};
}

/* Returns false for a fault that no probe can confirm. */
static bool depth_for_fault(enum member_fault fault, struct blob credential, enum probe_depth *ret)
{
    struct blob name;
    switch (fault) {
        case MEMBER_FAULT_UNREACHABLE:
            *ret = PROBE_TO_TARGET;
            return true;
        case MEMBER_FAULT_SECRET:
            *ret = credential_kind(credential, &name) == CREDENTIAL_EXEC ? PROBE_TO_LOGIN
                                                                         : PROBE_TO_SECRET;
            return credential.len > 0;
        case MEMBER_FAULT_UNRESPONSIVE:
        case MEMBER_FAULT_TLS:
        case MEMBER_FAULT_CREDENTIAL:
            *ret = PROBE_TO_LOGIN;
            return credential.len > 0;
        case MEMBER_FAULT_NONE:
        case MEMBER_FAULT_RECORDING:
        case MEMBER_FAULT_BUSY:
        case MEMBER_FAULT_UNABLE:
            break;
    }
    return false;
}

static struct blob database_role(struct blob protocol, const struct serving_outcome *outcome)
{
    const enum protocol_family family = protocol_family(protocol);
    const bool is_database = family == FAMILY_POSTGRES || family == FAMILY_MYSQL;
    return blob_str(is_database && outcome->role != NULL ? outcome->role : "");
}

static void suspect_fault(struct resource_faults *all, const struct config_lease *l,
                          const struct serving_outcome *outcome)
{
    struct probe_ask ask = {.resource_id = l->resource_id,
                            .name = l->resource_name,
                            .protocol = l->protocol,
                            .target = l->target,
                            .local_allowed = l->local_allowed,
                            .restricted = l->serves_restricted,
                            .allowed_targets = l->allowed_targets,
                            .organization = l->organization_id,
                            .credential = l->credential};
    struct fault_suspicion s = {.ask = &ask, .definition = resource_definition(&ask)};
    /* A probe uses only a credential that the configuration lists for probes. */
    struct config_probe row = {.credential = {.len = 0}};
    (void)target_probe_find_row(agent_in_force(all->node->agent), &l->resource_id, &row);
    ask.credential = row.credential;
    ask.tls_verify = row.tls_verify;
    struct login_rejection rejection;
    if (outcome->fault == MEMBER_FAULT_CREDENTIAL) {
        ask.accounts = database_role(l->protocol, outcome);
        text_copy(rejection.detail, sizeof rejection.detail, blob_str(outcome->cause));
        pki_sha256(outcome->secret, rejection.secret_hash);
        s.rejection = &rejection;
    }
    if (depth_for_fault(outcome->fault, ask.credential, &s.depth)) {
        fault_table_suspect(&all->table, &s, clock_mono_ms());
    }
}

void resource_faults_note(void *data, const struct uuid *resource_id, const struct uuid *lease_id,
                          const struct serving_outcome *outcome)
{
    struct node *n = data;
    struct resource_faults *all = n->resource_faults;
    struct config_lease l;
    if (all == NULL || n->agent == NULL) {
        return;
    }
    /* Most connections work and find no fault, and need not search for their lease. */
    if (outcome->fault == MEMBER_FAULT_NONE && !fault_table_has_failure(&all->table, resource_id)) {
        return;
    }
    const struct lease_wanted wanted = {.id = lease_id};
    if (lease_find(agent_in_force(n->agent), &wanted, clock_wall_ms(), &l) != 0 ||
        blob_equal(l.protocol, blob_str("network"))) {
        return;
    }
    if (outcome->fault == MEMBER_FAULT_NONE) {
        fault_table_succeed(&all->table, resource_id, database_role(l.protocol, outcome));
    } else {
        suspect_fault(all, &l, outcome);
    }
    wake_faults(all, 0);
}

void resource_faults_drop(void *data, const struct mp_list *obsolete)
{
    struct resource_faults *all = ((struct node *)data)->resource_faults;
    struct config_iter it;
    struct check_sample sample;
    if (all == NULL || obsolete->count == 0) {
        return;
    }
    config_iter_init(&it, *obsolete);
    while (config_next(&it, &check_sample_desc, &sample) == 1) {
        fault_table_drop(&all->table, &sample);
    }
    wake_faults(all, 0);
}

void resource_faults_hurry(struct node *n, const struct uuid *resource_id)
{
    if (n->resource_faults != NULL) {
        fault_table_hurry(&n->resource_faults->table, resource_id);
        wake_faults(n->resource_faults, 0);
    }
}

/* --- the part --- */

static void configure_faults(struct node *n, const struct config *cfg,
                             const struct config_mesh *mesh)
{
    struct resource_faults *all = n->resource_faults;
    struct config_iter it;
    struct config_probe row;
    (void)mesh;
    if (all == NULL || cfg == NULL) {
        return;
    }
    config_iter_init(&it, cfg->body.probes);
    while (config_next(&it, &config_probe_desc, &row) == 1) {
        if (row.credential.len > 0) {
            const struct probe_ask ask = ask_of_probe_row(&row);
            fault_table_watch(&all->table, &ask);
        }
    }
    fault_table_sweep(&all->table);
    wake_faults(all, 0);
}

static void report_faults(struct node *n, struct heartbeat *hb, struct buf *links,
                          struct buf *routes)
{
    struct resource_faults *all = n->resource_faults;
    (void)links;
    (void)routes;
    if (all != NULL) {
        buf_clear(&all->samples);
        hb->faults = fault_table_report(&all->table, &all->samples);
    }
}

static int open_faults(struct node *n, struct errmsg *em)
{
    struct resource_faults *all = n->resource_faults = xcalloc(1, sizeof *all);
    AUTO_BUF(saved, SAVED_FAULTS_MAX_BYTES);
    (void)em;
    all->node = n;
    all->table.cancel = cancel_fault_attempt;
    buf_init(&all->samples, RPC_FRAME_MAX);
    CHECK(uv_timer_init(&n->loop, &all->timer) == 0);
    all->timer.data = all;
    if (member_get(n->member, SAVED_FAULTS_KEY, &saved) == 0) {
        fault_table_restore(&all->table, buf_blob(&saved), clock_mono_ms());
    }
    return 0;
}

static void on_faults_closed(uv_handle_t *h)
{
    struct resource_faults *all = h->data;
    struct node *n = all->node;
    buf_fini(&all->samples);
    free(all);
    node_let_go(n);
}

static void close_faults(struct node *n)
{
    struct resource_faults *all = n->resource_faults;
    n->resource_faults = NULL;
    if (all->table.has_changed) {
        save_faults(all);
    }
    fault_table_fini(&all->table);
    node_hold(n);
    uv_close((uv_handle_t *)&all->timer, on_faults_closed);
}

const struct part resource_faults_part = {.open = open_faults,
                                          .configure = configure_faults,
                                          .report = report_faults,
                                          .close = close_faults};
