/* Sorted lists (decision 0179). A kind declares the statement that selects all of its rows, and a struct query_list. The engine
 * filters and sorts the ids, and then reads only the rows of one page. Expressions here refer to the columns of that statement,
 * whose rows are called `x`. */
#ifndef RAP_AUTHORITY_QUERY_LIST_H
#define RAP_AUTHORITY_QUERY_LIST_H

#include "authority/state/rows.h"

/* --- what a kind declares --- */

struct query_filter {
    struct db *db;
    bool tenant;       /* the statement is read through the tenant view */
    struct buf where;  /* " AND ..." for each condition */
    struct buf values; /* of the conditions, each ending with NUL; the first is ?2 */
    size_t count;
    struct buf shared; /* the text of ?1, which conditions and sort keys may both use */
    const char
        *columns; /* "EXPRESSION AS NAME": more columns for conditions and sort keys; NULL: none */
};
void query_filter_init(struct query_filter *f, struct db *db);
void query_filter_fini(struct query_filter *f);
/* Adds a condition, unless the value is NULL. Each "$" in the condition stands for the value. */
void query_filter_add(struct query_filter *f, const char *condition, const char *value);
/* The same, where the value is the id of the object that `text` names. */
int query_filter_object(struct query_filter *f, const char *condition, const struct rows *kind,
                        const char *text, struct errmsg *em);
/* Adds the conditions of a search in the columns of the statement `all`. It finds what query_row_has finds. */
void query_filter_search(struct query_filter *f, const char *all, const char *text);
/* Prepares `select` WHERE the conditions `end`, and binds the values. The filter must outlive the statement. */
struct db_stmt *query_filter_select(struct query_filter *f, const char *select, const char *end);

struct query_sort {
    const char *key;
    const char *columns; /* comma-separated expressions: texts in natural order, or integers */
};
struct query_list {
    /* The first is the default, and breaks the ties of the others. */
    struct query_sort sorts[6];
    int (*filter)(struct query_filter *f, const struct query_args *args, struct errmsg *em);
    bool own_search; /* the filter handles `q` */
};
/* The list of a kind that has the columns name and created_at, and no filters. */
extern const struct query_list query_named_list;

/* --- query_list.c --- */

int query_list_page(struct fsm *f, const struct rows *r, const struct rows_query *q,
                    const struct query_args *args, struct mp_writer *w, struct errmsg *em);
/* Writes the statement for one row of `all`, whose id is ?1. */
void query_list_row_sql(const struct rows_query *q, struct buf *out);

/* --- query_cursor.c --- */

#define QUERY_CURSOR_MAX 256 /* with its NUL; released clients have no room for more */
#define QUERY_SORT_MAX 10    /* "-KEY" with its NUL */
#define QUERY_KEY_MAX 124    /* rows whose keys agree this far are ordered by id */

/* The last row of a page. */
struct query_cursor {
    char sort[QUERY_SORT_MAX];
    uint64_t began; /* the log index at which the first page was read */
    uint8_t key[QUERY_KEY_MAX];
    size_t key_len;
    char id[QUERY_FOUND_MAX];
};
/* -ERR_INVALID: query_cursor_format writes no such text. */
int query_cursor_parse(const char *text, struct query_cursor *ret);
void query_cursor_format(const struct query_cursor *c, char ret[QUERY_CURSOR_MAX]);

/* --- query_order.c --- */

struct query_entry {
    const uint8_t *key;
    size_t key_len;
    const char *id;
};
/* The ids of the matching rows, in order. */
struct query_order {
    struct query_entry *entries;
    size_t count;
};
struct query_order_request {
    const char *select; /* id, the default key's columns, NULL AS own, and another key's columns */
    struct query_filter *filter;
    bool reversed;
    /* A later page may use an order that is not current, if it was made at or after `began`. */
    bool later_page;
    uint64_t began;
    int64_t now_ms;
};
/* The result is valid until the next call. */
int query_order_get(struct fsm *f, const struct query_order_request *request,
                    const struct query_order **ret);
/* The number of entries up to and including the cursor's position. */
size_t query_order_seek(const struct query_order *order, const struct query_cursor *cursor);
/* Reports that a row of the table changes. Both accept NULL. */
void query_orders_touch(struct query_orders *orders, const char *table);
void query_orders_free(struct query_orders *orders);

#endif
