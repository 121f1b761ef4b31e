#include "authority/nouns/access/grants/candidates.h"

#include "authority/nouns/access/grants/grant.h"
#include "base/table.h"
#include "base/text.h"
#include "wire/workspace_batch.h"

#include <stdlib.h>

/* --- rows --- */

static enum access_record read_record(struct db_stmt *row, const char *column)
{
    const char *mode = db_col_text(row, column);
    return strcmp(mode, "must") == 0  ? RECORD_MUST
           : strcmp(mode, "try") == 0 ? RECORD_TRY
                                      : RECORD_OFF;
}

static unsigned read_clipboard_shut(struct db_stmt *row)
{
    const char *allowed = db_col_text(row, "clipboard");
    return strcmp(allowed, "in") == 0     ? BATCH_TO_PAGE
           : strcmp(allowed, "out") == 0  ? BATCH_TO_WORKER
           : strcmp(allowed, "none") == 0 ? BATCH_BOTH
                                          : BATCH_NO_WAY;
}

static int64_t read_limit(struct db_stmt *row, const char *column)
{
    const int64_t ms = db_col_int(row, column);
    return ms == 0 ? ACCESS_NEVER : ms;
}

#define GRANT_COLUMNS                                                                            \
    "g.id, g.subject_kind, g.subject_id, g.reviewers_team_id, g.hours, g.ssh_logins,"             \
    " g.access_rules, g.expires_at, g.max_session_ms, g.record, g.clipboard, g.parent_grant_id," \
    " g.approval, g.wireguard"

static void read_grant(struct db_stmt *row, struct access_grant *ret)
{
    *ret = (struct access_grant){.expires_at_ms = read_limit(row, "expires_at"),
                                 .max_session_ms = read_limit(row, "max_session_ms"),
                                 .record = read_record(row, "record"),
                                 .clipboard_shut = read_clipboard_shut(row),
                                 .of_team = strcmp(db_col_text(row, "subject_kind"), "team") == 0,
                                 .temporary = !db_col_is_null(row, "parent_grant_id"),
                                 .approval = db_col_int(row, "approval") != 0,
                                 .excludes_wireguard = !db_col_is_null(row, "wireguard")};
    const struct {
        const char **field, *value;
    } texts[] = {{&ret->id, db_col_text(row, "id")},
                 {&ret->subject_id, db_col_text(row, "subject_id")},
                 {&ret->reviewers_team_id, db_col_text(row, "reviewers_team_id")},
                 {&ret->hours, db_col_text(row, "hours")},
                 {&ret->ssh_logins, db_col_text(row, "ssh_logins")},
                 {&ret->access_rules, db_col_text(row, "access_rules")}};
    size_t size = 0;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        size += strlen(texts[i].value) + 1;
    }
    char *at = ret->memory = xcalloc(size, 1);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        const size_t len = strlen(texts[i].value) + 1;
        *texts[i].field = memcpy(at, texts[i].value, len);
        at += len;
    }
}

static enum resource_kind read_resource_kind(struct db_stmt *row)
{
    const char *protocol = db_col_text(row, "protocol");
    return strcmp(protocol, "ssh") == 0                                   ? RESOURCE_SSH
           : strcmp(protocol, "vnc") == 0 || strcmp(protocol, "rdp") == 0 ? RESOURCE_DESKTOP
           : strcmp(protocol, "network") == 0                             ? RESOURCE_SUBNET
                                                                          : RESOURCE_OTHER;
}

#define RESOURCE_COLUMNS "r.id, r.organization_id, r.protocol, r.record, r.self_service"

static void read_resource(struct db_stmt *row, struct access_resource *ret)
{
    text_copy(ret->id, sizeof ret->id, blob_str(db_col_text(row, "id")));
    text_copy(ret->organization, sizeof ret->organization,
              blob_str(db_col_text(row, "organization_id")));
    ret->kind = read_resource_kind(row);
    ret->record = read_record(row, "record");
    ret->self_service = db_col_int(row, "self_service") != 0;
}

static void read_user(struct db_stmt *row, struct access_subject *ret)
{
    text_copy(ret->own_account, sizeof ret->own_account, blob_str(db_col_text(row, "account")));
    ret->disabled = strcmp(db_col_text(row, "status"), "disabled") == 0;
}

/* --- one subject and one resource --- */

static int load_resource(struct db *db, const char *id, struct access_resource *ret)
{
    struct db_stmt *st = fsm_select(
        db, "SELECT " RESOURCE_COLUMNS " FROM organization_resources r WHERE r.id = ?", id);
    const int rc = db_step(st);
    if (rc == 1) {
        read_resource(st, ret);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int load_user(struct db *db, const char *id, struct access_subject *ret)
{
    struct db_stmt *st = fsm_select(
        db, "SELECT status, " OWN_SSH_LOGIN("?1") " AS account FROM admin_users WHERE id = ?1", id);
    const int rc = db_step(st);
    if (rc == 1) {
        read_user(st, ret);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* ?1 is the subject, and ?2 the resource. Each subject w costs one probe for single resources and one range of its patterns. */
#define CANDIDATES(subjects)                                                                      \
    "SELECT " GRANT_COLUMNS " FROM " subjects " CROSS JOIN access_grants g ON "                   \
    FSM_GRANT_OF_SUBJECT " AND g.resource_id = ?2 AND g.pattern IS NULL UNION ALL SELECT "        \
    GRANT_COLUMNS " FROM organization_resources r CROSS JOIN " subjects " CROSS JOIN"             \
    " access_grants g ON " FSM_GRANT_OF_SUBJECT " AND g.pattern IS NOT NULL AND r.name GLOB"      \
    " g.pattern AND +g.organization_id = r.organization_id AND (g.selector IS NULL OR "           \
    SQL_LABELS_MATCH("r.labels", "g.selector") ") WHERE r.id = ?2"

static int load_grants(struct db *db, const char *sql, const struct access_pair *pair,
                       struct access_result *r)
{
    int rc;
    struct db_stmt *st = fsm_select(db, sql, pair->subject_id);
    db_bind_text(st, pair->resource_id);
    while ((rc = db_step(st)) == 1) {
        if (r->facts.count == r->capacity) {
            r->capacity = r->capacity == 0 ? 4 : 2 * r->capacity;
            r->facts.grants = r->grants = xrealloc(r->grants, r->capacity * sizeof *r->grants);
        }
        read_grant(st, &r->grants[r->facts.count++]);
    }
    db_done(st);
    return rc;
}

static int load_subject(struct db *db, const struct access_pair *pair, struct access_result *r)
{
    struct access_subject *subject = &r->facts.subject;
    int rc = 0;
    switch (pair->kind) {
        case SUBJECT_USER:
            rc = load_user(db, pair->subject_id, subject);
            return rc != 0 ? rc : load_grants(db, CANDIDATES(FSM_SUBJECTS_OF_USER("?1")), pair, r);
        case SUBJECT_TEAM:
            text_copy(subject->own_account, sizeof subject->own_account,
                      blob_str(ACCOUNT_OF_MEMBER));
            return load_grants(db, CANDIDATES("(SELECT 'team' AS kind, ?1 AS id) w"), pair, r);
        case SUBJECT_NODE:
            return load_grants(db, CANDIDATES(FSM_SUBJECTS_OF_NODE("?1")), pair, r);
    }
    return -ERR_INVALID;
}

int access_evaluate(struct db *db, const struct access_pair *pair, const struct access_question *q,
                    struct access_result *ret)
{
    *ret = (struct access_result){.capacity = 0};
    int rc = load_resource(db, pair->resource_id, &ret->facts.resource);
    if (rc == 0) {
        rc = load_subject(db, pair, ret);
    }
    if (rc == 0) {
        access_decide(&ret->facts, q, &ret->decision);
    }
    return rc;
}

void access_result_fini(struct access_result *r)
{
    access_decision_fini(&r->decision);
    for (size_t i = 0; i < r->facts.count; i++) {
        free(r->grants[i].memory);
    }
    free(r->grants);
    *r = (struct access_result){.capacity = 0};
}

int access_device_load(struct db *db, const char *device_id, const char *entry_node_id,
                       struct access_device *ret)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT d.organization_id, d.expires_at, d.gateway_node_id, EXISTS (SELECT 1 FROM"
        " cluster_authorities WHERE node_id = ?2 AND status <> 'removed') AS at_authority FROM"
        " (SELECT 1) LEFT JOIN admin_devices d ON d.id = ?1",
        device_id);
    db_bind_text(st, entry_node_id);
    const int rc = db_step(st);
    if (rc == 1) {
        *ret = (struct access_device){.kind = !db_col_is_null(st, "gateway_node_id")
                                                  ? DEVICE_WIREGUARD
                                              : db_col_int(st, "at_authority") != 0 ? DEVICE_BROWSER
                                                                                    : DEVICE_CLIENT,
                                      .ends_ms = db_col_int(st, "expires_at")};
        text_copy(ret->organization, sizeof ret->organization,
                  blob_str(db_col_text(st, "organization_id")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

#define RESOURCES_NAMED(text)                                                                 \
    "SELECT id FROM organization_resources WHERE id = lower(" text ") OR name = lower(" text ")" \
    " OR organization_id || '/' || name = lower(" text ")"
#define REQUESTABLE(grants) "SELECT DISTINCT r.id FROM " grants " WHERE g.approval AND r.id >= ?2"

struct db_stmt *access_select_requestable(struct db *db, const char *user_id, const char *named,
                                          const char *first_id)
{
    /* clang-format off */
    struct db_stmt *st = fsm_select(
        db, named == NULL ? REQUESTABLE(FSM_GRANTS_OF_USER("?1")) " AND ?3 IS NULL ORDER BY r.id"
                          : REQUESTABLE(FSM_GRANTS_OF_USER_FOR("?1", RESOURCES_NAMED("?3")))
                            " AND r.id IN (" RESOURCES_NAMED("?3") ") ORDER BY r.id",
        user_id);
    /* clang-format on */
    db_bind_text(st, first_id);
    db_bind_text(st, named);
    return st;
}

/* --- listings --- */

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
        "SELECT " GRANT_COLUMNS ", g.name, t.name AS team_name, " FSM_GRANT_TARGET_OR(
            "NULL") " AS selected_by, " FSM_GRANT_MAX_SESSION
                    " FROM access_grants g LEFT JOIN teams t ON"
                    " g.subject_kind = 'team' AND t.id = g.subject_id WHERE g.id = ?",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        struct known_grant *k = *ret = xcalloc(1, sizeof *k);
        read_grant(st, &k->grant);
        k->name = xstrdup(db_col_text(st, "name"));
        k->subject_kind = xstrdup(db_col_text(st, "subject_kind"));
        k->team_name = xstrdup(db_col_text(st, "team_name"));
        k->selected_by = xstrdup(db_col_text(st, "selected_by"));
        k->max_session = xstrdup(db_col_text(st, "max_session"));
        HASH_ADD_KEYPTR(hh, w->known, k->grant.id, strlen(id), k);
    }
    db_done(st);
    return rc == 1 ? 0 : rc == 0 ? -ERR_CORRUPT : rc;
}

static int add_to_entry(struct walk *w, const char *grant_id)
{
    struct access_entry *e = &w->entry;
    struct known_grant *k;
    HASH_FIND_STR(w->known, grant_id, k);
    const int rc = k != NULL ? 0 : load_known_grant(w, grant_id, &k);
    if (rc != 0) {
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
    read_resource(row, &ret->facts.resource);
    text_copy(ret->protocol, sizeof ret->protocol, blob_str(db_col_text(row, "protocol")));
}

int access_each_resource(struct db *db, const char *user_id, const struct access_listing *listing)
{
    struct walk w = {.db = db, .listing = listing};
    struct range range = {.user_id = user_id, .id = listing->after_id, .rows = listing->page_rows};
    text_copy(range.name, sizeof range.name, blob_str(listing->after_name));
    text_copy(w.entry.user_id, sizeof w.entry.user_id, blob_str(user_id));
    int rc = count_grants(db, &range);
    rc = rc != 0 ? rc : load_user(db, user_id, &w.entry.facts.subject);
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
    " AS id, u.status, iif(?3, " OWN_SSH_LOGIN("u.id") ", NULL) AS account, g.id AS grant_id"     \
    " FROM (SELECT id,"                                                                           \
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
    read_user(row, &ret->facts.subject);
    text_copy(ret->user_id, sizeof ret->user_id,
              blob_str(db_col_is_null(row, "status") ? "" : db_col_text(row, "id")));
}

int access_each_subject(struct db *db, const char *resource_id,
                        const struct access_listing *listing)
{
    struct walk w = {.db = db, .listing = listing};
    int rc = load_resource(db, resource_id, &w.entry.facts.resource);
    if (rc == 0) {
        struct db_stmt *st = fsm_select(db, SUBJECTS_OF_RESOURCE, resource_id);
        db_bind_text(st, listing->after_name);
        db_bind_int(st, w.entry.facts.resource.kind == RESOURCE_SSH);
        rc = walk_rows(&w, st, read_subject_entry);
    }
    walk_fini(&w);
    return rc;
}
