#include "authority/node_api/twins.h"

static struct twin *find_twin(struct twins *t, const struct uuid *process)
{
    for (size_t i = 0; i < TWINS_KEPT; i++) {
        if (t->heard[i].heard_ms != 0 && uuid_equal(&t->heard[i].process, process)) {
            return &t->heard[i];
        }
    }
    return NULL;
}

static struct twin *oldest(struct twins *t)
{
    struct twin *o = &t->heard[0];
    for (size_t i = 1; i < TWINS_KEPT; i++) {
        o = t->heard[i].heard_ms < o->heard_ms ? &t->heard[i] : o;
    }
    return o;
}

static const struct twin *newest_but(const struct twins *t, const struct twin *but)
{
    const struct twin *n = NULL;
    for (size_t i = 0; i < TWINS_KEPT; i++) {
        const struct twin *o = &t->heard[i];
        if (o != but && o->heard_ms != 0 && (n == NULL || o->heard_ms > n->heard_ms)) {
            n = o;
        }
    }
    return n;
}

const struct twin *twins_heard(struct twins *t, const struct twin *now, uint64_t quiet_ms)
{
    struct twin *known = find_twin(t, &now->process);
    if (now->heard_ms - t->returned_ms > quiet_ms) {
        t->returns = 0;
    }
    if (known != NULL && !uuid_equal(&t->last, &now->process)) {
        t->returns++;
        t->returned_ms = now->heard_ms;
    }
    known = known != NULL ? known : oldest(t);
    *known = *now;
    t->last = now->process;
    return t->returns >= TWINS_RETURNS ? newest_but(t, known) : NULL;
}
