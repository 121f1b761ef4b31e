/* The commands that approve, deny, revoke and cancel an access request. */
#include "authority/nouns/access/requests/access_request_impl.h"

#include "authority/nouns/access/grants/grant_protocols.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/session_context.h"
#include "authority/nouns/identity/quota.h"
#include "authority/state/command.h"

static int load_request(struct fsm_ctx *x, struct blob typed, struct request_row *ret)
{
    struct errmsg em = ERRMSG_INIT;
    char text[65];
    text_copy(text, sizeof text, typed);
    *ret = (struct request_row){.relation = RELATION_AUDITOR};
    int rc = access_request_find(
        x->db, &(struct access_viewer){x->person.id, x->person.reach, x->v->level}, text, ret->id,
        &ret->relation, &em);
    if (rc == -ERR_NOT_FOUND) {
        return fsm_refuse(x, rc, WHY_NEW(access_request_not_found), "%s", em.text);
    }
    if (rc == -ERR_AMBIGUOUS) {
        return fsm_refuse(x, rc, WHY_NEW(access_request_ambiguous), "%s", em.text);
    }
    if (rc != 0) {
        return rc;
    }
    /* clang-format off */
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT user_id, resource_id, grant_id, lease_id, account, duration_ms, " SQL_DURATION_TEXT("duration_ms")
        " AS duration, CASE WHEN " SQL_REQUEST_IS_OPEN " AND expires_at <= ?2 THEN 'expired' ELSE status END AS"
        " status FROM access_requests WHERE id = ?1",
        ret->id);
    /* clang-format on */
    db_bind_int(st, x->now_ms);
    rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->user_id, UUID_TEXT_MAX, blob_str(db_col_text(st, "user_id")));
        text_copy(ret->resource_id, UUID_TEXT_MAX, blob_str(db_col_text(st, "resource_id")));
        text_copy(ret->grant_id, UUID_TEXT_MAX, blob_str(db_col_text(st, "grant_id")));
        text_copy(ret->status, sizeof ret->status, blob_str(db_col_text(st, "status")));
        text_copy(ret->duration, sizeof ret->duration, blob_str(db_col_text(st, "duration")));
        ret->duration_ms = db_col_int(st, "duration_ms");
        ret->has_lease = !db_col_is_null(st, "lease_id");
        text_copy(ret->account, sizeof ret->account, blob_str(db_col_text(st, "account")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int require_approver(struct fsm_ctx *x, const struct request_row *r)
{
    switch (r->relation) {
        case RELATION_REVIEWER:
        case RELATION_ADMINISTRATOR:
        case RELATION_ORGANIZATION_ADMIN:
            return 0;
        case RELATION_REQUESTER:
            return fsm_refuse(x, -ERR_DENIED, WHY_NEW(access_request_is_own),
                              "you cannot review your own access request; ask a reviewer to "
                              "decide, or run `rap access cancel %s`",
                              r->id);
        case RELATION_AUDITOR:
            break;
    }
    return fsm_refuse(x, -ERR_DENIED, WHY_NEW(access_reviewer_required),
                      "only the grant's reviewers and administrators can review this access "
                      "request; run `rap access show %s` to see the reviewers",
                      r->id);
}

static int require_status(struct fsm_ctx *x, const struct request_row *r, const char *status)
{
    return strcmp(r->status, status) == 0
               ? 0
               : fsm_refuse(x, -ERR_DECIDED, WHY_NEW(access_request_status_conflict),
                            "access request %s is %s, not %s; run `rap access show %s` for details",
                            r->id, r->status, status, r->id);
}

/* --- approval --- */

static int check_approval(struct fsm_ctx *x, const struct request_row *r, int64_t duration_ms)
{
    int rc = require_approver(x, r);
    if (rc != 0) {
        return rc;
    }
    rc = fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM admin_login_codes WHERE user_id = ? AND robot = 1", x->person.id));
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_DENIED, WHY_NEW(service_account_cannot_approve),
                                   "a service account cannot approve an access request");
    }
    /* This cluster can neither ask a guest for a factor nor tell a guest from a service account. */
    rc = fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM admin_users WHERE id = ? AND peer_id IS NOT NULL", x->person.id));
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_DENIED, WHY_NEW(guest_cannot_approve),
                                   "a guest from a peer cluster cannot approve an access request; "
                                   "ask a reviewer or an administrator of this cluster");
    }
    if (r->relation == RELATION_ORGANIZATION_ADMIN && r->account[0] != '\0') {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(account_approval_requires_reviewer),
                          "only a reviewer or a cluster administrator can approve this request, "
                          "because it opens an SSH account, a group or a role");
    }
    if (duration_ms < 0 || (duration_ms > 0 && duration_ms < 1000) ||
        duration_ms > r->duration_ms) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(approved_duration_invalid),
                          "--for must be between 1s and the requested %s", r->duration);
    }
    return require_status(x, r, "pending");
}

static int check_grant_limits(struct fsm_ctx *x, const struct request_row *r)
{
    int64_t count = 0;
    const int rc = fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM access_grants"), &count);
    if (rc < 0) {
        return rc;
    }
    const bool has_quota = x->v->level < LEVEL_31 || r->relation == RELATION_ORGANIZATION_ADMIN;
    return count < GRANTS_MAX
               ? (has_quota ? quota_check_grant(x, r->resource_id) : 0)
               : fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(temporary_grant_limit_reached),
                            "an approval creates a temporary grant, and the limit of %d grants is "
                            "reached; ask an administrator to delete a grant",
                            GRANTS_MAX);
}

/* The parent's time limits are part of the expiry, so that the temporary grant adds its account to a lease under another grant. */
static int insert_temporary_grant(struct fsm_ctx *x, const char *id, int64_t until_ms)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO access_grants (id, cluster_id, subject_kind, subject_id, resource_id,"
        " expires_at, max_session_ms, approval, created_by_user_id, created_at, ssh_logins,"
        " parent_grant_id, record, clipboard, access_rules, wireguard) SELECT q.id, q.cluster_id, "
        "'user',"
        " q.user_id, q.resource_id, ?2, 0, 0, ?3, ?4, coalesce(q.account, 'none'), g.id, g.record,"
        " g.clipboard, g.access_rules, g.wireguard FROM access_requests q JOIN access_grants g ON "
        "g.id ="
        " q.grant_id WHERE q.id = ?1",
        id);
    db_bind_int(st, until_ms);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    int rc = db_run(st);
    if (rc == 0 && x->v->level >= LEVEL_RESOURCE_ROLES) {
        /* The grant is for one resource, so ssh_logins holds the approved names of any kind. */
        st = fsm_select(x->db,
                        "UPDATE access_grants AS t SET role_terms = (SELECT role_terms & ?2 FROM"
                        " access_grants WHERE id = t.parent_grant_id) WHERE id = ?1",
                        id);
        db_bind_int(st, ROLE_TERMS_ALL);
        rc = db_run(st);
    }
    if (rc == 0 && x->v->level >= LEVEL_PRESENCE) {
        rc = db_run(fsm_select(x->db,
                               "UPDATE access_grants AS t SET (confirm_ms, devices) = (SELECT"
                               " confirm_ms, devices FROM access_grants WHERE id ="
                               " t.parent_grant_id) WHERE id = ?",
                               id));
    }
    if (rc == 0) {
        rc = grant_protocols_inherit(x, id);
    }
    if (rc == 0) {
        rc = db_run(fsm_select(
            x->db, "UPDATE access_requests SET temporary_grant_id = id WHERE id = ?", id));
    }
    return rc != 0 ? rc : fsm_grant_audit_created(x, id);
}

static int approve_with_grant(struct fsm_ctx *x, const struct request_row *r, int64_t until_ms,
                              struct blob reason)
{
    int64_t parent_ends_ms = 0;
    int rc = access_rule_set(x->v->level)->choose_parent(x, r, &parent_ends_ms);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(access_request_grant_not_valid),
                                   "the grant of this access request is not valid at this time");
    }
    until_ms = parent_ends_ms < until_ms ? parent_ends_ms : until_ms;
    rc = check_grant_limits(x, r);
    if (rc == 0) {
        rc = access_request_mark_approved(x, r->id, until_ms, reason);
    }
    if (rc == 0) {
        rc = insert_temporary_grant(x, r->id, until_ms);
    }
    if (rc == 0) {
        rc = sessions_add_approver(x, r->user_id, r->resource_id);
    }
    return rc != 0 ? rc
                   : access_revoke(x, &(struct revocation){.kind = REVOKE_APPROVED, .id = r->id});
}

COMMAND(access_request_approve, FOR_THEMSELF, WIDENS,
        .asked = {ASKED(access_request_approve, access, approve, AT_TEXT(request),
                        TIME(duration_ms, "for"), TEXT(reason, "reason"))});

int fsm_access_request_approve(struct fsm_ctx *x, const struct access_request_approve *b)
{
    struct request_row r;
    int rc = load_request(x, b->request, &r);
    if (rc == 0) {
        rc = check_approval(x, &r, b->duration_ms);
    }
    if (rc == 0) {
        rc = access_request_check_reason(x, b->reason);
    }
    if (rc != 0) {
        return rc;
    }
    const int64_t until_ms = x->now_ms + (b->duration_ms != 0 ? b->duration_ms : r.duration_ms);
    rc = r.has_lease ? fsm_lease_activate(x, r.id, until_ms, b->reason)
                     : approve_with_grant(x, &r, until_ms, b->reason);
    return rc != 0 ? rc : access_request_put_result(x, r.id);
}

/* --- denial, revocation and cancellation --- */

static int check_end(struct fsm_ctx *x, const struct request_row *r, const char *status)
{
    const bool denies = strcmp(status, "denied") == 0;
    if (denies || strcmp(status, "revoked") == 0) {
        const int rc = require_approver(x, r);
        return rc != 0 ? rc : require_status(x, r, denies ? "pending" : "approved");
    }
    if (strcmp(status, "cancelled") != 0 || r->relation != RELATION_REQUESTER) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(access_requester_required),
                          "only the requester can cancel an access request; run `rap access deny` "
                          "or `rap access revoke` instead");
    }
    return strcmp(r->status, "approved") == 0 ? 0 : require_status(x, r, "pending");
}

#define ENDS_REQUEST(verb, status_)                                                      \
    ASKED(access_request_end, access, verb, AT_TEXT(request), IS_TEXT(status, status_), \
          TEXT(reason, "reason"))

COMMAND(access_request_end, FOR_THEMSELF, NARROWS, TAKES_AWAY,
        .asked = {ENDS_REQUEST(deny, "denied"), ENDS_REQUEST(revoke, "revoked"),
                  ENDS_REQUEST(cancel, "cancelled")});

int fsm_access_request_end(struct fsm_ctx *x, const struct access_request_end *b)
{
    struct request_row r;
    char status[17];
    text_copy(status, sizeof status, b->status);
    int rc = load_request(x, b->request, &r);
    if (rc == 0) {
        rc = check_end(x, &r, status);
    }
    if (rc == 0) {
        rc = access_request_check_reason(x, b->reason);
    }
    if (rc == 0) {
        rc = access_request_close(x, r.id, status, b->reason);
    }
    return rc != 0 ? rc : access_request_put_result(x, r.id);
}
