#include "authority/nouns/deployment/workload_history.h"

#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/deployment/workload_batch.h"
#include "authority/state/command.h"
#include "wire/workload_diff.h"

static int insert_revision(struct fsm_ctx *x, const char *id, int64_t revision, const char *cause,
                           struct blob changed)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO workload_revisions (workload_id, revision, cluster_id, manifest,"
               " places, changed, cause, applied_by, created_at) SELECT id, ?2, cluster_id,"
               " manifest, places, ?3, ?4, applied_by, updated_at FROM (" FSM_SQL_WORKLOAD
               ") WHERE id = ?1");
    db_bind_text(st, id);
    db_bind_int(st, revision);
    db_bind_opt(st, changed);
    db_bind_text(st, cause);
    return db_run(st);
}

int workload_history_begin(struct fsm_ctx *x, const char *id)
{
    if (x->v->level < LEVEL_WORKLOAD_HISTORY) {
        return 0;
    }
    const int rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM workload_revisions WHERE workload_id = ?", id));
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    return insert_revision(x, id, 1, "upgrade", blob_of(NULL, 0));
}

static void add_field(void *data, const struct workload_change *change)
{
    struct buf *fields = data;
    buf_addf(fields, "%s%s", fields->len == 0 ? "" : ", ", change->field);
}

int workload_history_add(struct fsm_ctx *x, const char *id, const char *cause, bool moved)
{
    if (x->v->level < LEVEL_WORKLOAD_HISTORY) {
        return 0;
    }
    struct buf changed;
    int64_t last = 0;
    bool same = false;
    buf_init(&changed, (size_t)4 * WORKLOAD_MANIFEST_MAX);
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT r.revision, r.manifest AS old, w.manifest AS new FROM workload_revisions r JOIN"
        " workloads w ON w.id = r.workload_id WHERE w.id = ? ORDER BY r.revision DESC LIMIT 1",
        id);
    int rc = db_step(st);
    if (rc == 1) {
        const struct blob old = blob_str(db_col_text(st, "old"));
        const struct blob new = blob_str(db_col_text(st, "new"));
        last = db_col_int(st, "revision");
        same = !moved && blob_equal(old, new);
        workload_diff(old, new, &changed, add_field);
        if (moved) {
            add_field(&changed, &(struct workload_change){.field = "placement"});
        }
    }
    db_done(st);
    if (rc >= 0) {
        rc = same ? 0 : insert_revision(x, id, last + 1, cause, buf_blob(&changed));
    }
    buf_fini(&changed);
    if (rc != 0 || same) {
        return rc;
    }
    st = fsm_select(x->db, "DELETE FROM workload_revisions WHERE workload_id = ? AND revision <= ?",
                    id);
    db_bind_int(st, last + 1 - WORKLOAD_REVISIONS_KEPT);
    return db_run(st);
}

/* --- revert --- */

/* While a rollout is unfinished, "the previous revision" could mean the current one or the one before it. */
static int check_no_rollout(struct fsm_ctx *x, const char *id)
{
    const int rc = fsm_exists(fsm_select(x->db,
                                         "SELECT 1 FROM rollouts WHERE workload_id = ? AND restart"
                                         " IS NULL AND status IN (" ROLLOUT_OPEN ", 'unapproved')",
                                         id));
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_revert_during_rollout),
                      "a rollout of the workload is unfinished; end it with `rap rollout back "
                      "--workload NAME`, or select a revision with --to");
}

struct revision {
    int64_t number;
    char *name, *manifest, *places;
};

static int find_revision(struct fsm_ctx *x, const char *id, uint64_t wanted, struct revision *ret)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT r.revision, w.name, r.manifest, r.places FROM workload_revisions r JOIN workloads"
        " w ON w.id = r.workload_id WHERE w.id = ?1 AND r.revision = iif(?2 <> 0, ?2, (SELECT"
        " max(revision) - 1 FROM workload_revisions WHERE workload_id = ?1))",
        id);
    db_bind_int(st, (int64_t)wanted);
    const int rc = db_step(st);
    if (rc == 1) {
        *ret = (struct revision){.number = db_col_int(st, "revision"),
                                 .name = xstrdup(db_col_text(st, "name")),
                                 .manifest = xstrdup(db_col_text(st, "manifest")),
                                 .places = xstrdup(db_col_text(st, "places"))};
    }
    db_done(st);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(workload_revision_not_found),
                      "the workload has no %s revision: see `rap workload history NAME`",
                      wanted == 0 ? "previous" : "such");
}

static int apply_revision(struct fsm_ctx *x, const struct workload_revert *b,
                          const struct revision *r)
{
    char id[UUID_TEXT_MAX], number[24], prefix[64];
    struct workload_apply apply = {.workload_id = b->workload_id,
                                   .name = blob_str(r->name),
                                   .manifest = blob_str(r->manifest),
                                   .allow_data_rollback = b->allow_data_rollback,
                                   .restore_data = b->restore_data};
    struct buf places;
    (void)snprintf(number, sizeof number, "%lld", (long long)r->number);
    (void)snprintf(prefix, sizeof prefix, "cannot revert to revision %s", number);
    int rc = fsm_audit_simple(x, "workload_reverted", "workload", fsm_id(&b->workload_id, id),
                              "revision", blob_str(number));
    if (rc != 0) {
        return rc;
    }
    if (workload_placement_read(blob_str(r->places), &places, &apply.nodes)) {
        rc = workload_apply_one(x, &apply, "revert");
    } else {
        rc = fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_revision_unplaced),
                        "the revision has no placement");
    }
    buf_fini(&places);
    return workload_prefix_refusal(x, rc, prefix);
}

COMMAND(workload_revert, IN_CLUSTER, WIDENS,
        .asked = {
            ASKED(workload_revert, workload, revert, AT(workload_id, workloads),
                  NUMBER(revision, "revision"),
                  FLAG(allow_data_rollback, "allow_data_rollback", .since = LEVEL_WORKLOAD_DATA),
                  TEXT(restore_data, "restore_data", .since = LEVEL_WORKLOAD_DATA))});
int fsm_workload_revert(struct fsm_ctx *x, const struct workload_revert *b)
{
    char id[UUID_TEXT_MAX];
    struct revision r = {.number = 0};
    int rc = workload_must_exist(x, fsm_id(&b->workload_id, id));
    if (rc == 0 && b->revision == 0) {
        rc = check_no_rollout(x, id);
    }
    if (rc == 0) {
        rc = find_revision(x, id, b->revision, &r);
    }
    if (r.name != NULL) {
        rc = apply_revision(x, b, &r);
    }
    free(r.name);
    free(r.manifest);
    free(r.places);
    return rc;
}

/* --- the query --- */

static int list_revisions(struct db *db, const struct query_args *args, struct mp_writer *w,
                          struct errmsg *em)
{
    char id[QUERY_FOUND_MAX];
    const int rc = query_find(db, &rows_workloads.find, args->id == NULL ? "" : args->id, id, em);
    if (rc != 0) {
        return rc;
    }
    const struct query_page page = {.limit = WORKLOAD_REVISIONS_KEPT, .cursor_column = "revision"};
    struct db_stmt *st = fsm_select(
        db,
        "SELECT r.revision, w.name AS workload_name, r.created_at, r.applied_by, r.cause,"
        " r.changed, r.places, r.manifest FROM workload_revisions r JOIN workloads w ON w.id ="
        " r.workload_id WHERE w.id = ? ORDER BY r.revision DESC",
        id);
    return query_put_page(&page, st, w, em);
}

ROWS(workload_revisions, .query = {{.run = list_revisions}});
