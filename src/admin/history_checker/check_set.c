/* A set that only grows: what was added, or seen, is in every list that is asked for later. */
#include "admin/history_checker/check_priv.h"

struct element {
    uint32_t value;
    uint32_t added;  /* it was asked for then, first; HISTORY_NEVER: nobody did */
    uint32_t known;  /* from here on it must be there */
    uint32_t listed; /* the last list that has it, by its end */
    bool failed;     /* every try did */
    bool lost;       /* which is told */
};

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

static uint32_t add_elements(struct check *c, const struct history_op *ops, uint32_t count,
                             struct element *list)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct history_op *op = &ops[i];
        if (op->f != HISTORY_ADD) {
            continue;
        }
        if (c->slot[op->value] == 0) {
            list[n++] = (struct element){
                .value = op->value, .added = op->begin, .known = HISTORY_NEVER, .failed = true};
            c->slot[op->value] = n;
        }
        struct element *e = &list[c->slot[op->value] - 1];
        e->failed = e->failed && op->outcome == OUTCOME_FAILED;
        if (op->outcome == OUTCOME_OK && op->end < e->known) {
            e->known = op->end;
        }
    }
    return n;
}

static void see(struct check *c, const struct history_op *op, uint32_t value, struct element *list)
{
    if (c->slot[value] == 0) {
        check_bad(c, op->end, "%s is listed but was never added", check_text(c, value).text);
        return;
    }
    struct element *e = &list[c->slot[value] - 1];
    if (e->listed == op->end) {
        check_bad(c, op->end, "%s is listed twice", check_text(c, value).text);
    } else if (e->failed) {
        check_bad(c, op->end, "%s is listed, but its add on line %u failed",
                  check_text(c, value).text, e->added);
    } else if (op->end < e->added) {
        check_bad(c, op->end, "%s is listed before it was added on line %u",
                  check_text(c, value).text, e->added);
    }
    e->listed = op->end;
    e->known = op->end < e->known ? op->end : e->known;
}

/* Each that is lost is told once, however many lists are without it. */
static void name_lost(struct check *c, const struct history_op *op, struct element *list,
                      uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (list[i].known < op->begin && list[i].listed != op->end && !list[i].lost) {
            check_bad(c, op->end, "%s is missing from the list, but was present by line %u",
                      check_text(c, list[i].value).text, list[i].known);
            list[i].lost = true;
        }
    }
}

void check_set(struct check *c, const struct history_op *ops, uint32_t count)
{
    struct element *list = xcalloc((size_t)count + 1, sizeof *list);
    uint32_t *known = xcalloc((size_t)count + 1, sizeof *known);
    uint32_t n = add_elements(c, ops, count, list);
    const uint32_t *items = c->h->items;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; ops[i].f == HISTORY_LIST && k < ops[i].count; k++) {
            see(c, &ops[i], items[ops[i].first + k], list);
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        known[i] = list[i].known;
        list[i].listed = 0;
    }
    qsort(known, n, sizeof *known, by_number);
    for (uint32_t i = 0; i < count; i++) {
        const struct history_op *op = &ops[i];
        if (op->f != HISTORY_LIST || op->outcome != OUTCOME_OK) {
            continue;
        }
        uint32_t have = 0;
        for (uint32_t k = 0; k < op->count; k++) {
            uint32_t at = c->slot[items[op->first + k]];
            if (at != 0 && list[at - 1].listed != op->end) {
                list[at - 1].listed = op->end;
                have += list[at - 1].known < op->begin;
            }
        }
        uint32_t due = 0; /* known has so many below op->begin */
        for (uint32_t high = n; due < high;) {
            uint32_t middle = due + (high - due) / 2;
            if (known[middle] < op->begin) {
                due = middle + 1;
            } else {
                high = middle;
            }
        }
        if (have < due) {
            name_lost(c, op, list, n);
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        c->slot[list[i].value] = 0;
    }
    free(known);
    free(list);
}
