/* On the leader: turns the gate key ids in heartbeats into log entries (nouns/membership/gate_settings.h). */
#include "authority/node_api/serve.h"

#include "authority/nouns/membership/gate_settings.h"
#include "base/rng.h"

/* The leader's own heartbeat also paces the creation of the first key, the end of a rotation, and turning the gate on. */
static bool find_step(struct authority *a, const struct heartbeat *hb,
                      const struct gate_settings *s, uint8_t key[GATE_KEY_BYTES],
                      struct gate_step *ret)
{
    const bool is_own = uuid_equal(&hb->node_id, &a->cfg.node_id) && hb->gate_key_id.len > 0;
    if (!s->key.is_set) {
        if (is_own) {
            rng_bytes(key, GATE_KEY_BYTES);
            ret->first_key = blob_of(key, GATE_KEY_BYTES);
        }
        return is_own;
    }
    const bool has_key = blob_equal(hb->gate_key_id, blob_str(s->key_id));
    if (gate_confirmation_differs(state_db(a), s, &hb->node_id, has_key)) {
        ret->node_id = hb->node_id;
        ret->key_id = blob_str(has_key ? s->key_id : "");
        return true;
    }
    return is_own && gate_step_is_due(state_db(a), s, authority_now_ms(a));
}

void gate_report_take(struct authority *a, const struct heartbeat *hb)
{
    static const struct budget_rate rate = {.burst = 60, .per_minute = 6};
    struct gate_settings s;
    struct gate_step step = {.enforce = false};
    uint8_t key[GATE_KEY_BYTES];
    if (hb->agent_version.len > 0 && gate_settings_get(state_db(a), fsm_level(a->fsm), &s) == 0 &&
        find_step(a, hb, &s, key, &step) &&
        authority_has_budget(a, CMD_GATE_STEP, blob_of(hb->node_id.b, sizeof hb->node_id.b),
                             &rate)) {
        call_system(a, "gate.step", &gate_step_desc, &step, call_ignore, NULL);
    }
}
