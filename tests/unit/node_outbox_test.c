/* The queues of alert notifications, against a model of the state and with a simulated clock. */
#include "node/notification/outbox.h"

#include "base/log.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

#define ALERTS 2000
#define TEAM_A "file:a"
#define TEAM_B "file:b"

/* An authority with the default channels mail and webhook. Alerts are numbered. */
struct sender {
    struct outbox outbox;
    struct alert_status alerts[ALERTS];
    uint64_t now_ms;
    bool leads, needs_probe;
};

static struct uuid id_of_alert(size_t alert)
{
    struct uuid id = UUID_NIL;
    memcpy(&id, &alert, sizeof alert);
    return id;
}

static size_t alert_of(const struct outbox_notice *notice)
{
    size_t alert;
    memcpy(&alert, &notice->alert_id, sizeof alert);
    return alert;
}

static bool model_leads(void *data)
{
    return ((struct sender *)data)->leads;
}

static bool model_status(void *data, const struct outbox_notice *notice, struct alert_status *ret)
{
    *ret = ((struct sender *)data)->alerts[alert_of(notice)];
    return true;
}

static bool model_needs_probe(void *data, const char *destination)
{
    (void)destination;
    return ((struct sender *)data)->needs_probe;
}

static void model_record(void *data, const struct outbox_notice *notice, unsigned unsent)
{
    struct sender *s = data;
    struct alert_status *status = &s->alerts[alert_of(notice)];
    const unsigned sent = notice->resolved ? ALERT_TOLD_OVER : ALERT_TOLD_BEGUN;
    status->unsent = status->told == sent ? status->unsent & unsent : unsent;
    status->told = sent;
}

static void *model_start(void *data, struct outbox_delivery *d)
{
    (void)data;
    return d;
}

static int sender_setup(void **state)
{
    struct sender *s = *state = xcalloc(1, sizeof *s);
    log_set_level(LOG_ERROR);
    s->leads = true;
    s->now_ms = 1000;
    outbox_init(&s->outbox,
                &(struct outbox_env){.data = s,
                                     .has_channel = {[OUTBOX_MAIL] = true, [OUTBOX_WEBHOOK] = true},
                                     .leads = model_leads,
                                     .read_status = model_status,
                                     .needs_probe = model_needs_probe,
                                     .record = model_record,
                                     .start = model_start});
    return 0;
}

static int sender_teardown(void **state)
{
    struct sender *s = *state;
    outbox_fini(&s->outbox);
    free(s);
    return 0;
}

static void pass_ms(struct sender *s, uint64_t ms)
{
    s->now_ms += ms;
    (void)outbox_run(&s->outbox, s->now_ms);
}

static void add(struct sender *s, size_t alert, enum outbox_kind kind, bool resolved)
{
    const struct outbox_notice notice = {
        .alert_id = id_of_alert(alert), .kind = kind, .resolved = resolved};
    s->alerts[alert].told = resolved ? ALERT_TELLING_OVER : ALERT_TELLING;
    s->alerts[alert].ended = resolved;
    s->alerts[alert].unsent = 0;
    const struct request_destinations *to = &s->alerts[alert].destinations;
    for (size_t i = 0; i == 0 || i < to->count; i++) {
        outbox_add(&s->outbox, &notice, to->names[i], blob_str("{}"), s->now_ms);
    }
    pass_ms(s, 0);
}

static void append_destination(struct sender *s, size_t alert, const char *destination)
{
    struct request_destinations *to = &s->alerts[alert].destinations;
    text_copy(to->names[to->count++], sizeof *to->names, blob_str(destination));
}

static void set_destination(struct sender *s, size_t alert, const char *destination)
{
    s->alerts[alert].destinations.count = 0;
    append_destination(s, alert, destination);
}

static void add_request(struct sender *s, size_t alert, const char *destination)
{
    set_destination(s, alert, destination);
    add(s, alert, OUTBOX_REQUEST, false);
}

/* `name` is that of a default channel, or a destination. */
static struct outbox_delivery *in_progress(const struct sender *s, const char *name)
{
    const struct outbox_receiver *r;
    TAILQ_FOREACH(r, &s->outbox.receivers, link)
    {
        if (strcmp(r->destination, name) == 0 ||
            strcmp(outbox_channel_names[r->channel], name) == 0) {
            return r->in_progress;
        }
    }
    return NULL;
}

/* Ends the receiver's attempt, and returns the alert that it was about. */
static size_t finish(struct sender *s, const char *name, const char *failure)
{
    struct outbox_delivery *d = in_progress(s, name);
    assert_non_null(d);
    const size_t alert = alert_of(&d->message->notice);
    outbox_finish(&s->outbox, d, failure, s->now_ms);
    pass_ms(s, 0);
    return alert;
}

static uint64_t dropped(const struct sender *s, enum outbox_channel c, enum outbox_drop reason)
{
    return s->outbox.totals[c].dropped[reason];
}

static void test_a_full_queue_drops_ended_alerts_for_its_own_receiver_only(void **state)
{
    struct sender *s = *state;
    for (size_t i = 0; i < OUTBOX_QUEUE_MAX + 100; i++) {
        add(s, i, OUTBOX_ALERT, false);
        assert_int_equal(finish(s, "mail", NULL), i);
        (void)finish(s, "webhook", "status 404");
        s->alerts[i].ended = i > 0;
    }
    assert_int_equal(dropped(s, OUTBOX_WEBHOOK, OUTBOX_QUEUE_FULL), 100);
    assert_int_equal(dropped(s, OUTBOX_MAIL, OUTBOX_QUEUE_FULL), 0);
    pass_ms(s, OUTBOX_RETRY_MIN_MS);
    assert_int_equal(finish(s, "webhook", NULL), 0); /* it still fires */
    assert_int_equal(finish(s, "webhook", NULL), 101);
}

static void test_a_dead_team_delays_neither_other_teams_nor_the_loss_of_quorum(void **state)
{
    struct sender *s = *state;
    for (size_t i = 10; i < 10 + OUTBOX_QUEUE_MAX + 1; i++) {
        add_request(s, i, TEAM_A);
    }
    add_request(s, 1, TEAM_B);
    assert_int_equal(finish(s, TEAM_B, NULL), 1);
    s->leads = false;
    add(s, 2, OUTBOX_QUORUM, false);
    assert_int_equal(finish(s, "mail", NULL), 2);
    assert_int_equal(finish(s, "webhook", NULL), 2);
}

static void test_failing_teams_take_turns_and_leave_room_for_a_working_one(void **state)
{
    enum { DEAD = 3 * OUTBOX_TEAM_ATTEMPTS_MAX };
    struct sender *s = *state;
    for (size_t i = 0; i < DEAD; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "file:%zu", i);
        add_request(s, i, name);
        assert_int_equal(in_progress(s, name) != NULL, i < OUTBOX_TEAM_ATTEMPTS_MAX);
    }
    for (size_t i = 0; i < DEAD; i++) {
        (void)finish(s, s->alerts[i].destinations.names[0], "timeout");
    }
    pass_ms(s, OUTBOX_RETRY_MIN_MS);
    assert_null(in_progress(s, s->alerts[OUTBOX_TEAM_RETRIES_MAX].destinations.names[0]));
    add_request(s, DEAD, TEAM_B);
    assert_int_equal(finish(s, TEAM_B, NULL), DEAD);
    for (size_t i = 0; i < DEAD; i++) {
        s->now_ms += OUTBOX_RETRY_MAX_MS;
        assert_int_equal(finish(s, s->alerts[i].destinations.names[0], "timeout"), i);
    }
}

static void test_an_alert_overtakes_requests_at_a_slow_receiver(void **state)
{
    struct sender *s = *state;
    add_request(s, 1, "");
    add_request(s, 2, "");
    add(s, 3, OUTBOX_ALERT, false);
    assert_int_equal(finish(s, "webhook", NULL), 1);
    assert_int_equal(finish(s, "webhook", NULL), 3);
    assert_int_equal(finish(s, "webhook", NULL), 2);
}

static void test_a_failing_channel_does_not_delay_the_record_of_a_delivery(void **state)
{
    struct sender *s = *state;
    add(s, 1, OUTBOX_ALERT, false);
    (void)finish(s, "mail", NULL);
    assert_int_equal(s->alerts[1].told, ALERT_TELLING);
    (void)finish(s, "webhook", "timeout");
    assert_int_equal(s->alerts[1].told, ALERT_TOLD_BEGUN);
    add(s, 2, OUTBOX_ALERT, false);
    (void)finish(s, "mail", NULL);
    assert_int_equal(s->alerts[2].told, ALERT_TOLD_BEGUN);
}

static void test_a_receiver_gets_the_resolved_notice_after_the_firing_one(void **state)
{
    struct sender *s = *state;
    add(s, 1, OUTBOX_ALERT, false);
    (void)finish(s, "mail", NULL);
    (void)finish(s, "webhook", "status 503");
    add(s, 1, OUTBOX_ALERT, true);
    assert_non_null(in_progress(s, "mail"));
    assert_null(in_progress(s, "webhook"));
    pass_ms(s, OUTBOX_RETRY_MIN_MS);
    assert_false(in_progress(s, "webhook")->message->notice.resolved);
    (void)finish(s, "webhook", NULL);
    assert_true(in_progress(s, "webhook")->message->notice.resolved);
}

static void test_a_receiver_that_missed_a_request_gets_nothing_after_its_end(void **state)
{
    struct sender *s = *state;
    add_request(s, 1, "");
    (void)finish(s, "mail", NULL);
    (void)finish(s, "webhook", "status 503");
    s->alerts[1].ended = true;
    pass_ms(s, OUTBOX_RETRY_MIN_MS);
    add(s, 1, OUTBOX_REQUEST, true);
    assert_int_equal(finish(s, "mail", NULL), 1);
    pass_ms(s, OUTBOX_RETRY_MAX_MS);
    assert_null(in_progress(s, "webhook"));
    assert_int_equal(dropped(s, OUTBOX_WEBHOOK, OUTBOX_REQUEST_ENDED), 2);
    assert_true(TAILQ_EMPTY(&s->outbox.messages));

    assert_string_equal(outbox_find_failing(&s->outbox, OUTBOX_WEBHOOK)->cause, "status 503");
    add(s, 2, OUTBOX_ALERT, false);
    (void)finish(s, "webhook", NULL);
    assert_null(outbox_find_failing(&s->outbox, OUTBOX_WEBHOOK));
}

static void test_an_undelivered_request_is_not_recorded_as_sent(void **state)
{
    struct sender *s = *state;
    add_request(s, 1, TEAM_A);
    (void)finish(s, TEAM_A, "status 404");
    s->alerts[1].ended = true;
    assert_int_equal(outbox_run(&s->outbox, s->now_ms + OUTBOX_RETRY_MIN_MS), UINT64_MAX);
    assert_int_equal(s->alerts[1].told, ALERT_TELLING);
    assert_int_equal(dropped(s, OUTBOX_TEAM, OUTBOX_REQUEST_ENDED), 1);
}

static void test_the_end_of_a_request_expires_at_a_dead_team(void **state)
{
    struct sender *s = *state;
    add_request(s, 1, TEAM_A);
    (void)finish(s, TEAM_A, NULL);
    add(s, 1, OUTBOX_REQUEST, true);
    (void)finish(s, TEAM_A, "status 404");
    pass_ms(s, OUTBOX_EXPIRY_MS);
    assert_int_equal(dropped(s, OUTBOX_TEAM, OUTBOX_EXPIRED), 1);
    assert_int_equal(s->alerts[1].told, ALERT_TOLD_OVER);
}

static void test_a_request_follows_a_change_of_its_destination(void **state)
{
    struct sender *s = *state;
    add_request(s, 1, TEAM_A);
    add_request(s, 2, TEAM_A);
    set_destination(s, 1, TEAM_B);
    set_destination(s, 2, "");
    (void)finish(s, TEAM_A, "status 404");
    assert_null(in_progress(s, TEAM_A));
    assert_int_equal(finish(s, TEAM_B, NULL), 1);
    assert_int_equal(finish(s, "mail", NULL), 2);
}

static void test_a_request_reaches_each_of_its_destinations_once(void **state)
{
    struct sender *s = *state;
    set_destination(s, 1, "");
    append_destination(s, 1, TEAM_A);
    append_destination(s, 1, TEAM_B);
    append_destination(s, 1, "file:c");
    add(s, 1, OUTBOX_REQUEST, false);
    (void)finish(s, "mail", NULL);
    (void)finish(s, "webhook", NULL);
    (void)finish(s, TEAM_A, "status 404");
    (void)finish(s, TEAM_B, NULL);
    (void)finish(s, "file:c", "status 404");
    assert_int_equal(s->alerts[1].told, ALERT_TOLD_BEGUN);

    s->alerts[1].destinations.count--;
    append_destination(s, 1, "file:d");
    pass_ms(s, 0);
    (void)finish(s, "file:d", NULL);
    assert_null(in_progress(s, "mail"));
    assert_null(in_progress(s, "team"));

    /* Only a destination that received the request receives its end. */
    add(s, 1, OUTBOX_REQUEST, true);
    assert_null(in_progress(s, TEAM_A));
    assert_true(in_progress(s, TEAM_B)->message->notice.resolved);
    assert_true(in_progress(s, "file:d")->message->notice.resolved);
}

static void test_a_probe_is_sent_only_to_an_otherwise_idle_destination(void **state)
{
    struct sender *s = *state;
    s->needs_probe = true;
    set_destination(s, 1, TEAM_A);
    set_destination(s, 2, TEAM_A);
    add(s, 1, OUTBOX_PROBE, true);
    add(s, 2, OUTBOX_PROBE, true);
    assert_int_equal(finish(s, TEAM_A, "status 404"), 1);
    assert_null(in_progress(s, TEAM_A));
    add_request(s, 3, TEAM_A);
    assert_int_equal(finish(s, TEAM_A, NULL), 3);
    assert_null(in_progress(s, TEAM_A));
}

/* The leader passes on an alert that some channels lack. */
static void resume(struct sender *s, size_t alert)
{
    const struct outbox_notice notice = {.alert_id = id_of_alert(alert)};
    outbox_add(&s->outbox, &notice, "", blob_str("{}"), s->now_ms);
    pass_ms(s, 0);
}

static void test_the_next_leader_retries_only_the_channels_that_lack_an_alert(void **state)
{
    struct sender *s = *state;
    add(s, 1, OUTBOX_ALERT, false);
    (void)finish(s, "mail", NULL);
    (void)finish(s, "webhook", "status 503");
    assert_int_equal(s->alerts[1].unsent, 1U << OUTBOX_WEBHOOK);
    s->leads = false;
    pass_ms(s, OUTBOX_RETRY_MIN_MS);
    assert_true(TAILQ_EMPTY(&s->outbox.messages));
    assert_int_equal(s->alerts[1].unsent, 1U << OUTBOX_WEBHOOK);

    s->leads = true;
    resume(s, 1);
    assert_null(in_progress(s, "mail"));
    assert_int_equal(finish(s, "webhook", NULL), 1);
    assert_int_equal(s->alerts[1].unsent, 0);
    resume(s, 1);
    assert_true(TAILQ_EMPTY(&s->outbox.messages));
}

static void test_a_resumed_alert_ends_without_its_channel_or_after_a_late_delivery(void **state)
{
    struct sender *s = *state;
    s->alerts[1] = (struct alert_status){.told = ALERT_TOLD_BEGUN,
                                         .unsent = 1U << OUTBOX_WEBHOOK | 1U << OUTBOX_PROGRAM};
    resume(s, 1);
    assert_int_equal(dropped(s, OUTBOX_PROGRAM, OUTBOX_NO_RECEIVER), 1);
    assert_int_equal(s->alerts[1].unsent, 1U << OUTBOX_WEBHOOK);
    (void)finish(s, "webhook", "status 503");
    s->alerts[1].unsent = 0; /* the previous leader's last attempt has succeeded */
    pass_ms(s, OUTBOX_RETRY_MIN_MS);
    assert_true(TAILQ_EMPTY(&s->outbox.messages));
}

static void test_a_receiver_that_missed_an_outage_misses_its_end(void **state)
{
    struct sender *s = *state;
    add(s, 1, OUTBOX_QUORUM, false);
    (void)finish(s, "mail", NULL);
    add(s, 1, OUTBOX_QUORUM, true);
    assert_int_equal(finish(s, "mail", NULL), 1);
    (void)finish(s, "webhook", "timeout");
    assert_int_equal(dropped(s, OUTBOX_WEBHOOK, OUTBOX_SUPERSEDED), 2);
    assert_true(TAILQ_EMPTY(&s->outbox.messages));
}

static void test_retry_after_holds_new_messages_of_that_receiver_only(void **state)
{
    struct sender *s = *state;
    add(s, 1, OUTBOX_ALERT, false);
    (void)finish(s, "mail", NULL);
    in_progress(s, "webhook")->retry_after_ms = 120000;
    (void)finish(s, "webhook", "status 429");
    add(s, 2, OUTBOX_ALERT, false);
    assert_int_equal(finish(s, "mail", NULL), 2);
    pass_ms(s, 119999);
    assert_null(in_progress(s, "webhook"));
    pass_ms(s, 1);
    assert_int_equal(finish(s, "webhook", NULL), 2);
    assert_int_equal(finish(s, "webhook", NULL), 1);
}

static void test_retry_after_outlasts_the_request_that_caused_it(void **state)
{
    struct sender *s = *state;
    add_request(s, 1, TEAM_A);
    in_progress(s, TEAM_A)->retry_after_ms = 120000;
    (void)finish(s, TEAM_A, "status 429");
    s->alerts[1].ended = true;
    pass_ms(s, 60000);
    add_request(s, 2, TEAM_A);
    assert_null(in_progress(s, TEAM_A));
    assert_non_null(outbox_find_failing(&s->outbox, OUTBOX_TEAM));
    pass_ms(s, 60000);
    assert_int_equal(finish(s, TEAM_A, NULL), 2);
}

#define SENDER_TEST(name) cmocka_unit_test_setup_teardown(name, sender_setup, sender_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SENDER_TEST(test_a_full_queue_drops_ended_alerts_for_its_own_receiver_only),
        SENDER_TEST(test_a_dead_team_delays_neither_other_teams_nor_the_loss_of_quorum),
        SENDER_TEST(test_failing_teams_take_turns_and_leave_room_for_a_working_one),
        SENDER_TEST(test_an_alert_overtakes_requests_at_a_slow_receiver),
        SENDER_TEST(test_a_failing_channel_does_not_delay_the_record_of_a_delivery),
        SENDER_TEST(test_a_receiver_gets_the_resolved_notice_after_the_firing_one),
        SENDER_TEST(test_a_receiver_that_missed_a_request_gets_nothing_after_its_end),
        SENDER_TEST(test_an_undelivered_request_is_not_recorded_as_sent),
        SENDER_TEST(test_the_end_of_a_request_expires_at_a_dead_team),
        SENDER_TEST(test_a_request_follows_a_change_of_its_destination),
        SENDER_TEST(test_a_request_reaches_each_of_its_destinations_once),
        SENDER_TEST(test_a_probe_is_sent_only_to_an_otherwise_idle_destination),
        SENDER_TEST(test_the_next_leader_retries_only_the_channels_that_lack_an_alert),
        SENDER_TEST(test_a_resumed_alert_ends_without_its_channel_or_after_a_late_delivery),
        SENDER_TEST(test_a_receiver_that_missed_an_outage_misses_its_end),
        SENDER_TEST(test_retry_after_holds_new_messages_of_that_receiver_only),
        SENDER_TEST(test_retry_after_outlasts_the_request_that_caused_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
