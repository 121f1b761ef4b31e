/* The leader's alerts about the shares that nodes report. */
#include "authority/maintenance/alerts.h"
#include "authority/node_api/serve.h"
#include "lib/fsm_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

static void test_only_a_valid_report_is_an_alert_and_it_outlasts_a_leader(void **state)
{
    static struct authority a;
    static struct serving serve = {.members_known = true};
    static struct findings f;
    struct fsm_world *w = *state;
    struct live_node n = {.node_id = fsm_make_node(w, 5, "n5"), .heard = true};
    struct heartbeat hb = {.epoch = 1};
    const struct share_sample samples[] = {
        {.limit = SHARED_RDP, .kind = SHARE_ORGANIZATION, .name = blob_str("acme"), .held = 11},
        {.limit = SHARED_VNC, .kind = SHARE_NETWORK + 1, .held = 11},
        {.limit = SHARED_VNC, .kind = SHARE_USER, .name = blob_str("a\033[2J"), .held = 11},
        {.limit = SHARED_LIMITS_COUNT, .kind = SHARE_USER, .held = 11}};
    AUTO_BUF(raw, 1024);
    for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
        msg_list_add(&share_sample_desc, &samples[i], &raw, &hb.shares.count);
    }
    hb.shares.raw = buf_blob(&raw);
    a.fsm = w->fsm;
    a.serve = &serve;
    HASH_ADD(hh, serve.live, node_id, sizeof n.node_id, &n);
    service_report_store(&n.services, &hb);
    alert_find_shares(&a, &f);
    assert_int_equal(f.count, 1);
    const struct finding *one = &f.all[0];
    assert_string_equal(one->kind, "share_rdp_desktops");
    assert_string_equal(one->title,
                        "Organization acme has used most of a share of RDP desktops on n5");

    service_report_store(&n.services, &(struct heartbeat){.epoch = 1});
    assert_false(alert_lasts(&a, one->kind, one->subject_id));
    n.heard = false;
    assert_true(alert_lasts(&a, one->kind, one->subject_id));
    service_report_fini(&n.services);
    HASH_DEL(serve.live, &n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_only_a_valid_report_is_an_alert_and_it_outlasts_a_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
