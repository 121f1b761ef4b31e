/* The attempts to open one client's request at the nodes that serve its resource (decision 0342).
 *
 *   UNTRIED ──begin_attempt──> OPENING ──accepted──> entry_opened, and the other attempts are cancelled
 *     │  ^                      ^   └──the node refuses, or is unreachable──> FAILED
 *     │  └─another has answered │
 *     └─────> PROBING ──first to answer
 *
 * The next member is tried when no attempt is pending, or when all pending ones are overdue. A policy refusal ends all attempts.
 * A serving node neither logs in nor reports a session for a stream with `has_alternative` until the client's first frame arrives,
 * so such streams may race. Other requests take effect at once. They race as probes, and only the winner gets the request itself.
 *
 * This node's own serving side answers inside the call that opens it. The callbacks therefore only record a failure, and
 * advance_attempts acts on it from the timer. */
#include "agent/access/entry_impl.h"

#include "agent/access/pool/refusal.h"
#include "base/clock.h"
#include "wire/messages/ssh_login.h"

#define OPENING_MS 20000
#define SILENT_MS 7000
#define PATIENCE_MS 250
#define AFFINITY_PATIENCE_MS 1000 /* a request to cancel a statement is useless at another server */
#define MEASURE_POLL_MS 4
#define FAILED_LOGINS_MAX 2

enum attempt_state { ATTEMPT_UNTRIED, ATTEMPT_PROBING, ATTEMPT_OPENING, ATTEMPT_FAILED };

struct attempt {
    const struct uuid *node_id;
    enum attempt_state state;
    struct fabric_stream *stream; /* NULL unless it is pending at another node */
    uint64_t began_ms, due_ms;    /* monotonic */
    bool is_overdue;
    bool is_exclusive; /* no other attempt starts while this one is pending */
    bool was_redialled;
};

struct attempts {
    struct access *a;
    struct client *c; /* NULL: stopped */
    uv_timer_t timer;
    struct member_list members;
    struct attempt of[LEASE_EGRESS_MAX];
    struct attempt *chosen; /* gets the request next, and no other member does meanwhile */
    bool resumes, must_probe, may_race;
    bool checks_target; /* a probe also asks whether the member reaches the target */
    bool has_begun, is_over;
    bool is_repeat; /* all members have refused, and one is asked again */
    unsigned failed_logins;
    struct open_failure failure;
    struct buf refusal; /* for `failure` */
    struct refusal_verdict verdict;
    struct attempt *refuser;
};

static void advance_attempts(struct attempts *all);

static void on_attempts_timer(uv_timer_t *timer)
{
    advance_attempts(timer->data);
}

static void advance_after(struct attempts *all, uint64_t delay_ms)
{
    CHECK(uv_timer_start(&all->timer, on_attempts_timer, delay_ms, 0) == 0);
}

static bool is_pending(const struct attempt *t)
{
    return t->state == ATTEMPT_PROBING || t->state == ATTEMPT_OPENING;
}

static bool is_local_attempt(const struct attempts *all, const struct attempt *t)
{
    return uuid_equal(t->node_id, &all->a->node_id);
}

static size_t count_attempts(const struct attempts *all, enum attempt_state state)
{
    size_t count = 0;
    for (size_t i = 0; i < all->members.count; i++) {
        count += all->of[i].state == state;
    }
    return count;
}

static size_t count_pending(const struct attempts *all)
{
    return count_attempts(all, ATTEMPT_PROBING) + count_attempts(all, ATTEMPT_OPENING);
}

/* After a reset, the serving node keeps the connection for a client that resumes it. A close ends the connection, but would still
 * deliver a request that waits for a session. */
static void drop_attempt_stream(const struct attempts *all, struct attempt *t)
{
    if (t->stream == NULL) {
        return;
    }
    if (all->a->closing || (!all->resumes && fabric_stream_peer(t->stream) == NULL)) {
        fabric_stream_reset(t->stream, -ERR_CANCELED);
    } else {
        fabric_stream_close(t->stream);
    }
    t->stream = NULL;
}

static void close_local_way(struct client *c)
{
    struct way *w = c->way;
    if (w != NULL) {
        c->way = NULL;
        c->a->cfg.serving->way_gone(w, 0);
    }
}

static void cancel_other_attempts(struct attempts *all, const struct attempt *winner)
{
    for (struct attempt *t = all->of; t < all->of + all->members.count; t++) {
        if (t == winner || !is_pending(t)) {
            continue;
        }
        t->state = ATTEMPT_UNTRIED;
        drop_attempt_stream(all, t);
        if (is_local_attempt(all, t)) {
            close_local_way(all->c);
        }
    }
}

/* --- failures --- */

static void end_attempt(struct attempts *all, struct attempt *t)
{
    t->state = ATTEMPT_FAILED;
    drop_attempt_stream(all, t);
    advance_after(all, 0);
}

static void keep_refusal(struct attempts *all, struct attempt *t, int rc, struct blob frame,
                         struct refusal_verdict verdict)
{
    if (all->refuser == NULL || verdict.usefulness > all->verdict.usefulness) {
        all->refuser = t;
        all->verdict = verdict;
        all->failure.rc = rc;
        buf_clear(&all->refusal);
        buf_add(&all->refusal, frame.data, frame.len);
    }
    all->failed_logins += verdict.may_be_failed_login;
    all->is_over = all->is_over || !verdict.concerns_node ||
                   all->failed_logins >= FAILED_LOGINS_MAX;
    end_attempt(all, t);
}

static void note_unreachable(struct attempts *all, struct attempt *t, int rc)
{
    entry_member_note(all->c, t->node_id, MEMBER_FAILED);
    all->failure.forbidden = all->failure.forbidden || rc == -ERR_DENIED;
    all->failure.is_closed = rc == 0 && all->members.count == 1;
    end_attempt(all, t);
}

/* Refuses the attempt in the member's place if it would exceed the quota of the path to that member. */
static bool admit_attempt(struct attempts *all, struct attempt *t)
{
    struct errmsg em = ERRMSG_INIT;
    const int rc = entry_check_node_quota(all->c, t->node_id, &em);
    if (rc == 0) {
        return true;
    }
    const struct access_answer answer = {
        .error = (uint64_t)-rc, .detail = blob_str(em.text), .lease_id = all->c->lease_id};
    AUTO_BUF(frame, ACCESS_FRAME_MAX);
    msg_encode(&access_answer_desc, &answer, &frame);
    keep_refusal(all, t, rc, buf_blob(&frame), refusal_judge(rc, MEMBER_FAULT_BUSY, REFUSAL_PLAIN));
    return false;
}

/* --- requests --- */

static void encode_attempt(const struct attempts *all, const struct attempt *t, struct buf *out)
{
    struct access_request rq;
    entry_decode_request(all->c, &rq);
    rq.fault_notices = true;
    rq.has_moved = rq.resume && !uuid_is_nil(&rq.egress_node_id) &&
                   !uuid_equal(&rq.egress_node_id, t->node_id);
    rq.resume = rq.resume && !rq.has_moved;
    if (t->state == ATTEMPT_PROBING) {
        rq.look = true;
        rq.stream = all->checks_target ? 1 : 0;
    }
    rq.has_alternative = all->may_race && !all->is_repeat && rq.stream != 0;
    msg_encode(&access_request_desc, &rq, out);
}

static void send_attempt(struct attempts *all, struct attempt *t)
{
    struct client *c = all->c;
    AUTO_BUF(request, ACCESS_FRAME_MAX);
    encode_attempt(all, t, &request);
    if (is_local_attempt(all, t)) {
        const struct access_serving *serving = c->a->cfg.serving;
        const struct access_link link = entry_local_link(c);
        c->way = serving->way_open(c->a, &c->a->node_id, buf_blob(&request), &link);
        serving->way_begin(c->way);
        return;
    }
    int rc;
    if (admit_attempt(all, t) &&
        ((rc = entry_open_stream(c, t->node_id, &entry_stream_vtab, c, &t->stream)) != 0 ||
         (rc = fabric_stream_send(t->stream, buf_blob(&request))) != 0)) {
        note_unreachable(all, t, rc == -ERR_DENIED ? -ERR_UNREACHABLE : rc);
    }
}

/* The patience doubles with each pending attempt, so that a slow target is not dialled by all members at once. */
static void begin_attempt(struct attempts *all, struct attempt *t, bool is_exclusive)
{
    const struct member_rank rank = entry_member_rank(all->c, t->node_id);
    const uint64_t rtt_ms = rank.rtt_us == MEMBER_RTT_UNKNOWN ? 0 : rank.rtt_us / 1000;
    const bool waits_longer = rank.has_affinity && rank.failed_ms == 0 && rank.silent_ms == 0;
    const uint64_t patience_ms = waits_longer ? AFFINITY_PATIENCE_MS
                                              : (uint64_t)PATIENCE_MS << count_pending(all);
    t->began_ms = clock_mono_ms();
    t->due_ms = t->began_ms + patience_ms + 2 * rtt_ms;
    t->is_overdue = false;
    t->is_exclusive = is_exclusive || !all->may_race;
    t->state = all->must_probe && !t->is_exclusive ? ATTEMPT_PROBING : ATTEMPT_OPENING;
    all->has_begun = true;
    all->c->until_ms = t->began_ms + OPENING_MS;
    send_attempt(all, t);
}

/* Returns NULL if every member has been tried. */
static struct attempt *best_untried(struct attempts *all)
{
    struct member_rank ranks[LEASE_EGRESS_MAX];
    struct attempt *untried[LEASE_EGRESS_MAX];
    size_t count = 0;
    for (struct attempt *t = all->of; t < all->of + all->members.count; t++) {
        if (t->state == ATTEMPT_UNTRIED) {
            ranks[count] = entry_member_rank(all->c, t->node_id);
            untried[count++] = t;
        }
    }
    return count == 0 ? NULL : untried[member_rank_best(ranks, count)];
}

/* Demotes the members that have just become overdue. Returns when the next one will, or 0 if all pending ones are overdue. */
static uint64_t note_overdue(struct attempts *all, uint64_t now_ms)
{
    uint64_t next_ms = 0;
    for (struct attempt *t = all->of; t < all->of + all->members.count; t++) {
        if (!is_pending(t) || t->is_overdue) {
            continue;
        }
        if (now_ms >= t->due_ms) {
            t->is_overdue = true;
            entry_member_note(all->c, t->node_id, MEMBER_SILENT);
        } else if (next_ms == 0 || t->due_ms < next_ms) {
            next_ms = t->due_ms;
        }
    }
    return next_ms;
}

static bool has_exclusive_attempt(const struct attempts *all)
{
    for (size_t i = 0; i < all->members.count; i++) {
        if (is_pending(&all->of[i]) && all->of[i].is_exclusive) {
            return true;
        }
    }
    return false;
}

static bool needs_repeat(const struct attempts *all)
{
    const enum protocol_family family = protocol_family(blob_str(all->c->protocol));
    return all->may_race && !all->is_repeat && all->failed_logins == 0 && all->c->connection &&
           all->refuser != NULL && refusal_needs_repeat(all->verdict.fault, family);
}

static void report_failure(struct attempts *all)
{
    cancel_other_attempts(all, NULL);
    all->failure.refusal = buf_blob(&all->refusal);
    all->c->egress = all->refuser == NULL ? UUID_NIL : *all->refuser->node_id;
    entry_not_opened(all->c, &all->failure);
}

/* Returns false if nothing more can be done before the next event. */
static bool take_step(struct attempts *all)
{
    const uint64_t now_ms = clock_mono_ms();
    const uint64_t due_ms = note_overdue(all, now_ms);
    struct attempt *t = all->chosen;
    if (all->is_over) {
        report_failure(all);
        return false;
    }
    if (t != NULL) {
        all->chosen = NULL;
        cancel_other_attempts(all, t);
        close_local_way(all->c); /* a check of the target ends only after its answer */
        begin_attempt(all, t, true);
        return true;
    }
    if (due_ms != 0) {
        advance_after(all, due_ms - now_ms);
        return false;
    }
    if (!all->has_begun && !entry_members_measure(all->c, &all->members)) {
        advance_after(all, MEASURE_POLL_MS);
        return false;
    }
    t = has_exclusive_attempt(all) ? NULL : best_untried(all);
    if (t != NULL) {
        begin_attempt(all, t, false);
        return true;
    }
    if (count_pending(all) > 0) {
        return false;
    }
    if (needs_repeat(all)) {
        all->is_repeat = true;
        all->chosen = all->refuser;
    } else {
        all->is_over = true;
    }
    return true;
}

static void advance_attempts(struct attempts *all)
{
    while (all->c != NULL && all->c->state == CL_OPENING && take_step(all)) {
    }
}

/* --- events --- */

/* Returns NULL for the local way of an attempt that has already ended. */
static struct attempt *find_attempt(struct attempts *all, const struct fabric_stream *s)
{
    for (struct attempt *t = all->of; t < all->of + all->members.count; t++) {
        if (is_pending(t) && (s == NULL ? is_local_attempt(all, t) : t->stream == s)) {
            return t;
        }
    }
    return NULL;
}

static enum refusal_context context_of(const struct client *c)
{
    if (c->network) {
        return REFUSAL_OF_SUBNET;
    }
    return c->needs_features ? REFUSAL_WITH_FEATURES : REFUSAL_PLAIN;
}

static void accept_attempt(struct attempts *all, struct attempt *t, const struct access_answer *m,
                           struct blob frame)
{
    struct client *c = all->c;
    cancel_other_attempts(all, t);
    c->egress = *t->node_id;
    c->stream = t->stream;
    t->stream = NULL;
    entry_attempts_stop(c);
    entry_opened(c, m, frame);
}

void entry_attempt_answered(struct client *c, const struct fabric_stream *s, struct blob frame)
{
    struct attempts *all = c->attempts;
    struct attempt *t = find_attempt(all, s);
    struct access_answer m;
    if (t == NULL || c->state != CL_OPENING || all->is_over) {
        return;
    }
    const bool is_valid = msg_decode(&access_answer_desc, MSG_LENIENT, frame, &m) == 0;
    int rc = is_valid ? err_from_wire(m.error) : -ERR_MALFORMED;
    if (rc == 0 && t->state == ATTEMPT_OPENING && c->needs_recording && !m.recorded) {
        rc = -ERR_NO_GRANT;
    }
    entry_member_answered(c, t->node_id);
    if (rc != 0) {
        const enum member_fault fault = is_valid ? member_fault_from_wire(m.member_fault)
                                                 : MEMBER_FAULT_UNABLE;
        const struct refusal_verdict verdict = refusal_judge(rc, fault, context_of(c));
        if (verdict.concerns_node) {
            entry_member_note(c, t->node_id, MEMBER_FAILED);
        }
        all->failure.is_unconfirmed = is_valid &&
                                      blob_equal(m.reason, blob_str(ACCESS_REASON_UNCONFIRMED));
        keep_refusal(all, t, rc, frame, verdict);
    } else if (t->state == ATTEMPT_PROBING) {
        t->state = ATTEMPT_UNTRIED;
        drop_attempt_stream(all, t);
        all->chosen = all->chosen == NULL ? t : all->chosen;
        advance_after(all, 0);
    } else {
        accept_attempt(all, t, &m, frame);
    }
}

/* A dial times out after 2 s, and the stream may have joined it late. A node can stall for that long while it stores the lease. The
 * client itself retries a subnet stream or a resumed connection. */
static bool may_redial(const struct attempts *all, const struct attempt *t)
{
    return !t->was_redialled && !all->c->network && !all->resumes && count_pending(all) == 1 &&
           count_attempts(all, ATTEMPT_UNTRIED) == 0 && all->refuser == NULL;
}

void entry_attempt_closed(struct client *c, const struct fabric_stream *s, int rc)
{
    struct attempts *all = c->attempts;
    struct attempt *t = find_attempt(all, s);
    if (t == NULL) {
        return;
    }
    t->stream = NULL;
    if (c->state == CL_OPENING && rc == -ERR_UNREACHABLE && may_redial(all, t)) {
        t->was_redialled = true;
        send_attempt(all, t);
    } else {
        note_unreachable(all, t, rc);
    }
}

/* A node that answers has more time, for a handshake on a lossy link or for a slow service. */
static bool lacks_session(const struct attempt *t, uint64_t now_ms)
{
    return t->stream != NULL && now_ms >= t->began_ms + SILENT_MS &&
           !fabric_stream_is_connecting(t->stream) &&
           (fabric_stream_peer(t->stream) == NULL || fabric_stream_away_ms(t->stream) != 0);
}

void entry_attempts_tick(struct client *c, uint64_t now_ms)
{
    struct attempts *all = c->attempts;
    if (all == NULL || c->state != CL_OPENING || (all->resumes && all->members.count == 1)) {
        return;
    }
    for (struct attempt *t = all->of; t < all->of + all->members.count; t++) {
        if (lacks_session(t, now_ms)) {
            fabric_stream_reset(t->stream, -ERR_CANCELED);
            t->stream = NULL;
            note_unreachable(all, t, -ERR_TIMEOUT);
        }
    }
}

bool entry_attempts_use(const struct client *c, const struct uuid *node_id)
{
    const struct attempts *all = c->attempts;
    for (size_t i = 0; all != NULL && i < all->members.count; i++) {
        if (all->of[i].stream != NULL && uuid_equal(all->of[i].node_id, node_id)) {
            return true;
        }
    }
    return false;
}

/* --- start and stop --- */

static void on_attempts_closed(uv_handle_t *timer)
{
    struct attempts *all = timer->data;
    struct access *a = all->a;
    buf_fini(&all->refusal);
    free(all);
    access_release(a);
}

static void close_attempts(struct attempts *all)
{
    if (all == NULL) {
        return;
    }
    for (size_t i = 0; i < all->members.count; i++) {
        drop_attempt_stream(all, &all->of[i]);
    }
    all->c = NULL;
    uv_close((uv_handle_t *)&all->timer, on_attempts_closed);
}

void entry_attempts_stop(struct client *c)
{
    close_attempts(c->attempts);
    c->attempts = NULL;
}

/* A hold is reported at once. For a desktop or VNC, the serving node logs in before it answers. */
static bool takes_effect_at_once(const struct access_request *rq, const struct config_lease *l)
{
    return !rq->look && (rq->stream == 0 || rq->desk || blob_equal(l->protocol, blob_str("vnc")));
}

/* `rap ssh` must name a host key before it connects, so it binds its connection to the member that answers its `look`. */
static bool binds_ssh_connection(const struct access_request *rq, const struct config_lease *l)
{
    struct access_ask ask;
    return rq->look && blob_equal(l->protocol, blob_str("ssh")) &&
           msg_decode(&access_ask_desc, MSG_LENIENT, rq->ask, &ask) == 0 &&
           (ask.ssh_key.len > 0 || access_request_ssh_login(rq).len > 0);
}

void entry_attempts_start(struct client *c, const struct config_lease *l)
{
    struct access_request rq;
    struct attempts *earlier = c->attempts; /* closed last, so that their sessions stay in use */
    struct attempts *all = xcalloc(1, sizeof *all);
    entry_decode_request(c, &rq);
    *all = (struct attempts){
        .a = c->a, .c = c, .members = entry_members(c, l), .resumes = rq.resume};
    all->may_race = c->is_pooled && all->members.count > 1;
    all->checks_target = binds_ssh_connection(&rq, l);
    all->must_probe = all->checks_target || takes_effect_at_once(&rq, l);
    for (size_t i = 0; i < all->members.count; i++) {
        all->of[i].node_id = &all->members.id[i];
        if (uuid_equal(&all->members.id[i], &rq.egress_node_id)) {
            all->chosen = &all->of[i];
        }
    }
    buf_init(&all->refusal, ACCESS_FRAME_MAX);
    CHECK(uv_timer_init(c->a->cfg.loop, &all->timer) == 0);
    all->timer.data = all;
    access_hold(c->a);
    c->attempts = all;
    c->until_ms = clock_mono_ms() + OPENING_MS;
    advance_attempts(all);
    close_attempts(earlier);
}
