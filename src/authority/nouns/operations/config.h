/* What others ask of the nodes that keep configurations. */
#ifndef RAP_AUTHORITY_NOUN_CONFIG_H
#define RAP_AUTHORITY_NOUN_CONFIG_H

#include "base/db.h"
#include "wire/limits.h"

#include "base/id.h"

struct keepers {
    size_t count;
    struct keeper {
        char id[UUID_TEXT_MAX];
        char address[ADDRESS_MAX_BYTES + 1];
    } list[KEEPERS_MAX];
};
/* The nodes that keep a copy of this node's configuration. An authority and a person's computer have no keepers. */
int keepers_of(struct db *state, unsigned level, const char *node_id, struct keepers *ret);
/* The hosts behind the id `after` whose configuration changed after index `since` (-1: all), in the order of ids: id, public_key. */
struct db_stmt *copies_due(struct db *db, const char *after, int64_t since, size_t max);
/* These two need level 29. */
int64_t copies_requested(struct db *db);
/* The active hosts after the id `after` that can have copies, in the order of ids: id, name, config_index. */
struct db_stmt *copies_owners(struct db *db, const char *after, size_t max);

#endif
