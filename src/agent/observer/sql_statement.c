#include "agent/observer/sql_statement.h"

static void set_statement_kind(struct sql_statement *s, enum sql_kind kind)
{
    s->count += s->kind == SQL_KIND_NONE;
    s->kind = kind;
    if (s->count == 1) {
        s->first_kind = kind;
    }
}

/* A server may skip a conditional comment, so its word is not known to be the first. */
static enum sql_kind kind_of_first_word(const struct sql_lexer *x)
{
    static const char *const inserts[] = {"insert", "replace", NULL};
    static const char *const others[] = {"select", "update", "delete", "merge",
                                         "with",   "values", NULL};
    if (x->in_conditional) {
        return SQL_KIND_OTHER;
    }
    if (sql_token_is_any(x, inserts)) {
        return SQL_KIND_INSERT;
    }
    if (sql_token_is_any(x, others)) {
        return SQL_KIND_DATA;
    }
    return sql_token_is(x, "set") ? SQL_KIND_SET : SQL_KIND_OTHER;
}

/* The statements in the body of such an object are part of the schema. A lexer cannot tell where the body ends. */
static bool has_body(const struct sql_lexer *x)
{
    static const char *const postgres[] = {"atomic", "rule", NULL};
    static const char *const mysql[] = {"procedure", "function", "trigger",
                                        "event",     "package",  NULL};
    return sql_token_is_any(x, x->syntax.dialect == SQL_MYSQL ? mysql : postgres);
}

static bool token_has_high_byte(const struct sql_lexer *x)
{
    for (size_t i = 0; i < x->text_len && i < SQL_TOKEN_MAX; i++) {
        if (x->text[i] >= 0x80) {
            return true;
        }
    }
    return false;
}

bool sql_charset_keeps_ascii(struct blob name)
{
    static const char *const prefixes[] = {"utf8", "latin", "ascii", "binary", "cp125", "koi8"};
    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        const size_t len = strlen(prefixes[i]);
        if (name.len >= len && strncasecmp((const char *)name.data, prefixes[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static void check_set_names(struct sql_statement *s, const struct sql_lexer *x)
{
    const size_t len = x->text_len < SQL_TOKEN_MAX ? x->text_len : SQL_TOKEN_MAX;
    if (s->expects_charset && !sql_charset_keeps_ascii(blob_of(x->text, len))) {
        s->changes.charset = true;
    }
    s->expects_charset = s->has_set && sql_token_is(x, "names");
}

/* A variable's name may be quoted, and is compared without regard to accents. Within a word, a high byte may be a space. */
static void find_setting_changes(struct sql_statement *s, const struct sql_lexer *x,
                                 enum sql_token token)
{
    static const char *const charset_words[] = {"charset", "character", "char",
                                                "character_set_client", NULL};
    const bool is_word = token == SQL_WORD;
    const bool is_unreadable = (is_word || s->has_set) && token_has_high_byte(x);
    if (is_unreadable || (is_word && sql_token_is(x, "execute"))) {
        s->changes = (struct sql_changes){.mode = true, .charset = true};
    }
    s->changes.mode = s->changes.mode || (s->has_set && sql_token_is(x, "sql_mode"));
    s->changes.charset = s->changes.charset || (is_word && sql_token_is(x, "call")) ||
                         (s->has_set && sql_token_is_any(x, charset_words));
    check_set_names(s, x);
    s->has_set = s->has_set || (is_word && sql_token_is(x, "set"));
}

void sql_statement_end_token(struct sql_statement *s, const struct sql_lexer *x,
                             enum sql_token token)
{
    if (s->kind == SQL_KIND_NONE) {
        const bool is_known = token == SQL_WORD && !s->has_body;
        set_statement_kind(s, is_known ? kind_of_first_word(x) : SQL_KIND_OTHER);
    } else if (s->kind == SQL_KIND_SET && token == SQL_WORD && sql_token_is(x, "statement")) {
        set_statement_kind(s, SQL_KIND_OTHER);
    }
    s->has_body = s->has_body || (s->kind == SQL_KIND_OTHER && token == SQL_WORD && has_body(x));
    if (x->syntax.dialect == SQL_MYSQL && !sql_statement_has_rows(s)) {
        find_setting_changes(s, x, token);
    }
}

void sql_statement_read(struct sql_statement *s, struct sql_lexer *x, enum sql_role role, uint8_t c)
{
    s->has_conditional = s->has_conditional || x->in_conditional;
    if (s->expects_charset && role == SQL_COMMENT) { /* the next word may be skipped */
        s->changes.charset = true;
    }
    if (role != SQL_SYMBOL) {
        return;
    }
    s->placeholders += c == '?';
    if (c == '(' && s->kind == SQL_KIND_SET) {
        set_statement_kind(s, SQL_KIND_OTHER);
    }
    /* A semicolon in a conditional comment may be skipped, and the statement then continues. */
    if (c == ';' && x->in_conditional) {
        set_statement_kind(s, SQL_KIND_OTHER);
    } else if (c == ';') {
        s->kind = SQL_KIND_NONE;
        s->has_set = false;
    }
    if (c == ';') {
        x->syntax.backslash = s->changes.mode ? BACKSLASH_UNKNOWN : x->syntax.backslash;
        x->syntax.keeps_ascii = x->syntax.keeps_ascii && !s->changes.charset;
    }
}
