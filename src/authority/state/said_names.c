/* What people call things in a request that they signed. Authorities decide by it when they apply the log, so it is apart from what
 * query_find.c makes of a name, which may learn more. */
#include "authority/state/said_impl.h"
#define PART_MIN 4

/* --- from LEVEL_29 on; one that is there is meant before one that is gone --- */

static bool finds_only(struct said *s, const char *sql, const char *text, const char *id)
{
    if (sql == NULL) {
        return false;
    }
    struct db_stmt *st = db_prepare(s->x->db, sql);
    db_bind_text(st, text);
    int rc = db_step(st);
    bool found = rc == 1 && strcmp(db_col_text(st, "id"), id) == 0;
    rc = found ? db_step(st) : rc;
    db_done(st);
    s->rc = rc < 0 ? rc : s->rc;
    return found && rc == 0;
}

static const char *sql_by_name(const struct said *s, const struct naming *n)
{
    if (n->by_name_32 != NULL && s->x->v->level >= LEVEL_GATEWAY_GROUPS) {
        return n->by_name_32;
    }
    return n->by_name_30 != NULL && s->x->v->level >= LEVEL_30 ? n->by_name_30 : n->by_name;
}

static const char *sql_by_part(const struct said *s, const struct naming *n)
{
    return n->by_part_32 != NULL && s->x->v->level >= LEVEL_GATEWAY_GROUPS ? n->by_part_32
                                                                           : n->by_part;
}

/* Whatever else has that name. */
static bool finds_any(struct said *s, const char *sql, const char *text)
{
    if (sql == NULL) {
        return false;
    }
    struct db_stmt *st = db_prepare(s->x->db, sql);
    db_bind_text(st, text);
    int rc = fsm_exists(st);
    s->rc = rc < 0 ? rc : s->rc;
    return rc > 0;
}

/* From LEVEL_29 on what is a name is no part of another one's id. */
static bool is_a_name(struct said *s, const char *text, const char *low, const struct naming *n)
{
    return s->x->v->level >= LEVEL_29 &&
           (finds_any(s, sql_by_name(s, n), text) || finds_any(s, sql_by_name(s, n), low));
}

bool said_is_called(struct said *s, const char *text, const struct naming *n,
                    const struct uuid *row)
{
    char id[UUID_TEXT_MAX], low[256];
    struct uuid whole;
    size_t len = strlen(text);
    (void)fsm_id(row, id);
    if (len >= sizeof low) {
        return false;
    }
    for (size_t i = 0; i <= len; i++) {
        low[i] = text_lower(text[i]);
    }
    if (n->hosts) {
        text_host_name(text, low);
    }
    if (len == 0 || strcmp(low, id) == 0) {
        return len > 0;
    }
    if (s->x->v->level >= LEVEL_29 && uuid_parse(low, &whole) == 0) {
        return false; /* it is the id of another one */
    }
    if (finds_only(s, sql_by_name(s, n), text, id) || finds_only(s, sql_by_name(s, n), low, id)) {
        return true;
    }
    return len >= PART_MIN && strspn(low, "0123456789abcdef-") == len &&
           !is_a_name(s, text, low, n) && finds_only(s, sql_by_part(s, n), low, id);
}
