/* What others ask of grants. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_H
#define RAP_AUTHORITY_NOUN_GRANT_H

#include "authority/nouns/access/resource_labels.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

/* SQL, from level 30: the target of grant g as listings show it: "db1", "web-*", "env=prod" or "web-* env=prod". r is the
 * grant's resource, if it has one. */
#define FSM_GRANT_TARGET FSM_GRANT_TARGET_OR("r.name")
#define FSM_GRANT_TARGET_OR(name)                                                               \
    "CASE WHEN g.selector IS NULL THEN coalesce(g.pattern, " name ") WHEN g.pattern = '*' THEN" \
    " g.selector ELSE g.pattern || ' ' || g.selector END"
/* SQL: the column max_session, which is the session limit of grant g as users type it. */
#define FSM_GRANT_MAX_SESSION                                                                  \
    "CASE WHEN g.max_session_ms = 0 THEN NULL WHEN g.max_session_ms % 3600000 = 0 THEN"         \
    " (g.max_session_ms / 3600000) || 'h' WHEN g.max_session_ms % 60000 = 0 THEN"               \
    " (g.max_session_ms / 60000) || 'm' ELSE (g.max_session_ms / 1000) || 's' END AS max_session"
/* FSM_GRANT_TARGET, with the organization before a pattern or labels. */
#define FSM_GRANT_QUALIFIED_TARGET \
    "coalesce(nullif(g.organization_id, '') || '/', '') || " FSM_GRANT_TARGET

int fsm_grants_end_about(struct fsm_ctx *x, const char *subject_kind, const char *subject_id,
                         const char *reason);
int fsm_grants_end_resource(struct fsm_ctx *x, const char *resource_id, const char *reason);
int fsm_grants_expire(struct fsm_ctx *x, int64_t before_ms);
/* For a temporary grant, whose row an approval has inserted. */
int fsm_grant_audit_created(struct fsm_ctx *x, const char *id);
/* Removes the reviewers of the grants in the statement's column id, which then require an administrator's approval. Takes over the
 * statement. */
int fsm_grants_forget_reviewers(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);
/* Deletes and audits the grants in the statement's column id. Takes over the statement. */
int fsm_grants_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason);

#endif
