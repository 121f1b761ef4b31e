/* A computer joins like a host, by a token that its device asked for in its person's name and that admits it once:
 *
 *     computer_admit (signed by the device) -> token -> join_submit, join_approve -> node with device_id
 *
 * It has no role, nobody is led to it, and its silence means nothing. */
#include "authority/state/command.h"
#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/identity/copied_key.h"
#include "authority/nouns/identity/device_approval.h"
#include "authority/nouns/trust/certificate.h"

#define TOKEN_LIFE_MAX_MS (3600LL * 1000)

#define UNDER_ACTIVE_ROOT                                                                       \
    " identity_status = 'active' AND root_id = (SELECT root_id FROM cluster_trust_roots WHERE" \
    " status = 'active')"

/* A request need not prove the node's key. An approved node therefore passes only to a later login that has no node of its own. An
 * unapproved node whose certificate has expired or is under another root does not pass at all, because its client joins again. */
static int may_transfer(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_PRESENCE) {
        return 1;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT 1 FROM nodes n JOIN admin_devices old ON old.id = n.device_id JOIN admin_devices d"
        " ON d.id = ?2 WHERE n.id = ?1 AND (d.id = old.id OR iif(n.approved_at IS NULL, EXISTS"
        " (SELECT 1 FROM node_identities WHERE node_id = n.id AND certificate_not_after > ?3"
        " AND (NOT ?4 OR" UNDER_ACTIVE_ROOT ")),"
        " d.created_at >= old.created_at AND NOT EXISTS (SELECT 1 FROM nodes"
        " WHERE device_id = d.id)))",
        node_id);
    db_bind_text(st, x->person.device_id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, x->v->level >= LEVEL_MISSED_ROTATIONS);
    return fsm_exists(st);
}

static int check_node_proof(struct fsm_ctx *x, const char *node_id, const struct computer_admit *b)
{
    struct computer_transfer transfer = {.node_id = b->node_id};
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT i.public_key AS node_key, d.public_key AS device_key FROM nodes n JOIN"
        " node_identities i ON i.node_id = n.id AND i.fingerprint = n.fingerprint, admin_devices d"
        " WHERE n.id = ? AND d.id = ?",
        node_id);
    db_bind_text(st, x->person.device_id);
    const int rc = db_step(st);
    const bool is_valid = rc == 1 && db_col_blob(st, "node_key").len == PKI_KEY_BYTES &&
                          hex_decode(db_col_text(st, "device_key"), transfer.device_key,
                                     sizeof transfer.device_key) == 0 &&
                          pki_verify(db_col_blob(st, "node_key").data, COMPUTER_TRANSFER_DOMAIN,
                                     blob_of(&transfer, sizeof transfer), b->node_proof) == 0;
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (!is_valid) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(client_node_proof_invalid),
                          "this computer does not have the key of its client node; run `rap "
                          "logout`, then log in again");
    }
    return 0;
}

/* Transfers the client node to the device of a new login on the same computer. Returns 1 if it has done so. */
static int keep(struct fsm_ctx *x, const struct computer_admit *b)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM nodes n JOIN admin_devices d ON d.id = n.device_id WHERE n.id = ?"
               " AND n.enrollment_status = 'enrolled' AND d.user_id = ?");
    db_bind_text(st, fsm_id(&b->node_id, id));
    db_bind_text(st, x->person.id);
    int rc = fsm_exists(st);
    if (rc != 1 || (rc = may_transfer(x, id)) != 1 ||
        (b->node_proof.len > 0 && (rc = check_node_proof(x, id, b)) != 0)) {
        return rc;
    }
    st = db_prepare(x->db, "UPDATE nodes SET device_id = ? WHERE id = ?");
    db_bind_text(st, x->person.device_id);
    db_bind_text(st, id);
    rc = db_run(st);
    if (rc == 0 &&
        x->v->level >= LEVEL_30) { /* The node is disabled if the previous login expired. */
        rc = fsm_computers_disable(x, x->person.id, false);
    }
    return rc != 0 ? rc : 1;
}

static void put_id(struct fsm_ctx *x, const struct uuid *id)
{
    char text[UUID_TEXT_MAX];
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "id", fsm_id(id, text));
    mp_doc_end(&x->doc, &d);
}

#define ACTIVE_CHAIN                                                             \
    "SELECT node_id AS id, certificate, issuer_certificate FROM node_identities" \
    " WHERE node_id = ? AND identity_status = 'active'"

/* A node that an administrator has disabled stays disabled with its new certificate. After a refusal, it would be revoked
 * with the previous login, and its client would join again. */
static int replace_certificate(struct fsm_ctx *x, const struct computer_admit *b)
{
    struct fsm_node n;
    const int rc = x->v->level >= LEVEL_MISSED_ROTATIONS ? fsm_node_get(x, &b->node_id, &n)
                                                         : fsm_node_get_active(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    return fsm_cert_replace(x, &n, b->cert);
}

/* A client that joins again gets a new key and loses its approval, so an approved node gets a new certificate for its old key. */
static int put_kept(struct fsm_ctx *x, const struct computer_admit *b)
{
    char id[UUID_TEXT_MAX];
    int rc = device_is_approved(x->db, x->v->level, fsm_id(&b->node_id, id));
    if (rc != 1) {
        put_id(x, &b->node_id);
        return rc;
    }
    if (b->cert.len > 0 && (rc = replace_certificate(x, b)) != 0) {
        return rc;
    }
    /* The root was retired after the leader had prepared the command. */
    rc = fsm_exists(fsm_select(x->db, ACTIVE_CHAIN, id));
    if (rc == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(client_certificate_retired),
                          "the root CA of this device's certificate has been retired; run the "
                          "command again to get a new certificate");
    }
    return rc < 0 ? rc : fsm_doc_put(x, ACTIVE_CHAIN, id);
}

bool computer_needs_certificate(struct fsm *f, const struct uuid *node_id, int64_t now_ms,
                                uint8_t ret_key[PKI_KEY_BYTES])
{
    char id[UUID_TEXT_MAX];
    if (device_is_approved(f->db, fsm_level(f), fsm_id(node_id, id)) != 1) {
        return false;
    }
    struct db_stmt *st = fsm_select(
        f->db,
        "SELECT i.public_key FROM nodes n JOIN node_identities i ON i.node_id = n.id AND"
        " i.fingerprint = n.fingerprint WHERE n.id = ?1 AND i.identity_status <> 'revoked' AND NOT"
        " EXISTS (SELECT 1 FROM node_identities WHERE node_id = ?1 AND certificate_not_after >= ?2"
        " AND" UNDER_ACTIVE_ROOT ")",
        id);
    db_bind_int(st, now_ms + CLIENT_CLOCK_MARGIN_MS);
    const bool needs = db_step(st) == 1 && db_col_blob(st, "public_key").len == PKI_KEY_BYTES;
    if (needs) {
        memcpy(ret_key, db_col_blob(st, "public_key").data, PKI_KEY_BYTES);
    }
    db_done(st);
    return needs;
}

/* It may be gone: then the handler has a new one made. */
static bool said_by_computer(struct said *s, const void *body)
{
    char text[UUID_TEXT_MAX];
    struct uuid said = {{0}};
    return said_member_text(s, "node_id", text, sizeof text) &&
           (text[0] == '\0' || uuid_parse(text, &said) == 0) &&
           uuid_equal(&said, &((const struct computer_admit *)body)->node_id);
}

COMMAND(computer_admit, FOR_THEMSELF, NEUTRAL,
        .asked = {ASKED(computer_admit, computer, admit, FRESH(token_id),
                        HEX(token_hash, "secret_hash"), ENDS(expires_at_ms, "", COMPUTER_JOINS_MS),
                        BY(node_id, computer), MADE_BY(cert, .since = LEVEL_PRESENCE),
                        HEX(node_proof, "node_proof", .since = LEVEL_TRANSFER_PROOFS))});

int fsm_computer_admit(struct fsm_ctx *x, const struct computer_admit *b)
{
    char id[UUID_TEXT_MAX], hash[HEX32];
    if (x->person.device_id[0] == '\0') {
        return fsm_refuse(x, -ERR_DENIED, WHY(client_login_required),
                          "only a logged-in device can join as a client; run `rap login "
                          "https://HOST --code CODE` on the device");
    }
    if (b->expires_at_ms <= x->now_ms || b->expires_at_ms - x->now_ms > TOKEN_LIFE_MAX_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY(client_join_expiry_invalid),
                          "the join request of a client must expire within an hour");
    }
    int rc = keep(x, b);
    if (rc < 0) {
        return rc;
    }
    if (rc > 0) {
        return put_kept(x, b);
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM node_join_tokens WHERE device_id = ? AND"
                                           " used_count = 0 ORDER BY id");
    db_bind_text(st, x->person.device_id);
    rc = fsm_each(x, st, "DELETE FROM node_join_tokens WHERE id = ?"); /* it has one computer */
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(
        x->db, "INSERT INTO node_join_tokens (id, cluster_id, token_hash, scope, expires_at,"
               " max_uses, used_count, created_by_user_id, created_at, auto_approve, device_id)"
               " VALUES (?, ?, ?, '{}', ?, 1, 0, ?, ?, 1, ?)");
    db_bind_text(st, fsm_id(&b->token_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, fsm_hex(b->token_hash, hash));
    db_bind_int(st, b->expires_at_ms);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, x->person.device_id);
    put_id(x, &b->token_id);
    return db_run(st);
}

int fsm_computer_hand_over_leases(struct fsm_ctx *x, const char *device_id)
{
    if (x->v->level < LEVEL_LEASE_HANDOVER) {
        return 0;
    }
    const int rc = fsm_confirmations_hand_over(x, device_id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT l.id FROM admin_devices old JOIN service_channel_leases l ON l.user_id ="
        " old.user_id AND l.device_id = old.id JOIN nodes n ON n.id = l.entry_node_id"
        " JOIN admin_devices d ON d.id = n.device_id WHERE old.id = ? AND l.status = 'active'"
        " AND d.user_id = old.user_id AND d.organization_id IS old.organization_id"
        " AND d.trust_state <> 'revoked' AND NOT EXISTS (SELECT 1 FROM service_channel_leases"
        " WHERE device_key = d.public_key AND entry_node_id = n.id AND"
        " resource_id = l.resource_id) ORDER BY l.id",
        device_id);
    return fsm_each(x, st,
                    "UPDATE service_channel_leases AS l SET (device_id, device_key, expires_at) ="
                    " (SELECT d.id, d.public_key, coalesce(min(l.expires_at, d.expires_at),"
                    " l.expires_at) FROM nodes n JOIN admin_devices d ON d.id = n.device_id"
                    " WHERE n.id = l.entry_node_id) WHERE l.id = ?");
}

/* --- the end --- */

static int computers_of(struct fsm_ctx *x, const char *device_id, struct node_ids *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM nodes WHERE device_id = ?"
                                           " AND enrollment_status = 'enrolled' ORDER BY id");
    db_bind_text(st, device_id);
    return node_ids_read(st, "id", ret);
}

static int get(struct fsm_ctx *x, const char *node_id, struct fsm_node *ret)
{
    struct uuid id;
    return uuid_parse(node_id, &id) != 0 ? -ERR_CORRUPT : fsm_node_get(x, &id, ret);
}

static int shut_out(struct fsm_ctx *x, const struct fsm_node *n, const char *reason)
{
    int rc = fsm_node_shut_out(x, n, blob_str(reason));
    x->config_changed = true; /* everybody hears that its key counts no more */
    return rc != 0 ? rc
                   : fsm_audit_simple(x, "node_revoked", "node", n->id, "reason", blob_str(reason));
}

static int end_of_device(struct fsm_ctx *x, const char *device_id, const char *reason)
{
    struct node_ids all = {0};
    int rc = computers_of(x, device_id, &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct fsm_node n;
        rc = get(x, all.id[i], &n);
        rc = rc != 0 ? rc : shut_out(x, &n, reason);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_computers_end(struct fsm_ctx *x, struct db_stmt *devices, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(devices, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count && x->v->level >= LEVEL_29; i++) {
        rc = end_of_device(x, all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

#define WITH_PERSON "user_disabled" /* why it is disabled: else an administrator meant this computer */

/* Everybody is told who is disabled. Where that list is full the computer ends, and joins anew one day. */
static int disable(struct fsm_ctx *x, const struct fsm_node *n)
{
    bool room = false;
    int rc = fsm_disabled_room(x, &room);
    return rc != 0 ? rc
           : room  ? fsm_membership_write(x, n, true, blob_str(WITH_PERSON))
                   : shut_out(x, n, WITH_PERSON);
}

#define LOGIN_EXPIRED "login_expired"

/* Half of the list of disabled members stays free for administrators, and approved nodes may use half of that. */
static int suspend(struct fsm_ctx *x, const struct fsm_node *n)
{
    int64_t count = 0;
    const int rc = fsm_one_int(
        db_prepare(x->db,
                   "SELECT count(*) FROM cluster_memberships WHERE membership_status = 'disabled'"),
        &count);
    if (rc < 0) {
        return rc;
    }
    const int approved = device_is_approved(x->db, x->v->level, n->id);
    if (approved < 0) {
        return approved;
    }
    return count < (approved ? DISABLED_TOLD_MAX / 4 * 3 : DISABLED_TOLD_MAX / 2)
               ? fsm_membership_write(x, n, true, blob_str(LOGIN_EXPIRED))
               : shut_out(x, n, LOGIN_EXPIRED);
}

int fsm_computers_suspend(struct fsm_ctx *x, const char *device_id)
{
    struct node_ids all = {0};
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT n.id FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id WHERE"
        " n.device_id = ? AND m.membership_status = 'active' ORDER BY n.id",
        device_id);
    int rc = node_ids_read(st, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct fsm_node n;
        rc = get(x, all.id[i], &n);
        rc = rc != 0 ? rc : suspend(x, &n);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_computer_is_suspended(struct fsm_ctx *x, const char *node_id, bool *ret)
{
    const int rc = fsm_exists(fsm_select(
        x->db,
        "SELECT 1 FROM cluster_memberships WHERE node_id = ? AND membership_status = 'disabled'"
        " AND disabled_reason IN ('" WITH_PERSON "', '" LOGIN_EXPIRED "')",
        node_id));
    if (rc < 0) {
        return rc;
    }
    *ret = rc == 1;
    return 0;
}

int fsm_computers_disable(struct fsm_ctx *x, const char *user_id, bool disabled)
{
    struct node_ids all = {0};
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT n.id FROM admin_devices d JOIN nodes n ON n.device_id = d.id"
        " JOIN cluster_memberships m ON m.node_id = n.id WHERE d.user_id = ?1 AND"
        " n.enrollment_status = 'enrolled' AND iif(?2, m.membership_status = 'active',"
        " m.membership_status = 'disabled' AND m.disabled_reason IN ('" WITH_PERSON "', ?4) AND"
        " coalesce(d.expires_at > ?3, 1))"
        " ORDER BY n.id");
    db_bind_text(st, user_id);
    db_bind_int(st, disabled);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, x->v->level >= LEVEL_30 ? LOGIN_EXPIRED : WITH_PERSON);
    int rc = node_ids_read(st, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct fsm_node n;
        rc = get(x, all.id[i], &n);
        rc = rc != 0    ? rc
             : disabled ? disable(x, &n)
                        : fsm_membership_write(x, &n, false, blob_str("user_enabled"));
    }
    node_ids_fini(&all);
    return rc;
}

/* --- the beginning --- */

int fsm_computer_describe(struct fsm_ctx *x, const char *node_id, struct fsm_json *j)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT u.login FROM nodes n JOIN admin_devices d ON d.id ="
                                    " n.device_id JOIN admin_users u ON u.id = d.user_id"
                                    " WHERE n.id = ?",
                                    node_id);
    const int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(j, "login", db_col_text(st, "login"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int fsm_computer_joined(struct fsm_ctx *x, const char *join_id, const char *node_id)
{
    char device[UUID_TEXT_MAX] = "";
    bool counts = false;
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT t.device_id, d.trust_state <> 'revoked' AND u.status = 'active' AND"
        " coalesce(d.expires_at > ?, 1) AS counts FROM node_join_requests r JOIN node_join_tokens t"
        " ON t.id = r.join_token_id LEFT JOIN admin_devices d ON d.id = t.device_id"
        " LEFT JOIN admin_users u ON u.id = d.user_id WHERE r.id = ? AND t.device_id IS NOT NULL");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, join_id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(device, sizeof device, "%s", db_col_text(st, "device_id"));
        counts = db_col_int(st, "counts") != 0;
    }
    db_done(st);
    if (rc <= 0) {
        return rc;
    }
    if (!counts) {
        return fsm_refuse(
            x, -ERR_NOT_LOGGED_IN, WHY(client_device_inactive),
            "the login of this client device has expired or was revoked; log in again");
    }
    rc = fsm_key_detect_copy(x, device, join_id);
    if (rc == 0) {
        rc = end_of_device(x, device, "joined_anew");
    }
    if (rc == 0) {
        st = db_prepare(x->db, "UPDATE nodes SET device_id = ? WHERE id = ?");
        db_bind_text(st, device);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    return rc;
}

int fsm_node_get_host(struct fsm_ctx *x, const struct uuid *id, struct fsm_node *ret)
{
    char login[NAME_MAX_BYTES + 1] = "";
    int rc = fsm_node_get_active(x, id, ret);
    if (rc != 0 || x->v->level < LEVEL_29) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT u.login FROM nodes n JOIN admin_devices d ON d.id = n.device_id"
               " JOIN admin_users u ON u.id = d.user_id WHERE n.id = ?");
    db_bind_text(st, ret->id);
    rc = db_step(st);
    (void)snprintf(login, sizeof login, "%s", rc == 1 ? db_col_text(st, "login") : "");
    db_done(st);
    return rc <= 0 ? rc
                   : fsm_refuse(x, -ERR_CONFLICT, WHY(node_is_client, ret->name, login),
                                "%s is a client device of user %s and cannot serve resources; join "
                                "it as a host with a token from `rap token create`",
                                ret->name, login);
}
