#include "authority/nouns/references.h"

#define SQL_MAX 1024
#define KEY_MAX 128

static const struct {
    const char *noun, *table;
} objects[OBJECT_KIND_COUNT] = {
#define OBJECT_ROW_(constant, noun, table) [OBJECT_##constant] = {noun, table},
    OBJECT_KINDS(OBJECT_ROW_)
#undef OBJECT_ROW_
};

const char *object_noun(enum object_kind kind)
{
    CHECK(kind != OBJECT_OTHER && kind < OBJECT_KIND_COUNT);
    return objects[kind].noun;
}

const char *object_table(enum object_kind kind)
{
    CHECK(kind != OBJECT_OTHER && kind < OBJECT_KIND_COUNT);
    return objects[kind].table;
}

/* Only constants of the rules and names from the schema go into the text. */
static struct db_stmt *prepare_formatted(struct db *db, const char *fmt, ...) PRINTF_LIKE(2, 3);
static struct db_stmt *prepare_formatted(struct db *db, const char *fmt, ...)
{
    char sql[SQL_MAX];
    va_list ap;
    va_start(ap, fmt);
    const int len = vsnprintf(sql, sizeof sql, fmt, ap);
    va_end(ap);
    CHECK(len > 0 && len < SQL_MAX);
    return db_prepare(db, sql);
}

static const char *condition_of(const struct reference *rule)
{
    return rule->only == NULL ? "1" : rule->only;
}

struct db_stmt *reference_rows(struct db *db, const struct reference *rule, const char *value,
                               const char *id)
{
    struct db_stmt *st = prepare_formatted(
        db, "SELECT %s AS id FROM %s r WHERE r.%s = ? AND (%s) ORDER BY 1", value, rule->table,
        rule->column, condition_of(rule));
    db_bind_text(st, id);
    return st;
}

int reference_next_dangling(struct db *db, const struct reference *rule,
                            char id[ORGANIZATION_MAX_BYTES + 1])
{
    char after[ORGANIZATION_MAX_BYTES + 1];
    (void)snprintf(after, sizeof after, "%s", id);
    /* An intent may hold a longer text than any id. Its truncated copy would be found again and again. */
    struct db_stmt *st = prepare_formatted(
        db,
        "SELECT r.%s FROM %s r WHERE r.%s > ? AND length(CAST(r.%s AS BLOB)) <= %d AND (%s) AND"
        " r.%s NOT IN (SELECT id FROM %s) ORDER BY 1 LIMIT 1",
        rule->column, rule->table, rule->column, rule->column, ORGANIZATION_MAX_BYTES,
        condition_of(rule), rule->column, object_table(rule->object));
    db_bind_text(st, after);
    return fsm_one_text(st, id, ORGANIZATION_MAX_BYTES + 1);
}

int fsm_references_losses(struct fsm_ctx *x, enum object_kind kind, const char *id,
                          char ret[REFERENCE_LOSSES_MAX])
{
    const size_t listed_max = REFERENCE_LOSSES_MAX - sizeof " and 4294967295 more";
    size_t len = 0;
    unsigned omitted = 0;
    int rc = 0;
    ret[0] = '\0';
    for (const struct reference *rule = reference_rules; rc == 0 && rule->column != NULL; rule++) {
        if (rule->object != kind || rule->loss == NULL || rule->since > x->v->level) {
            continue;
        }
        struct db_stmt *st = reference_rows(x->db, rule, rule->loss, id);
        while ((rc = db_step(st)) == 1) {
            const char *separator = len == 0 ? "" : " and ", *text = db_col_text(st, "id");
            if (len + strlen(separator) + strlen(text) > listed_max) {
                omitted++;
            } else {
                len += (size_t)snprintf(ret + len, REFERENCE_LOSSES_MAX - len, "%s%s", separator,
                                        text);
            }
        }
        db_done(st);
    }
    if (omitted > 0) {
        (void)snprintf(ret + len, REFERENCE_LOSSES_MAX - len, " and %u more", omitted);
    }
    return rc;
}

/* The columns of the table's primary key, separated by commas. */
static int read_primary_key(struct db *db, const char *table, char ret[KEY_MAX])
{
    size_t len = 0;
    int rc;
    struct db_stmt *st = fsm_select(
        db, "SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk", table);
    while ((rc = db_step(st)) == 1) {
        len += (size_t)snprintf(ret + len, KEY_MAX - len, "%s%s", len == 0 ? "" : ", ",
                                db_col_text(st, "name"));
        CHECK(len < KEY_MAX);
    }
    db_done(st);
    CHECK(rc != 0 || len > 0);
    return rc;
}

/* The digest depends on the order of row changes, so rows are deleted singly in key order, whatever the query plan. */
static int delete_rows(struct fsm_ctx *x, const struct reference *rule, const char *id)
{
    char key[KEY_MAX];
    int rc = read_primary_key(x->db, rule->table, key);
    for (bool more = rc == 0; more; more = rc == 0 && db_changes(x->db) > 0) {
        struct db_stmt *st = prepare_formatted(
            x->db,
            "DELETE FROM %s WHERE (%s) = (SELECT %s FROM %s r WHERE r.%s = ? AND (%s)"
            " ORDER BY %s LIMIT 1)",
            rule->table, key, key, rule->table, rule->column, condition_of(rule), key);
        db_bind_text(st, id);
        rc = db_run(st);
    }
    return rc;
}

static int apply_rule(struct fsm_ctx *x, const struct reference_end *e)
{
    const enum reference_action action = e->event == OBJECT_DELETED ? e->rule->on_delete
                                                                    : e->rule->on_revoke;
    switch (action) {
        case REFERENCE_KEEP:
        case REFERENCE_REFUSE:
            return 0;
        case REFERENCE_DELETE:
            return delete_rows(x, e->rule, e->id);
        case REFERENCE_CALL:
            return e->rule->call(x, e);
    }
    return -ERR_CORRUPT;
}

int fsm_references_end(struct fsm_ctx *x, enum object_kind kind, enum object_event event,
                       const char *id, const char *reason)
{
    CHECK(x->v->level >= LEVEL_30);
    struct reference_end e = {.event = event, .id = id, .reason = reason};
    for (e.rule = reference_rules; e.rule->column != NULL; e.rule++) {
        const int rc = e.rule->object == kind && e.rule->since <= x->v->level ? apply_rule(x, &e)
                                                                              : 0;
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

int fsm_object_delete(struct fsm_ctx *x, enum object_kind kind, const char *id, const char *reason)
{
    const int rc = fsm_references_end(x, kind, OBJECT_DELETED, id, reason);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = prepare_formatted(x->db, "DELETE FROM %s WHERE id = ?",
                                           object_table(kind));
    db_bind_text(st, id);
    return db_run(st);
}

int fsm_objects_delete(struct fsm_ctx *x, enum object_kind kind, struct db_stmt *ids,
                       const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = fsm_object_delete(x, kind, all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

static int repair_rule(struct fsm_ctx *x, const struct reference *rule)
{
    char id[ORGANIZATION_MAX_BYTES + 1] = "";
    const struct reference_end e = {
        .rule = rule, .event = OBJECT_DELETED, .id = id, .reason = "orphaned"};
    int rc;
    while ((rc = reference_next_dangling(x->db, rule, id)) == 1) {
        rc = apply_rule(x, &e);
        if (rc != 0) {
            return rc;
        }
    }
    return rc;
}

int fsm_references_repair(struct fsm_ctx *x)
{
    for (const struct reference *rule = reference_rules; rule->column != NULL; rule++) {
        const bool ends = rule->on_delete == REFERENCE_DELETE || rule->on_delete == REFERENCE_CALL;
        const int rc = ends && rule->since <= x->v->level ? repair_rule(x, rule) : 0;
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}
