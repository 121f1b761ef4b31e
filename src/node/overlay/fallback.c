/* The HTTPS fallback as a part of a node. The fabric decides when it is needed (fabric/carried.c). This part provides the
 * addresses, moves the agent to the authority that the fallback reaches, and reports the transport. On an authority, it
 * reports that members depend on its listener, which makes the authority a relay (authority/nouns/node_config/cut.c). */
#include "node/overlay/fallback.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "fabric/carried.h"
#include "node/node_impl.h"

/* No user waits for a host, and a restart of an authority must not make all hosts open a TLS connection. */
#define HOST_PATIENCE_MS 2000
#define REVIEW_MS 1000
#define RESOLVE_EVERY_MS 30000
/* Another authority is tried when this one does not serve the node. That interrupts relayed sessions, so the pause doubles. */
#define UNSERVED_MIN_MS 10000
#define UNSERVED_MAX_MS 300000
#define SERVING_LOOK_MS 250
#define SERVING_HOLD_MS 600000 /* Each change of the relays goes to every node. */

struct fallback {
    struct fallback_settings settings;
    struct carrier carrier;
    uv_timer_t timer; /* runs while the fallback is up, and on an authority */
    bool off_as_authority;
    bool changed, avoid_last;
    bool serving, saw_member; /* on an authority */
    uint64_t serving_ms;      /* when it last had a member */
    uint64_t served_ms, unserved_limit_ms, resolved_ms;
    enum carrier_failure logged;
    char facts[FACTS_MAX_BYTES];
};

static bool make_plan(const struct node *n, struct carrier_plan *ret)
{
    const struct config *cfg = n->agent == NULL ? NULL : agent_in_force(n->agent);
    if (!n->kind->is_client) {
        return cfg != NULL && fallback_plan_of_config(&n->fallback->settings, cfg, n->trust, ret);
    }
    struct context at;
    struct errmsg em = ERRMSG_INIT;
    if (context_of(&n->member->cluster_id, &at, &em) != 0) {
        log_debug(LOG_BASE, "HTTPS fallback is unavailable", "why=\"%s\"", em.text);
        return false;
    }
    carrier_plan_of_context(&at, ret);
    return fallback_plan_override(&n->fallback->settings, ret);
}

/* An unreachable authority is no news: the agent logs it. */
static void log_new_failure(struct fallback *fb)
{
    struct carrier_report report;
    carrier_get_report(&fb->carrier, &report);
    if (report.failure != fb->logged && report.failure > CARRIER_UNREACHABLE) {
        log_warn(LOG_BASE, "the HTTPS fallback failed", "why=\"%s\" next=\"run rap doctor\"",
                 report.why.text);
    }
    fb->logged = report.failure;
}

static struct record_pipe *open_carrier(void *data)
{
    struct node *n = data;
    struct fallback *fb = n->fallback;
    struct carrier_plan plan;
    if (n->stopping || n->authority != NULL || !make_plan(n, &plan)) {
        return NULL;
    }
    log_new_failure(fb);
    plan.avoid_last = fb->avoid_last;
    return carrier_open(&fb->carrier, &plan);
}

static void leave_if_unserved(struct node *n, uint64_t now_ms)
{
    struct fallback *fb = n->fallback;
    const struct config *cfg = agent_in_force(n->agent);
    struct agent_status status;
    agent_status(n->agent, &status);
    if (status.connected) {
        fb->served_ms = now_ms;
        fb->unserved_limit_ms = UNSERVED_MIN_MS;
    } else if (cfg != NULL && cfg->body.authorities.count > 1 &&
               now_ms - fb->served_ms >= fb->unserved_limit_ms) {
        fb->unserved_limit_ms = 2 * fb->unserved_limit_ms < UNSERVED_MAX_MS
                                    ? 2 * fb->unserved_limit_ms
                                    : UNSERVED_MAX_MS;
        fb->avoid_last = true;
        fabric_carry_again(n->fabric);
    }
}

static void review(uv_timer_t *timer)
{
    struct node *n = timer->data;
    struct fallback *fb = n->fallback;
    const uint64_t now_ms = clock_mono_ms();
    const bool changed = fb->changed;
    struct uuid authority;
    fb->changed = false;
    if (changed && !n->kind->is_client) {
        node_report_soon(n);
    } else if (changed && n->mesh != NULL) {
        mesh_driver_directory(n->mesh, agent_in_force(n->agent)); /* Its entry nodes need UDP. */
    }
    if (!fabric_carried_to(n->fabric, &authority)) {
        CHECK(uv_timer_stop(timer) == 0);
        return;
    }
    if (changed) {
        fb->avoid_last = false;
        fb->served_ms = fb->resolved_ms = now_ms;
        agent_found(n->agent, &authority);
    }
    /* UDP can be probed only at a real address. */
    if (now_ms - fb->resolved_ms >= RESOLVE_EVERY_MS) {
        fb->resolved_ms = now_ms;
        agent_resolve_peer(n->agent, &authority);
    }
    leave_if_unserved(n, now_ms);
}

static void on_carrier_changed(void *data)
{
    struct node *n = data;
    n->fallback->changed = true;
    CHECK(uv_timer_start(&n->fallback->timer, review, 0, REVIEW_MS) == 0);
}

/* After a restart of the authority, a member may use the listener for one round trip, so one sighting does not count. */
static void look_for_members(uv_timer_t *timer)
{
    struct node *n = timer->data;
    struct fallback *fb = n->fallback;
    const uint64_t now_ms = clock_mono_ms();
    if (fb->serving && now_ms - fb->serving_ms < SERVING_HOLD_MS / 10) {
        return;
    }
    const bool has_member = fabric_serves_carried(n->fabric);
    const bool was_serving = fb->serving;
    if (has_member && fb->saw_member) {
        fb->serving = true;
        fb->serving_ms = now_ms;
    } else if (now_ms - fb->serving_ms >= SERVING_HOLD_MS) {
        fb->serving = false;
    }
    fb->saw_member = has_member;
    if (fb->serving != was_serving) {
        node_report_soon(n);
    }
}

static uint32_t carrier_tcp_repairs(void *data)
{
    const struct node *n = data;
    return atomic_load(&n->fallback->carrier.tcp_repairs);
}

static void start_watching(struct node *n)
{
    fabric_set_carry(n->fabric, open_carrier, n);
    fabric_carry_watch(n->fabric, n->kind->is_client ? 0 : HOST_PATIENCE_MS, on_carrier_changed);
    fabric_carry_measure(n->fabric, carrier_tcp_repairs);
    if (n->fallback->settings.mode == FALLBACK_ALWAYS && n->authority == NULL) {
        fabric_carry_always(n->fabric);
    }
}

static int fallback_open(struct node *n, struct errmsg *em)
{
    struct fallback *fb = n->fallback = xcalloc(1, sizeof *fb);
    (void)em;
    fb->unserved_limit_ms = UNSERVED_MIN_MS;
    fallback_settings_load(n->member, n->options->https_fallback, &fb->settings);
    CHECK(uv_timer_init(&n->loop, &fb->timer) == 0);
    fb->timer.data = n;
    const bool was_needed = fallback_take_mark(n->member->data_dir);
    start_watching(n);
    if (was_needed) {
        fabric_carry_soon(n->fabric);
    }
    return 0;
}

/* Raft must not depend on one TCP connection to one other authority. */
static void fallback_configure(struct node *n, const struct config *cfg,
                               const struct config_mesh *mesh)
{
    struct fallback *fb = n->fallback;
    const bool is_authority = n->authority != NULL;
    (void)cfg, (void)mesh;
    if (n->stopping) {
        return;
    }
    if (is_authority && !fb->off_as_authority) {
        fabric_set_carry(n->fabric, NULL, NULL);
        CHECK(uv_timer_start(&fb->timer, look_for_members, SERVING_LOOK_MS, SERVING_LOOK_MS) == 0);
        if (fb->settings.mode == FALLBACK_LISTED || fb->settings.mode == FALLBACK_ALWAYS) {
            log_warn(LOG_BASE, "https-fallback is ignored on an authority", "why=\"%s\"",
                     "authorities need UDP among themselves");
        }
    } else if (!is_authority && fb->off_as_authority) {
        CHECK(uv_timer_stop(&fb->timer) == 0);
        fb->serving = false;
        start_watching(n);
    }
    fb->off_as_authority = is_authority;
}

static void fallback_report(struct node *n, struct heartbeat *hb, struct buf *links,
                            struct buf *routes)
{
    struct fallback *fb = n->fallback;
    struct uuid authority;
    if (fb == NULL) {
        return; /* The authority reports while it opens. */
    }
    const bool carried = !n->kind->is_client && fabric_carried_to(n->fabric, &authority);
    const char *fact = carried ? ",\"transport\":\"https\"}" : ",\"serves_fallback\":true}";
    (void)links, (void)routes;
    if ((carried || fb->serving) && hb->facts.len > strlen("{}") &&
        hb->facts.len + strlen(fact) <= sizeof fb->facts) {
        (void)snprintf(fb->facts, sizeof fb->facts, "%.*s%s", (int)hb->facts.len - 1,
                       (const char *)hb->facts.data, fact);
        hb->facts = blob_str(fb->facts);
    }
}

static const char *null_if_empty(const char *text)
{
    return text[0] == '\0' ? NULL : text;
}

static const char *const carry_reasons[] = {
    [CARRY_BLOCKED] = "blocked", [CARRY_THROTTLED] = "throttled", [CARRY_FORCED] = "forced"};

static void fallback_document(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    const struct fallback *fb = n->fallback;
    struct carrier_report report;
    struct agent_status status;
    struct uuid authority = UUID_NIL;
    struct mp_doc d;
    const bool up = fabric_carried_to(n->fabric, &authority);
    const bool off = n->authority != NULL || fb->settings.mode == FALLBACK_OFF;
    agent_status(n->agent, &status);
    const bool udp = n->authority != NULL || (status.connected && !fabric_doubts_udp(n->fabric));
    carrier_get_report(&fb->carrier, &report);
    mp_doc_str(w, doc, "transport", up ? "https" : udp ? "udp" : NULL);
    const unsigned loss_percent = fabric_heavy_loss_percent(n->fabric);
    if (loss_percent > 0) {
        mp_doc_int(w, doc, "udp_loss_percent", loss_percent);
    }
    mp_doc_key(w, doc, "https_fallback");
    if (!up && udp) {
        mp_put_nil(w);
        return;
    }
    const bool failing = !up && !off && report.failure != CARRIER_NO_FAILURE;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "state", up ? "active" : off ? "off" : failing ? "failing" : "inactive");
    if (up) {
        mp_doc_uuid(w, &d, "authority", &authority);
        mp_doc_str(w, &d, "address", report.address);
    }
    if (up || failing) {
        mp_doc_str(w, &d, "reason", carry_reasons[fabric_carry_reason(n->fabric)]);
        mp_doc_str(w, &d, "proxy", null_if_empty(report.proxy));
    }
    if (failing) {
        mp_doc_str(w, &d, "error", carrier_failure_code(report.failure));
        mp_doc_str(w, &d, "detail", report.why.text);
    }
    mp_doc_end(w, &d);
}

static void fallback_metrics(struct node *n, struct prom *p)
{
    struct uuid authority;
    prom_gauge(p, "rap_https_fallback_active", "1 while this node uses the HTTPS fallback.",
               fabric_carried_to(n->fabric, &authority));
}

static void fallback_close(struct node *n)
{
    struct uuid authority;
    if (fabric_carried_to(n->fabric, &authority) &&
        fabric_carry_reason(n->fabric) == CARRY_BLOCKED) {
        fallback_mark_needed(n->member->data_dir);
    }
    /* The connection stays open until the fabric has told its peers that it closes. */
    fabric_carry_watch(n->fabric, 0, NULL);
    uv_close((uv_handle_t *)&n->fallback->timer, NULL);
}

void fallback_free(struct node *n)
{
    if (n->fallback != NULL) {
        carrier_close(&n->fallback->carrier);
        explicit_bzero(n->fallback, sizeof *n->fallback);
        free(n->fallback);
    }
}

const struct part fallback_part = {.open = fallback_open,
                                   .configure = fallback_configure,
                                   .report = fallback_report,
                                   .document = fallback_document,
                                   .metrics = fallback_metrics,
                                   .close = fallback_close};
