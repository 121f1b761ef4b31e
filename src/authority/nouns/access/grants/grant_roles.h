/* The options --db-role and --kube-group, and the bits of enum role_term that say what --login means beside them. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_ROLES_H
#define RAP_AUTHORITY_NOUN_GRANT_ROLES_H

#include "authority/nouns/access/grants/evaluate.h"
#include "authority/state/command.h"

/* SQL, from level 31: whether the --login of the wildcard or label grant g names root or postgres as a role. */
#define SQL_GRANT_SUPERUSER_ROLE                                                                   \
    "coalesce(g.pattern IS NOT NULL AND g.role_terms & 13 = 1 AND (instr(',' || g.ssh_logins ||"   \
    " ',', ',root,') OR instr(',' || g.ssh_logins || ',', ',postgres,')), 0)"
_Static_assert((ROLE_TERM_LOGIN | ROLE_TERM_NO_SUPERUSER | ROLE_TERM_SEPARATE) == 13,
               "the expression above has these bits");

struct grant_roles {
    char db_roles[SSH_LOGINS_MAX_BYTES + 1], kube_groups[SSH_LOGINS_MAX_BYTES + 1];
};

/* The columns exist from level 32, so call this only for a grant with ROLE_TERM_SEPARATE. */
int grant_roles_load(struct db *db, const char *id, struct grant_roles *ret);
/* Below level 32, role_terms of 0 leave the row unchanged. */
int grant_roles_store(struct fsm_ctx *x, const struct grant_create *b, unsigned role_terms,
                      const char *id);

bool grant_has_role_options(const struct grant_create *b);
/* Whether the grant's --login cannot name a role or group, because the grant covers only the resources that enforce its options. */
bool grant_login_is_only_for_ssh(unsigned level, const struct grant_create *b);
/* The bits of the grant `b`, given those that it keeps or that its command sets. A stored wildcard or label grant (`had_pattern`)
 * keeps the meaning of root and postgres until it gets one of the options, or loses its --protocol. */
unsigned grant_role_terms(unsigned level, const struct grant_create *b, unsigned role_terms,
                          bool had_pattern);
/* Warns if an edit gives --login a meaning that its author may not expect. */
void grant_roles_warn(struct fsm_ctx *x, const struct grant_create *b, bool sets_login,
                      bool was_only_for_ssh, unsigned terms_before, unsigned terms_after);

/* The option and policy key for the accounts of such a resource: "login", "db-role" or "kube-group". */
const char *grant_account_option(enum resource_kind kind);

#endif
