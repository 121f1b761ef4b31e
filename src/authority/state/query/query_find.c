/* What people call things: by name, by id, or by a part of the id that only one has. Ids begin with the time,
 * so those of one day look alike at their beginnings and differ at their ends. */
#include "authority/state/rows.h"

/* 1 exactly one, 0 none, -ERR_AMBIGUOUS. */
static int find_one(struct db *db, const char *sql, const char *a, const char *b,
                    char ret[QUERY_FOUND_MAX])
{
    if (sql == NULL) {
        return 0;
    }
    struct db_stmt *st = db_prepare(db, sql);
    db_bind_text(st, a);
    if (b != NULL) {
        db_bind_text(st, b);
    }
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret, QUERY_FOUND_MAX, "%s", db_col_text(st, "id"));
        int next = db_step(st);
        rc = next == 1 ? -ERR_AMBIGUOUS : next == 0 ? 1 : next;
    }
    db_done(st);
    return rc;
}

static bool is_part_of_id(const char *text)
{
    size_t n = strlen(text);
    return n >= QUERY_PART_MIN && n < UUID_TEXT_MAX && strspn(text, "0123456789abcdef-") == n;
}

static int find_as_is(struct db *db, const struct query_finder *f, const char *text,
                      char ret[QUERY_FOUND_MAX])
{
    struct uuid u;
    int rc = uuid_parse(text, &u) == 0 ? find_one(db, f->by_id, text, NULL, ret) : 0;
    rc = rc != 0 ? rc : find_one(db, f->by_name, text, NULL, ret);
    rc = rc != 0 ? rc : find_one(db, f->by_name2, text, NULL, ret);
    if (rc == 0 && is_part_of_id(text)) {
        char end[QUERY_FOUND_MAX];
        (void)snprintf(end, sizeof end, "%sg", text); /* after every digit and dash */
        rc = find_one(db, f->by_range, text, end, ret);
        rc = rc != 0 ? rc : find_one(db, f->by_end, text, NULL, ret);
    }
    return rc;
}

/* Everything we name is in lower case; people type as they please, and a host's name as the host has it. */
static void plain(const struct query_finder *f, const char *text, char out[QUERY_FOUND_MAX])
{
    size_t n = 0;
    if (f->hosts && strlen(text) < QUERY_FOUND_MAX) {
        text_host_name(text, out);
        return;
    }
    for (; text[n] != '\0' && n + 1 < QUERY_FOUND_MAX; n++) {
        out[n] = text_lower(text[n]);
    }
    out[n] = '\0';
}

/* "" when nothing is like it. */
static void nearest(struct db *db, const struct query_finder *f, const char *text,
                    char ret[QUERY_FOUND_MAX])
{
    ret[0] = '\0';
    if (f->names == NULL) {
        return;
    }
    struct db_stmt *st = db_prepare(db, f->names);
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        if (text_nearest(text, ret[0] == '\0' ? NULL : ret, name) == name) {
            (void)snprintf(ret, QUERY_FOUND_MAX, "%s", name);
        }
    }
    db_done(st);
}

int query_find(struct db *db, const struct query_finder *f, const char *text,
               char ret[QUERY_FOUND_MAX], struct errmsg *em)
{
    char word[QUERY_FOUND_MAX];
    int rc = find_as_is(db, f, text, ret);
    plain(f, text, word);
    if (rc == 0 && strcmp(word, text) != 0) {
        rc = find_as_is(db, f, word, ret);
    }
    char mistaken[200];
    if (rc == 0 && f->mistaken != NULL &&
        fsm_one_text(fsm_select(db, f->mistaken, word), mistaken, sizeof mistaken) == 1) {
        rc = errmsg_set(em, -ERR_NOT_FOUND, "%s", mistaken);
        errmsg_set_reason(em, f->reason);
        return rc;
    }
    if (rc == 0) {
        char near[QUERY_FOUND_MAX];
        nearest(db, f, word, near);
        rc = errmsg_set(em, -ERR_NOT_FOUND, "there is no %s \"%.64s\"%s%s%s: see `%s`", f->noun,
                        text, near[0] == '\0' ? "" : " (did you mean ", near,
                        near[0] == '\0' ? "" : "?)", f->list);
        errmsg_set_reason(em, f->reason);
        return rc;
    }
    if (rc == -ERR_AMBIGUOUS) {
        return errmsg_set(em, rc, "more than one %s matches \"%.64s\"; specify a longer ID suffix",
                          f->noun, text);
    }
    return rc < 0 ? rc : 0;
}
