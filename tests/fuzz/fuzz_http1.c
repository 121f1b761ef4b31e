#include "fuzz/fuzz.h"
#include "lib/http_differential.h"
#include "wire/app_settings.h"
#include "wire/http/http1.h"
#include "wire/http/rewrite.h"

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

static void rewrite_field(void *data, const struct http1_field *f, struct buf *out)
{
    static const struct http_rewrite rewrite = {
        .public_host = "a.apps.test:8443", .target_host = "localhost", .target_port = 80};
    (void)data;
    http_rewrite_field(&rewrite, f, out);
}

/* The next hop gets a head that the strict parser accepts, whatever the application sent. */
static void check_forwarded_response(struct blob response)
{
    struct http1_head h, again;
    struct buf in, out;
    buf_init(&in, response.len + HTTP1_HEAD_MAX);
    buf_init(&out, (size_t)4 * HTTP1_HEAD_MAX);
    buf_add(&in, response.data, response.len);
    if (http1_read_answer_tolerant(&in, blob_str("GET"), &h) == 1) {
        http1_put_answer_with(&h, false, h.keeps, rewrite_field, NULL, &out);
        CHECK(out.len > HTTP1_HEAD_MAX ||
              (http1_read_answer(buf_blob(&out), blob_str("GET"), &again) == 1 &&
               again.len == out.len && again.framing == h.framing));
    }
    buf_fini(&in);
    buf_fini(&out);
}

static void check_settings(struct blob text)
{
    uint8_t fingerprint[32];
    (void)app_fingerprint_parse(text, fingerprint);
    CHECK(!app_callbacks_are_valid(text) || !app_callbacks_match(text, blob_str("?")));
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
    check_forwarded_response(in);
    check_settings(in);
    if (http_differential_is_available()) {
        const enum http_comparison result = (data[0] & 1) == 0
                                                ? http_compare_request(in)
                                                : http_compare_response(in, (data[0] & 2) != 0,
                                                                        (data[0] & 4) != 0);
        CHECK(result != HTTP_DIFFERENT);
    }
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
