/* The commands with which users add, renew and revoke their own WireGuard devices. */
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/nouns/peering/peer.h"
#include "authority/nouns/references.h"
#include "authority/state/command.h"
#include "authority/state/step_up.h"

#define ORGANIZATION_DEVICES_MAX 100 /* of one gateway, from logins that are limited to the organization */
#define REVOKED_DEVICES_KEPT 10      /* of one user */

/* The device's lifetime depends on a factor, so a user without one is refused even where MFA is optional. */
static int check_user(struct fsm_ctx *x, int64_t life_ms)
{
    struct mfa_status mfa = {.has_factor = false};
    if (x->person.id[0] != '\0') {
        int rc = fsm_guest_refuse(x, x->person.id, "add a WireGuard device for");
        if (rc == 0) {
            rc = mfa_status_get(x->db, x->v->level, x->person.id, &mfa);
        }
        if (rc != 0) {
            return rc;
        }
    }
    if (!mfa.has_factor) {
        return fsm_refuse(x, -ERR_FACTOR_NEEDED, WHY_NEW(wireguard_requires_mfa),
                          "a WireGuard device requires a logged-in user with an MFA factor or an "
                          "SSO account; run `rap mfa add password` first");
    }
    if (life_ms < 0 || life_ms > SIGN_IN_LIFE_MAX_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(wireguard_lifetime_invalid),
                          "a WireGuard device can be active for at most 30 days at a time");
    }
    return 0;
}

/* After an SSO login, the device takes that login's provider and does not outlive the login. Leases do not outlive the device. */
static int activate(struct fsm_ctx *x, const char *id, int64_t life_ms)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE admin_devices SET ended_early = NULL, (idp_id, expires_at) = (SELECT s.idp_id,"
        " iif(s.idp_id IS NULL, ?2, min(?2, s.expires_at)) FROM admin_devices s WHERE s.id = ?3)"
        " WHERE id = ?1",
        id);
    db_bind_int(st, x->now_ms + (life_ms == 0 ? SIGN_IN_LIFE_MS : life_ms));
    db_bind_text(st, x->person.device_id);
    const int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = fsm_select(x->db,
                    "SELECT l.id FROM admin_devices d JOIN service_channel_leases l ON l.user_id ="
                    " d.user_id AND l.device_id = d.id WHERE d.id = ? AND l.status = 'active' AND"
                    " l.expires_at > d.expires_at ORDER BY l.id",
                    id);
    return fsm_each(x, st,
                    "UPDATE service_channel_leases SET expires_at = (SELECT d.expires_at FROM"
                    " admin_devices d WHERE d.id = device_id) WHERE id = ?");
}

static int finish(struct fsm_ctx *x, const char *event, const char *id)
{
    const int rc = fsm_device_audit(x, event, id, blob_of(NULL, 0));
    return rc != 0 ? rc : wireguard_device_put(x->db, x->v->level, id, x->now_ms, &x->doc);
}

/* clang-format off */
#define GATEWAYS_BY_NAME_30                                                                       \
    "SELECT n.id FROM wireguard_gateways w JOIN nodes n ON n.id = w.node_id WHERE"                \
    " coalesce(?1 IN (n.id, n.name), 1) AND " SQL_IS_GATEWAY("n.id") " ORDER BY n.id"
/* A member's name stands for its gateway, unless a gateway has that name. */
#define GATEWAYS_BY_NAME                                                                          \
    "SELECT w.node_id AS id FROM wireguard_gateways w WHERE " SQL_IS_SERVED("w") " AND (coalesce(?1 IN" \
    " (w.node_id, " SQL_GATEWAY_NAME("w") "), 1) OR (NOT EXISTS (" SQL_GATEWAY_BY_NAME ") AND w.node_id IN" \
    " (SELECT p.gateway_id FROM wireguard_members p JOIN nodes n ON n.id = p.node_id WHERE n.name = ?1)))" \
    " ORDER BY 1"
/* clang-format on */

static int find_gateway(struct fsm_ctx *x, struct blob name, char ret_id[UUID_TEXT_MAX])
{
    struct node_ids found = {0};
    struct db_stmt *st = db_prepare(x->db, x->v->level < LEVEL_GATEWAY_GROUPS ? GATEWAYS_BY_NAME_30
                                                                              : GATEWAYS_BY_NAME);
    db_bind_opt(st, name);
    const int rc = node_ids_read(st, "id", &found);
    const size_t count = found.count;
    if (count == 1) {
        memcpy(ret_id, found.id[0], UUID_TEXT_MAX);
    }
    node_ids_fini(&found);
    if (rc != 0 || count == 1) {
        return rc;
    }
    if (count == 0) {
        return fsm_refuse(
            x, -ERR_NOT_FOUND, WHY_NEW(wireguard_gateway_not_found),
            "no matching WireGuard gateway is set up: see `rap device wireguard gateways`");
    }
    return fsm_refuse(x, -ERR_AMBIGUOUS, WHY_NEW(wireguard_gateway_ambiguous),
                      "the cluster has several WireGuard gateways; choose one from `rap device "
                      "wireguard gateways` with --gateway");
}

static int check_room(struct fsm_ctx *x, const struct wireguard_add *b, const char *gateway_id)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT count(*) FILTER (WHERE user_id = ?1) AS of_user, count(*) FILTER (WHERE"
        " gateway_node_id = ?2) AS of_gateway, EXISTS (SELECT 1 FROM admin_devices WHERE user_id ="
        " ?1 AND name = ?3 AND trust_state <> 'revoked') AS name_taken, EXISTS (SELECT 1 FROM"
        " admin_devices WHERE public_key = ?4 UNION ALL SELECT 1 FROM wireguard_gateways WHERE"
        " public_key = ?4) AS key_taken FROM admin_devices WHERE gateway_node_id IS NOT NULL AND"
        " trust_state <> 'revoked'",
        x->person.id);
    db_bind_text(st, gateway_id);
    db_bind_opt(st, b->name);
    db_bind_opt(st, b->public_key);
    int rc = db_step(st);
    if (rc != 1) {
        rc = rc < 0 ? rc : -ERR_CORRUPT;
    } else if (db_col_int(st, "name_taken") != 0) {
        rc = fsm_refuse(x, -ERR_EXISTS, WHY_NEW(wireguard_device_exists),
                        "user %s already has a device named %.*s; choose another name",
                        x->person.login, (int)b->name.len, (const char *)b->name.data);
    } else if (db_col_int(st, "key_taken") != 0) {
        rc = fsm_refuse(x, -ERR_KEY_KNOWN, WHY_NEW(wireguard_key_in_use),
                        "this WireGuard key is already registered; create a new key");
    } else if (db_col_int(st, "of_user") >= WIREGUARD_USER_DEVICES_MAX) {
        rc = fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(wireguard_device_limit_reached),
                        "user %s has reached the limit of %d WireGuard devices; run `rap device "
                        "wireguard remove NAME` first",
                        x->person.login, WIREGUARD_USER_DEVICES_MAX);
    } else if (db_col_int(st, "of_gateway") >= WIREGUARD_DEVICES_MAX) {
        rc = fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(wireguard_gateway_full),
                        "the gateway has reached the limit of %d WireGuard devices; ask an "
                        "administrator to revoke expired devices or to add a gateway",
                        WIREGUARD_DEVICES_MAX);
    } else {
        rc = 0;
    }
    db_done(st);
    return rc;
}

/* An organization administrator can create users and log in as them, but only with logins that are limited to the organization. */
static int check_organization_quota(struct fsm_ctx *x, const char *gateway_id)
{
    int64_t count = 0;
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT count(*) FROM admin_devices WHERE gateway_node_id = ?"
                                    " AND organization_id = ? AND trust_state <> 'revoked'",
                                    gateway_id);
    db_bind_text(st, x->person.reach);
    const int rc = fsm_one_int(st, &count);
    if (rc < 0 || count < ORGANIZATION_DEVICES_MAX) {
        return rc < 0 ? rc : 0;
    }
    return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(wireguard_quota_reached),
                      "organization %s has reached its quota of %d WireGuard devices on this "
                      "gateway; ask an administrator to revoke expired devices",
                      x->person.reach, ORGANIZATION_DEVICES_MAX);
}

/* Revoked devices count against no limit, so a user could otherwise fill the state by adding and removing devices. */
static int delete_old_revoked_devices(struct fsm_ctx *x)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM admin_devices WHERE user_id = ? AND gateway_node_id IS NOT NULL AND"
        " trust_state = 'revoked' ORDER BY revoked_at DESC, id DESC LIMIT -1 OFFSET ?",
        x->person.id);
    db_bind_int(st, REVOKED_DEVICES_KEPT);
    return fsm_objects_delete(x, OBJECT_DEVICE, st, "device_revoked");
}

/* Addresses are assigned cyclically, so that the address of a revoked device is reused as late as possible. */
static int advance_host(struct fsm_ctx *x, const char *gateway_id)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE wireguard_gateways SET last_host = (WITH RECURSIVE hosts (host) AS (SELECT ?2 UNION"
        " ALL SELECT host + 1 FROM hosts WHERE host < ?3) SELECT host FROM hosts WHERE host NOT IN"
        " (SELECT wireguard_host FROM admin_devices WHERE gateway_node_id = ?1 AND trust_state <>"
        " 'revoked') ORDER BY host <= (SELECT last_host FROM wireguard_gateways WHERE node_id ="
        " ?1), host LIMIT 1) WHERE node_id = ?1",
        gateway_id);
    db_bind_int(st, WIREGUARD_FIRST_HOST);
    db_bind_int(st, WIREGUARD_LAST_HOST);
    return db_run(st);
}

static int insert_device(struct fsm_ctx *x, const struct wireguard_add *b, const char *id,
                         const char *gateway_id)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO admin_devices (id, cluster_id, user_id, name, public_key, trust_state,"
        " created_at, organization_id, gateway_node_id, wireguard_host) SELECT ?, cluster_id, ?, ?,"
        " ?, 'known', ?, nullif(?, ''), node_id, last_host FROM wireguard_gateways WHERE node_id ="
        " ?",
        id);
    db_bind_text(st, x->person.id);
    db_bind_opt(st, b->name);
    db_bind_opt(st, b->public_key);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, x->person.reach);
    db_bind_text(st, gateway_id);
    return db_run(st);
}

/* An exit node that does not exist and one that is not granted get the same refusal. */
static int find_exit(struct fsm_ctx *x, struct blob name, const char *gateway_id,
                     char ret_id[UUID_TEXT_MAX])
{
    const struct wireguard_owner owner = {x->person.id, x->person.reach};
    int rc = wireguard_exit_find(x->db, &owner, name, x->now_ms, ret_id);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(wireguard_exit_not_found),
                          "your WireGuard devices have no grant for an exit node with this name: "
                          "see `rap device wireguard gateways`");
    }
    if (rc == 1) {
        rc = fsm_exists(fsm_select(
            x->db, "SELECT 1 FROM wireguard_gateways WHERE node_id = ? AND supports_exits",
            gateway_id));
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_UNSUPPORTED, WHY_NEW(wireguard_gateway_outdated),
                          "the gateway needs an upgrade before it supports exit nodes: see `rap "
                          "device wireguard gateways`");
    }
    return rc < 0 ? rc : 0;
}

static int set_exit(struct fsm_ctx *x, const char *id, const char *exit_id)
{
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE admin_devices SET exit_resource_id = ?2 WHERE id = ?1", id);
    db_bind_text(st, exit_id);
    return db_run(st);
}

static int check_name_and_key(struct fsm_ctx *x, const struct wireguard_add *b)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    char name[NAME_MAX_BYTES + 1];
    uint8_t key[WIREGUARD_KEY_BYTES];
    text_copy(name, sizeof name, b->name);
    if (b->name.len == 0 || strspn(name, allowed) != b->name.len || name[0] == '.') {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(wireguard_name_invalid),
                          "a device name must be 1 to 63 letters, digits, dots, underscores or "
                          "hyphens, and must not start with a dot");
    }
    if (!wireguard_key_parse(b->public_key, key)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(wireguard_key_invalid),
                          "public_key must be a WireGuard key: 32 bytes in base64");
    }
    return 0;
}

COMMAND(wireguard_add, FOR_THEMSELF, WIDENS, .about_people = true,
        .asked = {ASKED(wireguard_add, device, add, FRESH(device_id), TEXT(name, "name"),
                        TEXT(public_key, "public_key"), TEXT(gateway, "gateway"),
                        TIME(life_ms, "for"),
                        TEXT(exit_node, "exit", .since = LEVEL_WIREGUARD_EXITS))});

int fsm_wireguard_add(struct fsm_ctx *x, const struct wireguard_add *b)
{
    char id[UUID_TEXT_MAX], gateway_id[UUID_TEXT_MAX] = "", exit_id[UUID_TEXT_MAX] = "";
    (void)fsm_id(&b->device_id, id);
    int rc = check_user(x, b->life_ms);
    rc = rc != 0 ? rc : check_name_and_key(x, b);
    rc = rc != 0 ? rc : find_gateway(x, b->gateway, gateway_id);
    rc = rc != 0 || b->exit_node.len == 0 ? rc : find_exit(x, b->exit_node, gateway_id, exit_id);
    rc = rc != 0 ? rc : check_room(x, b, gateway_id);
    rc = rc != 0 ? rc : check_organization_quota(x, gateway_id);
    rc = rc != 0 ? rc : delete_old_revoked_devices(x);
    rc = rc != 0 ? rc : advance_host(x, gateway_id);
    rc = rc != 0 ? rc : insert_device(x, b, id, gateway_id);
    rc = rc != 0 || b->exit_node.len == 0 ? rc : set_exit(x, id, exit_id);
    rc = rc != 0 ? rc : activate(x, id, b->life_ms);
    return rc != 0 ? rc : finish(x, "device_added", id);
}

static int find_own(struct fsm_ctx *x, struct blob name, char ret_id[UUID_TEXT_MAX])
{
    const struct wireguard_owner owner = {x->person.id, x->person.reach};
    const int rc = wireguard_device_find(x->db, &owner, name, ret_id);
    if (rc == 0) {
        return fsm_refuse(
            x, -ERR_NOT_FOUND, WHY_NEW(wireguard_device_not_found),
            "you have no WireGuard device with this name: see `rap device wireguard list`");
    }
    return rc < 0 ? rc : 0;
}

COMMAND(wireguard_renew, FOR_THEMSELF, WIDENS, .about_people = true,
        .asked = {ASKED(wireguard_renew, device, renew, AT_TEXT(device, ), TIME(life_ms, "for"))});

int fsm_wireguard_renew(struct fsm_ctx *x, const struct wireguard_renew *b)
{
    char id[UUID_TEXT_MAX];
    int rc = check_user(x, b->life_ms);
    rc = rc != 0 ? rc : find_own(x, b->device, id);
    rc = rc != 0 ? rc : activate(x, id, b->life_ms);
    return rc != 0 ? rc : finish(x, "device_renewed", id);
}

COMMAND(wireguard_remove, FOR_THEMSELF, NARROWS, TAKES_AWAY, .about_people = true,
        .asked = {ASKED(wireguard_remove, device, remove, AT_TEXT(device, ))});

int fsm_wireguard_remove(struct fsm_ctx *x, const struct wireguard_remove *b)
{
    char id[UUID_TEXT_MAX];
    int rc = find_own(x, b->device, id);
    if (rc == 0) {
        rc = fsm_devices_revoke(x, fsm_select(x->db, "SELECT ? AS id", id), "device_revoked");
    }
    return rc != 0 ? rc : finish(x, "device_revoked", id);
}
