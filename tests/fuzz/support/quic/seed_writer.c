#include "fuzz/support/quic/steps.h"

#include "fuzz/support/script.h"
#include "fuzz/support/seed.h"

#define SEED_BYTES_MAX 16384

static struct buf current_seed = {.max = SEED_BYTES_MAX};

void seed_step(unsigned action, unsigned from, unsigned to, unsigned option, struct blob payload)
{
    script_add(&current_seed, (uint8_t)action, (uint8_t)(from | to << 2 | option << 4), payload);
}

void seed_number(unsigned action, unsigned from, unsigned to, unsigned option, uint8_t number)
{
    seed_step(action, from, to, option, blob_of(&number, 1));
}

void seed_message(unsigned action, unsigned from, unsigned to, struct blob prefix,
                  const struct msg_desc *desc, const void *message)
{
    AUTO_BUF(payload, SEED_BYTES_MAX);
    buf_add(&payload, prefix.data, prefix.len);
    msg_encode(desc, message, &payload);
    seed_step(action, from, to, 0, buf_blob(&payload));
}

void seed_wait(unsigned duration_ms)
{
    CHECK(duration_ms / 100 <= UINT8_MAX);
    seed_number(DO_WAIT, 0, 0, 0, (uint8_t)(duration_ms / 100));
}

void seed_finish(const char *name, const char *expected)
{
    fuzz_seed(name, buf_blob(&current_seed), expected);
    buf_fini(&current_seed);
}
