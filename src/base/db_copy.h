/* Reads a DB_DURABLE database without SQLite's locks, which would make its owner fail to open it. */
#ifndef RAP_BASE_DB_COPY_H
#define RAP_BASE_DB_COPY_H

#include "base/db.h"

/* Opens a copy in memory, which includes the commits that are only in the write-ahead log. No file is locked, created or
 * changed. Returns -ERR_BUSY if another process has the database open, and otherwise the errors of file_read.
 * This process must not have the database open, because closing any descriptor of a file releases its POSIX locks. */
int db_open_copy(const char *path, struct db **ret, struct errmsg *em);

#endif
