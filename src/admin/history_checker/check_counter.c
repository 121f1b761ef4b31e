/* So many may be taken, and no more: uses of a token. Nobody can tell one use from another, so it is enough to let each
 * happen as late as its answer and what was read allow. */
#include "admin/history_checker/check_priv.h"

struct taking {
    const struct history_op *ops;
    uint32_t *open; /* those that may happen yet, as a heap by their ends */
    uint32_t count;
    uint32_t taken;
    bool *happened;
    uint32_t *at_begin; /* how many had been taken when an operation began */
};

static bool before(const struct taking *t, uint32_t a, uint32_t b)
{
    return t->ops[t->open[a]].end < t->ops[t->open[b]].end;
}

static void swap(struct taking *t, uint32_t a, uint32_t b)
{
    uint32_t x = t->open[a];
    t->open[a] = t->open[b];
    t->open[b] = x;
}

static void push(struct taking *t, uint32_t op)
{
    uint32_t i = t->count++;
    t->open[i] = op;
    for (; i > 0 && before(t, i, (i - 1) / 2); i = (i - 1) / 2) {
        swap(t, i, (i - 1) / 2);
    }
}

/* The next one to end happens. */
static void take(struct taking *t)
{
    t->happened[t->open[0]] = true;
    t->open[0] = t->open[--t->count];
    for (uint32_t i = 0, next; (next = 2 * i + 1) < t->count; i = next) {
        next += next + 1 < t->count && before(t, next + 1, next);
        if (!before(t, next, i)) {
            break;
        }
        swap(t, i, next);
    }
    t->taken++;
}

/* An answer that says how many had been taken at some moment between its beginning and its end. */
static void check_answer(struct check *c, struct taking *t, uint32_t i)
{
    const struct history_op *op = &t->ops[i];
    if (t->at_begin[i] > op->value) {
        check_bad(c, op->end, "the counter reads %u, but it was already %u before line %u",
                  op->value, t->at_begin[i], op->begin);
        return;
    }
    while (t->taken < op->value && t->count > 0) {
        take(t);
    }
    if (t->taken < op->value && op->f == HISTORY_TAKE) {
        check_bad(c, op->end,
                  "a take was refused at the limit of %u, but at most %u can have been taken",
                  op->value, t->taken);
    } else if (t->taken < op->value) {
        check_bad(c, op->end, "the counter reads %u, but at most %u can have been taken", op->value,
                  t->taken);
    }
}

void check_counter(struct check *c, const struct history_op *ops, uint32_t count)
{
    uint32_t n = 0;
    struct moment *moments = check_moments(ops, count, &n);
    struct taking t = {
        .ops = ops,
        .open = xcalloc((size_t)count + 1, sizeof *t.open),
        .happened = xcalloc((size_t)count + 1, sizeof *t.happened),
        .at_begin = xcalloc((size_t)count + 1, sizeof *t.at_begin),
    };
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t at = moments[i].op;
        const struct history_op *op = &ops[at];
        bool takes = op->f == HISTORY_TAKE && op->outcome != OUTCOME_REFUSED;
        if (!moments[i].ends) {
            t.at_begin[at] = t.taken;
            if (takes) {
                push(&t, at);
            }
        } else if (!takes) {
            check_answer(c, &t, at);
        } else {
            while (!t.happened[at]) {
                take(&t);
            }
            if (t.taken > op->value) {
                check_bad(c, op->end, "%u takes succeeded, but the limit is %u", t.taken,
                          op->value);
            }
        }
    }
    free(t.at_begin);
    free(t.happened);
    free(t.open);
    free(moments);
}
