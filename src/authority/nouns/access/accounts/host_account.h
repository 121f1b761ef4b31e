/* What hosts have observed of their personal accounts. A heartbeat has the helper's whole status, and the leader commits only its
 * differences from the table host_accounts. A restart or a new leader therefore neither loses a state nor repeats an event. */
#ifndef RAP_AUTHORITY_NOUN_HOST_ACCOUNT_H
#define RAP_AUTHORITY_NOUN_HOST_ACCOUNT_H

#include "authority/state/fsm_impl.h"
#include "wire/node_msg.h"

#define HOST_ACCOUNT_PROBLEM_MAX 160

struct host_account_findings {
    struct host_account_report changes[64]; /* Further ones wait for the next heartbeat. */
    size_t count;
    char problem[HOST_ACCOUNT_PROBLEM_MAX]; /* the title of an alert; "": none */
};
/* The changes point into the heartbeat. */
void host_accounts_compare(struct fsm *f, const struct heartbeat *hb,
                           struct host_account_findings *ret);

#endif
