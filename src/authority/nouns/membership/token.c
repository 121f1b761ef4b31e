/* Join tokens. The state has only the hash of a secret token. A public token has a rule for OIDC tokens instead. */
#include "authority/state/command.h"
#include "authority/nouns/identity/oidc/claim_rule.h"
#include "authority/nouns/membership/token.h"
#include "authority/state/query_list.h"
#include "base/match.h"
#include "wire/token.h"

#define SQL_PUBLICATION                                              \
    " json_extract(t.scope, '$.publish_ssh') IS 1 AS publish_ssh, " \
    SQL_LABELS_LIST("json_extract(t.scope, '$.labels')") " AS labels,"
#define SQL_TOKEN_31_WITH(more)                                                                 \
    FSM_SQL_TOKEN_WITH(SQL_PUBLICATION more                                                     \
                       " (SELECT name FROM idps WHERE id = t.idp_id) AS provider, t.claims,"    \
                       " t.unbound,",                                                           \
                       " iif(t." SQL_TOKEN_HAS_NO_EXPIRY ", NULL, t.expires_at) AS expires_at," \
                       " nullif(t.max_uses, 2147483647) AS max_uses,")
#define SQL_TOKEN_31 SQL_TOKEN_31_WITH("")
/* A client's node joins with a token that its device requests and uses at once (computer.c). */
#define SQL_CLIENT_OF " (SELECT u.login FROM admin_devices d JOIN admin_users u ON u.id = d.user_id WHERE d.id = t.device_id) AS client_of,"

/* The document of a row just inserted without a scope, as FSM_SQL_TOKEN reads it (a test compares them): a
 * look at the row costs a tenth of the whole command. */
static void put_unscoped(struct fsm_ctx *x, const struct token_create *b, const char *id)
{
    struct mp_writer *w = &x->doc;
    bool wide = x->v->level >= LEVEL_AUTO_APPROVE;
    mp_put_map(w, wide ? 13 : 11);
    mp_put_str(w, "id");
    mp_put_str(w, id);
    mp_put_str(w, "cluster_id");
    mp_put_str(w, x->cluster_id);
    mp_put_str(w, "scope");
    mp_put_str(w, "{}");
    if (wide) {
        mp_put_str(w, "auto_approve");
        mp_put_bool(w, b->auto_approve != 0);
        mp_put_str(w, "scope_sources");
        mp_put_nil(w);
    }
    mp_put_str(w, "scope_roles");
    mp_put_nil(w);
    mp_put_str(w, "scope_name");
    mp_put_nil(w);
    mp_put_str(w, "expires_at");
    fsm_doc_time(w, b->expires_at_ms);
    mp_put_str(w, "max_uses");
    mp_put_i64(w, (int64_t)b->max_uses);
    mp_put_str(w, "used_count");
    mp_put_i64(w, 0);
    mp_put_str(w, "created_by_user_id");
    if (x->actor_id.len == 0) {
        mp_put_nil(w);
    } else {
        mp_put_strn(w, (const char *)x->actor_id.data, x->actor_id.len);
    }
    mp_put_str(w, "created_at");
    fsm_doc_time(w, x->now_ms);
    mp_put_str(w, "revoked_at");
    mp_put_nil(w);
}

static int put_token(struct fsm_ctx *x, const char *id, bool is_public)
{
    if (is_public) {
        return fsm_doc_put(x, SQL_TOKEN_31 " WHERE t.id = ?", id);
    }
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_AUTO_APPROVE ? FSM_SQL_TOKEN " WHERE t.id = ?"
                                                         : FSM_SQL_TOKEN_BEFORE " WHERE t.id = ?",
                       id);
}

/* As a JSON array: what is in a range needs no escapes. */
static int sources_json(struct fsm_ctx *x, const struct mp_list *list, char out[JSON_LIST_MAX])
{
    struct mp_reader r;
    size_t len = 0;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; i < list->count; i++) {
        struct blob range = mp_get_str(&r, RANGE_TEXT_MAX);
        if (r.err != 0 || !match_range_valid(range)) {
            return fsm_refuse(x, -ERR_INVALID, WHY(token_source_range_invalid),
                              "an address range must be an IP address or a CIDR range such as "
                              "10.0.0.0/8 or 2001:db8::/32");
        }
        len += (size_t)snprintf(out + len, JSON_LIST_MAX - len, "%c\"%.*s\"", i == 0 ? '[' : ',',
                                (int)range.len, (const char *)range.data);
    }
    (void)snprintf(out + len, JSON_LIST_MAX - len, "%s", len == 0 ? "[]" : "]");
    return 0;
}

/* What is new in LEVEL_AUTO_APPROVE waits for it. */
static int check_scope(struct fsm_ctx *x, const struct token_create *b)
{
    bool new_level = x->v->level >= LEVEL_AUTO_APPROVE;
    if (!new_level && (b->scope_sources.count > 0 || b->auto_approve != 0)) {
        return fsm_refuse(x, -ERR_UNSUPPORTED, WHY_VARIANT(schema_level_too_low, 2, x->v->level),
                          "the cluster is at schema level %u; upgrade every authority",
                          x->v->level);
    }
    if (b->scope_name.len > 0 && !(new_level && match_name_valid(b->scope_name)) &&
        !text_is_name((const char *)b->scope_name.data, b->scope_name.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(name_invalid),
            "a name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    return 0;
}

/* Whom it lets in. Most tokens say nothing of that, and need no room for lists. */
static int put_scope(struct fsm_ctx *x, const struct token_create *b, struct fsm_json *scope)
{
    char roles[JSON_LIST_MAX];
    char sources[JSON_LIST_MAX];
    int rc = fsm_words(x, &b->scope_roles, FSM_ROLES, roles);
    rc = rc != 0 ? rc : sources_json(x, &b->scope_sources, sources);
    if (rc != 0) {
        return rc;
    }
    if (b->scope_name.len > 0) {
        fsm_json_str(scope, "name", b->scope_name);
    }
    if (b->scope_roles.count > 0) {
        fsm_json_raw(scope, "roles", roles);
    }
    if (b->scope_sources.count > 0) {
        fsm_json_raw(scope, "sources", sources);
    }
    return 0;
}

static int put_publication(struct fsm_ctx *x, const struct token_create *b, struct fsm_json *j)
{
    if (!b->publish_ssh) {
        return b->labels.count == 0
                   ? 0
                   : fsm_refuse(x, -ERR_INVALID, WHY_NEW(token_label_requires_publish),
                                "--label applies to the resources that a token publishes; add "
                                "--publish-ssh");
    }
    char labels[LABELS_TEXT_MAX_BYTES + 1];
    const int rc = fsm_labels_read(x, &b->labels, labels);
    fsm_json_int(j, "publish_ssh", 1);
    if (labels[0] != '\0') {
        fsm_json_text(j, "labels", labels);
    }
    return rc;
}

static int create_widens(struct db *db, const void *body, bool *ret)
{
    const struct token_create *b = body;
    (void)db;
    *ret = b->auto_approve != 0 || b->publish_ssh || !uuid_is_nil(&b->idp_id);
    return 0;
}

/* Without one the authority that is asked makes the secret, and tells it in its answer. */
static bool said_by_secret_hash(struct said *s, const void *body)
{
    bool any;
    return said_hex_of(s, "secret_hash", ((const struct token_create *)body)->token_hash, &any);
}

/* A public token has only the limits that the request sets. */
static bool lacks_limit(const struct said *s, const struct token_create *b, const char *key)
{
    struct blob raw;
    return !uuid_is_nil(&b->idp_id) && said_member(s->p->body, key, &raw) == SAID_ABSENT;
}

static bool said_by_no_expiry(struct said *s, const void *body)
{
    const struct token_create *b = body;
    return b->no_expiry == lacks_limit(s, b, "ttl");
}

static bool said_by_no_use_limit(struct said *s, const void *body)
{
    const struct token_create *b = body;
    return b->no_use_limit == lacks_limit(s, b, "max_uses");
}

COMMAND(token_create, IN_CLUSTER, WIDENS_WHEN(create_widens),
        .asked = {ASKED(
            token_create, token, create, FRESH(token_id), BY(token_hash, secret_hash),
            ENDS(expires_at_ms, "ttl", 3600000), NUMBER(max_uses, "max_uses", .otherwise = 1),
            LIST(scope_roles, "roles"), TEXT(scope_name, "name"), LIST(scope_sources, "sources"),
            FLAG(auto_approve, "auto_approve"), FLAG(publish_ssh, "publish_ssh", .since = LEVEL_30),
            LIST(labels, "labels", .since = LEVEL_30),
            NAMED(idp_id, "provider", idps, .since = LEVEL_31),
            LIST(claims, "claims", .since = LEVEL_31), FLAG(unbound, "unbound", .since = LEVEL_31),
            BY(no_expiry, no_expiry, .since = LEVEL_31),
            BY(no_use_limit, no_use_limit, .since = LEVEL_31))});

/* Leaves ret->idp_id empty for a secret token. */
static int prepare_rule(struct fsm_ctx *x, const struct token_create *b, struct claim_rule *ret)
{
    uint8_t public_secret[TOKEN_SECRET_BYTES];
    ret->idp_id[0] = ret->claims[0] = '\0';
    ret->unbound = b->unbound;
    (void)fsm_id(&b->token_id, ret->id);
    if (uuid_is_nil(&b->idp_id)) {
        return b->claims.count == 0 && !b->unbound && !b->no_expiry && !b->no_use_limit
                   ? 0
                   : fsm_refuse(x, -ERR_INVALID, WHY_NEW(token_provider_required),
                                "--claim and --unbound apply to OIDC tokens; add --provider");
    }
    token_public_secret(&b->token_id, public_secret);
    if (!blob_equal(b->token_hash, blob_of(public_secret, sizeof public_secret))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(public_token_has_secret),
                          "a token with a provider has no secret; omit secret_hash");
    }
    (void)fsm_id(&b->idp_id, ret->idp_id);
    return fsm_claim_rule_prepare(x, &b->claims, ret);
}

static int store_rule(struct fsm_ctx *x, const struct claim_rule *rule)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE node_join_tokens SET idp_id = ?, claims = ?, unbound = ? WHERE id = ?");
    db_bind_text(st, rule->idp_id);
    db_bind_text(st, rule->claims);
    db_bind_int(st, rule->unbound);
    db_bind_text(st, rule->id);
    return db_run(st);
}

static int audit_creation(struct fsm_ctx *x, const struct token_create *b,
                          const struct claim_rule *rule)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    if (!b->no_use_limit) {
        fsm_json_int(&j, "max_uses", (int64_t)b->max_uses);
    }
    if (!b->no_expiry) {
        fsm_json_int(&j, "expires_at", b->expires_at_ms);
    }
    if (b->auto_approve != 0) {
        fsm_json_int(&j, "auto_approve", 1);
    }
    if (rule->idp_id[0] != '\0') {
        claim_rule_audit(x->db, rule, &j);
    }
    const struct fsm_audit a = {
        .event = "token_created", .subject_type = "join_token", .subject_id = rule->id};
    int rc = put_publication(x, b, &j);
    rc = rc != 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_token_create(struct fsm_ctx *x, const struct token_create *b)
{
    if (b->expires_at_ms <= x->now_ms || b->expires_at_ms - x->now_ms > TOKEN_TTL_MAX_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY(token_ttl_invalid),
                          "--ttl of a token must be a positive duration of at most 30 days");
    }
    if (b->max_uses > TOKEN_USES_MAX) {
        return fsm_refuse(x, -ERR_INVALID, WHY(token_max_uses_invalid, TOKEN_USES_MAX),
                          "a token can have at most %d uses", TOKEN_USES_MAX);
    }
    bool scoped = b->scope_name.len > 0 || b->scope_roles.count > 0 || b->scope_sources.count > 0 ||
                  b->publish_ssh;
    const bool is_public = !uuid_is_nil(&b->idp_id);
    struct claim_rule rule __attribute__((uninitialized)); /* 12 KiB, and mostly unused */
    struct fsm_json scope;
    fsm_json_begin(&scope);
    int rc = check_scope(x, b);
    rc = rc != 0 ? rc : prepare_rule(x, b, &rule);
    rc = rc != 0 || !scoped ? rc : put_scope(x, b, &scope);
    rc = rc != 0 ? rc : put_publication(x, b, &scope);
    if (rc != 0) {
        fsm_json_fini(&scope);
        return rc;
    }
    struct blob scope_json = fsm_json_end(&scope);
    if (scope_json.len == 0) {
        fsm_json_fini(&scope);
        return -ERR_TOO_LARGE;
    }
    char id[UUID_TEXT_MAX];
    char hash[HEX32];
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO node_join_tokens (id, cluster_id, token_hash, scope, expires_at,"
               " max_uses, used_count, created_by_user_id, created_at)"
               " VALUES (?, ?, ?, ?, ?, ?, 0, ?, ?)");
    db_bind_text(st, fsm_id(&b->token_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, fsm_hex(b->token_hash, hash));
    db_bind_textn(st, (const char *)scope_json.data, scope_json.len);
    db_bind_int(st, b->no_expiry ? TOKEN_NO_EXPIRY_MS : b->expires_at_ms);
    db_bind_int(st, b->no_use_limit ? TOKEN_NO_USE_LIMIT : (int64_t)b->max_uses);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0 && b->auto_approve != 0) {
        st = db_prepare(x->db, "UPDATE node_join_tokens SET auto_approve = 1 WHERE id = ?");
        db_bind_text(st, id);
        rc = db_run(st);
    }
    fsm_json_fini(&scope);
    if (rc == 0 && is_public) {
        rc = store_rule(x, &rule);
    }
    rc = rc != 0 ? rc : audit_creation(x, b, &rule);
    if (rc == 0 && !scoped && !is_public) {
        put_unscoped(x, b, id);
        return 0;
    }
    return rc != 0 ? rc : put_token(x, id, is_public);
}

int fsm_token_admits(struct fsm_ctx *x, const char *join_id)
{
    const char prefix[] = ACTOR_TOKEN;
    size_t len = sizeof prefix - 1;
    if (x->v->level < LEVEL_AUTO_APPROVE || x->actor_id.len <= len ||
        memcmp(x->actor_id.data, prefix, len) != 0) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT 1 FROM node_join_requests r JOIN node_join_tokens t ON t.id = r.join_token_id"
        " WHERE r.id = ? AND t.id = ? AND t.auto_approve = 1 AND t.revoked_at IS NULL"
        " AND (? = 0 OR t.created_by_user_id GLOB '" ACTOR_USER "*')");
    db_bind_text(st, join_id);
    db_bind_textn(st, (const char *)x->actor_id.data + len, x->actor_id.len - len);
    db_bind_int(st, x->v->local_read_only);
    int rc = fsm_exists(st);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    if (x->v->local_read_only) {
        return fsm_refuse(x, -ERR_TOKEN_REVOKED, WHY_VARIANT(auto_approval_token_invalid, 2),
                          "the host's auto-approval token was revoked or was not created by a "
                          "user; approve the request manually");
    }
    return fsm_refuse(x, -ERR_TOKEN_REVOKED, WHY(auto_approval_token_invalid),
                      "the host's auto-approval token was revoked; approve the request manually");
}

/* An empty reason is left out of the audit event. */
static int revoke_token(struct fsm_ctx *x, const char *id, struct blob reason)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE node_join_tokens SET revoked_at = ? WHERE id = ?");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, id);
    const int rc = db_run(st);
    return rc != 0 ? rc
                   : fsm_audit_simple(x, "token_revoked", "join_token", id,
                                      reason.len > 0 ? "reason" : NULL, reason);
}

/* Returns 1 and whether the token is revoked, or 0 if it does not exist. */
static int find_revoked(struct fsm_ctx *x, const char *id, int64_t *ret)
{
    return fsm_one_int(
        fsm_select(x->db,
                   "SELECT revoked_at IS NOT NULL AS revoked FROM node_join_tokens WHERE id = ?",
                   id),
        ret);
}

COMMAND(token_revoke, IN_CLUSTER, NARROWS,
        .asked = {ASKED(token_revoke, token, revoke, AT(token_id, tokens))});

int fsm_token_revoke(struct fsm_ctx *x, const struct token_revoke *b)
{
    char id[UUID_TEXT_MAX];
    int64_t revoked = 0;
    int rc = find_revoked(x, fsm_id(&b->token_id, id), &revoked);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(token_not_found, id),
                          "there is no token %s: see `rap token list`", id);
    }
    if (revoked) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(token_already_revoked, id),
                          "token %s is already revoked", id);
    }
    rc = revoke_token(x, id, blob_of(NULL, 0));
    if (rc != 0) {
        return rc;
    }
    const int is_public =
        x->v->level < LEVEL_31
            ? 0
            : fsm_exists(fsm_select(
                  x->db, "SELECT 1 FROM node_join_tokens WHERE id = ? AND claims IS NOT NULL", id));
    return is_public < 0 ? is_public : put_token(x, id, is_public == 1);
}

int fsm_tokens_lose_provider(struct fsm_ctx *x, struct db_stmt *ids)
{
    struct node_ids tokens = {0};
    int rc = node_ids_read(ids, "id", &tokens);
    for (size_t i = 0; rc == 0 && i < tokens.count; i++) {
        int64_t revoked = 0;
        rc = find_revoked(x, tokens.id[i], &revoked);
        if (rc >= 0) {
            rc = revoked ? 0 : revoke_token(x, tokens.id[i], blob_str("its provider was deleted"));
        }
        if (rc == 0) {
            rc = db_run(fsm_select(x->db, "UPDATE node_join_tokens SET idp_id = NULL WHERE id = ?",
                                   tokens.id[i]));
        }
    }
    node_ids_fini(&tokens);
    return rc;
}

bool token_exists(struct fsm *f, const uint8_t hash[PKI_HASH_BYTES])
{
    char hex[2 * PKI_HASH_BYTES + 1];
    hex_encode(hash, PKI_HASH_BYTES, hex);
    struct db_stmt *st = db_prepare(fsm_db(f),
                                    "SELECT 1 AS known FROM node_join_tokens WHERE token_hash = ?");
    db_bind_text(st, hex);
    bool known = db_step(st) == 1;
    db_done(st);
    return known;
}

/* --- what is told of them --- */

static const struct query_list token_list = {
    .sorts = {{"created", "created_at"}, {"expires", "expires_at"}}};

ROWS(tokens,
     .find = {.noun = "token",
              .reason = "token_not_found",
              .list = "rap token list",
              QUERY_IDS("node_join_tokens", "id")},
     .said = {.by_part = PART_OF("node_join_tokens", "id")}, .list = &token_list,
     .query = {{.all = SQL_TOKEN_31_WITH(SQL_CLIENT_OF)}});

bool token_allows_role(const struct fsm_ctx *x, const char *scope_roles, struct blob role)
{
    const struct blob desktop = blob_str(DESKTOP_ROLE);
    bool has_all_adapters = x->v->level >= LEVEL_31;
    for (const char *const *adapter = desktop_adapters; *adapter != NULL; adapter++) {
        has_all_adapters = has_all_adapters && fsm_words_have(scope_roles, blob_str(*adapter));
    }
    return fsm_words_have(scope_roles, role) ||
           (role_desktop_kind(role) != NULL && fsm_words_have(scope_roles, desktop)) ||
           (blob_equal(role, desktop) && has_all_adapters);
}
