/* Each piece follows a byte with its length and, in the lowest bit, its direction. The state must be the same when the pieces arrive
 * byte by byte, with a restart after each piece. */
#include "fuzz/fuzz.h"

#include "agent/observer/postgres_activity.h"
#include "base/cursor.h"

static void follow(struct postgres_activity a, struct cursor in, bool splits, struct buf *saved)
{
    while (in.rest.len > 0) {
        const uint64_t head = cursor_take_le(&in, 1);
        for (struct cursor piece = {.rest = cursor_take(&in, head >> 1)}; piece.rest.len > 0;) {
            const struct blob part = cursor_take(&piece, splits ? 1 : piece.rest.len);
            if ((head & 1) == 0) {
                postgres_activity_from_server(&a, part);
            } else if (postgres_activity_from_client(&a, part) < part.len) {
                break;
            }
        }
        buf_clear(saved);
        postgres_activity_save(&a, saved);
        CHECK(!splits || postgres_activity_restore(buf_blob(saved), &a) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct cursor in = {.rest = blob_of(data, size)};
    struct postgres_activity start = {.batches = 0};
    AUTO_BUF(whole, SIZE_MAX);
    AUTO_BUF(split, SIZE_MAX);
    (void)postgres_activity_restore(in.rest, &start); /* the input may also be a saved state */
    follow(start, in, false, &whole);
    follow(start, in, true, &split);
    CHECK(blob_equal(buf_blob(&whole), buf_blob(&split)));
    return 0;
}
