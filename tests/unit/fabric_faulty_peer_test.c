/* A peer that violates QUIC or TLS loses its connection, and the node keeps running. */
#include "lib/fabric_echo.h"
#include "lib/fabric_faulty_peer.h"
#include "lib/quick_time.h"

#include "fabric/fabric_impl.h"

#include <setjmp.h>
#include <cmocka.h>

#define BYTES(text) blob_of(text, sizeof(text) - 1)
#define KEY_UPDATE "\x18\0\0\1\0"
#define CERTIFICATE_REQUEST "\x0d\0\0\x0b\0\0\x08\0\x0d\0\4\0\2\x08\x07"
#define SESSION_TICKET "\x04\0\0\x0e\0\0\0\1\0\0\0\0\0\0\1T\0\0"
#define UNEXPECTED_MESSAGE (NGTCP2_CRYPTO_ERROR | GNUTLS_A_UNEXPECTED_MESSAGE)
#define FRAMES_MAX 1400

enum frame_type {
    FRAME_PING = 0x01,
    FRAME_ACK = 0x02,
    FRAME_RESET_STREAM = 0x04,
    FRAME_CRYPTO = 0x06,
    FRAME_STREAM = 0x0e, /* with offset and length */
    FRAME_NEW_CONNECTION_ID = 0x18,
    FRAME_PATH_CHALLENGE = 0x1a,
    FRAME_HANDSHAKE_DONE = 0x1e,
};

enum role { SERVER, MEMBER, GUEST };

/* The faulty peer, and the frames of its next packet. Its other end is the authority `a`. */
struct scene {
    struct echo_world *w;
    struct faulty_peer *peer;
    struct buf frames;
};

static int setup(void **state)
{
    struct scene *s = xcalloc(1, sizeof *s);
    void *world;
    (void)echo_setup(&world);
    s->w = world;
    buf_init(&s->frames, FRAMES_MAX);
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    void *world = s->w;
    if (s->peer != NULL) {
        faulty_peer_close(s->peer);
    }
    buf_fini(&s->frames);
    free(s);
    return echo_teardown(&world);
}

static struct session *node_session(const struct scene *s)
{
    assert_false(list_empty(&s->w->a->f->sessions));
    return container_of(s->w->a->f->sessions.prev, struct session, link);
}

static void start(struct scene *s, enum role role, struct faulty_peer_options o)
{
    o.node = s->w->a;
    o.self = role == GUEST ? NULL : s->w->b;
    o.accepts = role == SERVER;
    s->peer = faulty_peer_open(&o);
    if (role == SERVER) {
        struct peer *to = peer_get(o.node->f, &o.self->id);
        assert_non_null(session_dial(o.node->f, KIND_CONTROL, peer_address(to, 0), to, 1000));
    }
}

static bool is_up_and_quiet(void *scene)
{
    const struct scene *s = scene;
    return s->w->a->f->counters.sessions == 1 && !node_session(s)->path.waiting;
}

static void establish(struct scene *s, enum role role)
{
    start(s, role, (struct faulty_peer_options){0});
    fabric_world_run(&s->w->w, is_up_and_quiet, s);
}

static bool has_no_session(void *node)
{
    return list_empty(&((const struct fabric_node *)node)->f->sessions);
}

static void finish(struct scene *s)
{
    faulty_peer_close(s->peer);
    s->peer = NULL;
    fabric_world_run(&s->w->w, has_no_session, s->w->a);
}

static void expect_close(struct scene *s, uint64_t code)
{
    assert_int_equal(faulty_peer_await_close(s->peer), code);
    finish(s);
}

/* Adds a frame's type and its numbers, each of which takes four bytes. */
static void put_numbers(struct scene *s, enum frame_type type, const uint32_t *numbers,
                        size_t count)
{
    buf_add(&s->frames, &(uint8_t){(uint8_t)type}, 1);
    for (size_t i = 0; i < count; i++) {
        const uint32_t encoded = htonl(0x80000000 | numbers[i]);
        buf_add(&s->frames, &encoded, sizeof encoded);
    }
}

#define PUT_FRAME(s, type, ...) \
    put_numbers(s, type, (uint32_t[]){__VA_ARGS__}, ARRAY_SIZE(((uint32_t[]){__VA_ARGS__})))

static void put_stream_byte(struct scene *s, uint32_t id, uint32_t offset)
{
    PUT_FRAME(s, FRAME_STREAM, id, offset, 1);
    buf_add(&s->frames, "", 1);
}

static void put_path_challenge(struct scene *s)
{
    put_numbers(s, FRAME_PATH_CHALLENGE, NULL, 0);
    buf_add(&s->frames, "12345678", 8);
}

static void send_frames(struct scene *s, unsigned port)
{
    assert_int_equal(s->frames.err, 0);
    faulty_peer_send(s->peer, port, buf_blob(&s->frames));
    buf_clear(&s->frames);
}

static void send_bare_frame(struct scene *s, unsigned port, enum frame_type type)
{
    put_numbers(s, type, NULL, 0);
    send_frames(s, port);
}

/* --- TLS --- */

static void test_tls_message_that_follows_finished_closes_the_connection(void **state)
{
    const struct blob messages[] = {BYTES(KEY_UPDATE), BYTES(CERTIFICATE_REQUEST),
                                    BYTES(SESSION_TICKET KEY_UPDATE)};
    const ngtcp2_encryption_level levels[] = {NGTCP2_ENCRYPTION_LEVEL_1RTT,
                                              NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE};
    for (enum role role = SERVER; role <= GUEST; role++) {
        for (size_t m = 0; m < ARRAY_SIZE(messages); m++) {
            for (size_t l = 0; l < ARRAY_SIZE(levels); l++) {
                start(*state, role,
                      (struct faulty_peer_options){.after_finished = messages[m],
                                                   .after_finished_level = levels[l]});
                expect_close(*state, UNEXPECTED_MESSAGE);
            }
        }
    }
}

/* Sends one byte in each packet. */
static void send_tls_bytes(struct scene *s, uint32_t offset, struct blob data)
{
    for (uint32_t i = 0; i < data.len; i++) {
        PUT_FRAME(s, FRAME_CRYPTO, offset + i, 1);
        buf_add(&s->frames, data.data + i, 1);
        send_frames(s, 0);
    }
}

static void test_session_ticket_is_ignored_but_no_message_after_it(void **state)
{
    struct scene *s = *state;
    const struct blob ticket = BYTES(SESSION_TICKET);
    start(s, SERVER,
          (struct faulty_peer_options){.after_finished = ticket,
                                       .after_finished_level = NGTCP2_ENCRYPTION_LEVEL_1RTT});
    fabric_world_run(&s->w->w, is_up_and_quiet, s);
    send_tls_bytes(s, (uint32_t)ticket.len, ticket);
    assert_int_equal(node_session(s)->state, SESSION_UP);
    send_tls_bytes(s, 2 * (uint32_t)ticket.len, blob_of(KEY_UPDATE, 1));
    expect_close(s, UNEXPECTED_MESSAGE);
}

static void test_session_ticket_from_a_client_closes_the_connection(void **state)
{
    establish(*state, MEMBER);
    send_tls_bytes(*state, 0, blob_of(SESSION_TICKET, 1));
    expect_close(*state, UNEXPECTED_MESSAGE);
}

static void test_tls_message_must_stay_at_its_encryption_level(void **state)
{
    const ngtcp2_encryption_level initial = NGTCP2_ENCRYPTION_LEVEL_INITIAL;
    const ngtcp2_encryption_level handshake = NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE;
    struct tls_order o = {0};
    (void)state;
    assert_false(tls_order_accepts(&o, true, initial, BYTES("\2\0\0\1H\x08")));
    o = (struct tls_order){0};
    assert_true(tls_order_accepts(&o, true, initial, BYTES("\2\0\0\2H")));
    assert_false(tls_order_accepts(&o, true, handshake, BYTES("H")));
    o = (struct tls_order){0};
    assert_true(tls_order_accepts(&o, true, handshake, BYTES("\x08\0\0\0")));
    assert_false(tls_order_accepts(&o, true, initial, BYTES("\2")));
    assert_false(tls_order_accepts(&o, true, NGTCP2_ENCRYPTION_LEVEL_1RTT, BYTES(SESSION_TICKET)));
}

/* --- the handshake --- */

/* The node reads this packet as soon as it has the keys, before it has sent its own Finished. */
static void send_before_the_handshake(struct scene *s, struct faulty_peer_options o)
{
    o.held = true;
    start(s, SERVER, o);
    fabric_world_run(&s->w->w, faulty_peer_has_keys, s->peer);
    send_frames(s, 0);
    faulty_peer_release(s->peer);
}

static void test_early_handshake_done_closes_the_connection(void **state)
{
    put_numbers(*state, FRAME_HANDSHAKE_DONE, NULL, 0);
    send_before_the_handshake(*state, (struct faulty_peer_options){0});
    expect_close(*state, NGTCP2_PROTOCOL_VIOLATION);
}

static void test_server_without_transport_parameters_is_refused(void **state)
{
    PUT_FRAME(*state, FRAME_ACK, 0, 0, 0, 0);
    send_before_the_handshake(*state, (struct faulty_peer_options){.omits_parameters = true});
    expect_close(*state, NGTCP2_TRANSPORT_PARAMETER_ERROR);
}

static bool has_sent_its_flight(void *scene)
{
    const struct scene *s = scene;
    return faulty_peer_has_keys(s->peer) && !endpoint_can_serve(s->w->a->f);
}

static void test_acknowledgement_of_a_later_packet_closes_the_connection(void **state)
{
    struct scene *s = *state;
    start(s, GUEST, (struct faulty_peer_options){.held = true});
    fabric_world_run(&s->w->w, has_sent_its_flight, s);
    PUT_FRAME(s, FRAME_ACK, 1, 0, 0, 0);
    send_frames(s, 0);
    /* The token stands for anything that makes the node send its second 1-RTT packet. */
    assert_int_equal(ngtcp2_conn_submit_new_token(node_session(s)->conn, (const uint8_t *)"T", 1),
                     0);
    const uint64_t sent = node_session(s)->bytes_out;
    session_dirty(node_session(s));
    while (node_session(s)->bytes_out == sent) {
        (void)fabric_world_turn(&s->w->w);
    }
    faulty_peer_release(s->peer);
    expect_close(s, NGTCP2_PROTOCOL_VIOLATION);
}

/* --- an established connection --- */

static void put_connection_id(struct scene *s, uint32_t number, uint32_t retire_below)
{
    const uint8_t id[1 + 8 + NGTCP2_STATELESS_RESET_TOKENLEN] = {
        8, (uint8_t)number, [9] = (uint8_t)number};
    PUT_FRAME(s, FRAME_NEW_CONNECTION_ID, number, retire_below);
    buf_add(&s->frames, id, sizeof id);
}

static void test_migration_without_acknowledgements_closes_the_connection(void **state)
{
    struct scene *s = *state;
    const uint32_t unacknowledged_max = 16; /* the library's limit of retired connection ids */
    for (unsigned last_port = 0; last_port < FAULTY_PEER_PORTS; last_port += 2) {
        establish(s, GUEST);
        uint32_t number = 100;
        /* The first of these retires the eight ids that the peer's library has issued, and each later one retires one. */
        for (uint32_t retired = 7; retired < unacknowledged_max; retired++) {
            put_connection_id(s, number, number);
            send_frames(s, 0);
            number++;
        }
        put_connection_id(s, number, 0);
        put_connection_id(s, number + 1, 0);
        send_frames(s, 0);
        put_path_challenge(s);
        send_frames(s, 1);
        send_bare_frame(s, 1, FRAME_PING);
        put_path_challenge(s);
        send_frames(s, last_port);
        assert_int_equal(node_session(s)->state, SESSION_UP);
        send_bare_frame(s, last_port, FRAME_PING);
        assert_int_equal(node_session(s)->end_rc, -ERR_MALFORMED);
        finish(s);
    }
}

static void test_packet_numbers_cannot_reach_their_end(void **state)
{
    struct scene *s = *state;
    establish(s, GUEST);
    node_session(s)->guard.packet_number_bound = GUARD_PACKET_NUMBER_MAX - (1ULL << 32);
    send_bare_frame(s, 0, FRAME_PING);
    assert_int_equal(node_session(s)->state, SESSION_UP);
    send_bare_frame(s, 0, FRAME_PING);
    expect_close(s, FABRIC_CLOSE_REPLACED);
}

/* Sends a byte for each buffer of the stream's window except the first, and resets the stream, which returns the window. */
static void send_sparse_stream(struct scene *s, uint32_t id)
{
    for (uint32_t offset = 1; offset < STREAM_WINDOW_START; offset += 8192) {
        put_stream_byte(s, id, offset);
    }
    PUT_FRAME(s, FRAME_RESET_STREAM, id, 0, STREAM_WINDOW_START);
    send_frames(s, 0);
}

static void test_memory_of_reset_streams_is_limited(void **state)
{
    struct scene *s = *state;
    for (enum role role = MEMBER; role <= GUEST; role++) {
        const size_t limit = role == MEMBER ? GUARD_MEMBER_BYTES : GUARD_GUEST_BYTES;
        const uint32_t fitting = (uint32_t)(limit / STREAM_WINDOW_START);
        uint32_t count = 0;
        establish(s, role);
        while (node_session(s)->state == SESSION_UP && count < 2 * fitting) {
            send_sparse_stream(s, 4 * count++);
        }
        assert_in_range(count, fitting - 1, fitting + fitting / 8);
        expect_close(s, FABRIC_CLOSE_REPLACED);
    }
}

/* The slot of a stream in a table of 512, by the linear hash of ngtcp2 1.24. Its seed only rotates the table. */
static unsigned linear_slot(uint32_t id)
{
    return (unsigned)((id * 0xf1357aea2e62a9c5ULL * 0x9e3779b97f4a7c15ULL) >> 55);
}

static void test_streams_with_colliding_ids_are_not_lost(void **state)
{
    struct scene *s = *state;
    uint32_t ids[440];
    size_t count = 0;
    /* A few scattered ids come first. They hide the long run of the others from the table's own check. */
    for (unsigned slot = 511; count < ARRAY_SIZE(ids); slot = slot >= 96 ? slot - 32 : slot - 1) {
        for (uint32_t id = 0; id < 4 * 4096 && count < ARRAY_SIZE(ids); id += 4) {
            if (linear_slot(id) == slot) {
                ids[count++] = id;
                id = slot >= 96 ? 4 * 4096 : id;
            }
        }
    }
    establish(s, GUEST);
    for (uint32_t offset = 0; offset < 2; offset++) {
        for (size_t i = 0; i < count; i++) {
            put_stream_byte(s, ids[i], offset);
            if (i % 40 == 39) {
                send_frames(s, 0);
            }
        }
    }
    const struct session *ss = node_session(s);
    assert_int_equal(ss->stream_count, count);
    for (const struct link *l = ss->streams.next; l != &ss->streams; l = l->next) {
        assert_int_equal(container_of(l, struct fabric_stream, link)->rx_total, 2);
    }
}

static bool window_is_full(const struct scene *s)
{
    ngtcp2_conn_info info;
    ngtcp2_conn_get_conn_info(node_session(s)->conn, &info);
    return info.bytes_in_flight >= info.cwnd;
}

static void wake_loop(uv_timer_t *timer)
{
    (void)timer;
}

static void free_timer(uv_handle_t *timer)
{
    free(timer);
}

/* The library never repeats the response to a path challenge, and sets no timer for it. If lost responses fill the congestion
 * window, it sends only acknowledgements from then on. */
static void test_session_whose_window_stays_full_is_replaced(void **state)
{
    struct scene *s = *state;
    uv_timer_t *timer = xmalloc(sizeof *timer);
    establish(s, MEMBER);
    for (int i = 0; i < 1000 && !window_is_full(s); i++) {
        put_path_challenge(s);
        send_frames(s, 0);
    }
    assert_true(window_is_full(s));
    assert_int_equal(uv_timer_init(&s->w->w.loop, timer), 0);
    assert_int_equal(uv_timer_start(timer, wake_loop, 20, 20), 0);
    for (int i = 0; i < 1000 && !faulty_peer_is_closed(s->peer); i++) {
        send_bare_frame(s, 0, FRAME_PING);
        (void)fabric_world_turn(&s->w->w);
    }
    uv_close((uv_handle_t *)timer, free_timer);
    assert_true(faulty_peer_is_closed(s->peer));
    expect_close(s, FABRIC_CLOSE_REPLACED);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_tls_message_that_follows_finished_closes_the_connection),
        T(test_session_ticket_is_ignored_but_no_message_after_it),
        T(test_session_ticket_from_a_client_closes_the_connection),
        cmocka_unit_test(test_tls_message_must_stay_at_its_encryption_level),
        T(test_early_handshake_done_closes_the_connection),
        T(test_server_without_transport_parameters_is_refused),
        T(test_acknowledgement_of_a_later_packet_closes_the_connection),
        T(test_migration_without_acknowledgements_closes_the_connection),
        T(test_packet_numbers_cannot_reach_their_end),
        T(test_memory_of_reset_streams_is_limited),
        T(test_streams_with_colliding_ids_are_not_lost),
        T(test_session_whose_window_stays_full_is_replaced),
    };
    quick_time();
    if (getenv("ONLY")) {
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
