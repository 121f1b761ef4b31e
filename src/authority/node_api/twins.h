/* One identity, two hosts: a machine that was copied after it joined. Each process of a node names itself anew
 * in its heartbeats. After a restart the old name is never heard again; of two that run, each comes back
 * after the other. Pure: time comes from the caller. */
#ifndef RAP_AUTHORITY_TWINS_H
#define RAP_AUTHORITY_TWINS_H

#include "base/net/addr.h"
#include "base/id.h"

#define TWINS_KEPT 4
#define TWINS_RETURNS 2 /* one may be a heartbeat that was late */

struct twin {
    struct uuid process;
    uint64_t heard_ms;          /* monotonic; 0: a free place */
    char source[ADDR_TEXT_MAX]; /* where it called from */
};

struct twins {
    struct twin heard[TWINS_KEPT];
    struct uuid last;
    unsigned returns;
    uint64_t returned_ms;
};

/* A heartbeat of this process. The other one that runs with the same identity, heard last; NULL: none, or it
 * did not take a turn for quiet_ms. */
const struct twin *twins_heard(struct twins *t, const struct twin *now, uint64_t quiet_ms);

#endif
