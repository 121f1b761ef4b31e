/* Checks whether nodes will accept a release, before the cluster assigns the release to them. */
#ifndef RAP_AUTHORITY_NOUN_RELEASE_CHECK_H
#define RAP_AUTHORITY_NOUN_RELEASE_CHECK_H

#include "authority/state/fsm_impl.h"
#include "wire/messages/release_msg.h"

/* Verifies the registered signing keys with the active root CA. Returns -ERR_NOT_FOUND if no list was ever registered,
 * and -ERR_BAD_SIGNATURE if another root signed the list. */
int release_keys_check(struct db *db);
/* Verifies a stored release with the registered signing keys. Returns -ERR_BAD_SIGNATURE if too few of them signed. */
int release_signatures_check(struct db *db, const char *release_id);

/* Refuses a release that does not exist, is blocked, or no longer has enough valid signatures. From level 30. */
int fsm_release_usable(struct fsm_ctx *x, const char *release_id);
/* Warns the caller if a node release has no program for the system of an active node. */
void fsm_release_warn_systems(struct fsm_ctx *x, const char *release_id);
/* Warns the caller about the releases that the registered keys no longer verify. */
void fsm_release_warn_unsigned(struct fsm_ctx *x);

#endif
