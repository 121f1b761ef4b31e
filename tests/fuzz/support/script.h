/* The input of a target that drives a whole component. It is a sequence of steps, each with an action byte, an
 * argument byte and a payload. A separator ends each step. With a length field instead, one inserted byte would ruin
 * all later steps. Every input is a valid script. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_SCRIPT_H
#define RAP_TESTS_FUZZ_SUPPORT_SCRIPT_H

#include "base/buf.h"

#define SCRIPT_STEPS_MAX 64

struct script_step {
    uint8_t action, argument;
    struct blob
        payload; /* allocated with exactly this length, and valid until the callback returns */
};

typedef void script_step_fn(void *data, const struct script_step *step);

/* Calls `run` for the first SCRIPT_STEPS_MAX steps. Each action is below `action_count`. */
void script_run(struct blob input, unsigned action_count, script_step_fn *run, void *data);

void script_add(struct buf *script, uint8_t action, uint8_t argument, struct blob payload);

#endif
