#include "authority/nouns/access/rule_set.h"

#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/lease_terms.h"
#include "authority/replay/level_30/level_30.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/access/requests/request_rules.h"
#include "authority/nouns/identity/delegation.h"

static const struct access_rule_set released = {
    .offer = level_30_offer,
    .offer_approved = level_30_offer_approved,
    .keep_lease = level_30_keep_lease,
    .end_approvals = fsm_leases_end,
    .cut_lease = level_30_cut_lease,
    .revoke = level_30_revoke,
    .review = level_30_review_requests,
    .request_terms = level_30_request_terms,
    .insert_lease_request = level_30_insert_lease_request,
    .choose_parent = level_30_choose_parent,
    .requests_lose_grant = access_requests_end,
    .could_grant_lease = level_30_could_grant_lease,
    .could_grant_user = level_30_could_grant_user,
};

static const struct access_rule_set current = {
    .offer = lease_offer,
    .offer_approved = lease_offer_approved,
    .keep_lease = lease_decide_again,
    .end_approvals = leases_end_approvals,
    .cut_lease = lease_terms_cut,
    .review = access_review_changes,
    .request_terms = request_find_terms,
    .insert_lease_request = request_insert_for_lease,
    .choose_parent = request_choose_parent,
    .requests_lose_grant = requests_lose_grant,
    .could_grant_lease = delegation_could_grant_lease,
    .could_grant_user = delegation_could_grant_user,
};

const struct access_rule_set *access_rule_set(unsigned level)
{
    return level >= LEVEL_ADDITIVE_GRANTS ? &current : &released;
}

int access_revoke(struct fsm_ctx *x, const struct revocation *r)
{
    const struct access_rule_set *rules = access_rule_set(x->v->level);
    return rules->revoke == NULL ? 0 : rules->revoke(x, r);
}

int access_review(struct fsm_ctx *x, struct told_mark since)
{
    return access_rule_set(x->v->level)->review(x, since);
}

int access_review_plan(struct fsm_ctx *x, struct told_mark since)
{
    return access_rule_set(x->v->level)->revoke != NULL ? 0 : access_review(x, since);
}
