/* Runs a migration of the state, with the same result as db_migration_run (decision 0203).
 *
 * SQLite parses the whole schema again after each ALTER TABLE. A column without a constraint or a default changes
 * only the text of its table's definition. Such a column is therefore added in a scratch database that holds only this
 * table, and the new text is copied into sqlite_schema. The schema is parsed again only before a statement that may
 * need such a column. https://www.sqlite.org/lang_altertable.html#otheralter describes this way to change a definition. */
#include "authority/state/fsm_impl.h"

#define SQL_WORD_ "[A-Za-z0-9_]"

struct migrating {
    struct fsm *f;
    struct db *scratch;
    char unparsed[64][64]; /* the columns that were added since SQLite parsed the schema */
    unsigned unparsed_count;
};

static const char *skip_sql_comments(const char *sql)
{
    for (;;) {
        sql += strspn(sql, " \t\r\n");
        if (strncmp(sql, "--", 2) != 0) {
            return sql;
        }
        sql += strcspn(sql, "\n");
    }
}

/* Whether the statement adds a column that has only a name and a type. The outputs may change in any case. */
static bool adds_plain_column(const char *sql, char ret_table[64], char ret_column[64])
{
    int len = 0;
    const int found = sscanf(
        sql, "ALTER TABLE %63" SQL_WORD_ " ADD COLUMN %63" SQL_WORD_ "%*[ ]%*[A-Z];%n", ret_table,
        ret_column, &len);
    return found == 2 && len > 0;
}

/* A new table or index depends only on the columns that it names. */
static bool may_need_unparsed_column(const struct migrating *m, const char *sql)
{
    if (strncmp(sql, "CREATE ", strlen("CREATE ")) != 0 || strcasestr(sql, "SELECT") != nullptr) {
        return true;
    }
    for (unsigned i = 0; i < m->unparsed_count; i++) {
        if (strcasestr(sql, m->unparsed[i]) != nullptr) {
            return true;
        }
    }
    return false;
}

static int read_definition(struct db *db, const char *table, struct buf *out)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ?");
    db_bind_text(st, table);
    const int found = db_step(st);
    if (found == 1) {
        const char *sql = db_col_text(st, "sql");
        buf_clear(out);
        buf_add(out, sql, strlen(sql));
    }
    db_done(st);
    if (found < 0) {
        return found;
    }
    return found == 1 ? out->err : -ERR_IO; /* as SQLite reports a missing table */
}

static int write_definition(struct fsm *f, const char *table, const char *sql)
{
    const bool recording = f->recording;
    f->recording = false; /* The digest covers rows, and ALTER TABLE reports none. */
    CHECK(sqlite3_db_config(db_handle(f->db), SQLITE_DBCONFIG_WRITABLE_SCHEMA, 1, NULL) ==
          SQLITE_OK);
    struct db_stmt *st = db_prepare(
        f->db, "UPDATE sqlite_schema SET sql = ? WHERE type = 'table' AND name = ?");
    db_bind_text(st, sql);
    db_bind_text(st, table);
    const int rc = db_run(st);
    CHECK(sqlite3_db_config(db_handle(f->db), SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0, NULL) ==
          SQLITE_OK);
    f->recording = recording;
    return rc;
}

static int add_plain_column(struct migrating *m, const char *table, const char *alter,
                            struct errmsg *em)
{
    struct buf sql;
    int rc;
    buf_init(&sql, 1U << 20);
    if ((rc = read_definition(m->f->db, table, &sql)) != 0 || (rc = db_begin(m->scratch)) != 0 ||
        (rc = db_exec(m->scratch, buf_cstr(&sql), em)) != 0 ||
        (rc = db_exec(m->scratch, alter, em)) != 0 ||
        (rc = read_definition(m->scratch, table, &sql)) != 0 ||
        (rc = write_definition(m->f, table, buf_cstr(&sql))) != 0) {
        (void)errmsg_wrap(em, rc, "cannot add a column to table %s", table);
    }
    db_rollback(m->scratch);
    buf_fini(&sql);
    m->unparsed_count++;
    return rc;
}

/* Raises the schema cookie as the ALTER TABLE statements would have. The query then makes SQLite parse the schema. */
static int parse_schema(struct migrating *m, struct errmsg *em)
{
    int64_t cookie = 0;
    char sql[128];
    if (m->unparsed_count == 0) {
        return 0;
    }
    const int found = fsm_one_int(db_prepare(m->f->db, "PRAGMA schema_version"), &cookie);
    if (found != 1) {
        return errmsg_set(em, -ERR_IO, "sqlite: %s", db_errmsg(m->f->db));
    }
    (void)snprintf(sql, sizeof sql,
                   "PRAGMA schema_version=%lld; SELECT count(*) FROM sqlite_schema",
                   (long long)cookie + m->unparsed_count);
    m->unparsed_count = 0;
    return db_exec(m->f->db, sql, em);
}

/* The length of the first statement, or of all the text if no statement ends in it. */
static size_t statement_length(const char *sql)
{
    for (const char *end = strchr(sql, ';'); end != NULL; end = strchr(end + 1, ';')) {
        char *text = xasprintf("%.*s", (int)(end + 1 - sql), sql);
        const bool complete = sqlite3_complete(text) != 0;
        free(text);
        if (complete) {
            return (size_t)(end + 1 - sql);
        }
    }
    return strlen(sql);
}

static int run_migration_statement(struct migrating *m, const char *sql, struct errmsg *em)
{
    char table[64];
    int rc;
    if (m->unparsed_count < ARRAY_SIZE(m->unparsed) &&
        adds_plain_column(sql, table, m->unparsed[m->unparsed_count])) {
        return add_plain_column(m, table, sql, em);
    }
    if (may_need_unparsed_column(m, sql) && (rc = parse_schema(m, em)) != 0) {
        return rc;
    }
    return db_exec(m->f->db, sql, em);
}

static int run_migration_statements(struct migrating *m, const char *sql, struct errmsg *em)
{
    for (sql = skip_sql_comments(sql); *sql != '\0'; sql = skip_sql_comments(sql)) {
        const size_t len = statement_length(sql);
        char *statement = xasprintf("%.*s", (int)len, sql);
        const int rc = run_migration_statement(m, statement, em);
        free(statement);
        if (rc != 0) {
            return rc;
        }
        sql += len;
    }
    return parse_schema(m, em);
}

int fsm_migrate(struct fsm *f, unsigned i, struct errmsg *em)
{
    struct migrating m = {.f = f};
    char set_level[64];
    int rc;
    (void)snprintf(set_level, sizeof set_level, "PRAGMA user_version=%u", i + 1);
    if ((rc = fsm_db_open(&m.scratch, em)) != 0 ||
        (rc = run_migration_statements(&m, f->schema[i].sql, em)) != 0 ||
        (rc = db_exec(f->db, set_level, em)) != 0) {
        (void)errmsg_wrap(em, rc, "migration %s", f->schema[i].name);
    }
    db_close(m.scratch);
    return rc;
}
