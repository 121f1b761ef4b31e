/* Whether a history could have happened on one machine that does one thing after the other: what was acknowledged is
 * there, what is read was written, nothing happens twice. One model an object; docs/operate/fault-injection.md says what each promises. */
#ifndef RAP_ADMIN_CHECK_CHECK_H
#define RAP_ADMIN_CHECK_CHECK_H

#include "admin/history_checker/op_history.h"

/* So many findings about one object are told one by one. */
#define CHECK_TOLD_MAX 5

struct check_finding {
    enum history_model model;
    bool unsure;     /* no violation: it is too much to be judged */
    struct blob key; /* an encoded value; empty: none was given */
    uint32_t line;   /* where to look; 0 nowhere in particular */
    char text[400];
};
typedef void (*check_found)(void *data, const struct check_finding *f);

struct check_sum {
    struct {
        uint32_t objects, operations, unsure, violations;
    } of[MODELS];
    uint32_t ok, failed, unknown, refused; /* operations */
    uint32_t other;                        /* operations that no model knows */
    uint32_t unsure, violations;
};

/* h is complete. found may be NULL. */
void check_history(const struct op_history *h, check_found found, void *data,
                   struct check_sum *ret);

#endif
