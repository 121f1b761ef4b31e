/* A block belongs to an issuer and an externalId, so it outlives its directory row and its provider, and applies to an
 * account that has never logged in. The account's user has the status `disabled`, marked in disabled_by_scim.
 *
 *   none, reactivated ── active: false, or a deletion ──> blocked
 *   blocked ── an active user with the externalId, or `rap sso unblock` ──> reactivated
 *   reactivated ── an SSO login with a token from after the block ──> none
 *   reactivated ── `rap user enable` ──> none
 *
 * `rap user enable` exempts its user from a block that is in force. Below LEVEL_SCIM_EXEMPTIONS, it deletes the block. */
#include "authority/nouns/identity/scim/scim_impl.h"

#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/team.h"
#include "authority/state/command.h"

#define SCIM_UNBLOCK_MAX 10000 /* accounts in one command */

static int audit_status(struct fsm_ctx *x, const char *event, const char *user_id,
                        const char *reason)
{
    char login[NAME_MAX_BYTES + 1];
    struct fsm_json j;
    int rc = fsm_one_text(fsm_select(x->db, "SELECT login FROM admin_users WHERE id = ?", user_id),
                          login, sizeof login);
    fsm_json_begin(&j);
    fsm_json_text(&j, "login", login);
    fsm_json_text(&j, "reason", reason);
    const struct fsm_audit a = {.event = event, .subject_type = "user", .subject_id = user_id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* --- blocking --- */

int fsm_scim_audit_spared(struct fsm_ctx *x, const char *user_id)
{
    return audit_status(x, "scim_owner_spared", user_id, "the last owner who can log in");
}

/* Returns 1 if the account's users include all owners who can log in, and records that for the alert. */
static int spare_last_owner(struct fsm_ctx *x, const struct scim_directory *d,
                            const char *external_id, char ret_login[NAME_MAX_BYTES + 1])
{
    char id[UUID_TEXT_MAX];
    int rc = fsm_one_text(scim_select(x->db,
                                      "WITH owners AS (" SCIM_OWNERS_WITH_LOGIN
                                      ") SELECT id FROM owners WHERE NOT EXISTS (SELECT 1"
                                      " FROM owners WHERE id NOT IN (" SCIM_MATCHED_USERS
                                      ")) ORDER BY id",
                                      d->issuer, external_id),
                          id, sizeof id);
    if (rc <= 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE scim_directories SET spared_user_id = ?2, spared_at = ?3 WHERE idp_id = ?1",
        d->idp_id);
    db_bind_text(st, id);
    db_bind_int(st, x->now_ms);
    if ((rc = db_run(st)) != 0 || (rc = fsm_scim_audit_spared(x, id)) != 0) {
        return rc;
    }
    return fsm_one_text(fsm_select(x->db, "SELECT login FROM admin_users WHERE id = ?", id),
                        ret_login, NAME_MAX_BYTES + 1);
}

static int leave_teams_of_issuer(struct fsm_ctx *x, const char *user_id, const char *issuer)
{
    struct node_ids providers = {0};
    int rc = node_ids_read(
        fsm_select(x->db, "SELECT id FROM idps WHERE issuer = ? ORDER BY id", issuer), "id",
        &providers);
    for (size_t i = 0; rc == 0 && i < providers.count; i++) {
        rc = fsm_teams_leave_idp(x, user_id, providers.id[i]);
    }
    node_ids_fini(&providers);
    return rc;
}

/* The factors stay, because a user without any would be exempt from step-up authentication. Without the mark
 * disabled_by_delegate, no organization administrator can enable the user. */
int fsm_scim_disable_user(struct fsm_ctx *x, const char *user_id, const char *issuer,
                          bool *ret_disabled)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE admin_users SET disabled_by_scim = iif(status = 'disabled', 2, 1), status ="
        " 'disabled', disabled_by_delegate = NULL, updated_at = ?2 WHERE id = ?1"
        " AND disabled_by_scim IS NULL",
        user_id);
    db_bind_int(st, x->now_ms);
    int rc = db_run(st);
    const bool is_new = db_changes(x->db) > 0;
    *ret_disabled = *ret_disabled || is_new;
    if (rc == 0) {
        rc = fsm_devices_revoke(x,
                                fsm_select(x->db,
                                           "SELECT id FROM admin_devices WHERE user_id = ? AND"
                                           " trust_state <> 'revoked' ORDER BY id",
                                           user_id),
                                "user_disabled");
    }
    if (rc == 0) {
        rc = fsm_each(x,
                      fsm_select(x->db,
                                 "SELECT id FROM admin_login_codes WHERE user_id = ? ORDER BY id",
                                 user_id),
                      "DELETE FROM admin_login_codes WHERE id = ?");
    }
    rc = rc != 0 ? rc : leave_teams_of_issuer(x, user_id, issuer);
    return rc != 0 || !is_new
               ? rc
               : audit_status(x, "user_disabled", user_id, "deactivated through SCIM");
}

/* Below LEVEL_SCIM_EXEMPTIONS, an account that has the last owner disables none of its users. */
static int disable_users_31(struct fsm_ctx *x, const struct scim_directory *d,
                            const char *external_id, struct scim_block_result *result)
{
    struct node_ids users = {0};
    const int spared = spare_last_owner(x, d, external_id, result->spared);
    if (spared != 0) {
        return spared < 0 ? spared : 0;
    }
    int rc = node_ids_read(scim_select(x->db,
                                       "SELECT id FROM admin_users WHERE id IN"
                                       " (" SCIM_MATCHED_USERS ") ORDER BY id",
                                       d->issuer, external_id),
                           "id", &users);
    for (size_t i = 0; rc == 0 && i < users.count; i++) {
        rc = fsm_scim_disable_user(x, users.id[i], d->issuer, &result->has_disabled);
    }
    node_ids_fini(&users);
    return rc;
}

int fsm_scim_block(struct fsm_ctx *x, const struct scim_directory *d, const char *external_id,
                   char ret_spared[NAME_MAX_BYTES + 1])
{
    const bool has_exemptions = x->v->level >= LEVEL_SCIM_EXEMPTIONS;
    struct scim_block_result result = {.spared = ""};
    if (external_id[0] == '\0') {
        return 0;
    }
    const int rc = has_exemptions ? fsm_scim_disable_users(x, d->issuer, external_id, &result)
                                  : disable_users_31(x, d, external_id, &result);
    if (rc != 0) {
        return rc;
    }
    if (result.spared[0] != '\0') {
        memcpy(ret_spared, result.spared, sizeof result.spared);
        if (!has_exemptions) {
            return 0;
        }
    }
    struct db_stmt *st = scim_select(
        x->db,
        "INSERT INTO scim_blocks (issuer, external_id, cluster_id, blocked_at, had_user,"
        " reactivated) VALUES (?1, ?2, ?3, ?4, ?5, 0) ON CONFLICT DO UPDATE SET"
        " blocked_at = ?4, had_user = max(had_user, ?5), reactivated = 0 WHERE reactivated OR ?6",
        d->issuer, external_id);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, result.has_disabled);
    db_bind_int(st, has_exemptions && result.has_disabled); /* an exemption has ended */
    return db_run(st);
}

/* --- lifting --- */

int fsm_scim_reactivate(struct fsm_ctx *x, const struct scim_directory *d, const char *external_id)
{
    struct db_stmt *st = scim_select(
        x->db,
        "UPDATE scim_blocks SET reactivated = 1 WHERE issuer = ?1 AND external_id = ?2 AND"
        " NOT EXISTS (SELECT 1 FROM idps i CROSS JOIN scim_resources r ON r.idp_id = i.id AND"
        " r." SCIM_IS_USER " AND r.external_id = ?2 WHERE i.issuer = ?1 AND i.id <> ?3 AND"
        " NOT r.active)",
        d->issuer, external_id);
    db_bind_text(st, d->idp_id);
    return db_run(st);
}

/* Repeats a statement that changes the first of some rows, because the digest depends on the order of the changes. It has
 * `key` as ?1 and, unless the time is 0, the time as ?2. */
static int change_each_block(struct db *db, const char *sql, const char *key, int64_t time_ms,
                             int64_t *ret_count)
{
    for (*ret_count = 0; *ret_count < SCIM_UNBLOCK_MAX; ++*ret_count) {
        struct db_stmt *st = fsm_select(db, sql, key);
        if (time_ms != 0) {
            db_bind_int(st, time_ms);
        }
        const int rc = db_run(st);
        if (rc != 0 || db_changes(db) == 0) {
            return rc;
        }
    }
    return 0;
}

#define DELETE_FIRST_BLOCK(condition)                                                        \
    "DELETE FROM scim_blocks WHERE (issuer, external_id) = (SELECT b.issuer, b.external_id" \
    SCIM_BLOCKS_OF("?1") condition " ORDER BY 1, 2 LIMIT 1)"

static int remove_blocks_of_user(struct fsm_ctx *x, const char *user_id)
{
    int64_t count;
    const char *sql = x->v->level >= LEVEL_SCIM_EXEMPTIONS
                          ? DELETE_FIRST_BLOCK(" AND b.reactivated")
                          : DELETE_FIRST_BLOCK("");
    const int rc = change_each_block(x->db, sql, user_id, 0, &count);
    return rc != 0
               ? rc
               : db_run(fsm_select(x->db,
                                   "UPDATE admin_users SET disabled_by_scim = NULL WHERE id = ?",
                                   user_id));
}

static bool scim_has_disabled(struct db *db, const char *user_id)
{
    return fsm_exists(fsm_select(
               db, "SELECT 1 FROM admin_users WHERE id = ? AND disabled_by_scim IS NOT NULL",
               user_id)) == 1;
}

int scim_is_user_blocked(struct db *db, unsigned level, const char *user_id)
{
    const char *sql = level >= LEVEL_SCIM_EXEMPTIONS
                          ? "SELECT 1" SCIM_BLOCKS_AGAINST("?1")
                          : "SELECT 1" SCIM_BLOCKS_OF("?1") " AND NOT b.reactivated";
    return fsm_exists(fsm_select(db, sql, user_id));
}

#define LOGIN_ENABLES_USER                                                                 \
    "SELECT 1 FROM admin_users WHERE id = ?1 AND disabled_by_scim = 1 AND EXISTS (SELECT 1" \
    SCIM_BLOCKS_OF("?1") " AND b.reactivated)"

enum scim_standing scim_user_standing(struct fsm *f, const char *user_id)
{
    struct db *db = fsm_db(f);
    if (fsm_level(f) < LEVEL_SCIM || !scim_has_disabled(db, user_id)) {
        return SCIM_NOT_DISABLED;
    }
    if (scim_is_user_blocked(db, fsm_level(f), user_id) != 0) {
        return SCIM_AWAITS_PROVIDER;
    }
    return fsm_exists(fsm_select(db, LOGIN_ENABLES_USER, user_id)) == 1 ? SCIM_AWAITS_LOGIN
                                                                        : SCIM_AWAITS_ADMINISTRATOR;
}

const char *scim_login_advice(struct fsm *f, const char *user_id)
{
    switch (scim_user_standing(f, user_id)) {
        case SCIM_AWAITS_PROVIDER:
            return ", because " SCIM_BLOCKED_TEXT;
        case SCIM_AWAITS_LOGIN:
            return " until the next SSO login; run `rap login --provider NAME`";
        case SCIM_NOT_DISABLED:
        case SCIM_AWAITS_ADMINISTRATOR:
            break;
    }
    return "";
}

int fsm_scim_user_set(struct fsm_ctx *x, const char *user_id, bool disabled, bool *ret_changed)
{
    int64_t mark = 0;
    int rc = fsm_one_int(
        fsm_select(x->db, "SELECT disabled_by_scim FROM admin_users WHERE id = ?", user_id), &mark);
    if (rc < 0 || mark == 0) {
        return rc < 0 ? rc : 0;
    }
    if (disabled) {
        *ret_changed = *ret_changed || mark == 1;
        return db_run(fsm_select(
            x->db,
            "UPDATE admin_users SET disabled_by_scim = 2 WHERE id = ? AND disabled_by_scim = 1",
            user_id));
    }
    rc = scim_is_user_blocked(x->db, x->v->level, user_id);
    if (rc == 1) {
        fsm_warn(x,
                 "the identity provider deactivated this user through SCIM, and may do so again; "
                 "the user's devices stay revoked");
        rc = x->v->level < LEVEL_SCIM_EXEMPTIONS ? 0 : fsm_scim_exempt_user(x, user_id);
    }
    return rc < 0 ? rc : remove_blocks_of_user(x, user_id);
}

COMMAND(scim_unblock, IN_CLUSTER, WIDENS, .about_people = true,
        .asked = {ASKED(scim_unblock, idp, unblock, AT(idp_id, idps), TIME(since_ms, "since"))});

int fsm_scim_unblock(struct fsm_ctx *x, const struct scim_unblock *b)
{
    char id[UUID_TEXT_MAX], issuer[IDP_URL_MAX + 1];
    struct fsm_json j;
    struct mp_doc d;
    int64_t count = 0;
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT issuer FROM idps WHERE id = ?", fsm_id(&b->idp_id, id)), issuer,
        sizeof issuer);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(idp_not_found, id),
                                   "there is no identity provider %s: see `rap sso list`", id);
    }
    const int64_t from_ms = b->since_ms < (uint64_t)x->now_ms ? x->now_ms - (int64_t)b->since_ms
                                                              : 1;
    rc = change_each_block(
        x->db,
        "UPDATE scim_blocks SET reactivated = 1 WHERE issuer = ?1 AND external_id ="
        " (SELECT external_id FROM scim_blocks WHERE issuer = ?1 AND reactivated = 0 AND"
        " blocked_at >= ?2 ORDER BY blocked_at, external_id LIMIT 1)",
        issuer, from_ms, &count);
    if (count == 0) {
        fsm_warn(x, "no account from that period was blocked");
    } else if (count == SCIM_UNBLOCK_MAX) {
        fsm_warn(x, "one command unblocks at most %d accounts; run it again", SCIM_UNBLOCK_MAX);
    }
    fsm_json_begin(&j);
    fsm_json_int(&j, "accounts", count);
    fsm_json_int(&j, "since_at", from_ms);
    const struct fsm_audit a = {.event = "scim_unblocked", .subject_type = "idp", .subject_id = id};
    rc = rc != 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "id", id);
    mp_doc_int(&x->doc, &d, "accounts_count", count);
    mp_doc_end(&x->doc, &d);
    return rc;
}

/* --- logins --- */

/* The block of the account that logs in. If it has two, the one in force or else the later one counts. */
struct login_block {
    struct scim_directory directory;     /* only idp_id and issuer */
    char external_id[SCIM_TEXT_MAX + 1]; /* "": the account is not blocked */
    bool reactivated;
    int64_t blocked_at_ms;
};

#define LOGIN_BLOCK(condition)                                                                    \
    "SELECT external_id, reactivated, " SCIM_TIME("blocked_at", "?4") " AS at FROM scim_blocks b" \
    " WHERE issuer = ?1 AND external_id IN (?2, ?3)" condition                                    \
    " ORDER BY reactivated, at DESC, external_id LIMIT 1"
#define UNLESS_EXEMPT                                                                             \
    " AND (reactivated OR NOT EXISTS (SELECT 1 FROM scim_exemptions WHERE issuer = ?1 AND"        \
    " external_id = b.external_id AND user_id = ?5))"

static int find_login_block(struct db *db, unsigned level, const struct vouched *v, int64_t now_ms,
                            struct login_block *ret)
{
    struct scim_directory *d = &ret->directory;
    *ret = (struct login_block){.external_id = ""};
    text_copy(d->idp_id, sizeof d->idp_id, blob_str(v->idp_id));
    int rc = fsm_one_text(fsm_select(db, "SELECT issuer FROM idps WHERE id = ?", v->idp_id),
                          d->issuer, sizeof d->issuer);
    if (rc < 0) {
        return rc;
    }
    const bool has_exemptions = level >= LEVEL_SCIM_EXEMPTIONS;
    struct db_stmt *st = scim_select(
        db, has_exemptions ? LOGIN_BLOCK(UNLESS_EXEMPT) : LOGIN_BLOCK(""), d->issuer, v->subject);
    db_bind_text(st, v->object_id);
    db_bind_int(st, now_ms);
    if (has_exemptions) {
        db_bind_text(st, v->user[0] != '\0' ? v->user : v->joins);
    }
    rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->external_id, sizeof ret->external_id,
                  blob_str(db_col_text(st, "external_id")));
        ret->reactivated = db_col_int(st, "reactivated") != 0;
        ret->blocked_at_ms = db_col_int(st, "at");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* The stored object id counts if a token omits the claim. */
static int read_object_id(struct db *db, const struct id_token *t, struct vouched *v)
{
    int rc = fsm_exists(
        fsm_select(db, "SELECT 1 FROM idps i WHERE i.id = ? AND " SCIM_IS_ENTRA, v->idp_id));
    if (rc < 0 || (rc == 1 && id_token_text(t, "oid", v->object_id, sizeof v->object_id))) {
        return rc < 0 ? rc : 0;
    }
    struct db_stmt *st = fsm_select(db,
                                    "SELECT object_id FROM idp_people WHERE idp_id = ? AND subject "
                                    "= ? AND object_id IS NOT NULL",
                                    v->idp_id);
    db_bind_text(st, v->subject);
    rc = fsm_one_text(st, v->object_id, sizeof v->object_id);
    return rc < 0 ? rc : 0;
}

int scim_check_token(struct db *db, const struct id_token *t, int64_t now_ms, struct vouched *v,
                     struct errmsg *em)
{
    struct login_block block;
    int rc;
    if ((rc = read_object_id(db, t, v)) != 0 ||
        (rc = find_login_block(db, t->level, v, now_ms, &block)) != 0 ||
        (rc = scim_drop_removed_groups(db, block.directory.issuer, now_ms, v)) != 0) {
        return errmsg_set(em, rc, "cannot read the state: %s", err_text(rc));
    }
    if (block.external_id[0] == '\0') {
        return 0;
    }
    if (block.reactivated) {
        return v->at_ms > block.blocked_at_ms ? 0
                                              : errmsg_set(em, -ERR_EXPIRED,
                                                           "the ID token was issued before the "
                                                           "account was deactivated; log in again");
    }
    return v->user[0] == '\0' || scim_has_disabled(db, v->user)
               ? errmsg_set(em, -ERR_SUSPENDED, "%s", SCIM_BLOCKED_TEXT)
               : 0;
}

/* The user had no object id when the account was deactivated, or is the last owner. */
static int block_at_login(struct fsm_ctx *x, const struct vouched *v,
                          const struct login_block *block, bool *ret_blocked)
{
    char spared[NAME_MAX_BYTES + 1] = "";
    const struct blob kind = x->actor_kind, id = x->actor_id;
    struct mp_doc d;
    int rc = fsm_account_record(x, v->idp_id, v->subject, v->user, false);
    rc = rc != 0 ? rc : fsm_account_identify(x, v->idp_id, v->subject, v->object_id);
    x->actor_kind = blob_str(ACTOR_SCIM);
    x->actor_id = blob_str(v->idp);
    rc = rc != 0 ? rc : fsm_scim_block(x, &block->directory, block->external_id, spared);
    x->actor_kind = kind;
    x->actor_id = id;
    /* The spared owner may be a former user of the account. */
    *ret_blocked = spared[0] == '\0' || scim_has_disabled(x->db, v->user);
    if (*ret_blocked) {
        mp_doc_begin(&x->doc, &d);
        mp_doc_bool(&x->doc, &d, SCIM_RESULT_BLOCKED, true);
        mp_doc_end(&x->doc, &d);
    }
    return rc;
}

/* If an administrator has disabled the user too, or another account of the user is blocked, the user stays disabled. The
 * caller then refuses the login, which restores the block. */
static int lift_at_login(struct fsm_ctx *x, const struct vouched *v,
                         const struct login_block *block)
{
    int rc = db_run(scim_select(x->db,
                                "DELETE FROM scim_blocks WHERE issuer = ?1 AND external_id = ?2",
                                block->directory.issuer, block->external_id));
    if (rc != 0) {
        return rc;
    }
    const int blocked = scim_is_user_blocked(x->db, x->v->level, v->user);
    if (blocked != 0) {
        return blocked < 0 ? blocked : 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE admin_users SET status = 'active', updated_at = ?2"
                                    " WHERE id = ?1 AND disabled_by_scim = 1",
                                    v->user);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc != 0 || db_changes(x->db) == 0) {
        return rc;
    }
    rc = remove_blocks_of_user(x, v->user);
    return rc != 0 ? rc
                   : audit_status(x, "user_enabled", v->user, "logged in after a reactivation");
}

int fsm_scim_login(struct fsm_ctx *x, const struct vouched *v, bool *ret_blocked)
{
    struct login_block block;
    const int rc = find_login_block(x->db, x->v->level, v, x->now_ms, &block);
    if (rc != 0 || block.external_id[0] == '\0') {
        return rc;
    }
    return block.reactivated ? lift_at_login(x, v, &block)
                             : block_at_login(x, v, &block, ret_blocked);
}
