/* When a relayed session returns to the direct path. Three nodes are connected as authorities are, and the leader sends
 * heartbeats to a follower. */
#include "lib/fabric_relays.h"
#include "lib/quick_time.h"

#include <setjmp.h>
#include <cmocka.h>

#define HEARTBEAT_MS 50
#define STEP_MS 5
#define ELECTION_MS 500

struct triangle {
    struct relay_world *w;
    struct relay_node *leader, *follower, *relay;
    struct fabric_stream *stream;
    uint64_t sent_ns, echoed_ns;
    uint64_t longest_silence_ns;
};

static void on_heartbeat_echo(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)s;
    (void)frame;
    ((struct triangle *)data)->echoed_ns = uv_hrtime();
}

static void on_heartbeats_closed(struct fabric_stream *s, void *data, int rc)
{
    (void)s;
    (void)rc;
    ((struct triangle *)data)->stream = NULL;
}

static void run_ms(struct triangle *t, unsigned ms)
{
    for (unsigned done = 0; done < ms; done += STEP_MS) {
        if (uv_hrtime() - t->sent_ns >= HEARTBEAT_MS * NS_PER_MS) {
            assert_non_null(t->stream);
            assert_int_equal(fabric_stream_send(t->stream, blob_str("ping")), 0);
            t->sent_ns = uv_hrtime();
        }
        fabric_world_spin(&t->w->e.w, 4);
        uv_sleep(STEP_MS);
        if (uv_hrtime() - t->echoed_ns > t->longest_silence_ns) {
            t->longest_silence_ns = uv_hrtime() - t->echoed_ns;
        }
    }
}

static const struct path_state *heartbeat_path(const struct triangle *t)
{
    const struct session *ss = peer_find(t->leader->n->f, &t->follower->n->id)->up[0][1];
    assert_non_null(ss);
    return &ss->path;
}

static void cut_link(struct relay_node *a, struct relay_node *b)
{
    relay_world_cut(a, b);
    relay_world_cut(b, a);
}

static int triangle_setup(void **state)
{
    static const struct fabric_stream_vtab vtab = {.frame = on_heartbeat_echo,
                                                   .closed = on_heartbeats_closed};
    struct triangle *t = xcalloc(1, sizeof *t);
    t->w = relay_world_new();
    t->leader = relay_world_add(t->w, false);
    t->follower = relay_world_add(t->w, false);
    t->relay = relay_world_add(t->w, true);
    for (size_t i = 0; i < t->w->count; i++) {
        t->w->node[i].n->f->cfg.keepalive_ms = 1000; /* as on real nodes */
    }
    relay_world_link(t->leader, t->follower);
    relay_world_link(t->leader, t->relay);
    relay_world_link(t->follower, t->relay);
    relay_world_route(t->leader, t->follower, t->relay);
    relay_world_route(t->follower, t->leader, t->relay);
    relay_world_settle(t->w);
    const struct fabric_stream_to to = {
        .node_id = t->follower->n->id, .service = "echo", .prompt = true};
    assert_int_equal(fabric_stream_open(t->leader->n->f, &to, &vtab, t, &t->stream), 0);
    t->echoed_ns = uv_hrtime();
    run_ms(t, 1000);
    assert_false(heartbeat_path(t)->relayed);
    *state = t;
    return 0;
}

static int triangle_teardown(void **state)
{
    struct triangle *t = *state;
    relay_world_free(t->w);
    free(t);
    return 0;
}

/* Ends when the direct path has failed several times, and the next periodic attempt is seconds away. */
static void relay_heartbeats(struct triangle *t)
{
    cut_link(t->leader, t->follower);
    while (heartbeat_path(t)->shortcut_failures < 4) {
        run_ms(t, STEP_MS);
    }
    run_ms(t, 4000); /* until the library has given up its path challenge */
    assert_true(heartbeat_path(t)->relayed);
}

static void test_attempts_of_a_broken_direct_path_leave_the_session_on_its_relay(void **state)
{
    struct triangle *t = *state;
    cut_link(t->leader, t->follower);
    while (!heartbeat_path(t)->relayed) {
        run_ms(t, STEP_MS);
    }
    while (heartbeat_path(t)->shortcut_failures < 4) {
        run_ms(t, STEP_MS);
        assert_true(heartbeat_path(t)->relayed);
    }
}

static void test_session_takes_a_healed_direct_path_when_its_relay_fails(void **state)
{
    struct triangle *t = *state;
    relay_heartbeats(t);
    relay_world_mend(t->w);
    relay_world_cut(t->follower, t->relay);
    t->longest_silence_ns = 0;
    run_ms(t, 3000);
    assert_in_range(t->longest_silence_ns / NS_PER_MS, 0, ELECTION_MS);
    assert_false(heartbeat_path(t)->relayed);
}

static void test_session_becomes_direct_when_an_outage_of_all_paths_ends(void **state)
{
    struct triangle *t = *state;
    relay_heartbeats(t);
    cut_link(t->follower, t->relay);
    run_ms(t, 2500);
    relay_world_mend(t->w);
    const uint64_t healed_ns = uv_hrtime();
    while (t->echoed_ns < healed_ns) {
        run_ms(t, STEP_MS);
    }
    run_ms(t, ELECTION_MS);
    assert_false(heartbeat_path(t)->relayed);
}

static void test_session_that_retreats_after_a_partition_returns_at_once(void **state)
{
    struct triangle *t = *state;
    cut_link(t->leader, t->follower);
    cut_link(t->leader, t->relay);
    t->leader->routes = 0;
    run_ms(t, 2500);
    relay_world_mend(t->w);
    cut_link(t->leader, t->follower);
    relay_world_route(t->leader, t->follower, t->relay);
    while (!heartbeat_path(t)->relayed) {
        run_ms(t, STEP_MS);
    }
    relay_world_mend(t->w);
    run_ms(t, ELECTION_MS);
    assert_false(heartbeat_path(t)->relayed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TRIANGLE(t) cmocka_unit_test_setup_teardown(t, triangle_setup, triangle_teardown)
        TRIANGLE(test_attempts_of_a_broken_direct_path_leave_the_session_on_its_relay),
        TRIANGLE(test_session_takes_a_healed_direct_path_when_its_relay_fails),
        TRIANGLE(test_session_becomes_direct_when_an_outage_of_all_paths_ends),
        TRIANGLE(test_session_that_retreats_after_a_partition_returns_at_once),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
