/* Which name a client asks for is known before anybody answers it. */
#include "fabric/https/https_hello.h"

#include "base/file.h"

#include <setjmp.h>
#include <cmocka.h>

static void read_hello(const char *file, struct buf *ret)
{
    char *path = path_join(RAP_SOURCE_DIR "/tests/fuzz/corpus/fuzz_https_hello", file);
    buf_init(ret, 4096);
    assert_int_equal(file_read(path, ret, NULL), 0);
    free(path);
}

static void test_name_is_known_when_the_hello_is_whole(void **state)
{
    static const struct {
        const char *file, *name;
    } hellos[] = {{"node.rap", "node.rap"}, {"console.test", "console.test"}, {"none", ""}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(hellos); i++) {
        struct buf hello;
        char name[256] = "before";
        read_hello(hellos[i].file, &hello);
        assert_int_equal(https_hello_name(blob_of(hello.data, hello.len - 1), name), 0);
        assert_int_equal(https_hello_name(buf_blob(&hello), name), 1);
        assert_string_equal(name, hellos[i].name);
        buf_fini(&hello);
    }
}

static void test_lengths_that_lead_outside_ask_for_no_name(void **state)
{
    struct buf hello;
    char name[256];
    (void)state;
    read_hello("node.rap", &hello);
    const uint8_t *at = memmem(hello.data, hello.len, "node.rap", 8);
    hello.data[at - hello.data - 1] = 0xff; /* of the name */
    assert_int_equal(https_hello_name(buf_blob(&hello), name), 1);
    assert_string_equal(name, "");
    assert_int_equal(https_hello_name(blob_str("GET / HTTP/1.1\r\n"), name), 1);
    assert_string_equal(name, "");
    buf_fini(&hello);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_name_is_known_when_the_hello_is_whole),
        cmocka_unit_test(test_lengths_that_lead_outside_ask_for_no_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
