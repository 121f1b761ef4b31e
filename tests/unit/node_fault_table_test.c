/* When a node reports that it cannot serve a resource, and when it probes again. */
#include "lib/fsm_fixture.h"
#include "node/health/fault_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

#define T0 100000

static unsigned canceled;

static void count_cancel(void *attempt)
{
    (void)attempt;
    canceled++;
}

static int table_setup(void **state)
{
    struct fault_table *t = *state = xcalloc(1, sizeof *t);
    t->cancel = count_cancel;
    canceled = 0;
    return 0;
}

static int table_teardown(void **state)
{
    fault_table_fini(*state);
    free(*state);
    return 0;
}

static struct probe_ask ask_for(uint32_t number, const char *organization, const char *credential)
{
    return (struct probe_ask){.resource_id = fsm_fake_id(8, number),
                              .name = blob_str("db"),
                              .protocol = blob_str("postgres"),
                              .target = blob_str("db.example:5432"),
                              .organization = blob_str(organization),
                              .credential = blob_str(credential)};
}

static void suspect(struct fault_table *t, const struct probe_ask *ask, enum probe_depth depth)
{
    const struct fault_suspicion s = {
        .ask = ask, .definition = resource_definition(ask), .depth = depth};
    fault_table_suspect(t, &s, T0);
}

static struct fault_entry *begin(struct fault_table *t, uint64_t now_ms)
{
    uint64_t due_ms;
    struct fault_entry *e = fault_table_begin_probe(t, now_ms, &due_ms);
    if (e != NULL) {
        e->attempt = t;
    }
    return e;
}

/* Runs the probe that is due, and returns the pause until the next one. */
static uint64_t probe(struct fault_table *t, enum probe_code code, uint64_t now_ms)
{
    uint64_t due_ms;
    struct fault_entry *e = begin(t, now_ms);
    assert_non_null(e);
    fault_table_end_probe(t, e, code, "why", now_ms);
    assert_null(fault_table_begin_probe(t, now_ms, &due_ms));
    return due_ms == UINT64_MAX ? due_ms : due_ms - now_ms;
}

/* The reported code of the resource, or 0. */
static uint64_t reported(const struct fault_table *t, const struct probe_ask *ask)
{
    struct config_iter it;
    struct check_sample sample;
    AUTO_BUF(raw, RPC_FRAME_MAX);
    const struct mp_list list = fault_table_report(t, &raw);
    assert_in_range(list.count, 0, RESOURCE_FAULTS_MAX);
    config_iter_init(&it, list);
    while (config_next(&it, &check_sample_desc, &sample) == 1) {
        if (uuid_equal(&sample.resource_id, &ask->resource_id)) {
            return sample.code;
        }
    }
    return 0;
}

static void test_a_users_failure_counts_only_if_a_probe_fails_too(void **state)
{
    struct fault_table *t = *state;
    const struct probe_ask ask = ask_for(1, "", "");
    suspect(t, &ask, PROBE_TO_TARGET);
    assert_int_equal(reported(t, &ask), 0);
    assert_int_equal(probe(t, PROBE_NO_FINDING, T0), UINT64_MAX);
    assert_false(t->has_changed);
    suspect(t, &ask, PROBE_TO_TARGET);
    (void)probe(t, PROBE_TARGET_UNREACHABLE, T0);
    assert_int_equal(reported(t, &ask), PROBE_TARGET_UNREACHABLE);
    assert_true(t->has_changed);
}

static void test_a_fault_is_probed_ever_more_rarely_until_it_ends(void **state)
{
    struct fault_table *t = *state;
    const struct probe_ask ask = ask_for(1, "", "");
    suspect(t, &ask, PROBE_TO_TARGET);
    assert_int_equal(probe(t, PROBE_TARGET_UNREACHABLE, T0), 2000);
    suspect(t, &ask, PROBE_TO_TARGET);
    assert_null(begin(t, T0 + 1)); /* further users cause no further probes */
    assert_int_equal(probe(t, PROBE_TARGET_UNREACHABLE, T0 + 40000), 10000);
    assert_int_equal(probe(t, PROBE_TARGET_UNREACHABLE, T0 + 4000000), 30000);
    fault_table_hurry(t, &ask.resource_id);
    assert_int_equal(probe(t, PROBE_NO_FINDING, T0 + 4000001), UINT64_MAX);
    assert_int_equal(reported(t, &ask), 0);
}

static void test_a_watched_secret_fails_twice_before_it_is_reported(void **state)
{
    struct fault_table *t = *state;
    struct probe_ask ask = ask_for(1, "", "file:db");
    fault_table_watch(t, &ask);
    fault_table_sweep(t);
    assert_int_equal(probe(t, PROBE_NO_FINDING, T0), 5000);
    assert_int_equal(probe(t, PROBE_SECRET_MISSING, T0 + 5000), 1000);
    assert_int_equal(reported(t, &ask), 0);
    (void)probe(t, PROBE_SECRET_MISSING, T0 + 6000);
    fault_table_watch(t, &ask);
    fault_table_sweep(t);
    assert_int_equal(reported(t, &ask), PROBE_SECRET_MISSING);

    assert_non_null(begin(t, T0 + 60000));
    ask.credential = blob_str("file:other");
    fault_table_watch(t, &ask);
    fault_table_sweep(t);
    assert_int_equal(reported(t, &ask), 0);
    assert_int_equal(canceled, 1);
    fault_table_sweep(t);
    assert_null(t->entries);
}

static void test_a_rejected_role_stays_reported_while_another_role_works(void **state)
{
    struct fault_table *t = *state;
    const struct login_rejection rejection = {.detail = "wrong password"};
    struct probe_ask ask = ask_for(1, "", "file:db");
    ask.accounts = blob_str("writer");
    fault_table_suspect(
        t, &(struct fault_suspicion){.ask = &ask, .depth = PROBE_TO_LOGIN, .rejection = &rejection},
        T0);
    assert_true(t->entries->has_new_rejection);
    (void)probe(t, PROBE_LOGIN_REFUSED, T0);
    assert_false(t->entries->has_new_rejection);
    fault_table_succeed(t, &ask.resource_id, blob_str("reader"));
    assert_int_equal(reported(t, &ask), PROBE_LOGIN_REFUSED);
    fault_table_succeed(t, &ask.resource_id, blob_str("writer"));
    assert_int_equal(reported(t, &ask), 0);
    assert_int_equal(t->entries->depth, PROBE_TO_SECRET);
}

static void test_only_the_fault_that_the_leader_has_seen_is_dropped(void **state)
{
    struct fault_table *t = *state;
    struct probe_ask ask = ask_for(1, "", "");
    struct check_sample obsolete = {.resource_id = ask.resource_id,
                                    .definition = resource_definition(&ask)};
    ask.local_allowed = true;
    suspect(t, &ask, PROBE_TO_TARGET);
    (void)probe(t, PROBE_TARGET_UNREACHABLE, T0);
    fault_table_drop(t, &obsolete);
    assert_int_equal(reported(t, &ask), PROBE_TARGET_UNREACHABLE);
    obsolete.definition = resource_definition(&ask);
    fault_table_drop(t, &obsolete);
    assert_null(t->entries);
}

static void test_one_organization_takes_neither_all_probes_nor_the_whole_report(void **state)
{
    struct fault_table *t = *state;
    struct fault_entry *e;
    const struct probe_ask quiet = ask_for(9999, "quiet", "");
    for (uint32_t i = 1; i <= SUSPECTED_RESOURCES_MAX; i++) {
        const struct probe_ask ask = ask_for(i, "noisy", "");
        suspect(t, &ask, PROBE_TO_TARGET);
    }
    while (begin(t, T0) != NULL) {
    }
    suspect(t, &quiet, PROBE_TO_TARGET);
    assert_non_null(e = begin(t, T0));
    assert_string_equal(e->organization, "quiet");
    while (t->probed_count > 0) {
        fault_table_end_probe(t, t->probed[0], PROBE_TARGET_UNREACHABLE, "why", T0);
        (void)begin(t, T0);
    }
    assert_true(HASH_COUNT(t->entries) > RESOURCE_FAULTS_MAX);
    assert_int_equal(reported(t, &quiet), PROBE_TARGET_UNREACHABLE);
}

static void test_a_fault_is_restored_and_damaged_bytes_are_skipped(void **state)
{
    struct fault_table *t = *state;
    const struct probe_ask ask = ask_for(1, "acme", "");
    AUTO_BUF(saved, 4096);
    suspect(t, &ask, PROBE_TO_TARGET);
    (void)probe(t, PROBE_TARGET_UNREACHABLE, T0);
    fault_table_save(t, &saved);
    for (size_t i = 0; i < saved.len; i++) {
        fault_table_fini(t);
        fault_table_restore(t, blob_of(saved.data, i), T0);
        assert_null(t->entries);
        saved.data[i] ^= 0x81;
        fault_table_restore(t, buf_blob(&saved), T0);
        (void)reported(t, &ask);
        saved.data[i] ^= 0x81;
    }
    fault_table_fini(t);
    fault_table_restore(t, buf_blob(&saved), T0);
    assert_int_equal(reported(t, &ask), PROBE_TARGET_UNREACHABLE);
    assert_int_equal(t->entries->depth, PROBE_TO_TARGET);
    assert_int_equal(t->entries->definition, resource_definition(&ask));
    assert_non_null(begin(t, T0));
}

#define TABLE_TEST(name) cmocka_unit_test_setup_teardown(name, table_setup, table_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TABLE_TEST(test_a_users_failure_counts_only_if_a_probe_fails_too),
        TABLE_TEST(test_a_fault_is_probed_ever_more_rarely_until_it_ends),
        TABLE_TEST(test_a_watched_secret_fails_twice_before_it_is_reported),
        TABLE_TEST(test_a_rejected_role_stays_reported_while_another_role_works),
        TABLE_TEST(test_only_the_fault_that_the_leader_has_seen_is_dropped),
        TABLE_TEST(test_one_organization_takes_neither_all_probes_nor_the_whole_report),
        TABLE_TEST(test_a_fault_is_restored_and_damaged_bytes_are_skipped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
