/* What others ask of alerts. */
#ifndef RAP_AUTHORITY_NOUN_ALERT_H
#define RAP_AUTHORITY_NOUN_ALERT_H

#include "authority/state/fsm_impl.h"

/* Whether one of this kind is open that names no subject. */
bool alert_is_open_for_many(struct db *db, const char *kind);
/* The first 500 that are open: id, kind, subject_id, severity, title. */
struct db_stmt *alerts_open(struct db *db);
/* The first 16 that people have to hear of: id, and step, which `told` becomes. A telling that began by lost_ms is begun anew. */
struct db_stmt *alerts_to_tell(struct db *db, int64_t now_ms, int64_t lost_ms);
/* How far people have been told; ALERT_TOLD_OVER of one that is gone. */
unsigned alert_told(struct db *db, const struct uuid *alert_id);

#endif
