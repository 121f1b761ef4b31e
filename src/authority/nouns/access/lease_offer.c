/* Applies the evaluator to one lease: at its issue, at its approval, and after a change. */
#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/lease_terms.h"
#include "base/text.h"

/* The columns of a lease that level 31 has added. */
struct stored_terms {
    int64_t grant_ends_ms;     /* 0: never */
    int64_t approved_until_ms; /* 0: the lease has no approval */
    enum access_record record;
    bool records_all;
};

/* The request has the end of an approval that the device's login has cut short, or that a correction of the clock has moved. */
static int load_stored(struct fsm_ctx *x, const struct lease_row *lease, struct stored_terms *ret)
{
    *ret = (struct stored_terms){.record = RECORD_MUST, .records_all = true};
    if (lease->id[0] == '\0' || lease->pending) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT terms, grant_ends_at, CASE WHEN approved_by_user_id IS NOT NULL THEN"
        " min(coalesce(grant_ends_at, l.expires_at), coalesce(q.expires_at, ?2)) END AS"
        " approved_until FROM service_channel_leases l LEFT JOIN access_requests q ON q.id = l.id"
        " WHERE l.id = ?1",
        lease->id);
    db_bind_int(st, ACCESS_NEVER);
    const int rc = db_step(st);
    if (rc == 1) {
        *ret = (struct stored_terms){
            .grant_ends_ms = db_col_int(st, "grant_ends_at"),
            .approved_until_ms = db_col_int(st, "approved_until"),
            .record = lease_terms_record(db_col_blob(st, "terms")),
            .records_all = lease_terms_record_all(db_col_blob(st, "terms"))};
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* Fills in the device and the time of the question. */
static int evaluate(struct fsm_ctx *x, const struct lease_holder *h, struct access_question *q,
                    struct access_result *ret)
{
    const bool of_user = h->user[0] != '\0';
    const struct access_pair pair = {.kind = of_user ? SUBJECT_USER : SUBJECT_NODE,
                                     .subject_id = of_user ? h->user : h->entry,
                                     .resource_id = h->resource};
    *ret = (struct access_result){.capacity = 0};
    q->now_ms = x->now_ms;
    const int rc = access_device_load(x->db, h->device, h->entry, &q->device);
    return rc != 0 ? rc : access_evaluate(x->db, &pair, q, ret);
}

static enum lease_refusal refusal_of_grant(const struct grant_part *p,
                                           const struct access_device *device)
{
    switch (p->state) {
        case GRANT_CHOSEN:
        case GRANT_ADDS:
        case GRANT_REDUNDANT:
        case GRANT_REQUESTABLE:
            return LEASE_GRANTED;
        case GRANT_UNCONFIRMED:
            return LEASE_UNCONFIRMED;
        case GRANT_CANNOT_CONFIRM:
            return LEASE_CANNOT_CONFIRM;
        case GRANT_DEVICE_UNAPPROVED:
            return LEASE_DEVICE_UNAPPROVED;
        case GRANT_OUTSIDE_HOURS:
            return LEASE_OUTSIDE_HOURS;
        case GRANT_REQUIRES_BROWSER:
            return p->record == RECORD_MUST ? LEASE_NEEDS_RECORDING : LEASE_NEEDS_BROWSER;
        case GRANT_CANNOT_RECORD:
            return LEASE_CANNOT_RECORD;
        case GRANT_EXCLUDES_DEVICE:
            return device->kind == DEVICE_WIREGUARD ? LEASE_NO_GRANT
                                                    : LEASE_ROLES_ON_LIMITED_DEVICE;
        case GRANT_SHADOWED:
        case GRANT_NO_ROOM:
        case GRANT_SUPPLEMENT:
        case GRANT_NO_ROLE:
        case GRANT_EXPIRED:
            break;
    }
    return LEASE_NO_GRANT;
}

/* A device that is limited to one organization learns nothing about the user's grants in another. */
static enum lease_refusal refusal_of(const struct access_result *r,
                                     const struct access_device *device)
{
    const struct access_decision *d = &r->decision;
    const enum lease_refusal of_grant = d->decisive == NULL ? LEASE_NO_GRANT
                                                            : refusal_of_grant(d->decisive, device);
    switch (d->reason) {
        case ACCESS_BY_GRANT:
            return of_grant;
        case ACCESS_OTHER_ORGANIZATION:
            return of_grant == LEASE_NO_GRANT || r->facts.resource.organization[0] != '\0'
                       ? LEASE_NO_GRANT
                       : LEASE_OTHER_ORGANIZATION;
        case ACCESS_NO_GRANT:
        case ACCESS_NO_ACCOUNT:
        case ACCESS_USER_DISABLED:
        case ACCESS_LOGIN_EXPIRED:
            break;
    }
    return LEASE_NO_GRANT;
}

/* The active lease of a decision that has a chosen grant. Leaves the terms to the caller, which may still change until_ms. */
static void make_offer(const struct access_decision *d, const struct access_question *q,
                       const struct stored_terms *stored, struct lease_offer *ret)
{
    *ret = (struct lease_offer){
        .until_ms = d->until_ms,
        .approved = d->chosen->grant->approval,
        .grant_ends_ms = zero_if_never(d->chosen->ends_ms),
        .replaces = access_requires_new_lease(&q->device, stored->record, d->chosen->record)};
    text_copy(ret->grant_id, sizeof ret->grant_id, blob_str(d->chosen->grant->id));
}

/* A refusal, or a lease that waits for an approval. */
static int offer_no_access(struct fsm_ctx *x, const struct access_result *r,
                           const struct access_device *device, struct lease_offer *ret)
{
    const struct access_decision *d = &r->decision;
    *ret = (struct lease_offer){.refusal = refusal_of(r, device),
                                .needs_approval = d->verdict == ACCESS_REQUEST};
    if (ret->needs_approval) {
        text_copy(ret->grant_id, sizeof ret->grant_id, blob_str(d->decisive->grant->id));
    }
    return ret->refusal == LEASE_DEVICE_UNAPPROVED
               ? access_device_name_node(x->db, device, ret->unapproved_node)
               : 0;
}

/* Released logs depend on this rule. A node of release 0.2.0 admits the accounts of the new terms on connections
 * that it opened without a recording. */
static int replace_for_older_node(struct fsm_ctx *x, const struct lease_row *lease,
                                  const struct stored_terms *stored, struct lease_offer *offer)
{
    if (stored->records_all || !lease_terms_record_all(blob_of(offer->terms, offer->terms_len))) {
        return 0;
    }
    const int rc = fsm_exists(fsm_select(
        x->db,
        "SELECT 1 FROM organization_resources r LEFT JOIN egress_pool_members m ON m.pool_id ="
        " r.egress_pool_id JOIN nodes n ON n.id IN (r.node_id, m.node_id) WHERE r.id = ? AND"
        " n.agent_version GLOB '0.2.*'",
        lease->holder.resource));
    offer->replaces = offer->replaces || rc == 1;
    return rc < 0 ? rc : 0;
}

/* After its window, a grant keeps the lease of its open connections, but gets no new one. */
static bool has_active_lease(const struct fsm_ctx *x, const struct lease_row *lease,
                             const struct stored_terms *stored, const struct access_question *q,
                             const struct access_decision *d)
{
    return d->verdict == ACCESS_ALLOW ||
           (d->chosen != NULL && !lease->pending && lease->expires_at_ms > x->now_ms &&
            !access_requires_new_lease(&q->device, stored->record, d->chosen->record));
}

/* A renewal takes the best grant, unless the lease has an approval or waits for one. */
int lease_offer(struct fsm_ctx *x, const struct lease_row *lease, struct lease_offer *ret)
{
    struct stored_terms stored;
    struct access_result r;
    int rc = load_stored(x, lease, &stored);
    if (rc != 0) {
        return rc;
    }
    struct access_question q = {
        .held_grant_id = lease->pending || stored.approved_until_ms != 0 ? lease->grant_id : NULL,
        .approved_until_ms = stored.approved_until_ms};
    rc = evaluate(x, &lease->holder, &q, &r);
    if (rc == 0 && has_active_lease(x, lease, &stored, &q, &r.decision)) {
        make_offer(&r.decision, &q, &stored, ret);
        if ((rc = lease_terms_encode(&r.facts, q.device.kind, &r.decision, ret)) == 0) {
            rc = replace_for_older_node(x, lease, &stored, ret);
        }
    } else if (rc == 0) {
        rc = offer_no_access(x, &r, &q.device, ret);
    }
    access_result_fini(&r);
    return rc;
}

int lease_refuse_absent(struct fsm_ctx *x, const struct lease_offer *offer, const char *name)
{
    if (offer->refusal == LEASE_UNCONFIRMED) {
        return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(confirmation_required),
                          ACCESS_UNCONFIRMED_FORMAT, name, name);
    }
    if (offer->refusal == LEASE_CANNOT_CONFIRM) {
        return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(cannot_confirm),
                          "the grant for %s requires a confirmation, which this login cannot give",
                          name);
    }
    char remedy[NAME_MAX_BYTES + 64] = "use the RAP client on an approved computer";
    if (offer->unapproved_node[0] != '\0') {
        (void)snprintf(remedy, sizeof remedy, "ask an administrator to run `rap device approve %s`",
                       offer->unapproved_node);
    }
    return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(device_unapproved),
                      "%s requires an approved device; %s", name, remedy);
}

static const struct grant_part *part_of_lease(const struct access_decision *d,
                                              const struct lease_row *lease)
{
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (strcmp(p->grant->id, lease->grant_id) == 0 && d->reason == ACCESS_BY_GRANT) {
            return p;
        }
    }
    return NULL;
}

int lease_offer_approved(struct fsm_ctx *x, const struct lease_row *lease, int64_t until_ms,
                         struct lease_offer *ret)
{
    struct access_question q = {.held_grant_id = lease->grant_id, .approved_until_ms = until_ms};
    struct access_result r;
    int rc = evaluate(x, &lease->holder, &q, &r);
    const struct grant_part *own = rc == 0 ? part_of_lease(&r.decision, lease) : NULL;
    if (own != NULL && own == r.decision.chosen) {
        make_offer(&r.decision, &q, &(struct stored_terms){.record = RECORD_MUST}, ret);
        rc = lease_terms_encode(&r.facts, q.device.kind, &r.decision, ret);
    } else {
        *ret = (struct lease_offer){.refusal = own != NULL && own->state == GRANT_OUTSIDE_HOURS
                                                   ? LEASE_OUTSIDE_HOURS
                                                   : LEASE_NO_GRANT};
    }
    access_result_fini(&r);
    return rc;
}

static bool may_wait(const struct access_decision *d, const struct lease_row *lease)
{
    const struct grant_part *own = part_of_lease(d, lease);
    return own != NULL && own->grant->approval && !own->is_supplement &&
           (own->state == GRANT_REQUESTABLE || own->state == GRANT_OUTSIDE_HOURS);
}

static bool ends_by(int64_t ends_ms, int64_t limit_ms)
{
    return ends_ms != 0 && ends_ms <= limit_ms;
}

/* A change renews a lease only if the lease needs another grant, or was due to end with its own. Other leases are not rewritten. */
static int update_lease(struct fsm_ctx *x, const struct lease_row *lease, enum device_kind device,
                        const struct stored_terms *stored, const struct access_result *r,
                        struct lease_offer *offer)
{
    const bool moves = strcmp(offer->grant_id, lease->grant_id) != 0 ||
                       offer->approved != (stored->approved_until_ms != 0);
    const bool was_cut_short = ends_by(stored->grant_ends_ms, lease->expires_at_ms) ||
                               ends_by(offer->grant_ends_ms, lease->expires_at_ms);
    const bool renews = moves || (was_cut_short && offer->until_ms > lease->expires_at_ms);
    if (!renews && offer->until_ms > lease->expires_at_ms) {
        offer->until_ms = lease->expires_at_ms;
    }
    int rc;
    if ((rc = lease_terms_encode(&r->facts, device, &r->decision, offer)) != 0 ||
        (rc = replace_for_older_node(x, lease, stored, offer)) != 0 || offer->replaces) {
        return rc;
    }
    return renews ? fsm_lease_extend(x, lease->id, offer)
                  : fsm_lease_store_terms(x, lease->id, offer);
}

int lease_decide_again(struct fsm_ctx *x, const struct lease_row *lease)
{
    struct stored_terms stored;
    struct lease_offer offer;
    struct access_result r;
    int rc = load_stored(x, lease, &stored);
    if (rc != 0 || lease->expires_at_ms <= x->now_ms) {
        return rc;
    }
    struct access_question q = {.held_grant_id = lease->grant_id,
                                .approved_until_ms = stored.approved_until_ms};
    bool continues = false;
    rc = evaluate(x, &lease->holder, &q, &r);
    if (rc == 0 && lease->pending) {
        continues = may_wait(&r.decision, lease);
    } else if (rc == 0 && r.decision.chosen != NULL) {
        make_offer(&r.decision, &q, &stored, &offer);
        rc = offer.replaces ? 0 : update_lease(x, lease, q.device.kind, &stored, &r, &offer);
        continues = !offer.replaces;
    }
    access_result_fini(&r);
    return rc != 0 ? rc : continues;
}

static int end_approval(struct fsm_ctx *x, const char *id, const char *reason)
{
    struct lease_row lease;
    int rc = fsm_lease_load(x, id, &lease);
    if (rc != 1 || lease.pending) {
        return rc != 1 ? rc : fsm_lease_end(x, id, reason);
    }
    rc = db_run(fsm_select(
        x->db, "UPDATE service_channel_leases SET approved_by_user_id = NULL WHERE id = ?", id));
    return rc != 0 ? rc : fsm_lease_lost(x, id, reason);
}

int leases_end_approvals(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = end_approval(x, all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}
