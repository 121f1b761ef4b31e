/* What candidates.c shares with listing.c and grant_excess.c. */
#ifndef RAP_AUTHORITY_NOUN_CANDIDATES_IMPL_H
#define RAP_AUTHORITY_NOUN_CANDIDATES_IMPL_H

#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/scope.h"

/* The columns depend on the level, which the evaluator's input must not: a caller could get it wrong, and lose a term. */
#define GRANT_COLUMNS "g.*"

#define RESOURCE_COLUMNS "r.id, r.organization_id, r.protocol, r.record, r.self_service, r.has_roles, r.target_ref"
/* Of the user u. A guest's login has a colon. */
#define IS_LOCAL_USER "instr(u.login, ':') = 0 AS is_local"

/* The caller frees ret->memory, also after an error. */
int candidates_read_grant(struct db *db, struct db_stmt *row, struct access_grant *ret);
struct scope_terms candidates_scope_terms(const struct access_grant *g);
/* Whether the grant covers a resource that it selects. */
bool candidates_cover(const struct access_grant *g, const struct access_resource *r);
/* Fills in g->presence. It reads nothing unless the grant has a term that the question does not assume. */
int candidates_load_presence(struct db *db, const char *user_id, const struct access_question *q,
                             struct access_grant *g);
void candidates_read_resource(struct db_stmt *row, struct access_resource *ret);
void candidates_read_user(struct db_stmt *row, struct access_subject *ret);
int candidates_load_resource(struct db *db, const char *id, struct access_resource *ret);
int candidates_load_user(struct db *db, const char *id, struct access_subject *ret);

#endif
