/* On the leader: faults whose time was up are over in the state too. The nodes have ended them by themselves. */
#include "authority/authority_impl.h"
#include "authority/nouns/operations/fault.h"
#include "authority/maintenance/upkeep.h"

static void done(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)rc; /* looked at again anyhow */
    (void)doc;
    a->upkeep->faults_busy = false;
}

void faults_tick(struct authority *a)
{
    if (a->upkeep->faults_busy) {
        return;
    }
    int64_t now_ms = authority_now_ms(a);
    if (faults_overdue(state_db(a), now_ms)) {
        const struct fault_over body = {.before_ms = now_ms};
        a->upkeep->faults_busy = true;
        call_system(a, "fault.over", &fault_over_desc, &body, done, a);
    }
}
