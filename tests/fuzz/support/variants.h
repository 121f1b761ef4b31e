/* A mutator for scripts whose set-up costs far more than a message. Every second mutation inserts several variants of one step. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_VARIANTS_H
#define RAP_TESTS_FUZZ_SUPPORT_VARIANTS_H

#include "fuzz/support/script.h"

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);

/* The body of LLVMFuzzerCustomMutator. Steps with `skipped_action` get no variants. */
size_t script_mutate(uint8_t *data, size_t size, size_t max_size, unsigned seed,
                     uint8_t skipped_action);

#endif
