#include "fuzz/support/variants.h"

#include "base/rng.h"
#include "wire/mp.h"

#define VARIANTS 12
#define GROWTH_BYTES 16

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size) __attribute__((weak));

struct mutation {
    struct buf script;
    size_t steps, messages, chosen;
    struct prng random;
    uint8_t skipped_action;
};

static bool is_message(const struct mutation *m, const struct script_step *step)
{
    return step->payload.len > 1 && step->action != m->skipped_action;
}

static void count_step(void *data, const struct script_step *step)
{
    struct mutation *m = data;
    m->steps++;
    m->messages += is_message(m, step);
}

static void mutate_bytes(struct blob bytes, struct buf *out)
{
    AUTO_BUF(variant, SIZE_MAX);
    buf_add(&variant, bytes.data, bytes.len);
    (void)buf_grow(&variant, GROWTH_BYTES);
    buf_add(out, variant.data, LLVMFuzzerMutate(variant.data, bytes.len, variant.len));
}

static bool is_one_value(struct blob bytes)
{
    struct mp_reader r;
    mp_reader_init(&r, bytes);
    (void)mp_skip(&r);
    return mp_reader_finish(&r) == 0;
}

/* Changes one part of a MessagePack value, and keeps the encoding valid. Changed bytes rarely get past the decoder. */
static void mutate_value(struct prng *random, struct blob value,
                         struct buf *out) /* NOLINT(misc-no-recursion): the value shrinks */
{
    struct mp_reader r;
    struct mp_writer w;
    mp_reader_init(&r, value);
    mp_writer_init(&w, out);
    const enum mp_type type = is_one_value(value) ? mp_peek(&r) : MP_BAD;
    const uint32_t count = type == MP_MAP     ? mp_get_map(&r, UINT16_MAX)
                           : type == MP_ARRAY ? mp_get_array(&r, UINT16_MAX)
                                              : 0;
    AUTO_BUF(inner, SIZE_MAX);
    if (count > 0) {
        struct blob item = value;
        for (uint64_t n = (prng_below(random, count) + 1) * (type == MP_MAP ? 2 : 1); n > 0; n--) {
            item = mp_skip(&r);
        }
        buf_add(out, value.data, (size_t)(item.data - value.data));
        mutate_value(random, item, out);
        buf_add(out, r.p, (size_t)(r.end - r.p));
    } else if (type == MP_UINT || type == MP_INT) {
        const uint64_t near_power = (UINT64_MAX >> prng_below(random, 64)) + prng_below(random, 2);
        if (prng_below(random, 4) == 0) {
            mp_put_i64(&w, (int64_t)~near_power);
        } else {
            mp_put_u64(&w, near_power);
        }
    } else if (type == MP_BIN) {
        mutate_value(random, mp_get_bin(&r, value.len), &inner);
        mp_put_bin(&w, buf_blob(&inner));
    } else if (type == MP_STR) {
        mutate_bytes(mp_get_str(&r, value.len), &inner);
        mp_put_str(&w, buf_cstr(&inner));
    } else {
        mutate_bytes(value, out);
    }
}

static void add_variants(struct mutation *m, const struct script_step *step)
{
    for (int i = 0; i < VARIANTS; i++) {
        AUTO_BUF(variant, SIZE_MAX);
        if (prng_below(&m->random, 2) == 0) {
            mutate_value(&m->random, step->payload, &variant);
        } else {
            mutate_bytes(step->payload, &variant);
        }
        script_add(&m->script, step->action, step->argument, buf_blob(&variant));
    }
}

static void copy_step(void *data, const struct script_step *step)
{
    struct mutation *m = data;
    if (is_message(m, step) && --m->messages == m->chosen) {
        add_variants(m, step);
    } else {
        script_add(&m->script, step->action, step->argument, step->payload);
    }
}

size_t script_mutate(uint8_t *data, size_t size, size_t max_size, unsigned seed,
                     uint8_t skipped_action)
{
    struct mutation m = {
        .script.max = SIZE_MAX, .random = {seed}, .skipped_action = skipped_action};
    script_run(blob_of(data, size), UINT8_MAX + 1, count_step, &m);
    if (prng_below(&m.random, 2) == 0 || m.messages == 0 || m.steps + VARIANTS > SCRIPT_STEPS_MAX) {
        return LLVMFuzzerMutate(data, size, max_size);
    }
    m.chosen = prng_below(&m.random, m.messages);
    script_run(blob_of(data, size), UINT8_MAX + 1, copy_step, &m);
    const size_t len = m.script.len < max_size ? m.script.len : max_size;
    memcpy(data, m.script.data, len);
    buf_fini(&m.script);
    return len;
}
