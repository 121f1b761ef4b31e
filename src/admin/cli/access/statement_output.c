#include "admin/cli/access/statement_output.h"

#include "admin/cli/monitoring/time_input.h"
#include "json/json.h"
#include "wire/limits.h"

#define SHORT_ID_DIGITS 8

enum escape_style {
    ESCAPE_PLAIN,
    ESCAPE_JSON_STRING, /* the contents of a string */
    ESCAPE_JSON,        /* text that is JSON already */
};

struct blob statement_member(struct blob doc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    return mp_peek(&r) == MP_STR ? mp_get_str(&r, SIZE_MAX) : blob_str("");
}

static bool has_value(struct blob doc, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    return mp_peek(&r) != MP_NIL && mp_peek(&r) != MP_BAD;
}

/* Controls, line separators, bidirectional marks, and characters without a width. */
static bool is_invisible(uint32_t c)
{
    static const uint32_t ranges[][2] = {{0, 0x1f},        {0x7f, 0x9f},      {0xad, 0xad},
                                         {0x61c, 0x61c},   {0x180e, 0x180e},  {0x200b, 0x200f},
                                         {0x2028, 0x202e}, {0x2060, 0x206f},  {0xfeff, 0xfeff},
                                         {0xfff9, 0xfffb}, {0xe0000, 0xe007f}};
    for (size_t i = 0; i < ARRAY_SIZE(ranges) && c >= ranges[i][0]; i++) {
        if (c <= ranges[i][1]) {
            return true;
        }
    }
    return false;
}

static void put_escape(uint32_t c, enum escape_style style, FILE *out)
{
    if (c == '\n' || c == '\r' || c == '\t') {
        fputs(c == '\n' ? "\\n" : c == '\r' ? "\\r" : "\\t", out);
    } else if (c == '"' || c == '\\') {
        fprintf(out, "\\%c", (char)c);
    } else if (style == ESCAPE_PLAIN && c < 0x80) {
        fprintf(out, "\\x%02x", (unsigned)c);
    } else if (c > 0xffff) {
        fprintf(out, "\\u%04x\\u%04x", (unsigned)(0xd7c0 + (c >> 10)),
                (unsigned)(0xdc00 | (c & 0x3ff)));
    } else {
        fprintf(out, "\\u%04x", (unsigned)c);
    }
}

static void put_escaped(struct blob text, enum escape_style style, FILE *out)
{
    size_t written = 0;
    for (size_t i = 0, next = 0; i < text.len; i = next) {
        const uint32_t c = text_next((const char *)text.data, text.len, &next);
        next = next > i ? next : i + 1;
        if (c == UINT32_MAX || is_invisible(c) ||
            (style == ESCAPE_JSON_STRING && (c == '"' || c == '\\'))) {
            (void)fwrite(text.data + written, 1, i - written, out); /* the caller checks ferror */
            put_escape(c == UINT32_MAX ? 0xfffd : c, style, out);
            written = next;
        }
    }
    if (written < text.len) {
        (void)fwrite(text.data + written, 1, text.len - written, out); /* likewise */
    }
}

/* --- JSON --- */

/* The text comes last, so that a long one can be written in parts. */
static void begin_json(FILE *out, struct blob session, struct blob statement)
{
    static const char *const copied[][2] = {
        {"session_id", "id"}, {"user", "login"}, {"resource", "resource_name"}};
    struct mp_writer w;
    struct mp_reader r;
    struct mp_doc d;
    char text[128];
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    AUTO_BUF(json, CLIENT_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    for (size_t i = 0; i < ARRAY_SIZE(copied); i++) {
        mp_find_str(session, copied[i][1], text, sizeof text);
        mp_doc_str(&w, &d, copied[i][0], text);
    }
    mp_reader_init(&r, statement);
    for (uint32_t n = mp_get_map(&r, UINT16_MAX); n > 0 && r.err == 0; n--) {
        text_copy(text, sizeof text, mp_get_str(&r, sizeof text - 1));
        const struct blob value = mp_skip(&r);
        if (r.err == 0 && strcmp(text, "text") != 0) {
            mp_doc_key(&w, &d, text);
            mp_put_raw(&w, value);
        }
    }
    mp_doc_end(&w, &d);
    if (json_from_doc(buf_blob(&doc), 0, &json) == 0) {
        put_escaped(blob_of(json.data, json.len - strlen("}")), ESCAPE_JSON, out);
    }
    fputs(has_value(statement, "text") ? ",\"text\":\"" : ",\"text\":null", out);
}

/* --- columns --- */

static void put_cell(struct blob text, size_t width, FILE *out)
{
    put_escaped(text.len == 0 ? blob_str("-") : text, ESCAPE_PLAIN, out);
    const size_t len = text.len == 0 ? 1 : text.len;
    fprintf(out, "%*s", (int)(len < width ? width - len + 2 : 2), "");
}

static void add_member(struct buf *cell, const char *before, struct blob doc, const char *key)
{
    const struct blob text = statement_member(doc, key);
    if (text.len > 0) {
        buf_add_str(cell, cell->len > 0 ? before : "");
        buf_add(cell, text.data, text.len);
    }
}

/* "DELETE 3", "INSERT 0 1, error 23505", "5 rows", "403" */
static void describe_result(struct blob statement, struct buf *cell)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(statement, "results"));
    for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        const struct blob result = mp_skip(&r);
        const long long rows = mp_find_int(result, "rows");
        add_member(cell, ", ", result, "tag");
        if (!has_value(result, "tag") && has_value(result, "rows")) {
            buf_addf(cell, "%s%lld row%s", cell->len > 0 ? ", " : "", rows, rows == 1 ? "" : "s");
        }
    }
    buf_add_str(cell, mp_find_int(statement, "results_omitted") > 0 ? ", ..." : "");
    if (has_value(statement, "status")) {
        buf_add_int(cell, mp_find_int(statement, "status"));
    } else if (cell->len == 0 ||
               !blob_equal(statement_member(statement, "result"), blob_str("ok"))) {
        add_member(cell, ", ", statement, "result");
        add_member(cell, " ", statement, "sqlstate");
    }
}

static void describe_duration(struct blob statement, struct buf *cell)
{
    const long long us = mp_find_int(statement, "duration_us");
    if (us >= 1000000) {
        buf_addf(cell, "%lld.%llds", us / 1000000, us / 100000 % 10);
    } else if (has_value(statement, "duration_us")) {
        buf_addf(cell, "%lld.%lldms", us / 1000, us / 100 % 10);
    }
}

enum { TIME, USER, RESOURCE, SESSION, CONNECTION, ROLE, RESULT, DURATION, COLUMNS };

static void begin_columns(const struct statement_output *o, struct blob session,
                          struct blob statement)
{
    static const struct {
        const char *title;
        size_t width;
    } columns[COLUMNS] = {{"TIME", 19}, {"USER", 8},  {"RESOURCE", 8}, {"SESSION", 8},
                          {"CONN", 4},  {"ROLE", 14}, {"RESULT", 11},  {"DURATION", 8}};
    const bool is_request = has_value(statement, "method");
    FILE *out = o->c->out;
    char at[CLOCK_TEXT_MAX];
    struct buf cells[COLUMNS];
    for (size_t i = 0; i < COLUMNS; i++) {
        buf_init(&cells[i], JSON_TEXT_MAX);
    }
    mp_find_str(statement, "at", at, sizeof at);
    time_make_local(at);
    buf_add_str(&cells[TIME], at);
    add_member(&cells[USER], "", session, "login");
    add_member(&cells[RESOURCE], "", session, "resource_name");
    const struct blob id = statement_member(session, "id");
    const size_t hidden = id.len > SHORT_ID_DIGITS ? id.len - SHORT_ID_DIGITS : 0;
    buf_add(&cells[SESSION], id.data + hidden, id.len - hidden);
    buf_add_int(&cells[CONNECTION], mp_find_int(statement, "connection"));
    add_member(&cells[ROLE], "", statement, is_request ? "groups" : "role");
    add_member(&cells[ROLE], "@", statement, "database");
    describe_result(statement, &cells[RESULT]);
    describe_duration(statement, &cells[DURATION]);
    for (int titles = o->count == 0; titles >= 0; titles--) {
        for (size_t i = 0; i < COLUMNS; i++) {
            const char *title = i == ROLE && is_request ? "GROUPS" : columns[i].title;
            if (o->shows_session || i < USER || i > SESSION) {
                put_cell(titles ? blob_str(title) : buf_blob(&cells[i]), columns[i].width, out);
            }
        }
        fputs(!titles ? "" : is_request ? "REQUEST\n" : "STATEMENT\n", out);
    }
    for (size_t i = 0; i < COLUMNS; i++) {
        buf_fini(&cells[i]);
    }
}

/* Writes what precedes the text, or stands for it. */
static void put_type(struct blob statement, FILE *out)
{
    const struct blob type = statement_member(statement, "type");
    if (has_value(statement, "method")) {
        put_escaped(statement_member(statement, "method"), ESCAPE_PLAIN, out);
        fputc(' ', out);
    } else if (blob_equal(type, blob_str("commit"))) {
        fputs("(implicit commit)", out);
    } else if (blob_equal(type, blob_str("prepare"))) {
        fputs("(only prepared) ", out);
    } else if (!has_value(statement, "text")) {
        fputs("(unknown prepared statement or portal \"", out);
        put_escaped(statement_member(statement, "name"), ESCAPE_PLAIN, out);
        fputs("\")", out);
    }
}

static void put_parameters(struct blob statement, FILE *out)
{
    const long long omitted = mp_find_int(statement, "parameters_omitted");
    struct mp_reader r;
    mp_reader_init(&r, mp_find(statement, "parameters"));
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < count && r.err == 0; i++) {
        const struct blob parameter = mp_skip(&r);
        const bool is_decoded = has_value(parameter, "decoded");
        const bool is_hex = !is_decoded &&
                            blob_equal(statement_member(parameter, "format"), blob_str("hex"));
        const bool is_null = !has_value(parameter, "value");
        fprintf(out, "%s$%u = %s", i == 0 ? "  -- " : ", ", (unsigned)i + 1,
                is_null  ? "NULL"
                : is_hex ? "x'"
                         : "'");
        put_escaped(statement_member(parameter, is_decoded ? "decoded" : "value"), ESCAPE_PLAIN,
                    out);
        fputs(is_null ? "" : mp_find_bool(parameter, "truncated") ? "'..." : "'", out);
        if (has_value(parameter, "bytes")) {
            fprintf(out, " (%lld bytes)", (long long)mp_find_int(parameter, "bytes"));
        }
    }
    if (omitted > 0) {
        fprintf(out, ", and %lld more", omitted);
    }
}

/* --- a line --- */

void statement_output_begin(struct statement_output *o, struct blob session, struct blob statement)
{
    if (o->c->json) {
        begin_json(o->c->out, session, statement);
    } else {
        begin_columns(o, session, statement);
        put_type(statement, o->c->out);
    }
    o->count++;
}

void statement_output_text(struct statement_output *o, struct blob part)
{
    put_escaped(part, o->c->json ? ESCAPE_JSON_STRING : ESCAPE_PLAIN, o->c->out);
}

void statement_output_end(struct statement_output *o, struct blob statement, bool is_whole)
{
    FILE *out = o->c->out;
    if (o->c->json) {
        fprintf(out, "%s,\"text_truncated\":%s}\n", has_value(statement, "text") ? "\"" : "",
                is_whole ? "false" : "true");
        return;
    }
    if (!is_whole) {
        fprintf(out, "... (%lld bytes in all)", (long long)mp_find_int(statement, "text_bytes"));
    }
    put_parameters(statement, out);
    fputc('\n', out);
}
