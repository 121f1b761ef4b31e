/* The SSH accounts of a lease. */
#include "authority/replay/level_30/level_30_impl.h"

#define OF_LEASE_(column) "(SELECT " column " FROM service_channel_leases WHERE id = ?1)"
#define BESIDE_LEASE                                                                              \
    "r.id = " OF_LEASE_("resource_id") " AND g.approval = 0 AND g.max_session_ms = 0 AND g.hours" \
    " IS NULL AND g.id <> " OF_LEASE_("grant_id") " AND (g.record IS NULL OR (SELECT record FROM" \
    " access_grants WHERE id = " OF_LEASE_("grant_id") ") IN (g.record, 'must'))"
/* The lease's own grant, and the other grants that have no approval, schedule, session limit or stricter recording. */
#define LOGINS_OF_LEASE(covers)                                                                  \
    "SELECT coalesce(g.ssh_logins, " OWN_SSH_LOGIN("l.user_id") ", 'none') AS logins,"            \
    " g.ssh_logins IS NOT NULL AS named, 1 AS own, g.id AS id, NULL AS ends_at,"                   \
    " l.expires_at AS lease_ends_at FROM service_channel_leases l JOIN access_grants g ON g.id ="  \
    " l.grant_id WHERE l.id = ?1 UNION ALL SELECT coalesce(g.ssh_logins, " OWN_SSH_LOGIN("u.id")   \
    ", 'none'), g.ssh_logins IS NOT NULL, 0, g.id, g.expires_at, " OF_LEASE_("expires_at") " FROM " \
    FSM_GRANTS_OF_USER_FOR_(OF_LEASE_("user_id"), "SELECT " OF_LEASE_("resource_id"), covers)  \
    " JOIN admin_users u ON u.id = " OF_LEASE_("user_id")  \
    " WHERE " BESIDE_LEASE " UNION ALL SELECT coalesce(g.ssh_logins, 'none'), g.ssh_logins IS NOT NULL, 0, g.id,"  \
    " g.expires_at, " OF_LEASE_("expires_at") " FROM " FSM_GRANTS_OF_NODE_(OF_LEASE_("entry_node_id"), covers)   \
    " WHERE " OF_LEASE_("user_id") " IS NULL AND " BESIDE_LEASE " ORDER BY own DESC, id"

static struct db_stmt *select_logins(struct db *state, unsigned level, const char *lease_id)
{
    return fsm_select(state,
                      level >= LEVEL_30 ? LOGINS_OF_LEASE(FSM_GRANT_COVERS)
                                        : LOGINS_OF_LEASE(FSM_GRANT_COVERS_29),
                      lease_id);
}

/* Fills in ret->ends, once the other members are known. */
static int find_later_ends(struct db *state, unsigned level, const char *lease_id,
                           struct ssh_logins *ret)
{
    int rc;
    struct db_stmt *st = select_logins(state, level, lease_id);
    while ((rc = db_step(st)) == 1) {
        const char *logins = db_col_text(st, "logins");
        const int64_t ends = db_col_int(st, "ends_at");
        if (ends > ret->until_ms && ends < db_col_int(st, "lease_ends_at") &&
            strcmp(logins, "none") != 0) {
            ssh_logins_add_end(ret, logins, ends);
        }
    }
    db_done(st);
    return rc;
}

int fsm_ssh_logins(struct db *state, unsigned level, const char *lease_id, struct ssh_logins *ret)
{
    int rc;
    size_t room = SSH_LOGINS_OF_ALL;
    const size_t login_max = level >= LEVEL_30 ? SSH_LOGIN_MAX_BYTES : SSH_LOGIN_MAX_BYTES_29;
    *ret = (struct ssh_logins){.until_ms = 0};
    struct db_stmt *st = select_logins(state, level, lease_id);
    while ((rc = db_step(st)) == 1) {
        const char *logins = db_col_text(st, "logins");
        const int64_t ends = db_col_int(st, "ends_at");
        bool named = db_col_int(st, "named") != 0;
        if (db_col_int(st, "own") != 0 && named && strlen(logins) > room) {
            room = SSH_LOGINS_MAX_BYTES;
        }
        if (strcmp(logins, "none") == 0 || (!named && strlen(logins) > login_max)) {
            continue;
        }
        ssh_logins_add(ret, room, logins, ends >= db_col_int(st, "lease_ends_at") ? 0 : ends);
    }
    db_done(st);
    return rc != 0 || ret->until_ms == 0 ? rc : find_later_ends(state, level, lease_id, ret);
}
