/* Shortens the recording of a connection that loads a table with one INSERT for each row, as the output of pg_dump --inserts does.
 *
 * A repeat is an INSERT that differs from the connection's previous request only in the constants of its VALUES list. The first repeats
 * are recorded as usual. Later ones form groups. A group is recorded as its first statement, and its result sums up all of them. */
#ifndef RAP_AGENT_OBSERVER_INSERT_GROUPS_H
#define RAP_AGENT_OBSERVER_INSERT_GROUPS_H

#include "agent/observer/observer.h"

/* A connection's repeats form groups after either of these. */
#define REPEATS_LISTED_MAX 1000
#define REPEATS_LISTED_MAX_BYTES (512U << 10)
#define INSERT_GROUP_MAX 10000 /* statements */

struct insert_group {
    struct pki_hasher *hasher; /* NULL: there is no group */
    uint64_t statements, unanswered, failed, rows, bytes;
    char sqlstate[8]; /* of the first error */
    bool is_complete; /* no further statement may join */
    bool has_grown;   /* since the last tick */
};

struct insert_groups {
    /* Receives the events to record. */
    void (*event)(struct insert_groups *g, enum event_verb verb, struct blob name,
                  struct blob text);
    /* The other fields are private, and begin as zeros. */
    uint8_t *template; /* of the previous request, or NULL */
    size_t template_len;
    uint64_t unanswered; /* requests that are outside the group and await EVENT_READY */
    uint64_t listed, listed_bytes;
    struct insert_group group;
};

/* These two receive everything that the observer adds to the transcript. EVENT_CLOSE frees the memory. */
void insert_groups_add_event(struct insert_groups *g, enum event_verb verb, struct blob name,
                             struct blob text);
void insert_groups_add_insert(struct insert_groups *g, const struct recorded_insert *insert);
/* Ends a group that has not grown since the previous call. */
void insert_groups_tick(struct insert_groups *g);

#endif
