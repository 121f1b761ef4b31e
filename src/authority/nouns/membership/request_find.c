/* Requests to join as the rest of the authority looks them up. Nothing here changes the state. */
#include "authority/nouns/membership/request.h"

int request_key(struct prepare *p, const struct uuid *join_id, const char *fingerprint,
                uint8_t ret_key[PKI_KEY_BYTES])
{
    char id[UUID_TEXT_MAX];
    uuid_format(join_id, id);
    struct db_stmt *st = db_prepare(
        fsm_db(p->fsm), "SELECT status, node_fingerprint, public_key FROM node_join_requests"
                        " WHERE id = ?");
    db_bind_text(st, id);
    int rc = 0;
    if (db_step(st) != 1) {
        rc = errmsg_set(p->em, -ERR_NOT_FOUND, "there is no join request %s", id);
    } else if (strcmp(db_col_text(st, "status"), "pending") != 0) {
        rc = errmsg_set(p->em, -ERR_DECIDED, "join request %s is %s", id,
                        db_col_text(st, "status"));
    } else if (strcmp(db_col_text(st, "node_fingerprint"), fingerprint) != 0) {
        rc = errmsg_set(p->em, -ERR_FINGERPRINT,
                        "the fingerprint of the join request is %s; compare it with the "
                        "fingerprint that the host printed",
                        db_col_text(st, "node_fingerprint"));
    } else {
        struct blob key = db_col_blob(st, "public_key");
        if (key.len == PKI_KEY_BYTES) {
            memcpy(ret_key, key.data, PKI_KEY_BYTES);
        } else {
            rc = -ERR_CORRUPT;
        }
    }
    db_done(st);
    return rc;
}

void request_fate(struct db *db, const struct uuid *join_id, struct request_fate *ret)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(db,
                                    "SELECT status, approved_node_id, rejection_reason, expires_at"
                                    " FROM node_join_requests WHERE id = ?",
                                    fsm_id(join_id, id));
    *ret = (struct request_fate){.status = ""};
    if (db_step(st) == 1) {
        (void)snprintf(ret->status, sizeof ret->status, "%s", db_col_text(st, "status"));
        (void)snprintf(ret->node_id, sizeof ret->node_id, "%s",
                       db_col_text(st, "approved_node_id"));
        (void)snprintf(ret->reason, sizeof ret->reason, "%s", db_col_text(st, "rejection_reason"));
        ret->expires_at_ms = db_col_int(st, "expires_at");
    }
    db_done(st);
}

bool requests_overdue(struct db *db, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT 1 FROM node_join_requests WHERE status = 'pending' AND expires_at <= ?");
    db_bind_int(st, now_ms);
    return fsm_exists(st) == 1;
}

struct db_stmt *requests_by_status(struct db *db)
{
    return db_prepare(db, "SELECT status, count(*) AS n"
                          " FROM node_join_requests GROUP BY status");
}

struct db_stmt *requests_pending(struct db *db)
{
    return db_prepare(db,
                      "SELECT id, node_name, coalesce(source_address, '') AS source_address FROM"
                      " node_join_requests WHERE status = 'pending' ORDER BY id");
}

int64_t requests_pending_count(struct db *db)
{
    return fsm_number(
        db_prepare(db, "SELECT count(*) FROM node_join_requests WHERE status = 'pending'"));
}

bool request_is_pending(struct db *db, const char *id)
{
    return fsm_exists(fsm_select(
               db, "SELECT 1 FROM node_join_requests WHERE id = ? AND status = 'pending'", id)) ==
           1;
}

/* The condition on a token t that approves its requests. The parameter is fsm_local_read_only(). */
#define TOKEN_AUTO_APPROVES "t.auto_approve = 1 AND t.revoked_at IS NULL" \
    " AND (? = 0 OR t.created_by_user_id GLOB '" ACTOR_USER "*')"

#define REQUESTS_TO_ADMIT(condition)                                                     \
    "SELECT r.id, r.node_fingerprint, r.join_token_id FROM node_join_requests r"         \
    " INDEXED BY node_join_requests_ending"                                              \
    " CROSS JOIN node_join_tokens t ON t.id = r.join_token_id"                           \
    " WHERE r.status = 'pending' AND r.expires_at > ? AND " TOKEN_AUTO_APPROVES condition \
    " LIMIT ? OFFSET ?"

struct db_stmt *requests_to_admit(struct fsm *f, int64_t now_ms, int64_t skip, int64_t max)
{
    struct db_stmt *st = db_prepare(f->db,
                                    fsm_level(f) >= LEVEL_REVOKED_SUBJECTS
                                        ? REQUESTS_TO_ADMIT(" AND r.revoked_node_name IS NULL")
                                        : REQUESTS_TO_ADMIT(""));
    db_bind_int(st, now_ms);
    db_bind_int(st, fsm_local_read_only(f));
    db_bind_int(st, max);
    db_bind_int(st, skip);
    return st;
}

bool request_token_auto_approves(struct fsm *f, const uint8_t token_hash[PKI_HASH_BYTES])
{
    char hex[2 * PKI_HASH_BYTES + 1];
    hex_encode(token_hash, PKI_HASH_BYTES, hex);
    struct db_stmt *st = db_prepare(
        f->db, "SELECT 1 FROM node_join_tokens t WHERE t.token_hash = ? AND " TOKEN_AUTO_APPROVES);
    db_bind_text(st, hex);
    db_bind_int(st, fsm_local_read_only(f));
    const bool approves = db_step(st) == 1;
    db_done(st);
    return approves;
}
