/* Sample messages for seeds. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_SAMPLES_H
#define RAP_TESTS_FUZZ_SUPPORT_SAMPLES_H

#include "lib/msg_catalog.h"

#define SAMPLE_MAX (1u << 20)

/* Appends an encoded message that has a value in every field. */
static inline void sample_encode(const struct msg_desc *desc, struct buf *out)
{
    struct msg_arena arena = {.count = 0};
    void *msg = xmalloc(desc->size);
    msg_sample_fixed(desc, &arena, msg);
    msg_encode(desc, msg, out);
    CHECK(out->err == 0);
    free(msg);
    msg_arena_free(&arena);
}

#endif
