/* Decides whether the network throttles UDP (pure).
 *
 * Loss alone proves nothing, because a slow link, a weak radio or one bad peer causes it too. It only starts a trial, which
 * sends test packets faster than the traffic flows and counts their echoes. Each step can end the trial in favour of UDP:
 *
 *     CONNECT   the HTTPS connection opens, and carries no session yet
 *     HTTPS     is TCP much faster than the traffic? TCP goes first, because it does not flood a slow link.
 *     UDP       does UDP to the same authority fail at the rate that TCP has reached?
 *     WITNESS   does UDP to another peer fail too?
 *
 * While UDP counts as throttled, the steps HTTPS and UDP repeat at growing intervals. All rates are in bytes per second. */
#ifndef RAP_FABRIC_THROTTLE_JUDGE_H
#define RAP_FABRIC_THROTTLE_JUDGE_H

#include "fabric/throttle/loss.h"

enum trial_step { TRIAL_NONE, TRIAL_CONNECT, TRIAL_HTTPS, TRIAL_UDP, TRIAL_WITNESS };

struct trial_result {
    bool answered;           /* false: there was no connection, no target or no echo at all */
    bool disturbed;          /* this process was too busy to send at the rate */
    bool tcp_lossy;          /* HTTPS: TCP had to repair losses */
    unsigned echoed_percent; /* at most 100 */
    uint64_t traffic_rate;   /* of the sessions on the same transport meanwhile */
};

struct throttle_judge {
    bool throttled;
    enum trial_step step;
    uint64_t rate;         /* of this step's test packets */
    unsigned lost_percent; /* of the UDP test packets, when they last failed */
    bool udp_silent;       /* none of them was echoed */

    uint64_t wanted_rate, needed_rate; /* what HTTPS is offered, and the least that it must carry */
    bool tcp_lossy;
    unsigned acquittals;   /* consecutive trials in favour of UDP */
    unsigned disturbances; /* consecutive trials without a result */
    unsigned relapses;
    uint64_t changed_ms; /* when `throttled` last changed; 0: never */
    uint64_t next_ms;    /* no trial starts earlier */
};

/* Starts a trial if one is due. */
void judge_observe(struct throttle_judge *j, struct loss_window traffic, uint64_t now_ms);
/* Ends the current step. */
void judge_step_done(struct throttle_judge *j, const struct trial_result *r, uint64_t now_ms);
/* The HTTPS connection has ended. Throttled UDP is better than nothing, and the network may be another one by now. */
void judge_https_lost(struct throttle_judge *j, uint64_t now_ms);

#endif
