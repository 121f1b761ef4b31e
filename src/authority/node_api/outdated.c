#include "authority/node_api/outdated.h"

#include "authority/node_api/serve.h"
#include "authority/nouns/membership/gate_settings.h"
#include "authority/nouns/membership/node.h"
#include "base/text.h"

void outdated_mark_session(struct authority *a, struct fabric_request *rq,
                           const struct heartbeat *hb)
{
    const struct fabric_peer *peer = fabric_request_peer(rq);
    if (hb->agent_version.len == 0) {
        return;
    }
    const enum fabric_version version = build_is_outdated(hb->agent_version)
                                            ? FABRIC_VERSION_OUTDATED
                                            : FABRIC_VERSION_SUPPORTED;
    fabric_mark_version(rq, version);
    access_version_known(a, &peer->identity.node_id, version);
    if (version == FABRIC_VERSION_SUPPORTED) {
        push_version_supported(a, &peer->identity.node_id);
    }
}

void outdated_record(struct authority *a, const struct heartbeat *hb)
{
    static const struct budget_rate rate = {.burst = 60, .per_minute = 6};
    struct node_version recorded;
    node_version_get(state_db(a), &hb->node_id, &recorded);
    const bool is_outdated = build_is_outdated(hb->agent_version);
    const bool is_recorded = blob_equal(hb->agent_version, blob_str(recorded.text));
    const bool is_due = is_outdated ? !is_recorded || !recorded.is_offline
                                    : recorded.is_outdated && hb->agent_version.len > 0;
    if (!is_due || !authority_has_budget(a, CMD_NODE_HEALTH,
                                         blob_of(hb->node_id.b, sizeof hb->node_id.b), &rate)) {
        return;
    }
    call_system(a, "node.health", &node_health_desc,
                &(struct node_health){.node_id = hb->node_id,
                                      .health = is_outdated ? blob_str("stale") : hb->health,
                                      .agent_version = hb->agent_version,
                                      .last_seen_ms = authority_now_ms(a)},
                call_ignore, NULL);
}

/* Only a supported version confirms the gate key. This is all that the state knows about the version of most clients. */
static bool has_confirmed_gate_key(struct authority *a, const struct uuid *node_id)
{
    struct gate_settings gate;
    return gate_settings_get(state_db(a), fsm_level(a->fsm), &gate) == 0 && gate.key.is_set &&
           !gate_confirmation_differs(state_db(a), &gate, node_id, true);
}

enum fabric_version outdated_judge(struct authority *a, const struct fabric_peer *peer)
{
    if (peer->version != FABRIC_VERSION_UNKNOWN) {
        return peer->version;
    }
    struct node_version recorded;
    node_version_get(state_db(a), &peer->identity.node_id, &recorded);
    if (recorded.is_outdated) {
        return FABRIC_VERSION_OUTDATED;
    }
    return recorded.text[0] != '\0' || has_confirmed_gate_key(a, &peer->identity.node_id)
               ? FABRIC_VERSION_SUPPORTED
               : FABRIC_VERSION_UNKNOWN;
}

int outdated_admits(struct authority *a, const struct fabric_peer *peer)
{
    const int rc = authority_admits(a, peer);
    if (rc != 0) {
        return rc;
    }
    return outdated_judge(a, peer) == FABRIC_VERSION_OUTDATED ? -ERR_UNSUPPORTED : 0;
}
