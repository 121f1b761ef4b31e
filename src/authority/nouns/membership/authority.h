/* What others ask of authorities. */
#ifndef RAP_AUTHORITY_NOUN_AUTHORITY_H
#define RAP_AUTHORITY_NOUN_AUTHORITY_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "authority/nouns/membership/membership.h"

#define FSM_SQL_AUTHORITY                                                                      \
    "SELECT a.node_id, a.cluster_id, n.name, a.address, a.issuer_fingerprint,"                 \
    " a.status, a.added_at, a.removed_at"                                                      \
    " FROM cluster_authorities a LEFT JOIN nodes n ON n.id = a.node_id"
struct fsm_new_authority {
    const char *node_id;
    struct blob address;
    struct blob issuer_der;
    struct blob issuer_fingerprint;
    const char *status;
};
/* Notes whether an authority is on its way to a vote. Level LEVEL_VOTES. */
int fsm_authority_waits(struct fsm_ctx *x, const char *node_id, bool waits);
/* Writes the authority and its role. */
int fsm_authority_insert(struct fsm_ctx *x, const struct fsm_new_authority *a);
/* Refused with -ERR_NOT_FOUND unless the node is a present authority. */
int fsm_authority_get(struct fsm_ctx *x, const struct uuid *id, struct fsm_node *ret);
/* The node's status as an authority, as the state has it; "" when the node is no authority. */
void authority_status_of(struct fsm *f, const struct uuid *node_id, char *out, size_t size);
/* Whether the node was added as an authority, and not removed since. */
bool authority_is_present(struct fsm *f, const struct uuid *node_id);

struct authority_row {
    struct uuid id;
    const char *status, *address; /* until the next row */
    bool removed;
    bool votes; /* or is to */
    int64_t added_at_ms;
};
/* Every authority there ever was, in the order of ids. Call authority_next until it returns false, then db_done. */
struct db_stmt *authority_rows(struct fsm *f);
bool authority_next(struct db_stmt *st, struct authority_row *ret);
/* Appends the certificate of the node's issuing CA; nothing unless the node is a present authority. */
void authority_issuer_of(struct fsm *f, const struct uuid *node_id, struct buf *out);
/* The present authorities, in the order of ids: node_id, name, address, status. */
struct db_stmt *authorities_present(struct db *db);
/* The present authority with this name or id: node_id, name. */
struct db_stmt *authority_called(struct db *db, const char *text);

#endif
