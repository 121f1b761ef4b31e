#include "agent/address.h"
#include "agent/agent_impl.h"
#include "package/build.h"
#include "base/clock.h"
#include "fabric/carried.h"

#define HEARTBEAT_DEADLINE_MS 5000
#define PROBE_EVERY_MS 600000u

static void probe_host(struct agent *a)
{
    uint64_t now = agent_mono_ms();
    if (a->probed_ms != 0 && now - a->probed_ms < PROBE_EVERY_MS) {
        return;
    }
    a->probed_ms = now;
    buf_clear(&a->facts);
    agent_facts(&a->facts);
    buf_clear(&a->capabilities);
    a->capabilities_count = 0;
    if (a->cfg.capabilities != NULL) {
        a->cfg.capabilities(a->member->data_dir, &a->capabilities, &a->capabilities_count);
    }
}

/* It stamped the heartbeat somewhere between our sending it and now (Cristian's algorithm). */
static void compare_clocks(struct agent *a, int64_t received_at_ms)
{
    int64_t now = clock_wall_ms();
    int64_t took = now - a->heartbeat_sent_ms;
    if (received_at_ms <= 0 || took < 0 || took > HEARTBEAT_DEADLINE_MS) {
        return; /* our own clock was moved meanwhile */
    }
    a->clock_compared = true;
    a->clock_ahead_ms = now - took / 2 - received_at_ms;
    a->clock_within_ms = took / 2 + 1;
    static struct log_limit limit;
    if (llabs(a->clock_ahead_ms) >= CLOCK_AHEAD_WARN_MS && log_allow(&limit, 1)) {
        log_warn(LOG_AGENT, "clock differs from the authority's",
                 "ahead_s=%lld next=\"synchronize the clocks; see "
                 "docs/operate/troubleshooting.md#clock_skew\"",
                 (long long)(a->clock_ahead_ms / 1000));
    }
}

/* A copied machine: each of the two takes the other's session over, again and again. */
static void note_twin(struct agent *a, struct blob address)
{
    bool new = a->twin[0] == '\0' && address.len > 0;
    (void)snprintf(a->twin, sizeof a->twin, "%.*s", (int)address.len,
                   address.len > 0 ? (const char *)address.data : "");
    if (new) {
        log_error(LOG_AGENT, "another host uses the identity of this node",
                  "other=%s next=\"one host is a clone: on the clone, stop rap, remove the member "
                  "directory and join again\"",
                  a->twin);
    }
}

bool agent_cluster_is_outdated(const struct agent *a)
{
    return !a->uplink.local && a->ack_lacks_level && a->in_force != NULL &&
           config_is_of_old_level(a->in_force);
}

static void on_answer(struct agent *a, int rc, struct blob body)
{
    struct heartbeat_ack ack = {.interval_ms = 0};
    if (rc == 0) {
        rc = msg_decode(&heartbeat_ack_desc, MSG_LENIENT, body, &ack);
    }
    if (rc == 0) {
        compare_clocks(a, ack.received_at_ms);
        note_twin(a, ack.twin_address);
        a->ack_lacks_level = ack.level == 0;
        if (a->cfg.drop_faults != NULL) {
            a->cfg.drop_faults(a->cfg.data, &ack.obsolete_faults);
        }
        if (ack.lost) { /* until a configuration can be taken: to decide as much anew mends nothing */
            a->refused_rc = -ERR_HISTORY;
            a->refused_by = a->stream_to;
        }
        agent_contact(a);
        agent_uplink_event(a, UPLINK_EV_ACKED, 0, ack.interval_ms);
        agent_refresh_if_old(a, ack.received_at_ms);
        apply_unstored(a);
        report_flush(a);
        agent_wake(a);
        return;
    }
    if (rc == -ERR_SUSPENDED) {
        /* It does not count, but the authority is there and will tell when that changes. */
        agent_contact(a);
        agent_uplink_event(a, UPLINK_EV_ACKED, 0, a->uplink.interval_ms);
        agent_wake(a);
        return;
    }
    if (rc == -ERR_REVOKED || rc == -ERR_KEY_REVOKED) {
        agent_bar(a, "an authority rejected the heartbeat because this node is revoked");
    }
    static struct log_limit limit;
    if (rc == -ERR_DENIED && log_allow(&limit, 2)) {
        log_warn(LOG_AGENT, "authority does not know this node",
                 "next=\"trying the other authorities; if none knows this node, it was removed or "
                 "revoked\"%s",
                 "");
    }
    log_debug(LOG_AGENT, "heartbeat failed", "error=%s", err_slug(rc));
    agent_uplink_event(a, UPLINK_EV_FAILED, rc, 0);
}

/* A host that listens everywhere is told by the address that this authority sees. */
static void find_address(struct agent *a, const struct uuid *to)
{
    static struct log_limit limit;
    struct errmsg em = ERRMSG_INIT;
    struct addr there;
    struct uuid carried_to;
    /* Behind a proxy, a host may have no route to the authority. */
    if (!directory_address(a, to, &there) || fabric_carried_to(a->cfg.fabric, &carried_to)) {
        return;
    }
    int rc = address_find(a->member, &there, &em);
    if (rc == 0 && address_misleads(a->member, &there)) {
        (void)errmsg_set(
            &em, -ERR_INVALID,
            "this node advertises the loopback address %s, which other hosts cannot reach",
            a->member->address);
    }
    if (em.text[0] != '\0' && log_allow(&limit, 1)) {
        log_warn(LOG_AGENT, "other nodes cannot connect to this node",
                 "why=\"%s\" next=\"run rap agent run --advertise HOST:PORT once\"", em.text);
    }
}

int heartbeat_send(struct agent *a, const struct uuid *to)
{
    struct agent_status status;
    probe_host(a);
    find_address(a, to);
    agent_status(a, &status);
    a->heartbeat_sent_ms = clock_wall_ms();
    struct heartbeat hb = {
        .epoch = a->stored_epoch,
        .config_version = a->stored_version,
        .health = blob_str(status.health),
        .agent_version = blob_str(build_version()),
        .facts = buf_blob(&a->facts),
        .capabilities = {.raw = buf_blob(&a->capabilities), .count = a->capabilities_count},
        .address = blob_str(a->member->address),
        .sent_at_ms = a->heartbeat_sent_ms,
        .process = a->process,
    };
    if (a->in_force != NULL) {
        hb.audit_seq = a->in_force->body.audit_seq;
        hb.audit_head = a->in_force->body.audit_head;
    }
    AUTO_BUF(body, RPC_FRAME_MAX);
    AUTO_BUF(links, LINKS_MAX * SAMPLE_BYTES_MAX);
    AUTO_BUF(routes, ROUTE_SAMPLES_MAX * SAMPLE_BYTES_MAX);
    if (a->cfg.mesh_report != NULL && !a->cfg.mesh_report(a->cfg.data, &hb, &links, &routes)) {
        return 0;
    }
    msg_encode(&heartbeat_desc, &hb, &body);
    int rc = body.err != 0 ? body.err : links.err != 0 ? links.err : routes.err;
    if (rc == 0) {
        rc = agent_rpc_start(a, &a->heartbeat, to, "heartbeat", buf_blob(&body),
                             HEARTBEAT_DEADLINE_MS, on_answer);
    }
    return rc;
}
