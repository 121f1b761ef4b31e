/* Where a message of HTTP ends, however it arrives. */
#include "wire/http/http1.h"

#include <setjmp.h>
#include <cmocka.h>

/* All that belongs to the message, a byte at a time; its content goes to `out`. */
static size_t follow(const struct http1_head *h, struct blob rest, struct buf *out, bool *ret_over)
{
    struct http1_body b;
    size_t at = 0;
    http1_body_begin(h, &b);
    for (size_t have = 0; have <= rest.len && !b.over; have++) {
        struct blob piece;
        size_t taken;
        do {
            if (http1_body_take(&b, blob_of(rest.data + at, have - at), &piece, &taken) != 0) {
                *ret_over = false;
                return SIZE_MAX;
            }
            buf_add(out, piece.data, piece.len);
            at += taken;
        } while (taken > 0);
    }
    *ret_over = b.over;
    return at;
}

struct message {
    const char *head, *rest, *content; /* content NULL: it is none */
    size_t left;                       /* of rest: the next message */
    bool over, keeps;
};

static void check(const struct message *m, int rc, const struct http1_head *h)
{
    struct buf out;
    bool over = false;
    buf_init(&out, 1000);
    if (m->content == NULL) {
        size_t n = rc == 1 ? follow(h, blob_str(m->rest), &out, &over) : SIZE_MAX;
        if (n != SIZE_MAX) {
            fail_msg("taken: %s%s", m->head, m->rest);
        }
    } else if (rc != 1 || h->len != strlen(m->head) || h->keeps != m->keeps ||
               follow(h, blob_str(m->rest), &out, &over) != strlen(m->rest) - m->left ||
               over != m->over || strcmp(buf_cstr(&out), m->content) != 0) {
        fail_msg("%d, keeps %d, over %d, content '%s': %s", rc, h->keeps, over, buf_cstr(&out),
                 m->head);
    }
    buf_fini(&out);
}

static void read_request(const struct message *m)
{
    struct http1_head h;
    char all[600];
    (void)snprintf(all, sizeof all, "%s%s", m->head, m->rest);
    for (size_t n = 0; n < strlen(m->head); n++) {
        int rc = http1_read_request(blob_of(all, n), &h);
        assert_true(rc == 0 || (rc < 0 && m->content == NULL));
    }
    check(m, http1_read_request(blob_str(all), &h), &h);
}

static void test_a_request_ends_where_it_says(void **state)
{
    (void)state;
    static const struct message cases[] = {
        {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "GET /b", "", 6, true, true},
        {"\r\nGET / HTTP/1.1\r\n\r\n", "", "", 0, true, true},
        {"GET / HTTP/1.0\r\n\r\n", "", "", 0, true, false},
        {"GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n", "", "", 0, true, true},
        {"GET / HTTP/1.1\r\nConnection: a, close\r\n\r\n", "", "", 0, true, false},
        {"PUT / HTTP/1.1\r\ncontent-length: 3\r\n\r\n", "abcGET", "abc", 3, true, true},
        {"PUT / HTTP/1.1\r\nContent-Length: 4\r\n\r\n", "abc", "abc", 0, false, true},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n",
         "3;x=\"y\"\r\nabc\r\n0a\r\n0123456789\r\n0\r\n\r\nGET", "abc0123456789", 3, true, true},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", "0\r\nA: b\r\nC: d\r\n\r\n.", "",
         1, true, true},
        /* Two readers, two requests. */
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\n", "", NULL, 0,
         false, false},
        {"PUT / HTTP/1.1\r\nContent-Length: 3\r\nContent-Length: 3\r\n\r\n", "abc", NULL, 0, false,
         false},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", "", NULL, 0, false, false},
        {"PUT / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", "", NULL, 0, false, false},
        {"PUT / HTTP/1.1\r\nContent-Length: +3\r\n\r\n", "", NULL, 0, false, false},
        {"PUT / HTTP/1.1\r\nContent-Length : 3\r\n\r\n", "", NULL, 0, false, false},
        {"GET / HTTP/1.1\r\nA: b\nC: d\r\n\r\n", "", NULL, 0, false, false},
        {"GET / HTTP/1.1\r\nA: b\r\n c\r\n\r\n", "", NULL, 0, false, false},
        {"PRI * HTTP/2.0\r\n\r\n", "", NULL, 0, false, false},
        {"GET /\r\n\r\n", "", NULL, 0, false, false},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", "3\nabc", NULL, 0, false, false},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", "3\r\nabcd\r\n", NULL, 0, false,
         false},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", "fffffffffffffffff\r\n", NULL, 0,
         false, false},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", "\r\n", NULL, 0, false, false},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        read_request(&cases[i]);
    }
}

static void test_an_answer_ends_where_its_request_and_its_status_say(void **state)
{
    (void)state;
    static const struct {
        const char *method;
        struct message m;
    } cases[] = {
        {"GET", {"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n", "okHTTP", "ok", 4, true, true}},
        {"HEAD", {"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n", "HTTP", "", 4, true, true}},
        {"GET",
         {"HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\n", "HTTP", "", 4, true, true}},
        {"GET", {"HTTP/1.1 204 No Content\r\n\r\n", "HTTP", "", 4, true, true}},
        {"GET", {"HTTP/1.1 100 Continue\r\n\r\n", "HTTP", "", 4, true, true}},
        {"GET",
         {"HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n", "2\r\nok\r\n0\r\n\r\nHTTP", "ok", 4,
          true, true}},
        {"GET",
         {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Length: 9\r\n\r\n",
          "2\r\nok\r\n0\r\n\r\n", "ok", 0, true, false}},
        {"GET", {"HTTP/1.1 200 OK\r\n\r\n", "all", "all", 0, false, false}},
        {"GET", {"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n", "ok", "ok", 0, true, false}},
        {"GET",
         {"HTTP/1.0 200 OK\r\nContent-Length: 2\r\nConnection: keep-alive\r\n\r\n", "ok", "ok", 0,
          true, true}},
        {"GET", {"HTTP/1.0 200 OK\nContent-Length: 2\n\n", "ok", "ok", 0, true, false}},
        {"GET",
         {"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\n", "", NULL, 0, false,
          false}},
        {"GET", {"HTTP/2 200\r\n\r\n", "", NULL, 0, false, false}},
        {"GET", {"ICY 200 OK\r\n\r\n", "", NULL, 0, false, false}},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct http1_head h;
        char all[600];
        (void)snprintf(all, sizeof all, "%s%s", cases[i].m.head, cases[i].m.rest);
        check(&cases[i].m, http1_read_answer(blob_str(all), blob_str(cases[i].method), &h), &h);
    }
}

static void test_what_is_between_two_neighbours_goes_no_further(void **state)
{
    (void)state;
    struct http1_head h;
    struct http1_field f;
    char kept[100] = "";
    assert_int_equal(
        http1_read_request(
            blob_str("GET / HTTP/1.1\r\nHost: a\r\nConnection: x-mine, host, Upgrade\r\n"
                     "X-Mine: 1\r\nProxy-Authorization: b\r\nUpgrade: WebSocket\r\n"
                     "TE: trailers\r\nX-Other: 2\r\n\r\n"),
            &h),
        1);
    assert_true(h.websocket);
    for (struct blob rest = h.fields; http1_next_field(&rest, &f);) {
        if (!http1_is_for_hop(&h, &f)) {
            (void)snprintf(kept + strlen(kept), sizeof kept - strlen(kept), "%.*s|",
                           (int)f.line.len, (const char *)f.line.data);
        }
    }
    assert_string_equal(kept, "Host: a|X-Other: 2|");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_ends_where_it_says),
        cmocka_unit_test(test_an_answer_ends_where_its_request_and_its_status_say),
        cmocka_unit_test(test_what_is_between_two_neighbours_goes_no_further),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
