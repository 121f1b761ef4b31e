/* All orders in which operations on a register may have happened, kept as the states they lead to: walks through the
 * beginnings and ends, and what ends must have happened by then (Lowe, "Testing for linearizability", 2017). */
#include "admin/history_checker/check_priv.h"

#define RUNNING_MAX 64  /* at the same time, with those that never ended */
#define STATES_MAX 4096 /* at one moment */
#define TABLE_SIZE (4 * STATES_MAX)

struct state {
    uint32_t value;
    uint64_t done; /* which of those that run have happened */
};
struct walk {
    const struct history_op *running[RUNNING_MAX]; /* NULL: free */
    struct state states[STATES_MAX];
    uint32_t count;
    uint32_t table[TABLE_SIZE]; /* number of a state + 1 */
};

/* False when it is one too many. */
static bool add_state(struct walk *w, struct state s)
{
    uint64_t x = (s.done ^ (uint64_t)s.value << 32 ^ s.value) * 0x9e3779b97f4a7c15ull;
    uint32_t i = (uint32_t)(x >> 40) % TABLE_SIZE;
    while (w->table[i] != 0) {
        const struct state *known = &w->states[w->table[i] - 1];
        if (known->value == s.value && known->done == s.done) {
            return true;
        }
        i = (i + 1) % TABLE_SIZE;
    }
    if (w->count == STATES_MAX) {
        return false;
    }
    w->states[w->count++] = s;
    w->table[i] = w->count;
    return true;
}

/* Whether op can happen in this state, which it changes then. */
static bool happens(const struct history_op *op, uint32_t *value)
{
    switch ((enum history_f)op->f) {
        case HISTORY_READ:
            return *value == op->value;
        case HISTORY_CAS:
            if (*value != op->expected) {
                return false;
            }
            break;
        default:
            break;
    }
    *value = op->value;
    return true;
}

/* The one at `at` ends: it has happened in every state that is left. False: too many states. */
static bool end_one(struct walk *w, uint32_t at)
{
    const uint64_t bit = 1ull << at;
    memset(w->table, 0, sizeof w->table);
    uint32_t before = w->count;
    w->count = 0;
    for (uint32_t i = 0; i < before; i++) {
        (void)add_state(w, w->states[i]); /* as many as there were, in their places */
    }
    for (uint32_t i = 0; i < w->count; i++) {
        for (uint32_t k = 0; k < RUNNING_MAX && (w->states[i].done & bit) == 0; k++) {
            struct state next = w->states[i];
            if (w->running[k] == NULL || (next.done >> k & 1) != 0 ||
                !happens(w->running[k], &next.value)) {
                continue;
            }
            next.done |= 1ull << k;
            if (!add_state(w, next)) {
                return false;
            }
        }
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < w->count; i++) {
        if ((w->states[i].done & bit) != 0) {
            w->states[kept] = w->states[i];
            w->states[kept++].done &= ~bit;
        }
    }
    w->count = kept;
    w->running[at] = NULL;
    return true;
}

/* Nothing depends on whether it happened: nobody was told of its value. */
static bool says_nothing(const struct check *c, const struct history_op *op)
{
    return op->outcome == OUTCOME_UNKNOWN && (op->f == HISTORY_READ || c->slot[op->value] == 0);
}

static void mark_read(struct check *c, const struct history_op *ops, uint32_t count, uint32_t mark)
{
    for (uint32_t i = 0; i < count; i++) {
        if (ops[i].f == HISTORY_READ && ops[i].outcome == OUTCOME_OK) {
            c->slot[ops[i].value] = mark;
        } else if (ops[i].f == HISTORY_CAS && ops[i].outcome != OUTCOME_FAILED) {
            c->slot[ops[i].expected] = mark;
        }
    }
}

static uint32_t find_running(const struct walk *w, const struct history_op *op)
{
    uint32_t k = 0;
    while (k < RUNNING_MAX && w->running[k] != op) {
        k++;
    }
    return k;
}

void check_orders(struct check *c, const struct history_op *ops, uint32_t count)
{
    uint32_t n = 0;
    struct moment *moments = check_moments(ops, count, &n);
    struct walk *w = xcalloc(1, sizeof *w);
    w->states[w->count++] = (struct state){.value = HISTORY_NULL};
    mark_read(c, ops, count, 1);
    for (uint32_t i = 0; i < n; i++) {
        const struct history_op *op = &ops[moments[i].op];
        if (says_nothing(c, op)) {
            continue;
        }
        uint32_t at = find_running(w, moments[i].ends ? op : NULL);
        if (at == RUNNING_MAX) {
            check_unsure(c, "more than %d concurrent operations on line %u", RUNNING_MAX,
                         op->begin);
            break;
        }
        if (!moments[i].ends) {
            w->running[at] = op;
        } else if (!end_one(w, at)) {
            check_unsure(c, "too many possible orderings up to line %u", op->end);
            break;
        } else if (w->count == 0) {
            check_bad(c, op->end, "%s %s is not linearizable",
                      op->f == HISTORY_READ ? "reading" : "writing", check_text(c, op->value).text);
            break;
        }
    }
    mark_read(c, ops, count, 0);
    free(w);
    free(moments);
}
