/* Finds what an unreviewed grant (grant_protocols.h) opens beyond its accounts. Needs LEVEL_GRANT_PROTOCOLS. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_EXCESS_H
#define RAP_AUTHORITY_NOUN_GRANT_EXCESS_H

#include "authority/nouns/access/grants/evaluate.h"
#include "base/db.h"

struct grant_excess {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1]; /* or the ID */
    char subject[2 * NAME_MAX_BYTES + 2];
    char protocols[PROTOCOL_MAX_BYTES + 1]; /* the word that the upgrade has set */
    /* One resource that the grant would not open without that word. "": there is none. */
    char resource[NAME_MAX_BYTES + 1], resource_protocol[PROTOCOL_MAX_BYTES + 1];
};

/* Examines the first unreviewed grant after this ID, which takes time for each resource that it selects. Returns 1, 0 if there is no
 * further grant, or an error. */
int grant_excess_next(struct db *db, const char *after_id, struct grant_excess *ret);
/* Returns 1, 0 or an error. */
int grant_is_unreviewed(struct db *db, const char *id);

#endif
