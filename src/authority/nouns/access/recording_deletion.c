/* The deletion of one recording by an administrator.
 *
 * The command only marks the session, whose row then stays until its retention period ends. Each authority that has files of the
 * recording erases them when it sees the mark, and reports their digest. An authority answers a later upload as finished, so the
 * serving node deletes its copy too. */
#include "authority/nouns/access/recording.h"

#include "authority/nouns/access/session.h"
#include "authority/state/command.h"
#include "base/clock.h"

struct marked_session {
    int64_t bytes; /* -1: unknown */
    int64_t deleted_ms;
    bool is_stranded;
    char id[UUID_TEXT_MAX], recording[UUID_TEXT_MAX], user_id[UUID_TEXT_MAX];
    char stored_at[UUID_TEXT_MAX];
    char login[NAME_MAX_BYTES + 9];
    char resource[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char sha256[HEX32];
};

#define READ_TEXT(member, column) text_copy(member, sizeof(member), blob_str(db_col_text(st, column)))

/* A recording that was finished below level 32 has its size only in the audit log. */
static int read_marked_session(struct fsm_ctx *x, const struct uuid *session_id,
                               struct marked_session *ret)
{
    *ret = (struct marked_session){.bytes = -1};
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT s.*, r.organization_id AS organization, " SQL_STORING_NODE " AS stored_at,"
        " " SQL_STORING_NODE " NOT IN " SQL_CURRENT_AUTHORITIES " AS stranded,"
        " coalesce(s.recording_bytes, (SELECT a.details ->> 'bytes' FROM cluster_audit_events a"
        " WHERE a.subject_id = s.id AND a.event_type = 'recording_finished' ORDER BY a.seq LIMIT "
        "1),"
        " -1) AS bytes FROM access_sessions s LEFT JOIN organization_resources r ON"
        " r.id = s.resource_id WHERE s.id = ?",
        fsm_id(session_id, ret->id));
    const int found = db_step(st);
    if (found == 1) {
        READ_TEXT(ret->recording, "recording");
        READ_TEXT(ret->user_id, "user_id");
        READ_TEXT(ret->stored_at, "stored_at");
        READ_TEXT(ret->login, "login");
        READ_TEXT(ret->resource, "resource_name");
        READ_TEXT(ret->organization, "organization");
        READ_TEXT(ret->sha256, "recording_sha256");
        ret->bytes = db_col_int(st, "bytes");
        ret->deleted_ms = db_col_int(st, "recording_deleted_at");
        ret->is_stranded = db_col_int(st, "stranded") != 0;
    }
    db_done(st);
    if (found < 0) {
        return found;
    }
    if (found == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(session_not_found, ret->id),
                          "there is no session %s: see `rap session list`", ret->id);
    }
    return 0;
}

static void describe_recording(const struct marked_session *s, struct fsm_json *j)
{
    fsm_json_begin(j);
    fsm_json_text(j, "login", s->login);
    fsm_json_text(j, "resource", s->resource);
    fsm_json_text(j, "recording", s->recording);
}

/* --- the administrator's command --- */

/* A session that continued would be unrecorded from then on. Sessions of one browser terminal can share a recording. */
static int check_sessions_closed(struct fsm_ctx *x, const char *recording)
{
    char open[UUID_TEXT_MAX];
    const int rc = fsm_one_text(fsm_select(x->db,
                                           "SELECT id FROM access_sessions WHERE recording = ? AND"
                                           " closed_at IS NULL ORDER BY id LIMIT 1",
                                           recording),
                                open, sizeof open);
    if (rc <= 0) {
        return rc;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(recording_in_progress),
                      "the session is still open; close it with `rap session end %s`, or revoke "
                      "its serving node if that is permanently lost",
                      open);
}

static int mark_deleted(struct fsm_ctx *x, const struct marked_session *s)
{
    const struct blob by = x->person.id[0] != '\0' ? blob_str(x->person.login) : x->actor_id;
    struct db_stmt *st = db_prepare(x->db, "UPDATE access_sessions SET recording_deleted_at = ?,"
                                           " recording_deleted_by = ? WHERE recording = ? AND"
                                           " recording_deleted_at IS NULL");
    db_bind_int(st, x->now_ms);
    db_bind_opt(st, by);
    db_bind_text(st, s->recording);
    return db_run(st);
}

static int audit_deletion(struct fsm_ctx *x, const struct marked_session *s, struct blob reason)
{
    struct fsm_json j;
    describe_recording(s, &j);
    if (s->sha256[0] != '\0') {
        fsm_json_text(&j, "sha256", s->sha256);
    }
    if (s->bytes >= 0) {
        fsm_json_int(&j, "bytes", s->bytes);
    }
    if (reason.len > 0) {
        fsm_json_str(&j, "reason", reason);
    }
    if (x->person.id[0] != '\0' && strcmp(x->person.id, s->user_id) == 0) {
        fsm_json_raw(&j, "own_session", "true");
    }
    return recording_audit(x, s->id, s->organization, "recording_deleted", &j);
}

static void warn_of_remaining_copies(struct fsm_ctx *x, const struct marked_session *s)
{
    if (s->is_stranded) {
        fsm_warn(x,
                 "the authority that stored this recording was removed; erase the files "
                 "recordings/%s.cast* in its data directory yourself",
                 s->recording);
    }
    if (s->sha256[0] == '\0' && strcmp(s->recording, s->id) == 0) {
        fsm_warn(x,
                 "the upload was not finished, so the serving node keeps the files "
                 "recording-spool/%s.cast* until it reaches an authority; if the node was revoked, "
                 "erase them yourself",
                 s->recording);
    }
}

/* As with a shorter retention period, the recording may be evidence about a cluster administrator. The method therefore needs a
 * higher role. */
COMMAND(session_delete_recording, IN_CLUSTER, IRREVERSIBLE,
        .asked = {ASKED(session_delete_recording, session, delete_recording,
                        AT(session_id, sessions), TEXT(reason, "reason"))});

int fsm_session_delete_recording(struct fsm_ctx *x, const struct session_delete_recording *b)
{
    struct marked_session s;
    int rc = read_marked_session(x, &b->session_id, &s);
    if (rc != 0) {
        return rc;
    }
    if (s.recording[0] == '\0') {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(session_has_no_recording),
                          "session %s has no recording", s.id);
    }
    if (s.deleted_ms != 0) {
        fsm_warn(x, "the recording had already been deleted");
    } else if ((rc = check_sessions_closed(x, s.recording)) != 0 ||
               (rc = mark_deleted(x, &s)) != 0 || (rc = audit_deletion(x, &s, b->reason)) != 0) {
        return rc;
    }
    warn_of_remaining_copies(x, &s);
    return fsm_doc_put(x, FSM_SQL_SESSION_WITH(FSM_SQL_SESSION_COLUMNS_32) " WHERE s.id = ?", s.id);
}

/* --- its effects --- */

int fsm_recording_erased(struct fsm_ctx *x, const char *node_id, const struct recording_report *b)
{
    char digest[HEX32];
    struct marked_session s;
    struct fsm_json j;
    int rc = read_marked_session(x, &b->session_id, &s);
    if (rc != 0) {
        return rc;
    }
    if (!recording_is_deleted(x->f, s.recording)) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(recording_not_deleted),
                          "no administrator has deleted the recording of session %s", s.id);
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE access_sessions AS s SET recording_erased_at = ? WHERE s.recording = ? AND"
               " s.recording_deleted_at IS NOT NULL AND s.recording_erased_at IS NULL AND"
               " " SQL_STORING_NODE " = ?");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, s.recording);
    db_bind_text(st, node_id);
    rc = db_run(st);
    /* A repeated report that found no files has nothing to add. */
    if (rc != 0 || (db_changes(x->db) == 0 && b->size_bytes == 0)) {
        return rc;
    }
    describe_recording(&s, &j);
    if (b->sha256.len > 0) {
        fsm_json_text(&j, "sha256", fsm_hex(b->sha256, digest));
    }
    fsm_json_int(&j, "bytes", b->size_bytes);
    return recording_audit(x, s.id, s.organization, "recording_erased", &j);
}

int session_recording_check_kept(struct db *db, unsigned level, const char *id, struct errmsg *em)
{
    char time[CLOCK_TEXT_MAX];
    if (level < LEVEL_RECORDING_DELETION) {
        return 0;
    }
    struct db_stmt *st = fsm_select(db,
                                    "SELECT recording_deleted_at, recording_deleted_by FROM"
                                    " access_sessions WHERE id = ? AND recording_deleted_at IS NOT"
                                    " NULL",
                                    id);
    int rc = db_step(st);
    if (rc == 1) {
        clock_format(db_col_int(st, "recording_deleted_at"), time);
        rc = errmsg_set(em, -ERR_NOT_FOUND, "%s deleted the recording of this session at %s",
                        db_col_text(st, "recording_deleted_by"), time);
        errmsg_set_reason(em, "recording_deleted");
    }
    db_done(st);
    return rc;
}

bool recording_is_deleted(struct fsm *f, const char *recording_id)
{
    return fsm_level(f) >= LEVEL_RECORDING_DELETION &&
           fsm_exists(fsm_select(fsm_db(f),
                                 "SELECT 1 FROM access_sessions WHERE recording = ? AND"
                                 " recording_deleted_at IS NOT NULL LIMIT 1",
                                 recording_id)) == 1;
}

struct db_stmt *recordings_to_erase(struct db *db, const char *node_id)
{
    return fsm_select(db,
                      "SELECT s.recording FROM access_sessions s INDEXED BY access_sessions_deleted"
                      " WHERE s.recording_deleted_at IS NOT NULL AND s.recording_erased_at IS NULL"
                      " AND " SQL_STORING_NODE " = ?",
                      node_id);
}

int64_t recordings_last_deletion_ms(struct db *db)
{
    return fsm_number(db_prepare(db, "SELECT coalesce(max(recording_deleted_at), 0) FROM"
                                     " access_sessions WHERE recording_deleted_at IS NOT NULL"));
}
