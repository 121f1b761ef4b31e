/* Access requests under the evaluator, from level 31. The functions without a comment are members of struct access_rule_set.
 *
 * Every grant that allows a pending request covers it, and the reviewers of all these grants can decide. The approval binds the request
 * to one grant of the approver's, whose terms the temporary grant copies. A connection attempt's request has only its lease's grant. */
#ifndef RAP_AUTHORITY_NOUN_REQUEST_RULES_H
#define RAP_AUTHORITY_NOUN_REQUEST_RULES_H

#include "authority/nouns/access/grants/evaluate.h"
#include "authority/nouns/access/rule_set.h"

/* --- request_terms.c --- */

int request_find_terms(struct fsm_ctx *x, const struct access_request_create *b,
                       struct request_terms *ret);
int request_insert_for_lease(struct fsm_ctx *x, const char *lease_id);
int request_choose_parent(struct fsm_ctx *x, const struct request_row *r, int64_t *ret_ends_ms);
/* Whether the grant allows the request, now or within its schedule. */
bool grant_allows_request(enum resource_kind kind, const struct grant_part *p, const char *accounts,
                          int64_t duration_ms);

/* --- request_coverage.c --- */

/* Decides an open request again. Stores its grant, reviewers and terms, or ends it with this cause. */
int request_review(struct fsm_ctx *x, const char *id, const char *cause);
/* For the raise to level 31. */
int requests_review_all(struct fsm_ctx *x);
/* After a change of the protocol or credential, so that an approved Unix account does not become a database role. */
int requests_review_resource(struct fsm_ctx *x, const char *resource_id);
int requests_lose_grant(struct fsm_ctx *x, struct db_stmt *ids, const char *cause);

#endif
