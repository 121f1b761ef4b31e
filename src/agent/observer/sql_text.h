/* Copies SQL text of any length into a transcript in constant memory, and replaces the passwords in it with ***.
 *
 * A password is the string that follows a word that ends in PASSWORD, or MySQL's IDENTIFIED ... BY. The contents of other strings are
 * read as SQL too, because DO and EXECUTE take statements in that form.
 *
 * A user must not be able to hide a statement by making it look like a password. A string therefore stays visible if it is longer than
 * SQL_PASSWORD_MAX. It also stays visible if it could be code and the server may read the quotes differently, which depends on the
 * session's settings and encoding. */
#ifndef RAP_AGENT_OBSERVER_SQL_TEXT_H
#define RAP_AGENT_OBSERVER_SQL_TEXT_H

#include "agent/observer/observer.h"
#include "agent/observer/sql_lexer.h"

#define SQL_PASSWORD_MAX 1024
#define SQL_NESTING_MAX 4
#define SQL_WORD_MAX 64

/* The fields of both structures are private. */
struct text_lexer {
    uint8_t state, expects, quote, previous;
    bool backslashes, in_login_clause, follows_string;
    unsigned comment_depth;
    size_t word_len, matched;
    size_t
        pending_at; /* the offset of a quote or backslash whose meaning depends on the next byte */
    uint8_t word[SQL_WORD_MAX];
};

struct sql_text {
    struct transcript *transcript;
    enum sql_dialect dialect;
    struct text_lexer
        lexers[SQL_NESTING_MAX];    /* each reads the contents of the previous one's string */
    const struct text_lexer *hiding; /* the lexer that is within a password, or NULL */
    size_t hidden_from;
    bool ambiguous; /* the server may read the quotes differently */
    uint8_t previous;
    size_t placeholders;
    size_t len;
    uint8_t held[EVENT_TEXT_MAX + SQL_PASSWORD_MAX + 8];
};

void sql_text_begin(struct sql_text *t, struct transcript *transcript, enum sql_dialect dialect);
void sql_text_add(struct sql_text *t, struct blob bytes);
/* Adds the event whose text has been read. */
void sql_text_end(struct sql_text *t, enum event_verb verb, struct blob name);
/* The number of question marks outside strings and comments. SIZE_MAX: the server may count differently. */
size_t sql_text_placeholders(const struct sql_text *t);

#endif
