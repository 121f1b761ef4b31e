#include "fabric/flow/rtt_jump.h"

#define NS_PER_MS 1000000ULL
/* BBR's window covers twice the round trip that it assumes. */
#define LONG_FACTOR 3
#define LONG_MARGIN_NS (10 * NS_PER_MS)
#define LONG_FOR_NS (300 * NS_PER_MS)
#define SAMPLES_MIN 4
#define TEST_ROUND_TRIPS 4 /* including the pause */
#define TEST_INTERVAL_NS (10000 * NS_PER_MS)
#define TEST_PAUSE_MAX_NS (250 * NS_PER_MS) /* the peer must not take the pause for an outage */

static void enter_state(struct rtt_jump *j, enum rtt_jump_state state, uint64_t now_ns)
{
    j->state = state;
    j->since_ns = now_ns;
    j->samples = 0;
}

void rtt_jump_sample(struct rtt_jump *j, uint64_t rtt_ns, uint64_t assumed_ns, uint64_t now_ns)
{
    const bool is_long = rtt_ns > LONG_MARGIN_NS &&
                         (rtt_ns - LONG_MARGIN_NS) / LONG_FACTOR > assumed_ns;
    /* A queue that outlasts the longest pause has at least become shorter. */
    const bool has_drained = j->state == RTT_TESTING && rtt_ns + TEST_PAUSE_MAX_NS / 2 < j->rtt_ns;
    if (!is_long || has_drained) {
        j->state = RTT_STEADY;
    } else if (j->state == RTT_STEADY) {
        enter_state(j, RTT_LONG, now_ns);
    }
    j->rtt_ns = j->state == RTT_TESTING ? j->rtt_ns : rtt_ns;
    j->samples++;
}

uint64_t rtt_jump_pause_ns(struct rtt_jump *j, uint64_t now_ns)
{
    if (j->state != RTT_LONG || j->samples < SAMPLES_MIN || now_ns - j->since_ns < LONG_FOR_NS ||
        (j->tested_ns != 0 && now_ns - j->tested_ns < TEST_INTERVAL_NS)) {
        return 0;
    }
    enter_state(j, RTT_TESTING, now_ns);
    j->tested_ns = now_ns;
    return j->rtt_ns < TEST_PAUSE_MAX_NS ? j->rtt_ns : TEST_PAUSE_MAX_NS;
}

bool rtt_jump_is_proven(const struct rtt_jump *j, uint64_t now_ns)
{
    return j->state == RTT_TESTING && j->samples >= SAMPLES_MIN &&
           now_ns - j->since_ns >= TEST_ROUND_TRIPS * j->rtt_ns;
}
