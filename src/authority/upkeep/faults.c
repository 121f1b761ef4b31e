/* On the leader: faults whose time was up are over in the state too. The nodes have ended them by themselves. */
#include "authority/authority_impl.h"
#include "authority/nouns/fault.h"
#include "authority/upkeep/upkeep.h"

static void done(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)rc; /* looked at again anyhow */
    (void)doc;
    a->upkeep->faults_busy = false;
}

void faults_tick(struct authority *a)
{
    if (fsm_level(a->fsm) < LEVEL_FAULTS || a->upkeep->faults_busy) {
        return;
    }
    int64_t now_ms = authority_now_ms(a);
    if (faults_overdue(state_db(a), now_ms)) {
        const struct fault_over body = {.before_ms = now_ms};
        struct buf args;
        buf_init(&args, 64);
        msg_encode(&fault_over_desc, &body, &args);
        a->upkeep->faults_busy = true;
        call_internal(a, "fault.over", buf_blob(&args), NULL, ACTOR_SYSTEM, "", done, a);
        buf_fini(&args);
    }
}
