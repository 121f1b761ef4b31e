/* How leases are listed and found by id. */
#include "authority/nouns/access/grants/grant.h"
#include "authority/state/rows.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/requests/access_request.h"
#include "base/text.h"

/* What an approval of a pending lease would give. */
#define IF_PENDING(value) "(SELECT " value " FROM access_requests q WHERE q.id = l.id AND l.status = 'pending')"
#define FSM_SQL_LEASE_30 \
    FSM_SQL_LEASE_NOW_(", " IF_PENDING("q.account") " AS account, " \
                       IF_PENDING(SQL_DURATION_TEXT("q.duration_ms")) " AS duration")

ROWS(leases,
     .find = {.noun = "lease",
              .reason = "lease_not_found",
              .list = "rap lease list",
              QUERY_IDS("service_channel_leases", "id")},
     .said = {.by_part = PART_OF("service_channel_leases", "id")},
     .query = {{LEASE_QUERIES(FSM_SQL_LEASE_30)}});

int fsm_lease_load(struct fsm_ctx *x, const char *id, struct lease_row *ret)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT grant_id, user_id, device_id, entry_node_id, resource_id,"
        " status, expires_at FROM service_channel_leases WHERE id = ?",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        struct lease_holder *h = &ret->holder;
        text_copy(ret->id, sizeof ret->id, blob_str(id));
        text_copy(ret->grant_id, sizeof ret->grant_id, blob_str(db_col_text(st, "grant_id")));
        text_copy(h->user, sizeof h->user, blob_str(db_col_text(st, "user_id")));
        text_copy(h->device, sizeof h->device, blob_str(db_col_text(st, "device_id")));
        text_copy(h->entry, sizeof h->entry, blob_str(db_col_text(st, "entry_node_id")));
        text_copy(h->resource, sizeof h->resource, blob_str(db_col_text(st, "resource_id")));
        ret->expires_at_ms = db_col_int(st, "expires_at");
        ret->pending = strcmp(db_col_text(st, "status"), "pending") == 0;
    }
    db_done(st);
    return rc;
}
