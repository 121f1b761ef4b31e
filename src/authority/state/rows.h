/* Rows of one kind: how they are listed and shown, what people call them, and what they are called in a request that was
 * signed. A noun has a ROWS for each kind of its own; a row QUERY in wire/nouns/ names it. */
#ifndef RAP_AUTHORITY_ROWS_H
#define RAP_AUTHORITY_ROWS_H

#include "authority/state/fsm_impl.h"
#include "authority/state/query.h"

/* --- query.c: pages and names --- */

/* --- query_search.c --- */
#define QUERY_WORDS_MAX 4 /* a longer search is refused */
#define QUERY_WORD_MAX 64
struct query_search {
    char words[QUERY_WORDS_MAX][QUERY_WORD_MAX]; /* in small letters */
    bool without[QUERY_WORDS_MAX];
    size_t count;
};
void query_search_read(const char *text, struct query_search *ret);
/* Whether the row that was stepped to is one that is looked for. */
bool query_row_has(struct db_stmt *st, const struct query_search *s);
/* Ids of the nodes and requests whose name has the word of parameter n: an event has few texts of its own. */
#define QUERY_CALLED(n)                                                                       \
    "SELECT id FROM nodes WHERE instr(lower(name), ?" n ") > 0 UNION"                         \
    " SELECT id FROM node_join_requests WHERE instr(lower(node_name), ?" n ") > 0"
/* Appends them in order, UUID_TEXT_MAX bytes each. */
void query_called(struct db *db, const char *word, struct buf *ret);

#define QUERY_PAGE_BYTES (2u << 20) /* half of an answer; a page of long rows ends before its limit */
struct query_page {
    uint32_t limit;
    const char *search;        /* NULL: each row; else the statement has no limit of its own */
    const char *cursor_column; /* of the row's last document */
    const char *second_column; /* NULL, or the rest of a two-part cursor */
    const char *rest;          /* next_cursor when there are no more rows; NULL: none */
};
int query_page_limit(const struct query_args *args, uint32_t *ret, struct errmsg *em);
/* Pages in the order of one text key; the statement has ?1 the cursor, ?2 the limit, and then what the
 * caller binds. */
struct db_stmt *query_begin_page(struct db *db, const char *sql, const struct query_args *args,
                                 uint32_t limit);
/* Takes over the statement, which asks for one row more than the page holds. */
int query_put_page(const struct query_page *p, struct db_stmt *st, struct mp_writer *w,
                   struct errmsg *em);

int query_number(const char *text, int64_t *ret);
int query_bad_cursor(struct errmsg *em);

/* --- query_find.c: what people call things --- */
#define QUERY_FOUND_MAX (ORGANIZATION_MAX_BYTES + 1) /* the longest id, and a NUL */
#define QUERY_PART_MIN 4 /* digits by which an id may be called */
/* Statements give the column id; each NULL when the kind has no such thing. */
struct query_finder {
    const char *noun;
    const char *reason;   /* of the API error when none is found; NULL: none */
    const char *list;     /* the command that shows them */
    const char *by_id;    /* ?1 id */
    const char *by_name;  /* ?1 name, the preferred ones */
    const char *by_name2; /* ?1 name, when there is no preferred one */
    const char *by_range; /* ?1 <= id < ?2, two rows */
    const char *by_end;   /* ?1 the end of the id, two rows */
    const char *names;    /* column name: what may have been meant */
    const char *
        mistaken; /* ?1 a name that is not found: the error text, if the name is that of a related object */
    bool hosts; /* they are called as their host is: its full name will do */
};
#define QUERY_IDS(table, column)                                                              \
    .by_id = "SELECT " column " AS id FROM " table " WHERE " column " = ?",                    \
    .by_range = "SELECT " column " AS id FROM " table " WHERE " column " >= ? AND " column     \
                " < ? LIMIT 2",                                                                \
    .by_end = "SELECT " column " AS id FROM " table " WHERE " column " GLOB '*' || ? LIMIT 2"
/* The id of the one thing that a text names: its id, its name, or at least 4 digits that only its id begins or
 * ends with; case does not matter. -ERR_NOT_FOUND, with the likeliest name; -ERR_AMBIGUOUS. */
int query_find(struct db *db, const struct query_finder *f, const char *text,
               char ret[QUERY_FOUND_MAX], struct errmsg *em);
/* The one document that a text names; sql has the id as ?1. */
int query_one(struct db *db, const struct query_finder *f, const char *sql, const char *text,
              struct mp_writer *w, struct errmsg *em);

/* query_audit.c */
#define QUERY_AUDIT_SUBJECTS 4
/* What a question about the audit comes to. */
struct query_audit_plan {
    int64_t from; /* the cursor's, or where a list begins */
    uint32_t limit;
    const char *const *globs; /* of event types */
    char subject[QUERY_AUDIT_SUBJECTS][QUERY_FOUND_MAX];
    size_t count; /* of subjects; 0: about anything */
    bool ends;    /* subject is the end of an id that the state knows of no event about */
};
int query_audit_plan(struct db *db, const struct query_args *args, struct query_audit_plan *ret,
                     struct errmsg *em);
extern const char *const query_events[]; /* NULL-terminated */

/* "ana/laptop": each part by its index. */
#define BEFORE_SLASH "substr(?1, 1, instr(?1, '/') - 1)"
#define AFTER_SLASH "substr(?1, instr(?1, '/') + 1)"

/* What a row is called besides its id: statements that give the ids, two at most, of what ?1 is the name, or a part of the
 * id. It counts when there is no other. Authorities decide by it when they apply the log, so it is apart from how people's names
 * are found (struct query_finder), which may learn more. */
struct naming {
    const char *by_name, *by_part;
    const char *by_name_30;              /* replaces by_name from level 30 */
    bool hosts;                          /* they are called as their host is, too */
    const char *by_name_32, *by_part_32; /* replace the others from level 32 */
};
#define PART_OF(table, column)                                                              \
    "SELECT " column " AS id FROM " table " WHERE " column " GLOB ?1 || '*' OR " column     \
    " GLOB '*' || ?1 LIMIT 2"

struct rows_query {
    unsigned level;   /* that it needs; 0: LEVEL_OLDEST_LIVE is enough */
    const char *all;  /* every row of a sorted list (query_list.h); it replaces `page` */
    const char *one;  /* ?1: its id. NULL: the row of `all`, or they are only listed */
    const char *page; /* ?1: the last of the page before, ?2: how many */
    const char *status,
        *some;          /* the same of those alone that the argument `status` is this word for */
    const char *cursor; /* the column that pages go by; NULL: id */
    const struct query_finder *find; /* replaces that of the rows; NULL: none */
    int (*run)(struct db *db, const struct query_args *args, struct mp_writer *w,
               struct errmsg *em); /* in place of all these */
};
struct rows {
    const char *kind;
    struct query_finder find;
    struct naming said;
    bool large_documents; /* `one` grows with the grants, so a name is resolved by `find` alone */
    const struct query_list *list; /* how the rows of `all` are sorted and filtered */
    struct rows_query query[2];    /* the highest level comes first */
};
/* As query_run, of these rows. */
int query_rows(struct fsm *f, const struct rows *r, const struct query_args *args,
               struct mp_writer *out, struct errmsg *em);
/* The id of the one thing that a text names. */
int query_resolve(struct fsm *f, const struct rows *rows, const char *text, struct uuid *ret,
                  struct errmsg *em);
#define ROWS(kind_, ...) const struct rows rows_##kind_ = {.kind = #kind_, __VA_ARGS__}
#define QUERY(noun, verb, kind, ...) extern const struct rows rows_##kind;
#include "wire/method_rows.h"

#endif
