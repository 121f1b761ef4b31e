#include "authority/consensus/raft_log_form.h"

#include "wire/cmd.h"

extern const struct db_migration migrations_raft[];

#define FORM_OF_0_3_0 6

static int copy_and_migrate(struct db *db, const struct db_migration *list, const char *path,
                            struct errmsg *em)
{
    char *copy = xasprintf("%s" DB_BEFORE, path);
    const int rc = db_copy_before(db, list, copy, em);
    free(copy);
    if (rc != 0) { /* An authority whose disk is full does not run in any case. */
        return errmsg_wrap(em, rc, "cannot back up the database before its format upgrade");
    }
    return db_migrate(db, list, em);
}

int raft_log_form_upgrade(struct db *db, const char *path, struct errmsg *em)
{
    int64_t form = 0;
    const bool newest_can_wait = db_migrations_count(migrations_raft) == FORM_OF_0_3_0 + 1;
    if (!newest_can_wait || db_version(db, &form) != 0 || form > FORM_OF_0_3_0) {
        return copy_and_migrate(db, migrations_raft, path, em);
    }
    struct db_migration shared[FORM_OF_0_3_0 + 1] = {{NULL, NULL}};
    memcpy(shared, migrations_raft, FORM_OF_0_3_0 * sizeof shared[0]);
    return copy_and_migrate(db, shared, path, em);
}

int raft_log_form_note_snapshot(struct db *db, unsigned level)
{
    int64_t form = 0;
    const int rc = db_version(db, &form);
    if (rc != 0 || form != FORM_OF_0_3_0 || level < LEVEL_SNAPSHOT_MARKS_FORM) {
        return rc;
    }
    return db_migration_run(db, migrations_raft, FORM_OF_0_3_0, NULL);
}
