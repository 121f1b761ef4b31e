/* The members of a gateway: how nodes found, join and leave one, and when its settings follow their reports. */
#include "authority/nouns/identity/wireguard/wireguard_group.h"

#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/node_config/told.h"
#include "authority/state/command.h"
#include "wire/messages/vpn_msg.h"

/* clang-format off */
#define SETTINGS(t) t ".endpoint, " t ".public_key, " t ".device_network, " t ".device_base, " t ".service_network"
#define SETTING_COLUMNS "endpoint, public_key, device_network, device_base, service_network"
/* SQL: the first setting in which the report p differs from gateway w, or NULL. */
#define DIFFERENT_SETTING                                                                          \
    "CASE WHEN p.public_key <> w.public_key THEN 'public_key' WHEN p.endpoint <> w.endpoint THEN"  \
    " 'endpoint' WHEN p.device_network <> w.device_network THEN 'device_network' WHEN"             \
    " p.service_network <> w.service_network THEN 'service_network' END"
/* An earlier release assigns its own service addresses, and derives its delegated keys from the shared secret. */
#define DIFFERENCE                                                                                 \
    "coalesce(" DIFFERENT_SETTING ", iif(p.supports_groups IS NULL AND EXISTS (SELECT 1 FROM"      \
    " wireguard_members o WHERE o.gateway_id = p.gateway_id AND o.node_id <> p.node_id), 'release', NULL))"
#define MEMBER_AND_GATEWAY "wireguard_members p JOIN wireguard_gateways w ON w.node_id = p.gateway_id"
#define HAS_TWIN                                                                                   \
    "EXISTS (SELECT 1 FROM wireguard_gateways t WHERE (t.public_key, t.endpoint) = (p.public_key, p.endpoint))"
/* clang-format on */

int gateway_served_by(struct db *db, const char *node_id, char ret_id[UUID_TEXT_MAX])
{
    return fsm_one_text(fsm_select(db,
                                   "SELECT gateway_id FROM wireguard_members WHERE node_id = ? AND"
                                   " gateway_id IS NOT NULL AND difference IS NULL",
                                   node_id),
                        ret_id, UUID_TEXT_MAX);
}

int gateway_exists(struct db *db, const char *id)
{
    int64_t level = 0;
    const int rc = db_version(db, &level);
    if (rc != 0 || level < LEVEL_GATEWAY_GROUPS) {
        return rc;
    }
    return fsm_exists(fsm_select(db, "SELECT 1 FROM wireguard_gateways WHERE node_id = ?", id));
}

/* "" if the node is in no gateway. Returns 0 or an error. */
static int gateway_of(struct fsm_ctx *x, const char *node_id, char ret_id[UUID_TEXT_MAX])
{
    const int rc = fsm_one_text(
        fsm_select(x->db,
                   "SELECT coalesce(gateway_id, '') FROM wireguard_members WHERE node_id = ?",
                   node_id),
        ret_id, UUID_TEXT_MAX);
    if (rc < 0) {
        return rc;
    }
    return 0;
}

struct gateway_row {
    const char *id;
    char name[NAME_MAX_BYTES + 1];
    int64_t members;
};

static int load_gateway(struct fsm_ctx *x, const char *id, struct gateway_row *ret)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT " SQL_GATEWAY_NAME("w") " AS name, (SELECT count(*) FROM wireguard_members WHERE"
                                        " gateway_id = ?1) AS members FROM wireguard_gateways w"
                                        " WHERE w.node_id = ?1",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        *ret = (struct gateway_row){.id = id, .members = db_col_int(st, "members")};
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "name")));
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc != 1) {
        return -ERR_CORRUPT;
    }
    return 0;
}

/* The subject is the node. */
static int audit_member(struct fsm_ctx *x, const char *event, const char *node_id)
{
    struct fsm_json j;
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT w.node_id, " SQL_GATEWAY_NAME("w") " AS name, p.difference FROM " MEMBER_AND_GATEWAY
                                                   " WHERE p.node_id = ?",
        node_id);
    fsm_json_begin(&j);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "gateway_id", db_col_text(st, "node_id"));
        fsm_json_text(&j, "gateway", db_col_text(st, "name"));
    }
    if (rc == 1 && !db_col_is_null(st, "difference")) {
        fsm_json_text(&j, "difference", db_col_text(st, "difference"));
    }
    db_done(st);
    if (rc == 1) {
        const struct fsm_audit a = {.event = event, .subject_type = "node", .subject_id = node_id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    }
    fsm_json_fini(&j);
    return rc;
}

static int audit_settings(struct fsm_ctx *x, const char *node_id)
{
    char endpoint[WIREGUARD_ENDPOINT_MAX_BYTES + 1];
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT endpoint FROM wireguard_members WHERE node_id = ?", node_id),
        endpoint, sizeof endpoint);
    if (rc < 0) {
        return rc;
    }
    return fsm_audit_simple(x, "wireguard_gateway_changed", "node", node_id, "endpoint",
                            blob_str(endpoint));
}

/* Runs the function for the column `id` of each row. Takes over the statement. */
static int for_each_id(struct fsm_ctx *x, struct db_stmt *ids,
                       int (*apply)(struct fsm_ctx *x, const char *id))
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = apply(x, all.id[i]);
    }
    node_ids_fini(&all);
    return rc;
}

/* The node's delegations stay, because they identify the device in a session that is reported later. SQL_DEVICE_AT_MEMBER ignores
 * them from now on. */
static int end_device_leases(struct fsm_ctx *x, const char *node_id, const char *reason)
{
    return fsm_leases_end(
        x,
        fsm_select(x->db,
                   "SELECT l.id FROM service_channel_leases l JOIN admin_devices d ON d.id ="
                   " l.device_id WHERE l.entry_node_id = ? AND d.gateway_node_id IS NOT NULL"
                   " ORDER BY l.id",
                   node_id),
        reason);
}

/* --- founding a gateway --- */

/* The id of a node that has left its own gateway is still in use. */
static int choose_gateway_id(struct fsm_ctx *x, const char *node_id, char ret_id[UUID_TEXT_MAX])
{
    char seed[UUID_TEXT_MAX + 24];
    uint8_t hash[PKI_HASH_BYTES];
    struct uuid id;
    int rc;
    text_copy(ret_id, UUID_TEXT_MAX, blob_str(node_id));
    while ((rc = gateway_exists(x->db, ret_id)) == 1) {
        (void)snprintf(seed, sizeof seed, "%s %llu", ret_id, (unsigned long long)x->index);
        pki_sha256(blob_str(seed), hash);
        memcpy(id.b, hash, sizeof id.b);
        id.b[6] = (uint8_t)((id.b[6] & 0x0f) | 0x80); /* version 8 of RFC 9562 */
        id.b[8] = (uint8_t)((id.b[8] & 0x3f) | 0x80);
        uuid_format(&id, ret_id);
    }
    return rc;
}

static int set_gateway(struct fsm_ctx *x, const char *node_id, const char *gateway_id)
{
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE wireguard_members SET gateway_id = ?2, difference = NULL WHERE node_id = ?1",
        node_id);
    db_bind_text(st, gateway_id);
    return db_run(st);
}

/* A name that another gateway has gets the end of the id as a suffix. */
static int found_gateway(struct fsm_ctx *x, const char *node_id)
{
    char id[UUID_TEXT_MAX];
    int rc = choose_gateway_id(x, node_id, id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO wireguard_gateways (node_id, cluster_id, " SETTING_COLUMNS ", last_host,"
        " supports_exits, endpoint_addresses, name) SELECT ?2, p.cluster_id, " SETTINGS(
            "p") ", 0, p.supports_exits, p.endpoint_addresses, CASE WHEN n.name IN (SELECT name"
                 " FROM wireguard_gateways) THEN substr(n.name, 1, 56) || '-' || substr(?2, -6)"
                 " WHEN ?2 <> ?1 THEN n.name END FROM wireguard_members p JOIN nodes n ON n.id ="
                 " p.node_id WHERE p.node_id = ?1 AND NOT " HAS_TWIN,
        node_id);
    db_bind_text(st, id);
    if ((rc = db_run(st)) != 0 || db_changes(x->db) == 0 ||
        (rc = set_gateway(x, node_id, id)) != 0) {
        return rc;
    }
    return audit_settings(x, node_id);
}

/* A node with the key and endpoint of a gateway is meant to join it. Users must not add devices to that node in the meantime. */
static int found_missing_gateways(struct fsm_ctx *x)
{
    return for_each_id(x,
                       db_prepare(x->db, "SELECT node_id AS id FROM wireguard_members p WHERE"
                                         " gateway_id IS NULL AND NOT " HAS_TWIN " ORDER BY 1"),
                       found_gateway);
}

/* --- following the reports --- */

/* The gateway takes the member's settings only if all members have reported them, so one member cannot redirect the devices. */
static int adopt_settings(struct fsm_ctx *x, const char *gateway_id, const char *node_id)
{
    struct db_stmt *st = fsm_select(
        x->db,
        /* clang-format off */
        "UPDATE wireguard_gateways AS w SET (" SETTING_COLUMNS ") = (" SETTINGS("p") ") FROM"
        " wireguard_members p WHERE w.node_id = ?1 AND p.node_id = ?2 AND (" SETTINGS("w") ") <> ("
        SETTINGS("p") ") AND NOT EXISTS (SELECT 1 FROM wireguard_members o WHERE o.gateway_id = ?1"
        " AND (" SETTINGS("o") ") <> (" SETTINGS("p") "))",
        /* clang-format on */
        gateway_id);
    db_bind_text(st, node_id);
    int rc = db_run(st);
    if (rc != 0 || db_changes(x->db) == 0 ||
        (rc = fsm_gateway_trim_addresses(x, gateway_id)) != 0) {
        return rc;
    }
    return audit_settings(x, node_id);
}

static int update_difference(struct fsm_ctx *x, const char *node_id)
{
    char gateway_id[UUID_TEXT_MAX];
    int rc = db_run(fsm_select(x->db,
                               "UPDATE wireguard_members AS p SET difference = " DIFFERENCE
                               " FROM wireguard_gateways w WHERE w.node_id = p.gateway_id AND"
                               " p.node_id = ?",
                               node_id));
    if (rc != 0 || (rc = gateway_served_by(x->db, node_id, gateway_id)) < 0) {
        return rc;
    }
    if (rc == 1) {
        return audit_member(x, "wireguard_member_resumed", node_id);
    }
    if ((rc = audit_member(x, "wireguard_member_suspended", node_id)) != 0) {
        return rc;
    }
    return end_device_leases(x, node_id, "gateway_member_suspended");
}

static int adopt_support_and_addresses(struct fsm_ctx *x, const char *node_id)
{
    return db_run(fsm_select(
        x->db,
        "UPDATE wireguard_gateways AS w SET (supports_exits, endpoint_addresses) ="
        " (p.supports_exits, p.endpoint_addresses) FROM wireguard_members p WHERE p.node_id = ? AND"
        " w.node_id = p.gateway_id AND p.difference IS NULL AND (w.supports_exits,"
        " w.endpoint_addresses) IS NOT (p.supports_exits, p.endpoint_addresses)",
        node_id));
}

/* Call after the members or their reports have changed. node_id is a member, and the one that has reported if any has. */
static int reconcile(struct fsm_ctx *x, const char *gateway_id, const char *node_id)
{
    int rc = adopt_settings(x, gateway_id, node_id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *changed = fsm_select(x->db,
                                         "SELECT p.node_id AS id FROM " MEMBER_AND_GATEWAY
                                         " WHERE w.node_id = ? AND p.difference IS NOT " DIFFERENCE
                                         " ORDER BY 1",
                                         gateway_id);
    if ((rc = for_each_id(x, changed, update_difference)) != 0 ||
        (rc = adopt_support_and_addresses(x, node_id)) != 0) {
        return rc;
    }
    return found_missing_gateways(x);
}

static int store_report(struct fsm_ctx *x, const char *node_id, const struct wireguard_report *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network devices;
    char key[WIREGUARD_KEY_TEXT_BYTES + 1];
    CHECK(vpn_subnet_parse(b->device_network, &devices, &em) == 0);
    wireguard_key_format(b->public_key.data, key);
#define REPORTED_COLUMNS "(" SETTING_COLUMNS ", supports_exits, endpoint_addresses, supports_groups)"
#define REPORTED_VALUES "?3, ?4, ?5, ?6, ?7, nullif(?8, 0), nullif(?9, x''), nullif(?10, 0)"
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO wireguard_members (node_id, cluster_id, " SETTING_COLUMNS ", supports_exits,"
        " endpoint_addresses, supports_groups) VALUES (?1, ?2, " REPORTED_VALUES ") ON CONFLICT"
        " (node_id) DO UPDATE SET " REPORTED_COLUMNS " = (" REPORTED_VALUES
        ") WHERE " REPORTED_COLUMNS " IS NOT (" REPORTED_VALUES ")",
        node_id);
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, b->endpoint);
    db_bind_text(st, key);
    db_bind_opt(st, b->device_network);
    db_bind_int(st, devices.base);
    db_bind_opt(st, b->service_network);
    db_bind_int(st, b->supports_exits);
    db_bind_blob(st, b->endpoint_addresses);
    db_bind_int(st, b->supports_groups);
    return db_run(st);
}

int fsm_gateway_store_member(struct fsm_ctx *x, const char *node_id,
                             const struct wireguard_report *report)
{
    char gateway_id[UUID_TEXT_MAX];
    int rc = store_report(x, node_id, report);
    if (rc != 0 || db_changes(x->db) == 0 || (rc = gateway_of(x, node_id, gateway_id)) != 0) {
        return rc;
    }
    return gateway_id[0] == '\0' ? found_gateway(x, node_id) : reconcile(x, gateway_id, node_id);
}

/* --- leaving --- */

static int delete_gateway(struct fsm_ctx *x, const char *id, enum object_event event,
                          const char *reason)
{
    struct db_stmt *devices = fsm_select(
        x->db, "SELECT id FROM admin_devices WHERE gateway_node_id = ? ORDER BY id", id);
    int rc = event == OBJECT_DELETED ? fsm_objects_delete(x, OBJECT_DEVICE, devices, reason)
                                     : fsm_devices_revoke(x, devices, reason);
    if (rc != 0 || (rc = fsm_gateway_delete_addresses(x, id)) != 0) {
        return rc;
    }
    return db_run(fsm_select(x->db, "DELETE FROM wireguard_gateways WHERE node_id = ?", id));
}

/* Takes the node out of a gateway that has other members. The caller then calls reconcile_rest. */
static int detach(struct fsm_ctx *x, const char *node_id, const char *reason)
{
    int rc;
    if ((rc = audit_member(x, "wireguard_member_removed", node_id)) != 0 ||
        (rc = end_device_leases(x, node_id, reason)) != 0 ||
        (rc = set_gateway(x, node_id, NULL)) != 0) {
        return rc;
    }
    return db_run(fsm_select(x->db,
                             "UPDATE wireguard_gateways SET name = (SELECT name FROM nodes WHERE id"
                             " = ?1) WHERE node_id = ?1 AND name IS NULL",
                             node_id));
}

static int reconcile_rest(struct fsm_ctx *x, const char *gateway_id)
{
    char first[UUID_TEXT_MAX];
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT min(node_id) FROM wireguard_members WHERE gateway_id = ?",
                   gateway_id),
        first, sizeof first);
    if (rc < 0) {
        return rc;
    }
    return reconcile(x, gateway_id, first);
}

static int delete_report(struct fsm_ctx *x, const char *node_id)
{
    return db_run(fsm_select(x->db, "DELETE FROM wireguard_members WHERE node_id = ?", node_id));
}

/* A member stays in its gateway, so that the role can be enabled again. */
int fsm_gateway_role_lost(struct fsm_ctx *x, const char *node_id, const char *reason)
{
    char gateway_id[UUID_TEXT_MAX];
    const int rc = gateway_of(x, node_id, gateway_id);
    if (rc != 0) {
        return rc;
    }
    return gateway_id[0] == '\0' ? delete_report(x, node_id)
                                 : end_device_leases(x, node_id, reason);
}

int fsm_gateway_forget_node(struct fsm_ctx *x, const char *node_id, enum object_event event,
                            const char *reason)
{
    char id[UUID_TEXT_MAX];
    struct gateway_row gateway;
    int rc = gateway_of(x, node_id, id);
    if (rc != 0) {
        return rc;
    }
    if (id[0] == '\0') {
        return delete_report(x, node_id);
    }
    if ((rc = load_gateway(x, id, &gateway)) != 0) {
        return rc;
    }
    const bool is_last = gateway.members == 1;
    rc = is_last ? delete_gateway(x, id, event, reason) : detach(x, node_id, reason);
    if (rc != 0 || (rc = delete_report(x, node_id)) != 0) {
        return rc;
    }
    return is_last ? found_missing_gateways(x) : reconcile_rest(x, id);
}

int fsm_gateway_remove_member(struct fsm_ctx *x, const char *gateway_id,
                              const struct fsm_node *node)
{
    char current[UUID_TEXT_MAX];
    struct gateway_row gateway;
    int rc;
    if ((rc = load_gateway(x, gateway_id, &gateway)) != 0 ||
        (rc = gateway_of(x, node->id, current)) != 0) {
        return rc;
    }
    if (strcmp(current, gateway_id) != 0) {
        return fsm_refuse(x, -ERR_DECIDED, WHY_NEW(wireguard_not_a_member),
                          "node %s is not a member of gateway %s", node->name, gateway.name);
    }
    if (gateway.members == 1) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(wireguard_last_member),
                          "node %s is the last member of gateway %s; add another member first, or "
                          "run `rap node role remove %s " WIREGUARD_ROLE "` to stop the gateway",
                          node->name, gateway.name, node->name);
    }
    /* Without its report, the node founds no gateway until it runs with the role and reports again. */
    if ((rc = detach(x, node->id, "gateway_member_removed")) != 0 ||
        (rc = delete_report(x, node->id)) != 0) {
        return rc;
    }
    return reconcile_rest(x, gateway_id);
}

/* --- joining --- */

static int refuse_difference(struct fsm_ctx *x, struct db_stmt *row,
                             const struct gateway_row *gateway, const struct fsm_node *node)
{
    static const struct {
        const char *column, *of_gateway, *noun, *remedy;
    } settings[] = {{"public_key", "gateway_key", "public key", "copy wireguard.key from a member"},
                    {"endpoint", "gateway_endpoint", "endpoint", "change `wireguard` in rap.yaml"},
                    {"device_network", "gateway_devices", "device network",
                     "change `wireguard-devices` in rap.yaml"},
                    {"service_network", "gateway_services", "service network",
                     "change `wireguard-services` in rap.yaml"}};
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        const char *own = db_col_text(row, settings[i].column);
        const char *wanted = db_col_text(row, settings[i].of_gateway);
        if (strcmp(own, wanted) != 0) {
            return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(wireguard_member_differs),
                              "node %s has the %s %.64s, but gateway %s has %.64s; %s, and restart "
                              "the node",
                              node->name, settings[i].noun, own, gateway->name, wanted,
                              settings[i].remedy);
        }
    }
    return 0;
}

static int judge_candidate(struct fsm_ctx *x, struct db_stmt *row,
                           const struct gateway_row *gateway, const struct fsm_node *node)
{
    if (strcmp(db_col_text(row, "gateway_id"), gateway->id) == 0) {
        return fsm_refuse(x, -ERR_DECIDED, WHY_NEW(wireguard_already_a_member),
                          "node %s is already a member of gateway %s", node->name, gateway->name);
    }
    if (db_col_int(row, "has_role") == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(wireguard_member_lacks_role),
                          "node %s does not have the role " WIREGUARD_ROLE "; run `rap node role "
                          "add %s " WIREGUARD_ROLE "` first",
                          node->name, node->name);
    }
    if (db_col_is_null(row, "public_key")) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(wireguard_member_unreported),
                          "node %s has not reported its WireGuard settings yet; try again in a few "
                          "seconds, or run `rap doctor` on that node",
                          node->name);
    }
    if (!db_col_is_null(row, "outdated")) {
        return fsm_refuse(x, -ERR_UNSUPPORTED, WHY_NEW(wireguard_member_outdated),
                          "node %s runs a release that cannot share a gateway; upgrade it first",
                          db_col_text(row, "outdated"));
    }
    const int rc = refuse_difference(x, row, gateway, node);
    if (rc != 0 || db_col_int(row, "is_in_use") == 0) {
        return rc;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(wireguard_member_in_use),
                      "node %s belongs to another gateway, which has devices or other members; "
                      "revoke those devices, or remove the node from that gateway first",
                      node->name);
}

static int check_candidate(struct fsm_ctx *x, const struct gateway_row *gateway,
                           const struct fsm_node *node)
{
    /* clang-format off */
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT p.gateway_id, " SETTINGS("p") ", w.public_key AS gateway_key, w.endpoint AS"
        " gateway_endpoint, w.device_network AS gateway_devices, w.service_network AS"
        " gateway_services, " SQL_IS_GATEWAY("?2") " AS has_role, (SELECT min(n.name) FROM"
        " wireguard_members o JOIN nodes n ON n.id = o.node_id WHERE (o.gateway_id = ?1 OR"
        " o.node_id = ?2) AND o.supports_groups IS NULL) AS outdated, EXISTS (SELECT 1 FROM"
        " admin_devices WHERE gateway_node_id = p.gateway_id AND trust_state <> 'revoked' UNION ALL"
        " SELECT 1 FROM wireguard_members WHERE gateway_id = p.gateway_id AND node_id <> ?2) AS"
        " is_in_use FROM wireguard_gateways w LEFT JOIN wireguard_members p ON p.node_id = ?2 WHERE"
        " w.node_id = ?1",
        gateway->id);
    /* clang-format on */
    db_bind_text(st, node->id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = judge_candidate(x, st, gateway, node);
    }
    db_done(st);
    if (rc != 0 || gateway->members < WIREGUARD_MEMBERS_MAX) {
        return rc;
    }
    return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(wireguard_member_limit_reached),
                      "gateway %s has reached the limit of %d members; remove one first",
                      gateway->name, WIREGUARD_MEMBERS_MAX);
}

int fsm_gateway_add_member(struct fsm_ctx *x, const char *gateway_id, const struct fsm_node *node)
{
    char own_id[UUID_TEXT_MAX];
    struct gateway_row gateway;
    int rc;
    if ((rc = load_gateway(x, gateway_id, &gateway)) != 0 ||
        (rc = check_candidate(x, &gateway, node)) != 0 ||
        (rc = gateway_of(x, node->id, own_id)) != 0) {
        return rc;
    }
    /* The node's own gateway has no other member, and its devices are revoked. */
    if (own_id[0] != '\0' &&
        ((rc = end_device_leases(x, node->id, "gateway_member_removed")) != 0 ||
         (rc = delete_gateway(x, own_id, OBJECT_REVOKED, "gateway_member_removed")) != 0)) {
        return rc;
    }
    if ((rc = set_gateway(x, node->id, gateway_id)) != 0) {
        return rc;
    }
    return audit_member(x, "wireguard_member_added", node->id);
}

/* --- the upgrade --- */

static int move_delegation(struct fsm_ctx *x, const char *device_id)
{
    const int rc = db_run(fsm_select(
        x->db,
        "INSERT INTO wireguard_delegations (node_id, device_id, cluster_id, public_key) SELECT"
        " gateway_node_id, id, cluster_id, delegated_key FROM admin_devices WHERE id = ? AND"
        " gateway_node_id IN (SELECT node_id FROM wireguard_gateways)",
        device_id));
    if (rc != 0) {
        return rc;
    }
    return db_run(
        fsm_select(x->db, "UPDATE admin_devices SET delegated_key = NULL WHERE id = ?", device_id));
}

int fsm_gateway_groups_upgrade(struct fsm_ctx *x)
{
    int rc = fsm_each(
        x, db_prepare(x->db, "SELECT node_id AS id FROM wireguard_gateways ORDER BY 1"),
        "INSERT INTO wireguard_members (node_id, gateway_id, cluster_id, " SETTING_COLUMNS
        ", supports_exits, endpoint_addresses) SELECT node_id, node_id, "
        "cluster_id, " SETTING_COLUMNS
        ", supports_exits, endpoint_addresses FROM wireguard_gateways WHERE node_id = ?");
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *devices = db_prepare(
        x->db, "SELECT id FROM admin_devices WHERE delegated_key IS NOT NULL ORDER BY id");
    if ((rc = for_each_id(x, devices, move_delegation)) != 0) {
        return rc;
    }
    return fsm_tell_wireguard_gateways(x);
}
