/* The masking of passwords, and the format of recorded events. The first byte chooses the dialect and the position of the text. */
#include "fuzz/fuzz.h"

#include "agent/observer/sql_text.h"

struct joined {
    struct transcript base;
    struct buf text;
};

static void join(struct transcript *t, enum event_verb verb, struct blob name, struct blob text)
{
    struct recording_event parsed;
    struct buf line, memory;
    buf_init(&line, EVENT_LINE_MAX);
    buf_init(&memory, EVENT_LINE_MAX);
    recording_event_put(&(struct recording_event){.verb = verb, .name = name, .text = text}, &line);
    CHECK(line.err == 0 && recording_event_parse(buf_blob(&line), &memory, &parsed) == 0);
    CHECK(parsed.verb == verb && blob_equal(parsed.name, name) && blob_equal(parsed.text, text));
    buf_add(&container_of(t, struct joined, base)->text, text.data, text.len);
    buf_fini(&line);
    buf_fini(&memory);
}

/* Only masks may be added, and the other bytes keep their order. */
static void check_subsequence(struct blob recorded, struct blob sql)
{
    size_t at = 0;
    for (size_t i = 0; i < recorded.len; i++) {
        while (recorded.data[i] != '*' && at < sql.len && sql.data[at] != recorded.data[i]) {
            at++;
        }
        CHECK(recorded.data[i] == '*' || at++ < sql.len);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct joined out = {.base.event = join};
    struct recording_event ignored;
    struct sql_text text;
    struct buf sql;
    if (size == 0) {
        return 0;
    }
    buf_init(&sql, SIZE_MAX);
    (void)recording_event_parse(blob_of(data, size), &sql, &ignored);
    buf_clear(&sql);
    buf_addf(&sql, "%*s", (data[0] & 2) == 0 ? 0 : EVENT_TEXT_MAX - (data[0] >> 2), "");
    buf_add(&sql, data + 1, size - 1);
    buf_init(&out.text, SIZE_MAX);
    sql_text_begin(&text, &out.base, (data[0] & 1) == 0 ? SQL_POSTGRES : SQL_MYSQL);
    sql_text_add(&text, buf_blob(&sql));
    sql_text_end(&text, EVENT_QUERY, blob_of(data, size < 16 ? size : 16));
    check_subsequence(buf_blob(&out.text), buf_blob(&sql));
    buf_fini(&out.text);
    buf_fini(&sql);
    return 0;
}
