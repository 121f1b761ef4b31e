/* Dormant sessions.
 *
 * A node with limits.crowded_sessions or more sessions says so in the handshake of each further one. Such a session is
 * dormant while it is direct and carries only routine streams: the dialler sends a keep-alive after 20 s of silence, and
 * each end gives the session up after 30 s. Each end decides for itself, and an end that is awake sends its own
 * keep-alives, so the two ends need not agree. An end wakes
 *
 * - when the session is used;
 * - when one of its packets is not acknowledged, so that a heartbeat finds a dead authority (but see only_serves);
 * - when its node is in use and depends on the peer. Such a node must hear of revocations, and needs its relays, as
 *   soon as in a small cluster;
 * - when the peer opens another session, because the peer may have restarted.
 *
 * An idle node also closes the connections to relays that it does not need.
 *
 * The first sessions of a node would cost as much as thousands of dormant ones. Far above the threshold, the node
 * therefore invites their peers to become dormant too. */
#include "fabric/fabric_impl.h"

#include "fabric/in_use.h"

/* The library's idle timeout is only a backstop, so the last digit is free to carry a signal. */
#define OFFER_MS 60001
#define OFFER_CROWDED_MS 60002
#define IN_USE_NS (10000 * NS_PER_MS)
#define UNANSWERED_NS (500 * NS_PER_MS)
#define STREAMS_OWED_MAX 64U
#define INVITE_FACTOR 4 /* times limits.crowded_sessions */
#define INVITATIONS_MAX 5

/* Padding with exactly this content asks the dialler to wake. */
static const uint8_t wake_up[] = {OVERLAY_PADDING, 1};
/* The sender has become crowded since the handshake, and the answer to that. */
static const uint8_t invite[] = {OVERLAY_PADDING, 2};
static const uint8_t agree[] = {OVERLAY_PADDING, 3};

static bool is_recent(const struct fabric *f, uint64_t at_ns)
{
    return at_ns != 0 && f->now_ns - at_ns < IN_USE_NS;
}

/* Other handshakes count, because a whole fleet dials a restarted relay before its first sessions are up. */
static bool is_crowded(const struct session *ss)
{
    const struct fabric *f = ss->f;
    return f->counters.sessions + f->half_open - ss->half_open >= f->cfg.limits.crowded_sessions;
}

uint64_t dormancy_offer_ms(struct session *ss)
{
    const uint64_t backstop_ms = ss->f->cfg.dead_ms * 2ULL;
    if (backstop_ms > DORMANT_DEAD_MS) {
        return backstop_ms;
    }
    ss->dormancy.crowded = is_crowded(ss);
    return ss->dormancy.crowded ? OFFER_CROWDED_MS : OFFER_MS;
}

uint64_t dormancy_silent_since(const struct session *ss)
{
    return ss->dormancy.woke_ns > ss->last_rx_ns ? ss->dormancy.woke_ns : ss->last_rx_ns;
}

static void grant_owed_streams(struct session *ss)
{
    if (ss->dormancy.streams_owed > 0) {
        ngtcp2_conn_extend_max_streams_bidi(ss->conn, ss->dormancy.streams_owed);
        ss->dormancy.streams_owed = 0;
        session_dirty(ss);
    }
}

/* A MAX_STREAMS frame after each heartbeat, with its acknowledgements, would double the packets of an idle node. A dormant
 * session therefore collects the credit, up to a small part of the limit, and grants it at the latest when it wakes. */
void dormancy_return_stream(struct session *ss)
{
    const unsigned owed = ++ss->dormancy.streams_owed;
    if (!ss->dormancy.on || owed >= STREAMS_OWED_MAX ||
        owed >= ss->f->cfg.limits.streams_per_session / 8) {
        grant_owed_streams(ss);
    }
}

static void set_dormant(struct session *ss, bool on)
{
    if (on != ss->dormancy.on) {
        grant_owed_streams(ss);
        sweep_include_session(ss);
        ss->dormancy.on = on;
        ss->dormancy.woke_ns = on ? 0 : ss->f->now_ns;
        ss->path.since_ns = ss->f->now_ns;
        ss->path.keepalive_ms = on ? DORMANT_KEEPALIVE_MS : fabric_idle_keepalive_ms(ss->f);
        path_keepalive(ss);
    }
}

/* Whether this end is an authority or relay that does not depend on the peer. Such an end stays dormant when acknowledgements are
 * late, as they are under overload. If it closed the session, the peer would miss configurations until its next heartbeat. */
static bool only_serves(const struct session *ss)
{
    return !ss->dialled && !ss->dormancy.peer_crowded && !ss->who.identity.authority &&
           (ss->peer == NULL || ss->peer->keep == 0);
}

static bool is_unanswered(const struct session *ss)
{
    const struct path_state *p = &ss->path;
    const uint64_t since_ns = p->progress_ns > ss->last_rx_ns ? p->progress_ns : ss->last_rx_ns;
    return p->waiting && ss->f->now_ns - since_ns > UNANSWERED_NS + p->least_ns && !only_serves(ss);
}

/* Whether this node depends on the peer. The routine streams of a crowded node's own subscribers do not count. */
static bool is_needed(const struct session *ss)
{
    return (ss->dormancy.peer_crowded && ss->stream_count > 0) || ss->who.identity.authority ||
           (ss->peer != NULL && ss->peer->keep != 0);
}

static void decide(struct session *ss)
{
    const struct fabric *f = ss->f;
    const struct session_dormancy *d = &ss->dormancy;
    /* A session whose peer has been silent since it woke stays awake until the peer answers or is given up. */
    if (d->allowed && ss->state == SESSION_UP && (d->on || d->woke_ns <= ss->last_rx_ns)) {
        set_dormant(ss, !ss->path.relayed && !is_recent(f, d->used_ns) && !is_unanswered(ss) &&
                            !(is_recent(f, f->used_ns) && is_needed(ss)));
    }
}

static uint64_t offer_of(const ngtcp2_transport_params *params)
{
    return params != NULL ? params->max_idle_timeout / NS_PER_MS : 0;
}

static bool is_offer(uint64_t ms)
{
    return ms == OFFER_MS || ms == OFFER_CROWDED_MS;
}

static bool is_supported(const struct session *ss)
{
    return ss->kind != KIND_ENROLL &&
           is_offer(offer_of(ngtcp2_conn_get_local_transport_params(ss->conn))) &&
           is_offer(offer_of(ngtcp2_conn_get_remote_transport_params(ss->conn)));
}

void dormancy_begin(struct session *ss)
{
    struct session_dormancy *d = &ss->dormancy;
    d->peer_crowded = offer_of(ngtcp2_conn_get_remote_transport_params(ss->conn)) ==
                      OFFER_CROWDED_MS;
    d->allowed = (d->crowded || d->peer_crowded) && is_supported(ss);
    ss->f->has_crowded_peer = ss->f->has_crowded_peer || d->peer_crowded;
}

bool dormancy_is_possible(const struct session *ss)
{
    return ss->dormancy.allowed || ss->dormancy.invitations > 0;
}

/* --- use --- */

static void on_wake(struct event *e)
{
    struct fabric *f = container_of(e, struct fabric, wake_event);
    if (f->closing) {
        return;
    }
    for (struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        struct session *ss = container_of(l, struct session, link);
        if (ss->dormancy.peer_crowded) {
            decide(ss);
            relay_note_session(ss);
        }
    }
    peer_kick_all(f); /* dials the standby data connections */
}

void dormancy_init(struct fabric *f)
{
    event_init(&f->wake_event, on_wake);
}

void dormancy_wake_node(struct fabric *f)
{
    if (!is_recent(f, f->used_ns)) {
        sweep_include_all(f);
        if (f->has_crowded_peer) {
            event_post(f, &f->wake_event);
        }
    }
    f->used_ns = f->now_ns;
}

void fabric_note_policy(struct fabric *f)
{
    sweep_include_all(f);
}

void fabric_note_use(struct fabric *f)
{
    fabric_tick(f);
    dormancy_wake_node(f);
}

void dormancy_wake_peer(struct peer *p)
{
    sweep_include_peer(p);
    for (size_t i = 0; i < 4; i++) {
        if (p->up[i / 2][i % 2] != NULL) {
            set_dormant(p->up[i / 2][i % 2], false);
        }
    }
}

void dormancy_note_use(struct session *ss)
{
    ss->dormancy.used_ns = ss->f->now_ns;
    set_dormant(ss, false);
    dormancy_wake_node(ss->f);
}

void dormancy_note_relayed(struct session *ss)
{
    struct fabric *f = ss->f;
    if (f->has_crowded_peer && !is_recent(f, f->relayed_ns)) {
        event_post(f, &f->wake_event);
    }
    f->relayed_ns = f->now_ns;
    dormancy_note_use(ss);
}

void dormancy_ask_for_data(struct peer *p)
{
    struct session *control = p->up[0][0];
    sweep_include_peer(p);
    if (control != NULL && control->dormancy.allowed && !control->path.relayed) {
        (void)session_datagram(control, blob_of(wake_up, sizeof wake_up));
    }
}

void dormancy_on_padding(struct session *ss, struct blob padding)
{
    struct session_dormancy *d = &ss->dormancy;
    if (d->allowed && ss->dialled && blob_equal(padding, blob_of(wake_up, sizeof wake_up))) {
        dormancy_wake_node(ss->f);
    } else if (blob_equal(padding, blob_of(invite, sizeof invite)) && ss->state == SESSION_UP &&
               is_supported(ss)) {
        d->allowed = d->peer_crowded = ss->f->has_crowded_peer = true;
        (void)session_datagram(ss, blob_of(agree, sizeof agree)); /* the peer invites again */
    } else if (blob_equal(padding, blob_of(agree, sizeof agree)) && d->invitations > 0) {
        d->allowed = d->crowded = true;
    }
}

bool dormancy_spares_standby(const struct peer *p)
{
    const struct session *control = p->up[0][1] != NULL ? p->up[0][1] : p->up[0][0];
    return !is_recent(p->f, p->f->used_ns) &&
           (control == NULL || (control->dormancy.allowed && control->dormancy.peer_crowded));
}

enum fabric_link_use fabric_link_use(const struct fabric *f, const struct uuid *id)
{
    struct peer *p = peer_find((struct fabric *)(uintptr_t)f, id);
    const struct session *ss = p != NULL ? relay_carrier(p, false) : NULL;
    if (ss == NULL || !ss->dormancy.allowed) {
        return FABRIC_LINK_ALWAYS_PROBED;
    }
    return is_recent(f, f->relayed_ns) ? FABRIC_LINK_BUSY : FABRIC_LINK_IDLE;
}

/* --- once a second --- */

static bool has_use(const struct link *streams)
{
    for (const struct link *l = streams->next; l != streams; l = l->next) {
        const struct fabric_stream *s = container_of(l, struct fabric_stream, link);
        if (!s->routine && s->state != STREAM_HEADER) {
            return true;
        }
    }
    return false;
}

/* A standby data connection, or a session with a relay that the overlay has measured or given up. */
static bool is_surplus(const struct session *ss)
{
    const struct fabric *f = ss->f;
    const struct peer *p = ss->peer;
    if (!ss->dormancy.on || !ss->dialled || !ss->dormancy.peer_crowded || ss->stream_count > 0 ||
        p == NULL || is_recent(f, ss->up_ns) || is_recent(f, f->used_ns)) {
        return false;
    }
    return peer_is_relay(p) && !peer_is_wanted(p, ss->kind == KIND_BULK) &&
           !f->relay.vtab.may_relay(f->relay.vtab.data, &f->node_id);
}

static bool needs_invitation(const struct session *ss)
{
    const struct fabric *f = ss->f;
    return f->counters.sessions >= (uint64_t)f->cfg.limits.crowded_sessions * INVITE_FACTOR &&
           !ss->dormancy.allowed && ss->dormancy.invitations < INVITATIONS_MAX &&
           !ss->path.relayed && is_supported(ss);
}

void dormancy_sweep(struct session *ss)
{
    if (ss->state != SESSION_UP) {
        return;
    }
    /* The HTTPS fallback closes its tunnel after a few seconds of silence. */
    if (ss->f->carried.up || has_use(&ss->streams) || has_use(&ss->unopened)) {
        dormancy_note_use(ss);
    }
    decide(ss);
    if (is_surplus(ss)) {
        session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
    } else if (needs_invitation(ss) && session_datagram(ss, blob_of(invite, sizeof invite)) == 0) {
        ss->dormancy.invitations++;
        path_keepalive(ss);
    }
}

bool dormancy_may_rest(const struct session *ss, int64_t wall_ms)
{
    const struct fabric *f = ss->f;
    if (ss->state != SESSION_UP || !ss->dormancy.on || ss->peer == NULL) {
        return false;
    }
    const bool is_probing = ss->size.limit != 0 || ss->stall.probes > 0;
    const bool expires = ss->who.identity.not_after_ms <= wall_ms + SWEEP_FULL_MS;
    return !ss->path.waiting && !is_probing && !expires && !is_recent(f, ss->up_ns) &&
           (only_serves(ss) || !is_recent(f, f->used_ns)) && nat_found_address(ss->peer) == NULL;
}
