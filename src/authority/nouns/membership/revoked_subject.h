/* The OIDC subjects of revoked hosts. A platform issues new tokens to a host that RAP has revoked, so no join token approves a request
 * with such a subject. Several hosts can share a subject, and an administrator restores it by approving one of those requests.
 *
 * The subject of a host that joined below LEVEL_REVOKED_SUBJECTS is unknown, and the id of its join token takes its place. Below
 * that level, these functions do nothing. */
#ifndef RAP_AUTHORITY_NOUN_REVOKED_SUBJECT_H
#define RAP_AUTHORITY_NOUN_REVOKED_SUBJECT_H

#include "authority/nouns/membership/membership.h"

/* Revokes the node's subject, if it has one, and holds the pending requests with that subject. */
int fsm_subject_revoke(struct fsm_ctx *x, const struct fsm_node *n);
/* Stores the subject of a new request, and holds the request if that subject is revoked. */
int fsm_subject_record(struct fsm_ctx *x, const char *join_id, const char *subject);
/* Call when a request is approved. If it is held, a token's approval is refused, and an administrator's restores the subject.
 * Other requests that are held stay so, because one of them may be from the revoked host. */
int fsm_subject_approve(struct fsm_ctx *x, const char *join_id);
/* Whether the request is held, and because of which node. */
bool request_is_held(struct fsm *f, const char *join_id, char ret_node[NAME_MAX_BYTES + 1]);

#endif
