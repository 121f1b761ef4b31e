/* Finds the bulk data in SQL text: long literals, and long runs of constants in a VALUES list.
 *
 * No statement may hide in that data. A run therefore ends before any name, call, comment or operator other than + and -, and
 * wherever the lexer has doubts. Literals count only in statements that read or change rows, and not as the arguments of most
 * functions. The literals of DO, PREPARE, SET or dblink() are code. */
#ifndef RAP_AGENT_OBSERVER_SQL_BULK_H
#define RAP_AGENT_OBSERVER_SQL_BULK_H

#include "agent/observer/sql_statement.h"

#define SQL_BULK_MIN 1025    /* bytes; anything shorter is not bulk data */
#define SQL_BULK_LAG_MAX 256 /* how far the end of a growing span can lie behind the last byte */
#define SQL_TEMPLATE_MAX 2048

/* Offsets in the text. A span is absent if `to` is 0. */
struct sql_span {
    uint64_t from, to;
};

static inline bool sql_span_is_bulk(struct sql_span span)
{
    return span.to - span.from >= SQL_BULK_MIN;
}

struct sql_bulk {
    struct sql_span growing; /* the data so far of the current literal or run */
    struct sql_span ended;   /* bulk data that has ended; the caller clears it */

    /* The other fields are private. */
    uint8_t previous, number, cast, template_state;
    bool is_run, in_list, has_variable;
    size_t depth, list_depth; /* of parentheses */
    size_t code_depth;        /* of the outermost call or subquery; 0: none */
    size_t template_len, template_list_at;
    uint8_t template[SQL_TEMPLATE_MAX];
};

void sql_bulk_begin(struct sql_bulk *b);
/* These two take the results of the lexer's functions, after `s` has taken them. */
void sql_bulk_end_token(struct sql_bulk *b, const struct sql_statement *s,
                        const struct sql_lexer *x, enum sql_token token, uint64_t at);
void sql_bulk_read(struct sql_bulk *b, const struct sql_statement *s, const struct sql_lexer *x,
                   enum sql_role role, uint8_t c, uint64_t at);
void sql_bulk_end(struct sql_bulk *b);
/* If the text is one INSERT whose VALUES list has only constants, returns the text without that list. Otherwise it is empty. */
struct blob sql_bulk_template(const struct sql_bulk *b, const struct sql_statement *s,
                              const struct sql_lexer *x);

#endif
