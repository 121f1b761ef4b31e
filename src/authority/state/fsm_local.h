/* What root on an authority's host may decide (fsm_local.c). */
#ifndef RAP_AUTHORITY_FSM_LOCAL_H
#define RAP_AUTHORITY_FSM_LOCAL_H

#include "authority/state/fsm.h"

struct local_settings {
    bool read_only;
    int64_t seq; /* of the owner's last order */
};
/* All zero below LEVEL_LOCAL_ADMIN, and as long as nobody set it. */
int local_settings_get(struct db *state, unsigned level, struct local_settings *ret);

/* Whether a command of this kind is theirs to ask for while local administration is read-only. person: their device
 * signed it. */
bool local_may(uint64_t kind, struct blob actor_kind, struct blob actor_id, bool person);

#define LOCAL_REFUSED_TEXT                                                                     \
    "local administration is read-only in this cluster, so changes require a logged-in user; run `rap login https://AUTHORITY`, or have the owner run `rap cluster update --local-admin full` on this host"

#endif
