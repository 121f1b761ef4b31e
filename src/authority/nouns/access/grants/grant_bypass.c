#include "authority/nouns/access/grants/grant_bypass.h"

#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/grant_unique.h"

/* clang-format off */
#define WITH_TERMS "FROM access_grants WHERE (confirm_ms IS NOT NULL OR devices IS NOT NULL)"
/* SQL: the options that grant a has and grant b lacks, or NULL. */
#define MISSING(a, b)                                                                          \
    "nullif(substr(iif(" a ".confirm_ms NOT NULL AND " b ".confirm_ms IS NULL, ' and --confirm', '') ||" \
    " iif(" a ".devices NOT NULL AND " b ".devices IS NULL, ' and --devices', ''), 6), '')"
/* The grants that share a user and a resource with grant ?1, and lack one of its terms. With ?2, also those whose term it lacks.
 * Each row has one such user, and one resource for each protocol. This runs on the core loop, so a wildcard or label grant is tried
 * on a sample of the resources, which has as many different sets of labels as possible. */
#define OVERLAPS                                                                                                             \
    "WITH own AS MATERIALIZED (SELECT * FROM access_grants WHERE id = ?1),"                                                  \
    " users AS MATERIALIZED (SELECT subject_id AS id FROM own WHERE subject_kind = 'user' UNION ALL SELECT user_id"          \
    " FROM own CROSS JOIN team_members ON team_id = subject_id),"                                                            \
    " subjects (kind, id, user_id) AS (SELECT 'user', id, id FROM users UNION ALL SELECT 'team', team_id, min(user_id)"      \
    " FROM team_members WHERE user_id IN users GROUP BY team_id UNION ALL SELECT 'team', subject_id, NULL FROM own"          \
    " WHERE subject_kind = 'team' AND NOT EXISTS (SELECT 1 FROM users)),"                                                    \
    " covered AS MATERIALIZED (SELECT r.id, r.labels, r.protocol FROM " COVERAGE_PAIRS " WHERE g.id = ?1"                    \
    " AND NOT " COVERAGE_EXCLUDES "),"                                                                                       \
    " others AS MATERIALIZED (SELECT g.*, w.user_id, " MISSING("own", "g") " AS lacks, " MISSING("g", "own") " AS has"       \
    " FROM own CROSS JOIN subjects w CROSS JOIN access_grants g ON g.subject_kind = w.kind AND g.subject_id = w.id"          \
    " WHERE g.parent_grant_id IS NULL AND (lacks NOT NULL OR (?2 AND has NOT NULL)) AND (g.pattern NOT NULL OR"              \
    " +g.resource_id IN (SELECT id FROM covered)) ORDER BY g.pattern NOT NULL, g.id LIMIT 100),"                             \
    " sample AS MATERIALIZED (SELECT id FROM covered ORDER BY row_number() OVER (PARTITION BY labels, protocol) LIMIT 250)," \
    " tried AS (SELECT *, resource_id AS target FROM others WHERE pattern IS NULL UNION ALL SELECT o.*, s.id"                \
    " FROM others o CROSS JOIN sample s WHERE o.pattern NOT NULL)"                                                           \
    " SELECT o.id, coalesce(o.name, o.id) AS name, coalesce(own.name, own.id) AS own_name, o.lacks, o.has, o.user_id,"       \
    " o.subject_id, coalesce((SELECT login FROM admin_users WHERE id = o.user_id), 'the team') AS login,"                    \
    " r.id AS resource_id, min(r.name) AS resource FROM own CROSS JOIN tried o CROSS JOIN " COVERAGE_PAIRS                   \
    " WHERE g.id = o.id AND r.id = o.target AND NOT " COVERAGE_EXCLUDES " GROUP BY o.id, r.protocol ORDER BY o.id"
/* clang-format on */

#define WARNINGS_OF_GRANT_MAX 5

static const struct grant_part *find_open_part(const struct access_decision *d,
                                               const char *grant_id)
{
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (strcmp(p->grant->id, grant_id) == 0 && p->state < GRANT_OUTSIDE_HOURS) {
            return p;
        }
    }
    return NULL;
}

/* A strict grant without accounts protects the resource itself, and *ret stays empty then. */
static bool opens_same_account(const struct access_result *r, const char *strict_id,
                               const char *other_id, struct blob *ret)
{
    const struct grant_part *strict = find_open_part(&r->decision, strict_id);
    const struct grant_part *other = find_open_part(&r->decision, other_id);
    if (strict == NULL || other == NULL) {
        return false;
    }
    if (strict->accounts[0] == '\0') {
        return grant_is_for_account(other, "") &&
               access_accounts_include(r->facts.resource.kind, other->accounts, "");
    }
    return grant_find_shared_account(blob_str(strict->accounts), blob_str(other->accounts), ret);
}

/* Returns 1 after a warning. */
static int warn_of_overlap(struct fsm_ctx *x, const char *own_id, struct db_stmt *row)
{
    const bool has_user = !db_col_is_null(row, "user_id"),
               is_strict = !db_col_is_null(row, "lacks");
    const char *id = db_col_text(row, "id");
    const struct access_pair pair = {
        .kind = has_user ? SUBJECT_USER : SUBJECT_TEAM,
        .subject_id = db_col_text(row, has_user ? "user_id" : "subject_id"),
        .resource_id = db_col_text(row, "resource_id")};
    const struct access_question q = {
        .now_ms = x->now_ms, .ignore_hours = true, .assume_presence = true};
    struct blob account = blob_str("");
    struct access_result r;
    int rc = access_evaluate(x->db, &pair, &q, &r);
    if (rc == 0 &&
        opens_same_account(&r, is_strict ? own_id : id, is_strict ? id : own_id, &account)) {
        fsm_warn(x,
                 "grant %s opens %.*s%s%s to %s without the %s of grant %s; grants add up, so "
                 "this access is not protected",
                 db_col_text(row, is_strict ? "name" : "own_name"), (int)account.len,
                 (const char *)account.data, account.len == 0 ? "" : "@",
                 db_col_text(row, "resource"), db_col_text(row, "login"),
                 db_col_text(row, is_strict ? "lacks" : "has"),
                 db_col_text(row, is_strict ? "own_name" : "name"));
        rc = 1;
    }
    access_result_fini(&r);
    return rc;
}

static int warn_of_grant(struct fsm_ctx *x, const char *id, bool in_either_role)
{
    char warned[UUID_TEXT_MAX] = "";
    struct db_stmt *st = fsm_select(x->db, OVERLAPS, id);
    db_bind_int(st, in_either_role);
    int rc = 0;
    for (int count = 0; rc >= 0 && count < WARNINGS_OF_GRANT_MAX && (rc = db_step(st)) == 1;) {
        if (strcmp(warned, db_col_text(st, "id")) != 0 && (rc = warn_of_overlap(x, id, st)) == 1) {
            text_copy(warned, sizeof warned, blob_str(db_col_text(st, "id")));
            count++;
        }
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    return 0;
}

/* The changes of a plan depend on each other, so only its result is checked. An organization administrator may not see the names. */
int grant_warn_of_bypass(struct fsm_ctx *x, const char *id)
{
    if (x->v->level < LEVEL_PRESENCE || x->last_count != NULL || x->person.delegated) {
        return 0;
    }
    const int any = fsm_exists(db_prepare(x->db, "SELECT 1 " WITH_TERMS));
    return any <= 0 ? any : warn_of_grant(x, id, true);
}

int grants_warn_of_bypass(struct fsm_ctx *x)
{
    struct node_ids ids = {0};
    int rc = node_ids_read(
        db_prepare(x->db, "SELECT id " WITH_TERMS " ORDER BY created_at DESC, name LIMIT 200"),
        "id", &ids);
    for (size_t i = 0; rc == 0 && i < ids.count; i++) {
        rc = warn_of_grant(x, ids.id[i], false);
    }
    node_ids_fini(&ids);
    return rc;
}
