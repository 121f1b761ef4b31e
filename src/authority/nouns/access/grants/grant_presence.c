#include "authority/nouns/access/grants/grant_presence.h"

#include "authority/nouns/identity/mfa.h"

/* A team may have such members. The evaluator refuses each of them. */
static int check_can_confirm(struct fsm_ctx *x, const struct uuid *subject_id)
{
    char id[UUID_TEXT_MAX], subject[2 * NAME_MAX_BYTES + 64];
    const int found = fsm_one_text(
        fsm_select(x->db,
                   "SELECT login || iif(peer_id IS NULL, ' is a service account', ' is a guest')"
                   " FROM admin_users WHERE id = ?1 AND (peer_id IS NOT NULL OR EXISTS (SELECT 1"
                   " FROM admin_login_codes WHERE user_id = ?1 AND robot = 1)) UNION ALL SELECT"
                   " name || ' is a team of guests' FROM teams WHERE id = ?1 AND peer_id NOT NULL",
                   fsm_id(subject_id, id)),
        subject, sizeof subject);
    if (found <= 0) {
        return found;
    }
    return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_subject_cannot_confirm),
                      "--confirm requires a user with a factor in this cluster, but %s", subject);
}

int grant_presence_check(struct fsm_ctx *x, const struct grant_create *b, const char *protocol)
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
    const bool needs_browser = b->clipboard.len > 0 || blob_equal(b->record, blob_str("must"));
    if (b->devices.len > 0 && needs_browser &&
        (strcmp(protocol, "vnc") == 0 || strcmp(protocol, "rdp") == 0)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_devices_exclude_browser),
                          "--devices approved excludes browsers, but a desktop with --clipboard or "
                          "--record must is available only in a browser");
    }
    return b->confirm_ms == 0 ? 0 : check_can_confirm(x, &b->subject_id);
}

int grant_edit_widens(struct db *db, const void *body, bool *ret)
{
    char id[UUID_TEXT_MAX];
    const struct grant_set *b = body;
    const struct grant_set terms = {
        .grant_id = b->grant_id, .confirm_ms = b->confirm_ms, .devices = b->devices};
    if ((b->confirm_ms == 0 && b->devices.len == 0) || !msg_equal(&grant_set_desc, b, &terms)) {
        *ret = true;
        return 0;
    }
    struct db_stmt *st = fsm_select(db,
                                    "SELECT 1 FROM access_grants WHERE id = ? AND confirm_ms < ?",
                                    fsm_id(&b->grant_id, id));
    db_bind_int(st, b->confirm_ms);
    const int lengthens = fsm_exists(st);
    *ret = lengthens != 0;
    return lengthens < 0 ? lengthens : 0;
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
    const int rc = db_run(st);
    if (rc != 0 || b->confirm_ms == 0) {
        return rc;
    }
    return fsm_mfa_warn_of_unenrolled(x, id);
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
