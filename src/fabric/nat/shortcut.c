/* A relayed session tries the direct path periodically, and less often after each failure. Two events cannot wait for
 * that schedule, whose pauses are longer than an election timeout:
 *
 *   - An outage of all paths ends. The failures during the outage say nothing about the direct path, and a session often
 *     moves to a relay at that moment only because its own retransmissions have backed off.
 *   - The relay is late. If it has failed, the direct path may be the only one left. The attempt precedes the search for
 *     another relay, which would abort it.
 *
 * Each attempt uses up one of the spare connection ids, so a silent relay causes only one. */
#include "fabric/nat/shortcut.h"

#include "fabric/fabric_impl.h"

#define SHORTCUT_FIRST_NS (1000 * NS_PER_MS)
#define SHORTCUT_MAX_NS (60000 * NS_PER_MS)
#define SHORTCUT_MAX_SHIFT 6
#define SHORTCUT_NEIGHBOUR_NS (2000 * NS_PER_MS) /* without a direct path, a neighbour cannot relay */
#define SHORTCUT_EARLY_PAUSE_NS (100 * NS_PER_MS)

void shortcut_schedule(struct session *ss)
{
    struct path_state *p = &ss->path;
    const unsigned shift = p->shortcut_failures > SHORTCUT_MAX_SHIFT ? SHORTCUT_MAX_SHIFT
                                                                     : p->shortcut_failures;
    const uint64_t wait_ns = SHORTCUT_FIRST_NS << shift;
    const bool neighbour = ss->peer != NULL && (ss->peer->keep & KEEP_OVERLAY) != 0;
    const uint64_t max_ns = neighbour ? SHORTCUT_NEIGHBOUR_NS : SHORTCUT_MAX_NS;
    p->shortcut_at_ns = ss->f->now_ns + (wait_ns > max_ns ? max_ns : wait_ns);
}

static bool has_direct_address(const struct peer *peer)
{
    return peer_addresses(peer) > 0 && peer_may_direct(peer);
}

/* Returns 0, -ERR_UNREACHABLE if the address is unusable, or -ERR_BUSY if the library cannot migrate now. */
static int send_challenge(struct session *ss, const struct addr *to)
{
    struct addr remote;
    ngtcp2_path_storage ps;
    if (nat_suspends(ss->peer, to) || endpoint_map(ss->f, to, &remote) != 0) {
        return -ERR_UNREACHABLE;
    }
    path_fill(ss, &remote, &ps);
    if (ngtcp2_conn_initiate_migration(ss->conn, &ps.path, ss->f->now_ns) != 0) {
        return -ERR_BUSY;
    }
    session_dirty(ss);
    return 0;
}

void shortcut_try(struct session *ss)
{
    struct path_state *p = &ss->path;
    const struct peer *peer = ss->peer;
    shortcut_schedule(ss);
    if (!has_direct_address(peer)) {
        return;
    }
    const struct addr *to = nat_found_address(peer);
    if (to == NULL) {
        to = peer_address(peer, p->shortcut_address++ % peer_addresses(peer));
    }
    if (send_challenge(ss, to) != -ERR_UNREACHABLE) {
        p->shortcut_failures++; /* until it succeeds */
        p->shortcut_ns = ss->f->now_ns;
    }
}

uint64_t shortcut_early_at(const struct session *ss)
{
    const struct path_state *p = &ss->path;
    const bool expects_direct = p->was_direct || ss->peer->keep != 0;
    if (!p->relayed || !expects_direct || !uuid_is_nil(&ss->peer->pin)) {
        return UINT64_MAX;
    }
    /* An earlier attempt gets the time for its response. */
    const uint64_t pause_end_ns = p->shortcut_ns + SHORTCUT_EARLY_PAUSE_NS + 2 * p->least_ns;
    if (p->outage == OUTAGE_OVER) {
        return pause_end_ns;
    }
    if (p->sampled_ns <= p->early_ns || p->sampled_ns <= p->tried_ns) {
        return UINT64_MAX; /* This silence has had its attempt, or the search for a relay has begun. */
    }
    const uint64_t late_ns = path_late_at(ss);
    return late_ns > pause_end_ns ? late_ns : pause_end_ns;
}

void shortcut_try_early(struct session *ss)
{
    struct path_state *p = &ss->path;
    p->shortcut_ns = p->early_ns = ss->f->now_ns;
    /* The first address is the one that worked last. */
    const int rc = has_direct_address(ss->peer) ? send_challenge(ss, peer_address(ss->peer, 0))
                                                : -ERR_UNREACHABLE;
    /* An outage may have used up the connection ids. New ones follow shortly. */
    if (p->outage == OUTAGE_OVER && rc != -ERR_BUSY) {
        p->outage = OUTAGE_NONE;
        p->shortcut_failures = 0;
        shortcut_schedule(ss);
    }
}

void shortcut_note_acknowledgement(struct session *ss)
{
    struct path_state *p = &ss->path;
    if (!p->relayed) {
        p->outage = OUTAGE_NONE;
    } else if (p->outage == OUTAGE_ONGOING) {
        p->outage = OUTAGE_OVER;
    }
}
