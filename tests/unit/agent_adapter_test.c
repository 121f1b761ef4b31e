/* Sessions of desktops, as the contract of their reports says it. */
#include "agent/desktop/adapter.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct adapters all;
static struct adapter_session *s;
static struct buf out;
static struct mp_writer w;
static struct errmsg em;
static int64_t now_ms;
static const struct adapter_binding binding = {.lease_id = {{1}},
                                               .resource_id = {{2}},
                                               .route_id = {{3}},
                                               .runtime = ADAPTER_RUNTIME,
                                               .probe = true};

static int set_up(void **state)
{
    (void)state;
    adapters_fini(&all);
    now_ms = 1000;
    em = (struct errmsg)ERRMSG_INIT;
    buf_init(&out, 1u << 20);
    mp_writer_init(&w, &out);
    s = adapter_bind(&all, &binding, now_ms);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    adapters_fini(&all);
    buf_fini(&out);
    return 0;
}

static struct adapter_receipt deliver(uint8_t channel, uint16_t frames)
{
    static uint32_t sequence;
    struct adapter_receipt r;
    const struct batch b = {
        .channel = channel, .flags = BATCH_PROBE, .frames = frames, .sequence = ++sequence};
    adapter_deliver(&all, s, &b, 0, ++now_ms, &r);
    return r;
}

static struct blob snapshot(void)
{
    struct mp_doc d;
    buf_clear(&out);
    mp_doc_begin(&w, &d);
    assert_int_equal(adapters_put(&all, true, 64, &w, &d, &em), 0);
    mp_doc_end(&w, &d);
    return buf_blob(&out);
}

static const char *text_in(struct blob doc, const char *key)
{
    static char text[128];
    mp_find_str(doc, key, text, sizeof text);
    return text;
}

static const struct adapter_query usual = {.consumer = "", .resume = "", .limit = ADAPTER_EVENTS};

static int ask(struct adapter_query q)
{
    buf_clear(&out);
    return adapter_read(&all, s->id, &q, ++now_ms, &w, &em);
}

static int64_t answered(const char *key)
{
    return mp_find_int(buf_blob(&out), key);
}

static void test_an_id_is_that_of_lease_resource_and_route(void **state)
{
    char same[33], other[33];
    struct adapter_binding b = binding;
    (void)state;
    adapter_id(&b, same);
    assert_string_equal(s->id, same);
    b.session_id = uuid_new();
    adapter_id(&b, other);
    assert_string_not_equal(same, other);
    b = binding;
    b.route_id = uuid_new();
    adapter_id(&b, other);
    assert_string_not_equal(same, other);
    b = binding;
    b.lease_id = binding.resource_id;
    b.resource_id = binding.lease_id;
    adapter_id(&b, other);
    assert_string_not_equal(same, other);
}

static void test_pictures_are_dropped_and_what_people_do_waits(void **state)
{
    (void)state;
    struct adapter_receipt r = deliver(CHANNEL_display, 11);
    assert_int_equal(r.accepted, 8);
    assert_int_equal(r.dropped, 3);
    assert_false(r.backpressure);
    assert_int_equal(s->n.acked_total, 8);
    assert_int_equal(s->state, ADAPTER_BACKPRESSURE);
    r = deliver(CHANNEL_input, 11);
    assert_int_equal(r.accepted + r.dropped, 0);
    assert_true(r.backpressure);
    assert_int_equal(s->n.backpressure_count, 2);
    assert_int_equal(deliver(CHANNEL_input, 8).accepted, 8);
    assert_int_equal(s->state, ADAPTER_PROBE_BOUND);
    assert_memory_equal(&s->n, &all.n, sizeof all.n); /* of one session that is all there is */
}

static void test_what_no_batch_says_is_refused_by_name(void **state)
{
    static const struct {
        struct batch b;
        enum batch_way way;
        const char *why;
    } rows[] = {
        {{.channel = 0}, BATCH_TO_PAGE, "unknown_channel"},
        {{.channel = CHANNELS_END}, BATCH_TO_PAGE, "unknown_channel"},
        {{.channel = CHANNEL_display}, BATCH_TO_WORKER, "bad_direction"},
        {{.channel = CHANNEL_input}, BATCH_TO_PAGE, "bad_direction"},
        {{.channel = CHANNEL_input, .length = BATCH_MAX + 1}, BATCH_TO_WORKER, "too_large"},
        {{.channel = CHANNEL_input, .flags = 4}, BATCH_TO_WORKER, "unsupported_payload_encoding"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        assert_string_equal(batch_refusal(&rows[i].b, rows[i].way), rows[i].why);
    }
    for (uint8_t i = 1; i < CHANNELS_END; i++) {
        assert_null(batch_refusal(
            &(struct batch){.channel = i},
            batch_channel_of(i)->way == BATCH_BOTH ? BATCH_TO_PAGE : batch_channel_of(i)->way));
    }
}

static void test_each_order_ends_a_session_once(void **state)
{
    static const struct {
        const char *action, *becomes;
    } rows[] = {{"close", "closed"}, {"expire", "expired"}, {"reset", "reset"}};
    enum adapter_state before;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        s = adapter_bind(&all, &binding, now_ms);
        assert_int_equal(
            adapter_control(&all, s->id, rows[i].action, "tests", now_ms, &before, &em), 0);
        assert_int_equal(before, ADAPTER_PROBE_BOUND);
        const struct blob ready = mp_find(snapshot(), "adapter_runtime_readiness");
        assert_string_equal(text_in(ready, "last_session_state"), rows[i].becomes);
        assert_string_equal(text_in(ready, "status"), "idle");
        assert_int_equal(
            mp_find(ready, "last_preflight").len + mp_find(ready, "adapter_session_id").len, 0);
        assert_string_equal(text_in(mp_find(ready, "terminal_session_summary"), "reason"), "tests");
    }
    assert_int_equal(adapter_control(&all, s->id, "close", "", now_ms, &before, &em), 0);
    assert_int_equal(before, ADAPTER_RESET);
    assert_int_equal(all.n.session_control_total, 4);
    assert_int_equal(
        all.n.session_closed_total + all.n.session_expired_total + all.n.session_reset_total, 3);
    assert_int_equal(all.n.session_created_total, 1);
    assert_int_equal(all.n.session_bound_total, 3);
}

static void test_a_wrong_order_changes_nothing(void **state)
{
    char reason[ADAPTER_REASON_MAX + 2];
    enum adapter_state before;
    (void)state;
    memset(reason, 'x', sizeof reason - 1);
    reason[sizeof reason - 1] = '\0';
    const struct adapter_counts n = all.n;
    assert_int_equal(adapter_control(&all, s->id, "stop", "", now_ms, &before, &em), -ERR_INVALID);
    assert_int_equal(adapter_control(&all, "s1", "close", "", now_ms, &before, &em), -ERR_INVALID);
    assert_int_equal(adapter_control(&all, s->id, "close", reason, now_ms, &before, &em),
                     -ERR_INVALID);
    assert_int_equal(adapter_control(&all, "00000000000000000000000000000000", "close", "", now_ms,
                                     &before, &em),
                     -ERR_NOT_FOUND);
    assert_memory_equal(&all.n, &n, sizeof n);
    assert_int_equal(s->state, ADAPTER_PROBE_BOUND);
}

static void test_who_does_nothing_for_five_minutes_is_over(void **state)
{
    (void)state;
    adapters_tick(&all, now_ms + ADAPTER_IDLE_MS - 1);
    assert_int_equal(s->state, ADAPTER_PROBE_BOUND);
    adapters_tick(&all, now_ms + ADAPTER_IDLE_MS);
    assert_int_equal(s->state, ADAPTER_EXPIRED);
    assert_int_equal(all.n.session_idle_expired_total, 1);
}

static void test_fresh_active_and_over_exclude_each_other(void **state)
{
    enum adapter_state before;
    (void)state;
    assert_string_equal(text_in(mp_find(snapshot(), "adapter_runtime_readiness"), "status"),
                        "ready");
    assert_int_equal(
        mp_find(mp_find(snapshot(), "adapter_runtime_readiness"), "no_session_summary").len, 0);
    assert_int_equal(adapter_control(&all, s->id, "close", "", now_ms, &before, &em), 0);
    assert_int_equal(
        mp_find(mp_find(snapshot(), "adapter_runtime_readiness"), "no_session_summary").len, 0);
    adapters_fini(&all);
    const struct blob fresh = mp_find(snapshot(), "adapter_runtime_readiness");
    assert_string_equal(text_in(fresh, "status"), "waiting_for_session");
    assert_int_equal(mp_find(fresh, "terminal_session_summary").len, 0);
    assert_true(mp_find(mp_find(fresh, "no_session_summary"), "summary_contract").len > 0);
}

static void test_a_mailbox_is_read_and_drained(void **state)
{
    (void)state;
    for (int i = 0; i < 5; i++) {
        (void)deliver(CHANNEL_display, 1);
    }
    struct adapter_query q = usual;
    assert_int_equal(ask(q), 0);
    assert_int_equal(answered("returned_count"), 5);
    assert_int_equal(answered("mailbox_depth"), 5);
    q.drain = true;
    q.limit = 2;
    assert_int_equal(ask(q), 0);
    assert_int_equal(answered("mailbox_depth"), 3);
    q.limit = 64;
    assert_int_equal(ask(q), 0);
    assert_int_equal(ask(q), 0);
    assert_true(mp_find_bool(buf_blob(&out), "empty"));
    assert_int_equal(s->n.mailbox_drained_total, 5);
    assert_int_equal(s->n.mailbox_empty_read_total, 1);
    for (int i = 0; i < ADAPTER_EVENTS + 3; i++) {
        (void)deliver(CHANNEL_display, 1);
    }
    assert_int_equal(s->n.mailbox_dropped_total, 3);
}

static void test_a_reader_goes_on_where_it_was(void **state)
{
    (void)state;
    for (int i = 0; i < 6; i++) {
        (void)deliver(CHANNEL_display, 1);
    }
    struct adapter_query q = usual;
    q.consumer = "viewer";
    q.limit = 4;
    q.ack = 2;
    assert_int_equal(ask(q), 0);
    q.ack = 0;
    q.resume = "checkpoint";
    assert_int_equal(ask(q), 0);
    assert_int_equal(answered("resume_sequence"), 4);
    assert_int_equal(answered("returned_count"), 2);
    q.resume = "ack";
    assert_int_equal(ask(q), 0);
    assert_int_equal(answered("resume_sequence"), 2);
    q = usual;
    q.has_after = true;
    q.after = 5;
    assert_int_equal(ask(q), 0);
    assert_int_equal(answered("skipped_count"), 5);
    assert_int_equal(answered("returned_count"), 1);
    q.after = 6;
    q.wait_ms = 50;
    assert_int_equal(ask(q), -ERR_BUSY);
    q.timed_out = true;
    q.waited_ms = 50;
    assert_int_equal(ask(q), 0);
    assert_true(mp_find_bool(buf_blob(&out), "wait_timeout"));
    assert_int_equal(s->n.mailbox_resume_read_total, 2);
    assert_int_equal(s->n.mailbox_wait_timeout_total, 1);
    assert_memory_equal(&s->n, &all.n, sizeof all.n);
}

/* What is told of a stale reader, each by its name: the answer, and the same beside the readiness. */
static void test_a_preflight_has_all_that_operators_ask_for(void **state)
{
    static const char *const texts[] = {"preflight_at",
                                        "consumer_id",
                                        "cursor_provenance",
                                        "diagnostic_state",
                                        "operator_status",
                                        "operator_severity",
                                        "operator_summary",
                                        "recommended_action",
                                        "action_reason",
                                        "remediation_checklist_status",
                                        "diagnostics_schema_version",
                                        "preflight_attention_status",
                                        "preflight_attention_reason"};
    static const char *const others[] = {"cursor_sequence",
                                         "first_retained_sequence",
                                         "last_retained_sequence",
                                         "missing_dropped_count",
                                         "dropped_total",
                                         "next_window_count",
                                         "stale_cursor",
                                         "action_context",
                                         "operator_summary_fields",
                                         "remediation_checklist",
                                         "remediation_total_count",
                                         "remediation_required_count",
                                         "remediation_satisfied_count",
                                         "remediation_pending_count",
                                         "diagnostics_contract",
                                         "diagnostics_features",
                                         "operator_status_counts",
                                         "operator_severity_counts"};
    (void)state;
    struct adapter_query q = usual;
    q.consumer = "viewer";
    (void)deliver(CHANNEL_display, 1);
    assert_int_equal(ask(q), 0);
    for (int i = 0; i < ADAPTER_EVENTS + 2; i++) {
        (void)deliver(CHANNEL_display, 1);
    }
    q.dry = true;
    q.resume = "checkpoint";
    assert_int_equal(ask(q), 0);
    assert_int_equal(answered("missing_dropped_count"), 2);
    assert_int_equal(answered("remediation_required_count"),
                     answered("remediation_satisfied_count") +
                         answered("remediation_pending_count"));
    for (int beside = 0; beside < 2; beside++) {
        struct blob d = beside == 0 ? buf_blob(&out)
                                    : mp_find(mp_find(snapshot(), "adapter_runtime_readiness"),
                                              "last_preflight");
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
            assert_string_not_equal(text_in(d, texts[i]), "");
        }
        for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
            assert_true(mp_find(d, others[i]).len > 0);
        }
        /* The list and the booleans say the same. */
        struct mp_reader r;
        mp_reader_init(&r, mp_find(d, "diagnostics_contract"));
        uint32_t n = mp_get_array(&r, 64);
        assert_int_equal(n, 4);
        for (; n > 0; n--) {
            char name[64];
            text_copy(name, sizeof name, mp_get_str(&r, sizeof name));
            assert_true(mp_find_bool(mp_find(d, "diagnostics_features"), name));
        }
    }
}

static void test_who_is_over_has_no_mailbox(void **state)
{
    enum adapter_state before;
    struct mp_doc d;
    (void)state;
    (void)deliver(CHANNEL_display, 1);
    assert_int_equal(adapter_control(&all, s->id, "close", "", now_ms, &before, &em), 0);
    assert_int_equal(ask(usual), -ERR_NOT_FOUND);
    assert_int_equal(adapter_consumers(&all, s->id, &w, &em), -ERR_NOT_FOUND);
    buf_clear(&out);
    mp_doc_begin(&w, &d);
    assert_int_equal(adapters_put(&all, true, 0, &w, &d, &em), -ERR_INVALID);
    assert_int_equal(adapters_put(&all, true, ADAPTER_SESSIONS_MAX + 1, &w, &d, &em), -ERR_INVALID);
    assert_int_equal(mp_find_int(snapshot(), "terminal_count"), 1);
    assert_int_equal(mp_find_int(snapshot(), "active_count"), 0);
}

static void test_questions_that_make_no_sense_change_nothing(void **state)
{
    (void)state;
    (void)deliver(CHANNEL_display, 1);
    const struct adapter_query rows[] = {
        {.consumer = "", .resume = "", .limit = 0},
        {.consumer = "", .resume = "", .limit = 65},
        {.consumer = "", .resume = "ack", .limit = 1},
        {.consumer = "a", .resume = "end", .limit = 1},
        {.consumer = "a", .resume = "ack", .limit = 1, .has_after = true},
        {.consumer = "a", .resume = "ack", .limit = 1, .drain = true},
        {.consumer = "a", .resume = "ack", .limit = 1, .reset = true},
        {.consumer = "", .resume = "", .limit = 1, .has_after = true, .drain = true},
        {.consumer = "", .resume = "", .limit = 1, .reset = true},
        {.consumer = "a", .resume = "", .limit = 1, .ack = 2},
        {.consumer = "a", .resume = "", .limit = 1, .dry = true}};
    const struct adapter_session before = *s;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        assert_int_equal(ask(rows[i]), -ERR_INVALID);
    }
    assert_memory_equal(s, &before, sizeof before);
}

static void test_readers_are_few_and_the_oldest_goes(void **state)
{
    char name[32];
    (void)state;
    struct adapter_query q = usual;
    q.consumer = name;
    for (int i = 0; i < ADAPTER_CONSUMERS + 2; i++) {
        (void)snprintf(name, sizeof name, "reader%d", i);
        assert_int_equal(ask(q), 0);
    }
    assert_int_equal(s->n.consumer_evicted_total, 2);
    q.reset = true;
    assert_int_equal(ask(q), 0);
    assert_int_equal(s->n.consumer_reset_total, 1);
    const struct adapter_counts before = all.n;
    buf_clear(&out);
    assert_int_equal(adapter_consumers(&all, s->id, &w, &em), 0);
    assert_int_equal(answered("consumer_count"), ADAPTER_CONSUMERS);
    assert_memory_equal(&all.n, &before, sizeof before);
}

/* ready, caught up, stale; each says what to do, and once is not often. */
static void test_a_preflight_says_what_a_reader_would_get(void **state)
{
    static const struct {
        int events;
        const char *state, *action, *attention;
    } rows[] = {
        {0, "caught_up", "none", "clean"},
        {1, "ready", "resume", "clean"},
        {ADAPTER_EVENTS + 1, "stale_cursor", "reset_consumer_and_resync", "attention_needed"},
        {0, "stale_cursor", "reset_consumer_and_resync", "repeated_resync_required"}};
    (void)state;
    struct adapter_query q = usual;
    q.consumer = "viewer";
    (void)deliver(CHANNEL_display, 1);
    assert_int_equal(ask(q), 0);
    assert_string_equal(
        text_in(mp_find(snapshot(), "adapter_runtime_readiness"), "preflight_attention_reason"),
        "no_preflight_observed");
    q.dry = true;
    q.resume = "checkpoint";
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        for (int k = 0; k < rows[i].events; k++) {
            (void)deliver(CHANNEL_display, 1);
        }
        const struct adapter_consumer before = s->consumers[0];
        const uint64_t reads = s->n.mailbox_read_total, first = s->first;
        assert_int_equal(ask(q), 0);
        assert_string_equal(text_in(buf_blob(&out), "diagnostic_state"), rows[i].state);
        assert_string_equal(text_in(buf_blob(&out), "recommended_action"), rows[i].action);
        assert_int_equal(answered("remediation_pending_count"),
                         answered("missing_dropped_count") > 0 ? 3 : 0);
        assert_memory_equal(&s->consumers[0], &before, sizeof before);
        assert_int_equal(s->n.mailbox_read_total, reads);
        assert_int_equal(s->first, first);
        const struct blob ready = mp_find(snapshot(), "adapter_runtime_readiness");
        assert_string_equal(text_in(ready, "preflight_attention_status"), rows[i].attention);
        assert_string_equal(text_in(mp_find(ready, "last_preflight"), "diagnostic_state"),
                            rows[i].state);
    }
    assert_int_equal(s->n.preflight_total, ARRAY_SIZE(rows));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_an_id_is_that_of_lease_resource_and_route),
        CASE(test_pictures_are_dropped_and_what_people_do_waits),
        CASE(test_what_no_batch_says_is_refused_by_name),
        CASE(test_each_order_ends_a_session_once),
        CASE(test_a_wrong_order_changes_nothing),
        CASE(test_who_does_nothing_for_five_minutes_is_over),
        CASE(test_fresh_active_and_over_exclude_each_other),
        CASE(test_a_mailbox_is_read_and_drained),
        CASE(test_a_reader_goes_on_where_it_was),
        CASE(test_a_preflight_has_all_that_operators_ask_for),
        CASE(test_who_is_over_has_no_mailbox),
        CASE(test_questions_that_make_no_sense_change_nothing),
        CASE(test_readers_are_few_and_the_oldest_goes),
        CASE(test_a_preflight_says_what_a_reader_would_get),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
