/* What this member remembers of each other one: when it was heard, what it acknowledged, and whether it is still the member
 * that it was, or came back with an old disk. */
#include "authority/consensus/raft_io_impl.h"

struct raft_io_peer *raft_io_peer_of(struct raft_io_impl *im, raft_id from)
{
    size_t i = 0;
    while (i < ARRAY_SIZE(im->peers) && im->peers[i].id != from && im->peers[i].id != 0) {
        i++;
    }
    if (i == ARRAY_SIZE(im->peers)) {
        i = im->next_peer++ % ARRAY_SIZE(im->peers);
    }
    if (im->peers[i].id != from) {
        im->peers[i] = (struct raft_io_peer){.id = from};
    }
    return &im->peers[i];
}

/* --- is it the member it was? --- */

bool raft_io_votes(const struct raft_configuration *c, raft_id id)
{
    for (unsigned i = 0; i < c->n; i++) {
        if (c->servers[i].id == id) {
            return c->servers[i].role == RAFT_VOTER;
        }
    }
    return false;
}

/* Term and entries are on disk before a member acts on them, so what it starts with is never below
 * what it acted on before, unless its disk went back. Such a member has forgotten a vote or an entry
 * that was counted: its word may elect a second leader, or one that lacks what was acknowledged. */
/* Messages of a process that has ended may still be on their way: one that shows less is dropped at
 * once, but convicts only who keeps talking, with nobody newer talking in between. */
#define SUSPECT_MS 2500
#define SUSPECT_MESSAGES 8

/* Of the leader's own term nothing is taken back while it leads, so what counts is all it has counted, committed or
 * not, and not only what was committed when the member last spoke. */
static uint64_t acked_by(const struct raft_io_impl *im, const struct raft_io_peer *p)
{
    struct raft *r = im->io->data;
    raft_index match = 0;
    return r->state == RAFT_LEADER && raft_match_index(r, p->id, &match) == 0 && match > p->acked
               ? match
               : p->acked;
}

static bool keeps_talking(struct raft_io_impl *im, struct raft_io_peer *p,
                          const struct raft_digest *d)
{
    uint64_t now = im->env->mono_ms(im->env->data);
    if (p->suspect != d->boot) {
        p->suspect = d->boot;
        p->suspect_ms = now;
        p->suspect_count = 0;
    }
    return ++p->suspect_count >= SUSPECT_MESSAGES && now - p->suspect_ms >= SUSPECT_MS;
}

/* Whether a start has less than other starts of that member acknowledged. */
static bool shows_less(const struct raft_io_impl *im, const struct raft_io_peer *p,
                       const struct raft_digest *d)
{
    const bool again = d->boot == p->boot_before;
    const uint64_t term = again && p->term_before > d->boot_term ? p->term_before : d->boot_term;
    const uint64_t index = again && p->acked_before > d->boot_index ? p->acked_before
                                                                    : d->boot_index;
    return term < p->term || index < acked_by(im, p);
}

/* Another start is the one that counts from now on. */
static void follow(const struct raft_io_impl *im, struct raft_io_peer *p,
                   const struct raft_digest *d)
{
    p->boot_before = p->boot;
    p->term_before = p->old_disk ? 0 : p->term;
    p->acked_before = p->old_disk ? 0 : acked_by(im, p);
    p->boot = d->boot;
    p->old_disk = false;
    p->suspect = 0;
}

static void convict(const struct raft_io_impl *im, struct raft_io_peer *p,
                    const struct raft_digest *d)
{
    follow(im, p, d);
    p->old_disk = true;
    p->why = (struct raft_old_disk){.acked_term = p->term,
                                    .shown_term = d->boot_term,
                                    .acked_index = acked_by(im, p),
                                    .shown_index = d->boot_index};
}

/* What it acknowledged or voted before does not count any more, and it begins anew with what it has. */
static void forget(struct raft_io_peer *p)
{
    p->old_disk = false;
    p->suspect = 0;
    p->term = 0;
    p->acked = 0;
}

static bool is_member(const struct raft_configuration *c, raft_id id)
{
    unsigned i = 0;
    while (i < c->n && c->servers[i].id != id) {
        i++;
    }
    return i < c->n;
}

void raft_io_forget_non_voters(struct raft_io_impl *im)
{
    const struct raft *r = im->io->data;
    for (size_t i = 0; i < ARRAY_SIZE(im->peers); i++) {
        struct raft_io_peer *p = &im->peers[i];
        if (!raft_io_votes(&r->configuration, p->id)) {
            forget(p);
        }
        if (!is_member(&r->configuration, p->id)) {
            p->lost_term = 0;
        }
    }
}

void raft_io_forget_what_was_acked(struct raft_io_impl *im)
{
    for (size_t i = 0; i < ARRAY_SIZE(im->peers); i++) {
        forget(&im->peers[i]);
    }
}

bool raft_io_has_old_disk(const struct raft_io *io, raft_id id, struct raft_old_disk *ret)
{
    const struct raft_io_impl *im = raft_io_impl_of(io);
    for (size_t i = 0; i < ARRAY_SIZE(im->peers); i++) {
        if (im->peers[i].id == id && im->peers[i].old_disk) {
            *ret = im->peers[i].why;
            return true;
        }
    }
    return false;
}

bool raft_io_lost_tail(const struct raft_io *io, raft_id id)
{
    const struct raft_io_impl *im = raft_io_impl_of(io);
    const struct raft *r = io->data;
    for (size_t i = 0; i < ARRAY_SIZE(im->peers); i++) {
        if (im->peers[i].id == id && r->state == RAFT_LEADER) {
            return im->peers[i].lost_term == r->current_term;
        }
    }
    return false;
}

bool raft_io_shows_old_disk(struct raft_io_impl *im, struct raft_io_peer *p,
                            const struct raft_digest *d)
{
    const struct raft *r = im->io->data;
    bool voter = raft_io_votes(&r->configuration, p->id);
    if (p->old_disk && !voter) {
        forget(p); /* taken out of the vote, as whoever leads has to see to */
    }
    if (d->boot == 0) {
        return false;
    }
    if (d->boot == p->boot) {
        p->suspect = 0;
        return p->old_disk;
    }
    const bool less = shows_less(im, p, d);
    /* A straggler of the start before is out of date, and proves nothing. But when that start goes on talking, and the other one does
     * not, it is the one that lives, and a straggler took its place. */
    if (d->boot == p->boot_before && (less || p->old_disk || !keeps_talking(im, p, d))) {
        return true;
    }
    if (voter && p->boot != 0 && less) {
        if (keeps_talking(im, p, d)) {
            convict(im, p, d);
        }
        return true;
    }
    follow(im, p, d);
    p->lost_term = 0;
    if (!voter) {
        bool lost = r->state == RAFT_LEADER && less && d->boot_index < acked_by(im, p);
        p->lost_term = lost ? r->current_term : 0;
        forget(p);
    }
    return false;
}

void raft_io_note_word(struct raft_io_impl *im, struct raft_io_peer *p, uint64_t term, bool answer)
{
    struct raft *r = im->io->data;
    raft_index match = 0;
    p->heard_ms = im->env->mono_ms(im->env->data);
    p->answered_ms = answer ? p->heard_ms : p->answered_ms;
    if (term > p->term) {
        p->term = term;
    }
    /* Not what it says it stores: what the leader has seen to be equal, as far as it is committed. */
    if (r->state == RAFT_LEADER && raft_match_index(r, p->id, &match) == 0) {
        match = match < r->commit_index ? match : r->commit_index;
        p->acked = match > p->acked ? match : p->acked;
    }
}

const struct raft_io_peer *raft_io_known(const struct raft_io *io, raft_id id)
{
    static const struct raft_io_peer nobody;
    const struct raft_io_impl *im = raft_io_impl_of(io);
    for (size_t i = 0; i < ARRAY_SIZE(im->peers); i++) {
        if (im->peers[i].id == id) {
            return &im->peers[i];
        }
    }
    return &nobody;
}

uint64_t raft_io_heard_ms(const struct raft_io *io, raft_id from)
{
    return raft_io_known(io, from)->heard_ms;
}

uint64_t raft_io_answered_ms(const struct raft_io *io, raft_id from)
{
    return raft_io_known(io, from)->answered_ms;
}
