/* Workloads: programs that people have nodes run. A node is told of those whose places it is one of (cut_workload.c),
 * and of no others. How they are there is not state: nodes report it (node_api/work_live.h). */
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/membership/place.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/deployment/workload_consent.h"
#include "authority/nouns/deployment/workload_history.h"
#include "authority/nouns/deployment/workload_release.h"

#include "authority/state/command.h"
#include "authority/nouns/references.h"
#include "authority/state/query_list.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/workload_canonical.h"
#include "wire/workload_spec.h"

int fsm_workload_place_config(struct fsm_ctx *x, const char *kind, const char *ref)
{
    if (strcmp(kind, "node") == 0) {
        return fsm_node_config(x, ref);
    }
    return fsm_nodes_config(x, place_nodes(x->db, kind, ref));
}

int fsm_workload_config(struct fsm_ctx *x, const char *workload_id)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT n.id AS node_id FROM (" FSM_SQL_WORKLOAD_NODES ") n");
    db_bind_text(st, workload_id);
    return fsm_nodes_config(x, st);
}

/* --- checks --- */

int workload_check_room(struct fsm_ctx *x, const char *id, size_t len)
{
    int64_t count = 0, bytes = 0;
    struct db_stmt *st = db_prepare(x->db, "SELECT count(*) FROM workloads WHERE id <> ?");
    db_bind_text(st, id);
    int rc = fsm_one_int(st, &count);
    if (rc >= 0) {
        st = db_prepare(x->db, "SELECT coalesce(sum(max(length(CAST(w.manifest AS BLOB)), coalesce("
                               "length(CAST(o.manifest AS BLOB)), 0))), 0) FROM workloads w LEFT"
                               " JOIN rollouts o ON o.workload_id = w.id AND o.status IN"
                               " (" ROLLOUT_OPEN ", 'unapproved') WHERE w.id <> ?");
        db_bind_text(st, id);
        rc = fsm_one_int(st, &bytes);
    }
    if (rc < 0) {
        return rc;
    }
    if (count >= WORKLOADS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(workload_limit_reached, WORKLOADS_MAX),
                          "the limit of %d workloads is reached; delete one first", WORKLOADS_MAX);
    }
    return bytes + (int64_t)len <= (int64_t)WORKLOADS_BYTES_MAX
               ? 0
               : fsm_refuse(x, -ERR_TOO_LARGE,
                            WHY(workload_size_limit_reached, WORKLOADS_BYTES_MAX >> 10),
                            "the manifests of all workloads are limited to %u KiB in total; delete "
                            "a workload, or move long content into files",
                            WORKLOADS_BYTES_MAX >> 10);
}

/* --- what the leader refuses before there is an entry --- */

/* A later release may know manifests that this one does not: so no handler judges them. */
int workload_judge_apply(struct prepare *p, const void *body)
{
    const struct workload_apply *b = body;
    struct workload_spec spec;
    int rc = workload_spec_parse(b->manifest, &spec, NULL, p->em);
    if (rc == 0 && !b->rollout &&
        (b->canary.count > 0 || b->rings.count > 0 || b->at_most > 0 || b->window_ms > 0 ||
         b->watch_ms > 0)) {
        workload_spec_fini(&spec);
        return errmsg_set(p->em, -ERR_INVALID,
                          "the options canary, ring, at_most, window and watch require `rollout`, "
                          "because they control a staged rollout");
    }
    if (rc == 0) {
        workload_spec_fini(&spec);
        rc = b->nodes.count == 0
                 ? errmsg_set(p->em, -ERR_INVALID, "`nodes` must list 1 to %d nodes, or be all",
                              WORKLOAD_PLACES_MAX)
                 : place_judge(p, &b->nodes);
    }
    rc = rc != 0 || !b->rollout ? rc : rollout_work_judge(p, b->name, &(struct uuid){{0}});
    return rc != 0 ? rc : rollout_judge(p, b->window_ms, b->watch_ms, &b->canary, &b->rings);
}

/* --- the commands --- */

static int run_on(struct fsm_ctx *x, const char *sql, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, sql);
    db_bind_text(st, id);
    return db_run(st);
}

static int insert_place(struct fsm_ctx *x, void *id, uint32_t number, const struct place *p)
{
    (void)number;
    struct db_stmt *st = db_prepare(x->db,
                                    "INSERT INTO workload_places (workload_id, kind, ref,"
                                    " cluster_id) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING");
    db_bind_text(st, id);
    db_bind_text(st, p->kind);
    db_bind_text(st, p->ref);
    db_bind_text(st, x->cluster_id);
    return db_run(st);
}

static int write_places(struct fsm_ctx *x, char *id, const struct mp_list *nodes)
{
    int rc = run_on(x, "DELETE FROM workload_places WHERE workload_id = ?", id);
    return rc != 0 ? rc : place_read_all(x, nodes, id, insert_place);
}

static int hash_manifest_and_places(struct fsm_ctx *x, const char *id, struct blob manifest,
                                    char ret[WORKLOAD_DIGEST_SIZE])
{
    uint8_t digest[PKI_HASH_BYTES];
    struct buf all;
    int rc;
    buf_init(&all, WORKLOAD_MANIFEST_MAX + WORKLOAD_PLACES_MAX * 256);
    buf_add(&all, manifest.data, manifest.len);
    struct db_stmt *st = db_prepare(x->db, "SELECT kind, ref FROM workload_places WHERE workload_id"
                                           " = ? ORDER BY kind, ref");
    db_bind_text(st, id);
    while ((rc = db_step(st)) == 1) {
        buf_addf(&all, "\n%s:%s", db_col_text(st, "kind"), db_col_text(st, "ref"));
    }
    db_done(st);
    pki_sha256(buf_blob(&all), digest);
    hex_encode(digest, sizeof digest, ret);
    buf_fini(&all);
    return rc;
}

int workload_digest(struct fsm_ctx *x, const char *id, struct blob manifest,
                    char ret[WORKLOAD_DIGEST_SIZE])
{
    const bool needed = workload_asks_privileges(manifest) ||
                        (x->v->level >= LEVEL_30 &&
                         (workload_asks_root(manifest) || workload_asks_mounts(manifest)));
    ret[0] = '\0';
    return needed ? hash_manifest_and_places(x, id, manifest, ret) : 0;
}

struct blob workload_applied_by(const struct fsm_ctx *x, bool needs_approval)
{
    return needs_approval || x->v->level >= LEVEL_30 ? x->actor_id : blob_of(NULL, 0);
}

/* A workload that was applied below level 30 may run as root without approval until its manifest or its places change. Returns
 * the hash of both if this is such a workload with this manifest, and "" otherwise. */
static int find_exemption(struct fsm_ctx *x, const char *id, struct blob manifest,
                          char ret[WORKLOAD_DIGEST_SIZE])
{
    ret[0] = '\0';
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM workloads WHERE id = ? AND manifest = ?"
                                           " AND applied_by IS NULL AND digest IS NULL");
    db_bind_text(st, id);
    db_bind_textn(st, (const char *)manifest.data, manifest.len);
    int rc = fsm_exists(st);
    return rc == 1 ? hash_manifest_and_places(x, id, manifest, ret) : rc;
}

/* Another manifest, or another place, is approved anew. */
static int ask_approval(struct fsm_ctx *x, const char *id, struct blob manifest, const char *exempt)
{
    char digest[WORKLOAD_DIGEST_SIZE];
    if (exempt[0] != '\0') {
        int rc = hash_manifest_and_places(x, id, manifest, digest);
        if (rc != 0 || strcmp(digest, exempt) == 0) {
            return rc;
        }
    }
    int rc = workload_digest(x, id, manifest, digest);
    bool needed = digest[0] != '\0';
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE workloads SET approved_by = CASE WHEN digest IS ?2 THEN approved_by END,"
               " digest = ?2, applied_by = ?3 WHERE id = ?1");
    db_bind_text(st, id);
    db_bind_text(st, needed ? digest : NULL);
    db_bind_opt(st, workload_applied_by(x, needed));
    return db_run(st);
}

int workload_put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, FSM_SQL_WORKLOAD " WHERE w.id = ?", id);
}

/* A dry run also reports what a plan needs. Its result is not stored. */
static int put_applied(struct fsm_ctx *x, const char *id)
{
    if (!x->dry) {
        return workload_put(x, id);
    }
    return fsm_doc_put(x,
                       "SELECT v.*, (SELECT json_group_array(name) FROM (" FSM_SQL_WORKLOAD_NODES
                       ")) AS node_names, (SELECT manifest FROM rollouts WHERE workload_id = ?1 AND"
                       " back = 0 AND status IN (" ROLLOUT_OPEN ", 'unapproved')) AS"
                       " rollout_manifest FROM (" FSM_SQL_WORKLOAD ") v WHERE v.id = ?1",
                       id);
}

/* What is run there, and where, is in the audit for good. on_its_way: of the manifest that a rollout brings. */
static int audit(struct fsm_ctx *x, const char *event, const char *id, bool on_its_way)
{
    static const char *const columns[] = {"name", "manifest", "places", "digest"};
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(
        x->db, on_its_way ? "SELECT w.name, o.manifest, w.places, o.digest FROM (" FSM_SQL_WORKLOAD
                            ") w JOIN rollouts o ON o.workload_id = w.id WHERE w.id = ?"
                          : FSM_SQL_WORKLOAD " WHERE w.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(columns); i++) {
        const char *text = db_col_text(st, columns[i]);
        if (text != NULL) {
            fsm_json_text(&j, columns[i], text);
        }
    }
    db_done(st);
    const struct fsm_audit a = {.event = event, .subject_type = "workload", .subject_id = id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* Nodes, rollouts and approval digests compare manifests as bytes. If the workload or its rollout has a manifest with
 * the same meaning, this function copies that manifest to `stored` and points b->manifest to it. */
static int keep_stored_spelling(struct fsm_ctx *x, const char *id, struct workload_apply *b,
                                char stored[WORKLOAD_MANIFEST_MAX + 1])
{
    int rc;
    struct db_stmt *st = db_prepare(
        x->db, "SELECT manifest, 0 AS place FROM workloads WHERE id = ?1 UNION ALL SELECT manifest,"
               " 1 FROM rollouts WHERE workload_id = ?1 AND manifest IS NOT NULL ORDER BY place");
    db_bind_text(st, id);
    while ((rc = db_step(st)) == 1) {
        const struct blob manifest = blob_str(db_col_text(st, "manifest"));
        if (workload_manifests_equivalent(manifest, b->manifest)) {
            text_copy(stored, WORKLOAD_MANIFEST_MAX + 1, manifest);
            b->manifest = blob_str(stored);
            break;
        }
    }
    db_done(st);
    return rc;
}

COMMAND(workload_apply, IN_CLUSTER, WIDENS, .judge = workload_judge_apply,
        .asked = {ASKED(workload_apply, workload, apply, FRESH(workload_id), TEXT(name, "name"),
                        TEXT(manifest, "manifest"), LIST(nodes, "nodes"), FLAG(rollout, "rollout"),
                        LIST(canary, "canary"), LIST(rings, "ring"), NUMBER(at_most, "at_most"),
                        TIME(window_ms, "window"), TIME(watch_ms, "watch"),
                        FLAG(allow_data_rollback, "allow_data_rollback", .since = LEVEL_31),
                        TEXT(restore_data, "restore_data", .since = LEVEL_31))});

static int replace_places(struct fsm_ctx *x, char *id, const struct mp_list *nodes, bool *ret_moved)
{
    char before[WORKLOAD_DIGEST_SIZE], after[WORKLOAD_DIGEST_SIZE];
    int rc = hash_manifest_and_places(x, id, blob_str("{}"), before);
    rc = rc != 0 ? rc : write_places(x, id, nodes);
    rc = rc != 0 ? rc : hash_manifest_and_places(x, id, blob_str("{}"), after);
    if (rc == 0) {
        *ret_moved = strcmp(before, after) != 0;
    }
    return rc;
}

static int has_manifest(struct fsm_ctx *x, const char *id, struct blob manifest)
{
    struct db_stmt *st = fsm_select(x->db, "SELECT 1 FROM workloads WHERE id = ? AND manifest = ?",
                                    id);
    db_bind_textn(st, (const char *)manifest.data, manifest.len);
    return fsm_exists(st);
}

static int write_workload(struct fsm_ctx *x, const struct workload_apply *b, const char *id,
                          bool is_new)
{
    struct db_stmt *st = db_prepare(
        x->db, is_new ? "INSERT INTO workloads (id, cluster_id, name, manifest, desired, starts,"
                        " created_at, updated_at) VALUES (?1, ?2, ?3, ?4, 'running', 1, ?5, ?5)"
                      : "UPDATE workloads SET manifest = ?4, desired = 'running', updated_at = ?5"
                        " WHERE id = ?1 AND ?2 <> ?3");
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    db_bind_textn(st, (const char *)b->manifest.data, b->manifest.len);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int apply_resolved(struct fsm_ctx *x, const struct workload_apply *b, const char *cause)
{
    char id[UUID_TEXT_MAX];
    if (!text_is_name((const char *)b->name.data, b->name.len)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(workload_name_invalid),
                          "a workload name must be 1 to 63 characters of a-z, 0-9 and -, with no - "
                          "at either end");
    }
    int known = place_find_row(x, "SELECT id FROM workloads WHERE name = ?", b->name, id);
    if (known == 0) {
        (void)fsm_id(&b->workload_id, id);
    }
    char stored[WORKLOAD_MANIFEST_MAX + 1];
    struct workload_apply respelled = *b;
    if (known > 0 && x->v->level >= LEVEL_30) {
        const int found = keep_stored_spelling(x, id, &respelled, stored);
        if (found < 0) {
            return found;
        }
        b = &respelled;
    }
    int rc = known < 0 ? known : workload_check_room(x, id, b->manifest.len);
    struct workload_intent intent = {.is_revert = strcmp(cause, "revert") == 0};
    if (rc == 0 && x->v->level >= LEVEL_31) {
        rc = workload_changes_release(x, id, b->manifest, &intent.changes_release);
    }
    if (rc == 0 && b->rollout) {
        rc = workload_consent_apply(x, id, b, intent);
    }
    if (rc == 0 && b->rollout) {
        rc = known == 0 ? fsm_refuse(x, -ERR_NOT_FOUND,
                                     WHY_VARIANT(workload_not_found, 2, (int)b->name.len,
                                                 (const char *)b->name.data),
                                     "workload %.*s does not exist yet, so a rollout has no "
                                     "manifest to roll back to; apply it without a rollout first",
                                     (int)b->name.len, (const char *)b->name.data)
                        : rollout_work_begin(x, b, id);
        return rc != 0 ? rc : put_applied(x, id);
    }
    rc = rc != 0 ? rc : rollout_work_brought(x, id, b->manifest);
    rc = rc == 0 ? rollout_work_forget(x, id) : rc;
    char exempt[WORKLOAD_DIGEST_SIZE];
    rc = rc < 0 ? rc : find_exemption(x, id, b->manifest, exempt);
    if (rc < 0) {
        return rc;
    }
    bool moved = true;
    rc = 0;
    if (known > 0 && x->v->level >= LEVEL_30) {
        rc = workload_history_begin(x, id);
        rc = rc != 0 ? rc : replace_places(x, id, &b->nodes, &moved);
    }
    rc = rc != 0 ? rc : workload_consent_apply(x, id, b, intent);
    rc = rc != 0 || moved ? rc : has_manifest(x, id, b->manifest);
    /* An unchanged workload keeps its author and stays stopped. */
    if (rc == 0) {
        rc = write_workload(x, b, id, known == 0);
        if (rc == 0 && (known == 0 || x->v->level < LEVEL_30)) {
            rc = write_places(x, id, &b->nodes);
        }
        rc = rc != 0 ? rc : ask_approval(x, id, b->manifest, exempt);
        rc = rc != 0 ? rc : workload_history_add(x, id, cause, moved);
    }
    rc = rc < 0 ? rc : audit(x, known == 0 ? "workload_created" : "workload_changed", id, false);
    return rc != 0 ? rc : put_applied(x, id);
}

int fsm_workload_apply(struct fsm_ctx *x, const struct workload_apply *b)
{
    return workload_apply_one(x, b, "apply");
}

int workload_apply_one(struct fsm_ctx *x, const struct workload_apply *b, const char *cause)
{
    struct workload_apply resolved = *b;
    struct buf manifest;
    buf_init(&manifest, WORKLOAD_MANIFEST_MAX);
    int rc = workload_release_resolve(x, b->manifest, &manifest);
    if (rc == 0) {
        resolved.manifest = buf_blob(&manifest);
        rc = apply_resolved(x, &resolved, cause);
    }
    buf_fini(&manifest);
    return rc;
}

int workload_must_exist(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM workloads WHERE id = ?");
    db_bind_text(st, id);
    int rc = fsm_exists(st);
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(workload_not_found, id),
                                 "there is no workload %s: see `rap workload list`", id)
           : rc < 0 ? rc
                    : 0;
}

/* Who asks for privileges does not give them: as with leases, root of an authority's host, who has no name, may do both. */
static int check_approval(struct fsm_ctx *x, const struct workload_approve *b, const char *id)
{
    /* Of a rollout that waits for it, else of what everybody has. */
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT coalesce(digest, '') AS digest, coalesce(applied_by, '') AS applied_by,"
        " approved_by IS NOT NULL AS approved, place FROM (SELECT digest, applied_by, approved_by,"
        " 0 AS place FROM rollouts WHERE workload_id = ?1 AND status = 'unapproved' UNION"
        " ALL SELECT digest, applied_by, approved_by, 1 FROM workloads WHERE id = ?1)"
        " ORDER BY place LIMIT 1");
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        const char *digest = db_col_text(st, "digest");
        const char *has_it = db_col_int(st, "place") == 0 ? "rollout" : "workload";
        bool theirs = x->person.id[0] != '\0' &&
                      blob_equal(x->actor_id, blob_str(db_col_text(st, "applied_by")));
        rc = digest[0] == '\0'
                 ? fsm_refuse(x, -ERR_DECIDED, WHY(workload_approval_not_required),
                              "the workload requests no privileges and needs no approval")
             : b->digest.len < WORKLOAD_DIGEST_SEEN
                 ? fsm_refuse(x, -ERR_FINGERPRINT,
                              WHY(workload_digest_too_short, WORKLOAD_DIGEST_SEEN, has_it),
                              "to approve a workload manifest, at least %d digits of the digest "
                              "are required; run `rap %s show` to see the digest",
                              WORKLOAD_DIGEST_SEEN, has_it)
             : strlen(digest) < b->digest.len || memcmp(digest, b->digest.data, b->digest.len) != 0
                 ? fsm_refuse(x, -ERR_FINGERPRINT, WHY(workload_digest_mismatch, has_it),
                              "the manifest or its placement has changed; run `rap %s show` to "
                              "review it and see the current digest",
                              has_it)
             : db_col_int(st, "approved") != 0
                 ? fsm_refuse(x, -ERR_DECIDED, WHY(workload_already_approved),
                              "the manifest is already approved")
             : theirs ? fsm_refuse(x, -ERR_DENIED, WHY(second_approver_required, x->person.login),
                                   "user %s made this request, so a different user must approve it",
                                   x->person.login)
                      : 0;
    }
    db_done(st);
    return rc;
}

COMMAND(workload_approve, IN_CLUSTER, WIDENS,
        .asked = {ASKED(workload_approve, workload, approve, AT(workload_id, workloads),
                        TEXT(digest, "digest"))});
int fsm_workload_approve(struct fsm_ctx *x, const struct workload_approve *b)
{
    char id[UUID_TEXT_MAX];
    int rc = workload_must_exist(x, fsm_id(&b->workload_id, id));
    rc = rc != 0 ? rc : check_approval(x, b, id);
    if (rc != 0) {
        return rc;
    }
    rc = rollout_work_approve(x, id);
    const bool on_its_way = rc == 1;
    if (rc == 0) {
        struct db_stmt *st = db_prepare(x->db, "UPDATE workloads SET approved_by = ? WHERE id = ?");
        db_bind_textn(st, (const char *)x->actor_id.data, x->actor_id.len);
        db_bind_text(st, id);
        rc = db_run(st);
    }
    rc = rc > 0 ? 0 : rc;
    rc = rc != 0 ? rc : audit(x, "workload_approved", id, on_its_way);
    return rc != 0 ? rc : workload_put(x, id);
}

COMMAND(workload_set, IN_CLUSTER, WIDENS_UNLESS(stopped), TAKES_AWAY_IF(stopped),
        .asked = {ASKED(workload_set, workload, start, AT(workload_id, workloads), IS(stopped, 0),
                        IS(anew, 0)),
                  ASKED(workload_set, workload, stop, AT(workload_id, workloads), IS(stopped, 1),
                        IS(anew, 0)),
                  ASKED(workload_set, workload, restart, AT(workload_id, workloads), IS(stopped, 0),
                        IS(anew, 1))});
int fsm_workload_set(struct fsm_ctx *x, const struct workload_set *b)
{
    char id[UUID_TEXT_MAX];
    int rc = workload_must_exist(x, fsm_id(&b->workload_id, id));
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE workloads SET desired = ?, starts = starts + ?,"
                                           " updated_at = ? WHERE id = ?");
    db_bind_text(st, b->stopped ? "stopped" : "running");
    /* Also what has ended and is not tried again: people want to see it run. */
    db_bind_int(st, !b->stopped);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, id);
    rc = db_run(st);
    rc = rc != 0 ? rc
                 : audit(x,
                         b->stopped ? "workload_stopped"
                         : b->anew  ? "workload_restarted"
                                    : "workload_started",
                         id, false);
    return rc != 0 ? rc : workload_put(x, id);
}

COMMAND(workload_delete, IN_CLUSTER, NARROWS, TAKES_AWAY,
        .asked = {ASKED(workload_delete, workload, delete, AT(workload_id, workloads))});
int fsm_workload_delete(struct fsm_ctx *x, const struct workload_delete *b)
{
    char id[UUID_TEXT_MAX];
    int rc = workload_must_exist(x, fsm_id(&b->workload_id, id));
    rc = rc != 0 ? rc : workload_put(x, id);
    rc = rc != 0 ? rc : audit(x, "workload_deleted", id, false);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        return fsm_object_delete(x, OBJECT_WORKLOAD, id, "workload_deleted");
    }
    rc = rc != 0 ? rc : rollout_work_forget(x, id);
    rc = rc != 0 ? rc : run_on(x, "DELETE FROM workload_places WHERE workload_id = ?", id);
    return rc != 0 ? rc : run_on(x, "DELETE FROM workloads WHERE id = ?", id);
}

ROWS(workloads,
     .find = {.noun = "workload",
              .reason = "workload_not_found",
              .list = "rap workload list",
              QUERY_IDS("workloads", "id"),
              .by_name = "SELECT id FROM workloads WHERE name = ?",
              .names = "SELECT name FROM workloads"},
     .said = {.by_name = "SELECT id FROM workloads WHERE name = ?1",
              .by_part = PART_OF("workloads", "id")},
     .list = &query_named_list, .query = {{.all = FSM_SQL_WORKLOAD}});

struct db_stmt *workloads_of_role(struct db *db, const char *role, const char *node_id)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT w.id, w.name, w.manifest FROM workloads w JOIN workload_places p ON"
        " p.workload_id = w.id WHERE p.kind = 'role' AND p.ref = ?1 AND EXISTS (SELECT 1 FROM"
        " node_role_assignments r WHERE r.node_id = ?2 AND r.role = ?1 AND " ROLE_SELECTS_WORKLOADS
        ") ORDER BY w.name",
        role);
    db_bind_text(st, node_id);
    return st;
}

struct db_stmt *workloads_wanted(struct db *db)
{
    return db_prepare(db,
                      "SELECT id, name, digest IS NOT NULL AND approved_by IS NULL AS unapproved,"
                      " id IN (SELECT workload_id FROM rollouts WHERE status = 'unapproved') AS"
                      " rollout_unapproved FROM workloads WHERE desired = 'running' ORDER BY name");
}

struct db_stmt *workload_nodes(struct db *db, const char *id)
{
    return fsm_select(db, FSM_SQL_WORKLOAD_NODES, id);
}
