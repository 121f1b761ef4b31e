/* The playback of recordings. */
#include "authority/state/command.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/session.h"

COMMAND(session_watch, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(session_watch, session, watch, AT(session_id, sessions))});

/* Who looks is in the audit before they see anything (api/recording.c). */
int fsm_session_watch(struct fsm_ctx *x, const struct session_watch *b)
{
    char id[UUID_TEXT_MAX];
    bool recorded = false;
    struct fsm_json j;
    struct errmsg em = ERRMSG_INIT;
    int rc = session_recording_check_kept(x->db, x->v->level, fsm_id(&b->session_id, id), &em);
    if (rc == -ERR_NOT_FOUND) {
        return fsm_refuse(x, rc, WHY_NEW(recording_deleted), "%s", em.text);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT login, resource_name, recording FROM access_sessions WHERE id = ?");
    db_bind_text(st, id);
    fsm_json_begin(&j);
    rc = db_step(st);
    if (rc == 1) {
        recorded = db_col_text(st, "recording")[0] != '\0';
        fsm_json_text(&j, "login", db_col_text(st, "login"));
        fsm_json_text(&j, "resource", db_col_text(st, "resource_name"));
    }
    db_done(st);
    const struct fsm_audit a = {
        .event = "recording_watched", .subject_type = "session", .subject_id = id};
    rc = rc < 0      ? rc
         : rc == 0   ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(session_not_found, id),
                                  "there is no session %s: see `rap session list`", id)
         : !recorded ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(recording_not_found),
                                  "this session was not recorded; use `rap grant create --record "
                                  "must` to record future sessions")
                     : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    const char *sql = x->v->level >= LEVEL_30 ? FSM_SQL_SESSION_30 " WHERE s.id = ?"
                                              : FSM_SQL_SESSION_NOW " WHERE s.id = ?";
    return rc != 0 ? rc : fsm_doc_put(x, sql, id);
}

bool session_is_watched(struct db *db, const char *id, const char *actor_id, int64_t since_ms)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT 1 FROM cluster_audit_events WHERE subject_id = ?1 AND"
                                    " event_type = 'recording_watched' AND actor_id = ?2 AND"
                                    " created_at > ?3 LIMIT 1",
                                    id);
    db_bind_text(st, actor_id);
    db_bind_int(st, since_ms);
    return fsm_exists(st) == 1;
}

#define LOCATION_(node)                                                                          \
    "SELECT s.*, n.id AS node_id, n.name AS node_name, " node " IS NULL AS pending, " node \
    " NOT IN " SQL_CURRENT_AUTHORITIES " AS removed FROM access_sessions s LEFT JOIN nodes n ON"     \
    " n.id = " node " WHERE s.id = ? AND s.recording IS NOT NULL"

struct db_stmt *session_recording_location(struct fsm *f, const char *id)
{
    return fsm_select(fsm_db(f), LOCATION_(SQL_STORING_NODE), id);
}

struct db_stmt *session_of_recording(struct db *db, const char *recording_id)
{
    /* A browser session comes first, so that no upload is appended to its recording. */
    return fsm_select(db,
                      "SELECT s.id, s.login, s.egress_node_id, s.recording_gaps,"
                      " s.recording_sha256, iif(s.recording_node_id IN " SQL_CURRENT_AUTHORITIES ","
                      " s.recording_node_id, NULL) AS stored_at, " SQL_STORING_NODE
                      " NOT IN " SQL_CURRENT_AUTHORITIES " AS stranded FROM access_sessions s WHERE"
                      " s.recording = ? ORDER BY s.recording = s.id, s.id LIMIT 1",
                      recording_id);
}

#define RECORDED_ON(condition)                                                                    \
    "SELECT s.id FROM access_sessions s WHERE s.recording IS NOT NULL AND " SQL_STORING_NODE " = ?" \
    condition " ORDER BY s.id DESC"

int64_t sessions_recorded_on(struct fsm *f, const char *node_id, char ret_text[RECORDED_TEXT_MAX])
{
    enum { NAMED_MAX = 3 };
    int64_t count = 0;
    struct buf ids;
    int rc;
    if (fsm_level(f) < LEVEL_30) {
        return 0;
    }
    buf_init(&ids, RECORDED_TEXT_MAX);
    struct db_stmt *st = fsm_select(fsm_db(f),
                                    fsm_level(f) >= LEVEL_RECORDING_DELETION
                                        ? RECORDED_ON(" AND s.recording_erased_at IS NULL")
                                        : RECORDED_ON(""),
                                    node_id);
    for (; (rc = db_step(st)) == 1; count++) {
        if (count < NAMED_MAX) {
            buf_addf(&ids, "%s%s", count == 0 ? "" : ", ", db_col_text(st, "id"));
        }
    }
    db_done(st);
    (void)snprintf(ret_text, RECORDED_TEXT_MAX, "%lld session recording%s (%s%s)", (long long)count,
                   count == 1 ? "" : "s", buf_cstr(&ids), count > NAMED_MAX ? ", ..." : "");
    buf_fini(&ids);
    return rc < 0 ? rc : count;
}

int64_t sessions_recorded_count(struct db *db)
{
    return fsm_number(
        db_prepare(db, "SELECT count(*) FROM access_sessions WHERE recording IS NOT NULL"));
}
