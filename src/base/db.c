#include "base/db.h"

#include "base/buf.h"
#include "base/db_pages.h"
#include "base/disk_fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/os/files.h"
#include "base/table.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

struct db_stmt {
    struct db *db;
    sqlite3_stmt *raw;
    const char *sql; /* sqlite's own copy */
    int bound;
    int broken;   /* the error that every step returns; such a statement is not kept */
    bool is_kept; /* in db->stmts */
    int columns_count;
    int columns_version; /* how often SQLite had prepared the statement again when the names were copied */
    char **columns; /* the names of the result columns; NULL until a column is read */
    bool in_use;
    UT_hash_handle hh;
};

/* SQL is nearly always a constant, whose address finds the statement without hashing the text. The text is still what
 * counts, so a hit is compared with it. */
#define BY_ADDRESS 256 /* the upper byte of a hash */
#define CHECKPOINT_PAGES 1000

struct db {
    sqlite3 *raw;
    int checkpoint_pages;
    bool durable;
    int fault; /* errno of the injected fault that the last statement met; 0: none */
    const struct db_view *view; /* NULL: none */
    struct db_stmt *stmts;
    struct {
        const char *sql;
        struct db_stmt *st;
    } by_address[BY_ADDRESS];
};

static _Thread_local struct db_faults faults;

struct db_faults db_faults(void)
{
    return faults;
}

static int misuse(const struct db *db, const char *what, const char *sql)
{
    static _Thread_local struct log_limit limit;
    if (db->durable) {
        fatal("invalid SQL statement: %s: %s", what, sql);
    }
    faults.misuses++;
    if (log_allow(&limit, 5)) {
        log_error(LOG_BASE, "invalid SQL statement", "why=\"%s\" sql=\"%.200s\"", what, sql);
    }
    return -ERR_INTERNAL;
}

/* Whether the statement and the rows alone cause this result. SQLITE_ERROR is, for example, malformed JSON or a sum that
 * overflows. */
static bool follows_from_rows(int rv)
{
    const int kind = rv & 0xff;
    return kind == SQLITE_ERROR || kind == SQLITE_MISMATCH || kind == SQLITE_CONSTRAINT ||
           kind == SQLITE_TOOBIG;
}

/* rv is an error. */
static int translate(int rv)
{
    faults.local += !follows_from_rows(rv);
    switch (rv & 0xff) {
        case SQLITE_CORRUPT:
        case SQLITE_NOTADB:
            return -ERR_CORRUPT;
        case SQLITE_CONSTRAINT:
            return -ERR_CONFLICT;
        case SQLITE_BUSY:
        case SQLITE_LOCKED:
            return -ERR_BUSY;
        case SQLITE_TOOBIG:
            return -ERR_TOO_LARGE;
        default: /* SQLite's list is open-ended; all the rest is the outside world failing */
            return -ERR_IO;
    }
}

static const char durable_pragmas[] = "PRAGMA locking_mode=EXCLUSIVE;"
                                      "PRAGMA journal_mode=WAL;"
                                      "PRAGMA synchronous=FULL;"
                                      "PRAGMA cell_size_check=ON;"
                                      "PRAGMA mmap_size=0;"
                                      "PRAGMA foreign_keys=ON;";
static const char memory_pragmas[] = "PRAGMA journal_mode=MEMORY;"
                                     "PRAGMA foreign_keys=ON;";

/* Switches off SQLite's count of memory in use, for which each allocation would take a lock: nobody reads that
 * number. To be called before SQLite starts, for the whole process. */
static void configure(void)
{
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    db_pages_install();
}

static void view_allows(sqlite3_context *context, int count, sqlite3_value **values)
{
    const struct db *db = sqlite3_user_data(context);
    const char *text = (const char *)sqlite3_value_text(values[0]);
    CHECK(count == 1);
    sqlite3_result_int(context,
                       db->view != NULL && text != NULL && db->view->allows(db->view, text));
}

static void text_has(sqlite3_context *context, int count, sqlite3_value **values)
{
    CHECK(count == 2);
    const char *text = sqlite3_value_type(values[0]) == SQLITE_TEXT
                           ? (const char *)sqlite3_value_text(values[0])
                           : NULL;
    const char *word = text == NULL ? NULL : (const char *)sqlite3_value_text(values[1]);
    const size_t len = word == NULL ? 0 : strlen(word);
    bool found = false;
    for (; len > 0 && !found && *text != '\0'; text++) {
        found = (*text | 0x20) == (*word | 0x20) && sqlite3_strnicmp(text, word, (int)len) == 0;
    }
    sqlite3_result_int(context, found);
}

int db_open(const char *path, enum db_kind kind, struct db **ret, struct errmsg *em)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    int rc = 0;
    (void)pthread_once(&once, configure);
    struct db *db = xcalloc(1, sizeof *db);
    db->checkpoint_pages = CHECKPOINT_PAGES;
    db->durable = kind == DB_DURABLE;
    if (kind == DB_DURABLE) {
        /* Only to give a new file its mode. An existing one is left alone: closing a second
         * descriptor of it would drop the locks of a handle this process has open already. */
        int fd = os_create(path, 0600);
        if (fd < 0 && errno != EEXIST) {
            rc = errmsg_set(em, -ERR_IO, "cannot create %s: %s", path, strerror(errno));
            goto out;
        }
        if (fd >= 0) {
            file_made(path); /* SQLite gives the files beside it the same owner */
            (void)close(fd);
        }
    }
    int rv = sqlite3_open_v2(kind == DB_MEMORY ? ":memory:" : path, &db->raw,
                             SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                             NULL);
    if (rv != SQLITE_OK) {
        rc = errmsg_set(em, translate(rv), "%s: %s", path, sqlite3_errstr(rv));
        goto out;
    }
    (void)sqlite3_extended_result_codes(db->raw, 1);
    CHECK(sqlite3_create_function(db->raw, "view_allows", 1, SQLITE_UTF8 | SQLITE_DIRECTONLY, db,
                                  view_allows, NULL, NULL) == SQLITE_OK);
    CHECK(sqlite3_create_function(db->raw, "text_has", 2, SQLITE_UTF8 | SQLITE_DIRECTONLY, NULL,
                                  text_has, NULL, NULL) == SQLITE_OK);
    rc = db_exec(db, kind == DB_MEMORY ? memory_pragmas : durable_pragmas, em);
    if (rc != 0) {
        errmsg_wrap(em, rc, "%s", kind == DB_MEMORY ? "memory database" : path);
        goto out;
    }
    *ret = db;
    db = NULL;
out:
    db_close(db);
    return rc;
}

static void forget_columns(struct db_stmt *st)
{
    for (int i = 0; i < st->columns_count; i++) {
        free(st->columns[i]);
    }
    free((void *)st->columns);
}

void db_close(struct db *db)
{
    if (db == NULL) {
        return;
    }
    struct db_stmt *st = db->stmts;
    HASH_CLEAR(hh, db->stmts); /* the items stay chained */
    while (st != NULL) {
        struct db_stmt *next = st->hh.next;
        (void)sqlite3_finalize(st->raw);
        forget_columns(st);
        free(st);
        st = next;
    }
    (void)sqlite3_close_v2(db->raw);
    free(db);
}

sqlite3 *db_handle(struct db *db)
{
    return db->raw;
}

const char *db_errmsg(struct db *db)
{
    return db->fault != 0 && disk_fault_is_on() ? strerror(db->fault) : sqlite3_errmsg(db->raw);
}

int db_exec(struct db *db, const char *sql, struct errmsg *em)
{
    int rv = sqlite3_exec(db->raw, sql, NULL, NULL, NULL);
    if (rv != SQLITE_OK) {
        return errmsg_set(em, translate(rv), "sqlite: %s", sqlite3_errmsg(db->raw));
    }
    return 0;
}

int db_begin(struct db *db)
{
    return db_run(db_prepare(db, "BEGIN IMMEDIATE"));
}

int db_commit(struct db *db)
{
    return db_run(db_prepare(db, "COMMIT"));
}

void db_rollback(struct db *db)
{
    if (!sqlite3_get_autocommit(db->raw)) {
        (void)db_run(db_prepare(db, "ROLLBACK"));
    }
}

void db_checkpoint_every(struct db *db, int pages)
{
    db->checkpoint_pages = pages;
    (void)sqlite3_wal_autocheckpoint(db->raw, pages);
}

void db_hurry(struct db *db, bool on)
{
    CHECK(sqlite3_get_autocommit(db->raw));
    (void)sqlite3_wal_autocheckpoint(db->raw, on ? CHECKPOINT_PAGES : db->checkpoint_pages);
    (void)db_exec(db, on ? "PRAGMA synchronous=NORMAL" : "PRAGMA synchronous=FULL", NULL);
}

static struct db_stmt *find_stmt(struct db *db, const char *sql)
{
    size_t slot = ((uintptr_t)sql * 0x9e3779b97f4a7c15u) >> 56;
    struct db_stmt *st = db->by_address[slot].st;
    if (st == NULL || db->by_address[slot].sql != sql || strcmp(st->sql, sql) != 0) {
        HASH_FIND_STR(db->stmts, sql, st);
        db->by_address[slot].sql = sql;
        db->by_address[slot].st = st;
    }
    return st;
}

static struct db_stmt *compile(struct db *db, const char *sql)
{
    struct db_stmt *st = xcalloc(1, sizeof *st);
    st->db = db;
    const int rv = sqlite3_prepare_v3(db->raw, sql, -1, SQLITE_PREPARE_PERSISTENT, &st->raw, NULL);
    if (rv == SQLITE_OK) {
        st->sql = sqlite3_sql(st->raw);
    } else {
        /* Preparing also reads the schema from the disk, whose failure is not our bug. */
        st->broken = rv == SQLITE_ERROR ? misuse(db, sqlite3_errmsg(db->raw), sql) : translate(rv);
    }
    return st;
}

static struct db_stmt *prepare_cached(struct db *db, const char *sql)
{
    struct db_stmt *st = find_stmt(db, sql);
    if (st == NULL) {
        st = compile(db, sql);
        st->is_kept = st->broken == 0;
        if (st->is_kept) {
            HASH_ADD_KEYPTR(hh, db->stmts, st->sql, strlen(st->sql), st);
        }
    } else if (st->in_use) {
        st = compile(db, sql);
    }
    st->in_use = true;
    st->bound = 0;
    return st;
}

struct db_stmt *db_prepare(struct db *db, const char *sql)
{
    struct buf rewritten;
    if (db->view == NULL) {
        return prepare_cached(db, sql);
    }
    buf_init(&rewritten, SIZE_MAX);
    db->view->rewrite(db->view, sql, &rewritten);
    struct db_stmt *st = prepare_cached(db, buf_cstr(&rewritten));
    buf_fini(&rewritten);
    return st;
}

const struct db_view *db_set_view(struct db *db, const struct db_view *view)
{
    const struct db_view *before = db->view;
    db->view = view;
    return before;
}

/* Returns 0 if there is no such parameter, which db_step then reports. */
static int next_param(struct db_stmt *st)
{
    st->bound++;
    return st->broken != 0 || st->bound > sqlite3_bind_parameter_count(st->raw) ? 0 : st->bound;
}

void db_bind_int(struct db_stmt *st, int64_t v)
{
    int i = next_param(st);
    CHECK(i == 0 || sqlite3_bind_int64(st->raw, i, v) == SQLITE_OK);
}

void db_bind_text(struct db_stmt *st, const char *v)
{
    if (v == NULL) {
        db_bind_null(st);
    } else {
        db_bind_textn(st, v, strlen(v));
    }
}

void db_bind_textn(struct db_stmt *st, const char *v, size_t len)
{
    int i = next_param(st);
    CHECK(i == 0 || sqlite3_bind_text64(st->raw, i, len == 0 ? "" : v, len, SQLITE_STATIC,
                                        SQLITE_UTF8) == SQLITE_OK);
}

void db_bind_blob(struct db_stmt *st, struct blob v)
{
    int i = next_param(st);
    CHECK(i == 0 || sqlite3_bind_blob64(st->raw, i, v.len == 0 ? (const void *)"" : v.data, v.len,
                                        SQLITE_STATIC) == SQLITE_OK);
}

void db_bind_null(struct db_stmt *st)
{
    int i = next_param(st);
    CHECK(i == 0 || sqlite3_bind_null(st->raw, i) == SQLITE_OK);
}

void db_bind_pointer(struct db_stmt *st, void *pointer, const char *type)
{
    int i = next_param(st);
    CHECK(i == 0 || sqlite3_bind_pointer(st->raw, i, pointer, type, NULL) == SQLITE_OK);
}

/* An injected fault is met once a transaction: by the statement that begins it, or that is a transaction by itself. */
static int meet_fault(struct db_stmt *st)
{
    struct db *db = st->db;
    db->fault = 0;
    if (!db->durable || !sqlite3_get_autocommit(db->raw) || sqlite3_stmt_readonly(st->raw)) {
        return 0;
    }
    int rc = disk_fault_meet();
    db->fault = rc == 0 ? 0 : errno;
    return rc;
}

int db_step(struct db_stmt *st)
{
    CHECK(st->in_use);
    if (st->broken != 0) {
        return st->broken;
    }
    if (st->bound != sqlite3_bind_parameter_count(st->raw)) {
        return misuse(st->db, "wrong number of parameters", st->sql);
    }
    int fault = disk_fault_is_on() ? meet_fault(st) : 0;
    if (fault != 0) {
        return fault;
    }
    int rv = sqlite3_step(st->raw);
    if (rv == SQLITE_ROW) {
        return 1;
    }
    return rv == SQLITE_DONE ? 0 : translate(rv);
}

void db_done(struct db_stmt *st)
{
    if (!st->is_kept) {
        db_discard(st);
        return;
    }
    /* What was bound stays and is never looked at: a step needs every parameter bound again. */
    (void)sqlite3_reset(st->raw);
    st->in_use = false;
}

void db_discard(struct db_stmt *st)
{
    if (st->is_kept) {
        HASH_DEL(st->db->stmts, st);
        for (size_t i = 0; i < BY_ADDRESS; i++) {
            if (st->db->by_address[i].st == st) {
                st->db->by_address[i].st = NULL;
            }
        }
    }
    (void)sqlite3_finalize(st->raw);
    forget_columns(st);
    free(st);
}

int db_run(struct db_stmt *st)
{
    int rc;
    do {
        rc = db_step(st);
    } while (rc == 1);
    db_done(st);
    return rc;
}

int64_t db_changes(struct db *db)
{
    return sqlite3_changes64(db->raw);
}

/* sqlite3_column_name is too slow to call for each candidate of each cell. A schema change can change the names. */
static void load_columns(struct db_stmt *st)
{
    int version = sqlite3_stmt_status(st->raw, SQLITE_STMTSTATUS_REPREPARE, 0);
    if (st->columns != NULL && st->columns_version == version) {
        return;
    }
    forget_columns(st);
    st->columns_version = version;
    st->columns_count = sqlite3_column_count(st->raw);
    st->columns = (char **)xcalloc((size_t)st->columns_count, sizeof *st->columns);
    for (int i = 0; i < st->columns_count; i++) {
        st->columns[i] = xstrdup(sqlite3_column_name(st->raw, i));
    }
}

static int find_column(struct db_stmt *st, const char *name)
{
    if (st->broken != 0) {
        return -1;
    }
    load_columns(st);
    for (int i = 0; i < st->columns_count; i++) {
        if (st->columns[i][0] == name[0] && strcmp(st->columns[i], name) == 0) {
            return i;
        }
    }
    return -1;
}

/* SQLite reads the column -1 as NULL. */
static int column(struct db_stmt *st, const char *name)
{
    const int i = find_column(st, name);
    if (i < 0 && st->broken == 0) {
        char what[96];
        (void)snprintf(what, sizeof what, "no column %s", name);
        (void)misuse(st->db, what, st->sql);
    }
    return i;
}

bool db_has_col(struct db_stmt *st, const char *name)
{
    return find_column(st, name) >= 0;
}

int64_t db_col_int(struct db_stmt *st, const char *name)
{
    return sqlite3_column_int64(st->raw, column(st, name));
}

const char *db_col_text(struct db_stmt *st, const char *name)
{
    const unsigned char *s = sqlite3_column_text(st->raw, column(st, name));
    return s == NULL ? "" : (const char *)s;
}

struct blob db_col_blob(struct db_stmt *st, const char *name)
{
    int i = column(st, name);
    const void *p = sqlite3_column_blob(st->raw, i);
    return blob_of(p, (size_t)sqlite3_column_bytes(st->raw, i));
}

bool db_col_is_null(struct db_stmt *st, const char *name)
{
    return sqlite3_column_type(st->raw, column(st, name)) == SQLITE_NULL;
}

sqlite3_stmt *db_stmt_handle(struct db_stmt *st)
{
    return st->raw;
}

int db_version(struct db *db, int64_t *ret)
{
    struct db_stmt *st = db_prepare(db, "PRAGMA user_version");
    int rc = db_step(st);
    if (rc == 1) {
        *ret = db_col_int(st, "user_version");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int64_t db_migrations_count(const struct db_migration *list)
{
    int64_t n = 0;
    while (list[n].name != NULL) {
        n++;
    }
    return n;
}

int db_migration_run(struct db *db, const struct db_migration *list, int64_t i, struct errmsg *em)
{
    char set_version[64];
    (void)snprintf(set_version, sizeof set_version, "PRAGMA user_version=%lld", (long long)i + 1);
    int rc = db_exec(db, list[i].sql, em);
    if (rc == 0) {
        rc = db_exec(db, set_version, em);
    }
    return rc == 0 ? 0 : errmsg_wrap(em, rc, "migration %s", list[i].name);
}

static int run_migrations(struct db *db, const struct db_migration *list, int64_t from, int64_t to,
                          struct errmsg *em)
{
    int rc = 0;
    for (int64_t i = from; rc == 0 && i < to; i++) {
        rc = db_begin(db);
        if (rc == 0) {
            rc = db_migration_run(db, list, i, em);
        }
        if (rc == 0) {
            rc = db_commit(db);
        }
        if (rc != 0) {
            db_rollback(db);
        }
    }
    return rc;
}

/* Compares the schema with what the migrations make, so that damage is found here and not by a statement that does
 * not prepare. */
static int check_schema(struct db *db, const struct db_migration *list, int64_t version,
                        struct errmsg *em)
{
    struct db *model = NULL;
    int rc = db_open(NULL, DB_MEMORY, &model, em);
    if (rc != 0) {
        return rc;
    }
    CHECK(model != NULL);
    rc = run_migrations(model, list, 0, version, em);
    if (rc != 0) {
        db_close(model);
        return rc;
    }
    struct db_stmt *want = db_prepare(model, "SELECT type, name, sql FROM sqlite_schema"
                                             " WHERE sql IS NOT NULL");
    while (rc == 0 && db_step(want) == 1) {
        struct db_stmt *have = db_prepare(db, "SELECT sql FROM sqlite_schema"
                                              " WHERE type = ? AND name = ?");
        db_bind_text(have, db_col_text(want, "type"));
        db_bind_text(have, db_col_text(want, "name"));
        int found = db_step(have);
        if (found < 0) {
            rc = errmsg_set(em, found, "cannot read the schema: %s", db_errmsg(db));
        } else if (found == 0 || strcmp(db_col_text(have, "sql"), db_col_text(want, "sql")) != 0) {
            rc = errmsg_set(em, -ERR_CORRUPT,
                            "%s %s does not match the schema that the migrations define",
                            db_col_text(want, "type"), db_col_text(want, "name"));
        }
        db_done(have);
    }
    db_done(want);
    db_close(model);
    return rc;
}

static bool held;

void db_hold_versions(bool hold)
{
    held = hold;
}

int db_migrate(struct db *db, const struct db_migration *list, struct errmsg *em)
{
    int64_t have = 0, version = db_migrations_count(list);
    if (held && db_version(db, &have) == 0 && have > 0 && have < version) {
        version = have;
    }
    return db_migrate_to(db, list, version, em);
}

/* Into an empty file, which SQLite takes as it is: others may not read it. */
static int copy_into(struct db *db, const char *path, struct errmsg *em)
{
    int fd = disk_fault_is_on() && disk_fault_meet() != 0 ? -1 : os_create(path, 0600);
    if (fd < 0) {
        return file_errno("create", path, em);
    }
    file_made(path);
    struct db_stmt *st = db_prepare(db, "VACUUM INTO ?");
    db_bind_text(st, path);
    int rc = db_run(st);
    if (rc != 0) {
        rc = errmsg_set(em, -ERR_IO, "cannot write %s: %s", path, db_errmsg(db));
    } else if (os_fsync(fd) != 0) {
        rc = file_errno("write", path, em);
    }
    (void)close(fd);
    return rc;
}

int db_copy_before(struct db *db, const struct db_migration *list, const char *copy,
                   struct errmsg *em)
{
    int64_t have = 0;
    if (held || db_version(db, &have) != 0 || have <= 0 || have >= db_migrations_count(list)) {
        return 0;
    }
    char *tmp = xasprintf("%s.tmp", copy);
    (void)unlink(tmp);
    int rc = copy_into(db, tmp, em);
    rc = rc != 0 ? rc : file_rename(tmp, copy, em);
    if (rc != 0) {
        (void)unlink(tmp);
    }
    free(tmp);
    return rc;
}

int db_migrate_to(struct db *db, const struct db_migration *list, int64_t version,
                  struct errmsg *em)
{
    int64_t have = 0;
    int rc = db_version(db, &have);
    if (rc != 0) {
        return errmsg_set(em, rc, "cannot read the schema version: %s", db_errmsg(db));
    }
    if (have < 0) {
        return errmsg_set(em, -ERR_CORRUPT, "database has invalid schema version %lld",
                          (long long)have);
    }
    if (have > version) {
        return errmsg_set(em, -ERR_SCHEMA,
                          "database has schema %lld, but this binary supports up to %lld: use the "
                          "newer binary that wrote the database",
                          (long long)have, (long long)version);
    }
    rc = run_migrations(db, list, have, version, em);
    return rc == 0 && have > 0 ? check_schema(db, list, version, em) : rc;
}
