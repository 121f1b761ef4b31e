#include "agent/observer/sql_bulk.h"

/* What precedes the current token. */
enum previous_token {
    PREVIOUS_OTHER,
    PREVIOUS_PARENTHESIS, /* an opening one */
    PREVIOUS_CALLEE,      /* a parenthesis after it begins the arguments of a function */
    PREVIOUS_PREFIX,      /* the same, but it is part of a constant if a string follows */
};

enum number_state { NUMBER_NONE, NUMBER_DECIMAL, NUMBER_EXPONENT, NUMBER_HEXADECIMAL };

enum cast_state { CAST_NONE, CAST_AFTER_COLON, CAST_IN_TYPE, CAST_AFTER_TYPE };

enum template_state {
    TEMPLATE_BEFORE_LIST,
    TEMPLATE_IN_LIST,
    TEMPLATE_AFTER_LIST,
    TEMPLATE_NONE,
};

/* --- spans --- */

static bool may_be_data(const struct sql_bulk *b, const struct sql_statement *s,
                        const struct sql_lexer *x)
{
    return sql_statement_has_rows(s) && !s->has_conditional && !x->doubtful && b->code_depth == 0 &&
           !b->has_variable;
}

static bool is_in_row(const struct sql_bulk *b)
{
    return b->in_list && b->depth > b->list_depth;
}

static void end_span(struct sql_bulk *b)
{
    if (sql_span_is_bulk(b->growing)) {
        b->ended = b->growing;
    }
    b->growing = (struct sql_span){.to = 0};
    b->is_run = false;
}

/* A run that has begun continues instead. */
static void begin_span(struct sql_bulk *b, uint64_t at, bool is_run)
{
    if (b->growing.to == 0) {
        b->growing = (struct sql_span){at, at};
        b->is_run = is_run;
    }
}

static void grow_span(struct sql_bulk *b, uint64_t to)
{
    if (b->growing.to != 0 && to > b->growing.to) {
        b->growing.to = to;
    }
}

/* --- lists --- */

static void end_list(struct sql_bulk *b)
{
    end_span(b);
    if (b->template_state == TEMPLATE_IN_LIST) {
        b->template_state = is_in_row(b) ? TEMPLATE_NONE : TEMPLATE_AFTER_LIST;
    }
    b->in_list = false;
}

/* The list continues after an expression within a row, and after a comment. */
static void interrupt_run(struct sql_bulk *b)
{
    end_span(b);
    if (b->template_state == TEMPLATE_IN_LIST) {
        b->template_state = TEMPLATE_NONE;
    }
}

static void read_non_constant(struct sql_bulk *b)
{
    if (is_in_row(b)) {
        interrupt_run(b);
    } else {
        end_list(b);
    }
}

static void add_to_template(struct sql_bulk *b, uint8_t c)
{
    if (b->template_len == sizeof b->template) {
        b->template_state = TEMPLATE_NONE;
    } else {
        b->template[b->template_len++] = c;
    }
}

/* --- casts --- */

/* psycopg appends a cast to the literals of these built-in types, as in '2027-01-05'::date. */
static bool is_type_of_literal(const struct sql_lexer *x)
{
    static const char *const types[] = {"bytea",       "date",   "float",   "inet", "interval",
                                        "json",        "jsonb",  "numeric", "time", "timestamp",
                                        "timestamptz", "timetz", "uuid",    NULL};
    return sql_token_is_any(x, types);
}

static bool is_colon_of_cast(const struct sql_bulk *b, const struct sql_lexer *x)
{
    return x->syntax.dialect != SQL_MYSQL && b->is_run && is_in_row(b) &&
           b->previous != PREVIOUS_PREFIX && (b->cast == CAST_NONE || b->cast == CAST_AFTER_COLON);
}

/* A cast continues a run only if the value ends with the type, because the word could also be the name of a schema. */
static void read_cast(struct sql_bulk *b, const struct sql_lexer *x, enum sql_role role, uint8_t c)
{
    if (role == SQL_SYMBOL && c == ':' && is_colon_of_cast(b, x)) {
        b->cast = b->cast == CAST_NONE ? CAST_AFTER_COLON : CAST_IN_TYPE;
        return;
    }
    if (b->cast == CAST_NONE || (b->cast == CAST_IN_TYPE && role == SQL_IN_WORD)) {
        return;
    }
    if (b->cast != CAST_AFTER_TYPE || role != SQL_SYMBOL || (c != ',' && c != ')')) {
        read_non_constant(b);
    }
    b->cast = CAST_NONE;
}

/* --- symbols --- */

static void open_parenthesis(struct sql_bulk *b, bool is_data, uint64_t at)
{
    const bool is_call = b->previous == PREVIOUS_CALLEE || b->previous == PREVIOUS_PREFIX;
    if (is_call) {
        read_non_constant(b);
    }
    b->depth++;
    if (is_call && b->code_depth == 0) {
        b->code_depth = b->depth;
    }
    if (is_data && !is_call && b->in_list) {
        begin_span(b, at, true);
        if (b->template_state == TEMPLATE_BEFORE_LIST && b->depth == 1) {
            b->template_state = TEMPLATE_IN_LIST;
            b->template_list_at = b->template_len;
        }
    }
}

static void close_parenthesis(struct sql_bulk *b, uint64_t at)
{
    if (is_in_row(b)) {
        grow_span(b, at + 1);
    } else {
        end_list(b);
    }
    if (b->template_state == TEMPLATE_IN_LIST) {
        b->template_len = b->template_list_at; /* drops the comma between two rows */
    }
    if (b->code_depth == b->depth) {
        b->code_depth = 0;
    }
    b->depth -= b->depth > 0;
}

static void read_bulk_symbol(struct sql_bulk *b, const struct sql_lexer *x, bool is_data, uint8_t c,
                             uint64_t at)
{
    if (b->previous == PREVIOUS_PREFIX) { /* it was a name */
        read_non_constant(b);
    }
    if (c == '(') {
        open_parenthesis(b, is_data, at);
    } else if (c == ')') {
        close_parenthesis(b, at);
    } else if (c == ',') {
        grow_span(b, is_in_row(b) ? at + 1 : 0);
    } else if (c == ';' && !x->in_conditional) {
        end_list(b);
        b->depth = b->code_depth = 0;
        b->has_variable = false;
    } else if (c == '/') {
        interrupt_run(b);
    } else if (c != '-' && c != '+' && c != '.' && b->cast == CAST_NONE) {
        read_non_constant(b);
        /* A MySQL variable can pass a literal to PREPARE. */
        b->has_variable = b->has_variable || (c == '@' && x->syntax.dialect == SQL_MYSQL);
    }
    if (c != '/' &&
        c != '-') { /* either may begin a comment between a function and its arguments */
        b->previous = c == '(' ? PREVIOUS_PARENTHESIS : PREVIOUS_OTHER;
    }
}

/* --- words --- */

static enum number_state next_number_state(enum number_state state, const struct sql_lexer *x,
                                           uint8_t c)
{
    const uint8_t letter = c | 0x20;
    if (sql_is_digit(c)) {
        return x->text_len == 1 ? NUMBER_DECIMAL : state;
    }
    if (x->text_len == 2 && x->text[0] == '0' && c == 'x') {
        return NUMBER_HEXADECIMAL;
    }
    if (x->text_len > 1 && state == NUMBER_HEXADECIMAL && letter >= 'a' && letter <= 'f') {
        return NUMBER_HEXADECIMAL;
    }
    return x->text_len > 1 && state == NUMBER_DECIMAL && letter == 'e' ? NUMBER_EXPONENT
                                                                       : NUMBER_NONE;
}

/* A short number counts only with the comma or parenthesis after it, because 1e may also be the name of a MySQL function. */
static void read_bulk_word(struct sql_bulk *b, const struct sql_lexer *x, bool is_data, uint8_t c,
                           uint64_t at)
{
    b->number = (uint8_t)next_number_state(b->number, x, c);
    if (b->number != NUMBER_NONE && x->text_len == 1 && is_data) {
        begin_span(b, at, is_in_row(b));
    } else if (b->number != NUMBER_NONE && x->text_len > SQL_TOKEN_MAX) {
        grow_span(b, at + 1);
    }
}

static void end_bulk_word(struct sql_bulk *b, const struct sql_lexer *x)
{
    static const char *const constants[] = {"null", "true", "false", "default", NULL};
    static const char *const subqueries[] = {"select", "with", "table", NULL};
    /* Keywords, and built-in functions that only convert or store a value. */
    static const char *const before_data[] = {
        "values",      "value",  "row",   "in",      "and",           "or",     "from",
        "as",          "using",  "where", "cast",    "convert",       "decode", "unhex",
        "from_base64", "length", "md5",   "lowrite", "lo_from_bytea", "lo_put", NULL};
    const bool is_prefix = sql_token_is_prefix(x);
    const bool is_constant = b->number != NUMBER_NONE || is_prefix ||
                             sql_token_is_any(x, constants);
    const bool is_type = b->cast == CAST_IN_TYPE && is_type_of_literal(x);
    const bool continues_list = is_in_row(b) ? is_constant || is_type : sql_token_is(x, "row");
    if (is_type) {
        b->cast = CAST_AFTER_TYPE;
    }
    if (!continues_list || b->previous == PREVIOUS_PREFIX) {
        read_non_constant(b);
    } else if (!b->is_run) {
        end_span(b);
    }
    if (b->previous == PREVIOUS_PARENTHESIS && b->code_depth == 0 && !is_constant &&
        sql_token_is_any(x, subqueries)) {
        b->code_depth = b->depth;
    }
    if (!b->in_list && (sql_token_is(x, "values") || sql_token_is(x, "value"))) {
        b->in_list = true;
        b->list_depth = b->depth;
    }
    if (is_prefix) {
        b->previous = PREVIOUS_PREFIX;
    } else {
        b->previous = !is_constant && sql_token_is_any(x, before_data) ? PREVIOUS_OTHER
                                                                       : PREVIOUS_CALLEE;
    }
}

/* --- the text --- */

/* With ANSI_QUOTES, MySQL's double quotes enclose a name. They are never part of a run, and no name is as long as bulk data. */
static void open_bulk_string(struct sql_bulk *b, const struct sql_lexer *x, bool is_data,
                             uint64_t at)
{
    const bool is_run = is_in_row(b) && x->quote == '\'';
    if (!is_run) {
        read_non_constant(b);
    }
    if (is_data) {
        begin_span(b, is_run ? at : at + 1, is_run);
    }
}

void sql_bulk_begin(struct sql_bulk *b)
{
    memset(b, 0, offsetof(struct sql_bulk, template));
}

void sql_bulk_end_token(struct sql_bulk *b, const struct sql_statement *s,
                        const struct sql_lexer *x, enum sql_token token, uint64_t at)
{
    if (s->kind != SQL_KIND_INSERT) {
        b->template_state = TEMPLATE_NONE;
    }
    if (!sql_statement_has_rows(s)) {
        return;
    }
    if (token == SQL_WORD) {
        end_bulk_word(b, x);
        return;
    }
    b->previous = token == SQL_NAME || x->quote == '"' ? PREVIOUS_CALLEE : PREVIOUS_OTHER;
    grow_span(b, b->is_run ? at : x->content_end);
    if (!b->is_run) {
        end_span(b);
    }
}

void sql_bulk_read(struct sql_bulk *b, const struct sql_statement *s, const struct sql_lexer *x,
                   enum sql_role role, uint8_t c, uint64_t at)
{
    const bool is_data = may_be_data(b, s, x);
    const bool was_in_row = is_in_row(b);
    if (b->growing.to != 0 && (!is_data || at - b->growing.to >= SQL_BULK_LAG_MAX)) {
        end_span(b);
    }
    read_cast(b, x, role, c);
    switch (role) {
        case SQL_SPACE:
        case SQL_QUOTING:
            break;
        case SQL_COMMENT:
            interrupt_run(b);
            break;
        case SQL_SYMBOL:
            read_bulk_symbol(b, x, is_data, c, at);
            break;
        case SQL_IN_WORD:
            read_bulk_word(b, x, is_data, c, at);
            break;
        case SQL_OPENS_NAME:
            read_non_constant(b);
            break;
        case SQL_OPENS_STRING:
            open_bulk_string(b, x, is_data, at);
            break;
        case SQL_CONTENT:
            grow_span(b, x->content_end);
            break;
    }
    const bool is_in_list = b->template_state == TEMPLATE_IN_LIST && (was_in_row || is_in_row(b));
    if (b->template_state != TEMPLATE_NONE && !is_in_list) {
        add_to_template(b, c);
    }
}

void sql_bulk_end(struct sql_bulk *b)
{
    end_list(b);
}

struct blob sql_bulk_template(const struct sql_bulk *b, const struct sql_statement *s,
                              const struct sql_lexer *x)
{
    const bool is_plain = b->template_state == TEMPLATE_AFTER_LIST && s->count == 1 &&
                          !s->has_conditional && !x->doubtful;
    return blob_of(b->template, is_plain ? b->template_len : 0);
}
