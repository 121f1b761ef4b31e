/* The schema by its migrations: of a new state, of one that the log raises, and what an image must have. */
#include "authority/state/fsm_impl.h"
#include "base/log.h"
#include "pki/pki.h"

/* Every table, index and nothing else, word for word: no trigger, no view, no table of another
 * shape comes in with an image. */
int fsm_schema_sum(struct db *db, char ret[HEX32], struct errmsg *em)
{
    struct buf text;
    buf_init(&text, 1u << 20);
    sqlite3_stmt *raw = NULL;
    int rv = sqlite3_prepare_v2(db_handle(db),
                                "SELECT type, name, tbl_name, sql FROM sqlite_schema"
                                " ORDER BY type, name",
                                -1, &raw, NULL);
    while (rv == SQLITE_OK || rv == SQLITE_ROW) {
        rv = sqlite3_step(raw);
        for (int i = 0; rv == SQLITE_ROW && i < 4; i++) {
            const void *column = sqlite3_column_text(raw, i);
            buf_add(&text, column, (size_t)sqlite3_column_bytes(raw, i));
            buf_add(&text, "", 1);
        }
        if (rv != SQLITE_ROW) {
            break;
        }
    }
    (void)sqlite3_finalize(raw);
    int rc = 0;
    if (rv != SQLITE_DONE || text.err != 0) {
        rc = errmsg_set(em, -ERR_CORRUPT, "snapshot: cannot read the schema: %s", db_errmsg(db));
    } else {
        uint8_t hash[PKI_HASH_BYTES];
        pki_sha256(buf_blob(&text), hash);
        hex_encode(hash, sizeof hash, ret);
    }
    buf_fini(&text);
    return rc;
}

static void log_migrations(unsigned from, unsigned to)
{
    log_debug(LOG_AUTHORITY, "running state migrations", "from=%u to=%u", from, to);
}

static int build_schema(const struct db_migration *schema, unsigned level, struct db **ret,
                        struct errmsg *em)
{
    struct db *db = NULL;
    int rc;
    log_migrations(0, level);
    if ((rc = fsm_db_open(&db, em)) != 0 || (rc = db_migrate_to(db, schema, level, em)) != 0) {
        db_close(db);
        return rc;
    }
    *ret = db;
    return 0;
}

/* Runs the migrations on an empty database. This is slow, so each thread keeps its last result. */
static int model_sum(const struct db_migration *schema, unsigned level, char ret[HEX32],
                     struct errmsg *em)
{
    static _Thread_local struct {
        const char *sql; /* of the level's migration */
        char sum[HEX32];
    } last;
    if (last.sql != schema[level - 1].sql) {
        struct db *model = NULL;
        int rc = build_schema(schema, level, &model, em);
        if (rc == 0) {
            rc = fsm_schema_sum(model, last.sum, em);
        }
        db_close(model);
        if (rc != 0) {
            return rc;
        }
        last.sql = schema[level - 1].sql;
    }
    memcpy(ret, last.sum, HEX32);
    return 0;
}

static bool has_known_sum(const struct db_migration *schema, unsigned level, const char *sum)
{
    const char *known = fsm_schema_known_sum(level);
    return known != NULL && level <= fsm_levels() &&
           schema[level - 1].sql == migrations_state[level - 1].sql && strcmp(known, sum) == 0;
}

static int compare_schema(struct db *db, const struct db_migration *schema, unsigned level,
                          struct errmsg *em)
{
    char seen[HEX32];
    char expected[HEX32];
    int rc = fsm_schema_sum(db, seen, em);
    if (rc != 0 || has_known_sum(schema, level, seen)) {
        return rc;
    }
    /* The migrations have the last word, because a future SQLite may store other text for them. */
    if ((rc = model_sum(schema, level, expected, em)) != 0) {
        return rc;
    }
    if (strcmp(expected, seen) != 0) {
        return errmsg_set(
            em, -ERR_CORRUPT,
            "snapshot: the schema does not match its schema level, so this copy of the "
            "cluster state is damaged");
    }
    return 0;
}

int fsm_level_check(uint64_t level, struct errmsg *em)
{
    if (level <= LEVEL_FACTORS || level >= LEVEL_29) {
        return 0;
    }
    return errmsg_set(em, -ERR_SCHEMA,
                      "schema level %llu was written by an unreleased build and is not supported: "
                      "upgrade the cluster to RAP 0.1.0 (c5a8116a) and restore a new backup",
                      (unsigned long long)level);
}

int fsm_schema_check(struct db *db, const struct db_migration *schema, unsigned *ret_level,
                     struct errmsg *em)
{
    int64_t level = 0;
    int64_t known = db_migrations_count(schema);
    int rc = db_version(db, &level);
    if (rc != 0 || level < FSM_LEVEL_FIRST) {
        return errmsg_set(
            em, -ERR_CORRUPT,
            "snapshot: the schema level is missing, so this copy of the cluster state is damaged");
    }
    if (level > known) {
        return errmsg_set(em, -ERR_SCHEMA,
                          "snapshot: the state has schema level %lld, but this version supports "
                          "only up to %lld; install the version that wrote the state",
                          (long long)level, (long long)known);
    }
    if ((rc = fsm_level_check((uint64_t)level, em)) != 0 ||
        (rc = compare_schema(db, schema, (unsigned)level, em)) != 0) {
        return rc;
    }
    *ret_level = (unsigned)level;
    return 0;
}

int fsm_schema_new(const struct db_migration *schema, struct db **ret, struct errmsg *em)
{
    return build_schema(schema, FSM_LEVEL_FIRST, ret, em);
}

int fsm_schema_raise(struct fsm_ctx *x, unsigned to, struct errmsg *em)
{
    int rc = 0;
    log_migrations(x->v->level, to);
    for (unsigned i = x->v->level; rc == 0 && i < to; i++) {
        rc = fsm_migrate(x->f, i, em);
    }
    return rc;
}
