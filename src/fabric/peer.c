/* The table of peers, and the sessions with them. dial.c opens those.
 *
 * Two nodes that dial each other at once get two connections, one in each direction. Closing one at once by a rule
 * would race with restarts, because the rule may pick the one whose other end still lives. So both stay, and new
 * streams use the older one that still answers. When both have proved alive for a while, the node with the higher id
 * closes the one it dialled, once nothing uses it.
 *
 * Within one direction a new connection replaces the old one, because a dialler dials again only when it has lost the
 * old one. But a dialler that tried several ways at once may have two connections up here. It keeps one of them, and
 * we cannot know which (is_race). */
#include "fabric/fabric_impl.h"

#include "base/log.h"

#define WORKED_BYTES (1u << 20) /* replacing a session that carried this much is no failure */
#define STABLE_NS (3000 * NS_PER_MS)
#define RACE_NS (2000 * NS_PER_MS)
#define CARRIED_FOR_NS (10000 * NS_PER_MS)
#define REFUSED_PAUSE_NS (30000 * NS_PER_MS)

/* Whether a session is wanted all the time. An authority charges each refused handshake to the enrolment budget of the
 * source address, so a revoked node that retried at the overlay's pace would lock out all new hosts behind its NAT. */
static bool is_kept(const struct peer *p)
{
    return (p->keep & KEEP_USER) != 0 || (p->keep != 0 && p->f->now_ns >= p->refused_until_ns);
}

/* Whether somebody waits for a session of this kind, direct or relayed. */
bool peer_is_awaited(const struct peer *p, bool bulk)
{
    return (is_kept(p) && !bulk) || !list_empty(&p->waiting[bulk]) || !list_empty(&p->parted[bulk]);
}

/* Whether a session of this kind is of use. Besides those who wait for one, relayed packets need a direct data
 * connection with a neighbour: they go over it now, or would if another relay failed. If the connection is up by
 * then, the gap is shorter by a handshake. */
bool peer_is_wanted(const struct peer *p, bool bulk)
{
    const struct relay *r = &p->f->relay;
    return peer_is_awaited(p, bulk) ||
           (bulk && (p->carries || (p->relay != NULL && p->relay->bytes > 0) ||
                     (is_kept(p) && r->on && r->vtab.may_relay(r->vtab.data, &p->id) &&
                      !dormancy_spares_standby(p))));
}

struct peer *peer_find(struct fabric *f, const struct uuid *id)
{
    struct peer *p = NULL;
    HASH_FIND(hh, f->peers, id->b, sizeof id->b, p);
    return p;
}

struct peer *peer_get(struct fabric *f, const struct uuid *id)
{
    struct peer *p = peer_find(f, id);
    if (p != NULL) {
        return p;
    }
    p = xcalloc(1, sizeof *p);
    p->f = f;
    p->id = *id;
    p->timer.run = dial_timer;
    list_init(&p->kept);
    list_init(&p->waiting[0]);
    list_init(&p->waiting[1]);
    list_init(&p->parted[0]);
    list_init(&p->parted[1]);
    HASH_ADD(hh, f->peers, id.b, sizeof p->id.b, p);
    return p;
}

static void peer_free(struct peer *p)
{
    list_del(&p->kept);
    timer_stop(p->f, &p->timer);
    relay_peer_gone(p);
    HASH_DELETE(hh, p->f->peers, p);
    free(p);
}

bool peer_is_kept_at(const struct fabric *f, const struct addr *from)
{
    struct addr plain = *from;
    endpoint_unmap(&plain);
    for (const struct link *l = f->kept.next; l != &f->kept; l = l->next) {
        const struct peer *p = container_of(l, struct peer, kept);
        for (size_t i = 0; i < peer_addresses(p); i++) {
            if (addr_equal(peer_address(p, i), &plain)) {
                return true;
            }
        }
    }
    return false;
}

void peer_release(struct peer *p)
{
    bool used = !uuid_is_nil(&p->pin) || p->keep != 0 || p->addr_count > 0 ||
                p->waiting_count > 0 || p->parted_count > 0 || p->resolving;
    for (int k = 0; k < 2; k++) {
        used = used || p->up[k][0] != NULL || p->up[k][1] != NULL || dial_is_busy(p, k != 0);
    }
    if (!used) {
        peer_free(p);
    }
}

void peer_clear_all(struct fabric *f)
{
    struct peer *p;
    struct peer *next;
    HASH_ITER(hh, f->peers, p, next)
    {
        peer_free(p);
    }
}

void peer_kick(struct peer *p)
{
    for (int k = 0; k < 2; k++) {
        p->race[k].next_relayed_ns = 0;
        if (peer_is_wanted(p, k != 0)) {
            peer_want(p, k != 0);
        }
    }
}

void peer_kick_all(struct fabric *f)
{
    struct peer *p;
    struct peer *next;
    HASH_ITER(hh, f->peers, p, next)
    {
        peer_kick(p);
    }
}

void peer_hurry_all(struct fabric *f)
{
    struct peer *p;
    struct peer *next;
    HASH_ITER(hh, f->peers, p, next)
    {
        for (int k = 0; k < 2; k++) {
            dial_anew(p, k != 0);
        }
    }
    dormancy_wake_node(f);
    peer_kick_all(f);
}

bool session_answers(const struct session *ss)
{
    uint64_t quiet_ns = ss->f->now_ns - dormancy_silent_since(ss);
    return ss->dormancy.on || quiet_ns < fabric_idle_keepalive_ms(ss->f) * NS_PER_MS * 2;
}

bool peer_is_relay(const struct peer *p)
{
    const struct relay *r = &p->f->relay;
    return r->on && r->vtab.may_relay(r->vtab.data, &p->id);
}

bool peer_may_direct(const struct peer *p)
{
    const struct relay *r = &p->f->relay;
    return !r->on || r->vtab.may_direct == NULL || r->vtab.may_direct(r->vtab.data, &p->id);
}

bool peer_may_talk(const struct peer *p)
{
    const struct relay *r = &p->f->relay;
    return !r->on || r->vtab.may_talk == NULL || r->vtab.may_talk(r->vtab.data, &p->id);
}

bool peer_may_use(struct fabric *f, const struct uuid *id, struct blob service)
{
    const struct relay *r = &f->relay;
    return !r->on || r->vtab.may_use == NULL || r->vtab.may_use(r->vtab.data, id, service);
}

struct session *peer_session(struct peer *p, bool bulk)
{
    struct session *a = p->up[bulk][0];
    struct session *b = p->up[bulk][1];
    if (a != NULL && !a->path.relayed && !peer_may_direct(p)) {
        a = NULL; /* the other end chose its way; path_sweep moves the sessions that we opened */
    }
    if (a == NULL || b == NULL) {
        return a != NULL ? a : b;
    }
    struct session *older = a->up_ns <= b->up_ns ? a : b;
    struct session *newer = older == a ? b : a;
    return session_answers(older) || !session_answers(newer) ? older : newer;
}

void peer_bind_waiting(struct peer *p, bool bulk)
{
    struct session *ss;
    while (!list_empty(&p->waiting[bulk]) && (ss = peer_session(p, bulk)) != NULL) {
        stream_bind(container_of(p->waiting[bulk].next, struct fabric_stream, link), ss);
    }
    if (!list_empty(&p->parted[bulk]) && (ss = peer_session(p, bulk)) != NULL) {
        resume_ask(p, bulk, ss);
    }
}

/* --- telling the user --- */

struct down_event {
    struct event event;
    struct fabric *f;
    struct fabric_peer who;
    int rc;
};

static void run_down(struct event *e)
{
    struct down_event *d = container_of(e, struct down_event, event);
    struct fabric *f = d->f;
    if (!f->closing && f->cfg.session_down != NULL) {
        f->cfg.session_down(f->cfg.data, &d->who, d->rc);
    }
    free(d);
}

static void post_down(struct session *ss, int rc)
{
    struct down_event *d = xcalloc(1, sizeof *d);
    d->f = ss->f;
    d->who = ss->who;
    d->rc = rc;
    event_init(&d->event, run_down);
    event_post(ss->f, &d->event);
}

static void log_session(const struct session *ss, const char *phrase, const char *why)
{
    if (log_enabled(LOG_DEBUG)) {
        char id[UUID_TEXT_MAX];
        char addr[ADDR_TEXT_MAX];
        uuid_format(&ss->who.identity.node_id, id);
        addr_format(&ss->who.address, addr);
        log_debug(LOG_FABRIC, phrase, "peer=%s addr=%s kind=%s dialled=%d why=%s", id, addr,
                  ss->kind == KIND_BULK ? "bulk" : "control", (int)ss->dialled, why);
    }
}

/* One connection is up, so the peer is there: the other kind is dialled without waiting for the rest of its back-off. */
static void dial_the_other(struct peer *p, bool bulk)
{
    if (p->race[bulk].failures > 0 && peer_session(p, bulk) == NULL && peer_is_wanted(p, bulk)) {
        dial_anew(p, bulk);
        peer_want(p, bulk);
    }
}

/* Whether ss and `old` come from one dialler that tried several ways at once: their handshakes overlapped, or they came
 * by different ways at about the same time. A dialler that was started again would come later, and by the same way.
 * Only the start of a handshake counts, because its last packet may wait for seconds in a reconnect storm. */
static bool is_race(const struct session *old, const struct session *ss)
{
    if (old == NULL || ss->dialled || old->path.relayed || ss->path.relayed ||
        !session_answers(old)) {
        return false;
    }
    const bool same_way = addr_equal(&old->who.address, &ss->who.address) &&
                          memcmp(old->src.ip, ss->src.ip, sizeof ss->src.ip) == 0;
    return ss->begun_ns < old->up_ns + (same_way ? 0 : RACE_NS);
}

static void note_second(struct peer *p, struct session *ss)
{
    bool bulk = ss->kind == KIND_BULK;
    static const uint8_t probe[] = {OVERLAY_PADDING};
    struct session *before = p->second[bulk];
    p->second[bulk] = ss;
    (void)session_datagram(p->up[bulk][0], blob_of(probe, sizeof probe)); /* for settle_second */
    log_session(ss, "secondary session up", "-");
    if (before != NULL) {
        session_close(before, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
    }
}

/* The dialler has kept the second session, and it takes the place of the first. */
static void second_remains(struct peer *p, bool bulk)
{
    struct session *ss = p->second[bulk];
    p->second[bulk] = NULL;
    p->up[bulk][0] = ss;
    if (!bulk) {
        ss->reported = true;
        p->up_count++;
    }
}

/* Not path_is_late, because a delayed handshake makes the round trip look as long as the delay. */
static bool is_acknowledged(const struct session *ss)
{
    return !ss->path.waiting || ss->f->now_ns - ss->path.sampled_ns < RACE_NS / 2;
}

/* The dialler has closed neither session. Either it was started again, and the old session is dead, or its close was
 * lost. The session whose packets are acknowledged remains. */
static void settle_second(struct peer *p, bool bulk)
{
    struct session *old = p->up[bulk][0];
    struct session *ss = p->second[bulk];
    if (ss == NULL || p->f->now_ns - ss->up_ns < RACE_NS) {
        return;
    }
    if (old != NULL && !is_acknowledged(ss)) {
        if (is_acknowledged(old)) {
            session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
        }
        return;
    }
    second_remains(p, bulk);
    if (old != NULL) {
        session_close(old, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
    }
}

void peer_session_up(struct session *ss)
{
    struct fabric *f = ss->f;
    bool bulk = ss->kind == KIND_BULK;
    relay_note_session(ss);
    if (pki_trust_is_banned(f->cfg.trust, ss->who.identity.fingerprint) ||
        pki_trust_is_banned(f->cfg.trust, ss->who.identity.issuer_fingerprint)) {
        session_close(ss, FABRIC_CLOSE_REVOKED, -ERR_REVOKED);
        return;
    }
    ss->suspended = pki_trust_is_suspended(f->cfg.trust, ss->who.identity.fingerprint);
    if (ss->recheck_due && session_recheck(ss) != 0) {
        return;
    }
    struct peer *p = ss->peer != NULL ? ss->peer : peer_get(f, &ss->who.identity.node_id);
    ss->peer = p;
    if (!peer_may_talk(p)) {
        f->counters.sessions_denied += !ss->dialled;
        session_close(ss, FABRIC_CLOSE_POLICY, -ERR_DENIED);
        return;
    }
    dormancy_wake_peer(p);
    struct session *old = p->up[bulk][ss->dialled];
    if (dial_is_lost(p, ss, old)) {
        session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
        return;
    }
    if (is_race(old, ss)) {
        note_second(p, ss);
        return;
    }
    p->up[bulk][ss->dialled] = ss;
    /* An address from NAT traversal is valid only as long as the NATs keep its mappings. */
    const struct addr *found = nat_found_address(p);
    if (!ss->dialled && !ss->path.relayed &&
        (found == NULL || !addr_equal(found, &ss->who.address))) {
        p->seen = ss->who.address;
        p->seen_ns = f->now_ns;
    }
    dial_won(p, ss);
    log_session(ss, "session up", "-");
    bool first = false;
    if (!bulk) {
        ss->reported = true;
        first = p->up_count++ == 0;
    }
    if (old != NULL) {
        session_close(old, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
    }
    struct session *theirs = p->up[bulk][0];
    if (bulk && p->eager && ss->dialled && theirs != NULL && path_is_late(theirs)) {
        session_close(theirs, FABRIC_CLOSE_REPLACED, -ERR_CLOSED); /* dial_beside */
    }
    if (first && f->cfg.session_up != NULL) {
        f->cfg.session_up(f->cfg.data, &ss->who);
    }
    if (ss->state == SESSION_UP && ss->peer != NULL) {
        peer_bind_waiting(ss->peer, bulk);
    }
    if (!ss->path.relayed) {
        path_direct_works(ss);
        dial_the_other(p, !bulk);
    }
    if (first && ss->peer != NULL && peer_session(p, true) == NULL && peer_is_wanted(p, true)) {
        peer_want(p, true); /* dormancy_spares_standby */
    }
    nat_session_check(ss);
}

void peer_session_end(struct session *ss, int rc)
{
    struct peer *p = ss->peer;
    if (p == NULL) {
        return;
    }
    struct fabric *f = ss->f;
    bool bulk = ss->kind == KIND_BULK;
    bool was_up = ss->up_ns != 0;
    if (ss->state == SESSION_DRAINING && (rc == -ERR_REVOKED || rc == -ERR_KEY_REVOKED)) {
        p->refused_until_ns = f->now_ns + REFUSED_PAUSE_NS; /* Draining: the peer closed it. */
    }
    sweep_include_peer(p);
    nat_session_end(ss);
    dial_ended(p, ss, rc);
    if (p->second[bulk] == ss) {
        p->second[bulk] = NULL;
    } else if (p->up[bulk][ss->dialled] == ss) {
        p->up[bulk][ss->dialled] = NULL;
        if (!ss->dialled && p->second[bulk] != NULL) {
            second_remains(p, bulk);
        }
    }
    if (was_up) {
        log_session(ss, "session down", err_slug(rc));
        const bool worked = ss->replaced && ss->bytes_in + ss->bytes_out > WORKED_BYTES;
        dial_pause(p, bulk, worked || f->now_ns - ss->up_ns > STABLE_NS);
        if (worked && bulk && !ss->path.relayed) {
            dial_same_path(p, ss->dialled);
        }
    }
    if (ss->reported) {
        ss->reported = false;
        if (--p->up_count == 0) {
            post_down(ss, rc);
        }
    }
    if (relay_carrier(p, false) == NULL) {
        relay_peer_gone(p); /* packets that waited for it have no way any more */
    }
    if (!f->closing) {
        dial_arm(p);
        if (!list_empty(&p->parted[bulk]) && peer_session(p, bulk) != NULL) {
            timer_set(f, &p->timer, f->now_ns); /* its streams go on in the other session */
        }
        peer_release(p);
    }
}

/* --- two connections where one would do --- */

static bool has_eager(const struct link *streams)
{
    const struct link *l = streams->next;
    while (l != streams && !container_of(l, struct fabric_stream, link)->eager) {
        l = l->next;
    }
    return l != streams;
}

static bool has_eager_stream(const struct peer *p)
{
    bool has = has_eager(&p->waiting[1]) || has_eager(&p->parted[1]);
    for (int i = 0; i < 2 && !has; i++) {
        const struct session *ss = p->up[1][i];
        has = ss != NULL && (has_eager(&ss->streams) || has_eager(&ss->unopened));
    }
    return has;
}

/* Whether the next sweeps would find nothing to do for the peer. */
static bool may_rest(const struct peer *p)
{
    bool connected = false;
    for (int k = 0; k < 2; k++) {
        const struct session *ss = p->up[k][0] != NULL ? p->up[k][0] : p->up[k][1];
        if (p->second[k] != NULL || (p->up[k][0] != NULL && p->up[k][1] != NULL) ||
            (ss != NULL && !ss->rests)) {
            return false;
        }
        connected = connected || ss != NULL;
    }
    return !p->carries && !p->eager && p->waiting_count == 0 && p->parted_count == 0 &&
           (p->relay == NULL || p->relay->bytes == 0) && (connected || p->seen.len == 0);
}

/* May free the peer. Returns whether it rests. */
static bool sweep_peer(struct peer *p)
{
    const struct fabric *f = p->f;
    struct session *carrier = relay_carrier(p, true);
    p->carries = p->carries && carrier != NULL &&
                 f->now_ns - carrier->path.carried_ns < CARRIED_FOR_NS;
    p->eager = p->eager && has_eager_stream(p);
    if (!list_empty(&p->waiting[1]) ||
        (carrier == NULL && p->relay != NULL && p->relay->bytes > 0)) {
        dormancy_ask_for_data(p);
    }
    dial_expire_seen(p);
    settle_second(p, false);
    settle_second(p, true);
    bool our_dial_loses = memcmp(f->node_id.b, p->id.b, sizeof p->id.b) > 0;
    for (int k = 0; k < 2 && our_dial_loses; k++) {
        struct session *theirs = p->up[k][0];
        struct session *ours = p->up[k][1];
        /* A relayed session cannot replace a direct one, which may be the link to a relay. */
        if (theirs != NULL && ours != NULL && (ours->path.relayed || !theirs->path.relayed) &&
            ours->stream_count == 0 && list_empty(&ours->unopened) && session_answers(ours) &&
            session_answers(theirs) && f->now_ns - ours->up_ns > STABLE_NS &&
            f->now_ns - theirs->up_ns > STABLE_NS) {
            session_close(ours, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
        }
    }
    p->rests = may_rest(p);
    if (p->parted_count > 0) {
        resume_sweep(p);
        peer_release(p);
        return false;
    }
    return p->rests;
}

bool peer_sweep(struct fabric *f, bool full)
{
    bool all_rest = true;
    struct peer *p;
    struct peer *next;
    HASH_ITER(hh, f->peers, p, next)
    {
        if (full || !p->rests) {
            all_rest = sweep_peer(p) && all_rest;
        }
    }
    return all_rest;
}

/* --- public --- */

void fabric_peer_set(struct fabric *f, const struct uuid *id, const struct addr *addrs, size_t n)
{
    struct addr plain[PEER_ADDRS_MAX];
    if (f->closing || (f->has_identity && uuid_equal(id, &f->node_id))) {
        return;
    }
    struct peer *p = peer_get(f, id);
    n = n > PEER_ADDRS_MAX ? PEER_ADDRS_MAX : n;
    bool same = n == p->addr_count;
    for (size_t i = 0; i < n; i++) {
        plain[i] = addrs[i];
        clat_incoming(f->ep.clat, &plain[i]); /* an address from DNS64 works only on this network */
        endpoint_unmap(&plain[i]);
        same = same && addr_equal(&p->addrs[i], &plain[i]);
    }
    if (same) {
        peer_release(p);
        return;
    }
    memcpy(p->addrs, plain, n * sizeof *plain);
    p->addr_count = n;
    p->addr_first = 0;
    for (int k = 0; k < 2; k++) {
        /* A new address deserves a new try at once. */
        dial_anew(p, k != 0);
        p->race[k].begun = 0;
        if (n == 0 && !dial_is_busy(p, k != 0) && !peer_has_relay(p)) {
            dial_fail_waiting(p, k != 0, -ERR_UNREACHABLE);
        } else if (peer_is_wanted(p, k != 0)) {
            peer_want(p, k != 0);
        }
    }
    peer_release(p);
}

void fabric_peer_resolving(struct fabric *f, const struct uuid *id, bool resolving)
{
    if (f->closing || (f->has_identity && uuid_equal(id, &f->node_id))) {
        return;
    }
    struct peer *p = peer_get(f, id);
    if (!resolving && peer_addresses(p) == 0 && !dial_is_busy(p, true) && !peer_has_relay(p)) {
        dial_fail_waiting(p, true, -ERR_UNREACHABLE);
    }
    p->resolving = resolving;
    peer_release(p);
}

void fabric_peer_forget(struct fabric *f, const struct uuid *id)
{
    struct peer *p = peer_find(f, id);
    if (p == NULL || f->closing) {
        return;
    }
    p->keep = KEEP_USER; /* keeps the peer from being freed before the end of this function */
    p->addr_count = 0;
    p->seen.len = 0;
    p->told_count = 0;
    resume_end(p, -ERR_CLOSED);
    for (int k = 0; k < 2; k++) {
        dial_fail_waiting(p, k != 0, -ERR_CLOSED);
        struct session *all[3] = {p->second[k], p->up[k][0], p->up[k][1]};
        for (int i = 0; i < 3; i++) {
            if (all[i] != NULL) {
                session_close(all[i], FABRIC_CLOSE_SHUTDOWN, -ERR_CLOSED);
            }
        }
        dial_stop(p, k != 0);
    }
    p->keep = 0;
    list_del(&p->kept);
    timer_stop(f, &p->timer);
    peer_release(p);
}

static void set_keep(struct fabric *f, const struct uuid *id, unsigned who, bool keep)
{
    if (f->closing || (f->has_identity && uuid_equal(id, &f->node_id))) {
        return;
    }
    struct peer *p = keep ? peer_get(f, id) : peer_find(f, id);
    if (p == NULL) {
        return;
    }
    const unsigned before = p->keep;
    p->keep = keep ? p->keep | who : p->keep & ~who;
    if (p->keep != before) {
        sweep_include_all(f); /* dormancy depends on which peers are kept */
    }
    list_del(&p->kept);
    if ((p->keep & KEEP_USER) != 0) {
        list_add(&f->kept, &p->kept);
    }
    if (keep && is_kept(p)) {
        peer_want(p, false);
    }
    dial_arm(
        p); /* a control session may have stayed at the address to which its data connection went */
    peer_release(p);
}

void fabric_peer_keep(struct fabric *f, const struct uuid *id, bool keep)
{
    set_keep(f, id, KEEP_USER, keep);
}

void fabric_overlay_keep(struct fabric *f, const struct uuid *id, bool keep)
{
    struct peer *p = peer_find(f, id);
    if (keep && p != NULL && (p->keep & KEEP_OVERLAY) == 0) {
        dial_anew(p, false); /* the pauses between its tries are the overlay's business */
        if (p->up[0][1] != NULL && relay_carrier(p, false) == NULL) {
            path_want_direct(p->up[0][1]); /* a relayed session is no link */
        }
    }
    set_keep(f, id, KEEP_OVERLAY, keep);
}

bool fabric_peer_connected(const struct fabric *f, const struct uuid *id)
{
    struct peer *p = peer_find((struct fabric *)(uintptr_t)f, id);
    return p != NULL && peer_session(p, false) != NULL;
}

bool fabric_peer_is_direct(const struct fabric *f, const struct uuid *id)
{
    const struct peer *p = peer_find((struct fabric *)(uintptr_t)f, id);
    for (int i = 0; p != NULL && i < 2; i++) {
        if (p->up[0][i] != NULL && !p->up[0][i]->path.relayed) {
            return true;
        }
    }
    return false;
}

int fabric_datagram_send(struct fabric *f, const struct uuid *to, struct blob payload)
{
    struct peer *p = f->closing ? NULL : peer_find(f, to);
    struct session *ss = p != NULL ? relay_carrier(p, false) : NULL;
    return ss != NULL ? session_datagram(ss, payload) : -ERR_CLOSED;
}
