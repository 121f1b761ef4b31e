#include "authority/nouns/access/grants/grant_presence.h"

int grant_presence_check(struct fsm_ctx *x, const struct grant_create *b)
{
    if (b->confirm_ms == 0 && b->devices.len == 0) {
        return 0;
    }
    if (b->confirm_ms != 0 &&
        (b->confirm_ms < GRANT_CONFIRM_MIN_MS || b->confirm_ms > GRANT_CONFIRM_MAX_MS)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_confirm_invalid), GRANT_CONFIRM_RANGE);
    }
    if (b->devices.len > 0 && !blob_equal(b->devices, blob_str(GRANT_DEVICES_APPROVED))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_devices_invalid), GRANT_DEVICES_VALUES);
    }
    if (!blob_equal(b->subject_kind, blob_str("user")) &&
        !blob_equal(b->subject_kind, blob_str("team"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_term_requires_user_subject),
                          "%s applies only to grants for --user or --team, because a node, node "
                          "group or subnet %s",
                          b->confirm_ms != 0 ? "--confirm" : "--devices",
                          b->confirm_ms != 0 ? "cannot confirm" : "has no user's device");
    }
    return 0;
}

int grant_presence_store(struct fsm_ctx *x, const struct grant_create *b, const char *id)
{
    if (x->v->level < LEVEL_PRESENCE) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE access_grants SET confirm_ms = nullif(?2, 0), devices = ?3 WHERE id = ?1",
        id);
    db_bind_int(st, b->confirm_ms);
    db_bind_opt(st, b->devices);
    return db_run(st);
}

void grant_presence_describe(struct db_stmt *grant, struct fsm_json *j)
{
    if (!db_col_is_null(grant, "confirm_ms")) {
        fsm_json_int(j, "confirm_ms", db_col_int(grant, "confirm_ms"));
    }
    if (!db_col_is_null(grant, "devices")) {
        fsm_json_text(j, "devices", db_col_text(grant, "devices"));
    }
}
