/* The masking of passwords, the omission of bulk data, and the format of recorded events. The first byte chooses the syntax and the
 * position of the text. A tilde repeats the byte before it often enough to make bulk data. */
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

static size_t marker_length(struct blob rest)
{
    static const char begin[] = "…[omitted: ";
    const bool is_marker = rest.len >= strlen(begin) &&
                           memcmp(rest.data, begin, strlen(begin)) == 0;
    const uint8_t *end = is_marker ? memchr(rest.data, ']', rest.len) : NULL;
    return end == NULL ? 0 : (size_t)(end - rest.data) + 1;
}

/* Only masks and markers may be added, and the other bytes keep their order. */
static void check_subsequence(struct blob recorded, struct blob sql)
{
    size_t at = 0;
    for (size_t i = 0; i < recorded.len; i++) {
        const size_t skipped = marker_length(blob_of(recorded.data + i, recorded.len - i));
        if (skipped > 0) {
            i += skipped - 1;
            continue;
        }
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
    struct sql_text text = {.transcript = NULL};
    struct buf sql;
    if (size == 0) {
        return 0;
    }
    buf_init(&sql, SIZE_MAX);
    (void)recording_event_parse(blob_of(data, size), &sql, &ignored);
    buf_clear(&sql);
    buf_addf(&sql, "%*s", (data[0] & 2) == 0 ? 0 : EVENT_TEXT_MAX - 97 * (data[0] >> 4), "");
    for (size_t i = 1; i < size; i++) {
        const bool repeats = data[i] == '~' && sql.len < 4 * (size_t)EVENT_TEXT_MAX;
        for (size_t n = repeats ? SQL_BULK_MIN : 1; n > 0; n--) {
            buf_add(&sql, data + i - repeats, 1);
        }
    }
    const struct sql_syntax syntax = {.dialect = (data[0] & 1) == 0 ? SQL_POSTGRES : SQL_MYSQL,
                                      .backslash = (enum sql_backslash)((data[0] >> 2) % 3),
                                      .keeps_ascii = (data[0] & 16) != 0};
    buf_init(&out.text, SIZE_MAX);
    sql_text_begin(&text, &out.base, syntax);
    sql_text_add(&text, buf_blob(&sql));
    sql_text_end(&text, EVENT_QUERY, blob_of(data, size < 16 ? size : 16));
    check_subsequence(buf_blob(&out.text), buf_blob(&sql));
    buf_fini(&out.text);
    buf_fini(&sql);
    return 0;
}
