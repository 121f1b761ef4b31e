/* Device keys that appear on a second computer. A device has one client node, so a copy of its key shows when it joins as another
 * one. Computers describe themselves, so an attacker who imitates the original is not detected. */
#ifndef RAP_AUTHORITY_NOUN_COPIED_KEY_H
#define RAP_AUTHORITY_NOUN_COPIED_KEY_H

#include "authority/state/fsm_impl.h"

/* Call before the node of this join request becomes the device's client node. Marks the device if it had one elsewhere. */
int fsm_key_detect_copy(struct fsm_ctx *x, const char *device_id, const char *join_id);
/* Returns 1 if the device is marked, 0 or an error. */
int fsm_key_was_copied(struct fsm_ctx *x, const char *device_id);
/* The marked devices that are neither revoked nor expired, the oldest mark first: id, name, login. Needs LEVEL_COPIED_KEYS. */
struct db_stmt *devices_with_copied_key(struct db *db, int64_t now_ms);

#endif
