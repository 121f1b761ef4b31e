/* `rap session show`: a session, and the commands and file transfers that the audit log has for it. A user who may read the
 * recording of a Kubernetes session also sees its requests. */
#include "admin/cli/access/cli_statements.h"

#include "admin/cli/access/statement_output.h"
#include "json/json.h"
#include "wire/limits.h"
#include "wire/method.h"
#include "wire/protocol.h"

#define ROWS_BYTES_MAX (16U << 20)

/* Appends a document with the members of `doc`, and leaves it open for more. */
static void copy_members(struct blob doc, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_reader r;
    mp_reader_init(&r, doc);
    mp_doc_begin(w, d);
    for (uint32_t n = mp_get_map(&r, UINT16_MAX); n > 0 && r.err == 0; n--) {
        char key[64];
        text_copy(key, sizeof key, mp_get_str(&r, sizeof key - 1));
        const struct blob value = mp_skip(&r);
        mp_doc_key(w, d, key);
        mp_put_raw(w, value);
    }
}

static void describe_entry(struct blob entry, struct buf *out)
{
    static const char *const texts[] = {"command", "path", "operation", "request"};
    char text[SSH_COMMAND_MAX_BYTES + 1];
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        mp_find_str(entry, texts[i], text, sizeof text);
        buf_add_str(out, text);
    }
    buf_add_str(out, mp_find_bool(entry, "truncated") ? "..." : "");
    if (mp_find(entry, "bytes").len > 0) {
        buf_addf(out, " (%lld bytes)", (long long)mp_find_int(entry, "bytes"));
    } else if (mp_find(entry, "code").len > 0) {
        buf_addf(out, "code %lld", (long long)mp_find_int(entry, "code"));
    } else if (mp_find(entry, "signal").len > 0) {
        buf_addf(out, "signal %lld", (long long)mp_find_int(entry, "signal"));
    } else if (mp_find(entry, "kind").len > 0) {
        mp_find_str(entry, "kind", text, sizeof text);
        buf_addf(out, "further %s are not listed", text);
    }
}

struct command_list {
    struct buf rows;
    int64_t omitted;
    uint32_t count;
};

static void add_event(const struct cli *c, struct blob details, struct command_list *list)
{
    char account[SSH_LOGIN_MAX_BYTES + 1];
    struct mp_reader r;
    struct mp_writer w;
    mp_find_str(details, "account", account, sizeof account);
    list->omitted += mp_find_int(details, "omitted");
    mp_writer_init(&w, &list->rows);
    const struct blob requests = mp_find(details, "requests");
    mp_reader_init(&r, requests.len > 0 ? requests : mp_find(details, "commands"));
    for (uint32_t n = mp_get_array(&r, SSH_COMMANDS_MAX); n > 0 && r.err == 0; n--) {
        struct mp_doc d;
        struct buf description;
        const struct blob entry = mp_skip(&r);
        copy_members(entry, &w, &d);
        mp_doc_str(&w, &d, "account", account);
        if (!c->json) {
            buf_init(&description, SSH_COMMAND_MAX_BYTES + 64);
            describe_entry(entry, &description);
            mp_doc_str(&w, &d, "description", buf_cstr(&description));
            buf_fini(&description);
        }
        mp_doc_end(&w, &d);
        list->count++;
    }
}

static int fetch_commands(struct cli *c, const char *session_id, const char *event_type,
                          struct command_list *list)
{
    struct buf path;
    struct mp_reader r;
    uint32_t count = 0;
    util_path(&path, "/v1/audit", NULL, "");
    client_query(&path, "subject_id", session_id);
    client_query(&path, "event_type", event_type);
    client_query(&path, "order", "oldest");
    AUTO_BUF(events, ROWS_BYTES_MAX);
    const int rc = out_fetch(c, buf_cstr(&path), &events, &count);
    mp_reader_init(&r, buf_blob(&events));
    for (; rc == CLI_OK && count > 0; count--) {
        struct errmsg em = ERRMSG_INIT;
        struct mp_reader text;
        AUTO_BUF(details, CLIENT_DOC_MAX);
        mp_reader_init(&text, mp_find(mp_skip(&r), "details"));
        if (json_to_doc(mp_get_str(&text, JSON_TEXT_MAX), &details, &em) == 0) {
            add_event(c, buf_blob(&details), list);
        }
    }
    buf_fini(&path);
    return rc;
}

/* --- the requests in the recording of a Kubernetes session --- */

struct request_list {
    struct buf page; /* the problem, if `listed` is false */
    struct buf rows;
    uint32_t count;
    bool listed, truncated;
};

static void fetch_requests(struct cli *c, const char *session_id, struct request_list *list)
{
    static const char *const keys[] = {"items", "pending"};
    list->listed = cli_statements_first_page(c, session_id, &list->page) == 0;
    const struct blob page = buf_blob(&list->page);
    list->truncated = mp_find_bool(page, "more") || mp_find_int(page, "pending_omitted") > 0;
    for (size_t i = 0; list->listed && i < ARRAY_SIZE(keys); i++) {
        struct mp_reader r;
        mp_reader_init(&r, mp_find(page, keys[i]));
        for (uint32_t n = mp_get_array(&r, PAGE_MAX); n > 0 && r.err == 0; n--) {
            const struct blob request = mp_skip(&r);
            if (blob_equal(statement_member(request, "type"), blob_str("request"))) {
                buf_add(&list->rows, request.data, request.len);
                list->count++;
            }
        }
    }
}

static void print_requests(struct cli *c, struct blob session, const struct request_list *list)
{
    struct statement_output output = {.c = c};
    struct mp_reader r;
    mp_reader_init(&r, buf_blob(&list->rows));
    if (list->count > 0) {
        out_line(c, "");
    }
    for (uint32_t i = 0; i < list->count; i++) {
        const struct blob request = mp_skip(&r);
        statement_output_begin(&output, session, request);
        statement_output_text(&output, statement_member(request, "text"));
        statement_output_end(&output, request, statement_member(request, "text_cursor").len == 0);
    }
}

static void note_missing_requests(struct cli *c, const char *session_id,
                                  const struct request_list *list)
{
    AUTO_BUF(why, CLI_PATH_MAX);
    if (!list->listed) {
        out_cell(mp_find(buf_blob(&list->page), "detail"), OUT_TEXT, 0, &why);
        cli_note(c,
                 "only the requests in the audit log are listed, because the recording cannot "
                 "be read: %s",
                 list->page.len == 0 ? "no authority responds" : buf_cstr(&why));
    } else if (list->truncated) {
        cli_note(c, "the recording has further requests; `rap session watch %s -o json` lists all",
                 session_id);
    }
}

/* --- the command --- */

static void print_json(struct cli *c, struct blob session, const struct command_list *list,
                       const struct request_list *requests)
{
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(doc, ROWS_BYTES_MAX + CLIENT_DOC_MAX);
    mp_writer_init(&w, &doc);
    copy_members(session, &w, &d);
    mp_doc_key(&w, &d, "commands");
    mp_put_array(&w, list->count);
    mp_put_raw(&w, buf_blob(&list->rows));
    mp_doc_int(&w, &d, "commands_omitted", list->omitted);
    if (requests->listed) {
        mp_doc_key(&w, &d, "requests");
        mp_put_array(&w, requests->count);
        mp_put_raw(&w, buf_blob(&requests->rows));
        mp_doc_bool(&w, &d, "requests_truncated", requests->truncated);
    }
    mp_doc_end(&w, &d);
    out_json(c, buf_blob(&doc));
}

static void print_session(struct cli *c, struct blob session)
{
    static const struct out_col details[] = {
        {"APPROVED BY", "approved_by", OUT_TEXT},  {"ROLES", "database_roles", OUT_TEXT},
        {"DATABASES", "database_names", OUT_TEXT}, {"STATEMENTS", "statement_count", OUT_TEXT},
        {"ERRORS", "error_count", OUT_TEXT},       {"SHA-256", "recording_sha256", OUT_TEXT}};
    struct out_col cols[OUT_COLS_MAX + ARRAY_SIZE(details)];
    const size_t count = cli_method_cols(METHOD(session, show), cols);
    memcpy(cols + count, details, sizeof details);
    out_brief(c, cols, count + ARRAY_SIZE(details), session);
}

static void print_commands(struct cli *c, const struct command_list *list, bool kubernetes)
{
    static const struct out_col ssh_cols[] = {
        {"TIME", "at", OUT_TEXT},         {"ACCOUNT", "account", OUT_TEXT},
        {"CHANNEL", "channel", OUT_TEXT}, {"TYPE", "type", OUT_TEXT},
        {"RESULT", "result", OUT_TEXT},   {"DETAIL", "description", OUT_TEXT}};
    static const struct out_col kubernetes_cols[] = {{"TIME", "at", OUT_TEXT},
                                                     {"CONN", "channel", OUT_TEXT},
                                                     {"TYPE", "type", OUT_TEXT},
                                                     {"RESULT", "status", OUT_TEXT},
                                                     {"REQUEST", "description", OUT_TEXT}};
    if (list->count > 0) {
        out_line(c, "");
        out_table(c, kubernetes ? kubernetes_cols : ssh_cols,
                  kubernetes ? ARRAY_SIZE(kubernetes_cols) : ARRAY_SIZE(ssh_cols),
                  buf_blob(&list->rows), list->count, "");
    }
    if (list->omitted > 0) {
        cli_note(c,
                 "the audit log lists %d entries of each kind per session; %lld more are only in "
                 "the recording",
                 SSH_COMMANDS_MAX, (long long)list->omitted);
    }
}

int cli_run_session_show(struct cli *c)
{
    char id[UUID_TEXT_MAX];
    struct command_list list = {.count = 0};
    struct request_list requests = {.count = 0};
    struct buf doc;
    int rc = util_fetch(c, "/v1/sessions/", c->operands[0], &doc);
    const struct blob session = buf_blob(&doc);
    const struct blob protocol = statement_member(session, "protocol");
    bool kubernetes = protocol_family(protocol) == FAMILY_KUBERNETES;
    buf_init(&list.rows, ROWS_BYTES_MAX);
    buf_init(&requests.rows, CLIENT_DOC_MAX);
    buf_init(&requests.page, CLIENT_DOC_MAX);
    mp_find_str(session, "id", id, sizeof id);
    if (rc == CLI_OK && statement_member(session, "recording_status").len > 0) {
        rc = fetch_commands(c, id, kubernetes ? "kubernetes_requests" : "ssh_commands", &list);
        /* The protocol of a deleted resource is null. */
        if (rc == CLI_OK && list.count == 0 && protocol.len == 0) {
            rc = fetch_commands(c, id, "kubernetes_requests", &list);
            kubernetes = list.count > 0;
        }
    }
    const bool has_requests = kubernetes && statement_member(session, "recording").len > 0 &&
                              statement_member(session, "recording_deleted_at").len == 0;
    if (rc == CLI_OK && has_requests) {
        fetch_requests(c, id, &requests);
    }
    if (rc == CLI_OK && c->json) {
        print_json(c, session, &list, &requests);
    } else if (rc == CLI_OK) {
        print_session(c, session);
        print_requests(c, session, &requests);
        if (!requests.listed || requests.truncated) {
            print_commands(c, &list, kubernetes);
        }
        if (!cli_note_recording_deleted(c, session)) {
            cli_note_recording_gaps(c, session);
        }
    }
    if (rc == CLI_OK && has_requests) {
        note_missing_requests(c, id, &requests);
    }
    buf_fini(&requests.page);
    buf_fini(&requests.rows);
    buf_fini(&list.rows);
    buf_fini(&doc);
    return rc;
}
