#include "authority/state/fsm_impl.h"

const char *fsm_id(const struct uuid *u, char out[UUID_TEXT_MAX])
{
    uuid_format(u, out);
    return out;
}

const char *fsm_hex(struct blob b, char *out)
{
    hex_encode(b.data, b.len, out);
    return out;
}

void db_bind_opt(struct db_stmt *st, struct blob text)
{
    if (text.len == 0) {
        db_bind_null(st);
    } else {
        db_bind_textn(st, (const char *)text.data, text.len);
    }
}

int fsm_one_int(struct db_stmt *st, int64_t *ret)
{
    int rc = db_step(st);
    if (rc == 1) {
        *ret = sqlite3_column_int64(db_stmt_handle(st), 0);
    }
    db_done(st);
    return rc;
}

int fsm_exists(struct db_stmt *st)
{
    int rc = db_step(st);
    db_done(st);
    return rc;
}

int fsm_one_text(struct db_stmt *st, char *out, size_t size)
{
    int rc = db_step(st);
    const unsigned char *text = rc == 1 ? sqlite3_column_text(db_stmt_handle(st), 0) : NULL;
    (void)snprintf(out, size, "%s", text == NULL ? "" : (const char *)text);
    db_done(st);
    return rc;
}

int64_t fsm_number(struct db_stmt *st)
{
    int64_t n = 0;
    (void)fsm_one_int(st, &n);
    return n;
}

struct db_stmt *fsm_select(struct db *db, const char *sql, const char *key)
{
    struct db_stmt *st = db_prepare(db, sql);
    db_bind_text(st, key);
    return st;
}

static bool capability_shaped(struct blob w)
{
    for (size_t i = 0; i < w.len; i++) {
        uint8_t c = w.data[i];
        if (!((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_')) {
            return false;
        }
    }
    return w.len >= 1 && w.len <= 64;
}

int fsm_words(struct fsm_ctx *x, const struct mp_list *list, enum fsm_words kind,
              char out[JSON_LIST_MAX])
{
    struct mp_reader r;
    mp_reader_init(&r, list->raw);
    size_t len = 0;
    out[len++] = '[';
    out[len] = '\0';
    for (uint32_t i = 0; i < list->count; i++) {
        struct blob w = mp_get_str(&r, ROLE_MAX_BYTES * 2);
        if (r.err != 0) {
            return fsm_refuse(x, -ERR_INVALID,
                              WHY(list_item_invalid, kind == FSM_ROLES ? "roles" : "capabilities"),
                              "the list of %s must contain only short strings",
                              kind == FSM_ROLES ? "roles" : "capabilities");
        }
        /* Any well-formed capability is kept, known to this binary or not, so that members of
         * different versions agree; it means something only where a role asks for it. */
        if (kind == FSM_CAPABILITIES && !capability_shaped(w)) {
            return fsm_refuse(x, -ERR_INVALID, WHY(capability_name_invalid),
                              "a capability name must be 1 to 64 characters of a-z, 0-9 and _");
        }
        if (kind == FSM_ROLES && !role_is_known_at(w, x->v->level)) {
            return fsm_refuse(
                x, -ERR_ROLE_UNKNOWN,
                WHY(node_role_unknown, (int)(w.len < 64 ? w.len : 64), (const char *)w.data),
                "there is no role \"%.*s\"", (int)(w.len < 64 ? w.len : 64), (const char *)w.data);
        }
        if (fsm_words_have(out, w)) {
            continue;
        }
        if (len + w.len + 5 >= JSON_LIST_MAX) {
            return -ERR_TOO_LARGE;
        }
        len += (size_t)snprintf(out + len, JSON_LIST_MAX - len, "%s\"%.*s\"", len > 1 ? "," : "",
                                (int)w.len, (const char *)w.data);
    }
    out[len++] = ']';
    out[len] = '\0';
    return 0;
}

bool fsm_words_have(const char *list, struct blob word)
{
    const char *p = list;
    while ((p = strchr(p, '"')) != NULL) {
        const char *end = strchr(p + 1, '"');
        if (end == NULL) {
            return false;
        }
        if (blob_equal(blob_of(p + 1, (size_t)(end - p - 1)), word)) {
            return true;
        }
        p = end + 1;
    }
    return false;
}

int fsm_each(struct fsm_ctx *x, struct db_stmt *ids, const char *sql)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct db_stmt *st = db_prepare(x->db, sql);
        db_bind_text(st, all.id[i]);
        rc = db_run(st);
    }
    node_ids_fini(&all);
    return rc;
}
int fsm_switch(struct fsm_ctx *x, uint64_t v)
{
    return v <= SWITCH_ON ? 0
                          : fsm_refuse(x, -ERR_INVALID, WHY(switch_value_invalid),
                                       "the value must be on or off");
}

void node_ids_add(struct node_ids *ids, const char *id)
{
    if (ids->count == ids->cap) {
        ids->cap = ids->cap == 0 ? 64 : ids->cap * 2;
        ids->id = xrealloc(ids->id, ids->cap * sizeof ids->id[0]);
    }
    (void)snprintf(ids->id[ids->count++], UUID_TEXT_MAX, "%s", id);
}

int node_ids_read(struct db_stmt *st, const char *column, struct node_ids *ret)
{
    int rc;
    while ((rc = db_step(st)) == 1) {
        node_ids_add(ret, db_col_text(st, column));
    }
    db_done(st);
    return rc;
}

void node_ids_fini(struct node_ids *ids)
{
    free(ids->id);
    *ids = (struct node_ids){0};
}
