/* Receive windows and jumps of the round trip. The sessions use real sockets and a virtual clock. */
#include "lib/fabric_pair.h"
#include "lib/quick_time.h"

#include "fabric/fabric_impl.h"
#include "wire/messages/fault_msg.h"

#include <setjmp.h>
#include <cmocka.h>

#define MIB ((size_t)1 << 20)
#define UPLOADS_MAX 8

/* --- the pure parts --- */

/* Returns the window's growth after 100 round trips, in which the path carries at most `bdp` bytes each. */
static size_t growth_on_path(struct receive_window *w, size_t bdp, uint64_t *now_ns)
{
    size_t window = STREAM_WINDOW_START + w->growth;
    for (int round = 0; round < 100; round++) {
        const size_t sent = window < bdp ? window : bdp;
        *now_ns += 100 * NS_PER_MS;
        receive_window_measure(w, sent, 100 * NS_PER_MS, *now_ns);
        window += receive_window_credit(w, sent, w->needed) - sent;
        assert_int_equal(window, STREAM_WINDOW_START + w->growth);
    }
    return w->growth;
}

static void test_window_grows_and_shrinks_with_the_path(void **state)
{
    struct receive_window w = {0};
    uint64_t now_ns = 0;
    (void)state;
    assert_int_equal(growth_on_path(&w, 5 * MIB, &now_ns), 20 * MIB);
    assert_int_equal(growth_on_path(&w, MIB / 4, &now_ns), MIB);
}

/* A sender keeps a queue of `queue_ms` on a path of `path_ms`. Its congestion control assumes 2 ms. */
static bool proves_jump(uint64_t path_ms, uint64_t queue_ms)
{
    struct rtt_jump j = {0};
    uint64_t drained_ms = 0;
    for (uint64_t now_ns = NS_PER_MS; now_ns < 30000 * NS_PER_MS; now_ns += 10 * NS_PER_MS) {
        const uint64_t left_ms = drained_ms < queue_ms ? queue_ms - drained_ms : 0;
        rtt_jump_sample(&j, (path_ms + left_ms) * NS_PER_MS, 2 * NS_PER_MS, now_ns);
        drained_ms = rtt_jump_pause_ns(&j, now_ns) / NS_PER_MS;
        if (rtt_jump_is_proven(&j, now_ns)) {
            return true;
        }
    }
    return false;
}

static void test_longer_path_differs_from_the_senders_own_queue(void **state)
{
    (void)state;
    assert_true(proves_jump(40, 0));
    assert_true(proves_jump(40, 30));
    assert_true(proves_jump(600, 0));
    assert_false(proves_jump(10, 0));
    assert_false(proves_jump(2, 40));
    assert_false(proves_jump(2, 1000));
}

/* The mean limit over 100 seconds on a path of 20 ms that queues whatever exceeds `bdp`. */
static uint64_t bulk_limit_on_path(uint64_t bdp)
{
    const uint64_t min_ns = 20 * NS_PER_MS;
    struct bulk_limit l = {0};
    uint64_t sum = 0;
    for (uint64_t round = 1; round <= 5000; round++) {
        const uint64_t flight = bulk_limit_bytes(&l, min_ns);
        bulk_limit_sample(&l, flight > bdp ? min_ns * flight / bdp : min_ns, min_ns, flight,
                          round * min_ns);
        sum += flight;
    }
    return sum / 5000;
}

static void test_copy_beside_keystrokes_builds_no_queue_and_is_not_starved(void **state)
{
    (void)state;
    assert_in_range(bulk_limit_on_path(10 * MIB), 8 * MIB, 11 * MIB);
    assert_int_equal(bulk_limit_on_path(MIB / 10), 1250000);
}

/* One period of 40 round trips of 100 ms, with a window of 100 KB. */
static bool is_stuck_window(uint64_t bytes_per_round_trip, uint64_t lost, uint64_t queue_ms)
{
    const uint64_t min_ns = 100 * NS_PER_MS;
    struct stuck_window w = {0};
    stuck_window_sample(&w, 100000, min_ns + queue_ms * NS_PER_MS);
    stuck_window_sample(&w, 50000, min_ns); /* BBR halves its window to measure the round trip */
    assert_false(stuck_window_period_is_over(&w, min_ns, 30 * min_ns));
    assert_false(stuck_window_period_is_over(&w, UINT64_MAX, 40 * min_ns));
    assert_true(stuck_window_period_is_over(&w, min_ns, 40 * min_ns));
    return stuck_window_end_period(&w, 40 * bytes_per_round_trip, lost, min_ns, 40 * min_ns);
}

static void test_full_window_is_stuck_only_without_congestion(void **state)
{
    (void)state;
    assert_true(is_stuck_window(85000, 0, 2));
    assert_false(is_stuck_window(50000, 0, 2));
    assert_false(is_stuck_window(85000, 1, 2));
    assert_false(is_stuck_window(85000, 0, 20));
}

/* --- sessions --- */

/* Numbered frames from a client to the server, for as long as the stream takes them. */
struct upload {
    struct fabric_stream *sender, *reader;
    uint32_t sent, read;
    bool stopped;
};

static struct {
    struct fabric_world w;
    struct fabric_node *server;
    struct upload uploads[UPLOADS_MAX];
    size_t count;
    unsigned packets_per_100_ms; /* that the policer passes */
} scene;

/* Turns the loop until the condition holds. */
#define RUN_UNTIL(condition)                                                                     \
    for (uint64_t end_ns = scene.server->f->now_ns + 120000 * NS_PER_MS; !(condition); turn()) { \
        assert_true(scene.server->f->now_ns < end_ns);                                           \
    }

static void turn(void)
{
    (void)fabric_world_turn(&scene.w);
    assert_true(scene.server->f->window_growth <= scene.server->f->cfg.limits.window_budget);
}

static void run_for_ms(uint64_t ms)
{
    const uint64_t until_ns = scene.server->f->now_ns + ms * NS_PER_MS;
    RUN_UNTIL(scene.server->f->now_ns > until_ns);
}

static void fill(struct fabric_stream *s, void *data)
{
    static const uint8_t body[32 << 10];
    struct upload *u = data;
    while (!u->stopped && fabric_stream_offer(s, blob_of(&u->sent, sizeof u->sent),
                                              blob_of(body, sizeof body)) == 0) {
        u->sent++;
    }
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    struct upload *u = data;
    (void)s;
    assert_memory_equal(frame.data, &u->read, sizeof u->read);
    u->read++;
}

static void on_closed(struct fabric_stream *s, void *data, int rc)
{
    (void)s, (void)data, (void)rc;
    assert_int_equal(scene.count, 0); /* only the teardown closes a stream */
}

static const struct fabric_stream_vtab vtab = {
    .frame = on_frame, .closed = on_closed, .drained = fill};

static void on_stream(void *data, struct fabric_stream *s)
{
    struct upload *u = &scene.uploads[scene.count - 1];
    (void)data;
    u->reader = s;
    fabric_stream_accept(s, &vtab, u);
}

static struct fabric_node *add_node(struct fabric_node *issuer)
{
    return fabric_world_node(&scene.w, &(struct fabric_node_opts){.authority = issuer == NULL,
                                                                  .issuer = issuer,
                                                                  .keepalive_ms = 1000,
                                                                  .dead_ms = 20000});
}

/* Delays the packets that a client receives. */
static struct uuid add_delay(struct fabric_node *client, int64_t ms)
{
    const struct uuid id = uuid_new();
    struct buf ids;
    struct mp_writer w;
    buf_init(&ids, 64);
    mp_writer_init(&w, &ids);
    mp_put_uuid(&w, &client->id);
    fabric_fault_begin(client->f, &(struct fault){.fault_id = id,
                                                  .kind = blob_str("delay"),
                                                  .amount = ms,
                                                  .nodes = {.raw = buf_blob(&ids), .count = 1},
                                                  .for_ms = 600000});
    buf_fini(&ids);
    return id;
}

static struct fabric_node *add_client(int64_t delay_ms)
{
    struct fabric_node *client = add_node(scene.server);
    fabric_world_introduce(client, scene.server);
    if (delay_ms != 0) {
        add_delay(client, delay_ms);
    }
    return client;
}

static struct upload *start_upload(struct fabric_node *client, bool prompt)
{
    const struct fabric_stream_to to = {
        .node_id = scene.server->id, .service = "sink", .bulk = true, .prompt = prompt};
    struct upload *u = &scene.uploads[scene.count++];
    assert_int_equal(fabric_stream_open(client->f, &to, &vtab, u, &u->sender), 0);
    fill(u->sender, u);
    RUN_UNTIL(u->read > 0);
    return u;
}

static void assert_continues(struct upload *u)
{
    const uint32_t target = u->sent + 10;
    u->stopped = false;
    fill(u->sender, u);
    RUN_UNTIL(u->read >= target);
}

static uint64_t in_flight(const struct upload *u)
{
    return u->sender->tx_offset - u->sender->tx_unsent - u->sender->tx_acked;
}

static int setup(void **state)
{
    (void)state;
    memset(&scene, 0, sizeof scene);
    fabric_world_init(&scene.w);
    scene.server = add_node(NULL);
    fabric_serve(scene.server->f, &(struct fabric_service){.name = "sink", .stream = on_stream});
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scene.count = 0;
    fabric_world_fini(&scene.w);
    return 0;
}

static void test_distant_path_is_filled_with_a_stock_socket_buffer(void **state)
{
    const int stock = 212992;
    (void)state;
    assert_int_equal(
        setsockopt(scene.server->f->ep.fd, SOL_SOCKET, SO_RCVBUF, &stock, sizeof stock), 0);
    struct upload *u = start_upload(add_client(600), false);
    RUN_UNTIL(in_flight(u) > 3 * MIB);
}

static void test_paused_streams_do_not_block_their_session(void **state)
{
    struct fabric_node *client = add_client(0);
    (void)state;
    for (int i = 0; i < UPLOADS_MAX - 1; i++) {
        struct upload *u = start_upload(client, false);
        fabric_stream_pause(u->reader, true);
        RUN_UNTIL(frame_reader_left(&u->reader->rx) > STREAM_WINDOW_START / 2);
    }
    assert_continues(start_upload(client, false));
}

static void test_idle_sessions_release_their_windows_when_the_budget_is_short(void **state)
{
    struct fabric *f = scene.server->f;
    (void)state;
    f->cfg.limits.window_budget = 4 * MIB;
    for (size_t total = 2 * MIB; total <= 3 * MIB; total += MIB) { /* each gets half of the rest */
        struct upload *u = start_upload(add_client(600), false);
        RUN_UNTIL(f->window_growth == total && u->reader->ss->credit.window.needed > 5 * MIB);
        u->stopped = true;
    }
    RUN_UNTIL(f->window_growth <= MIB);
    assert_continues(&scene.uploads[0]);
    assert_continues(&scene.uploads[1]);
}

static void move_far_away(struct fabric_node *client)
{
    add_delay(client, 300);
    prng_seed(&fabric_node_net(scene.server)->rng, 1);
    fabric_node_net(scene.server)->drop_permille = 10;
}

static void test_transfer_gets_a_new_session_when_the_round_trip_jumps(void **state)
{
    struct fabric_node *client = add_client(0);
    struct upload *u = start_upload(client, false);
    (void)state;
    move_far_away(client);
    RUN_UNTIL(client->f->counters.streams_resumed == 1);
    assert_true(u->sender->ss->is_far);
    assert_true(path_shortest_round_trip_ns(u->sender->ss) >= 250 * NS_PER_MS);
    assert_continues(u);
}

static void test_stream_that_cannot_resume_keeps_its_session_after_a_jump(void **state)
{
    struct fabric_node *client = add_client(0);
    struct upload *u = start_upload(client, true);
    (void)state;
    move_far_away(client);
    const struct peer_refit *r = &peer_find(client->f, &scene.server->id)->refit;
    for (int attempt = 0; attempt < 2; attempt++) {
        const uint64_t last_ns = r->last_ns;
        RUN_UNTIL(r->last_ns != last_ns);
    }
    assert_int_equal(r->backoff, 0); /* a refused attempt does not delay a later replacement */
    assert_continues(u);
}

static void test_session_stays_if_its_streams_have_no_room_to_wait(void **state)
{
    struct fabric_node *client = add_client(0);
    (void)state;
    client->f->parted.count_max = 1;
    struct upload *first = start_upload(client, false);
    struct upload *second = start_upload(client, false);
    move_far_away(client);
    RUN_UNTIL(peer_find(client->f, &scene.server->id)->refit.last_ns != 0);
    assert_continues(first);
    assert_continues(second);
}

static bool policer_drops(void *data, const struct addr *from)
{
    static uint64_t interval, packets;
    const uint64_t now = scene.server->f->now_ns / (100 * NS_PER_MS);
    (void)data, (void)from;
    packets = now == interval ? packets + 1 : 1;
    interval = now;
    return packets > scene.packets_per_100_ms;
}

static void start_policer(unsigned packets_per_100_ms)
{
    scene.packets_per_100_ms = packets_per_100_ms;
    fabric_node_net(scene.server)->cut = policer_drops;
}

static void test_session_is_replaced_when_retransmissions_block_it(void **state)
{
    struct fabric_node *client = add_client(600);
    struct upload *u = start_upload(client, false);
    (void)state;
    RUN_UNTIL(in_flight(u) > 3 * MIB);
    start_policer(4);
    const uint64_t start_ns = client->f->now_ns;
    RUN_UNTIL(client->f->counters.streams_parted > 0);
    assert_in_range((client->f->now_ns - start_ns) / NS_PER_MS, 0, 28000); /* before any timeout */
    fabric_node_net(scene.server)->cut = NULL;
    assert_continues(u);
}

/* The policer counts packets, so the bytes that pass it in this time depend on the packet size. */
static struct upload *start_policed_upload(void)
{
    start_policer(8);
    struct upload *u = start_upload(add_client(600), false);
    run_for_ms(45000);
    return u;
}

static void assert_recovers_without_policer(struct upload *u)
{
    assert_true(in_flight(u) < MIB);
    fabric_node_net(scene.server)->cut = NULL;
    RUN_UNTIL(in_flight(u) > 2 * MIB);
    assert_continues(u);
}

static void test_window_recovers_after_a_policer_ends(void **state)
{
    (void)state;
    assert_recovers_without_policer(start_policed_upload());
}

/* A policer that drops the same data several times looks like an MTU black hole. */
static void test_window_recovers_after_a_policer_has_reduced_the_packet_size(void **state)
{
    struct upload *u = start_policed_upload();
    (void)state;
    for (int second = 0; second < 20; second++) { /* a successful probe raises the size again */
        run_for_ms(1000);
        RUN_UNTIL(u->sender->ss != NULL && u->sender->ss->state == SESSION_UP &&
                  jumbo_path_bytes(u->sender->ss) > NGTCP2_MAX_UDP_PAYLOAD_SIZE);
        packet_size_doubt(u->sender->ss);
    }
    assert_int_equal(u->sender->ss->size.limit, NGTCP2_MAX_UDP_PAYLOAD_SIZE);
    assert_recovers_without_policer(u);
}

static void test_retransmissions_are_not_taken_for_an_mtu_black_hole(void **state)
{
    struct upload *u = start_upload(add_client(600), true);
    (void)state;
    RUN_UNTIL(in_flight(u) > 3 * MIB);
    start_policer(4);
    for (int frames = 0; frames < 300; frames++) { /* more than the window that was lost */
        const uint32_t read = u->read;
        RUN_UNTIL(u->read > read);
    }
}

/* Returns with about 14,000 packets in flight. */
static struct upload *start_fast_upload(bool prompt)
{
    struct fabric_node *client = add_client(600);
    client->f->cfg.limits.udp_payload_max = 1280;
    struct upload *u = start_upload(client, prompt);
    RUN_UNTIL(in_flight(u) > 17 * MIB);
    return u;
}

/* As when a direct path replaces a relay: the sender takes the whole window for lost, and the receiver gets it twice. */
static void test_session_survives_when_a_large_window_is_overtaken(void **state)
{
    struct upload *u = start_fast_upload(true);
    (void)state;
    const struct uuid detour = add_delay(scene.server, 3000);
    RUN_UNTIL(u->sender->tx_offset - u->sender->tx_unsent - u->reader->rx_total > 15 * MIB);
    fabric_fault_end(scene.server->f, &detour);
    u->stopped = true;
    run_for_ms(3000); /* the delayed packets arrive */
    assert_continues(u);
}

static bool drops_every_second_packet(void *data, const struct addr *from)
{
    static bool drops;
    (void)data, (void)from;
    drops = !drops;
    return drops;
}

static void test_stream_resumes_when_loss_leaves_too_many_gaps(void **state)
{
    struct upload *u = start_fast_upload(false);
    const uint64_t parted = scene.server->f->counters.streams_parted;
    (void)state;
    fabric_node_net(scene.server)->cut = drops_every_second_packet;
    RUN_UNTIL(scene.server->f->counters.streams_parted > parted);
    fabric_node_net(scene.server)->cut = NULL;
    assert_continues(u);
}

static void send_short_message(struct upload *u)
{
    assert_int_equal(fabric_stream_send(u->sender, blob_of(&u->sent, sizeof u->sent)), 0);
    u->sent++;
    RUN_UNTIL(u->read == u->sent);
}

static struct upload *start_idle_stream(struct fabric_node *client)
{
    struct upload *u = start_upload(client, false);
    u->stopped = true;
    RUN_UNTIL(u->sender->tx_acked == u->sender->tx_offset);
    return u;
}

static void test_short_connection_does_not_hide_a_typing_user(void **state)
{
    struct fabric_node *client = add_client(0);
    struct upload *copy = start_idle_stream(client);
    struct upload *shell = start_idle_stream(client);
    struct upload *request = start_idle_stream(client);
    (void)state;
    RUN_UNTIL(!stream_is_beside_interactive(copy->sender));
    send_short_message(shell);
    send_short_message(request);
    stream_forget_sender(request->sender->ss, request->sender->id);
    assert_true(stream_is_beside_interactive(copy->sender));
    assert_false(stream_is_beside_interactive(shell->sender));
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_window_grows_and_shrinks_with_the_path),
        cmocka_unit_test(test_longer_path_differs_from_the_senders_own_queue),
        cmocka_unit_test(test_copy_beside_keystrokes_builds_no_queue_and_is_not_starved),
        cmocka_unit_test(test_full_window_is_stuck_only_without_congestion),
        T(test_distant_path_is_filled_with_a_stock_socket_buffer),
        T(test_paused_streams_do_not_block_their_session),
        T(test_idle_sessions_release_their_windows_when_the_budget_is_short),
        T(test_transfer_gets_a_new_session_when_the_round_trip_jumps),
        T(test_stream_that_cannot_resume_keeps_its_session_after_a_jump),
        T(test_session_stays_if_its_streams_have_no_room_to_wait),
        T(test_session_is_replaced_when_retransmissions_block_it),
        T(test_window_recovers_after_a_policer_ends),
        T(test_window_recovers_after_a_policer_has_reduced_the_packet_size),
        T(test_retransmissions_are_not_taken_for_an_mtu_black_hole),
        T(test_session_survives_when_a_large_window_is_overtaken),
        T(test_stream_resumes_when_loss_leaves_too_many_gaps),
        T(test_short_connection_does_not_hide_a_typing_user),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
