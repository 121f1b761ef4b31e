/* A node receives the messages about faults late, twice or out of order. */
#include "node/faults.h"

#include "base/clock.h"
#include "base/os/files.h"
#include "node/node_impl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

static char folder[32];
static struct member member = {.data_dir = folder, .node_id = {{1}}};
static struct node node;

static int setup(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof folder, "/tmp/rap-faults-XXXXXX");
    assert_non_null(mkdtemp(folder));
    node = (struct node){.member = &member, .faults.allowed = true};
    list_init(&node.faults.list);
    return uv_loop_init(&node.loop);
}

static void end_faults(struct fault_ask ask)
{
    ask.step = FAULT_END;
    assert_int_equal(faults_handle(&node, &ask, NULL), 0);
}

static int teardown(void **state)
{
    (void)state;
    end_faults((struct fault_ask){.fault_id = UUID_NIL});
    (void)uv_run(&node.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&node.loop), 0);
    return os_remove_tree(folder);
}

/* The loop does not run, so the fault stays in the list without starting. */
static int begin_fault(struct uuid id)
{
    struct buf ids, bytes;
    struct mp_writer w;
    buf_init(&ids, 64);
    buf_init(&bytes, FAULT_BYTES_MAX);
    mp_writer_init(&w, &ids);
    mp_put_uuid(&w, &member.node_id);
    const struct fault f = {.fault_id = id,
                            .kind = blob_str("partition"),
                            .nodes = {.raw = buf_blob(&ids), .count = 1},
                            .for_ms = 60000};
    msg_encode(&fault_desc, &f, &bytes);
    const struct fault_ask ask = {.step = FAULT_BEGIN, .fault = buf_blob(&bytes)};
    const int rc = faults_handle(&node, &ask, NULL);
    buf_fini(&ids);
    buf_fini(&bytes);
    return rc;
}

static void test_a_start_that_arrives_after_its_clear_is_refused(void **state)
{
    (void)state;
    for (int i = 0; i < 2 * FAULTS_ENDED_MAX; i++) {
        const struct uuid id = uuid_new();
        end_faults((struct fault_ask){.fault_id = id});
        assert_int_equal(begin_fault(id), -ERR_DECIDED);
    }
    assert_true(list_empty(&node.faults.list));
}

static void test_a_repeated_start_does_not_revive_a_fault(void **state)
{
    const struct uuid id = uuid_new();
    (void)state;
    assert_int_equal(begin_fault(id), 0);
    end_faults((struct fault_ask){.fault_id = UUID_NIL});
    assert_int_equal(begin_fault(id), -ERR_DECIDED);
    assert_true(list_empty(&node.faults.list));
}

static void test_a_late_clear_spares_a_later_fault(void **state)
{
    const int64_t before_ms = clock_host_ms() - 1;
    (void)state;
    assert_int_equal(begin_fault(uuid_new()), 0);
    end_faults((struct fault_ask){.fault_id = uuid_new()});
    end_faults((struct fault_ask){.received_until_ms = before_ms});
    assert_false(list_empty(&node.faults.list));
    end_faults((struct fault_ask){.received_until_ms = clock_host_ms()});
    assert_true(list_empty(&node.faults.list));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_start_that_arrives_after_its_clear_is_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_repeated_start_does_not_revive_a_fault, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_late_clear_spares_a_later_fault, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
