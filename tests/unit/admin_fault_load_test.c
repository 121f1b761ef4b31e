/* The clients in the background of `rap fault run`, with canned answers. */
#include "admin/cli/client.h"
#include "admin/cli/fault_injection/fault_load.h"
#include "base/clock.h"
#include "lib/fake_admin.h"

#include <setjmp.h>
#include <cmocka.h>

#define STREAM_MS 10000
#define END_MS 20000 /* with a stream that nobody ends it is twice as long */

static void test_the_end_does_not_wait_for_a_stream(void **state)
{
    struct fake_admin *f = fake_admin_open(0);
    struct cli c = {.data_dir = fake_admin_dir(f)};
    struct buf doc;
    FILE *out = fopen("/dev/null", "we");
    (void)state;
    assert_non_null(out);
    fake_admin_rule(f, "organization.set", 0, "{}", 0);
    fake_admin_rule(f, "organization.show", 0, "{}", 0);
    fake_admin_rule(f, "organization.delete", 0, "{}", 0);
    fake_admin_hold(f, "node.ping");
    buf_init(&doc, CLIENT_DOC_MAX); /* libcurl begins on this thread, as in the program */
    assert_int_equal(client_once(&c, "GET", "/livez", blob_of(NULL, 0), NULL, 5000, &doc), 0);
    buf_fini(&doc);
    struct fault_load *l = fault_load_start(&c, out);
    fault_load_stream(l, "n1", STREAM_MS);
    fake_admin_wait_held(f);
    uint64_t start = clock_mono_ms();
    fault_load_stop(l);
    assert_true(clock_mono_ms() - start < END_MS);
    (void)fclose(out);
    fake_admin_close(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_end_does_not_wait_for_a_stream),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
