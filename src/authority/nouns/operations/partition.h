/* What others ask of partitions. */
#ifndef RAP_AUTHORITY_NOUN_PARTITION_H
#define RAP_AUTHORITY_NOUN_PARTITION_H

#include "authority/state/fsm_impl.h"

/* The members that are cut off, as a JSON list of ids. False: no partition is open. */
bool partition_members(struct db *db, char ret_members[JSON_LIST_MAX]);

#endif
