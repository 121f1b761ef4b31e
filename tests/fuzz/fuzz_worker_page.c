/* A page that says whatever it likes to a worker, in pieces: the same comes of it however it arrives. */
#include "fuzz/fuzz.h"
#include "desktop_worker/worker.h"

struct done {
    uint64_t inputs, sizes, texts, bytes;
};

static void on_input(void *data, const uint8_t one[INPUT_BYTES])
{
    struct done *d = data;
    d->inputs = d->inputs * 31 + one[0] + one[INPUT_BYTES - 1] + 1u;
}

static void on_size(void *data, int w, int h, int scale)
{
    struct done *d = data;
    CHECK(w >= 0 && h >= 0 && scale >= 0 && w <= UINT16_MAX);
    d->sizes++;
}

static void on_clipboard(void *data, struct blob text)
{
    struct done *d = data;
    d->texts++;
    d->bytes += text.len;
}

static struct done follow(struct blob in, size_t step)
{
    static const struct worker_calls calls = {
        .input = on_input, .size = on_size, .clipboard = on_clipboard};
    static const uint8_t desktop[64 * 64 * 4];
    struct done done = {0};
    struct worker k;
    worker_init(&k, &calls, &done);
    worker_sized(&k, 64, 64, desktop);
    for (size_t at = 0; at < in.len && !k.over; at += step) {
        worker_take(&k, blob_of(in.data + at, in.len - at < step ? in.len - at : step));
    }
    worker_fini(&k);
    return done;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        const struct blob in = blob_of(data + 1, size - 1);
        const struct done at_once = follow(in, in.len + 1), in_pieces = follow(in, 1u + data[0]);
        CHECK(memcmp(&at_once, &in_pieces, sizeof at_once) == 0);
    }
    return 0;
}
