#include "agent/recording/statement_pager.h"

#include "agent/recording/statement_reader.h"
#include "agent/recording/store.h"
#include "base/text.h"

#define SCANNED_BYTES (4U << 20)   /* of the recording, for one answer */
#define ITEMS_BYTES (256U << 10)   /* of an answer */
#define PENDING_BYTES (512U << 10) /* of an answer, including its items */
#define GAP_MARKER "gap: "

/* --- the lines of a recording --- */

struct line_source {
    const char *dir;
    const struct uuid *id;
    uint64_t offset; /* of the next line */
    uint64_t stop;   /* nothing is read from here on */
    struct buf chunk, data, fields;
    size_t used; /* of the chunk */
    bool at_end;
    int rc;
};

struct cast_line {
    uint64_t offset;
    struct blob bytes;
    char kind; /* '\0': the line is malformed, or is the header */
    int64_t us;
    struct blob data;
};

static void source_init(struct line_source *s, const char *dir, const struct uuid *id,
                        uint64_t offset)
{
    *s = (struct line_source){
        .dir = dir, .id = id, .offset = offset, .stop = offset + SCANNED_BYTES};
    buf_init(&s->chunk, RECORDING_PART_MAX);
    buf_init(&s->data, EVENT_LINE_MAX);
    buf_init(&s->fields, EVENT_LINE_MAX);
}

static void source_fini(struct line_source *s)
{
    buf_fini(&s->chunk);
    buf_fini(&s->data);
    buf_fini(&s->fields);
}

/* Returns the bytes before the separator, and removes both from *rest. */
static struct blob take_until(struct blob *rest, char separator)
{
    const uint8_t *end = rest->len == 0 ? NULL : memchr(rest->data, separator, rest->len);
    const struct blob front = end == NULL ? *rest : blob_of(rest->data, (size_t)(end - rest->data));
    *rest = end == NULL ? blob_str("") : blob_of(end + 1, rest->len - front.len - 1);
    return front;
}

static bool take_prefix(struct blob *rest, const char *prefix)
{
    const size_t len = strlen(prefix);
    if (rest->len < len || memcmp(rest->data, prefix, len) != 0) {
        return false;
    }
    *rest = blob_of(rest->data + len, rest->len - len);
    return true;
}

/* The writer uses no other escape than \u00XX. */
static bool unescape_json(struct blob text, struct buf *out)
{
    buf_clear(out);
    for (;;) {
        const size_t before = text.len;
        const struct blob plain = take_until(&text, '\\');
        uint8_t byte;
        buf_add(out, plain.data, plain.len);
        if (plain.len == before) {
            return out->err == 0;
        }
        if (!take_prefix(&text, "u00") || text.len < 2 ||
            hex_decode((const char[]){(char)text.data[0], (char)text.data[1], '\0'}, &byte, 1) !=
                0) {
            return false;
        }
        text_put(out, byte);
        text = blob_of(text.data + 2, text.len - 2);
    }
}

/* [12.345678, "e", "data"] */
static void parse_line(struct cast_line *line, struct buf *memory)
{
    struct blob rest = line->bytes;
    if (!take_prefix(&rest, "[")) {
        return;
    }
    const int64_t seconds = statement_number(take_until(&rest, '.'));
    const struct blob fraction = take_until(&rest, ',');
    if (seconds < 0 || seconds > INT32_MAX || statement_number(fraction) < 0 ||
        (fraction.len != 3 && fraction.len != 6) || !take_prefix(&rest, " \"")) {
        return;
    }
    const struct blob kind = take_until(&rest, '"');
    if (kind.len != 1 || !take_prefix(&rest, ", \"")) {
        return;
    }
    const struct blob text = take_until(&rest, '"');
    const bool needs_data = kind.data[0] == 'e' || kind.data[0] == 'm';
    const bool has_data = needs_data && unescape_json(text, memory);
    if (blob_equal(rest, blob_str("]")) && (has_data || kind.data[0] != 'e')) {
        line->kind = (char)kind.data[0];
        line->us = seconds * 1000000 + statement_number(fraction) * (fraction.len == 3 ? 1000 : 1);
        line->data = has_data ? buf_blob(memory) : blob_str("");
    }
}

/* Returns false at the end of the recording, at the limit of one answer, and after an error. */
static bool source_next(struct line_source *s, struct cast_line *ret)
{
    if (s->used == s->chunk.len) {
        bool more;
        if (s->offset >= s->stop) {
            return false;
        }
        buf_clear(&s->chunk);
        s->used = 0;
        s->rc = recording_read(s->dir, s->id, s->offset, &s->chunk, &more);
        s->at_end = s->rc == 0 && s->chunk.len == 0;
        if (s->chunk.len == 0) {
            return false;
        }
    }
    struct blob rest = blob_of(s->chunk.data + s->used, s->chunk.len - s->used);
    *ret = (struct cast_line){.offset = s->offset, .bytes = take_until(&rest, '\n')};
    s->used += ret->bytes.len + 1;
    s->offset += ret->bytes.len + 1;
    parse_line(ret, &s->data);
    return true;
}

static bool parse_event(struct line_source *s, const struct cast_line *line,
                        struct recording_event *ret)
{
    return line->kind == 'e' && recording_event_parse(line->data, &s->fields, ret) == 0;
}

static int refuse_cursor(struct errmsg *em)
{
    return errmsg_set(em, -ERR_INVALID, "the cursor is not from a previous response");
}

/* --- the list --- */

struct statement_pager {
    struct uuid id;
    char search_text[STATEMENTS_SEARCH_MAX + 1];
    struct statement_search search;
    struct statement_reader *reader; /* NULL before the header, and for a terminal or desktop */
    char protocol[16];
    int64_t began_us, last_us;
    uint64_t offset;
    int64_t position; /* the number of statements that the reader has returned */
    bool has_unreadable_lines, ended;
};

struct statement_page {
    const struct statement_pager *pager;
    const struct statements_ask *ask;
    struct mp_writer w;
    uint32_t count;
    int64_t omitted;
};

struct statement_pager *statement_pager_new(void)
{
    return xcalloc(1, sizeof(struct statement_pager));
}

void statement_pager_free(struct statement_pager *p)
{
    if (p != NULL) {
        statement_reader_free(p->reader);
        free(p);
    }
}

static int64_t wanted_position(const struct statements_ask *ask)
{
    return ask->cursor.len == 0 ? 0 : statement_number(ask->cursor);
}

int64_t statement_pager_distance(const struct statement_pager *p, const struct statements_ask *ask)
{
    const bool fits = uuid_equal(&p->id, &ask->recording_id) &&
                      blob_equal(blob_str(p->search_text), ask->search) &&
                      p->position <= wanted_position(ask);
    return fits ? wanted_position(ask) - p->position : -1;
}

/* A quote within the title is escaped, so the title cannot imitate a key. */
static struct blob header_value(struct blob header, const char *key, char end)
{
    const uint8_t *found = memmem(header.data, header.len, key, strlen(key));
    if (found == NULL) {
        return blob_str("");
    }
    struct blob rest = blob_of(found + strlen(key),
                               header.len - (size_t)(found - header.data) - strlen(key));
    return take_until(&rest, end);
}

static void read_header(struct statement_pager *p, struct blob header)
{
    const struct blob protocol = header_value(header, "\"protocol\": \"", '"');
    const int64_t began_ms = statement_number(header_value(header, "\"timestamp_ms\": ", ','));
    p->ended = protocol_family(protocol) == FAMILY_OTHER;
    if (!p->ended) {
        text_copy(p->protocol, sizeof p->protocol, protocol);
        p->began_us = p->last_us = began_ms < 0 ? 0 : began_ms * 1000;
        p->reader = statement_reader_new(protocol_family(protocol), &p->search);
    }
}

static void read_line(struct statement_pager *p, struct line_source *s, struct cast_line *line)
{
    struct recording_event e;
    if (line->offset == 0) {
        read_header(p, line->bytes);
        return;
    }
    p->last_us = line->kind == '\0' ? p->last_us : p->began_us + line->us;
    if (parse_event(s, line, &e)) {
        statement_reader_add(p->reader, &e, p->last_us, line->offset);
    } else if (line->kind == 'm' && take_prefix(&line->data, GAP_MARKER)) {
        statement_reader_add_gap(p->reader, line->data, p->last_us);
    } else if ((line->kind == 'e' || line->kind == '\0') && !p->has_unreadable_lines) {
        p->has_unreadable_lines = true;
        statement_reader_add_gap(p->reader,
                                 blob_str("the recording has lines that this version cannot read"),
                                 p->last_us);
    }
}

/* Returns NULL if there is no further statement for this answer. */
static struct statement *next_statement(struct statement_pager *p, struct line_source *s,
                                        bool recording_ended)
{
    for (struct cast_line line;;) {
        struct statement *next = p->reader == NULL ? NULL : statement_reader_take(p->reader);
        if (next != NULL || p->ended) {
            return next;
        }
        if (source_next(s, &line)) {
            read_line(p, s, &line);
        } else if (s->at_end && recording_ended) {
            p->ended = true;
            if (p->reader != NULL) {
                statement_reader_end(p->reader);
            }
        } else {
            return NULL;
        }
    }
}

/* A gap can reach into the period from before it. */
static bool is_selected(const struct statement_page *page, const struct statement *s)
{
    const int64_t at_ms = s->at_us / 1000;
    return (at_ms >= page->ask->since_ms || s->verb == EVENT_CLOSE) &&
           at_ms < page->ask->until_ms && statement_matches(s, &page->pager->search);
}

static void put_pending(void *data, const struct statement *s)
{
    struct statement_page *page = data;
    if (!is_selected(page, s)) {
        return;
    }
    if (page->count < PAGE_MAX && page->w.out->len < PENDING_BYTES) {
        statement_put(s, &page->w);
        page->count++;
    } else {
        page->omitted++;
    }
}

/* Returns false if the page is full. */
static bool put_items(struct statement_pager *p, struct line_source *source,
                      struct statement_page *page)
{
    const uint64_t limit = page->ask->limit == 0 ? PAGE_DEFAULT : page->ask->limit;
    const int64_t wanted = wanted_position(page->ask);
    while (page->count < limit && page->w.out->len < ITEMS_BYTES) {
        struct statement *s = next_statement(p, source, page->ask->ended);
        if (s == NULL) {
            return true;
        }
        if (p->position++ >= wanted && is_selected(page, s)) {
            statement_put(s, &page->w);
            page->count++;
        }
        statement_free(s);
    }
    return false;
}

int statement_pager_read(struct statement_pager *p, const char *dir,
                         const struct statements_ask *ask, struct buf *doc, bool *ret_done,
                         struct errmsg *em)
{
    struct statement_page page = {.pager = p, .ask = ask};
    struct line_source source;
    struct mp_doc d;
    char cursor[STATEMENTS_CURSOR_MAX];
    const int64_t wanted = wanted_position(ask);
    const int rc = wanted < 0 ? refuse_cursor(em)
                              : statement_search_parse(ask->search, &p->search, em);
    if (rc != 0) {
        return rc;
    }
    p->id = ask->recording_id;
    text_copy(p->search_text, sizeof p->search_text, ask->search);
    source_init(&source, dir, &p->id, p->offset);
    mp_writer_init(&page.w, doc);
    mp_doc_begin(&page.w, &d);
    mp_doc_key(&page.w, &d, "items");
    size_t list = mp_list_begin(&page.w);
    const bool drained = put_items(p, &source, &page);
    mp_list_end(&page.w, list, page.count);
    p->offset = source.offset;
    *ret_done = drained && p->ended;

    page.count = 0;
    mp_doc_key(&page.w, &d, "pending");
    list = mp_list_begin(&page.w);
    if (drained && source.at_end && p->reader != NULL) {
        /* A prepared statement keeps its time, so the export of a later period would omit it. */
        const bool with_prepared = p->search.count > 0 || ask->until_ms != INT64_MAX;
        statement_reader_visit_pending(p->reader, with_prepared, &page, put_pending);
    }
    mp_list_end(&page.w, list, page.count);
    mp_doc_int(&page.w, &d, "pending_omitted", page.omitted);
    (void)snprintf(cursor, sizeof cursor, "%lld",
                   (long long)(p->position > wanted ? p->position : wanted));
    mp_doc_str(&page.w, &d, "next_cursor", *ret_done ? NULL : cursor);
    mp_doc_bool(&page.w, &d, "more", !*ret_done && !(drained && source.at_end));
    mp_doc_str(&page.w, &d, "protocol", p->protocol[0] == '\0' ? NULL : p->protocol);
    mp_doc_end(&page.w, &d);
    source_fini(&source);
    return source.rc != 0 ? source.rc : doc->err;
}

/* --- the text of a long statement --- */

/* OFFSET.CONNECTION.SKIP: the text continues in the connection's first line from OFFSET on, after SKIP bytes. */
struct text_cursor {
    int64_t offset, connection, skip;
};

/* Returns true at the end of the text. A part ends at a whole character. */
static bool read_text_part(struct line_source *source, struct text_cursor *at, struct buf *text)
{
    struct recording_event e;
    for (struct cast_line line; source_next(source, &line);) {
        if (!parse_event(source, &line, &e) || e.connection != (uint64_t)at->connection) {
            continue;
        }
        const bool is_last = e.verb == EVENT_QUERY || e.verb == EVENT_PREPARE ||
                             e.verb == EVENT_REQUEST || e.verb == EVENT_CLOSE;
        if ((e.verb == EVENT_PART || is_last) && (size_t)at->skip <= e.text.len) {
            buf_add(text, e.text.data + at->skip, e.text.len - (size_t)at->skip);
            at->skip = 0;
        }
        if (is_last) {
            return true;
        }
        if (e.verb == EVENT_PART && text->len >= ITEMS_BYTES / 2) {
            const size_t tail = recording_incomplete_tail(e.text);
            text->len -= tail;
            at->offset = (int64_t)line.offset;
            at->skip = (int64_t)(e.text.len - tail);
            return false;
        }
    }
    at->offset = (int64_t)source->offset;
    return source->at_end;
}

int statement_text_read(const char *dir, const struct statements_ask *ask, struct buf *doc,
                        struct errmsg *em)
{
    struct blob rest = ask->cursor;
    struct text_cursor at;
    struct line_source source;
    struct mp_writer w;
    struct mp_doc d;
    char cursor[STATEMENTS_CURSOR_MAX];
    at.offset = statement_number(take_until(&rest, '.'));
    at.connection = statement_number(take_until(&rest, '.'));
    at.skip = statement_number(rest);
    if (at.offset < 0 || at.connection < 0 || at.skip < 0) {
        return refuse_cursor(em);
    }
    source_init(&source, dir, &ask->recording_id, (uint64_t)at.offset);
    AUTO_BUF(text, ITEMS_BYTES);
    const bool is_whole = read_text_part(&source, &at, &text);
    (void)snprintf(cursor, sizeof cursor, "%lld.%lld.%lld", (long long)at.offset,
                   (long long)at.connection, (long long)at.skip);
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "text");
    statement_put_text(buf_blob(&text), &w);
    mp_doc_str(&w, &d, "next_cursor", is_whole ? NULL : cursor);
    mp_doc_end(&w, &d);
    source_fini(&source);
    return source.rc != 0 ? source.rc : doc->err;
}
