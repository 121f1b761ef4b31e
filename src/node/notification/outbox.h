/* The notifications that an authority has yet to deliver, with a queue for each receiver. A receiver is one of the
 * default channels or the destination of a team. Receivers share no queue and no attempt, so a receiver that fails or
 * hangs delays only itself. The outbox has no clock and starts no process.
 *
 *   outbox_add ──> pending ── outbox_run ──> in progress ── outbox_finish ──> delivered
 *                   │  ^                          │
 *                   │  └── after 10 s ... 10 min ─┘
 *                   └──> dropped, which is logged and counted
 *
 * A message is the job of whichever authority leads. When one receiver has it, the state records it as sent, with the
 * default channels that still lack it. Only this outbox retries deferred mail recipients and further destinations of
 * an access request (decision 0075). */
#ifndef RAP_NODE_OUTBOX_H
#define RAP_NODE_OUTBOX_H

#include "authority/notifications.h"
#include "base/buf.h"
#include "wire/node_msg.h"
#include "wire/nouns/alert.h"

#include <sys/queue.h>

/* Messages of one receiver. A full queue always has a message about an alert that has ended. */
#define OUTBOX_QUEUE_MAX (ALERTS_OPEN_MAX + 12)
/* Attempts in progress for all teams, and for those among them whose last attempt failed. */
#define OUTBOX_TEAM_ATTEMPTS_MAX 128
#define OUTBOX_TEAM_RETRIES_MAX 16
#define OUTBOX_RETRY_MIN_MS 10000U
#define OUTBOX_RETRY_MAX_MS 600000U
/* Of a mail that other recipients already have, and of the notice that an access request has ended. */
#define OUTBOX_EXPIRY_MS (24ULL * 3600 * 1000)

/* The state stores the default channels as bits with these numbers. */
enum outbox_channel { OUTBOX_MAIL, OUTBOX_WEBHOOK, OUTBOX_PROGRAM, OUTBOX_TEAM };
#define OUTBOX_CHANNELS (OUTBOX_TEAM + 1)
/* A message has one delivery for each default channel, followed by one for each destination. */
#define OUTBOX_DELIVERIES (OUTBOX_TEAM + ACCESS_REQUEST_TEAMS_MAX)
extern const char *const outbox_channel_names[OUTBOX_CHANNELS];

enum outbox_drop {
    OUTBOX_REQUEST_ENDED,
    OUTBOX_SUPERSEDED,
    OUTBOX_EXPIRED,
    OUTBOX_QUEUE_FULL,
    OUTBOX_NO_RECEIVER,
    OUTBOX_STOPPED
};
#define OUTBOX_DROPS (OUTBOX_STOPPED + 1)
extern const char *const outbox_drop_names[OUTBOX_DROPS];

enum outbox_kind {
    OUTBOX_ALERT,
    OUTBOX_REQUEST, /* the alert of an access request */
    OUTBOX_QUORUM,  /* the loss of the quorum, which is not in the state */
    OUTBOX_PROBE    /* finds out whether a failing destination has recovered */
};

struct outbox_notice {
    struct uuid alert_id;
    enum outbox_kind kind;
    bool resolved; /* otherwise the alert fires */
    char request_id[UUID_TEXT_MAX];
};

/* One message for one receiver. */
struct outbox_delivery {
    struct outbox_message *message;   /* NULL: it is unused */
    struct outbox_receiver *receiver; /* NULL unless it is pending or in progress */
    bool delivered, dropped, has_failed;
    uint32_t pause_ms;
    uint32_t retry_after_ms; /* the delay that the receiver requested in the last attempt */
    uint64_t due_ms;
    char *settled; /* the mail recipients that need no further attempt; NULL: none */
    char destination[TEAM_NOTIFY_MAX_BYTES + 1];
    TAILQ_ENTRY(outbox_delivery) link;
};

struct outbox_message {
    struct outbox_notice notice;
    struct buf json;
    uint64_t added_ms;
    uint64_t record_due_ms;
    unsigned unsent; /* the channels that the state listed at the last review */
    bool is_needed;  /* even without a pending delivery */
    struct outbox_delivery by[OUTBOX_DELIVERIES];
    TAILQ_ENTRY(outbox_message) link;
};

struct outbox_receiver {
    enum outbox_channel channel;
    char destination[TEAM_NOTIFY_MAX_BYTES + 1]; /* "" for a default channel */
    TAILQ_HEAD(, outbox_delivery) queue;
    size_t count;
    struct outbox_delivery *in_progress;
    void *attempt;          /* what outbox_env.start returned for it */
    uint64_t held_until_ms; /* no attempt starts earlier, because of Retry-After; 0: none */
    bool has_failed;        /* in its last attempt */
    bool has_missed;        /* a request that ended since its last success */
    char cause[DELIVERY_ERROR_MAX_BYTES + 1];
    TAILQ_ENTRY(outbox_receiver) link;
};

/* None of these functions may call the outbox. */
struct outbox_env {
    void *data;
    bool has_channel[OUTBOX_TEAM];
    bool (*leads)(void *data);
    /* Returns false if this node is no longer an authority. */
    bool (*read_status)(void *data, const struct outbox_notice *notice, struct alert_status *ret);
    bool (*needs_probe)(void *data, const char *destination);
    /* Proposes to the state that the notification is sent, except by the channels `unsent`. The outbox repeats the call
     * until the state agrees. */
    void (*record)(void *data, const struct outbox_notice *notice, unsigned unsent);
    /* Begins an attempt. The delivery stays valid until outbox_finish. */
    void *(*start)(void *data, struct outbox_delivery *d);
};

struct outbox {
    struct outbox_env env;
    TAILQ_HEAD(, outbox_message) messages;
    TAILQ_HEAD(, outbox_receiver) receivers;
    struct {
        uint64_t sent, failed, dropped[OUTBOX_DROPS];
    } totals[OUTBOX_CHANNELS];
};

void outbox_init(struct outbox *o, const struct outbox_env *env);
/* Logs the messages that no other authority will send, including those of unfinished attempts. */
void outbox_fini(struct outbox *o);

/* Queues a copy of the JSON for a team's destination, or for the default channels if `destination` is "". Ignores a
 * notice that is already queued, and a probe for a destination that has other messages. A notice that the state
 * records as sent goes only to the channels that lack it. For an access request, call it once for each destination. */
void outbox_add(struct outbox *o, const struct outbox_notice *notice, const char *destination,
                struct blob json, uint64_t now_ms);
/* Ends an attempt. `failure` is its cause, or NULL after a success. */
void outbox_finish(struct outbox *o, struct outbox_delivery *d, const char *failure,
                   uint64_t now_ms);
/* Drops obsolete messages and starts the attempts that are due. Call it after the two functions above, and again at
 * the time that it returns. UINT64_MAX means that the outbox is idle. */
uint64_t outbox_run(struct outbox *o, uint64_t now_ms);

/* A receiver of this channel that lacks a message because an attempt failed, or NULL. */
const struct outbox_receiver *outbox_find_failing(const struct outbox *o,
                                                  enum outbox_channel channel);

#endif
