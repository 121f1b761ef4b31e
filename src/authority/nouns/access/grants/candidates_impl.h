/* What candidates.c shares with listing.c. */
#ifndef RAP_AUTHORITY_NOUN_CANDIDATES_IMPL_H
#define RAP_AUTHORITY_NOUN_CANDIDATES_IMPL_H

#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/evaluate.h"

#define GRANT_COLUMNS                                                                            \
    "g.id, g.subject_kind, g.subject_id, g.reviewers_team_id, g.hours, g.ssh_logins,"             \
    " g.access_rules, g.expires_at, g.max_session_ms, g.record, g.clipboard, g.parent_grant_id," \
    " g.approval, g.wireguard, g.role_terms"

#define RESOURCE_COLUMNS "r.id, r.organization_id, r.protocol, r.record, r.self_service, r.has_roles"

/* The caller frees ret->memory, also after an error. */
int candidates_read_grant(struct db *db, struct db_stmt *row, struct access_grant *ret);
void candidates_read_resource(struct db_stmt *row, struct access_resource *ret);
void candidates_read_user(struct db_stmt *row, struct access_subject *ret);
int candidates_load_resource(struct db *db, const char *id, struct access_resource *ret);
int candidates_load_user(struct db *db, const char *id, struct access_subject *ret);

#endif
