/* What others ask of what certificates stand on. */
#ifndef RAP_AUTHORITY_NOUN_TRUST_H
#define RAP_AUTHORITY_NOUN_TRUST_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* The key of the active root, which signs what only the owner may decide. Refused when there is none.
 */
int fsm_root_key(struct fsm_ctx *x, uint8_t ret[PKI_KEY_BYTES]);

/* Certificates of hosts with little left, and those with an alarm that may be over: id, certificate_not_before,
 * certificate_not_after, severity. A person's computer may be closed for months. */
struct db_stmt *fsm_leaves_ending(struct fsm *f, int64_t now_ms);
int64_t trust_leaf_life_ms(struct fsm *f);
/* The owner's record of roots in force; a copy is appended, nothing when there was no rotation. */
void trust_record_now(struct fsm *f, struct buf *out);
/* The index at which the last phase was committed; 0: none. */
uint64_t trust_phase_index(struct fsm *f);
bool trust_root_is_active(struct fsm *f, const uint8_t root_id[PKI_HASH_BYTES]);
bool trust_root_is_known(struct fsm *f, const uint8_t root_id[PKI_HASH_BYTES]);
/* How many alarms stand. */
unsigned trust_alarms(struct fsm *f);
/* Replaces what `der` holds with the certificate of the active root. False: there is no such root, and `der` stays. */
bool trust_root_now(struct db *db, struct buf *der);
int64_t trust_alarms_of_nodes(struct db *db);
/* The 50 alarms whose certificates end first: subject_kind, subject_id, severity, not_after, name. */
struct db_stmt *trust_alarms_first(struct db *db, bool with_nodes);
bool trust_has_alarm(struct db *db, const char *subject_id);
/* The roots in use, with the alarm that stands: id, der, severity. */
struct db_stmt *trust_roots_watched(struct db *db);
/* The CAs of present authorities, with the alarm that stands: id, der, severity. */
struct db_stmt *trust_issuers_watched(struct db *db);
/* Alarms about a revoked node or a removed authority: subject_kind, subject_id, severity, not_after. */
struct db_stmt *trust_alarms_of_the_gone(struct db *db);

#endif
