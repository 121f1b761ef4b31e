/* One SELECT a kind, pages by key: what was on one page is never on the next, whatever is committed
 * in between. */
#include "authority/state/query_list.h"

int query_page_limit(const struct query_args *args, uint32_t *ret, struct errmsg *em)
{
    if (args->limit > PAGE_MAX) {
        return errmsg_set(em, -ERR_TOO_LARGE, "limit must be between 1 and %d", PAGE_MAX);
    }
    *ret = args->limit == 0 ? PAGE_DEFAULT : args->limit;
    return 0;
}

int query_put_page(const struct query_page *p, struct db_stmt *st, struct mp_writer *w,
                   struct errmsg *em)
{
    struct mp_doc d;
    char cursor[256] = "";
    uint32_t count = 0;
    bool more = false;
    int rc;
    struct query_search search;
    query_search_read(p->search, &search);
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    size_t at = mp_list_begin(w);
    while ((rc = db_step(st)) == 1) {
        if (search.count > 0 && !query_row_has(st, &search)) {
            continue;
        }
        if (count == p->limit || w->out->len - at > QUERY_PAGE_BYTES) {
            more = true;
            rc = 0;
            break;
        }
        fsm_doc_row(st, w);
        count++;
        if (p->second_column == NULL) {
            (void)snprintf(cursor, sizeof cursor, "%s", db_col_text(st, p->cursor_column));
        } else {
            (void)snprintf(cursor, sizeof cursor, "%s.%s", db_col_text(st, p->cursor_column),
                           db_col_text(st, p->second_column));
        }
    }
    db_done(st);
    mp_list_end(w, at, count);
    mp_doc_str(w, &d, "next_cursor", more ? cursor : p->rest);
    mp_doc_end(w, &d);
    return rc < 0 ? errmsg_set(em, rc, "query: %s", err_text(rc)) : 0;
}

static int put_one(struct db *db, const char *sql, const char *id, struct mp_writer *w)
{
    struct db_stmt *st = db_prepare(db, sql);
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    return rc == 1 ? 0 : rc < 0 ? rc : -ERR_NOT_FOUND;
}

int query_one(struct db *db, const struct query_finder *f, const char *sql, const char *text,
              struct mp_writer *w, struct errmsg *em)
{
    char id[QUERY_FOUND_MAX];
    int rc = query_find(db, f, text, id, em);
    return rc != 0 ? rc : put_one(db, sql, id, w);
}

struct db_stmt *query_begin_page(struct db *db, const char *sql, const struct query_args *args,
                                 uint32_t limit)
{
    struct db_stmt *st = db_prepare(db, sql);
    db_bind_text(st, args->cursor == NULL ? "" : args->cursor);
    db_bind_int(st, (int64_t)limit + 1);
    return st;
}

int query_number(const char *text, int64_t *ret)
{
    int64_t v = 0;
    size_t n = 0;
    for (; text[n] >= '0' && text[n] <= '9' && n < 18; n++) {
        v = v * 10 + (text[n] - '0');
    }
    if (n == 0 || text[n] != '\0') {
        return -ERR_INVALID;
    }
    *ret = v;
    return 0;
}

int query_bad_cursor(struct errmsg *em)
{
    return errmsg_set(em, -ERR_INVALID,
                      "the cursor is invalid; use a cursor that a previous page returned");
}

static const struct rows *const all[] = {
#define QUERY(noun, verb, kind, ...) &rows_##kind,
#include "wire/method_rows.h"
};

static const struct query_finder *finder_of(const struct rows *r, const struct rows_query *q)
{
    return q->find != NULL ? q->find : &r->find;
}

static int put_listed_row(struct db *db, const struct rows *r, const struct rows_query *q,
                          const char *text, struct mp_writer *w, struct errmsg *em)
{
    struct buf sql;
    query_list_row_sql(q, &sql);
    const int rc = query_one(db, finder_of(r, q), buf_cstr(&sql), text, w, em);
    buf_fini(&sql);
    return rc;
}

static int run(struct fsm *f, const struct rows *r, const struct rows_query *q,
               const struct query_args *args, struct mp_writer *w, struct errmsg *em)
{
    struct db *db = fsm_db(f);
    const char *cursor = q->cursor == NULL ? "id" : q->cursor;
    bool some = q->status != NULL && args->status != NULL && strcmp(args->status, q->status) == 0;
    if (q->run != NULL) {
        return q->run(db, args, w, em);
    }
    if (args->id != NULL && q->one != NULL) {
        return query_one(db, finder_of(r, q), q->one, args->id, w, em);
    }
    if (q->all != NULL) {
        return args->id != NULL && r->find.noun != NULL ? put_listed_row(db, r, q, args->id, w, em)
                                                        : query_list_page(f, r, q, args, w, em);
    }
    struct query_page p = {.cursor_column = cursor, .search = args->q};
    int rc = query_page_limit(args, &p.limit, em);
    return rc != 0 ? rc
                   : query_put_page(&p,
                                    query_begin_page(db, some ? q->some : q->page, args,
                                                     args->q != NULL ? UINT32_MAX : p.limit),
                                    w, em);
}

int query_rows(struct fsm *f, const struct rows *r, const struct query_args *args,
               struct mp_writer *out, struct errmsg *em)
{
    unsigned needed = 0;
    for (size_t i = 0; i < ARRAY_SIZE(r->query); i++) {
        const struct rows_query *q = &r->query[i];
        if (q->all == NULL && q->page == NULL && q->run == NULL) {
            continue;
        }
        if (q->level <= fsm_level(f)) {
            int rc = run(f, r, q, args, out, em);
            return rc != 0 ? rc : out->out->err;
        }
        needed = q->level;
    }
    return errmsg_set(em, -ERR_UNSUPPORTED, FSM_LEVEL_TEXT, fsm_level(f), r->kind, needed);
}

int query_run(struct fsm *f, const char *kind, const struct query_args *args, struct mp_writer *out,
              struct errmsg *em)
{
    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        if (strcmp(all[i]->kind, kind) == 0) {
            return query_rows(f, all[i], args, out, em);
        }
    }
    return errmsg_set(em, -ERR_NOT_FOUND, "unknown object type %.32s", kind);
}

int query_resolve(struct fsm *f, const struct rows *rows, const char *text, struct uuid *ret,
                  struct errmsg *em)
{
    if (text[0] == '\0') {
        return errmsg_set(em, -ERR_INVALID,
                          "no object was specified; give a name, an ID or an ID suffix");
    }
    if (rows->large_documents && rows->query[0].level <= fsm_level(f)) {
        char id[QUERY_FOUND_MAX];
        const int rc = query_find(fsm_db(f), &rows->find, text, id, em);
        return rc != 0 ? rc : uuid_parse(id, ret);
    }
    struct buf doc;
    struct mp_writer w;
    buf_init(&doc, RPC_FRAME_MAX);
    mp_writer_init(&w, &doc);
    int rc = query_rows(f, rows, &(struct query_args){.id = text}, &w, em);
    if (rc == 0) {
        char id[UUID_TEXT_MAX];
        mp_find_str(buf_blob(&doc), "id", id, sizeof id);
        if (id[0] == '\0') {
            mp_find_str(buf_blob(&doc), "node_id", id, sizeof id);
        }
        rc = uuid_parse(id, ret);
    }
    buf_fini(&doc);
    return rc;
}
