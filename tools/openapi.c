/* Writes the methods into docs/reference/openapi.yaml, from the rows of wire/method.h: `openapi docs/reference/openapi.yaml`. With --check it
 * changes nothing and exits 1 when the file says something else. */
#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "wire/method.h"

#include <ctype.h>
#include <stdio.h>

#define COLUMNS 118
#define DOC_MAX (1u << 20)

/* What stands before it is written by hand. */
static const char marker[] =
    "    # From here on written by tools/openapi from the rows of src/wire/nouns/\n";

/* One value on lines that are folded at spaces between items, never inside a text. */
struct line {
    struct buf *out;
    size_t indent, column;
};

static void begin(struct line *l, size_t indent, const char *key)
{
    buf_addf(l->out, "%*s%s", (int)indent, "", key);
    l->indent = indent + 2;
    l->column = indent + strlen(key);
}

/* A piece that stays whole; a space before it may become a new line. */
static void add(struct line *l, const char *piece)
{
    size_t len = strlen(piece);
    if (piece[0] == ',' && piece[1] == ' ') {
        buf_add_str(l->out, ",");
        l->column++;
        piece++;
        len--;
    }
    if (piece[0] == ' ' && l->column + len > COLUMNS && l->column > l->indent) {
        buf_addf(l->out, "\n%*s", (int)l->indent, "");
        l->column = l->indent;
        piece++;
        len--;
    }
    buf_add_str(l->out, piece);
    l->column += len;
}

static void addf(struct line *l, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void addf(struct line *l, const char *fmt, ...)
{
    char piece[1024];
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(piece, sizeof piece, fmt, ap);
    va_end(ap);
    CHECK(n >= 0 && (size_t)n < sizeof piece);
    add(l, piece);
}

/* In double quotes, which YAML folds as well: words may go to the next line. */
static void add_text(struct line *l, const char *text)
{
    char word[256];
    add(l, " \"");
    for (bool first = true; *text != '\0'; first = false) {
        size_t len = strcspn(text, " "), n = 0;
        n += first ? 0 : (size_t)snprintf(word, sizeof word, " ");
        for (size_t i = 0; i < len && n + 3 < sizeof word; i++) {
            if (text[i] == '"' || text[i] == '\\') {
                word[n++] = '\\';
            }
            word[n++] = text[i];
        }
        word[n] = '\0';
        add(l, word);
        text += len;
        text += *text == ' ';
    }
    add(l, "\"");
}

/* --- arguments --- */

static bool is_choice(const char *word)
{
    bool many = word != NULL && strchr(word, '|') != NULL;
    for (const char *c = word; many && *c != '\0'; c++) {
        many = islower((unsigned char)*c) || *c == '|' || *c == '_';
    }
    return many;
}

static void put_schema(struct line *l, const struct method_field *f)
{
    static const char *const types[] = {
        [METHOD_STR] = "string", [METHOD_UINT] = "integer", [METHOD_DURATION] = "string",
        [METHOD_STRS] = "array", [METHOD_BOOL] = "boolean", [METHOD_REQUESTS] = "array"};
    addf(l, "{type: %s", types[f->type]);
    if (f->type == METHOD_STRS) {
        add(l, ", items: {type: string}");
    } else if (f->type == METHOD_REQUESTS) {
        addf(l,
             ", minItems: 1, maxItems: %d, items: {type: object, required: [method, path], "
             "properties:"
             " {method: {type: string}, path: {type: string}, body: {type: object}}}",
             BATCH_REQUESTS_MAX);
    } else if (f->type == METHOD_DURATION) {
        add(l, ", examples: [15m]");
    } else if (f->type == METHOD_UINT) {
        add(l, ", minimum: 0");
    } else if (f->type == METHOD_STR && is_choice(f->word)) {
        const char *lead = ", enum: [";
        for (const char *p = f->word; *p != '\0'; p += strspn(p, "|")) {
            size_t len = strcspn(p, "|");
            addf(l, "%s\"%.*s\"", lead, (int)len, p);
            p += len;
            lead = ", ";
        }
        add(l, "]");
    }
}

static bool is_shared(const struct method_field *f)
{
    return f->in == METHOD_PATH || strcmp(f->name, "limit") == 0 || strcmp(f->name, "cursor") == 0;
}

static void put_parameters(struct line *l, const struct method *m)
{
    const char *lead = " parameters: [";
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct method_field *f = &m->fields[i];
        if (f->in == METHOD_BODY) {
            continue;
        }
        if (is_shared(f)) {
            addf(l, "%s{$ref: '#/components/parameters/%s'}", lead, f->name);
        } else {
            addf(l, "%s{name: %s, in: query%s, schema: ", lead, f->name,
                 f->required ? ", required: true" : "");
            put_schema(l, f);
            add(l, "}");
            if (f->help[0] != '\0') {
                add(l, ", description:");
                add_text(l, f->help);
            }
            add(l, "}");
        }
        lead = ", ";
    }
    if (m->kind == METHOD_READ) {
        addf(l, "%s{$ref: '#/components/parameters/stale'}", lead);
    } else if (m->kind == METHOD_CHANGE) {
        addf(l, "%s{$ref: '#/components/parameters/idempotency_key'}", lead);
        add(l, ", {$ref: '#/components/parameters/dry_run'}");
    }
    bool none = lead[1] == 'p' && m->kind != METHOD_READ && m->kind != METHOD_CHANGE;
    addf(l, "%s{$ref: '#/components/parameters/timeout'}],", none ? lead : ", ");
}

static void put_body(struct line *l, const struct method *m)
{
    const char *lead = " required: [";
    bool required = false, any = false;
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        any = any || m->fields[i].in == METHOD_BODY;
        required = required || (m->fields[i].in == METHOD_BODY && m->fields[i].required);
    }
    if (!any) {
        return;
    }
    addf(l, " requestBody: {required: %s,", required ? "true" : "false");
    add(l, " content: {application/json: {schema: {type: object, additionalProperties: false,");
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        if (m->fields[i].in == METHOD_BODY && m->fields[i].required) {
            addf(l, "%s%s", lead, m->fields[i].name);
            lead = ", ";
        }
    }
    add(l, required ? "]," : "");
    lead = " properties: {";
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct method_field *f = &m->fields[i];
        if (f->in != METHOD_BODY) {
            continue;
        }
        addf(l, "%s%s: ", lead, f->name);
        put_schema(l, f);
        if (f->help[0] != '\0') {
            add(l, ", description:");
            add_text(l, f->help);
        }
        add(l, "}");
        lead = ", ";
    }
    add(l, "}}}}},");
}

/* --- answers --- */

static void put_property(struct line *l, const char *lead, struct blob key,
                         enum method_format format, const char *help)
{
    static const char *const types[] = {
        [METHOD_TEXT_] = "type: [string, 'null']",
        [METHOD_STATE_] = "type: string",
        [METHOD_TIME_] = "type: [string, 'null'], format: date-time",
        [METHOD_ID_] = "type: [string, 'null']",
        [METHOD_SHORT_] = "type: string",
        [METHOD_NUMBER_] = "type: [integer, 'null']",
        [METHOD_FLAG_] = "type: [boolean, 'null']",
        [METHOD_KNOWN_] = "type: [boolean, 'null']",
        [METHOD_LIST_] = "type: [array, 'null'], items: {type: string}",
        [METHOD_DOC_] = "type: [object, 'null']",
        [METHOD_DOCS_] = "type: [array, 'null'], items: {type: object}",
    };
    addf(l, "%s%.*s: {%s", lead, (int)key.len, (const char *)key.data, types[format]);
    if (help[0] != '\0') {
        add(l, ", description:");
        add_text(l, help);
    }
    add(l, "}");
}

/* Whether an earlier column has this key: YAML takes each once. */
static bool is_put(const struct method_col *first, const char *key, size_t len)
{
    for (const struct method_col *col = first; col->key != NULL; col++) {
        for (const char *k = col->key; *k != '\0'; k += strspn(k, " |")) {
            size_t n = strcspn(k, " |");
            if (k == key) {
                return false;
            }
            if (n == len && memcmp(k, key, len) == 0) {
                return true;
            }
            k += n;
        }
    }
    return false;
}

/* A schema, and the responses with one of them and with a page of them. */
static void put_schema_of(struct buf *out, const char *name, const struct method_col *cols)
{
    struct line l = {.out = out};
    const struct method_col *first = cols;
    const char *lead = "";
    char key[80];
    (void)snprintf(key, sizeof key, "%s:", name);
    begin(&l, 4, key);
    add(&l, " {type: object, properties: {");
    for (; cols->key != NULL; cols++) {
        for (const char *k = cols->key; *k != '\0'; k += strspn(k, " |")) {
            size_t len = strcspn(k, " |");
            bool other = k > cols->key && k[-1] == '|'; /* the id, where there is no name */
            if (!is_put(first, k, len)) {
                put_property(&l, lead, blob_of(k, len), other ? METHOD_ID_ : cols->format,
                             other ? "" : cols->help);
                lead = ", ";
            }
            k += len;
        }
    }
    add(&l, "}}\n");
}

static void put_response(struct buf *out, const char *name, bool many)
{
    struct line l = {.out = out};
    char key[80];
    (void)snprintf(key, sizeof key, "%s%s:", name, many ? "_page" : "");
    begin(&l, 4, key);
    add(&l,
        " {description: Success, headers: {Rap-Index: {$ref: '#/components/headers/Rap-Index'},");
    add(&l, " Rap-Last-Contact-Ms: {$ref: '#/components/headers/Rap-Last-Contact-Ms'}},");
    add(&l, " content: {application/json: {schema:");
    if (many) {
        add(&l, " {type: object, required: [items, next_cursor],");
        addf(&l, " properties: {items: {type: array, items: {$ref: '#/components/schemas/%s'}},",
             name);
        add(&l, " next_cursor: {type: [string, 'null']},");
        add(&l, " total: {$ref: '#/components/schemas/total'}}}}}}\n");
    } else {
        addf(&l, " {$ref: '#/components/schemas/%s'}}}}\n", name);
    }
}

static void answer_name(const struct method *m, char ret[64])
{
    const char *name = m->answer != NULL ? m->answer : m->name;
    (void)snprintf(ret, 64, "%.*s", (int)strcspn(name, "."), name);
}

/* Whether a method before this one has the same answer. */
static bool is_first(const struct method *m, bool many)
{
    char name[64], other[64];
    answer_name(m, name);
    for (const struct method *b = methods; b != m; b++) {
        answer_name(b, other);
        if (strcmp(name, other) == 0 && (!many || b->many == m->many)) {
            return false;
        }
    }
    return true;
}

/* --- the whole --- */

static bool has_schema(const struct method *m)
{
    return m->kind != METHOD_TEXT && (m->kind != METHOD_FILE || m->answer != NULL);
}

static void put_components(struct buf *out)
{
    char name[64];
    for (const struct method *m = methods; m->name != NULL; m++) {
        answer_name(m, name);
        if (has_schema(m) && is_first(m, true)) {
            put_response(out, name, m->many);
        }
    }
    struct line l = {.out = out};
    const char *lead = " x-status: {";
    buf_add_str(out, "  schemas:\n");
    begin(&l, 4, "total:");
    add(&l, " {type: integer, description: The number of matching rows");
    add(&l, " (only on the first page of a list that takes sort)}\n");
    begin(&l, 4, "code:");
    add(&l, " {type: string, description: A stable error code; x-status has its HTTP status,");
#define CODE_(NAME, num, slug, text, retry, http, exit) \
    addf(&l, "%s%s: %d", lead, slug, http);              \
    lead = ", ";
    ERR_TABLE(CODE_)
#undef CODE_
    add(&l, "}}\n");
    for (const struct method *m = methods; m->name != NULL; m++) {
        const struct method_col *cols = method_answer(m);
        answer_name(m, name);
        if (has_schema(m) && is_first(m, false)) {
            CHECK(cols != NULL);
            put_schema_of(out, name, cols);
        }
    }
    /* No method answers with a single statement. */
    put_schema_of(out, "statement", method_answer(&(struct method){.answer = "statement"}));
}

static void put_operation(struct buf *out, const struct method *m)
{
    char name[64], verb[16] = "";
    struct line l = {.out = out};
    answer_name(m, name);
    for (size_t i = 0; m->http[i] != '\0'; i++) {
        verb[i] = (char)tolower((unsigned char)m->http[i]);
        verb[i + 1] = m->http[i + 1] == '\0' ? ':' : '\0';
        verb[i + 2] = '\0';
    }
    begin(&l, 4, verb);
    addf(&l, " {operationId: %s, tags: [%.*s], x-right: %s,", m->name, (int)strcspn(m->name, "."),
         m->name, method_right_name(m->right));
    add(&l, " summary:");
    add_text(&l, m->summary);
    add(&l, ",");
    put_parameters(&l, m);
    put_body(&l, m);
    if (m->kind == METHOD_TEXT) {
        add(&l, " responses: {'200': {description: Success, content: {text/plain: {schema: {type: "
                "string}}}}}}\n");
        return;
    }
    if (m->kind == METHOD_FILE && !has_schema(m)) {
        add(&l, " responses: {'200': {description: The file, content: {application/octet-stream: "
                "{}}},");
        add(&l, " default: {$ref: '#/components/responses/problem'}}}\n");
        return;
    }
    if (m->kind == METHOD_SOCKET) {
        addf(&l, " responses: {'%d': {description: A WebSocket},", m->status);
        add(&l, " default: {$ref: '#/components/responses/problem'}}}\n");
        return;
    }
    addf(&l, " responses: {'%d': {$ref: '#/components/responses/%s%s'},", m->status, name,
         m->many ? "_page" : "");
    if (m->kind == METHOD_READY) {
        addf(&l, " '503': {$ref: '#/components/responses/%s'},", name);
    }
    add(&l, " default: {$ref: '#/components/responses/problem'}}}\n");
}

static void put_paths(struct buf *out)
{
    buf_add_str(out, "paths:\n");
    for (const struct method *m = methods; m->name != NULL; m++) {
        bool first = true;
        for (const struct method *b = methods; b != m; b++) {
            first = first && strcmp(b->path, m->path) != 0;
        }
        if (!first) {
            continue;
        }
        buf_addf(out, "  %s:\n", m->path);
        for (const struct method *o = m; o->name != NULL; o++) {
            if (strcmp(o->path, m->path) == 0) {
                put_operation(out, o);
            }
        }
    }
}

int main(int argc, char **argv)
{
    bool check = argc == 3 && strcmp(argv[1], "--check") == 0;
    const char *path = argv[argc - 1];
    struct errmsg em = ERRMSG_INIT;
    struct buf old, new;
    int status = 1;
    if (argc != 2 && !check) {
        fprintf(stderr, "usage: openapi [--check] docs/reference/openapi.yaml\n");
        return 2;
    }
    buf_init(&old, DOC_MAX);
    buf_init(&new, DOC_MAX);
    int rc = file_read(path, &old, &em);
    const char *at = rc == 0 ? strstr(buf_cstr(&old), marker) : NULL;
    if (at == NULL) {
        fprintf(stderr, "openapi: %s: %s\n", path, rc != 0 ? em.text : "the marker is missing");
        goto out;
    }
    buf_add(&new, old.data, (size_t)(at - buf_cstr(&old)) + sizeof marker - 1);
    put_components(&new);
    put_paths(&new);
    CHECK(new.err == 0);
    status = 0;
    if (blob_equal(buf_blob(&old), buf_blob(&new))) {
        goto out;
    }
    FILE *f = check ? NULL : fopen(path, "w");
    if (f == NULL || fwrite(new.data, 1, new.len, f) != new.len || fclose(f) != 0) {
        fprintf(stderr,
                check ? "%s is not what the rows of src/wire/nouns/ give: run `openapi %s`\n"
                      : "openapi: %s cannot be written\n",
                path, path);
        status = 1;
    }
out:
    buf_fini(&old);
    buf_fini(&new);
    return status;
}
