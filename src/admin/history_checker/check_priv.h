/* What the models share: each judges the operations on one object. */
#ifndef RAP_ADMIN_CHECK_PRIV_H
#define RAP_ADMIN_CHECK_PRIV_H

#include "admin/history_checker/check.h"

struct check {
    const struct op_history *h;
    check_found found;
    void *data;
    struct check_sum *sum;
    enum history_model model;
    uint32_t key;
    uint32_t told;  /* of this object */
    uint32_t *slot; /* by value, for the model to use; all 0 between objects */
};

/* ops: on one object, by begin; those that failed are among them. */
typedef void check_model(struct check *c, const struct history_op *ops, uint32_t count);
check_model check_register, check_set, check_counter, check_decision, check_log;
/* Tries all orders that there are, within limits: for registers whose values do not say who wrote them. */
check_model check_orders;

void check_bad(struct check *c, uint32_t line, const char *fmt, ...) PRINTF_LIKE(3, 4);
void check_unsure(struct check *c, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* A value as JSON, cut to fit. */
struct check_text {
    char text[72];
};
struct check_text check_text(const struct check *c, uint32_t value);

/* Beginnings and ends of operations, by line. */
struct moment {
    uint32_t line, op;
    bool ends;
};
/* The moments of the operations that took place, or may have. The caller frees the array. */
struct moment *check_moments(const struct history_op *ops, uint32_t count, uint32_t *ret_count);

#endif
