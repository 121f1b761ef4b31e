/* What others ask of faults. */
#ifndef RAP_AUTHORITY_NOUN_FAULT_H
#define RAP_AUTHORITY_NOUN_FAULT_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

struct fault_settings {
    bool allowed;
    int64_t seq; /* of the owner's last permit */
};
/* All zero below LEVEL_FAULTS, and as long as nobody set it. */
int fault_settings_get(struct db *state, unsigned level, struct fault_settings *ret);
/* How many are on at this time. */
int faults_on(struct db *state, unsigned level, int64_t now_ms, int64_t *ret);
/* Whom this fault befalls, or with "" any that is on: node_id. From LEVEL_FAULTS on. */
struct db_stmt *faults_befall(struct db *db, const char *fault_id, int64_t max);
/* The first 20 that have not ended: id, kind. */
struct db_stmt *faults_open(struct db *db);
bool fault_is_open(struct db *db, const char *id);
/* Whether the time of some is up that have not ended. */
bool faults_overdue(struct db *db, int64_t now_ms);

#endif
