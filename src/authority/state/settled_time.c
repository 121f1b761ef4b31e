#include "authority/state/settled_time.h"

struct settling {
    int64_t checked_at_ms, period_run_ms, skipped_ms, skipped_earlier_ms;
};

/* Reads the stored values, and advances them to `now_ms`. */
static int read_settling(struct db *db, int64_t now_ms, struct settling *ret)
{
    struct settling s = {.checked_at_ms = now_ms};
    struct db_stmt *st = db_prepare(
        db, "SELECT coalesce(checked_at, created_at) AS checked_at, period_run_ms, skipped_ms,"
            " skipped_earlier_ms FROM clusters LEFT JOIN cluster_clock ON cluster_id = id");
    const int rc = db_step(st);
    if (rc == 1) {
        s = (struct settling){.checked_at_ms = db_col_int(st, "checked_at"),
                              .period_run_ms = db_col_int(st, "period_run_ms"),
                              .skipped_ms = db_col_int(st, "skipped_ms"),
                              .skipped_earlier_ms = db_col_int(st, "skipped_earlier_ms")};
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    const int64_t step_ms = now_ms > s.checked_at_ms ? now_ms - s.checked_at_ms : 0;
    s.checked_at_ms += step_ms;
    if (step_ms > SETTLED_GAP_MS) {
        s.skipped_ms += step_ms;
    } else if (s.period_run_ms + step_ms < SETTLED_PERIOD_MS) {
        s.period_run_ms += step_ms;
    } else {
        s.period_run_ms = 0;
        s.skipped_earlier_ms = s.skipped_ms;
        s.skipped_ms = 0;
    }
    *ret = s;
    return 0;
}

static int write_settling(struct fsm_ctx *x, const struct settling *s)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO cluster_clock (cluster_id, set_at, ahead_ms, checked_at, period_run_ms,"
               " skipped_ms, skipped_earlier_ms) SELECT id, 0, 0, ?1, ?2, ?3, ?4 FROM clusters"
               " WHERE true ON CONFLICT DO UPDATE SET checked_at = ?1, period_run_ms = ?2,"
               " skipped_ms = ?3, skipped_earlier_ms = ?4");
    db_bind_int(st, s->checked_at_ms);
    db_bind_int(st, s->period_run_ms);
    db_bind_int(st, s->skipped_ms);
    db_bind_int(st, s->skipped_earlier_ms);
    return db_run(st);
}

int settled_time(struct db *db, unsigned level, int64_t now_ms, int64_t *ret_ms)
{
    struct settling s = {.skipped_ms = 0};
    const int rc = level >= LEVEL_SETTLED_TIME ? read_settling(db, now_ms, &s) : 0;
    if (rc == 0) {
        *ret_ms = now_ms - s.skipped_ms - s.skipped_earlier_ms;
    }
    return rc;
}

int fsm_settled_time_begin(struct fsm_ctx *x)
{
    return write_settling(x, &(struct settling){.checked_at_ms = x->now_ms});
}

int fsm_settled_time_advance(struct fsm_ctx *x)
{
    struct settling s;
    if (x->v->level < LEVEL_SETTLED_TIME) {
        return 0;
    }
    const int rc = read_settling(x->db, x->now_ms, &s);
    return rc != 0 ? rc : write_settling(x, &s);
}

/* Reduces *gap_ms by at most `by_ms`, and returns the rest of `by_ms`. */
static int64_t shorten_gap(int64_t *gap_ms, int64_t by_ms)
{
    const int64_t taken_ms = by_ms < *gap_ms ? by_ms : *gap_ms;
    *gap_ms -= taken_ms;
    return by_ms - taken_ms;
}

int fsm_settled_time_set_back(struct fsm_ctx *x, int64_t ahead_ms)
{
    struct settling s;
    if (x->v->level < LEVEL_SETTLED_TIME) {
        return 0;
    }
    const int rc = read_settling(x->db, x->now_ms, &s);
    if (rc != 0) {
        return rc;
    }
    s.checked_at_ms -= ahead_ms;
    (void)shorten_gap(&s.skipped_earlier_ms, shorten_gap(&s.skipped_ms, ahead_ms));
    return write_settling(x, &s);
}
