/* Each piece follows a byte with its length and, in the lowest bit, its direction. The state must be the same when the pieces arrive
 * byte by byte, with a restart after each piece. */
#include "fuzz/fuzz.h"

#include "agent/credential_injection/application_name.h"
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

/* A statement that sets application_name becomes one whole message, which a second rewrite does not change. */
static void check_rewrite(struct blob bytes)
{
    static const struct uuid id = {{1}};
    AUTO_BUF(once, APPLICATION_NAME_MESSAGE_MAX);
    AUTO_BUF(twice, APPLICATION_NAME_MESSAGE_MAX);
    const size_t len = application_name_rewrite("ana", &id, bytes, &once);
    CHECK(len <= bytes.len && once.err == 0 && (len == 0) == (once.len == 0));
    if (application_name_rewrite("ana", &id, buf_blob(&once), &twice) > 0) {
        CHECK(blob_equal(buf_blob(&once), buf_blob(&twice)));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct cursor in = {.rest = blob_of(data, size)};
    struct postgres_activity start = {.batches = 0};
    AUTO_BUF(whole, SIZE_MAX);
    AUTO_BUF(split, SIZE_MAX);
    (void)postgres_activity_restore(in.rest, &start); /* the input may also be a saved state */
    check_rewrite(in.rest);
    follow(start, in, false, &whole);
    follow(start, in, true, &split);
    CHECK(blob_equal(buf_blob(&whole), buf_blob(&split)));
    return 0;
}
