/* A register whose values are all different. Each value was there from when it was written until it was last read; two
 * such times cannot overlap (Gibbons and Korach, "Testing shared memories", 1997). */
#include "admin/history_checker/check_priv.h"

/* One value, with its write and its reads. */
struct stay {
    uint32_t value;
    uint32_t write_begin, write_end; /* 0: it was there from the start */
    uint32_t first_end;              /* by then it had been there, */
    uint32_t last_begin;             /* and then it was still to be */
    uint8_t outcome;                 /* of the write */
    bool read;
    const struct stay *other; /* that was there between both */
};

/* There before and after, for all that lies between; others were there at some moment between both. */
static bool lasts(const struct stay *s)
{
    return s->first_end < s->last_begin;
}

/* Those that last, those that were there for a moment at least, and writes that may not have happened: nobody read
 * them, so they say nothing. */
enum rank { LASTING, MOMENTARY, NOTHING };

static enum rank rank_of(const struct stay *s)
{
    return lasts(s) ? LASTING : s->read || s->outcome == OUTCOME_OK ? MOMENTARY : NOTHING;
}

static int by_rank(const void *a, const void *b)
{
    const struct stay *x = a;
    const struct stay *y = b;
    if (rank_of(x) != rank_of(y)) {
        return rank_of(x) < rank_of(y) ? -1 : 1;
    }
    return x->first_end < y->first_end ? -1 : x->first_end > y->first_end;
}

/* The writes, each with its slot; false when the values do not tell them apart. */
static bool find_writes(struct check *c, const struct history_op *ops, uint32_t count,
                        struct stay *stays, uint32_t *ret_count)
{
    uint32_t n = 0;
    stays[n++] = (struct stay){.value = HISTORY_NULL, .outcome = OUTCOME_OK};
    c->slot[HISTORY_NULL] = n;
    for (uint32_t i = 0; i < count; i++) {
        const struct history_op *op = &ops[i];
        if (op->f == HISTORY_READ) {
            continue;
        }
        if (op->f == HISTORY_CAS || c->slot[op->value] != 0) {
            *ret_count = n;
            return false;
        }
        stays[n++] = (struct stay){.value = op->value,
                                   .write_begin = op->begin,
                                   .write_end = op->end,
                                   .first_end = op->end,
                                   .last_begin = op->begin,
                                   .outcome = op->outcome};
        c->slot[op->value] = n;
    }
    *ret_count = n;
    return true;
}

static void add_read(struct check *c, const struct history_op *op, struct stay *stays)
{
    struct stay *s = c->slot[op->value] == 0 ? NULL : &stays[c->slot[op->value] - 1];
    if (s == NULL) {
        check_bad(c, op->end, "%s was read but never written", check_text(c, op->value).text);
    } else if (s->outcome == OUTCOME_FAILED) {
        check_bad(c, op->end, "%s was read, but its write on line %u failed",
                  check_text(c, op->value).text, s->write_begin);
    } else if (op->end < s->write_begin) {
        check_bad(c, op->end, "%s was read before it was written on line %u",
                  check_text(c, op->value).text, s->write_begin);
    } else {
        s->first_end = op->end < s->first_end ? op->end : s->first_end;
        s->last_begin = op->begin > s->last_begin ? op->begin : s->last_begin;
        s->read = true;
    }
}

/* Notes for those that last what else was there meanwhile: the latest. False when two of them last at the same time. */
static bool overlap(struct stay *stays, uint32_t lasting)
{
    struct stay *longest = stays;
    bool none = true;
    for (uint32_t i = 1; i < lasting; i++) {
        if (stays[i].first_end < longest->last_begin) {
            longest->other = &stays[i];
            none = false;
        }
        if (stays[i].last_begin > longest->last_begin) {
            longest = &stays[i];
        }
    }
    return none;
}

/* The same for one that was there for a moment; those that last do not overlap. */
static void look_within(struct stay *stays, uint32_t lasting, const struct stay *s)
{
    uint32_t low = 0;
    uint32_t high = lasting;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (stays[middle].first_end < s->last_begin) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low > 0 && s->first_end < stays[low - 1].last_begin) {
        stays[low - 1].other = s;
    }
}

/* n stays, by rank. */
static void check_stays(struct check *c, struct stay *stays, uint32_t n)
{
    uint32_t lasting = 0;
    while (lasting < n && rank_of(&stays[lasting]) == LASTING) {
        lasting++;
    }
    if (overlap(stays, lasting)) {
        for (uint32_t i = lasting; i < n && rank_of(&stays[i]) == MOMENTARY; i++) {
            look_within(stays, lasting, &stays[i]);
        }
    }
    for (uint32_t i = 0; i < lasting; i++) {
        const struct stay *s = &stays[i];
        if (s->other != NULL) {
            check_bad(c, s->last_begin, "stale read of %s: %s had replaced it by line %u",
                      check_text(c, s->value).text, check_text(c, s->other->value).text,
                      s->other->first_end);
        }
    }
}

void check_register(struct check *c, const struct history_op *ops, uint32_t count)
{
    struct stay *stays = xcalloc((size_t)count + 1, sizeof *stays);
    uint32_t n = 0;
    bool clear = find_writes(c, ops, count, stays, &n);
    for (uint32_t i = 0; i < count && clear; i++) {
        if (ops[i].f == HISTORY_READ && ops[i].outcome == OUTCOME_OK) {
            add_read(c, &ops[i], stays);
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        c->slot[stays[i].value] = 0;
    }
    if (!clear) {
        check_orders(c, ops, count);
        goto out;
    }
    qsort(stays, n, sizeof *stays, by_rank);
    check_stays(c, stays, n);
out:
    free(stays);
}
