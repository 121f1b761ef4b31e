#include "fabric/throttle/judge.h"

#define TRAFFIC_RATE_MAX 2500000 /* faster UDP is good enough, and too expensive to test */
#define TRIAL_RATE_FACTOR 6
#define TRIAL_RATE_MIN 240000
#define TRIAL_RATE_MAX 6000000
#define HTTPS_RATE_MIN 100000
#define ENTER_LOST_PERCENT 12
#define STAY_LOST_PERCENT 6
#define ACQUITTALS_TO_RETURN 2
#define TRIAL_PAUSE_MIN_MS UINT64_C(10000)
#define TRIAL_PAUSE_MAX_MS 900000
#define TRIAL_PAUSE_MAX_SHIFT 7
#define RETURN_MS 3000 /* for the sessions to move back */
#define RELAPSE_MS 300000

static uint64_t bounded(uint64_t value, uint64_t min, uint64_t max)
{
    if (value < min) {
        return min;
    }
    return value < max ? value : max;
}

static uint64_t doubled_pause_ms(unsigned times)
{
    return bounded(TRIAL_PAUSE_MIN_MS << bounded(times, 0, TRIAL_PAUSE_MAX_SHIFT), 0,
                   TRIAL_PAUSE_MAX_MS);
}

static void end_trial(struct throttle_judge *j, uint64_t next_ms)
{
    j->step = TRIAL_NONE;
    j->next_ms = next_ms;
}

static void lift_verdict(struct throttle_judge *j, uint64_t now_ms)
{
    j->throttled = false;
    j->changed_ms = now_ms;
    j->acquittals = 0;
    end_trial(j, now_ms + RETURN_MS);
}

static void acquit(struct throttle_judge *j, uint64_t now_ms)
{
    j->disturbances = 0;
    j->acquittals++;
    if (!j->throttled) {
        end_trial(j, now_ms + doubled_pause_ms(j->acquittals - 1));
    } else if (j->acquittals < ACQUITTALS_TO_RETURN) {
        end_trial(j, now_ms);
    } else {
        lift_verdict(j, now_ms);
    }
}

static void convict(struct throttle_judge *j, uint64_t now_ms)
{
    if (!j->throttled) {
        const bool is_relapse = j->changed_ms != 0 && now_ms - j->changed_ms < RELAPSE_MS;
        j->relapses = is_relapse ? j->relapses + 1 : 0;
        j->throttled = true;
        j->changed_ms = now_ms;
    }
    j->acquittals = j->disturbances = 0;
    if (j->udp_silent) {
        /* UDP is blocked, or the traffic has used up the limit. A trial without the traffic tells which. */
        end_trial(j, now_ms);
        return;
    }
    end_trial(j, now_ms + bounded((now_ms - j->changed_ms) / 2, doubled_pause_ms(2 * j->relapses),
                                  TRIAL_PAUSE_MAX_MS));
}

void judge_observe(struct throttle_judge *j, struct loss_window traffic, uint64_t now_ms)
{
    if (j->step != TRIAL_NONE || now_ms < j->next_ms) {
        return;
    }
    if (j->throttled) {
        j->step = TRIAL_CONNECT;
    } else if (traffic.percent > 0 && traffic.rate <= TRAFFIC_RATE_MAX) {
        j->step = TRIAL_CONNECT;
        j->wanted_rate = bounded(TRIAL_RATE_FACTOR * traffic.rate, TRIAL_RATE_MIN, TRIAL_RATE_MAX);
        j->needed_rate = bounded(2 * traffic.rate, HTTPS_RATE_MIN, TRIAL_RATE_MAX);
    } else if (now_ms - j->next_ms > TRIAL_PAUSE_MAX_MS) {
        j->acquittals = 0;
    }
}

static uint64_t delivered_rate(const struct throttle_judge *j, const struct trial_result *r)
{
    return j->rate * r->echoed_percent / 100 + r->traffic_rate;
}

static bool udp_has_failed(const struct throttle_judge *j, const struct trial_result *r)
{
    const uint64_t rate = delivered_rate(j, r);
    if (j->tcp_lossy) {
        /* TCP hides the link's loss by retransmitting, so only a wide margin counts. */
        return (j->throttled ? 2 : 3) * rate <= j->rate;
    }
    if (5 * j->rate < 4 * j->wanted_rate) {
        /* TCP has filled the link, so UDP loses some packets at that rate anyway. */
        return (j->throttled ? 3 : 4) * rate <= 2 * j->rate;
    }
    return 100 - r->echoed_percent >= (j->throttled ? STAY_LOST_PERCENT : ENTER_LOST_PERCENT);
}

/* Returns whether the result speaks against UDP. */
static bool take_result(struct throttle_judge *j, const struct trial_result *r)
{
    const uint64_t rate = delivered_rate(j, r);
    switch (j->step) {
        case TRIAL_CONNECT:
            j->rate = j->wanted_rate;
            return r->answered;
        case TRIAL_HTTPS:
            /* A fast transfer in the tunnel causes losses of its own. */
            j->tcp_lossy = r->tcp_lossy && rate < 2 * j->wanted_rate;
            j->rate = bounded(rate, 0, j->wanted_rate);
            return rate >= j->needed_rate;
        case TRIAL_UDP:
            j->udp_silent = !r->answered;
            if (!udp_has_failed(j, r)) {
                return false;
            }
            j->lost_percent = 100 - r->echoed_percent;
            return true;
        case TRIAL_WITNESS:
            return 100 - r->echoed_percent >= STAY_LOST_PERCENT;
        case TRIAL_NONE:
            break;
    }
    return false;
}

void judge_step_done(struct throttle_judge *j, const struct trial_result *r, uint64_t now_ms)
{
    if (r->disturbed) {
        end_trial(j, now_ms + doubled_pause_ms(j->disturbances++));
    } else if (j->throttled && j->step == TRIAL_UDP && !r->answered) {
        lift_verdict(j, now_ms); /* Blocked UDP needs no trial until it answers again. */
        j->udp_silent = true;
        j->next_ms = now_ms;
    } else if (!take_result(j, r)) {
        acquit(j, now_ms);
    } else if (j->step == (j->throttled ? TRIAL_UDP : TRIAL_WITNESS)) {
        convict(j, now_ms);
    } else {
        j->step++;
    }
}

void judge_https_lost(struct throttle_judge *j, uint64_t now_ms)
{
    if (j->throttled) {
        lift_verdict(j, now_ms);
    } else if (j->step != TRIAL_NONE) {
        acquit(j, now_ms);
    }
}
