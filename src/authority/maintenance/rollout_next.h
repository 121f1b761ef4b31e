/* Decides which node is next in a rollout, from what the state has and what the leader hears. */
#ifndef RAP_AUTHORITY_ROLLOUT_NEXT_H
#define RAP_AUTHORITY_ROLLOUT_NEXT_H

#include "base/base.h"
#include "wire/limits.h"

enum rollout_turn {
    TURN_NOT_YET, /* not told */
    TURN_TOLD,    /* it fetches the program, and asks whether to begin */
    TURN_TRYING,
    TURN_DONE,
    TURN_FAILED,
};

/* Nodes that are in no ring come after all rings. */
#define RING_REST (ROLLOUT_RINGS_MAX + 1)
#define RING_RELAYS (RING_REST + 1)      /* one of a region at once */
#define RING_AUTHORITIES (RING_REST + 2) /* one at once, when all of them are well */
#define RING_LEADER (RING_REST + 3)

struct rollout_node {
    unsigned ring; /* 0: a canary */
    enum rollout_turn turn;
    bool heard;    /* lately */
    bool left_out; /* the node is in another scope, so this rollout skips it */
    bool busy;     /* it is on trial in the rollout of another scope */
    bool stuck;    /* it was told, and has no room or no file: others wait only for a canary */
    bool asks;     /* whether to begin */
    bool watched;  /* it has it, and may still go back */
    bool unheard;  /* it has it, and said nothing after that time: perhaps it never will again */
    bool authority;
    char region[NAME_MAX_BYTES + 1];
};

struct rollout_rule {
    bool told_all;   /* the rollout is done: only who was away is left */
    bool back;       /* no trials: it brings what has been there */
    bool new_leader; /* who is not heard may only not have said anything to it yet */
    unsigned at_most, failures;
};

struct rollout_next {
    enum { NEXT_WAIT, NEXT_TELL, NEXT_GO, NEXT_DONE, NEXT_HALT } what;
    size_t node; /* TELL, GO */
};

/* Decides one step. The caller asks again once that step is taken. */
void rollout_next(const struct rollout_node *nodes, size_t count, const struct rollout_rule *rule,
                  struct rollout_next *ret);

/* A rollout has stalled after its soak time and this many windows without a step. */
#define ROLLOUT_STALL_WINDOWS 30

struct rollout_progress {
    int64_t idle_ms; /* since the last step, start or resume */
    int64_t window_ms, watch_ms;
    bool scoped; /* of a channel or a pinned node */
};

/* Why a running release rollout must halt although it has not exceeded its failure limit. NULL: it continues. */
const char *rollout_dead_end(const struct rollout_node *nodes, size_t count,
                             const struct rollout_rule *rule,
                             const struct rollout_progress *progress);

#endif
