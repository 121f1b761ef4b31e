/* Sessions of desktops at the node that dials them, and what became of each batch. Pure: time is given.
 *
 *   first batch of a lease ──> probe_bound | bound <── room / full ──> backpressure
 *      control close, page or worker ended ──> closed      control expire, a probe's 5 min without a batch ──> expired
 *      control reset, a batch that is none ──> reset        the next batch binds again, under the same id
 *
 * One list has all counters. A session and the node count each event together, so what reports say of either agrees. A session's
 * mailbox is a ring of its last events, which readers pass through each with a cursor of their own; a preflight is a read that writes nothing. */
#ifndef RAP_AGENT_WORKSPACE_ADAPTER_H
#define RAP_AGENT_WORKSPACE_ADAPTER_H

#include "base/err.h"
#include "base/id.h"
#include "base/share_table.h"
#include "wire/limits.h"
#include "wire/mp.h"
#include "wire/messages/workspace_batch.h"

#define ADAPTER_RUNTIME "node_agent_rdp_worker_contract_probe" /* of the probe; of a worker it is "vnc-worker" or "rdp-worker" */
#define ADAPTER_SESSIONS_MAX 64 /* with those that are over */
#define ADAPTER_QUEUE 8
#define ADAPTER_EVENTS 64
#define ADAPTER_CONSUMERS 8
#define ADAPTER_OPEN_MAX 16 /* per protocol; MaxConnections of the workers' socket units */
#define ADAPTER_NAME_MAX 64
#define ADAPTER_REASON_MAX 200
#define ADAPTER_IDLE_MS 300000u

#define ADAPTER_COUNTERS(X)                                                                                                    \
    X(session_created_total) X(session_bound_total) X(session_control_total) X(session_closed_total) X(session_expired_total)  \
    X(session_reset_total) X(session_idle_expired_total)                                                                       \
    X(delivery_total) X(frame_total) X(accepted_total) X(dropped_total) X(acked_total) X(backpressure_count) X(rejected_total) \
    X(mailbox_enqueued_total) X(mailbox_drained_total) X(mailbox_dropped_total) X(mailbox_read_total) X(mailbox_wait_total)    \
    X(mailbox_wait_timeout_total) X(mailbox_empty_read_total) X(mailbox_ack_total) X(mailbox_after_sequence_read_total)        \
    X(mailbox_resume_read_total) X(mailbox_returned_total) X(mailbox_skipped_total)                                            \
    X(consumer_created_total) X(consumer_reset_total) X(consumer_evicted_total)                                                \
    X(preflight_total) X(preflight_ack_total) X(preflight_checkpoint_total) X(preflight_ready_total)                           \
    X(preflight_caught_up_total) X(preflight_stale_total)
#define X(name) uint64_t name;
struct adapter_counts {
    ADAPTER_COUNTERS(X)
};
#undef X

/* state, as programs read it, whether it is over */
#define ADAPTER_STATES(X)             \
    X(PROBE_BOUND, "probe_bound", 0)  \
    X(BOUND, "bound", 0)              \
    X(BACKPRESSURE, "backpressure", 0) \
    X(CLOSED, "closed", 1)            \
    X(EXPIRED, "expired", 1)          \
    X(RESET, "reset", 1)
#define X(name, text, over) ADAPTER_##name,
enum adapter_state { ADAPTER_STATES(X) };
#undef X
const char *adapter_state_name(enum adapter_state s);
bool adapter_is_over(enum adapter_state s);

struct adapter_event {
    uint64_t sequence; /* in this mailbox, from 1 */
    int64_t at_ms;
    bool delivered; /* else: backpressure */
    uint8_t channel;
    uint32_t batch_sequence, frames, accepted, dropped;
};

struct adapter_consumer {
    char id[ADAPTER_NAME_MAX + 1]; /* "": free */
    uint64_t checkpoint, ack;      /* events before it were read; ... were dealt with */
    uint64_t read_total, ack_total;
    int64_t created_ms, reset_ms, read_ms;
};

/* What the last preflight saw. */
struct adapter_preflight {
    int64_t at_ms; /* 0: there was none */
    char consumer[ADAPTER_NAME_MAX + 1];
    bool by_ack; /* else by checkpoint */
    uint64_t cursor, first, last, missing, next;
    unsigned state; /* enum adapter_diagnosis */
};

/* What the last read of a mailbox was given. */
struct adapter_reading {
    int64_t at_ms; /* 0: there was none */
    char consumer[ADAPTER_NAME_MAX + 1], resume[16];
    uint64_t after, returned, skipped;
};

struct adapter_session {
    char id[33]; /* "": free */
    struct uuid lease_id, resource_id, route_id, session_id;
    char runtime[48], resource[NAME_MAX_BYTES + 1], login[NAME_MAX_BYTES + 9];
    bool probe;
    enum adapter_state state;
    char reason[ADAPTER_REASON_MAX + 1]; /* why it is over */
    int64_t created_ms, bound_ms, active_ms, backpressure_ms, control_ms;
    struct adapter_counts n;
    uint64_t depth; /* batches under way */
    struct batch last;
    uint64_t sequence; /* of the last event */
    struct adapter_event ring[ADAPTER_EVENTS];
    uint64_t first; /* of those that are there; first > sequence: none */
    struct adapter_consumer consumers[ADAPTER_CONSUMERS];
    struct adapter_preflight preflight;
    struct adapter_reading read;
};

struct adapter_rejection {
    int64_t at_ms;
    const char *reason;
    struct batch batch;
};

struct adapters {
    struct adapter_counts n;
    struct adapter_session *session[ADAPTER_SESSIONS_MAX];
    struct adapter_rejection rejected; /* the last one */
    char control_action[8], control_session[33];
    enum adapter_state control_state; /* of that session, after it */
    struct adapter_reading read;
    struct adapter_session *over;              /* that ended last; NULL: none did */
    struct adapter_session *current;           /* that was last active; NULL: none is */
    struct share_table vnc_shares, rdp_shares; /* of the desktops that workers serve */
};

void adapters_fini(struct adapters *all);

struct adapter_binding {
    struct uuid lease_id, resource_id, route_id;
    struct uuid session_id; /* of access: two pages of one person are two. Zero: of the probe */
    const char *runtime;
    struct blob resource, login; /* their names; may be empty */
    bool probe;
};
/* Of these ids: the same after a restart. */
void adapter_id(const struct adapter_binding *b, char ret[33]);
/* The session that these belong to, bound. NULL: there is no room for another one. */
struct adapter_session *adapter_bind(struct adapters *all, const struct adapter_binding *b,
                                     int64_t now_ms);
struct adapter_session *adapter_find(const struct adapters *all, const char *id);

struct adapter_receipt {
    uint32_t accepted, dropped;
    bool backpressure; /* nothing was taken: its sender waits */
};
/* waiting: batches, or frames in the probe, that nobody has taken yet. */
void adapter_deliver(struct adapters *all, struct adapter_session *s, const struct batch *b,
                     unsigned waiting, int64_t now_ms, struct adapter_receipt *ret);
/* Whoever sends waits, for nobody takes what is there. */
void adapter_held(struct adapters *all, struct adapter_session *s, int64_t now_ms);
void adapter_acked(struct adapters *all, struct adapter_session *s, uint32_t count);
void adapter_reject(struct adapters *all, const struct batch *b, const char *reason,
                    int64_t now_ms);

/* "close", "expire", "reset". -ERR_INVALID, -ERR_NOT_FOUND: nothing has changed. */
int adapter_control(struct adapters *all, const char *id, const char *action, const char *reason,
                    int64_t now_ms, enum adapter_state *ret_before, struct errmsg *em);
/* The same by what happened, without a request. */
void adapter_end(struct adapters *all, struct adapter_session *s, enum adapter_state how,
                 const char *reason, int64_t now_ms);
/* Sessions that nobody uses any more. */
void adapters_tick(struct adapters *all, int64_t now_ms);

struct adapter_query {
    const char *consumer;   /* "": nobody's cursor */
    bool drain, reset, dry; /* dry: a preflight */
    uint64_t limit;         /* 1 to ADAPTER_EVENTS */
    uint64_t ack;           /* 0: none */
    bool has_after;
    uint64_t after;
    const char *resume;          /* "ack", "checkpoint" or "" */
    uint64_t wait_ms, waited_ms; /* asked for; spent already */
    bool timed_out;
};
/* Adds the answer to w. -ERR_INVALID, -ERR_NOT_FOUND: nothing has changed. -ERR_BUSY: there is nothing yet, and q.wait_ms is not over. */
int adapter_read(struct adapters *all, const char *id, const struct adapter_query *q,
                 int64_t now_ms, struct mp_writer *w, struct errmsg *em);
int adapter_consumers(const struct adapters *all, const char *id, struct mp_writer *w,
                      struct errmsg *em);

/* --- adapter_doc.c --- */
/* The members of a snapshot: sessions, counters, readiness, what ended last. */
int adapters_put(const struct adapters *all, bool terminal, uint64_t limit, struct mp_writer *w,
                 struct mp_doc *d, struct errmsg *em);
/* By which way its batches go, and what they are: as the lease says it. */
void adapter_put_stream(const struct uuid *resource_id, struct mp_writer *w, struct mp_doc *d);
void adapter_put_counts(const struct adapter_counts *n, struct mp_writer *w, struct mp_doc *d);
void adapter_put_preflight(const struct adapter_session *s, struct mp_writer *w, struct mp_doc *d);

#endif
