/* The state machine, which outlives the authority. Restoring a snapshot would parse the schema and prepare every
 * statement again for each input. Instead, the authority's transactions become savepoints of one transaction, which
 * is rolled back when the authority is freed. */
#include "fuzz/support/authority/parts.h"

#include "authority/consensus/raft_log.h"
#include "authority/state/fsm_impl.h"

WRAPPED(fsm_new_for_snapshot);
WRAPPED(fsm_prepare);
WRAPPED(fsm_adopt);
WRAPPED(fsm_free);
WRAPPED(db_begin);
WRAPPED(db_commit);
WRAPPED(db_rollback);
WRAPPED(db_freeze);

static struct {
    struct fsm *fsm;
    struct fsm_vars vars;
    struct fsm_position position;
} saved;

static void remember_and_begin(void)
{
    saved.vars = saved.fsm->vars;
    fsm_position(saved.fsm, &saved.position);
    CHECK(__real_db_begin(saved.fsm->db) == 0);
}

void saved_state_create(const char *log_path)
{
    struct raft_store_loaded log;
    struct fsm *f;
    struct blob entry;
    CHECK(raft_log_read(log_path, &log, NULL) == 0 && fsm_new(&f, NULL) == 0);
    const struct raft_store_entry *last = &log.entries[log.entries_count - 1];
    CHECK(raft_msg_unpad(last->data, &entry) == 0);
    CHECK(fsm_apply(f, last->index, last->term, entry, NULL, NULL, NULL) == 0);
    CHECK(fsm_level(f) == fsm_levels());
    raft_store_loaded_fini(&log);
    saved.fsm = f;
    remember_and_begin();
}

void saved_state_update(void)
{
    CHECK(__real_db_commit(saved.fsm->db) == 0);
    remember_and_begin();
}

struct fsm_position saved_state_position(void)
{
    return saved.position;
}

int __wrap_fsm_new_for_snapshot(struct fsm **ret, struct errmsg *em)
{
    (void)em;
    *ret = saved.fsm;
    return 0;
}

int __wrap_fsm_prepare(const struct db_migration *schema, struct blob image,
                       struct fsm_prepared **ret, struct errmsg *em)
{
    (void)schema;
    (void)image;
    (void)em;
    *ret = NULL;
    return 0;
}

void __wrap_fsm_adopt(struct fsm *f, struct fsm_prepared *p)
{
    CHECK(f == saved.fsm && p == NULL);
    f->ring_count = f->ring_next = 0;
    fsm_ring_push(f, f->vars.index, f->digest);
    f->generation++;
    CHECK(fsm_witness_load(f) == 0);
}

void __wrap_fsm_free(struct fsm *f)
{
    if (f == NULL || f != saved.fsm) {
        __real_fsm_free(f);
        return;
    }
    __real_db_rollback(f->db);
    f->vars = saved.vars;
    memcpy(f->digest, saved.position.digest, sizeof f->digest);
    CHECK(__real_db_begin(f->db) == 0);
}

static bool is_saved(const struct db *db)
{
    return saved.fsm != NULL && db == saved.fsm->db;
}

int __wrap_db_begin(struct db *db)
{
    return is_saved(db) ? db_run(db_prepare(db, "SAVEPOINT fixture")) : __real_db_begin(db);
}

int __wrap_db_commit(struct db *db)
{
    return is_saved(db) ? db_run(db_prepare(db, "RELEASE fixture")) : __real_db_commit(db);
}

void __wrap_db_rollback(struct db *db)
{
    if (!is_saved(db)) {
        __real_db_rollback(db);
    } else if (db_run(db_prepare(db, "ROLLBACK TO fixture")) == 0) {
        CHECK(__wrap_db_commit(db) == 0);
    }
}

/* An open transaction has no image, so backups and policy plans are refused. */
int __wrap_db_freeze(struct db *db, struct db_image **ret)
{
    return is_saved(db) ? -ERR_BUSY : __real_db_freeze(db, ret);
}
