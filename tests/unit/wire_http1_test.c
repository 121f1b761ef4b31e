/* Where a message of HTTP ends, however it arrives. */
#include "wire/http/http1.h"
#include "wire/http/rewrite.h"
#include "wire/http/websocket.h"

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
        {"PUT / HTTP/1.1\r\nTransfer-Encoding:\r\nContent-Length: 3\r\n\r\n", "abc", NULL, 0, false,
         false},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding:\r\n\r\n", "0\r\n\r\n",
         NULL, 0, false, false},
        {"PUT / HTTP/1.1\r\nTransfer-Encoding: chunked,\r\n\r\n", "0\r\n\r\n", NULL, 0, false,
         false},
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

static void test_a_request_that_parsers_could_read_differently_is_refused(void **state)
{
    (void)state;
    static const char *const heads[] = {
        "GET / HTTP/1.2\r\n\r\n",
        "GET /a#b HTTP/1.1\r\n\r\n",
        "GET / HTTP/1.1\r\nA: b\x01\r\n\r\n",
        "GET / HTTP/1.1\r\nA: \x7f\r\n\r\n",
        "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\t\r\n\r\n",
        "PUT / HTTP/1.1\r\nContent-Length: 0\t\r\n\r\n",
    };
    static const char *const bodies[] = {
        "1 2\r\n",
        "1 \r\n",
        "1;\r\n",
        "1; a\r\n",
        "1;a=\r\n",
        "1;a=\"b\r\n",
        "1;a=\"b\"c\r\n",
        "1;a=\"\\\"\r\n",
        "1;a\x01\r\n",
        "0\r\nGET / HTTP",
        "0\r\nword\r\n",
        "0\r\n: a\r\n",
        "0\r\nA: \x01",
        "0\r\nA: b\r\n c",
        "0\r\ncontent-length:",
        "0\r\nTransfer-Encoding:",
    };
    for (size_t i = 0; i < ARRAY_SIZE(heads); i++) {
        read_request(&(struct message){.head = heads[i], .rest = ""});
    }
    for (size_t i = 0; i < ARRAY_SIZE(bodies); i++) {
        read_request(&(struct message){
            .head = "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n", .rest = bodies[i]});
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
        {"head", {"HTTP/1.1 501 No\r\nContent-Length: 2\r\n\r\n", "no", "no", 0, true, true}},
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
                     "TE: trailers\r\nclose: 3\r\nX-Other: 2\r\n\r\n"),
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

static void test_only_websocket_and_spdy_upgrades_are_recognized(void **state)
{
#define UPGRADE(protocol) "Connection: Upgrade\r\nUpgrade: " protocol "\r\n"
    (void)state;
    static const struct {
        const char *fields, *passed; /* NULL: no upgrade */
    } cases[] = {
        {UPGRADE("spdy/3.1"), UPGRADE("SPDY/3.1")},
        {UPGRADE("SPDY/3.1, WebSocket"), UPGRADE("websocket")},
        {UPGRADE("h2c"), NULL},
        {UPGRADE("SPDY/3"), NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct http1_head h;
        struct buf out;
        char text[200];
        (void)snprintf(text, sizeof text, "POST / HTTP/1.1\r\n%s\r\n", cases[i].fields);
        assert_int_equal(http1_read_request(blob_str(text), &h), 1);
        assert_int_equal(h.websocket + h.spdy, cases[i].passed != NULL);

        buf_init(&out, sizeof text);
        (void)snprintf(text, sizeof text, "HTTP/1.1 101 OK\r\n%s\r\n", cases[i].fields);
        assert_int_equal(http1_read_answer(blob_str(text), blob_str("POST"), &h), 1);
        http1_put_answer(&h, false, false, &out);
        (void)snprintf(text, sizeof text, "HTTP/1.1 101 OK\r\n%s\r\n",
                       cases[i].passed != NULL ? cases[i].passed : "Connection: close\r\n");
        assert_string_equal(buf_cstr(&out), text);
        buf_fini(&out);
    }
}

static void test_a_sloppy_response_is_repaired_and_closes_the_connection(void **state)
{
#define REPAIRED(status, fields) "HTTP/1.1 " status "\r\nConnection: close\r\n" fields "\r\nbody"
    (void)state;
    static const struct {
        const char *sent, *repaired; /* NULL: refused */
    } cases[] = {
        {"HTTP/1.1 200 OK\r\nA:b\r\n\r\nbody", "HTTP/1.1 200 OK\r\nA:b\r\n\r\nbody"},
        {"http/1.0  200OK\r\n\r\nbody", REPAIRED("200 OK", "")},
        {"\n HTTP/1.1 404\n\nbody", REPAIRED("404 ", "")},
        {"HTTP/1.1 200 OK\r\nA: b\r\n\t c\r\nD : e\rf\r\n\r\nbody",
         REPAIRED("200 OK", "A: b c\r\nD: e f\r\n")},
        {"HTTP/1.2 200 O\x01K\r\nA: b\x1b[m\x7f\r\n\r\nbody", REPAIRED("200 O K", "A: b [m\r\n")},
        {"HTTP/1.1 200 OK\r\nno colon\r\nbad name: x\r\n: y\r\nA: b\r\n\r\nbody",
         REPAIRED("200 OK", "A: b\r\n")},
        {"HTTP/1.1 200 OK\r\nContent-Length: 4, 4\r\n\r\nbody",
         REPAIRED("200 OK", "Content-Length: 4\r\nContent-Length: 4\r\n")},
        {"HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\nbody", REPAIRED("200 OK", "")},
        {"HTTP/1.1 200 OK\r\nContent-Length: 4, 5\r\n\r\nbody", NULL},
        {"HTTP/1.1 200 OK\r\nContent-Length: 4\r\nContent-Length : 5\r\n\r\nbody", NULL},
        {"HTTP/1.1 2000 OK\r\n\r\nbody", NULL},
        {"SSH-2.0-OpenSSH_9.2\r\n\r\nbody", NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct http1_head h;
        struct buf in;
        int rc = 0;
        size_t sent = 0;
        buf_init(&in, 1000);
        while (rc == 0 && cases[i].sent[sent] != '\0') {
            buf_add(&in, &cases[i].sent[sent++], 1);
            rc = http1_read_answer_tolerant(&in, blob_str("GET"), &h);
        }
        buf_add_str(&in, cases[i].sent + sent);
        assert_int_equal(rc, cases[i].repaired == NULL ? -ERR_MALFORMED : 1);
        if (rc == 1) {
            assert_string_equal(buf_cstr(&in), cases[i].repaired);
        }
        buf_fini(&in);
    }
}

static void test_sloppy_lines_between_chunks_of_a_response_are_repaired(void **state)
{
    (void)state;
    static const char sent[] = "2 ; a\n\n\r\n1  \r\nx\r\n0\nA: b\n\n";
    struct http1_body body;
    struct buf out;
    buf_init(&out, 100);
    http1_body_begin(&(struct http1_head){.status = 200, .framing = HTTP1_CHUNKED}, &body);
    for (size_t i = 0; i < strlen(sent); i++) {
        struct blob content;
        size_t taken;
        assert_int_equal(http1_body_copy(&body, blob_of(sent + i, 1), &out, &content, &taken), 0);
    }
    assert_true(body.over);
    assert_string_equal(buf_cstr(&out), "2\r\n\n\r\r\n1\r\nx\r\n0\r\nA: b\r\n\r\n");
    buf_fini(&out);
}

static void test_only_the_addresses_of_the_application_are_rewritten(void **state)
{
#define PUBLIC "https://wiki.apps.example.com"
    (void)state;
    static const struct {
        const char *target, *field, *rewritten; /* NULL: unchanged */
    } cases[] = {
        {"wiki.corp", "Location: http://WIKI.apps.example.com:8080/a?b",
         "Location: " PUBLIC "/a?b"},
        {"wiki.corp", "location:http://wiki.corp:8080", "location:" PUBLIC},
        {"wiki.corp", "Content-Location: //wiki.corp:8080/a", "Content-Location: " PUBLIC "/a"},
        {"wiki.corp", "Refresh: 0; url='http://wiki.corp:8080/a'",
         "Refresh: 0; url='" PUBLIC "/a'"},
        {"127.0.0.1", "Location: http://localhost:8080/", "Location: " PUBLIC "/"},
        {"fd00::1", "Location: http://[fd00::1]:8080/", "Location: " PUBLIC "/"},
        {"wiki.corp", "Location: http://localhost:8080/", NULL},
        {"wiki.corp", "Location: https://wiki.corp/", NULL},
        {"wiki.corp", "Location: http://wiki.corp:8080@evil.example/", NULL},
        {"wiki.corp", "Location: http://wiki.apps.example.com.evil.example/", NULL},
        {"wiki.corp", "Location: https://sso.example/?next=http://wiki.corp:8080/", NULL},
        {"wiki.corp", "Location: /a", NULL},
        {"wiki.corp", "Refresh:", NULL},
        {"wiki.corp", "Link: http://wiki.corp:8080/", NULL},
        {"wiki.corp", "Set-Cookie: a=1; domain = .corp; Secure", "Set-Cookie: a=1; Secure"},
        {"wiki.corp", "Set-Cookie: a=1;Domain=pps.example.com", "Set-Cookie: a=1"},
        {"wiki.corp", "Set-Cookie: a=1; Domain=.Example.com", NULL},
        {"wiki.corp", "Set-Cookie: Domain=corp; Path=/", NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct http_rewrite rewrite = {.public_host = "wiki.apps.example.com",
                                             .target_host = cases[i].target,
                                             .target_port = 8080};
        char line[128];
        struct http1_field f;
        struct buf out;
        (void)snprintf(line, sizeof line, "%s\r\n", cases[i].field);
        struct blob fields = blob_str(line);
        assert_true(http1_next_field(&fields, &f));
        buf_init(&out, sizeof line);
        http_rewrite_field(&rewrite, &f, &out);
        out.len -= strlen("\r\n");
        assert_string_equal(buf_cstr(&out),
                            cases[i].rewritten == NULL ? cases[i].field : cases[i].rewritten);
        buf_fini(&out);
    }
}

static void test_a_head_has_at_most_256_header_lines(void **state)
{
    (void)state;
    for (unsigned lines = 256; lines <= 257; lines++) {
        for (int response = 0; response <= 1; response++) {
            struct http1_head h;
            struct buf in;
            buf_init(&in, HTTP1_HEAD_MAX);
            buf_add_str(&in, response ? "HTTP/1.1 200 OK\r\n" : "GET / HTTP/1.1\r\n");
            for (unsigned i = 0; i < lines; i++) {
                buf_add_str(&in, "A: b\r\n");
            }
            buf_add_str(&in, "\r\n");
            assert_int_equal(response ? http1_read_answer_tolerant(&in, blob_str("GET"), &h)
                                      : http1_read_request(buf_blob(&in), &h),
                             lines == 256 ? 1 : -ERR_MALFORMED);
            assert_int_equal(http1_head_is_too_large(buf_blob(&in)), lines > 256);
            buf_fini(&in);
        }
    }
}

static void test_the_latest_ping_is_answered_unless_a_close_waits(void **state)
{
    (void)state;
    struct websocket_reply reply = {.due = false};
    websocket_reply_to(&reply, WEBSOCKET_PING, blob_str("first"));
    websocket_reply_to(&reply, WEBSOCKET_PING, blob_str("last"));
    assert_true(reply.due && reply.kind == WEBSOCKET_PONG);
    assert_true(blob_equal(blob_of(reply.payload, reply.len), blob_str("last")));
    websocket_reply_to(&reply, WEBSOCKET_CLOSE, blob_str("\x03\xe8reason"));
    websocket_reply_to(&reply, WEBSOCKET_PING, blob_str("late"));
    assert_true(reply.due && reply.kind == WEBSOCKET_CLOSE);
    assert_true(blob_equal(blob_of(reply.payload, reply.len), blob_str("\x03\xe8")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_ends_where_it_says),
        cmocka_unit_test(test_a_request_that_parsers_could_read_differently_is_refused),
        cmocka_unit_test(test_an_answer_ends_where_its_request_and_its_status_say),
        cmocka_unit_test(test_what_is_between_two_neighbours_goes_no_further),
        cmocka_unit_test(test_only_websocket_and_spdy_upgrades_are_recognized),
        cmocka_unit_test(test_a_sloppy_response_is_repaired_and_closes_the_connection),
        cmocka_unit_test(test_sloppy_lines_between_chunks_of_a_response_are_repaired),
        cmocka_unit_test(test_only_the_addresses_of_the_application_are_rewritten),
        cmocka_unit_test(test_a_head_has_at_most_256_header_lines),
        cmocka_unit_test(test_the_latest_ping_is_answered_unless_a_close_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
