/* Datagrams that belong to a stream: reassembly, age, and their share of a session. */
#include "base/clock.h"
#include "base/err.h"
#include "fabric/datagram/codec.h"
#include "fabric/datagram/datagram.h"
#include "fabric/fabric_impl.h"
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct receiver {
    struct datagram_reassembly reassembly;
    char text[64]; /* each datagram, followed by a comma */
};

static void on_datagram(void *data, struct blob datagram)
{
    struct receiver *r = data;
    const size_t len = strlen(r->text);
    (void)snprintf(r->text + len, sizeof r->text - len, "%.*s,", (int)datagram.len,
                   (const char *)datagram.data);
}

/* Receives a QUIC datagram with one or two records. */
static void receive(struct receiver *r, uint16_t sequence, uint16_t flags, const char *first,
                    const char *second)
{
    uint8_t in[DATAGRAM_HEADER_BYTES + DATAGRAM_RECORD_HEADER + DATAGRAM_MAX_BYTES];
    struct datagram_header header = {.sequence = sequence, .flags = flags};
    struct blob records;
    size_t len = DATAGRAM_HEADER_BYTES;
    datagram_header_put(in, &header);
    len += datagram_record_put(in + len, blob_str(first));
    len += second == NULL ? 0 : datagram_record_put(in + len, blob_str(second));
    assert_false(datagram_parse(blob_of(in, len - 1), &header, &records));
    assert_true(datagram_parse(blob_of(in, len), &header, &records));
    datagram_reassemble(&r->reassembly, &header, records, on_datagram, r);
}

static void test_a_lost_piece_loses_only_its_own_datagram(void **state)
{
    static const char *const expected[] = {"e,", "a,e,", "a,", "a,bcd,e,"};
    (void)state;
    for (size_t lost = 0; lost < ARRAY_SIZE(expected); lost++) {
        struct receiver r = {0};
        if (lost != 0) {
            receive(&r, UINT16_MAX, DATAGRAM_UNFINISHED, "a", "b");
        }
        if (lost != 1) {
            receive(&r, 0, DATAGRAM_CONTINUES | DATAGRAM_UNFINISHED, "c", NULL);
        }
        if (lost != 2) {
            receive(&r, 1, DATAGRAM_CONTINUES, "d", "e");
        }
        assert_string_equal(r.text, expected[lost]);
        free(r.reassembly.pieces);
    }
}

static void test_pieces_of_an_oversized_datagram_are_dropped(void **state)
{
    static char largest[DATAGRAM_MAX_BYTES + 1];
    struct receiver r = {0};
    (void)state;
    memset(largest, 'x', DATAGRAM_MAX_BYTES);
    receive(&r, 1, DATAGRAM_UNFINISHED, largest, NULL);
    receive(&r, 2, DATAGRAM_CONTINUES | DATAGRAM_UNFINISHED, "y", NULL);
    receive(&r, 3, DATAGRAM_CONTINUES, "z", "next");
    assert_string_equal(r.text, "next,");
    free(r.reassembly.pieces);
}

static void test_a_backlog_is_stale_whatever_the_clocks_show(void **state)
{
    const uint32_t sender = UINT32_MAX - 5000; /* wraps around during the test */
    const uint64_t receiver = 123456789;
    struct datagram_age age = {0};
    (void)state;
    assert_false(datagram_is_stale(&age, sender, receiver));
    for (uint32_t sent = 20; sent <= 40000; sent += 20) {
        const bool stale = datagram_is_stale(&age, sender + sent, receiver + 40000);
        assert_true(sent > 38900 || stale);
        assert_true(sent < 39000 || !stale);
    }
}

static void test_clock_drift_and_a_lasting_delay_do_not_stop_datagrams(void **state)
{
    const uint64_t day_ms = 86400000;
    struct datagram_age age = {0};
    (void)state;
    for (uint64_t now = 0; now <= day_ms; now += 10000) { /* the sender's clock is 500 ppm slow */
        assert_false(datagram_is_stale(&age, (uint32_t)(now - now / 2000), now));
    }
    for (uint64_t since = 0; since < 2000; since += 20) { /* and then stands still for a minute */
        assert_int_equal(datagram_is_stale(&age, (uint32_t)(day_ms - day_ms / 2000 + since),
                                           day_ms + 60000 + since),
                         since < 1000);
    }
}

static void test_a_batch_expires_after_a_second(void **state)
{
    struct datagram_batch *batch = datagram_batch_new(5000);
    struct blob records;
    (void)state;
    assert_true(datagram_batch_add(batch, blob_str("voice")));
    const struct blob body = blob_of(batch->frame + 1, batch->len - 1);
    assert_int_equal(datagram_batch_open(body, 6000, &records), 0);
    assert_int_equal(records.len, DATAGRAM_RECORD_HEADER + 5);
    assert_int_equal(datagram_batch_open(body, 6001, &records), 0);
    assert_int_equal(records.len, 0);
    assert_int_equal(datagram_batch_open(blob_of(body.data, body.len - 1), 5000, &records),
                     -ERR_MALFORMED);
    free(batch);
}

/* --- a session's queue, on a simulated link of 10 Mbit/s --- */

#define LINK_BYTES_PER_MS 1250
#define SIMULATED_MS 10000
#define CAPACITY 1400
#define SENDERS_MAX 128

struct sender {
    const char *user;
    size_t len, bytes_per_ms;
    struct fair_flow flow;
    size_t due_bytes, sent, delivered;
    uint64_t longest_wait_ms;
};

static const struct sender call = {.user = "ana", .len = 200, .bytes_per_ms = 10}; /* 50 a second */

static struct sender flood_of(const char *user, size_t len, size_t mbit)
{
    return (struct sender){.user = user, .len = len, .bytes_per_ms = mbit * 125};
}

static void send_due(struct fair_queue *q, struct sender *senders, size_t i, uint64_t now_ms)
{
    struct sender *s = &senders[i];
    for (s->due_bytes += s->bytes_per_ms; s->due_bytes >= s->len; s->due_bytes -= s->len) {
        struct queued_datagram *d = fair_queue_add(q, &s->flow, CAPACITY, now_ms);
        d->len = s->len;
        d->data[0] = (uint8_t)i;
        s->sent++;
    }
}

/* The link carries nothing during the first `outage_ms`. */
static void simulate(struct sender *senders, size_t count, uint64_t outage_ms)
{
    struct fair_queue q;
    size_t link_bytes = 0;
    fair_queue_init(&q);
    for (size_t i = 0; i < count; i++) {
        fair_queue_join(&q, &senders[i].flow, senders[i].user);
    }
    for (uint64_t now_ms = 0; now_ms < SIMULATED_MS + 100; now_ms++) {
        for (size_t i = 0; i < count && now_ms < SIMULATED_MS; i++) {
            send_due(&q, senders, i, now_ms);
            (void)fair_queue_trim(&q);
            assert_in_range(q.bytes, 0, FAIR_QUEUE_MAX_BYTES);
        }
        (void)fair_queue_expire(
            &q, &(struct fair_limits){.now_ms = now_ms, .backlog_ms = 100, .max_len = CAPACITY});
        link_bytes += now_ms < outage_ms ? 0 : LINK_BYTES_PER_MS;
        for (const struct queued_datagram *d;
             (d = fair_queue_first(&q)) != NULL && d->len <= link_bytes;) {
            struct sender *s = &senders[d->data[0]];
            const uint64_t waited_ms = now_ms - d->queued_ms;
            s->longest_wait_ms = waited_ms > s->longest_wait_ms ? waited_ms : s->longest_wait_ms;
            s->delivered++;
            link_bytes -= d->len;
            fair_queue_remove_first(&q);
        }
    }
    for (size_t i = 0; i < count; i++) {
        fair_queue_leave(&q, &senders[i].flow);
    }
    assert_true(fair_queue_is_empty(&q) && q.bytes == 0 && q.by_name == NULL);
}

static size_t percent_of_link(const struct sender *s)
{
    return 100 * s->delivered * s->len / (LINK_BYTES_PER_MS * SIMULATED_MS);
}

static void test_a_call_neither_loses_nor_waits_beside_a_flood(void **state)
{
    static const char *const flooders[] = {"bob", "ana"}; /* also the caller's other device */
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(flooders); i++) {
        struct sender s[] = {flood_of(flooders[i], 1200, 50), call};
        simulate(s, ARRAY_SIZE(s), 0);
        assert_int_equal(s[1].delivered, 500);
        assert_in_range(s[1].longest_wait_ms, 0, 3);
        assert_in_range(percent_of_link(&s[0]), 98, 101);
    }
}

static void test_more_tunnels_or_larger_packets_do_not_enlarge_a_share(void **state)
{
    struct sender s[SENDERS_MAX] = {call, flood_of("cy", 300, 6)};
    (void)state;
    for (size_t i = 2; i < SENDERS_MAX; i++) { /* together they fill the queue's memory */
        s[i] = flood_of("bob", CAPACITY, 1);
    }
    simulate(s, SENDERS_MAX, 0);
    assert_int_equal(s[0].delivered, s[0].sent);
    assert_in_range(s[0].longest_wait_ms, 0, 5);
    assert_in_range(percent_of_link(&s[1]), 48, 51);
    for (size_t i = 3; i < SENDERS_MAX; i++) {
        assert_in_range(s[i].delivered, s[2].delivered - 2, s[2].delivered + 2);
    }
}

static void test_a_full_queue_drops_from_the_user_who_fills_it(void **state)
{
    struct sender s[SENDERS_MAX] = {call};
    (void)state;
    for (size_t i = 1; i < SENDERS_MAX; i++) { /* each flow becomes shorter than the call's */
        s[i] = flood_of("bob", CAPACITY, 1);
    }
    simulate(s, SENDERS_MAX, 900);
    assert_int_equal(s[0].delivered, s[0].sent);
}

static void test_queued_datagrams_expire_during_an_outage(void **state)
{
    struct sender s[] = {call, flood_of("bob", 1200, 50), flood_of("cy", CAPACITY + 1, 1)};
    (void)state;
    simulate(s, ARRAY_SIZE(s), 3000);
    assert_in_range(s[0].delivered, 399, 401);
    assert_in_range(s[0].longest_wait_ms, 0, DATAGRAM_MAX_AGE_MS);
    assert_in_range(s[1].longest_wait_ms, 0, 200);
    assert_int_equal(s[2].delivered, 0); /* too large for the path */
}

/* --- datagrams beside a stream --- */

#define STREAM_BYTES (256u << 10)
#define PATH_BYTES 1280 /* a packet of the flood leaves little room for the stream */

static bool has_found_the_path_size(void *stream)
{
    const struct fabric_stream *s = stream;
    return ngtcp2_conn_get_path_max_tx_udp_payload_size(s->ss->conn) == PATH_BYTES;
}

static void flood(struct fabric_stream *s)
{
    static const uint8_t packet[1200];
    while (s->ss->channels.queue.bytes < 2 * STREAM_BYTES) {
        struct datagram_batch *batch = datagram_batch_new(clock_host_ms());
        while (datagram_batch_add(batch, blob_of(packet, sizeof packet))) {
        }
        fabric_stream_send_datagrams(s, blob_of(batch->frame, batch->len));
        free(batch);
    }
}

static bool floods_until_a_quarter_is_sent(void *stream)
{
    struct fabric_stream *s = stream;
    flood(s);
    return s->tx_unsent <= STREAM_BYTES - STREAM_BYTES / 4;
}

static void test_a_flood_and_a_stream_share_a_session_equally(void **state)
{
    static const uint8_t frame[16u << 10];
    static struct echo_end end;
    struct echo_world *w = *state;
    const struct fabric_stream_to to = {.node_id = w->b->id, .service = "echo", .bulk = true};
    fabric_node_net(w->b)->drop_above = PATH_BYTES;
    assert_int_equal(fabric_stream_open(w->a->f, &to, &echo_client_vtab, &end, &end.s), 0);
    assert_int_equal(fabric_stream_send(end.s, blob_str("ping")), 0);
    fabric_world_run(&w->w, echo_ended, &end);
    fabric_world_run(&w->w, has_found_the_path_size, end.s);
    assert_true(fabric_stream_enable_datagrams(end.s, blob_str("ana"),
                                               NULL)); /* the echo service sends none */

    const uint64_t before = end.s->ss->bytes_out;
    for (size_t i = 0; i < STREAM_BYTES / sizeof frame; i++) {
        assert_int_equal(fabric_stream_send(end.s, blob_of(frame, sizeof frame)), 0);
    }
    const size_t queued = end.s->tx_unsent;
    fabric_world_run(&w->w, floods_until_a_quarter_is_sent, end.s);
    assert_in_range(100 * (queued - end.s->tx_unsent) / (end.s->ss->bytes_out - before), 30, 65);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lost_piece_loses_only_its_own_datagram),
        cmocka_unit_test(test_pieces_of_an_oversized_datagram_are_dropped),
        cmocka_unit_test(test_a_backlog_is_stale_whatever_the_clocks_show),
        cmocka_unit_test(test_clock_drift_and_a_lasting_delay_do_not_stop_datagrams),
        cmocka_unit_test(test_a_batch_expires_after_a_second),
        cmocka_unit_test(test_a_call_neither_loses_nor_waits_beside_a_flood),
        cmocka_unit_test(test_more_tunnels_or_larger_packets_do_not_enlarge_a_share),
        cmocka_unit_test(test_a_full_queue_drops_from_the_user_who_fills_it),
        cmocka_unit_test(test_queued_datagrams_expire_during_an_outage),
        cmocka_unit_test_setup_teardown(test_a_flood_and_a_stream_share_a_session_equally,
                                        echo_setup, echo_teardown),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
