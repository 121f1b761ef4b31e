/* A copy of a database is read without locks, also after its owner was killed. */
#include "base/db_copy.h"

#include "base/file.h"
#include "base/os/files.h"
#include "lib/temp_dir.h"

#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

static char folder[32], path[64], wal_path[80];

static int setup(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof folder, TEST_TEMP_DIR "/rap-copy-XXXXXX");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/test.db", folder);
    (void)snprintf(wal_path, sizeof wal_path, "%s" DB_JOURNAL, path);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return os_remove_tree(folder);
}

/* Starts a process that keeps the database open after running the SQL. */
static pid_t start_owner(const char *sql)
{
    int status;
    const pid_t pid = fork();
    if (pid == 0) {
        struct db *db;
        if (db_open(path, DB_DURABLE, &db, NULL) == 0 && db_exec(db, sql, NULL) == 0) {
            (void)raise(SIGSTOP);
        }
        _exit(1);
    }
    assert_int_equal(waitpid(pid, &status, WUNTRACED), pid);
    assert_true(WIFSTOPPED(status));
    return pid;
}

static void kill_owner(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static int64_t rows_in_copy(void)
{
    struct db *db;
    assert_int_equal(db_open_copy(path, &db, NULL), 0);
    struct db_stmt *st = db_prepare(db, "SELECT count(*) AS n FROM t WHERE v = zeroblob(9000)");
    assert_int_equal(db_step(st), 1);
    const int64_t rows = db_col_int(st, "n");
    db_done(st);
    db_close(db);
    return rows;
}

#define CREATE "CREATE TABLE t (v BLOB);"
#define INSERT "INSERT INTO t VALUES (zeroblob(9000));"

static void test_an_open_database_is_busy(void **state)
{
    struct db *db;
    (void)state;
    const pid_t owner = start_owner(CREATE);
    const int rc = db_open_copy(path, &db, NULL);
    kill_owner(owner);
    assert_int_equal(rc, -ERR_BUSY);
    assert_int_equal(rows_in_copy(), 0);
}

static void test_the_copy_has_the_whole_commits_of_the_log(void **state)
{
    struct stat st;
    (void)state;
    kill_owner(start_owner(CREATE INSERT INSERT));
    assert_int_equal(rows_in_copy(), 2);
    assert_int_equal(stat(wal_path, &st), 0);
    const int fd = os_open(wal_path, O_WRONLY, 0);
    assert_int_equal(pwrite(fd, "torn", 4, st.st_size - 4), 4);
    assert_int_equal(rows_in_copy(), 1);
    assert_int_equal(ftruncate(fd, st.st_size - 4), 0);
    assert_int_equal(rows_in_copy(), 1);
    close(fd);
}

static void test_frames_from_before_a_checkpoint_are_ignored(void **state)
{
    (void)state;
    kill_owner(start_owner(CREATE INSERT INSERT INSERT "PRAGMA wal_checkpoint;" INSERT));
    assert_int_equal(rows_in_copy(), 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_open_database_is_busy, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_copy_has_the_whole_commits_of_the_log, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_frames_from_before_a_checkpoint_are_ignored, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
