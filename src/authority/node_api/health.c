/* Heartbeats. The leader keeps them in memory; only a change of health, or of what a node says
 * about itself, becomes a command. */
#include "authority/nouns/membership/heartbeat.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/node.h"
#include "authority/authority_impl.h"
#include "authority/node_api/observation.h"
#include "authority/node_api/outdated.h"
#include "authority/node_api/serve.h"
#include "authority/node_api/service_list.h"

#include "base/log.h"
#include "base/text.h"
#include "base/time_range.h"

#define INTERVAL_DEFAULT_MS 15000
/* Missing this many heartbeats makes a node stale. */
#define STALE_AFTER 3
#define SELF_RETRY_MS 1000
#define SELF_SOON_MS 200 /* what changes at once is told at once */
#define SAMPLE_OVERHEAD_BYTES 256 /* a sample without its states, and the frame of the command */
#define SAMPLE_SCAN_NODES_PER_MS 10 /* a large cluster is scanned less often than at each tick */
#define TWIN_QUIET 4 /* heartbeats; a copy that is silent for so long was stopped */
#define TWIN_TELL_MS 3600000

uint32_t health_interval_ms(const struct authority *a)
{
    return a->cfg.agent_heartbeat_ms == 0 ? INTERVAL_DEFAULT_MS : a->cfg.agent_heartbeat_ms;
}

static struct live_node *find_live(const struct authority *a, const struct uuid *id)
{
    struct live_node *n;
    HASH_FIND(hh, a->serve->live, id, sizeof *id, n);
    return n;
}

int64_t health_last_seen(const struct authority *a, const struct uuid *node_id)
{
    const struct live_node *n = find_live(a, node_id);
    return n == NULL ? 0 : n->seen_ms;
}

uint64_t health_config_version(const struct authority *a, const struct uuid *node_id)
{
    const struct live_node *n = find_live(a, node_id);
    return n == NULL ? 0 : n->config_version;
}

static void drop(struct authority *a, struct live_node *n)
{
    HASH_DEL(a->serve->live, n);
    free(n->mesh);
    buf_fini(&n->work.raw);
    service_report_fini(&n->services);
    free(n->twins);
    free(n);
}

/* Nodes without an overlay have none: the table of ten thousand of them stays small. */
static void keep_mesh(struct live_node *n, const struct heartbeat *hb)
{
    if (hb->links.count == 0 && hb->routes.count == 0) {
        n->mesh_changed = n->mesh_changed || n->mesh != NULL;
        free(n->mesh);
        n->mesh = NULL;
        return;
    }
    if (n->mesh == NULL) {
        n->mesh = xcalloc(1, sizeof *n->mesh);
    }
    n->mesh_ms = n->seen_ms;
    n->mesh_changed = mesh_report_take(hb, n->mesh) || n->mesh_changed;
}

/* --- proposing what changed --- */

struct change {
    struct authority *a;
    struct uuid node_id;
};

static void committed(void *data, int rc, struct blob doc)
{
    struct change *c = data;
    struct live_node *n = find_live(c->a, &c->node_id);
    (void)doc;
    if (n != NULL) {
        n->proposing = false;
        if (rc == 0) {
            (void)snprintf(n->committed, sizeof n->committed, "%s", n->next_health);
            memcpy(n->report, n->next_report, sizeof n->report);
            n->report_known = n->report_known || n->next_report_known;
        } else if (rc == -ERR_REVOKED || rc == -ERR_NOT_FOUND || rc == -ERR_SUSPENDED) {
            drop(c->a, n); /* no active member any more: nothing to watch */
        } else {
            log_debug(LOG_AUTHORITY, "cannot commit a change of a node's health",
                      "error=%s next=\"will retry at the next heartbeat\"", err_slug(rc));
        }
    }
    free(c);
}

static void propose(struct authority *a, struct live_node *n, const struct node_health *body)
{
    struct change *c = xcalloc(1, sizeof *c);
    c->a = a;
    c->node_id = n->node_id;
    n->proposing = true;
    (void)snprintf(n->next_health, sizeof n->next_health, "%.*s", (int)body->health.len,
                   (const char *)body->health.data);
    call_system(a, "node.health", &node_health_desc, body, committed, c);
}

/* Version, address, facts and capabilities: what a heartbeat says beside health. */
static bool report_changed(struct authority *a, struct live_node *n, const struct heartbeat *hb)
{
    if (hb->agent_version.len == 0) {
        return false; /* seen through Raft: it says nothing */
    }
    const struct blob parts[] = {hb->agent_version, hb->address, hb->facts, hb->capabilities.raw};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), n->next_report);
    n->next_report_known = true;
    if (!n->report_known && heartbeat_is_recorded(state_db(a), hb)) {
        memcpy(n->report, n->next_report, sizeof n->report);
        n->report_known = true;
    }
    return !n->report_known || memcmp(n->report, n->next_report, sizeof n->report) != 0;
}

static struct live_node *add(struct authority *a, const struct uuid *id)
{
    struct live_node *n = xcalloc(1, sizeof *n);
    n->node_id = *id;
    HASH_ADD(hh, a->serve->live, node_id, sizeof n->node_id, n);
    return n;
}

/* Who cuts whom off is a matter of chance: both hosts, the log and the audit are told. */
static void tell_of_twin(struct authority *a, struct live_node *n, const char *source)
{
    struct refusal r = {.what = REFUSAL_SERVICE, .rc = -ERR_CONFLICT, .node_id = n->node_id};
    char id[UUID_TEXT_MAX];
    uuid_format(&n->node_id, id);
    log_warn(LOG_AUTHORITY, "two hosts use the identity of one node",
             "node=%s at=%s and=%s next=\"on the cloned host, stop rap, remove the member "
             "directory and join again\"",
             id, source, n->twin->source);
    (void)snprintf(r.source, sizeof r.source, "%s", source);
    (void)snprintf(r.subject, sizeof r.subject, "heartbeat");
    (void)snprintf(r.actor_kind, sizeof r.actor_kind, "%s", ACTOR_NODE);
    (void)snprintf(r.actor_id, sizeof r.actor_id, "%s", id);
    (void)snprintf(r.detail, sizeof r.detail,
                   "two hosts use this node's identity (the other host is at %s); a cloned host "
                   "must join again with an empty data directory",
                   n->twin->source);
    refused_note(a, &r);
}

static void look_for_twin(struct authority *a, struct live_node *n, const struct heartbeat *hb)
{
    struct twin now = {.process = hb->process, .heard_ms = n->seen_mono_ms};
    if (uuid_is_nil(&hb->process)) {
        return; /* seen through Raft */
    }
    if (n->twins == NULL && (uuid_is_nil(&n->process) || uuid_equal(&n->process, &hb->process))) {
        n->process = hb->process;
        return;
    }
    if (n->twins == NULL) {
        n->twins = xcalloc(1, sizeof *n->twins);
        (void)twins_heard(n->twins, &(struct twin){.process = n->process, .heard_ms = 1}, 0);
    }
    (void)snprintf(now.source, sizeof now.source, "%.*s", (int)hb->source_address.len,
                   (const char *)hb->source_address.data);
    n->twin = twins_heard(n->twins, &now, (uint64_t)health_interval_ms(a) * TWIN_QUIET);
    if (n->twin != NULL &&
        (n->twin_told_ms == 0 || now.heard_ms - n->twin_told_ms > TWIN_TELL_MS)) {
        n->twin_told_ms = now.heard_ms;
        tell_of_twin(a, n, now.source);
    }
}

/* Each change is an audit event, so each costs a token. What is left out is found again with the next heartbeat. */
static void take_host_accounts(struct authority *a, struct live_node *n, const struct heartbeat *hb)
{
    static const struct budget_rate rate = {.burst = 256, .per_minute = 30};
    struct host_account_findings f;
    host_accounts_compare(a->fsm, hb, &f);
    memcpy(n->account_problem, f.problem, sizeof n->account_problem);
    for (size_t i = 0;
         i < f.count && authority_has_budget(a, CMD_HOST_ACCOUNT_REPORT,
                                             blob_of(hb->node_id.b, sizeof hb->node_id.b), &rate);
         i++) {
        call_system(a, "host_account.report", &host_account_report_desc, &f.changes[i], call_ignore,
                    NULL);
    }
}

void health_seen(struct authority *a, const struct heartbeat *hb)
{
    gate_report_take(a, hb);
    struct live_node *n = find_live(a, &hb->node_id);
    const bool is_refused = build_is_outdated(hb->agent_version);
    if (n == NULL && !is_refused && member_is_watched(a->fsm, &hb->node_id)) {
        n = add(a, &hb->node_id);
    }
    /* A forwarded heartbeat adds only members to this table. */
    if (n == NULL || is_refused) {
        if (n != NULL) {
            drop(a, n);
        }
        outdated_record(a, hb);
        return;
    }
    n->seen_ms = authority_now_ms(a);
    n->seen_mono_ms = authority_mono_ms();
    look_for_twin(a, n, hb);
    if (hb->agent_version.len > 0) { /* else it was seen through Raft, and said nothing */
        n->work.changed = n->work.changed || (!n->heard && hb->workloads.count > 0);
        n->heard = true;
        keep_mesh(n, hb);
        work_report_take(&n->work, hb);
        a->serve->work_changed = a->serve->work_changed || n->work.changed;
        service_report_store(&n->services, hb);
        resource_faults_review(a, n);
        take_host_accounts(a, n, hb);
        acme_report_take(a, hb);
        release_seen_take(&n->release, hb);
        load_seen_store(&n->load, hb, n->seen_mono_ms);
        n->observed_ms = time_clamp_ms(hb->sent_at_ms);
        n->heard_ms = n->seen_ms;
        n->disk = hb->disk;
        n->disk_left_mib = hb->disk_left_mib;
        text_copy(n->ingress, sizeof n->ingress, hb->ingress);
        text_copy(n->ingress_url, sizeof n->ingress_url, hb->ingress_url);
        text_copy(n->door, sizeof n->door, hb->door);
        text_copy(n->keyless_ssh, sizeof n->keyless_ssh, hb->keyless_ssh);
        n->page_ends_ms = hb->page_ends_ms;
        (void)snprintf(n->version, sizeof n->version, "%.*s", (int)hb->agent_version.len,
                       (const char *)hb->agent_version.data);
        n->services_digest = service_report_digest(n);
    }
    /* A version from before a restore may be higher than all of this epoch's, so it counts as the oldest one. */
    const bool is_outdated = hb->epoch != 0 && hb->epoch < authority_epoch(a);
    const uint64_t version = is_outdated ? 1 : hb->config_version;
    if (version > n->config_version) {
        n->config_version = version;
    }
    if (n->proposing) {
        return;
    }
    /* What was left out is compared again with the next heartbeat. */
    static const struct budget_rate rate = {.burst = 60, .per_minute = 6};
    bool health = !blob_equal(hb->health, blob_str(n->committed));
    if ((report_changed(a, n, hb) || health) &&
        authority_has_budget(a, CMD_NODE_HEALTH, blob_of(hb->node_id.b, sizeof hb->node_id.b),
                             &rate)) {
        propose(a, n,
                &(struct node_health){.node_id = hb->node_id,
                                      .health = hb->health,
                                      .agent_version = hb->agent_version,
                                      .last_seen_ms = n->seen_ms,
                                      .address = hb->address,
                                      .facts = hb->facts,
                                      .capabilities = hb->capabilities});
    }
}

/* --- observations for the log: each node now and then --- */

static void sampled(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)rc; /* one observation less */
    (void)doc;
    a->serve->sampling = false;
}

/* Returns false if the list has no room for the sample. */
static bool add_sample(struct authority *a, const struct live_node *n, bool only_services,
                       struct buf *list, uint32_t *count)
{
    struct buf services;
    const int64_t services_at_ms = service_states_encode(a, n, &services);
    const struct heartbeat_sample s = {
        .node_id = n->node_id,
        .observed_at_ms = n->observed_ms,
        .received_at_ms = n->seen_ms,
        .health = blob_str(n->committed),
        .version = blob_str(n->version),
        .config_version = n->config_version,
        .services = buf_blob(&services),
        .services_at_ms = services_at_ms,
        .only_services = only_services,
    };
    const bool fits = list->len + services.len + SAMPLE_OVERHEAD_BYTES <= CMD_BODY_MAX;
    if (fits) {
        msg_list_add(&heartbeat_sample_desc, &s, list, count);
    }
    buf_fini(&services);
    return fits;
}

/* Samples the nodes whose interval has passed or whose services have changed. Those that do not fit wait for the next tick. */
static void sample(struct authority *a)
{
    struct buf list;
    uint32_t count = 0;
    const uint64_t mono_ms = authority_mono_ms();
    if (a->serve->sampling || mono_ms < a->serve->sample_at_ms) {
        return;
    }
    int64_t now_ms = authority_now_ms(a);
    int64_t every_ms = heartbeat_sample_ms(a->fsm);
    buf_init(&list, CMD_BODY_MAX);
    struct live_node *n = a->serve->live;
    for (; n != NULL && count < HEARTBEAT_SAMPLES_MAX; n = n->hh.next) {
        if (!n->heard || n->committed[0] == '\0') {
            continue;
        }
        const bool periodic = n->seen_ms > n->sampled_ms && now_ms - n->sampled_ms >= every_ms;
        if (!periodic && !service_change_is_due(n, mono_ms)) {
            continue;
        }
        if (!add_sample(a, n, !periodic, &list, &count)) {
            break;
        }
        if (periodic) {
            n->sampled_ms = now_ms;
        } else {
            service_change_charge(n, mono_ms);
        }
        if (strcmp(n->committed, "stale") != 0) {
            n->services_recorded = n->services_digest;
        }
    }
    if (n == NULL) {
        a->serve->sample_at_ms = mono_ms + HASH_COUNT(a->serve->live) / SAMPLE_SCAN_NODES_PER_MS;
    }
    if (count > 0) {
        const struct heartbeat_log body = {.samples = {.raw = buf_blob(&list), .count = count}};
        a->serve->sampling = true;
        call_system(a, "heartbeat.log", &heartbeat_log_desc, &body, sampled, a);
    }
    buf_fini(&list);
}

/* Every active node gets a full period before it is called stale,
 * and what is committed already is not committed again. When it was seen is not made up. */
static void watch_members(struct authority *a)
{
    struct db_stmt *st = members_watched(a->fsm);
    while (db_step(st) == 1) {
        struct uuid id;
        if (uuid_parse(db_col_text(st, "id"), &id) != 0 || find_live(a, &id) != NULL) {
            continue;
        }
        struct live_node *n = add(a, &id);
        n->seen_mono_ms = authority_mono_ms();
        (void)snprintf(n->committed, sizeof n->committed, "%s", db_col_text(st, "health_status"));
    }
    db_done(st);
}

/* A new leader knows nobody yet; one that has just started not even the state. */
void health_became_leader(struct authority *a)
{
    health_fini(a);
    watch_members(a);
    a->serve->members_known = false;
}

/* Authorities are seen through Raft too, between their heartbeats. */
static void see_members(struct authority *a)
{
    struct core_status s;
    core_status(a->core, &s);
    for (size_t i = 0; i < s.members_count; i++) {
        const struct uuid *id = raft_net_node(a, s.members[i].id);
        if (id == NULL || !s.members[i].in_contact || node_is_outdated(state_db(a), id)) {
            continue;
        }
        health_seen(a, &(struct heartbeat){.node_id = *id, .health = blob_str("healthy")});
    }
}

/* As the agent of an ordinary node does (agent/heartbeat.c): the leader read its clock half way. */
static void note_clock(struct authority *a, int64_t leader_ms)
{
    int64_t now_ms = authority_now_ms(a);
    a->clock_ahead_ms = a->serve->self_asked_ms + (now_ms - a->serve->self_asked_ms) / 2 -
                        leader_ms;
}

static void drop_own_faults(struct authority *a, struct mp_list obsolete)
{
    if (a->cfg.drop_faults != NULL) {
        a->cfg.drop_faults(a->cfg.data, &obsolete);
    }
}

static void self_answered(struct fabric_call *call, int rc, struct blob body)
{
    struct authority *a = call->data;
    struct heartbeat_ack ack;
    a->serve->self_busy = false;
    if (rc == -ERR_REVOKED || rc == -ERR_KEY_REVOKED) {
        a->serve->refused_ms = authority_mono_ms();
    }
    if (rc != 0) {
        a->serve->self_report_at_ms = authority_mono_ms() + SELF_RETRY_MS;
    } else if (msg_decode(&heartbeat_ack_desc, MSG_LENIENT, body, &ack) == 0) {
        note_clock(a, time_clamp_ms(ack.received_at_ms));
        drop_own_faults(a, ack.obsolete_faults);
    }
}

/* The authority that hears our own heartbeat: the leader. Without a majority the others are asked in turn, because this
 * authority may have been removed: its log ends before that, and only a refusal tells it. */
static const struct uuid *hears_us(struct authority *a, const struct core_status *s)
{
    if (s->quorum) {
        return s->leader == 0 ? NULL : raft_net_node(a, s->leader);
    }
    for (size_t i = 0; i < s->members_count; i++) {
        const struct uuid *id = raft_net_node(
            a, s->members[a->serve->self_turn++ % s->members_count].id);
        if (id != NULL && !uuid_equal(id, &a->cfg.node_id)) {
            return id;
        }
    }
    return NULL;
}

/* An authority reports as every node does. */
static void report_self(struct authority *a, const struct core_status *s)
{
    uint64_t now = authority_mono_ms();
    bool new_leader = s->quorum &&
                      s->leader != a->serve->self_told; /* who knows nothing of us yet */
    if (a->serve->self_busy || (now < a->serve->self_report_at_ms && !new_leader)) {
        return;
    }
    const struct uuid *to = hears_us(a, s);
    if (to == NULL) {
        return;
    }
    struct heartbeat hb = a->cfg.self;
    hb.health = blob_str("healthy");
    hb.sent_at_ms = a->serve->self_asked_ms = authority_now_ms(a);
    a->serve->self_report_at_ms = now + health_interval_ms(a);
    a->serve->self_told = s->leader;
    AUTO_BUF(links, LINKS_MAX * SAMPLE_BYTES_MAX);
    AUTO_BUF(routes, ROUTE_SAMPLES_MAX * SAMPLE_BYTES_MAX);
    if (a->cfg.mesh_report != NULL && !a->cfg.mesh_report(a->cfg.data, &hb, &links, &routes)) {
        return;
    }
    if (s->role == CORE_LEADER && s->quorum) {
        a->clock_ahead_ms = 0;
        hb.node_id = a->cfg.node_id;
        health_seen(a, &hb);
        AUTO_BUF(obsolete, RPC_FRAME_MAX);
        drop_own_faults(a, resource_faults_obsolete(find_live(a, &hb.node_id), &obsolete));
    } else {
        struct buf body;
        buf_init(&body, RPC_FRAME_MAX);
        msg_encode(&heartbeat_desc, &hb, &body);
        a->serve->self_call = (struct fabric_call){.data = a};
        a->serve->self_busy = fabric_call_start(a->cfg.fabric, &a->serve->self_call, to,
                                                "heartbeat", buf_blob(&body), FORWARD_TIMEOUT_MS,
                                                self_answered) == 0;
        buf_fini(&body);
    }
}

/* Looks through all nodes, so not at each tick. */
static void find_stale(struct authority *a)
{
    uint64_t now_ms = authority_mono_ms();
    uint64_t limit_ms = (uint64_t)health_interval_ms(a) * STALE_AFTER;
    if (now_ms - a->serve->stale_looked_ms < health_interval_ms(a) / 8) {
        return;
    }
    a->serve->stale_looked_ms = now_ms;
    if (!a->serve->members_known && authority_is_current(a)) {
        a->serve->members_known = true;
        watch_members(a);
    }
    struct live_node *n;
    struct live_node *tmp;
    HASH_ITER(hh, a->serve->live, n, tmp)
    {
        /* A member that was just added has a time after now_ms. */
        if (now_ms > n->seen_mono_ms + limit_ms && strcmp(n->committed, "stale") != 0 &&
            !n->proposing) {
            struct buf services;
            const int64_t services_at_ms = service_states_encode(a, n, &services);
            n->services_recorded = n->services_digest;
            n->next_report_known = false;
            propose(a, n,
                    &(struct node_health){.node_id = n->node_id,
                                          .health = blob_str("stale"),
                                          .last_seen_ms = n->seen_ms,
                                          .services = buf_blob(&services),
                                          .services_at_ms = services_at_ms});
            buf_fini(&services);
        }
    }
}

void health_tick(struct authority *a)
{
    struct core_status s;
    core_status(a->core, &s);
    report_self(a, &s);
    if (s.role == CORE_LEADER && s.quorum) {
        see_members(a);
        find_stale(a);
        call_nodes_tick(a);
        sample(a);
    }
}

/* Before it would by itself: there is something to tell. */
void authority_report_soon(struct authority *a)
{
    uint64_t soon_ms = authority_mono_ms() + SELF_SOON_MS;
    a->serve->self_report_at_ms = soon_ms < a->serve->self_report_at_ms
                                      ? soon_ms
                                      : a->serve->self_report_at_ms;
}

void health_fini(struct authority *a)
{
    struct live_node *n;
    struct live_node *tmp;
    HASH_ITER(hh, a->serve->live, n, tmp)
    {
        drop(a, n);
    }
    observation_forget(a);
}

/* --- the service --- */

/* What a peer may not have is noted; what it may have later is not. */
static void refuse(struct authority *a, struct fabric_request *rq, const char *service, int rc)
{
    if (rc == -ERR_DENIED || rc == -ERR_WRONG_NODE) {
        refused_peer(a, REFUSAL_SERVICE, fabric_request_peer(rq), service, rc);
    }
    fabric_answer(rq, rc, blob_of(NULL, 0));
}

struct relay {
    struct fabric_call call;
    struct fabric_request *rq;
};

/* A leader that refuses us as revoked says nothing about the sender, who is to go to another authority. */
static void relayed(struct fabric_call *call, int rc, struct blob body)
{
    struct relay *r = container_of(call, struct relay, call);
    fabric_answer(r->rq, call->answered || err_retryable(rc) ? rc : -ERR_CLOSED, body);
    free(r);
}

/* Passes a heartbeat on to the leader, in the sender's name: only an authority may say whose it
 * is. */
static int relay(struct authority *a, struct fabric_request *rq, const struct heartbeat *hb)
{
    struct core_status s;
    core_status(a->core, &s);
    const struct uuid *leader = s.leader == 0 ? NULL : raft_net_node(a, s.leader);
    if (leader == NULL) {
        return -ERR_NO_QUORUM;
    }
    struct buf body;
    buf_init(&body, RPC_FRAME_MAX);
    msg_encode(&heartbeat_desc, hb, &body);
    struct relay *r = xcalloc(1, sizeof *r);
    r->rq = rq;
    int rc = fabric_call_start(a->cfg.fabric, &r->call, leader, "heartbeat", buf_blob(&body),
                               FORWARD_TIMEOUT_MS, relayed);
    buf_fini(&body);
    if (rc != 0) {
        free(r);
    }
    return rc;
}

static void on_heartbeat(void *data, struct fabric_request *rq, struct blob body)
{
    struct authority *a = data;
    const struct fabric_peer *peer = fabric_request_peer(rq);
    struct heartbeat hb;
    char source[ADDR_TEXT_MAX];
    if (a->closing || a->fence.fenced) {
        fabric_answer(rq, a->closing ? -ERR_CLOSED : -ERR_FENCED, blob_of(NULL, 0));
        return;
    }
    int rc = authority_is_upgrading(a) ? -ERR_NO_QUORUM
                                       : msg_decode(&heartbeat_desc, MSG_LENIENT, body, &hb);
    bool other = rc == 0 && !uuid_is_nil(&hb.node_id) &&
                 !uuid_equal(&hb.node_id, &peer->identity.node_id);
    bool forwarded = other && peer->identity.authority &&
                     !pki_trust_is_suspended(a->cfg.trust, peer->identity.fingerprint);
    if (other && !forwarded) {
        rc = -ERR_WRONG_NODE; /* only an authority may say whose heartbeat it passes on */
    } else if (rc == 0 && !forwarded) {
        hb.node_id = peer->identity.node_id;
        addr_format(&peer->address, source);
        hb.source_address = blob_str(source);
    }
    struct core_status s;
    core_status(a->core, &s);
    if (rc == 0) {
        hb.address = peer_told_address(hb.address);
    }
    if (rc == 0 && !forwarded) {
        outdated_mark_session(a, rq, &hb); /* A disabled node receives configurations too. */
        rc = pki_trust_is_suspended(a->cfg.trust, peer->identity.fingerprint)
                 ? -ERR_SUSPENDED
                 : authority_admits_heartbeat(a, peer);
    }
    if (rc == 0 && s.role == CORE_LEADER) {
        health_seen(a, &hb);
        heartbeat_answer(a, rq, &s, &hb);
        return;
    } else if (rc == 0) {
        rc = forwarded ? -ERR_NOT_LEADER : relay(a, rq, &hb);
        if (rc == 0) {
            return;
        }
    }
    refuse(a, rq, "heartbeat", rc);
}

/* --- renewal of certificates, over the same session --- */

static void renewed(void *data, int rc, struct blob doc)
{
    struct fabric_request *rq = data;
    struct mp_reader r;
    struct buf body;
    buf_init(&body, RPC_FRAME_MAX);
    if (rc == 0) {
        struct renew_answer answer = {.leaf = {0}};
        mp_reader_init(&r, mp_find(doc, "certificate"));
        answer.leaf = mp_get_bin(&r, CERT_DER_MAX);
        mp_reader_init(&r, mp_find(doc, "issuer_certificate"));
        answer.issuer = mp_get_bin(&r, CERT_DER_MAX);
        msg_encode(&renew_answer_desc, &answer, &body);
    }
    fabric_answer(rq, rc, buf_blob(&body));
    buf_fini(&body);
}

static void on_renew(void *data, struct fabric_request *rq, struct blob body)
{
    struct authority *a = data;
    struct renew_request renew;
    int rc = a->closing        ? -ERR_CLOSED
             : a->fence.fenced ? -ERR_FENCED
                               : msg_decode(&renew_request_desc, MSG_LENIENT, body, &renew);
    const struct uuid *own = &fabric_request_peer(rq)->identity.node_id;
    if (rc == 0 && !uuid_is_nil(&renew.node_id) && !uuid_equal(&renew.node_id, own)) {
        rc = -ERR_WRONG_NODE;
    } else if (rc == 0) {
        rc = outdated_admits(a, fabric_request_peer(rq));
    }
    if (rc != 0) {
        refuse(a, rq, "renew", rc);
        return;
    }
    char actor[UUID_TEXT_MAX];
    renew.node_id = fabric_request_peer(rq)->identity.node_id;
    uuid_format(&renew.node_id, actor);
    struct buf args;
    buf_init(&args, CMD_BODY_MAX);
    msg_encode(&renew_request_desc, &renew, &args);
    call_internal(a, "node.renew", buf_blob(&args), &renew.request_id, ACTOR_NODE, actor, renewed,
                  rq);
    buf_fini(&args);
}

void health_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric,
                 &(struct fabric_service){.name = "heartbeat",
                                          .flags = FABRIC_SVC_SUSPENDED | FABRIC_SVC_ROUTINE,
                                          .data = a,
                                          .request = on_heartbeat});
    fabric_serve(a->cfg.fabric,
                 &(struct fabric_service){.name = "renew", .data = a, .request = on_renew});
}
