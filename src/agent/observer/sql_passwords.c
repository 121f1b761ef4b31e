#include "agent/observer/sql_passwords.h"

#include <ctype.h>

enum expectation {
    EXPECTS_ANYTHING,
    EXPECTS_PASSWORD,
    EXPECTS_EQUALS, /* after SET PASSWORD FOR */
};

enum string_kind {
    STRING_NONE,
    STRING_PASSWORD,
    STRING_BODY, /* of a block or a function, in which password=x is an assignment */
    STRING_OTHER,
};

static void end_level_token(struct sql_passwords *p, struct password_level *l,
                            const struct sql_lexer *x, enum sql_token token, uint64_t at);
static void read_level(struct sql_passwords *p, struct password_level *l, const struct sql_lexer *x,
                       enum sql_role role, uint8_t c, uint64_t at);

static void report_password(struct sql_passwords *p, const struct sql_lexer *x,
                            struct found_password found)
{
    if (found.to > found.from && found.to - found.from <= SQL_PASSWORD_MAX &&
        !(found.could_be_code && x->doubtful)) {
        p->hide(p, found.from, found.to);
    }
}

static void reset_level(struct password_level *l)
{
    l->expects = EXPECTS_ANYTHING;
    l->string = STRING_NONE;
    l->has_word = l->in_login_clause = l->in_do = l->after_as = l->after_program = false;
}

static bool has_next_level(const struct sql_passwords *p, const struct password_level *l)
{
    return l != &p->levels[SQL_NESTING_MAX - 1];
}

/* --- strings --- */

static void open_level_string(struct sql_passwords *p, struct password_level *l,
                              const struct sql_lexer *x)
{
    if (l->expects == EXPECTS_PASSWORD) {
        l->string = STRING_PASSWORD;
        /* With ANSI_QUOTES, MySQL's double quotes enclose a name. */
        l->password = (struct found_password){.from = p->next_at, .could_be_code = x->quote == '"'};
        return;
    }
    l->string = l->in_do || l->after_as ? STRING_BODY : STRING_OTHER;
    connection_string_begin(&l->connection, l->after_program);
    if (has_next_level(p, l)) {
        sql_lexer_init(&l->value, x->syntax);
        reset_level(l + 1);
    }
}

static void read_level_content(struct sql_passwords *p, struct password_level *l,
                               const struct sql_lexer *x)
{
    const uint8_t c = x->content;
    if (l->string == STRING_PASSWORD) {
        l->password.could_be_code = l->password.could_be_code || x->may_spell_code ||
                                    sql_could_be_code(c);
        return;
    }
    if (l->string == STRING_OTHER) {
        report_password(p, x, connection_string_read(&l->connection, x));
    }
    if (has_next_level(p, l)) {
        struct sql_lexer *value = &l->value;
        value->doubtful = value->doubtful || x->doubtful || !x->is_exact;
        end_level_token(p, l + 1, value, sql_lexer_end_token(value, c), x->content_at);
        read_level(p, l + 1, value, sql_lexer_read(value, c, x->content_at), c, x->content_at);
    }
}

/* The expectation stays, because an adjacent string continues a password. */
static void close_level_string(struct sql_passwords *p, struct password_level *l,
                               const struct sql_lexer *x, uint64_t end)
{
    if (l->string == STRING_PASSWORD) {
        l->password.to = end;
        report_password(p, x, l->password);
        l->in_login_clause = x->syntax.dialect == SQL_MYSQL;
    }
    if (l->string == STRING_OTHER) {
        report_password(p, x, connection_string_end(&l->connection, end));
    }
    if (l->string != STRING_PASSWORD && has_next_level(p, l)) {
        l->value.doubtful = l->value.doubtful || x->doubtful;
        end_level_token(p, l + 1, &l->value, sql_lexer_end_token(&l->value, ' '), end);
    }
    l->string = STRING_NONE;
}

/* --- code --- */

/* MySQL prints some password hashes as hexadecimal numbers. Such a number is a string, which MariaDB can also execute. */
static bool is_hash(const struct password_level *l, const struct sql_lexer *x)
{
    if (l->expects != EXPECTS_PASSWORD || x->syntax.dialect != SQL_MYSQL || x->text_len <= 2 ||
        x->text[0] != '0' || x->text[1] != 'x') {
        return false;
    }
    for (size_t i = 2; i < x->text_len && i < SQL_TOKEN_MAX; i++) {
        if (!isxdigit(x->text[i])) {
            return false;
        }
    }
    return true;
}

static void end_level_word(struct password_level *l, const struct sql_lexer *x)
{
    static const char *const before_password[] = {"by", "as", "using", "replace", NULL};
    const bool mysql = x->syntax.dialect == SQL_MYSQL;
    const bool is_prefix = sql_token_is_prefix(x);
    if (sql_token_ends_with(x, "password") ||
        (l->in_login_clause && sql_token_is_any(x, before_password))) {
        l->expects = EXPECTS_PASSWORD;
    } else if (mysql && l->expects == EXPECTS_PASSWORD && sql_token_is(x, "for")) {
        l->expects = EXPECTS_EQUALS;
    } else if (l->expects == EXPECTS_PASSWORD && !is_prefix) {
        l->expects = EXPECTS_ANYTHING;
    }
    l->in_login_clause = l->in_login_clause || (mysql && sql_token_is(x, "identified"));
    l->in_do = l->in_do || (!mysql && !l->has_word && sql_token_is(x, "do"));
    l->has_word = true;
    if (!is_prefix) {
        l->after_as = sql_token_is(x, "as");
        l->after_program = sql_token_is(x, "program");
    }
}

static void end_level_token(struct sql_passwords *p, struct password_level *l,
                            const struct sql_lexer *x, enum sql_token token, uint64_t at)
{
    switch (token) {
        case SQL_NO_TOKEN:
            break;
        case SQL_WORD:
            if (is_hash(l, x)) {
                report_password(p, x,
                                (struct found_password){
                                    .from = l->password.from, .to = at, .could_be_code = true});
            }
            end_level_word(l, x);
            break;
        case SQL_STRING:
            close_level_string(p, l, x, x->content_end);
            break;
        case SQL_NAME:
            l->after_as = l->after_program = false;
            if (l->expects != EXPECTS_EQUALS) {
                l->expects = sql_token_ends_with(x, "password") ? EXPECTS_PASSWORD
                                                                : EXPECTS_ANYTHING;
            }
            break;
    }
}

/* The symbols that keep the expectation may begin a comment, a dollar quote or U&''. */
static void read_level_symbol(struct password_level *l, uint8_t c)
{
    if (c == ';') {
        reset_level(l);
    } else if (c == '=' && l->expects == EXPECTS_EQUALS) {
        l->expects = EXPECTS_PASSWORD;
    } else if (l->expects == EXPECTS_PASSWORD && strchr("=(&-/$", c) == NULL) {
        l->expects = EXPECTS_ANYTHING;
    }
}

static void read_level(struct sql_passwords *p, struct password_level *l, const struct sql_lexer *x,
                       enum sql_role role, uint8_t c, uint64_t at)
{
    switch (role) {
        case SQL_SPACE:
        case SQL_COMMENT:
        case SQL_OPENS_NAME:
        case SQL_QUOTING:
            break;
        case SQL_SYMBOL:
            read_level_symbol(l, c);
            break;
        case SQL_IN_WORD:
            if (x->text_len == strlen("0x") + 1) {
                l->password.from = at;
            }
            break;
        case SQL_OPENS_STRING:
            open_level_string(p, l, x);
            break;
        case SQL_CONTENT:
            read_level_content(p, l, x);
            break;
    }
}

/* --- the text --- */

void sql_passwords_begin(struct sql_passwords *p,
                         void (*hide)(struct sql_passwords *p, uint64_t from, uint64_t to))
{
    p->hide = hide;
    reset_level(&p->levels[0]);
}

void sql_passwords_end_token(struct sql_passwords *p, const struct sql_lexer *x,
                             enum sql_token token, uint64_t at)
{
    end_level_token(p, &p->levels[0], x, token, at);
}

void sql_passwords_read(struct sql_passwords *p, const struct sql_lexer *x, enum sql_role role,
                        uint8_t c, uint64_t at)
{
    p->next_at = at + 1;
    read_level(p, &p->levels[0], x, role, c, at);
}

void sql_passwords_end(struct sql_passwords *p, const struct sql_lexer *x, uint64_t at)
{
    if (p->levels[0].string != STRING_NONE) {
        close_level_string(p, &p->levels[0], x, at);
    }
}
