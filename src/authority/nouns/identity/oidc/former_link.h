/* The accounts that a reset or `rap user unlink` took from a user. Such an account cannot log in as the user, because an
 * attacker may have linked it. Its SCIM deactivation still disables the user. A former link lasts as long as its user.
 *
 * All of this needs LEVEL_SCIM_FORMER_LINKS. */
#ifndef RAP_AUTHORITY_NOUN_FORMER_LINK_H
#define RAP_AUTHORITY_NOUN_FORMER_LINK_H

#include "authority/nouns/identity/oidc/idp.h"

/* SQL: a table of the current and the former accounts of a user, with issuer, subject and object_id. */
#define ALL_ACCOUNTS_OF(user)                                                  \
    "(SELECT issuer, subject, object_id FROM idp_people WHERE user_id = " user \
    " UNION ALL SELECT issuer, subject, object_id FROM idp_former_links WHERE user_id = " user ")"

/* SQL: the former accounts that the user has not linked again, as a JSON array of "PROVIDER:SUBJECT". */
#define FORMER_ACCOUNTS(user)                                                                          \
    "(SELECT json_group_array(account) FROM (SELECT coalesce((SELECT min(name) FROM idps WHERE issuer" \
    " = f.issuer), f.issuer) || ':' || f.subject AS account FROM idp_former_links f WHERE f.user_id"   \
    " = " user " AND NOT EXISTS (SELECT 1 FROM idp_people WHERE user_id = f.user_id AND issuer ="      \
    " f.issuer AND subject = f.subject) ORDER BY 1))"

/* Call before the row of a linked account is deleted or becomes a ban. */
int fsm_former_link_record(struct fsm_ctx *x, const char *idp_id, const char *subject);
/* Checks a login with a banned account. If the ban comes from an unlink, returns 1 for its former user who links the
 * account again, and refuses any other login. Returns 0 for the ban of a removed user. */
int former_link_check_ban(struct db *db, const struct vouched *v, struct errmsg *em);
/* Deletes the bans of an account that its former user links again. */
int fsm_former_link_lift_bans(struct fsm_ctx *x, const struct vouched *v);

#endif
