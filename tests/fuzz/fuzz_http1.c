#include "fuzz/fuzz.h"
#include "wire/http/http1.h"

/* The first byte says whose message it is, and how the rest arrives: however it does, the same bytes belong to it. */
static size_t follow(const struct http1_head *h, struct blob rest, size_t step, struct buf *content)
{
    struct http1_body b;
    struct blob piece;
    size_t taken = 0;
    size_t at = 0;
    http1_body_begin(h, &b);
    for (size_t have = step; !b.over; have += step) {
        have = have < rest.len ? have : rest.len;
        do {
            if (http1_body_take(&b, blob_of(rest.data + at, have - at), &piece, &taken) != 0) {
                return SIZE_MAX;
            }
            CHECK(taken <= have - at && piece.len <= taken);
            buf_add(content, piece.data, piece.len);
            at += taken;
        } while (taken > 0);
        if (have == rest.len) {
            break;
        }
    }
    return at;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const methods[] = {"GET", "HEAD", "CONNECT", "POST"};
    struct http1_head h;
    struct buf one, other;
    if (size == 0) {
        return 0;
    }
    struct blob in = blob_of(data + 1, size - 1);
    int rc = (data[0] & 1) == 0 ? http1_read_request(in, &h)
                                : http1_read_answer(in, blob_str(methods[data[0] >> 1 & 3]), &h);
    CHECK(rc == 0 || rc == 1 || rc == -ERR_MALFORMED);
    if (rc != 1) {
        return 0;
    }
    CHECK(h.len <= in.len && h.len <= HTTP1_HEAD_MAX);
    struct blob rest = blob_of(in.data + h.len, in.len - h.len);
    buf_init(&one, size);
    buf_init(&other, size);
    size_t at_once = follow(&h, rest, rest.len + 1, &one);
    CHECK(at_once == follow(&h, rest, 1u + (data[0] >> 3), &other));
    CHECK(at_once == SIZE_MAX || blob_equal(buf_blob(&one), buf_blob(&other)));
    buf_fini(&one);
    buf_fini(&other);
    return 0;
}
