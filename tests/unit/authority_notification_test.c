/* Which notifications the leader claims, and its alerts about the destinations of teams. */
#include "authority/notifications.h"

#include "authority/maintenance/alerts.h"
#include "authority/maintenance/upkeep.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/operations/alert.h"
#include "lib/fsm_request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

struct leader {
    struct fsm_world w;
    struct upkeeping upkeep;
    struct serving serve;
    struct authority a;
    struct findings found;
    unsigned probes;
};

static void count_probe(void *data, struct blob alert, const char *destination)
{
    (void)alert;
    (void)destination;
    ((struct leader *)data)->probes++;
}

static int leader_setup(void **state)
{
    struct leader *l = *state = xcalloc(1, sizeof *l);
    fsm_world_init(&l->w);
    fsm_world_raise(&l->w);
    l->a.fsm = l->w.fsm;
    l->a.serve = &l->serve;
    l->a.upkeep = &l->upkeep;
    l->a.leader_since_ms = 1;
    l->a.cfg.data = l;
    l->a.cfg.tell_team = count_probe;
    return 0;
}

static int leader_teardown(void **state)
{
    struct leader *l = *state;
    alert_destinations_forget(&l->a);
    fsm_world_fini(&l->w);
    free(l);
    return 0;
}

static int apply_as_system(struct leader *l, uint64_t kind, const void *body)
{
    const char *before = l->w.actor_kind;
    l->w.actor_kind = ACTOR_SYSTEM;
    const int rc = fsm_do(&l->w, kind, body);
    l->w.actor_kind = before;
    return rc;
}

static struct uuid raise_alert(struct leader *l, uint32_t number, const char *kind,
                               const char *subject_id)
{
    const struct alert_set set = {.alert_id = fsm_fake_id(9, number),
                                  .kind = blob_str(kind),
                                  .subject_id = blob_str(subject_id),
                                  .severity = blob_str("warn"),
                                  .title = blob_str("title")};
    fsm_must(&l->w, apply_as_system(l, CMD_ALERT_SET, &set));
    return set.alert_id;
}

static struct uuid raise_numbered(struct leader *l, uint32_t number, const char *kind)
{
    char subject_id[16];
    (void)snprintf(subject_id, sizeof subject_id, "%u", number);
    return raise_alert(l, number, kind, subject_id);
}

static int advance(struct leader *l, struct uuid id, uint64_t step)
{
    return apply_as_system(l, CMD_ALERT_TELL, &(struct alert_tell){.alert_id = id, .told = step});
}

static void resolve(struct leader *l, struct uuid id)
{
    fsm_must(&l->w, apply_as_system(l, CMD_ALERT_OVER, &(struct alert_over){.alert_id = id}));
}

/* The step that a leader would propose for the alert after all claims have run out; 0: none. */
static int64_t step_due(struct leader *l, struct uuid id)
{
    char text[UUID_TEXT_MAX];
    int64_t step = 0;
    struct db_stmt *st = alerts_to_tell(fsm_db(l->w.fsm), INT64_MAX, INT64_MAX, false);
    uuid_format(&id, text);
    while (db_step(st) == 1) {
        step = strcmp(db_col_text(st, "id"), text) == 0 ? db_col_int(st, "step") : step;
    }
    db_done(st);
    return step;
}

static void test_a_new_alert_is_claimed_despite_any_number_of_retries_and_requests(void **state)
{
    struct leader *l = *state;
    for (uint32_t i = 1; i <= ALERTS_TO_TELL_MAX; i++) {
        fsm_must(&l->w, advance(l, raise_numbered(l, i, "disk"), ALERT_TELLING));
        fsm_must(&l->w,
                 advance(l, raise_numbered(l, 200 + i, ALERT_ACCESS_REQUEST), ALERT_TELLING));
        (void)raise_numbered(l, 400 + i, ALERT_ACCESS_REQUEST);
    }
    assert_int_equal(step_due(l, raise_numbered(l, 1000, "node_silent")), ALERT_TELLING);
}

static void test_an_unsent_notification_of_an_ended_request_is_withdrawn(void **state)
{
    struct leader *l = *state;
    bool resolved = false;
    const struct uuid request = raise_numbered(l, 1, ALERT_ACCESS_REQUEST);
    const struct uuid pending = raise_numbered(l, 2, ALERT_ACCESS_REQUEST);
    const struct uuid outage = raise_numbered(l, 3, "node_silent");
    fsm_must(&l->w, advance(l, request, ALERT_TELLING));
    fsm_must(&l->w, advance(l, pending, ALERT_TELLING));
    fsm_must(&l->w, advance(l, outage, ALERT_TELLING));
    resolve(l, request);
    resolve(l, outage);
    assert_int_equal(step_due(l, pending), ALERT_TELLING);
    assert_int_equal(step_due(l, outage), ALERT_TELLING);
    assert_int_equal(step_due(l, request), ALERT_WITHDRAW);
    assert_int_equal(advance(l, pending, ALERT_WITHDRAW), -ERR_CONFLICT);
    fsm_must(&l->w, advance(l, request, ALERT_WITHDRAW));
    assert_int_equal(alert_told(fsm_db(l->w.fsm), &request, &resolved), ALERT_UNTOLD);
    assert_int_equal(step_due(l, request), 0);
}

static unsigned record_sent(struct leader *l, struct uuid id, unsigned unsent)
{
    const struct alert_tell sent = {.alert_id = id, .told = ALERT_TOLD_BEGUN, .unsent = unsent};
    fsm_must(&l->w, apply_as_system(l, CMD_ALERT_TELL, &sent));
    return alert_unsent_channels(fsm_db(l->w.fsm), &id);
}

static void test_the_channels_that_lack_a_notification_only_become_fewer(void **state)
{
    struct leader *l = *state;
    fsm_world_raise(&l->w);
    const struct uuid id = raise_numbered(l, 1, "node_silent");
    fsm_must(&l->w, advance(l, id, ALERT_TELLING));
    assert_int_equal(record_sent(l, id, 6), 6);
    assert_int_equal(record_sent(l, id, 3), 2);
    resolve(l, id);
    fsm_must(&l->w, advance(l, id, ALERT_TELLING_OVER));
    assert_int_equal(alert_unsent_channels(fsm_db(l->w.fsm), &id), 0);
    assert_int_equal(advance(l, id, ALERT_TOLD_BEGUN), -ERR_CONFLICT);
}

/* --- destinations --- */

static void make_team(struct leader *l, const char *name)
{
    fsm_request_must(&l->w, "team.create", "", "{\"name\":\"%s\"}", name);
    fsm_request_must(&l->w, "team.set", name, "{\"notify\":\"file:%s\"}", name);
}

static size_t find_destinations(struct leader *l)
{
    l->found.count = 0;
    l->probes = 0;
    alert_find_destinations(&l->a, &l->found);
    return l->found.count;
}

static void test_a_destination_is_reported_until_it_recovers_or_is_removed(void **state)
{
    struct leader *l = *state;
    const struct finding *one = &l->found.all[0];
    make_team(l, "sre");
    make_team(l, "dba");
    authority_destination_attempted(&l->a, "file:dba", NULL);
    authority_destination_attempted(&l->a, "file:sre", "status 404");
    assert_int_equal(find_destinations(l), 1);
    assert_string_equal(one->title, "Notifications to file:sre of team sre are failing");
    assert_non_null(strstr(one->detail, "status 404"));
    (void)raise_alert(l, 1, one->kind, one->subject_id);

    alert_destinations_forget(&l->a); /* a new leader keeps the alert, and probes */
    assert_int_equal(find_destinations(l), 1);
    assert_null(one->severity);
    assert_int_equal(l->probes, 1);

    authority_destination_attempted(&l->a, "file:sre", NULL);
    assert_int_equal(find_destinations(l), 0);
    assert_int_equal(find_destinations(l), 0);
    assert_int_equal(l->probes, 0);

    authority_destination_attempted(&l->a, "file:sre", "status 404");
    assert_int_equal(find_destinations(l), 1);
    fsm_request_must(&l->w, "team.delete", "sre", "{}");
    assert_int_equal(find_destinations(l), 0);
    assert_false(authority_destination_is_failing(&l->a, "file:sre"));
}

static void test_many_failing_destinations_share_one_further_alert(void **state)
{
    struct leader *l = *state;
    for (unsigned i = 0; i < FINDINGS_NAMED_MAX + 2; i++) {
        char destination[16];
        (void)snprintf(destination, sizeof destination, "file:t%02u", i);
        make_team(l, strchr(destination, ':') + 1);
        authority_destination_attempted(&l->a, destination, "timeout");
    }
    assert_int_equal(find_destinations(l), FINDINGS_NAMED_MAX + 1);
    assert_int_equal(l->probes, FINDINGS_NAMED_MAX + 2);
    assert_string_equal(l->found.all[FINDINGS_NAMED_MAX].detail, "Teams: t20, t21");
}

/* --- access requests --- */

static void make_reviewers(struct leader *l, const char *team)
{
    make_team(l, team);
    fsm_request_must(&l->w, "grant.create", "",
                     "{\"name\":\"%s\",\"team\":\"%s\",\"resource\":\"%s*\",\"reviewers\":\"%s\"}",
                     team, team, team, team);
}

/* The requests have the ids TEAM-001 and so on. They have no resource, so the next change of a grant would end them. */
static void add_pending_requests(struct leader *l, const char *team, unsigned count)
{
    char *sql = xasprintf(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %u)"
        " INSERT INTO access_requests (id, cluster_id, organization_id, login, resource_id,"
        " resource_name, reason, duration_ms, grant_id, status, created_at, expires_at)"
        " SELECT printf('%%s-%%03d', g.name, i), '', '', 'ana', i, 'db', 'work', 1, g.id,"
        " 'pending', 1, 1 << 62 FROM n, access_grants g WHERE g.name = '%s'",
        count, team);
    assert_int_equal(db_exec(fsm_db(l->w.fsm), sql, NULL), 0);
    free(sql);
}

/* Returns the number of single requests whose alert the leader would raise or keep now. */
static size_t find_requests(struct leader *l, const char *id, bool *ret_has_id)
{
    size_t count = 0;
    *ret_has_id = false;
    alert_find(&l->a, &l->found);
    alert_defer_requests(fsm_db(l->w.fsm), &l->found);
    for (const struct finding *f = l->found.all; f < l->found.all + l->found.count; f++) {
        if (strcmp(f->kind, ALERT_ACCESS_REQUEST) == 0 && f->severity != NULL) {
            count += f->subject_id[0] != '\0';
            *ret_has_id = *ret_has_id || strcmp(f->subject_id, id) == 0;
        }
    }
    return count;
}

static void test_the_backlog_of_one_team_hides_no_request_of_another(void **state)
{
    struct leader *l = *state;
    bool found = false;
    make_reviewers(l, "busy");
    make_reviewers(l, "quiet");
    add_pending_requests(l, "busy", 150);
    add_pending_requests(l, "quiet", 1);
    (void)find_requests(l, "quiet-001", &found);
    assert_true(found);
    assert_true(alert_request_lasts(&l->a, "busy-150"));
    assert_false(alert_request_lasts(&l->a, "busy-151"));
}

static void test_requests_leave_commands_and_rows_for_other_alerts(void **state)
{
    struct leader *l = *state;
    bool has_summary = false;
    make_reviewers(l, "busy");
    add_pending_requests(l, "busy", 150);
    assert_int_equal(find_requests(l, "", &has_summary), REQUEST_ALERTS_AT_ONCE);
    for (uint32_t i = 1; i < REQUEST_ALERTS_MAX; i++) {
        (void)raise_numbered(l, i, ALERT_ACCESS_REQUEST);
    }
    assert_int_equal(find_requests(l, "", &has_summary), 1);
    assert_true(has_summary);
}

#define LEADER_TEST(name) cmocka_unit_test_setup_teardown(name, leader_setup, leader_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LEADER_TEST(test_a_new_alert_is_claimed_despite_any_number_of_retries_and_requests),
        LEADER_TEST(test_an_unsent_notification_of_an_ended_request_is_withdrawn),
        LEADER_TEST(test_the_channels_that_lack_a_notification_only_become_fewer),
        LEADER_TEST(test_a_destination_is_reported_until_it_recovers_or_is_removed),
        LEADER_TEST(test_many_failing_destinations_share_one_further_alert),
        LEADER_TEST(test_the_backlog_of_one_team_hides_no_request_of_another),
        LEADER_TEST(test_requests_leave_commands_and_rows_for_other_alerts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
