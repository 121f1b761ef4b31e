/* Session recordings in the replicated state: the settings, and which authority stores which recording with which gaps.
 *
 * A browser session is recorded by its entry node, which is an authority. A native SSH session is recorded by its serving node,
 * which uploads the recording to one authority. The id of such a recording is the id of its session. */
#ifndef RAP_AUTHORITY_NOUN_RECORDING_H
#define RAP_AUTHORITY_NOUN_RECORDING_H

#include "authority/state/fsm_impl.h"
#include "wire/node_msg.h"

/* --- recording_settings.c --- */
/* Applies the recording fields of a cluster_update. */
int fsm_recording_settings_set(struct fsm_ctx *x, const struct cluster_update *b);
bool recording_settings_are_changed(const struct cluster_update *b);
/* Fills in the recording fields of a node's configuration. */
int recording_settings_cut(struct db *state, unsigned level, struct config_body *ret);
/* Applies the field `record` of a resource_create or a resource_set. */
int fsm_resource_record_set(struct fsm_ctx *x, const char *id, struct blob protocol,
                            struct blob record);
/* Refuses a protocol whose sessions cannot be recorded. */
int recording_check_protocol(struct fsm_ctx *x, struct blob protocol);
/* Deletes closed sessions whose recordings have passed their retention period. */
int fsm_recordings_expire(struct fsm_ctx *x, int64_t settled_ms);
bool recordings_overdue(struct fsm *f, int64_t settled_ms);
/* Starts the retention period of the session's recording, if it has one. */
int fsm_recording_mark_end(struct fsm_ctx *x, const char *session_id);
int recording_retention(struct db *db, int64_t *ret_ms);
/* Applies a recording_report with `expired`: permits and audits the deletion of the files. */
int fsm_recording_delete(struct fsm_ctx *x, const struct recording_report *b);

/* --- recording_status.c --- */
/* Applies a session_report of the event SESSION_RECORDING. The caller has checked that the serving node is the actor. */
int fsm_session_recording(struct fsm_ctx *x, const struct session_report *b);
/* Marks the unfinished recordings that this serving node can no longer upload. */
int fsm_recordings_forget_node(struct fsm_ctx *x, const char *node_id);

/* --- recording_deletion.c --- */
/* Applies a recording_report with `erased` from this authority. */
int fsm_recording_erased(struct fsm_ctx *x, const char *node_id, const struct recording_report *b);
/* -ERR_NOT_FOUND, with a message, if an administrator has deleted the recording of the session. */
int session_recording_check_kept(struct db *db, unsigned level, const char *id, struct errmsg *em);
bool recording_is_deleted(struct fsm *f, const char *recording_id);
/* From LEVEL_RECORDING_DELETION on: the column recording, for each deleted recording that this authority still stores. */
struct db_stmt *recordings_to_erase(struct db *db, const char *node_id);
/* From LEVEL_RECORDING_DELETION on: the time of the latest deletion, or 0. */
int64_t recordings_last_deletion_ms(struct db *db);

/* Adds an audit event about a session's recording, and frees `j`, which has its details. `organization` may be empty. */
int recording_audit(struct fsm_ctx *x, const char *session_id, const char *organization,
                    const char *event, struct fsm_json *j);

#endif
