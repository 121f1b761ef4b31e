/* Classifies the statements of an SQL text by their words. */
#ifndef RAP_AGENT_OBSERVER_SQL_STATEMENT_H
#define RAP_AGENT_OBSERVER_SQL_STATEMENT_H

#include "agent/observer/sql_lexer.h"

enum sql_kind {
    SQL_KIND_NONE,   /* the statement has no token yet */
    SQL_KIND_INSERT, /* or REPLACE */
    SQL_KIND_DATA,   /* another statement that reads or changes rows */
    SQL_KIND_SET,    /* without a call or an inner statement */
    SQL_KIND_OTHER,
};

/* The MySQL settings that a text may change. SET NAMES does not count if its character set keeps ASCII. */
struct sql_changes {
    bool mode, charset;
};

/* Begins as all zeros. */
struct sql_statement {
    enum sql_kind kind;       /* of the current statement */
    enum sql_kind first_kind; /* of the text's first statement */
    size_t count;
    size_t placeholders;  /* question marks outside strings and comments */
    bool has_conditional; /* the text has a conditional comment */
    struct sql_changes changes;
    bool has_set, expects_charset, has_body; /* private */
};

/* These two take the results of the lexer's functions. */
void sql_statement_end_token(struct sql_statement *s, const struct sql_lexer *x,
                             enum sql_token token);
/* MySQL runs each statement before it parses the next, so the lexer forgets the settings that a statement may have changed. */
void sql_statement_read(struct sql_statement *s, struct sql_lexer *x, enum sql_role role,
                        uint8_t c);

/* Takes the name of a MySQL character set. A character of big5, cp932, gb18030, gbk or sjis can end in a backslash. */
bool sql_charset_keeps_ascii(struct blob name);

static inline bool sql_statement_has_rows(const struct sql_statement *s)
{
    return s->kind == SQL_KIND_INSERT || s->kind == SQL_KIND_DATA;
}

#endif
