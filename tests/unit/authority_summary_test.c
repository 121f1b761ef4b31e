/* The load from the kernel's counters to the leader's sum, and the audit of views. */
#include "agent/load_meter.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/operations/cluster_summary.h"
#include "lib/fsm_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

#define MEMINFO "MemTotal:  8000 kB\nMemFree:  1000 kB\nMemAvailable:  6000 kB\n"

static void measure(struct load_meter *m, uint64_t at_ms, const char *stat, const char *meminfo,
                    uint64_t received)
{
    load_meter_update(m, &(struct load_counters){.at_ms = at_ms,
                                                 .proc_stat = stat,
                                                 .proc_meminfo = meminfo,
                                                 .cpus = 4,
                                                 .connections = 7,
                                                 .received_bytes = received,
                                                 .sent_bytes = 2 * received});
}

static void test_rates_cover_the_time_since_the_last_measurement(void **state)
{
    (void)state;
    struct load_meter m = {.started = false};
    measure(&m, 1000, "cpu  100 0 100 700 100 0 0 0 0 0\ncpu0 1", MEMINFO, 5000);
    assert_int_equal(m.report.cpus, 0);
    assert_int_equal(m.report.interval_ms, 0);
    assert_int_equal(m.report.memory_used_bytes, 2000 * 1024);
    assert_int_equal(m.report.connections, 7);

    measure(&m, 3000, "cpu  150 0 140 950 150 5 5 0 50 0\n", MEMINFO, 9000);
    assert_int_equal(m.report.cpus, 4);
    assert_int_equal(m.report.cpu_permille, 250); /* iowait is idle, and guest is part of user */
    assert_int_equal(m.report.received_bytes_per_second, 2000);
    assert_int_equal(m.report.sent_bytes_per_second, 4000);

    measure(&m, 3010, "cpu  151 0 140 950 150 5 5 0 50 0\n", MEMINFO, 90000);
    assert_int_equal(m.report.cpu_permille, 250); /* one tick is no measurement */

    measure(&m, 5000, "", "MemTotal: 8000 kB\n", 9000);
    assert_int_equal(m.report.cpus, 0);
    assert_int_equal(m.report.memory_bytes, 0);
    assert_int_equal(m.report.interval_ms, 2000);
}

static void report(struct live_node *n, const struct load_report *load, uint64_t age_ms)
{
    struct buf encoded;
    buf_init(&encoded, LOAD_REPORT_MAX);
    if (load != NULL) {
        msg_encode(&load_report_desc, load, &encoded);
    }
    load_seen_store(&n->load, &(struct heartbeat){.load = buf_blob(&encoded)},
                    authority_mono_ms() - age_ms);
    buf_fini(&encoded);
}

static bool is_nil(struct blob value)
{
    struct mp_reader r;
    mp_reader_init(&r, value);
    return mp_peek(&r) == MP_NIL;
}

static void test_the_sum_leaves_out_nodes_without_a_current_plausible_report(void **state)
{
    (void)state;
    static struct live_node n[5];
    struct fsm_world w;
    struct serving serve = {.members_known = true};
    struct buf doc;
    struct mp_writer out;
    char name[16];
    fsm_world_init(&w);
    struct authority *a = xcalloc(1, sizeof *a);
    a->fsm = w.fsm;
    a->serve = &serve;
    for (uint32_t i = 0; i < ARRAY_SIZE(n); i++) {
        (void)snprintf(name, sizeof name, "n%u", i);
        n[i].node_id = fsm_make_node(&w, 20 + i, name);
        HASH_ADD(hh, serve.live, node_id, sizeof n[i].node_id, &n[i]);
    }
    buf_init(&doc, 4096);
    mp_writer_init(&out, &doc);
    load_put_cluster(a, &out);
    assert_true(is_nil(buf_blob(&doc)));

    const struct load_report busy = {.cpus = 2, .cpu_permille = 900, .connections = 5};
    report(&n[0], &(struct load_report){.cpus = 6, .cpu_permille = 100, .connections = 1}, 0);
    report(&n[1], &busy, 0);
    report(&n[2], &busy, 0);
    report(&n[2], NULL, 0); /* it was rolled back to release 0.1.0 */
    report(&n[3], &busy, 3 * health_interval_ms(a) + 1);
    report(&n[4], &(struct load_report){.connections = UINT64_MAX}, 0);
    buf_clear(&doc);
    load_put_cluster(a, &out);
    assert_int_equal(mp_find_int(buf_blob(&doc), "nodes_reporting"), 2);
    assert_int_equal(mp_find_int(buf_blob(&doc), "cpu_percent"), 30);
    assert_int_equal(mp_find_int(buf_blob(&doc), "connections"), 6);
    assert_true(is_nil(mp_find(buf_blob(&doc), "memory_used_bytes")));
    assert_true(is_nil(mp_find(buf_blob(&doc), "sent_bytes_per_second")));
    mp_find_str(buf_blob(&doc), "busiest_node", name, sizeof name);
    assert_string_equal(name, "n1");
    for (size_t i = 0; i < ARRAY_SIZE(n); i++) {
        buf_clear(&doc);
        load_put_node(a, &n[i].node_id, &out);
        assert_int_equal(is_nil(buf_blob(&doc)), i >= 2);
    }
    buf_fini(&doc);
    HASH_CLEAR(hh, serve.live);
    free(a);
    fsm_world_fini(&w);
}

/* Returns the number of views in the audit log afterwards. */
static int64_t view(struct fsm_world *w, uint32_t device)
{
    w->actor_kind = ACTOR_SYSTEM;
    w->actor_id = "";
    fsm_must(w, fsm_do(w, CMD_CLUSTER_VIEWED,
                       &(struct cluster_viewed){.subject_id = fsm_fake_id(9, device),
                                                .actor_id = blob_str("user:ana"),
                                                .device_name = blob_str("laptop")}));
    return fsm_number(db_prepare(fsm_db(w->fsm),
                                 "SELECT count(*) FROM cluster_audit_events WHERE event_type ="
                                 " 'cluster_viewed' AND actor_id = 'user:ana'"));
}

static void test_a_view_is_audited_once_per_device_and_hour(void **state)
{
    (void)state;
    struct fsm_world w;
    fsm_world_init(&w);
    fsm_world_raise(&w);
    assert_int_equal(view(&w, 1), 1);
    assert_int_equal(view(&w, 1), 1);
    w.now_ms += CLUSTER_VIEW_INTERVAL_MS - 60000;
    assert_int_equal(view(&w, 1), 1);
    assert_int_equal(view(&w, 2), 2);
    w.now_ms += 60000;
    assert_int_equal(view(&w, 1), 3);
    assert_int_equal(view(&w, 2), 3);
    fsm_world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rates_cover_the_time_since_the_last_measurement),
        cmocka_unit_test(test_the_sum_leaves_out_nodes_without_a_current_plausible_report),
        cmocka_unit_test(test_a_view_is_audited_once_per_device_and_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
