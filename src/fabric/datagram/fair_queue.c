#include "fabric/datagram/fair_queue.h"

#include "base/table.h"
#include "stream/datagram_batch.h"

#define TURN_BYTES 1500
#define TRIM_BYTES (64u << 10) /* dropped for one search of the longest flow, at most */

struct fair_user {
    struct fair_share share;
    UT_hash_handle hh;
    size_t flow_count;
    char name[];
};

static void share_init(struct fair_share *share)
{
    *share = (struct fair_share){0};
    list_init(&share->turn);
    list_init(&share->queue);
}

static struct fair_share *share_at(struct link *turn)
{
    return container_of(turn, struct fair_share, turn);
}

static struct fair_flow *flow_at(struct link *turn)
{
    return container_of(share_at(turn), struct fair_flow, share);
}

static struct queued_datagram *oldest_of(const struct fair_flow *flow)
{
    return container_of(flow->share.queue.next, struct queued_datagram, link);
}

void fair_queue_init(struct fair_queue *q)
{
    *q = (struct fair_queue){0};
    list_init(&q->turns);
}

/* --- adding and dropping --- */

static void share_grow(struct fair_share *share, struct link *turns, size_t bytes)
{
    if (share->bytes == 0) {
        list_add(turns, &share->turn);
    }
    share->bytes += bytes;
}

static void share_shrink(struct fair_share *share, size_t bytes)
{
    share->bytes -= bytes;
    if (share->bytes == 0) {
        list_del(&share->turn);
        share->turn_bytes = 0;
    }
}

struct queued_datagram *fair_queue_add(struct fair_queue *q, struct fair_flow *flow,
                                       size_t capacity, uint64_t now_ms)
{
    struct queued_datagram *d = xmalloc(sizeof *d + capacity);
    *d = (struct queued_datagram){.queued_ms = now_ms, .capacity = capacity};
    list_add(&flow->share.queue, &d->link);
    share_grow(&flow->share, &flow->user->share.queue, capacity);
    share_grow(&flow->user->share, &q->turns, capacity);
    q->bytes += capacity;
    return d;
}

static void remove_oldest(struct fair_queue *q, struct fair_flow *flow)
{
    struct queued_datagram *d = oldest_of(flow);
    share_shrink(&flow->share, d->capacity);
    share_shrink(&flow->user->share, d->capacity);
    q->bytes -= d->capacity;
    list_del(&d->link);
    free(d);
}

static struct link *longest_of(struct link *turns)
{
    struct link *longest = turns->next;
    for (struct link *l = longest->next; l != turns; l = l->next) {
        longest = share_at(l)->bytes > share_at(longest)->bytes ? l : longest;
    }
    return longest;
}

size_t fair_queue_trim(struct fair_queue *q)
{
    size_t dropped = 0;
    while (q->bytes > FAIR_QUEUE_MAX_BYTES) {
        struct fair_flow *flow = flow_at(longest_of(&share_at(longest_of(&q->turns))->queue));
        const size_t bytes = flow->share.bytes;
        const size_t kept = bytes / 2 > TRIM_BYTES ? bytes - TRIM_BYTES : bytes / 2;
        for (; flow->share.bytes > kept; dropped++) {
            remove_oldest(q, flow);
        }
    }
    return dropped;
}

static bool oldest_has_expired(const struct fair_flow *flow, const struct fair_limits *limits)
{
    const struct queued_datagram *d = oldest_of(flow);
    const uint64_t waited_ms = limits->now_ms - d->queued_ms;
    return waited_ms > DATAGRAM_MAX_AGE_MS || d->len > limits->max_len ||
           (waited_ms > limits->backlog_ms && flow->share.bytes > FAIR_FLOW_BURST_BYTES);
}

size_t fair_queue_expire(struct fair_queue *q, const struct fair_limits *limits)
{
    size_t dropped = 0;
    for (struct link *user = q->turns.next, *next_user; user != &q->turns; user = next_user) {
        const struct link *flows = &share_at(user)->queue;
        next_user = user->next;
        for (struct link *l = flows->next, *next; l != flows; l = next) {
            struct fair_flow *flow = flow_at(l);
            next = l->next;
            for (; flow->share.bytes > 0 && oldest_has_expired(flow, limits); dropped++) {
                remove_oldest(q, flow);
            }
        }
    }
    return dropped;
}

/* --- sending --- */

static struct fair_flow *first_flow(const struct fair_queue *q)
{
    return flow_at(share_at(q->turns.next)->queue.next);
}

struct queued_datagram *fair_queue_first(const struct fair_queue *q)
{
    return fair_queue_is_empty(q) ? NULL : oldest_of(first_flow(q));
}

/* Bytes that a turn sent in excess are deducted from the following turns. */
static void pass_turn(struct link *turns)
{
    while (!list_empty(turns) && share_at(turns->next)->turn_bytes >= TURN_BYTES) {
        struct fair_share *share = share_at(turns->next);
        share->turn_bytes -= TURN_BYTES;
        list_del(&share->turn);
        list_add(turns, &share->turn);
    }
}

void fair_queue_remove_first(struct fair_queue *q)
{
    struct fair_flow *flow = first_flow(q);
    const size_t len = oldest_of(flow)->len;
    flow->share.turn_bytes += len;
    flow->user->share.turn_bytes += len;
    remove_oldest(q, flow);
    pass_turn(&flow->user->share.queue);
    pass_turn(&q->turns);
}

/* --- flows --- */

void fair_queue_join(struct fair_queue *q, struct fair_flow *flow, const char *user)
{
    const size_t len = strlen(user);
    share_init(&flow->share);
    HASH_FIND(hh, q->by_name, user, len, flow->user);
    if (flow->user == NULL) {
        flow->user = xcalloc(1, sizeof *flow->user + len + 1);
        share_init(&flow->user->share);
        memcpy(flow->user->name, user, len);
        HASH_ADD_KEYPTR(hh, q->by_name, flow->user->name, len, flow->user);
    }
    flow->user->flow_count++;
}

void fair_queue_leave(struct fair_queue *q, struct fair_flow *flow)
{
    while (flow->share.bytes > 0) {
        remove_oldest(q, flow);
    }
    if (--flow->user->flow_count == 0) {
        HASH_DEL(q->by_name, flow->user);
        free(flow->user);
    }
    flow->user = NULL;
}
