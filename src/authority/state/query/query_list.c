/* One page of a sorted list. */
#include "authority/state/query_list.h"

#include "base/text.h"

const struct query_list query_named_list = {.sorts = {{"name", "name"}, {"created", "created_at"}}};

/* --- filters --- */

void query_filter_init(struct query_filter *f, struct db *db)
{
    const struct db_view *view = db_set_view(db, NULL);
    (void)db_set_view(db, view);
    *f = (struct query_filter){.db = db, .tenant = view != NULL};
    buf_init(&f->where, SIZE_MAX);
    buf_init(&f->values, SIZE_MAX);
    buf_init(&f->shared, SIZE_MAX);
}

void query_filter_fini(struct query_filter *f)
{
    buf_fini(&f->where);
    buf_fini(&f->values);
    buf_fini(&f->shared);
}

void query_filter_add(struct query_filter *f, const char *condition, const char *value)
{
    if (value == NULL) {
        return;
    }
    if (strchr(condition, '$') != NULL) {
        buf_add(&f->values, value, strlen(value) + 1);
        f->count++;
    }
    buf_add_str(&f->where, " AND (");
    for (; *condition != '\0'; condition++) {
        if (*condition == '$') {
            buf_addf(&f->where, "?%zu", f->count + 1);
        } else {
            buf_add(&f->where, condition, 1);
        }
    }
    buf_add_str(&f->where, ")");
}

int query_filter_object(struct query_filter *f, const char *condition, const struct rows *kind,
                        const char *text, struct errmsg *em)
{
    char id[QUERY_FOUND_MAX];
    const int rc = text == NULL ? 0 : query_find(f->db, &kind->find, text, id, em);
    query_filter_add(f, condition, text == NULL || rc != 0 ? NULL : id);
    return rc;
}

struct db_stmt *query_filter_select(struct query_filter *f, const char *select, const char *end)
{
    char *sql = xasprintf("%s WHERE ?1 IS NOT NULL%s%s", select, buf_cstr(&f->where), end);
    struct db_stmt *st = db_prepare(f->db, sql);
    free(sql);
    db_bind_text(st, buf_cstr(&f->shared));
    for (size_t at = 0; at < f->values.len; at += strlen((const char *)f->values.data + at) + 1) {
        db_bind_text(st, (const char *)f->values.data + at);
    }
    return st;
}

/* --- the requested order --- */

struct list_read {
    struct fsm *fsm;
    const struct query_list *list;
    const struct rows_query *query;
    const struct query_args *args;
    const struct query_sort *sort;
    struct query_cursor cursor; /* where the page begins, and then where it ends */
    bool first_page;
    uint32_t limit;
};

static const char *id_column(const struct rows_query *q)
{
    return q->cursor == NULL ? "id" : q->cursor;
}

void query_list_row_sql(const struct rows_query *q, struct buf *out)
{
    buf_init(out, SIZE_MAX);
    buf_addf(out, "SELECT * FROM (%s) x WHERE x.%s = ?1", q->all, id_column(q));
}

static int find_sort(struct list_read *l, const char *text, struct errmsg *em)
{
    const struct query_sort *sorts = l->list->sorts;
    char keys[128] = "";
    size_t count = 0, len = 0;
    for (; count < ARRAY_SIZE(l->list->sorts) && sorts[count].key != NULL; count++) {
        if (strcmp(sorts[count].key, text + (text[0] == '-')) == 0) {
            l->sort = &sorts[count];
            return 0;
        }
    }
    for (size_t i = 0; i < count; i++) {
        const char *lead = i == 0 ? "" : i + 1 < count ? ", " : " or ";
        len += (size_t)snprintf(keys + len, sizeof keys - len, "%s%s", lead, sorts[i].key);
    }
    return errmsg_set(em, -ERR_INVALID, "sort must be %s; a leading - reverses the order", keys);
}

static int choose_order(struct list_read *l, struct errmsg *em)
{
    const struct query_args *args = l->args;
    if (!l->first_page && query_cursor_parse(args->cursor, &l->cursor) != 0) {
        return query_bad_cursor(em);
    }
    const char *text = args->sort != NULL ? args->sort : l->list->sorts[0].key;
    const int rc = find_sort(l, text, em);
    if (rc == 0 && l->first_page) {
        text_copy(l->cursor.sort, sizeof l->cursor.sort, blob_str(text));
        l->cursor.began = l->fsm->vars.index;
    } else if (rc == 0 && strcmp(l->cursor.sort, text) != 0) {
        return errmsg_set(em, -ERR_INVALID,
                          "the cursor belongs to another sort order; use the sort key of the "
                          "previous page, or start without a cursor");
    }
    return rc;
}

static int get_order(struct list_read *l, const struct query_order **ret, struct errmsg *em)
{
    struct query_filter filter;
    const struct query_sort *first = &l->list->sorts[0];
    const bool own = l->sort != first;
    AUTO_BUF(select, SIZE_MAX);
    query_filter_init(&filter, l->fsm->db);
    int rc = l->list->filter == NULL ? 0 : l->list->filter(&filter, l->args, em);
    if (rc == 0) {
        query_filter_search(&filter, l->query->all, l->list->own_search ? NULL : l->args->q);
        buf_addf(&select, "SELECT %s, %s, NULL AS own%s%s FROM (SELECT *, %s FROM (%s) x) x",
                 id_column(l->query), first->columns, own ? ", " : "", own ? l->sort->columns : "",
                 filter.columns == NULL ? "NULL" : filter.columns, l->query->all);
        const struct query_order_request request = {.select = buf_cstr(&select),
                                                    .filter = &filter,
                                                    .reversed = l->cursor.sort[0] == '-',
                                                    .later_page = !l->first_page,
                                                    .began = l->cursor.began,
                                                    .now_ms = l->args->now_ms};
        rc = query_order_get(l->fsm, &request, ret);
        rc = rc == 0 ? 0 : errmsg_set(em, rc, "query: %s", err_text(rc));
    }
    query_filter_fini(&filter);
    return rc;
}

/* --- the page --- */

/* 1: the statement is at the entry's row. 0: the row was deleted after the order was made. */
static int step_to_entry(struct db_stmt *st, const struct query_entry *e)
{
    sqlite3_stmt *raw = db_stmt_handle(st);
    (void)sqlite3_reset(raw); /* the previous step has reported its error */
    (void)sqlite3_bind_text(raw, 1, e->id, -1, SQLITE_STATIC); /* fails only if the step does */
    return db_step(st);
}

static int put_list_page(struct list_read *l, const struct query_order *order, struct db_stmt *st,
                         struct mp_writer *w)
{
    struct mp_doc d;
    char next[QUERY_CURSOR_MAX];
    uint32_t count = 0;
    bool more = false;
    int rc = 0;
    size_t i = l->first_page ? 0 : query_order_seek(order, &l->cursor);
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    const size_t at = mp_list_begin(w);
    for (; rc >= 0 && !more && i < order->count; i++) {
        const struct query_entry *e = &order->entries[i];
        rc = step_to_entry(st, e);
        more = rc == 1 && (count == l->limit || w->out->len - at > QUERY_PAGE_BYTES);
        if (rc == 1 && !more) {
            fsm_doc_row(st, w);
            count++;
            l->cursor.key_len = e->key_len;
            memcpy(l->cursor.key, e->key, e->key_len);
            text_copy(l->cursor.id, sizeof l->cursor.id, blob_str(e->id));
        }
    }
    mp_list_end(w, at, count);
    query_cursor_format(&l->cursor, next);
    mp_doc_str(w, &d, "next_cursor", more ? next : NULL);
    if (l->first_page) {
        mp_doc_int(w, &d, "total", (int64_t)order->count);
    }
    mp_doc_end(w, &d);
    return rc < 0 ? rc : 0;
}

int query_list_page(struct fsm *f, const struct rows *r, const struct rows_query *q,
                    const struct query_args *args, struct mp_writer *w, struct errmsg *em)
{
    struct list_read l = {.fsm = f,
                          .list = r->list,
                          .query = q,
                          .args = args,
                          .first_page = args->cursor == NULL || args->cursor[0] == '\0'};
    const struct query_order *order = NULL;
    struct buf sql;
    int rc = query_page_limit(args, &l.limit, em);
    rc = rc != 0 ? rc : choose_order(&l, em);
    rc = rc != 0 ? rc : get_order(&l, &order, em);
    if (rc != 0) {
        return rc;
    }
    query_list_row_sql(q, &sql);
    struct db_stmt *st = db_prepare(f->db, buf_cstr(&sql));
    db_bind_null(st);
    rc = put_list_page(&l, order, st, w);
    db_done(st);
    buf_fini(&sql);
    return rc == 0 ? 0 : errmsg_set(em, rc, "query: %s", err_text(rc));
}
