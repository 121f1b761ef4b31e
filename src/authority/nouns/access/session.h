/* What others ask of sessions. */
#ifndef RAP_AUTHORITY_NOUN_SESSION_H
#define RAP_AUTHORITY_NOUN_SESSION_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* The entry node of a browser session stores its recording before it has reported so. */
#define SQL_STORING_NODE "coalesce(s.recording_node_id, iif(s.recording = s.id, NULL, s.entry_node_id))"
#define SQL_CURRENT_AUTHORITIES "(SELECT node_id FROM cluster_authorities WHERE status <> 'removed')"

/* From LEVEL_29 on. */
#define FSM_SQL_SESSION_NOW FSM_SQL_SESSION_WITH("")
#define FSM_SQL_SESSION_30 FSM_SQL_SESSION_WITH(FSM_SQL_SESSION_COLUMNS_30)
#define FSM_SQL_SESSION_COLUMNS_30 FSM_SQL_RECORDING_COLUMNS("")
#define FSM_SQL_SESSION_COLUMNS_32                                                               \
    FSM_SQL_RECORDING_COLUMNS(                                                                   \
        " WHEN s.recording_deleted_at IS NOT NULL THEN iif(s.recording_erased_at IS NULL AND "   \
        SQL_STORING_NODE " IN " SQL_CURRENT_AUTHORITIES ", 'deleting', 'deleted')")              \
    ", s.recording_deleted_at, s.recording_deleted_by"
#define FSM_SQL_RECORDING_COLUMNS(first_statuses)                                                \
    ", CASE" first_statuses                                                                      \
    " WHEN s.recording_gaps IS NOT NULL THEN 'incomplete' WHEN s.recording IS NULL THEN"         \
    " NULL WHEN s.recording_sha256 IS NOT NULL THEN 'complete' WHEN s.closed_at IS NULL THEN"    \
    " 'active' ELSE 'unconfirmed' END AS recording_status, s.recording_gaps, s.recording_sha256," \
    " s.recording_node_id, s.account, s.source_address, s.approved_by"
#define FSM_SQL_SESSION_WITH(more)                                                            \
    "SELECT s.id, s.cluster_id, s.login, s.user_id, s.device_name, s.resource_id,"             \
    " s.resource_name, s.lease_id, s.entry_node_id, e.name AS entry_node_name,"                \
    " s.egress_node_id, g.name AS egress_node_name, s.opened_at, s.closed_at, s.bytes_in,"     \
    " s.bytes_out, s.reason, s.recording" more " FROM access_sessions s LEFT JOIN nodes e ON" \
    " e.id = s.entry_node_id LEFT JOIN nodes g ON g.id = s.egress_node_id"

/* Closes the open sessions in the column id. Takes over the statement. */
int fsm_sessions_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
/* Whether there is the lease that a report of a session names, or that session is open at the node that reports. */
bool query_knows_session(struct fsm *f, const struct session_report *r);
/* Whether the audit says that this actor began to watch the session's recording after since_ms. */
bool session_is_watched(struct db *db, const char *id, const char *actor_id, int64_t since_ms);
/* Where the session's recording is stored: the session's columns, node_id, node_name, pending if no authority has it yet, and removed if
 * that node is no longer an authority. No row if the session has no recording. */
struct db_stmt *session_recording_location(struct fsm *f, const char *id);
/* From level 30: id, login, egress_node_id, recording_gaps, recording_sha256, stored_at if an authority stores the recording,
 * and stranded if its authority was removed. */
struct db_stmt *session_of_recording(struct db *db, const char *recording_id);
int64_t sessions_recorded_count(struct db *db);
/* --- recording_owner.c --- */
/* Stores the organization for which the session's recording counts, so that the deletion of the resource does not free the share. */
int fsm_recording_keep_organization(struct fsm_ctx *x, const char *session_id);
/* "" if the resource belongs to none. */
void session_recording_organization(struct fsm *f, const char *session_id,
                                    char ret[ORGANIZATION_MAX_BYTES + 1]);
/* The recorded sessions in groups: login, organization and count. An owner can have several groups. */
struct db_stmt *sessions_recorded_by_owner(struct fsm *f);

#define RECORDED_TEXT_MAX 176
/* Counts the recordings that this node stores. If there are any, ret_text has their number and their newest sessions. */
int64_t sessions_recorded_on(struct fsm *f, const char *node_id, char ret_text[RECORDED_TEXT_MAX]);

#endif
