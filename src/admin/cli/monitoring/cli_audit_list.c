/* The audit as people read it: the last events, with the names of hosts and people. */
#include "admin/cli/monitoring/audit_query.h"

#include "admin/cli/identity/cli_grant.h"
#include "admin/cli/monitoring/time_input.h"
#include "base/os/host.h"
#include "json/json.h"
#include "wire/limits.h"

#define EXPLAINED_MAX 3

/* A person is a uid on the host of an authority; only there is it known whose. */
struct people {
    struct cli *c;
    bool asked;
    char here[NAME_MAX_BYTES + 1]; /* "" not known */
};

static const char *this_host(struct people *p)
{
    struct buf doc;
    if (!p->asked) {
        p->asked = true;
        buf_init(&doc, CLIENT_DOC_MAX);
        if (client_once(p->c, "GET", "/v1/status", blob_of(NULL, 0), NULL, 1000, &doc) == 0) {
            mp_find_str(buf_blob(&doc), "node_name", p->here, sizeof p->here);
        }
        buf_fini(&doc);
    }
    return p->here;
}

/* They are a JSON text within the event. ret: initialised here; empty when there are none. */
static void read_details(struct blob event, struct buf *ret)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_reader r;
    buf_init(ret, CLIENT_DOC_MAX);
    mp_reader_init(&r, mp_find(event, "details"));
    if (mp_peek(&r) == MP_STR && json_to_doc(mp_get_str(&r, JSON_TEXT_MAX), ret, &em) != 0) {
        buf_clear(ret);
    }
}

/* Somebody who asked from another host: "ops (laptop, 192.0.2.9)". */
static void person(struct blob event, const char *login, char *out, size_t size)
{
    char device[NAME_MAX_BYTES + 1], address[64];
    struct buf details;
    read_details(event, &details);
    struct blob by = mp_find(buf_blob(&details), "by");
    mp_find_str(by, "device", device, sizeof device);
    mp_find_str(by, "address", address, sizeof address);
    if (device[0] == '\0') { /* an organization's audit log has no devices */
        (void)snprintf(out, size, "%.63s", login);
    } else {
        (void)snprintf(out, size, "%.63s (%.63s, %.63s)", login, device, address);
    }
    buf_fini(&details);
}

/* "root@a1", "uid 1000@a2", "n7", "system" */
static void who(struct people *p, struct blob event, char *out, size_t size)
{
    char kind[32], id[160], name[NAME_MAX_BYTES + 1], host[NAME_MAX_BYTES + 1];
    mp_find_str(event, "actor_kind", kind, sizeof kind);
    mp_find_str(event, "actor_id", id, sizeof id);
    mp_find_str(event, "actor_name", name, sizeof name);
    mp_find_str(event, "actor_host", host, sizeof host);
    if (strncmp(id, "user:", 5) == 0) {
        person(event, id + 5, out, size);
        return;
    }
    if (strncmp(id, "token:", 6) ==
        0) { /* A client's login uses a token that its user never sees. */
        mp_find_str(event, "target_user", out, size);
        if (out[0] == '\0') {
            (void)snprintf(out, size, "token %s", id + (strlen(id) > 14 ? strlen(id) - 8 : 6));
        }
        return;
    }
    if (strcmp(kind, "scim") == 0) {
        (void)snprintf(out, size, "scim:%.63s", id);
        return;
    }
    if (strncmp(id, "uid:", 4) != 0) {
        (void)snprintf(out, size, "%s", name[0] != '\0' ? name : kind);
        return;
    }
    char *user = strcmp(id + 4, "0") == 0 ? xstrdup("root") : NULL;
    if (user == NULL && host[0] != '\0' && strcmp(host, this_host(p)) == 0) {
        user = os_user_name((uid_t)strtoul(id + 4, NULL, 10));
    }
    (void)snprintf(out, size, "%s%s%s%s", user == NULL ? "uid " : "", user == NULL ? id + 4 : user,
                   host[0] == '\0' ? "" : "@", host);
    free(user);
}

/* From schema level 30 on, the detail of a refusal is its reason, such as node_is_authority. */
static bool is_reason(const char *detail)
{
    return strchr(detail, '_') != NULL &&
           detail[strspn(detail, "abcdefghijklmnopqrstuvwxyz_")] == '\0';
}

/* Writes "node is authority (/v1/nodes/a1/revoke)". Returns false if the event has no reason. */
static bool describe_reason(struct blob details, struct buf *out)
{
    static const char *const subjects[] = {"target", "node_name", "command"};
    char reason[ERR_REASON_MAX + 1];
    mp_find_str(details, "detail", reason, sizeof reason);
    if (mp_find(details, "error").len == 0 || !is_reason(reason)) {
        return false;
    }
    for (char *p = reason; (p = strchr(p, '_')) != NULL;) {
        *p = ' ';
    }
    buf_add_str(out, reason);
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        const struct blob subject = mp_find(details, subjects[i]);
        if (subject.len > 0) {
            buf_add_str(out, " (");
            out_cell(subject, OUT_TEXT, 0, out);
            buf_add_str(out, ")");
            break;
        }
    }
    return true;
}

/* What an event says about itself in words, cleaned for a terminal: why something was refused, and what to do. */
static void words_of(struct blob event, struct buf *out)
{
    struct mp_reader r;
    struct buf details;
    buf_clear(out);
    read_details(event, &details);
    struct blob words = mp_find(buf_blob(&details), "detail");
    words = words.len > 0 ? words : mp_find(event, "cause");
    mp_reader_init(&r, words);
    if (mp_peek(&r) == MP_STR && !describe_reason(buf_blob(&details), out)) {
        out_cell(words, OUT_TEXT, 0, out);
    }
    buf_fini(&details);
}

/* The newest of them below the table, each once: a row has no room for a sentence. They tell of others' mistakes, and belong
 * to the list. */
static void explain(struct cli *c, const struct blob *events, uint32_t n)
{
    struct buf said[EXPLAINED_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < n && count < EXPLAINED_MAX; i++) {
        struct buf *words = &said[count];
        char type[64], name[NAME_MAX_BYTES + 1];
        bool again = false;
        buf_init(words, JSON_TEXT_MAX);
        words_of(events[i], words);
        for (uint32_t k = 0; k < count && !again; k++) {
            again = blob_equal(buf_blob(&said[k]), buf_blob(words));
        }
        if (again || words->len == 0) {
            buf_fini(words);
            continue;
        }
        mp_find_str(events[i], "event_type", type, sizeof type);
        mp_find_str(events[i], "subject_name", name, sizeof name);
        fprintf(c->out, "%s%s%s%s: %s\n", count == 0 ? "\n" : "", type, name[0] == '\0' ? "" : " ",
                name, buf_cstr(words));
        count++;
    }
    while (count > 0) {
        buf_fini(&said[--count]);
    }
}

/* --- tables --- */

/* clang-format off */
static const struct out_col change_cols[] = {
    {"TIME", "created_at", OUT_AGE},
    {"EVENT", "event_type", OUT_TEXT},
    {"BY", "by", OUT_TEXT},
    {"OBJECT", "subject_type", OUT_TEXT},
    {"NAME", "name_cell|subject_id", OUT_TEXT},
    {"SEQ", "seq", OUT_TEXT | OUT_WIDE},
    {"ACTOR", "actor_kind", OUT_TEXT | OUT_WIDE},
    {"ACTOR ID", "actor_id", OUT_TEXT | OUT_WIDE},
    {"SUBJECT", "subject_id", OUT_TEXT | OUT_WIDE},
    {"RISK", "high_risk", OUT_TEXT | OUT_WIDE},
    {"DETAILS", "details", OUT_TEXT | OUT_WIDE},
};
static const struct out_col access_cols[] = {
    {"TIME", "local_time", OUT_TEXT},
    {"USER", "user_cell", OUT_TEXT},
    {"ACCOUNT", "account_cell", OUT_TEXT},
    {"RESOURCE", "resource", OUT_TEXT},
    {"FROM", "from_cell", OUT_TEXT},
    {"EVENT", "event_cell", OUT_TEXT},
    {"APPROVER", "approved_by", OUT_TEXT},
    {"SESSION", "session_id", OUT_ID},
    {"SEQ", "seq", OUT_TEXT | OUT_WIDE},
    {"DETAILS", "details", OUT_TEXT | OUT_WIDE},
};
/* clang-format on */
/* --follow cannot know its widest cells in advance. */
static const int follow_widths[] = {19, 12, 8, 12, 28, 20, 8, 0};

#define CELL_BYTES 512

static bool asks_about_access(const struct cli *c)
{
    static const char *const options[] = {"user", "resource", "account", "since", "until", "actor"};
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (cli_get(c, options[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Writes "first (second)", or whichever of the two exists. */
static void put_pair(struct mp_writer *w, struct mp_doc *d, const char *key, const char *first,
                     const char *prefix, const char *second)
{
    char *cell = first[0] == '\0' || second[0] == '\0'
                     ? xasprintf("%s%s", first, second)
                     : xasprintf("%s (%s%s)", first, prefix, second);
    mp_doc_str(w, d, key, cell);
    free(cell);
}

static void put_local_time(struct blob event, struct mp_writer *w, struct mp_doc *d)
{
    char text[CLOCK_TEXT_MAX];
    mp_find_str(event, "created_at", text, sizeof text);
    time_make_local(text);
    mp_doc_str(w, d, "local_time", text);
}

/* Appends "12 statements, 1 error in shop" for the end of a recorded database session. */
static void add_summary(struct blob details, const char *separator, struct buf *cell)
{
    char roles[CELL_BYTES], names[CELL_BYTES];
    const long long statements = mp_find_int(details, "statement_count");
    const long long errors = mp_find_int(details, "error_count");
    mp_find_str(details, "database_roles", roles, sizeof roles);
    mp_find_str(details, "database_names", names, sizeof names);
    if (roles[0] != '\0') {
        buf_addf(cell, "%s%lld statement%s, %lld error%s%s%s", cell->len > 0 ? separator : "",
                 statements, statements == 1 ? "" : "s", errors, errors == 1 ? "" : "s",
                 names[0] != '\0' ? " in " : "", names);
    }
}

/* The end of a session has its duration, which shows why the session overlaps a time range. */
static void put_event_cell(struct blob event, struct mp_writer *w, struct mp_doc *d)
{
    char type[64];
    struct buf details, note;
    mp_find_str(event, "event_type", type, sizeof type);
    read_details(event, &details);
    buf_init(&note, 2 * CELL_BYTES);
    const long long seconds = mp_find_int(buf_blob(&details), "seconds");
    if (strcmp(type, "access_closed") == 0 && seconds >= 3600) {
        buf_addf(&note, "%lldh%02lldm", seconds / 3600, seconds / 60 % 60);
    } else if (strcmp(type, "access_closed") == 0) {
        buf_addf(&note, "%lld%s", seconds < 60 ? seconds : seconds / 60, seconds < 60 ? "s" : "m");
    }
    add_summary(buf_blob(&details), ", ", &note);
    put_pair(w, d, "event_cell", type, "", buf_cstr(&note));
    buf_fini(&note);
    buf_fini(&details);
}

static void put_access_cells(struct blob event, const char *by, struct mp_writer *w,
                             struct mp_doc *d)
{
    char first[CELL_BYTES], second[CELL_BYTES];
    put_local_time(event, w, d);
    put_event_cell(event, w, d);
    mp_find_str(event, "target_user", first, sizeof first);
    mp_find_str(event, "user", second, sizeof second);
    put_pair(w, d, "user_cell", first, "by ", second[0] != '\0' ? second : by);
    mp_find_str(event, "source_address", first, sizeof first);
    mp_find_str(event, "device", second, sizeof second);
    put_pair(w, d, "from_cell", first, "", second);
    mp_find_str(event, "account", first, sizeof first);
    mp_find_str(event, "account_claimed", second, sizeof second);
    const bool claimed = first[0] == '\0' && second[0] != '\0';
    put_pair(w, d, "account_cell", claimed ? second : first, "", claimed ? "claimed" : "");
}

/* Two grants or access requests can differ only in their accounts: "dev/web1 as deploy". */
static void put_name_cell(struct blob event, struct mp_writer *w, struct mp_doc *d)
{
    char name[CELL_BYTES], accounts[CELL_BYTES];
    struct buf details, cell;
    read_details(event, &details);
    mp_find_str(event, "subject_name", name, sizeof name);
    mp_find_str(event, "account", accounts, sizeof accounts);
    if (accounts[0] == '\0') {
        cli_grant_accounts(buf_blob(&details), accounts, sizeof accounts);
    }
    buf_init(&cell, 4 * CELL_BYTES);
    buf_add_str(&cell, name);
    if (name[0] != '\0' && accounts[0] != '\0' && strcmp(accounts, "none") != 0) {
        buf_addf(&cell, " as %s", accounts);
    }
    add_summary(buf_blob(&details), ": ", &cell);
    if (cell.len > 0) {
        mp_doc_str(w, d, "name_cell", buf_cstr(&cell));
    }
    buf_fini(&cell);
    buf_fini(&details);
}

static void put_row(struct people *people, struct blob event, struct mp_writer *w)
{
    struct mp_doc d;
    char by[256];
    who(people, event, by, sizeof by);
    mp_doc_begin(w, &d);
    mp_doc_copy(w, &d, event);
    mp_doc_str(w, &d, "by", by);
    put_name_cell(event, w, &d);
    put_access_cells(event, by, w, &d);
    mp_doc_end(w, &d);
}

static int read_events(struct cli *c, struct blob items, struct blob ret[PAGE_MAX],
                       uint32_t *ret_count)
{
    struct mp_reader r;
    mp_reader_init(&r, items);
    *ret_count = mp_get_array(&r, PAGE_MAX);
    for (uint32_t i = 0; i < *ret_count; i++) {
        ret[i] = mp_skip(&r);
    }
    return r.err == 0 ? CLI_OK
                      : cli_fail(c, -ERR_MALFORMED, NULL, "the daemon returned a malformed list");
}

static int show(struct cli *c, struct blob doc, bool turn)
{
    struct blob event[PAGE_MAX];
    struct people people = {.c = c};
    struct buf rows;
    struct mp_writer w;
    uint32_t n;
    const int rc = read_events(c, mp_find(doc, "items"), event, &n);
    if (rc != CLI_OK) {
        return rc;
    }
    buf_init(&rows, CLIENT_DOC_MAX);
    mp_writer_init(&w, &rows);
    for (uint32_t i = 0; i < n; i++) {
        put_row(&people, event[turn ? n - 1 - i : i], &w);
    }
    const bool access = asks_about_access(c);
    if (access) {
        c->columns = 0; /* A line that wraps is better than a cut name or address. */
    }
    out_table(c, access ? access_cols : change_cols,
              access ? ARRAY_SIZE(access_cols) : ARRAY_SIZE(change_cols), buf_blob(&rows), n,
              "No matching audit events.");
    if (!c->wide) {
        explain(c, event, n);
    }
    buf_fini(&rows);
    return CLI_OK;
}

/* --- following --- */

/* An empty row prints the titles. */
static void print_follow_line(struct cli *c, struct blob row)
{
    const size_t count = c->wide ? ARRAY_SIZE(access_cols) : ARRAY_SIZE(follow_widths);
    struct buf cell;
    buf_init(&cell, JSON_TEXT_MAX);
    for (size_t i = 0; i < count; i++) {
        buf_clear(&cell);
        if (row.len == 0) {
            buf_add_str(&cell, access_cols[i].title);
        } else {
            out_col_cell(c, &access_cols[i], row, 0, &cell);
        }
        fprintf(c->out, "%-*s%s", i < ARRAY_SIZE(follow_widths) ? follow_widths[i] : 0,
                buf_cstr(&cell), i + 1 < count ? "  " : "\n");
    }
    buf_fini(&cell);
}

static int print_events(struct people *people, struct blob items, bool turn)
{
    struct cli *c = people->c;
    struct blob event[PAGE_MAX];
    struct buf row;
    struct mp_writer w;
    uint32_t n;
    int rc = read_events(c, items, event, &n);
    buf_init(&row, CLIENT_DOC_MAX);
    mp_writer_init(&w, &row);
    for (uint32_t i = 0; rc == CLI_OK && i < n; i++) {
        const struct blob one = event[turn ? n - 1 - i : i];
        buf_clear(&row);
        if (c->json) {
            mp_put_array(&w, 1);
            mp_put_raw(&w, one);
            rc = audit_print_json_lines(c, buf_blob(&row), NULL);
        } else {
            put_row(people, one, &w);
            print_follow_line(c, buf_blob(&row));
        }
    }
    buf_fini(&row);
    return rc;
}

static int print_new_events(struct cli *c, struct blob items, void *data)
{
    (void)c;
    return print_events(data, items, false);
}

/* Starts at --cursor, or with the latest events. */
static int follow(struct cli *c, struct audit_request request)
{
    struct people people = {.c = c};
    char cursor[AUDIT_CURSOR_MAX];
    struct buf latest;
    buf_init(&latest, CLIENT_DOC_MAX);
    request.newest = true;
    int rc = request.cursor == NULL ? audit_query_fetch(c, &request, &latest) : CLI_OK;
    if (rc == CLI_OK && !c->json) {
        print_follow_line(c, blob_of(NULL, 0));
    }
    if (rc == CLI_OK && request.cursor == NULL) {
        rc = print_events(&people, mp_find(buf_blob(&latest), "items"), true);
        (void)snprintf(cursor, sizeof cursor, "%lld",
                       (long long)mp_find_int(buf_blob(&latest), "scanned_to"));
        request.cursor = cursor;
    }
    buf_fini(&latest);
    request.newest = false;
    return rc != CLI_OK ? rc : audit_query_stream(c, &request, print_new_events, &people);
}

/* --- the command --- */

static int list(struct cli *c, const struct audit_request *request, bool turn)
{
    struct buf doc;
    char next[AUDIT_CURSOR_MAX];
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = audit_query_fetch(c, request, &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        rc = show(c, buf_blob(&doc), turn);
        mp_find_str(buf_blob(&doc), "next_cursor", next, sizeof next);
        if (rc == CLI_OK && next[0] != '\0') {
            fprintf(c->out, "\n%s: add %s--cursor %s\n", request->newest ? "older" : "more",
                    request->newest ? "--newest " : "", next);
        }
    }
    buf_fini(&doc);
    return rc;
}

int cli_run_audit_list(struct cli *c)
{
    struct buf path;
    int64_t limit = 0;
    const bool newest = cli_get(c, "newest") != NULL;
    int rc = audit_query_path(c, &path);
    rc = rc != CLI_OK ? rc : cli_get_count(c, "limit", &limit);
    /* People want to know what happened last; scripts begin where they did. */
    const struct audit_request request = {
        .path = &path,
        .cursor = cli_get(c, "cursor"),
        .limit = limit > PAGE_MAX ? PAGE_MAX + 1 : (uint32_t)limit, /* The API names the limit. */
        .newest = newest || (!c->json && cli_get(c, "cursor") == NULL),
        .names = true};
    if (rc == CLI_OK && cli_get(c, "follow") == NULL) {
        rc = list(c, &request, request.newest && !newest);
    } else if (rc == CLI_OK) {
        rc = newest
                 ? cli_usage(c, "leave out one of them", "--follow and --newest cannot be combined")
                 : follow(c, request);
    }
    buf_fini(&path);
    return rc;
}
