/* Paths that stop carrying large packets in the middle of a session, and say nothing. */
#include "base/clock.h"
#include "lib/fabric_relays.h"
#include "lib/quick_time.h"

#include <setjmp.h>
#include <cmocka.h>

#define FRAME_BYTES (64u << 10)
#define GOES_ON 20 /* frames: more than were under way */
#define HEALED_WITHIN_NS (10000 * NS_PER_MS)

/* Four frames under way all the time, so that twenty more prove something, which a transfer (fabric_relays.h) keeps
 * in its queues. While only time has to pass they go one at a time, now and then. Static, for it goes on while a failed
 * test is torn down. */
#define NOW_AND_THEN_NS (20 * NS_PER_MS)
struct volley {
    struct fabric_stream *s;
    unsigned got, target;
    bool slow;
    unsigned held;
    uint64_t sent_ns;
};

static uint8_t frame_bytes[FRAME_BYTES];

static void send_held(struct volley *t)
{
    t->held--;
    t->sent_ns = clock_mono_ns();
    (void)fabric_stream_send(t->s, blob_of(frame_bytes, FRAME_BYTES));
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)s;
    struct volley *t = data;
    assert_int_equal(frame.len, FRAME_BYTES);
    t->got++;
    t->held++;
    if (!t->slow) {
        send_held(t);
    }
}

static void on_closed(struct fabric_stream *s, void *data, int rc)
{
    (void)s;
    (void)data;
    assert_int_equal(rc, -ERR_CANCELED); /* the test's end, and nothing before it */
}

static void volley_start(struct volley *t, struct fabric_node *from, struct fabric_node *to)
{
    static const struct fabric_stream_vtab vtab = {.frame = on_frame, .closed = on_closed};
    struct fabric_stream_to sto = {
        .node_id = to->id, .service = "echo", .bulk = true, .frame_max_bytes = 1u << 20};
    assert_int_equal(fabric_stream_open(from->f, &sto, &vtab, t, &t->s), 0);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(fabric_stream_send(t->s, blob_of(frame_bytes, FRAME_BYTES)), 0);
    }
}

static bool has_got_target(void *data)
{
    struct volley *t = data;
    return t->got >= t->target;
}

static void volley_run(struct fabric_world *w, struct volley *t, unsigned frames)
{
    t->target = t->got + frames;
    fabric_world_run(w, has_got_target, t);
}

struct wait {
    struct volley *t;
    bool (*cond)(void *data);
    void *data;
};

static bool goes_on_until(void *data)
{
    const struct wait *wait = data;
    if (wait->t->held > 0 && clock_mono_ns() - wait->t->sent_ns > NOW_AND_THEN_NS) {
        send_held(wait->t);
    }
    return wait->cond(wait->data);
}

static void volley_wait(struct fabric_world *w, struct volley *t, bool (*cond)(void *data),
                        void *data)
{
    t->slow = true;
    fabric_world_run(w, goes_on_until, &(struct wait){.t = t, .cond = cond, .data = data});
    t->slow = false;
    while (t->held > 0) {
        send_held(t);
    }
}

static struct session *bulk_session(const struct fabric_node *n, const struct fabric_node *to)
{
    struct peer *p = peer_find(n->f, &to->id);
    struct session *ss = p != NULL ? peer_session(p, true) : NULL;
    assert_non_null(ss);
    return ss;
}

static bool sends_largest(void *data)
{
    const struct session *ss = data;
    return ngtcp2_conn_get_path_max_tx_udp_payload_size(ss->conn) ==
           (ss->path.relayed ? OVERLAY_PAYLOAD_MAX : 8952);
}

static int pair_setup(void **state)
{
    struct echo_world *w = xcalloc(1, sizeof *w);
    *state = w;
    fabric_world_init(&w->w);
    w->a = echo_add(
        w, (struct fabric_node_opts){.authority = true, .keepalive_ms = 50, .dead_ms = 10000});
    w->b = echo_add(
        w, (struct fabric_node_opts){.issuer = w->a, .keepalive_ms = 50, .dead_ms = 10000});
    fabric_world_introduce(w->a, w->b);
    return 0;
}

/* b dials, and both send; what is longer than that no longer arrives at `deaf`, or at either. */
static void heal(struct echo_world *w, struct volley *t, struct fabric_node *deaf, size_t above)
{
    volley_start(t, w->b, w->a);
    volley_run(&w->w, t, 200);
    volley_wait(&w->w, t, sends_largest, bulk_session(w->b, w->a));
    volley_wait(&w->w, t, sends_largest, bulk_session(w->a, w->b));
    uint64_t start_ns = clock_mono_ns();
    fabric_node_net(w->a)->drop_above = deaf != w->b ? above : 0;
    fabric_node_net(w->b)->drop_above = deaf != w->a ? above : 0;
    volley_run(&w->w, t, GOES_ON);
    assert_true(clock_mono_ns() - start_ns < HEALED_WITHIN_NS);
}

static void test_who_dialled_sends_smaller_packets_when_large_ones_vanish(void **state)
{
    struct echo_world *w = *state;
    static struct volley t;
    heal(w, &t, w->a, 1272);
    assert_int_equal(bulk_session(w->a, w->b)->size.limit, 0); /* its own arrive */
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static void test_who_accepted_sends_smaller_packets_when_large_ones_vanish(void **state)
{
    struct echo_world *w = *state;
    static struct volley t;
    heal(w, &t, w->b, 1272);
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static bool has_failed_to_grow(void *data)
{
    struct session *ss = data;
    return ss->size.limit == 1280 && ss->size.probe_ns > ss->f->now_ns;
}

static bool is_as_found(void *data)
{
    return ((struct session *)data)->size.limit == 0;
}

/* Both ends are silent then: all they have to send is large. */
static void test_packets_grow_again_as_far_as_they_arrive(void **state)
{
    struct echo_world *w = *state;
    static struct volley t;
    heal(w, &t, NULL, 1372);
    struct session *ends[] = {bulk_session(w->a, w->b), bulk_session(w->b, w->a)};
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        volley_wait(&w->w, &t, has_failed_to_grow, ends[i]);
    }
    volley_run(&w->w, &t, 200);
    fabric_node_net(w->a)->drop_above = fabric_node_net(w->b)->drop_above = 0;
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        volley_wait(&w->w, &t, is_as_found, ends[i]);
    }
    volley_run(&w->w, &t, 200);
    assert_ptr_equal(ends[0], bulk_session(w->a, w->b));
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static bool has_grown(void *data)
{
    return ((struct session *)data)->size.limit >= 1280;
}

/* A tunnel in a tunnel. It must not take as long as the first time: the session's peer seems dead meanwhile. */
static void test_way_that_shrinks_again_is_found_out_sooner(void **state)
{
    struct echo_world *w = *state;
    static struct volley t;
    uint64_t best_ns = UINT64_MAX; /* of a few, for the machine may be busy */
    heal(w, &t, NULL, 1400);
    struct session *ends[] = {bulk_session(w->a, w->b), bulk_session(w->b, w->a)};
    for (int i = 0; i < 3; i++) {
        fabric_node_net(w->a)->drop_above = fabric_node_net(w->b)->drop_above = 1400;
        volley_wait(&w->w, &t, has_grown, ends[0]);
        volley_wait(&w->w, &t, has_grown, ends[1]);
        volley_run(&w->w, &t, GOES_ON);
        uint64_t start_ns = clock_mono_ns();
        fabric_node_net(w->a)->drop_above = fabric_node_net(w->b)->drop_above = 1250;
        volley_run(&w->w, &t, GOES_ON);
        uint64_t took_ns = clock_mono_ns() - start_ns;
        best_ns = took_ns < best_ns ? took_ns : best_ns;
    }
    assert_true(best_ns < 1000 * NS_PER_MS);
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static bool has_full_window(void *data)
{
    const struct session *ss = data;
    return ngtcp2_conn_get_cwnd_left(ss->conn) == 0 && ss->size.probe == 0;
}

struct window {
    const struct session *ss;
    uint64_t largest;
};

static bool has_shrunk(void *data)
{
    struct window *window = data;
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(window->ss->conn, &info);
    window->largest = info.cwnd > window->largest ? info.cwnd : window->largest;
    return info.cwnd < window->largest;
}

/* Only recovery packets pass a full window, so they must keep the size that is known to arrive. */
static void test_due_probe_does_not_enlarge_recovery_packets(void **state)
{
    struct echo_world *w = *state;
    static struct volley t;
    heal(w, &t, w->a, 1252);
    struct session *ss = bulk_session(w->b, w->a);
    fabric_node_net(w->a)->drop_above = 1;
    while (fabric_stream_send(t.s, blob_of(frame_bytes, FRAME_BYTES)) == 0) {
    }
    fabric_world_run(&w->w, has_full_window, ss);
    /* The loss shrinks the window, so some lost data still waits when the window is full again. */
    fabric_node_net(w->a)->drop_above = 1252;
    fabric_world_run(&w->w, has_shrunk, &(struct window){.ss = ss});
    fabric_node_net(w->a)->drop_above = 1;
    fabric_world_run(&w->w, has_full_window, ss);
    ss->size.probe_due = true;
    fabric_node_net(w->a)->drop_above = 1252;
    volley_run(&w->w, &t, GOES_ON);
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static void on_stalled(struct fabric_stream *s, void *data, int rc)
{
    (void)s;
    assert_int_equal(rc, -ERR_CLOSED);
    *(bool *)data = true;
}

static bool has_bulk_session(void *data)
{
    const struct echo_world *w = data;
    struct peer *p = peer_find(w->a->f, &w->b->id);
    return p != NULL && peer_session(p, true) != NULL;
}

static bool is_set(void *data)
{
    return *(bool *)data;
}

/* The dialler's packets arrive, and its keep-alives are acknowledged, so it sees no fault. */
static void test_download_ends_when_full_sized_packets_vanish(void **state)
{
    static const struct fabric_stream_vtab vtab = {.frame = on_frame, .closed = on_stalled};
    struct echo_world *w = *state;
    static bool closed;
    struct fabric_stream *s;
    const struct fabric_stream_to to = {
        .node_id = w->a->id, .service = "echo", .bulk = true, .prompt = true};
    assert_int_equal(echo_try(w->b, w->a), 0);
    assert_int_equal(fabric_stream_open(w->b->f, &to, &vtab, &closed, &s), 0);
    fabric_world_run(&w->w, has_bulk_session, w);
    fabric_node_net(w->b)->drop_above = 1172;
    assert_int_equal(fabric_stream_send(s, blob_of(frame_bytes, FRAME_BYTES)), 0);
    fabric_world_run(&w->w, is_set, &closed);
}

static void test_idle_session_ends_when_full_sized_packets_vanish(void **state)
{
    struct echo_world *w = *state;
    assert_int_equal(echo_try(w->b, w->a), 0);
    fabric_node_net(w->a)->drop_above = 1172;
    fabric_world_run(&w->w, echo_no_sessions, w->b);
}

/* A tenth of all packets, both ways. */
static void test_loss_alone_does_not_make_packets_smaller(void **state)
{
    struct echo_world *w = *state;
    static struct volley t;
    volley_start(&t, w->b, w->a);
    volley_run(&w->w, &t, 100);
    for (size_t i = 0; i < 2; i++) {
        struct fabric_net *net = fabric_node_net(w->w.node[i]);
        prng_seed(&net->rng, 7 + i);
        net->drop_permille = 100;
    }
    uint64_t end_ns = clock_mono_ns() + 4000 * NS_PER_MS;
    while (clock_mono_ns() < end_ns) {
        volley_run(&w->w, &t, 10);
    }
    assert_int_equal(bulk_session(w->a, w->b)->size.fell_ns, 0);
    assert_int_equal(bulk_session(w->b, w->a)->size.fell_ns, 0);
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

/* The relay's own connection to b has to notice, and a's and b's session over it. */
static void test_relayed_session_survives_a_hop_that_loses_large_packets(void **state)
{
    struct relay_line *l = *state;
    static struct volley t;
    relay_world_be_patient(l->w); /* no way but this one, and nobody looks for one */
    volley_start(&t, l->a->n, l->b->n);
    volley_run(&l->w->e.w, &t, 200);
    fabric_world_run(&l->w->e.w, sends_largest, bulk_session(l->a->n, l->b->n));
    uint64_t start_ns = clock_mono_ns();
    fabric_node_net(l->b->n)->drop_above = fabric_node_net(l->r->n)->drop_above = 1352;
    volley_run(&l->w->e.w, &t, GOES_ON);
    assert_true(clock_mono_ns() - start_ns < HEALED_WITHIN_NS);
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static struct session *hop(struct relay_line *l, bool bulk)
{
    struct peer *p = peer_find(l->r->n->f, &l->b->n->id);
    return p == NULL ? NULL : relay_carrier(p, bulk);
}

static void narrow_both_hops(struct relay_line *l, size_t above)
{
    struct relay_node *all[] = {l->a, l->r, l->b};
    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        fabric_node_net(all[i]->n)->drop_above = above;
    }
}

static void test_relayed_session_survives_hops_that_shrink_to_the_minimum(void **state)
{
    struct relay_line *l = *state;
    static struct volley t;
    relay_world_be_patient(l->w);
    volley_start(&t, l->a->n, l->b->n);
    volley_run(&l->w->e.w, &t, 200);
    const struct session *before = bulk_session(l->a->n, l->b->n);
    const uint64_t fragmented = relay_counters(l->r).fragmented;
    narrow_both_hops(l, 1200);
    volley_run(&l->w->e.w, &t, GOES_ON);
    assert_ptr_equal(before, bulk_session(l->a->n, l->b->n));
    assert_true(relay_counters(l->r).fragmented > fragmented + GOES_ON * FRAME_BYTES / 1376);
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static void test_relayed_session_opens_over_hops_of_the_minimum_size(void **state)
{
    struct relay_line *l = *state;
    static struct volley t;
    relay_world_be_patient(l->w);
    narrow_both_hops(l, 1232); /* IPv6 with an MTU of 1,280 */
    session_close(hop(l, false), FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
    relay_world_settle(l->w);
    volley_start(&t, l->a->n, l->b->n);
    volley_run(&l->w->e.w, &t, GOES_ON);
    assert_true(bulk_session(l->a->n, l->b->n)->path.relayed);
    fabric_stream_reset(t.s, -ERR_CANCELED);
}

static void test_fragments_join_in_any_order_and_only_with_their_own_half(void **state)
{
    (void)state;
    static struct reassembly r;
    uint8_t bytes[OVERLAY_PACKET_MAX], out[OVERLAY_PACKET_MAX], half[2][FRAGMENT_MAX];
    rng_bytes(bytes, sizeof bytes);
    for (size_t len = 2; len <= sizeof bytes; len++) {
        const struct blob packet = blob_of(bytes, len);
        const unsigned first = len / 2 % 2;
        /* The other half of this one is lost, and the next packet has the same slot. */
        size_t n = fragment_put(packet, (uint16_t)(len + 256), !first, half[0]);
        assert_int_equal(reassembly_add(&r, blob_of(half[0], n), out), 0);
        n = fragment_put(packet, (uint16_t)len, first, half[0]);
        assert_int_equal(reassembly_add(&r, blob_of(half[0], n), out), 0);
        assert_int_equal(reassembly_add(&r, blob_of(half[0], n), out), 0);
        n = fragment_put(packet, (uint16_t)len, !first, half[1]);
        assert_int_equal(reassembly_add(&r, blob_of(half[1], n), out), len);
        assert_memory_equal(out, bytes, len);
    }
    bytes[0] = OVERLAY_FRAGMENT;
    bytes[1] = 0;
    assert_int_equal(reassembly_add(&r, blob_of(bytes, FRAGMENT_MAX + 1), out), -ERR_MALFORMED);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, pair_setup, echo_teardown)
    const struct CMUnitTest tests[] = {
        T(test_who_dialled_sends_smaller_packets_when_large_ones_vanish),
        T(test_who_accepted_sends_smaller_packets_when_large_ones_vanish),
        T(test_packets_grow_again_as_far_as_they_arrive),
        T(test_way_that_shrinks_again_is_found_out_sooner),
        T(test_due_probe_does_not_enlarge_recovery_packets),
        T(test_download_ends_when_full_sized_packets_vanish),
        T(test_idle_session_ends_when_full_sized_packets_vanish),
        T(test_loss_alone_does_not_make_packets_smaller),
        cmocka_unit_test_setup_teardown(
            test_relayed_session_survives_a_hop_that_loses_large_packets, relay_line_setup,
            relay_line_teardown),
        cmocka_unit_test_setup_teardown(
            test_relayed_session_survives_hops_that_shrink_to_the_minimum, relay_line_setup,
            relay_line_teardown),
        cmocka_unit_test_setup_teardown(test_relayed_session_opens_over_hops_of_the_minimum_size,
                                        relay_line_setup, relay_line_teardown),
        cmocka_unit_test(test_fragments_join_in_any_order_and_only_with_their_own_half),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
