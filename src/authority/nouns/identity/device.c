/* Devices: keys of people, bound by a one-time code; what a device is told of its person. */
#include "authority/nouns/identity/accreditation.h"
#include "authority/nouns/identity/user_list.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/grants/grant_rules.h"
#include "authority/state/command.h"
#include "authority/state/step_up.h"
#include "authority/state/fsm_person.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/identity/delegation.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/quota.h"
#include "authority/nouns/identity/logout.h"
#include "authority/nouns/membership/membership.h"
#include "wire/messages/access_msg.h"
#include "wire/protocol.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/identity/user_resources.h"
#include "authority/nouns/references.h"
#include "authority/nouns/identity/related_credentials.h"
#include "authority/nouns/identity/copied_key.h"

#define FSM_SQL_DEVICE                                                                        \
    "SELECT d.id, d.cluster_id, d.user_id, u.login, d.name, d.node_id, n.name AS node_name,"   \
    " d.public_key, d.trust_state, d.created_at, d.revoked_at FROM admin_devices d"            \
    " LEFT JOIN admin_users u ON u.id = d.user_id LEFT JOIN nodes n ON n.id = d.node_id"
/* From LEVEL_FACTORS on. */
#define FSM_SQL_DEVICE_NOW                                                                    \
    "SELECT d.id, d.cluster_id, d.user_id, u.login, d.name, d.node_id, n.name AS node_name,"   \
    " d.public_key, CASE WHEN d.trust_state = 'known' AND d.accredited_at IS NOT NULL THEN"    \
    " 'accredited' ELSE d.trust_state END AS trust_state, d.created_at, d.expires_at,"         \
    " d.revoked_at FROM admin_devices d LEFT JOIN admin_users u ON u.id = d.user_id"           \
    " LEFT JOIN nodes n ON n.id = d.node_id"

/* From level 30, the node of a WireGuard device is its gateway. */
#define FSM_SQL_DEVICE_WITH(node_name, more)                                                      \
    "SELECT d.id, d.cluster_id, d.user_id, u.login, d.name, coalesce(d.gateway_node_id,"       \
    " d.node_id) AS node_id, " node_name " AS node_name, d.public_key, CASE WHEN d.trust_state ="  \
    " 'known' AND d.accredited_at IS NOT NULL THEN 'accredited' ELSE d.trust_state END AS"     \
    " trust_state, d.created_at, d.expires_at, d.revoked_at, iif(d.wireguard_host IS NULL,"    \
    " 'client', 'wireguard') AS kind, d.last_handshake_at, d.last_endpoint" more " FROM admin_devices" \
    " d LEFT JOIN admin_users u ON u.id = d.user_id LEFT JOIN nodes n ON n.id ="               \
    " coalesce(d.gateway_node_id, d.node_id)"
#define FSM_SQL_DEVICE_30 FSM_SQL_DEVICE_WITH("n.name", "")
#define FSM_SQL_DEVICE_31 FSM_SQL_DEVICE_WITH("n.name", ", " SQL_EXIT_NAME("d") " AS exit_name")
/* A device can take over several nodes of its user, and then an approved one is shown. */
#define OF_CLIENT_NODE(column)                                                                  \
    "(SELECT c." column " FROM nodes c WHERE c.device_id = d.id AND c.enrollment_status ="      \
    " 'enrolled' ORDER BY c.approved_at IS NULL, c.id LIMIT 1)"
#define FSM_SQL_DEVICE_32                                                                          \
    FSM_SQL_DEVICE_WITH("coalesce((SELECT name FROM wireguard_gateways WHERE node_id ="            \
                        " d.gateway_node_id), n.name)", ", " SQL_EXIT_NAME("d") " AS exit_name, "  \
                        OF_CLIENT_NODE("name") " AS client_node_name, "                            \
                        OF_CLIENT_NODE("approved_at") " AS approved_at")

int fsm_device_put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_GATEWAY_GROUPS ? FSM_SQL_DEVICE_32 " WHERE d.id = ?"
                       : x->v->level >= LEVEL_31           ? FSM_SQL_DEVICE_31 " WHERE d.id = ?"
                       : x->v->level >= LEVEL_30           ? FSM_SQL_DEVICE_30 " WHERE d.id = ?"
                       : x->v->level >= LEVEL_FACTORS      ? FSM_SQL_DEVICE_NOW " WHERE d.id = ?"
                                                           : FSM_SQL_DEVICE " WHERE d.id = ?",
                       id);
}

static int check_binding(struct fsm_ctx *x, const struct device_bind *b)
{
    struct access_bind said = {.code_hash = b->code_hash, .public_key = b->public_key};
    struct buf bytes;
    CHECK(uuid_parse(x->cluster_id, &said.cluster_id) == 0);
    buf_init(&bytes, 256);
    msg_encode(&access_bind_desc, &said, &bytes);
    int rc = pki_verify(b->public_key.data, ACCESS_BIND_DOMAIN, buf_blob(&bytes), b->signature);
    buf_fini(&bytes);
    return rc == 0 ? 0
                   : fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY(device_key_proof_invalid),
                                "the device key's signature does not match the invite code");
}

#define CODES_(more)                                                                          \
    "SELECT c.id, c.expires_at, u.id AS user_id, u.login, u.status, " more " FROM"             \
    " admin_login_codes c JOIN admin_users u ON u.id = c.user_id WHERE c.code_hash = ?"

struct code {
    int64_t robot_ends_ms; /* it is a robot's key, and good until then; 0: it is none */
    char reach[ORGANIZATION_MAX_BYTES + 1]; /* good for this organization alone; "": for all */
};

/* Whose code it is; it is used up, unless it is a robot's key. */
static int take_code(struct fsm_ctx *x, struct blob hash, struct user_row *ret,
                     struct code *ret_code)
{
    bool robot = false;
    char text[HEX32];
    char code_id[UUID_TEXT_MAX] = "";
    int64_t expires_at = 0;
    struct db_stmt *st = db_prepare(x->db, x->v->level >= LEVEL_29
                                               ? CODES_("coalesce(c.robot, 0) AS robot,"
                                                        " coalesce(c.organization_id, '') AS reach")
                                               : CODES_("0 AS robot, '' AS reach"));
    db_bind_text(st, fsm_hex(hash, text));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(code_id, sizeof code_id, "%s", db_col_text(st, "id"));
        (void)snprintf(ret->id, sizeof ret->id, "%s", db_col_text(st, "user_id"));
        (void)snprintf(ret->login, sizeof ret->login, "%s", db_col_text(st, "login"));
        ret->disabled = strcmp(db_col_text(st, "status"), "disabled") == 0;
        expires_at = db_col_int(st, "expires_at");
        robot = db_col_int(st, "robot") != 0;
        (void)snprintf(ret_code->reach, sizeof ret_code->reach, "%s", db_col_text(st, "reach"));
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0 || expires_at <= x->now_ms) {
        return fsm_refuse(x, -ERR_CODE_UNKNOWN, WHY(login_code_invalid),
                          "the invite code is unknown, used or expired; ask an administrator to "
                          "create a new code with `rap user code NAME`");
    }
    if (ret->disabled) {
        return fsm_user_refuse_disabled(x, ret->id, ret->login);
    }
    if (robot) {
        ret_code->robot_ends_ms = expires_at;
        return 0;
    }
    st = db_prepare(x->db, "DELETE FROM admin_login_codes WHERE id = ?");
    db_bind_text(st, code_id);
    return db_run(st);
}

static int end_at(struct fsm_ctx *x, const char *id, int64_t ends_at_ms)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE admin_devices SET expires_at = ? WHERE id = ?");
    db_bind_int(st, ends_at_ms);
    db_bind_text(st, id);
    return db_run(st);
}

static int end_now(struct fsm_ctx *x, const char *id)
{
    const int rc = end_at(x, id, x->now_ms);
    if (rc != 0 || x->v->level < LEVEL_30) {
        return rc;
    }
    return db_run(fsm_select(x->db, "UPDATE admin_devices SET ended_early = 1 WHERE id = ?", id));
}

/* Browsers forget their keys, and robots begin on an empty machine: the oldest sign-in ends, as if its time were over, and when
 * none has an end, the oldest of the others. */
static int make_room(struct fsm_ctx *x, const char *user_id, const char *login)
{
    char id[UUID_TEXT_MAX] = "";
    int rc = 0;
    if (x->v->level >= LEVEL_FACTORS) {
        struct db_stmt *st = db_prepare(
            x->db,
            x->v->level >= LEVEL_29
                ? "SELECT id FROM admin_devices WHERE user_id = ? AND trust_state <> 'revoked'"
                  " AND (expires_at IS NULL OR expires_at > ?) ORDER BY expires_at IS NULL,"
                  " accredited_at IS NOT NULL, created_at, id LIMIT 1"
                : "SELECT id FROM admin_devices WHERE user_id = ? AND trust_state <> 'revoked'"
                  " AND expires_at > ? ORDER BY accredited_at IS NOT NULL, created_at, id LIMIT 1");
        db_bind_text(st, user_id);
        db_bind_int(st, x->now_ms);
        rc = db_step(st);
        (void)snprintf(id, sizeof id, "%s", rc == 1 ? db_col_text(st, "id") : "");
        db_done(st);
    }
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_TOO_LARGE,
                                   WHY(device_limit_reached, login, DEVICES_MAX_BEFORE_29),
                                   "user %s has reached the limit of %d devices; run `rap device "
                                   "list` and revoke a device first",
                                   login, DEVICES_MAX_BEFORE_29);
    }
    rc = end_now(x, id);
    return rc != 0 ? rc : fsm_access_end(x, "device", id, "device_replaced");
}

int fsm_device_reaches(struct fsm_ctx *x, const char *id, const char *organization)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE admin_devices SET organization_id = ? WHERE id = ?");
    db_bind_text(st, organization);
    db_bind_text(st, id);
    int rc = db_run(st);
    return rc != 0 ? rc : quota_prune_revoked_devices(x, organization);
}

int fsm_device_new(struct fsm_ctx *x, const char *user_id, const char *login, const char *key)
{
    int64_t count = 0;
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM admin_devices WHERE public_key = ?");
    db_bind_text(st, key);
    int rc = fsm_exists(st);
    rc = rc != 0 ? rc : wireguard_key_is_delegated(x->db, x->v->level, key);
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_KEY_KNOWN, WHY(device_key_in_use),
                                   "this device's key is already registered; run `rap logout`, "
                                   "then log in again");
    }
    st = db_prepare(x->db, x->v->level >= LEVEL_FACTORS
                               ? "SELECT count(*) FROM admin_devices WHERE user_id = ?1 AND"
                                 " trust_state <> 'revoked' AND"
                                 " (expires_at IS NULL OR expires_at > ?2)"
                               : "SELECT count(*) FROM admin_devices WHERE user_id = ?1 AND"
                                 " trust_state <> 'revoked' AND ?2 > 0");
    db_bind_text(st, user_id);
    db_bind_int(st, x->now_ms);
    rc = fsm_one_int(st, &count);
    const int64_t most = x->v->level >= LEVEL_29 ? DEVICES_MAX : DEVICES_MAX_BEFORE_29;
    return rc < 0 ? rc : count >= most ? make_room(x, user_id, login) : 0;
}

int fsm_device_signed_in(struct fsm_ctx *x, const char *user_id, const struct person_proof *p,
                         struct blob name, int64_t until_ms, char ret_id[UUID_TEXT_MAX])
{
    uint8_t hash[PKI_HASH_BYTES];
    char key[HEX32];
    pki_sha256(p->device_key, hash);
    const struct uuid id = uuid_make(x->now_ms, hash);
    uuid_format(&id, ret_id);
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO admin_devices (id, cluster_id, user_id, name, public_key, trust_state,"
               " created_at, expires_at) VALUES (?, ?, ?, ?, ?, 'known', ?, ?)");
    db_bind_text(st, ret_id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, user_id);
    if (name.len > 0) {
        db_bind_textn(st, (const char *)name.data, name.len);
    } else {
        db_bind_text(st, "browser");
    }
    db_bind_text(st, fsm_hex(p->device_key, key));
    db_bind_int(st, x->now_ms);
    db_bind_int(st, until_ms);
    return db_run(st);
}

int fsm_device_vouched(struct fsm_ctx *x, const char *id, const char *idp_id, int64_t at_ms)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE admin_devices SET idp_id = ?1, vouched_at = ?2, expires_at = ?3"
               " WHERE id = ?4");
    db_bind_text(st, idp_id);
    db_bind_int(st, at_ms);
    db_bind_int(st, x->now_ms + SIGN_IN_LIFE_MS);
    db_bind_text(st, id);
    return db_run(st);
}

int fsm_devices_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = end_now(x, all.id[i]);
        rc = rc != 0 ? rc : fsm_access_end(x, "device", all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_devices_revoke(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        struct db_stmt *st = fsm_select(
            x->db,
            "UPDATE admin_devices SET trust_state = 'revoked', revoked_at = ?2"
            " WHERE id = ?1 AND trust_state <> 'revoked'",
            all.id[i]);
        db_bind_int(st, x->now_ms);
        rc = db_run(st);
        rc = rc != 0 ? rc : fsm_access_end(x, "device", all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_device_audit(struct fsm_ctx *x, const char *event, const char *id, struct blob reason)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(x->db,
                                    x->v->level >= LEVEL_31   ? FSM_SQL_DEVICE_31 " WHERE d.id = ?"
                                    : x->v->level >= LEVEL_30 ? FSM_SQL_DEVICE_30 " WHERE d.id = ?"
                                                              : FSM_SQL_DEVICE " WHERE d.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "login", db_col_text(st, "login"));
        fsm_json_text(&j, "name", db_col_text(st, "name"));
        fsm_json_text(&j, "node", db_col_text(st, "node_name"));
        if (x->v->level >= LEVEL_31 && !db_col_is_null(st, "exit_name")) {
            fsm_json_text(&j, "exit", db_col_text(st, "exit_name"));
        }
    }
    db_done(st);
    if (reason.len > 0) {
        fsm_json_str(&j, "reason", reason);
    }
    const struct fsm_audit a = {.event = event, .subject_type = "device", .subject_id = id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* Tenants do not see a device's name if it is the name of a host, even after the host is renamed. */
static int mark_if_named_after_host(struct fsm_ctx *x, const char *id)
{
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    return db_run(fsm_select(x->db,
                             "UPDATE admin_devices SET named_after_host = 1 WHERE id = ? AND name ="
                             " (SELECT n.name FROM nodes n WHERE n.id = admin_devices.node_id)",
                             id));
}

COMMAND_OF_NOBODY(device_bind, .about_people = true);

int fsm_device_bind(struct fsm_ctx *x, const struct device_bind *b)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct user_row u;
    struct fsm_node n;
    char key[HEX32];
    char id[UUID_TEXT_MAX];
    struct code code = {.robot_ends_ms = 0};
    uint64_t life_ms = b->life_ms;
    if (b->life_ms > SIGN_IN_LIFE_MAX_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY(login_duration_invalid),
                          "the login lifetime (for) must be a positive duration of at most 30 "
                          "days, such as \"8h\"");
    }
    int rc = fsm_node_get_active(x, &b->node_id, &n);
    rc = rc != 0 ? rc : fsm_node_is_actor(x, &n);
    rc = rc != 0 ? rc : check_binding(x, b);
    rc = rc != 0 ? rc : fsm_local_code(x, b, hash);
    rc = rc != 0 ? rc : take_code(x, blob_of(hash, sizeof hash), &u, &code);
    if (rc == 0 && code.robot_ends_ms != 0) { /* it begins on a machine that is gone soon */
        const uint64_t left_ms = (uint64_t)(code.robot_ends_ms - x->now_ms);
        life_ms = life_ms == 0                ? ROBOT_LIFE_MS
                  : life_ms < SIGN_IN_LIFE_MS ? life_ms
                                              : SIGN_IN_LIFE_MS;
        life_ms = life_ms < left_ms ? life_ms : left_ms;
    }
    rc = rc != 0 ? rc : fsm_device_new(x, u.id, u.login, fsm_hex(b->public_key, key));
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO admin_devices (id, cluster_id, user_id, name, node_id, public_key,"
               " trust_state, created_at) VALUES (?, ?, ?, ?, ?, ?, 'known', ?)");
    db_bind_text(st, fsm_id(&b->device_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, u.id);
    if (b->name.len > 0) {
        db_bind_textn(st, (const char *)b->name.data, b->name.len);
    } else {
        db_bind_text(st, n.name);
    }
    db_bind_text(st, n.id);
    db_bind_text(st, key);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0 && life_ms > 0 && x->v->level >= LEVEL_FACTORS) {
        rc = end_at(x, id, x->now_ms + (int64_t)life_ms);
    }
    rc = rc != 0 ? rc : mark_if_named_after_host(x, id);
    rc = rc != 0 || code.reach[0] == '\0' ? rc : fsm_device_reaches(x, id, code.reach);
    rc = rc != 0 ? rc : fsm_device_audit(x, "device_bound", id, blob_of(NULL, 0));
    return rc != 0 ? rc : fsm_device_put(x, id);
}

/* One that the person who asks may touch. Refused with -ERR_NOT_FOUND, or for want of a right. */
static int get_device(struct fsm_ctx *x, const struct uuid *device_id, char ret_id[UUID_TEXT_MAX],
                      bool *ret_revoked)
{
    char user[UUID_TEXT_MAX] = "";
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT trust_state, user_id FROM admin_devices WHERE id = ?");
    db_bind_text(st, fsm_id(device_id, ret_id));
    int rc = db_step(st);
    if (rc == 1) {
        *ret_revoked = strcmp(db_col_text(st, "trust_state"), "revoked") == 0;
        (void)snprintf(user, sizeof user, "%s", db_col_text(st, "user_id"));
    }
    db_done(st);
    if (rc == 1 && fsm_said_is_logout(x, device_id)) {
        return 0;
    }
    return rc == 0 ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(device_not_found, ret_id),
                                "there is no device %s: see `rap device list`", ret_id)
                   : (rc < 0 ? rc : fsm_person_may_touch(x, user));
}

/* A logout casts no doubt on what the device did, unless its key was copied. */
static int log_out(struct fsm_ctx *x, const char *id)
{
    const int copied = fsm_key_was_copied(x, id);
    if (copied < 0) {
        return copied;
    }
    return copied ? fsm_credentials_distrust_device(x, id) : fsm_computer_hand_over_leases(x, id);
}

#define IN_ORGANIZATIONS_OF_DEVICE                                                                    \
    IN_EACH(device_id, "SELECT b.organization_id FROM admin_devices d JOIN admin_role_bindings b ON" \
                       " b.user_id = d.user_id WHERE d.id = ?1 ORDER BY b.id")
COMMAND(device_revoke, IN_ORGANIZATIONS_OF_DEVICE, NARROWS, TAKES_AWAY, .about_people = true,
        .asked = {
            ASKED(device_revoke, device, revoke, AT(device_id, devices), TEXT(reason, "reason"))});

int fsm_device_revoke(struct fsm_ctx *x, const struct device_revoke *b)
{
    char id[UUID_TEXT_MAX];
    bool revoked = false;
    int rc = get_device(x, &b->device_id, id, &revoked);
    if (rc == 0 && revoked) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(device_already_revoked, id),
                          "device %s is already revoked", id);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE admin_devices SET trust_state = 'revoked', revoked_at = ? WHERE id = ?");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, id);
    rc = db_run(st);
    if (rc == 0) {
        rc = fsm_said_is_logout(x, &b->device_id) ? log_out(x, id)
                                                  : fsm_credentials_distrust_device(x, id);
    }
    rc = rc != 0 ? rc : fsm_access_end(x, "device", id, "device_revoked");
    rc = rc != 0 ? rc : fsm_device_audit(x, "device_revoked", id, b->reason);
    return rc != 0 ? rc : fsm_device_put(x, id);
}

COMMAND(device_accredit, IN_ORGANIZATIONS_OF_DEVICE, WIDENS, .about_people = true,
        .presence_if_own = "device_id",
        .asked = {ASKED(device_accredit, device, accredit, AT(device_id, devices))});

/* What asks for no touch is known well to somebody else, or to the same person on another device. */
int fsm_device_accredit(struct fsm_ctx *x, const struct device_accredit *b)
{
    char id[UUID_TEXT_MAX];
    bool revoked = false;
    int rc = get_device(x, &b->device_id, id, &revoked);
    rc = rc != 0 ? rc : delegation_check_accreditation(x, id);
    if (rc != 0) {
        return rc;
    }
    rc = wireguard_is_device(x->db, x->v->level, id);
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_INVALID, WHY_NEW(wireguard_device_not_accreditable),
                                   "a WireGuard device cannot be marked as trusted");
    }
    if (strcmp(id, x->person.device_id) == 0) {
        return fsm_refuse(
            x, -ERR_DENIED, WHY(device_cannot_accredit_itself),
            "a device cannot accredit itself (mark itself as trusted); use another device");
    }
    rc = x->v->level < LEVEL_PRESENCE
             ? 0
             : fsm_exists(fsm_select(
                   x->db,
                   "SELECT 1 FROM admin_devices d WHERE d.id = ? AND " HOLDS_CONFIRM_GRANT(
                       "d.user_id"),
                   id));
    if (rc < 0) {
        return rc;
    }
    const int64_t life_ms = rc == 1 ? ENROLLMENT_WINDOW_MS : ACCREDITATION_LIFE_MS;
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM admin_devices WHERE id = ? AND trust_state = 'known' AND"
               " coalesce(accredited_at < ?, 1) AND coalesce(expires_at > ?, 1)");
    db_bind_text(st, id);
    /* An accreditation that has lapsed, or is too old to add a first factor, can be renewed. */
    db_bind_int(st, x->v->level >= LEVEL_30 ? x->now_ms - life_ms : INT64_MIN);
    db_bind_int(st, x->now_ms);
    rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_DECIDED, WHY(device_not_accreditable, id),
                                   "device %s is already accredited (marked as trusted), or is "
                                   "revoked or expired",
                                   id);
    }
    st = db_prepare(x->db, "UPDATE admin_devices SET accredited_at = ? WHERE id = ?");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, id);
    rc = db_run(st);
    rc = rc != 0 ? rc : accreditation_record_privileges(x, id);
    rc = rc != 0 ? rc : fsm_device_audit(x, "device_accredited", id, blob_of(NULL, 0));
    return rc != 0 ? rc : fsm_device_put(x, id);
}

int fsm_device_end(struct fsm_ctx *x, const char *device_id, int64_t *ret_ms)
{
    *ret_ms = 0;
    if (x->v->level < LEVEL_FACTORS || device_id[0] == '\0') {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT coalesce(expires_at, 0) AS ends FROM"
                                           " admin_devices WHERE id = ?");
    db_bind_text(st, device_id);
    int rc = db_step(st);
    *ret_ms = rc == 1 ? db_col_int(st, "ends") : 0;
    db_done(st);
    return rc < 0 ? rc : 0;
}

static struct db_stmt *expired_with_client_node(struct db *db, int64_t before_ms)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT d.id FROM admin_devices d CROSS JOIN nodes n ON n.device_id = d.id CROSS JOIN"
            " cluster_memberships m ON m.node_id = n.id WHERE d.expires_at <= ? AND"
            " m.membership_status = 'active' ORDER BY d.expires_at, d.id LIMIT ?");
    db_bind_int(st, before_ms);
    db_bind_int(st, FSM_EXPIRE_STEP);
    return st;
}

bool device_logins_overdue(struct db *db, int64_t now_ms)
{
    return fsm_exists(expired_with_client_node(db, now_ms)) == 1;
}

int fsm_device_logins_expire(struct fsm_ctx *x, int64_t before_ms)
{
    struct node_ids all = {0};
    int rc = node_ids_read(expired_with_client_node(x->db, before_ms), "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = fsm_references_end(x, OBJECT_DEVICE, OBJECT_EXPIRED, all.id[i], "device_expired");
    }
    node_ids_fini(&all);
    return rc;
}

#define OLDEST(condition) "SELECT id FROM admin_devices WHERE " condition " ORDER BY expires_at, id LIMIT ?"

int fsm_devices_expire(struct fsm_ctx *x, int64_t before_ms)
{
    if (x->v->level < LEVEL_FACTORS) {
        return 0;
    }
    struct db_stmt *st = NULL;
    int rc = 0;
    for (int turn = 0; rc == 0 && turn < 2; turn++) {
        st = db_prepare(x->db, x->v->level >= LEVEL_PRESENCE ? OLDEST(DEVICE_FORGOTTEN_32("?"))
                               : x->v->level >= LEVEL_30     ? OLDEST(DEVICE_FORGOTTEN_30("?"))
                               : x->v->level >= LEVEL_29     ? OLDEST(DEVICE_FORGOTTEN("?"))
                                                             : OLDEST("expires_at <= ?"));
        db_bind_int(st, before_ms);
        db_bind_int(st, FSM_EXPIRE_STEP);
        if (x->v->level >= LEVEL_30) {
            return fsm_objects_delete(x, OBJECT_DEVICE, st, "device_expired");
        }
        rc = turn == 0 ? fsm_computers_end(x, st, "device_expired")
                       : fsm_each(x, st, "DELETE FROM admin_devices WHERE id = ?");
    }
    return rc;
}

/* --- what is told of them --- */

#define WHOSE_DEVICE                                                                            \
    "SELECT d.id, d.name, d.user_id, u.login FROM admin_devices d JOIN admin_users u ON" \
    " u.id = d.user_id WHERE d.public_key = ?1 AND d.trust_state <> 'revoked' AND u.status = 'active'"

int query_of_device(struct fsm *f, struct blob key, const char *entry_node_id, struct blob cursor,
                    int64_t now_ms, const struct check_source *checks, struct mp_writer *w,
                    struct errmsg *em)
{
    char text[HEX32];
    struct mp_doc d;
    struct db_stmt *st = db_prepare(fsm_db(f), WHOSE_DEVICE " AND coalesce(d.expires_at > ?2, 1)");
    db_bind_text(st, fsm_hex(key, text));
    db_bind_int(st, now_ms);
    int rc = db_step(st);
    mp_doc_begin(w, &d);
    if (rc == 0) {
        db_done(st);
        return errmsg_set(em, -ERR_NOT_LOGGED_IN,
                          "this device is not registered or was revoked; run `rap login --code "
                          "CODE` with an invite code from an administrator");
    }
    if (rc == 1) {
        const struct user_resources_query query = {.user_id = db_col_text(st, "user_id"),
                                                   .device_id = db_col_text(st, "id"),
                                                   .entry_node_id = entry_node_id,
                                                   .cursor = cursor,
                                                   .checks = checks,
                                                   .now_ms = now_ms};
        mp_doc_str(w, &d, "login", db_col_text(st, "login"));
        mp_doc_str(w, &d, "device", db_col_text(st, "name"));
        mp_doc_str(w, &d, "device_id", query.device_id);
        mp_doc_bool(w, &d, "needs_code", logout_needs_new_code(f, query.user_id));
        rc = user_resources_put(f, &query, w, &d);
    }
    db_done(st);
    mp_doc_end(w, &d);
    return rc < 0 ? errmsg_set(em, rc, "query: %s", err_text(rc)) : 0;
}

ROWS(devices,
     .find = {.noun = "device",
              .reason = "device_not_found",
              .list = "rap device list",
              QUERY_IDS("admin_devices", "id"),
              .by_name =
                  "SELECT d.id FROM admin_devices d JOIN admin_users u ON u.id = d.user_id WHERE"
                  " u.login = " BEFORE_SLASH " AND d.name = " AFTER_SLASH
                  " AND d.trust_state <> 'revoked' LIMIT 2"},
     .said = {.by_name =
                  "SELECT d.id FROM admin_devices d JOIN admin_users u ON u.id = d.user_id WHERE"
                  " u.login || '/' || d.name = ?1 AND d.trust_state <> 'revoked' LIMIT 2",
              .by_part = PART_OF("admin_devices", "id")},
     .list = &device_list, .query = {{.all = FSM_SQL_DEVICE_32}});
