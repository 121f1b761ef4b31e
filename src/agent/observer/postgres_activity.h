/* Follows a PostgreSQL connection far enough to know its cancel key, and whether the server may be running a statement. When in
 * doubt, it reports that the server is busy. It begins with the server's AuthenticationOk. */
#ifndef RAP_AGENT_OBSERVER_POSTGRES_ACTIVITY_H
#define RAP_AGENT_OBSERVER_POSTGRES_ACTIVITY_H

#include "base/buf.h"

#define POSTGRES_HEAD_BYTES 5 /* the type and the length of a message */
#define POSTGRES_KEY_MAX (4 + 256)

struct postgres_position {
    uint8_t head[POSTGRES_HEAD_BYTES];
    size_t head_len;
    uint64_t body_left;
};

/* All zero at the start. */
struct postgres_activity {
    struct postgres_position client, server;
    uint8_t key[POSTGRES_KEY_MAX]; /* BackendKeyData: the process id and the secret */
    size_t key_len;
    bool has_started;    /* the first ReadyForQuery has arrived, so the key is complete */
    bool is_uncounted;   /* the counts are unreliable */
    bool in_batch;       /* a message of the extended protocol has no Sync after it yet */
    bool awaits_answer;  /* a ReadyForQuery is certain to follow */
    uint64_t batches;    /* Query, FunctionCall and Sync messages without their ReadyForQuery */
    uint64_t executions; /* unanswered Execute messages after the last batch */
    bool has_failed, has_completed_after_failure; /* of any statement; the caller may reset both */
};

/* Returns how many bytes at the front may pass. The caller offers the others again after the server has sent something.
 *
 * Behind a pooler, the node can cancel only the current statement, and only while it stays connected. A pooler therefore receives one
 * batch at a time, and Terminate only when it is idle. */
size_t postgres_activity_from_client(struct postgres_activity *a, struct blob bytes);
void postgres_activity_from_server(struct postgres_activity *a, struct blob bytes);
bool postgres_activity_is_busy(const struct postgres_activity *a);
/* Whether the server has answered everything, and the client's next byte begins a message. */
bool postgres_activity_is_at_rest(const struct postgres_activity *a);
bool postgres_activity_is_pooled(const struct postgres_activity *a);
/* Returns 0 if the server has sent none. */
uint32_t postgres_activity_process_id(const struct postgres_activity *a);

/* For the next process of this node. Restoring returns 0 or -ERR_MALFORMED. */
void postgres_activity_save(const struct postgres_activity *a, struct buf *out);
int postgres_activity_restore(struct blob saved, struct postgres_activity *ret);

#endif
