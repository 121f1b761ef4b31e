#include "admin/cli/monitoring/audit_query.h"

#include "admin/cli/monitoring/time_input.h"
#include "base/clock.h"
#include "json/json.h"
#include "wire/limits.h"

#define FOLLOW_PAUSE_MS 1000

/* Leaves *ret_ms unchanged without the option. */
static int add_time(struct cli *c, struct buf *path, const char *option, int64_t after_ms,
                    int64_t *ret_ms)
{
    char utc[CLOCK_TEXT_MAX];
    const char *text = cli_get(c, option);
    if (text == NULL) {
        return CLI_OK;
    }
    if (time_input_parse(text, clock_wall_ms(), after_ms, ret_ms) != 0) {
        return cli_usage(c, "use a time such as 2h, 02:00, 'yesterday 02:00' or '2026-01-31 02:00'",
                         "--%s: \"%.64s\" is not a time", option, text);
    }
    clock_format(*ret_ms, utc);
    client_query(path, option, utc);
    return CLI_OK;
}

int audit_query_add_period(struct cli *c, struct buf *path, int64_t *ret_since_ms)
{
    int64_t since_ms = 0, until_ms = INT64_MAX;
    if (add_time(c, path, "since", 0, &since_ms) != CLI_OK ||
        add_time(c, path, "until", since_ms, &until_ms) != CLI_OK) {
        return CLI_USAGE;
    }
    if (until_ms <= since_ms) {
        return cli_usage(c, "add a time of day, because a date alone means its start",
                         "the time range is empty: --until must be after --since");
    }
    *ret_since_ms = since_ms;
    return CLI_OK;
}

int audit_query_path(struct cli *c, struct buf *ret_path)
{
    static const struct {
        const char *option, *key;
    } filters[] = {{"event-type", "event_type"},
                   {"subject", "subject_id"},
                   {"node", "node"},
                   {"actor", "actor"},
                   {"search", "q"},
                   {"category", "category"},
                   {"user", "user"},
                   {"resource", "resource"},
                   {"account", "account"}};
    int64_t since_ms;
    util_path(ret_path, "/v1/audit", NULL, "");
    for (size_t i = 0; i < ARRAY_SIZE(filters); i++) {
        client_query(ret_path, filters[i].key, cli_get(c, filters[i].option));
    }
    if (cli_get(c, "follow") != NULL && cli_get(c, "until") != NULL) {
        return cli_usage(c, "leave out one of them", "--follow and --until cannot be combined");
    }
    return audit_query_add_period(c, ret_path, &since_ms);
}

/* Replaces `cursor` by the page's next cursor, which is "" at the end of the list. */
static int fetch_page(struct cli *c, const struct audit_request *request, uint32_t limit,
                      char cursor[AUDIT_CURSOR_MAX], struct buf *page)
{
    struct buf path;
    char number[16], next[AUDIT_CURSOR_MAX];
    buf_init(&path, CLI_PATH_MAX);
    buf_add(&path, request->path->data, request->path->len);
    (void)snprintf(number, sizeof number, "%u", limit);
    client_query(&path, "limit", limit == 0 ? NULL : number);
    client_query(&path, "cursor", cursor[0] == '\0' ? NULL : cursor);
    client_query(&path, "order", request->newest ? "newest" : NULL);
    client_query(&path, "names", request->names ? "true" : NULL);
    buf_clear(page);
    const int rc = client_get(c, &path, page);
    buf_fini(&path);
    if (rc != CLI_OK) {
        return rc;
    }
    mp_find_str(buf_blob(page), "next_cursor", next, sizeof next);
    if (next[0] != '\0' && strcmp(next, cursor) == 0) {
        return cli_fail(c, -ERR_MALFORMED, NULL, "the daemon returned a malformed list");
    }
    memcpy(cursor, next, sizeof next);
    return CLI_OK;
}

/* Appends the items of a page, and returns their number. */
static uint32_t copy_items(struct blob page, struct mp_writer *w)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(page, "items"));
    const uint32_t count = mp_get_array(&r, PAGE_MAX);
    for (uint32_t i = 0; i < count; i++) {
        mp_put_raw(w, mp_skip(&r));
    }
    return count;
}

int audit_query_fetch(struct cli *c, const struct audit_request *request, struct buf *doc)
{
    const uint32_t wanted = request->limit == 0 ? PAGE_DEFAULT : request->limit;
    char cursor[AUDIT_CURSOR_MAX];
    struct mp_writer w;
    struct mp_doc d;
    int64_t scanned_to = -1;
    uint32_t count = 0;
    bool more = true;
    int rc = CLI_OK;
    text_copy(cursor, sizeof cursor, blob_str(request->cursor == NULL ? "" : request->cursor));
    AUTO_BUF(page, CLIENT_DOC_MAX);
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    mp_doc_key(&w, &d, "items");
    const size_t at = mp_list_begin(&w);
    while (rc == CLI_OK && more) {
        rc = fetch_page(c, request, count == 0 ? request->limit : wanted - count, cursor, &page);
        count += copy_items(buf_blob(&page), &w);
        if (rc == CLI_OK && (scanned_to < 0 || !request->newest)) {
            scanned_to = mp_find_int(buf_blob(&page), "scanned_to");
        }
        more = cursor[0] != '\0' && count < wanted;
    }
    mp_list_end(&w, at, count);
    mp_doc_str(&w, &d, "next_cursor", cursor[0] == '\0' ? NULL : cursor);
    if (scanned_to >= 0) {
        mp_doc_int(&w, &d, "scanned_to", scanned_to);
    }
    mp_doc_end(&w, &d);
    return rc;
}

static int fail_to_write(struct cli *c)
{
    return cli_fail(c, -ERR_IO, "check that the output is writable and has free space",
                    "cannot write the export: the output is incomplete");
}

int audit_query_stream(struct cli *c, const struct audit_request *request, audit_items_cb cb,
                       void *data)
{
    const bool follow = cli_get(c, "follow") != NULL;
    char cursor[AUDIT_CURSOR_MAX];
    bool connected = false;
    int rc;
    text_copy(cursor, sizeof cursor, blob_str(request->cursor == NULL ? "" : request->cursor));
    AUTO_BUF(page, CLIENT_DOC_MAX);
    do {
        rc = fetch_page(c, request, PAGE_MAX, cursor, &page);
        if (follow && connected && (rc == CLI_UNREACHABLE || rc == CLI_TIMED_OUT)) {
            clock_pause_ms(
                FOLLOW_PAUSE_MS); /* The error was printed, and the cursor is unchanged. */
            rc = CLI_OK;
            continue;
        }
        connected = true;
        if (rc == CLI_OK) {
            rc = cb(c, mp_find(buf_blob(&page), "items"), data);
        }
        if (rc == CLI_OK && follow && (fflush(c->out) != 0 || ferror(c->out))) {
            rc = fail_to_write(c);
        }
        if (rc != CLI_OK || !follow || cursor[0] != '\0') {
            continue;
        }
        (void)snprintf(cursor, sizeof cursor, "%lld",
                       (long long)mp_find_int(buf_blob(&page), "scanned_to"));
        clock_pause_ms(FOLLOW_PAUSE_MS);
    } while (rc == CLI_OK && (follow || cursor[0] != '\0'));
    return rc;
}

int audit_print_json_lines(struct cli *c, struct blob items, void *data)
{
    struct mp_reader r;
    int rc = CLI_OK;
    (void)data;
    AUTO_BUF(line, CLIENT_DOC_MAX);
    mp_reader_init(&r, items);
    const uint32_t count = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < count && r.err == 0 && rc == CLI_OK; i++) {
        buf_clear(&line);
        if (json_from_doc(mp_skip(&r), 0, &line) != 0 ||
            fprintf(c->out, "%s\n", buf_cstr(&line)) < 0) {
            rc = fail_to_write(c);
        }
    }
    return rc;
}
