/* The audit, as people ask for it: since when, of what kind, about whom; and who it was, by name. */
#include "authority/state/rows.h"

#include "authority/state/audit_select.h"

#define FSM_SQL_AUDIT FSM_SQL_AUDIT_OF("cluster_audit_events")
#define FSM_SQL_AUDIT_OF(table)                                                                \
    "SELECT e.seq, e.id, e.cluster_id, e.organization_id, e.event_type, e.actor_kind,"         \
    " e.actor_id, e.subject_type, e.subject_id, e.high_risk, e.details, e.authority_term,"     \
    " e.authority_index, e.created_at, e.prev_hash, e.hash FROM " table " e"

/* Every event there is; the fixture of the state's tests knows when one is missing here. */
#define EVENTS(...) __VA_ARGS__,
const char *const query_events[] = {
#include "wire/method_rows.h"
    NULL};

/* What people look for in an audit, as the kinds of events it is made of. */
#define CATEGORY_GLOBS 9 /* the statement has as many, and archive.h */
static const struct {
    const char *name;
    const char *globs[CATEGORY_GLOBS];
} categories[] = {
    {"membership", {"join_*", "node_renamed", "node_revoked", "node_removed", "token_*"}},
    {"roles", {"role_*"}},
    {"certificates", {"certificate_*"}},
    {"authority",
     {"authority_*", "term_started", "level_raised", "cluster_*", "partition_*", "divergence_*"}},
    {"health", {"health_*"}},
    {"faults", {"fault_*", "faults_*"}},
    {"access",
     /* The last three are recovery_* and resource_*, ssh_* and user_*, and host_account_* and unix_account_*. */
     {"team_*", "device_*", "grant_*", "lease_*", "access_*", "factor_*", "re[cs]o*",
      "[su]s[he][_r]*", "[hu]*_account_*"}},
    {"security",
     {"forgery_*", "*_denied", "*_refused", "refusal_*", "node_revoked", "certificate_revoked"}},
};

static int find_category(const char *name, const char *const **ret, struct errmsg *em)
{
    for (size_t i = 0; i < ARRAY_SIZE(categories); i++) {
        if (strcmp(categories[i].name, name) == 0) {
            *ret = categories[i].globs;
            return 0;
        }
    }
    return errmsg_set(em, -ERR_INVALID,
                      "category must be membership, roles, certificates, authority, health, "
                      "access, faults or security");
}

/* A node that was taken out of every list still has its timeline, by its whole id. */
static int timeline_of(struct db *db, const char *text, char ret[QUERY_FOUND_MAX],
                       struct errmsg *em)
{
    struct uuid id;
    int rc = query_find(db, &rows_nodes.find, text, ret, em);
    if (rc == -ERR_NOT_FOUND && uuid_parse(text, &id) == 0) {
        uuid_format(&id, ret);
        rc = 0;
    }
    return rc;
}

/* One that is in the audit is an event, whatever this version knows. */
static int check_event(struct db *db, const char *type, struct errmsg *em)
{
    for (size_t i = 0; type != NULL && query_events[i] != NULL; i++) {
        if (strcmp(query_events[i], type) == 0) {
            return 0;
        }
    }
    if (type == NULL) {
        return 0;
    }
    struct db_stmt *st = db_prepare(db, "SELECT 1 FROM cluster_audit_events WHERE event_type = ?"
                                        " LIMIT 1");
    db_bind_text(st, type);
    int rc = fsm_exists(st);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    const char *near = text_nearest_of(query_events, blob_str(type));
    return errmsg_set(em, -ERR_INVALID, "there is no event type \"%.64s\"%s%s%s", type,
                      near == NULL ? "" : ": did you mean ", near == NULL ? "" : near,
                      near == NULL ? "" : "?");
}

/* Lists show the ends of ids. What no event here is about stays as it was typed. */
static int find_subject(struct db *db, const char *text, char ret[QUERY_FOUND_MAX], bool *ret_known,
                        struct errmsg *em)
{
    static const struct query_finder subjects = {
        .noun = "audit subject",
        .list = "rap audit list",
        .by_name = "SELECT subject_id AS id FROM cluster_audit_events WHERE subject_id = ? LIMIT 1",
        .by_end = "SELECT DISTINCT subject_id AS id FROM cluster_audit_events"
                  " WHERE subject_id GLOB '*' || ? LIMIT 2",
    };
    int rc = query_find(db, &subjects, text, ret, em);
    *ret_known = rc == 0;
    if (rc == -ERR_NOT_FOUND) {
        (void)snprintf(ret, QUERY_FOUND_MAX, "%s", text);
        rc = 0;
    }
    return rc;
}

#define KINDS                                                                             \
    " AND (?3 IS NULL OR e.event_type = ?3)"                                              \
    " AND (?4 IS NULL OR e.event_type GLOB ?4 OR e.event_type GLOB ?5"                    \
    " OR e.event_type GLOB ?6 OR e.event_type GLOB ?7 OR e.event_type GLOB ?8"            \
    " OR e.event_type GLOB ?9 OR e.event_type GLOB ?10 OR e.event_type GLOB ?11"          \
    " OR e.event_type GLOB ?15)"
#define ENDS " AND substr(e.subject_id, -length(?12)) = ?12"
#define SELECTED " AND " AUDIT_SELECTED("?16")
/* With a subject its index is used; without, rows are walked in order. A node's timeline begins with the request
 * that it joined by. */
#define ABOUT " AND e.subject_id = ?12"
#define OF_NODE                                                                           \
    " AND e.subject_id IN (SELECT ?12 UNION ALL SELECT id FROM node_join_requests"        \
    " WHERE approved_node_id = ?12)"

/* Some events store only the ID of their subject. The event that created or renamed the subject has its name. */
#define EARLIER_NAME                                                                      \
    "CASE WHEN q.subject_type IN ('group', 'idp', 'pool', 'user', 'vpn', 'workload') THEN" \
    " (SELECT coalesce(json_extract(a.details, '$.name'), json_extract(a.details, '$.login')," \
    "  json_extract(a.details, '$.issuer')) FROM cluster_audit_events a"                  \
    "  WHERE a.subject_id = q.subject_id AND a.event_type IN (q.subject_type || '_created'," \
    "  'egress_pool_created', 'group_moved') ORDER BY a.seq DESC LIMIT 1) END"

/* A person has a uid on the host of some authority: the one that passed the command on, else the one that led. A row
 * of before authorities told who passed it on (?13) may be of either, so it names none. */
#define NAMED_BEGIN(recorded)                                                             \
    "SELECT q.*, " recorded " AS recorded,"                                                                         \
    " CASE q.actor_kind WHEN 'node' THEN (SELECT name FROM nodes WHERE id = q.actor_id)"  \
    " END AS actor_name,"                                                                 \
    " CASE WHEN q.actor_id GLOB 'uid:*' THEN (SELECT name FROM nodes WHERE id ="          \
    "  coalesce(json_extract(q.details, '$.via'), CASE WHEN q.seq > ?13 THEN"             \
    "   (SELECT t.leader_node_id FROM cluster_authority_terms t WHERE"                    \
    "    t.term = q.authority_term AND t.started_at <= q.created_at"                      \
    "    ORDER BY t.epoch DESC LIMIT 1) END)) END AS actor_host,"                         \
    " coalesce((SELECT name FROM nodes WHERE id = q.subject_id),"                         \
    "  (SELECT node_name FROM node_join_requests WHERE id = q.subject_id),"               \
    "  (SELECT name FROM clusters WHERE id = q.subject_id),"                              \
    "  CASE q.subject_type WHEN 'release' THEN (SELECT json_extract(a.details, '$.version')" \
    "   FROM cluster_audit_events a WHERE a.subject_id = q.subject_id AND"                \
    "   a.event_type = 'release_added' LIMIT 1) END,"                                     \
    "  json_extract(q.details, '$.login') || ' ' || json_extract(q.details, '$.resource')," \
    "  json_extract(q.details, '$.subject_name') || '/' ||"                               \
    "   json_extract(q.details, '$.resource_name'),"                                      \
    "  json_extract(q.details, '$.name'), json_extract(q.details, '$.node_name'),"        \
    "  json_extract(q.details, '$.login'), " EARLIER_NAME ")"                             \
    " AS subject_name FROM ("
#define NAMED_END ") q ORDER BY q.seq"

#define RECORDED "(SELECT recording IS NOT NULL FROM access_sessions WHERE id = q.subject_id)"
#define RECORDED_AND_KEPT                                                                \
    "(SELECT recording IS NOT NULL AND recording_deleted_at IS NULL FROM access_sessions" \
    " WHERE id = q.subject_id)"

/* Recordings and segments both exist from LEVEL_29 on. */
static bool has_segments(struct db *db)
{
    return fsm_exists(
               db_prepare(db, "SELECT 1 FROM sqlite_schema WHERE name = 'audit_segments'")) == 1;
}

static const char *named_begin(struct db *db)
{
    if (!has_segments(db)) {
        return NAMED_BEGIN("NULL");
    }
    /* The index exists from LEVEL_RECORDING_DELETION on. */
    const int has_deletions = fsm_exists(
        db_prepare(db, "SELECT 1 FROM sqlite_schema WHERE name = 'access_sessions_deleted'"));
    return has_deletions == 1 ? NAMED_BEGIN(RECORDED_AND_KEPT) : NAMED_BEGIN(RECORDED);
}

/* The first event from which on the audit says who passed a command on. */
static int64_t told_from(struct db *db)
{
    int64_t seq = INT64_MAX;
    int64_t left = 0;
    if (has_segments(db) && fsm_one_int(db_prepare(db, "SELECT min(told_from) FROM audit_segments"
                                                       " HAVING min(told_from) IS NOT NULL"),
                                        &left) == 1) {
        return left;
    }
    struct db_stmt *st = db_prepare(db, "SELECT seq FROM cluster_audit_events"
                                        " WHERE event_type = 'level_raised'"
                                        " AND json_extract(details, '$.to') >= ?"
                                        " ORDER BY seq LIMIT 1");
    db_bind_int(st, LEVEL_SIGNED);
    if (db_step(st) == 1) {
        seq = db_col_int(st, "seq");
    }
    db_done(st);
    return seq;
}

/* --- events that left the state --- */

/* Columns as cluster_audit_events has them. */
#define WITH_FOUND "(SELECT * FROM cluster_audit_events UNION ALL SELECT * FROM temp.audit_found)"
static const char found_schema[] =
    "CREATE TEMP TABLE IF NOT EXISTS audit_found (seq INTEGER PRIMARY KEY, id TEXT, cluster_id "
    "TEXT,"
    " organization_id TEXT, actor_kind TEXT, actor_id TEXT, event_type TEXT, subject_type TEXT,"
    " subject_id TEXT, high_risk INTEGER, details TEXT, authority_term INTEGER,"
    " authority_index INTEGER, created_at INTEGER, prev_hash TEXT, hash TEXT);"
    "DELETE FROM temp.audit_found;";

static int put_found(struct db *db, const struct audit_row *row, const uint8_t *prev,
                     const uint8_t *hash)
{
    char id[UUID_TEXT_MAX], prev_hex[HEX32], hash_hex[HEX32];
    struct uuid u = uuid_make(row->created_at, hash);
    uuid_format(&u, id);
    hex_encode(prev, PKI_HASH_BYTES, prev_hex);
    hex_encode(hash, PKI_HASH_BYTES, hash_hex);
    struct db_stmt *st = db_prepare(db,
                                    "INSERT INTO temp.audit_found VALUES (?, ?, ?, ?, ?, ?, ?, ?,"
                                    " ?, ?, ?, ?, ?, ?, ?, ?)");
    db_bind_int(st, (int64_t)row->seq);
    db_bind_text(st, id);
    db_bind_opt(st, row->cluster_id);
    db_bind_opt(st, row->organization_id);
    db_bind_opt(st, row->actor_kind);
    db_bind_opt(st, row->actor_id);
    db_bind_opt(st, row->event_type);
    db_bind_opt(st, row->subject_type);
    db_bind_opt(st, row->subject_id);
    db_bind_int(st, row->high_risk);
    db_bind_opt(st, row->details);
    db_bind_int(st, (int64_t)row->term);
    db_bind_int(st, (int64_t)row->index);
    db_bind_int(st, row->created_at);
    db_bind_text(st, prev_hex);
    db_bind_text(st, hash_hex);
    return db_run(st);
}

static int load_found(struct db *db, struct blob archived, struct errmsg *em)
{
    struct mp_reader r;
    int rc = db_exec(db, found_schema, em);
    mp_reader_init(&r, archived);
    while (rc == 0 && r.p < r.end) {
        struct audit_row row;
        rc = audit_row_get(&r, &row);
        if (rc != 0 || (size_t)(r.end - r.p) < 2 * (size_t)PKI_HASH_BYTES) {
            return errmsg_set(em, -ERR_CORRUPT, "cannot decode an audit log event");
        }
        rc = put_found(db, &row, r.p, r.p + PKI_HASH_BYTES);
        r.p += 2 * (size_t)PKI_HASH_BYTES;
    }
    return rc;
}

/* --- the list --- */

#define PAGE_BYTES (768u << 10) /* a page of large events ends before its limit */

/* A word is looked for in what an event says, and in the name of what it is about (audit_archive/archive.c does the same). */
#define WORD(n)                                                                           \
    " (instr(lower(e.event_type || ' ' || coalesce(e.actor_id, '')"     \
    " || ' ' || coalesce(e.details, '')), ?" n ") > 0"                                    \
    " OR coalesce(e.subject_id IN (" QUERY_CALLED(n) "), 0))"
static const char *const words[QUERY_WORDS_MAX] = {WORD("17"), WORD("18"), WORD("19"), WORD("20")};

static void add_words(char *sql, size_t size, const struct query_search *s)
{
    size_t len = 0;
    sql[0] = '\0';
    for (size_t i = 0; i < s->count; i++) {
        len += (size_t)snprintf(sql + len, size - len, " AND%s%s", s->without[i] ? " NOT" : "",
                                words[i]);
    }
    CHECK(len < size);
}

static struct db_stmt *prepare(struct db *db, const struct query_args *args,
                               const struct query_audit_plan *plan, const struct query_search *s)
{
    char sql[8192], searched[3072];
    add_words(searched, sizeof searched, s);
    const char *named = args->names ? named_begin(db) : "";
    const char *about = plan->count == 0     ? ""
                        : plan->ends         ? ENDS
                        : args->node != NULL ? OF_NODE
                                             : ABOUT;
    (void)snprintf(
        sql, sizeof sql, "%s%s%s%s%s%s%s%s%s%s%s", named,
        args->archived.len > 0 ? FSM_SQL_AUDIT_OF(WITH_FOUND) : FSM_SQL_AUDIT,
        args->newest ? " WHERE e.seq < ?1" : " WHERE e.seq > ?1", KINDS, about, SELECTED, searched,
        args->newest ? " AND e.seq >= ?14 ORDER BY e.seq DESC" : " AND e.seq <= ?14 ORDER BY e.seq",
        " LIMIT ?2", args->names ? NAMED_END : "", args->names && args->newest ? " DESC" : "");
    return db_prepare(db, sql);
}

int query_audit_plan(struct db *db, const struct query_args *args, struct query_audit_plan *ret,
                     struct errmsg *em)
{
    static const char *const any[CATEGORY_GLOBS] = {NULL};
    bool known = true;
    *ret = (struct query_audit_plan){.from = args->newest ? INT64_MAX : 0, .globs = any};
    int rc = query_page_limit(args, &ret->limit, em);
    if (rc == 0 && args->cursor != NULL && query_number(args->cursor, &ret->from) != 0) {
        rc = query_bad_cursor(em);
    }
    rc = rc != 0 ? rc : check_event(db, args->event_type, em);
    if (rc == 0 && args->category != NULL) {
        rc = find_category(args->category, &ret->globs, em);
    }
    if (rc == 0 && args->node != NULL) {
        rc = timeline_of(db, args->node, ret->subject[0], em);
    } else if (rc == 0 && args->subject_id != NULL) {
        rc = find_subject(db, args->subject_id, ret->subject[0], &known, em);
    }
    ret->count = ret->subject[0][0] != '\0';
    ret->ends = !known && strlen(ret->subject[0]) >= QUERY_PART_MIN;
    if (rc == 0 && args->node != NULL) {
        struct db_stmt *st = db_prepare(db, "SELECT id FROM node_join_requests"
                                            " WHERE approved_node_id = ? ORDER BY id");
        db_bind_text(st, ret->subject[0]);
        while (ret->count < QUERY_AUDIT_SUBJECTS && db_step(st) == 1) {
            (void)snprintf(ret->subject[ret->count++], QUERY_FOUND_MAX, "%s",
                           db_col_text(st, "id"));
        }
        db_done(st);
    }
    return rc;
}

/* Besides the events and the next cursor, a page has scanned_to: the cursor from which a client can follow the log. */
static int put_events(struct db *db, struct db_stmt *st, const struct query_args *args,
                      const struct query_audit_plan *plan, struct mp_writer *w, struct errmsg *em)
{
    struct mp_doc d;
    char cursor[32];
    int64_t last = 0, head = 0;
    uint32_t count = 0;
    int rc;
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    const size_t at = mp_list_begin(w);
    while ((rc = db_step(st)) == 1 && count < plan->limit && w->out->len < PAGE_BYTES) {
        audit_put_event(st, w);
        last = db_col_int(st, "seq");
        count++;
    }
    db_done(st);
    mp_list_end(w, at, count);
    const int64_t next = rc == 1 ? last : args->reached;
    if (rc >= 0) {
        rc = fsm_one_int(
            db_prepare(db, "SELECT seq FROM cluster_audit_events ORDER BY seq DESC LIMIT 1"),
            &head);
    }
    (void)snprintf(cursor, sizeof cursor, "%lld", (long long)next);
    mp_doc_str(w, &d, "next_cursor", next == 0 ? NULL : cursor);
    mp_doc_int(w, &d, "scanned_to", !args->newest && next != 0 ? next : head);
    mp_doc_end(w, &d);
    return rc < 0 ? errmsg_set(em, rc, "query: %s", err_text(rc)) : 0;
}

static int query_selected(struct db *db, const struct query_args *args,
                          struct audit_selection *selection, struct mp_writer *w, struct errmsg *em)
{
    struct query_search s;
    struct query_audit_plan plan;
    int rc = query_audit_plan(db, args, &plan, em);
    if (rc == 0 && args->archived.len > 0) {
        rc = load_found(db, args->archived, em);
    }
    if (rc != 0) {
        return rc;
    }
    int64_t told = args->names ? told_from(db) : 0;
    query_search_read(args->q, &s);
    struct db_stmt *st = prepare(db, args, &plan, &s);
    db_bind_int(st, plan.from);
    db_bind_int(st, (int64_t)plan.limit + 1);
    db_bind_text(st, args->event_type);
    for (size_t i = 0; i + 1 < CATEGORY_GLOBS; i++) {
        db_bind_text(st, plan.globs[i]);
    }
    db_bind_text(st, plan.subject[0]);
    db_bind_int(st, told);
    db_bind_int(st, args->reached != 0 || args->newest ? args->reached : INT64_MAX);
    db_bind_text(st, plan.globs[CATEGORY_GLOBS - 1]);
    audit_selection_bind(selection, st);
    for (size_t i = 0; i < s.count; i++) {
        db_bind_text(st, s.words[i]);
    }
    return put_events(db, st, args, &plan, w, em);
}

static int query_audit(struct db *db, const struct query_args *args, struct mp_writer *w,
                       struct errmsg *em)
{
    struct audit_selection selection;
    int rc = audit_selection_init(&selection, db, args, em);
    if (rc == 0) {
        rc = query_selected(db, args, &selection, w, em);
    }
    audit_selection_fini(&selection);
    return rc;
}

ROWS(audit, .query = {{.run = query_audit}});
