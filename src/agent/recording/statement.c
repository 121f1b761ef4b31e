#include "agent/recording/statement.h"

#include "agent/recording/statement_parameters.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"

#define NUMBER_DIGITS_MAX 15
#define ALLOCATION_BYTES 48 /* the overhead of malloc and of a table */

/* --- fields --- */

struct statement_field *statement_field_new(struct blob bytes)
{
    struct statement_field *f = xmalloc(sizeof *f + bytes.len);
    *f = (struct statement_field){.references = 1, .size = bytes.len, .len = bytes.len};
    if (bytes.len > 0) {
        memcpy(f->data, bytes.data, bytes.len);
    }
    return f;
}

void statement_field_set(struct statement_field **field, struct statement_field *other)
{
    if (other != NULL) {
        other->references++;
    }
    if (*field != NULL && --(*field)->references == 0) {
        free(*field);
    }
    *field = other;
}

struct blob statement_field_bytes(const struct statement_field *field)
{
    return field == NULL ? blob_str("") : blob_of(field->data, field->len);
}

int64_t statement_number(struct blob digits)
{
    int64_t number = 0;
    for (size_t i = 0; i < digits.len; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9' || i == NUMBER_DIGITS_MAX) {
            return -1;
        }
        number = 10 * number + (digits.data[i] - '0');
    }
    return digits.len == 0 ? -1 : number;
}

void statement_put_text(struct blob text, struct mp_writer *w)
{
    const char *bytes = (const char *)text.data;
    if (text_is_utf8(bytes, text.len)) {
        mp_put_strn(w, text.len == 0 ? "" : bytes, text.len);
        return;
    }
    AUTO_BUF(escaped, 4 * text.len + 1);
    for (size_t i = 0, next = 0; i < text.len; i = next) {
        if (bytes[i] == '\0' || text_next(bytes, text.len, &next) == UINT32_MAX) {
            buf_addf(&escaped, "\\x%02x", text.data[i]);
            next = i + 1;
        } else {
            buf_add(&escaped, bytes + i, next - i);
        }
    }
    mp_put_strn(w, (const char *)escaped.data, escaped.len);
}

static void put_member(struct mp_writer *w, struct mp_doc *d, const char *key, struct blob text)
{
    mp_doc_key(w, d, key);
    if (text.len == 0) {
        mp_put_nil(w);
    } else {
        statement_put_text(text, w);
    }
}

static void put_known(struct mp_writer *w, struct mp_doc *d, const char *key, int64_t number)
{
    if (number < 0) {
        mp_doc_str(w, d, key, NULL);
    } else {
        mp_doc_int(w, d, key, number);
    }
}

static struct blob whole_characters(struct blob text, bool is_cut)
{
    return blob_of(text.data, text.len - (is_cut ? recording_incomplete_tail(text) : 0));
}

void field_builder_init(struct field_builder *b)
{
    *b = (struct field_builder){.size = 0};
    buf_init(&b->kept, STATEMENT_FIELD_BYTES);
}

void field_builder_add_text(struct field_builder *b, const struct statement_search *search,
                            struct blob part, uint64_t offset)
{
    const size_t room = b->kept.max - b->kept.len;
    b->offset = b->size == 0 ? offset : b->offset;
    b->size += part.len;
    buf_add(&b->kept, part.data, part.len < room ? part.len : room);
    search_scan_add(&b->scan, search, part);
}

void field_builder_add_result(struct field_builder *b, const struct statement_search *search,
                              const struct recording_event *e)
{
    const size_t before = b->kept.len;
    struct mp_writer w;
    struct mp_doc d;
    b->size++;
    search_scan_add(&b->scan, search, e->text);
    (void)search_scan_break(&b->scan, search); /* the result stays in the scan */
    if (!b->full) {
        mp_writer_init(&w, &b->kept);
        mp_doc_begin(&w, &d);
        put_member(&w, &d, "tag", e->text);
        put_known(&w, &d, "rows", statement_number(e->name));
        mp_doc_end(&w, &d);
        b->full = b->kept.err != 0;
        b->kept.len = b->full ? before : b->kept.len;
    }
}

struct statement_field *field_builder_take(struct field_builder *b,
                                           const struct statement_search *search)
{
    struct statement_field *f = statement_field_new(buf_blob(&b->kept));
    f->size = b->size;
    f->offset = b->offset;
    f->found = search_scan_break(&b->scan, search);
    buf_clear(&b->kept);
    *b = (struct field_builder){.kept = b->kept};
    return f;
}

/* --- statements --- */

void statement_free(struct statement *s)
{
    struct statement_field **fields[] = {&s->role,       &s->database, &s->text,
                                         &s->parameters, &s->results,  &s->audit_id,
                                         &s->name,       &s->source,   &s->types};
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        statement_field_set(fields[i], NULL);
    }
    free(s);
}

size_t statement_size(const struct statement *s)
{
    const struct statement_field *fields[] = {s->role, s->database, s->text, s->parameters,
                                              s->name, s->source,   s->types};
    size_t size = sizeof *s + ALLOCATION_BYTES;
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        size += fields[i] == NULL ? 0 : sizeof *fields[i] + fields[i]->len;
    }
    return size;
}

static void scan_url(struct search_scan *scan, const struct statement_search *search,
                     struct blob url)
{
    for (size_t i = 0; i < url.len; i++) {
        uint8_t byte = url.data[i];
        if (byte == '%' && i + 2 < url.len) {
            const char digits[] = {(char)url.data[i + 1], (char)url.data[i + 2], '\0'};
            i += hex_decode(digits, &byte, 1) == 0 ? 2 : 0;
        }
        search_scan_add(scan, search, blob_of(&byte, 1));
    }
}

bool statement_matches(const struct statement *s, const struct statement_search *search)
{
    const struct statement_field *fields[] = {s->text, s->parameters, s->results};
    struct search_scan scan = {.found = s->found_in_binary};
    if (search->count == 0 || s->verb == EVENT_CLOSE) {
        return true;
    }
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        scan.found |= fields[i] == NULL ? 0 : fields[i]->found;
    }
    search_scan_add(&scan, search, blob_of(s->code, strlen(s->code) + 1));
    if (s->verb == EVENT_REQUEST) {
        const struct statement_field *parts[] = {s->name, s->audit_id, s->text};
        for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
            scan_url(&scan, search, statement_field_bytes(parts[i]));
            search_scan_add(&scan, search, blob_str(" "));
        }
    }
    return statement_search_matches(search, search_scan_break(&scan, search));
}

static void put_results(struct mp_writer *w, struct mp_doc *d, const struct statement_field *list)
{
    const struct blob entries = statement_field_bytes(list);
    struct mp_reader r;
    uint32_t count = 0;
    mp_reader_init(&r, entries);
    while (r.p < r.end && mp_skip(&r).len > 0) {
        count++;
    }
    mp_doc_key(w, d, "results");
    mp_put_array(w, count);
    mp_put_raw(w, entries);
    mp_doc_int(w, d, "results_omitted", list == NULL ? 0 : (int64_t)(list->size - count));
}

static void put_text_members(const struct statement *s, struct mp_writer *w, struct mp_doc *d)
{
    const struct statement_field *text = s->text;
    const bool is_cut = text != NULL && text->len < text->size;
    char cursor[STATEMENTS_CURSOR_MAX] = "";
    mp_doc_key(w, d, "text");
    if (text == NULL) {
        mp_put_nil(w);
    } else {
        statement_put_text(whole_characters(statement_field_bytes(text), is_cut), w);
    }
    if (is_cut) {
        (void)snprintf(cursor, sizeof cursor, "%llu.%llu.0", (unsigned long long)text->offset,
                       (unsigned long long)s->connection);
    }
    put_known(w, d, "text_bytes", text == NULL ? -1 : (int64_t)text->size);
    put_member(w, d, "text_cursor", blob_str(cursor));
}

void statement_put(const struct statement *s, struct mp_writer *w)
{
    static const char *const types[EVENT_VERBS_COUNT] = {
        [EVENT_CLOSE] = "gap",    [EVENT_QUERY] = "query",     [EVENT_PREPARE] = "prepare",
        [EVENT_BIND] = "execute", [EVENT_EXECUTE] = "execute", [EVENT_SYNC] = "commit",
        [EVENT_RUN] = "execute",  [EVENT_REQUEST] = "request"};
    static const char *const results[] = {[RESULT_RUNNING] = "running",
                                          [RESULT_OK] = "ok",
                                          [RESULT_ERROR] = "error",
                                          [RESULT_SKIPPED] = "skipped",
                                          [RESULT_UNKNOWN] = "unknown"};
    const bool is_http = s->verb == EVENT_REQUEST;
    const struct blob none = blob_str("");
    const struct blob database = statement_field_bytes(s->database);
    const struct blob name = statement_field_bytes(s->source != NULL ? s->source : s->name);
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_int(w, &d, "number", (int64_t)s->number);
    mp_doc_time(w, &d, "at", s->at_us / 1000);
    mp_doc_int(w, &d, "connection", (int64_t)s->connection);
    mp_doc_str(w, &d, "type", types[s->verb]);
    put_member(w, &d, "role", statement_field_bytes(s->role));
    put_member(w, &d, "database", is_http ? none : database);
    put_member(w, &d, "groups", is_http ? database : none);
    put_member(w, &d, "method", is_http ? name : none);
    put_member(w, &d, "name", is_http ? none : name);
    put_text_members(s, w, &d);
    statement_put_parameters(s, w, &d);
    mp_doc_str(w, &d, "result", results[s->result]);
    put_member(w, &d, "sqlstate", is_http ? none : blob_str(s->code));
    put_known(w, &d, "status", is_http ? statement_number(blob_str(s->code)) : -1);
    put_member(w, &d, "audit_id", statement_field_bytes(s->audit_id));
    put_results(w, &d, s->results);
    put_known(w, &d, "rows", s->rows);
    put_known(w, &d, "duration_us", s->duration_us);
    mp_doc_end(w, &d);
}
