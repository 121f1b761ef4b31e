/* A list of parameters has a struct event_head, the name and the text for each event. A list of types has a uint32_t for each OID. */
#include "agent/recording/statement_parameters.h"

#include "agent/recording/postgres_value.h"
#include "base/cursor.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"

struct event_head {
    uint16_t verb, name_len, text_len;
};

struct listed_parameter {
    struct blob format, value;
    bool is_cut;
    uint32_t type_oid;             /* 0: unknown */
    struct recording_event digest; /* empty if there is none */
};

struct parameter_walk {
    struct cursor events, types;
};

/* --- reading a list --- */

static struct listed_parameter parameter_of_event(const struct recording_event *e)
{
    const bool is_cut = e->name.len > 0 && e->name.data[e->name.len - 1] == '+';
    return (struct listed_parameter){
        .format = blob_of(e->name.data, e->name.len - is_cut), .value = e->text, .is_cut = is_cut};
}

static bool take_stored_event(struct cursor *c, enum event_verb verb, struct recording_event *ret)
{
    struct event_head head;
    if (c->rest.len < sizeof head) {
        return false;
    }
    memcpy(&head, c->rest.data, sizeof head);
    if (head.verb != verb) {
        return false;
    }
    cursor_take(c, sizeof head);
    ret->name = cursor_take(c, head.name_len);
    ret->text = cursor_take(c, head.text_len);
    return true;
}

static struct parameter_walk walk_parameters(const struct statement *s)
{
    return (struct parameter_walk){.events.rest = statement_field_bytes(s->parameters),
                                   .types.rest = statement_field_bytes(s->types)};
}

static bool next_listed_parameter(struct parameter_walk *walk, struct listed_parameter *ret)
{
    struct recording_event e;
    if (!take_stored_event(&walk->events, EVENT_PARAMETER, &e)) {
        return false;
    }
    *ret = parameter_of_event(&e);
    const struct blob oid = cursor_take(&walk->types, sizeof ret->type_oid);
    if (oid.len > 0) {
        memcpy(&ret->type_oid, oid.data, oid.len);
    }
    while (take_stored_event(&walk->events, EVENT_DIGEST, &e)) {
        ret->digest = e;
    }
    return true;
}

/* Returns false if the parameter is not binary. */
static bool read_binary_value(const struct listed_parameter *p, struct buf *out)
{
    buf_clear(out);
    if (!blob_equal(p->format, blob_str("hex"))) {
        return false;
    }
    for (size_t i = 0; i + 1 < p->value.len; i += 2) {
        const char digits[] = {(char)p->value.data[i], (char)p->value.data[i + 1], '\0'};
        uint8_t byte;
        if (hex_decode(digits, &byte, 1) != 0) {
            return false;
        }
        buf_add(out, &byte, 1);
    }
    return true;
}

/* --- searching --- */

/* A value of an unknown type, such as an enum or a domain, often is a string. */
static void scan_binary_value(const struct listed_parameter *p,
                              const struct statement_search *search, struct search_scan *scan)
{
    AUTO_BUF(bytes, EVENT_TEXT_MAX);
    AUTO_BUF(text, POSTGRES_VALUE_TEXT_MAX);
    if (search->count == 0 || !read_binary_value(p, &bytes)) {
        return;
    }
    const bool is_decoded = postgres_value_decode(p->type_oid, buf_blob(&bytes), p->is_cut, &text);
    search_scan_add(scan, search, buf_blob(is_decoded ? &text : &bytes));
    (void)search_scan_break(scan, search); /* the result stays in the scan */
}

uint32_t statement_scan_parameters(const struct statement *s, const struct statement_search *search)
{
    struct search_scan scan = {.found = 0};
    struct listed_parameter p;
    for (struct parameter_walk walk = walk_parameters(s); next_listed_parameter(&walk, &p);) {
        scan_binary_value(&p, search, &scan);
    }
    return scan.found;
}

/* --- building a list --- */

void parameters_builder_init(struct field_builder *b)
{
    *b = (struct field_builder){.size = 0};
    buf_init(&b->kept, STATEMENT_PARAMETERS_BYTES);
}

void parameters_builder_add(struct field_builder *b, const struct statement_search *search,
                            const struct recording_event *e)
{
    const struct event_head head = {(uint16_t)e->verb, (uint16_t)e->name.len,
                                    (uint16_t)e->text.len};
    if (e->verb == EVENT_DIGEST && b->size == 0) {
        return;
    }
    b->size += e->verb == EVENT_PARAMETER;
    b->full = b->full || sizeof head + e->name.len + e->text.len > b->kept.max - b->kept.len;
    search_scan_add(&b->scan, search, e->text);
    (void)search_scan_break(&b->scan, search); /* the result stays in the scan */
    if (b->full) {
        const struct listed_parameter p = parameter_of_event(e);
        scan_binary_value(&p, search, &b->scan);
        return;
    }
    buf_add(&b->kept, &head, sizeof head);
    buf_add(&b->kept, e->name.data, e->name.len);
    buf_add(&b->kept, e->text.data, e->text.len);
}

void parameters_builder_add_types(struct field_builder *b, const struct recording_event *e)
{
    for (size_t from = 0, to = 0; from < e->text.len; from = ++to) {
        while (to < e->text.len && e->text.data[to] != ' ') {
            to++;
        }
        const int64_t number = statement_number(blob_of(e->text.data + from, to - from));
        const uint32_t oid = number < 0 || number > UINT32_MAX ? 0 : (uint32_t)number;
        b->size++;
        buf_add(&b->kept, &oid, b->kept.len < b->kept.max ? sizeof oid : 0);
    }
}

/* --- listing --- */

static void put_value_member(struct mp_writer *w, struct mp_doc *d, const char *key,
                             struct blob text, bool is_cut)
{
    mp_doc_key(w, d, key);
    statement_put_text(
        blob_of(text.data, text.len - (is_cut ? recording_incomplete_tail(text) : 0)), w);
}

static void put_listed_parameter(const struct listed_parameter *p, struct mp_writer *w)
{
    AUTO_BUF(bytes, EVENT_TEXT_MAX);
    AUTO_BUF(text, POSTGRES_VALUE_TEXT_MAX);
    struct mp_doc d;
    mp_doc_begin(w, &d);
    put_value_member(w, &d, "format", p->format, false);
    if (blob_equal(p->format, blob_str("null"))) {
        mp_doc_str(w, &d, "value", NULL);
    } else {
        put_value_member(w, &d, "value", p->value, p->is_cut);
    }
    mp_doc_bool(w, &d, "truncated", p->is_cut);
    if (p->type_oid != 0 && read_binary_value(p, &bytes)) {
        mp_doc_int(w, &d, "type_oid", p->type_oid);
        if (postgres_value_decode(p->type_oid, buf_blob(&bytes), p->is_cut, &text)) {
            put_value_member(w, &d, "decoded", buf_blob(&text), p->is_cut);
        }
    }
    if (p->digest.text.len > 0) {
        mp_doc_int(w, &d, "bytes", statement_number(p->digest.name));
        put_value_member(w, &d, "sha256", p->digest.text, false);
    }
    mp_doc_end(w, &d);
}

void statement_put_parameters(const struct statement *s, struct mp_writer *w, struct mp_doc *d)
{
    AUTO_BUF(entries, STATEMENT_FIELD_BYTES);
    struct mp_writer entry_writer;
    struct listed_parameter p;
    size_t complete_bytes = 0;
    uint32_t count = 0;
    mp_writer_init(&entry_writer, &entries);
    for (struct parameter_walk walk = walk_parameters(s); next_listed_parameter(&walk, &p);) {
        put_listed_parameter(&p, &entry_writer);
        if (entries.err != 0) {
            break;
        }
        complete_bytes = entries.len;
        count++;
    }
    mp_doc_key(w, d, "parameters");
    mp_put_array(w, count);
    mp_put_raw(w, blob_of(entries.data, complete_bytes));
    mp_doc_int(w, d, "parameters_omitted",
               s->parameters == NULL ? 0 : (int64_t)(s->parameters->size - count));
}
