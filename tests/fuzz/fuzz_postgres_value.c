/* The decoder of PostgreSQL's binary values. The input is a type OID of two bytes, and the value. */
#include "fuzz/fuzz.h"

#include "agent/recording/postgres_value.h"
#include "base/cursor.h"
#include "fuzz/support/seed.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor c = {.rest = blob_of(data, size)};
    const uint32_t type = (uint32_t)cursor_take_be(&c, 2);
    AUTO_BUF(whole, POSTGRES_VALUE_TEXT_MAX);
    AUTO_BUF(beginning, POSTGRES_VALUE_TEXT_MAX);
    const bool has_whole = postgres_value_decode(type, c.rest, false, &whole);
    const bool has_beginning = postgres_value_decode(type, blob_of(c.rest.data, c.rest.len * 3 / 4),
                                                     true, &beginning);
    if (has_whole) {
        fuzz_observe_bytes("text", buf_blob(&whole));
    }
    if (has_whole && has_beginning) {
        CHECK(beginning.len <= whole.len &&
              blob_equal(buf_blob(&beginning), blob_of(whole.data, beginning.len)));
    }
    return 0;
}

#define SEED(name, input, text) fuzz_seed(name, blob_of(input, sizeof input - 1), "text " text)

void fuzz_generate_seeds(void)
{
    SEED("bool", "\0\x10\1", "t");
    SEED("int2", "\0\x15\0\x11", "17");
    SEED("float4", "\2\xbc\x3f\xc0\0\0", "1.5");
    SEED("numeric", "\6\xa4\0\2\0\0\x40\0\0\2\0\x11\x13\x88", "-17.50");
    SEED("date", "\4\x3a\0\0\0\1", "2000-01-02");
    SEED("timestamptz", "\4\xa0\0\0\0\0\0\0\0\1", "2000-01-01 00:00:00.000001+00");
    SEED("timetz", "\4\xf2\0\0\0\0\0\0\0\0\0\0\0\x3d", "00:00:00-00:01:01");
    SEED("interval", "\4\xa2\0\0\0\0\0\0\0\1\xff\xff\xff\xff\0\0\0\x0d",
         "1 year 1 mon -1 days +00");
    SEED("uuid", "\x0b\x86ghijklmnopqrstuv", "6768696a-6b6c");
    SEED("cidr", "\2\x8a\2\x08\1\4\x0a\0\0\0", "10.0.0.0/8");
    SEED("jsonb", "\x0e\xda\1{}", "{}");
    SEED("array", "\3\xf1\0\0\0\1\0\0\0\1\0\0\0\x19\0\0\0\2\0\0\0\0\0\0\0\2x\"\xff\xff\xff\xff",
         "[0:1]={\"x\\\"\",NULL}");
}
