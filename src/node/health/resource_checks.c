/* Health checks of the resources that this node serves. A check is a probe (agent/access/target_probe.h) that repeats.
 *
 *   due -> probe -> result -> due again after the interval */
#include "agent/access/login_failures.h"
#include "agent/access/target_probe.h"
#include "base/clock.h"
#include "base/text.h"
#include "node/health/resource_faults.h"
#include "node/health/resource_probes.h"
#include "node/node_impl.h"

#include <sys/queue.h>

#define TICK_MS 250
#define ATTEMPT_MS 30000
#define ATTEMPTS_MAX 32
#define FAILURES_TO_REPORT 2
#define RETRY_MS 1000 /* after the first failure */
#define SAMPLES_MAX_BYTES (256u << 10)

struct resource_check_state {
    struct resource_checks *all;
    struct uuid resource_id;
    struct buf ask; /* the encoded probe_ask */
    uint64_t interval_ms, due_ms;
    struct target_probe *attempt; /* NULL: none is under way */
    unsigned failures;            /* in a row, up to FAILURES_TO_REPORT */
    bool has_passed, configured;
    char detail[HEALTH_DETAIL_MAX + 1]; /* the failure, or what a passing check leaves open */
    uint64_t code;                      /* of that finding */
    TAILQ_ENTRY(resource_check_state) link;
};

struct resource_checks {
    struct node *node;
    TAILQ_HEAD(, resource_check_state) checks;
    uv_timer_t timer;
    struct buf samples;
    unsigned attempts;
};

/* One usable account keeps an SSH host healthy. */
static enum probe_result result_for_health(const struct probe_report *report,
                                           const struct probe_finding *f)
{
    const struct probe_meaning *m = probe_meaning(f->code);
    for (size_t i = 0; m->step == STEP_ACCOUNT && m->result == PROBE_FAILED && i < report->count;
         i++) {
        const struct probe_meaning *other = probe_meaning(report->findings[i].code);
        if (other->step == STEP_ACCOUNT && other->result != PROBE_FAILED) {
            return PROBE_WARNING;
        }
    }
    /* A check that never finishes must not stay healthy. */
    return f->code == PROBE_NOT_RUN ? PROBE_FAILED : m->result;
}

void resource_checks_describe(const struct probe_finding *f, char ret[HEALTH_DETAIL_MAX + 1])
{
    const struct probe_meaning *m = probe_meaning(f->code);
    AUTO_BUF(text, 2 * PROBE_DETAIL_MAX);
    /* These details are clear by themselves, and need the room. */
    const bool needs_text = f->detail.len == 0 || m->step == STEP_LOGIN ||
                            f->code == PROBE_TLS_FAILED;
    if (f->code == PROBE_SECRET_MISSING || f->code == PROBE_SECRET_UNREADABLE) {
        buf_add_str(&text, "cannot use the secret: ");
    } else if (needs_text) {
        probe_describe(m, f->account, &text);
        text.len--; /* the full stop */
        text.data[0] = (uint8_t)text_lower((char)text.data[0]);
        buf_add_str(&text, f->detail.len == 0 ? "" : ": ");
    }
    buf_add(&text, f->detail.data, f->detail.len);
    health_detail_copy(ret, buf_blob(&text));
}

static void start_due_checks(struct resource_checks *all);

static void record_result(void *data, const struct probe_report *report)
{
    struct resource_check_state *c = data;
    enum probe_result worst = PROBE_PASSED;
    uint64_t code = PROBE_NO_FINDING;
    char detail[HEALTH_DETAIL_MAX + 1] = "";
    for (const struct probe_finding *f = report->findings; f < report->findings + report->count;
         f++) {
        if (result_for_health(report, f) > worst) {
            worst = result_for_health(report, f);
            resource_checks_describe(f, detail);
            code = f->code;
        }
    }
    const bool passed = worst != PROBE_FAILED;
    const bool was_failing = c->failures == FAILURES_TO_REPORT;
    const bool first_pass = passed && !c->has_passed;
    c->attempt = NULL;
    c->all->attempts--;
    c->failures = passed ? 0 : c->failures + !was_failing;
    c->has_passed = c->has_passed || passed;
    c->due_ms = clock_mono_ms() + (c->failures == 1 ? RETRY_MS : c->interval_ms);
    if (c->failures != 1) {
        memcpy(c->detail, detail, sizeof detail);
        c->code = code;
    }
    if (first_pass || was_failing != (c->failures == FAILURES_TO_REPORT)) {
        node_report_soon(c->all->node);
        resource_faults_hurry(c->all->node, &c->resource_id);
    }
    start_due_checks(c->all);
}

static void attempt_start(struct resource_checks *all, struct resource_check_state *c)
{
    struct probe_ask ask;
    CHECK(msg_decode(&probe_ask_desc, MSG_LENIENT, buf_blob(&c->ask), &ask) == 0);
    const struct probe_options options = {.depth = PROBE_TO_LOGIN, .periodic = true};
    c->attempt = target_probe_start(all->node->access, &ask, &options, record_result, c);
    all->attempts++;
}

static void on_tick(uv_timer_t *timer)
{
    struct resource_checks *all = timer->data;
    const uint64_t now_ms = clock_mono_ms();
    struct resource_check_state *next;
    for (struct resource_check_state *c = TAILQ_FIRST(&all->checks);
         c != NULL && all->attempts < ATTEMPTS_MAX; c = next) {
        next = TAILQ_NEXT(c, link);
        if (c->attempt == NULL && now_ms >= c->due_ms) {
            attempt_start(all, c);
            TAILQ_REMOVE(&all->checks, c, link); /* the checks that still wait go first next time */
            TAILQ_INSERT_TAIL(&all->checks, c, link);
        }
    }
}

static void start_due_checks(struct resource_checks *all)
{
    if (!TAILQ_EMPTY(&all->checks)) {
        CHECK(uv_timer_start(&all->timer, on_tick, 1, TICK_MS) == 0);
    }
}

void resource_checks_compare(struct node *n, const struct uuid *resource_id, bool has_failed)
{
    struct resource_check_state *c;
    if (n->resource_checks == NULL) {
        return;
    }
    TAILQ_FOREACH(c, &n->resource_checks->checks, link)
    {
        if (uuid_equal(&c->resource_id, resource_id) && has_failed != (c->failures > 0)) {
            c->due_ms = 0;
        }
    }
}

/* --- the part --- */

static void remove_check(struct resource_checks *all, struct resource_check_state *c)
{
    if (c->attempt != NULL) {
        target_probe_cancel(c->attempt);
        all->attempts--;
    }
    TAILQ_REMOVE(&all->checks, c, link);
    buf_fini(&c->ask);
    free(c);
}

static void encode_check(const struct config *cfg, const struct config_check *row, struct buf *out)
{
    struct config_probe more = {.credential = {.len = 0}};
    (void)target_probe_find_row(cfg, &row->resource_id, &more);
    msg_encode(&probe_ask_desc,
               &(struct probe_ask){.resource_id = row->resource_id,
                                   .name = row->name,
                                   .protocol = row->protocol,
                                   .target = row->target,
                                   .local_allowed = row->local_allowed,
                                   .restricted = row->restricted,
                                   .allowed_targets = row->allowed_targets,
                                   .organization = more.organization,
                                   .credential = more.credential,
                                   .tls_verify = more.tls_verify,
                                   .accounts = more.accounts,
                                   .timeout_ms = ATTEMPT_MS},
               out);
}

/* A check whose target or credential has changed is a new check, and has no result. */
static void keep_or_add(struct resource_checks *all, const struct config *cfg, struct blob encoded)
{
    struct resource_check_state *c;
    struct config_check row;
    AUTO_BUF(ask, PROBE_ASK_MAX_BYTES);
    if (msg_decode(&config_check_desc, MSG_LENIENT, encoded, &row) != 0) {
        return;
    }
    const uint64_t interval_ms = row.interval_ms < CHECK_INTERVAL_MIN_MS
                                     ? CHECK_INTERVAL_MIN_MS
                                     : (uint64_t)row.interval_ms;
    encode_check(cfg, &row, &ask);
    TAILQ_FOREACH(c, &all->checks, link)
    {
        if (c->interval_ms == interval_ms && blob_equal(buf_blob(&c->ask), buf_blob(&ask))) {
            c->configured = true;
            return;
        }
    }
    c = xmalloc(sizeof *c);
    *c = (struct resource_check_state){
        .all = all, .resource_id = row.resource_id, .interval_ms = interval_ms, .configured = true};
    buf_init(&c->ask, PROBE_ASK_MAX_BYTES);
    buf_add(&c->ask, ask.data, ask.len);
    TAILQ_INSERT_TAIL(&all->checks, c, link);
}

/* Returns whether a check was removed. */
static bool remove_unconfigured(struct resource_checks *all)
{
    bool removed = false;
    struct resource_check_state *next;
    for (struct resource_check_state *c = TAILQ_FIRST(&all->checks); c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        if (c->configured) {
            c->configured = false;
        } else {
            remove_check(all, c);
            removed = true;
        }
    }
    return removed;
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct resource_checks *all = n->resource_checks;
    (void)mesh;
    if (all == NULL) {
        return;
    }
    if (cfg != NULL && node_may_serve(n)) {
        struct mp_reader r;
        mp_reader_init(&r, cfg->body.checks.raw);
        for (uint32_t i = 0; i < cfg->body.checks.count; i++) {
            keep_or_add(all, cfg, mp_get_bin(&r, SIZE_MAX));
        }
    }
    if (remove_unconfigured(all)) {
        node_report_soon(n);
    }
    CHECK(uv_timer_stop(&all->timer) == 0);
    start_due_checks(all);
}

static void report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    struct resource_checks *all = n->resource_checks;
    const struct resource_check_state *c;
    (void)links;
    (void)routes;
    if (all == NULL) {
        return;
    }
    buf_clear(&all->samples);
    hb->checks.count = 0;
    TAILQ_FOREACH(c, &all->checks, link)
    {
        const bool failing = c->failures == FAILURES_TO_REPORT;
        if (failing || c->has_passed) {
            const struct check_sample sample = {.resource_id = c->resource_id,
                                                .failing = failing,
                                                .detail = blob_str(c->detail),
                                                .probed = true,
                                                .code = failing ? c->code : 0};
            msg_list_add(&check_sample_desc, &sample, &all->samples, &hb->checks.count);
        }
    }
    hb->checks.raw = buf_blob(&all->samples);
}

/* The status adds what the users' connections have shown, also for resources without a check. */
static void put_status(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    if (n->access != NULL && !n->stopping) {
        login_failures_put(n->access, w, doc);
    }
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    struct resource_checks *all = n->resource_checks = xcalloc(1, sizeof *all);
    all->node = n;
    TAILQ_INIT(&all->checks);
    buf_init(&all->samples, SAMPLES_MAX_BYTES);
    CHECK(uv_timer_init(&n->loop, &all->timer) == 0);
    all->timer.data = all;
    return 0;
}

static void on_timer_closed(uv_handle_t *h)
{
    struct resource_checks *all = h->data;
    struct node *n = all->node;
    buf_fini(&all->samples);
    free(all);
    node_let_go(n);
}

static void part_close(struct node *n)
{
    struct resource_checks *all = n->resource_checks;
    n->resource_checks = NULL;
    node_hold(n);
    (void)remove_unconfigured(all); /* no check is marked between two configurations */
    uv_close((uv_handle_t *)&all->timer, on_timer_closed);
}

const struct part resource_checks_part = {.open = part_open,
                                          .configure = configure,
                                          .report = report,
                                          .document = put_status,
                                          .close = part_close};
