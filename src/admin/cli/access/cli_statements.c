#include "admin/cli/access/cli_statements.h"

#include "admin/cli/access/statement_output.h"
#include "admin/cli/monitoring/audit_query.h"
#include "admin/cli/monitoring/time_input.h"
#include "wire/messages/recording_gap.h"
#include "wire/messages/recording_msg.h"
#include "wire/protocol.h"

#define POLL_MS 1000
#define POLLS_PER_CHECK 10 /* without news, until the session is looked up again */
#define LONG_TEXTS_KEPT 256
#define NOT_AUDITED "playback_not_audited"
#define HARMLESS_GAPS RECORDING_GAP_OUTPUT_TRUNCATED /* no request is missing */
#define PAGE_LIMIT "500"

struct statement_reading {
    struct statement_output output;
    struct buf period; /* since and until, as a query string */
    int64_t since_ms;
    bool follows;
    /* Of the current session: */
    struct blob session;
    char id[UUID_TEXT_MAX];
    uint64_t gaps;
    bool is_incomplete, is_open, has_statements;
    int64_t pending_seen, pending_printed; /* the highest numbers */
    /* A prepared statement can run any number of times, so a long text is printed in full only once. */
    uint64_t long_texts[LONG_TEXTS_KEPT];
    size_t long_texts_count;
};

static bool has_text(struct blob doc, const char *key, const char *text)
{
    return blob_equal(statement_member(doc, key), blob_str(text));
}

static bool is_abandoned(const struct cli *c)
{
    return ferror(c->out) != 0 || (c->gone != NULL && *c->gone);
}

/* --- requests --- */

/* One entry in the audit log permits an hour of reading. */
static int fetch_audited(struct cli *c, const char *session_id, const struct buf *path,
                         struct buf *doc)
{
    struct buf watch;
    int rc = CLI_OK;
    util_path(&watch, "/v1/sessions/", session_id, "/watch");
    AUTO_BUF(own, CLI_PATH_MAX);
    for (bool first = true; rc == CLI_OK; first = false) {
        buf_clear(&own);
        buf_add(&own, path->data, path->len);
        buf_clear(doc);
        c->expected_reason = first ? NOT_AUDITED : NULL;
        rc = client_get(c, &own, doc);
        c->expected_reason = NULL;
        if (rc == CLI_OK || !first || !has_text(buf_blob(doc), "reason", NOT_AUDITED)) {
            break;
        }
        buf_clear(doc);
        rc = client_send(c, "POST", &watch, blob_of(NULL, 0), doc);
    }
    buf_fini(&watch);
    return rc;
}

int cli_statements_first_page(struct cli *c, const char *session_id, struct buf *doc)
{
    struct buf page, watch;
    util_path(&watch, "/v1/sessions/", session_id, "/watch");
    util_path(&page, "/v1/sessions/", session_id, "/statements?limit=" PAGE_LIMIT);
    int rc = client_once(c, "GET", buf_cstr(&page), blob_of(NULL, 0), NULL, c->timeout_ms, doc);
    if (rc != 0 && has_text(buf_blob(doc), "reason", NOT_AUDITED)) {
        buf_clear(doc);
        rc = client_once(c, "POST", buf_cstr(&watch), blob_of(NULL, 0), NULL, c->timeout_ms, doc);
        if (rc == 0) {
            buf_clear(doc);
            rc = client_once(c, "GET", buf_cstr(&page), blob_of(NULL, 0), NULL, c->timeout_ms, doc);
        }
    }
    buf_fini(&page);
    buf_fini(&watch);
    return rc;
}

static void add_period(const struct statement_reading *r, struct buf *path)
{
    if (r->period.len > 0) {
        buf_add_str(path, memchr(path->data, '?', path->len) == NULL ? "?" : "&");
        buf_add(path, r->period.data + 1, r->period.len - 1);
    }
}

/* --- one session --- */

static bool is_new_long_text(struct statement_reading *r, const char *cursor)
{
    const uint64_t offset = strtoull(cursor, NULL, 10);
    for (size_t i = 0; i < r->long_texts_count && i < LONG_TEXTS_KEPT; i++) {
        if (r->long_texts[i] == offset) {
            return false;
        }
    }
    r->long_texts[r->long_texts_count++ % LONG_TEXTS_KEPT] = offset;
    return true;
}

/* Leaves `cursor` empty if the text is complete. */
static int print_long_text(struct statement_reading *r, char cursor[STATEMENTS_CURSOR_MAX + 1])
{
    struct buf path;
    int rc = CLI_OK;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    while (rc == CLI_OK && cursor[0] != '\0' && !is_abandoned(r->output.c)) {
        util_path(&path, "/v1/sessions/", r->id, "/statement-text");
        client_query(&path, "cursor", cursor);
        rc = fetch_audited(r->output.c, r->id, &path, &doc);
        buf_fini(&path);
        if (rc == CLI_OK) {
            statement_output_text(&r->output, statement_member(buf_blob(&doc), "text"));
            mp_find_str(buf_blob(&doc), "next_cursor", cursor, STATEMENTS_CURSOR_MAX + 1);
        }
    }
    return rc;
}

static void note_incomplete(struct statement_reading *r, const char *why)
{
    r->is_incomplete = true;
    (void)fflush(r->output.c->out); /* the caller checks ferror */
    cli_note(r->output.c, "the recording of session %s is incomplete: %s", r->id, why);
}

static void note_gaps(struct statement_reading *r, struct blob doc)
{
    char names[256];
    mp_find_str(doc, "recording_gaps", names, sizeof names);
    for (uint64_t gaps = recording_gaps_parse(names) & ~r->gaps; gaps != 0; gaps &= gaps - 1) {
        note_incomplete(r, recording_gap_text(gaps));
    }
    r->gaps |= recording_gaps_parse(names);
}

static void note_gap_item(struct statement_reading *r, struct blob item)
{
    for (uint64_t gaps = r->gaps; gaps != 0; gaps &= gaps - 1) {
        if (has_text(item, "text", recording_gap_text(gaps))) {
            return;
        }
    }
    AUTO_BUF(why, CLI_PATH_MAX);
    out_cell(mp_find(item, "text"), OUT_TEXT, 0, &why);
    note_incomplete(r, buf_cstr(&why));
}

static int print_statement(struct statement_reading *r, struct blob statement)
{
    char cursor[STATEMENTS_CURSOR_MAX + 1];
    int rc = CLI_OK;
    if (has_text(statement, "type", "gap")) {
        note_gap_item(r, statement);
        return CLI_OK;
    }
    mp_find_str(statement, "text_cursor", cursor, sizeof cursor);
    statement_output_begin(&r->output, r->session, statement);
    if (cursor[0] != '\0' && is_new_long_text(r, cursor)) {
        rc = print_long_text(r, cursor);
    } else {
        statement_output_text(&r->output, statement_member(statement, "text"));
    }
    statement_output_end(&r->output, statement, cursor[0] == '\0');
    return rc;
}

static int print_items(struct statement_reading *r, struct blob page)
{
    struct mp_reader items;
    int rc = CLI_OK;
    mp_reader_init(&items, mp_find(page, "items"));
    for (uint32_t n = mp_get_array(&items, PAGE_MAX); n > 0 && rc == CLI_OK; n--) {
        rc = print_statement(r, mp_skip(&items));
    }
    return rc == CLI_OK && items.err != 0
               ? cli_fail(r->output.c, -ERR_MALFORMED, NULL, "the daemon returned a malformed list")
               : rc;
}

/* Most statements end before the next poll, so only those of the previous poll are printed until the last one. */
static int print_pending(struct statement_reading *r, struct blob page, bool is_last)
{
    const int64_t from = r->pending_printed, to = is_last ? INT64_MAX : r->pending_seen;
    struct mp_reader items;
    int rc = CLI_OK;
    r->pending_printed = to;
    mp_reader_init(&items, mp_find(page, "pending"));
    for (uint32_t n = mp_get_array(&items, PAGE_MAX); n > 0 && rc == CLI_OK; n--) {
        const struct blob statement = mp_skip(&items);
        const int64_t number = mp_find_int(statement, "number");
        r->pending_seen = number > r->pending_seen ? number : r->pending_seen;
        if (number > from && number <= to) {
            rc = print_statement(r, statement);
        }
    }
    if (is_last && mp_find_int(page, "pending_omitted") > 0) {
        note_incomplete(r, "further statements are still running");
    }
    return rc;
}

/* The end of a closed session's recording may never arrive. Returns false if the session was closed at the previous check too. */
static bool is_worth_waiting(struct statement_reading *r, unsigned idle_polls)
{
    struct buf doc;
    const bool was_open = r->is_open;
    if (idle_polls % POLLS_PER_CHECK != POLLS_PER_CHECK - 1) {
        return true;
    }
    r->is_open = util_fetch(r->output.c, "/v1/sessions/", r->id, &doc) == CLI_OK &&
                 statement_member(buf_blob(&doc), "closed_at").len == 0;
    buf_fini(&doc);
    return was_open;
}

static int read_session(struct statement_reading *r, struct blob session)
{
    struct cli *c = r->output.c;
    char cursor[STATEMENTS_CURSOR_MAX + 1] = "";
    struct buf path;
    unsigned idle_polls = 0;
    int rc = CLI_OK;
    r->session = session;
    mp_find_str(session, "id", r->id, sizeof r->id);
    r->is_open = statement_member(session, "closed_at").len == 0;
    r->gaps = HARMLESS_GAPS;
    r->long_texts_count = 0;
    r->pending_seen = r->pending_printed = 0;
    r->is_incomplete = r->has_statements = false;
    note_gaps(r, session);
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    for (bool done = false; rc == CLI_OK && !done && !is_abandoned(c);) {
        util_path(&path, "/v1/sessions/", r->id, "/statements?limit=" PAGE_LIMIT);
        client_query(&path, "q", cli_get(c, "search"));
        client_query(&path, "cursor", cursor[0] == '\0' ? NULL : cursor);
        add_period(r, &path);
        rc = fetch_audited(c, r->id, &path, &doc);
        buf_fini(&path);
        if (rc != CLI_OK) {
            break;
        }
        const struct blob page = buf_blob(&doc);
        idle_polls = has_text(page, "next_cursor", cursor) ? idle_polls + 1 : 0;
        mp_find_str(page, "next_cursor", cursor, sizeof cursor);
        r->has_statements = statement_member(page, "protocol").len > 0;
        note_gaps(r, page);
        rc = print_items(r, page);
        done = cursor[0] == '\0';
        if (rc == CLI_OK && !done && !mp_find_bool(page, "more")) {
            done = !r->follows || !is_worth_waiting(r, idle_polls);
            rc = print_pending(r, page, done);
            (void)fflush(c->out); /* the loop checks ferror */
            clock_pause_ms(done ? 0 : POLL_MS);
        }
    }
    r->is_open = r->is_open && cursor[0] != '\0';
    if (rc == CLI_OK && cursor[0] != '\0' && !r->is_open && !is_abandoned(c)) {
        note_incomplete(r, "its end has not been uploaded yet");
    }
    return rc;
}

static int reading_init(struct statement_reading *r, struct cli *c)
{
    *r = (struct statement_reading){.output = {.c = c}};
    buf_init(&r->period, CLI_PATH_MAX);
    return audit_query_add_period(c, &r->period, &r->since_ms);
}

static int reading_finish(struct statement_reading *r, int rc)
{
    struct cli *c = r->output.c;
    buf_fini(&r->period);
    if (fflush(c->out) != 0 || ferror(c->out) != 0) {
        return cli_fail(c, -ERR_IO, "check that the output is writable and has free space",
                        "cannot write the statements: the output is incomplete");
    }
    return rc;
}

int cli_statements_watch(struct cli *c, struct blob session)
{
    struct statement_reading r;
    int rc = reading_init(&r, c);
    r.follows = cli_get(c, "until") == NULL;
    if (rc == CLI_OK) {
        rc = read_session(&r, session);
    }
    if (rc == CLI_OK && r.output.count == 0) {
        cli_note(c, cli_get(c, "search") != NULL || r.period.len > 0
                        ? "no statement of this recording matches"
                        : "the recording has no statements");
    }
    return reading_finish(&r, rc == CLI_OK && r.is_incomplete ? CLI_DEGRADED : rc);
}

/* --- several sessions --- */

struct search_tally {
    unsigned read, open, incomplete, deleted, unrecorded, others;
    struct buf offline; /* the ids of authorities that have not responded */
};

static int search_session(struct statement_reading *r, struct blob session, struct search_tally *t)
{
    struct cli *c = r->output.c;
    const struct blob protocol = statement_member(session, "protocol");
    char node[UUID_TEXT_MAX];
    mp_find_str(session, "recording_node_id", node, sizeof node);
    mp_find_str(session, "id", r->id, sizeof r->id);
    /* The resource may have been deleted since, or may have another protocol now. */
    if (protocol.len > 0 && protocol_family(protocol) == FAMILY_OTHER &&
        mp_find_int(session, "statement_count") == 0) {
        t->others++;
        return CLI_OK;
    }
    if (cli_note_recording_deleted(c, session)) {
        t->deleted++;
        return CLI_OK;
    }
    if (statement_member(session, "recording_status").len == 0) {
        t->unrecorded += !has_text(session, "outcome", "failed") &&
                         !has_text(session, "outcome", "empty");
        return CLI_OK;
    }
    if (statement_member(session, "recording").len == 0) {
        r->gaps = 0;
        note_gaps(r, session);
        t->incomplete++;
        return CLI_OK;
    }
    const bool is_offline = node[0] != '\0' && strstr(buf_cstr(&t->offline), node) != NULL;
    const int rc = is_offline ? CLI_UNREACHABLE : read_session(r, session);
    if (rc == CLI_USAGE || rc == CLI_DENIED) {
        return rc;
    }
    if (rc != CLI_OK) {
        cli_note(c, "could not read the recording of session %s", r->id);
        buf_add_str(&t->offline,
                    !is_offline && (rc == CLI_UNREACHABLE || rc == CLI_TIMED_OUT) ? node : "");
    }
    t->incomplete += rc != CLI_OK || r->is_incomplete;
    t->read += rc == CLI_OK && r->has_statements;
    t->others += rc == CLI_OK && !r->has_statements;
    t->open += rc == CLI_OK && r->is_open;
    return CLI_OK;
}

/* The refusal of the session list names roles that cannot read recordings. A user who gets it sees the refusal of a
 * recording instead, which does not depend on the session's id. */
static int check_role(struct cli *c)
{
    struct buf path;
    int rc = CLI_OK;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    if (client_once(c, "GET", "/v1/sessions?limit=1", blob_of(NULL, 0), NULL, c->timeout_ms,
                    &doc) == -ERR_DENIED) {
        util_path(&path, "/v1/sessions/", "00000000-0000-0000-0000-000000000000", "/statements");
        buf_clear(&doc);
        rc = client_get(c, &path, &doc);
        buf_fini(&path);
    }
    return rc;
}

static int search_sessions(struct statement_reading *r, struct search_tally *t)
{
    struct cli *c = r->output.c;
    char cursor[AUDIT_CURSOR_MAX] = "";
    struct buf path;
    int rc;
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    do {
        struct mp_reader items;
        util_path(&path, "/v1/sessions?limit=" PAGE_LIMIT, NULL, "");
        client_query(&path, "resource", cli_get(c, "resource"));
        client_query(&path, "user", cli_get(c, "user"));
        client_query(&path, "cursor", cursor[0] == '\0' ? NULL : cursor);
        add_period(r, &path);
        buf_clear(&doc);
        rc = client_get(c, &path, &doc);
        buf_fini(&path);
        mp_find_str(buf_blob(&doc), "next_cursor", cursor, sizeof cursor);
        mp_reader_init(&items, mp_find(buf_blob(&doc), "items"));
        for (uint32_t n = mp_get_array(&items, PAGE_MAX); n > 0 && rc == CLI_OK && !is_abandoned(c);
             n--) {
            rc = search_session(r, mp_skip(&items), t);
        }
    } while (rc == CLI_OK && cursor[0] != '\0' && !is_abandoned(c));
    return rc;
}

/* An expired recording leaves no session behind. Sets *ret_expired if the period that the user has named begins too early. */
static int check_retention(const struct statement_reading *r, bool *ret_expired)
{
    char text[CLOCK_TEXT_MAX];
    struct buf doc;
    int64_t created_ms = 0;
    const int rc = util_fetch(r->output.c, "/v1/cluster", NULL, &doc);
    const int64_t retention_ms = mp_find_int(buf_blob(&doc), "recording_retention_ms");
    const int64_t kept_from_ms = clock_wall_ms() - retention_ms;
    mp_find_str(buf_blob(&doc), "created_at", text, sizeof text);
    (void)clock_parse(text, &created_ms); /* otherwise the cluster counts as old */
    buf_fini(&doc);
    if (retention_ms > 0 && r->since_ms < kept_from_ms && created_ms < kept_from_ms) {
        clock_format(kept_from_ms, text);
        time_make_local(text);
        cli_note(r->output.c, "recordings that ended before %s have expired, and cannot be read",
                 text);
        *ret_expired = r->since_ms > 0;
    }
    return rc;
}

static void report_tally(const struct statement_reading *r, const struct search_tally *t)
{
    const struct {
        unsigned count;
        const char *text;
    } parts[] = {{t->open, "still open"},
                 {t->incomplete, "incomplete or unreadable"},
                 {t->deleted, "with a deleted recording"},
                 {t->unrecorded, "not recorded"},
                 {t->others, "of other protocols"}};
    AUTO_BUF(text, CLI_PATH_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        if (parts[i].count > 0) {
            buf_addf(&text, "%s%s: %u", text.len == 0 ? "; sessions " : ", ", parts[i].text,
                     parts[i].count);
        }
    }
    cli_note(r->output.c, "found %llu statement%s in %u recording%s%s",
             (unsigned long long)r->output.count, r->output.count == 1 ? "" : "s", t->read,
             t->read == 1 ? "" : "s", buf_cstr(&text));
}

int cli_statements_search(struct cli *c)
{
    struct statement_reading r;
    struct search_tally tally = {.read = 0};
    bool expired = false;
    int rc = reading_init(&r, c);
    r.output.shows_session = true;
    buf_init(&tally.offline, CLI_PATH_MAX);
    if (rc == CLI_OK && !c->dry_run) {
        rc = check_role(c);
        rc = rc != CLI_OK ? rc : search_sessions(&r, &tally);
        (void)fflush(c->out); /* reading_finish checks ferror */
        rc = rc != CLI_OK ? rc : check_retention(&r, &expired);
        if (rc == CLI_OK) {
            report_tally(&r, &tally);
        }
    }
    buf_fini(&tally.offline);
    return reading_finish(&r,
                          rc == CLI_OK && (tally.incomplete > 0 || expired) ? CLI_DEGRADED : rc);
}
