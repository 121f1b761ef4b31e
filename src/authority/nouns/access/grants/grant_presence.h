/* The options --confirm and --devices of a grant. Their columns exist from LEVEL_PRESENCE. */
#ifndef RAP_AUTHORITY_NOUN_GRANT_PRESENCE_H
#define RAP_AUTHORITY_NOUN_GRANT_PRESENCE_H

#include "authority/nouns/access/requests/access_request.h"
#include "authority/state/command.h"

/* SQL: the columns confirm, confirm_ms and devices of grant g. */
#define SQL_GRANT_PRESENCE SQL_DURATION_TEXT("g.confirm_ms") " AS confirm, g.confirm_ms, g.devices"

/* Refuses invalid values, and terms that no user of the grant could meet. `protocol` is "" for a wildcard or labels. */
int grant_presence_check(struct fsm_ctx *x, const struct grant_create *b, const char *protocol);
/* For WIDENS_WHEN of grant_set. An edit that only adds these terms or shortens the window takes access away. */
int grant_edit_widens(struct db *db, const void *body, bool *ret);
int grant_presence_store(struct fsm_ctx *x, const struct grant_create *b, const char *id);
/* Adds the terms that are set to the details of an audit event. `grant` has the columns of SQL_GRANT_PRESENCE. */
void grant_presence_describe(struct db_stmt *grant, struct fsm_json *j);

#endif
