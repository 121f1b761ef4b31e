/* The log's time. Stamps rise, whatever the clock of a new leader says; one that ran ahead once, as that of an authority on its own
 * can, would hold up whoever signs by a right clock until that time has come. So the leader sets it right when a majority's clocks
 * say so (consensus/core_clock.c), by a command that they vouch for. */
#include "authority/state/command.h"
#include "authority/state/settled_time.h"

/* What was given meanwhile ends as long after its beginning as it was to. */
static int move_ends(struct fsm_ctx *x)
{
#define GIVEN(table, since) \
    {"SELECT id FROM " table " WHERE " since " > ? AND expires_at IS NOT NULL ORDER BY id",      \
     "UPDATE " table " SET expires_at = expires_at - (SELECT ahead_ms FROM cluster_clock) WHERE id" \
     " = ?"}
    static const char *const given[][2] = {
        GIVEN("access_grants", "created_at"), GIVEN("admin_devices", "created_at"),
        GIVEN("admin_login_codes", "created_at"), GIVEN("node_join_tokens", "created_at"),
        GIVEN("service_channel_leases", "issued_at")};
#undef GIVEN
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(given); i++) {
        struct db_stmt *st = db_prepare(x->db, given[i][0]);
        db_bind_int(st, x->now_ms);
        rc = fsm_each(x, st, given[i][1]);
    }
    return rc;
}

/* Events that happened while the time was ahead stay in the past. Otherwise an ended login would work again, and a
 * rollout would wait for the wrong time to come. */
static int keep_past(struct fsm_ctx *x, int64_t was_ms)
{
    static const char *const steps[][2] = {
        {"SELECT id FROM admin_devices WHERE ended_early AND expires_at > ?1 AND expires_at <= ?2"
         " ORDER BY id",
         "UPDATE admin_devices SET expires_at = (SELECT set_at FROM cluster_clock) WHERE id = ?"},
        {"SELECT id FROM access_requests WHERE coalesce(ended_at, approved_at, created_at) > ?1"
         " AND ?2 ORDER BY id",
         "UPDATE access_requests SET (created_at, approved_at, ended_at, expires_at) = (SELECT"
         " min(created_at, set_at), min(approved_at, set_at), min(ended_at, set_at), expires_at -"
         " ahead_ms FROM cluster_clock) WHERE id = ?"},
        {"SELECT id FROM rollouts WHERE resumed_at BETWEEN ?1 AND ?2 ORDER BY id",
         "UPDATE rollouts SET resumed_at = (SELECT set_at FROM cluster_clock) WHERE id = ?"},
        {"SELECT node_id AS id FROM node_releases WHERE max(told_at, coalesce(ended_at, 0))"
         " BETWEEN ?1 AND ?2 ORDER BY node_id",
         "UPDATE node_releases SET (told_at, ended_at) = (SELECT min(told_at, set_at),"
         " min(ended_at, set_at) FROM cluster_clock) WHERE node_id = ?"}};
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        struct db_stmt *st = db_prepare(x->db, steps[i][0]);
        db_bind_int(st, x->now_ms);
        db_bind_int(st, was_ms);
        const int rc = fsm_each(x, st, steps[i][1]);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

/* Otherwise no HTTPS certificate would be ordered until the wrong time has come. */
static int move_acme_waits(struct fsm_ctx *x)
{
    const int rc = db_run(db_prepare(
        x->db, "UPDATE acme_certificates SET (attempted_at, retry_at, reserved_at) = (SELECT"
               " attempted_at - ahead_ms, retry_at - ahead_ms, reserved_at - ahead_ms FROM"
               " cluster_clock)"));
    if (rc != 0) {
        return rc;
    }
    return db_run(db_prepare(x->db, "UPDATE acme_budgets SET (ready_at, full_at) = (SELECT ready_at"
                                    " - ahead_ms, full_at - ahead_ms FROM cluster_clock)"));
}

COMMAND_OF_NOBODY(clock_set);

int fsm_clock_set(struct fsm_ctx *x, const struct clock_set *b)
{
    int64_t founded_ms = 0;
    const int64_t ahead_ms = x->now_ms - b->to_ms;
    int rc = fsm_one_int(db_prepare(x->db, "SELECT created_at FROM clusters"), &founded_ms);
    if (rc < 0) {
        return rc;
    }
    if (b->to_ms < founded_ms || ahead_ms < CLOCK_LEAP_MAX_MS) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(clock_reset_invalid),
                          "the Raft log's time is not set back: the new time is before the "
                          "cluster's creation, or too close to the log's current time");
    }
    rc = fsm_settled_time_set_back(x, ahead_ms);
    if (rc != 0) {
        return rc;
    }
    x->now_ms = b->to_ms;
    x->v->time_ms = b->to_ms;
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO cluster_clock (cluster_id, set_at, ahead_ms) VALUES (?, ?, ?)"
               " ON CONFLICT DO UPDATE SET set_at = excluded.set_at, ahead_ms = excluded.ahead_ms");
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, b->to_ms);
    db_bind_int(st, ahead_ms);
    rc = db_run(st);
    rc = rc != 0 || x->v->level < LEVEL_30 ? rc : keep_past(x, b->to_ms + ahead_ms);
    rc = rc != 0 ? rc : move_ends(x);
    if (rc == 0 && x->v->level >= LEVEL_ACME) {
        rc = move_acme_waits(x);
    }
    x->config_changed = true;
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_int(&j, "ahead_ms", ahead_ms);
    const struct fsm_audit a = {
        .event = "clock_set_back", .subject_type = "cluster", .subject_id = x->cluster_id};
    rc = rc != 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "ahead_ms", ahead_ms);
    mp_doc_end(&x->doc, &d);
    return rc;
}

int64_t fsm_clock_set_at(struct db *db, unsigned level)
{
    int64_t at_ms = 0;
    if (level >= LEVEL_29) {
        (void)fsm_one_int(db_prepare(db, "SELECT coalesce(max(set_at), 0) FROM cluster_clock"),
                          &at_ms);
    }
    return at_ms;
}
