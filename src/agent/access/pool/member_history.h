/* What the entry node has lately seen of the members of a pool. Each lease has its own records, so a user cannot displace or
 * influence those of another user. The signed configuration bounds the number of leases and members. */
#ifndef RAP_AGENT_ACCESS_POOL_MEMBER_HISTORY_H
#define RAP_AGENT_ACCESS_POOL_MEMBER_HISTORY_H

#include "base/id.h"

#define MEMBER_HISTORY_MS 30000

enum member_event {
    MEMBER_FAILED,  /* it refused for a reason of its own, or was unreachable */
    MEMBER_SILENT,  /* its answer was overdue */
    MEMBER_DIALLED, /* it was dialled in order to measure the path */
    MEMBER_EVENTS
};

struct member_history {
    struct member_record *records; /* NULL: empty */
};

struct member_key {
    struct uuid lease_id, node_id;
};

void member_history_note(struct member_history *h, const struct member_key *key,
                         enum member_event event, uint64_t now_ms);
void member_history_forget(struct member_history *h, const struct member_key *key,
                           enum member_event event);
/* Returns when the event was last noted, or 0 if that was MEMBER_HISTORY_MS ago or more. */
uint64_t member_history_time(const struct member_history *h, const struct member_key *key,
                             enum member_event event, uint64_t now_ms);
/* Frees the records whose events have expired. UINT64_MAX frees all. */
void member_history_prune(struct member_history *h, uint64_t now_ms);

#endif
