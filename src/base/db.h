/* SQLite, the way we use it: one handle on one thread, statements prepared once and kept, values
 * bound in order, columns read by name. SQL is a constant beside the function that runs it.
 *
 *     struct db_stmt *st = db_prepare(db, "SELECT name FROM nodes WHERE id = ?");
 *     db_bind_text(st, id);
 *     if (db_step(st) == 1) {
 *         use(db_col_text(st, "name"));      // valid until the next db_step or db_done
 *     }
 *     db_done(st);
 *
 * The SQL function text_has(value, word) is true if the value is a text that contains the word, whatever the case.
 *
 * SQL that does not prepare, a wrong number of parameters or a column that is not there is a *misuse*. It ends the
 * process for a DB_DURABLE. The schema of a DB_MEMORY depends on the cluster's level, so there a misuse is logged and
 * counted: db_step returns -ERR_INTERNAL, and the column reads as NULL. Other errors come back from db_step as -ERR_IO
 * (the disk, or a value on which an SQL function fails), -ERR_CORRUPT, -ERR_CONFLICT (a constraint) or -ERR_BUSY. */
#ifndef RAP_BASE_DB_H
#define RAP_BASE_DB_H

#include "base/err.h"

#include <sqlite3.h>

struct db;
struct db_stmt;

enum db_kind {
    DB_MEMORY,  /* journal in memory; for the replicated state */
    DB_DURABLE, /* WAL, synchronous=FULL, cell_size_check, exclusive locking: one writer */
};

/* path is ignored for DB_MEMORY. The file is created 0600. */
int db_open(const char *path, enum db_kind kind, struct db **ret, struct errmsg *em);
/* Finalizes every statement. NULL-safe. */
void db_close(struct db *db);
sqlite3 *db_handle(struct db *db);
const char *db_errmsg(struct db *db);

/* What has gone wrong on the calling thread so far, in any database. Compare two readings. */
struct db_faults {
    uint64_t misuses;
    uint64_t
        local; /* of this machine's disk, memory or locks; the same rows do not cause these elsewhere */
};
struct db_faults db_faults(void);

/* Several statements without parameters or results. */
int db_exec(struct db *db, const char *sql, struct errmsg *em);
int db_begin(struct db *db);
int db_commit(struct db *db);
/* Never fails: a transaction that cannot be rolled back is gone already. */
void db_rollback(struct db *db);
/* DB_DURABLE: a commit that finds this many pages in the journal (1000 unless set) copies them into the file, which
 * takes two more syncs. */
void db_checkpoint_every(struct db *db, int pages);
/* DB_DURABLE, outside transactions. While this is on, commits hardly ever wait for the disk. Such a commit survives
 * the end of this process at once. It survives a loss of power only after the next commit that waits, or after any
 * thread has called fdatasync on the journal, whose name is that of the database with DB_JOURNAL behind it. */
void db_hurry(struct db *db, bool on);
#define DB_JOURNAL "-wal"

/* A view restricts what statements read. db_prepare passes every statement through `rewrite`, and the rewritten SQL may call
 * view_allows(text), which is false for NULL. */
struct buf;
struct db_view {
    void (*rewrite)(const struct db_view *v, const char *sql, struct buf *out);
    bool (*allows)(const struct db_view *v, const char *text);
};
/* Activates the view, or none if it is NULL. Returns the view that was active before. */
const struct db_view *db_set_view(struct db *db, const struct db_view *view);

/* The statement for this text, kept by the db (looked up by content). While that one is in use, each further
 * db_prepare of the same text compiles a statement of its own, which is slow. */
struct db_stmt *db_prepare(struct db *db, const char *sql);
void db_bind_int(struct db_stmt *st, int64_t v);
void db_bind_text(struct db_stmt *st,
                  const char *v); /* NULL binds NULL; not copied, keep until db_done */
void db_bind_textn(struct db_stmt *st, const char *v, size_t len);
void db_bind_blob(struct db_stmt *st, struct blob v);
void db_bind_null(struct db_stmt *st);
/* For an SQL function that reads it with sqlite3_value_pointer. `type` is a string constant. */
void db_bind_pointer(struct db_stmt *st, void *pointer, const char *type);
/* 1 a row, 0 the end, <0 an error. */
int db_step(struct db_stmt *st);
/* Resets the statement. Each db_prepare needs one. */
void db_done(struct db_stmt *st);
/* As db_done, but the statement is not kept. For SQL of which requests can compose very many variants. */
void db_discard(struct db_stmt *st);
/* Step to the end and done: for statements without rows. 0 or an error. */
int db_run(struct db_stmt *st);
/* Rows changed by the last db_run. */
int64_t db_changes(struct db *db);

int64_t db_col_int(struct db_stmt *st, const char *name);      /* NULL reads as 0 */
const char *db_col_text(struct db_stmt *st, const char *name); /* NULL reads as "" */
struct blob db_col_blob(struct db_stmt *st, const char *name);
bool db_col_is_null(struct db_stmt *st, const char *name);
/* For a statement that selects `*` from a table to which a migration adds columns. */
bool db_has_col(struct db_stmt *st, const char *name);
/* For generic readers: the row as it is. */
sqlite3_stmt *db_stmt_handle(struct db_stmt *st);

/* Migrations: a NULL-terminated array of {name, sql} in order. Each runs in its own transaction
 * with PRAGMA user_version; a database of a higher version is refused with -ERR_SCHEMA, one that
 * lacks something the migrations made with -ERR_CORRUPT. */
struct db_migration {
    const char *name;
    const char *sql;
};
int db_migrate(struct db *db, const struct db_migration *list, struct errmsg *em);
/* Before db_migrate, where that will bring a database of an older program to a newer form: a copy of it that such a program opens, for
 * there is no way back from a form. In the place of an earlier one, and on the disk for good. 0, too, when nothing is due.
 * -ERR_IO: there is no room for it, say. */
int db_copy_before(struct db *db, const struct db_migration *list, const char *copy,
                   struct errmsg *em);
#define DB_BEFORE ".before"
/* From now on db_migrate leaves a database that there is at its version: the program that wrote it may be back. */
void db_hold_versions(bool hold);
/* As db_migrate, but only up to a version: 1 is the first of the list, db_migrations_count the last. */
int db_migrate_to(struct db *db, const struct db_migration *list, int64_t version,
                  struct errmsg *em);
/* One migration and its version, inside the caller's transaction. i: place in the list, from 0. */
int db_migration_run(struct db *db, const struct db_migration *list, int64_t i, struct errmsg *em);
int64_t db_migrations_count(const struct db_migration *list);
/* PRAGMA user_version. */
int db_version(struct db *db, int64_t *ret);

#endif
