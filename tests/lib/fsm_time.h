/* Time in which a cluster runs, as opposed to a step of fsm_world.now_ms, which is a gap (authority/state/settled_time.h). */
#ifndef RAP_TEST_FSM_TIME_H
#define RAP_TEST_FSM_TIME_H

#include "authority/nouns/access/lease.h"
#include "authority/state/settled_time.h"
#include "lib/fsm_fixture.h"

static inline void fsm_as_leader(struct fsm_world *w, uint64_t kind, const void *body)
{
    struct cmd c = fsm_envelope(w, kind);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    fsm_must(w, fsm_do_cmd(w, c, body));
}

/* Lets the time pass, with the commands that a leader proposes meanwhile. */
static inline void fsm_world_run(struct fsm_world *w, int64_t ms)
{
    const int64_t until_ms = w->now_ms + ms;
    do {
        const int64_t next_ms = w->now_ms + 2 * FSM_HOUR;
        w->now_ms = next_ms < until_ms ? next_ms : until_ms;
        fsm_as_leader(w, CMD_JOIN_EXPIRE, &(struct join_expire){.before_ms = w->now_ms});
        if (fsm_level(w->fsm) < LEVEL_OLDEST_LIVE || leases_overdue(w->fsm, w->now_ms)) {
            fsm_as_leader(w, CMD_LEASE_EXPIRE, &(struct lease_expire){.before_ms = w->now_ms});
        }
    } while (w->now_ms < until_ms);
}

/* Runs until every earlier gap counts. */
static inline void fsm_world_settle(struct fsm_world *w)
{
    fsm_world_run(w, 2 * SETTLED_PERIOD_MS + 6 * FSM_HOUR);
}

#endif
