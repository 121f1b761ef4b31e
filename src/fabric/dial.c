/* Gets a session with a peer.
 *
 * The peer's addresses are dialled one after another, a quarter of a second apart, and the first that answers is used
 * (RFC 8305 section 5). So an address that is dead, of another family, or somebody else's in this network costs no
 * more than that quarter. When all have failed, the streams and calls that wait are told, and the next round starts
 * after a jittered, doubling delay.
 *
 * An address that does not answer in half of the time is dialled from another port as well, because a router or
 * firewall on the way may have gone wrong for the first port (endpoint_other_port).
 *
 * Relays (fabric_set_overlay) are tried beside that. A peer is dialled through the neighbour that leads to it if its
 * first direct attempt has had a head start or cannot succeed, or if the peer has no address here. The session that
 * is up first is used and the others are dropped. A relayed session looks for the direct way later by itself
 * (path.c). */
#include "fabric/fabric_impl.h"

#define BACKOFF_MIN_MS 100
#define BACKOFF_MAX_MS 5000
#define BACKOFF_HURRY_MS 1000
#define DIAL_TIMEOUT_MIN_MS 2000
#define DIAL_TIMEOUT_MAX_MS 10000
#define HEAD_START_NS (250 * NS_PER_MS)
#define ROUTE_AGAIN_NS (500 * NS_PER_MS)

/* --- where --- */

bool peer_is_listed_at(const struct peer *p, const struct addr *a)
{
    for (size_t i = 0; i < p->addr_count; i++) {
        if (addr_equal(&p->addrs[i], a)) {
            return true;
        }
    }
    return false;
}

size_t peer_addresses(const struct peer *p)
{
    size_t told = p->told_count < PEER_TOLD_MAX ? p->told_count : PEER_TOLD_MAX;
    return (nat_found_address(p) != NULL) + p->addr_count + told +
           (p->seen.len > 0 && !peer_is_listed_at(p, &p->seen));
}

const struct addr *peer_address(const struct peer *p, size_t i)
{
    size_t told = p->told_count < PEER_TOLD_MAX ? p->told_count : PEER_TOLD_MAX;
    const struct addr *found = nat_found_address(p);
    if (found != NULL && i-- == 0) {
        return found;
    }
    if (i < p->addr_count) {
        return &p->addrs[(p->addr_first + i) % p->addr_count];
    }
    return i < p->addr_count + told ? &p->told[i - p->addr_count] : &p->seen;
}

static void note_good(struct peer *p, const struct addr *a)
{
    for (size_t i = 0; i < p->addr_count; i++) {
        if (addr_equal(&p->addrs[i], a)) {
            p->addr_first = i;
        }
    }
}

/* --- when --- */

static uint64_t jittered_ns(uint64_t ms)
{
    /* Half fixed, half random: nodes that lost the same peer do not come back as one. */
    return ms * NS_PER_MS / 2 + rng_u64() % (ms * NS_PER_MS / 2 + 1);
}

/* A stream that outlived its session goes on as soon as the peer is back. It should wait neither for a long pause,
 * nor for the next packet of a handshake that began while the peer was away. */
static bool in_a_hurry(const struct peer *p)
{
    return p->parted_count > 0;
}

static uint64_t pause_ns(const struct peer *p, unsigned failures)
{
    uint64_t max_ms = in_a_hurry(p) ? BACKOFF_HURRY_MS : BACKOFF_MAX_MS;
    uint64_t ms = (uint64_t)BACKOFF_MIN_MS << (failures > 6 ? 6 : failures);
    return jittered_ns(ms < max_ms ? ms : max_ms);
}

static uint32_t timeout_ms(const struct peer *p, unsigned failures)
{
    unsigned shift = in_a_hurry(p) ? failures & 1 : failures > 3 ? 3 : failures;
    uint32_t ms = (uint32_t)DIAL_TIMEOUT_MIN_MS << shift;
    return ms < DIAL_TIMEOUT_MAX_MS ? ms : DIAL_TIMEOUT_MAX_MS;
}

void dial_pause(struct peer *p, bool bulk, bool stable)
{
    struct race *r = &p->race[bulk];
    if (stable) {
        r->failures = 0;
        r->next_ns = p->f->now_ns + jittered_ns(BACKOFF_MIN_MS / 2);
    } else {
        r->next_ns = p->f->now_ns + pause_ns(p, r->failures++);
    }
}

void dial_same_path(struct peer *p, bool dialled)
{
    struct race *r = &p->race[true];
    r->next_ns = p->f->now_ns + (dialled ? 0 : HEAD_START_NS);
    r->next_relayed_ns = r->next_ns + HEAD_START_NS;
}

static bool runs_direct(const struct race *r)
{
    for (size_t i = 0; i < RACE_MAX; i++) {
        if (r->direct[i] != NULL) {
            return true;
        }
    }
    return false;
}

void dial_anew(struct peer *p, bool bulk)
{
    struct race *r = &p->race[bulk];
    r->begun = runs_direct(r) ? r->begun : 0;
    r->failures = 0;
    r->next_ns = r->told_ns = 0;
}

static struct session **free_lane(struct race *r)
{
    for (size_t i = 0; i < RACE_MAX; i++) {
        if (r->direct[i] == NULL) {
            return &r->direct[i];
        }
    }
    return NULL;
}

bool dial_is_busy(const struct peer *p, bool bulk)
{
    return p->race[bulk].relayed != NULL || runs_direct(&p->race[bulk]);
}

/* How many tries a round has. */
static size_t round_length(const struct peer *p)
{
    return 2 * peer_addresses(p);
}

/* An answer means that the peer is there and slow: dialling from another port would not make it faster. */
static bool has_answer(const struct race *r)
{
    for (size_t i = 0; i < RACE_MAX; i++) {
        if (r->direct[i] != NULL && r->direct[i]->bytes_in > 0) {
            return true;
        }
    }
    return false;
}

bool fabric_stream_is_connecting(const struct fabric_stream *s)
{
    if (s->peer == NULL) {
        return false;
    }
    const struct race *r = &s->peer->race[s->bulk];
    return has_answer(r) || (r->relayed != NULL && r->relayed->bytes_in > 0);
}

/* Whether another address may be dialled at next_ns. */
static bool has_next(struct peer *p, bool bulk)
{
    struct race *r = &p->race[bulk];
    bool left = r->begun < peer_addresses(p) || (r->begun < round_length(p) && !has_answer(r));
    return left && free_lane(r) != NULL && uuid_is_nil(&p->pin) && peer_may_direct(p);
}

void dial_arm(struct peer *p)
{
    uint64_t at = UINT64_MAX;
    for (int k = 0; k < 2; k++) {
        const struct race *r = &p->race[k];
        if (!p->f->has_identity || !peer_is_wanted(p, k != 0) || peer_session(p, k != 0) != NULL) {
            continue;
        }
        if (has_next(p, k != 0) && r->next_ns < at) {
            at = r->next_ns;
        }
        if (p->f->relay.on && r->relayed == NULL && peer_is_awaited(p, k != 0) &&
            r->next_relayed_ns < at) {
            at = r->next_relayed_ns;
        }
    }
    if (at != UINT64_MAX) {
        timer_set(p->f, &p->timer, at);
    } else {
        timer_stop(p->f, &p->timer);
    }
}

/* --- failing --- */

void dial_fail_waiting(struct peer *p, bool bulk, int rc)
{
    while (!list_empty(&p->waiting[bulk])) {
        stream_end(container_of(p->waiting[bulk].next, struct fabric_stream, link), rc);
    }
}

/* told_ms > 0: the peer is there, serves others first, and said when to come again. Until then it is not dialled over
 * a relay either. */
static void direct_failed(struct peer *p, bool bulk, int rc, uint32_t told_ms)
{
    struct race *r = &p->race[bulk];
    bool silent = rc == -ERR_UNREACHABLE;
    if (told_ms > 0) {
        r->told_ns = p->f->now_ns + told_ms * NS_PER_MS;
    } else if (r->begun < peer_addresses(p) || (silent && r->begun < round_length(p))) {
        r->next_ns = p->f->now_ns;
        return;
    }
    if (runs_direct(r)) {
        return;
    }
    r->begun = 0;
    resume_refused(p, bulk, rc);
    if (r->told_ns > p->f->now_ns) {
        r->next_ns = r->next_relayed_ns = r->told_ns;
        dial_fail_waiting(p, bulk, rc);
        return;
    }
    where_ask(p);
    dial_pause(p, bulk, false);
    if (r->relayed != NULL) {
        return;
    }
    if (r->relayed_failures == 0 && peer_has_relay(p)) {
        r->next_relayed_ns = p->f->now_ns; /* the head start is over */
    } else {
        dial_fail_waiting(p, bulk, rc);
    }
}

static void relayed_failed(struct peer *p, bool bulk, int rc)
{
    struct race *r = &p->race[bulk];
    r->next_relayed_ns = p->f->now_ns + pause_ns(p, r->relayed_failures++);
    resume_refused(p, bulk, rc);
    if (!runs_direct(r) && !(bulk && p->resolving && peer_addresses(p) == 0)) {
        dial_fail_waiting(p, bulk, rc);
    }
}

void dial_ended(struct peer *p, struct session *ss, int rc)
{
    bool bulk = ss->kind == KIND_BULK;
    struct race *r = &p->race[bulk];
    for (size_t i = 0; i < RACE_MAX; i++) {
        if (r->direct[i] == ss) {
            r->direct[i] = NULL;
            if (!p->f->closing) {
                direct_failed(p, bulk, rc, rc == -ERR_RATE_LIMITED ? ss->retry_ms : 0);
            }
        }
    }
    if (r->relayed == ss) {
        r->relayed = NULL;
        if (bulk && ss->bytes_in == 0) {
            obstacles_note_silent_peer(p->f, &p->id);
        }
        if (!p->f->closing) {
            relayed_failed(p, bulk, rc);
        }
    }
}

void dial_address_lost(struct peer *p)
{
    for (int k = 0; k < 2; k++) {
        if (dial_is_busy(p, k != 0)) {
            continue;
        }
        p->race[k].begun = 0;
        if (!list_empty(&p->waiting[k]) && peer_addresses(p) == 0 && !p->resolving &&
            !peer_has_relay(p)) {
            dial_fail_waiting(p, k != 0, -ERR_UNREACHABLE);
        }
    }
}

void dial_expire_seen(struct peer *p)
{
    for (int k = 0; k < 2 && p->seen.len > 0; k++) {
        const struct session *ss = p->up[k][0];
        if (ss != NULL && !ss->path.relayed && ss->last_rx_ns > p->seen_ns) {
            p->seen_ns = ss->last_rx_ns;
        }
    }
    if (p->seen.len > 0 && p->f->now_ns - p->seen_ns > p->f->cfg.alive_ms * NS_PER_MS) {
        p->seen.len = 0;
        dial_address_lost(p);
    }
}

/* --- dialling --- */

bool peer_has_relay(struct peer *p)
{
    struct uuid hop;
    return relay_way_to(p, OVERLAY_CONTROL, &hop) == 0;
}

bool peer_is_forbidden(struct peer *p)
{
    struct uuid hop;
    return !peer_may_direct(p) && relay_way_to(p, OVERLAY_CONTROL, &hop) == -ERR_DENIED;
}

static void begin_relayed(struct peer *p, bool bulk)
{
    struct race *r = &p->race[bulk];
    struct addr to;
    path_virtual(&p->id, 0, &to);
    r->relayed = session_dial(p->f, bulk ? KIND_BULK : KIND_CONTROL, &to, p,
                              DIAL_TIMEOUT_MAX_MS / 2);
    if (r->relayed == NULL) {
        relayed_failed(p, bulk, -ERR_UNREACHABLE);
    }
}

static void dial_relayed(struct peer *p, bool bulk)
{
    struct fabric *f = p->f;
    struct race *r = &p->race[bulk];
    if (!f->relay.on || r->relayed != NULL || !peer_is_awaited(p, bulk) ||
        r->next_relayed_ns > f->now_ns) {
        return;
    }
    if (!peer_has_relay(p)) {
        r->next_relayed_ns = f->now_ns + ROUTE_AGAIN_NS;
        if (peer_is_forbidden(p)) {
            resume_refused(p, bulk, -ERR_DENIED);
            dial_fail_waiting(p, bulk, -ERR_DENIED);
        }
        return;
    }
    begin_relayed(p, bulk);
}

static void dial_direct(struct peer *p, bool bulk)
{
    struct fabric *f = p->f;
    struct race *r = &p->race[bulk];
    const uint32_t given_ms = f->relay.vtab.head_start_ms;
    const uint64_t head_start_ns = given_ms == 0 ? HEAD_START_NS : given_ms * NS_PER_MS;
    if (r->failures == 0 && r->begun == 0 && r->next_relayed_ns < f->now_ns + head_start_ns) {
        r->next_relayed_ns = f->now_ns + head_start_ns;
    }
    struct session **lane = free_lane(r);
    size_t count = peer_addresses(p);
    uint32_t patience_ms = timeout_ms(p, r->failures);
    size_t i = r->begun++;
    bool again = i >= count;
    r->next_ns = f->now_ns + (r->begun == count ? patience_ms * NS_PER_MS / 2 : HEAD_START_NS);
    const struct addr *to = peer_address(p, i % count);
    *lane = NULL;
    /* Both ends may have the same private address. */
    if (!follow_is_self(f, to) && !nat_suspends(p, to)) {
        *lane = session_dial(f, bulk ? KIND_BULK : KIND_CONTROL, to, p,
                             again ? patience_ms / 2 : patience_ms);
    }
    if (*lane == NULL) {
        direct_failed(p, bulk, -ERR_UNREACHABLE, 0);
    } else if (again) {
        endpoint_other_port(*lane);
    }
}

void peer_want(struct peer *p, bool bulk)
{
    struct fabric *f = p->f;
    if (f->closing) {
        return;
    }
    if (peer_session(p, bulk) != NULL) {
        peer_bind_waiting(p, bulk);
        return;
    }
    if (!f->has_identity) {
        return;
    }
    fabric_tick(f);
    while (has_next(p, bulk) && p->race[bulk].next_ns <= f->now_ns) {
        dial_direct(p, bulk);
    }
    dial_relayed(p, bulk);
    dial_arm(p);
}

static bool has_just_dialled(const struct race *r, uint64_t now_ns)
{
    for (size_t i = 0; i < RACE_MAX; i++) {
        if (r->direct[i] != NULL &&
            now_ns - r->direct[i]->last_rx_ns < BACKOFF_MIN_MS * NS_PER_MS) {
            return true;
        }
    }
    return false;
}

/* Not while the peer is known to be there and busy. */
static bool may_hurry(const struct peer *p)
{
    const struct race *r = &p->race[true];
    return r->told_ns <= p->f->now_ns && !has_answer(r) && !has_just_dialled(r, p->f->now_ns);
}

/* A prompt stream cannot resume in another session. */
static bool has_prompt_stream(const struct link *streams)
{
    const struct link *l = streams->next;
    while (l != streams && !container_of(l, struct fabric_stream, link)->prompt) {
        l = l->next;
    }
    return l != streams;
}

static bool may_replace(const struct session *ss)
{
    return ss == NULL || !(has_prompt_stream(&ss->streams) || has_prompt_stream(&ss->unopened));
}

void dial_beside(struct peer *p, bool relayed_too)
{
    struct race *r = &p->race[true];
    if (!may_replace(p->up[1][0]) || !may_replace(p->up[1][1])) {
        return;
    }
    if (!may_hurry(p) || (r->relayed != NULL && r->relayed->bytes_in > 0)) {
        return;
    }
    dial_stop(p, true);
    r->begun = r->begun < peer_addresses(p) ? r->begun : 0;
    if (has_next(p, true)) {
        dial_direct(p, true);
    }
    if (relayed_too && peer_has_relay(p)) {
        begin_relayed(p, true);
    }
}

void dial_hurry(struct peer *p)
{
    const struct session *ss = peer_session(p, true);
    fabric_tick(p->f);
    p->eager = true;
    if (ss != NULL && path_is_late(ss)) {
        p->race[true].begun = 0;
        dial_beside(p, ss->path.relayed);
    } else if (ss == NULL && may_hurry(p)) {
        dial_anew(p, true);
        p->race[true].begun = 0; /* beside those that still run: they send ever more seldom */
        p->race[true].next_relayed_ns = 0;
        peer_want(p, true);
    }
}

void dial_timer(struct timer *t)
{
    struct peer *p = container_of(t, struct peer, timer);
    for (int k = 0; k < 2; k++) {
        if (peer_is_wanted(p, k != 0)) {
            peer_want(p, k != 0);
        }
    }
    dial_arm(p);
}

/* --- the end of a race --- */

static bool is_nearly_up(const struct race *r)
{
    for (size_t i = 0; i < RACE_MAX; i++) {
        if (r->direct[i] != NULL && ngtcp2_conn_get_handshake_completed(r->direct[i]->conn) != 0) {
            return true;
        }
    }
    return false;
}

/* Whether ss is dropped. A direct and a relayed connection may be made at the same time. Both ends must keep the same
 * one, and that is the direct one. The dialler knows from the state of its handshake whether the other end may have
 * the direct one already. The end that accepts knows it by whether the old one still answers. */
bool dial_is_lost(struct peer *p, struct session *ss, struct session *old)
{
    if (!ss->path.relayed) {
        return false;
    }
    return ss->dialled ? is_nearly_up(&p->race[ss->kind == KIND_BULK])
                       : old != NULL && !old->path.relayed && session_answers(old);
}

static void stop_one(struct session **lane)
{
    struct session *ss = *lane;
    *lane = NULL; /* before it is closed, or it would count as failed */
    if (ss != NULL) {
        session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
    }
}

void dial_stop(struct peer *p, bool bulk)
{
    struct race *r = &p->race[bulk];
    for (size_t i = 0; i < RACE_MAX; i++) {
        stop_one(&r->direct[i]);
    }
    stop_one(&r->relayed);
}

void dial_cancel_beside(struct peer *p)
{
    struct race *r = &p->race[true];
    const bool replaces = p->up[1][1] != NULL || (p->eager && p->up[1][0] != NULL);
    const bool complete = is_nearly_up(r) ||
                          (r->relayed != NULL &&
                           ngtcp2_conn_get_handshake_completed(r->relayed->conn) != 0);
    if (replaces && !complete) {
        dial_stop(p, true);
        r->begun = 0;
    }
}

void dial_won(struct peer *p, struct session *ss)
{
    bool bulk = ss->kind == KIND_BULK;
    struct race *r = &p->race[bulk];
    r->begun = 0;
    r->relayed_failures = 0;
    obstacles_note_session(ss);
    if (!ss->dialled) {
        return; /* our own dials go on: the other end may keep one of them */
    }
    for (size_t i = 0; i < RACE_MAX; i++) {
        r->direct[i] = r->direct[i] == ss ? NULL : r->direct[i];
    }
    r->relayed = r->relayed == ss ? NULL : r->relayed;
    if (!ss->path.relayed) {
        note_good(p, &ss->who.address);
    }
    dial_stop(p, bulk);
}
