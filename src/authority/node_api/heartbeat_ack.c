/* The leader's answer to a heartbeat. */
#include "authority/authority_impl.h"
#include "authority/node_api/resource_health.h"
#include "authority/node_api/serve.h"

#include "base/log.h"
#include "package/build.h"

/* A node's configuration contains only committed state. Every leader has that state, unless the authorities were restored
 * from snapshots of their machines. Reads add entries to the Raft log, which soon hides the loss there, but they add
 * no audit events. Later changes add other events, with other hashes. */
static bool has_lost(const struct authority *a, const struct core_status *s,
                     const struct heartbeat *hb)
{
    static struct log_limit limit;
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    const struct witnessed *d = &a->serve->witness.done;
    const bool is_signed_head = d->have && hb->audit_seq == d->what.audit_seq &&
                                blob_equal(hb->audit_head,
                                           blob_of(d->what.audit_head, sizeof d->what.audit_head));
    const bool lacks_events = hb->config_version <= s->applied_index &&
                              hb->audit_seq > pos.audit_seq;
    const bool lost = authority_is_current(a) && hb->epoch == authority_epoch(a) &&
                      (hb->config_version > s->last_index || lacks_events ||
                       (!is_signed_head &&
                        fsm_audit_differs(a->fsm, hb->audit_seq, hb->audit_head)));
    if (lost && log_allow(&limit, 1)) {
        log_error(LOG_AUTHORITY, "committed changes have been lost",
                  "here=%llu a_node_has=%llu why=\"a node has seen Raft log entries or audit "
                  "events that this authority lacks\" next=\"run rap doctor on a degraded node\"",
                  (unsigned long long)s->last_index, (unsigned long long)hb->config_version);
    }
    return lost;
}

void heartbeat_answer(struct authority *a, struct fabric_request *rq, const struct core_status *s,
                      const struct heartbeat *hb)
{
    if (build_is_outdated(hb->agent_version)) {
        fabric_answer(rq, -ERR_UNSUPPORTED, blob_of(NULL, 0));
        return;
    }
    const struct live_node *n;
    AUTO_BUF(obsolete, RPC_FRAME_MAX);
    AUTO_BUF(body, RPC_FRAME_MAX);
    HASH_FIND(hh, a->serve->live, &hb->node_id, sizeof hb->node_id, n);
    struct heartbeat_ack ack = {.interval_ms = health_interval_ms(a),
                                .received_at_ms = authority_now_ms(a),
                                .lost = has_lost(a, s, hb),
                                .level = fsm_level(a->fsm),
                                .obsolete_faults = resource_faults_obsolete(n, &obsolete)};
    if (n != NULL && n->twin != NULL) {
        ack.twin_address = blob_str(n->twin->source);
    }
    msg_encode(&heartbeat_ack_desc, &ack, &body);
    fabric_answer(rq, 0, buf_blob(&body));
}
