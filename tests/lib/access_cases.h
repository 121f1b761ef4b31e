/* Compares the evaluator with the model, on cases that need no database. */
#ifndef TESTS_LIB_ACCESS_CASES_H
#define TESTS_LIB_ACCESS_CASES_H

#include "base/buf.h"
#include "base/rng.h"
#include "lib/access_model.h"

#define ONE_OF(rng, values) ((values)[prng_below(rng, ARRAY_SIZE(values))])

/* `facts` points into `grants`, so the struct cannot be copied. */
struct drawn_case {
    struct access_case facts;
    struct access_question question;
    struct access_grant grants[MODEL_GRANTS_MAX];
};
void access_case_draw(struct prng *rng, struct drawn_case *ret);

/* Returns the name of the first field in which the decisions differ, or NULL. */
const char *access_decisions_differ(const struct access_decision *a,
                                    const struct access_decision *b);
/* Compares the evaluator with the model, and checks the properties that need no model. Returns what is wrong, or NULL. */
const char *access_case_check(const struct access_case *c, const struct access_question *q);
/* Appends the case, and the decisions of the evaluator and of the model. */
void access_case_describe(const struct access_case *c, const struct access_question *q,
                          struct buf *out);

#endif
