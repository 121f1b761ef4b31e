#include "agent/observer/connection_string.h"

#include "base/text.h"

#define PASSWORD_KEY UINT64_C(0x70617373776f7264) /* "password" */
#define PWD_KEY UINT64_C(0x707764)                /* "pwd" */
#define PLACEHOLDER_MAX 2                         /* such as ? or %L */

enum value_form { FORM_BLANK, FORM_FIRST_WORD, FORM_AFTER_WORD, FORM_CONNECTION, FORM_OTHER };

enum scan_state {
    SCAN_TEXT,
    SCAN_AFTER_KEY,
    SCAN_AFTER_EQUALS,
    SCAN_VALUE,
    SCAN_QUOTED_VALUE,
    SCAN_AFTER_SLASH, /* the first one after a URI's scheme */
    SCAN_URI_USER,
    SCAN_URI_PASSWORD,
};

static const struct found_password no_password = {.to = 0};

/* A connection string begins with KEY= or SCHEME://. A scheme may have several parts, as in jdbc:postgresql. */
static enum value_form next_form(const struct connection_string *s, uint8_t c)
{
    switch ((enum value_form)s->form) {
        case FORM_BLANK:
            if (c <= ' ') {
                return FORM_BLANK;
            }
            return sql_is_word_byte(c) ? FORM_FIRST_WORD : FORM_OTHER;
        case FORM_FIRST_WORD:
            if (c == '=' || (c == '/' && s->previous == ':')) {
                return FORM_CONNECTION;
            }
            if (sql_is_word_byte(c) || c == ':' || c == '+') {
                return FORM_FIRST_WORD;
            }
            return c <= ' ' ? FORM_AFTER_WORD : FORM_OTHER;
        case FORM_AFTER_WORD:
            if (c <= ' ') {
                return FORM_AFTER_WORD;
            }
            return c == '=' ? FORM_CONNECTION : FORM_OTHER;
        case FORM_CONNECTION:
        case FORM_OTHER:
            break;
    }
    return (enum value_form)s->form;
}

static void begin_found_password(struct connection_string *s, enum scan_state state)
{
    s->state = state;
    s->len = 0;
    s->is_escaped = s->has_at_sign = false;
    s->is_port = true;
    s->password = no_password;
}

static bool ends_command(const struct connection_string *s, uint8_t c)
{
    return s->is_command && (c == '&' || c == '|');
}

static void add_to_found_password(struct connection_string *s, uint8_t c, uint64_t at)
{
    if (s->len++ == 0) {
        s->password.from = at;
    }
    s->password.could_be_code = s->password.could_be_code || s->may_spell_code ||
                                sql_could_be_code(c) || ends_command(s, c);
}

static struct found_password password_until(const struct connection_string *s, uint64_t end)
{
    const bool is_plausible = s->len > PLACEHOLDER_MAX && !s->password.could_be_code;
    if (s->len == 0 || (s->form != FORM_CONNECTION && !is_plausible)) {
        return no_password;
    }
    return (struct found_password){s->password.from, end, s->password.could_be_code};
}

static bool ends_value(const struct connection_string *s, uint8_t c)
{
    if (s->state == SCAN_QUOTED_VALUE) {
        return c == '\'';
    }
    return c <= ' ' || ends_command(s, c) ||
           (s->form != FORM_CONNECTION && (c == '\'' || c == '"' || c == ';'));
}

static struct found_password scan_value(struct connection_string *s, uint8_t c, uint64_t at)
{
    if (!s->is_escaped && ends_value(s, c)) {
        s->state = SCAN_TEXT;
        return password_until(s, at);
    }
    s->is_escaped = !s->is_escaped && c == '\\';
    add_to_found_password(s, c, at);
    return no_password;
}

/* Users forget to encode a password's @ and /, so it extends to the last @ before the path. Digits alone may be a port. */
static struct found_password scan_uri_password(struct connection_string *s, uint8_t c, uint64_t at)
{
    const struct found_password found = c == '@' ? password_until(s, at) : no_password;
    const bool may_end = c <= ' ' || c == '/' || c == '?';
    if (may_end && (s->has_at_sign || (s->is_port && s->len > 0))) {
        s->state = SCAN_TEXT;
    }
    s->has_at_sign = s->has_at_sign || c == '@';
    s->is_port = s->is_port && sql_is_digit(c);
    add_to_found_password(s, c, at);
    return found;
}

static void scan_text(struct connection_string *s, uint8_t c)
{
    const bool follows_key = s->state == SCAN_AFTER_KEY || s->last_bytes == PASSWORD_KEY ||
                             s->last_bytes == PWD_KEY;
    if (follows_key && c == '=') {
        s->state = SCAN_AFTER_EQUALS;
    } else if (follows_key && c <= ' ' && s->form != FORM_OTHER) {
        s->state = SCAN_AFTER_KEY;
    } else {
        s->state = c == '/' && s->previous == ':' ? SCAN_AFTER_SLASH : SCAN_TEXT;
    }
}

static struct found_password scan_byte(struct connection_string *s, uint8_t c, uint64_t at)
{
    /* After HOST:PORT,HOST:PORT or a similar list, a parameter can still be the password. */
    if (s->state == SCAN_URI_PASSWORD && c == '=' && s->last_bytes == PASSWORD_KEY) {
        s->state = SCAN_TEXT;
    }
    switch ((enum scan_state)s->state) {
        case SCAN_TEXT:
        case SCAN_AFTER_KEY:
            scan_text(s, c);
            break;
        case SCAN_AFTER_EQUALS:
            if (s->form == FORM_CONNECTION && c <= ' ') {
                break;
            }
            if (s->form == FORM_CONNECTION && c == '\'') {
                begin_found_password(s, SCAN_QUOTED_VALUE);
                break;
            }
            begin_found_password(s, SCAN_VALUE);
            return scan_value(s, c, at);
        case SCAN_VALUE:
        case SCAN_QUOTED_VALUE:
            return scan_value(s, c, at);
        case SCAN_AFTER_SLASH:
            s->state = c == '/' ? SCAN_URI_USER : SCAN_TEXT;
            break;
        case SCAN_URI_USER:
            if (c == ':') {
                begin_found_password(s, SCAN_URI_PASSWORD);
            } else if (c <= ' ' || c == '/' || c == '?') {
                s->state = SCAN_TEXT;
            }
            break;
        case SCAN_URI_PASSWORD:
            return scan_uri_password(s, c, at);
    }
    return no_password;
}

void connection_string_begin(struct connection_string *s, bool is_command)
{
    *s = (struct connection_string){
        .form = is_command ? FORM_OTHER : FORM_BLANK, .state = SCAN_TEXT, .is_command = is_command};
}

struct found_password connection_string_read(struct connection_string *s, const struct sql_lexer *x)
{
    const uint8_t c = x->content;
    /* After a doubt, the value may be code, and no quote separates it from a name. */
    s->may_spell_code = x->may_spell_code || x->doubtful;
    s->form = (uint8_t)next_form(s, c);
    const struct found_password found = scan_byte(s, c, x->content_at);
    s->last_bytes = sql_is_word_byte(c) ? s->last_bytes << 8 | (uint8_t)text_lower((char)c) : 0;
    s->previous = c;
    return found;
}

struct found_password connection_string_end(struct connection_string *s, uint64_t end)
{
    const bool in_value = s->state == SCAN_VALUE || s->state == SCAN_QUOTED_VALUE;
    return in_value ? password_until(s, end) : no_password;
}
