/* The checksums in fsm_schema_sums.c, and the faster way to run a migration, agree with what SQLite makes of the
 * migrations. */
#include "authority/state/fsm_impl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_each_level_has_the_checksum_of_its_migrations(void **state)
{
    (void)state;
    struct db *db = NULL;
    unsigned wrong = 0;
    assert_int_equal(fsm_db_open(&db, NULL), 0);
    for (unsigned level = FSM_LEVEL_FIRST; level <= fsm_levels(); level++) {
        char sum[HEX32];
        const char *known = fsm_schema_known_sum(level);
        assert_int_equal(db_migration_run(db, migrations_state, level - 1, NULL), 0);
        assert_int_equal(fsm_schema_sum(db, sum, NULL), 0);
        if (known == NULL || strcmp(known, sum) != 0) {
            print_error("With SQLite %s, src/authority/state/fsm_schema_sums.c needs this line:\n"
                        "    [%u] = \"%s\",\n",
                        sqlite3_libversion(), level, sum);
            wrong++;
        }
    }
    db_close(db);
    assert_int_equal(wrong, 0);
    assert_null(fsm_schema_known_sum(fsm_levels() + 1));
}

/* Runs a migration in a transaction, with SQLite alone or with fsm_migrate. */
static int migrate(struct fsm *f, unsigned i, bool fast)
{
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(db_begin(f->db), 0);
    fsm_track_tables(f);
    f->recording = true;
    const int rc = fast ? fsm_migrate(f, i, &em) : db_migration_run(f->db, f->schema, i, &em);
    f->recording = false;
    if (rc == 0) {
        assert_int_equal(db_commit(f->db), 0);
    } else {
        db_rollback(f->db);
    }
    return rc;
}

static void assert_same_bytes_and_changes(struct fsm *a, struct fsm *b)
{
    sqlite3_int64 a_len = 0;
    sqlite3_int64 b_len = 0;
    uint8_t *a_bytes = sqlite3_serialize(db_handle(a->db), "main", &a_len, 0);
    uint8_t *b_bytes = sqlite3_serialize(db_handle(b->db), "main", &b_len, 0);
    assert_int_equal(a_len, b_len);
    assert_true(memcmp(a_bytes, b_bytes, (size_t)a_len) == 0);
    assert_true(blob_equal(buf_blob(&a->changes), buf_blob(&b->changes)));
    assert_true(blob_equal(buf_blob(&a->before), buf_blob(&b->before)));
    sqlite3_free(a_bytes);
    sqlite3_free(b_bytes);
}

/* Returns the number of migrations that failed, which they must do in both ways. */
static unsigned migrate_both_ways(const struct db_migration *schema)
{
    struct fsm *plain = NULL;
    struct fsm *fast = NULL;
    unsigned failed = 0;
    assert_int_equal(fsm_new_of(schema, &plain, NULL), 0);
    assert_int_equal(fsm_new_of(schema, &fast, NULL), 0);
    for (unsigned i = FSM_LEVEL_FIRST; schema[i].name != NULL; i++) {
        const int rc = migrate(plain, i, false);
        assert_int_equal(migrate(fast, i, true), rc);
        assert_same_bytes_and_changes(plain, fast);
        failed += rc != 0;
    }
    fsm_free(plain);
    fsm_free(fast);
    return failed;
}

static void test_fast_migrations_write_the_same_bytes_as_sqlite(void **state)
{
    (void)state;
    assert_int_equal(migrate_both_ways(migrations_state), 0);
}

static void test_fast_migrations_treat_rows_and_errors_as_sqlite_does(void **state)
{
    (void)state;
    static const struct db_migration schema[] = {
        {"first", "CREATE TABLE t (id TEXT PRIMARY KEY, n INTEGER, CHECK (n > 0)) STRICT;"},
        {"rows", "INSERT INTO t VALUES ('a;', 1), ('b', 2); -- a comment; with a semicolon"},
        {"used at once", "ALTER TABLE t ADD COLUMN a TEXT; ALTER TABLE t ADD COLUMN b BLOB;"
                         "UPDATE t SET a = id; CREATE INDEX by_a ON t (a, b)"},
        {"mixed", "ALTER TABLE t ADD COLUMN c TEXT;"
                  "ALTER TABLE t ADD COLUMN d INTEGER NOT NULL DEFAULT 1;"
                  "ALTER TABLE t ADD COLUMN e TEXT;"},
        {"fails: twice", "ALTER TABLE t ADD COLUMN f TEXT; ALTER TABLE t ADD COLUMN f TEXT;"},
        {"fails: no table", "ALTER TABLE u ADD COLUMN f TEXT;"},
        {"fails: the rows",
         "ALTER TABLE t ADD COLUMN f TEXT; ALTER TABLE t ADD COLUMN g TEXT NOT NULL;"},
        {"fails: rolled back", "UPDATE t SET f = 'x';"},
        {"again", "ALTER TABLE t ADD COLUMN f TEXT; DELETE FROM t WHERE f IS NULL AND n = 1;"},
        {NULL, NULL},
    };
    assert_int_equal(migrate_both_ways(schema), 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_level_has_the_checksum_of_its_migrations),
        cmocka_unit_test(test_fast_migrations_write_the_same_bytes_as_sqlite),
        cmocka_unit_test(test_fast_migrations_treat_rows_and_errors_as_sqlite_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
