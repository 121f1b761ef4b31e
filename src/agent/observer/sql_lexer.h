/* Divides SQL text into words, strings, quoted names, comments and symbols, one byte at a time and in constant memory.
 *
 * The server's settings and version decide where some strings and comments end. The lexer follows the usual reading, and sets
 * `doubtful` at the first byte for which another reading is possible. Text after that byte must not be taken for data. */
#ifndef RAP_AGENT_OBSERVER_SQL_LEXER_H
#define RAP_AGENT_OBSERVER_SQL_LEXER_H

#include "base/buf.h"

#define SQL_TOKEN_MAX 64 /* bytes that are kept of a token */

enum sql_dialect { SQL_POSTGRES, SQL_MYSQL };

/* What a backslash means in a string without a prefix. */
enum sql_backslash { BACKSLASH_UNKNOWN, BACKSLASH_ESCAPES, BACKSLASH_LITERAL };

/* Zero in a field after `dialect` means that the setting is unknown. */
struct sql_syntax {
    enum sql_dialect dialect;
    enum sql_backslash backslash;
    /* The server sees exactly the ASCII characters that the bytes show. In Shift JIS or GBK, a character can end in a backslash. */
    bool keeps_ascii;
};

enum sql_token { SQL_NO_TOKEN, SQL_WORD, SQL_STRING, SQL_NAME };

enum sql_role {
    SQL_SPACE,
    SQL_COMMENT, /* the first byte of -- and of a block comment is reported as a symbol */
    SQL_SYMBOL,
    SQL_IN_WORD, /* numbers are words too */
    SQL_OPENS_NAME,
    SQL_OPENS_STRING, /* the last byte of the opening delimiter */
    SQL_CONTENT,      /* the byte completes one byte of a string's value */
    SQL_QUOTING,      /* any other byte of a string or a quoted name */
};

struct sql_lexer {
    struct sql_syntax syntax; /* may be changed between two tokens */
    bool doubtful;
    bool in_conditional; /* in a MySQL comment that some servers run as code */

    /* The current token, or the one that has just ended. A string or name is stored without its quoting. */
    uint8_t text[SQL_TOKEN_MAX];
    size_t text_len; /* may exceed SQL_TOKEN_MAX */

    /* The current string. */
    uint8_t quote;
    bool is_exact; /* the server's value consists of exactly the bytes that were reported */
    bool
        may_spell_code; /* it may have had an escape such as \040, which can stand for any character */
    uint8_t content;    /* for SQL_CONTENT: the byte of the value */
    uint64_t content_at;  /* for SQL_CONTENT: the offset at which its spelling begins */
    uint64_t content_end; /* the closing delimiter begins here or later */

    /* The other fields are private. */
    uint8_t state, previous, before_word, near_high_byte;
    enum sql_backslash backslash;
    bool follows_string, followed_string, is_hint;
    size_t backslashes, comment_depth, matched;
};

void sql_lexer_init(struct sql_lexer *x, struct sql_syntax syntax);
/* Returns the token that ends before the byte `next`. Call it before each sql_lexer_read, and with a space at the end of the text. */
enum sql_token sql_lexer_end_token(struct sql_lexer *x, uint8_t next);
/* `at` is the offset of the byte. */
enum sql_role sql_lexer_read(struct sql_lexer *x, uint8_t c, uint64_t at);

/* These compare the token without regard to case. The list ends with NULL. */
bool sql_token_is(const struct sql_lexer *x, const char *word);
bool sql_token_is_any(const struct sql_lexer *x, const char *const *words);
bool sql_token_ends_with(const struct sql_lexer *x, const char *end);
/* Whether the word can be the prefix of a string, such as E or _utf8mb4. */
bool sql_token_is_prefix(const struct sql_lexer *x);

static inline bool sql_is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static inline bool sql_is_word_byte(uint8_t c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || sql_is_digit(c) || c == '_' || c >= 0x80;
}

/* Whether a text with this byte could be a statement or a function call, if the server took it for code. 0xa0 is a space in Latin-1. */
static inline bool sql_could_be_code(uint8_t c)
{
    return c <= ' ' || c == '"' || c == '`' || c == '(' || c == '*' || c == ';' || c == 0xa0;
}

#endif
