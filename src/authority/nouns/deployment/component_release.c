#include "authority/nouns/deployment/component_release.h"

#include "pki/release.h"
#include "wire/component.h"

#define QUOTED_VERSION "'\"' || r.version || '\"'"
/* A stored manifest has the name of its release without escapes (workload_release.c). */
#define IS_UNUSED                                                                                \
    "r.component IS NOT NULL AND r.channel IS NULL AND NOT EXISTS (SELECT 1 FROM workloads w"    \
    " WHERE instr(w.manifest, " QUOTED_VERSION ") > 0) AND NOT EXISTS (SELECT 1 FROM rollouts o" \
    " WHERE o.status <> 'ended' AND (instr(o.manifest, " QUOTED_VERSION ") > 0 OR"               \
    " instr(o.manifest_before, " QUOTED_VERSION ") > 0))"
/* Such a release is kept for `rap workload revert`, until the limit of archives is reached. */
#define IN_HISTORY \
    "EXISTS (SELECT 1 FROM workload_revisions v WHERE instr(v.manifest, " QUOTED_VERSION ") > 0)"

bool component_release_is(const struct fsm_ctx *x, const struct release_manifest *m)
{
    return x->v->level >= LEVEL_COMPONENT_RELEASES &&
           !blob_equal(m->component, blob_str(RELEASE_OF_NODE));
}

static int count_files(struct fsm_ctx *x, bool components_only, int64_t *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT coalesce(sum(json_array_length(systems)), 0)"
                                           " FROM releases WHERE component IS NOT NULL OR NOT ?");
    db_bind_int(st, components_only);
    const int rc = fsm_one_int(st, ret);
    return rc < 0 ? rc : 0;
}

int release_check_file_count(struct fsm_ctx *x, const struct release_manifest *m)
{
    int64_t files = 0;
    if (x->v->level < LEVEL_COMPONENT_RELEASES) {
        return 0;
    }
    const int rc = count_files(x, false, &files);
    if (rc != 0 || files + m->files.count <= (int64_t)RELEASES_MAX * RELEASE_FILES_MAX) {
        return rc;
    }
    return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(release_file_limit_reached),
                      "the releases of a cluster are limited to %d files in total",
                      RELEASES_MAX * RELEASE_FILES_MAX);
}

/* Deletes the releases that the statement selects. A block outlives its release. */
static int prune(struct fsm_ctx *x, struct db_stmt *ids, bool *ret_any)
{
    static const char *const steps[] = {
        "INSERT INTO pruned_releases (number, cluster_id, version, floor, blocked) SELECT number,"
        " cluster_id, version, 0, 1 FROM releases WHERE id = ? AND blocked",
        "DELETE FROM releases WHERE id = ?"};
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        for (size_t k = 0; rc == 0 && k < ARRAY_SIZE(steps); k++) {
            rc = db_run(fsm_select(x->db, steps[k], all.id[i]));
        }
    }
    *ret_any = all.count > 0;
    node_ids_fini(&all);
    return rc;
}

static int refuse_archive_limit(struct fsm_ctx *x)
{
    return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(component_archive_limit_reached),
                      "the limit of %d archives is reached, and each of them is used by a "
                      "workload or is in a channel",
                      COMPONENT_FILES_MAX);
}

static int make_room(struct fsm_ctx *x, const struct release_manifest *m)
{
    int64_t files = 0;
    bool pruned = false;
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM releases r WHERE r.component = ? AND"
                                           " " IS_UNUSED " AND NOT " IN_HISTORY
                                           " ORDER BY number LIMIT -1 OFFSET ?");
    db_bind_opt(st, m->component);
    db_bind_int(st, COMPONENT_UNUSED_KEPT - 1);
    int rc = prune(x, st, &pruned);
    while (rc == 0) {
        rc = count_files(x, true, &files);
        if (rc != 0 || files + m->files.count <= COMPONENT_FILES_MAX) {
            break;
        }
        rc = prune(x,
                   db_prepare(x->db, "SELECT id FROM releases r WHERE " IS_UNUSED
                                     " ORDER BY " IN_HISTORY ", number DESC LIMIT 1"),
                   &pruned);
        if (rc == 0 && !pruned) {
            return refuse_archive_limit(x);
        }
    }
    return rc != 0 ? rc : release_check_file_count(x, m);
}

/* From level 31, a client release may gain files for more systems. No node runs such a release. */
static int check_extension(struct fsm_ctx *x, const char *name, const struct release_manifest *m,
                           bool extends, uint32_t had_files)
{
    int64_t files = 0;
    if (x->v->level < LEVEL_31 || !release_is_of_clients(m) || !extends) {
        return fsm_refuse(x, -ERR_EXISTS, WHY_NEW(component_release_already_exists),
                          "release %s already exists and cannot be changed", name);
    }
    const struct release_manifest added = {.files.count = m->files.count - had_files};
    const int rc = count_files(x, true, &files);
    if (rc != 0) {
        return rc;
    }
    return files + added.files.count > COMPONENT_FILES_MAX ? refuse_archive_limit(x)
                                                           : release_check_file_count(x, &added);
}

/* 1: the cluster had this release, which is now replaced. 0: the name is free. */
static int replace_stored(struct fsm_ctx *x, const char *name, struct blob release,
                          struct blob systems, char ret_id[UUID_TEXT_MAX])
{
    struct signed_release stored;
    struct signed_release given;
    struct release_manifest old = {.number = 0};
    struct release_manifest m = {.number = 0};
    bool same = false;
    bool extends = false;
    struct db_stmt *st = fsm_select(x->db, "SELECT id, signed FROM releases WHERE version = ?",
                                    name);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret_id, UUID_TEXT_MAX, "%s", db_col_text(st, "id"));
        if (release_read(db_col_blob(st, "signed"), &stored, &old, NULL) == 0 &&
            release_read(release, &given, &m, NULL) == 0) {
            same = blob_equal(stored.manifest, given.manifest);
            extends = release_extends(&m, &old);
        }
    }
    db_done(st);
    if (rc != 1) {
        return rc;
    }
    rc = same ? 0 : check_extension(x, name, &m, extends, old.files.count);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "UPDATE releases SET signed = ?, systems = ? WHERE id = ?");
    db_bind_blob(st, release);
    db_bind_opt(st, systems);
    db_bind_text(st, ret_id);
    rc = db_run(st);
    return rc != 0 ? rc : 1;
}

/* Nodes order the releases of a component by their numbers. */
static int check_number(struct fsm_ctx *x, const struct release_manifest *m)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM releases WHERE component = ? AND component_number = ?");
    db_bind_opt(st, m->component);
    db_bind_int(st, (int64_t)m->number);
    const int rc = fsm_exists(st);
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(x, -ERR_EXISTS, WHY_NEW(component_release_number_taken),
                      "another release of the component has the number %llu",
                      (unsigned long long)m->number);
}

static int insert(struct fsm_ctx *x, const struct release_add *b, const struct release_manifest *m,
                  const char *name, struct blob systems)
{
    char id[UUID_TEXT_MAX];
    int rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM pruned_releases WHERE blocked AND version = ?", name));
    if (rc == 1) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(component_release_was_blocked),
                          "release %s was blocked and cannot be added again", name);
    }
    if (rc == 0) {
        rc = check_number(x, m);
    }
    if (rc == 0) {
        rc = make_room(x, m);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO releases (id, cluster_id, version, number, floor, systems, signed,"
               " blocked, created_at, component, component_number) VALUES (?, ?, ?, (SELECT"
               " min(number) - 1 FROM (SELECT 0 AS number UNION ALL SELECT number FROM releases"
               " UNION ALL SELECT number FROM pruned_releases)), 0, ?, ?, 0, ?, ?, ?)");
    db_bind_text(st, fsm_id(&b->release_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, name);
    db_bind_opt(st, systems);
    db_bind_blob(st, b->release);
    db_bind_int(st, x->now_ms);
    db_bind_opt(st, m->component);
    db_bind_int(st, (int64_t)m->number);
    return db_run(st);
}

static int store_commands(struct fsm_ctx *x, const char *id, const struct release_manifest *m)
{
    struct blob commands[COMPONENT_COMMANDS];
    CHECK(component_commands_read(m->migrations, commands));
    char *preflight = component_command_text(commands[COMMAND_PREFLIGHT]);
    char *migrate = component_command_text(commands[COMMAND_MIGRATE]);
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE releases SET preflight_command = ?, migrate_command = ? WHERE id = ?");
    db_bind_opt(st, blob_str(preflight == NULL ? "" : preflight));
    db_bind_opt(st, blob_str(migrate == NULL ? "" : migrate));
    db_bind_text(st, id);
    const int rc = db_run(st);
    free(preflight);
    free(migrate);
    return rc;
}

int component_release_add(struct fsm_ctx *x, const struct release_add *b,
                          const struct release_manifest *m, struct blob systems,
                          char ret_id[UUID_TEXT_MAX])
{
    char name[NAME_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    const bool has_commands = m->migrations.count > 0;
    int rc = release_check_component(m, name, &em);
    if (rc == 0 && has_commands && x->v->level < LEVEL_SIGNED_COMMANDS) {
        rc = errmsg_set(&em, -ERR_INVALID,
                        "a release with --migrate or --preflight requires schema level %d: upgrade "
                        "all authorities first",
                        LEVEL_SIGNED_COMMANDS);
    }
    if (rc != 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(component_release_invalid), "%s", em.text);
    }
    rc = replace_stored(x, name, b->release, systems, ret_id);
    if (rc == 0) {
        (void)fsm_id(&b->release_id, ret_id);
        rc = insert(x, b, m, name, systems);
    }
    if (rc == 0 && has_commands) {
        rc = store_commands(x, ret_id, m);
    }
    if (rc < 0) {
        return rc;
    }
    return fsm_audit_simple(x, "release_added", "release", ret_id, "version", blob_str(name));
}

/* ret is "" for a release of the node's program. */
static int find_component(struct fsm_ctx *x, const char *id, char ret[NAME_MAX_BYTES + 1])
{
    ret[0] = '\0';
    if (x->v->level < LEVEL_COMPONENT_RELEASES) {
        return 0;
    }
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT coalesce(component, '') FROM releases WHERE id = ?", id), ret,
        NAME_MAX_BYTES + 1);
    return rc < 0 ? rc : 0;
}

int component_release_channel(struct fsm_ctx *x, const char *id, struct blob channel,
                              char ret[2 * NAME_MAX_BYTES])
{
    char component[NAME_MAX_BYTES + 1];
    const int rc = find_component(x, id, component);
    (void)snprintf(ret, (size_t)2 * NAME_MAX_BYTES, "%s%s%.*s", component,
                   component[0] == '\0' ? "" : "@", (int)channel.len, (const char *)channel.data);
    return rc;
}

int component_release_refuse(struct fsm_ctx *x, const char *id)
{
    char component[NAME_MAX_BYTES + 1];
    const int rc = find_component(x, id, component);
    if (rc != 0 || component[0] == '\0') {
        return rc;
    }
    return fsm_refuse(x, -ERR_INVALID, WHY_NEW(release_is_of_component),
                      "the release belongs to component %s and is not a node program; name the "
                      "release in a manifest, and run `rap workload apply FILE --rollout`",
                      component);
}

int component_release_halt_rollouts(struct fsm_ctx *x, const char *id)
{
    if (x->v->level < LEVEL_COMPONENT_RELEASES) {
        return 0;
    }
    return db_run(fsm_select(
        x->db,
        "UPDATE rollouts SET status = 'halted', detail = 'the release is blocked' WHERE NOT back"
        " AND status IN ('running', 'paused') AND EXISTS (SELECT 1 FROM releases r WHERE r.id = ?"
        " AND r.component IS NOT NULL AND instr(rollouts.manifest, " QUOTED_VERSION ") > 0)",
        id));
}
