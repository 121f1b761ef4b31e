#include "authority/maintenance/rollout_next.h"

#include "base/base.h"

/* Whoever was told and is switched off holds nobody up: it asks when it is back. */
static bool is_on_its_way(const struct rollout_node *n)
{
    return n->turn == TURN_TRYING ||
           (n->turn == TURN_TOLD && n->heard && !n->left_out && !n->stuck);
}

static bool is_left(const struct rollout_node *n)
{
    return n->heard && !n->left_out && n->turn == TURN_NOT_YET;
}

/* Whether it takes a place of that ring. Who was told before its turn waits for that ring, and takes none. */
static bool takes_a_place(const struct rollout_node *n, unsigned ring)
{
    return n->turn == TURN_TRYING || (is_on_its_way(n) && n->ring <= ring);
}

/* Whether another one has to end first. told: those count, too, that have not begun. */
static bool must_wait(const struct rollout_node *nodes, size_t count, size_t at, bool told)
{
    const struct rollout_node *n = &nodes[at];
    for (size_t i = 0; i < count; i++) {
        const struct rollout_node *other = &nodes[i];
        const bool busy = told ? takes_a_place(other, n->ring) : other->turn == TURN_TRYING;
        /* A majority is there whichever authority fails, and a relay in each region. */
        const bool together = n->authority ? other->authority
                                           : n->ring == RING_RELAYS && other->ring == RING_RELAYS &&
                                                 strcmp(n->region, other->region) == 0;
        if (i != at && together && (busy || other->busy || (n->authority && !other->heard))) {
            return true;
        }
    }
    return false;
}

/* Where a rollout stands. */
struct tally {
    size_t done, failed, trying, watched, silent;
    size_t unsure; /* they have it, and it is not known yet that they stay well */
    size_t canaries, canaries_over, canaries_unsure;
    unsigned ring; /* whose turn it is; UINT32_MAX: nobody is left whom we hear */
};

static struct tally count_all(const struct rollout_node *nodes, size_t count)
{
    struct tally t = {.ring = UINT32_MAX};
    for (size_t i = 0; i < count; i++) {
        const struct rollout_node *n = &nodes[i];
        const bool unsure = n->watched || (n->unheard && !n->left_out);
        t.done += n->turn == TURN_DONE;
        t.failed += n->turn == TURN_FAILED;
        t.trying += n->turn == TURN_TRYING;
        t.watched += n->watched;
        t.silent += !n->heard;
        t.unsure += unsure;
        t.canaries += n->ring == 0 && !n->left_out;
        t.canaries_over += n->ring == 0 && (n->turn == TURN_DONE || n->turn == TURN_FAILED);
        t.canaries_unsure += n->ring == 0 && unsure;
        if ((is_left(n) || is_on_its_way(n)) && n->ring < t.ring) {
            t.ring = n->ring;
        }
    }
    return t;
}

/* Until it has done well once, it is tried on one node. */
static size_t at_once(const struct tally *t, const struct rollout_rule *rule)
{
    return t->done == 0 && !rule->back ? 1 : rule->at_most;
}

/* Others than canaries have it when it has done well for a while. Where people named who is to try it, nobody does in their
 * place, though all of them are off. */
static bool is_ring_open(const struct tally *t, const struct rollout_rule *rule)
{
    const bool untried = !rule->back && t->canaries > 0 && t->canaries_over == 0;
    const bool unproved = t->canaries_unsure > 0 || (t->done > 0 && t->done == t->unsure);
    return rule->told_all || t->ring == 0 || (!untried && !unproved);
}

/* Any number of nodes may have been told while none could begin, for nobody had the file, say: so the order and the limit hold
 * here once more. Who tries already has its place, and who had it and lost its files is in no ring. */
static bool may_begin(const struct rollout_node *n, const struct tally *t,
                      const struct rollout_rule *rule)
{
    const bool in_turn = n->turn == TURN_DONE || (n->ring == t->ring && is_ring_open(t, rule));
    return n->turn == TURN_TRYING || (in_turn && t->trying < at_once(t, rule));
}

void rollout_next(const struct rollout_node *nodes, size_t count, const struct rollout_rule *rule,
                  struct rollout_next *ret)
{
    const struct tally t = count_all(nodes, count);
    size_t under_way = 0;
    *ret = (struct rollout_next){.what = NEXT_WAIT};
    if (!rule->told_all && !rule->back && t.failed > rule->failures) {
        ret->what = NEXT_HALT;
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const struct rollout_node *n = &nodes[i];
        if (n->asks && n->heard && !n->left_out && may_begin(n, &t, rule) &&
            !must_wait(nodes, count, i, false)) {
            *ret = (struct rollout_next){.what = NEXT_GO, .node = i};
            return;
        }
        under_way += takes_a_place(n, t.ring);
    }
    if (rule->new_leader && t.silent > 0) {
        return;
    }
    if (t.ring == UINT32_MAX) {
        ret->what = !rule->told_all && t.done > t.unsure && t.watched == 0 ? NEXT_DONE : NEXT_WAIT;
        return;
    }
    if (!is_ring_open(&t, rule) || under_way >= at_once(&t, rule)) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (is_left(&nodes[i]) && nodes[i].ring == t.ring && !must_wait(nodes, count, i, true)) {
            *ret = (struct rollout_next){.what = NEXT_TELL, .node = i};
            return;
        }
    }
}

const char *rollout_dead_end(const struct rollout_node *nodes, size_t count,
                             const struct rollout_rule *rule,
                             const struct rollout_progress *progress)
{
    const struct tally t = count_all(nodes, count);
    size_t failed = 0, involved = 0;
    if (rule->told_all || rule->new_leader) {
        return NULL;
    }
    for (size_t i = 0; i < count; i++) {
        const struct rollout_node *n = &nodes[i];
        failed += !n->left_out && n->turn == TURN_FAILED;
        involved += !n->left_out && (n->heard || n->turn > TURN_TOLD);
    }
    /* A rollback first reaches every node that it can reach. */
    if (rule->back && failed > 0 && t.ring == UINT32_MAX) {
        return "the rollback failed on some nodes; run `rap rollout show` for the cause";
    }
    /* The nodes of a channel or pin that are all offline upgrade when they return. */
    if (progress->scoped && involved == 0) {
        return NULL;
    }
    return progress->idle_ms > progress->watch_ms + ROLLOUT_STALL_WINDOWS * progress->window_ms
               ? "no node has made progress for too long; run `rap rollout show` for the cause"
               : NULL;
}
