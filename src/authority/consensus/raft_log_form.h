/* The storage format version of raft.db.
 *
 * Releases up to 0.3.0 report a snapshot of a higher schema level as damage, but they name the real cause if the
 * file's format is newer. Format 7 therefore changes no table, and a file gets it only together with such a snapshot.
 * Until then those releases can still open the file. */
#ifndef RAP_AUTHORITY_RAFT_LOG_FORM_H
#define RAP_AUTHORITY_RAFT_LOG_FORM_H

#include "base/db.h"

/* Creates or migrates the tables, and first copies a file of an older format. Errors as db_migrate. */
int raft_log_form_upgrade(struct db *db, const char *path, struct errmsg *em);
/* Call it in the transaction that stores a snapshot of this schema level. */
int raft_log_form_note_snapshot(struct db *db, unsigned level);

#endif
