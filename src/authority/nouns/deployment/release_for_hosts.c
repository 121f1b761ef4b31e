#include "authority/nouns/deployment/release_for_hosts.h"

#include "authority/nouns/deployment/release_check.h"
#include "pki/release.h"
#include "wire/component.h"

/* The version of a workload's release is COMPONENT@VERSION, at every level. */
#define IS_NODE_RELEASE "instr(version, '@') = 0"
#define ABOVE_FLOORS_OF(table) " AND number >= (SELECT coalesce(max(floor), 0) FROM " table " WHERE number <= ?1)"
#define RELEASES_FOR_HOSTS                                                                       \
    "SELECT id, signed FROM releases WHERE " IS_NODE_RELEASE " AND NOT blocked AND number <= ?1" \
    " AND number < ?2" ABOVE_FLOORS_OF("releases") ABOVE_FLOORS_OF("pruned_releases") " ORDER BY number DESC"

int release_for_hosts(struct fsm *f, uint64_t running, uint64_t below, struct buf *out)
{
    struct db *db = fsm_db(f);
    struct db_stmt *st = db_prepare(db, RELEASES_FOR_HOSTS);
    db_bind_int(st, (int64_t)running);
    db_bind_int(st, (int64_t)below);
    int rc = db_step(st);
    while (rc == 1 && release_signatures_check(db, db_col_text(st, "id")) != 0) {
        rc = db_step(st);
    }
    if (rc == 1) {
        const struct blob release = db_col_blob(st, "signed");
        buf_add(out, release.data, release.len);
    }
    db_done(st);
    if (rc == 0) {
        return -ERR_NOT_FOUND;
    }
    return rc == 1 ? out->err : rc;
}

int release_for_users(struct fsm *f, uint64_t running, size_t max,
                      void (*visit)(void *data, const struct release_manifest *m), void *data)
{
    struct db *db = fsm_db(f);
    struct db_stmt *st = db_prepare(
        db, "SELECT id, signed FROM releases WHERE component = '" COMPONENT_OF_CLIENTS "' AND NOT"
            " blocked AND component_number NOT IN (SELECT number FROM releases WHERE blocked UNION"
            " SELECT number FROM pruned_releases WHERE blocked)"
            " ORDER BY component_number > ?1, abs(component_number - ?1)");
    db_bind_int(st, (int64_t)running);
    struct release_manifest m;
    int rc = 0;
    while (max > 0 && (rc = db_step(st)) == 1) {
        if (release_signatures_check(db, db_col_text(st, "id")) == 0 &&
            release_read(db_col_blob(st, "signed"), NULL, &m, NULL) == 0) {
            visit(data, &m);
            max--;
        }
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static bool release_has_file(const struct release_manifest *m, struct blob sha256)
{
    struct mp_reader r;
    struct release_file f;
    mp_reader_init(&r, m->files.raw);
    for (uint32_t i = 0; i < m->files.count; i++) {
        if (msg_decode(&release_file_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &f) == 0 &&
            blob_equal(f.sha256, sha256)) {
            return true;
        }
    }
    return false;
}

bool release_blocks(struct fsm *f, const char *version, struct blob sha256)
{
    struct db *db = fsm_db(f);
    if (fsm_exists(fsm_select(db, "SELECT 1 FROM pruned_releases WHERE blocked AND version = ?",
                              version)) != 0) {
        return true;
    }
    struct db_stmt *st = db_prepare(
        db, "SELECT version, signed FROM releases WHERE blocked AND (" IS_NODE_RELEASE
            " OR version GLOB '" COMPONENT_OF_CLIENTS "@*')");
    struct release_manifest m;
    bool blocked = false;
    int rc = 0;
    while (!blocked && (rc = db_step(st)) == 1) {
        blocked = strcmp(db_col_text(st, "version"), version) == 0 ||
                  (release_read(db_col_blob(st, "signed"), NULL, &m, NULL) == 0 &&
                   release_has_file(&m, sha256));
    }
    db_done(st);
    return blocked || rc < 0;
}
