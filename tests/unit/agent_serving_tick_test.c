/* A serving node's tick reads the clock once. A step of the tick may stamp a later time, and the next steps must not treat that
 * stamp as old. */
#include "lib/serving_scene.h"
#include "wire/messages/recording_gap.h"

/* Returns a time that is earlier than every following stamp. */
static uint64_t begin_tick(void)
{
    const uint64_t now_ms = clock_mono_ms();
    while (clock_mono_ms() == now_ms) {
        clock_pause_ms(1);
    }
    return now_ms;
}

static void require_recording(struct world *w)
{
    w->lease.ssh_record = RECORD_MUST;
    GRANTS(w, {LOGINS("root"), .ssh_record = RECORD_MUST});
}

static void test_a_recorded_connection_that_opens_during_a_tick_may_log_in(void **state)
{
    struct world *w = *state;
    require_recording(w);
    const uint64_t now_ms = begin_tick();
    const struct connection *c = connect_as(w, "root");
    const struct session *s = session_of(w, c);
    session_recordings_tick(&w->a, now_ms);
    assert_string_equal(s->reason, "");
    session_recordings_tick(&w->a, clock_mono_ms() + 3 * MINUTE_MS);
    assert_string_equal(s->reason, "recording_failed");
}

static void test_a_recording_that_stops_during_a_tick_has_time_to_explain(void **state)
{
    struct world *w = *state;
    require_recording(w);
    const struct connection *c = shell(w, "root", "must");
    const uint64_t now_ms = begin_tick();
    session_recording_stop(session_of(w, c)->own_recording, RECORDING_GAP_DISK_FULL);
    session_recordings_tick(&w->a, now_ms);
    assert_string_equal(c->text, "");
    session_recordings_tick(&w->a, clock_mono_ms() + 1000);
    assert_non_null(strstr(c->text, "session recording is required"));
}

static void test_a_stream_that_is_interrupted_during_a_tick_waits_for_its_client(void **state)
{
    struct world *w = *state;
    w->lease.protocol = blob_str("tcp");
    publish(w);
    const struct connection *c = connect_as(w, "");
    const struct session *s = session_of(w, c);
    const uint64_t now_ms = begin_tick();
    way_gone(c->way, -ERR_CANCELED);
    egress_tick(&w->a, now_ms);
    assert_string_equal(s->reason, "");
    egress_tick(&w->a, clock_mono_ms() + ACCESS_WAIT_MS + 1);
    assert_string_equal(s->reason, "network_lost");
}

static void test_a_hold_that_is_interrupted_during_a_tick_waits_for_its_client(void **state)
{
    struct world *w = *state;
    publish(w);
    const struct connection *c = await_answer(
        w, send_request(w, NULL, "", (struct access_request){.stream = 0}));
    assert_int_equal(c->rc, 0);
    const uint64_t now_ms = begin_tick();
    way_gone(c->way, -ERR_CANCELED);
    egress_tick(&w->a, now_ms);
    assert_false(LIST_EMPTY(&w->a.sessions));
    egress_tick(&w->a, clock_mono_ms() + ACCESS_WAIT_MS + 1);
    assert_true(LIST_EMPTY(&w->a.sessions));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_recorded_connection_that_opens_during_a_tick_may_log_in),
        TEST(test_a_recording_that_stops_during_a_tick_has_time_to_explain),
        TEST(test_a_stream_that_is_interrupted_during_a_tick_waits_for_its_client),
        TEST(test_a_hold_that_is_interrupted_during_a_tick_waits_for_its_client),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
