/* The steps that creating and editing a grant share. Both describe the complete grant as a struct grant_create. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_TERMS_H
#define RAP_AUTHORITY_NOUN_GRANT_TERMS_H

#include "authority/nouns/access/grants/grant_protocols.h"
#include "authority/state/command.h"
#include "base/labels.h"

/* --- grant_terms.c --- */

struct grant_pattern {
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char names[NAME_MAX_BYTES + 1];
    char selector[LABELS_TEXT_MAX_BYTES + 1];
};

/* The terms that the row stores in another form than the command has them. */
struct grant_terms {
    struct blob logins;
    char resource[UUID_TEXT_MAX];
    struct grant_pattern pattern;
    char protocols[GRANT_PROTOCOLS_TEXT_MAX];
    unsigned role_terms; /* enum role_term */
};

enum grant_change { GRANT_NEW, GRANT_NEW_TARGET, GRANT_NEW_ACCOUNTS, GRANT_SAME_TARGET };

/* role_terms is the result of grant_role_terms. */
int grant_terms_check(struct fsm_ctx *x, const struct grant_create *b, enum grant_change change,
                      unsigned role_terms, struct grant_terms *ret);
int grant_refuse_delegated_reviewers(struct fsm_ctx *x);
/* Stores the optional terms. Their columns must be NULL. */
int grant_terms_store(struct fsm_ctx *x, const struct grant_create *b, const struct grant_terms *t,
                      const char *id);

/* --- grant_find.c --- */

/* The statement for the answer about the grant ?1. */
const char *grant_select_sql(const struct fsm_ctx *x);
/* Makes the grant the command's result. */
int grant_put(struct fsm_ctx *x, const char *id);

/* --- grant.c --- */

/* Adds the grant's terms to the details of an audit event. */
int grant_describe(struct fsm_ctx *x, const char *id, struct fsm_json *j,
                   char ret_organization[ORGANIZATION_MAX_BYTES + 1]);

/* The argument `resource` names one resource or is a pattern. With a pattern, ret_id is the id of the cluster. */
int grant_make_target(struct prepare *p, struct blob resource, struct uuid *ret_id,
                      struct blob *ret_pattern);
/* Whether the signed request has this target. */
bool grant_said_target(struct said *s, const struct uuid *id, struct blob pattern);

/* The argument `reviewers` names a team or, from LEVEL_31, the administrators. A command has the ID of the cluster for them. */
int grant_make_reviewers(struct prepare *p, struct uuid *ret);
bool grant_said_reviewers(struct said *s, const struct uuid *id);
/* Replaces that ID with its meaning: the grant requires approval, and has no team of reviewers. */
int grant_resolve_reviewers(struct fsm_ctx *x, struct grant_create *g);
bool grant_reviewers_are_admins(const struct fsm_ctx *x, const struct uuid *id);

#endif
