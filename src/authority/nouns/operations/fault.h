/* What others ask of faults. */
#ifndef RAP_AUTHORITY_NOUN_FAULT_H
#define RAP_AUTHORITY_NOUN_FAULT_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

struct fault_settings {
    bool allowed;
    int64_t seq; /* of the owner's last permit */
};
/* All zero below LEVEL_FAULTS, and until the owner has given a permit. */
int fault_settings_get(struct db *state, unsigned level, struct fault_settings *ret);
/* Counts the faults that are on at now_ms. */
int faults_on(struct db *state, unsigned level, int64_t now_ms, int64_t *ret);
/* The targets of this open fault, or with "" of each open fault that was injected until that time: node_id, fault_id,
 * injected_at. The oldest fault is first. From LEVEL_FAULTS on. */
struct db_stmt *faults_befall(struct db *db, const char *fault_id, int64_t until_ms);
/* When the newest open fault was injected, or 0. From LEVEL_FAULTS on. */
int64_t faults_newest_ms(struct db *db);
/* The first 20 faults that have not ended: id, kind. */
struct db_stmt *faults_open(struct db *db);
bool fault_is_open(struct db *db, const char *id);
/* Whether some fault has not ended although its time is up. */
bool faults_overdue(struct db *db, int64_t now_ms);

#endif
