#include "authority/nouns/references.h"

#include "authority/nouns/backlog.h"

#define SQL_MAX 1024
#define KEY_MAX 256
#define STEP_ROWS_MAX 2048 /* more than a step has room for */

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

/* The table's primary key, as a list of columns and as a condition with one parameter for each. */
static int read_primary_key(struct db *db, const char *table, char ret_list[KEY_MAX],
                            char ret_condition[KEY_MAX])
{
    size_t list_len = 0, condition_len = 0;
    int rc;
    struct db_stmt *st = fsm_select(
        db, "SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk", table);
    while ((rc = db_step(st)) == 1) {
        const char *column = db_col_text(st, "name");
        condition_len += (size_t)snprintf(ret_condition + condition_len, KEY_MAX - condition_len,
                                          "%s%s = ?", list_len == 0 ? "" : " AND ", column);
        CHECK(condition_len < KEY_MAX);
        list_len += (size_t)snprintf(ret_list + list_len, KEY_MAX - list_len, "%s%s",
                                     list_len == 0 ? "" : ", ", column);
    }
    db_done(st);
    CHECK(rc != 0 || list_len > 0);
    return rc;
}

/* The digest depends on the order of row changes, so rows are deleted singly in key order, whatever the query plan. SQLite allows
 * deleting the row that a query has just returned. */
static int delete_rows(struct fsm_ctx *x, const struct reference *rule, const char *id)
{
    char key[KEY_MAX], condition[KEY_MAX], sql[SQL_MAX];
    int rc = read_primary_key(x->db, rule->table, key, condition);
    if (rc != 0) {
        return rc;
    }
    (void)snprintf(sql, sizeof sql, "DELETE FROM %s WHERE %s", rule->table, condition);
    struct db_stmt *rows = prepare_formatted(
        x->db, "SELECT %s FROM %s r WHERE r.%s = ? AND (%s) ORDER BY %s", key, rule->table,
        rule->column, condition_of(rule), key);
    db_bind_text(rows, id);
    while (rc == 0 && (rc = db_step(rows)) == 1) {
        struct db_stmt *st = db_prepare(x->db, sql);
        for (const char *name = key; *name != '\0'; name += strspn(name, ", ")) {
            char column[KEY_MAX];
            text_copy(column, sizeof column, blob_of(name, strcspn(name, ",")));
            db_bind_text(st, db_col_text(rows, column));
            name += strlen(column);
        }
        rc = db_run(st);
    }
    db_done(rows);
    return rc;
}

static enum reference_action action_of(const struct reference_end *e)
{
    return e->event == OBJECT_DELETED ? e->rule->on_delete : e->rule->on_revoke;
}

static int apply_rule(struct fsm_ctx *x, const struct reference_end *e)
{
    switch (action_of(e)) {
        case REFERENCE_KEEP:
        case REFERENCE_REFUSE:
            return 0;
        case REFERENCE_DELETE:
            if (e->row_id != NULL) {
                struct db_stmt *st = prepare_formatted(x->db, "DELETE FROM %s WHERE id = ?",
                                                       e->rule->table);
                db_bind_text(st, e->row_id);
                return db_run(st);
            }
            return delete_rows(x, e->rule, e->id);
        case REFERENCE_CALL:
            return e->rule->call(x, e);
    }
    return -ERR_CORRUPT;
}

/* Ends rows while the command has room. The first entry has other work, so it leaves a very large number of rows untouched. Returns 1
 * if rows may remain, 0 or an error. */
static int apply_rule_stepwise(struct fsm_ctx *x, struct reference_end e, bool resumes)
{
    struct node_ids rows = {0};
    struct db_stmt *st = prepare_formatted(
        x->db, "SELECT id FROM %s r WHERE r.%s = ? AND (%s) ORDER BY 1 LIMIT ?", e.rule->table,
        e.rule->column, condition_of(e.rule));
    db_bind_text(st, e.id);
    db_bind_int(st, x->backlog.is_atomic ? -1 : STEP_ROWS_MAX);
    int rc = node_ids_read(st, "id", &rows);
    const bool begins = resumes || x->backlog.is_atomic || rows.count < STEP_ROWS_MAX;
    for (size_t i = 0; rc == 0 && begins && i < rows.count && fsm_backlog_has_room(x); i++) {
        e.row_id = rows.id[i];
        rc = apply_rule(x, &e);
    }
    const bool may_remain = rows.count > 0 && !x->backlog.is_atomic &&
                            (rows.count == STEP_ROWS_MAX || !fsm_backlog_has_room(x));
    node_ids_fini(&rows);
    return rc != 0 ? rc : may_remain;
}

/* Returns 1 if rows of stepwise rules may remain, 0 or an error. */
static int apply_rules(struct fsm_ctx *x, enum object_kind kind, struct reference_end e,
                       bool resumes)
{
    bool may_remain = false;
    for (e.rule = reference_rules; e.rule->column != NULL; e.rule++) {
        if (e.rule->object != kind || e.rule->since > x->v->level ||
            action_of(&e) == REFERENCE_KEEP) {
            continue;
        }
        int rc = 0;
        if (e.rule->stepwise && x->v->level >= LEVEL_BACKLOG) {
            rc = may_remain ? 0 : apply_rule_stepwise(x, e, resumes);
        } else if (!resumes) {
            rc = apply_rule(x, &e);
        }
        if (rc < 0) {
            return rc;
        }
        may_remain = may_remain || rc == 1;
    }
    return may_remain;
}

int fsm_references_end(struct fsm_ctx *x, enum object_kind kind, enum object_event event,
                       const char *id, const char *reason)
{
    if (x->v->level < LEVEL_REFERENCE_RULES) {
        return -ERR_INTERNAL;
    }
    const struct reference_end e = {.event = event, .id = id, .reason = reason};
    const int rc = apply_rules(x, kind, e, false);
    return rc == 1 ? fsm_backlog_add_object(x, kind, &e) : rc;
}

int fsm_references_resume(struct fsm_ctx *x, enum object_kind kind, enum object_event event,
                          const char *id, const char *reason)
{
    return apply_rules(x, kind, (struct reference_end){.event = event, .id = id, .reason = reason},
                       true);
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
