#include "authority/nouns/deployment/workload_consent.h"

#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/deployment/workload_data.h"
#include "authority/nouns/deployment/workload_release.h"
#include "base/text.h"
#include "wire/component.h"
#include "wire/said.h"

#define NODES_NAMED_MAX 3
#define LATEST "latest"

/* The release that a manifest names. A manifest without one has the name "" and the number 0. */
struct target {
    const char *workload_id;
    char workload[NAME_MAX_BYTES + 1];
    char release[NAME_MAX_BYTES + 1];
    int64_t number;
};

/* Rows of workload_data, summarized for a message. */
struct affected {
    size_t count;
    char nodes[NODES_NAMED_MAX * (NAME_MAX_BYTES + 2) + 32];
    char release[NAME_MAX_BYTES + 1]; /* of the first row */
};

static void release_of(struct blob manifest, char ret[NAME_MAX_BYTES + 1])
{
    struct blob name;
    text_copy(ret, NAME_MAX_BYTES + 1,
              said_plain(manifest, "release", &name) ? name : blob_str(""));
}

static const char *shown(const char *release)
{
    return release[0] == '\0' ? "a manifest without a release" : release;
}

static int read_target(struct fsm_ctx *x, const char *id, struct blob manifest, struct target *ret)
{
    *ret = (struct target){.workload_id = id};
    release_of(manifest, ret->release);
    int rc = fsm_one_text(fsm_select(x->db, "SELECT name FROM workloads WHERE id = ?", id),
                          ret->workload, sizeof ret->workload);
    if (rc >= 0) {
        rc = fsm_one_int(fsm_select(x->db,
                                    "SELECT component_number FROM releases WHERE version = ?",
                                    ret->release),
                         &ret->number);
    }
    return rc < 0 ? rc : 0;
}

/* Binds the workload as ?1, the release as ?2 and its number as ?3. */
static struct db_stmt *select_for(struct fsm_ctx *x, const char *sql, const struct target *t)
{
    struct db_stmt *st = fsm_select(x->db, sql, t->workload_id);
    db_bind_text(st, t->release);
    db_bind_int(st, t->number);
    return st;
}

/* The statement has the columns node_name and release_name. */
static void add_row(struct affected *a, struct db_stmt *row)
{
    const size_t len = strlen(a->nodes);
    if (a->count == 0) {
        text_copy(a->release, sizeof a->release, blob_str(db_col_text(row, "release_name")));
    }
    if (a->count < NODES_NAMED_MAX) {
        (void)snprintf(a->nodes + len, sizeof a->nodes - len, "%s%s", len == 0 ? "" : ", ",
                       db_col_text(row, "node_name"));
    }
    a->count++;
}

static void end_rows(struct affected *a)
{
    const size_t len = strlen(a->nodes);
    if (a->count > NODES_NAMED_MAX) {
        (void)snprintf(a->nodes + len, sizeof a->nodes - len, " and %zu more",
                       a->count - NODES_NAMED_MAX);
    }
}

static int audit_consent(struct fsm_ctx *x, const char *event, const struct target *t,
                         const struct affected *a)
{
    struct fsm_json j;
    const struct fsm_audit audit = {
        .event = event, .subject_type = "workload", .subject_id = t->workload_id};
    fsm_json_begin(&j);
    fsm_json_text(&j, "nodes", a->nodes);
    fsm_json_text(&j, "data_of", a->release);
    fsm_json_text(&j, "release", t->release);
    const int rc = fsm_audit_add(x, &audit, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* --- setting data aside --- */

#define COMPONENT(release) "substr(" release ", 1, instr(" release ", '@'))"
#define OTHER_COMPONENT \
    "(?2 <> '' AND d.release_name <> '' AND " COMPONENT("d.release_name") " <> " COMPONENT("?2") ")"
/* The data that the release ?2 would replace, except on nodes that restore a copy instead. ?4 and ?5 may select one
 * node and the data of one release. Only the node knows which data a manifest without a release has taken over. */
#define AT_STAKE                                                                                  \
    WORKLOAD_DATA_ROWS                                                                            \
    " AND d.copy_name = '' AND d.number > ?3 AND (d.oldest_number <= ?3 OR ?2 = '')"              \
    " AND NOT " OTHER_COMPONENT                                                                   \
    " AND d.node_id NOT IN (SELECT node_id FROM workload_data WHERE workload_id = ?1 AND"         \
    " copy_name <> '' AND consent_for = ?2) AND d.node_id = coalesce(?4, d.node_id) AND"          \
    " d.release_name = coalesce(?5, d.release_name)"

/* NULL selects all. */
struct scope {
    const char *node_id, *release;
};

static struct db_stmt *select_at_stake(struct fsm_ctx *x, const char *sql, const struct target *t,
                                       struct scope scope)
{
    struct db_stmt *st = select_for(x, sql, t);
    db_bind_text(st, scope.node_id);
    db_bind_text(st, scope.release);
    return st;
}

/* The numbers of releases follow the time of signing, so a lower number alone does not show an intent to go back. */
static int is_earlier_version(struct fsm_ctx *x, const struct target *t, const char *than)
{
    const int order = component_compare_versions(blob_str(t->release), blob_str(than));
    if (order != 0 || t->release[0] == '\0') {
        return order <= 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT 1 FROM workload_revisions WHERE workload_id = ? AND"
                                    " instr(manifest, '\"' || ? || '\"') > 0",
                                    t->workload_id);
    db_bind_text(st, t->release);
    return fsm_exists(st);
}

/* *ret_is_return: the target is an earlier version than each release that has this data. */
static int find_at_stake(struct fsm_ctx *x, const struct target *t, struct scope scope,
                         struct affected *ret, bool *ret_is_return)
{
    int rc = 0;
    *ret = (struct affected){.count = 0};
    *ret_is_return = true;
    struct db_stmt *st = select_at_stake(x,
                                         "SELECT n.name AS node_name, d.release_name" AT_STAKE
                                         " ORDER BY d.number DESC, n.name, n.id",
                                         t, scope);
    while (rc >= 0 && (rc = db_step(st)) == 1) {
        add_row(ret, st);
        rc = is_earlier_version(x, t, db_col_text(st, "release_name"));
        *ret_is_return = *ret_is_return && rc == 1;
    }
    db_done(st);
    end_rows(ret);
    return rc;
}

static int consent(struct fsm_ctx *x, const struct target *t, struct scope scope,
                   const struct affected *a)
{
    const int rc = db_run(select_at_stake(
        x,
        "UPDATE workload_data SET consent_for = ?2 WHERE workload_id = ?1 AND copy_name = '' AND"
        " node_id IN (SELECT d.node_id" AT_STAKE ")",
        t, scope));
    if (rc != 0) {
        return rc;
    }
    fsm_warn(
        x,
        "workload %s: the data of %s on %s will be set aside, and %s will start with the data from "
        "before the last migration; to put it back, apply %s or later with --restore-data "
        "latest",
        t->workload, shown(a->release), a->nodes, shown(t->release), shown(a->release));
    return audit_consent(x, "workload_data_rollback_allowed", t, a);
}

/* --- restoring copies --- */

/* The copy named ?4, or the newest one of each node. */
#define SELECTED_COPIES                                                                           \
    WORKLOAD_DATA_ROWS                                                                            \
    " AND d.copy_name <> '' AND d.copy_name = iif(?4 <> '" LATEST "', ?4, (SELECT copy_name FROM" \
    " workload_data WHERE workload_id = ?1 AND node_id = d.node_id ORDER BY CAST(copy_name AS"    \
    " INTEGER) DESC, copy_name LIMIT 1))"

static int check_copy(struct fsm_ctx *x, const struct target *t, struct db_stmt *row)
{
    const char *copy = db_col_text(row, "copy_name"), *node = db_col_text(row, "node_name");
    const char *release = db_col_text(row, "release_name");
    if (db_col_is_null(row, "number")) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_copy_unlabelled),
                          "the version of copy %s on %s is unknown, so it must be restored by hand",
                          copy, node);
    }
    if (db_col_int(row, "fits") == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_copy_too_new),
                          "%s cannot use copy %s on %s; apply %s or a later release",
                          shown(t->release), copy, node, shown(release));
    }
    return 0;
}

/* `latest` must not put an old copy in the place of data that the user wants to keep. */
static int check_latest(struct fsm_ctx *x, const struct affected *copies, struct db_stmt *row)
{
    const char *node = db_col_text(row, "node_name"), *release = db_col_text(row, "release_name");
    if (db_col_int(row, "awaits_copy") != 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_copy_not_reported),
                          "%s has consent to set its data aside, but has not reported that copy; "
                          "try again later, or specify a copy by its name",
                          node);
    }
    if (strcmp(release, copies->release) != 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_copy_ambiguous),
                          "the newest copy on %s has the data of %s, and another node's has that "
                          "of %s; specify one copy at a time by its name",
                          node, shown(release), shown(copies->release));
    }
    return 0;
}

static int find_copies(struct fsm_ctx *x, const struct target *t, const char *selector,
                       struct affected *ret)
{
    int rc = 0;
    *ret = (struct affected){.count = 0};
    struct db_stmt *st = select_for(
        x,
        "SELECT n.name AS node_name, d.copy_name, d.release_name, d.number, d.number = 0 OR"
        " (d.number <= ?3 AND NOT " OTHER_COMPONENT ") AS fits, d.node_id IN (SELECT node_id FROM"
        " workload_data WHERE workload_id = ?1 AND copy_name = '' AND consent_for IS NOT NULL) AS"
        " awaits_copy" SELECTED_COPIES " ORDER BY n.name, n.id",
        t);
    db_bind_text(st, selector);
    while (rc == 0 && (rc = db_step(st)) == 1) {
        add_row(ret, st);
        rc = check_copy(x, t, st);
        if (rc == 0 && strcmp(selector, LATEST) == 0) {
            rc = check_latest(x, ret, st);
        }
    }
    db_done(st);
    end_rows(ret);
    return rc;
}

static int restore_copies(struct fsm_ctx *x, const struct target *t, struct blob wanted)
{
    /* The restart also reaches a workload that has finished, or whose update has failed. */
    static const char *const steps[] = {
        "INSERT INTO workload_node_starts (node_id, workload_id, cluster_id, starts) SELECT"
        " d.node_id, ?1, d.cluster_id, 1" SELECTED_COPIES
        " ON CONFLICT (node_id, workload_id) DO UPDATE SET starts = starts + 1",
        "UPDATE workload_data SET consent_for = iif((node_id, copy_name) IN (SELECT d.node_id,"
        " d.copy_name" SELECTED_COPIES "), ?2, NULL) WHERE workload_id = ?1 AND node_id IN (SELECT"
        " d.node_id" SELECTED_COPIES ")"};
    char selector[WORKLOAD_COPY_NAME_MAX + 1];
    struct affected copies;
    text_copy(selector, sizeof selector, wanted);
    int rc = find_copies(x, t, selector, &copies);
    if (rc == 0 && copies.count == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(workload_copy_not_found),
                          "no node has reported such a copy of the workload's data: see `rap "
                          "workload show NAME`");
    }
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(steps); i++) {
        struct db_stmt *st = select_for(x, steps[i], t);
        db_bind_text(st, selector);
        rc = db_run(st);
    }
    if (rc != 0) {
        return rc;
    }
    fsm_warn(x,
             "workload %s: the data of %s on %s will be restored, and the data in use there will "
             "be set aside; "
             "restoring a copy of another version also deletes the backup from before the last "
             "migration",
             t->workload, shown(copies.release), copies.nodes);
    return audit_consent(x, "workload_data_restore_requested", t, &copies);
}

/* --- the commands --- */

int workload_changes_release(struct fsm_ctx *x, const char *id, struct blob manifest, bool *ret)
{
    char wanted[NAME_MAX_BYTES + 1], release[NAME_MAX_BYTES + 1];
    int rc;
    release_of(manifest, wanted);
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT manifest FROM workloads WHERE id = ?1 UNION ALL SELECT"
                                    " manifest FROM rollouts WHERE workload_id = ?1 AND status IN"
                                    " (" ROLLOUT_OPEN ")",
                                    id);
    *ret = false;
    while ((rc = db_step(st)) == 1) {
        release_of(blob_str(db_col_text(st, "manifest")), release);
        *ret = *ret || strcmp(release, wanted) != 0;
    }
    db_done(st);
    return rc;
}

/* A manifest without a release takes over the data as it is, unless the first release has replaced that manifest. */
static int takes_over_data(struct fsm_ctx *x, const struct target *t,
                           const struct workload_apply *b)
{
    if (t->release[0] != '\0' || b->allow_data_rollback) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "SELECT 1 FROM workload_revisions WHERE workload_id = ? AND manifest = ?",
        t->workload_id);
    db_bind_opt(st, b->manifest);
    const int rc = fsm_exists(st);
    return rc < 0 ? rc : rc == 0;
}

static int check_rollback(struct fsm_ctx *x, const struct target *t, const struct workload_apply *b,
                          struct workload_intent intent)
{
    const struct scope all = {NULL, NULL};
    struct affected data;
    bool is_return = false;
    int rc = takes_over_data(x, t, b);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    rc = find_at_stake(x, t, all, &data, &is_return);
    if (rc != 0 || data.count == 0) {
        return rc;
    }
    if (b->allow_data_rollback || (intent.changes_release && is_return && !intent.is_revert)) {
        return consent(x, t, all, &data);
    }
    if (!intent.changes_release) {
        fsm_warn(
            x,
            "workload %s: the data of %s on %s is newer than %s; without an earlier consent or "
            "--allow-data-rollback, the data and its release are kept",
            t->workload, shown(data.release), data.nodes, shown(t->release));
        return 0;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(workload_data_rollback_not_allowed),
                      "this change would set aside the data of %s on %s, because %s %s. Use "
                      "--allow-data-rollback to return to the data from before the last migration",
                      shown(data.release), data.nodes, shown(t->release),
                      is_return ? "is older" : "has a lower release number (signing time)");
}

static int forget_other_consents(struct fsm_ctx *x, const struct target *t)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE workload_data SET consent_for = NULL WHERE workload_id = ? AND consent_for <> ?",
        t->workload_id);
    db_bind_text(st, t->release);
    return db_run(st);
}

/* A node deletes its backup when the workload leaves it, and reports again when the workload returns. */
static int forget_other_nodes(struct fsm_ctx *x, const char *id)
{
    return db_run(fsm_select(x->db,
                             "DELETE FROM workload_data WHERE workload_id = ?1 AND copy_name = ''"
                             " AND node_id NOT IN (SELECT id FROM (" FSM_SQL_WORKLOAD_NODES "))",
                             id));
}

int workload_consent_apply(struct fsm_ctx *x, const char *id, const struct workload_apply *b,
                           struct workload_intent intent)
{
    struct target t;
    bool migrates = false;
    if (x->v->level < LEVEL_WORKLOAD_DATA) {
        return 0;
    }
    if (b->rollout && b->restore_data.len > 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(workload_restore_in_rollout),
                          "a rollout cannot undo --restore-data; apply the manifest without "
                          "--rollout, and specify a copy by its name to restore one node");
    }
    int rc = read_target(x, id, b->manifest, &t);
    if (rc == 0) {
        rc = forget_other_nodes(x, id);
    }
    if (rc == 0 && b->restore_data.len > 0) {
        rc = restore_copies(x, &t, b->restore_data);
    }
    if (rc == 0) {
        rc = forget_other_consents(x, &t);
    }
    if (rc == 0) {
        rc = workload_release_warn_commands(x, t.workload, b->manifest, &migrates);
    }
    if (rc == 0 && b->rollout && migrates) {
        fsm_warn(x,
                 "workload %s: a node on which %s fails during the rollout sets aside the data "
                 "written since the migration",
                 t.workload, shown(t.release));
    }
    return rc != 0 ? rc : check_rollback(x, &t, b, intent);
}

int workload_consent_return(struct fsm_ctx *x, const char *id, const char *node_id,
                            struct blob from, struct blob to)
{
    char release[NAME_MAX_BYTES + 1];
    const struct scope scope = {.node_id = node_id, .release = release};
    struct target t;
    struct affected data;
    bool is_return = false;
    if (x->v->level < LEVEL_WORKLOAD_DATA) {
        return 0;
    }
    release_of(from, release);
    int rc = read_target(x, id, to, &t);
    if (rc != 0 || strcmp(release, t.release) == 0) {
        return rc;
    }
    rc = find_at_stake(x, &t, scope, &data, &is_return);
    return rc != 0 || data.count == 0 ? rc : consent(x, &t, scope, &data);
}

int workload_consent_new_epoch(struct fsm_ctx *x)
{
    if (x->v->level < LEVEL_WORKLOAD_DATA) {
        return 0;
    }
    return db_run(db_prepare(
        x->db, "UPDATE workload_data SET consent_for = NULL WHERE consent_for IS NOT NULL"));
}
