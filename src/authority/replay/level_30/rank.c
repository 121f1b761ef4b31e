/* Finds the grant under which a lease is issued. */
#include "authority/replay/level_30/level_30_impl.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "wire/grant_hours.h"

#define COLUMNS_ "SELECT g.id, g.expires_at, g.max_session_ms, coalesce(g.hours, '') AS hours, g.approval"
/* ?1 is the user or node, and ?2 the resource. The most permissive grant comes first. */
#define FIND_(grants) FIND_ORDERED_(grants, "", "")
/* A temporary grant comes last, so that a lease outlasts it and only loses its account. A recorded one adds no account to an
 * unrecorded lease, and comes first. */
#define TEMPORARY_LAST_                                                                        \
    " CASE WHEN g.parent_grant_id IS NULL THEN 1 WHEN g.record IS NOT NULL AND g.ssh_logins <>" \
    " 'none' THEN 0 ELSE 2 END, CASE WHEN g.parent_grant_id IS NOT NULL THEN -g.expires_at END,"
#define FIND_ORDERED_(grants, first, columns)                                                                \
    COLUMNS_ columns ", coalesce(g.record, '') AS record, r.protocol FROM " grants " WHERE r.id = ?2 ORDER BY" \
             " g.approval," first " g.record IS 'must', g.clipboard IS NOT NULL, g.max_session_ms <> 0,"  \
             " g.record IS NOT NULL," LEAST_
#define LEAST_ " g.hours IS NOT NULL, g.expires_at IS NOT NULL, g.subject_kind DESC, g.id"
static const char *sql_find(unsigned level, bool person)
{
    if (level >= LEVEL_30) {
        return person ? FIND_ORDERED_(FSM_GRANTS_OF_USER_FOR("?1", "SELECT ?2"), TEMPORARY_LAST_,
                                      ", g.wireguard")
                      : FIND_(FSM_GRANTS_OF_NODE("?1"));
    }
    if (level >= LEVEL_29) {
        return person ? FIND_(FSM_GRANTS_OF_USER_29("?1")) : FIND_(FSM_GRANTS_OF_NODE_29("?1"));
    }
    return person ? COLUMNS_ " FROM access_grants g WHERE g.subject_kind = 'user' AND"
                             " g.subject_id = ?1 AND g.resource_id = ?2"
                  : COLUMNS_ " FROM access_grants g WHERE g.resource_id = ?2 AND ((g.subject_kind ="
                             " 'node' AND g.subject_id = ?1) OR (g.subject_kind = 'group' AND"
                             " g.subject_id = (SELECT group_id FROM cluster_memberships WHERE"
                             " node_id = ?1))) ORDER BY g.approval, g.subject_kind DESC, g.id";
}

/* The rules of several grants add up in one lease for a subnet. Among the grants with equal terms, that lease is issued under the one
 * that lasts longest, so that the end of another one narrows the tunnel instead of closing it. */
static bool prefers_longest(const struct fsm_ctx *x, struct db_stmt *row)
{
    return x->v->level >= LEVEL_30 && strcmp(db_col_text(row, "protocol"), "network") == 0 &&
           db_col_int(row, "approval") == 0 && strcmp(db_col_text(row, "record"), "must") != 0;
}

static struct db_stmt *select_ranked(struct fsm_ctx *x, const char *user_id, const char *node_id,
                                     const char *resource_id)
{
    struct db_stmt *st = db_prepare(x->db, sql_find(x->v->level, user_id != NULL));
    db_bind_text(st, user_id != NULL ? user_id : node_id);
    db_bind_text(st, resource_id);
    return st;
}

int fsm_grant_find_by_id(struct fsm_ctx *x, const char *grant_id, const char *user_id,
                         const char *node_id, const char *resource_id, struct grant_found *ret,
                         const char **ret_why)
{
    const struct grant_lookup search = {
        .grant_id = grant_id, .user_id = user_id, .node_id = node_id, .resource_id = resource_id};
    return fsm_grant_find_for_device(x, &search, ret, ret_why);
}

int fsm_grant_find_for_device(struct fsm_ctx *x, const struct grant_lookup *search,
                              struct grant_found *ret, const char **ret_why)
{
    const char *grant_id = search->grant_id;
    const int wireguard = wireguard_is_device(x->db, x->v->level, search->device_id);
    bool found = false;
    bool found_limits_sessions = false;
    int rc;
    *ret_why = "none";
    if (wireguard < 0) {
        return wireguard;
    }
    struct db_stmt *st = select_ranked(x, search->user_id, search->node_id, search->resource_id);
    while ((rc = db_step(st)) == 1) {
        int64_t ends = db_col_int(st, "expires_at");
        int64_t session_ms = db_col_int(st, "max_session_ms");
        int64_t until = x->now_ms + (session_ms == 0 ? LEASE_LIFE_MS : session_ms);
        int64_t hours_end = INT64_MAX;
        const char *hours = db_col_text(st, "hours");
        if (found && (!prefers_longest(x, st) || found_limits_sessions != (session_ms != 0))) {
            break;
        }
        if (grant_id != NULL && strcmp(grant_id, db_col_text(st, "id")) != 0) {
            continue;
        }
        if (wireguard == 1 && !db_col_is_null(st, "wireguard")) {
            continue;
        }
        if (ends != 0 && ends <= x->now_ms) {
            *ret_why = "expired";
            continue;
        }
        if (hours[0] != '\0' && (x->v->level >= LEVEL_29 ? grant_hours_joined : grant_hours)(
                                    blob_str(hours), blob_str(""), x->now_ms, &hours_end) != 1) {
            *ret_why = "hours";
            continue;
        }
        until = ends != 0 && ends < until ? ends : until;
        until = hours_end < until ? hours_end : until;
        if (found && until <= ret->until_ms) {
            continue;
        }
        *ret = (struct grant_found){.approval = db_col_int(st, "approval") != 0, .until_ms = until};
        ret->must_record = x->v->level >= LEVEL_29 &&
                           strcmp(db_col_text(st, "record"), "must") == 0;
        (void)snprintf(ret->id, sizeof ret->id, "%s", db_col_text(st, "id"));
        found = true;
        found_limits_sessions = session_ms != 0;
        if (!prefers_longest(x, st)) {
            break;
        }
    }
    db_done(st);
    return rc < 0 ? rc : found;
}
