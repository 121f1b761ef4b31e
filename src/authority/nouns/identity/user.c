/* People, and the keys of their devices. A one-time code binds a key to its user: the code is shown to who
 * made the user, the key never leaves the device. */
#include "authority/state/command.h"
#include "authority/nouns/peering/peer.h"
#include "authority/state/fsm_person.h"
#include "authority/state/privileges.h"
#include "authority/state/step_up.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/identity/delegation.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/quota.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/identity/oidc/idp.h"
#include "authority/nouns/identity/oidc/robot_rule.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/team.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/identity/user_origin.h"
#include "authority/nouns/identity/user_role.h"
#include "authority/nouns/identity/mfa.h"
#include "authority/nouns/references.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/scim/status.h"
#include "authority/nouns/identity/related_credentials.h"
#include "pki/person.h"

int fsm_user_get(struct fsm_ctx *x, const struct uuid *user_id, struct user_row *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT login, status FROM admin_users WHERE id = ?");
    db_bind_text(st, fsm_id(user_id, ret->id));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->login, sizeof ret->login, "%s", db_col_text(st, "login"));
        ret->disabled = strcmp(db_col_text(st, "status"), "disabled") == 0;
    }
    db_done(st);
    rc = rc == 0 ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(user_not_found, ret->id),
                              "there is no user %s: see `rap user list`", ret->id)
                 : (rc < 0 ? rc : fsm_person_may_touch(x, ret->id));
    return rc != 0 ? rc : delegation_check_user(x, ret->id);
}

static int audit_user(struct fsm_ctx *x, const char *event, const struct user_row *u,
                      struct blob reason)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "login", u->login);
    if (reason.len > 0) {
        fsm_json_str(&j, "reason", reason);
    }
    const struct fsm_audit a = {.event = event, .subject_type = "user", .subject_id = u->id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* What somebody who has the code says before they show it. */
static int name_code(struct fsm_ctx *x, const char *id, struct blob hash)
{
    uint8_t code_id[PKI_HASH_BYTES];
    char text[HEX32];
    person_code_id(hash.data, code_id);
    struct db_stmt *st = db_prepare(x->db, "UPDATE admin_login_codes SET code_id = ? WHERE id = ?");
    db_bind_text(st, fsm_hex(blob_of(code_id, sizeof code_id), text));
    db_bind_text(st, id);
    return db_run(st);
}

int fsm_codes_begin(struct fsm_ctx *x)
{
    struct node_ids all = {0};
    int rc = node_ids_read(db_prepare(x->db, "SELECT id FROM admin_login_codes ORDER BY id"), "id",
                           &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        uint8_t hash[PKI_HASH_BYTES];
        struct db_stmt *st = db_prepare(x->db,
                                        "SELECT code_hash FROM admin_login_codes WHERE id = ?");
        db_bind_text(st, all.id[i]);
        rc = db_step(st);
        rc = rc < 0 ? rc : hex_decode(db_col_text(st, "code_hash"), hash, sizeof hash);
        db_done(st);
        rc = rc != 0 ? rc : name_code(x, all.id[i], blob_of(hash, sizeof hash));
    }
    node_ids_fini(&all);
    return rc;
}

/* Who administers one organization alone could sign in by a code that they made for somebody: it is good for that organization only,
 * so nobody gets what the platform gave that person. ret "": it is good for all. */
static int find_reach(struct fsm_ctx *x, const struct user_row *u, struct blob organization,
                      char ret[ORGANIZATION_MAX_BYTES + 1])
{
    int64_t count = 0;
    ret[0] = '\0';
    int rc = x->v->level < LEVEL_29 || x->person.id[0] == '\0'
                 ? 1
                 : fsm_person_has(x, RIGHT_ORGANIZATION_ADMIN, blob_of(NULL, 0));
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    (void)snprintf(ret, ORGANIZATION_MAX_BYTES + 1, "%.*s", (int)organization.len,
                   (const char *)organization.data);
    if (organization.len > 0) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT DISTINCT organization_id FROM admin_role_bindings WHERE user_id = ?");
    db_bind_text(st, u->id);
    while ((rc = db_step(st)) == 1) {
        (void)snprintf(ret, ORGANIZATION_MAX_BYTES + 1, "%s", db_col_text(st, "organization_id"));
        count++;
    }
    db_done(st);
    return rc < 0       ? rc
           : count == 1 ? 0
                        : fsm_refuse(x, -ERR_DENIED, WHY(user_in_multiple_organizations, u->login),
                                     "user %s belongs to several organizations, so only a cluster "
                                     "administrator can create an invite code for this user",
                                     u->login);
}

static int insert_code(struct fsm_ctx *x, const struct user_row *u, struct blob organization,
                       const struct uuid *code_id, struct blob hash, int64_t expires_at_ms,
                       bool robot)
{
    char reach[ORGANIZATION_MAX_BYTES + 1];
    char id[UUID_TEXT_MAX];
    char text[HEX32];
    if (robot &&
        (expires_at_ms <= x->now_ms || expires_at_ms - x->now_ms > ROBOT_KEY_LIFE_MAX_MS)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(service_account_ttl_invalid),
            "--ttl of a service account key must be a positive duration of at most 366 days");
    }
    if (!robot && (expires_at_ms <= x->now_ms || expires_at_ms - x->now_ms > TOKEN_TTL_MAX_MS)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(login_code_ttl_invalid),
                          "--ttl of an invite code must be a positive duration of at most 30 days");
    }
    int rc = fsm_guest_refuse(x, u->id, "create an invite code for");
    rc = rc != 0 ? rc : fsm_job_refuse_credential(x);
    rc = rc != 0 ? rc : delegation_check_reviewer(x, u->id);
    rc = rc != 0 ? rc : find_reach(x, u, organization, reach);
    rc = rc != 0 ? rc : quota_check_login_code(x, reach);
    rc = rc != 0 ? rc : fsm_user_warn_of_origin(x, u->id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO admin_login_codes (id, cluster_id, user_id,"
               " code_hash, created_at, expires_at) VALUES (?, ?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(code_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, u->id);
    db_bind_text(st, fsm_hex(hash, text));
    db_bind_int(st, x->now_ms);
    db_bind_int(st, expires_at_ms);
    rc = db_run(st);
    if (rc == 0) {
        rc = fsm_credentials_record_creator(x, id);
    }
    if (rc == 0 && robot && x->v->level >= LEVEL_30) { /* the key exempts the user from MFA */
        rc = audit_user(x, "service_account_key_created", u, blob_of(NULL, 0));
    }
    if (rc == 0 && (robot || reach[0] != '\0')) {
        st = db_prepare(x->db, "UPDATE admin_login_codes SET robot = nullif(?1, 0),"
                               " organization_id = nullif(?2, '') WHERE id = ?3");
        db_bind_int(st, robot);
        db_bind_text(st, reach);
        db_bind_text(st, id);
        rc = db_run(st);
    }
    return rc != 0 || x->v->level < LEVEL_FACTORS ? rc : name_code(x, id, hash);
}

/* As their directory has it, in lower case: no two people differ by that alone. */
static int take_login(struct fsm_ctx *x, struct blob login, char ret[NAME_MAX_BYTES + 1])
{
    const char *text = (const char *)login.data;
    if (x->v->level < LEVEL_29 && !text_is_name(text, login.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(user_name_invalid),
            "a user name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    if (!text_is_login(text, login.len)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_VARIANT(user_name_invalid, 2),
                          "a user name must be 1 to 63 letters, digits and . _ - + @, with a "
                          "letter or digit at both ends, such as jane.doe@corp.example");
    }
    text_lower_copy(ret, login);
    return 0;
}

/* u has id and login. */
static int insert_user(struct fsm_ctx *x, const struct user_row *u)
{
    int64_t count = 0;
    int rc = fsm_count_for_limit(x, "SELECT count(*) FROM admin_users", USERS_MAX, &count);
    if (rc >= 0 && count >= USERS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(user_limit_reached, USERS_MAX),
                          "the limit of %d users is reached; remove one first", USERS_MAX);
    }
    if (rc < 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "INSERT INTO admin_users (id, cluster_id, login, status,"
                                           " created_by_user_id, created_at, updated_at)"
                                           " VALUES (?1, ?2, ?3, 'active', ?4, ?5, ?5)");
    db_bind_text(st, u->id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, u->login);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int login_exists(struct fsm_ctx *x, const char *login)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM admin_users WHERE login = ?");
    db_bind_text(st, login);
    return fsm_exists(st);
}

int fsm_user_vouched(struct fsm_ctx *x, const char *wanted, struct user_row *ret)
{
    uint8_t hash[PKI_HASH_BYTES];
    int rc = 1;
    for (unsigned n = 1; rc == 1; n++) {
        (void)snprintf(ret->login, sizeof ret->login, n == 1 ? "%.*s" : "%.*s-%u",
                       NAME_MAX_BYTES - 6, wanted, n);
        rc = login_exists(x, ret->login);
    }
    if (rc < 0) {
        return rc;
    }
    pki_sha256(blob_of(x->cmd->request_id.b, sizeof x->cmd->request_id.b), hash);
    const struct uuid id = uuid_make(x->now_ms, hash);
    uuid_format(&id, ret->id);
    rc = insert_user(x, ret);
    return rc != 0 ? rc : audit_user(x, "user_created", ret, blob_of(NULL, 0));
}

int fsm_user_create_bare(struct fsm_ctx *x, const struct uuid *id, struct blob login)
{
    struct user_row u;
    int rc = take_login(x, login, u.login);
    if (rc != 0) {
        return rc;
    }
    rc = login_exists(x, u.login);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_NAME_TAKEN, WHY_NEW(policy_user_exists), "user %s already exists",
                          u.login);
    }
    uuid_format(id, u.id);
    rc = rc < 0 ? rc : insert_user(x, &u);
    return rc != 0 ? rc : audit_user(x, "user_created", &u, blob_of(NULL, 0));
}

static int judge_create(struct prepare *p, const void *body)
{
    const struct user_create *b = body;
    return b->role.len > 0 || b->organization_id.len == 0
               ? 0
               : errmsg_set(p->em, -ERR_INVALID,
                            "an organization requires a role; add --role ROLE");
}

/* Of the role that the user has from the beginning, if any. */
static int make_binding(struct prepare *p, void *body)
{
    if (prepare_text(p, "role").len > 0) {
        ((struct user_create *)body)->binding_id = prepare_id(p);
    }
    return 0;
}

static int refuse_taken_name(struct fsm_ctx *x, const char *login)
{
    char origin[USER_ORIGIN_MAX], advice[USER_ORIGIN_MAX + 64];
    const int rc = fsm_user_origin(x, login, origin);
    if (rc != 0) {
        return rc;
    }
    if (origin[0] != '\0') {
        (void)snprintf(advice, sizeof advice, " and is %s; choose another name for another user",
                       origin);
    } else {
        (void)snprintf(advice, sizeof advice,
                       "; run `rap user code %s` to create an invite code for another device",
                       login);
    }
    return fsm_refuse(x, -ERR_NAME_TAKEN, WHY(user_name_taken, login, login),
                      "user %s already exists%s", login, advice);
}

COMMAND(user_create, IN_EACH(organization_id, "SELECT ?1 AS organization_id"), WIDENS,
        .about_people = true, .judge = judge_create,
        .asked = {ASKED(user_create, user, create, FRESH(user_id), TEXT(login, "name"),
                        FRESH(code_id), HEX(code_hash, "code_hash"),
                        ENDS(code_expires_at_ms, "ttl", CODE_LIFE_MS),
                        MADE_BY(binding_id, .make = make_binding, .since = LEVEL_RIGHTS),
                        TEXT(role, "role", .since = LEVEL_RIGHTS),
                        TEXT(organization_id, "organization_id", .since = LEVEL_RIGHTS),
                        FLAG(robot, "robot", .since = LEVEL_29))});

int fsm_user_create(struct fsm_ctx *x, const struct user_create *b)
{
    struct user_row u;
    int rc = take_login(x, b->login, u.login);
    if (rc != 0) {
        return rc;
    }
    rc = login_exists(x, u.login);
    if (rc == 1 &&
        x->person.delegated) { /* The answer must not depend on whose user has the name. */
        return fsm_refuse(
            x, -ERR_NAME_TAKEN, WHY_NEW(user_name_unavailable),
            "user name %s is already taken: choose another name, such as an email address",
            u.login);
    }
    if (rc == 1) {
        return refuse_taken_name(x, u.login);
    }
    (void)fsm_id(&b->user_id, u.id);
    rc = rc < 0 ? rc : insert_user(x, &u);
    rc = rc != 0 ? rc : quota_charge_user(x, u.id, b->organization_id);
    rc = rc != 0 ? rc
                 : insert_code(x, &u, b->organization_id, &b->code_id, b->code_hash,
                               b->code_expires_at_ms, b->robot);
    rc = rc != 0 ? rc : audit_user(x, "user_created", &u, blob_of(NULL, 0));
    const struct user_role role = {.user_id = b->user_id,
                                   .binding_id = b->binding_id,
                                   .role = b->role,
                                   .organization_id = b->organization_id};
    rc = rc != 0 ? rc : fsm_role_bind(x, u.id, &role);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", u.id);
}

#define IN_ORGANIZATIONS_OF_USER \
    IN_EACH(user_id, "SELECT organization_id FROM admin_role_bindings WHERE user_id = ?1 ORDER BY id")
COMMAND(user_code, IN_ORGANIZATIONS_OF_USER, WIDENS, .about_people = true,
        .presence_if_own = "user_id",
        .asked = {ASKED(user_code, user, code, AT(user_id, users), FRESH(code_id),
                        HEX(code_hash, "code_hash"), ENDS(code_expires_at_ms, "ttl", CODE_LIFE_MS),
                        FLAG(robot, "robot", .since = LEVEL_29))});

int fsm_user_code(struct fsm_ctx *x, const struct user_code *b)
{
    struct user_row u;
    int rc = fsm_user_get(x, &b->user_id, &u);
    rc = rc != 0 ? rc
                 : insert_code(x, &u, blob_of(NULL, 0), &b->code_id, b->code_hash,
                               b->code_expires_at_ms, b->robot);
    rc = rc != 0 ? rc : audit_user(x, "user_code_created", &u, blob_of(NULL, 0));
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", u.id);
}

static int end_leases(struct fsm_ctx *x, const char *by, const char *id, const char *reason)
{
    struct db_stmt *st = db_prepare(
        x->db, strcmp(by, "device") == 0
                   ? "SELECT id FROM service_channel_leases WHERE user_id = (SELECT user_id FROM"
                     " admin_devices WHERE id = ?1) AND device_id = ?1 ORDER BY id"
                   : "SELECT id FROM service_channel_leases WHERE user_id = ? ORDER BY id");
    db_bind_text(st, id);
    return fsm_leases_end(x, st, reason);
}

int fsm_access_end(struct fsm_ctx *x, const char *by, const char *id, const char *reason)
{
    bool device = strcmp(by, "device") == 0;
    if (device && x->v->level >= LEVEL_30) {
        return fsm_references_end(x, OBJECT_DEVICE, OBJECT_REVOKED, id, reason);
    }
    struct db_stmt *devices = db_prepare(
        x->db, device ? "SELECT id FROM admin_devices WHERE id = ?"
                      : "SELECT id FROM admin_devices WHERE user_id = ? ORDER BY id");
    db_bind_text(devices, id);
    int rc = fsm_computers_end(x, devices, reason);
    return rc != 0 ? rc : end_leases(x, by, id, reason);
}

COMMAND(user_set, IN_ORGANIZATIONS_OF_USER, WIDENS_UNLESS(disabled), TAKES_AWAY_IF(disabled),
        .about_people = true,
        .asked = {ASKED(user_set, user, disable, AT(user_id, users), IS(disabled, 1),
                        TEXT(reason, "reason")),
                  ASKED(user_set, user, enable, AT(user_id, users), IS(disabled, 0),
                        TEXT(reason, "reason"))});

/* Who disables a robot ends its key, and what jobs logged in by it: enabled again it needs another one. */
static int end_robot(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT d.id FROM admin_devices d WHERE d.user_id = ?1 AND d.expires_at > ?2 AND"
               " EXISTS (SELECT 1 FROM admin_login_codes WHERE user_id = ?1 AND robot = 1)"
               " ORDER BY d.id");
    db_bind_text(st, user_id);
    db_bind_int(st, x->now_ms);
    int rc = fsm_devices_end(x, st, "user_disabled");
    st = db_prepare(x->db, "SELECT id FROM admin_login_codes WHERE user_id = ? AND robot = 1"
                           " ORDER BY id");
    db_bind_text(st, user_id);
    int codes = fsm_each(x, st, "DELETE FROM admin_login_codes WHERE id = ?");
    return rc != 0 ? rc : codes;
}

int fsm_user_set(struct fsm_ctx *x, const struct user_set *b)
{
    struct user_row u;
    bool overrides = false;
    int rc = fsm_user_get(x, &b->user_id, &u);
    rc = rc != 0 || !b->disabled ? rc : delegation_overrides_disable(x, u.id, &overrides);
    rc = rc != 0 || x->v->level < LEVEL_31 ? rc
                                           : fsm_scim_user_set(x, u.id, b->disabled, &overrides);
    if (rc == 0 && u.disabled == b->disabled && !overrides) {
        return fsm_refuse(x, -ERR_DECIDED,
                          WHY(user_status_unchanged, u.login, b->disabled ? "disabled" : "active"),
                          "user %s is already %s", u.login, b->disabled ? "disabled" : "active");
    }
    rc = rc != 0 || b->disabled ? rc : delegation_check_enable(x, u.id);
    rc = rc != 0 ? rc : delegation_record_status(x, u.id, b->disabled);
    if (rc == 0) {
        struct db_stmt *st = db_prepare(
            x->db, "UPDATE admin_users SET status = ?, updated_at = ? WHERE id = ?");
        db_bind_text(st, b->disabled ? "disabled" : "active");
        db_bind_int(st, x->now_ms);
        db_bind_text(st, u.id);
        rc = db_run(st);
    }
    rc = rc != 0 || !b->disabled ? rc : end_leases(x, "user", u.id, "user_disabled");
    rc = rc != 0 || !b->disabled ? rc : end_robot(x, u.id);
    rc = rc != 0 ? rc : fsm_computers_disable(x, u.id, b->disabled);
    if (rc == 0 && b->disabled) {
        rc = fsm_credentials_warn_of_user(x, u.id);
    }
    rc = rc != 0 ? rc
                 : audit_user(x, b->disabled ? "user_disabled" : "user_enabled", &u, b->reason);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", u.id);
}

/* What the person confirms things and signs in with. */
static int drop_factors(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level < LEVEL_FACTORS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT id FROM admin_factors WHERE user_id = ? ORDER BY id");
    db_bind_text(st, user_id);
    return fsm_each(x, st, "DELETE FROM admin_factors WHERE id = ?");
}

#define CODES_OF "SELECT id FROM admin_login_codes WHERE user_id = ? ORDER BY id"
#define CODE_DROP "DELETE FROM admin_login_codes WHERE id = ?"

COMMAND(user_remove, IN_ORGANIZATIONS_OF_USER, IRREVERSIBLE, TAKES_AWAY, .about_people = true,
        .asked = {ASKED(user_remove, user, remove, AT(user_id, users), TEXT(reason, "reason"))});

int fsm_user_remove(struct fsm_ctx *x, const struct user_remove *b)
{
    static const char *const sql[][2] = {
        {CODES_OF, CODE_DROP},
        {"SELECT id FROM admin_devices WHERE user_id = ? ORDER BY id",
         "DELETE FROM admin_devices WHERE id = ?"},
        {"SELECT id FROM admin_users WHERE id = ?", "DELETE FROM admin_users WHERE id = ?"}};
    struct user_row u;
    int rc = fsm_user_get(x, &b->user_id, &u);
    rc = rc != 0 ? rc : fsm_guest_refuse(x, u.id, "remove");
    if (rc == 0) {
        rc = fsm_credentials_warn_of_user(x, u.id);
    }
    rc = rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", u.id);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_object_delete(x, OBJECT_USER, u.id, "user_removed");
        return rc != 0 ? rc : audit_user(x, "user_removed", &u, b->reason);
    }
    rc = rc != 0 ? rc : fsm_access_end(x, "user", u.id, "user_removed");
    rc = rc != 0 ? rc : fsm_grants_end_about(x, "user", u.id, "user_removed");
    rc = rc != 0 ? rc : fsm_teams_forget_user(x, u.id);
    rc = rc != 0 ? rc : fsm_idps_forget_user(x, u.id, u.login);
    rc = rc != 0 ? rc : fsm_role_unbind_all(x, u.id);
    rc = rc != 0 ? rc : drop_factors(x, u.id);
    rc = rc != 0 ? rc : audit_user(x, "user_removed", &u, b->reason);
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(sql); i++) {
        struct db_stmt *st = db_prepare(x->db, sql[i][0]);
        db_bind_text(st, u.id);
        rc = fsm_each(x, st, sql[i][1]);
    }
    return rc;
}

static int end_credentials(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level >= LEVEL_30) {
        fsm_accounts_warn_of_reset(x, user_id);
        return fsm_references_end(x, OBJECT_USER, OBJECT_REVOKED, user_id, "user_reset");
    }
    int rc = drop_factors(x, user_id);
    if (rc == 0) {
        struct db_stmt *st = db_prepare(x->db, CODES_OF);
        db_bind_text(st, user_id);
        rc = fsm_each(x, st, CODE_DROP);
    }
    if (rc == 0) {
        struct db_stmt *st = db_prepare(
            x->db, "UPDATE admin_devices SET trust_state = 'revoked', revoked_at = ?"
                   " WHERE user_id = ? AND trust_state <> 'revoked'");
        db_bind_int(st, x->now_ms);
        db_bind_text(st, user_id);
        rc = db_run(st);
    }
    return rc != 0 ? rc : fsm_access_end(x, "user", user_id, "user_reset");
}

COMMAND(user_reset, IN_ORGANIZATIONS_OF_USER, WIDENS, .about_people = true,
        .presence_if_own = "user_id",
        .asked = {ASKED(user_reset, user, reset, AT(user_id, users), FRESH(code_id),
                        HEX(code_hash, "code_hash"),
                        ENDS(code_expires_at_ms, "ttl", CODE_LIFE_MS))});

int fsm_user_reset(struct fsm_ctx *x, const struct user_reset *b)
{
    struct user_row u;
    int rc = fsm_user_get(x, &b->user_id, &u);
    rc = rc != 0 ? rc : end_credentials(x, u.id);
    if (rc == 0) {
        rc = fsm_credentials_distrust_user(x, u.id);
    }
    rc = rc != 0 ? rc
                 : insert_code(x, &u, blob_of(NULL, 0), &b->code_id, b->code_hash,
                               b->code_expires_at_ms, false);
    rc = rc != 0 ? rc : audit_user(x, "user_reset", &u, blob_of(NULL, 0));
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", u.id);
}

static int unlink_unless_last_factor(struct fsm_ctx *x, const char *user_id, const char *idp_id)
{
    struct node_ids holders = {0};
    int rc = fsm_mfa_holders_read(x, &holders);
    if (rc == 0) {
        rc = fsm_accounts_unlink(x, user_id, idp_id, "user_unlinked");
    }
    if (rc == 0) {
        rc = fsm_mfa_holders_check(x, &holders);
    }
    node_ids_fini(&holders);
    return rc;
}

/* A linked account can be the user's only means of step-up authentication, so removing it is confirmed. */
COMMAND(user_unlink, IN_CLUSTER, WIDENS, TAKES_AWAY, .about_people = true,
        .presence_if_own = "user_id",
        .asked = {
            ASKED(user_unlink, user, unlink, AT(user_id, users), NAMED(idp_id, "provider", idps))});

int fsm_user_unlink(struct fsm_ctx *x, const struct user_unlink *b)
{
    struct user_row u;
    char idp[UUID_TEXT_MAX] = "";
    int rc = fsm_user_get(x, &b->user_id, &u);
    if (rc != 0) {
        return rc;
    }
    if (!uuid_is_nil(&b->idp_id)) {
        (void)fsm_id(&b->idp_id, idp);
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT 1 FROM idp_people WHERE user_id = ?1 AND joined = 1 AND"
        " (?2 = '' OR issuer = (SELECT issuer FROM idps WHERE id = ?2))",
        u.id);
    db_bind_text(st, idp);
    rc = fsm_exists(st);
    if (rc == 0) {
        return fsm_refuse(
            x, -ERR_NOT_FOUND, WHY_NEW(linked_account_not_found),
            "user %s has no such linked account, and the account that created a user cannot be "
            "unlinked; run `rap user disable` or `rap user remove` to block that account",
            u.login);
    }
    rc = rc < 0 ? rc : unlink_unless_last_factor(x, u.id, idp);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_USER " WHERE u.id = ?", u.id);
}

/* --- devices --- */

void user_by_login(struct fsm *f, const char *login, char ret[UUID_TEXT_MAX])
{
    struct db_stmt *st = db_prepare(fsm_db(f), "SELECT id FROM admin_users WHERE login = lower(?)");
    db_bind_text(st, login);
    (void)snprintf(ret, UUID_TEXT_MAX, "%s", db_step(st) == 1 ? db_col_text(st, "id") : "nobody");
    db_done(st);
}

/* --- what is told of them --- */

bool user_is_disabled(struct db *db, const char *id, char ret_login[NAME_MAX_BYTES + 1])
{
    struct db_stmt *st = fsm_select(
        db, "SELECT login FROM admin_users WHERE id = ? AND status = 'disabled'", id);
    return fsm_one_text(st, ret_login, NAME_MAX_BYTES + 1) == 1;
}

bool user_code_find(struct fsm *f, struct blob code_id, int64_t now_ms,
                    uint8_t ret_hash[PKI_HASH_BYTES])
{
    char id[HEX32], hash[HEX32];
    struct db_stmt *st = fsm_select(
        f->db, "SELECT code_hash FROM admin_login_codes WHERE code_id = ? AND expires_at > ?",
        fsm_hex(code_id, id));
    db_bind_int(st, now_ms);
    return fsm_one_text(st, hash, sizeof hash) == 1 &&
           hex_decode(hash, ret_hash, PKI_HASH_BYTES) == 0;
}

bool user_code_exists(struct db *db, struct blob code_hash)
{
    char hex[HEX32];
    return fsm_exists(fsm_select(db, "SELECT 1 FROM admin_login_codes WHERE code_hash = ?",
                                 fsm_hex(code_hash, hex))) == 1;
}
