/* Many with the same trouble are one alert. And when one is over: not as soon as it is no longer among those that are named. */
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "authority/maintenance/alerts.h"
#include "lib/fsm_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

static void test_a_disk_is_full_until_its_node_says_otherwise(void **state)
{
    (void)state;
    struct fsm_world w;
    struct serving serve = {.members_known = false};
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct uuid id = fsm_make_node(&w, 5, "n5");
    struct authority *a = xcalloc(1, sizeof *a);
    struct live_node n = {.node_id = id, .disk = DISK_ROOM_GOOD};
    char text[UUID_TEXT_MAX];
    a->fsm = w.fsm;
    a->serve = &serve;
    uuid_format(&id, text);
    assert_true(alert_lasts(a, "disk", text)); /* a new leader knows no nodes yet, */
    HASH_ADD(hh, serve.live, node_id, sizeof n.node_id, &n);
    serve.members_known = true;
    assert_true(alert_lasts(a, "disk", text)); /* and has not heard this one */
    n.heard = true;
    assert_false(alert_lasts(a, "disk", text));
    n.disk = DISK_ROOM_LOW;
    assert_true(alert_lasts(a, "disk", text));
    assert_false(alert_lasts(a, "clock", text));
    HASH_DEL(serve.live, &n);
    assert_false(alert_lasts(a, "disk", text)); /* it is no member any more */
    free(a);
    fsm_world_fini(&w);
}

static void test_a_node_is_silent_among_any_number_of_others(void **state)
{
    (void)state;
    struct fsm_world w;
    struct errmsg em = ERRMSG_INIT;
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct uuid id = fsm_make_node(&w, 5, "n5");
    struct authority *a = xcalloc(1, sizeof *a);
    char text[UUID_TEXT_MAX];
    a->fsm = w.fsm;
    uuid_format(&id, text);
    assert_false(alert_lasts(a, "node_silent", text));
    assert_int_equal(db_exec(fsm_db(w.fsm), "UPDATE nodes SET health_status = 'stale'", &em), 0);
    assert_true(alert_lasts(a, "node_silent", text));
    assert_false(alert_lasts(a, "node_unwell", text));
    assert_false(alert_lasts(a, "node_silent", "")); /* "so many nodes are silent" */
    free(a);
    fsm_world_fini(&w);
}

/* How many of that kind are found, and the last of them. */
static size_t found(struct authority *a, const char *kind, struct finding *ret)
{
    struct findings *f = xcalloc(1, sizeof *f);
    size_t count = 0;
    alert_find(a, f);
    for (size_t i = 0; i < f->count; i++) {
        if (strcmp(f->all[i].kind, kind) == 0) {
            *ret = f->all[i];
            count++;
        }
    }
    free(f);
    return count;
}

static void test_many_with_the_same_trouble_are_one_alert_under_any_leader(void **state)
{
    (void)state;
    enum { MANY = FINDINGS_NAMED_MAX + 1 };
    static const char *const kinds[] = {"disk",        "clock",     "door", "page_certificate",
                                        "certificate", "host_waits"};
    static struct live_node n[MANY];
    struct fsm_world w;
    struct serving serve = {.members_known = true};
    struct errmsg em = ERRMSG_INIT;
    struct finding one = {.hold_ms = 0};
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct authority *a = xcalloc(1, sizeof *a);
    a->fsm = w.fsm;
    a->serve = &serve;
    for (uint32_t i = 0; i < MANY; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "n%u", i);
        n[i] = (struct live_node){.node_id = fsm_make_node(&w, 100 + i, name),
                                  .heard = true,
                                  .disk = DISK_ROOM_LOW,
                                  .observed_ms = CLOCK_AHEAD_WARN_MS,
                                  .door = "api: in use",
                                  .page_ends_ms = 1};
        HASH_ADD(hh, serve.live, node_id, sizeof n[i].node_id, &n[i]);
        assert_int_equal(db_exec(fsm_db(w.fsm),
                                 "UPDATE node_join_requests SET status = 'pending' WHERE node_name"
                                 " LIKE 'n%'; INSERT OR IGNORE INTO certificate_alarms SELECT 'c',"
                                 " 'node', id, 'warning', 1, 1 FROM nodes WHERE name LIKE 'n%'",
                                 &em),
                         0);
        for (size_t k = 0; k < ARRAY_SIZE(kinds); k++) {
            assert_int_equal(found(a, kinds[k], &one), i + 1 < MANY ? i + 1 : 1);
            assert_int_equal(one.subject_id[0] == '\0', i + 1 == MANY);
        }
    }
    assert_int_equal(db_exec(fsm_db(w.fsm),
                             "INSERT INTO cluster_alerts VALUES ('a', 'c', 'disk', '', '', 'warn',"
                             " '', '', '', 1, NULL, 2, 1)",
                             &em),
                     0);
    n[0].heard = false; /* by a new leader: it is neither over, nor told again node by node */
    assert_int_equal(found(a, "disk", &one), 1);
    assert_null(one.severity);
    (void)snprintf(n[0].committed, sizeof n[0].committed, "stale"); /* nobody waits for this one */
    assert_int_equal(found(a, "disk", &one), MANY - 1);
    HASH_CLEAR(hh, serve.live);
    free(a);
    fsm_world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_disk_is_full_until_its_node_says_otherwise),
        cmocka_unit_test(test_a_node_is_silent_among_any_number_of_others),
        cmocka_unit_test(test_many_with_the_same_trouble_are_one_alert_under_any_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
