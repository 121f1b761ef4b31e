#include "agent/observer/postgres_settings.h"

#include "base/cursor.h"

/* The conversions of the East Asian encodings turn some other characters into a backslash. */
static bool encoding_keeps_ascii(struct blob name)
{
    static const char *const prefixes[] = {"UTF8", "SQL_ASCII", "LATIN", "ISO_8859", "WIN", "KOI8"};
    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        const size_t len = strlen(prefixes[i]);
        if (name.len >= len && memcmp(name.data, prefixes[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static void read_parameter_status(struct postgres_settings *s, struct cursor c)
{
    const struct blob name = cursor_take_text(&c);
    const struct blob value = cursor_take_text(&c);
    if (blob_equal(name, blob_str("standard_conforming_strings"))) {
        s->backslash = blob_equal(value, blob_str("on")) ? BACKSLASH_LITERAL : BACKSLASH_ESCAPES;
    } else if (blob_equal(name, blob_str("client_encoding"))) {
        s->client_keeps_ascii = encoding_keeps_ascii(value);
    } else if (blob_equal(name, blob_str("server_encoding"))) {
        s->server_keeps_ascii = encoding_keeps_ascii(value);
    }
}

void postgres_settings_add_request(struct postgres_settings *s, uint8_t type)
{
    s->requests += type == 'Q' || type == 'F' || type == 'S';
    /* Planning a statement can already run a function that changes a setting. */
    s->in_batch = type == 'B' || type == 'E' || type == 'P' || (s->in_batch && type != 'S');
}

void postgres_settings_add_answer(struct postgres_settings *s, uint8_t type, struct blob body)
{
    s->answers += type == 'Z';
    if (type == 'S') {
        read_parameter_status(s, (struct cursor){.rest = body});
    }
}

struct sql_syntax postgres_settings_syntax(const struct postgres_settings *s)
{
    if (s->in_batch || s->answers != s->requests + 1) {
        return (struct sql_syntax){.dialect = SQL_POSTGRES};
    }
    return (struct sql_syntax){.dialect = SQL_POSTGRES,
                               .backslash = s->backslash,
                               .keeps_ascii = s->client_keeps_ascii && s->server_keeps_ascii};
}
