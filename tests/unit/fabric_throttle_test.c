/* The loss meter, and the judge of throttled UDP against models of networks (fabric/throttle/). */
#include "fabric/throttle/judge.h"

#include <setjmp.h>
#include <cmocka.h>

#define FAST 50000000
#define HOUR_S 3600

struct model {
    uint64_t tcp_rate, udp_rate; /* the capacity to the authority */
    unsigned udp_lost_percent;
    bool tcp_lossy, witness_is_fine, overloaded;
    struct loss_window traffic;
};

struct history {
    struct throttle_judge judge;
    uint64_t now_ms;
    unsigned switches, trials, udp_trains;
};

static const struct model healthy = {.tcp_rate = FAST, .udp_rate = FAST};

static struct model policed(uint64_t rate)
{
    return (struct model){.tcp_rate = FAST, .udp_rate = rate, .traffic = {20, rate}};
}

static struct trial_result outcome(const struct model *m, const struct throttle_judge *j)
{
    if (j->step == TRIAL_CONNECT || (j->step == TRIAL_WITNESS && m->witness_is_fine)) {
        return (struct trial_result){.answered = m->tcp_rate > 0, .echoed_percent = 100};
    }
    const uint64_t capacity = j->step == TRIAL_HTTPS ? m->tcp_rate : m->udp_rate;
    const unsigned passed = j->step == TRIAL_HTTPS ? 100 : 100 - m->udp_lost_percent;
    return (struct trial_result){
        .answered = capacity > 0,
        .disturbed = m->overloaded,
        .tcp_lossy = m->tcp_lossy,
        .echoed_percent = capacity < j->rate ? (unsigned)(passed * capacity / j->rate) : passed};
}

static void live(struct history *h, struct model m, unsigned seconds)
{
    struct throttle_judge *j = &h->judge;
    for (unsigned i = 0; i < seconds; i++) {
        const bool before = j->throttled;
        h->now_ms += 1000;
        judge_observe(j, m.traffic, h->now_ms);
        if (j->step != TRIAL_NONE) {
            const struct trial_result r = outcome(&m, j);
            h->trials += j->step == TRIAL_CONNECT;
            h->udp_trains += j->step == TRIAL_UDP;
            judge_step_done(j, &r, h->now_ms);
        }
        h->switches += j->throttled != before;
    }
}

static void test_throttled_udp_is_left_once_and_resumed_when_the_limit_is_gone(void **state)
{
    const struct model models[] = {
        policed(8000),
        policed(32000),
        policed(250000),
        policed(2000000),
        {FAST, FAST, .udp_lost_percent = 15, .traffic = {15, 300000}},
        {FAST, FAST, .udp_lost_percent = 80, .traffic = {55, 500}},
        {150000, 32000, .tcp_lossy = true, .traffic = {40, 30000}},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(models); i++) {
        struct history h = {.now_ms = 0};
        live(&h, models[i], 4);
        assert_true(h.judge.throttled);
        live(&h, models[i], HOUR_S);
        assert_int_equal(h.switches, 1);
        assert_in_range(h.trials, 5, 20);
        live(&h, healthy, 910);
        assert_int_equal(h.switches, 2);
    }
}

static void test_other_causes_of_loss_keep_udp(void **state)
{
    const struct model models[] = {
        {500000, 450000, .traffic = {5, 150000}},                       /* slow */
        {FAST, FAST, 35, .tcp_lossy = true, .traffic = {20, 1000}},     /* lossy for both */
        {FAST, FAST, .traffic = {50, 30000}},                           /* a bad peer */
        {FAST, 32000, .witness_is_fine = true, .traffic = {50, 30000}}, /* a bad authority */
        {FAST, 32000, .overloaded = true, .traffic = {50, 30000}},
        {0, 32000, .traffic = {50, 30000}}, /* no HTTPS */
        policed(10000000),
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(models); i++) {
        struct history h = {.now_ms = 0};
        live(&h, models[i], HOUR_S);
        assert_int_equal(h.switches, 0);
        assert_in_range(h.trials, 0, 12);
    }
}

static void test_a_full_link_gets_no_udp_test_packets(void **state)
{
    struct history h = {.now_ms = 0};
    (void)state;
    live(&h, (struct model){250000, 250000, .traffic = {5, 240000}}, HOUR_S);
    assert_true(h.trials > 0);
    assert_int_equal(h.udp_trains, 0);
}

static void test_the_verdict_ends_when_https_is_no_better_or_udp_is_blocked(void **state)
{
    const struct model later[] = {{.tcp_rate = 32000, .udp_rate = 32000},
                                  {FAST, FAST, 30, .tcp_lossy = true},
                                  {.tcp_rate = FAST}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(later); i++) {
        struct history h = {.now_ms = 0};
        live(&h, policed(32000), 4);
        live(&h, later[i], 20);
        assert_int_equal(h.switches, 2);
    }
}

static void test_a_limit_that_trials_do_not_trigger_causes_few_switches(void **state)
{
    struct history h = {.now_ms = 0};
    (void)state;
    for (unsigned i = 0; i < HOUR_S; i++) {
        live(&h, h.judge.throttled ? healthy : policed(32000), 1);
    }
    assert_in_range(h.switches, 3, 16);
}

static unsigned add_second(struct loss_meter *m, enum loss_direction direction, int64_t lost)
{
    m->open[direction] = (struct loss_counts){.packets = 100, .bytes = 100000, .lost = lost};
    loss_advance(m, m->opened_ms + 1000);
    return loss_sustained(m).percent;
}

static void test_only_sustained_loss_counts_and_idleness_clears_it(void **state)
{
    (void)state;
    for (enum loss_direction d = LOSS_IN; d < LOSS_DIRECTIONS; d++) {
        struct loss_meter m = {.opened_ms = 0};
        assert_int_equal(add_second(&m, d, 90), 0);
        assert_int_equal(add_second(&m, d, -5), 0);
        assert_int_equal(add_second(&m, d, 1), 0);
        assert_int_equal(add_second(&m, d, 30), 0);
        assert_int_equal(add_second(&m, d, 30), 30);
        assert_int_equal(loss_sustained(&m).rate, d == LOSS_IN ? 100000 : 70000);
        loss_advance(&m, m.opened_ms + 5000);
        assert_int_equal(loss_sustained(&m).percent, 0);
    }
}

static int gap_to(struct packet_number *highest, uint32_t number, uint8_t len)
{
    uint8_t header[13] = {(uint8_t)(0x40 | (len - 1))};
    for (unsigned i = 0; i < len; i++) {
        header[8 + len - i] = (uint8_t)(number >> 8 * i);
    }
    return packet_number_gap(highest, packet_number_of(blob_of(header, 9U + len)));
}

static void test_gaps_are_counted_across_wraps_lengths_and_reordering(void **state)
{
    static const uint8_t long_header[20] = {0xc3};
    struct packet_number highest = {.len = 0};
    (void)state;
    assert_int_equal(gap_to(&highest, 0x1fffe, 4), 0);
    assert_int_equal(gap_to(&highest, 0x20001, 1), 2);
    assert_int_equal(gap_to(&highest, 0x1ffff, 2), -1);
    assert_int_equal(gap_to(&highest, 0x20002, 3), 0);
    assert_int_equal(packet_number_of(blob_of(long_header, sizeof long_header)).len, 0);
    assert_int_equal(packet_number_of(blob_str("C")).len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_throttled_udp_is_left_once_and_resumed_when_the_limit_is_gone),
        cmocka_unit_test(test_other_causes_of_loss_keep_udp),
        cmocka_unit_test(test_a_full_link_gets_no_udp_test_packets),
        cmocka_unit_test(test_the_verdict_ends_when_https_is_no_better_or_udp_is_blocked),
        cmocka_unit_test(test_a_limit_that_trials_do_not_trigger_causes_few_switches),
        cmocka_unit_test(test_only_sustained_loss_counts_and_idleness_clears_it),
        cmocka_unit_test(test_gaps_are_counted_across_wraps_lengths_and_reordering),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
