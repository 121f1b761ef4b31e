#include "fuzz/support/script.h"

static const uint8_t STEP_END[] = {0xc1, 'S', 'T', 'E', 'P', 0xc1};

static void run_step(struct blob bytes, unsigned action_count, script_step_fn *run, void *data)
{
    if (bytes.len < 2) {
        return;
    }
    const size_t len = bytes.len - 2;
    uint8_t *payload = memcpy(xmalloc(len), bytes.data + 2, len);
    run(data, &(struct script_step){.action = (uint8_t)(bytes.data[0] % action_count),
                                    .argument = bytes.data[1],
                                    .payload = blob_of(payload, len)});
    free(payload);
}

void script_run(struct blob input, unsigned action_count, script_step_fn *run, void *data)
{
    for (size_t steps = 0, at = 0; steps < SCRIPT_STEPS_MAX && at < input.len; steps++) {
        const uint8_t *start = input.data + at;
        const uint8_t *end = memmem(start, input.len - at, STEP_END, sizeof STEP_END);
        const size_t len = end == NULL ? input.len - at : (size_t)(end - start);
        run_step(blob_of(start, len), action_count, run, data);
        at += len + sizeof STEP_END;
    }
}

void script_add(struct buf *script, uint8_t action, uint8_t argument, struct blob payload)
{
    buf_add(script, (const uint8_t[]){action, argument}, 2);
    buf_add(script, payload.data, payload.len);
    buf_add(script, STEP_END, sizeof STEP_END);
    CHECK(script->err == 0);
}
