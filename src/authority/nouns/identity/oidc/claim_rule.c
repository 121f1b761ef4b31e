#include "authority/nouns/identity/oidc/claim_rule.h"

#include "authority/nouns/identity/oidc/idp.h"
#include "base/match.h"
#include "wire/messages/platform.h"
#include "wire/said.h"

#define PURGE_STEP "16" /* each admitted token removes this many expired ones */

struct issuer {
    char name[NAME_MAX_BYTES + 1], url[IDP_URL_MAX + 1];
    const struct platform *platform;
    bool has_fixed_keys;
};

static int find_issuer(struct fsm_ctx *x, const char *idp_id, struct issuer *ret)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT name, issuer, type, " IDP_HAS_FIXED_KEYS
                                    " AS fixed FROM idps i WHERE id = ?",
                                    idp_id);
    const int rc = db_step(st);
    *ret = (struct issuer){.platform = NULL};
    if (rc == 1) {
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "name")));
        text_copy(ret->url, sizeof ret->url, blob_str(db_col_text(st, "issuer")));
        ret->platform = platform_of(blob_str(db_col_text(st, "type")));
        ret->has_fixed_keys = db_col_int(st, "fixed") != 0;
    }
    db_done(st);
    if (ret->platform != NULL || rc < 0) {
        return rc < 0 ? rc : 0;
    }
    return fsm_refuse(x, -ERR_INVALID, WHY_NEW(platform_provider_required),
                      "a rule on claims needs a provider of the type " PLATFORM_TYPES
                      "; see `rap sso list`");
}

/* --- the conditions of a rule --- */

struct conditions {
    size_t count;
    struct condition {
        char name[RULE_CLAIM_BYTES_MAX + 1];
        const char *pattern; /* follows the name in its array */
    } at[RULE_CLAIMS_MAX];
};

/* False: the text is not NAME=VALUE, or there is no room. */
static bool add_condition(struct conditions *all, struct blob text)
{
    if (all->count == RULE_CLAIMS_MAX || text.len == 0 || text.len > RULE_CLAIM_BYTES_MAX ||
        !text_is_clean((const char *)text.data, text.len)) {
        return false;
    }
    struct condition *c = &all->at[all->count];
    text_copy(c->name, sizeof c->name, text);
    const size_t len = strcspn(c->name, "= ");
    if (len == 0 || len > IDP_CLAIM_MAX || c->name[len] != '=' || len + 1 == text.len) {
        return false;
    }
    c->name[len] = '\0';
    c->pattern = c->name + len + 1;
    all->count++;
    return true;
}

/* False: the rule is damaged or empty, and must admit nothing. */
static bool read_conditions(const char *json, struct conditions *ret)
{
    struct blob raw;
    int more = 1;
    ret->count = 0;
    AUTO_BUF(text, RULE_CLAIM_BYTES_MAX);
    while (more == 1 && (more = said_string_at(blob_str(json), ret->count, &raw)) == 1) {
        buf_clear(&text);
        more = said_string(raw, &text) && add_condition(ret, buf_blob(&text)) ? 1 : -1;
    }
    return more == 0 && ret->count > 0;
}

static void write_conditions(const struct conditions *all, char ret[CLAIM_RULE_TEXT_MAX])
{
    AUTO_BUF(json, CLAIM_RULE_TEXT_MAX - 1);
    for (size_t i = 0; i < all->count; i++) {
        char *text = xasprintf("%s=%s", all->at[i].name, all->at[i].pattern);
        buf_add_str(&json, i == 0 ? "[" : ",");
        fsm_json_string(&json, blob_str(text));
        free(text);
    }
    buf_add_str(&json, "]");
    CHECK(json.err == 0);
    text_copy(ret, CLAIM_RULE_TEXT_MAX, buf_blob(&json));
}

static bool names_claim(const struct conditions *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->at[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether the rule accepts only listed values of the claim. */
static bool fixes_claim(const struct conditions *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->at[i].name, name) == 0 && strpbrk(all->at[i].pattern, "*?") != NULL) {
            return false;
        }
    }
    return names_claim(all, name);
}

/* --- a new rule --- */

static int check_conditions(struct fsm_ctx *x, const struct platform *platform,
                            const struct conditions *all)
{
    bool identifies = false;
    for (const char *const *name = platform->identifying; *name != NULL; name++) {
        identifies = identifies || fixes_claim(all, *name);
    }
    if (!identifies) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(claim_rule_too_wide),
                          "the rule would accept the tokens of other projects or accounts; add "
                          "--claim %s=VALUE, without a wildcard",
                          platform->identifying[0]);
    }
    if (strcmp(platform->type, "gitlab-ci") == 0 && names_claim(all, "ref") &&
        !names_claim(all, "ref_type")) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(claim_rule_ref_ambiguous),
                          "GitLab's claim ref also matches a tag with the name of a branch; use "
                          "--claim ref_path=refs/heads/BRANCH, or add --claim ref_type=branch");
    }
    return 0;
}

int fsm_claim_rule_prepare(struct fsm_ctx *x, const struct mp_list *claims, struct claim_rule *rule)
{
    struct conditions all = {.count = 0};
    struct issuer issuer;
    struct mp_reader r;
    int rc = find_issuer(x, rule->idp_id, &issuer);
    if (rc != 0) {
        return rc;
    }
    mp_reader_init(&r, claims->raw);
    for (uint32_t i = 0; i < claims->count; i++) {
        if (!add_condition(&all, mp_get_str(&r, SIZE_MAX))) {
            return fsm_refuse(
                x, -ERR_INVALID, WHY_NEW(claim_invalid),
                "a rule takes up to %d claims, each as NAME=VALUE in at most %d bytes",
                RULE_CLAIMS_MAX, RULE_CLAIM_BYTES_MAX);
        }
    }
    rc = check_conditions(x, issuer.platform, &all);
    if (rc != 0) {
        return rc;
    }
    if (!rule->unbound && strcmp(issuer.platform->type, "gitlab-ci") == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(claim_rule_unbound_required),
                          "GitLab cannot bind a token to the key of a job; add --unbound to accept "
                          "tokens whose audience names only this cluster");
    }
    write_conditions(&all, rule->claims);
    return 0;
}

void claim_rule_read(struct db_stmt *st, struct claim_rule *ret)
{
    text_copy(ret->id, sizeof ret->id, blob_str(db_col_text(st, "id")));
    text_copy(ret->idp_id, sizeof ret->idp_id, blob_str(db_col_text(st, "idp_id")));
    text_copy(ret->claims, sizeof ret->claims, blob_str(db_col_text(st, "claims")));
    ret->unbound = db_col_int(st, "unbound") != 0;
}

void claim_rule_audit(struct db *db, const struct claim_rule *rule, struct fsm_json *j)
{
    char name[NAME_MAX_BYTES + 1];
    if (fsm_one_text(fsm_select(db, "SELECT name FROM idps WHERE id = ?", rule->idp_id), name,
                     sizeof name) == 1) {
        fsm_json_text(j, "provider", name);
    }
    fsm_json_raw(j, "claims", rule->claims);
    fsm_json_int(j, "unbound", rule->unbound);
}

/* --- a token --- */

struct verification {
    struct issuer issuer;
    struct conditions conditions;
    struct id_token token;
    char hash[HEX32]; /* of the signed part, because an ECDSA signature has two valid forms */
};

/* Repeated conditions on a claim are alternatives, and so are the items of a list. */
static bool accepts_claim(const struct verification *v, const char *name)
{
    bool accepted = false;
    AUTO_BUF(values, ID_TOKEN_MAX);
    id_token_values(&v->token, name, &values);
    for (size_t at = 0; at < values.len; at += strlen((const char *)values.data + at) + 1) {
        for (size_t i = 0; i < v->conditions.count; i++) {
            const struct condition *c = &v->conditions.at[i];
            accepted = accepted ||
                       (strcmp(c->name, name) == 0 &&
                        match_name(blob_str(c->pattern), blob_str((const char *)values.data + at)));
        }
    }
    return accepted;
}

/* The first value of a claim, for messages and the audit log. "": there is none that can be shown. */
static const char *show_claim(const struct id_token *t, const char *name,
                              char ret[PLATFORM_LABEL_MAX])
{
    AUTO_BUF(values, ID_TOKEN_MAX);
    id_token_values(t, name, &values);
    text_copy(ret, PLATFORM_LABEL_MAX, blob_str(buf_cstr(&values)));
    if (!text_is_clean(ret, strlen(ret))) {
        ret[0] = '\0';
    }
    return ret;
}

static bool matches_any(const char *const *patterns, const char *value)
{
    while (*patterns != NULL && !match_name(blob_str(*patterns), blob_str(value))) {
        patterns++;
    }
    return *patterns != NULL;
}

/* Platforms add events, so an unknown one counts as an outsider's. */
static int check_trigger(struct fsm_ctx *x, const struct verification *v)
{
    const struct platform *platform = v->issuer.platform;
    char value[PLATFORM_LABEL_MAX];
    if (platform->trigger == NULL || names_claim(&v->conditions, platform->trigger)) {
        return 0;
    }
    const char *event = show_claim(&v->token, platform->trigger, value);
    if (matches_any(platform->proposals, event)) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(oidc_pull_request_refused),
                          "the job belongs to a pull or merge request, which a rule accepts "
                          "only with --claim %s=%s",
                          platform->trigger, event);
    }
    if (x->v->level < LEVEL_MEMBER_TRIGGERS || matches_any(platform->member_triggers, event)) {
        return 0;
    }
    if (event[0] == '\0') {
        return fsm_refuse(
            x, -ERR_DENIED, WHY_NEW(oidc_event_missing),
            "the OIDC token does not say what started the job, because its claim %s is missing",
            platform->trigger);
    }
    return fsm_refuse(x, -ERR_DENIED, WHY_NEW(oidc_event_refused),
                      "a pull or merge request or an outsider may have started the job, so a rule "
                      "accepts it only with --claim %s=%s",
                      platform->trigger, event);
}

/* A refusal shows the token's value and not the rule's, because any customer of the platform can provoke one. */
static int check_claims(struct fsm_ctx *x, const struct verification *v)
{
    char value[PLATFORM_LABEL_MAX];
    for (size_t i = 0; i < v->conditions.count; i++) {
        const char *name = v->conditions.at[i].name;
        if (!accepts_claim(v, name)) {
            return fsm_refuse(x, -ERR_DENIED, WHY_NEW(oidc_claim_mismatch),
                              "the rule does not accept the OIDC token, whose claim %s is %s", name,
                              show_claim(&v->token, name, value)[0] == '\0' ? "missing" : value);
        }
    }
    return check_trigger(x, v);
}

static int check_token(struct fsm_ctx *x, const struct claim_rule *rule, struct blob public_key,
                       const struct verification *v)
{
    struct errmsg em = ERRMSG_INIT;
    struct platform_token_wants wants = {.issuer = v->issuer.url,
                                         .public_key = public_key,
                                         .unbound = rule->unbound,
                                         .now_ms = x->now_ms};
    CHECK(uuid_parse(x->cluster_id, &wants.cluster_id) == 0);
    AUTO_BUF(key, IDP_KEY_DER_MAX);
    int rc = id_token_check_issuer(&v->token, v->issuer.url, &em);
    rc = rc != 0 ? rc : provider_key(x->db, rule->idp_id, &v->token, &key, &em);
    if (rc == -ERR_BUSY && v->issuer.has_fixed_keys) {
        rc = errmsg_set(&em, -ERR_BAD_SIGNATURE,
                        "the OIDC token is from another Kubernetes cluster, or has a new signing "
                        "key; after a key rotation, run `rap sso keys confirm %s --jwks FILE`",
                        v->issuer.name);
    } else if (rc == -ERR_BUSY) {
        rc = errmsg_set(&em, rc,
                        "a quorum of the authorities has not fetched the signing key of the OIDC "
                        "token; if this persists, see `rap sso keys %s` and their logs",
                        v->issuer.name);
    }
    rc = rc != 0 ? rc : id_token_check_platform(&v->token, buf_blob(&key), &wants, &em);
    return rc == 0 ? 0 : fsm_refuse(x, rc, WHY_NEW(oidc_token_invalid), "%s", em.text);
}

static int check_unused(struct fsm_ctx *x, const struct claim_rule *rule, const char *hash)
{
    int64_t count = 0;
    int rc = fsm_exists(fsm_select(x->db, "SELECT 1 FROM used_id_tokens WHERE hash = ?", hash));
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_TOKEN_USED, WHY_NEW(oidc_token_replayed),
                                   "the OIDC token was already used; each login or join needs a "
                                   "token of its own");
    }
    struct db_stmt *st = fsm_select(
        x->db, "SELECT count(*) FROM used_id_tokens WHERE rule_id = ? AND expires_at > ?",
        rule->id);
    db_bind_int(st, x->now_ms);
    rc = fsm_one_int(st, &count);
    if (rc >= 0 && count >= RULE_TOKENS_MAX) {
        return fsm_refuse(x, -ERR_RATE_LIMITED, WHY_NEW(claim_rule_busy),
                          "the rule has accepted %d OIDC tokens that have not expired yet; try "
                          "again later",
                          RULE_TOKENS_MAX);
    }
    return rc < 0 ? rc : 0;
}

/* The caller calls id_token_fini on ret->token, also after a failure. */
static int verify(struct fsm_ctx *x, const struct claim_rule *rule,
                  const struct platform_proof *proof, struct verification *ret)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct errmsg em = ERRMSG_INIT;
    if (id_token_read(proof->token, x->v->level, &ret->token, &em) != 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(oidc_token_required),
                          "this address is no secret, and admits only a job or host that also "
                          "presents an OIDC token of its platform as a signed JWT");
    }
    pki_sha256(ret->token.said, hash);
    (void)fsm_hex(blob_of(hash, sizeof hash), ret->hash);
    int rc = read_conditions(rule->claims, &ret->conditions) ? 0 : -ERR_DENIED;
    rc = rc != 0 ? rc : find_issuer(x, rule->idp_id, &ret->issuer);
    rc = rc != 0 ? rc : check_token(x, rule, proof->public_key, ret);
    rc = rc != 0 ? rc : check_claims(x, ret);
    return rc != 0 ? rc : check_unused(x, rule, ret->hash);
}

int fsm_claim_rule_check(struct fsm_ctx *x, const struct claim_rule *rule,
                         const struct platform_proof *proof)
{
    struct verification v;
    const int rc = verify(x, rule, proof, &v);
    id_token_fini(&v.token);
    return rc;
}

static int mark_used(struct fsm_ctx *x, const struct claim_rule *rule, const struct verification *v)
{
    struct db_stmt *st = db_prepare(
        x->db, "DELETE FROM used_id_tokens WHERE hash IN (SELECT hash FROM used_id_tokens WHERE"
               " expires_at <= ? ORDER BY expires_at, hash LIMIT " PURGE_STEP ")");
    db_bind_int(st, x->now_ms);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = fsm_select(x->db,
                    "INSERT INTO used_id_tokens (hash, cluster_id, rule_id, expires_at)"
                    " VALUES (?, ?, ?, ?)",
                    v->hash);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, rule->id);
    db_bind_int(st, id_token_platform_end(&v->token));
    return db_run(st);
}

static void audit_claims(const struct verification *v, struct fsm_json *audit)
{
    char value[PLATFORM_LABEL_MAX];
    struct fsm_json claims;
    fsm_json_begin(&claims);
    for (const char *const *name = v->issuer.platform->audited; *name != NULL; name++) {
        if (show_claim(&v->token, *name, value)[0] != '\0') {
            fsm_json_text(&claims, *name, value);
        }
    }
    (void)fsm_json_end(&claims);
    fsm_json_raw(audit, "claims", buf_cstr(&claims.out));
    fsm_json_fini(&claims);
}

static void write_label(const struct verification *v, char ret[PLATFORM_LABEL_MAX])
{
    const struct platform *platform = v->issuer.platform;
    char source[PLATFORM_LABEL_MAX], run[PLATFORM_LABEL_MAX];
    if (platform->run == NULL || show_claim(&v->token, platform->run, run)[0] == '\0') {
        (void)show_claim(&v->token, "sub", ret);
        return;
    }
    char *label = xasprintf("%s %s %s", show_claim(&v->token, platform->source, source),
                            platform->run_word, run);
    text_copy(ret, PLATFORM_LABEL_MAX, blob_str(label));
    free(label);
}

int fsm_claim_rule_admit(struct fsm_ctx *x, const struct claim_rule *rule,
                         const struct platform_proof *proof, struct fsm_json *audit,
                         struct platform_identity *ret)
{
    struct verification v;
    int rc = verify(x, rule, proof, &v);
    rc = rc != 0 ? rc : mark_used(x, rule, &v);
    if (rc == 0) {
        fsm_json_text(audit, "provider", v.issuer.name);
        fsm_json_text(audit, "rule_id", rule->id);
        audit_claims(&v, audit);
        write_label(&v, ret->label);
        char sub[PLATFORM_LABEL_MAX];
        (void)snprintf(ret->subject, sizeof ret->subject, "%s %s", v.issuer.url,
                       show_claim(&v.token, "sub", sub));
    }
    id_token_fini(&v.token);
    return rc;
}
