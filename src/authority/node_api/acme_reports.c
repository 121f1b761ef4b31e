/* The leader commits the ACME steps in the heartbeats of ingress nodes. */
#include "authority/node_api/serve.h"
#include "authority/nouns/network/acme.h"

/* A step that is left out comes again with the next heartbeat. */
void acme_report_take(struct authority *a, const struct heartbeat *hb)
{
    static const struct budget_rate rate = {.burst = 256, .per_minute = 120};
    struct acme_step step;
    if (hb->acme.len == 0 || msg_decode(&acme_step_desc, MSG_LENIENT, hb->acme, &step) != 0) {
        return;
    }
    step.node_id = hb->node_id;
    if (authority_has_budget(a, CMD_ACME_STEP, blob_of(hb->node_id.b, sizeof hb->node_id.b),
                             &rate) &&
        acme_step_is_due(a->fsm, &step, authority_now_ms(a))) {
        call_system(a, "acme.step", &acme_step_desc, &step, call_ignore, NULL);
    }
}
