/* The fabric's timers: a binary heap, the earliest first. Each packet puts off the timer of its session, so a timer
 * that is put off stays where it is, and is moved only when it comes to the top.
 *
 * One of the timers runs the sweep, which does the periodic checks of all sessions and peers. */
#include "fabric/fabric_impl.h"
#include "fabric/around_known.h"

#include "base/clock.h"

#define SWEEP_NS (1000 * NS_PER_MS)

static void heap_put(struct timer_heap *h, size_t pos, struct timer_slot slot)
{
    h->item[pos - 1] = slot;
    slot.timer->pos = pos;
}

static void heap_up(struct timer_heap *h, size_t pos, struct timer_slot slot)
{
    while (pos > 1 && h->item[pos / 2 - 1].key_ns > slot.key_ns) {
        heap_put(h, pos, h->item[pos / 2 - 1]);
        pos /= 2;
    }
    heap_put(h, pos, slot);
}

static void heap_down(struct timer_heap *h, size_t pos, struct timer_slot slot)
{
    for (;;) {
        size_t child = pos * 2;
        if (child > h->count) {
            break;
        }
        if (child < h->count && h->item[child].key_ns < h->item[child - 1].key_ns) {
            child++;
        }
        if (h->item[child - 1].key_ns >= slot.key_ns) {
            break;
        }
        heap_put(h, pos, h->item[child - 1]);
        pos = child;
    }
    heap_put(h, pos, slot);
}

void timer_set(struct fabric *f, struct timer *t, uint64_t at_ns)
{
    struct timer_heap *h = &f->timers;
    t->at_ns = at_ns;
    if (t->pos != 0 && at_ns >= h->item[t->pos - 1].key_ns) {
        return;
    }
    if (t->pos == 0) {
        if (h->count == h->cap) {
            h->cap = h->cap == 0 ? 64 : h->cap * 2;
            h->item = xrealloc(h->item, h->cap * sizeof *h->item);
        }
        t->pos = ++h->count;
    }
    heap_up(h, t->pos, (struct timer_slot){at_ns, t});
}

struct timer *timers_first(struct fabric *f)
{
    struct timer_heap *h = &f->timers;
    while (h->count > 0 && h->item[0].key_ns < h->item[0].timer->at_ns) {
        heap_down(h, 1, (struct timer_slot){h->item[0].timer->at_ns, h->item[0].timer});
    }
    return h->count == 0 ? NULL : h->item[0].timer;
}

void timer_stop(struct fabric *f, struct timer *t)
{
    struct timer_heap *h = &f->timers;
    if (t->pos == 0) {
        return;
    }
    const struct timer_slot last = h->item[--h->count];
    const size_t pos = t->pos;
    t->pos = 0;
    if (last.timer != t) {
        heap_up(h, pos, last);
        heap_down(h, last.timer->pos, last);
    }
}

void timers_run(struct fabric *f)
{
    /* Runs each timer that is armed now at most once: one that arms itself for the past must not keep others waiting. */
    for (size_t n = f->timers.count; n > 0; n--) {
        struct timer *t = timers_first(f);
        if (t == NULL || t->at_ns > f->now_ns) {
            break;
        }
        timer_stop(f, t);
        t->run(t);
    }
}

/* --- the sweep --- */

/* Returns whether any session rests. */
static bool sweep_sessions(struct fabric *f, bool full)
{
    const int64_t wall_ms = clock_wall_ms();
    bool any_rests = false;
    for (struct link *l = f->sessions.next, *next; l != &f->sessions; l = next) {
        struct session *ss = container_of(l, struct session, link);
        next = l->next;
        if (full || !ss->rests) {
            session_sweep(ss, wall_ms);
            nat_session_check(ss);
            path_sweep(ss);
            dormancy_sweep(ss);
            ss->rests = dormancy_may_rest(ss, wall_ms);
        }
        any_rests = any_rests || ss->rests;
        f->sweeping.needed = f->sweeping.needed || !ss->rests;
    }
    return any_rests;
}

static void on_sweep(struct timer *t)
{
    struct fabric *f = container_of(t, struct fabric, sweep);
    struct sweep_state *s = &f->sweeping;
    const bool full = f->now_ns >= s->next_full_ns;
    s->needed = false;
    s->last_ns = f->now_ns;
    s->next_full_ns = full ? f->now_ns + SWEEP_FULL_MS * NS_PER_MS : s->next_full_ns;
    const bool any_rests = sweep_sessions(f, full);
    nat_sweep(f);
    const bool peers_rest = peer_sweep(f, full || !any_rests);
    if (OS_HAS_TUN) {
        around_sweep(f);
    }
    clat_sweep(f);
    follow_sweep(f);
    const bool all_rest = any_rests && peers_rest && !s->needed && f->nat.entries == NULL;
    timer_set(f, t, all_rest ? s->next_full_ns : f->now_ns + SWEEP_NS);
}

void sweep_start(struct fabric *f)
{
    if (OS_HAS_TUN) {
        around_sweep(f); /* the first packets must also bypass the tunnels */
    }
    clat_sweep(f);
    f->sweep.run = on_sweep;
    f->sweeping.last_ns = f->now_ns;
    timer_set(f, &f->sweep, f->now_ns + SWEEP_NS);
}

static void sweep_soon(struct fabric *f)
{
    const uint64_t at_ns = f->sweeping.last_ns + SWEEP_NS;
    f->sweeping.needed = true;
    if (f->sweep.pos != 0 && f->sweep.at_ns > at_ns) {
        timer_set(f, &f->sweep, at_ns);
    }
}

void sweep_include_session(struct session *ss)
{
    ss->rests = false;
    if (ss->peer != NULL) {
        ss->peer->rests = false;
    }
    sweep_soon(ss->f);
}

void sweep_include_peer(struct peer *p)
{
    p->rests = false;
    sweep_soon(p->f);
}

void sweep_include_all(struct fabric *f)
{
    f->sweeping.next_full_ns = 0;
    sweep_soon(f);
}
