/* Jumbo packets in segments, on a path with the MTU of Ethernet. */
#include "lib/fabric_relays.h"
#include "lib/quick_time.h"

#include <setjmp.h>
#include <cmocka.h>

#define ETHERNET_BYTES 1472
#define JUMBO_BYTES 8952
#define FRAMES 40

/* --- the format --- */

struct piece {
    size_t len;
    uint8_t data[ETHERNET_BYTES];
};

/* Two packets are interleaved and shuffled. Every third one loses a segment, which must not harm a later packet with
 * the same number. */
static void test_segments_join_in_any_order_and_only_with_their_own_packet(void **state)
{
    static struct segment_reassembly reassembly;
    static uint8_t packets[2][JUMBO_BYTES];
    static struct piece pieces[2 * SEGMENT_COUNT_MAX];
    struct prng rng;
    (void)state;
    prng_seed(&rng, 1);
    for (unsigned number = 0; number < 1000; number += 2) {
        const size_t size = 1280 + prng_below(&rng, ETHERNET_BYTES - 1280 + 1);
        struct blob sent[2];
        size_t count = 0, expected = 0;
        for (unsigned p = 0; p < 2; p++) {
            const bool loses = (number + p) % 3 == 0;
            sent[p] = blob_of(packets[p],
                              number % 4 == 0 ? JUMBO_BYTES : size + 1 + prng_below(&rng, 6000));
            prng_bytes(&rng, packets[p], sent[p].len);
            expected += !loses;
            for (size_t i = loses; i < segment_count(sent[p].len, size); i++, count++) {
                pieces[count].len = segment_put(sent[p], (uint8_t)(number + p), i, size,
                                                pieces[count].data);
                assert_true(pieces[count].len <= size);
            }
        }
        while (count > 0) {
            struct piece *next = &pieces[prng_below(&rng, count)];
            const struct blob whole = segment_reassemble(&reassembly,
                                                         blob_of(next->data, next->len));
            if (whole.len > 0) {
                assert_true(blob_equal(whole, sent[0]) || blob_equal(whole, sent[1]));
                expected--;
            }
            *next = pieces[--count];
        }
        assert_int_equal(expected, 0);
    }
}

/* --- when to send them --- */

/* Feeds intervals of 40 ms to the gate. Returns after how many of them it was open. */
static unsigned judge(struct jumbo_gate *g, unsigned intervals, uint64_t mbit,
                      uint64_t lost_if_open, uint64_t lost_if_closed)
{
    unsigned open = 0;
    for (unsigned i = 0; i < intervals; i++) {
        jumbo_gate_judge(
            g, &(struct jumbo_interval){.length_ns = 40 * NS_PER_MS,
                                        .acked_bytes = mbit * 5000,
                                        .lost_packets = g->open ? lost_if_open : lost_if_closed});
        open += g->open;
    }
    return open;
}

static void test_only_a_fast_and_clean_path_gets_jumbo_packets(void **state)
{
    struct jumbo_gate g = {0};
    (void)state;
    assert_int_equal(judge(&g, 100, 150, 0, 0), 0);
    assert_int_equal(judge(&g, 100, 1000, 1, 1), 99);
    assert_int_equal(judge(&g, 1, 1000, 20, 20), 0);
    assert_false(jumbo_gate_stays_lossy(&g));
    assert_int_equal(judge(&g, 100, 1000, 20, 20), 0);
    assert_true(jumbo_gate_stays_lossy(&g));
    assert_in_range(judge(&g, 100, 1000, 0, 0), 90, 99);
    assert_false(jumbo_gate_stays_lossy(&g));
}

static void test_path_that_loses_only_jumbo_packets_is_tried_ever_less_often(void **state)
{
    (void)state;
    assert_in_range(judge(&(struct jumbo_gate){0}, 2000, 1000, 20, 0), 2, 20);
}

/* --- sessions --- */

/* The transfer is static, because it goes on while a failed test is torn down. */
static struct transfer transfer;

static struct session *bulk_session(const struct relay_node *from, const struct relay_node *to)
{
    struct session *ss = peer_session(peer_find(from->n->f, &to->n->id), true);
    assert_non_null(ss);
    return ss;
}

static size_t probed_bytes(const struct session *ss)
{
    return ngtcp2_conn_get_path_max_tx_udp_payload_size(ss->conn);
}

static void set_mtu(struct relay_line *l, size_t bytes)
{
    fabric_node_net(l->a->n)->drop_above = fabric_node_net(l->b->n)->drop_above = bytes;
}

/* A sanitizer build on a busy machine may never be fast, so the session counts bytes that it has not sent. */
static void pretend_to_be_fast(struct session *ss)
{
    ss->jumbo.acked_bytes = 1ULL << 40;
    ss->pace.burst_shift = 0;
}

static bool has_probed_or_given_up(void *data)
{
    struct session *ss = data;
    pretend_to_be_fast(ss);
    return probed_bytes(ss) == JUMBO_BYTES || ss->f->now_ns - ss->up_ns > 3000 * NS_PER_MS;
}

static bool is_closed(void *data)
{
    return ((struct transfer *)data)->closed;
}

/* On a busy machine the last probe may time out, and only a new session probes again. */
static struct session *start_jumbo_transfer(struct relay_line *l, size_t mtu)
{
    relay_world_be_patient(l->w);
    set_mtu(l, mtu);
    fabric_world_introduce(l->a->n, l->b->n);
    for (int attempt = 0;; attempt++) {
        transfer = (struct transfer){.s = NULL};
        transfer_start(&transfer, l->a, l->b);
        transfer_run(l->w, &transfer, 1);
        struct session *ss = bulk_session(l->a, l->b);
        fabric_world_run(&l->w->e.w, has_probed_or_given_up, ss);
        if (probed_bytes(ss) == JUMBO_BYTES) {
            return ss;
        }
        assert_true(attempt < 4);
        session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
        fabric_world_run(&l->w->e.w, is_closed, &transfer);
    }
}

static bool has_got_target(void *data)
{
    pretend_to_be_fast(data);
    assert_false(transfer.closed);
    return transfer.got >= transfer.target;
}

static void run_fast(struct relay_line *l, struct session *ss)
{
    transfer.target = transfer.got + FRAMES;
    fabric_world_run(&l->w->e.w, has_got_target, ss);
}

static void test_fast_transfer_sends_jumbo_packets_that_survive_loss(void **state)
{
    struct relay_line *l = *state;
    struct session *ss = start_jumbo_transfer(l, ETHERNET_BYTES);
    size_t datagram_max;
    session_max_datagram(ss, &datagram_max);
    assert_int_equal(datagram_max, ETHERNET_BYTES - DATAGRAM_OVERHEAD);
    run_fast(l, ss);
    assert_non_null(bulk_session(l->b, l->a)->jumbo.reassembly);

    prng_seed(&fabric_node_net(l->b->n)->rng, 1);
    fabric_node_net(l->b->n)->drop_permille = 10;
    run_fast(l, ss);
    assert_int_equal(ss->size.fell_ns, 0);
    fabric_stream_reset(transfer.s, -ERR_CANCELED);
}

static bool has_replaced_its_session(void *data)
{
    return ((struct peer *)data)->refit.last_ns != 0;
}

static void test_lasting_loss_ends_the_session_that_counts_in_jumbo_packets(void **state)
{
    struct relay_line *l = *state;
    struct peer *p = start_jumbo_transfer(l, ETHERNET_BYTES)->peer;
    prng_seed(&fabric_node_net(l->b->n)->rng, 1);
    fabric_node_net(l->b->n)->drop_permille = 100;
    fabric_world_run(&l->w->e.w, has_replaced_its_session, p);
    assert_null(p->up[1][1]);
    fabric_stream_reset(transfer.s, -ERR_CANCELED);
}

static bool is_slow(void *data)
{
    return !((struct session *)data)->jumbo.gate.open;
}

static bool holds_no_buffer(void *data)
{
    return ((struct session *)data)->jumbo.reassembly == NULL;
}

static void test_quiet_session_sends_whole_packets_and_holds_no_buffer(void **state)
{
    struct relay_line *l = *state;
    struct session *ss = start_jumbo_transfer(l, 1452);
    fabric_stream_reset(transfer.s, -ERR_CANCELED);
    fabric_world_run(&l->w->e.w, is_slow, ss);
    assert_int_equal(packet_size_for(ss, true), 1452);
    fabric_world_run(&l->w->e.w, holds_no_buffer, bulk_session(l->b, l->a));
}

static void test_jumbo_transfer_survives_a_path_that_shrinks(void **state)
{
    struct relay_line *l = *state;
    struct session *ss = start_jumbo_transfer(l, ETHERNET_BYTES);
    set_mtu(l, 1300);
    run_fast(l, ss);
    assert_in_range(packet_size_for(ss, true), 1200, 1300);
    fabric_stream_reset(transfer.s, -ERR_CANCELED);
}

static bool passes_whole_packets(void *data, const struct addr *to, struct blob packet)
{
    (void)data;
    (void)to;
    return packet.data[0] != SEGMENT_MARK;
}

static bool has_full_size_again(void *data)
{
    const struct session *ss = data;
    pretend_to_be_fast(data);
    return ss->size.fell_ns != 0 && ss->size.limit == 0 && ss->jumbo.counted_ns > ss->size.fell_ns;
}

static void test_transfer_stays_with_whole_packets_when_segments_vanish(void **state)
{
    struct relay_line *l = *state;
    struct session *ss = start_jumbo_transfer(l, ETHERNET_BYTES);
    fabric_node_net(l->a->n)->seam.sends = passes_whole_packets;
    fabric_world_run(&l->w->e.w, has_full_size_again, ss);
    assert_false(ss->jumbo.gate.open);
    run_fast(l, ss);
    fabric_stream_reset(transfer.s, -ERR_CANCELED);
}

static bool is_relayed(void *data)
{
    return ((struct session *)data)->path.relayed;
}

static void test_jumbo_transfer_moves_to_a_relay(void **state)
{
    struct relay_line *l = *state;
    struct session *ss = start_jumbo_transfer(l, ETHERNET_BYTES);
    relay_world_cut(l->a, l->b);
    relay_world_cut(l->b, l->a);
    (void)path_leave_direct(ss);
    fabric_world_run(&l->w->e.w, is_relayed, bulk_session(l->b, l->a));
    run_fast(l, ss);
    assert_true(ss->path.relayed);
    fabric_stream_reset(transfer.s, -ERR_CANCELED);
}

#define T(test) cmocka_unit_test_setup_teardown(test, relay_line_setup, relay_line_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_segments_join_in_any_order_and_only_with_their_own_packet),
        cmocka_unit_test(test_only_a_fast_and_clean_path_gets_jumbo_packets),
        cmocka_unit_test(test_path_that_loses_only_jumbo_packets_is_tried_ever_less_often),
        T(test_lasting_loss_ends_the_session_that_counts_in_jumbo_packets),
        T(test_fast_transfer_sends_jumbo_packets_that_survive_loss),
        T(test_quiet_session_sends_whole_packets_and_holds_no_buffer),
        T(test_jumbo_transfer_survives_a_path_that_shrinks),
        T(test_transfer_stays_with_whole_packets_when_segments_vanish),
        T(test_jumbo_transfer_moves_to_a_relay),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
