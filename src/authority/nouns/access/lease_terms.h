/* Leases under the evaluator, from level 31. The functions without a comment are members of struct access_rule_set.
 *
 * A lease stores its decision in the column `terms`, which node configurations only copy. They therefore depend neither on the time
 * nor on the number of grants. */
#ifndef RAP_AUTHORITY_NOUN_LEASE_TERMS_H
#define RAP_AUTHORITY_NOUN_LEASE_TERMS_H

#include "authority/nouns/access/grants/evaluate.h"
#include "authority/nouns/access/rule_set.h"

/* --- lease_terms.c --- */

/* The SSH accounts of a lease, in the fields that every release reads. */
struct ssh_logins {
    char now[SSH_LOGINS_MAX_BYTES + 1]; /* "dev,root" */
    int64_t until_ms; /* a grant for one of them ends then, and the lease later; 0: none does */
    char after[SSH_LOGINS_MAX_BYTES + 1]; /* the accounts that last as long as the lease */
    /* The accounts that end between until_ms and the lease, each with its end: "ops=1780003600000". An account that does not fit
     * ends at until_ms. */
    char ends[SSH_LOGINS_MAX_BYTES + 1];
};
/* Adds the accounts of one grant. ends_ms is 0 if it lasts as long as the lease. Level 30 stores the results of these two. */
void ssh_logins_add(struct ssh_logins *all, size_t room, const char *accounts, int64_t ends_ms);
/* After all grants are added, notes the end of one that lasts beyond all->until_ms. */
void ssh_logins_add_end(struct ssh_logins *all, const char *accounts, int64_t ends_ms);

/* Encodes the decision for a lease that ends at offer->until_ms. -ERR_TOO_LARGE: its grants do not fit. */
int lease_terms_encode(const struct access_case *c, enum device_kind device,
                       const struct access_decision *d, struct lease_offer *offer);
/* The recording mode of the chosen grant. A lease from level 30 has no terms yet, and its sessions satisfy its grant. */
enum access_record lease_terms_record(struct blob terms);
/* Whether a serving node that cannot read the list of grants must record every SSH session. True for a lease without terms. */
bool lease_terms_record_all(struct blob terms);
int lease_terms_cut(const struct lease_cut *c, struct config_lease *ret);

/* --- lease_offer.c --- */

int lease_offer(struct fsm_ctx *x, const struct lease_row *lease, struct lease_offer *ret);
int lease_offer_approved(struct fsm_ctx *x, const struct lease_row *lease, int64_t until_ms,
                         struct lease_offer *ret);
/* Refuses an offer that lacks a confirmation or an approved device. `name` is the resource as the user gave it. */
int lease_refuse_absent(struct fsm_ctx *x, const struct lease_offer *offer, const char *name);
int lease_decide_again(struct fsm_ctx *x, const struct lease_row *lease);
int leases_end_approvals(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);

/* --- lease_review.c --- */

int access_review_changes(struct fsm_ctx *x, struct told_mark since);
/* Moves the leases that have outlasted their grant to the next one. */
int leases_follow_grants(struct fsm_ctx *x);
bool leases_outlast_grants(struct db *db, int64_t now_ms);

#endif
