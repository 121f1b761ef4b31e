/* A delegated administrator never obtains, restores or approves more access than they could grant. */
#include "authority/nouns/identity/delegation.h"

#include "authority/nouns/access/grants/listing.h"
#include "authority/nouns/access/rule_set.h"
#include "authority/state/fsm_person.h"
#include "authority/state/privileges.h"

/* Whether the caller administers one of the organizations in the column organization_id. Takes over the statement. */
static int administers_any(struct fsm_ctx *x, struct db_stmt *st, bool *ret)
{
    int rc;
    *ret = false;
    while ((rc = db_step(st)) == 1) {
        rc = fsm_person_has(x, RIGHT_ORGANIZATION_ADMIN,
                            blob_str(db_col_text(st, "organization_id")));
        if (rc != 0) {
            *ret = rc == 1;
            break;
        }
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int administers_user(struct fsm_ctx *x, const char *user_id, bool *ret)
{
    return administers_any(
        x,
        fsm_select(x->db, "SELECT organization_id FROM admin_role_bindings WHERE user_id = ?",
                   user_id),
        ret);
}

/* Returns 1 if the caller could grant this access. */
static int could_grant(struct fsm_ctx *x, const char *organization, const char *accounts)
{
    return accounts[0] != '\0'
               ? 0
               : fsm_person_has(x, RIGHT_ORGANIZATION_ADMIN, blob_str(organization));
}

/* The lease's request has the accounts that the evaluator found. */
int delegation_could_grant_lease(struct fsm_ctx *x, const char *lease_id, bool *ret)
{
    struct db_stmt *st = fsm_select(
        x->db, "SELECT organization_id, account FROM access_requests WHERE id = ?", lease_id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = could_grant(x, db_col_text(st, "organization_id"), db_col_text(st, "account"));
    }
    db_done(st);
    *ret = rc == 1;
    return rc < 0 ? rc : 0;
}

/* Stops the listing at the first grant that the caller could not have created. */
static int find_foreign_grant(void *data, const struct access_entry *e)
{
    int rc = 1;
    for (size_t i = 0; rc == 1 && i < e->decision.count; i++) {
        const struct grant_part *p = &e->decision.parts[i];
        rc = p->state == GRANT_EXPIRED
                 ? 1
                 : could_grant(data, e->facts.resource.organization, p->accounts);
    }
    return rc < 0 ? rc : rc == 0;
}

int delegation_could_grant_user(struct fsm_ctx *x, const char *user_id, bool *ret)
{
    const struct access_listing listing = {
        .question = {.now_ms = x->now_ms, .assume_presence = true},
        .after_name = "",
        .after_id = "",
        .page_rows = PAGE_MAX,
        .visit = find_foreign_grant,
        .data = x};
    const int rc = access_each_resource(x->db, user_id, &listing);
    *ret = rc == 0;
    return rc < 0 ? rc : 0;
}

int delegation_check_grant_subject(struct fsm_ctx *x, struct blob kind, const char *id)
{
    bool member = false;
    if (!x->person.delegated) {
        return 0;
    }
    int rc = blob_equal(kind, blob_str("user")) ? administers_user(x, id, &member) : 0;
    if (rc != 0 || member) {
        return rc;
    }
    return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(organization_user_not_found),
                      "an organization administrator can grant access only to users of the "
                      "organization; run `rap user list` to see them");
}

int delegation_check_approval(struct fsm_ctx *x, const char *lease_id)
{
    char user_id[UUID_TEXT_MAX];
    bool member = false;
    bool covered = false;
    if (!x->person.delegated) {
        return 0;
    }
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT coalesce(user_id, '') FROM service_channel_leases WHERE id = ?",
                   lease_id),
        user_id, sizeof user_id);
    if (rc < 0) {
        return rc;
    }
    rc = administers_user(x, user_id, &member);
    if (rc != 0) {
        return rc;
    }
    rc = access_rule_set(x->v->level)->could_grant_lease(x, lease_id, &covered);
    if (rc != 0 || (member && covered)) {
        return rc;
    }
    return fsm_refuse(x, -ERR_DENIED, WHY_NEW(approval_requires_cluster_admin),
                      "only a cluster administrator can approve this request, because it opens an "
                      "SSH account or comes from outside your organization");
}

static int refuse_disabled_user(struct fsm_ctx *x)
{
    return fsm_refuse(x, -ERR_DENIED, WHY_NEW(disabled_user_requires_cluster_admin),
                      "the user is disabled; ask a cluster administrator to run `rap user enable`");
}

int delegation_check_user(struct fsm_ctx *x, const char *user_id)
{
    if (!x->person.delegated) {
        return 0;
    }
    int rc = fsm_exists(fsm_select(x->db,
                                   "SELECT 1 FROM admin_users WHERE id = ? AND status = 'disabled'"
                                   " AND disabled_by_delegate IS NULL",
                                   user_id));
    return rc == 1 ? refuse_disabled_user(x) : rc;
}

/* Another administrator of the organization can hold a limited device of the caller. */
static bool is_caller_on_unlimited_device(const struct fsm_ctx *x, const char *user_id)
{
    return strcmp(x->person.id, user_id) == 0 && x->person.reach[0] == '\0';
}

int delegation_check_reviewer(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level < LEVEL_PRIVILEGED_REVIEWERS || !x->person.delegated ||
        is_caller_on_unlimited_device(x, user_id)) {
        return 0;
    }
    const int rc = fsm_exists(fsm_select(x->db, "SELECT 1 WHERE " IS_REVIEWER("?1"), user_id));
    return rc == 1 ? fsm_refuse(x, -ERR_DENIED, WHY_NEW(reviewer_requires_cluster_admin),
                                "the user is a reviewer of access requests; ask a cluster "
                                "administrator to run this command")
                   : rc;
}

int delegation_check_accreditation(struct fsm_ctx *x, const char *device_id)
{
    char user_id[UUID_TEXT_MAX] = "";
    bool within = false;
    if (x->v->level < LEVEL_PRIVILEGED_REVIEWERS || !x->person.delegated) {
        return 0;
    }
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT user_id FROM admin_devices WHERE id = ?", device_id), user_id,
        sizeof user_id);
    if (rc < 0 || is_caller_on_unlimited_device(x, user_id)) {
        return rc < 0 ? rc : 0;
    }
    rc = administers_any(x,
                         fsm_select(x->db,
                                    "SELECT organization_id FROM admin_devices WHERE id = ? AND"
                                    " organization_id IS NOT NULL",
                                    device_id),
                         &within);
    if (rc != 0) {
        return rc;
    }
    return within ? delegation_check_reviewer(x, user_id)
                  : fsm_refuse(x, -ERR_DENIED, WHY_NEW(device_outside_organization),
                               "this device is not limited to your organization; ask a cluster "
                               "administrator to run `rap device accredit %s`",
                               device_id);
}

int delegation_check_enable(struct fsm_ctx *x, const char *user_id)
{
    bool covered = false;
    if (!x->person.delegated) {
        return 0;
    }
    const int rc = access_rule_set(x->v->level)->could_grant_user(x, user_id, &covered);
    if (rc != 0) {
        return rc;
    }
    return covered ? delegation_check_reviewer(x, user_id) : refuse_disabled_user(x);
}

int delegation_record_status(struct fsm_ctx *x, const char *user_id, bool disabled)
{
    if (x->v->level < LEVEL_DISABLED_BY_DELEGATE) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE admin_users SET disabled_by_delegate = nullif(?1, 0)"
                                    " WHERE id = ?2 AND disabled_by_delegate IS NOT nullif(?1, 0)");
    db_bind_int(st, disabled && x->person.delegated);
    db_bind_text(st, user_id);
    return db_run(st);
}

int delegation_overrides_disable(struct fsm_ctx *x, const char *user_id, bool *ret)
{
    *ret = false;
    if (x->v->level < LEVEL_DISABLED_BY_DELEGATE || x->person.delegated) {
        return 0;
    }
    int rc = fsm_exists(fsm_select(
        x->db, "SELECT 1 FROM admin_users WHERE id = ? AND disabled_by_delegate = 1", user_id));
    *ret = rc == 1;
    return rc < 0 ? rc : 0;
}
