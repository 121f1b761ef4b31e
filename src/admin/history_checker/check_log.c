/* A log whose rows are chained by their hashes: the audit. It only grows, everybody is shown the same one, and what was
 * acknowledged has one row. */
#include "admin/history_checker/check_priv.h"

struct row {
    uint32_t item[ROW_ITEMS];
    uint32_t line; /* where it was shown first */
};

static int by_seq(const void *a, const void *b)
{
    const struct row *x = a;
    const struct row *y = b;
    if (x->item[ROW_SEQ] != y->item[ROW_SEQ]) {
        return x->item[ROW_SEQ] < y->item[ROW_SEQ] ? -1 : 1;
    }
    return x->line < y->line ? -1 : x->line > y->line;
}

static bool is_read(const struct history_op *op)
{
    return op->f == HISTORY_ROWS && op->outcome == OUTCOME_OK && op->count > 0;
}

static struct row row_at(const struct check *c, const struct history_op *op, uint32_t i)
{
    struct row r = {.line = op->end};
    memcpy(r.item, c->h->items + op->first + (uint64_t)i * ROW_ITEMS, sizeof r.item);
    return r;
}

/* All rows that were shown, by number, each once. */
static struct row *all_rows(struct check *c, const struct history_op *ops, uint32_t count,
                            size_t *ret_count)
{
    size_t n = 0;
    size_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        n += is_read(&ops[i]) ? ops[i].count : 0;
    }
    struct row *rows = xcalloc(n + 1, sizeof *rows);
    n = 0;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; is_read(&ops[i]) && k < ops[i].count; k++) {
            rows[n++] = row_at(c, &ops[i], k);
        }
    }
    qsort(rows, n, sizeof *rows, by_seq);
    for (size_t i = 0; i < n; i++) {
        const struct row *r = &rows[i];
        struct row *last = kept > 0 ? &rows[kept - 1] : NULL;
        if (last == NULL || last->item[ROW_SEQ] != r->item[ROW_SEQ]) {
            rows[kept++] = *r;
        } else if (memcmp(last->item, r->item, sizeof r->item) != 0) {
            check_bad(c, r->line, "row %u differs from the same row on line %u", r->item[ROW_SEQ],
                      last->line);
        }
    }
    *ret_count = kept;
    return rows;
}

/* The last row that everybody knows of when op has ended. */
static uint32_t shows(const struct check *c, const struct history_op *op, const struct row *rows)
{
    if (op->f == HISTORY_APPEND) {
        uint32_t at = c->slot[op->value];
        return at == 0 || op->outcome != OUTCOME_OK ? 0 : rows[at - 1].item[ROW_SEQ];
    }
    return is_read(op) ? row_at(c, op, op->count - 1).item[ROW_SEQ] : 0;
}

static void check_gaps(struct check *c, const struct history_op *op)
{
    for (uint32_t k = 1; k < op->count; k++) {
        uint32_t before = row_at(c, op, k - 1).item[ROW_SEQ];
        if (row_at(c, op, k).item[ROW_SEQ] != before + 1) {
            check_bad(c, op->end, "row %u is missing", before + 1);
            return;
        }
    }
}

/* Each read is without gaps, and ends no earlier than what had been read or acknowledged before it began.
 * c->slot: number of an entry's row + 1. */
static void check_reads(struct check *c, const struct history_op *ops, uint32_t count,
                        const struct row *rows)
{
    uint32_t n = 0;
    uint32_t seen = 0; /* the last row by now, known since line: */
    uint32_t line = 0;
    struct due {
        uint32_t row, line;
    } *due = xcalloc((size_t)count + 1, sizeof *due);
    struct moment *moments = check_moments(ops, count, &n);
    for (uint32_t i = 0; i < n; i++) {
        const struct history_op *op = &ops[moments[i].op];
        const struct due *mine = &due[moments[i].op];
        if (!moments[i].ends) {
            due[moments[i].op] = (struct due){.row = seen, .line = line};
            continue;
        }
        uint32_t last = shows(c, op, rows);
        if (op->f == HISTORY_ROWS && last < mine->row) {
            check_bad(c, op->end, "the log ends at row %u, but row %u existed by line %u", last,
                      mine->row, mine->line);
        }
        if (op->f == HISTORY_ROWS) {
            check_gaps(c, op);
        }
        if (last > seen) {
            seen = last;
            line = op->end;
        }
    }
    free(moments);
    free(due);
}

static void check_chain(struct check *c, const struct row *rows, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        if (rows[i].item[ROW_SEQ] == rows[i - 1].item[ROW_SEQ] + 1 &&
            rows[i].item[ROW_PREVIOUS] != rows[i - 1].item[ROW_HASH]) {
            check_bad(c, rows[i].line,
                      "row %u does not follow row %u: the previous hash does not match",
                      rows[i].item[ROW_SEQ], rows[i - 1].item[ROW_SEQ]);
        }
    }
}

/* What was appended has its row by the time of the last read. */
static void check_entries(struct check *c, const struct history_op *ops, uint32_t count,
                          const struct row *rows)
{
    const struct history_op *last = NULL; /* the read that began last */
    for (uint32_t i = 0; i < count; i++) {
        last = is_read(&ops[i]) ? &ops[i] : last;
    }
    for (uint32_t i = 0; i < count && last != NULL; i++) {
        const struct history_op *op = &ops[i];
        if (op->f != HISTORY_APPEND) {
            continue;
        }
        uint32_t at = c->slot[op->value];
        if (at != 0 && op->outcome == OUTCOME_FAILED) {
            check_bad(c, rows[at - 1].line, "row %u records %s, whose append on line %u failed",
                      rows[at - 1].item[ROW_SEQ], check_text(c, op->value).text, op->begin);
        } else if (at != 0 && rows[at - 1].line < op->begin) {
            check_bad(c, rows[at - 1].line,
                      "row %u records %s, which was not appended until line %u",
                      rows[at - 1].item[ROW_SEQ], check_text(c, op->value).text, op->begin);
        } else if (at == 0 && op->outcome == OUTCOME_OK && op->end < last->begin) {
            check_bad(c, last->end, "%s has no row, but was acknowledged on line %u",
                      check_text(c, op->value).text, op->end);
        }
    }
}

/* c->slot: number of an entry's row + 1. One has no second one. */
static void mark_entries(struct check *c, const struct history_op *ops, uint32_t count,
                         const struct row *rows, size_t n)
{
    static const uint32_t wanted = UINT32_MAX;
    for (uint32_t i = 0; i < count; i++) {
        if (ops[i].f == HISTORY_APPEND) {
            c->slot[ops[i].value] = wanted;
        }
    }
    for (size_t i = 0; i < n; i++) {
        uint32_t *slot = &c->slot[rows[i].item[ROW_ENTRY]];
        if (*slot == wanted) {
            *slot = (uint32_t)i + 1;
        } else if (*slot != 0) {
            check_bad(c, rows[i].line, "%s has two rows: %u and %u",
                      check_text(c, rows[i].item[ROW_ENTRY]).text, rows[*slot - 1].item[ROW_SEQ],
                      rows[i].item[ROW_SEQ]);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (ops[i].f == HISTORY_APPEND && c->slot[ops[i].value] == wanted) {
            c->slot[ops[i].value] = 0;
        }
    }
}

void check_log(struct check *c, const struct history_op *ops, uint32_t count)
{
    size_t n = 0;
    struct row *rows = all_rows(c, ops, count, &n);
    mark_entries(c, ops, count, rows, n);
    check_chain(c, rows, n);
    check_reads(c, ops, count, rows);
    check_entries(c, ops, count, rows);
    for (uint32_t i = 0; i < count; i++) {
        if (ops[i].f == HISTORY_APPEND) {
            c->slot[ops[i].value] = 0;
        }
    }
    free(rows);
}
