/* Something that is decided once: one of those who decide is told that it was them, and everybody else, from then on,
 * what they decided. */
#include "admin/history_checker/check_priv.h"

struct verdict {
    const struct history_op *by;    /* who was told so; NULL nobody */
    const struct history_op *known; /* the first answer that says it is decided */
    const struct history_op *open;  /* the last question that was answered "not yet" */
    const struct history_op *reads; /* the first answer that says what */
};

static bool says_decided(const struct history_op *op)
{
    return op->outcome == OUTCOME_REFUSED ||
           (op->outcome == OUTCOME_OK && (op->f == HISTORY_DECIDE || op->value != HISTORY_NULL));
}

static void look(struct check *c, struct verdict *v, const struct history_op *op)
{
    if (op->outcome == OUTCOME_FAILED || op->outcome == OUTCOME_UNKNOWN) {
        return;
    }
    if (!says_decided(op)) {
        v->open = v->open == NULL || op->begin > v->open->begin ? op : v->open;
        return;
    }
    v->known = v->known == NULL || op->end < v->known->end ? op : v->known;
    if (op->f == HISTORY_DECIDE && op->outcome == OUTCOME_OK) {
        if (v->by != NULL) {
            check_bad(c, op->end,
                      "a second decision succeeded after the decision acknowledged on line %u",
                      v->by->end);
        } else {
            v->by = op;
        }
    } else if (op->f == HISTORY_DECIDED && v->reads == NULL) {
        v->reads = op;
    } else if (op->f == HISTORY_DECIDED && v->reads->value != op->value) {
        check_bad(c, op->end, "the decision reads %s, but it read %s on line %u",
                  check_text(c, op->value).text, check_text(c, v->reads->value).text,
                  v->reads->end);
    }
}

/* Whether this one may have decided it, as far as everybody else was told. */
static bool fits(const struct verdict *v, const struct history_op *op)
{
    return op->f == HISTORY_DECIDE &&
           (op->outcome == OUTCOME_OK || op->outcome == OUTCOME_UNKNOWN) &&
           (v->by == NULL || v->by == op) && (v->reads == NULL || v->reads->value == op->value) &&
           op->begin < v->known->end && (v->open == NULL || v->open->begin < op->end);
}

void check_decision(struct check *c, const struct history_op *ops, uint32_t count)
{
    struct verdict v = {.by = NULL};
    uint32_t i = 0;
    for (uint32_t k = 0; k < count; k++) {
        look(c, &v, &ops[k]);
    }
    if (v.known == NULL || c->told > 0) {
        return;
    }
    if (v.open != NULL && v.open->begin > v.known->end) {
        check_bad(c, v.open->end, "the request reads as pending, but it was decided by line %u",
                  v.known->end);
        return;
    }
    while (i < count && !fits(&v, &ops[i])) {
        i++;
    }
    if (i == count) {
        const struct history_op *op = v.reads != NULL ? v.reads : v.known;
        check_bad(c, op->end,
                  "the request reads as decided%s%s, but no operation can have made that decision",
                  v.reads != NULL ? ": " : "",
                  v.reads != NULL ? check_text(c, v.reads->value).text : "");
    }
}
