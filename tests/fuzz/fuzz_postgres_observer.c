/* The input is a sequence of pieces. Each follows a byte with its length and, in the lowest bit, its direction. */
#include "fuzz/fuzz.h"
#include "fuzz/support/dialogue.h"

#include "agent/observer/postgres.h"
#include "lib/transcript_log.h"

static void observe_piece(struct observer *o, bool from_client, struct blob piece, size_t step)
{
    for (size_t at = 0; at < piece.len; at += step) {
        const struct blob part = blob_of(piece.data + at,
                                         step < piece.len - at ? step : piece.len - at);
        if (from_client) {
            CHECK(o->from_client(o, part) == part.len);
        } else {
            o->from_server(o, part);
        }
    }
}

static void observe(struct blob in, size_t step, struct transcript_log *log)
{
    transcript_log_init(log, RECORD_TRY);
    struct observer *o = postgres_observer_new(&log->base,
                                               &(struct postgres_login){.user = blob_str("app")});
    for (size_t at = 0; at < in.len;) {
        const uint8_t head = in.data[at++];
        const size_t len = (size_t)(head >> 1) < in.len - at ? (size_t)(head >> 1) : in.len - at;
        observe_piece(o, (head & 1) != 0, blob_of(in.data + at, len), step);
        at += len;
    }
    o->free(o);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct transcript_log whole, split;
    observe(blob_of(data, size), UINT8_MAX, &whole);
    observe(blob_of(data, size), 1, &split);
    CHECK(blob_equal(buf_blob(&whole.lines), buf_blob(&split.lines)));
    fuzz_observe_bytes("recorded", buf_blob(&whole.lines));
    transcript_log_fini(&whole);
    transcript_log_fini(&split);
    return 0;
}

#define INT8_OID "\0\0\0\x14"
#define FOUR_TIMES(text) text text text text

/* The options must be 0. This target has none, and reads that first byte as an empty piece. */
/* clang-format off */
static const struct dialogue type_lists[] = {
    {"declared-types", 0, "types  20 0|prepare s", {CLIENT(POSTGRES, "Ps\0select $1, $2\0\0\2" INT8_OID "\0\0\0\0")}},
    {"described-types", 0, "described + 20 20|described  23",
     {SERVER(POSTGRES, "t\0\x41" FOUR_TIMES(FOUR_TIMES(FOUR_TIMES(INT8_OID))) "\0\0\0\x17")}},
};
/* clang-format on */

void fuzz_generate_seeds(void)
{
    dialogue_seeds(type_lists, ARRAY_SIZE(type_lists));
}
