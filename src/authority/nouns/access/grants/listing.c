#include "authority/nouns/access/grants/listing.h"

#include "authority/nouns/access/grants/candidates_impl.h"
#include "authority/nouns/access/grants/grant.h"
#include "base/table.h"
#include "base/text.h"

#include <stdlib.h>

/* A listing reads each grant once, however many entries have it. */
struct known_grant {
    struct access_grant grant;
    char *name, *subject_kind, *team_name, *selected_by, *max_session;
    UT_hash_handle hh;
};

struct walk {
    struct db *db;
    const struct access_listing *listing;
    struct known_grant *known;
    struct access_entry entry;
    struct access_grant *grants; /* of the entry, borrowed from `known` */
    size_t capacity;
};

static int load_known_grant(struct walk *w, const char *id, struct known_grant **ret)
{
    struct db_stmt *st = fsm_select(
        w->db,
        "SELECT " GRANT_COLUMNS ", t.name AS team_name, " FSM_GRANT_TARGET_OR(
            "NULL") " AS selected_by, " FSM_GRANT_MAX_SESSION
                    " FROM access_grants g LEFT JOIN teams t ON"
                    " g.subject_kind = 'team' AND t.id = g.subject_id WHERE g.id = ?",
        id);
    int rc = db_step(st);
    if (rc == 0) {
        rc = -ERR_CORRUPT;
    } else if (rc == 1) {
        struct known_grant *k = *ret = xcalloc(1, sizeof *k);
        rc = candidates_read_grant(w->db, st, &k->grant);
        k->name = xstrdup(db_col_text(st, "name"));
        k->subject_kind = xstrdup(db_col_text(st, "subject_kind"));
        k->team_name = xstrdup(db_col_text(st, "team_name"));
        k->selected_by = xstrdup(db_col_text(st, "selected_by"));
        k->max_session = xstrdup(db_col_text(st, "max_session"));
        HASH_ADD_KEYPTR(hh, w->known, k->grant.id, strlen(id), k);
    }
    db_done(st);
    if (rc != 0) {
        return rc;
    }
    return candidates_load_presence(w->db, w->entry.user_id, &w->listing->question, &(*ret)->grant);
}

static int add_to_entry(struct walk *w, const char *grant_id)
{
    struct access_entry *e = &w->entry;
    struct known_grant *k;
    HASH_FIND_STR(w->known, grant_id, k);
    const int rc = k != NULL ? 0 : load_known_grant(w, grant_id, &k);
    if (rc != 0 || !candidates_cover(&k->grant, &e->facts.resource)) {
        return rc;
    }
    if (e->facts.count == w->capacity) {
        w->capacity = w->capacity == 0 ? 4 : 2 * w->capacity;
        e->facts.grants = w->grants = xrealloc(w->grants, w->capacity * sizeof *w->grants);
        e->grants = xrealloc(e->grants, w->capacity * sizeof *e->grants);
    }
    w->grants[e->facts.count] = k->grant;
    e->grants[e->facts.count++] = (struct listed_grant){.name = k->name,
                                                        .subject_kind = k->subject_kind,
                                                        .team_name = k->team_name,
                                                        .selected_by = k->selected_by,
                                                        .max_session = k->max_session};
    return 0;
}

static int visit_entry(struct walk *w)
{
    struct access_entry *e = &w->entry;
    if (e->facts.count == 0) {
        return 0; /* The grants select the resource, but do not cover it. */
    }
    access_decide(&e->facts, &w->listing->question, &e->decision);
    for (const struct grant_part *p = e->decision.parts; p < e->decision.parts + e->facts.count;
         p++) {
        e->grants[p->grant - e->facts.grants].part = p;
    }
    const int rc = w->listing->visit(w->listing->data, e);
    access_decision_fini(&e->decision);
    e->facts.count = 0;
    return rc;
}

/* Takes over the statement. Each row has a grant_id, and consecutive rows with the same `id` form an entry. */
static int walk_rows(struct walk *w, struct db_stmt *st,
                     void (*read_entry)(struct db_stmt *row, struct access_entry *ret))
{
    char id[UUID_TEXT_MAX];
    int rc = 0, more = db_step(st);
    while (rc == 0 && more == 1) {
        text_copy(id, sizeof id, blob_str(db_col_text(st, "id")));
        text_copy(w->entry.name, sizeof w->entry.name, blob_str(db_col_text(st, "name")));
        read_entry(st, &w->entry);
        do {
            rc = add_to_entry(w, db_col_text(st, "grant_id"));
            more = db_step(st);
        } while (rc == 0 && more == 1 && strcmp(id, db_col_text(st, "id")) == 0);
        rc = rc != 0 || more < 0 ? rc : visit_entry(w);
    }
    db_done(st);
    return more < 0 ? more : rc;
}

static void walk_fini(struct walk *w)
{
    struct known_grant *k = w->known;
    HASH_CLEAR(hh, w->known);
    while (k != NULL) {
        struct known_grant *next = k->hh.next;
        free(k->grant.memory);
        free(k->name);
        free(k->subject_kind);
        free(k->team_name);
        free(k->selected_by);
        free(k->max_session);
        free(k);
        k = next;
    }
    free(w->grants);
    free(w->entry.grants);
}

/* --- a user's resources --- */

#define LAST "~" /* sorts after every name and id */
#define MANY_GRANTS 2000

/* clang-format off */
/* The pairs of a grant of user ?1 and a resource with a name from ?2 to ?3. Each kind of grant has its own index, so that the work
 * follows the number of pairs. A grant by label is compared once with each distinct set of labels, of which a fleet has few. */
#define LITERAL_PREFIX                                                \
    "substr(g.pattern, 1, length(g.pattern) - length(ltrim(g.pattern," \
    " 'abcdefghijklmnopqrstuvwxyz0123456789-_.')))"
#define GRANTS_OF_SUBJECTS FSM_SUBJECTS_OF_USER("?1") " CROSS JOIN access_grants g ON " FSM_GRANT_OF_SUBJECT
/* Grants for a single resource are found from the user's grants. If there are many, each range would read them all, so they
 * are found from the resources of the range. */
#define SINGLE_BY_GRANTS                                                                \
    "SELECT g.id, r.id FROM " GRANTS_OF_SUBJECTS " CROSS JOIN organization_resources r" \
    " ON r.id = g.resource_id WHERE +r.name BETWEEN ?2 AND ?3"
#define SINGLE_BY_RESOURCES                                                                       \
    "SELECT g.id, r.id FROM organization_resources r CROSS JOIN access_grants g ON g.resource_id" \
    " = r.id WHERE r.name BETWEEN ?2 AND ?3 AND (+g.subject_kind, +g.subject_id) IN (SELECT"      \
    " kind, id FROM " FSM_SUBJECTS_OF_USER("?1") ")"
#define WITH_PAIRS(single)                                                                            \
    "WITH RECURSIVE own AS MATERIALIZED (SELECT g.id, g.organization_id, g.pattern, g.selector"       \
    " FROM " GRANTS_OF_SUBJECTS " WHERE g.pattern IS NOT NULL),"                                      \
    " sets (labels) AS MATERIALIZED (SELECT '' FROM (SELECT 1 FROM own WHERE selector IS NOT NULL"    \
    " LIMIT 1) UNION ALL " SQL_NEXT_LABEL_SET "),"                                                    \
    " pairs (grant_id, resource_id) AS (" single                                                      \
    " UNION ALL SELECT g.id, r.id FROM own g CROSS JOIN organization_resources r ON"                  \
    " r.organization_id = g.organization_id AND r.name BETWEEN max(?2, " LITERAL_PREFIX ") AND"       \
    " min(?3, " LITERAL_PREFIX " || '" LAST "') AND r.name GLOB g.pattern WHERE g.selector IS NULL"   \
    " UNION ALL SELECT g.id, r.id FROM own g CROSS JOIN sets s CROSS JOIN organization_resources r"   \
    " ON r.labels = s.labels AND r.name BETWEEN ?2 AND ?3 AND +r.organization_id ="                   \
    " g.organization_id AND r.name GLOB g.pattern WHERE g.selector IS NOT NULL AND "                  \
    SQL_LABELS_MATCH("s.labels", "g.selector") ") "
#define PAIRS_IN_RANGE(single)                                                                    \
    WITH_PAIRS(single) "SELECT r.name, " RESOURCE_COLUMNS ", p.grant_id FROM pairs p CROSS JOIN"  \
    " organization_resources r ON r.id = p.resource_id AND (+r.name, +r.id) > (?2, ?4) ORDER BY"  \
    " +r.name, +r.id, p.grant_id"
/* clang-format on */

/* One statement reads the resources after `name` and `id`, up to the name `last`. */
struct range {
    const char *user_id, *id;
    char name[NAME_MAX_BYTES + 1], last[NAME_MAX_BYTES + 1];
    int64_t rows;
    bool many_grants;
    bool few_pairs; /* all of the user's pairs are known to fit one range */
};

static struct db_stmt *select_range(struct db *db, const char *sql, const struct range *range)
{
    struct db_stmt *st = fsm_select(db, sql, range->user_id);
    db_bind_text(st, range->name);
    db_bind_text(st, range->last);
    return st;
}

/* If much is left, shortens the range, so that no statement sorts all that remains. */
static int limit_range(struct db *db, struct range *range)
{
    char last[NAME_MAX_BYTES + 1];
    int rc = range->few_pairs ? 0 : 1;
    text_copy(range->last, sizeof range->last, blob_str(LAST));
    if (!range->few_pairs && !range->many_grants) {
        struct db_stmt *st = select_range(
            db, WITH_PAIRS(SINGLE_BY_GRANTS) "SELECT 1 FROM pairs LIMIT 1 OFFSET ?4", range);
        db_bind_int(st, range->rows);
        rc = fsm_exists(st);
    }
    if (rc == 1) {
        struct db_stmt *st = fsm_select(
            db,
            "SELECT name FROM organization_resources WHERE name > ? ORDER BY name LIMIT 1 OFFSET ?",
            range->name);
        db_bind_int(st, range->rows);
        rc = fsm_one_text(st, last, sizeof last);
    }
    if (rc == 1) {
        memcpy(range->last, last, sizeof last);
    }
    return rc < 0 ? rc : 0;
}

static int count_grants(struct db *db, struct range *range)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT count(*) AS singles, EXISTS (SELECT 1 FROM " GRANTS_OF_SUBJECTS
        " WHERE g.pattern IS"
        " NOT NULL) AS patterns FROM (SELECT 1 FROM " GRANTS_OF_SUBJECTS " WHERE g.pattern IS NULL"
        " LIMIT ?2)",
        range->user_id);
    db_bind_int(st, MANY_GRANTS);
    const int rc = db_step(st);
    if (rc == 1) {
        range->many_grants = db_col_int(st, "singles") == MANY_GRANTS;
        range->few_pairs = !range->many_grants && db_col_int(st, "patterns") == 0 &&
                           db_col_int(st, "singles") <= range->rows;
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static void read_resource_entry(struct db_stmt *row, struct access_entry *ret)
{
    candidates_read_resource(row, &ret->facts.resource);
}

int access_each_resource(struct db *db, const char *user_id, const struct access_listing *listing)
{
    struct walk w = {.db = db, .listing = listing};
    struct range range = {.user_id = user_id, .id = listing->after_id, .rows = listing->page_rows};
    text_copy(range.name, sizeof range.name, blob_str(listing->after_name));
    text_copy(w.entry.user_id, sizeof w.entry.user_id, blob_str(user_id));
    int rc = count_grants(db, &range);
    rc = rc != 0 ? rc : candidates_load_user(db, user_id, &w.entry.facts.subject);
    while (rc == 0 && strcmp(range.last, LAST) != 0 && (rc = limit_range(db, &range)) == 0) {
        struct db_stmt *st = select_range(db,
                                          range.many_grants ? PAIRS_IN_RANGE(SINGLE_BY_RESOURCES)
                                                            : PAIRS_IN_RANGE(SINGLE_BY_GRANTS),
                                          &range);
        db_bind_text(st, range.id);
        rc = walk_rows(&w, st, read_resource_entry);
        memcpy(range.name, range.last, sizeof range.name);
        range.id = LAST;
        range.rows = 2 * range.rows + 1; /* that range held few of the user's resources */
    }
    walk_fini(&w);
    return rc;
}

/* --- a resource's subjects --- */

/* The subjects of resource ?1 from the name ?2 on. Their accounts are read only if ?3 is true. */
/* clang-format off */
#define SUBJECTS_OF_RESOURCE                                                                      \
    "SELECT * FROM (SELECT coalesce(u.login, CASE g.subject_kind WHEN 'node' THEN (SELECT 'node:'" \
    " || name FROM nodes WHERE id = g.subject_id) WHEN 'group' THEN (SELECT 'group:' || name FROM" \
    " node_groups WHERE id = g.subject_id) WHEN 'network' THEN (SELECT 'network:' || name FROM"   \
    " organization_resources WHERE id = g.subject_id) END) AS name, coalesce(u.id, g.subject_id)" \
    " AS id, u.status, iif(?3, " OWN_SSH_LOGIN("u.id") ", NULL) AS account, g.id AS grant_id,"    \
    IS_LOCAL_USER " FROM (SELECT id,"                                                             \
    " subject_kind, subject_id FROM access_grants WHERE resource_id = ?1 UNION ALL SELECT g.id,"  \
    " g.subject_kind, g.subject_id FROM organization_resources r CROSS JOIN access_grants g ON"   \
    " g.pattern IS NOT NULL AND g.organization_id = r.organization_id AND r.name GLOB g.pattern"  \
    " AND (g.selector IS NULL OR " SQL_LABELS_MATCH("r.labels", "g.selector") ") WHERE r.id ="    \
    " ?1) g LEFT JOIN team_members m ON g.subject_kind = 'team' AND m.team_id = g.subject_id"     \
    " LEFT JOIN admin_users u ON u.id = iif(g.subject_kind = 'user', g.subject_id, m.user_id))"   \
    " WHERE name >= ?2 ORDER BY name, id, grant_id"
/* clang-format on */

static void read_subject_entry(struct db_stmt *row, struct access_entry *ret)
{
    candidates_read_user(row, &ret->facts.subject);
    text_copy(ret->user_id, sizeof ret->user_id,
              blob_str(db_col_is_null(row, "status") ? "" : db_col_text(row, "id")));
}

int access_each_subject(struct db *db, const char *resource_id,
                        const struct access_listing *listing)
{
    struct walk w = {.db = db, .listing = listing};
    int rc = candidates_load_resource(db, resource_id, &w.entry.facts.resource);
    if (rc == 0) {
        struct db_stmt *st = fsm_select(db, SUBJECTS_OF_RESOURCE, resource_id);
        db_bind_text(st, listing->after_name);
        db_bind_int(st, w.entry.facts.resource.kind == RESOURCE_SSH);
        rc = walk_rows(&w, st, read_subject_entry);
    }
    walk_fini(&w);
    return rc;
}
