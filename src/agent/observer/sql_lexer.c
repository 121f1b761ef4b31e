#include "agent/observer/sql_lexer.h"

#include "base/text.h"

enum lexer_state {
    IN_CODE,
    IN_WORD,
    IN_LINE_COMMENT,
    IN_BLOCK_COMMENT,
    IN_QUOTES,
    AFTER_BACKSLASH, /* within quotes */
    AFTER_QUOTE,     /* which ends the string unless another follows */
    /* PostgreSQL only */
    IN_DOLLAR_TAG,
    IN_DOLLAR_STRING,
    AFTER_DOLLAR_STRING,
    /* MySQL only */
    AFTER_DASHES, /* which begin a comment if a space follows */
    AFTER_COMMENT_START,
    IN_VERSION, /* of a conditional comment */
};

static bool is_mysql(const struct sql_lexer *x)
{
    return x->syntax.dialect == SQL_MYSQL;
}

static void doubt_if(struct sql_lexer *x, bool condition)
{
    x->doubtful = x->doubtful || condition;
}

/* --- the text of a token --- */

static void add_to_token(struct sql_lexer *x, uint8_t c)
{
    if (x->text_len < SQL_TOKEN_MAX) {
        x->text[x->text_len] = c;
    }
    x->text_len++;
}

bool sql_token_ends_with(const struct sql_lexer *x, const char *end)
{
    const size_t len = strlen(end);
    if (x->text_len < len || x->text_len > SQL_TOKEN_MAX) {
        return false;
    }
    const uint8_t *tail = x->text + x->text_len - len;
    for (size_t i = 0; i < len; i++) {
        if (text_lower((char)tail[i]) != end[i]) {
            return false;
        }
    }
    return true;
}

bool sql_token_is(const struct sql_lexer *x, const char *word)
{
    return text_lower((char)x->text[0]) == word[0] && x->text_len == strlen(word) &&
           sql_token_ends_with(x, word);
}

bool sql_token_is_any(const struct sql_lexer *x, const char *const *words)
{
    while (*words != NULL && !sql_token_is(x, *words)) {
        words++;
    }
    return *words != NULL;
}

bool sql_token_is_prefix(const struct sql_lexer *x)
{
    static const char *const letters[] = {"b", "e", "n", "u", "x", NULL};
    return sql_token_is_any(x, letters) || (is_mysql(x) && x->text[0] == '_');
}

/* --- strings and quoted names --- */

static bool quotes_name(const struct sql_lexer *x)
{
    return x->quote == (is_mysql(x) ? '`' : '"');
}

/* In 1e'a' or 1.e$$, the server's version decides where the number ends. */
static bool word_may_end_number(const struct sql_lexer *x)
{
    return sql_is_digit(x->text[0]) || (x->before_word == '.' && (x->text[0] | 0x20) == 'e');
}

static enum sql_backslash backslash_in_postgres_string(const struct sql_lexer *x, uint8_t previous)
{
    if (x->follows_string) { /* it continues that string */
        return x->backslash;
    }
    if (!sql_is_word_byte(previous)) {
        return previous == '&' ? BACKSLASH_UNKNOWN : x->syntax.backslash;
    }
    if (word_may_end_number(x) || sql_token_is(x, "b") || sql_token_is(x, "x")) {
        return BACKSLASH_UNKNOWN;
    }
    return sql_token_is(x, "e") ? BACKSLASH_ESCAPES : x->syntax.backslash;
}

static enum sql_role open_quotes(struct sql_lexer *x, uint8_t quote, uint8_t previous)
{
    x->quote = quote;
    if (quotes_name(x)) {
        x->backslash = BACKSLASH_LITERAL;
    } else if (!is_mysql(x)) {
        x->backslash = backslash_in_postgres_string(x, previous);
    } else if (quote == '"' && x->syntax.backslash != BACKSLASH_LITERAL) {
        x->backslash = BACKSLASH_UNKNOWN; /* with ANSI_QUOTES it is a name, which has no escapes */
    } else {
        x->backslash = x->syntax.backslash;
    }
    /* U&'' has escapes of its own. */
    x->may_spell_code = previous == '&' || (x->follows_string && x->may_spell_code);
    x->is_exact = !x->follows_string && !x->may_spell_code;
    x->state = IN_QUOTES;
    x->text_len = 0;
    x->backslashes = 0;
    x->near_high_byte = 0;
    return quotes_name(x) ? SQL_OPENS_NAME : SQL_OPENS_STRING;
}

/* The readings of a string differ only in whether a quote is escaped. In some encodings, the first of the backslashes before it may be
 * the end of a character. PostgreSQL also converts some characters of up to two bytes, such as the yen sign, to a backslash. */
static bool quote_is_doubtful(const struct sql_lexer *x, uint8_t previous)
{
    if (x->backslash == BACKSLASH_LITERAL) {
        return x->quote == '`' && previous >= 0x80 && !x->syntax.keeps_ascii;
    }
    if (x->near_high_byte > 0 && !x->syntax.keeps_ascii && (x->backslashes > 0 || !is_mysql(x))) {
        return true;
    }
    return x->backslash == BACKSLASH_UNKNOWN && x->backslashes % 2 == 1;
}

static void watch_quotes(struct sql_lexer *x, uint8_t c, uint8_t previous)
{
    doubt_if(x, c == x->quote && quote_is_doubtful(x, previous));
    if (x->backslashes % 2 == 1 && x->backslash != BACKSLASH_LITERAL && sql_is_word_byte(c)) {
        x->may_spell_code = true;
    }
    x->backslashes = c == '\\' ? x->backslashes + 1 : 0;
    if (c >= 0x80) {
        x->near_high_byte = is_mysql(x) ? 1 : 2;
    } else if (c != '\\' && x->near_high_byte > 0) {
        x->near_high_byte--;
    }
}

static enum sql_role add_content(struct sql_lexer *x, uint8_t c)
{
    x->state = IN_QUOTES;
    x->content = c;
    add_to_token(x, c);
    return quotes_name(x) ? SQL_QUOTING : SQL_CONTENT;
}

static enum sql_role read_in_quotes(struct sql_lexer *x, uint8_t c, uint64_t at)
{
    const bool escapes = x->backslash == BACKSLASH_ESCAPES ||
                         (x->backslash == BACKSLASH_UNKNOWN && is_mysql(x));
    x->content_at = x->content_end = at;
    if (c == '\\' && x->backslash == BACKSLASH_UNKNOWN) {
        x->is_exact = false;
    }
    if (c == x->quote || (c == '\\' && escapes)) {
        x->state = c == x->quote ? AFTER_QUOTE : AFTER_BACKSLASH;
        return SQL_QUOTING;
    }
    return add_content(x, c);
}

static enum sql_role read_escaped(struct sql_lexer *x, uint8_t c)
{
    if (sql_is_word_byte(c) && c != 'n' && c != 'r' && c != 't') {
        x->is_exact = false; /* it may begin a numeric escape */
    }
    return add_content(x, c == 'n' ? '\n' : c == 'r' ? '\r' : c == 't' ? '\t' : c);
}

/* The token's text is the tag, and `matched` counts the first dollar sign and the bytes of a closing tag. */
static enum sql_role read_in_dollar_string(struct sql_lexer *x, uint8_t c, uint64_t at)
{
    if (c == '$' && x->matched == x->text_len + 1) {
        x->state = AFTER_DOLLAR_STRING;
        return SQL_QUOTING;
    }
    if (x->matched > 0 && x->matched <= x->text_len && x->text[x->matched - 1] == c) {
        x->matched++;
    } else {
        x->matched = c == '$';
        x->content_end = at;
    }
    x->content = c;
    x->content_at = at;
    return SQL_CONTENT;
}

/* --- comments --- */

static enum sql_role read_in_block_comment(struct sql_lexer *x, uint8_t c, uint8_t previous)
{
    const bool closes = previous == '*' && c == '/';
    const bool nests = previous == '/' && c == '*' && !is_mysql(x);
    doubt_if(x, x->is_hint && (c == '\'' || c == '"' || c == '`')); /* only MySQL reads hints */
    x->comment_depth = x->comment_depth + nests - closes;
    x->previous = closes || nests ? ' ' : c;
    x->state = x->comment_depth == 0 ? IN_CODE : IN_BLOCK_COMMENT;
    return SQL_COMMENT;
}

static enum sql_role read_in_line_comment(struct sql_lexer *x, uint8_t c)
{
    x->state = c == '\n' || (c == '\r' && !is_mysql(x)) ? IN_CODE : IN_LINE_COMMENT;
    return SQL_COMMENT;
}

/* A conditional comment begins with ! or M!, and a version may follow. */
static enum sql_role read_comment_start(struct sql_lexer *x, uint8_t c, uint8_t previous)
{
    x->is_hint = c == '+';
    if (c == '!') {
        x->state = IN_VERSION;
        x->in_conditional = true;
    } else if (c != 'M' || previous == 'M') {
        return read_in_block_comment(x, c, ' ');
    }
    return SQL_COMMENT;
}

/* A server that skips a conditional comment finds its end without regard to quotes, and allows nested comments. */
static void watch_conditional(struct sql_lexer *x, uint8_t c, uint8_t previous)
{
    const bool closes = previous == '*' && c == '/';
    doubt_if(x, (closes && x->state != IN_CODE) || (previous == '/' && c == '*'));
}

/* --- code --- */

static enum sql_role read_symbol(struct sql_lexer *x, uint8_t c, uint8_t previous)
{
    const bool mysql = is_mysql(x);
    doubt_if(x, mysql && c == '['); /* it quotes a name in MariaDB's MSSQL mode */
    if (c == '-' && previous == '-') {
        x->follows_string = x->followed_string;
        x->state = mysql ? AFTER_DASHES : IN_LINE_COMMENT;
        return mysql ? SQL_SYMBOL : SQL_COMMENT;
    }
    x->followed_string = x->follows_string;
    x->follows_string = false;
    if (c == '#' && mysql) {
        x->state = IN_LINE_COMMENT;
    } else if (c == '*' && previous == '/') {
        x->state = mysql ? AFTER_COMMENT_START : IN_BLOCK_COMMENT;
        x->comment_depth = 1;
        x->previous = ' ';
    } else if (c == '/' && previous == '*' && x->in_conditional) {
        x->in_conditional = false;
        x->previous = ' ';
    } else if (c == '$') {
        x->state = IN_DOLLAR_TAG;
        x->text_len = 0;
        return SQL_SYMBOL;
    } else {
        return SQL_SYMBOL;
    }
    return SQL_COMMENT;
}

static enum sql_role read_in_code(struct sql_lexer *x, uint8_t c, uint8_t previous)
{
    if (sql_is_word_byte(c) || (c == '$' && is_mysql(x))) {
        doubt_if(x, c == '$'); /* it may begin a string in MySQL 9 */
        x->state = IN_WORD;
        x->before_word = previous;
        x->follows_string = false;
        x->text_len = 0;
        add_to_token(x, c);
        return SQL_IN_WORD;
    }
    doubt_if(x,
             previous >= 0x80 && c >= '0' && !x->syntax.keeps_ascii); /* it may end a character */
    if (c == '\'' || c == '"' || (c == '`' && is_mysql(x))) {
        return open_quotes(x, c, previous == '$' ? '_' : previous);
    }
    return c <= ' ' ? SQL_SPACE : read_symbol(x, c, previous);
}

static enum sql_role read_in_dollar_tag(struct sql_lexer *x, uint8_t c)
{
    if (c == '$') {
        x->state = IN_DOLLAR_STRING;
        x->quote = c;
        x->is_exact = true;
        x->may_spell_code = false;
        x->matched = 0;
        return SQL_OPENS_STRING;
    }
    const bool is_parameter = x->text_len == 0 && sql_is_digit(c);
    if (is_parameter || !sql_is_word_byte(c) || x->text_len == SQL_TOKEN_MAX) {
        doubt_if(x, !is_parameter);
        x->state = IN_CODE;
        return read_in_code(x, c, ' ');
    }
    doubt_if(x, c >= 0x80); /* the server compares tags after converting the encoding */
    add_to_token(x, c);
    return SQL_QUOTING;
}

void sql_lexer_init(struct sql_lexer *x, struct sql_syntax syntax)
{
    *x = (struct sql_lexer){.syntax = syntax, .state = IN_CODE, .previous = ' '};
}

enum sql_token sql_lexer_end_token(struct sql_lexer *x, uint8_t next)
{
    if (x->state == IN_WORD && !sql_is_word_byte(next) && next != '$') {
        x->state = IN_CODE;
        return SQL_WORD;
    }
    if (x->state == AFTER_DOLLAR_STRING || (x->state == AFTER_QUOTE && next != x->quote)) {
        x->state = IN_CODE;
        x->previous = ' ';
        x->follows_string = !quotes_name(x) && x->quote != '$';
        return quotes_name(x) ? SQL_NAME : SQL_STRING;
    }
    return SQL_NO_TOKEN;
}

enum sql_role sql_lexer_read(struct sql_lexer *x, uint8_t c, uint64_t at)
{
    const uint8_t previous = x->previous;
    const bool in_quotes = x->state == IN_QUOTES || x->state == AFTER_BACKSLASH ||
                           x->state == AFTER_QUOTE;
    x->previous = c;
    doubt_if(x, c == '\0' && !(in_quotes && is_mysql(x)));
    if (in_quotes) {
        watch_quotes(x, c, previous);
    }
    if (x->doubtful && previous == '\\' && sql_is_word_byte(c)) {
        x->may_spell_code = true; /* the server may be in another kind of string */
    }
    if (x->in_conditional) {
        watch_conditional(x, c, previous);
    }
    switch ((enum lexer_state)x->state) {
        case IN_CODE:
            break;
        case IN_WORD:
            doubt_if(x, c == '$' && (word_may_end_number(x) || previous >= 0x80));
            add_to_token(x, c);
            return SQL_IN_WORD;
        case IN_LINE_COMMENT:
            return read_in_line_comment(x, c);
        case IN_BLOCK_COMMENT:
            return read_in_block_comment(x, c, previous);
        case IN_QUOTES:
            return read_in_quotes(x, c, at);
        case AFTER_BACKSLASH:
            return read_escaped(x, c);
        case AFTER_QUOTE:
            return add_content(x, c);
        case IN_DOLLAR_TAG:
            return read_in_dollar_tag(x, c);
        case IN_DOLLAR_STRING:
        case AFTER_DOLLAR_STRING: /* sql_lexer_end_token has left this state */
            return read_in_dollar_string(x, c, at);
        case AFTER_DASHES:
            doubt_if(x, c >= 0x80); /* a space in some character sets */
            if (c <= ' ' || c == 0x7f) {
                return read_in_line_comment(x, c);
            }
            break;
        case AFTER_COMMENT_START:
            return read_comment_start(x, c, previous);
        case IN_VERSION:
            if (sql_is_digit(c)) {
                return SQL_COMMENT;
            }
            break;
    }
    x->state = IN_CODE;
    return read_in_code(x, c, previous);
}
