#include "agent/observer/sql_text.h"

#include "base/text.h"

#define MASK "***"

enum state {
    IN_CODE,
    IN_LINE_COMMENT,
    IN_BLOCK_COMMENT,
    IN_DOLLAR_TAG,
    IN_DOLLAR_STRING,
    IN_QUOTES,
    AFTER_BACKSLASH,     /* within quotes */
    AFTER_QUOTE,         /* which ends the string unless another follows */
    AFTER_DASHES,        /* MySQL requires a space before the comment */
    AFTER_COMMENT_START, /* MySQL runs the contents of some comments */
};

enum expectation {
    EXPECTS_ANYTHING,
    EXPECTS_PASSWORD,
    EXPECTS_EQUALS, /* after SET PASSWORD FOR */
};

static void feed(struct sql_text *t, struct text_lexer *x, uint8_t c, size_t at);

/* --- passwords --- */

static bool could_be_code(struct blob text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || strchr("\"`(*;", text.data[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static void hide_password(struct sql_text *t, size_t end)
{
    const size_t from = t->hidden_from;
    t->hiding = NULL;
    if (end <= from || (t->ambiguous && could_be_code(blob_of(t->held + from, end - from)))) {
        return;
    }
    memmove(t->held + from + strlen(MASK), t->held + end, t->len - end);
    memcpy(t->held + from, MASK, strlen(MASK));
    t->len = from + strlen(MASK) + (t->len - end);
}

/* --- strings --- */

/* The lexer for the contents of x's string, or NULL. */
static struct text_lexer *inner_of(struct sql_text *t, struct text_lexer *x)
{
    return t->hiding == x || x == &t->lexers[SQL_NESTING_MAX - 1] ? NULL : x + 1;
}

static void open_string(struct sql_text *t, struct text_lexer *x, enum state state, bool is_name)
{
    x->state = state;
    if (x->expects == EXPECTS_PASSWORD && !is_name && t->hiding == NULL) {
        t->hiding = x;
        t->hidden_from = t->len;
    }
    if (x != &t->lexers[SQL_NESTING_MAX - 1]) {
        x[1] = (struct text_lexer){.state = IN_CODE};
    }
}

static void add_to_string(struct sql_text *t, struct text_lexer *x, uint8_t c, size_t at)
{
    struct text_lexer *inner = inner_of(t, x);
    if (inner != NULL) {
        feed(t, inner, c, at);
    }
}

/* `end` is the offset of the closing delimiter. An adjacent string continues a password. */
static void close_string(struct sql_text *t, struct text_lexer *x, size_t end)
{
    struct text_lexer *inner = inner_of(t, x);
    if (t->hiding == x) {
        hide_password(t, end);
        x->in_login_clause = t->dialect == SQL_MYSQL;
    } else if (inner != NULL && inner->state == AFTER_QUOTE) {
        close_string(t, inner, inner->pending_at);
    }
    if (t->hiding != NULL && t->hiding > x) { /* an inner string has no end */
        t->hiding = NULL;
    }
    x->state = IN_CODE;
    x->word_len = 0;
    x->previous = ' ';
    x->follows_string = true;
}

static void read_dollar_string(struct sql_text *t, struct text_lexer *x, uint8_t c, size_t at)
{
    /* `matched` counts the first dollar sign and the bytes of the tag. */
    if (c == '$' && x->matched == x->word_len + 1) {
        close_string(t, x, x->pending_at);
        return;
    }
    if (c == '$') {
        x->matched = 1;
        x->pending_at = at;
    } else {
        const bool continues = x->matched > 0 && x->matched <= x->word_len &&
                               x->word[x->matched - 1] == c;
        x->matched = continues ? x->matched + 1 : 0;
    }
    add_to_string(t, x, c, at);
}

/* --- code --- */

static bool is_word_byte(uint8_t c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c >= '0' && c <= '9') || c == '_' ||
           c >= 0x80;
}

static bool word_ends_with(const struct text_lexer *x, const char *end)
{
    const size_t len = strlen(end);
    return x->word_len >= len && x->word_len <= SQL_WORD_MAX &&
           strncasecmp((const char *)x->word + x->word_len - len, end, len) == 0;
}

static bool word_is(const struct text_lexer *x, const char *word)
{
    return x->word_len == strlen(word) && word_ends_with(x, word);
}

static void add_to_word(struct text_lexer *x, uint8_t c)
{
    if (x->word_len < SQL_WORD_MAX) {
        x->word[x->word_len] = c;
    }
    x->word_len++;
}

static void end_word(const struct sql_text *t, struct text_lexer *x)
{
    const bool mysql = t->dialect == SQL_MYSQL;
    /* E, N, U& and a character set such as _utf8mb4 belong to the string that follows. */
    const bool is_prefix = x->word_len == 1 || (mysql && x->word[0] == '_');
    if (word_ends_with(x, "password") ||
        (x->in_login_clause &&
         (word_is(x, "by") || word_is(x, "as") || word_is(x, "using") || word_is(x, "replace")))) {
        x->expects = EXPECTS_PASSWORD;
    } else if (mysql && x->expects == EXPECTS_PASSWORD && word_is(x, "for")) {
        x->expects = EXPECTS_EQUALS;
    } else if (x->expects == EXPECTS_PASSWORD && !is_prefix) {
        x->expects = EXPECTS_ANYTHING;
    }
    x->in_login_clause = x->in_login_clause || (mysql && word_is(x, "identified"));
    x->word_len = 0;
}

static void read_symbol(struct sql_text *t, struct text_lexer *x, uint8_t c, uint8_t previous)
{
    const bool mysql = t->dialect == SQL_MYSQL;
    t->placeholders += c == '?' && x == &t->lexers[0];
    /* In MariaDB's MSSQL mode, brackets quote a name. */
    t->ambiguous = t->ambiguous || (mysql && c == '[' && x == &t->lexers[0]);
    if (c == '\'' || c == '"' || (mysql && c == '`')) {
        x->quote = c;
        open_string(t, x, IN_QUOTES, c == '`' || (c == '"' && !mysql));
    } else if (c == '$') {
        x->state = IN_DOLLAR_TAG;
    } else if (c == '-' && previous == '-') {
        x->state = mysql ? AFTER_DASHES : IN_LINE_COMMENT;
    } else if (c == '#' && mysql) {
        x->state = IN_LINE_COMMENT;
    } else if (c == '*' && previous == '/') {
        x->state = mysql ? AFTER_COMMENT_START : IN_BLOCK_COMMENT;
        x->comment_depth = 1;
        x->previous = ' ';
    } else if (c == ';') {
        x->expects = EXPECTS_ANYTHING;
        x->in_login_clause = false;
    } else if (c == '=' && x->expects == EXPECTS_EQUALS) {
        x->expects = EXPECTS_PASSWORD;
    } else if (x->expects == EXPECTS_PASSWORD && c > ' ' && strchr("=(&-/", c) == NULL) {
        x->expects = EXPECTS_ANYTHING;
    }
}

static void read_code(struct sql_text *t, struct text_lexer *x, uint8_t c)
{
    const bool mysql = t->dialect == SQL_MYSQL;
    const uint8_t previous = x->previous;
    x->previous = c;
    /* The inner lexer follows neither a continued string nor Unicode escapes, and either may be the body of a block. */
    if (c == '\'' && !mysql && x->expects != EXPECTS_PASSWORD &&
        (x->follows_string || previous == '&')) {
        t->ambiguous = true;
    }
    x->follows_string = x->follows_string && (c <= ' ' || c == '-');
    if (is_word_byte(c) || (c == '$' && (mysql || x->word_len > 0))) {
        /* A dollar sign may begin a string: in PostgreSQL after a number, and in MySQL 9 before a word. */
        const bool may_quote = !mysql || (x->word_len == 0 && x == &t->lexers[0]);
        t->ambiguous = t->ambiguous || (c == '$' && may_quote);
        add_to_word(x, c);
        return;
    }
    x->backslashes = mysql ? c != '`' : c == '\'' && word_is(x, "e");
    if (x->word_len > 0) {
        end_word(t, x);
    }
    read_symbol(t, x, c, previous);
}

static void read_dollar_tag(struct sql_text *t, struct text_lexer *x, uint8_t c)
{
    if (c == '$') {
        t->ambiguous = t->ambiguous || x->word_len > SQL_WORD_MAX;
        x->word_len = x->word_len < SQL_WORD_MAX ? x->word_len : SQL_WORD_MAX;
        x->matched = 0;
        open_string(t, x, IN_DOLLAR_STRING, false);
    } else if (is_word_byte(c) && (x->word_len > 0 || c > '9')) {
        add_to_word(x, c);
    } else { /* a parameter such as $1 */
        x->state = IN_CODE;
        x->word_len = 0;
        x->expects = EXPECTS_ANYTHING;
        read_code(t, x, c);
    }
}

static void read_block_comment(const struct sql_text *t, struct text_lexer *x, uint8_t c)
{
    const bool closes = x->previous == '*' && c == '/';
    const bool nests = x->previous == '/' && c == '*' && t->dialect == SQL_POSTGRES;
    x->comment_depth = x->comment_depth + nests - closes;
    x->previous = closes || nests ? ' ' : c;
    x->state = x->comment_depth == 0 ? IN_CODE : IN_BLOCK_COMMENT;
}

/* `at` is the offset in t->held at which the byte's encoding begins. */
static void feed(struct sql_text *t, struct text_lexer *x, uint8_t c, size_t at)
{
    switch ((enum state)x->state) {
        case IN_CODE:
            read_code(t, x, c);
            break;
        case AFTER_DASHES:
            t->ambiguous = t->ambiguous || c >= 0x80; /* a space in some character sets */
            x->state = c <= ' ' || c == 0x7f ? IN_LINE_COMMENT : IN_CODE;
            feed(t, x, c, at);
            break;
        case IN_LINE_COMMENT:
            x->previous = ' ';
            x->state = c == '\n' || (c == '\r' && t->dialect == SQL_POSTGRES) ? IN_CODE
                                                                              : IN_LINE_COMMENT;
            break;
        case AFTER_COMMENT_START:
            /* Whether such a comment is code depends on the server and its version. */
            t->ambiguous = t->ambiguous || c == '!' || c == 'M' || c == '+';
            x->state = IN_CODE;
            if (c != '!' && c != 'M') {
                read_block_comment(t, x, c);
            }
            break;
        case IN_BLOCK_COMMENT:
            read_block_comment(t, x, c);
            break;
        case IN_DOLLAR_TAG:
            read_dollar_tag(t, x, c);
            break;
        case IN_DOLLAR_STRING:
            read_dollar_string(t, x, c, at);
            break;
        case IN_QUOTES:
            if (c == x->quote || (c == '\\' && x->backslashes)) {
                x->state = c == x->quote ? AFTER_QUOTE : AFTER_BACKSLASH;
                x->pending_at = at;
            } else {
                add_to_string(t, x, c, at);
            }
            break;
        case AFTER_BACKSLASH:
            x->state = IN_QUOTES;
            add_to_string(t, x, c, x->pending_at);
            break;
        case AFTER_QUOTE:
            if (c == x->quote) {
                x->state = IN_QUOTES;
                add_to_string(t, x, c, x->pending_at);
            } else {
                const size_t before = t->len;
                close_string(t, x, x->pending_at);
                feed(t, x, c, at + t->len - before);
            }
            break;
    }
}

/* --- the text --- */

void sql_text_begin(struct sql_text *t, struct transcript *transcript, enum sql_dialect dialect)
{
    t->transcript = transcript;
    t->dialect = dialect;
    memset(t->lexers, 0, sizeof t->lexers);
    t->hidden_from = 0;
    t->hiding = NULL;
    t->ambiguous = false;
    t->placeholders = 0;
    t->previous = ' ';
    t->len = 0;
}

/* Settings decide whether a backslash is an escape. In encodings such as Shift JIS, it or a backtick can also end a character. */
static bool is_ambiguous(const struct sql_text *t, uint8_t c)
{
    if (t->hiding != NULL) {
        return t->previous == '\\' && (c == '\'' || c == '"');
    }
    return c == '\\' || (c == '`' && t->previous >= 0x80);
}

/* An offset within the part becomes invalid. Only those within a password are still used. */
static void add_part(struct sql_text *t)
{
    transcript_add(t->transcript, EVENT_PART, blob_str(""), blob_of(t->held, EVENT_TEXT_MAX));
    t->len -= EVENT_TEXT_MAX;
    memmove(t->held, t->held + EVENT_TEXT_MAX, t->len);
    t->hidden_from -= EVENT_TEXT_MAX;
    for (size_t i = 0; i < SQL_NESTING_MAX; i++) {
        t->lexers[i].pending_at -= EVENT_TEXT_MAX;
    }
}

void sql_text_add(struct sql_text *t, struct blob bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        const uint8_t c = bytes.data[i];
        if (t->hiding != NULL && t->len - t->hidden_from > SQL_PASSWORD_MAX) {
            t->hiding = NULL;
        }
        if ((t->hiding == NULL ? t->len : t->hidden_from) >= EVENT_TEXT_MAX) {
            add_part(t);
        }
        t->ambiguous = t->ambiguous || is_ambiguous(t, c);
        t->previous = c;
        t->held[t->len++] = c;
        feed(t, &t->lexers[0], c, t->len - 1);
    }
}

void sql_text_end(struct sql_text *t, enum event_verb verb, struct blob name)
{
    struct text_lexer *x = &t->lexers[0];
    if (x->state == AFTER_QUOTE) {
        close_string(t, x, x->pending_at);
    } else if (t->hiding != NULL) { /* the user forgot a closing quote */
        hide_password(t, t->len);
    }
    transcript_add(t->transcript, verb, name, blob_of(t->held, t->len));
}

size_t sql_text_placeholders(const struct sql_text *t)
{
    return t->ambiguous ? SIZE_MAX : t->placeholders;
}
