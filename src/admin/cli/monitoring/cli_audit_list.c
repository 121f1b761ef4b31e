/* The audit as people read it: the last events, with the names of hosts and people. */
#include "admin/cli/cli_util.h"

#include "json/json.h"
#include "wire/limits.h"

#include <pwd.h>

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
    if (strncmp(id, "uid:", 4) != 0) {
        (void)snprintf(out, size, "%s", name[0] != '\0' ? name : kind);
        return;
    }
    const char *user = strcmp(id + 4, "0") == 0 ? "root" : NULL;
    if (user == NULL && host[0] != '\0' && strcmp(host, this_host(p)) == 0) {
        const struct passwd *pw = getpwuid((uid_t)strtoul(id + 4, NULL, 10));
        user = pw == NULL ? NULL : pw->pw_name;
    }
    (void)snprintf(out, size, "%s%s%s%s", user == NULL ? "uid " : "", user == NULL ? id + 4 : user,
                   host[0] == '\0' ? "" : "@", host);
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

static int show(struct cli *c, struct blob doc, bool turn)
{
    static const struct out_col cols[] = {
        {"TIME", "created_at", OUT_AGE},
        {"EVENT", "event_type", OUT_TEXT},
        {"BY", "by", OUT_TEXT},
        {"OBJECT", "subject_type", OUT_TEXT},
        {"NAME", "subject_name|subject_id", OUT_TEXT},
        {"SEQ", "seq", OUT_TEXT | OUT_WIDE},
        {"ACTOR", "actor_kind", OUT_TEXT | OUT_WIDE},
        {"ACTOR ID", "actor_id", OUT_TEXT | OUT_WIDE},
        {"SUBJECT", "subject_id", OUT_TEXT | OUT_WIDE},
        {"RISK", "high_risk", OUT_TEXT | OUT_WIDE},
        {"DETAILS", "details", OUT_TEXT | OUT_WIDE},
    };
    struct blob event[PAGE_MAX];
    struct people people = {.c = c};
    struct buf rows;
    struct mp_reader r;
    struct mp_writer w;
    uint32_t n = 0;
    mp_reader_init(&r, mp_find(doc, "items"));
    for (uint32_t count = mp_get_array(&r, PAGE_MAX); n < count && r.err == 0; n++) {
        event[n] = mp_skip(&r);
    }
    if (r.err != 0) {
        return cli_fail(c, -ERR_MALFORMED, NULL, "the daemon returned a malformed list");
    }
    buf_init(&rows, CLIENT_DOC_MAX);
    mp_writer_init(&w, &rows);
    for (uint32_t i = 0; i < n; i++) {
        struct blob e = event[turn ? n - 1 - i : i];
        struct mp_doc d;
        char by[256];
        who(&people, e, by, sizeof by);
        mp_doc_begin(&w, &d);
        mp_doc_copy(&w, &d, e);
        mp_doc_str(&w, &d, "by", by);
        mp_doc_end(&w, &d);
    }
    out_table(c, cols, ARRAY_SIZE(cols), buf_blob(&rows), n, "No matching audit events.");
    if (!c->wide) {
        explain(c, event, n);
    }
    buf_fini(&rows);
    return CLI_OK;
}

int cli_run_audit_list(struct cli *c)
{
    struct buf path, doc;
    char older[64];
    bool newest = cli_get(c, "newest") != NULL;
    /* People want to know what happened last; scripts begin where they did. */
    bool last = newest || (!c->json && cli_get(c, "cursor") == NULL);
    buf_init(&doc, CLIENT_DOC_MAX);
    util_path(&path, "/v1/audit", NULL, "");
    client_query(&path, "event_type", cli_get(c, "event-type"));
    client_query(&path, "subject_id", cli_get(c, "subject"));
    client_query(&path, "node", cli_get(c, "node"));
    client_query(&path, "actor", cli_get(c, "actor"));
    client_query(&path, "q", cli_get(c, "search"));
    client_query(&path, "category", cli_get(c, "category"));
    client_query(&path, "limit", cli_get(c, "limit"));
    client_query(&path, "cursor", cli_get(c, "cursor"));
    client_query(&path, "order", last ? "newest" : NULL);
    client_query(&path, "names", "true");
    int rc = client_get(c, &path, &doc);
    if (rc == CLI_OK && c->json) {
        out_json(c, buf_blob(&doc));
    } else if (rc == CLI_OK) {
        rc = show(c, buf_blob(&doc), last && !newest);
        mp_find_str(buf_blob(&doc), "next_cursor", older, sizeof older);
        if (rc == CLI_OK && older[0] != '\0') {
            fprintf(c->out, "\n%s: add %s--cursor %s\n", last ? "older" : "more",
                    last ? "--newest " : "", older);
        }
    }
    buf_fini(&path);
    buf_fini(&doc);
    return rc;
}
