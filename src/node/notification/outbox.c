#include "node/notification/outbox.h"

#include "base/log.h"
#include "base/text.h"

#define REVIEW_MS 2000 /* between two comparisons with the state */
#define RECORD_AGAIN_MS 5000
#define RECORD_LATEST_MS (ALERT_TELLING_MS / 2) /* before another authority would send it again */

_Static_assert(ALERT_CHANNELS_ALL == (1U << OUTBOX_TEAM) - 1, "a bit for each default channel");

const char *const outbox_channel_names[] = {[OUTBOX_MAIL] = "mail",
                                            [OUTBOX_WEBHOOK] = "webhook",
                                            [OUTBOX_PROGRAM] = "program",
                                            [OUTBOX_TEAM] = "team"};
const char *const outbox_drop_names[] = {[OUTBOX_REQUEST_ENDED] = "request_ended",
                                         [OUTBOX_SUPERSEDED] = "superseded",
                                         [OUTBOX_EXPIRED] = "expired",
                                         [OUTBOX_QUEUE_FULL] = "queue_full",
                                         [OUTBOX_NO_RECEIVER] = "no_receiver",
                                         [OUTBOX_STOPPED] = "stopped"};

/* --- receivers and their queues --- */

static struct outbox_receiver *get_receiver(struct outbox *o, enum outbox_channel channel,
                                            const char *destination)
{
    struct outbox_receiver *r;
    TAILQ_FOREACH(r, &o->receivers, link)
    {
        if (r->channel == channel && strcmp(r->destination, destination) == 0) {
            return r;
        }
    }
    r = xcalloc(1, sizeof *r);
    r->channel = channel;
    text_copy(r->destination, sizeof r->destination, blob_str(destination));
    TAILQ_INIT(&r->queue);
    TAILQ_INSERT_TAIL(&o->receivers, r, link);
    return r;
}

static const char *receiver_name(const struct outbox_receiver *r)
{
    return r->channel == OUTBOX_TEAM ? r->destination : outbox_channel_names[r->channel];
}

static bool is_waiting(const struct outbox_delivery *d)
{
    return d->receiver != NULL && d->receiver->in_progress != d;
}

static void dequeue(struct outbox_delivery *d)
{
    TAILQ_REMOVE(&d->receiver->queue, d, link);
    d->receiver->count--;
    d->receiver = NULL;
}

static void drop_delivery(struct outbox *o, struct outbox_delivery *d, enum outbox_drop reason)
{
    struct outbox_receiver *r = d->receiver;
    const struct outbox_notice *notice = &d->message->notice;
    char id[UUID_TEXT_MAX];
    uuid_format(&notice->alert_id, id);
    log_warn(LOG_BASE, "alert notification dropped", "by=%s to=%s alert=%s notice=%s reason=%s",
             outbox_channel_names[r->channel], receiver_name(r), id,
             notice->resolved ? "resolved" : "firing", outbox_drop_names[reason]);
    o->totals[r->channel].dropped[reason]++;
    r->has_missed = r->has_missed || (reason == OUTBOX_REQUEST_ENDED && r->has_failed);
    d->dropped = true;
    dequeue(d);
}

static void drop_waiting(struct outbox *o, struct outbox_message *m, enum outbox_drop reason)
{
    for (size_t i = 0; i < OUTBOX_DELIVERIES; i++) {
        if (is_waiting(&m->by[i])) {
            drop_delivery(o, &m->by[i], reason);
        }
    }
}

/* For a message that is not lost, because the leader sends it or because it is only a probe. */
static void cancel_waiting(struct outbox_message *m)
{
    for (size_t i = 0; i < OUTBOX_DELIVERIES; i++) {
        if (is_waiting(&m->by[i])) {
            dequeue(&m->by[i]);
        }
    }
}

/* The next leader takes over the channels that the state lists. */
static void hand_over(struct outbox_message *m)
{
    for (size_t i = 0; i < OUTBOX_DELIVERIES; i++) {
        if (is_waiting(&m->by[i]) && (m->unsent >> i & 1) != 0 && m->by[i].settled == NULL) {
            dequeue(&m->by[i]);
        }
    }
}

static bool has_ended(const struct outbox *o, const struct outbox_notice *notice)
{
    struct alert_status status;
    if (notice->resolved || notice->kind == OUTBOX_QUORUM) {
        return notice->resolved;
    }
    return !o->env.read_status(o->env.data, notice, &status) || status.ended;
}

/* Drops the oldest message about an alert that has ended, or else the oldest message. */
static void make_room(struct outbox *o, struct outbox_receiver *r)
{
    struct outbox_delivery *oldest = NULL;
    struct outbox_delivery *d;
    TAILQ_FOREACH(d, &r->queue, link)
    {
        if (is_waiting(d) && has_ended(o, &d->message->notice)) {
            oldest = d;
            break;
        }
        if (is_waiting(d) && oldest == NULL) {
            oldest = d;
        }
    }
    CHECK(oldest != NULL);
    drop_delivery(o, oldest, OUTBOX_QUEUE_FULL);
}

/* The message's delivery to this receiver, or else an unused one. NULL if the message has no room. */
static struct outbox_delivery *delivery_to(struct outbox_message *m,
                                           const struct outbox_receiver *r)
{
    struct outbox_delivery *unused = NULL;
    if (r->channel != OUTBOX_TEAM) {
        return &m->by[r->channel];
    }
    for (struct outbox_delivery *d = m->by + OUTBOX_TEAM; d < m->by + OUTBOX_DELIVERIES; d++) {
        if (strcmp(d->destination, r->destination) == 0) {
            return d;
        }
        unused = unused == NULL && d->message == NULL ? d : unused;
    }
    return unused;
}

static void enqueue(struct outbox *o, struct outbox_message *m, struct outbox_receiver *r)
{
    struct outbox_delivery *d = delivery_to(m, r);
    if (r->count == OUTBOX_QUEUE_MAX) {
        make_room(o, r);
    }
    *d = (struct outbox_delivery){.message = m, .receiver = r};
    memcpy(d->destination, r->destination, sizeof d->destination);
    TAILQ_INSERT_TAIL(&r->queue, d, link);
    r->count++;
}

static void enqueue_once(struct outbox *o, struct outbox_message *m, struct outbox_receiver *r)
{
    const struct outbox_delivery *d = delivery_to(m, r);
    if (d != NULL && d->message == NULL && !d->delivered) {
        enqueue(o, m, r);
    }
}

static void add_destination(struct outbox *o, struct outbox_message *m, const char *destination)
{
    if (destination[0] != '\0') {
        enqueue_once(o, m, get_receiver(o, OUTBOX_TEAM, destination));
        return;
    }
    for (enum outbox_channel c = OUTBOX_MAIL; c < OUTBOX_TEAM; c++) {
        if (o->env.has_channel[c]) {
            enqueue_once(o, m, get_receiver(o, c, ""));
        }
    }
}

/* --- messages --- */

struct message_progress {
    bool pending;  /* for some receiver */
    bool received; /* by some receiver or mail recipient */
    bool dropped;  /* for some receiver */
    bool untried;  /* for some receiver that is not known to fail */
};

static bool is_received(const struct outbox_delivery *d)
{
    return d->delivered || d->settled != NULL;
}

static struct message_progress progress_of(const struct outbox_message *m)
{
    struct message_progress p = {.pending = false};
    for (const struct outbox_delivery *d = m->by; d < m->by + OUTBOX_DELIVERIES; d++) {
        p.pending |= d->receiver != NULL;
        p.received |= is_received(d);
        p.dropped |= d->dropped;
        p.untried |= d->receiver != NULL && !d->has_failed && !d->receiver->has_failed;
    }
    return p;
}

static struct outbox_message *find_message(const struct outbox *o, const struct uuid *alert_id,
                                           bool resolved)
{
    struct outbox_message *m;
    TAILQ_FOREACH(m, &o->messages, link)
    {
        if (m->notice.resolved == resolved && uuid_equal(&m->notice.alert_id, alert_id)) {
            return m;
        }
    }
    return NULL;
}

/* The delivery of the firing notice that precedes this resolved notice on its channel, or NULL. */
static struct outbox_delivery *firing_before(const struct outbox *o,
                                             const struct outbox_delivery *d)
{
    const struct outbox_notice *notice = &d->message->notice;
    struct outbox_message *m = notice->resolved ? find_message(o, &notice->alert_id, false) : NULL;
    return m == NULL ? NULL : delivery_to(m, d->receiver);
}

static void free_message(struct outbox *o, struct outbox_message *m)
{
    TAILQ_REMOVE(&o->messages, m, link);
    for (size_t i = 0; i < OUTBOX_DELIVERIES; i++) {
        CHECK(m->by[i].receiver == NULL);
        free(m->by[i].settled);
    }
    buf_fini(&m->json);
    free(m);
}

static unsigned sent_step(const struct outbox_notice *notice)
{
    return notice->resolved ? ALERT_TOLD_OVER : ALERT_TOLD_BEGUN;
}

/* Returns whether the state records the message as sent. Its review then queues it for the remaining channels. */
static bool resume_message(const struct outbox *o, struct outbox_message *m)
{
    struct alert_status status;
    if (m->notice.kind == OUTBOX_QUORUM || !o->env.read_status(o->env.data, &m->notice, &status) ||
        status.told != sent_step(&m->notice)) {
        return false;
    }
    for (size_t i = 0; i < OUTBOX_DELIVERIES; i++) {
        m->by[i].delivered = (status.unsent >> i & 1) == 0;
    }
    return true;
}

void outbox_add(struct outbox *o, const struct outbox_notice *notice, const char *destination,
                struct blob json, uint64_t now_ms)
{
    struct outbox_message *m = find_message(o, &notice->alert_id, notice->resolved);
    if (m != NULL) {
        if (notice->kind == OUTBOX_REQUEST && !progress_of(m).received) {
            add_destination(o, m, destination);
        }
        return;
    }
    struct outbox_receiver *team = destination[0] == '\0'
                                       ? NULL
                                       : get_receiver(o, OUTBOX_TEAM, destination);
    if (notice->kind == OUTBOX_PROBE && (team == NULL || team->count > 0)) {
        return;
    }
    m = xcalloc(1, sizeof *m);
    m->notice = *notice;
    m->added_ms = now_ms;
    buf_init(&m->json, json.len + 1);
    buf_add(&m->json, json.data, json.len);
    TAILQ_INSERT_TAIL(&o->messages, m, link);
    if (team == NULL) {
        if (!resume_message(o, m)) {
            add_destination(o, m, "");
        }
        return;
    }
    enqueue(o, m, team);
    team->has_failed = team->has_failed || notice->kind == OUTBOX_PROBE;
}

/* --- comparing messages with the state --- */

/* A receiver that missed the beginning of a request or an outage does not need its end. */
static void skip_unannounced(struct outbox *o, struct outbox_message *resolved)
{
    for (struct outbox_delivery *d = resolved->by; d < resolved->by + OUTBOX_DELIVERIES; d++) {
        const struct outbox_delivery *firing = is_waiting(d) ? firing_before(o, d) : NULL;
        if (firing != NULL && firing->dropped && !is_received(firing)) {
            drop_delivery(o, d,
                          resolved->notice.kind == OUTBOX_REQUEST ? OUTBOX_REQUEST_ENDED
                                                                  : OUTBOX_SUPERSEDED);
        }
    }
}

static bool has_destination(const struct request_destinations *all, const char *destination)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->names[i], destination) == 0) {
            return true;
        }
    }
    return false;
}

/* A delivery whose destination has changed goes to those destinations that lack the message. */
static void follow_destinations(struct outbox *o, struct outbox_message *m,
                                const struct request_destinations *all)
{
    bool has_receiver = all->count > 1 || all->names[0][0] != '\0';
    for (size_t c = 0; c < OUTBOX_TEAM; c++) {
        has_receiver = has_receiver || o->env.has_channel[c];
    }
    bool moved = false;
    for (struct outbox_delivery *d = m->by + OUTBOX_TEAM; d < m->by + OUTBOX_DELIVERIES; d++) {
        if (!is_waiting(d) || is_received(d) || has_destination(all, d->destination)) {
            continue;
        }
        if (has_receiver) {
            dequeue(d);
            *d = (struct outbox_delivery){.message = NULL};
            moved = true;
        } else {
            drop_delivery(o, d, OUTBOX_NO_RECEIVER);
        }
    }
    for (size_t i = 0; moved && i < all->count; i++) {
        add_destination(o, m, all->names[i]);
    }
}

static void review_request(struct outbox *o, struct outbox_message *m,
                           const struct alert_status *status, uint64_t now_ms)
{
    if (!m->notice.resolved && status->ended) {
        drop_waiting(o, m, OUTBOX_REQUEST_ENDED);
    } else if (m->notice.resolved && now_ms - m->added_ms >= OUTBOX_EXPIRY_MS) {
        drop_waiting(o, m, OUTBOX_EXPIRED);
    }
    follow_destinations(o, m, &status->destinations);
    skip_unannounced(o, m);
}

/* Follows the state's list of the channels that lack a sent message. Another authority may shorten that list. */
static void follow_unsent(struct outbox *o, struct outbox_message *m,
                          const struct alert_status *status, bool leads)
{
    const unsigned before = m->unsent;
    const bool is_current = status->told == sent_step(&m->notice);
    m->unsent = is_current ? status->unsent : 0;
    for (enum outbox_channel c = OUTBOX_MAIL; is_current && c < OUTBOX_TEAM; c++) {
        struct outbox_delivery *d = &m->by[c];
        const bool is_listed = (m->unsent >> c & 1) != 0;
        if (is_received(d) || d->dropped) {
            continue;
        }
        if (is_listed && leads && d->receiver == NULL) {
            enqueue(o, m, get_receiver(o, c, ""));
            if (!o->env.has_channel[c]) {
                drop_delivery(o, d, OUTBOX_NO_RECEIVER);
            }
        } else if (!is_listed && (before >> c & 1) != 0 && is_waiting(d)) {
            dequeue(d);
        }
    }
    if (!leads) {
        hand_over(m);
    }
}

/* The default channels that have not received the message, and for which it is not dropped. */
static unsigned unsent_channels(const struct outbox_message *m)
{
    unsigned unsent = 0;
    for (enum outbox_channel c = OUTBOX_MAIL; c < OUTBOX_TEAM; c++) {
        const struct outbox_delivery *d = &m->by[c];
        if ((d->receiver != NULL || (m->unsent >> c & 1) != 0) && !is_received(d) && !d->dropped) {
            unsent |= 1U << c;
        }
    }
    return unsent;
}

static void record_message(const struct outbox *o, struct outbox_message *m, uint64_t now_ms)
{
    if (now_ms >= m->record_due_ms) {
        m->record_due_ms = now_ms + RECORD_AGAIN_MS;
        o->env.record(o->env.data, &m->notice, unsent_channels(m));
    }
}

/* These functions return whether the message is needed even without a pending delivery. */

static bool review_quorum(struct outbox *o, struct outbox_message *m)
{
    if (m->notice.resolved) {
        skip_unannounced(o, m);
    } else if (find_message(o, &m->notice.alert_id, true) != NULL) {
        drop_waiting(o, m, OUTBOX_SUPERSEDED);
    }
    return false;
}

static bool review_probe(const struct outbox *o, struct outbox_message *m)
{
    const struct outbox_receiver *r = m->by[OUTBOX_TEAM].receiver;
    if (r != NULL && (!r->has_failed || !o->env.needs_probe(o->env.data, r->destination))) {
        cancel_waiting(m);
    }
    return false;
}

static bool review_alert(struct outbox *o, struct outbox_message *m, bool leads, uint64_t now_ms)
{
    const unsigned sent = sent_step(&m->notice);
    const bool is_firing_request = m->notice.kind == OUTBOX_REQUEST && !m->notice.resolved;
    struct alert_status status;
    if (!o->env.read_status(o->env.data, &m->notice, &status)) {
        hand_over(m);
        drop_waiting(o, m, OUTBOX_STOPPED);
        return false;
    }
    follow_unsent(o, m, &status, leads);
    if (m->notice.kind == OUTBOX_REQUEST) {
        review_request(o, m, &status, now_ms);
    }
    const struct message_progress p = progress_of(m);
    if (!p.received && (p.pending || !p.dropped || is_firing_request)) {
        if (!leads && (!p.untried || status.told >= sent)) {
            cancel_waiting(m);
        }
        return false;
    }
    if (status.told + 1 == sent) {
        if (!p.untried || now_ms - m->added_ms >= RECORD_LATEST_MS) {
            record_message(o, m, now_ms);
        }
        return true;
    }
    if ((m->unsent & ~unsent_channels(m)) != 0) {
        record_message(o, m, now_ms);
        return true;
    }
    if (status.told > sent && !leads && find_message(o, &m->notice.alert_id, true) == NULL) {
        drop_waiting(o, m, OUTBOX_SUPERSEDED); /* another authority sends the resolved notice */
    }
    /* skip_unannounced has yet to see which receivers missed the request. */
    return is_firing_request && p.dropped && status.told >= sent && status.told < ALERT_TOLD_OVER;
}

static bool review_message(struct outbox *o, struct outbox_message *m, bool leads, uint64_t now_ms)
{
    switch (m->notice.kind) {
        case OUTBOX_QUORUM:
            return review_quorum(o, m);
        case OUTBOX_PROBE:
            return review_probe(o, m);
        case OUTBOX_ALERT:
        case OUTBOX_REQUEST:
            break;
    }
    return review_alert(o, m, leads, now_ms);
}

/* Frees messages only after all reviews, because the review of a resolved notice reads the firing one. */
static void review_messages(struct outbox *o, bool leads, uint64_t now_ms)
{
    struct outbox_message *m;
    TAILQ_FOREACH(m, &o->messages, link)
    {
        m->is_needed = review_message(o, m, leads, now_ms);
    }
    for (m = TAILQ_FIRST(&o->messages); m != NULL;) {
        struct outbox_message *next = TAILQ_NEXT(m, link);
        if (!m->is_needed && !progress_of(m).pending) {
            free_message(o, m);
        }
        m = next;
    }
}

/* A default channel that missed a request stays failing, so that the failure becomes an alert. That alert's own
 * notification then shows when the channel recovers. Only the leader would send it. */
static void free_idle_receivers(struct outbox *o, bool leads, uint64_t now_ms)
{
    for (struct outbox_receiver *r = TAILQ_FIRST(&o->receivers); r != NULL;) {
        struct outbox_receiver *next = TAILQ_NEXT(r, link);
        r->has_missed = r->has_missed && leads &&
                        (r->channel != OUTBOX_TEAM ||
                         o->env.needs_probe(o->env.data, r->destination));
        r->held_until_ms = r->held_until_ms > now_ms ? r->held_until_ms : 0;
        if (r->count == 0 && !r->has_missed && r->held_until_ms == 0) {
            TAILQ_REMOVE(&o->receivers, r, link);
            free(r);
        }
        r = next;
    }
}

/* --- attempts --- */

/* Any user can cause requests, so other alerts go first. A new message goes before a retry. */
static bool goes_before(const struct outbox_delivery *a, const struct outbox_delivery *b)
{
    const bool a_is_request = a->message->notice.kind == OUTBOX_REQUEST;
    const bool b_is_request = b->message->notice.kind == OUTBOX_REQUEST;
    return a->receiver->channel != OUTBOX_TEAM && a_is_request != b_is_request
               ? b_is_request
               : a->due_ms < b->due_ms;
}

static bool waits_for_firing(const struct outbox *o, const struct outbox_delivery *d)
{
    const struct outbox_delivery *firing = firing_before(o, d);
    return firing != NULL && firing->receiver != NULL && !is_received(firing);
}

static struct outbox_delivery *next_due(const struct outbox *o, const struct outbox_receiver *r,
                                        uint64_t now_ms)
{
    struct outbox_delivery *best = NULL;
    struct outbox_delivery *d;
    TAILQ_FOREACH(d, &r->queue, link)
    {
        if (d->due_ms <= now_ms && (best == NULL || goes_before(d, best)) &&
            !waits_for_firing(o, d)) {
            best = d;
        }
    }
    return best;
}

static void start_attempts(struct outbox *o, uint64_t now_ms)
{
    size_t team_attempts = 0;
    size_t team_retries = 0;
    struct outbox_receiver *r;
    TAILQ_FOREACH(r, &o->receivers, link)
    {
        const bool is_busy_team = r->channel == OUTBOX_TEAM && r->in_progress != NULL;
        team_attempts += is_busy_team;
        team_retries += is_busy_team && r->has_failed;
    }
    TAILQ_FOREACH(r, &o->receivers, link)
    {
        const bool is_team = r->channel == OUTBOX_TEAM;
        const bool must_wait = team_attempts >= OUTBOX_TEAM_ATTEMPTS_MAX ||
                               (r->has_failed && team_retries >= OUTBOX_TEAM_RETRIES_MAX);
        if (r->in_progress != NULL || r->held_until_ms != 0 || (is_team && must_wait)) {
            continue;
        }
        r->in_progress = next_due(o, r, now_ms);
        if (r->in_progress != NULL) {
            team_attempts += is_team;
            team_retries += is_team && r->has_failed;
            r->attempt = o->env.start(o->env.data, r->in_progress);
        }
    }
}

uint64_t outbox_run(struct outbox *o, uint64_t now_ms)
{
    const bool leads = o->env.leads(o->env.data);
    review_messages(o, leads, now_ms);
    free_idle_receivers(o, leads, now_ms);
    start_attempts(o, now_ms);
    return TAILQ_EMPTY(&o->messages) && TAILQ_EMPTY(&o->receivers) ? UINT64_MAX
                                                                   : now_ms + REVIEW_MS;
}

static void finish_success(struct outbox *o, struct outbox_delivery *d)
{
    struct outbox_receiver *r = d->receiver;
    struct outbox_delivery *firing = firing_before(o, d);
    struct outbox_delivery *other;
    o->totals[r->channel].sent++;
    r->has_missed = false;
    d->delivered = true;
    d->message->record_due_ms = 0;
    dequeue(d);
    if (firing != NULL && is_waiting(firing)) {
        drop_delivery(o, firing, OUTBOX_SUPERSEDED); /* for a deferred mail recipient */
    }
    TAILQ_FOREACH(other, &r->queue, link)
    {
        other->due_ms = 0;
    }
}

static void finish_failure(struct outbox *o, struct outbox_delivery *d, const char *cause,
                           uint64_t now_ms)
{
    struct outbox_receiver *r = d->receiver;
    o->totals[r->channel].failed++;
    text_copy(r->cause, sizeof r->cause, blob_str(cause));
    d->has_failed = true;
    d->pause_ms = d->pause_ms == 0 ? OUTBOX_RETRY_MIN_MS : d->pause_ms * 2;
    d->pause_ms = d->pause_ms > OUTBOX_RETRY_MAX_MS ? OUTBOX_RETRY_MAX_MS : d->pause_ms;
    d->due_ms = now_ms + d->pause_ms;
    r->held_until_ms = d->retry_after_ms == 0 ? 0 : now_ms + d->retry_after_ms;
    const uint32_t again_ms = d->retry_after_ms > d->pause_ms ? d->retry_after_ms : d->pause_ms;
    const bool has_expired = d->settled != NULL &&
                             now_ms - d->message->added_ms >= OUTBOX_EXPIRY_MS;
    log_warn(LOG_BASE, "alert notification failed", "by=%s to=%s again_in_s=%u why=\"%s\"%s",
             outbox_channel_names[r->channel], receiver_name(r), has_expired ? 0 : again_ms / 1000,
             r->cause, r->channel == OUTBOX_TEAM ? "" : " next=\"rap alert send\"");
    if (has_expired) {
        drop_delivery(o, d, OUTBOX_EXPIRED);
    }
}

void outbox_finish(struct outbox *o, struct outbox_delivery *d, const char *failure,
                   uint64_t now_ms)
{
    struct outbox_receiver *r = d->receiver;
    CHECK(r->in_progress == d);
    r->in_progress = NULL;
    r->has_failed = failure != NULL;
    /* Failing teams take turns at the limited retries. */
    TAILQ_REMOVE(&o->receivers, r, link);
    TAILQ_INSERT_TAIL(&o->receivers, r, link);
    if (failure == NULL) {
        finish_success(o, d);
    } else {
        finish_failure(o, d, failure, now_ms);
    }
}

/* --- the outbox --- */

static bool is_failing(const struct outbox_receiver *r)
{
    const struct outbox_delivery *d;
    TAILQ_FOREACH(d, &r->queue, link)
    {
        if (d->has_failed || r->held_until_ms != 0) {
            return true;
        }
    }
    return r->has_missed;
}

const struct outbox_receiver *outbox_find_failing(const struct outbox *o,
                                                  enum outbox_channel channel)
{
    const struct outbox_receiver *r;
    TAILQ_FOREACH(r, &o->receivers, link)
    {
        if (r->channel == channel && is_failing(r)) {
            return r;
        }
    }
    return NULL;
}

void outbox_init(struct outbox *o, const struct outbox_env *env)
{
    *o = (struct outbox){.env = *env};
    TAILQ_INIT(&o->messages);
    TAILQ_INIT(&o->receivers);
}

void outbox_fini(struct outbox *o)
{
    for (struct outbox_receiver *r = TAILQ_FIRST(&o->receivers); r != NULL;
         r = TAILQ_NEXT(r, link)) {
        r->in_progress = NULL;
    }
    for (struct outbox_message *m = TAILQ_FIRST(&o->messages); m != NULL;) {
        struct outbox_message *next = TAILQ_NEXT(m, link);
        hand_over(m);
        if (m->notice.kind == OUTBOX_QUORUM || progress_of(m).received) {
            drop_waiting(o, m, OUTBOX_STOPPED);
        }
        cancel_waiting(m);
        free_message(o, m);
        m = next;
    }
    for (struct outbox_receiver *r = TAILQ_FIRST(&o->receivers); r != NULL;) {
        struct outbox_receiver *next = TAILQ_NEXT(r, link);
        free(r);
        r = next;
    }
}
