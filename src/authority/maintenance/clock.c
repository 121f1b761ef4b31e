/* A wrong clock is told, and the log's time set right where it ran ahead (state/fsm_clock.c). */
#include "authority/authority_impl.h"
#include "authority/maintenance/upkeep.h"

#include "base/log.h"

#define STEADY_MS 60000 /* a clock that was just set, or is about to be, is no reason */

static void set(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)doc;
    a->upkeep->clock_wrong_since_ms = 0;
    log_warn(LOG_AUTHORITY, "the Raft log's time was ahead of the authorities' clocks",
             "set_back=%s", rc == 0 ? "yes" : err_slug(rc));
}

static void warn(const struct authority *a)
{
    static struct log_limit limit;
    int64_t off_ms = a->clock_ahead_ms;
    (void)core_clock_ahead_ms(a->core, &off_ms);
    if (llabs(off_ms) >= CLOCK_AHEAD_WARN_MS && log_allow(&limit, 1)) {
        log_warn(LOG_AUTHORITY, "clock differs from the other authorities'",
                 "ahead_s=%lld next=\"set the clock of this host; "
                 "docs/operate/troubleshooting.md#clock_skew\"",
                 (long long)(off_ms / 1000));
    }
}

void clock_tick(struct authority *a)
{
    struct fsm_position at;
    const uint64_t mono_ms = authority_mono_ms();
    warn(a);
    fsm_position(a->fsm, &at);
    const struct clock_set body = {.to_ms = authority_now_ms(a)};
    if (a->leader_since_ms == 0 || at.time_ms - body.to_ms < CLOCK_LEAP_MAX_MS + STEADY_MS ||
        !core_clocks_agree(a->core)) {
        a->upkeep->clock_wrong_since_ms = 0;
        return;
    }
    if (a->upkeep->clock_wrong_since_ms == 0) {
        a->upkeep->clock_wrong_since_ms = mono_ms;
    } else if (mono_ms - a->upkeep->clock_wrong_since_ms >= STEADY_MS) {
        a->upkeep
            ->clock_wrong_since_ms = mono_ms; /* and again after as long, if nothing comes of it */
        call_system(a, "clock.set", &clock_set_desc, &body, set, a);
    }
}
