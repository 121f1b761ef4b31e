/* Data on stdout: JSON as the API has it, or tables for people (which may change). */
#ifndef RAP_ADMIN_OUT_H
#define RAP_ADMIN_OUT_H

#include "admin/cli/cli_priv.h"

enum out_format {
    OUT_TEXT,
    OUT_AGE,   /* RFC 3339 as "5m ago", "in 2h" */
    OUT_STATE, /* shown under its standard name, and coloured on a terminal */
    OUT_KNOWN, /* null is "unknown" */
    OUT_SHORT, /* first 16 characters: fingerprints as people compare them */
    OUT_ID, /* the end of an id, which is as good as the whole wherever one is typed; --wide: the whole */
};

/* A column that is shown with --wide only: the others fit a terminal of 80 columns. */
#define OUT_WIDE 64u

#define OUT_COLS_MAX 32
struct out_col {
    const char *title;
    const char *key; /* "name|id": the id, when there is no name */
    unsigned format; /* enum out_format, perhaps with OUT_WIDE */
};

/* rows: encoded values, each a document. An empty list says `empty` on stderr. On a terminal that is too narrow long
 * texts are cut, but no id and no state. */
void out_table(struct cli *c, const struct out_col *cols, size_t cols_count, struct blob rows,
               uint32_t rows_count, const char *empty);
/* Every key of one document below the other; times also relative. */
void out_fields(struct cli *c, struct blob doc);
/* Prints one line on stdout, with control characters replaced. */
void out_line(struct cli *c, const char *text);
/* The document, indented. */
void out_json(struct cli *c, struct blob doc);
#define OUT_NAME_MAX 256
/* What a thing is called where it is typed; "" when it has no name. */
void out_name(struct blob doc, char ret[OUT_NAME_MAX]);
/* Prints the thing's name, and below the name those columns that say something. JSON and --wide print everything. */
void out_brief(struct cli *c, const struct out_col *cols, size_t count, struct blob doc);
/* As the user chose: out_json or out_fields. */
void out_doc(struct cli *c, struct blob doc);

/* A column's cell of one document. */
void out_col_cell(struct cli *c, const struct out_col *col, struct blob doc, int64_t now_ms,
                  struct buf *ret);
/* Whole characters, and two dots where the rest was. */
void out_cut(struct buf *cell, size_t columns);
/* One encoded value as one line of clean text; now_ms for ages. Pure. */
void out_cell(struct blob value, enum out_format format, int64_t now_ms, struct buf *out);

/* GET a list, following its pages (or the one page that --limit and --cursor ask for; with one_page
 * also without them), and show it. Exit code. path is taken as it is. */
struct out_list {
    const char *path;
    const struct out_col *cols;
    size_t cols_count;
    bool one_page;
    const char *empty; /* what to do when there is nothing yet */
};
int out_list(struct cli *c, const struct out_list *list);
/* Prints the row that c->entry names, by its first column, its name or its ID. Exit code. */
int out_entry(struct cli *c, const struct out_col *cols, size_t cols_count, struct blob rows,
              uint32_t rows_count);
/* All pages of a list into rows (initialised by the caller), as encoded documents. Exit code; what went
 * wrong is said. */
int out_fetch(struct cli *c, const char *path, struct buf *rows, uint32_t *ret_count);

/* Whether another row includes this one, which is then only in JSON output. */
bool out_is_hidden(struct blob row);

#endif
