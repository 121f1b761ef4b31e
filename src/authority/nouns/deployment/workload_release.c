#include "authority/nouns/deployment/workload_release.h"

#include "authority/nouns/deployment/rollout.h"
#include "authority/state/fsm_person.h"
#include "base/text.h"
#include "wire/component.h"
#include "wire/said.h"

static bool runs_only_signed_programs(const struct fsm_ctx *x, struct blob manifest)
{
    return component_manifest_is_signed(manifest) &&
           (x->v->level < LEVEL_SIGNED_COMMANDS ||
            component_command_is_in_release(manifest, "preflight"));
}

static int check_policy(struct fsm_ctx *x, struct blob manifest)
{
    if (runs_only_signed_programs(x, manifest)) {
        return 0;
    }
    const int rc = fsm_exists(
        db_prepare(x->db, "SELECT 1 FROM clusters WHERE workload_policy = 'signed'"));
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(x, -ERR_DENIED, WHY_NEW(workload_not_signed),
                      "this cluster runs only signed workloads: the manifest needs `release` with "
                      "commands that begin with ./, or an `image` with an @sha256: digest");
}

static int find_version(struct fsm_ctx *x, const char *reference, char ret[NAME_MAX_BYTES + 1])
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT version, blocked FROM releases WHERE component IS NOT"
                                    " NULL AND (version = ?1 OR channel = ?1)",
                                    reference);
    const int rc = db_step(st);
    const bool blocked = rc == 1 && db_col_int(st, "blocked") != 0;
    if (rc == 1) {
        (void)snprintf(ret, NAME_MAX_BYTES + 1, "%s", db_col_text(st, "version"));
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(workload_release_not_found),
                          "release %s does not exist: see `rap release list`", reference);
    }
    if (blocked) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(workload_release_blocked),
                          "release %s is blocked", ret);
    }
    return rc < 0 ? rc : 0;
}

int workload_release_resolve(struct fsm_ctx *x, struct blob manifest, struct buf *out)
{
    char reference[NAME_MAX_BYTES + 1];
    char version[NAME_MAX_BYTES + 1] = "";
    struct blob value;
    int rc = x->v->level < LEVEL_COMPONENT_RELEASES ? 0 : check_policy(x, manifest);
    if (rc != 0) {
        return rc;
    }
    const enum said_type type = said_member(manifest, "release", &value);
    if (x->v->level < LEVEL_COMPONENT_RELEASES || type != SAID_STRING) {
        buf_add(out, manifest.data, manifest.len);
        return 0;
    }
    if (!said_plain(manifest, "release", &value) || !component_reference_is_valid(value)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(workload_release_invalid),
                          "release must be COMPONENT@VERSION, written without escapes");
    }
    text_copy(reference, sizeof reference, value);
    rc = find_version(x, reference, version);
    if (rc != 0) {
        return rc;
    }
    const size_t before = (size_t)(value.data - manifest.data);
    const size_t after = manifest.len - before - value.len;
    if (before + strlen(version) + after > WORKLOAD_MANIFEST_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(workload_manifest_too_large),
                          "with release %s, the manifest exceeds %d bytes", version,
                          WORKLOAD_MANIFEST_MAX);
    }
    buf_add(out, manifest.data, before);
    buf_add_str(out, version);
    buf_add(out, value.data + value.len, after);
    return 0;
}

static int refuse_unsigned_workloads(struct fsm_ctx *x)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT name, manifest FROM workloads UNION ALL SELECT w.name, o.manifest FROM"
               " rollouts o JOIN workloads w ON w.id = o.workload_id WHERE o.status IN"
               " (" ROLLOUT_OPEN ", 'unapproved') ORDER BY 1, 2");
    int rc = 0;
    while ((rc = db_step(st)) == 1) {
        if (!runs_only_signed_programs(x, blob_str(db_col_text(st, "manifest")))) {
            rc = fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(unsigned_workload_exists),
                            "workload %s is not signed; give the workload a `release` or an image "
                            "digest, or delete the workload",
                            db_col_text(st, "name"));
            break;
        }
    }
    db_done(st);
    return rc;
}

int workload_policy_set(struct fsm_ctx *x, struct blob policy)
{
    const bool is_signed = blob_equal(policy, blob_str("signed"));
    if (!is_signed && !blob_equal(policy, blob_str("any"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(workload_policy_invalid),
                          "--workloads must be any or signed");
    }
    /* The policy restricts the platform administrators, so they cannot change it. */
    int rc = x->person.id[0] == '\0' ? 0 : fsm_person_needs(x, RIGHT_OWNER, blob_of(NULL, 0));
    if (rc == 0 && is_signed) {
        rc = refuse_unsigned_workloads(x);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE clusters SET workload_policy = ?");
    db_bind_opt(st, policy);
    rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return fsm_audit_simple(x, "workload_policy_changed", "cluster", x->cluster_id, "workloads",
                            policy);
}

int workload_release_warn_commands(struct fsm_ctx *x, const char *workload, struct blob manifest,
                                   bool *ret_migrates)
{
    static const char *const columns[COMPONENT_COMMANDS] = {
        [COMMAND_PREFLIGHT] = "preflight_command", [COMMAND_MIGRATE] = "migrate_command"};
    struct blob name;
    struct blob value;
    *ret_migrates = said_member(manifest, "migrate", &value) != SAID_ABSENT;
    if (!said_plain(manifest, "release", &name)) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT version, preflight_command, migrate_command FROM releases WHERE version = ?");
    db_bind_opt(st, name);
    const int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < COMPONENT_COMMANDS; i++) {
        const bool is_signed = db_col_text(st, columns[i])[0] != '\0';
        *ret_migrates = *ret_migrates || (is_signed && i == COMMAND_MIGRATE);
        if (is_signed && said_member(manifest, component_command_names[i], &value) != SAID_ABSENT) {
            fsm_warn(x,
                     "workload %s: `%s` of the manifest is ignored, because release %s signs its "
                     "own command",
                     workload, component_command_names[i], db_col_text(st, "version"));
        }
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int workload_release_find(struct db *db, struct blob manifest, struct buf *out, bool *ret_blocked)
{
    struct blob name;
    if (!said_plain(manifest, "release", &name)) {
        return 0;
    }
    /* Below level 30 no row has a negative number. */
    struct db_stmt *st = db_prepare(
        db, "SELECT signed, blocked FROM releases WHERE version = ? AND number < 0");
    db_bind_opt(st, name);
    const int rc = db_step(st);
    if (rc == 1) {
        const struct blob release = db_col_blob(st, "signed");
        buf_add(out, release.data, release.len);
        *ret_blocked = db_col_int(st, "blocked") != 0;
    }
    db_done(st);
    return rc;
}
