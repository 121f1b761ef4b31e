/* Which way a session goes.
 *
 *     direct   real addresses, the socket
 *     relayed  virtual addresses, the overlay: the node ids
 *
 * The library knows both as network paths. Moving a live session is client migration (RFC 9000 section 9), so only
 * the dialler moves it:
 *
 *     relayed --path_sweep, path_want_direct: the direct way answers a challenge--> direct (shortcut)
 *     relayed --path_tick: the same, when the relay is late or an outage ends--> direct (nat/shortcut.c)
 *     direct  --path_tick: it is suspect, and a neighbour relays--> relayed  (retreat)
 *     relayed --path_tick: it is suspect--> relayed                          (a new generation)
 *
 * A shortcut is taken only after the new way has been validated. A retreat is immediate, for there is nothing to
 * lose.
 *
 * A new generation changes only a number in our virtual address. The relays find another way by themselves, but the
 * library, whose packets were lost meanwhile, has backed off to seconds. A migration makes it discard what it learned
 * of the old way (round trip, window, packet size), and the migration's challenge brings the acknowledgement that
 * ends the back-off.
 *
 * When the direct way comes back, each session would notice only at its next probe, and those are ever further apart.
 * So the first session that hears the peer again wakes the others (path_heard). One whose window is full cannot be
 * woken. Where others depend on it (is_redialled), a new session is dialled beside it, and replaces it: a handshake knows
 * no back-off, needs no spare connection id, and also finds a peer that was started again. */
#include "fabric/fabric_impl.h"

#include "base/log.h"
#include "fabric/nat/shortcut.h"

/* Marks a virtual address, in the field for the flow label. The mark has more than 20 bits, so the kernel never gives
 * such a label. Only this file looks at it: to the library a virtual address is an address like any other. */
#define VIRTUAL_MARK 0x72617021u
#define ACTIVE_KEEPALIVE_MS 250
#define REMEASURE_NS (25 * NS_PER_MS)
#define RTT_NOISE_NS (10 * NS_PER_MS)
/* Each try takes one of seven spare connection ids, and new ones arrive only over a way that works. So the first
 * tries follow each other closely, later ones are further and further apart, and a change of routes uses some of the
 * first. */
#define RETREAT_AGAIN_NS (300 * NS_PER_MS)
#define RETREATS_NEAR 4
#define RETREAT_MAX_SHIFT 3
#define REDIAL_NS (250 * NS_PER_MS)
/* A longer round trip may be the time for which the peer was frozen, unless the shortest one was longer, too. */
#define REDIAL_RTT_NS (100 * NS_PER_MS)
/* A link has become slower when so many consecutive samples, over so long, show it. A frozen peer's answers come at once. */
#define SLOWER_SAMPLES 4
#define SLOWER_FOR_NS (3000 * NS_PER_MS)
#define REDIAL_AGE_NS (1000 * NS_PER_MS)
#define WAITED_MIN_NS (100 * NS_PER_MS)
#define CARRIED_FOR_NS (10000 * NS_PER_MS)
#define ACTIVE_FOR_NS (3000 * NS_PER_MS)
#define STABLE_NS (60000 * NS_PER_MS)

void path_virtual(const struct uuid *id, uint8_t generation, struct addr *ret)
{
    struct sockaddr_in6 in6 = {
        .sin6_family = AF_INET6, .sin6_port = htons(generation), .sin6_flowinfo = VIRTUAL_MARK};
    memcpy(in6.sin6_addr.s6_addr, id->b, sizeof id->b);
    *ret = (struct addr){.len = sizeof in6};
    memcpy(&ret->ss, &in6, sizeof in6);
}

static struct sockaddr_in6 virtual_of(const void *sockaddr)
{
    struct sockaddr_in6 in6;
    memcpy(&in6, sockaddr, sizeof in6);
    return in6;
}

bool path_is_virtual(const void *sockaddr)
{
    sa_family_t family;
    /* On macOS, a length byte precedes the family. */
    memcpy(&family, (const char *)sockaddr + offsetof(struct sockaddr, sa_family), sizeof family);
    return family == AF_INET6 && virtual_of(sockaddr).sin6_flowinfo == VIRTUAL_MARK;
}

void path_virtual_id(const void *sockaddr, struct uuid *ret)
{
    struct sockaddr_in6 in6 = virtual_of(sockaddr);
    memcpy(ret->b, in6.sin6_addr.s6_addr, sizeof ret->b);
}

uint8_t path_virtual_generation(const void *sockaddr)
{
    return (uint8_t)ntohs(virtual_of(sockaddr).sin6_port);
}

static void fill(struct session *ss, const struct addr *remote, uint8_t generation,
                 ngtcp2_path_storage *ps)
{
    const ngtcp2_sockaddr *to = (const ngtcp2_sockaddr *)&remote->ss;
    if (!path_is_virtual(to)) {
        const struct addr *own = &ss->f->ep.local;
        ngtcp2_path_storage_init(ps, (const ngtcp2_sockaddr *)&own->ss, own->len, to, remote->len,
                                 NULL);
        return;
    }
    struct addr local;
    path_virtual(&ss->f->node_id, generation, &local);
    ngtcp2_path_storage_init(ps, (const ngtcp2_sockaddr *)&local.ss, local.len, to, remote->len,
                             NULL);
}

void path_fill(struct session *ss, const struct addr *remote, ngtcp2_path_storage *ps)
{
    fill(ss, remote, ss->path.generation, ps);
}

static void run_direct_works(struct event *e);

void path_init(struct session *ss, const struct addr *remote)
{
    struct path_state *p = &ss->path;
    list_init(&p->parked);
    list_init(&p->opening);
    event_init(&ss->direct_event, run_direct_works);
    p->keepalive_ms = fabric_idle_keepalive_ms(ss->f);
    p->since_ns = p->progress_ns = ss->f->now_ns;
    p->relayed = path_is_virtual(&remote->ss);
    if (p->relayed) {
        path_virtual_id(&remote->ss, &p->remote);
        shortcut_schedule(ss);
    }
}

void path_log(const struct session *ss, const char *phrase)
{
    if (!log_enabled(LOG_DEBUG)) {
        return;
    }
    const struct path_state *p = &ss->path;
    ngtcp2_conn_info ci;
    char id[UUID_TEXT_MAX];
    char via[UUID_TEXT_MAX];
    ngtcp2_conn_get_conn_info(ss->conn, &ci);
    uuid_format(&ss->who.identity.node_id, id);
    uuid_format(&p->via, via);
    log_debug(LOG_FABRIC, phrase,
              "peer=%s kind=%s dialled=%d relayed=%d via=%s generation=%u heard_ms=%llu "
              "progress_ms=%llu pto_ms=%llu rtt_us=%llu in_flight=%llu",
              id, ss->kind == KIND_BULK ? "bulk" : "control", (int)ss->dialled, (int)p->relayed,
              via, p->generation,
              (unsigned long long)((ss->f->now_ns - ss->last_rx_ns) / NS_PER_MS),
              (unsigned long long)((ss->f->now_ns - p->progress_ns) / NS_PER_MS),
              (unsigned long long)(ngtcp2_conn_get_pto(ss->conn) / NS_PER_MS),
              (unsigned long long)(ci.smoothed_rtt / 1000), (unsigned long long)ci.bytes_in_flight);
}

void path_address(const struct session *ss, struct addr *ret)
{
    const ngtcp2_addr *remote = &ngtcp2_conn_get_path(ss->conn)->remote;
    *ret = (struct addr){.len = remote->addrlen};
    memcpy(&ret->ss, remote->addr, (size_t)remote->addrlen);
    endpoint_unmap(ret);
}

static bool judges_paths(const struct session *ss)
{
    return ss->f->relay.on && ss->state == SESSION_UP && ss->kind != KIND_ENROLL;
}

/* Only the end that dialled tests an idle connection: the other end hears the test and answers it. Where the dialler
 * may be dormant, the other end sends a test of its own when the dialler's is late. */
void path_keepalive(struct session *ss)
{
    const struct path_state *p = &ss->path;
    bool idle = !p->remeasuring && p->keepalive_ms > ACTIVE_KEEPALIVE_MS;
    uint64_t after_ns = p->remeasuring ? REMEASURE_NS : p->keepalive_ms * NS_PER_MS;
    if (idle && !ss->dialled) {
        after_ns = dormancy_is_possible(ss) ? after_ns + after_ns / 4 : UINT64_MAX;
    }
    ngtcp2_conn_set_keep_alive_timeout(ss->conn, after_ns);
    session_dirty(ss);
}

/* An end that was frozen, or has just started, answers late what lay in its socket. The library takes that delay for
 * the round trip, forgets an eighth of it with each later answer, and spreads what it sends over that time. Relayed
 * packets that suddenly have to go this way would wait for 0.1 to 0.5 s each time. An idle connection gets few
 * answers, so it asks for more until the measured round trip is right. */
static void remeasure(struct session *ss, const ngtcp2_conn_info *ci)
{
    struct path_state *p = &ss->path;
    bool eager = ss->peer != NULL && ss->peer->eager;
    bool carries = ss->kind == KIND_BULK && (!p->relayed || eager) && judges_paths(ss);
    bool wrong = carries && ci->smoothed_rtt > 2 * ci->latest_rtt + RTT_NOISE_NS;
    if (wrong != p->remeasuring) {
        p->remeasuring = wrong;
        path_keepalive(ss);
    }
}

void path_note_use(struct session *ss, const struct fabric_stream *s)
{
    if (s->state != STREAM_HEADER && !s->routine) {
        ss->path.active_ns = ss->f->now_ns;
        dormancy_note_use(ss);
    }
}

/* Ten thousand idle subscriptions must not cost an authority forty thousand packets a second. But when a connection
 * in use dies, that must be noticed soon, from its first packet on. */
static void choose_keepalive(struct session *ss)
{
    const struct fabric *f = ss->f;
    struct path_state *p = &ss->path;
    bool busy = (p->carried_ns != 0 && f->now_ns - p->carried_ns < CARRIED_FOR_NS) ||
                (p->active_ns != 0 && f->now_ns - p->active_ns < ACTIVE_FOR_NS);
    uint32_t keepalive_ms = ss->dormancy.on ? DORMANT_KEEPALIVE_MS : fabric_idle_keepalive_ms(f);
    if (busy && keepalive_ms > ACTIVE_KEEPALIVE_MS) {
        keepalive_ms = ACTIVE_KEEPALIVE_MS;
    }
    if (keepalive_ms != p->keepalive_ms) {
        p->keepalive_ms = keepalive_ms;
        p->since_ns = f->now_ns;
        path_keepalive(ss);
    }
}

static void note_round_trip(struct path_state *p, uint64_t rtt_ns, uint64_t now_ns)
{
    p->sample_ns = rtt_ns;
    p->sampled_ns = now_ns;
    p->least_ns = p->least_ns == 0 || rtt_ns < p->least_ns ? rtt_ns : p->least_ns;
    if (rtt_ns <= 2 * p->least_ns + RTT_NOISE_NS) {
        p->slower.count = 0;
        return;
    }
    if (p->slower.count++ == 0) {
        p->slower.since_ns = now_ns;
        p->slower.least_ns = rtt_ns;
    }
    p->slower.least_ns = rtt_ns < p->slower.least_ns ? rtt_ns : p->slower.least_ns;
    if (p->slower.count >= SLOWER_SAMPLES && now_ns - p->slower.since_ns >= SLOWER_FOR_NS) {
        p->least_ns = p->slower.least_ns;
        p->slower.count = 0;
    }
}

void path_settle(struct session *ss)
{
    struct path_state *p = &ss->path;
    const ngtcp2_path *now = ngtcp2_conn_get_path(ss->conn);
    bool relayed = path_is_virtual(now->remote.addr);
    if (relayed != p->relayed) {
        struct fabric_overlay_counters *c = &ss->f->relay.counters;
        *(relayed ? &c->moved_to_relay : &c->moved_to_direct) += 1;
        relay_note_session(ss);
        sweep_include_session(ss);
        p->relayed = relayed;
        p->was_direct = true;
        p->since_ns = ss->f->now_ns;
        p->via = UUID_NIL;
        list_del(&p->parked);
        if (relayed) {
            path_virtual_id(now->remote.addr, &p->remote);
            shortcut_schedule(ss);
        } else {
            path_direct_works(ss);
        }
        /* Acknowledgements of the old way say nothing about the new one. */
        p->progress_ns = ss->f->now_ns;
    }
    /* A relayed session is watched as well. The routes should move before it is suspect, but when the news of that
     * are lost, silence is the only sign. */
    if (p->keepalive_ms > ACTIVE_KEEPALIVE_MS && judges_paths(ss)) {
        choose_keepalive(ss);
    }
    ngtcp2_conn_info ci;
    ngtcp2_conn_get_conn_info(ss->conn, &ci);
    if (ci.bytes_in_flight == 0 || !p->waiting) {
        p->progress_ns = ss->f->now_ns;
    }
    p->waiting = ci.bytes_in_flight > 0;
    if (ci.latest_rtt != 0 && ci.latest_rtt != p->sample_ns) {
        note_round_trip(p, ci.latest_rtt, ss->f->now_ns);
        bulk_limit_sample(&ss->senders.bulk_limit, ci.latest_rtt, path_shortest_round_trip_ns(ss),
                          ci.bytes_in_flight, ss->f->now_ns);
        refit_note_sample(ss);
        shortcut_note_acknowledgement(ss);
    }
    remeasure(ss, &ci);
}

/* The library's value follows a migration at once. The session's own follows a path that has become slower. */
uint64_t path_shortest_round_trip_ns(const struct session *ss)
{
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(ss->conn, &info);
    return info.min_rtt > ss->path.least_ns ? info.min_rtt : ss->path.least_ns;
}

/* Returns the round-trip time of a slow link, and 0 for a link that is fast enough for the fixed intervals. */
static uint64_t slow_rtt_ns(const struct session *ss)
{
    return ss->path.least_ns > REDIAL_RTT_NS ? ss->path.least_ns : 0;
}

static uint64_t round_trip_ns(const struct session *ss, uint64_t at_most_ns)
{
    ngtcp2_conn_info ci;
    ngtcp2_conn_get_conn_info(ss->conn, &ci);
    if (ci.smoothed_rtt < slow_rtt_ns(ss)) {
        return slow_rtt_ns(ss); /* after a migration, the library starts from a low guess */
    }
    at_most_ns = ss->path.least_ns > at_most_ns ? ss->path.least_ns : at_most_ns;
    return ci.smoothed_rtt < at_most_ns ? ci.smoothed_rtt : at_most_ns;
}

/* The time at which silence since `from_ns` has lasted too long, on a way with this round trip. */
static uint64_t too_long_by(const struct session *ss, uint64_t from_ns, uint64_t rtt_ns)
{
    const struct path_state *p = &ss->path;
    from_ns = from_ns > p->since_ns ? from_ns : p->since_ns;
    /* While this process did not run, answers were lying in the socket, so that time is not counted. Silence before
     * and after it is. */
    return from_ns + fabric_slept_since(ss->f, from_ns) + 2 * p->keepalive_ms * NS_PER_MS +
           ss->f->suspect_margin_ns + 3 * rtt_ns;
}

static uint64_t too_long(const struct session *ss, uint64_t from_ns)
{
    return too_long_by(ss, from_ns, round_trip_ns(ss, UINT64_MAX));
}

/* Unlike progress, it counts keep-alives. On a slow line one of them is always under way. */
static uint64_t unanswered_since(const struct session *ss)
{
    const struct path_state *p = &ss->path;
    return p->sampled_ns > p->progress_ns ? p->sampled_ns : p->progress_ns;
}

/* Keep-alives overlap on a slow link, so a healthy session is never without packets in flight. Their acknowledgements
 * must count as progress there. */
static uint64_t last_progress_ns(const struct session *ss)
{
    return slow_rtt_ns(ss) != 0 ? unanswered_since(ss) : ss->path.progress_ns;
}

static uint64_t suspect_at(const struct session *ss)
{
    uint64_t progress_ns = last_progress_ns(ss);
    return too_long(ss, ss->last_rx_ns < progress_ns ? ss->last_rx_ns : progress_ns);
}

bool path_is_suspect(const struct session *ss)
{
    return ss->f->now_ns >= suspect_at(ss);
}

bool path_is_stalled(const struct session *ss)
{
    return ss->f->now_ns >= too_long(ss, last_progress_ns(ss));
}

uint64_t path_late_at(const struct session *ss)
{
    if (!ss->path.waiting) {
        return UINT64_MAX;
    }
    return unanswered_since(ss) + WAITED_MIN_NS + 2 * round_trip_ns(ss, REDIAL_RTT_NS);
}

bool path_is_late(const struct session *ss)
{
    return ss->f->now_ns > path_late_at(ss);
}

static bool may_move(const struct session *ss)
{
    return ss->f->relay.on && ss->state == SESSION_UP && ss->dialled && ss->peer != NULL &&
           ss->kind != KIND_ENROLL;
}

/* The time at which a session that waits for an acknowledgement follows the routes, which have moved. */
static uint64_t follow_at(const struct session *ss)
{
    const struct path_state *p = &ss->path;
    uint64_t from_ns = p->progress_ns > p->since_ns ? p->progress_ns : p->since_ns;
    uint64_t patience_ns = 2 * ngtcp2_conn_get_pto(ss->conn);
    const uint64_t least_wait_ns = WAITED_MIN_NS + slow_rtt_ns(ss);
    patience_ns = patience_ns > least_wait_ns ? patience_ns : least_wait_ns;
    uint64_t at_ns = from_ns + fabric_slept_since(ss->f, from_ns) + patience_ns;
    uint64_t again_ns = p->tried_ns > p->progress_ns ? p->tried_ns + least_wait_ns : 0;
    return at_ns > again_ns ? at_ns : again_ns;
}

/* Whether a new session is better than this one, once it is suspect. The data connection with a neighbour must not stay relayed
 * while the neighbour is there: the routes would lead over a link that takes nothing. */
static bool is_redialled(const struct session *ss)
{
    const struct peer *peer = ss->peer;
    if (ss->kind != KIND_BULK || ss->state != SESSION_UP || peer == NULL) {
        return false;
    }
    return peer->eager || (ss->dialled && ss->f->now_ns - ss->up_ns > REDIAL_AGE_NS &&
                           ((peer->keep & KEEP_OVERLAY) != 0 || ss->path.carried_ns != 0));
}

static uint64_t redial_at(const struct session *ss)
{
    if (!is_redialled(ss)) {
        return UINT64_MAX;
    }
    uint64_t from_ns = unanswered_since(ss);
    from_ns = ss->last_rx_ns < from_ns ? ss->last_rx_ns : from_ns;
    uint64_t at = too_long_by(ss, from_ns, round_trip_ns(ss, REDIAL_RTT_NS));
    return at > ss->path.redial_at_ns ? at : ss->path.redial_at_ns;
}

/* A stream that is `prompt` would end with it, and somebody's page with that. */
bool path_streams_can_resume(const struct session *ss)
{
    const struct link *l = ss->streams.next;
    while (l != &ss->streams && container_of(l, struct fabric_stream, link)->lasting != NULL) {
        l = l->next;
    }
    return l == &ss->streams;
}

static void redial(struct session *ss)
{
    const struct session *control = relay_carrier(ss->peer, false);
    const struct session *ours = ss->peer->up[1][1];
    const bool is_there = control != NULL && ss->f->now_ns < too_long(control, control->last_rx_ns);
    ss->path.redial_at_ns = ss->f->now_ns + REDIAL_NS + slow_rtt_ns(ss);
    if ((ours == NULL || ours == ss) &&
        (ss->peer->eager || (is_there && path_streams_can_resume(ss)))) {
        dial_beside(ss->peer, ss->peer->eager && ss->path.relayed);
    }
}

uint64_t path_deadline(const struct session *ss)
{
    const uint64_t redial_ns = redial_at(ss);
    if (!may_move(ss)) {
        return redial_ns;
    }
    uint64_t at = suspect_at(ss);
    at = at > ss->path.retreat_at_ns ? at : ss->path.retreat_at_ns;
    at = at < redial_ns ? at : redial_ns;
    const uint64_t early_ns = shortcut_early_at(ss);
    at = at < early_ns ? at : early_ns;
    uint64_t follow_ns = ss->path.routes_ns != 0 ? follow_at(ss) : UINT64_MAX;
    return at < follow_ns ? at : follow_ns;
}

static enum overlay_class class_of(const struct session *ss)
{
    return ss->kind == KIND_BULK ? OVERLAY_BULK : OVERLAY_CONTROL;
}

uint64_t path_retreat_pause_ns(unsigned tries)
{
    unsigned shift = tries > RETREATS_NEAR ? tries - RETREATS_NEAR : 0;
    return RETREAT_AGAIN_NS << (shift < RETREAT_MAX_SHIFT ? shift : RETREAT_MAX_SHIFT);
}

static bool move_to_relay(struct session *ss)
{
    struct path_state *p = &ss->path;
    struct addr remote;
    ngtcp2_path_storage ps;
    path_virtual(&ss->peer->id, 0, &remote);
    uint8_t generation = (uint8_t)(p->generation + 1);
    fill(ss, &remote, generation, &ps);
    if (ngtcp2_conn_initiate_immediate_migration(ss->conn, &ps.path, ss->f->now_ns) != 0) {
        return false; /* no spare connection id, or not confirmed: later */
    }
    p->generation = generation;
    p->tries = p->progress_ns > p->tried_ns ? 1 : p->tries + 1;
    p->tried_ns = ss->f->now_ns;
    p->retreat_at_ns = ss->f->now_ns + path_retreat_pause_ns(p->tries) + slow_rtt_ns(ss);
    if (!p->relayed) {
        path_settle(ss);
    } /* else there is no better way yet, and the session stays suspect */
    session_dirty(ss);
    return true;
}

bool path_leave_direct(struct session *ss)
{
    return may_move(ss) && !ss->path.relayed && move_to_relay(ss);
}

/* Runs when the session has waited long enough: nothing was acknowledged since the routes moved. */
static void follow_routes(struct session *ss)
{
    struct path_state *p = &ss->path;
    struct uuid hop;
    bool tried = p->tried_ns > p->progress_ns; /* and not answered so far */
    if (p->progress_ns > p->routes_ns || (tried && p->tries >= RETREATS_NEAR)) {
        p->routes_ns = 0;
    } else if (ss->f->now_ns >= follow_at(ss)) {
        p->routes_ns = 0;
        bool moved = relay_way_to(ss->peer, class_of(ss), &hop) == 0 && move_to_relay(ss);
        path_log(ss, moved ? "session migrating after a route change" : "session cannot migrate");
    }
}

void path_tick(struct session *ss)
{
    struct fabric *f = ss->f;
    struct path_state *p = &ss->path;
    struct uuid hop;
    if (ss->rests && path_is_late(ss)) {
        sweep_include_session(ss);
    }
    if (f->now_ns >= redial_at(ss)) {
        redial(ss);
    }
    if (may_move(ss) && f->now_ns >= shortcut_early_at(ss)) {
        shortcut_try_early(ss);
    }
    if (p->routes_ns != 0 && may_move(ss)) {
        follow_routes(ss);
    }
    if (!may_move(ss) || f->now_ns < p->retreat_at_ns || !path_is_suspect(ss)) {
        return;
    }
    p->retreat_at_ns = f->now_ns + RETREAT_AGAIN_NS;
    const bool has_relay = relay_way_to(ss->peer, class_of(ss), &hop) == 0;
    if (!has_relay || p->relayed) {
        p->outage = OUTAGE_ONGOING;
    }
    if (!has_relay) {
        path_log(ss, "session is unresponsive and has no alternative path");
        return;
    }
    bool was_direct = !p->relayed;
    bool moved = move_to_relay(ss);
    path_log(ss, moved ? "session is unresponsive, migrating to a relay"
                       : "session is unresponsive and cannot migrate");
    if (moved && was_direct) {
        /* A way that has just failed is not tried again at once, and one that fails often is tried rarely. */
        p->shortcut_failures++;
        shortcut_schedule(ss);
        if (is_redialled(ss) &&
            f->now_ns >= p->redial_at_ns) { /* relayed, it is not suspect again */
            redial(ss);
        }
    }
}

void path_routes_moved(struct session *ss)
{
    if (may_move(ss) && ss->path.relayed && ss->path.waiting) {
        ss->path.routes_ns = ss->f->now_ns;
        follow_routes(ss);
        session_arm(ss);
    }
}

/* Relayed packets for a neighbour go over its control and its data connection, so the link is whole only when both
 * are direct. When one becomes direct, the other tries at once instead of waiting for its next sweep. */
static void run_direct_works(struct event *e)
{
    struct session *ss = container_of(e, struct session, direct_event);
    nat_session_check(ss);
    for (size_t i = 0; ss->peer != NULL && i < 4; i++) {
        struct session *other = ss->peer->up[i / 2][i % 2];
        if (other != NULL && other != ss && other->path.relayed) {
            other->path.shortcut_at_ns = ss->f->now_ns;
            path_want_direct(other);
        }
    }
}

void path_heard(struct session *ss, bool relayed)
{
    static const uint8_t anything[] = {OVERLAY_PADDING};
    const uint64_t now_ns = ss->f->now_ns;
    if (relayed || now_ns - ss->last_rx_ns < ACTIVE_KEEPALIVE_MS * NS_PER_MS || !judges_paths(ss) ||
        ss->peer == NULL || now_ns < too_long(ss, ss->last_rx_ns)) {
        return;
    }
    for (size_t i = 0; i < 4; i++) {
        struct session *other = ss->peer->up[i / 2][i % 2];
        if (other != NULL && other != ss && !other->path.relayed && other->path.waiting) {
            (void)session_datagram(other, blob_of(anything, sizeof anything));
        }
    }
    path_direct_works(ss);
}

void path_direct_works(struct session *ss)
{
    if (ss->state == SESSION_UP && ss->peer != NULL) {
        event_post(ss->f, &ss->direct_event);
    }
}

void path_want_direct(struct session *ss)
{
    if (may_move(ss) && ss->path.relayed && uuid_is_nil(&ss->peer->pin)) {
        fabric_tick(ss->f);
        shortcut_try(ss);
    }
}

void path_came(struct session *ss, const struct relay_arrival *now)
{
    struct path_state *p = &ss->path;
    /* A packet that the dialler sent before it changed its way may arrive after packets that came the new way. */
    bool late = now->class == p->came.class && now->sequence < p->came.sequence;
    if (late && !uuid_equal(&p->came.by, &p->shunned)) {
        return;
    }
    if (!uuid_equal(&p->came.by, &now->by)) {
        p->shunned = UUID_NIL;
        if (!ss->dialled) {
            p->since_ns =
                ss->f->now_ns; /* nothing that could have been acknowledged has gone this way yet */
        }
    }
    p->came = *now;
}

void path_validated(struct session *ss, const ngtcp2_path *path, bool ok)
{
    path_log(ss, ok ? "path validated" : "path validation failed");
    if (ss->dialled && ok && !path_is_virtual(path->remote.addr)) {
        ss->path.since_ns = ss->f->now_ns;
    }
}

void path_sweep(struct session *ss)
{
    struct fabric *f = ss->f;
    struct path_state *p = &ss->path;
    if (!judges_paths(ss)) {
        return;
    }
    if (relay_pending(ss)) {
        session_dirty(
            ss); /* the size of its packets may have become known just because time has passed */
    }
    choose_keepalive(ss);
    if (!p->relayed && f->now_ns - p->since_ns > STABLE_NS) {
        p->shortcut_failures = 0;
    }
    if (ss->peer != NULL && !peer_may_talk(ss->peer)) {
        f->counters.sessions_denied += !ss->dialled;
        session_close(ss, FABRIC_CLOSE_POLICY, -ERR_DENIED);
    } else if (may_move(ss) && peer_is_forbidden(ss->peer)) {
        session_close(ss, FABRIC_CLOSE_SHUTDOWN, -ERR_DENIED);
    } else if (may_move(ss) && (!uuid_is_nil(&ss->peer->pin) || !peer_may_direct(ss->peer))) {
        (void)path_leave_direct(ss);
    } else if (may_move(ss) && p->relayed && f->now_ns >= p->shortcut_at_ns) {
        shortcut_try(ss);
    }
}

/* Whether packets to the peer may be lost elsewhere than in our own queues; the session then uses BBR, else CUBIC. CUBIC takes
 * each loss for a full line, and reaches a tenth of what Wi-Fi can carry; BBR goes by what arrives, but costs more. */
bool path_is_far(const struct peer *p)
{
    for (int i = 0; i < 4; i++) {
        const struct session *ss = p->up[i / 2][i % 2];
        ngtcp2_conn_info info;
        if (ss != NULL) {
            ngtcp2_conn_get_conn_info(ss->conn, &info);
            return info.min_rtt >= NEAR_RTT_NS || p->refit.is_distant;
        }
    }
    return true;
}
