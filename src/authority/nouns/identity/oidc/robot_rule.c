#include "authority/nouns/identity/oidc/robot_rule.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/oidc/claim_rule.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/identity/user_role.h"
#include "authority/nouns/peering/peer.h"
#include "authority/state/command.h"
#include "authority/state/step_up.h"
#include "authority/nouns/identity/related_credentials.h"

/* The column expires_at cannot be NULL, so a rule without an expiry ends in the year 9999. A correction of the log's time
 * moves that date, and so any date after the year 8000 means "never". */
#define NEVER_MS 253402214400000
#define NEVER_FROM_MS 190288396800000
#define SQL_NEVER_FROM "190288396800000"

#define RULES "(SELECT * FROM admin_login_codes WHERE idp_id IS NOT NULL)"
#define SQL_RULE                                                                                 \
    "SELECT r.id, r.user_id, u.login, r.idp_id, i.name AS provider, r.claims, r.unbound,"         \
    " iif(r.unbound, 'rap:' || r.cluster_id, NULL) AS audience, r.max_login_ms,"                  \
    " (SELECT root_id FROM cluster_trust_roots WHERE status = 'active') AS root_id, r.created_at," \
    " iif(r.expires_at < " SQL_NEVER_FROM ", r.expires_at, NULL) AS expires_at, r.last_used_at,"  \
    " r.last_job FROM admin_login_codes r JOIN admin_users u ON u.id = r.user_id"                 \
    " JOIN idps i ON i.id = r.idp_id"

int fsm_job_refuse_credential(struct fsm_ctx *x)
{
    if (x->v->level < LEVEL_JOB_LOGIN) {
        return 0;
    }
    const int rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM admin_devices WHERE id = ? AND rule_id IS NOT NULL",
                   x->person.device_id));
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(
        x, -ERR_DENIED, WHY_NEW(job_cannot_create_credentials),
        "a CI job that logged in with an OIDC token cannot create an invite code, a "
        "key or a rule, or confirm signing keys, because they would outlast its login");
}

static int audit_rule(struct fsm_ctx *x, const char *event, const char *id, const char *reason)
{
    char user_id[UUID_TEXT_MAX] = "";
    struct claim_rule rule;
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = fsm_select(x->db, SQL_RULE " WHERE r.id = ?", id);
    int rc = db_step(st);
    if (rc == 1) {
        text_copy(user_id, sizeof user_id, blob_str(db_col_text(st, "user_id")));
        fsm_json_text(&j, "login", db_col_text(st, "login"));
        fsm_json_int(&j, "max_login_ms", db_col_int(st, "max_login_ms"));
        claim_rule_read(st, &rule);
    }
    db_done(st);
    if (rc == 1) {
        claim_rule_audit(x->db, &rule, &j);
        if (reason != NULL) {
            fsm_json_text(&j, "reason", reason);
        }
        const struct fsm_audit a = {.event = event, .subject_type = "user", .subject_id = user_id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    }
    fsm_json_fini(&j);
    return rc;
}

/* --- creation --- */

static int check_terms(struct fsm_ctx *x, const struct robot_rule_add *b)
{
    if (b->max_login_ms <= 0 || b->max_login_ms > SIGN_IN_LIFE_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(rule_max_login_invalid),
                          "--max-login must be a positive duration of at most 12h");
    }
    if (b->expires_at_ms != 0 &&
        (b->expires_at_ms <= x->now_ms || b->expires_at_ms >= NEVER_FROM_MS)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(rule_ttl_invalid),
                          "--ttl is out of range; omit it for a rule that does not expire");
    }
    if (b->role.len == 0 && b->organization_id.len > 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(service_account_role_required),
                          "an organization requires a role; add --role ROLE");
    }
    return 0;
}

static int create_account(struct fsm_ctx *x, const struct robot_rule_add *b)
{
    const struct user_role role = {.user_id = b->user_id,
                                   .binding_id = b->binding_id,
                                   .role = b->role,
                                   .organization_id = b->organization_id};
    char login[NAME_MAX_BYTES + 1], id[UUID_TEXT_MAX];
    text_lower_copy(login, b->login);
    int rc = fsm_exists(fsm_select(x->db, "SELECT 1 FROM admin_users WHERE login = ?", login));
    if (rc == 1) {
        return fsm_refuse(x, -ERR_NAME_TAKEN, WHY_NEW(service_account_name_taken),
                          "user %s already exists; run `rap user code %s` with the same options to "
                          "add a rule",
                          login, login);
    }
    if (rc == 0) {
        rc = fsm_user_create_bare(x, &b->user_id, b->login);
    }
    if (rc == 0) {
        rc = fsm_role_bind(x, fsm_id(&b->user_id, id), &role);
    }
    return rc != 0 ? rc : fsm_policy_revision_advance(x);
}

/* A service account cannot add a factor, and a WireGuard device needs one. So no job obtains a device that outlasts its login. */
static int check_account(struct fsm_ctx *x, const struct user_row *u)
{
    struct mfa_status mfa;
    int64_t count = 0;
    int rc = fsm_guest_refuse(x, u->id, "create a rule for");
    if (rc == 0) {
        rc = mfa_status_get(x->db, x->v->level, u->id, &mfa);
    }
    if (rc != 0) {
        return rc;
    }
    if (mfa.has_factor) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(rule_requires_service_account),
                          "user %s has an MFA factor or an SSO account; create a separate user for "
                          "CI jobs with `rap user create NAME --robot`",
                          u->login);
    }
    rc = fsm_one_int(fsm_select(x->db, "SELECT count(*) FROM " RULES " WHERE user_id = ?", u->id),
                     &count);
    if (count >= ROBOT_RULES_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(rule_limit_reached),
                          "service account %s has reached the limit of %d rules; delete one with "
                          "`rap robot revoke RULE`",
                          u->login, ROBOT_RULES_MAX);
    }
    return rc < 0 ? rc : 0;
}

/* The hash of a secret is hexadecimal, so none matches this row. */
static int insert_rule(struct fsm_ctx *x, const char *user_id, const struct claim_rule *rule,
                       const struct robot_rule_add *b)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO admin_login_codes (id, code_hash, robot, cluster_id, user_id, created_at,"
        " expires_at, idp_id, claims, unbound, max_login_ms)"
        " VALUES (?1, 'rule:' || ?1, 1, ?, ?, ?, ?, ?, ?, ?, ?)",
        rule->id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, user_id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, b->expires_at_ms != 0 ? b->expires_at_ms : NEVER_MS);
    db_bind_text(st, rule->idp_id);
    db_bind_text(st, rule->claims);
    db_bind_int(st, rule->unbound);
    db_bind_int(st, b->max_login_ms);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return fsm_credentials_record_creator(x, rule->id);
}

#define RULE_TERMS                                                                      \
    FRESH(rule_id), NAMED(idp_id, "provider", idps), LIST(claims, "claims"),             \
        FLAG(unbound, "unbound"), TIME(max_login_ms, "max_login", .otherwise = SIGN_IN_LIFE_MS), \
        ENDS(expires_at_ms, "ttl", 0)
COMMAND(robot_rule_add, IN_CLUSTER, WIDENS, .about_people = true,
        .asked = {ASKED(robot_rule_add, robot, create, FRESH(user_id), TEXT(login, "name"),
                        FRESH(binding_id), TEXT(role, "role"),
                        TEXT(organization_id, "organization_id"), RULE_TERMS),
                  ASKED(robot_rule_add, robot, rule_add, AT(user_id, users), IS_TEXT(login, ""),
                        IS(binding_id, 0), IS_TEXT(role, ""), IS_TEXT(organization_id, ""),
                        RULE_TERMS)});

int fsm_robot_rule_add(struct fsm_ctx *x, const struct robot_rule_add *b)
{
    struct claim_rule rule = {.unbound = b->unbound};
    struct user_row u;
    uuid_format(&b->rule_id, rule.id);
    uuid_format(&b->idp_id, rule.idp_id);
    int rc = fsm_job_refuse_credential(x);
    rc = rc != 0 ? rc : check_terms(x, b);
    rc = rc != 0 ? rc : fsm_claim_rule_prepare(x, &b->claims, &rule);
    if (rc == 0 && !uuid_is_nil(&b->binding_id)) {
        rc = create_account(x, b);
    }
    rc = rc != 0 ? rc : fsm_user_get(x, &b->user_id, &u);
    rc = rc != 0 ? rc : check_account(x, &u);
    rc = rc != 0 ? rc : insert_rule(x, u.id, &rule, b);
    rc = rc != 0 ? rc : audit_rule(x, "service_account_rule_created", rule.id, NULL);
    return rc != 0 ? rc : fsm_doc_put(x, SQL_RULE " WHERE r.id = ?", rule.id);
}

/* --- deletion --- */

static int delete_rule(struct fsm_ctx *x, const char *id, const char *reason)
{
    struct db_stmt *devices = fsm_select(
        x->db,
        "SELECT d.id FROM admin_login_codes r JOIN admin_devices d ON d.user_id = r.user_id AND"
        " d.rule_id = r.id WHERE r.id = ? AND d.trust_state <> 'revoked' ORDER BY d.id",
        id);
    int rc = fsm_devices_revoke(x, devices, reason);
    if (rc == 0) {
        rc = audit_rule(x, "service_account_rule_deleted", id, reason);
    }
    return rc != 0 ? rc
                   : db_run(fsm_select(x->db, "DELETE FROM admin_login_codes WHERE id = ?", id));
}

int fsm_robot_rules_delete(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = delete_rule(x, all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

COMMAND(robot_rule_delete, IN_CLUSTER, NARROWS, TAKES_AWAY, .about_people = true,
        .asked = {ASKED(robot_rule_delete, robot, revoke, AT(rule_id, robot_rules))});

int fsm_robot_rule_delete(struct fsm_ctx *x, const struct robot_rule_delete *b)
{
    char id[UUID_TEXT_MAX], user_id[UUID_TEXT_MAX];
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT user_id FROM " RULES " WHERE id = ?", fsm_id(&b->rule_id, id)),
        user_id, sizeof user_id);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(rule_not_found),
                          "there is no rule %s: see `rap user show NAME`", id);
    }
    rc = rc < 0 ? rc : fsm_person_may_touch(x, user_id);
    rc = rc != 0 ? rc : fsm_doc_put(x, SQL_RULE " WHERE r.id = ?", id);
    return rc != 0 ? rc : delete_rule(x, id, "rule_deleted");
}

/* --- queries --- */

static int query_rules_of_user(struct db *db, const struct query_args *args, struct mp_writer *w,
                               struct errmsg *em)
{
    char user_id[QUERY_FOUND_MAX];
    struct query_page page = {.cursor_column = "id"};
    int rc = query_page_limit(args, &page.limit, em);
    if (rc == 0) {
        rc = query_find(db, &rows_users.find, args->id == NULL ? "" : args->id, user_id, em);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = query_begin_page(
        db, SQL_RULE " WHERE r.user_id = ?3 AND r.id > ?1 ORDER BY r.id LIMIT ?2", args,
        page.limit);
    db_bind_text(st, user_id);
    return query_put_page(&page, st, w, em);
}

/* The query takes the name of a user, so the id of a rule is resolved by `find` alone. */
ROWS(robot_rules, .large_documents = true,
     .find = {.noun = "rule",
              .reason = "rule_not_found",
              .list = "rap user show NAME",
              QUERY_IDS(RULES, "id")},
     .said = {.by_part = PART_OF(RULES, "id")}, .query = {{.run = query_rules_of_user}});
