/* A member that this one does not hear for a while.
 *
 *   it leads, and leaves undone what it is asked for, or the schema level low (raft_io_leave) ─┬─> silent for 10 s, the next time
 *   its messages bring one new term after the other ───────────────────────────────────────────┘   for 20, ... up to an hour
 *
 * Whoever says that it leads is followed, and a higher term in any message ends who leads. An honest member says so after an
 * election, which needs a majority's word; a stolen one as often as it likes, and then nothing is decided. Silence lasts only while
 * the others have a leader or find one: who alone turns away hears that member again after a few election timeouts. */
#include "authority/consensus/raft_io_impl.h"

#include "base/log.h"

#define SILENT_MS 10000
#define SILENT_DOUBLINGS 8
#define FORGOTTEN_MS 3600000 /* then it begins with SILENT_MS again */
#define ALONE_TIMEOUTS 6     /* as long as an election may take */
/* A new term costs more where it ends a leader that is there. Leadership may be handed to one member seven times a minute. */
#define COUNTED_MS 60000
#define COUNTED_MOST 30
#define COST_OF_A_LEADER 4

static bool is_recent(const struct raft_io_impl *im, uint64_t at_ms)
{
    const struct raft *r = im->io->data;
    return at_ms != 0 && im->env->mono_ms(im->env->data) - at_ms < r->election_timeout;
}

/* Somebody leads besides this member, and is heard by a majority. */
static bool is_led_without(const struct raft_io_impl *im, raft_id id)
{
    const struct raft *r = im->io->data;
    const struct raft_configuration *conf = &r->configuration;
    if (r->state == RAFT_FOLLOWER) {
        raft_id leader = r->follower_state.current_leader.id;
        return leader != 0 && leader != id && is_recent(im, raft_io_heard_ms(im->io, leader));
    }
    unsigned voters = 0, heard = 0;
    for (unsigned i = 0; i < conf->n; i++) {
        if (conf->servers[i].role == RAFT_VOTER) {
            raft_id other = conf->servers[i].id;
            voters++;
            heard += other == r->id ||
                     (other != id && is_recent(im, raft_io_answered_ms(im->io, other)));
        }
    }
    return r->state == RAFT_LEADER && heard > voters / 2;
}

/* The others may be a majority without one more. */
static bool can_be_spared(const struct raft *r)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        voters += r->configuration.servers[i].role == RAFT_VOTER;
    }
    return voters > 2 && raft_io_votes(&r->configuration, r->id);
}

static void leave(struct raft_io_impl *im, struct raft_io_peer *p, const char *why)
{
    uint64_t now = im->env->mono_ms(im->env->data);
    if (now < p->silent_until_ms || !can_be_spared(im->io->data)) {
        return;
    }
    p->silences = now - p->silent_until_ms > FORGOTTEN_MS ? 0 : p->silences;
    uint64_t ms = (uint64_t)SILENT_MS << p->silences;
    p->silences += p->silences < SILENT_DOUBLINGS;
    p->silent_until_ms = now + ms;
    p->terms_cost = 0;
    im->led_ms = now;
    log_error(LOG_AUTHORITY, "temporarily ignoring an authority",
              "raft_id=%llu seconds=%llu why=\"%s\" next=\"check whether the authority is "
              "overloaded, or see docs/operate/backup-and-recovery.md#compromised-authority\"",
              p->id, (unsigned long long)(ms / 1000), why);
}

void raft_io_leave(struct raft_io *io, raft_id id, const char *why)
{
    struct raft_io_impl *im = raft_io_impl_of(io);
    leave(im, raft_io_peer_of(im, id), why);
}

void raft_io_leave_tick(struct raft_io_impl *im)
{
    const struct raft *r = im->io->data;
    uint64_t now = im->env->mono_ms(im->env->data);
    for (size_t i = 0; i < ARRAY_SIZE(im->peers); i++) {
        struct raft_io_peer *p = &im->peers[i];
        if (now >= p->silent_until_ms) {
            continue;
        }
        if (is_led_without(im, p->id)) {
            im->led_ms = now;
        } else if (now - im->led_ms >= ALONE_TIMEOUTS * (uint64_t)r->election_timeout) {
            p->silent_until_ms = now;
        }
    }
}

static void count_term(struct raft_io_impl *im, struct raft_io_peer *p,
                       const struct raft_message *m)
{
    const struct raft *r = im->io->data;
    uint64_t now = im->env->mono_ms(im->env->data);
    /* Who only answers may have been led to that term by another one. */
    bool answers = m->type == RAFT_REQUEST_VOTE_RESULT || m->type == RAFT_APPEND_ENTRIES_RESULT;
    if (now - p->terms_since_ms >= COUNTED_MS) {
        p->terms_since_ms = now;
        p->terms_cost = 0;
    }
    bool is_handed_over = r->state == RAFT_LEADER && raft_transferee(r) == p->id;
    p->terms_cost += !answers && !is_handed_over && is_led_without(im, p->id) ? COST_OF_A_LEADER
                                                                              : 1;
    if (p->terms_cost > COUNTED_MOST) {
        leave(im, p, "the authority repeatedly forces the leader to step down");
    }
}

bool raft_io_has_left(struct raft_io_impl *im, const struct raft_message *m, uint64_t term)
{
    const struct raft *r = im->io->data;
    struct raft_io_peer *p = raft_io_peer_of(im, m->server_id);
    bool silent = im->env->mono_ms(im->env->data) < p->silent_until_ms;
    if (!silent && term > r->current_term && term > p->counted_term) {
        p->counted_term = term;
        count_term(im, p, m);
    }
    return im->env->mono_ms(im->env->data) < p->silent_until_ms && !PLANTED("useless_leader_kept");
}
