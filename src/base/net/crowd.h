/* Decides who may stay connected when many come. Connections with a call under way stay, so the server admits at most
 * calls_max calls. Of the others at most guests_max stay: the process that has most of them loses its oldest first,
 * for an honest client has one connection and sends its request at once. Between processes with equally many, a
 * connection that asks nothing goes before one that takes its answer. */
#ifndef RAP_BASE_CROWD_H
#define RAP_BASE_CROWD_H

#include "base/base.h"

#include <sys/types.h>

enum guest_state { GUEST_ASKS_NOTHING, GUEST_HAS_CALL, GUEST_TAKES_ANSWER };

/* Embedded in a connection. */
struct guest {
    enum guest_state state;
    int fd;
    struct guest_group *group; /* NULL: it does not count any more */
    struct guest *prev, *next;
};

struct crowd {
    size_t guests_max, calls_max;
    size_t guests_count, calls_count; /* without those that were cut off */
    struct guest *guests;             /* the oldest first */
    struct guest_group *groups;
};

/* Counts a new connection, for which another one may be cut off. pid: the client's process; addr_crowd of a client on
 * another host; 0 when unknown. */
void crowd_enter(struct crowd *c, struct guest *g, int fd, pid_t pid);
/* To be called when the guest's socket is closed, or is about to be. */
void crowd_leave(struct crowd *c, struct guest *g);
/* The guest stays connected but does not count any more: somebody else has bounds for it. crowd_leave still follows. */
void crowd_let_go(struct crowd *c, struct guest *g);
void crowd_set(struct crowd *c, struct guest *g, enum guest_state state);
/* Shuts the guest's socket down: the server notices, and calls crowd_leave. */
void crowd_cut_off(struct crowd *c, struct guest *g);

#endif
