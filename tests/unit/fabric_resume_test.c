/* Streams that outlive their sessions (resume.c). */
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include "fabric/fabric_impl.h"

#include <setjmp.h>
#include <cmocka.h>

#define FRAME_MAX 30000

/* Sends numbered frames, and checks that those of the other end come once, in order and whole. */
struct end {
    struct fabric_stream *s;
    uint32_t sent, got, target;
    bool closed;
    int rc;
};

struct world {
    struct echo_world *e;
    struct end from, to;
    bool dark;
};

static size_t length_of(uint32_t n)
{
    return 4 + (n * 7919u) % FRAME_MAX;
}

static void fill(struct fabric_stream *s, void *data)
{
    static uint8_t body[4 + FRAME_MAX];
    struct end *e = data;
    while (e->sent < e->target) {
        size_t len = length_of(e->sent);
        memset(body, (int)(e->sent & 0xff), len);
        memcpy(body, &e->sent, 4);
        if (fabric_stream_send(s, blob_of(body, len)) != 0) {
            return;
        }
        e->sent++;
    }
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    struct end *e = data;
    uint32_t n;
    (void)s;
    assert_true(frame.len >= 4);
    memcpy(&n, frame.data, 4);
    assert_int_equal(n, e->got);
    assert_int_equal(frame.len, length_of(n));
    assert_int_equal(frame.data[frame.len - 1], frame.len > 4 ? n & 0xff : frame.data[3]);
    e->got++;
}

static void on_closed(struct fabric_stream *s, void *data, int rc)
{
    struct end *e = data;
    (void)s;
    assert_false(e->closed);
    e->closed = true;
    e->rc = rc;
    e->s = NULL;
}

static const struct fabric_stream_vtab vtab = {
    .frame = on_frame, .closed = on_closed, .drained = fill};

static void accept_numbers(void *data, struct fabric_stream *s)
{
    struct world *w = data;
    w->to.s = s;
    fabric_stream_accept(s, &vtab, &w->to);
}

static void serve(struct world *w, struct fabric_node *n)
{
    fabric_serve(n->f,
                 &(struct fabric_service){.name = "numbers", .data = w, .stream = accept_numbers});
}

static bool is_dark(void *data, const struct addr *from)
{
    (void)from;
    return ((struct world *)data)->dark;
}

static void darken(struct world *w, bool dark)
{
    struct fabric_node *n[] = {w->e->a, w->e->b};
    w->dark = dark;
    for (int i = 0; i < 2; i++) {
        struct fabric_net *net = fabric_node_net(n[i]);
        net->cut = is_dark;
        net->cut_data = w;
    }
}

static int setup(void **state)
{
    struct world *w = xcalloc(1, sizeof *w);
    void *e = NULL;
    int rc = echo_setup(&e);
    w->e = e;
    *state = w;
    serve(w, w->e->a);
    serve(w, w->e->b);
    return rc;
}

static int teardown(void **state)
{
    struct world *w = *state;
    void *e = w->e;
    int rc = echo_teardown(&e);
    free(w);
    return rc;
}

static void start(struct world *w, struct fabric_node *from, struct fabric_node *to, bool bulk)
{
    struct fabric_stream_to t = {.node_id = to->id, .service = "numbers", .bulk = bulk};
    w->from = w->to = (struct end){.target = 0};
    assert_int_equal(fabric_stream_open(from->f, &t, &vtab, &w->from, &w->from.s), 0);
}

static bool all_came(void *data)
{
    struct world *w = data;
    assert_false(w->from.closed || w->to.closed);
    return w->from.got == w->to.target && w->to.got == w->from.target;
}

static void send_more(struct world *w, uint32_t frames)
{
    w->from.target += frames;
    w->to.target += frames;
    fill(w->from.s, &w->from);
    if (w->to.s != NULL) {
        fill(w->to.s, &w->to);
    }
}

static bool accepted(void *data)
{
    return ((struct world *)data)->to.s != NULL;
}

static void begin(struct world *w, struct fabric_node *from, struct fabric_node *to, bool bulk)
{
    start(w, from, to, bulk);
    fabric_world_run(&w->e->w, accepted, w);
    send_more(w, 3);
    fabric_world_run(&w->e->w, all_came, w);
}

static bool both_away(void *data)
{
    struct world *w = data;
    return fabric_stream_away_ms(w->from.s) > 0 && fabric_stream_away_ms(w->to.s) > 0;
}

static bool one_away(void *data)
{
    struct world *w = data;
    return fabric_stream_away_ms(w->from.s) > 0 || fabric_stream_away_ms(w->to.s) > 0;
}

static void test_stream_goes_on_where_it_was_after_a_silence(void **state)
{
    struct world *w = *state;
    begin(w, w->e->b, w->e->a, false);
    for (int round = 0; round < 4; round++) {
        send_more(w, 200); /* some of it is on its way when the silence begins */
        fabric_world_spin(&w->e->w, (unsigned)round * 7);
        darken(w, true);
        fabric_world_run(&w->e->w, both_away, w);
        assert_false(fabric_peer_connected(w->e->b->f, &w->e->a->id));
        assert_true(fabric_stream_peer(w->to.s)->authenticated);
        send_more(w, 20);
        darken(w, false);
        fabric_world_run(&w->e->w, all_came, w);
    }
    assert_true(w->e->b->downs >= 4);
}

static void test_stream_goes_on_whoever_notices_first_and_whoever_dials(void **state)
{
    struct world *w = *state;
    struct fabric_node *n[] = {w->e->a, w->e->b};
    for (int round = 0; round < 8; round++) {
        struct fabric_node *opens = n[round & 1];
        struct fabric_node *other = n[(round & 1) ^ 1];
        begin(w, opens, other, (round & 2) != 0);
        n[round >> 2]->f->cfg.dead_ms = 300;
        n[(round >> 2) ^ 1]->f->cfg.dead_ms = 60000;
        send_more(w, 100);
        fabric_world_spin(&w->e->w, 5);
        darken(w, true);
        fabric_world_run(&w->e->w, one_away, w);
        darken(w, false);
        fabric_world_run(&w->e->w, all_came, w);
        n[0]->f->cfg.dead_ms = n[1]->f->cfg.dead_ms = 400;
        fabric_stream_reset(w->from.s, -ERR_CANCELED);
        fabric_stream_reset(w->to.s, -ERR_CANCELED);
    }
}

static void test_unacknowledged_stream_survives_a_replacement_by_either_end(void **state)
{
    struct world *w = *state;
    for (int round = 0; round < 2; round++) {
        begin(w, w->e->b, w->e->a, true);
        struct session *ss = round == 0 ? w->to.s->ss : w->from.s->ss;
        fabric_stream_reset(w->from.s, -ERR_CANCELED);
        fabric_stream_reset(w->to.s, -ERR_CANCELED);
        start(w, w->e->b, w->e->a, true);
        w->from.target = 3;
        fill(w->from.s, &w->from);
        session_replace(ss);
        fabric_world_run(&w->e->w, all_came, w);
        fabric_stream_reset(w->from.s, -ERR_CANCELED);
        fabric_stream_reset(w->to.s, -ERR_CANCELED);
    }
}

static void test_what_was_queued_before_a_close_arrives_after_the_silence(void **state)
{
    struct world *w = *state;
    begin(w, w->e->b, w->e->a, false);
    darken(w, true);
    fabric_world_run(&w->e->w, both_away, w);
    w->from.target += 20;
    fill(w->from.s, &w->from);
    fabric_stream_close(w->from.s);
    darken(w, false);
    while (!w->to.closed) {
        assert_true(fabric_world_turn(&w->e->w));
    }
    assert_int_equal(w->to.rc, 0);
    assert_int_equal(w->to.got, w->from.target);
}

static bool from_closed(void *data)
{
    return ((struct world *)data)->from.closed;
}

static bool to_closed(void *data)
{
    return ((struct world *)data)->to.closed;
}

static void test_peer_that_was_started_again_ends_the_stream(void **state)
{
    struct world *w = *state;
    begin(w, w->e->b, w->e->a, false);
    fabric_node_close(w->e->a, true);
    fabric_node_open(w->e->a);
    serve(w, w->e->a);
    fabric_world_run(&w->e->w, from_closed, w);
    assert_int_equal(w->from.rc, -ERR_CLOSED);
}

static void test_accepted_stream_ends_when_the_peer_is_back_and_does_not_ask(void **state)
{
    struct world *w = *state;
    begin(w, w->e->b, w->e->a, false);
    fabric_node_close(w->e->b, true);
    fabric_node_open(w->e->b);
    fabric_world_introduce(w->e->a, w->e->b);
    while (fabric_stream_away_ms(w->to.s) == 0 || !echo_connected(w->e)) {
        assert_true(fabric_world_turn(&w->e->w));
    }
    assert_false(w->to.closed);
    /* Ten seconds later: */
    w->to.s->lasting->parted_ns -= 11000 * NS_PER_MS;
    peer_session(peer_find(w->e->a->f, &w->e->b->id), false)->up_ns -= 11000 * NS_PER_MS;
    fabric_world_run(&w->e->w, to_closed, w);
    assert_int_equal(w->to.rc, -ERR_CLOSED);
}

static void test_prompt_stream_ends_with_its_session(void **state)
{
    struct world *w = *state;
    struct fabric_stream_to t = {.node_id = w->e->a->id, .service = "numbers", .prompt = true};
    assert_int_equal(fabric_stream_open(w->e->b->f, &t, &vtab, &w->from, &w->from.s), 0);
    fabric_world_run(&w->e->w, accepted, w);
    darken(w, true);
    fabric_world_run(&w->e->w, from_closed, w);
    fabric_world_run(&w->e->w, to_closed, w);
    assert_int_equal(w->from.rc, -ERR_TIMEOUT);
    assert_int_equal(w->to.rc, -ERR_TIMEOUT);
}

static void test_silence_beyond_the_limit_ends_the_stream_at_both_ends(void **state)
{
    struct world *w = *state;
    w->e->a->f->cfg.alive_ms = w->e->b->f->cfg.alive_ms = 100;
    begin(w, w->e->b, w->e->a, false);
    darken(w, true);
    fabric_world_run(&w->e->w, from_closed, w);
    fabric_world_run(&w->e->w, to_closed, w);
    assert_int_equal(w->from.rc, -ERR_TIMEOUT);
    assert_int_equal(w->to.rc, -ERR_TIMEOUT);
    assert_int_equal(w->e->a->f->parted.count, 0);
    assert_int_equal(w->e->a->f->parted.bytes, 0);
}

static void test_waiting_stream_takes_a_mebibyte_and_the_rest_when_the_peer_is_back(void **state)
{
    struct world *w = *state;
    begin(w, w->e->b, w->e->a, false);
    darken(w, true);
    fabric_world_run(&w->e->w, both_away, w);
    w->from.target += 1000;
    fill(w->from.s, &w->from);
    assert_true(w->from.sent < w->from.target);
    assert_in_range(w->e->b->f->parted.bytes, 1000000, 1u << 20);
    darken(w, false);
    fabric_world_run(&w->e->w, all_came, w);
    assert_int_equal(w->e->b->f->parted.bytes, 0);
}

static void test_peer_revoked_while_away_ends_the_stream(void **state)
{
    struct world *w = *state;
    begin(w, w->e->b, w->e->a, false);
    darken(w, true);
    fabric_world_run(&w->e->w, both_away, w);
    pki_trust_ban(w->e->a->trust, w->e->b->leaf.fingerprint);
    (void)fabric_recheck(w->e->a->f);
    fabric_world_run(&w->e->w, to_closed, w);
    assert_int_equal(w->to.rc, -ERR_REVOKED);
    darken(w, false);
    fabric_world_run(&w->e->w, from_closed, w);
    assert_int_equal(w->from.rc, -ERR_REVOKED);
}

static void test_stopping_peer_ends_the_stream_at_once(void **state)
{
    struct world *w = *state;
    begin(w, w->e->b, w->e->a, false);
    fabric_node_close(w->e->a, false);
    fabric_world_run(&w->e->w, from_closed, w);
    assert_int_equal(w->from.rc, -ERR_CLOSED);
    assert_int_equal(w->e->b->f->counters.streams_parted, 0);
}

static void skip_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)s, (void)data, (void)frame;
}

static void skip_end(struct fabric_stream *s, void *data, int rc)
{
    (void)s, (void)data, (void)rc;
}

struct leaver {
    struct world *w;
    size_t before, streams;
};

static bool has_opened(void *data)
{
    const struct leaver *l = data;
    const struct link *all = &l->w->e->a->f->streams;
    size_t open = 0;
    for (const struct link *i = all->next; i != all; i = i->next) {
        const struct fabric_stream *s = container_of(i, struct fabric_stream, all_link);
        open += !s->local && s->state == STREAM_OPEN && !resume_waits(s);
    }
    return open == l->streams;
}

static bool has_left(void *data)
{
    const struct leaver *l = data;
    return l->w->e->a->f->parted.count >= l->before + l->streams;
}

/* A member that opens so many streams to a and is never heard of again. */
static void leave_behind(struct world *w, size_t streams)
{
    static const struct fabric_stream_vtab idle = {.frame = skip_frame, .closed = skip_end};
    struct fabric_node *n = echo_add(
        w->e, (struct fabric_node_opts){.issuer = w->e->a, .keepalive_ms = 50, .dead_ms = 400});
    struct leaver l = {.w = w, .before = w->e->a->f->parted.count, .streams = streams};
    struct fabric_stream_to to = {.node_id = w->e->a->id, .service = "resume"};
    fabric_world_introduce(n, w->e->a);
    for (size_t i = 0; i < streams; i++) {
        struct fabric_stream *s;
        assert_int_equal(fabric_stream_open(n->f, &to, &idle, NULL, &s), 0);
    }
    fabric_world_run(&w->e->w, has_opened, &l);
    fabric_node_close(n, true);
    fabric_world_run(&w->e->w, has_left, &l);
}

static void test_members_that_leave_streams_behind_take_nobody_elses_place(void **state)
{
    struct world *w = *state;
    struct parted *parted = &w->e->a->f->parted;
    parted->count_max = 64;
    for (int i = 0; i < 4; i++) {
        leave_behind(w, 16);
    }
    assert_int_equal(parted->count, parted->count_max);
    begin(w, w->e->b, w->e->a, false);
    darken(w, true);
    fabric_world_run(&w->e->w, both_away, w);
    assert_in_range(parted->count, 1, parted->count_max);
    darken(w, false);
    send_more(w, 3);
    fabric_world_run(&w->e->w, all_came, w);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_stream_goes_on_where_it_was_after_a_silence),
        T(test_stream_goes_on_whoever_notices_first_and_whoever_dials),
        T(test_unacknowledged_stream_survives_a_replacement_by_either_end),
        T(test_what_was_queued_before_a_close_arrives_after_the_silence),
        T(test_peer_that_was_started_again_ends_the_stream),
        T(test_accepted_stream_ends_when_the_peer_is_back_and_does_not_ask),
        T(test_prompt_stream_ends_with_its_session),
        T(test_silence_beyond_the_limit_ends_the_stream_at_both_ends),
        T(test_waiting_stream_takes_a_mebibyte_and_the_rest_when_the_peer_is_back),
        T(test_peer_revoked_while_away_ends_the_stream),
        T(test_stopping_peer_ends_the_stream_at_once),
        T(test_members_that_leave_streams_behind_take_nobody_elses_place),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
