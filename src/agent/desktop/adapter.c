#include "agent/desktop/adapter.h"

#include "base/text.h"
#include "pki/pki.h"

const char *adapter_state_name(enum adapter_state s)
{
#define X(name, text, over) [ADAPTER_##name] = text,
    static const char *const names[] = {ADAPTER_STATES(X)};
#undef X
    return names[s];
}

bool adapter_is_over(enum adapter_state s)
{
#define X(name, text, over) [ADAPTER_##name] = (over) != 0,
    static const bool are[] = {ADAPTER_STATES(X)};
#undef X
    return are[s];
}

#define COUNT(all, s, name, by) ((all)->n.name += (by), (s)->n.name += (by))

void adapters_fini(struct adapters *all)
{
    for (size_t i = 0; i < ADAPTER_SESSIONS_MAX; i++) {
        free(all->session[i]);
    }
    *all = (struct adapters){.over = NULL};
}

void adapter_id(const struct adapter_binding *b, char ret[33])
{
    const struct uuid all[] = {b->lease_id, b->resource_id, b->route_id, b->session_id};
    uint8_t digest[PKI_HASH_BYTES];
    pki_sha256(blob_of(all, sizeof all), digest);
    hex_encode(digest, 16, ret);
}

struct adapter_session *adapter_find(const struct adapters *all, const char *id)
{
    for (size_t i = 0; i < ADAPTER_SESSIONS_MAX; i++) {
        if (all->session[i] != NULL && strcmp(all->session[i]->id, id) == 0) {
            return all->session[i];
        }
    }
    return NULL;
}

/* A free place, or that of the session which is over for longest. */
static struct adapter_session **find_place(struct adapters *all)
{
    struct adapter_session **oldest = NULL;
    for (size_t i = 0; i < ADAPTER_SESSIONS_MAX; i++) {
        struct adapter_session **s = &all->session[i];
        if (*s == NULL) {
            return s;
        }
        if (adapter_is_over((*s)->state) &&
            (oldest == NULL || (*s)->active_ms < (*oldest)->active_ms)) {
            oldest = s;
        }
    }
    if (oldest != NULL) {
        all->over = all->over == *oldest ? NULL : all->over;
        free(*oldest);
        *oldest = NULL;
    }
    return oldest;
}

struct adapter_session *adapter_bind(struct adapters *all, const struct adapter_binding *b,
                                     int64_t now_ms)
{
    char id[33];
    adapter_id(b, id);
    struct adapter_session *s = adapter_find(all, id);
    if (s == NULL) {
        struct adapter_session **place = find_place(all);
        if (place == NULL) {
            return NULL;
        }
        s = *place = xcalloc(1, sizeof *s);
        *s = (struct adapter_session){.lease_id = b->lease_id,
                                      .resource_id = b->resource_id,
                                      .route_id = b->route_id,
                                      .session_id = b->session_id,
                                      .state = ADAPTER_CLOSED,
                                      .created_ms = now_ms,
                                      .first = 1};
        memcpy(s->id, id, sizeof id);
        COUNT(all, s, session_created_total, 1);
    }
    if (adapter_is_over(s->state)) {
        s->state = b->probe ? ADAPTER_PROBE_BOUND : ADAPTER_BOUND;
        s->probe = b->probe;
        text_copy(s->resource, sizeof s->resource, b->resource);
        text_copy(s->login, sizeof s->login, b->login);
        (void)snprintf(s->runtime, sizeof s->runtime, "%s", b->runtime);
        s->bound_ms = now_ms;
        s->reason[0] = '\0';
        s->depth = 0;
        all->over = all->over == s ? NULL : all->over;
        COUNT(all, s, session_bound_total, 1);
    }
    s->active_ms = now_ms;
    all->current = s;
    return s;
}

static void add_event(struct adapters *all, struct adapter_session *s,
                      const struct adapter_event *e)
{
    s->sequence++;
    s->ring[s->sequence % ADAPTER_EVENTS] = *e;
    s->ring[s->sequence % ADAPTER_EVENTS].sequence = s->sequence;
    COUNT(all, s, mailbox_enqueued_total, 1);
    if (s->sequence - s->first >= ADAPTER_EVENTS) {
        s->first++;
        COUNT(all, s, mailbox_dropped_total, 1);
    }
}

void adapter_deliver(struct adapters *all, struct adapter_session *s, const struct batch *b,
                     unsigned waiting, int64_t now_ms, struct adapter_receipt *ret)
{
    const struct batch_channel_is *channel = batch_channel_of(b->channel);
    const bool probe = (b->flags & BATCH_PROBE) != 0;
    CHECK(channel != NULL && !adapter_is_over(s->state));
    const uint32_t asked = probe ? b->frames : 1,
                   room = waiting < ADAPTER_QUEUE ? ADAPTER_QUEUE - waiting : 0;
    *ret = (struct adapter_receipt){.accepted = asked < room ? asked : room};
    ret->dropped = asked - ret->accepted;
    if (ret->dropped > 0 && channel->full == BATCH_WAITS) {
        *ret = (struct adapter_receipt){.backpressure = true};
    }
    s->active_ms = now_ms;
    s->last = *b;
    all->current = s;
    const bool full = ret->backpressure || ret->dropped > 0;
    if (full) {
        s->state = ADAPTER_BACKPRESSURE;
        s->backpressure_ms = now_ms;
        COUNT(all, s, backpressure_count, 1);
    } else {
        s->state = s->probe ? ADAPTER_PROBE_BOUND : ADAPTER_BOUND;
    }
    if (ret->accepted > 0) {
        COUNT(all, s, delivery_total, 1);
        COUNT(all, s, frame_total, probe ? ret->accepted : b->frames);
    }
    COUNT(all, s, accepted_total, ret->accepted);
    COUNT(all, s, dropped_total, ret->dropped);
    if (probe) { /* a function has taken them by now */
        COUNT(all, s, acked_total, ret->accepted);
    } else {
        s->depth += ret->accepted;
    }
    const struct adapter_event e = {.at_ms = now_ms,
                                    .delivered = !full,
                                    .channel = b->channel,
                                    .batch_sequence = b->sequence,
                                    .frames = b->frames,
                                    .accepted = ret->accepted,
                                    .dropped = ret->dropped};
    add_event(all, s, &e);
}

void adapter_held(struct adapters *all, struct adapter_session *s, int64_t now_ms)
{
    s->state = ADAPTER_BACKPRESSURE;
    s->backpressure_ms = now_ms;
    COUNT(all, s, backpressure_count, 1);
    if (s->last.channel != 0) {
        add_event(all, s,
                  &(struct adapter_event){.at_ms = now_ms,
                                          .channel = s->last.channel,
                                          .batch_sequence = s->last.sequence});
    }
}

void adapter_acked(struct adapters *all, struct adapter_session *s, uint32_t count)
{
    count = count < s->depth ? count : (uint32_t)s->depth;
    s->depth -= count;
    COUNT(all, s, acked_total, count);
}

void adapter_reject(struct adapters *all, const struct batch *b, const char *reason, int64_t now_ms)
{
    all->n.rejected_total++;
    all->rejected = (struct adapter_rejection){.at_ms = now_ms, .reason = reason, .batch = *b};
}

/* --- the end --- */

void adapter_end(struct adapters *all, struct adapter_session *s, enum adapter_state how,
                 const char *reason, int64_t now_ms)
{
    CHECK(adapter_is_over(how));
    if (adapter_is_over(s->state)) {
        return;
    }
    s->state = how;
    s->control_ms = now_ms;
    s->depth = 0;
    (void)snprintf(s->reason, sizeof s->reason, "%s", reason);
    /* A closed one has no mailbox. */
    s->first = s->sequence + 1;
    s->preflight = (struct adapter_preflight){.at_ms = 0};
    memset(s->consumers, 0, sizeof s->consumers);
    all->over = s;
    if (how == ADAPTER_CLOSED) {
        COUNT(all, s, session_closed_total, 1);
    } else if (how == ADAPTER_EXPIRED) {
        COUNT(all, s, session_expired_total, 1);
    } else {
        COUNT(all, s, session_reset_total, 1);
    }
    all->current = NULL;
    for (size_t i = 0; i < ADAPTER_SESSIONS_MAX; i++) {
        struct adapter_session *o = all->session[i];
        if (o != NULL && !adapter_is_over(o->state) &&
            (all->current == NULL || o->active_ms > all->current->active_ms)) {
            all->current = o;
        }
    }
}

static bool read_action(const char *text, enum adapter_state *ret)
{
    static const struct {
        const char *action;
        enum adapter_state state;
    } all[] = {{"close", ADAPTER_CLOSED}, {"expire", ADAPTER_EXPIRED}, {"reset", ADAPTER_RESET}};
    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        if (strcmp(text, all[i].action) == 0) {
            *ret = all[i].state;
            return true;
        }
    }
    return false;
}

static int find(const struct adapters *all, const char *id, struct adapter_session **ret,
                struct errmsg *em)
{
    if (strlen(id) != 32 || strspn(id, "0123456789abcdef") != 32) {
        return errmsg_set(em, -ERR_INVALID,
                          "adapter_session_id must be 32 lowercase hexadecimal digits");
    }
    *ret = adapter_find(all, id);
    return *ret != NULL ? 0
                        : errmsg_set(em, -ERR_NOT_FOUND,
                                     "desktop session %s does not exist on this node: run `rap "
                                     "workspace show` to list the sessions",
                                     id);
}

int adapter_control(struct adapters *all, const char *id, const char *action, const char *reason,
                    int64_t now_ms, enum adapter_state *ret_before, struct errmsg *em)
{
    enum adapter_state how = ADAPTER_CLOSED;
    struct adapter_session *s;
    int rc = find(all, id, &s, em);
    if (rc == 0 && !read_action(action, &how)) {
        rc = errmsg_set(em, -ERR_INVALID, "action must be close, expire or reset");
    }
    if (rc == 0 && strlen(reason) > ADAPTER_REASON_MAX) {
        rc = errmsg_set(em, -ERR_INVALID, "reason must be at most %d bytes long",
                        ADAPTER_REASON_MAX);
    }
    if (rc != 0) {
        return rc;
    }
    *ret_before = s->state;
    COUNT(all, s, session_control_total, 1);
    (void)snprintf(all->control_action, sizeof all->control_action, "%s", action);
    memcpy(all->control_session, s->id, sizeof s->id);
    adapter_end(all, s, how, reason, now_ms);
    all->control_state = s->state;
    return 0;
}

void adapters_tick(struct adapters *all, int64_t now_ms)
{
    for (size_t i = 0; i < ADAPTER_SESSIONS_MAX; i++) {
        struct adapter_session *s = all->session[i];
        if (s != NULL && !adapter_is_over(s->state) && now_ms - s->active_ms >= ADAPTER_IDLE_MS) {
            COUNT(all, s, session_idle_expired_total, 1);
            adapter_end(all, s, ADAPTER_EXPIRED, "idle", now_ms);
        }
    }
}

/* --- the mailbox --- */

static struct adapter_consumer *find_consumer(struct adapter_session *s, const char *id)
{
    for (size_t i = 0; i < ADAPTER_CONSUMERS; i++) {
        if (s->consumers[i].id[0] != '\0' && strcmp(s->consumers[i].id, id) == 0) {
            return &s->consumers[i];
        }
    }
    return NULL;
}

/* That one, or a new one, in the place of who has read nothing for longest. */
static struct adapter_consumer *have_consumer(struct adapters *all, struct adapter_session *s,
                                              const char *id, int64_t now_ms)
{
    struct adapter_consumer *c = find_consumer(s, id);
    if (c != NULL) {
        return c;
    }
    c = &s->consumers[0];
    for (size_t i = 0; i < ADAPTER_CONSUMERS && c->id[0] != '\0'; i++) {
        c = s->consumers[i].id[0] == '\0' || s->consumers[i].read_ms < c->read_ms ? &s->consumers[i]
                                                                                  : c;
    }
    if (c->id[0] != '\0') {
        COUNT(all, s, consumer_evicted_total, 1);
    }
    *c = (struct adapter_consumer){.created_ms = now_ms, .read_ms = now_ms};
    (void)snprintf(c->id, sizeof c->id, "%s", id);
    COUNT(all, s, consumer_created_total, 1);
    return c;
}

static int check_query(const struct adapter_query *q, struct errmsg *em)
{
    const bool resumes = q->resume[0] != '\0', named = q->consumer[0] != '\0';
    const char *why =
        q->limit == 0 || q->limit > ADAPTER_EVENTS ? "limit must be between 1 and 64"
        : strlen(q->consumer) > ADAPTER_NAME_MAX   ? "consumer_id must be at most 64 bytes long"
        : resumes && strcmp(q->resume, "ack") != 0 && strcmp(q->resume, "checkpoint") != 0
            ? "resume_from must be ack or checkpoint"
        : resumes && !named ? "resume_from requires consumer_id"
        : resumes && (q->has_after || q->drain || q->reset)
            ? "resume_from cannot be combined with after_sequence, drain or reset_consumer"
        : q->has_after && q->drain ? "after_sequence cannot be combined with drain"
        : (q->reset || q->ack != 0) && !named
            ? "reset_consumer and ack_sequence require consumer_id"
        : q->dry && !resumes ? "a preflight request requires consumer_id and resume_from"
                             : NULL;
    return why == NULL ? 0 : errmsg_set(em, -ERR_INVALID, "%s", why);
}

/* What of the mailbox is answered. */
struct window {
    uint64_t after, from, to, skipped, missing; /* [from, to) */
};

static void look(const struct adapter_session *s, const struct adapter_query *q,
                 const struct adapter_consumer *c, struct window *ret)
{
    uint64_t after = q->has_after ? q->after : 0;
    if (q->resume[0] != '\0') {
        after = c == NULL ? 0 : strcmp(q->resume, "ack") == 0 ? c->ack : c->checkpoint;
    }
    after = after < s->sequence ? after : s->sequence;
    const uint64_t from = after + 1 > s->first ? after + 1 : s->first, end = s->sequence + 1;
    *ret = (struct window){.after = after,
                           .from = from,
                           .to = end - from > q->limit ? from + q->limit : end,
                           .skipped = from - s->first};
    /* Lost before this reader came to them. */
    ret->missing = q->resume[0] != '\0' && after + 1 < s->first ? s->first - after - 1 : 0;
}

static void put_event(const struct adapter_session *s, const struct adapter_event *e,
                      struct mp_writer *w)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "event_type",
               !e->delivered ? "backpressure"
               : s->probe    ? "frame_batch_probe_delivered"
                             : "frame_batch_delivered");
    mp_doc_int(w, &d, "sequence", (int64_t)e->sequence);
    mp_doc_time(w, &d, "created_at", e->at_ms);
    mp_doc_str(w, &d, "channel_class", batch_channel_of(e->channel)->name);
    mp_doc_int(w, &d, "batch_sequence", e->batch_sequence);
    mp_doc_int(w, &d, "frame_count", e->frames);
    mp_doc_int(w, &d, "accepted_count", e->accepted);
    mp_doc_int(w, &d, "dropped_count", e->dropped);
    mp_doc_uuid(w, &d, "resource_id", &s->resource_id);
    mp_doc_uuid(w, &d, "route_id", &s->route_id);
    mp_doc_end(w, &d);
}

static void put_events(const struct adapter_session *s, const struct window *v, struct mp_writer *w,
                       struct mp_doc *d)
{
    mp_doc_key(w, d, "events");
    mp_put_array(w, (uint32_t)(v->to - v->from));
    for (uint64_t i = v->from; i < v->to; i++) {
        put_event(s, &s->ring[i % ADAPTER_EVENTS], w);
    }
}

static void put_cursor(const struct adapter_session *s, const struct adapter_consumer *c,
                       struct mp_writer *w, struct mp_doc *d)
{
    mp_doc_str(w, d, "consumer_id", c->id);
    mp_doc_int(w, d, "checkpoint_sequence", (int64_t)c->checkpoint);
    mp_doc_int(w, d, "ack_sequence", (int64_t)c->ack);
    mp_doc_int(w, d, "lag", (int64_t)(s->sequence - c->checkpoint));
}

/* A preflight counts that it was, and changes nothing that a reader could notice. */
static void note_preflight(struct adapters *all, struct adapter_session *s,
                           const struct adapter_query *q, const struct window *v, int64_t now_ms)
{
    const bool by_ack = strcmp(q->resume, "ack") == 0;
    struct adapter_preflight *p = &s->preflight;
    *p = (struct adapter_preflight){.at_ms = now_ms,
                                    .by_ack = by_ack,
                                    .cursor = v->after,
                                    .first = s->first,
                                    .last = s->sequence,
                                    .missing = v->missing,
                                    .next = v->to - v->from,
                                    .state = v->missing > 0     ? 2
                                             : v->to == v->from ? 1
                                                                : 0};
    (void)snprintf(p->consumer, sizeof p->consumer, "%s", q->consumer);
    COUNT(all, s, preflight_total, 1);
    COUNT(all, s, preflight_ack_total, by_ack);
    COUNT(all, s, preflight_checkpoint_total, !by_ack);
    COUNT(all, s, preflight_ready_total, p->state == 0);
    COUNT(all, s, preflight_caught_up_total, p->state == 1);
    COUNT(all, s, preflight_stale_total, p->state == 2);
}

static void note_read(struct adapters *all, struct adapter_session *s,
                      const struct adapter_query *q, struct adapter_consumer *c,
                      const struct window *v, int64_t now_ms)
{
    const uint64_t returned = v->to - v->from;
    s->read = (struct adapter_reading){
        .at_ms = now_ms, .after = v->after, .returned = returned, .skipped = v->skipped};
    (void)snprintf(s->read.consumer, sizeof s->read.consumer, "%s", q->consumer);
    (void)snprintf(s->read.resume, sizeof s->read.resume, "%s", q->resume);
    all->read = s->read;
    COUNT(all, s, mailbox_read_total, 1);
    COUNT(all, s, mailbox_wait_total, q->wait_ms > 0);
    COUNT(all, s, mailbox_wait_timeout_total, q->timed_out);
    COUNT(all, s, mailbox_empty_read_total, returned == 0);
    COUNT(all, s, mailbox_after_sequence_read_total, q->has_after);
    COUNT(all, s, mailbox_resume_read_total, q->resume[0] != '\0');
    COUNT(all, s, mailbox_returned_total, returned);
    COUNT(all, s, mailbox_skipped_total, v->skipped);
    if (c != NULL) {
        c->read_ms = now_ms;
        c->read_total++;
        c->checkpoint = v->to - 1 > c->checkpoint ? v->to - 1 : c->checkpoint;
    }
    if (c != NULL && q->ack != 0) {
        c->ack = q->ack > c->ack ? q->ack : c->ack;
        c->ack_total++;
        COUNT(all, s, mailbox_ack_total, 1);
    }
    if (q->drain) {
        s->first = v->to;
        COUNT(all, s, mailbox_drained_total, returned);
    }
}

static int find_open(const struct adapters *all, const char *id, struct adapter_session **ret,
                     struct errmsg *em)
{
    int rc = find(all, id, ret, em);
    return rc != 0 ? rc
           : adapter_is_over((*ret)->state)
               ? errmsg_set(em, -ERR_NOT_FOUND,
                            "desktop session %s is %s and no longer has an event mailbox, so its "
                            "events cannot be read",
                            id, adapter_state_name((*ret)->state))
               : 0;
}

int adapter_read(struct adapters *all, const char *id, const struct adapter_query *q,
                 int64_t now_ms, struct mp_writer *w, struct errmsg *em)
{
    struct adapter_session *s;
    struct window v;
    struct mp_doc d;
    int rc = find_open(all, id, &s, em);
    rc = rc != 0 ? rc : check_query(q, em);
    if (rc == 0 && q->ack > s->sequence) {
        rc = errmsg_set(em, -ERR_INVALID,
                        "ack_sequence is greater than the sequence number of the latest event");
    }
    if (rc != 0) {
        return rc;
    }
    struct adapter_consumer *c = q->consumer[0] == '\0' ? NULL : find_consumer(s, q->consumer);
    look(s, q, q->reset ? NULL : c, &v);
    if (!q->dry && v.to == v.from && q->wait_ms > 0 && !q->timed_out) {
        return -ERR_BUSY;
    }
    if (q->dry) {
        note_preflight(all, s, q, &v, now_ms);
    } else if (q->consumer[0] != '\0') {
        c = have_consumer(all, s, q->consumer, now_ms);
        if (q->reset) {
            c->checkpoint = c->ack = 0;
            c->reset_ms = now_ms;
            COUNT(all, s, consumer_reset_total, 1);
        }
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "adapter_session_id", s->id);
    mp_doc_int(w, &d, "skipped_count", (int64_t)v.skipped);
    mp_doc_int(w, &d, "returned_count", (int64_t)(v.to - v.from));
    if (q->resume[0] != '\0') {
        mp_doc_str(w, &d, "resume_from", q->resume);
        mp_doc_int(w, &d, "resume_sequence", (int64_t)v.after);
    }
    if (q->dry) {
        adapter_put_preflight(s, w, &d);
    } else {
        put_events(s, &v, w, &d);
        note_read(all, s, q, c, &v, now_ms);
        if (c != NULL) {
            put_cursor(s, c, w, &d);
        }
        mp_doc_bool(w, &d, "empty", v.to == v.from);
        mp_doc_bool(w, &d, "waited", q->waited_ms > 0);
        mp_doc_bool(w, &d, "wait_timeout", q->timed_out);
        mp_doc_int(w, &d, "wait_ms", (int64_t)q->waited_ms);
        mp_doc_int(w, &d, "mailbox_depth", (int64_t)(s->sequence + 1 - s->first));
    }
    mp_doc_end(w, &d);
    return 0;
}

int adapter_consumers(const struct adapters *all, const char *id, struct mp_writer *w,
                      struct errmsg *em)
{
    struct adapter_session *s;
    struct mp_doc d, one;
    int rc = find_open(all, id, &s, em);
    if (rc != 0) {
        return rc;
    }
    uint32_t count = 0;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "adapter_session_id", s->id);
    mp_doc_int(w, &d, "consumer_capacity", ADAPTER_CONSUMERS);
    mp_doc_key(w, &d, "consumers");
    size_t at = mp_list_begin(w);
    for (size_t i = 0; i < ADAPTER_CONSUMERS; i++) {
        const struct adapter_consumer *c = &s->consumers[i];
        if (c->id[0] == '\0') {
            continue;
        }
        count++;
        mp_doc_begin(w, &one);
        put_cursor(s, c, w, &one);
        mp_doc_int(w, &one, "read_total", (int64_t)c->read_total);
        mp_doc_int(w, &one, "ack_total", (int64_t)c->ack_total);
        mp_doc_time(w, &one, "created_at", c->created_ms);
        mp_doc_time(w, &one, "last_read_at", c->read_ms);
        mp_doc_time(w, &one, "last_reset_at", c->reset_ms);
        mp_doc_end(w, &one);
    }
    mp_list_end(w, at, count);
    mp_doc_int(w, &d, "consumer_count", count);
    mp_doc_end(w, &d);
    return 0;
}
