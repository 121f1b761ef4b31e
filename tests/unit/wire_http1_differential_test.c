/* Generates HTTP messages from a grammar, mutates half of them, and compares RAP's framing with that of llhttp. */
#include "base/buf.h"
#include "base/rng.h"
#include "lib/http_differential.h"
#include "lib/test_size.h"

#include <setjmp.h>
#include <cmocka.h>

#define SEED 1
#define MESSAGE_MAX 4096

struct generator {
    struct prng prng;
    struct buf out;
};

static size_t below(struct generator *g, size_t limit)
{
    return (size_t)prng_below(&g->prng, limit);
}

/* Appends one of the alternatives, which "|" separates. */
static void put_one_of(struct generator *g, const char *alternatives)
{
    size_t count = 1;
    for (const char *p = alternatives; *p != '\0'; p++) {
        count += *p == '|';
    }
    for (size_t skip = below(g, count); skip > 0; skip--) {
        alternatives = strchr(alternatives, '|') + 1;
    }
    buf_add(&g->out, alternatives, strcspn(alternatives, "|"));
}

/* Unusual forms are rare, so that a message often has exactly one. */
static void put_mostly(struct generator *g, const char *usual, const char *unusual)
{
    put_one_of(g, below(g, 12) == 0 ? unusual : usual);
}

static void put_line_end(struct generator *g)
{
    put_mostly(g, "\r\n", "\r\n|\r\n|\r\n|\r\n|\n|\r|\r\r\n| \r\n|\t\r\n|\r\n ");
}

static void put_field(struct generator *g)
{
    put_mostly(
        g,
        "A: b|Cookie: a=1; b=2|X:|Connection: close|Connection: keep-alive|Expect: 100-continue|"
        "Location: http://localhost/|A: \xc3\xa4\tb|Connection: Upgrade\r\nUpgrade: websocket",
        "A: b\x01|A: \x7f|A : b|word|: b|\xc3\xa4: b|Connection: Content-Length, Transfer-Encoding|"
        "Connection: Upgrade\r\nUpgrade: h2c|Content-Length: 1|Content-Length: 0|Content-Length: "
        "5, 5|"
        "Transfer-Encoding: chunked|Transfer-Encoding:|Transfer-Encoding: identity|GET / HTTP/1.1");
    put_line_end(g);
}

static void put_fields(struct generator *g)
{
    for (size_t n = below(g, 3); n > 0; n--) {
        put_field(g);
    }
}

static void put_chunk_size(struct generator *g, const char *size)
{
    put_mostly(g, "||0", "0x|+|-| |00000000000000|fffffffffffffff");
    buf_add_str(&g->out, size);
    put_mostly(
        g, "|||;a|;a=b|;a=\"b c\";d",
        " | 2|\t|;|; a| ;a|;a=|;a =b|;=b|;a=\"|;a=\"\\\"\"|;a=\"b\"c|;a=b\"c\"|;\x01|;a=\"\n\"");
    put_line_end(g);
}

static void put_chunked_body(struct generator *g)
{
    for (size_t n = below(g, 3); n > 0; n--) {
        put_chunk_size(g, "5");
        put_mostly(g, "hello|0\r\n\r\n", "hell|hello!");
        put_line_end(g);
    }
    put_chunk_size(g, "0");
    put_fields(g);
    put_line_end(g);
}

static void put_fields_and_body(struct generator *g)
{
    const size_t framing = below(g, 4);
    put_fields(g);
    if (framing == 1) {
        put_mostly(g, "Content-Length: |content-length:",
                   "Content-Length : |Content-Length:\t|Content_Length: ");
        put_mostly(g, "5|05|0", "+5|-5|5 5|5,5|0x5||18446744073709551621");
        put_line_end(g);
    } else if (framing > 1) {
        put_mostly(g, "Transfer-Encoding: |transfer-encoding:",
                   "Transfer-Encoding : |Transfer-Encoding:\t");
        put_mostly(g, "chunked|Chunked",
                   "gzip, chunked|chunked, gzip|chunked, "
                   "chunked|chunked,|,chunked|chunked;a=b|\"chunked\"|xchunked|\vchunked");
        put_line_end(g);
    }
    put_fields(g);
    put_line_end(g);
    if (framing > 1) {
        put_chunked_body(g);
    } else {
        put_one_of(g, "hello|hello|");
    }
    put_one_of(g, "||GET /next HTTP/1.1\r\nHost: localhost\r\n\r\n|HTTP/1.1 200 OK\r\n\r\n");
}

static void put_request(struct generator *g)
{
    put_mostly(g, "GET |POST |HEAD |PROPFIND ", "\r\nGET |get |CONNECT |GET  |GET\t|G(T ");
    put_mostly(g, "/|/a?b=c|http://localhost/a",
               "*|/\xc3\xa4|/a#b|/\x7f|/a b|/\"<{^`\\|?a|http://localhost?a|localhost:80");
    put_mostly(g, " HTTP/1.1",
               " HTTP/1.0| HTTP/1.0| HTTP/1.2| HTTP/2.0| HTTP/0.9| http/1.1| HTTP/1.10|");
    put_line_end(g);
    put_mostly(g, "Host: localhost\r\n", "|Host: a\r\nHost: b\r\n");
    put_fields_and_body(g);
}

static void put_response(struct generator *g)
{
    put_mostly(
        g, "",
        "\r\n|HTTP/1.1 100 Continue\r\n\r\n|HTTP/1.1 103 Hints\r\nContent-Length: 5\r\n\r\n");
    put_mostly(g, "HTTP/1.1 |HTTP/1.1 |HTTP/1.0 ", "HTTP/1.2 |HTTP/2 |http/1.1  ");
    put_mostly(g, "200|200|404|204|304", "101|199|205|999|099|20|2000");
    put_mostly(g, " OK", "| |OK| \x01| \xc3\xa4");
    put_line_end(g);
    put_fields_and_body(g);
}

/* Replaces, inserts or removes one byte. */
static void mutate(struct generator *g)
{
    static const char special[] = "\r\n\t :;,=\"\\0a\x7f\x80"; /* and the final NUL */
    const size_t at = below(g, g->out.len), kind = below(g, 3);
    if (kind == 0) {
        memmove(g->out.data + at, g->out.data + at + 1, --g->out.len - at);
        return;
    }
    if (kind == 1) {
        buf_add(&g->out, "", 1);
        memmove(g->out.data + at + 1, g->out.data + at, g->out.len - at - 1);
    }
    g->out.data[at] = below(g, 4) == 0 ? (uint8_t)below(g, 256)
                                       : (uint8_t)special[below(g, sizeof special)];
}

static void compare_generated(bool requests)
{
    const size_t count = test_full_size() ? 30000 : 3000;
    size_t results[HTTP_DIFFERENT + 1] = {0};
    struct generator g;
    if (!http_differential_is_available()) {
        print_message("llhttp is missing: install node-llhttp, and run CMake again\n");
        skip();
    }
    prng_seed(&g.prng, SEED);
    buf_init(&g.out, MESSAGE_MAX);
    for (size_t i = 0; i < count && results[HTTP_DIFFERENT] < 5; i++) {
        buf_clear(&g.out);
        (requests ? put_request : put_response)(&g);
        if (i % 2 == 1) {
            mutate(&g);
        }
        const size_t client = below(&g, 8);
        results[requests ? http_compare_request(buf_blob(&g.out))
                         : http_compare_response(buf_blob(&g.out), client == 0, client == 1)]++;
    }
    buf_fini(&g.out);
    assert_int_equal(results[HTTP_DIFFERENT], 0);
    assert_in_range(results[HTTP_SAME], count / 8, count - count / 8);
}

static void test_llhttp_frames_forwarded_requests_identically(void **state)
{
    (void)state;
    compare_generated(true);
}

static void test_llhttp_frames_forwarded_responses_identically(void **state)
{
    (void)state;
    compare_generated(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_llhttp_frames_forwarded_requests_identically),
        cmocka_unit_test(test_llhttp_frames_forwarded_responses_identically),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
