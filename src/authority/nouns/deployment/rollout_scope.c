#include "authority/nouns/deployment/rollout_scope.h"

#include "authority/nouns/deployment/release.h"
#include "authority/state/command.h"

int rollout_scope_last(struct db *db, const char *scope, struct rollout_record *ret)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT id, release_id, before_id, status, back, at_most, window_ms, watch_ms FROM rollouts"
        " WHERE id = (" ROLLOUT_LAST_OF("?1") ")",
        scope);
    const int rc = db_step(st);
    *ret = (struct rollout_record){.id = ""};
    (void)snprintf(ret->scope, sizeof ret->scope, "%s", scope);
    if (rc == 1) {
        (void)snprintf(ret->id, sizeof ret->id, "%s", db_col_text(st, "id"));
        (void)snprintf(ret->release, sizeof ret->release, "%s", db_col_text(st, "release_id"));
        (void)snprintf(ret->before, sizeof ret->before, "%s", db_col_text(st, "before_id"));
        (void)snprintf(ret->status, sizeof ret->status, "%s", db_col_text(st, "status"));
        ret->back = db_col_int(st, "back") != 0;
        ret->at_most = (uint64_t)db_col_int(st, "at_most");
        ret->window_ms = (uint64_t)db_col_int(st, "window_ms");
        ret->watch_ms = (uint64_t)db_col_int(st, "watch_ms");
    }
    db_done(st);
    return rc;
}

int rollout_scope_last_like(struct db *db, const char *id, struct rollout_record *ret)
{
    char scope[ROLLOUT_SCOPE_MAX];
    const int rc = fsm_one_text(fsm_select(db, "SELECT " ROLLOUT_SCOPE_OF("?"), id), scope,
                                sizeof scope);
    return rc < 0 ? rc : rollout_scope_last(db, scope, ret);
}

bool rollout_record_is_live(const struct rollout_record *r)
{
    return r->id[0] != '\0' && strcmp(r->status, "ended") != 0;
}

bool rollout_record_is_open(const struct rollout_record *r)
{
    return rollout_record_is_live(r) && strcmp(r->status, "done") != 0;
}

int rollout_scope_previous(struct db *db, const char *scope, const char *release,
                           char ret[UUID_TEXT_MAX])
{
    struct rollout_record last;
    int rc = rollout_scope_last(db, scope, &last);
    if (rc == 0 && scope[0] != '\0') { /* Until now the nodes were part of cluster rollouts. */
        rc = rollout_scope_last(db, "", &last);
    }
    if (rc < 0) {
        return rc;
    }
    /* An unfinished rollout leaves the previous release unchanged, and so does the same release once more. */
    const bool replaced = strcmp(last.status, "done") == 0 && strcmp(last.release, release) != 0;
    (void)snprintf(ret, UUID_TEXT_MAX, "%s", replaced ? last.release : last.before);
    return 0;
}

int fsm_rollout_scope_of_channel(struct fsm_ctx *x, struct blob channel,
                                 char ret[ROLLOUT_SCOPE_MAX])
{
    ret[0] = '\0';
    if (channel.len == 0) {
        return 0;
    }
    if (!blob_equal(channel, blob_str("candidate")) && !blob_equal(channel, blob_str("current")) &&
        !blob_equal(channel, blob_str("stable"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(channel_unknown),
                          "the channel must be candidate, current or stable");
    }
    (void)snprintf(ret, ROLLOUT_SCOPE_MAX, ROLLOUT_CHANNEL_PREFIX "%.*s", (int)channel.len,
                   (const char *)channel.data);
    return 0;
}

int rollout_scope_has_node(struct db *db, const char *scope, const char *node_id)
{
    struct db_stmt *st = fsm_select(db,
                                    ROLLOUT_WITH_FOLLOWERS
                                    "SELECT 1 FROM cluster_memberships m WHERE m.node_id = ?"
                                    " AND " ROLLOUT_NODE_SCOPE " = ?",
                                    node_id);
    db_bind_text(st, scope);
    return fsm_exists(st);
}

int fsm_rollout_scope_put(struct fsm_ctx *x, const char *id, const char *scope)
{
    const char *colon = strchr(scope, ':');
    if (colon == NULL) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "INSERT INTO rollout_places (rollout_id, ring, number,"
                                    " cluster_id, kind, ref) VALUES (?, -1, 0, ?, ?, ?)",
                                    id);
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, scope, (size_t)(colon - scope));
    db_bind_text(st, colon + 1);
    return db_run(st);
}

int fsm_rollout_scope_cancel(struct fsm_ctx *x, const char *scope, struct blob reason)
{
    struct rollout_record last;
    int rc = rollout_scope_last(x->db, scope, &last);
    if (rc < 0 || !rollout_record_is_live(&last)) {
        return rc < 0 ? rc : 0;
    }
    /* A node that loses its row gives up a trial that is in progress. */
    rc = db_run(fsm_select(
        x->db, "DELETE FROM node_releases WHERE rollout_id = ? AND status IN ('told', 'trying')",
        last.id));
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE rollouts SET status = 'ended', detail = ?,"
                                           " ended_at = coalesce(ended_at, ?) WHERE id = ?");
    db_bind_opt(st, reason);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, last.id);
    rc = db_run(st);
    if (rc != 0 || !rollout_record_is_open(&last)) {
        return rc;
    }
    return fsm_audit_simple(x, "rollout_canceled", "rollout", last.id, "reason", reason);
}

COMMAND(rollout_cancel, IN_CLUSTER, NEUTRAL, TAKES_AWAY,
        .asked = {ASKED(rollout_cancel, rollout, cancel, TEXT(channel, "channel"),
                        TEXT(reason, "reason"))});

int fsm_rollout_cancel(struct fsm_ctx *x, const struct rollout_cancel *b)
{
    char scope[ROLLOUT_SCOPE_MAX];
    struct rollout_record last;
    int rc = fsm_rollout_scope_of_channel(x, b->channel, scope);
    if (rc != 0) {
        return rc;
    }
    rc = rollout_scope_last(x->db, scope, &last);
    if (rc < 0) {
        return rc;
    }
    if (!rollout_record_is_open(&last)) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(rollout_not_open),
                          "no %s is running, paused or halted: see `rap rollout list`%s",
                          scope[0] == '\0' ? "cluster rollout" : "rollout of this channel",
                          scope[0] == '\0' ? ", and add --channel for a channel's rollout" : "");
    }
    rc = fsm_rollout_scope_cancel(x, scope, b->reason.len > 0 ? b->reason : blob_str("canceled"));
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_SCOPED_ROLLOUT " WHERE o.id = ?", last.id);
}
