#include "authority/state/audit_select.h"

#include "authority/state/fsm_impl.h"
#include "authority/state/refusal_cause.h"
#include "base/clock.h"
#include "base/quantity.h"

#define FILTER_POINTER "audit_filter"
#define SELECTED_ARGUMENTS 9
#define OPEN_SESSIONS_MAX_BYTES (64u << 20)
#define EVENT_MAX_BYTES (64u << 10)
/* A session's start is by the serving node's clock, which may be ahead of the log's time. */
#define CLOCK_SKEW_MS (10LL * 60 * 1000)

static struct blob text_of(sqlite3_value *value)
{
    const unsigned char *text = sqlite3_value_text(value);
    return blob_of(text, (size_t)sqlite3_value_bytes(value));
}

static void audit_selected(sqlite3_context *context, int count, sqlite3_value **values)
{
    const struct audit_filter *filter = sqlite3_value_pointer(values[0], FILTER_POINTER);
    CHECK(count == SELECTED_ARGUMENTS && filter != NULL);
    const struct audit_row row = {.organization_id = text_of(values[1]),
                                  .actor_kind = text_of(values[2]),
                                  .actor_id = text_of(values[3]),
                                  .event_type = text_of(values[4]),
                                  .subject_type = text_of(values[5]),
                                  .subject_id = text_of(values[6]),
                                  .details = text_of(values[7]),
                                  .created_at = sqlite3_value_int64(values[8])};
    sqlite3_result_int(context, audit_filter_matches(filter, &row));
}

void audit_select_register(struct db *db)
{
    CHECK(sqlite3_create_function(db_handle(db), "audit_selected", SELECTED_ARGUMENTS,
                                  SQLITE_UTF8 | SQLITE_DIRECTONLY, NULL, audit_selected, NULL,
                                  NULL) == SQLITE_OK);
}

void audit_selection_bind(struct audit_selection *s, struct db_stmt *st)
{
    db_bind_pointer(st, &s->filter, FILTER_POINTER);
}

static void read_name(const char *text, char ret[AUDIT_FACT_MAX])
{
    text_copy(ret, AUDIT_FACT_MAX, blob_str(text == NULL ? "" : text));
}

static int read_time(const char *name, const char *text, int64_t *ret_ms, struct errmsg *em)
{
    if (text != NULL && quantity_parse_time(text, ret_ms) != 0) {
        return errmsg_set(em, -ERR_INVALID,
                          "%s must be an RFC 3339 time, such as 2026-01-31T12:00:00Z", name);
    }
    return 0;
}

int query_period(const struct query_args *args, int64_t *ret_since_ms, int64_t *ret_until_ms,
                 struct errmsg *em)
{
    if (read_time("since", args->since, ret_since_ms, em) != 0 ||
        read_time("until", args->until, ret_until_ms, em) != 0) {
        return -ERR_INVALID;
    }
    if (*ret_until_ms <= *ret_since_ms) {
        return errmsg_set(em, -ERR_INVALID, "the time range is empty: until must be after since");
    }
    return 0;
}

/* A session that is still open has no event that spans the time range, so its first events represent it. */
static int find_open_sessions(struct audit_selection *s, struct db *db)
{
    const struct audit_filter *f = &s->filter;
    int rc = fsm_exists(
        db_prepare(db, "SELECT 1 FROM sqlite_schema WHERE name = 'access_sessions'"));
    if (rc <= 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        db,
        "SELECT s.id, s.opened_at, s.resource_name, r.organization_id FROM access_sessions s LEFT"
        " JOIN organization_resources r ON r.id = s.resource_id WHERE s.closed_at IS NULL AND"
        " (?1 = '' OR s.login = ?1 COLLATE NOCASE) AND s.opened_at < ?2 ORDER BY s.id",
        f->user);
    db_bind_int(st, f->since_ms + CLOCK_SKEW_MS);
    while ((rc = db_step(st)) == 1) {
        char id[UUID_TEXT_MAX] = "";
        if (f->resource[0] == '\0' ||
            audit_filter_has_resource(f, blob_str(db_col_text(st, "organization_id")),
                                      db_col_text(st, "resource_name"))) {
            const int64_t opened_ms = db_col_int(st, "opened_at");
            const int64_t from_ms = opened_ms > CLOCK_SKEW_MS ? opened_ms - CLOCK_SKEW_MS : 0;
            text_copy(id, sizeof id, blob_str(db_col_text(st, "id")));
            buf_add(&s->open_sessions, id, sizeof id);
            s->scan_from_ms = from_ms < s->scan_from_ms ? from_ms : s->scan_from_ms;
        }
    }
    db_done(st);
    s->filter.open_sessions = buf_blob(&s->open_sessions);
    return rc != 0 ? rc : s->open_sessions.err;
}

int audit_selection_init(struct audit_selection *s, struct db *db, const struct query_args *args,
                         struct errmsg *em)
{
    struct audit_filter *f = &s->filter;
    *s = (struct audit_selection){.filter = {.until_ms = INT64_MAX}};
    buf_init(&s->open_sessions, OPEN_SESSIONS_MAX_BYTES);
    read_name(args->actor, f->actor);
    read_name(args->user, f->user);
    read_name(args->resource, f->resource);
    read_name(args->account, f->account);
    if (query_period(args, &f->since_ms, &f->until_ms, em) != 0) {
        return -ERR_INVALID;
    }
    s->scan_from_ms = f->since_ms;
    const bool overlaps = audit_filter_spans_sessions(f) && f->since_ms > 0 &&
                          f->since_ms <= args->now_ms;
    return overlaps ? find_open_sessions(s, db) : 0;
}

void audit_selection_fini(struct audit_selection *s)
{
    buf_fini(&s->open_sessions);
}

#define SEGMENT_OUTSIDE                                                                                              \
    "SELECT 1 FROM audit_segments WHERE number = ?1 AND (last_at < ?2 OR CASE WHEN ?4 THEN coalesce(earliest_at, 0)" \
    " ELSE first_at END >= ?3)"

bool audit_selection_needs_segment(const struct audit_selection *s, struct fsm *f, uint64_t number)
{
    /* A segment that was archived below level 30 may close a session of any age. */
    struct db_stmt *st = db_prepare(fsm_db(f), SEGMENT_OUTSIDE);
    db_bind_int(st, (int64_t)number);
    db_bind_int(st, s->scan_from_ms);
    db_bind_int(st, s->filter.until_ms);
    db_bind_int(st, audit_filter_spans_sessions(&s->filter));
    return fsm_exists(st) != 1;
}

static void put_fact(struct mp_writer *w, struct mp_doc *d, const char *key, const char *fact)
{
    mp_doc_str(w, d, key, fact[0] == '\0' ? NULL : fact);
}

void audit_put_event(struct db_stmt *st, struct mp_writer *w)
{
    const struct audit_row row = {.actor_kind = blob_str(db_col_text(st, "actor_kind")),
                                  .actor_id = blob_str(db_col_text(st, "actor_id")),
                                  .event_type = blob_str(db_col_text(st, "event_type")),
                                  .subject_type = blob_str(db_col_text(st, "subject_type")),
                                  .subject_id = blob_str(db_col_text(st, "subject_id")),
                                  .details = blob_str(db_col_text(st, "details"))};
    char code[AUDIT_FACT_MAX], cause[REFUSAL_TEXT_MAX];
    struct audit_facts facts;
    struct mp_writer to_columns;
    struct mp_doc d;
    audit_facts_derive(&row, &facts);
    audit_refusal_code(&row, code);
    refusal_cause_describe(code, cause);
    AUTO_BUF(columns, EVENT_MAX_BYTES + row.details.len);
    mp_writer_init(&to_columns, &columns);
    fsm_doc_row(st, &to_columns);
    mp_doc_begin(w, &d);
    mp_doc_copy(w, &d, buf_blob(&columns));
    put_fact(w, &d, "user", facts.user);
    put_fact(w, &d, "target_user", facts.target_user);
    put_fact(w, &d, "resource", facts.resource);
    put_fact(w, &d, "account", facts.account);
    put_fact(w, &d, "account_claimed", facts.account_claimed);
    put_fact(w, &d, "source_address", facts.source_address);
    put_fact(w, &d, "device", facts.device);
    put_fact(w, &d, "approved_by", facts.approved_by);
    put_fact(w, &d, "session_id", facts.session_id);
    put_fact(w, &d, "cause", cause);
    mp_doc_end(w, &d);
}
