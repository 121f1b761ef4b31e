#include "authority/nouns/membership/revoked_subject.h"

#define SUBJECT_MATCHES "s.subject IN (r.oidc_subject, r.join_token_id)"
#define HOLD_REQUEST                                                                        \
    "UPDATE node_join_requests AS r SET revoked_node_name = (SELECT min(s.node_name) FROM" \
    " revoked_subjects s WHERE " SUBJECT_MATCHES ") WHERE r.id = ?"

int fsm_subject_revoke(struct fsm_ctx *x, const struct fsm_node *n)
{
    if (x->v->level < LEVEL_REVOKED_SUBJECTS) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO revoked_subjects (subject, cluster_id, node_name)"
        " SELECT coalesce(oidc_subject, join_token_id), cluster_id, ?2 FROM node_join_requests"
        " WHERE approved_node_id = ?1 AND oidc_identity IS NOT NULL"
        " ON CONFLICT (subject) DO UPDATE SET node_name = excluded.node_name",
        n->id);
    db_bind_text(st, n->name);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    /* The approval of a request that is already held would lift this revocation too, so it must name this node. */
    st = db_prepare(x->db, "SELECT id FROM node_join_requests r WHERE status = 'pending' AND"
                           " EXISTS (SELECT 1 FROM revoked_subjects s"
                           " WHERE " SUBJECT_MATCHES " AND s.node_name = ?) ORDER BY id");
    db_bind_text(st, n->name);
    return fsm_each(x, st, HOLD_REQUEST);
}

int fsm_subject_record(struct fsm_ctx *x, const char *join_id, const char *subject)
{
    if (x->v->level < LEVEL_REVOKED_SUBJECTS) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE node_join_requests SET oidc_subject = ? WHERE id = ?", subject);
    db_bind_text(st, join_id);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return db_run(fsm_select(x->db, HOLD_REQUEST, join_id));
}

/* Returns 1 if the request is held, 0 or an error. */
static int find_hold(struct db *db, const char *join_id, char ret_node[NAME_MAX_BYTES + 1])
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT revoked_node_name FROM node_join_requests"
                                    " WHERE id = ? AND revoked_node_name IS NOT NULL",
                                    join_id);
    return fsm_one_text(st, ret_node, NAME_MAX_BYTES + 1);
}

bool request_is_held(struct fsm *f, const char *join_id, char ret_node[NAME_MAX_BYTES + 1])
{
    return find_hold(fsm_db(f), join_id, ret_node) == 1;
}

#define RESTORE_SUBJECT(column) \
    "DELETE FROM revoked_subjects WHERE subject = (SELECT " column " FROM node_join_requests WHERE id = ?)"

int fsm_subject_approve(struct fsm_ctx *x, const char *join_id)
{
    char node[NAME_MAX_BYTES + 1];
    const int held = x->v->level < LEVEL_REVOKED_SUBJECTS ? 0 : find_hold(x->db, join_id, node);
    if (held <= 0) {
        return held;
    }
    const size_t prefix_len = strlen(ACTOR_TOKEN);
    if (x->actor_id.len > prefix_len && memcmp(x->actor_id.data, ACTOR_TOKEN, prefix_len) == 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(join_subject_revoked),
                          "the host has the OIDC subject of the revoked node %s; approve the "
                          "request manually",
                          node);
    }
    fsm_warn(x,
             "this host has the OIDC subject of the revoked node %s; after this approval, tokens "
             "with --auto-approve admit every host with that subject again",
             node);
    const int rc = db_run(fsm_select(x->db, RESTORE_SUBJECT("oidc_subject"), join_id));
    if (rc != 0) {
        return rc;
    }
    return db_run(fsm_select(x->db, RESTORE_SUBJECT("join_token_id"), join_id));
}
