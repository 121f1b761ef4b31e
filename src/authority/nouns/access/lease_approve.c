/* The approval of a pending lease, through its own route or through the lease's access request. */
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/identity/delegation.h"
#include "authority/nouns/identity/device.h"
#include "authority/state/command.h"

static int load_pending(struct fsm_ctx *x, const char *id, struct lease_row *ret)
{
    const int rc = fsm_lease_load_current(x, id, ret);
    if (rc <= 0 || ret->expires_at_ms <= x->now_ms) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(lease_not_found, id),
                                   "there is no lease %s: see `rap lease list`", id);
    }
    return ret->pending ? 0
                        : fsm_refuse(x, -ERR_DECIDED, WHY(lease_already_approved, id),
                                     "lease %s is already approved", id);
}

static int make_offer(struct fsm_ctx *x, const struct lease_row *l, int64_t until_ms,
                      struct lease_offer *ret)
{
    int64_t device_ends_ms;
    int rc = fsm_device_end(x, l->holder.device, &device_ends_ms);
    if (rc != 0) {
        return rc;
    }
    if (device_ends_ms != 0 && device_ends_ms <= x->now_ms) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(lease_requester_logged_out),
                          "the user who made this access request is no longer logged in");
    }
    rc = access_rule_set(x->v->level)->offer_approved(x, l, until_ms, ret);
    if (rc != 0 || ret->refusal == LEASE_GRANTED) {
        return rc;
    }
    const bool hours = ret->refusal == LEASE_OUTSIDE_HOURS;
    return fsm_refuse(x, -ERR_NO_GRANT,
                      WHY(lease_grant_not_valid, hours ? "at this time of day" : "any more"),
                      "the grant of this lease %s",
                      hours ? "is not valid at this time of day" : "is no longer valid");
}

int fsm_lease_activate(struct fsm_ctx *x, const char *id, int64_t until_ms, struct blob reason)
{
    struct lease_row lease = {.id = ""};
    struct lease_offer offer = {.until_ms = 0};
    int rc = load_pending(x, id, &lease);
    if (rc == 0) {
        rc = make_offer(x, &lease, until_ms, &offer);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE service_channel_leases SET status = 'active',"
                                           " expires_at = ?, approved_by_user_id = ? WHERE id = ?");
    db_bind_int(st, offer.until_ms);
    db_bind_opt(st, x->actor_id);
    db_bind_text(st, id);
    rc = db_run(st);
    rc = rc != 0 ? rc : fsm_lease_store_terms(x, id, &offer);
    if (rc == 0) {
        /* Another grant can extend the lease beyond its approval. */
        const bool outlasts = offer.grant_ends_ms != 0 && offer.grant_ends_ms < offer.until_ms;
        rc = access_request_lease_approved(x, id, outlasts ? offer.grant_ends_ms : offer.until_ms,
                                           reason);
    }
    return rc != 0 ? rc : fsm_lease_announce_approval(x, id);
}

COMMAND(lease_approve, IN_ORGANIZATION_OF_LEASE, WIDENS,
        .asked = {ASKED(lease_approve, lease, approve, AT(lease_id, leases))});

int fsm_lease_approve(struct fsm_ctx *x, const struct lease_approve *b)
{
    struct lease_row lease = {.id = ""};
    char id[UUID_TEXT_MAX];
    int rc = load_pending(x, fsm_id(&b->lease_id, id), &lease);
    if (rc != 0) {
        return rc;
    }
    if (x->v->level >= LEVEL_FACTORS && lease.holder.user[0] != '\0' &&
        strcmp(lease.holder.user, x->person.id) == 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY(second_approver_required, x->person.login),
                          "user %s made this request, so a different user must approve it",
                          x->person.login);
    }
    rc = delegation_check_approval(x, id);
    if (rc == 0) {
        rc = fsm_lease_activate(x, id, INT64_MAX, blob_str(""));
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_LEASE " WHERE l.id = ?", id);
}
