/* On the leader: leases, grants, one-time codes and devices that signed in for a time, when that is over. Both ends of a
 * lease know when it ends; this only clears the state and tells the audit. */
#include "authority/authority_impl.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/maintenance/upkeep.h"
#include "base/log.h"

#define LOOK_EVERY_MS 5000
#define SCIM_STEP_EVERY_MS 150
#define BACKLOG_RETRY_MS 1000

static void propose_backlog_step(struct authority *a);

/* Each step follows the commit of the previous one, so the loop serves heartbeats and other calls in between. */
static void backlog_step_done(void *data, int rc, struct blob doc)
{
    static struct log_limit limit;
    struct authority *a = data;
    a->upkeep->backlog_busy = false;
    if (a->leaving || a->leader_since_ms == 0) {
        return;
    }
    if (rc == 0) {
        propose_backlog_step(a);
        return;
    }
    a->upkeep->backlog_retry_ms = authority_mono_ms() + BACKLOG_RETRY_MS;
    if (log_allow(&limit, 5)) {
        char detail[REASON_MAX_BYTES + 1];
        mp_find_str(doc, "detail", detail, sizeof detail);
        log_warn(LOG_AUTHORITY, "a step of a large deletion or review failed",
                 "error=%s why=\"%s\"", err_slug(rc), detail);
    }
}

static void propose_backlog_step(struct authority *a)
{
    if (!a->upkeep->backlog_busy && authority_mono_ms() >= a->upkeep->backlog_retry_ms &&
        backlog_is_pending(a->fsm)) {
        const struct lease_expire body = {.before_ms = authority_now_ms(a)};
        a->upkeep->backlog_busy = true;
        call_system(a, "lease.expire", &lease_expire_desc, &body, backlog_step_done, a);
    }
}

void leases_tick(struct authority *a)
{
    propose_backlog_step(a);
    if (a->upkeep->backlog_busy) {
        return;
    }
    uint64_t mono_ms = authority_mono_ms();
    const bool is_urgent = scim_has_pending_removals(state_db(a)) ||
                           scim_has_due_deactivation(a->fsm);
    if (mono_ms - a->upkeep->leases_looked_ms < (is_urgent ? SCIM_STEP_EVERY_MS : LOOK_EVERY_MS)) {
        return;
    }
    a->upkeep->leases_looked_ms = mono_ms;
    int64_t now_ms = authority_now_ms(a);
    if (leases_overdue(a->fsm, now_ms)) {
        const struct lease_expire body = {.before_ms = now_ms};
        call_system(a, "lease.expire", &lease_expire_desc, &body, call_ignore, NULL);
    }
}
