/* The order in which the entry node tries the members of a pool (decision 0341). These functions do no I/O. */
#ifndef RAP_AGENT_ACCESS_POOL_MEMBER_RANK_H
#define RAP_AGENT_ACCESS_POOL_MEMBER_RANK_H

#include "base/id.h"

#define MEMBER_RTT_UNKNOWN UINT32_MAX
#define MEMBER_TIE_US 5000

struct member_rank {
    bool is_local;      /* the entry node itself */
    bool has_affinity;  /* it carries an open database connection of the lease */
    uint64_t failed_ms; /* monotonic: when it last refused or was unreachable; 0: not lately */
    uint64_t silent_ms; /* likewise, when an answer was overdue */
    uint32_t rtt_us;
    uint32_t weight; /* the highest one wins a tie */
};

/* Returns the index of the member to try first. `count` is at least 1. */
size_t member_rank_best(const struct member_rank *members, size_t count);
/* Whether a member with a shorter round trip would come before this one. */
bool member_rank_is_by_distance(const struct member_rank *member);
/* A rendezvous hash: when a member leaves, only the devices that preferred it change their choice. */
uint32_t member_rank_weight(struct blob device_key, const struct uuid *node_id);

#endif
