/* Sessions, as the nodes that dial the targets report them: open ones and the newest that ended. The audit has one
 * row for the beginning and one for the end of each, whatever else is forgotten. A report that comes twice says nothing
 * new. */
#include "authority/state/command.h"
#include "authority/state/audit_select.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/session.h"
#include "authority/nouns/access/session_context.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"

static const char *const events[] = {
    [SESSION_OPENED] = "access_opened",
    [SESSION_CLOSED] = "access_closed",
    [SESSION_REFUSED] = "access_refused",
    [SESSION_SECRET_RESOLVED] = "secret_resolved",
    [SESSION_SECRET_REFUSED] = "secret_refused",
    [SESSION_SSH_ALLOWED] = "ssh_login_allowed",
    [SESSION_SSH_DENIED] = "ssh_login_denied",
    [SESSION_RECOVERED] = "access_recovered",
    [SESSION_CANCEL_FAILED] = "access_cancel_failed",
    [SESSION_SSH_KEYLESS_REFUSED] = "ssh_keyless_refused",
};

/* Whose device it is. */
struct owner {
    char device[NAME_MAX_BYTES + 1];
    char user[UUID_TEXT_MAX];
};

/* counted: whoever carried the bytes says how many. */
static int audit_session(struct fsm_ctx *x, const struct session_report *b, const char *id,
                         const char *device, bool counted)
{
    char text[UUID_TEXT_MAX];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "login", b->login);
    fsm_json_text(&j, "device", device);
    fsm_json_str(&j, "resource", b->resource_name);
    fsm_json_text(&j, "entry_node_id", fsm_id(&b->entry_node_id, text));
    fsm_json_text(&j, "lease_id", fsm_id(&b->lease_id, text));
    if (!uuid_is_nil(&b->recording_id)) {
        fsm_json_text(&j, "recording", fsm_id(&b->recording_id, text));
    }
    if (b->event == SESSION_CLOSED) {
        uint64_t ms = (uint64_t)b->closed_at_ms - (uint64_t)b->opened_at_ms;
        fsm_json_int(&j, "seconds", (int64_t)ms / 1000); /* a node says any times */
    }
    if (b->event == SESSION_CLOSED && counted) {
        fsm_json_int(&j, "bytes_in", (int64_t)b->bytes_in);
        fsm_json_int(&j, "bytes_out", (int64_t)b->bytes_out);
        fsm_json_int(&j, "streams", (int64_t)b->streams);
    }
    if (b->credential.len > 0) {
        fsm_json_str(&j, "credential", b->credential);
    }
    if (b->reason.len > 0) {
        fsm_json_str(&j, "reason", b->reason);
    }
    (void)snprintf(organization, sizeof organization, "%.*s", (int)b->organization_id.len,
                   (const char *)b->organization_id.data);
    const struct fsm_audit a = {.event = events[b->event],
                                .subject_type = "session",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    int rc = session_context_add(x, b, id, &j);
    rc = rc != 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int insert_session(struct fsm_ctx *x, const struct session_report *b, const char *id,
                          const struct owner *o)
{
    char lease[UUID_TEXT_MAX];
    char resource[UUID_TEXT_MAX];
    char entry[UUID_TEXT_MAX];
    char egress[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db,
        "INSERT INTO access_sessions (id, cluster_id, lease_id, resource_id, resource_name,"
        " user_id, login, device_name, entry_node_id, egress_node_id, opened_at, bytes_in,"
        " bytes_out) VALUES (?, ?, ?, ?, ?, nullif(?, ''), ?, nullif(?, ''), ?, ?, ?, 0, 0)");
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, fsm_id(&b->lease_id, lease));
    db_bind_text(st, fsm_id(&b->resource_id, resource));
    db_bind_textn(st, (const char *)b->resource_name.data, b->resource_name.len);
    db_bind_text(st, o->user);
    db_bind_textn(st, (const char *)b->login.data, b->login.len);
    db_bind_text(st, o->device);
    db_bind_text(st, fsm_id(&b->entry_node_id, entry));
    db_bind_text(st, fsm_id(&b->egress_node_id, egress));
    db_bind_int(st, b->opened_at_ms);
    int rc = db_run(st);
    if (rc != 0 || uuid_is_nil(&b->recording_id)) {
        return rc;
    }
    /* A native recording has the id of its session. Another session that claimed the id would block the upload. */
    st = db_prepare(x->db,
                    x->v->level >= LEVEL_30
                        ? "UPDATE access_sessions SET recording = ?1 WHERE id = ?2 AND NOT"
                          " EXISTS (SELECT 1 FROM access_sessions WHERE id = ?1 AND id <> ?2)"
                        : "UPDATE access_sessions SET recording = ? WHERE id = ?");
    db_bind_text(st, fsm_id(&b->recording_id, lease));
    db_bind_text(st, id);
    rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return fsm_recording_keep_organization(x, id);
}

#define TRIM_STEP 16

/* Finding the oldest closed session is slow. If `trims` is false, later calls make up for it. */
static int close_session(struct fsm_ctx *x, const struct session_report *b, const char *id,
                         bool trims)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE access_sessions SET closed_at = ?, bytes_in = ?,"
                                           " bytes_out = ?, reason = ? WHERE id = ?");
    db_bind_int(st, b->closed_at_ms);
    db_bind_int(st, (int64_t)b->bytes_in);
    db_bind_int(st, (int64_t)b->bytes_out);
    db_bind_opt(st, b->reason);
    db_bind_text(st, id);
    int rc = db_run(st);
    if (rc == 0) {
        rc = fsm_recording_mark_end(x, id);
    }
    if (rc != 0 || !trims) {
        return rc;
    }
    /* From level 30, a recorded session stays as long as its recording (fsm_recordings_expire). */
    st = db_prepare(x->db, x->v->level >= LEVEL_30
                               ? "SELECT id FROM access_sessions WHERE closed_at IS NOT NULL AND"
                                 " recording IS NULL ORDER BY closed_at DESC, id LIMIT ? OFFSET ?"
                               : "SELECT id FROM access_sessions WHERE closed_at IS NOT NULL"
                                 " ORDER BY closed_at DESC, id LIMIT ? OFFSET ?");
    db_bind_int(st, x->v->level >= LEVEL_31 ? TRIM_STEP : 1);
    db_bind_int(st, SESSIONS_KEPT);
    return fsm_each(x, st, "DELETE FROM access_sessions WHERE id = ?");
}

/* 1, 0 or an error. */
static int is_audited(struct fsm_ctx *x, const char *id, uint64_t event)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM cluster_audit_events"
                                           " WHERE subject_id = ? AND event_type = ? LIMIT 1");
    db_bind_text(st, id);
    db_bind_text(st, events[event]);
    return fsm_exists(st);
}

/* Whether the session's own row says that this was reported. 1, 0 or an error. */
static int is_over(struct fsm_ctx *x, const char *id, uint64_t event)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM access_sessions WHERE id = ?"
                                           " AND (closed_at IS NOT NULL OR ?)");
    db_bind_text(st, id);
    db_bind_int(st, event == SESSION_OPENED);
    return fsm_exists(st);
}

/* Names of a report that the state knows better. */
struct reported {
    char login[NAME_MAX_BYTES + 9];
    char resource[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
};

/* As it was when the session opened, for the device may be gone with its user; else as it is. 1: the session has a row. */
static int find_owner(struct fsm_ctx *x, const struct session_report *b, const char *id,
                      const char *egress, struct owner *ret)
{
    char key[HEX32];
    bool others = false;
    *ret = (struct owner){.user = ""};
    struct db_stmt *st = db_prepare(x->db, "SELECT coalesce(device_name, '') AS name,"
                                           " coalesce(user_id, '') AS user_id, egress_node_id"
                                           " FROM access_sessions WHERE id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    int known = rc;
    if (rc == 1) {
        others = strcmp(db_col_text(st, "egress_node_id"), egress) != 0;
    } else if (rc == 0) {
        db_done(st);
        st = db_prepare(x->db,
                        x->v->level >= LEVEL_GATEWAY_GROUPS
                            ? "SELECT name, user_id FROM admin_devices WHERE public_key = ?1 OR id "
                              "= " SQL_DELEGATED_DEVICE("?1")
                        : x->v->level >= LEVEL_30
                            ? "SELECT name, user_id FROM admin_devices WHERE public_key = ?1 OR "
                              "delegated_key = ?1"
                            : "SELECT name, user_id FROM admin_devices WHERE public_key = ?");
        db_bind_text(st, fsm_hex(b->device_key, key));
        rc = db_step(st);
    }
    if (rc == 1) {
        (void)snprintf(ret->device, sizeof ret->device, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->user, sizeof ret->user, "%s", db_col_text(st, "user_id"));
    }
    db_done(st);
    if (others && x->v->level >= LEVEL_29) {
        return fsm_refuse(x, -ERR_DENIED, WHY(session_on_other_node, id),
                          "session %s is open on another node, so this node cannot report its "
                          "events to the audit log",
                          id);
    }
    return rc < 0 ? rc : known;
}

/* Whose key and which service it is says the state, as long as it knows them. */
static int name_as_known(struct fsm_ctx *x, struct session_report *b, struct reported *s)
{
    char text[HEX32];
    struct db_stmt *st = db_prepare(
        x->db, x->v->level >= LEVEL_GATEWAY_GROUPS ? SQL_LOGIN_OF_KEY
               : x->v->level >= LEVEL_30
                   ? "SELECT u.login FROM admin_devices d JOIN admin_users u ON u.id = d.user_id "
                     "WHERE d.public_key = ?1 OR d.delegated_key = ?1"
                   : "SELECT u.login FROM admin_devices d JOIN admin_users u"
                     " ON u.id = d.user_id WHERE d.public_key = ?");
    db_bind_text(st, fsm_hex(b->device_key, text));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(s->login, sizeof s->login, "%s", db_col_text(st, "login"));
        b->login = blob_str(s->login);
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    st = db_prepare(x->db, "SELECT name, organization_id FROM organization_resources WHERE id = ?");
    db_bind_text(st, fsm_id(&b->resource_id, text));
    rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(s->resource, sizeof s->resource, "%s", db_col_text(st, "name"));
        (void)snprintf(s->organization, sizeof s->organization, "%s",
                       db_col_text(st, "organization_id"));
        b->resource_name = blob_str(s->resource);
        b->organization_id = blob_str(s->organization);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int end_session(struct fsm_ctx *x, const char *id, const char *reason, bool trims);

/* No node carries as many: of what it says is open the oldest has ended, whoever forgot to say so. */
static int end_forgotten(struct fsm_ctx *x, const char *egress_node_id)
{
    struct node_ids all = {0};
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM access_sessions INDEXED BY access_sessions_open WHERE"
               " egress_node_id = ? AND closed_at IS NULL ORDER BY opened_at DESC, id DESC"
               " LIMIT 2 OFFSET ?");
    db_bind_text(st, egress_node_id);
    db_bind_int(st, SESSIONS_OPEN_MAX);
    int rc = node_ids_read(st, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = end_session(x, all.id[i], "not_ended", true);
    }
    node_ids_fini(&all);
    return rc;
}

static void put_report_result(struct fsm_ctx *x, const char *id, bool is_new)
{
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "id", id);
    mp_doc_bool(&x->doc, &d, "news", is_new);
    mp_doc_end(&x->doc, &d);
}

static int add_role(struct fsm_ctx *x, const struct session_report *b, const char *egress_id)
{
    char id[UUID_TEXT_MAX];
    struct owner owner;
    const int known = find_owner(x, b, fsm_id(&b->session_id, id), egress_id, &owner);
    const int over = known == 1 ? is_over(x, id, b->event) : known;
    if (over < 0) {
        return over;
    }
    const bool is_open = known == 1 && over == 0;
    put_report_result(x, id, is_open);
    return is_open ? session_context_add_role(x, id, b->account) : 0;
}

COMMAND_OF_NOBODY(session_report);

int fsm_session_report(struct fsm_ctx *x, const struct session_report *given)
{
    char id[UUID_TEXT_MAX];
    struct owner owner;
    struct fsm_node egress;
    struct reported said;
    struct session_report own = *given;
    const struct session_report *b = &own;
    int rc = fsm_node_get_host(x, &b->egress_node_id, &egress);
    rc = rc != 0 ? rc : fsm_node_is_actor(x, &egress);
    if (rc != 0) {
        return rc;
    }
    if (b->event == SESSION_RECORDING && x->v->level >= LEVEL_30) {
        return fsm_session_recording(x, b);
    }
    if (b->event == SESSION_ROLE_USED && x->v->level >= LEVEL_31) {
        return add_role(x, b, egress.id);
    }
    /* Below level 30, a report cannot have an account. */
    const bool ssh_login = session_event_is_ssh_login(b->event);
    if (b->event < SESSION_OPENED || b->event >= ARRAY_SIZE(events) || events[b->event] == NULL ||
        (b->event == SESSION_CANCEL_FAILED && x->v->level < LEVEL_CANCEL_FAILURES) ||
        (b->event == SESSION_SSH_KEYLESS_REFUSED && x->v->level < LEVEL_AUDITED_SSH_KEYS) ||
        (b->event == SESSION_RECOVERED && x->v->level < LEVEL_31) ||
        (ssh_login && b->account.len == 0) ||
        b->closed_at_ms < (b->event == SESSION_CLOSED ? b->opened_at_ms : 0)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(session_event_out_of_order),
            "cannot record a session in the audit log: the session event is out of order");
    }
    int known = find_owner(x, b, fsm_id(&b->session_id, id), egress.id, &owner);
    int told = known < 0   ? known
               : ssh_login ? session_login_is_audited(x, id, events[b->event], b->account)
                           : is_audited(x, id, b->event);
    if (told == 0 && known == 1 && !ssh_login && x->v->level >= LEVEL_29) {
        told = is_over(x, id, b->event); /* the event may have left the state */
    }
    if (told < 0) {
        return told;
    }
    rc = x->v->level >= LEVEL_29 ? name_as_known(x, &own, &said) : 0;
    if (rc == 0 && told == 0 && known == 0 &&
        (b->event == SESSION_OPENED || b->event == SESSION_CLOSED)) {
        rc = insert_session(x, b, id, &owner);
        rc = rc != 0 ? rc : end_forgotten(x, egress.id);
    }
    if (rc == 0 && told == 0 && b->event == SESSION_CLOSED) {
        rc = close_session(x, b, id, true);
    }
    rc = rc != 0 || told == 1 ? rc : audit_session(x, b, id, owner.device, true);
    put_report_result(x, id, told == 0);
    return rc;
}

/* --- a node that nobody hears any more --- */

static int end_session(struct fsm_ctx *x, const char *id, const char *reason, bool trims)
{
    static const char *const texts[] = {"resource_name", "login", "device_name", "organization_id"};
    char text[ARRAY_SIZE(texts)][ORGANIZATION_MAX_BYTES + NAME_MAX_BYTES + 9];
    struct session_report r = {
        .event = SESSION_CLOSED, .closed_at_ms = x->now_ms, .reason = blob_str(reason)};
    struct db_stmt *st = db_prepare(
        x->db, "SELECT s.resource_name, s.login, coalesce(s.device_name, '') AS device_name,"
               " coalesce(r.organization_id, '') AS organization_id, s.entry_node_id, s.lease_id,"
               " s.opened_at FROM access_sessions s LEFT JOIN organization_resources r"
               " ON r.id = s.resource_id WHERE s.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1 && (uuid_parse(db_col_text(st, "entry_node_id"), &r.entry_node_id) != 0 ||
                    uuid_parse(db_col_text(st, "lease_id"), &r.lease_id) != 0)) {
        rc = -ERR_CORRUPT;
    }
    if (rc == 1) {
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
            (void)snprintf(text[i], sizeof text[i], "%s", db_col_text(st, texts[i]));
        }
        r.resource_name = blob_str(text[0]);
        r.login = blob_str(text[1]);
        r.organization_id = blob_str(text[3]);
        r.opened_at_ms = db_col_int(st, "opened_at");
        r.closed_at_ms = r.closed_at_ms < r.opened_at_ms ? r.opened_at_ms : r.closed_at_ms;
    }
    db_done(st);
    rc = rc == 1 ? close_session(x, &r, id, trims) : rc;
    return rc != 0 ? rc : audit_session(x, &r, id, text[2], false);
}

int fsm_sessions_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = end_session(x, all.id[i], reason, x->v->level < LEVEL_31);
    }
    node_ids_fini(&all);
    return rc;
}

/* --- what is told of them --- */

#define WITH_PROTOCOL(sessions)                                                                \
    "SELECT s.*, r.protocol FROM (" sessions ") s LEFT JOIN organization_resources r ON r.id =" \
    " s.resource_id"
/* ?3 is the status, ?4 the user, ?5 the resource, and ?6 and ?7 are the period. The organization of a deleted resource is
 * unknown, so its name alone decides. */
#define FILTERED                                                                                   \
    " AND (?3 <> 'open' OR s.closed_at IS NULL) AND (?3 <> 'recorded' OR s.recording IS NOT NULL)"  \
    " AND (?4 IS NULL OR s.login = ?4 COLLATE NOCASE) AND (?5 IS NULL OR lower(s.resource_name)"    \
    " GLOB lower(?5) OR lower(r.organization_id || '/' || s.resource_name) GLOB lower(?5) OR"       \
    " (r.id IS NULL AND lower(s.resource_name) GLOB lower(substr(?5, instr(?5, '/') + 1))))"        \
    " AND coalesce(s.closed_at, ?6) >= ?6 AND s.opened_at <= ?7"
/* Every id sorts below "g". */
#define SESSION_QUERIES(sessions)                                                                \
    {.one = WITH_PROTOCOL(sessions) " WHERE s.id = ?",                                           \
     .oldest_first = WITH_PROTOCOL(sessions) " WHERE s.id > ?1" FILTERED " ORDER BY s.id LIMIT ?2", \
     .newest_first = WITH_PROTOCOL(sessions) " WHERE s.id < iif(?1 = '', 'g', ?1)" FILTERED      \
                                             " ORDER BY s.id DESC LIMIT ?2"}

struct session_queries {
    const char *one, *oldest_first, *newest_first;
};

static int put_sessions(struct db *db, const struct session_queries *sql,
                        const struct query_args *args, struct mp_writer *w, struct errmsg *em)
{
    struct query_page page = {.cursor_column = "id", .search = args->q};
    if (args->id != NULL) {
        return query_one(db, &rows_sessions.find, sql->one, args->id, w, em);
    }
    int64_t since_ms = INT64_MIN, until_ms = INT64_MAX;
    int rc = query_page_limit(args, &page.limit, em);
    if (rc == 0) {
        rc = query_period(args, &since_ms, &until_ms, em);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = query_begin_page(db, args->newest ? sql->newest_first : sql->oldest_first,
                                          args, args->q != NULL ? UINT32_MAX : page.limit);
    db_bind_text(st, args->status == NULL ? "" : args->status);
    db_bind_text(st, args->user);
    db_bind_text(st, args->resource);
    db_bind_int(st, since_ms);
    db_bind_int(st, until_ms);
    return query_put_page(&page, st, w, em);
}

/* A serving node ends a session with one of these reasons if none of its connections has worked (egress_end_reason). */
#define FAILURE_REASONS \
    "('login_denied', 'keyless_off', 'account_missing', 'shell_missing', 'secret_unusable'," \
    " 'tls_failed', 'credential_rejected', 'login_failed', 'login_abandoned', 'database_refused'," \
    " 'role_denied', 'client_unsupported', 'target_unreachable', 'target_refused', 'recorded'," \
    " 'no_grant', 'confirmation_required', 'busy', 'accounts_off', 'helper_down'," \
    " 'uid_unassigned', 'uid_outside_limits', 'account_collision', 'account_failed')"
/* The byte counts are reliable only if the serving node has reported a regular end. */
#define OUTCOME \
    "CASE WHEN s.closed_at IS NULL THEN 'open' WHEN s.reason IN " FAILURE_REASONS " THEN 'failed'" \
    " WHEN s.reason IS NOT 'done' THEN 'interrupted' WHEN s.bytes_in = 0 AND s.bytes_out = 0 THEN" \
    " 'empty' ELSE 'closed' END"
#define ACCOUNT_CLAIMED \
    "(SELECT a.details ->> 'account_claimed' FROM cluster_audit_events a WHERE a.subject_id = s.id" \
    " AND a.event_type = 'access_opened' LIMIT 1)"

#define SUMMARY_COLUMNS                                                                            \
    ", s.database_roles, s.database_names, s.statement_count, s.error_count, " OUTCOME             \
    " AS outcome, " ACCOUNT_CLAIMED " AS account_claimed, coalesce(s.account, " ACCOUNT_CLAIMED    \
    " || ' (claimed)') AS account_summary"

static int query_sessions(struct db *db, const struct query_args *args, struct mp_writer *w,
                          struct errmsg *em)
{
    static const struct session_queries sql = SESSION_QUERIES(
        FSM_SQL_SESSION_WITH(FSM_SQL_SESSION_COLUMNS_32 SUMMARY_COLUMNS));
    return put_sessions(db, &sql, args, w, em);
}

ROWS(sessions,
     .find = {.noun = "session",
              .reason = "session_not_found",
              .list = "rap session list",
              QUERY_IDS("access_sessions", "id")},
     .said = {.by_part = PART_OF("access_sessions", "id")}, .query = {{.run = query_sessions}});

bool query_knows_session(struct fsm *f, const struct session_report *r)
{
    char lease[UUID_TEXT_MAX];
    char session[UUID_TEXT_MAX];
    char egress[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(fsm_db(f),
                                    "SELECT 1 FROM service_channel_leases WHERE id = ? UNION ALL"
                                    " SELECT 1 FROM access_sessions WHERE id = ? AND"
                                    " egress_node_id = ? AND closed_at IS NULL LIMIT 1");
    db_bind_text(st, fsm_id(&r->lease_id, lease));
    db_bind_text(st, fsm_id(&r->session_id, session));
    db_bind_text(st, fsm_id(&r->egress_node_id, egress));
    bool known = db_step(st) == 1;
    db_done(st);
    return known;
}
