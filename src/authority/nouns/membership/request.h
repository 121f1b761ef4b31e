/* What others ask of requests. */
#ifndef RAP_AUTHORITY_NOUN_REQUEST_H
#define RAP_AUTHORITY_NOUN_REQUEST_H

#include "authority/nouns/access/resource_labels.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"
#include "authority/state/rows.h"

#define FSM_SQL_REQUEST                                                                        \
    "SELECT r.id, r.cluster_id, r.node_name, r.node_fingerprint, r.status,"                    \
    " r.reported_capabilities, r.reported_facts, r.requested_roles, r.source_address,"         \
    " r.address, r.join_token_id, r.created_at, r.expires_at, r.reviewed_at,"                  \
    " r.reviewed_by_user_id, r.approved_node_id, r.rejection_reason"                           \
    " FROM node_join_requests r"

/* The approver sees whether the approval also publishes the host. */
#define REQUEST_TOKEN_SCOPE(key) \
    "(SELECT json_extract(scope, '$." key "') FROM node_join_tokens WHERE id = r.join_token_id)"
#define REQUEST_WITH_TOKEN(more)                                       \
    "SELECT r.*, " more REQUEST_TOKEN_SCOPE("publish_ssh") " IS 1 AS publish_ssh, " \
    SQL_LABELS_LIST(REQUEST_TOKEN_SCOPE("labels")) " AS labels FROM (" FSM_SQL_REQUEST ") r"

/* Refuse a key that belongs to a node, and a key that is revoked. */
int fsm_key_is_new(struct fsm_ctx *x, const char *fingerprint);
int fsm_key_not_banned(struct fsm_ctx *x, const char *fingerprint);
/* Whether a join_submit would be refused if it were applied now, and why. Changes nothing. The leader
 * asks before it proposes: a refusal needs no log entry that a stranger could multiply. */
int fsm_check_join(struct fsm *f, const struct join_submit *b, int64_t now_ms, struct errmsg *em);
/* Finds the request that this key made with this token before, whatever became of the request, so that asking again
 * changes nothing. args: those of join.submit. ret_doc: the document of request.show. */
bool request_is_known(struct fsm *f, struct blob args, struct buf *ret_doc);
/* The key of a join request: what the approver saw must be what gets the certificate (S7). */
int request_key(struct prepare *p, const struct uuid *join_id, const char *fingerprint,
                uint8_t ret_key[PKI_KEY_BYTES]);
struct request_fate {
    char status[16]; /* "": there is no such request */
    char node_id[UUID_TEXT_MAX];
    char reason[REASON_MAX_BYTES + 1];
    int64_t expires_at_ms;
};
void request_fate(struct db *db, const struct uuid *join_id, struct request_fate *ret);
/* Whether some request still waits although its time is over. */
bool requests_overdue(struct db *db, int64_t now_ms);
/* Counts the requests of each status: status, n. */
struct db_stmt *requests_by_status(struct db *db);
/* The requests that wait: id, node_name, source_address. */
struct db_stmt *requests_pending(struct db *db);
int64_t requests_pending_count(struct db *db);
struct token_requests {
    char token_id[UUID_TEXT_MAX];
    uint64_t pending, share;
};
/* Finds the token with the most pending requests. False: too few are pending for any token to be near its share. */
bool requests_of_busiest_token(struct fsm *f, struct token_requests *ret);
bool request_is_pending(struct db *db, const char *id);
/* The waiting requests whose token admits hosts by itself: id, node_fingerprint, join_token_id. From LEVEL_AUTO_APPROVE
 * on. The first `skip` of them are left out. */
struct db_stmt *requests_to_admit(struct fsm *f, int64_t now_ms, int64_t skip, int64_t max);
/* Whether requests_to_admit covers the requests that use this token. False if the token is unknown. */
bool request_token_auto_approves(struct fsm *f, const uint8_t token_hash[PKI_HASH_BYTES]);

#endif
