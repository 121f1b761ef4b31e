/* Seeds that a fuzz target generates with the product's encoders. Each seed states how far it must get, so a change of
 * the protocol cannot make it stale unnoticed. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_SEED_H
#define RAP_TESTS_FUZZ_SUPPORT_SEED_H

#include "base/base.h"

/* A target defines this function, and calls fuzz_seed for each of its seeds. */
void fuzz_generate_seeds(void);

/* Runs the target on `input`, which must have the same effect in another process. `expected` lists texts, separated
 * by '|', that the target must report with fuzz_observe in this order. */
void fuzz_seed(const char *name, struct blob input, const char *expected);

/* Reports what the component did with the current input, such as its answer. Does nothing outside fuzz_seed. */
void fuzz_observe(const char *format, ...) PRINTF_LIKE(1, 2);
/* Reports "LABEL BYTES" for the first KiB, with a dot in place of each unprintable byte. */
void fuzz_observe_bytes(const char *label, struct blob bytes);

struct fuzz_tally {
    size_t count, failed;
};

/* Generates and checks the target's seeds. Also writes them to `directory`, unless that is NULL. */
struct fuzz_tally fuzz_check_seeds(const char *directory);

#endif
