/* What others ask of alerts. */
#ifndef RAP_AUTHORITY_NOUN_ALERT_H
#define RAP_AUTHORITY_NOUN_ALERT_H

#include "authority/state/fsm_impl.h"

/* Whether an alert of this kind is open that stands for many subjects, and so names none. */
bool alert_is_open_for_many(struct db *db, const char *kind);
/* The first 500 open alerts: id, kind, subject_id, severity, title. */
struct db_stmt *alerts_open(struct db *db);
bool alert_is_open(struct db *db, const char *kind, const char *subject_id);
/* The open alert of this kind about the subject, or all of them if `subject_id` is NULL: subject_id, severity. */
struct db_stmt *alerts_open_of_kind(struct db *db, const char *kind, const char *subject_id);
/* The number of open alerts of this kind, without the one that stands for many subjects. */
size_t alerts_open_with_subject(struct db *db, const char *kind);

/* A step of alert.tell from LEVEL_31 on, which returns a resolved alert from ALERT_TELLING to ALERT_UNTOLD. */
#define ALERT_WITHDRAW (ALERT_TOLD_OVER + 1)
#define ALERTS_TO_TELL_MAX 128
/* The alerts whose notification is due: id, and step, the argument of alert.tell. A mute holds back a firing notice,
 * and only an announced alert has a resolved notice. A notification that was claimed at lost_ms or earlier is due again,
 * but that of an ended access request is withdrawn instead. Each combination of `told` and "is an access request" has
 * 16 rows of its own, so that neither retries nor requests delay a new alert. teams_only (from level 30) leaves out
 * the alerts that go to the default channels. */
struct db_stmt *alerts_to_tell(struct db *db, int64_t now_ms, int64_t lost_ms, bool teams_only);
/* The alerts whose last notification some channel still lacks, with the columns that its claim returned. From LEVEL_31. */
struct db_stmt *alerts_partly_sent(struct db *db);
/* The channels that lack the alert's last notification. From LEVEL_31. */
unsigned alert_unsent_channels(struct db *db, const struct uuid *alert_id);
/* The alert's enum alert_told, and whether it is resolved. A deleted alert is resolved and ALERT_TOLD_OVER. */
unsigned alert_told(struct db *db, const struct uuid *alert_id, bool *ret_resolved);

#endif
