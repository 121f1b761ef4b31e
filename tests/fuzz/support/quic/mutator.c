/* The handshakes of an input cost far more than a message. Every second mutation therefore inserts several variants of
 * one step, which all use the same sessions. */
#include "fuzz/support/quic/steps.h"

#include "base/rng.h"
#include "fuzz/support/script.h"

#define VARIANTS 12
#define GROWTH_BYTES 16

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size) __attribute__((weak));
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);

struct mutation {
    struct buf script;
    size_t steps, messages, chosen;
};

static bool is_message(const struct script_step *step)
{
    return step->payload.len > 1 && step->action != DO_OPEN;
}

static void count_step(void *data, const struct script_step *step)
{
    struct mutation *m = data;
    m->steps++;
    m->messages += is_message(step);
}

static void add_variants(struct buf *script, const struct script_step *step)
{
    const size_t max = step->payload.len + GROWTH_BYTES;
    uint8_t *variant = xmalloc(max);
    for (int i = 0; i < VARIANTS; i++) {
        memcpy(variant, step->payload.data, step->payload.len);
        const size_t len = LLVMFuzzerMutate(variant, step->payload.len, max);
        script_add(script, step->action, step->argument, blob_of(variant, len));
    }
    free(variant);
}

static void copy_step(void *data, const struct script_step *step)
{
    struct mutation *m = data;
    if (is_message(step) && --m->messages == m->chosen) {
        add_variants(&m->script, step);
    } else {
        script_add(&m->script, step->action, step->argument, step->payload);
    }
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    struct mutation m = {.script.max = SIZE_MAX};
    struct prng random = {seed};
    script_run(blob_of(data, size), UINT8_MAX + 1, count_step, &m);
    if (prng_below(&random, 2) == 0 || m.messages == 0 || m.steps + VARIANTS > SCRIPT_STEPS_MAX) {
        return LLVMFuzzerMutate(data, size, max_size);
    }
    m.chosen = prng_below(&random, m.messages);
    script_run(blob_of(data, size), UINT8_MAX + 1, copy_step, &m);
    const size_t len = m.script.len < max_size ? m.script.len : max_size;
    memcpy(data, m.script.data, len);
    buf_fini(&m.script);
    return len;
}
