/* Which of the resources that a grant selects it covers. A grant selects by resource, wildcard and labels (coverage.h). Its account
 * options and its --protocol then exclude the resources that it does not read as opening.
 *
 * The functions are pure. Replicas run them, so a change needs a new schema level. */
#ifndef RAP_AUTHORITY_NOUN_SCOPE_H
#define RAP_AUTHORITY_NOUN_SCOPE_H

#include "authority/nouns/access/grants/evaluate.h"

/* The options of a grant that decide this. No string is NULL, and "" stands for an option that is not set. */
struct scope_terms {
    const char *protocols, *ssh_logins, *db_roles, *kube_groups;
    bool selects_many; /* it has a wildcard or labels */
};

/* coverage.h uses the numbers. */
enum grant_scope {
    SCOPE_EXCLUDED = 0,
    SCOPE_SUPPLEMENT = 1, /* it gives sudo or groups to a user whom another grant lets in */
    SCOPE_OPENS = 2,
};

enum grant_scope scope_of(const struct scope_terms *t, const struct access_resource *r);
/* Whether the grant is at most a supplement for every SSH resource. */
bool scope_only_supplements(const struct scope_terms *t);
bool scope_has_account_options(const struct scope_terms *t);
/* Whether an edit lifts the limit that a list of protocols or of names had set, without setting another. */
bool scope_loses_its_limit(const struct scope_terms *before, const struct scope_terms *after);
/* Whether no resource can be covered, whatever is created later. */
bool scope_is_empty(const struct scope_terms *t);
/* Whether both values of --protocol are lists, and share no protocol. */
bool scope_protocols_are_disjoint(const char *a, const char *b);
/* Whether the value `outer` is no list, or lists every word of `inner`. */
bool scope_protocols_include(const char *outer, const char *inner);
/* The --protocol that keeps the meaning that a grant had before the option existed, or NULL if the grant needs none. */
const char *scope_former_protocols(const struct scope_terms *t);

#endif
