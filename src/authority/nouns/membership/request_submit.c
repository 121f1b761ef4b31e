/* The submission of a join request: what its token allows, and what the host must prove. request.c has the decisions. */
#include "authority/state/command.h"
#include "authority/nouns/identity/oidc/claim_rule.h"
#include "authority/nouns/membership/capability.h"
#include "authority/nouns/trust/certificate.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/request.h"
#include "authority/nouns/membership/token.h"
#include "authority/nouns/membership/revoked_subject.h"
#include "base/match.h"
#include "base/share.h"
#include "wire/token.h"

struct token {
    char id[UUID_TEXT_MAX];
    int64_t expires_at;
    int64_t max_uses, used_count;
    bool revoked;
    char scope_roles[JSON_LIST_MAX]; /* "" any */
    char scope_name[NAME_MAX_BYTES + 1];
    char scope_sources[JSON_LIST_MAX]; /* "" any */
    bool is_public;
    struct claim_rule rule; /* of a public token */
};

static int read_rule(struct fsm_ctx *x, struct token *t)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT id, idp_id, claims, unbound FROM node_join_tokens"
                                    " WHERE id = ? AND claims IS NOT NULL",
                                    t->id);
    const int rc = db_step(st);
    t->is_public = rc == 1;
    if (t->is_public) {
        claim_rule_read(st, &t->rule);
    }
    db_done(st);
    return rc;
}

static int token_by_hash(struct fsm_ctx *x, struct blob hash, struct token *ret)
{
    char hex[HEX32];
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT id, expires_at, max_uses, used_count, revoked_at,"
                                    " json_extract(scope, '$.roles') AS scope_roles,"
                                    " json_extract(scope, '$.name') AS scope_name,"
                                    " json_extract(scope, '$.sources') AS scope_sources"
                                    " FROM node_join_tokens WHERE token_hash = ?");
    db_bind_text(st, fsm_hex(hash, hex));
    int rc = db_step(st);
    if (rc == 1) {
        *ret = (struct token){
            .expires_at = db_col_int(st, "expires_at"),
            .max_uses = db_col_int(st, "max_uses"),
            .used_count = db_col_int(st, "used_count"),
            .revoked = !db_col_is_null(st, "revoked_at"),
        };
        (void)snprintf(ret->id, sizeof ret->id, "%s", db_col_text(st, "id"));
        (void)snprintf(ret->scope_roles, sizeof ret->scope_roles, "%s",
                       db_col_text(st, "scope_roles"));
        (void)snprintf(ret->scope_name, sizeof ret->scope_name, "%s",
                       db_col_text(st, "scope_name"));
        (void)snprintf(ret->scope_sources, sizeof ret->scope_sources, "%s",
                       db_col_text(st, "scope_sources"));
    }
    db_done(st);
    /* A row without a rule does not match the bytes of a public token, which prove nothing. */
    if (rc == 1 && x->v->level >= LEVEL_OIDC_JOIN && token_secret_is_public(hash.data)) {
        rc = read_rule(x, ret);
    }
    if (rc == 0) {
        return fsm_refuse(
            x, -ERR_TOKEN_UNKNOWN, WHY(token_unknown),
            "this cluster did not issue the join token; ask an administrator for a new token");
    }
    return rc < 0 ? rc : 0;
}

/* ranges: a JSON array, as token.c writes it. */
static bool comes_from(const char *ranges, struct blob address)
{
    const char *p = ranges;
    while ((p = strchr(p, '"')) != NULL) {
        size_t len = strcspn(++p, "\"");
        if (match_range(blob_of(p, len), address)) {
            return true;
        }
        p += len + (p[len] != '\0');
    }
    return false;
}

static int token_is_valid(struct fsm_ctx *x, const struct token *t)
{
    if (t->revoked && !PLANTED("revoked_token_used")) {
        return fsm_refuse(x, -ERR_TOKEN_REVOKED, WHY(token_revoked),
                          "the join token was revoked; ask an administrator for a new token");
    }
    if (t->expires_at <= x->now_ms && !PLANTED("expired_token_used")) {
        return fsm_refuse(x, -ERR_TOKEN_EXPIRED, WHY(token_expired),
                          "the join token has expired; ask an administrator for a new token");
    }
    if (t->used_count >= t->max_uses && !PLANTED("token_overused")) {
        return fsm_refuse(x, -ERR_TOKEN_USED, WHY(token_exhausted, (long long)t->max_uses),
                          "the join token has reached its limit of %lld uses; ask an administrator "
                          "for a new token",
                          (long long)t->max_uses);
    }
    return 0;
}

static struct platform_proof proof_of(const struct join_submit *b)
{
    return (struct platform_proof){.token = b->id_token, .public_key = b->public_key};
}

static int check_id_token(struct fsm_ctx *x, const struct token *t, const struct join_submit *b)
{
    if (b->id_token.len == 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(join_id_token_missing),
                          "this join token is public, and the host sent no OIDC token of its "
                          "platform; the host needs RAP 0.3.0 or later");
    }
    const struct platform_proof proof = proof_of(b);
    const int rc = fsm_claim_rule_check(x, &t->rule, &proof);
    /* A host would take other codes for a fault of the network or of its join token. -ERR_BUSY is final too, because the
     * authority that received the request has already waited for the signing key. */
    return rc == 0 || rc == -ERR_RATE_LIMITED || x->refusal.reason == NULL ? rc : -ERR_DENIED;
}

static int token_allows(struct fsm_ctx *x, const struct token *t, const struct join_submit *b)
{
    if (t->scope_name[0] != '\0' && !match_name(blob_str(t->scope_name), b->node_name)) {
        return fsm_refuse(x, -ERR_TOKEN_SCOPE, WHY(token_name_mismatch, t->scope_name),
                          "the join token is valid only for a node named %s", t->scope_name);
    }
    if (t->scope_sources[0] != '\0' && !comes_from(t->scope_sources, b->source_address)) {
        return fsm_refuse(x, -ERR_TOKEN_SCOPE,
                          WHY(token_source_mismatch, t->scope_sources, (int)b->source_address.len,
                              (const char *)b->source_address.data),
                          "the join token is valid only for hosts at %s, not at %.*s",
                          t->scope_sources, (int)b->source_address.len,
                          (const char *)b->source_address.data);
    }
    struct mp_reader r;
    mp_reader_init(&r, b->requested_roles.raw);
    for (uint32_t i = 0; t->scope_roles[0] != '\0' && i < b->requested_roles.count; i++) {
        struct blob role = mp_get_str(&r, SIZE_MAX);
        if (!token_allows_role(x, t->scope_roles, role)) {
            return fsm_refuse(x, -ERR_TOKEN_SCOPE,
                              WHY(token_role_not_allowed, (int)role.len, (const char *)role.data),
                              "the join token does not allow the role %.*s", (int)role.len,
                              (const char *)role.data);
        }
    }
    return 0;
}

int fsm_key_is_new(struct fsm_ctx *x, const char *fingerprint)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT name FROM nodes WHERE fingerprint = ?");
    db_bind_text(st, fingerprint);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_KEY_KNOWN, WHY(node_key_in_use),
                          "this key belongs to a node that has already joined the cluster");
    }
    return rc;
}

int fsm_key_not_banned(struct fsm_ctx *x, const char *fingerprint)
{
    int rc = fsm_is_banned(x, fingerprint);
    if (rc == 1 && PLANTED("banned_key_joins")) {
        return 0;
    }
    if (rc == 1) {
        return fsm_refuse(x, -ERR_KEY_REVOKED, WHY_VARIANT(node_key_revoked, 2),
                          "this key is permanently revoked; join from an empty data directory to "
                          "create a new key");
    }
    return rc;
}

/* A pending request of the same key. Through the same token it is the same request, asked for
 * again; through another it is refused. 1: *ret_id is the request. */
static int pending_of_key(struct fsm_ctx *x, const char *fingerprint, const struct token *t,
                          char ret_id[UUID_TEXT_MAX])
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id, join_token_id FROM node_join_requests WHERE node_fingerprint = ?"
               " AND status = 'pending'");
    db_bind_text(st, fingerprint);
    int rc = db_step(st);
    bool same = rc == 1 && strcmp(db_col_text(st, "join_token_id"), t->id) == 0;
    if (rc == 1) {
        (void)snprintf(ret_id, UUID_TEXT_MAX, "%s", db_col_text(st, "id"));
    }
    db_done(st);
    if (rc == 1 && !same) {
        return fsm_refuse(x, -ERR_EXISTS, WHY(join_request_already_pending, ret_id),
                          "a join request with this key is already pending under another token: %s",
                          ret_id);
    }
    return rc;
}

/* What checking the request of a host that wants to join found out. */
struct checked_join {
    struct token token;
    char fingerprint[HEX32];
    char capabilities[JSON_LIST_MAX];
    char roles[JSON_LIST_MAX];
};

static int submit_insert(struct fsm_ctx *x, const struct join_submit *b, const char *id,
                         const struct checked_join *s)
{
    int64_t last = x->now_ms + JOIN_PENDING_MAX_MS;
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO node_join_requests (id, cluster_id, node_name, node_fingerprint,"
               " public_key, reported_capabilities, reported_facts, requested_roles, status,"
               " source_address, address, join_token_id, created_at, expires_at)"
               " VALUES (?, ?, ?, ?, ?, ?, ?, ?, 'pending', ?, ?, ?, ?, ?)");
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->node_name.data, b->node_name.len);
    db_bind_text(st, s->fingerprint);
    db_bind_blob(st, b->public_key);
    db_bind_text(st, s->capabilities);
    db_bind_opt(st, b->facts);
    db_bind_text(st, s->roles);
    db_bind_opt(st, b->source_address);
    db_bind_opt(st, b->address);
    db_bind_text(st, s->token.id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, b->expires_at_ms < last ? b->expires_at_ms : last);
    int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "UPDATE node_join_tokens SET used_count = used_count + 1 WHERE id = ?"
                           " AND used_count < max_uses");
    db_bind_text(st, s->token.id);
    return db_run(st);
}

/* Uses up the OIDC token, and records its pod or subject in the request and in `audit`. */
static int admit_id_token(struct fsm_ctx *x, const struct join_submit *b, const char *id,
                          const struct claim_rule *rule, struct fsm_json *audit)
{
    struct platform_identity identity;
    const struct platform_proof proof = proof_of(b);
    int rc;
    if ((rc = fsm_claim_rule_admit(x, rule, &proof, audit, &identity)) != 0 ||
        (rc = fsm_subject_record(x, id, identity.subject)) != 0) {
        return rc;
    }
    fsm_json_text(audit, "oidc_identity", identity.label);
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE node_join_requests SET oidc_identity = ? WHERE id = ?");
    db_bind_text(st, identity.label);
    db_bind_text(st, id);
    return db_run(st);
}

static int record_submission(struct fsm_ctx *x, const struct join_submit *b, const char *id,
                             const struct checked_join *s)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "node_name", b->node_name);
    fsm_json_text(&j, "node_fingerprint", s->fingerprint);
    fsm_json_text(&j, "join_token_id", s->token.id);
    fsm_json_str(&j, "source_address", b->source_address);
    const struct fsm_audit a = {
        .event = "join_submitted", .subject_type = "join_request", .subject_id = id};
    int rc = s->token.is_public ? admit_id_token(x, b, id, &s->token.rule, &j) : 0;
    rc = rc != 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

#define PENDING_BY_TOKEN \
    "node_join_requests INDEXED BY node_join_requests_pending_by_token WHERE status = 'pending'"

static int check_token_share(struct fsm_ctx *x, const struct token *t)
{
    const uint64_t all = x->v->pending_requests;
    int64_t own = 0;
    /* While the token could have all requests, they need not be counted. */
    if (x->v->level < LEVEL_JOIN_SHARES || all < share_size(JOIN_PENDING_MAX, 0)) {
        return 0;
    }
    const int rc = fsm_one_int(
        fsm_select(x->db, "SELECT count(*) FROM " PENDING_BY_TOKEN " AND join_token_id = ?", t->id),
        &own);
    if (rc < 0) {
        return rc;
    }
    if ((uint64_t)own < share_size(JOIN_PENDING_MAX, all - (uint64_t)own)) {
        return 0;
    }
    return fsm_refuse(
        x, -ERR_BUSY, WHY_NEW(join_token_share_used),
        "the join token has used its share of the %d pending join requests; approve or "
        "reject some of its requests, or use another token",
        JOIN_PENDING_MAX);
}

bool requests_of_busiest_token(struct fsm *f, struct token_requests *ret)
{
    const uint64_t all = f->vars.pending_requests;
    if (!share_is_nearly_used(JOIN_PENDING_MAX, share_size(JOIN_PENDING_MAX, 0), all)) {
        return false;
    }
    struct db_stmt *st = db_prepare(
        f->db, "SELECT join_token_id, count(*) AS n FROM " PENDING_BY_TOKEN
               " GROUP BY join_token_id ORDER BY n DESC, join_token_id LIMIT 1");
    const bool found = db_step(st) == 1;
    if (found) {
        ret->pending = (uint64_t)db_col_int(st, "n");
        ret->share = share_size(JOIN_PENDING_MAX, all - ret->pending);
        (void)snprintf(ret->token_id, sizeof ret->token_id, "%s", db_col_text(st, "join_token_id"));
    }
    db_done(st);
    return found;
}

static int submit_checks(struct fsm_ctx *x, const struct join_submit *b, const struct token *t,
                         const char *fingerprint)
{
    int rc = token_is_valid(x, t);
    /* Any peer may know a public token, so the proof precedes the checks that disclose its scope or the names of nodes. */
    if (rc == 0 && t->is_public) {
        rc = check_id_token(x, t, b);
    }
    if (rc == 0) {
        rc = token_allows(x, t, b);
    }
    if (rc == 0) {
        rc = fsm_key_is_new(x, fingerprint);
    }
    if (rc == 0) {
        rc = fsm_name_free(x, b->node_name, NULL, NULL);
    }
    if (rc != 0) {
        return rc;
    }
    if (b->expires_at_ms <= x->now_ms) {
        return fsm_refuse(x, -ERR_EXPIRED, WHY(join_request_expired),
                          "the join request expired before it was recorded; try again");
    }
    if (x->v->pending_requests >= JOIN_PENDING_MAX) {
        return fsm_refuse(x, -ERR_BUSY, WHY(join_request_limit_reached, JOIN_PENDING_MAX),
                          "the limit of %d pending join requests is reached; approve or reject "
                          "some requests, or try again later",
                          JOIN_PENDING_MAX);
    }
    return check_token_share(x, t);
}

/* Everything that can be wrong. 1: the same request is waiting already, ret_id is its. */
static int join_checks(struct fsm_ctx *x, const struct join_submit *b, struct checked_join *ret,
                       char ret_id[UUID_TEXT_MAX])
{
    uint8_t own[PKI_HASH_BYTES];
    pki_fingerprint(b->public_key.data, own);
    if (!blob_equal(b->fingerprint, blob_of(own, sizeof own))) {
        return fsm_refuse(x, -ERR_FINGERPRINT, WHY(join_fingerprint_mismatch),
                          "the join request is refused: the fingerprint does not match the key");
    }
    (void)fsm_hex(b->fingerprint, ret->fingerprint);
    int rc = token_by_hash(x, b->token_hash, &ret->token);
    if (rc == 0) {
        rc = fsm_key_not_banned(x, ret->fingerprint);
    }
    if (rc == 0) {
        rc = pending_of_key(x, ret->fingerprint, &ret->token, ret_id);
    }
    if (rc == 0) {
        rc = submit_checks(x, b, &ret->token, ret->fingerprint);
    }
    if (rc == 0) {
        rc = fsm_words(x, &b->capabilities, FSM_CAPABILITIES, ret->capabilities);
    }
    return rc != 0 ? rc : fsm_words(x, &b->requested_roles, FSM_ROLES, ret->roles);
}

int fsm_check_join(struct fsm *f, const struct join_submit *b, int64_t now_ms, struct errmsg *em)
{
    struct fsm_ctx x = {.f = f,
                        .db = f->db,
                        .v = &f->vars,
                        .cluster_id = f->vars.cluster_id,
                        .now_ms = now_ms > f->vars.time_ms ? now_ms : f->vars.time_ms};
    struct checked_join s;
    char id[UUID_TEXT_MAX];
    int rc = join_checks(&x, b, &s, id);
    if (rc >= 0) {
        return 0;
    }
    rc = errmsg_set(em, rc, "%s", x.refusal.reason != NULL ? x.refusal.text : err_text(rc));
    errmsg_set_reason(em, x.refusal.reason);
    return rc;
}

COMMAND_OF_NOBODY(join_submit, .alone = ALONE_NODE);

int fsm_join_submit(struct fsm_ctx *x, const struct join_submit *b)
{
    char id[UUID_TEXT_MAX];
    struct checked_join s;
    int rc = join_checks(x, b, &s, id);
    if (rc == 1) {
        return fsm_doc_put(x, FSM_SQL_REQUEST " WHERE r.id = ?", id);
    }
    (void)fsm_id(&b->join_id, id);
    if (rc == 0) {
        rc = submit_insert(x, b, id, &s);
    }
    if (rc == 0) {
        x->v->pending_requests++;
        rc = record_submission(x, b, id, &s);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_REQUEST " WHERE r.id = ?", id);
}

bool request_is_known(struct fsm *f, struct blob args, struct buf *ret_doc)
{
    struct join_submit b;
    struct mp_writer w;
    char fingerprint[2 * PKI_HASH_BYTES + 1];
    char token[2 * PKI_HASH_BYTES + 1];
    char id[UUID_TEXT_MAX] = "";
    if (msg_decode(&join_submit_desc, MSG_STRICT, args, &b) != 0) {
        return false;
    }
    hex_encode(b.fingerprint.data, b.fingerprint.len, fingerprint);
    hex_encode(b.token_hash.data, b.token_hash.len, token);
    struct db_stmt *st = db_prepare(
        fsm_db(f), "SELECT r.id FROM node_join_requests r INDEXED BY node_join_requests_by_name"
                   " JOIN node_join_tokens t ON t.id = r.join_token_id"
                   " WHERE r.node_name = ? AND r.node_fingerprint = ? AND t.token_hash = ?"
                   " ORDER BY r.id DESC LIMIT 1");
    db_bind_textn(st, (const char *)b.node_name.data, b.node_name.len);
    db_bind_text(st, fingerprint);
    db_bind_text(st, token);
    if (db_step(st) == 1) {
        (void)snprintf(id, sizeof id, "%s", db_col_text(st, "id"));
    }
    db_done(st);
    mp_writer_init(&w, ret_doc);
    return id[0] != '\0' &&
           query_rows(f, &rows_requests, &(struct query_args){.id = id}, &w, NULL) == 0;
}
