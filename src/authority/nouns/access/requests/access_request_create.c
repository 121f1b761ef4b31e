/* The creation of an access request, by a user's command or by a connection attempt. */
#include "authority/nouns/access/requests/access_request_impl.h"

#include "authority/nouns/access/requests/request_rules.h"
#include "authority/state/command.h"
#include "wire/personal_account.h"

int access_request_check_reason(struct fsm_ctx *x, struct blob reason)
{
    bool plain = text_is_clean((const char *)reason.data, reason.len);
    for (size_t i = 0; plain && i < reason.len;) {
        /* Unicode's line separators and its overrides of the writing direction. */
        const uint32_t c = text_next((const char *)reason.data, reason.len, &i);
        plain = (c < 0x2028 || c > 0x202e) && (c < 0x2066 || c > 0x2069);
    }
    return plain ? 0
                 : fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_reason_invalid),
                              "a reason must be one line of text without control characters");
}

/* --- earlier requests --- */

/* Clients take text in backticks for the command to run next. */
#define DENIAL_COLUMNS                                                                          \
    "SELECT id, status, resource_name, ended_at, replace(end_reason, '`', '''') AS end_reason, CASE"   \
    " WHEN ended_by GLOB 'uid:*' THEN 'an administrator' ELSE ended_by END AS ended_by"

/* Refuses if the current row of DENIAL_COLUMNS is a recent denial. */
static int repeat_denial(struct fsm_ctx *x, struct db_stmt *row)
{
    const char *reason = db_col_text(row, "end_reason");
    if (strcmp(db_col_text(row, "status"), "denied") != 0 ||
        x->now_ms - db_col_int(row, "ended_at") >= ACCESS_REQUEST_DENIAL_MS) {
        return 0;
    }
    return fsm_refuse(x, -ERR_APPROVAL, WHY_NEW(access_request_denied),
                      "%s denied your access request for %s%s%s%s", db_col_text(row, "ended_by"),
                      db_col_text(row, "resource_name"), reason[0] == '\0' ? "" : " (reason: \"",
                      reason, reason[0] == '\0' ? "" : "\")");
}

/* Finds the request that this one repeats. Returns 1 if that request is open, and refuses if it was denied recently. */
static int find_repeated(struct fsm_ctx *x, const struct request_terms *t, struct blob reason,
                         char ret_id[UUID_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(
        x->db,
        DENIAL_COLUMNS ", " SQL_REQUEST_IS_OPEN " AND expires_at > ?5 AS is_open FROM"
                       " access_requests WHERE user_id = ?1 AND resource_id = ?2 AND lease_id IS"
                       " NULL AND coalesce(account, '') = ?3 AND (status = 'pending' OR reason ="
                       " ?4) ORDER BY is_open DESC, created_at DESC, id DESC LIMIT 1",
        x->person.id);
    db_bind_text(st, t->resource_id);
    db_bind_text(st, t->account);
    db_bind_opt(st, reason);
    db_bind_int(st, x->now_ms);
    int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret_id, UUID_TEXT_MAX, blob_str(db_col_text(st, "id")));
        rc = db_col_int(st, "is_open") != 0 ? 1 : repeat_denial(x, st);
    }
    db_done(st);
    return rc;
}

static int check_pending_limit(struct fsm_ctx *x)
{
    int64_t count = 0;
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT count(*) FROM access_requests WHERE user_id = ? AND"
                                    " status = 'pending' AND lease_id IS NULL AND expires_at > ?",
                                    x->person.id);
    db_bind_int(st, x->now_ms);
    const int rc = fsm_one_int(st, &count);
    if (rc < 0 || count < ACCESS_REQUESTS_PENDING_MAX) {
        return rc < 0 ? rc : 0;
    }
    return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(access_request_limit_reached),
                      "you have reached the limit of %d pending access requests; run `rap access "
                      "cancel ID` to withdraw one",
                      ACCESS_REQUESTS_PENDING_MAX);
}

/* The audit log keeps what the table forgets. */
static int record_creation(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM access_requests WHERE ended_at IS NOT NULL ORDER BY ended_at, id"
               " LIMIT max(0, (SELECT count(*) FROM access_requests) - ?)");
    db_bind_int(st, ACCESS_REQUESTS_KEPT);
    int rc = fsm_each(x, st, "DELETE FROM access_requests WHERE id = ?");
    if (rc == 0 && x->v->level >= LEVEL_31) {
        rc = request_review(x, id, "grant_changed"); /* stores its reviewers and terms */
    }
    return rc != 0 ? rc : access_request_audit(x, "access_request_created", id, blob_str(""));
}

/* --- a user's command --- */

int access_request_refuse_mismatch(struct fsm_ctx *x, const struct access_request_create *b,
                                   const struct grant_search *s, const char *name)
{
    switch (s->mismatch) {
        case MISMATCH_RESOURCE:
            break;
        case MISMATCH_ACCOUNT:
            return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(access_account_not_requestable),
                              "you cannot request the account %.*s on %s; run `rap access "
                              "eligible` to list the accounts that you can request",
                              (int)b->account.len, (const char *)b->account.data, name);
        case MISMATCH_DEVICE:
            return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(access_account_from_limited_device),
                              "you cannot request an account on %s, because this device's login is "
                              "limited to organization %s; ask a cluster administrator to run `rap "
                              "user code %s`",
                              name, x->person.reach, x->person.login);
        case MISMATCH_RECORDING:
            return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(access_request_cannot_record),
                              "you cannot request %s, because the grant requires a recording that "
                              "the sessions of this resource cannot have; ask an administrator "
                              "for a grant without --record must",
                              name);
        case MISMATCH_SCHEDULE:
            return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(access_request_outside_schedule),
                              "you cannot request %s at this time, because the grant's schedule "
                              "does not allow it; run `rap access eligible` to see the schedule",
                              name);
        case MISMATCH_DURATION:
            return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_duration_too_long),
                              "you can request %s for at most %s", name, s->longest);
    }
    return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(access_not_requestable),
                      "you have no grant that allows an access request for \"%s\"; run `rap access "
                      "eligible` to list the resources that you can request",
                      name);
}

int access_request_refuse_ambiguous(struct fsm_ctx *x, const char *name)
{
    return fsm_refuse(x, -ERR_AMBIGUOUS, WHY_NEW(access_resource_ambiguous),
                      "several resources are named %s; specify ORGANIZATION/NAME or the "
                      "resource_id from `rap access eligible -o json`",
                      name);
}

static int check_arguments(struct fsm_ctx *x, const struct access_request_create *b)
{
    size_t spaces = 0;
    while (spaces < b->reason.len && b->reason.data[spaces] == ' ') {
        spaces++;
    }
    if (x->person.id[0] == '\0') {
        return fsm_refuse(x, -ERR_NOT_LOGGED_IN, WHY_NEW(access_request_requires_user),
                          "only a user can request access; run `rap login` first");
    }
    if (spaces == b->reason.len) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_reason_required),
                          "an access request needs a reason: add --reason TEXT");
    }
    if (b->duration_ms < 0 || (b->duration_ms > 0 && b->duration_ms < 1000)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_duration_too_short),
                          "the duration of an access request must be at least 1s");
    }
    if (b->account.len > 0 && memchr(b->account.data, ',', b->account.len) != NULL) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_account_invalid),
                          "a request takes one account, role or group; omit the option to request "
                          "all of the grant");
    }
    /* Later, a group can be requested like any other name of a grant with reviewers. */
    if (x->v->level >= LEVEL_PERSONAL_ACCOUNTS && x->v->level < LEVEL_GRANT_PROTOCOLS &&
        personal_term_of(b->account) == PERSONAL_TERM_GROUP) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_unix_group_not_requestable),
                          "a Unix group cannot be requested, because a running process would keep "
                          "it afterwards; request +sudo, or ask an administrator for a grant");
    }
    return access_request_check_reason(x, b->reason);
}

static int insert_request(struct fsm_ctx *x, const char *id, const struct request_terms *t,
                          struct blob reason)
{
    /* The request shares its id with its temporary grant, and hooks find a lease's request by the lease's id. */
    int rc = fsm_exists(fsm_select(x->db,
                                   "SELECT 1 FROM access_grants WHERE id = ?1 UNION ALL SELECT 1"
                                   " FROM service_channel_leases WHERE id = ?1",
                                   id));
    if (rc != 0) {
        return rc < 0 ? rc : -ERR_CONFLICT;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO access_requests (id, cluster_id, organization_id, user_id, login, resource_id,"
        " resource_name, account, reason, duration_ms, grant_id, status, created_at, expires_at)"
        " SELECT ?, cluster_id, organization_id, ?, ?, id, name, nullif(?, ''), ?, ?, ?, 'pending',"
        " ?, ? FROM organization_resources WHERE id = ?",
        id);
    db_bind_text(st, x->person.id);
    db_bind_text(st, x->person.login);
    db_bind_text(st, t->account);
    db_bind_opt(st, reason);
    db_bind_int(st, t->duration_ms);
    db_bind_text(st, t->grant_id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, x->now_ms + ACCESS_REQUEST_PENDING_MS);
    db_bind_text(st, t->resource_id);
    rc = db_run(st);
    return rc != 0 ? rc : record_creation(x, id);
}

/* Approvers must not see the same need twice, once without a reason. */
static int replace_lease_requests(struct fsm_ctx *x, const char *resource_id)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT id FROM access_requests WHERE user_id = ? AND"
                                    " resource_id = ? AND status = 'pending' AND lease_id IS NOT"
                                    " NULL ORDER BY id",
                                    x->person.id);
    db_bind_text(st, resource_id);
    return access_requests_end(x, st, "replaced");
}

COMMAND(access_request_create, FOR_THEMSELF, NEUTRAL,
        .asked = {ASKED(access_request_create, access, request, FRESH(access_request_id),
                        TEXT(resource, "resource"), TEXT(reason, "reason"), TEXT(account, "login"),
                        TIME(duration_ms, "for"))});

int fsm_access_request_create(struct fsm_ctx *x, const struct access_request_create *b)
{
    struct request_terms terms = {.duration_ms = 0};
    char id[UUID_TEXT_MAX];
    int rc = check_arguments(x, b);
    if (rc == 0) {
        rc = access_rule_set(x->v->level)->request_terms(x, b, &terms);
    }
    if (rc == 0) {
        rc = find_repeated(x, &terms, b->reason, id);
    }
    if (rc != 0) {
        return rc < 0 ? rc : access_request_put_result(x, id);
    }
    rc = check_pending_limit(x);
    if (rc == 0) {
        rc = replace_lease_requests(x, terms.resource_id);
    }
    if (rc == 0) {
        rc = insert_request(x, fsm_id(&b->access_request_id, id), &terms, b->reason);
    }
    return rc != 0 ? rc : access_request_put_result(x, id);
}

/* --- a connection attempt --- */

static int check_earlier_requests(struct fsm_ctx *x, const char *user_id, const char *login,
                                  const char *resource_id)
{
    struct db_stmt *st = fsm_select(
        x->db,
        DENIAL_COLUMNS ", status = 'pending' AND expires_at > ?4 AS waits FROM access_requests"
                       " WHERE user_id IS nullif(?1, '') AND (?1 <> '' OR login = ?2) AND"
                       " resource_id = ?3 AND (status <> 'pending' OR lease_id IS NULL)"
                       " ORDER BY waits DESC, coalesce(ended_at, created_at) DESC, id DESC LIMIT 1",
        user_id);
    db_bind_text(st, login);
    db_bind_text(st, resource_id);
    db_bind_int(st, x->now_ms);
    int rc = db_step(st);
    if (rc == 1 && db_col_int(st, "waits") != 0) {
        rc = fsm_refuse(x, -ERR_APPROVAL, WHY_NEW(access_request_pending),
                        "your access request for %s is waiting for approval; ask an approver to "
                        "run `rap access approve %s`",
                        db_col_text(st, "resource_name"), db_col_text(st, "id"));
    } else if (rc == 1) {
        rc = repeat_denial(x, st);
    }
    db_done(st);
    return rc;
}

#define LOSS_TEXT_MAX 128

/* Explains why the user's latest approval has ended, if a change has ended it recently. Otherwise ret is empty. */
static int describe_lost_approval(struct fsm_ctx *x, const char *user_id, const char *resource_id,
                                  char ret[LOSS_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT ', and your last approval was revoked (' || replace(end_reason, '`', char(39)) || "
        "')'"
        " FROM (SELECT * FROM access_requests WHERE user_id = ? AND resource_id = ? ORDER BY"
        " created_at DESC, id DESC LIMIT 1) WHERE status = 'revoked' AND ended_by IS NULL AND"
        " ended_at > ?",
        user_id);
    db_bind_text(st, resource_id);
    db_bind_int(st, x->now_ms - ACCESS_REQUEST_DENIAL_MS);
    return fsm_one_text(st, ret, LOSS_TEXT_MAX);
}

int access_request_admit_lease(struct fsm_ctx *x, const char *user_id, const char *login,
                               const char *resource_id, const char *grant_id)
{
    char name[RESOURCE_TEXT_MAX + 1], loss[LOSS_TEXT_MAX] = "";
    if (x->v->level < LEVEL_ACCESS_REQUESTS) {
        return 0;
    }
    int rc = check_earlier_requests(x, user_id, login, resource_id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT ltrim(r.organization_id || '/', '/') || r.name FROM organization_resources r,"
        " access_grants g WHERE r.id = ? AND g.id = ? AND g.reviewers_team_id IS NOT NULL",
        resource_id);
    db_bind_text(st, grant_id);
    rc = fsm_one_text(st, name, sizeof name);
    if (rc <= 0) {
        return rc;
    }
    rc = describe_lost_approval(x, user_id, resource_id, loss);
    return rc < 0 ? rc
                  : fsm_refuse(x, -ERR_APPROVAL, WHY_NEW(access_request_required),
                               "%s requires an approved access request%s; run `rap access request "
                               "%s --reason TEXT`",
                               name, loss, name);
}

int access_request_lease_pending(struct fsm_ctx *x, const char *lease_id)
{
    if (x->v->level < LEVEL_ACCESS_REQUESTS) {
        return 0;
    }
    const int rc = access_rule_set(x->v->level)->insert_lease_request(x, lease_id);
    return rc != 0 ? rc : record_creation(x, lease_id);
}
