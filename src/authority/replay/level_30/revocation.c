/* Ends or moves the leases that one change no longer allows. */
#include "authority/replay/level_30/level_30.h"

#include "authority/replay/level_30/level_30_impl.h"
#include "authority/nouns/access/lease.h"

static int shorten_lease(struct fsm_ctx *x, const char *id, int64_t until_ms)
{
    struct db_stmt *st = db_prepare(
        x->db,
        "UPDATE service_channel_leases SET expires_at = ?1 WHERE id = ?2 AND expires_at > ?1");
    db_bind_int(st, until_ms);
    db_bind_text(st, id);
    return db_run(st);
}

static int review_lease(struct fsm_ctx *x, const struct revocation *edit, const char *id)
{
    static const char reason[] = "grant_changed";
    struct lease_row lease;
    struct grant_found own, best;
    const char *why;
    int rc = fsm_lease_load(x, id, &lease);
    if (rc != 1) {
        return rc;
    }
    const char *user = lease.holder.user[0] == '\0' ? NULL : lease.holder.user;
    struct grant_lookup search = {.grant_id = edit->id,
                                  .user_id = user,
                                  .device_id = lease.holder.device,
                                  .node_id = lease.holder.entry,
                                  .resource_id = lease.holder.resource};
    const int covered = fsm_grant_find_for_device(x, &search, &own, &why);
    search.grant_id = NULL;
    rc = covered < 0 ? covered : fsm_grant_find_for_device(x, &search, &best, &why);
    if (rc < 0) {
        return rc;
    }
    if (lease.pending) { /* Without the need for approval, the next attempt gets an active lease. */
        return covered == 1 && own.approval ? 0 : fsm_lease_end(x, id, reason);
    }
    const bool unrecorded = !edit->had_must_record; /* the open sessions may have no recording */
    if (covered == 1 && own.approval && edit->had_approval && !(own.must_record && unrecorded)) {
        return shorten_lease(x, id, own.until_ms); /* the approval remains, but is not extended */
    }
    return rc == 1 && best.must_record && unrecorded ? fsm_lease_end(x, id, reason)
                                                     : fsm_lease_lost(x, id, reason);
}

static int review_leases(struct fsm_ctx *x, const struct revocation *edit)
{
    struct node_ids leases = {0};
    int rc = node_ids_read(
        fsm_select(x->db, "SELECT id FROM service_channel_leases WHERE grant_id = ? ORDER BY id",
                   edit->id),
        "id", &leases);
    for (size_t i = 0; rc == 0 && i < leases.count; i++) {
        rc = review_lease(x, edit, leases.id[i]);
    }
    node_ids_fini(&leases);
    return rc;
}

/* Only the grant's row shows that its leases are recorded, so they look for another grant while the row exists and has expired. */
static int move_recorded_leases(struct fsm_ctx *x, const char *id, const char *reason)
{
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE access_grants SET expires_at = ?2 WHERE id = ?1 AND record = 'must'", id);
    db_bind_int(st, x->now_ms);
    const int rc = db_run(st);
    if (rc != 0 || db_changes(x->db) == 0) {
        return rc;
    }
    st = fsm_select(x->db, "SELECT id FROM service_channel_leases WHERE grant_id = ? ORDER BY id",
                    id);
    return fsm_leases_lost(x, st, reason);
}

/* A recorded grant adds no account to an unrecorded lease, so the user's leases move to the temporary grant. */
static int move_unrecorded_leases(struct fsm_ctx *x, const char *id)
{
    return fsm_leases_lost(
        x,
        fsm_select(x->db,
                   "SELECT l.id FROM access_grants g JOIN service_channel_leases l ON l.user_id ="
                   " g.subject_id AND l.resource_id = g.resource_id WHERE g.id = ? AND g.record IS"
                   " NOT NULL AND g.ssh_logins <> 'none' ORDER BY l.id",
                   id),
        "replaced");
}

/* A temporary grant for the resource ends when its parent no longer selects the resource. */
static int enforce_labels(struct fsm_ctx *x, const char *resource_id)
{
    const int rc = fsm_grants_end(
        x,
        fsm_select(x->db,
                   "SELECT c.id FROM access_grants c JOIN access_grants g ON g.id ="
                   " c.parent_grant_id JOIN organization_resources r ON r.id = c.resource_id WHERE"
                   " c.resource_id = ? AND " FSM_GRANT_COVERS " IS NOT 1 ORDER BY c.id",
                   resource_id),
        "resource_labelled");
    if (rc != 0) {
        return rc;
    }
    return fsm_leases_lost(
        x,
        fsm_select(x->db,
                   "SELECT l.id FROM service_channel_leases l JOIN access_grants g ON g.id ="
                   " l.grant_id JOIN organization_resources r ON r.id = l.resource_id WHERE"
                   " l.resource_id = ? AND " FSM_GRANT_COVERS " IS NOT 1 ORDER BY l.id",
                   resource_id),
        "resource_labelled");
}

static int leave_team(struct fsm_ctx *x, const char *user, const char *team)
{
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT l.id FROM service_channel_leases l JOIN access_grants g ON g.id = l.grant_id"
        " WHERE l.user_id = ? AND g.subject_kind = 'team' AND g.subject_id = ? ORDER BY l.id");
    db_bind_text(st, user);
    db_bind_text(st, team);
    return fsm_leases_lost(x, st, "left_team");
}

static int leave_other_groups(struct fsm_ctx *x, const char *node_id, const char *group)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT l.id FROM service_channel_leases l JOIN access_grants g ON g.id = l.grant_id"
               " WHERE l.entry_node_id = ? AND g.subject_kind = 'group' AND g.subject_id <> ?"
               " ORDER BY l.id");
    db_bind_text(st, node_id);
    db_bind_text(st, group);
    return fsm_leases_end(x, st, "left_group");
}

static int leave_pool(struct fsm_ctx *x, const char *pool_id, const char *node_id)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT l.id FROM service_channel_leases l JOIN access_grants g ON g.id = l.grant_id"
               " JOIN organization_resources r ON r.id = g.subject_id WHERE l.entry_node_id = ? AND"
               " g.subject_kind = 'network' AND r.egress_pool_id = ? ORDER BY l.id");
    db_bind_text(st, node_id);
    db_bind_text(st, pool_id);
    return fsm_leases_end(x, st, "left_network");
}

int level_30_revoke(struct fsm_ctx *x, const struct revocation *r)
{
    switch (r->kind) {
        case REVOKE_LEFT_TEAM:
            return leave_team(x, r->id, r->other_id);
        case REVOKE_LEFT_GROUP:
            return leave_other_groups(x, r->id, r->other_id);
        case REVOKE_LEFT_POOL:
            return leave_pool(x, r->other_id, r->id);
        case REVOKE_RELABELLED:
            return enforce_labels(x, r->id);
        case REVOKE_GRANT_EDITED:
            return review_leases(x, r);
        case REVOKE_GRANT_DELETED:
            return move_recorded_leases(x, r->id, r->other_id);
        case REVOKE_APPROVED:
            return move_unrecorded_leases(x, r->id);
    }
    return -ERR_INVALID;
}
