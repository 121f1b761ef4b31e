/* Alerts: one open row for each kind and subject, whoever leads. How far people have been told stands in the row, so that a
 * successor neither forgets to nor says it twice:
 *
 *   untold ──> telling ──> told that it began ──> telling that it is over ──> told
 *                 └── a minute later another authority may begin anew: the first one is gone */
#include "authority/state/command.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/operations/alert.h"

#define SQL_ALERT_WITH(told)                                                                  \
    "SELECT a.id, a.cluster_id, a.kind, a.subject_id, a.subject_name, a.severity, a.title,"    \
    " a.detail, a.next, a.began_at, a.ended_at, " told ", a.told_at, (SELECT m.ends_at FROM"     \
    " alert_mutes m WHERE m.kind = a.kind AND m.subject_id = a.subject_id) AS muted_until_at"  \
    " FROM cluster_alerts a"
#define FSM_SQL_ALERT SQL_ALERT_WITH("a.told")

struct alert_row {
    char id[UUID_TEXT_MAX];
    char kind[ALERT_KIND_MAX_BYTES + 1];
    char subject[65];
    int64_t told, told_at;
    bool over;
};

static int get_alert(struct fsm_ctx *x, const struct uuid *alert_id, struct alert_row *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT kind, subject_id, told, told_at, ended_at"
                                           " FROM cluster_alerts WHERE id = ?");
    db_bind_text(st, fsm_id(alert_id, ret->id));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->kind, sizeof ret->kind, "%s", db_col_text(st, "kind"));
        (void)snprintf(ret->subject, sizeof ret->subject, "%s", db_col_text(st, "subject_id"));
        ret->told = db_col_int(st, "told");
        ret->told_at = db_col_int(st, "told_at");
        ret->over = !db_col_is_null(st, "ended_at");
    }
    db_done(st);
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(alert_not_found, ret->id),
                                 "there is no alert %s: see `rap alert list`", ret->id)
           : rc < 0 ? rc
                    : 0;
}

static int answer(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, FSM_SQL_ALERT " WHERE a.id = ?", id);
}

static int find_open(struct fsm_ctx *x, const struct alert_set *b, char ret[UUID_TEXT_MAX])
{
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM cluster_alerts WHERE kind = ? AND"
                                           " subject_id = ? AND ended_at IS NULL");
    db_bind_textn(st, (const char *)b->kind.data, b->kind.len);
    db_bind_textn(st, (const char *)b->subject_id.data, b->subject_id.len);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret, UUID_TEXT_MAX, "%s", db_col_text(st, "id"));
    }
    db_done(st);
    return rc;
}

static void bind_texts(struct db_stmt *st, const struct alert_set *b)
{
    const struct blob *const texts[] = {&b->severity, &b->title, &b->detail, &b->next};
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        db_bind_textn(st, texts[i]->len == 0 ? "" : (const char *)texts[i]->data, texts[i]->len);
    }
}

static int begin(struct fsm_ctx *x, const struct alert_set *b, char id[UUID_TEXT_MAX])
{
    int64_t open = 0;
    int rc = fsm_one_int(
        db_prepare(x->db, "SELECT count(*) FROM cluster_alerts WHERE ended_at IS NULL"), &open);
    if (rc >= 0 && open >= ALERTS_OPEN_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(alert_limit_reached, ALERTS_OPEN_MAX),
                          "the limit of %d firing alerts is reached", ALERTS_OPEN_MAX);
    }
    if (rc < 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO cluster_alerts (severity, title, detail, next, id, cluster_id, kind,"
               " subject_id, subject_name, began_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    bind_texts(st, b);
    db_bind_text(st, fsm_id(&b->alert_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->kind.data, b->kind.len);
    db_bind_textn(st, (const char *)b->subject_id.data, b->subject_id.len);
    db_bind_textn(st, (const char *)b->subject_name.data, b->subject_name.len);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

COMMAND_OF_NOBODY(alert_set);
int fsm_alert_set(struct fsm_ctx *x, const struct alert_set *b)
{
    char id[UUID_TEXT_MAX];
    if (!blob_equal(b->severity, blob_str("bad")) && !blob_equal(b->severity, blob_str("warn"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(alert_severity_invalid),
                          "the alert severity must be bad or warn");
    }
    int rc = find_open(x, b, id);
    if (rc == 1) {
        struct db_stmt *st = db_prepare(x->db, "UPDATE cluster_alerts SET severity = ?, title = ?,"
                                               " detail = ?, next = ? WHERE id = ?");
        bind_texts(st, b);
        db_bind_text(st, id);
        rc = db_run(st);
    } else if (rc == 0) {
        rc = begin(x, b, id);
    }
    return rc != 0 ? rc : answer(x, id);
}

/* The last ones stay to be looked at. */
static int forget_old(struct fsm_ctx *x)
{
    return fsm_each(x,
                    db_prepare(x->db, "SELECT id FROM cluster_alerts WHERE ended_at IS NOT NULL"
                                      " ORDER BY ended_at DESC, id LIMIT 100 OFFSET 1000"),
                    "DELETE FROM cluster_alerts WHERE id = ?");
}
_Static_assert(ALERTS_KEPT == 1000, "the statement above says so");

COMMAND_OF_NOBODY(alert_over);
int fsm_alert_over(struct fsm_ctx *x, const struct alert_over *b)
{
    struct alert_row row;
    int rc = get_alert(x, &b->alert_id, &row);
    if (rc == 0 && row.over) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(alert_already_resolved),
                          "the alert is already resolved");
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE cluster_alerts SET ended_at = ? WHERE id = ?");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, row.id);
    rc = db_run(st);
    rc = rc != 0 ? rc : forget_old(x);
    return rc != 0 ? rc : answer(x, row.id);
}

/* A new step sets the channels that lack its notification. A repeated step can only remove some. */
static int set_unsent(struct fsm_ctx *x, const char *id, uint64_t unsent, bool is_repeated)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE cluster_alerts SET unsent_channels = nullif(iif(?3,"
                                    " unsent_channels & ?2, ?2), 0) WHERE id = ?1",
                                    id);
    db_bind_int(st, (int64_t)(unsent & ALERT_CHANNELS_ALL));
    db_bind_int(st, is_repeated);
    return db_run(st);
}

/* One step after the other; and what somebody began to tell and did not end is begun anew. */
COMMAND_OF_NOBODY(alert_tell);
int fsm_alert_tell(struct fsm_ctx *x, const struct alert_tell *b)
{
    struct alert_row row;
    int rc = get_alert(x, &b->alert_id, &row);
    if (rc != 0) {
        return rc;
    }
    const bool next = b->told == (uint64_t)row.told + 1 && b->told <= ALERT_TOLD_OVER;
    const bool anew = b->told == (uint64_t)row.told &&
                      x->now_ms - row.told_at >= ALERT_TELLING_MS &&
                      (b->told == ALERT_TELLING || b->told == ALERT_TELLING_OVER);
    const bool withdraws = x->v->level >= LEVEL_31 && b->told == ALERT_WITHDRAW &&
                           row.told == ALERT_TELLING && row.over;
    const bool is_sent = b->told == ALERT_TOLD_BEGUN || b->told == ALERT_TOLD_OVER;
    if (x->v->level >= LEVEL_31 && is_sent && b->told == (uint64_t)row.told) {
        rc = set_unsent(x, row.id, b->unsent, true);
        return rc != 0 ? rc : answer(x, row.id);
    }
    if (!next && !anew && !withdraws) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(alert_notification_already_claimed),
                          "another authority is sending this notification of the alert, so this "
                          "authority does not send it");
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE cluster_alerts SET told = ?, told_at = ? WHERE id = ?");
    db_bind_int(st, withdraws ? ALERT_UNTOLD : (int64_t)b->told);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, row.id);
    rc = db_run(st);
    if (rc == 0 && x->v->level >= LEVEL_31) {
        rc = set_unsent(x, row.id, is_sent ? b->unsent : 0, false);
    }
    return rc != 0 ? rc : answer(x, row.id);
}

static int audit_mute(struct fsm_ctx *x, const struct alert_row *row, int64_t until_ms)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "kind", row->kind);
    fsm_json_int(&j, "until", until_ms);
    const struct fsm_audit a = {
        .event = "alert_muted", .subject_type = "alert", .subject_id = row->id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

COMMAND(alert_mute, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(alert_mute, alert, mute, AT(alert_id, alerts),
                        ENDS(until_ms, "for", ALERT_MUTE_MS))});
int fsm_alert_mute(struct fsm_ctx *x, const struct alert_mute *b)
{
    struct alert_row row;
    int rc = get_alert(x, &b->alert_id, &row);
    if (rc == 0 && b->until_ms > x->now_ms + ALERT_MUTE_MAX_MS) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(alert_mute_too_long),
                          "an alert can be muted for at most 90d");
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "DELETE FROM alert_mutes WHERE ends_at <= ?1 OR"
                                           " (kind = ?2 AND subject_id = ?3)");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, row.kind);
    db_bind_text(st, row.subject);
    rc = db_run(st);
    if (rc == 0 && b->until_ms > x->now_ms) {
        st = db_prepare(x->db, "INSERT INTO alert_mutes (kind, subject_id, cluster_id, ends_at)"
                               " VALUES (?, ?, ?, ?)");
        db_bind_text(st, row.kind);
        db_bind_text(st, row.subject);
        db_bind_text(st, x->cluster_id);
        db_bind_int(st, b->until_ms);
        rc = db_run(st);
    }
    rc = rc != 0 ? rc : audit_mute(x, &row, b->until_ms);
    return rc != 0 ? rc : answer(x, row.id);
}

/* --- what is told of them --- */

/* status: "open" or "over" only those. */
static int query_alerts(struct db *db, const struct query_args *args, struct mp_writer *w,
                        struct errmsg *em)
{
    struct query_page p = {.cursor_column = "id"};
    if (args->id != NULL) {
        return query_one(db, &rows_alerts.find, FSM_SQL_ALERT " WHERE a.id = ?", args->id, w, em);
    }
    int rc = query_page_limit(args, &p.limit, em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        db, FSM_SQL_ALERT " WHERE (?1 IS NULL OR a.id < ?1) AND (?3 IS NULL OR (?3 = 'open') ="
                          " (a.ended_at IS NULL)) ORDER BY a.id DESC LIMIT ?2");
    db_bind_text(st, args->cursor);
    db_bind_int(st, (int64_t)p.limit + 1);
    db_bind_text(st, args->status);
    return query_put_page(&p, st, w, em);
}

ROWS(alerts,
     .find = {.noun = "alert",
              .reason = "alert_not_found",
              .list = "rap alert list",
              QUERY_IDS("cluster_alerts", "id")},
     .said = {.by_part = PART_OF("cluster_alerts", "id")}, .query = {{.run = query_alerts}});

bool alert_is_open(struct db *db, const char *kind, const char *subject_id)
{
    struct db_stmt *st = fsm_select(
        db, "SELECT 1 FROM cluster_alerts WHERE kind = ? AND subject_id = ? AND ended_at IS NULL",
        kind);
    db_bind_text(st, subject_id);
    return fsm_exists(st) == 1;
}

struct db_stmt *alerts_open_of_kind(struct db *db, const char *kind, const char *subject_id)
{
#define OPEN_OF_KIND "SELECT subject_id, severity FROM cluster_alerts WHERE kind = ? AND ended_at IS NULL"
    if (subject_id == NULL) {
        return fsm_select(db, OPEN_OF_KIND, kind);
    }
    struct db_stmt *st = fsm_select(db, OPEN_OF_KIND " AND subject_id = ?", kind);
    db_bind_text(st, subject_id);
    return st;
}

bool alert_is_open_for_many(struct db *db, const char *kind)
{
    return alert_is_open(db, kind, "");
}

size_t alerts_open_with_subject(struct db *db, const char *kind)
{
    return (size_t)fsm_number(fsm_select(db,
                                         "SELECT count(*) FROM cluster_alerts WHERE kind = ? AND"
                                         " subject_id <> '' AND ended_at IS NULL",
                                         kind));
}

struct db_stmt *alerts_open(struct db *db)
{
    return db_prepare(db, "SELECT id, kind, subject_id, severity, title FROM"
                          " cluster_alerts WHERE ended_at IS NULL"
                          " ORDER BY id LIMIT 500");
}

/* ?1: now, ?2: lost_ms, ?3: whether the state supports ALERT_WITHDRAW. */
/* clang-format off */
#define IS_OBSOLETE "(a.kind = 'access_request' AND a.told = 1 AND a.ended_at IS NOT NULL)"
#define ALERTS_TO_TELL(condition)                                                                         \
    "SELECT id, step FROM (SELECT a.id, CASE WHEN " IS_OBSOLETE " THEN 5 WHEN a.told IN (1, 3)"           \
    " THEN a.told ELSE a.told + 1 END AS step, row_number() OVER (PARTITION BY a.told,"                   \
    " a.kind = 'access_request' ORDER BY a.told_at, a.id) AS place FROM cluster_alerts a"                 \
    " WHERE ((a.told = 0 AND a.ended_at IS NULL AND NOT EXISTS (SELECT 1 FROM alert_mutes m"              \
    " WHERE m.kind = a.kind AND m.subject_id = a.subject_id AND m.ends_at > ?1))"                         \
    " OR (a.told = 2 AND a.ended_at IS NOT NULL) OR (a.told IN (1, 3) AND a.told_at <= ?2))"              \
    " AND iif(" IS_OBSOLETE ", 1, " condition ")) WHERE place <= 16 ORDER BY id"
#define TEAM_ALERTS_TO_TELL                                                                            \
    ALERTS_TO_TELL("a.kind = 'access_request' AND EXISTS (SELECT 1 FROM access_requests q CROSS JOIN " \
                   REVIEWER_TEAMS_31 " WHERE q.id = a.subject_id AND t.notify IS NOT NULL)")
/* clang-format on */
_Static_assert(ALERT_WITHDRAW == 5 && ALERTS_TO_TELL_MAX == 4 * 2 * 16,
               "the statement above says so");

struct db_stmt *alerts_to_tell(struct db *db, int64_t now_ms, int64_t lost_ms, bool teams_only)
{
    struct db_stmt *st = db_prepare(db, teams_only ? TEAM_ALERTS_TO_TELL : ALERTS_TO_TELL("1"));
    db_bind_int(st, now_ms);
    db_bind_int(st, lost_ms);
    return st;
}

struct db_stmt *alerts_partly_sent(struct db *db)
{
    return db_prepare(db,
                      SQL_ALERT_WITH("a.told - 1 AS told") " WHERE a.unsent_channels IS NOT NULL"
                                                           " ORDER BY a.id");
}

unsigned alert_unsent_channels(struct db *db, const struct uuid *alert_id)
{
    char id[UUID_TEXT_MAX];
    return (unsigned)fsm_number(fsm_select(
        db, "SELECT unsent_channels FROM cluster_alerts WHERE id = ?", fsm_id(alert_id, id)));
}

unsigned alert_told(struct db *db, const struct uuid *alert_id, bool *ret_resolved)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(db, "SELECT told, ended_at FROM cluster_alerts WHERE id = ?",
                                    fsm_id(alert_id, id));
    const bool exists = db_step(st) == 1;
    const unsigned told = exists ? (unsigned)db_col_int(st, "told") : ALERT_TOLD_OVER;
    *ret_resolved = !exists || !db_col_is_null(st, "ended_at");
    db_done(st);
    return told;
}
