#include "fabric/relay/relay_guard.h"

#define CONTROL_BURST_BYTES (64u << 10)
#define CONTROL_BYTES_PER_S (256u << 10)
#define NEIGHBOUR_SHARE 16 /* times CONTROL_BYTES_PER_S, for all sources of one neighbour together */

static void free_flow(struct relay_guard *g, struct relay_flow *f)
{
    HASH_DEL(g->flows, f);
    free(f);
}

void relay_guard_fini(struct relay_guard *g)
{
    while (g->flows != NULL) {
        free_flow(g, g->flows);
    }
}

void relay_guard_forget(struct relay_guard *g, const struct uuid *neighbour)
{
    struct relay_flow *f;
    struct relay_flow *next;
    HASH_ITER(hh, g->flows, f, next)
    {
        if (uuid_equal(&f->key.neighbour, neighbour)) {
            free_flow(g, f);
        }
    }
}

/* A flow without a source stands for all that its neighbour brings. */
static uint64_t share(const struct relay_flow *f)
{
    return uuid_is_nil(&f->key.from) ? NEIGHBOUR_SHARE : 1;
}

static uint64_t bucket_size(const struct relay_flow *f)
{
    return CONTROL_BURST_BYTES * share(f);
}

static struct relay_flow *new_flow(struct relay_guard *g, const struct relay_flow_key *key,
                                   uint64_t now_ns)
{
    if (HASH_COUNT(g->flows) >= RELAY_FLOWS_MAX) {
        free_flow(g, g->flows);
    }
    struct relay_flow *f = xcalloc(1, sizeof *f);
    f->key = *key;
    f->tokens = bucket_size(f);
    f->filled_ns = now_ns;
    HASH_ADD(hh, g->flows, key, sizeof f->key, f);
    return f;
}

static uint64_t *word(struct relay_flow *f, uint64_t sequence)
{
    return &f->seen[sequence % RELAY_WINDOW / 64];
}

/* Moves the window so that its top is `sequence`. */
static void advance(struct relay_flow *f, uint64_t sequence)
{
    uint64_t steps = sequence - f->top;
    if (steps >= RELAY_WINDOW) {
        memset(f->seen, 0, sizeof f->seen);
    } else { /* the loop counts, because no number lies above the last one that a peer may send */
        for (uint64_t i = 1; i <= steps; i++) {
            uint64_t s = f->top + i;
            *word(f, s) &= ~(1ULL << (s % 64));
        }
    }
    f->top = sequence;
}

static struct relay_flow *use_flow(struct relay_guard *g, const struct uuid *neighbour,
                                   const struct uuid *from, enum overlay_class class,
                                   uint64_t now_ns, bool *ret_new)
{
    struct relay_flow_key key;
    memset(&key, 0, sizeof key); /* the hash covers padding */
    key.neighbour = *neighbour;
    key.from = *from;
    key.class = class;
    struct relay_flow *f = NULL;
    HASH_FIND(hh, g->flows, &key, sizeof key, f);
    *ret_new = f == NULL;
    if (f == NULL) {
        return new_flow(g, &key, now_ns);
    }
    if (f->hh.next != NULL) { /* it becomes the flow that was used last */
        HASH_DEL(g->flows, f);
        HASH_ADD(hh, g->flows, key, sizeof f->key, f);
    }
    return f;
}

/* Whether the packet begins a session: it has a long header of type Initial (RFC 9000 section 17.2). */
static bool is_initial(const struct overlay_packet *p)
{
    return p->payload.len > 0 && (p->payload.data[0] & 0xf0) == 0xc0;
}

/* The source was started again with an earlier clock, and counts from below the numbers that it has used. */
static struct relay_flow *begin_anew(struct relay_guard *g, struct relay_flow *f, uint64_t sequence,
                                     uint64_t now_ns)
{
    struct relay_flow_key key = f->key;
    uint64_t tokens = f->tokens;
    bool is_new;
    for (unsigned class = 0; class < OVERLAY_CLASSES; class ++) {
        key.class = class;
        HASH_FIND(hh, g->flows, &key, sizeof key, f);
        if (f != NULL) {
            free_flow(g, f);
        }
    }
    f = use_flow(g, &key.neighbour, &key.from, OVERLAY_CONTROL, now_ns, &is_new);
    f->tokens = tokens;
    f->top = sequence;
    return f;
}

struct relay_flow *relay_guard_pass(struct relay_guard *g, const struct uuid *neighbour,
                                    const struct overlay_packet *p, uint64_t now_ns)
{
    bool is_new;
    struct relay_flow *f = use_flow(g, neighbour, &p->from, p->class, now_ns, &is_new);
    if (is_new) {
        f->top = p->sequence;
    } else if (p->sequence > f->top) {
        advance(f, p->sequence);
    } else if (f->top - p->sequence >= RELAY_WINDOW) {
        if (p->class != OVERLAY_CONTROL || !is_initial(p)) {
            return NULL;
        }
        f = begin_anew(g, f, p->sequence, now_ns);
    }
    uint64_t bit = 1ULL << (p->sequence % 64);
    if ((*word(f, p->sequence) & bit) != 0) {
        return NULL;
    }
    *word(f, p->sequence) |= bit;
    return f;
}

static bool take_tokens(struct relay_flow *f, size_t len, uint64_t now_ns)
{
    uint64_t since_ns = now_ns - f->filled_ns;
    since_ns = since_ns > 1000000000ULL ? 1000000000ULL : since_ns;
    uint64_t earned = since_ns * CONTROL_BYTES_PER_S * share(f) / 1000000000ULL;
    if (earned > 0) {
        f->tokens += earned;
        f->tokens = f->tokens > bucket_size(f) ? bucket_size(f) : f->tokens;
        f->filled_ns = now_ns;
    }
    if (f->tokens < len) {
        return false;
    }
    f->tokens -= len;
    return true;
}

bool relay_guard_is_control(struct relay_guard *g, struct relay_flow *flow, size_t len,
                            uint64_t now_ns)
{
    bool is_new;
    struct uuid neighbour = flow->key.neighbour;
    if (!take_tokens(flow, len, now_ns)) {
        return false;
    }
    struct relay_flow *all = use_flow(g, &neighbour, &UUID_NIL, OVERLAY_CONTROL, now_ns, &is_new);
    return take_tokens(all, len, now_ns);
}
