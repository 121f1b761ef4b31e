#include "fuzz/fuzz.h"
#include "wire/http/websocket.h"

/* What came of a stream that arrives in pieces of so many bytes. */
static int follow(struct blob in, bool masked, size_t step, struct buf *said)
{
    static struct websocket_reader r;
    enum websocket_kind kind;
    struct blob m;
    size_t used = 0;
    int rc = 0;
    websocket_reader_init(&r, masked);
    for (size_t at = 0; rc >= 0 && at < in.len;) {
        size_t end = in.len - at < step ? in.len : at + step;
        do {
            rc = websocket_read(&r, blob_of(in.data + at, end - at), &used, &kind, &m);
            CHECK(used <= end - at && (rc != 0 || used == end - at));
            at += used;
            if (rc == 1) {
                uint8_t head = (uint8_t)kind;
                CHECK(m.len <=
                      (kind < WEBSOCKET_CLOSE ? WEBSOCKET_MESSAGE_MAX : WEBSOCKET_CONTROL_MAX));
                buf_add(said, &head, 1);
                buf_add(said, m.data, m.len);
            }
        } while (rc == 1 && at < end);
    }
    return rc < 0 ? rc : 0;
}

/* The first byte says who speaks, and how the rest arrives: however it does, the same was said. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf one, other;
    if (size == 0) {
        return 0;
    }
    struct blob in = blob_of(data + 1, size - 1);
    bool masked = (data[0] & 1) != 0;
    buf_init(&one, 2 * size);
    buf_init(&other, 2 * size);
    int at_once = follow(in, masked, in.len + 1, &one);
    CHECK(follow(in, masked, 1u + (data[0] >> 1), &other) == at_once);
    CHECK(blob_equal(buf_blob(&one), buf_blob(&other)));
    buf_fini(&one);
    buf_fini(&other);
    return 0;
}
