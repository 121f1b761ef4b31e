/* The token of a directory, and the record of its requests. */
#include "authority/nouns/identity/scim/scim_impl.h"

#include "authority/state/command.h"

static bool hash_equals(struct db_stmt *row, const char *column, struct blob hash)
{
    uint8_t stored[PKI_HASH_BYTES];
    return hex_decode(db_col_text(row, column), stored, sizeof stored) == 0 &&
           pki_equal(blob_of(stored, sizeof stored), hash);
}

/* After two rotations, the provider may have either of the earlier tokens. */
static bool is_replaced_token(struct db_stmt *row, unsigned level, struct blob hash)
{
    if (db_col_is_null(row, "token_hash") || hash_equals(row, "token_hash", hash)) {
        return false;
    }
    return hash_equals(row, "previous_token_hash", hash) ||
           (level >= LEVEL_SCIM_REFUSALS && hash_equals(row, "used_token_hash", hash));
}

static const char *explain_denial(struct db_stmt *row, struct blob token_hash, bool is_replaced)
{
    uint8_t of_nothing[PKI_HASH_BYTES];
    pki_sha256(blob_str(""), of_nothing);
    if (db_col_is_null(row, "token_hash")) {
        return "SCIM is off";
    }
    if (blob_equal(token_hash, blob_of(of_nothing, sizeof of_nothing))) {
        return "the request has no bearer token";
    }
    if (hash_equals(row, "token_hash", token_hash)) {
        return NULL;
    }
    return is_replaced
               ? "the bearer token was replaced by a rotation; enter the new token at the provider"
               : "the bearer token is wrong";
}

int scim_directory_open(struct fsm *f, struct blob provider, struct blob token_hash,
                        struct scim_directory *ret)
{
    *ret = (struct scim_directory){.denial = "SCIM is off"};
    text_copy(ret->name, sizeof ret->name, provider);
    struct db_stmt *st = fsm_select(fsm_db(f),
                                    "SELECT s.*, i.issuer FROM idps i JOIN scim_directories s ON "
                                    "s.idp_id = i.id WHERE i.name = ?",
                                    ret->name);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->idp_id, sizeof ret->idp_id, blob_str(db_col_text(st, "idp_id")));
        text_copy(ret->issuer, sizeof ret->issuer, blob_str(db_col_text(st, "issuer")));
        text_copy(ret->rejected_cause, sizeof ret->rejected_cause,
                  blob_str(db_col_text(st, "rejected_cause")));
        ret->request_at_ms = db_col_int(st, "request_at");
        ret->rejected_at_ms = db_col_int(st, "rejected_at");
        ret->has_replaced_token = is_replaced_token(st, fsm_level(f), token_hash);
        ret->denial = explain_denial(st, token_hash, ret->has_replaced_token);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* Turning SCIM off weakens a safeguard, and a token can disable every SSO user, so both need step-up authentication. */
COMMAND(scim_set, IN_CLUSTER, WIDENS, .about_people = true,
        .asked = {
            ASKED(scim_set, idp, scim_enable, AT(idp_id, idps), HEX(token_hash, "token_hash")),
            ASKED(scim_set, idp, scim_disable, AT(idp_id, idps), IS_TEXT(token_hash, ""))});

#define SCIM_OF_PROVIDER \
    "SELECT i.id, i.name, iif(s.token_hash IS NULL, 'off', 'on') AS scim FROM idps i" SCIM_JOIN " WHERE i.id = ?"

int fsm_scim_set(struct fsm_ctx *x, const struct scim_set *b)
{
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1], hash[HEX32];
    const bool on = b->token_hash.len > 0;
    struct db_stmt *st = fsm_select(x->db, SCIM_OF_PROVIDER, fsm_id(&b->idp_id, id));
    int rc = db_step(st);
    const bool was_on = rc == 1 && strcmp(db_col_text(st, "scim"), "on") == 0;
    text_copy(name, sizeof name, blob_str(rc == 1 ? db_col_text(st, "name") : ""));
    db_done(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(idp_not_found, id),
                                   "there is no identity provider %s: see `rap sso list`", id);
    }
    rc = fsm_idp_refuse_platform(x, id);
    if (rc != 0) {
        return rc;
    }
    if (!on && !was_on) {
        return fsm_refuse(x, -ERR_DECIDED, WHY_NEW(scim_already_off),
                          "SCIM is already off for identity provider %s", name);
    }
    st = fsm_select(
        x->db,
        "INSERT INTO scim_directories (idp_id, cluster_id, token_hash, enabled_at) VALUES"
        " (?1, ?2, ?3, ?4) ON CONFLICT DO UPDATE SET token_hash = ?3, previous_token_hash ="
        " coalesce(token_hash, previous_token_hash), enabled_at = iif(token_hash IS NULL, ?4, "
        "enabled_at)",
        id);
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, blob_str(fsm_hex(b->token_hash, hash)));
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    const char *event = !on ? "scim_disabled" : was_on ? "scim_token_rotated" : "scim_enabled";
    rc = rc != 0 ? rc : fsm_audit_simple(x, event, "idp", id, "provider", blob_str(name));
    return rc != 0 ? rc : fsm_doc_put(x, SCIM_OF_PROVIDER, id);
}

COMMAND_OF_NOBODY(scim_note);

int fsm_scim_note(struct fsm_ctx *x, const struct scim_note *b)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE scim_directories SET request_at = iif(?3, ?2, request_at), rejected_at = iif(?4 IS"
        " NULL, rejected_at, ?2), rejected_cause = coalesce(?4, rejected_cause) WHERE idp_id = ?1",
        fsm_id(&b->idp_id, id));
    db_bind_int(st, x->now_ms);
    db_bind_int(st, b->authenticated);
    db_bind_opt(st, b->cause);
    mp_put_map(&x->doc, 0);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    return fsm_scim_refusals_note(x, b);
}

/* --- for alerts and metrics --- */

#define DIRECTORIES                                                                                  \
    "SELECT i.id, i.name, s.token_hash IS NOT NULL AS is_on, s.enabled_at, s.request_at / 1000 AS"   \
    " request_seconds, (" SCIM_COUNT_BLOCKS " AND blocked_at > ? AND had_user) AS recently_blocked," \
    " s.spared_at, (SELECT u.login FROM admin_users u JOIN admin_role_bindings r ON r.user_id ="     \
    " u.id WHERE u.id = s.spared_user_id AND u.status = 'active' AND r.role = 'owner') AS"           \
    " spared_login FROM scim_directories s JOIN idps i ON i.id = s.idp_id ORDER BY i.name"

struct db_stmt *scim_directories(struct fsm *f, int64_t now_ms)
{
    struct db_stmt *st = db_prepare(fsm_db(f), DIRECTORIES);
    db_bind_int(st, now_ms - SCIM_MASS_WINDOW_MS);
    return st;
}

int64_t scim_count_accounts(struct db *db, const char *idp_id)
{
    return fsm_number(fsm_select(
        db, "SELECT count(*) FROM idp_people WHERE idp_id = ? AND user_id <> ''", idp_id));
}

int64_t scim_count_unmatched_logins(struct db *db, const char *idp_id, int64_t created_before_ms,
                                    int64_t now_ms)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT (SELECT count(DISTINCT u.id)" SCIM_UNMATCHED_ACCOUNTS " AND u.created_at <= ?2 AND"
        " EXISTS (SELECT 1 FROM admin_devices d WHERE d.user_id = u.id AND d.idp_id = i.id AND"
        " d.trust_state <> 'revoked' AND d.expires_at > ?3)) FROM idps i WHERE i.id = ?1",
        idp_id);
    db_bind_int(st, created_before_ms);
    db_bind_int(st, now_ms);
    return fsm_number(st);
}
