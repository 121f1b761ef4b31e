/* The members of directory groups. Adding a member changes no team. Removing one ends the memberships that the provider's
 * groups claim gave in the teams that are mapped to the group's externalId or displayName, and scim_removals keeps older
 * tokens from restoring them. Ending 10,000 memberships in one command would stall the leader for an election timeout,
 * so the leader continues a large removal in further commands.
 *
 * The digest depends on the order of row changes, so each statement here changes one row. */
#include "authority/nouns/identity/scim/scim_impl.h"

#include "authority/nouns/identity/team.h"
#include "authority/state/command.h"

#include <stdlib.h>

#define SCIM_REMOVAL_STEP 1000 /* memberships, leases and removals that one command processes */
/* No token that is still valid is older than this. */
#define SCIM_REMOVAL_LIFE_MS (ID_TOKEN_AGE_MS + 2 * ID_TOKEN_SKEW_MS)

/* Values of scim_resources.seq. */
struct seq_list {
    int64_t *all;
    size_t count, capacity;
};

static void seq_list_add(struct seq_list *list, int64_t seq)
{
    if (list->count == list->capacity) {
        list->capacity = 2 * list->capacity + 64;
        list->all = xrealloc(list->all, list->capacity * sizeof *list->all);
    }
    list->all[list->count++] = seq;
}

static int compare_seqs(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static void seq_list_sort(struct seq_list *list)
{
    if (list->count > 1) {
        qsort(list->all, list->count, sizeof *list->all, compare_seqs);
    }
}

static bool seq_list_has(const struct seq_list *sorted, int64_t seq)
{
    return sorted->count > 0 &&
           bsearch(&seq, sorted->all, sorted->count, sizeof seq, compare_seqs) != NULL;
}

/* Appends the column seq of a statement whose parameter is `key`. */
static int seq_list_read(struct db *db, const char *sql, int64_t key, struct seq_list *list)
{
    int rc;
    struct db_stmt *st = db_prepare(db, sql);
    db_bind_int(st, key);
    while ((rc = db_step(st)) == 1) {
        seq_list_add(list, db_col_int(st, "seq"));
    }
    db_done(st);
    return rc;
}
#define MEMBERS_OF_GROUP "SELECT user_seq AS seq FROM scim_members WHERE group_seq = ? ORDER BY 1"
#define GROUPS_OF_MEMBER "SELECT group_seq AS seq FROM scim_members WHERE user_seq = ? ORDER BY 1"

/* Appends the directory's users among these packed ids. */
static int find_members(struct db *db, const struct scim_directory *d, struct blob ids,
                        struct seq_list *list)
{
    for (size_t at = 0; at < ids.len; at += SCIM_ID_BYTES) {
        char text[UUID_TEXT_MAX];
        struct uuid id;
        int64_t seq = 0;
        memcpy(id.b, ids.data + at, sizeof id.b);
        struct db_stmt *st = fsm_select(
            db, "SELECT seq FROM scim_resources WHERE id = ? AND idp_id = ? AND " SCIM_IS_USER,
            fsm_id(&id, text));
        db_bind_text(st, d->idp_id);
        const int rc = fsm_one_int(st, &seq);
        if (rc < 0) {
            return rc;
        }
        if (rc == 1) {
            seq_list_add(list, seq);
        }
    }
    return 0;
}

static int write_member(struct db *db, int64_t group_seq, int64_t user_seq, bool is_member)
{
    struct db_stmt *st = db_prepare(
        db,
        is_member
            ? "INSERT INTO scim_members (group_seq, user_seq) VALUES (?, ?) ON CONFLICT DO NOTHING"
            : "DELETE FROM scim_members WHERE group_seq = ? AND user_seq = ?");
    db_bind_int(st, group_seq);
    db_bind_int(st, user_seq);
    return db_run(st);
}

/* --- teams --- */

/* SQL: the teams t that are mapped to the group ?3 of the issuer ?1. A team for "*" has every user of the provider, whatever
 * the groups are called. */
#define MAPPED_TEAMS \
    "SELECT t.id FROM teams t JOIN idps i ON i.id = t.idp_id WHERE i.issuer = ?1 AND t.idp_group = ?3 AND ?3 NOT IN ('', '*')"

/* The statement with the key of a row of scim_removals as ?1 to ?3. */
static struct db_stmt *select_removal(struct db *db, const char *sql, const char *issuer,
                                      const char *external_id, const char *idp_group)
{
    struct db_stmt *st = scim_select(db, sql, issuer, external_id);
    db_bind_text(st, idp_group);
    return st;
}

/* An empty externalId stands for all members. */
static int record_removal(struct fsm_ctx *x, const char *issuer, const char *external_id,
                          const char *idp_group)
{
    struct db_stmt *st = select_removal(
        x->db,
        "INSERT INTO scim_removals (issuer, external_id, idp_group, cluster_id, removed_at, "
        "pending)"
        " VALUES (?1, ?2, ?3, ?4, ?5, 1) ON CONFLICT DO UPDATE SET removed_at = ?5, pending = 1",
        issuer, external_id, idp_group);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

/* `users` is NULL for all members. */
static int record_removals(struct fsm_ctx *x, const struct scim_directory *d, const char *idp_group,
                           const struct seq_list *users)
{
    int rc = fsm_exists(select_removal(x->db, MAPPED_TEAMS, d->issuer, "", idp_group));
    if (rc <= 0) {
        return rc;
    }
    rc = users == NULL ? record_removal(x, d->issuer, "", idp_group) : 0;
    for (size_t i = 0; rc == 0 && users != NULL && i < users->count; i++) {
        char external_id[SCIM_TEXT_MAX + 1];
        struct db_stmt *st = db_prepare(
            x->db,
            "SELECT external_id FROM scim_resources WHERE seq = ? AND external_id IS NOT NULL");
        db_bind_int(st, users->all[i]);
        rc = fsm_one_text(st, external_id, sizeof external_id);
        rc = rc != 1 ? rc : record_removal(x, d->issuer, external_id, idp_group);
        if (rc == 0 && (rc = fsm_scim_former_id(x, users->all[i], external_id)) == 1) {
            rc = record_removal(x, d->issuer, external_id, idp_group);
        }
    }
    return rc;
}

struct pending_removal {
    char issuer[IDP_URL_MAX + 1], external_id[SCIM_TEXT_MAX + 1], idp_group[SCIM_TEXT_MAX + 1];
    int64_t removed_at_ms;
};

/* The newest comes first, so that a single removal does not wait behind a large one. Returns 1, 0 or an error. */
static int find_pending_removal(struct db *db, struct pending_removal *ret)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT * FROM scim_removals WHERE pending = 1 ORDER BY removed_at DESC,"
            " issuer DESC, external_id DESC, idp_group DESC LIMIT 1");
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->issuer, sizeof ret->issuer, blob_str(db_col_text(st, "issuer")));
        text_copy(ret->external_id, sizeof ret->external_id,
                  blob_str(db_col_text(st, "external_id")));
        text_copy(ret->idp_group, sizeof ret->idp_group, blob_str(db_col_text(st, "idp_group")));
        ret->removed_at_ms = db_col_int(st, "removed_at");
    }
    db_done(st);
    return rc;
}

/* A membership that began after the removal comes from a newer token. */
#define REMOVED_MEMBERS(condition)                                                                \
    "SELECT user_id FROM team_members WHERE team_id = ?3 AND by_idp AND " SCIM_TIME("added_at", "?5") \
    " <= ?4" condition " ORDER BY 1 LIMIT ?6"

/* Ends memberships until `*budget` is used up. Each lease of a member counts too, because it is decided again. */
static int apply_removal(struct fsm_ctx *x, const struct pending_removal *r, int64_t *budget)
{
    struct node_ids teams = {0};
    int rc = node_ids_read(
        select_removal(x->db, MAPPED_TEAMS " ORDER BY 1", r->issuer, "", r->idp_group), "id",
        &teams);
    for (size_t i = 0; rc == 0 && *budget > 0 && i < teams.count; i++) {
        struct node_ids users = {0};
        struct db_stmt *st = scim_select(
            x->db,
            r->external_id[0] == '\0' ? REMOVED_MEMBERS("")
                                      : REMOVED_MEMBERS(" AND user_id IN (" SCIM_MATCHED_USERS ")"),
            r->issuer, r->external_id);
        db_bind_text(st, teams.id[i]);
        db_bind_int(st, r->removed_at_ms);
        db_bind_int(st, x->now_ms);
        db_bind_int(st, *budget);
        rc = node_ids_read(st, "user_id", &users);
        for (size_t k = 0; rc == 0 && *budget > 0 && k < users.count; k++) {
            *budget -= 1 +
                       fsm_number(fsm_select(
                           x->db, "SELECT count(*) FROM service_channel_leases WHERE user_id = ?",
                           users.id[k]));
            rc = fsm_team_set_member(x, teams.id[i], users.id[k], false);
        }
        node_ids_fini(&users);
    }
    node_ids_fini(&teams);
    return rc;
}

int fsm_scim_removals_apply(struct fsm_ctx *x)
{
    char provider[NAME_MAX_BYTES + 1];
    const struct blob kind = x->actor_kind, id = x->actor_id;
    struct pending_removal r;
    int64_t budget = SCIM_REMOVAL_STEP;
    int rc = 0;
    while (rc == 0 && budget > 0 && (rc = find_pending_removal(x->db, &r)) == 1) {
        rc = fsm_one_text(fsm_select(x->db,
                                     "SELECT i.name FROM idps i" SCIM_JOIN
                                     " WHERE i.issuer = ? ORDER BY"
                                     " s.token_hash IS NULL, i.name",
                                     r.issuer),
                          provider, sizeof provider);
        x->actor_kind = blob_str(ACTOR_SCIM);
        x->actor_id = blob_str(provider);
        rc = rc < 0 ? rc : apply_removal(x, &r, &budget);
        if (rc == 0 && budget-- > 0) {
            rc = db_run(select_removal(x->db,
                                       "UPDATE scim_removals SET pending = 0 WHERE issuer = ?1 AND"
                                       " external_id = ?2 AND idp_group = ?3",
                                       r.issuer, r.external_id, r.idp_group));
        }
    }
    x->actor_kind = kind;
    x->actor_id = id;
    return rc;
}

bool scim_has_pending_removals(struct db *db)
{
    struct pending_removal r;
    return find_pending_removal(db, &r) == 1;
}

/* After a rename, no token has the old name and no removal refers to it, so its memberships cannot stay. */
int fsm_scim_group_names_end(struct fsm_ctx *x, const struct scim_directory *d,
                             const struct scim_resource *before, const struct scim_resource *after)
{
    const char *const names[] = {before->external_id, before->display_name};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(names); i++) {
        if (after == NULL || (strcmp(names[i], after->external_id) != 0 &&
                              strcmp(names[i], after->display_name) != 0)) {
            rc = record_removals(x, d, names[i], NULL);
        }
    }
    return rc;
}

int scim_drop_removed_groups(struct db *db, const char *issuer, int64_t now_ms, struct vouched *v)
{
    size_t kept = 0;
    for (size_t at = 0, size; v->groups.err == 0 && at < v->groups.len; at += size) {
        const char *group = (const char *)v->groups.data + at;
        size = strlen(group) + 1;
        struct db_stmt *st = scim_select(
            db,
            "SELECT 1 FROM scim_removals WHERE issuer = ?1 AND external_id IN ('', ?2, ?3) AND"
            " idp_group = ?4 AND " SCIM_TIME("removed_at", "?5") " >= ?6",
            issuer, v->subject);
        db_bind_text(st, v->object_id);
        db_bind_text(st, group);
        db_bind_int(st, now_ms);
        db_bind_int(st, v->at_ms);
        const int rc = fsm_exists(st);
        if (rc < 0) {
            return rc;
        }
        if (rc == 0) {
            memmove(v->groups.data + kept, group, size);
            kept += size;
        }
    }
    v->groups.len = kept;
    return 0;
}

/* --- groups --- */

/* A user who is named in `remove` leaves the teams even if the directory did not have the user as a member. */
static int find_leavers(struct db *db, const struct scim_directory *d, int64_t group_seq,
                        const struct scim_change *c, const struct seq_list *added,
                        struct seq_list *ret)
{
    size_t kept = 0;
    int rc = find_members(db, d, c->remove, ret);
    if (rc == 0 && (c->set & SCIM_MEMBERS) != 0) {
        rc = seq_list_read(db, MEMBERS_OF_GROUP, group_seq, ret);
    }
    for (size_t i = 0; i < ret->count; i++) {
        if (!seq_list_has(added, ret->all[i])) {
            ret->all[kept++] = ret->all[i];
        }
    }
    ret->count = kept;
    return rc;
}

static int check_member_limits(struct fsm_ctx *x, int64_t group_seq)
{
    int64_t in_group = 0, in_all = 0;
    struct db_stmt *st = db_prepare(x->db, "SELECT count(*) FROM scim_members WHERE group_seq = ?");
    db_bind_int(st, group_seq);
    int rc = fsm_one_int(st, &in_group);
    rc = rc < 0 ? rc : fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM scim_members"), &in_all);
    if (rc < 0) {
        return rc;
    }
    return in_group <= SCIM_GROUP_MEMBERS_MAX && in_all <= SCIM_MEMBERSHIPS_MAX
               ? 0
               : fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(scim_member_limit_reached),
                            "a group can have at most %d members, and all groups together %d",
                            SCIM_GROUP_MEMBERS_MAX, SCIM_MEMBERSHIPS_MAX);
}

int fsm_scim_members_change(struct fsm_ctx *x, const struct scim_directory *d,
                            const struct scim_resource *group, const struct scim_change *c)
{
    struct seq_list added = {0}, leavers = {0};
    int rc = find_members(x->db, d, c->add, &added);
    seq_list_sort(&added);
    rc = rc != 0 ? rc : find_leavers(x->db, d, group->seq, c, &added, &leavers);
    for (size_t i = 0; rc == 0 && i < leavers.count; i++) {
        rc = write_member(x->db, group->seq, leavers.all[i], false);
    }
    for (size_t i = 0; rc == 0 && i < added.count; i++) {
        rc = write_member(x->db, group->seq, added.all[i], true);
    }
    rc = rc != 0 || added.count == 0 ? rc : check_member_limits(x, group->seq);
    rc = rc != 0 ? rc : record_removals(x, d, group->external_id, &leavers);
    rc = rc != 0 ? rc : record_removals(x, d, group->display_name, &leavers);
    free(added.all);
    free(leavers.all);
    return rc;
}

int fsm_scim_resource_delete(struct fsm_ctx *x, int64_t seq, size_t *ret_rows)
{
    struct seq_list members = {0}, groups = {0};
    int rc = seq_list_read(x->db, MEMBERS_OF_GROUP, seq, &members);
    rc = rc != 0 ? rc : seq_list_read(x->db, GROUPS_OF_MEMBER, seq, &groups);
    for (size_t i = 0; rc == 0 && i < members.count; i++) {
        rc = write_member(x->db, seq, members.all[i], false);
    }
    for (size_t i = 0; rc == 0 && i < groups.count; i++) {
        rc = write_member(x->db, groups.all[i], seq, false);
    }
    *ret_rows += 1 + members.count + groups.count;
    free(members.all);
    free(groups.all);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "DELETE FROM scim_resources WHERE seq = ?");
    db_bind_int(st, seq);
    return db_run(st);
}

/* --- rows that are no longer needed --- */

/* The first resource of a deleted provider. The search skips from one provider to the next in the index. */
#define FIRST_ORPHAN                                                                             \
    "WITH RECURSIVE p(id) AS (SELECT min(idp_id) FROM scim_resources UNION ALL SELECT (SELECT"   \
    " min(idp_id) FROM scim_resources WHERE idp_id > p.id) FROM p WHERE p.id IS NOT NULL)"       \
    " SELECT seq FROM scim_resources WHERE idp_id = (SELECT min(id) FROM p WHERE id NOT IN"      \
    " (SELECT idp_id FROM scim_directories)) ORDER BY type, seq LIMIT 1"
#define FIRST_OLD_REMOVAL                                                                        \
    "SELECT issuer, external_id, idp_group FROM scim_removals WHERE pending = 0 AND removed_at < ?"              \
    " ORDER BY removed_at, issuer, external_id, idp_group LIMIT 1"

bool scim_overdue(struct db *db, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(db, FIRST_OLD_REMOVAL);
    db_bind_int(st, now_ms - SCIM_REMOVAL_LIFE_MS);
    return fsm_exists(st) == 1 || scim_has_pending_removals(db) ||
           fsm_exists(db_prepare(db, FIRST_ORPHAN)) == 1;
}

static int delete_obsolete_rows(struct fsm_ctx *x, int64_t before_ms)
{
    size_t rows = 0;
    for (bool more = true; more && rows < SCIM_EXPIRE_STEP; rows++) {
        struct db_stmt *st = db_prepare(
            x->db,
            "DELETE FROM scim_removals WHERE (issuer, external_id, idp_group) = (" FIRST_OLD_REMOVAL
            ")");
        db_bind_int(st, before_ms - SCIM_REMOVAL_LIFE_MS);
        const int rc = db_run(st);
        if (rc != 0) {
            return rc;
        }
        more = db_changes(x->db) > 0;
    }
    while (rows < SCIM_EXPIRE_STEP) {
        int64_t seq = 0;
        int rc = fsm_one_int(db_prepare(x->db, FIRST_ORPHAN), &seq);
        if (rc <= 0) {
            return rc;
        }
        rc = fsm_scim_resource_delete(x, seq, &rows);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

int fsm_scim_expire(struct fsm_ctx *x, int64_t before_ms)
{
    return scim_has_pending_removals(x->db) ? fsm_scim_removals_apply(x)
                                            : delete_obsolete_rows(x, before_ms);
}
