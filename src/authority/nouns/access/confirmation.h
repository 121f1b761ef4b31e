/* Confirmations of grants with --confirm: each row opens one grant for one device at one entry node (decision 0352).
 *
 * A row outlives its window, because connections that began in the window continue under it. The entry node of a browser is the
 * cluster's ID. */
#ifndef RAP_AUTHORITY_NOUN_CONFIRMATION_H
#define RAP_AUTHORITY_NOUN_CONFIRMATION_H

#include "authority/nouns/node_config/told.h"

/* SQL: the time until which confirmation c of grant g admits new connections. */
#define SQL_WINDOW_END "min(c.confirmed_at + g.confirm_ms, coalesce(c.closed_at, c.confirmed_at + g.confirm_ms))"

/* SQL: the organization of grant g. r is the grant's resource, if it has one. */
#define SQL_GRANT_ORGANIZATION "coalesce(r.organization_id, g.organization_id)"

/* Writes the answer of access.confirmations. Needs LEVEL_PRESENCE. */
int confirmations_query(struct db *db, const char *user_id, const char *device_organization,
                        int64_t now_ms, struct mp_writer *w);

/* Keeps the windows of a grant open when the upgrade spells out its protocols. */
int fsm_confirmations_add_protocols(struct fsm_ctx *x, const char *grant_id);

/* The functions below accept every level. */

/* Closes or deletes the confirmations that the row changes since the mark have outdated. */
int fsm_confirmations_review(struct fsm_ctx *x, struct told_mark since);
/* Moves the confirmations of a device, with closed windows, to the later login that has taken over its client node. */
int fsm_confirmations_hand_over(struct fsm_ctx *x, const char *device_id);
/* Deletes the confirmations under which no connection can still be open. */
int fsm_confirmations_expire(struct fsm_ctx *x, int64_t before_ms);
bool confirmations_overdue(struct fsm *f, int64_t now_ms);

#endif
