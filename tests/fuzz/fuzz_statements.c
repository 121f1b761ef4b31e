/* The reader of recorded statements. The first line of the input is a protocol, and the second is a search. Each further line is a line
 * of the recording if it begins with a bracket, and otherwise an event. The statements must not depend on the size of the pages, or on
 * whether the recording was read while it was open. */
#include "fuzz/fuzz.h"

#include "agent/recording/statement_pager.h"
#include "agent/recording/store.h"
#include "base/text.h"
#include "json/json.h"

#include <unistd.h>

#define INPUT_MAX 65536
#define OUTPUT_MAX (1U << 30)

static struct blob take_line(struct blob *rest)
{
    size_t len = 0;
    while (len < rest->len && rest->data[len] != '\n') {
        len++;
    }
    const struct blob line = blob_of(rest->data, len);
    len += len < rest->len;
    *rest = blob_of(rest->data + len, rest->len - len);
    return line;
}

static void append(struct recording_file *file, const char *before, struct blob text,
                   const char *after)
{
    struct buf line;
    buf_init(&line, 2 * INPUT_MAX);
    buf_add_str(&line, before);
    buf_add(&line, text.data, text.len);
    buf_add_str(&line, after);
    CHECK(recording_file_append(file, buf_blob(&line)) == 0);
    buf_fini(&line);
}

/* Appends the items to `all`. An open recording ends once it has been read. */
static void read_pages(const char *dir, struct statements_ask ask, struct buf *all)
{
    struct statement_pager *pager = statement_pager_new();
    char cursor[STATEMENTS_CURSOR_MAX];
    struct buf doc, json;
    buf_init(&doc, RPC_FRAME_MAX);
    buf_init(&json, OUTPUT_MAX);
    for (bool done = false; !done;) {
        struct mp_reader r;
        buf_clear(&doc);
        const int rc = statement_pager_read(pager, dir, &ask, &doc, &done, NULL);
        if (rc == -ERR_INVALID) {
            break;
        }
        CHECK(rc == 0 && json_from_doc(buf_blob(&doc), 0, &json) == 0);
        mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
        for (uint32_t n = mp_get_array(&r, PAGE_MAX); n > 0; n--) {
            const struct blob item = mp_skip(&r);
            buf_add(all, item.data, item.len);
        }
        mp_find_str(buf_blob(&doc), "next_cursor", cursor, sizeof cursor);
        ask.cursor = blob_str(cursor);
        ask.ended = ask.ended || !mp_find_bool(buf_blob(&doc), "more");
    }
    buf_clear(&doc);
    ask.cursor = ask.search;
    const int rc = statement_text_read(dir, &ask, &doc, NULL);
    CHECK(rc == 0 || rc == -ERR_INVALID);
    statement_pager_free(pager);
    buf_fini(&json);
    buf_fini(&doc);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char dir[] = "/tmp/rap-fuzz-statements-XXXXXX";
    struct statements_ask ask = {.until_ms = INT64_MAX, .limit = 2};
    struct blob rest = size == 0 ? blob_str("")
                                 : blob_of(data, size < INPUT_MAX ? size : INPUT_MAX);
    struct recording_file file;
    struct buf open, ended;
    CHECK(mkdtemp(dir) != NULL && recording_file_open(&file, dir, &ask.recording_id) == 0);
    append(&file, "{\"protocol\": \"", take_line(&rest), "\"}\n");
    ask.search = take_line(&rest);
    ask.search.len = ask.search.len > STATEMENTS_SEARCH_MAX ? 0 : ask.search.len;
    while (rest.len > 0) {
        const bool is_raw = rest.data[0] == '[';
        append(&file, is_raw ? "" : "[1.000, \"e\", \"", take_line(&rest), is_raw ? "\n" : "\"]\n");
    }
    recording_file_close(&file);
    buf_init(&open, OUTPUT_MAX);
    buf_init(&ended, OUTPUT_MAX);
    read_pages(dir, ask, &open);
    ask.ended = true;
    ask.limit = PAGE_MAX;
    read_pages(dir, ask, &ended);
    CHECK(blob_equal(buf_blob(&open), buf_blob(&ended)));
    buf_fini(&open);
    buf_fini(&ended);
    recording_delete(dir, &ask.recording_id);
    CHECK(rmdir(dir) == 0);
    return 0;
}
