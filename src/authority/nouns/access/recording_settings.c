/* The recording settings of the cluster and of resources, and the end of the retention period. */
#include "authority/nouns/access/recording.h"

#include "wire/protocol.h"
#include "authority/nouns/access/lease.h"
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/state/settled_time.h"

bool recording_settings_are_changed(const struct cluster_update *b)
{
    return b->recording_retention_ms != 0 || b->recording_size_mib != 0 ||
           b->recording_storage_mib != 0;
}

static int audit_settings(struct fsm_ctx *x, const struct cluster_update *b)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    if (b->recording_retention_ms != 0) {
        fsm_json_int(&j, "retention_ms", b->recording_retention_ms);
    }
    if (b->recording_size_mib != 0) {
        fsm_json_int(&j, "size_mib", (int64_t)b->recording_size_mib);
    }
    if (b->recording_storage_mib != 0) {
        fsm_json_int(&j, "storage_mib", (int64_t)b->recording_storage_mib);
    }
    const struct fsm_audit a = {.event = "recording_settings_changed",
                                .subject_type = "cluster",
                                .subject_id = x->cluster_id};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_recording_settings_set(struct fsm_ctx *x, const struct cluster_update *b)
{
    if (!recording_settings_are_changed(b)) {
        return 0;
    }
    /* A shorter retention period destroys evidence about the cluster administrators themselves. */
    int rc = x->person.id[0] == '\0' ? 0
                                     : fsm_person_needs(x, RIGHT_PLATFORM_ADMIN, blob_of(NULL, 0));
    if (rc != 0) {
        return rc;
    }
    if (b->recording_retention_ms != 0 &&
        (b->recording_retention_ms < RECORDING_RETENTION_MIN_MS ||
         b->recording_retention_ms > RECORDING_RETENTION_MAX_MS)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(recording_retention_invalid),
                          "--recording-retention must be between 1d and 3660d");
    }
    if (b->recording_size_mib > RECORDING_MIB_MAX || b->recording_storage_mib > RECORDING_MIB_MAX) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(recording_limit_invalid),
                          "a size limit for recordings must be between 1 and %u MiB",
                          RECORDING_MIB_MAX);
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE clusters SET"
               " recording_retention_ms = coalesce(nullif(?, 0), recording_retention_ms),"
               " recording_size_mib = coalesce(nullif(?, 0), recording_size_mib),"
               " recording_storage_mib = coalesce(nullif(?, 0), recording_storage_mib)");
    db_bind_int(st, b->recording_retention_ms);
    db_bind_int(st, (int64_t)b->recording_size_mib);
    db_bind_int(st, (int64_t)b->recording_storage_mib);
    rc = db_run(st);
    return rc != 0 ? rc : audit_settings(x, b);
}

int recording_settings_cut(struct db *state, unsigned level, struct config_body *ret)
{
    if (level < LEVEL_SESSION_RECORDING) {
        return 0;
    }
    struct db_stmt *st = db_prepare(state, "SELECT recording_retention_ms, recording_size_mib,"
                                           " recording_storage_mib FROM clusters");
    const int rc = db_step(st);
    if (rc == 1) {
        ret->recording_retention_ms = db_col_int(st, "recording_retention_ms");
        ret->recording_size_mib = (uint64_t)db_col_int(st, "recording_size_mib");
        ret->recording_storage_mib = (uint64_t)db_col_int(st, "recording_storage_mib");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int recording_check_protocol(struct fsm_ctx *x, struct blob protocol)
{
    const bool level_31 = x->v->level >= LEVEL_31;
    if (blob_equal(protocol, blob_str("ssh")) || blob_equal(protocol, blob_str("vnc")) ||
        blob_equal(protocol, blob_str("rdp")) ||
        (level_31 && protocol_family(protocol) != FAMILY_OTHER)) {
        return 0;
    }
    return fsm_refuse(x, -ERR_INVALID, WHY(recording_protocol_unsupported),
                      "session recording supports only the protocols ssh, vnc%s",
                      level_31 ? ", rdp, postgres, mysql, mariadb and kubernetes" : " and rdp");
}

int fsm_resource_record_set(struct fsm_ctx *x, const char *id, struct blob protocol,
                            struct blob record)
{
    const bool must = blob_equal(record, blob_str("must"));
    if (x->v->level < LEVEL_SESSION_RECORDING) {
        return 0;
    }
    if (record.len > 0 && !must && !blob_equal(record, blob_str("try"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(recording_mode_invalid),
                          "--record must be one of off, try and must");
    }
    int rc = record.len == 0 ? 0 : recording_check_protocol(x, protocol);
    if (rc == 0 && must) { /* The sessions of these leases may be unrecorded. */
        struct db_stmt *unrecorded = fsm_select(
            x->db,
            "SELECT l.id FROM service_channel_leases l JOIN organization_resources r ON r.id ="
            " l.resource_id WHERE r.id = ? AND r.record IS NOT 'must' AND l.status = 'active'"
            " ORDER BY l.id",
            id);
        rc = fsm_leases_end(x, unrecorded, "recording_required");
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE organization_resources SET record = ?1 WHERE id = ?2 AND record IS NOT ?1");
    db_bind_opt(st, record);
    db_bind_text(st, id);
    return db_run(st);
}

#define CUTOFF "?1 - (SELECT coalesce(recording_retention_ms, ?2) FROM clusters)"
#define EXPIRED_SESSIONS(condition)                                                             \
    "SELECT id FROM access_sessions WHERE recording IS NOT NULL AND closed_at <= " CUTOFF condition \
    " ORDER BY closed_at, id LIMIT ?3"

/* The serving node states closed_at by its own clock, so from level 31 that time alone does not end the period. */
static struct db_stmt *expired_sessions(struct fsm *f, int64_t settled_ms, int64_t limit)
{
    struct db_stmt *st = db_prepare(
        fsm_db(f), fsm_level(f) >= LEVEL_SETTLED_TIME
                       ? EXPIRED_SESSIONS(" AND coalesce(recording_ended_at, closed_at) <= " CUTOFF)
                       : EXPIRED_SESSIONS(""));
    db_bind_int(st, settled_ms);
    db_bind_int(st, RECORDING_RETENTION_MS);
    db_bind_int(st, limit);
    return st;
}

int fsm_recordings_expire(struct fsm_ctx *x, int64_t settled_ms)
{
    return fsm_each(x, expired_sessions(x->f, settled_ms, FSM_EXPIRE_STEP),
                    "DELETE FROM access_sessions WHERE id = ?");
}

bool recordings_overdue(struct fsm *f, int64_t settled_ms)
{
    return fsm_exists(expired_sessions(f, settled_ms, 1)) == 1;
}

int fsm_recording_mark_end(struct fsm_ctx *x, const char *session_id)
{
    if (x->v->level < LEVEL_SETTLED_TIME) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE access_sessions SET recording_ended_at = ?2 WHERE"
                                    " id = ?1 AND recording IS NOT NULL",
                                    session_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

int recording_retention(struct db *db, int64_t *ret_ms)
{
    struct db_stmt *st = db_prepare(db, "SELECT coalesce(recording_retention_ms, ?) FROM clusters");
    db_bind_int(st, RECORDING_RETENTION_MS);
    const int rc = fsm_one_int(st, ret_ms);
    return rc < 0 ? rc : 0;
}

int fsm_recording_delete(struct fsm_ctx *x, const struct recording_report *b)
{
    char id[UUID_TEXT_MAX];
    int64_t settled_ms = 0, retention_ms = 0;
    struct fsm_json j;
    int rc = settled_time(x->db, x->v->level, x->now_ms, &settled_ms);
    if (rc == 0) {
        rc = recording_retention(x->db, &retention_ms);
    }
    if (rc != 0) {
        return rc;
    }
    const int listed = fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM access_sessions WHERE recording = ?", fsm_id(&b->session_id, id)));
    if (listed < 0) {
        return listed;
    }
    if (listed == 1 || b->changed_ms > settled_ms - retention_ms) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(recording_not_expired),
                          "the retention period of recording %s has not ended", id);
    }
    fsm_json_begin(&j);
    fsm_json_int(&j, "bytes", b->size_bytes);
    fsm_json_int(&j, "retention_ms", retention_ms);
    const struct fsm_audit a = {
        .event = "recording_deleted", .subject_type = "recording", .subject_id = id};
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}
