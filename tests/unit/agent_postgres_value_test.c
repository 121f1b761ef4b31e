/* Binary values that a server accepts but never sends, and those that it rejects. The end-to-end tests compare all others with a
 * server's own output. */
#include "agent/recording/postgres_value.h"
#include "base/text.h"

#include <setjmp.h>
#include <cmocka.h>

enum {
    BOOL = 16,
    BYTEA = 17,
    INT4 = 23,
    TEXT = 25,
    INET = 869,
    INT4_ARRAY = 1007,
    TIME = 1083,
    INTERVAL = 1186,
    NUMERIC = 1700,
    JSONB = 3802
};

#define TWO_INTEGERS "00000001 00000000 00000017 00000002 00000001"
#define SEVEN "00000004 00000007"

struct value_case {
    uint32_t type;
    const char *hex, *text; /* text NULL: the value is not decoded */
};

static void expect_texts(const struct value_case *cases, size_t count, bool is_cut)
{
    AUTO_BUF(text, POSTGRES_VALUE_TEXT_MAX);
    for (const struct value_case *c = cases; c < cases + count; c++) {
        uint8_t bytes[64];
        size_t len = 0;
        for (const char *at = c->hex; *at != '\0'; at += 2) {
            at += *at == ' ';
            assert_int_equal(hex_decode((const char[]){at[0], at[1], '\0'}, &bytes[len++], 1), 0);
        }
        const bool is_decoded = postgres_value_decode(c->type, blob_of(bytes, len), is_cut, &text);
        if (is_decoded != (c->text != NULL) ||
            (is_decoded && strcmp(buf_cstr(&text), c->text) != 0)) {
            fail_msg("%s of type %u is %s", c->hex, c->type,
                     is_decoded ? buf_cstr(&text) : "not decoded");
        }
    }
}

static void test_an_unusual_encoding_has_the_value_that_the_server_reads(void **state)
{
    static const struct value_case cases[] = {
        {BOOL, "02", "t"},
        {NUMERIC, "0002 0000 0000 0001 0011 270f", "17.9"},
        {NUMERIC, "0002 0001 4000 0000 0000 0011", "-17"},
        {NUMERIC, "0001 ffff 4000 0002 0001", "0.00"},
        {NUMERIC, "0000 7fff 4000 0000", "0"},
        {INET, "02200104 0a000001", "10.0.0.1"},
        {INT4_ARRAY, "00000001 00000000 00000017 00000000 00000005", "{}"},
        {INT4_ARRAY, TWO_INTEGERS SEVEN "ffffffff", "{7,NULL}"},
    };
    (void)state;
    expect_texts(cases, ARRAY_SIZE(cases), false);
}

static void test_a_value_that_is_invalid_or_has_no_certain_text_is_not_decoded(void **state)
{
    static const struct value_case cases[] = {
        {0, "00000011", NULL},
        {BYTEA, "00000011", NULL},
        {INT4, "", NULL},
        {INT4, "0011", NULL},
        {INT4, "0000001100", NULL},
        {NUMERIC, "0001 0000 0000 0000 2710", NULL},
        {NUMERIC, "0001 0000 8000 0000 0011", NULL},
        {NUMERIC, "0001 0000 0000 0000 0011 0011", NULL},
        {NUMERIC, "0002 0000 0000 0000 0011", NULL},
        {NUMERIC, "0001 7fff 0000 0000 0001", NULL},
        {TIME, "ffffffffffffffff", NULL},
        {INTERVAL, "7fffffffffffffff 7fffffff 7fffffff", NULL},
        {JSONB, "0231", NULL},
        {INET, "02210004 0a000001", NULL},
        {INET, "03200004 0a000001", NULL},
        {INT4_ARRAY, TWO_INTEGERS SEVEN, NULL},
        {INT4_ARRAY, TWO_INTEGERS SEVEN SEVEN SEVEN, NULL},
        {INT4_ARRAY, TWO_INTEGERS SEVEN "00000002 0007", NULL},
        {INT4_ARRAY, "00000001 00000000 000002bc 00000001 00000001" SEVEN, NULL},
        {INT4_ARRAY, "00000007 00000000 00000017", NULL},
    };
    (void)state;
    expect_texts(cases, ARRAY_SIZE(cases), false);
}

static void test_only_strings_and_arrays_are_decoded_from_their_beginning(void **state)
{
    static const struct value_case cases[] = {
        {TEXT, "6162", "ab"},
        {JSONB, "017b", "{"},
        {INT4_ARRAY, TWO_INTEGERS SEVEN "00000004 0000", "{7,"},
        {INT4_ARRAY, TWO_INTEGERS SEVEN SEVEN, NULL},
        {INT4, "00000011", NULL},
    };
    (void)state;
    expect_texts(cases, ARRAY_SIZE(cases), true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_unusual_encoding_has_the_value_that_the_server_reads),
        cmocka_unit_test(test_a_value_that_is_invalid_or_has_no_certain_text_is_not_decoded),
        cmocka_unit_test(test_only_strings_and_arrays_are_decoded_from_their_beginning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
