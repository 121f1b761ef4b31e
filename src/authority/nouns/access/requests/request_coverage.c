/* Decides an open request again. */
#include "authority/nouns/access/requests/request_rules.h"

#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/requests/access_request_impl.h"
#include "wire/access_rules.h"

/* One request under review. */
struct coverage {
    struct db_stmt *row; /* SQLite keeps its column values while the table changes */
    const char *id, *account;
    int64_t duration_ms;
    bool pending;
    struct access_result result;
    const struct grant_part *own; /* of the request's grant, or NULL */
};

static const struct grant_part *find_part(const struct access_decision *d, const char *grant_id)
{
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (strcmp(p->grant->id, grant_id) == 0) {
            return p;
        }
    }
    return NULL;
}

/* Whether the restrictions of `a` allow all that those of `b` allow. */
static bool is_no_stricter(const struct access_grant *a, const struct access_grant *b)
{
    return a->record <= b->record && (a->clipboard_shut & ~b->clipboard_shut) == 0 &&
           (a->confirm_ms == 0 || (b->confirm_ms != 0 && b->confirm_ms <= a->confirm_ms)) &&
           (!a->needs_approved_device || b->needs_approved_device) &&
           access_rules_include(blob_str(a->access_rules), blob_str(b->access_rules));
}

/* --- the request of a connection attempt --- */

/* A restriction that has no effect on this resource is not part of the approval. */
static int store_lease_terms(struct fsm_ctx *x, const struct coverage *c)
{
    const struct grant_part *p = c->own;
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE access_requests SET (account, duration_ms, record_mode, clipboard_shut,"
        " access_rules) = (nullif(?2, ''), ?3, ?4, ?5, ?6) WHERE id = ?1 AND (record_mode,"
        " clipboard_shut, access_rules) IS NOT (?4, ?5, ?6)",
        c->id);
    db_bind_text(st, c->pending ? p->accounts : c->account);
    db_bind_int(st, c->pending ? grant_lease_life_ms(p->grant) : c->duration_ms);
    db_bind_int(st, p->record == RECORD_OFF ? RECORD_OFF : p->grant->record);
    db_bind_int(st, p->clipboard_shut);
    db_bind_text(st, p->grant->access_rules);
    return db_run(st);
}

/* A lease follows its grant by itself, also to its end. It must not get more than its approver saw. */
static int review_lease_request(struct fsm_ctx *x, const struct coverage *c, const char **ret_cause)
{
    if (c->own == NULL || !c->own->grant->approval) {
        return 0;
    }
    const bool has_terms = !db_col_is_null(c->row, "record_mode");
    if (c->pending && has_terms &&
        (strcmp(c->account, c->own->accounts) != 0 ||
         c->duration_ms != grant_lease_life_ms(c->own->grant))) {
        *ret_cause = "grant_changed";
        return 0;
    }
    const struct access_grant approved = {
        .record = (enum access_record)db_col_int(c->row, "record_mode"),
        .clipboard_shut = (unsigned)db_col_int(c->row, "clipboard_shut"),
        .access_rules = db_col_text(c->row, "access_rules")};
    if (!c->pending &&
        (!access_accounts_include(c->result.facts.resource.kind, c->account, c->own->accounts) ||
         (has_terms && !is_no_stricter(&approved, c->own->grant)))) {
        *ret_cause = "grant_widened";
        return 0;
    }
    return c->pending || !has_terms ? store_lease_terms(x, c) : 0;
}

/* --- a user's request --- */

static bool covers(const struct coverage *c, const struct grant_part *p)
{
    return p != NULL &&
           grant_allows_request(c->result.facts.resource.kind, p, c->account, c->duration_ms);
}

static bool parent_covers_approval(const struct coverage *c)
{
    const struct grant_part *temporary = find_part(&c->result.decision, c->id);
    return temporary != NULL && covers(c, c->own) && c->own->ends_ms >= temporary->ends_ms &&
           is_no_stricter(c->own->grant, temporary->grant) && c->own->record <= temporary->record &&
           (!c->own->grant->excludes_wireguard || temporary->grant->excludes_wireguard);
}

/* The request's own grant if that still covers it. Otherwise the best one that does, or NULL. */
static const struct grant_part *find_cover(const struct coverage *c)
{
    const struct access_decision *d = &c->result.decision;
    const struct grant_part *best = NULL;
    if (!c->pending || covers(c, c->own)) {
        return c->pending || parent_covers_approval(c) ? c->own : NULL;
    }
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (covers(c, p) &&
            (best == NULL || (best->state != GRANT_REQUESTABLE && p->state == GRANT_REQUESTABLE))) {
            best = p;
        }
    }
    return best;
}

struct reviewer_teams {
    size_t count, len;
    char ids[ACCESS_REQUEST_TEAMS_MAX * (UUID_TEXT_MAX + 2) + 1]; /* the items of a JSON array */
};

static void add_team(struct reviewer_teams *teams, const char *id)
{
    if (id[0] != '\0' && teams->count < ACCESS_REQUEST_TEAMS_MAX &&
        strstr(teams->ids, id) == NULL) {
        teams->len += (size_t)snprintf(teams->ids + teams->len, sizeof teams->ids - teams->len,
                                       "%s\"%s\"", teams->count++ == 0 ? "" : ",", id);
    }
}

/* A team joins only within its grant's schedule, and then stays for as long as the grant covers the request. */
static int store_cover(struct fsm_ctx *x, const struct coverage *c, const struct grant_part *cover)
{
    const struct access_decision *d = &c->result.decision;
    const char *before = db_col_text(c->row, "reviewer_teams");
    struct reviewer_teams teams = {.count = 0};
    add_team(&teams, cover->grant->reviewers_team_id);
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        const char *team = p->grant->reviewers_team_id;
        if (covers(c, p) && (p->state == GRANT_REQUESTABLE || strstr(before, team) != NULL)) {
            add_team(&teams, team);
        }
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE access_requests SET grant_id = ?2, reviewer_teams = '[' || ?3 || ']' WHERE id = ?1"
        " AND (grant_id, reviewer_teams) IS NOT (?2, '[' || ?3 || ']')",
        c->id);
    db_bind_text(st, cover->grant->id);
    db_bind_text(st, teams.ids);
    return db_run(st);
}

/* --- one request --- */

/* An approval of a user's request is for all devices, and that of a lease for the lease's device. */
static int evaluate_request(struct fsm_ctx *x, struct coverage *c)
{
    const bool of_node = db_col_is_null(c->row, "user_id");
    const struct access_pair pair = {
        .kind = of_node ? SUBJECT_NODE : SUBJECT_USER,
        .subject_id = db_col_text(c->row, of_node ? "entry_node_id" : "user_id"),
        .resource_id = db_col_text(c->row, "resource_id")};
    struct access_question q = {.now_ms = x->now_ms, .assume_presence = true};
    int rc = db_col_is_null(c->row, "lease_id")
                 ? 0
                 : access_device_load(x->db, db_col_text(c->row, "device_id"),
                                      db_col_text(c->row, "entry_node_id"), &q.device);
    rc = rc != 0 ? rc : access_evaluate(x->db, &pair, &q, &c->result);
    c->own = rc != 0 ? NULL : find_part(&c->result.decision, db_col_text(c->row, "grant_id"));
    return rc;
}

/* Sets *ret_cause if the request must end. */
static int review_row(struct fsm_ctx *x, struct db_stmt *row, const char *cause,
                      const char **ret_cause)
{
    struct coverage c = {.row = row,
                         .id = db_col_text(row, "id"),
                         .account = db_col_text(row, "account"),
                         .duration_ms = db_col_int(row, "duration_ms"),
                         .pending = strcmp(db_col_text(row, "status"), "pending") == 0};
    int rc = evaluate_request(x, &c);
    if (rc == 0 && c.result.decision.reason == ACCESS_USER_DISABLED) {
        *ret_cause = "user_disabled";
    } else if (rc == 0 && !db_col_is_null(row, "lease_id")) {
        rc = review_lease_request(x, &c, ret_cause);
    } else if (rc == 0) {
        const struct grant_part *cover = find_cover(&c);
        *ret_cause = cover == NULL ? cause : NULL;
        rc = cover == NULL ? 0 : store_cover(x, &c, cover);
    }
    access_result_fini(&c.result);
    return rc;
}

int request_review(struct fsm_ctx *x, const char *id, const char *cause)
{
    const char *end_cause = NULL;
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT q.*, l.device_id, l.entry_node_id FROM access_requests q LEFT JOIN"
        " service_channel_leases l ON l.id = q.lease_id WHERE q.id = ? AND q.ended_at IS NULL AND"
        " q.expires_at > ?",
        id);
    db_bind_int(st, x->now_ms);
    int rc = db_step(st);
    if (rc == 1) {
        rc = review_row(x, st, cause, &end_cause);
    }
    db_done(st);
    return rc != 0 || end_cause == NULL
               ? rc
               : access_requests_end(x, fsm_select(x->db, "SELECT ? AS id", id), end_cause);
}

/* --- several requests --- */

static int review_each(struct fsm_ctx *x, const struct node_ids *ids, const char *cause)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ids->count; i++) {
        rc = request_review(x, ids->id[i], cause);
    }
    return rc;
}

int requests_review_all(struct fsm_ctx *x)
{
    struct node_ids all = {0};
    int rc = node_ids_read(db_prepare(x->db,
                                      "SELECT id FROM access_requests WHERE " SQL_REQUEST_IS_OPEN
                                      " ORDER BY id"),
                           "id", &all);
    rc = rc != 0 ? rc : review_each(x, &all, "grant_changed");
    node_ids_fini(&all);
    return rc;
}

int requests_review_resource(struct fsm_ctx *x, const char *resource_id)
{
    struct node_ids all = {0};
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM access_requests WHERE ended_at IS NULL AND resource_id = ? ORDER BY id",
        resource_id);
    int rc = node_ids_read(st, "id", &all);
    if (rc == 0) {
        rc = review_each(x, &all, "resource_changed");
    }
    node_ids_fini(&all);
    return rc;
}

int requests_lose_grant(struct fsm_ctx *x, struct db_stmt *ids, const char *cause)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    rc = rc != 0 ? rc : review_each(x, &all, cause);
    /* A review leaves the requests of leases and expired requests as they are. */
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = access_requests_end(x,
                                 fsm_select(x->db,
                                            "SELECT id FROM access_requests q WHERE id = ? AND NOT"
                                            " EXISTS (SELECT 1 FROM access_grants WHERE id ="
                                            " q.grant_id)",
                                            all.id[i]),
                                 cause);
    }
    node_ids_fini(&all);
    return rc;
}
