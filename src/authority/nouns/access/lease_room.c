/* How many leases nodes can be told: those that begin at one of two nodes, or end there. */
#include "authority/nouns/identity/device.h"
#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/lease_terms.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/state/settled_time.h"
#include "wire/split_dns.h"
#include "wire/messages/access_msg.h"

/* Of an encoded config_lease, without the names in it. */
#define LEASE_FIXED_BYTES 250

/* SQL: resource o is served by the same node or pool as resource r. */
#define SAME_NODES_ "(o.node_id = r.node_id OR o.egress_pool_id = r.egress_pool_id)"
#define BY_RESOURCES_ \
    "FROM organization_resources r CROSS JOIN organization_resources o ON " SAME_NODES_ " WHERE r.id = ?2"
#define BY_LEASES_                                                                          \
    "FROM organization_resources r CROSS JOIN service_channel_leases k CROSS JOIN"          \
    " organization_resources o ON o.id = k.resource_id AND +" SAME_NODES_ " WHERE r.id = ?2"
/* SQL: 1 if the cluster has fewer leases than that node or pool has resources; otherwise NULL. */
#define FEWER_LEASES_ \
    "(SELECT 1 " BY_RESOURCES_ " LIMIT 1 OFFSET (SELECT count(*) FROM service_channel_leases))"
/* SQL: lease l enters at node ?1, or ends at a node that serves resource ?2. A node can serve thousands of resources, and a cluster
 * can have thousands of leases, so the condition reads whichever list is shorter. */
#define OF_THESE_NODES_                                                                        \
    "(l.entry_node_id = ?1 OR l.resource_id IN (SELECT o.id " BY_RESOURCES_ " AND " FEWER_LEASES_ \
    " IS NULL UNION ALL SELECT o.id " BY_LEASES_ " AND " FEWER_LEASES_ " IS NOT NULL))"
#define ORGANIZATION_ "(SELECT organization_id FROM organization_resources WHERE id = ?2)"
/* A session is told of within seconds. */
#define UNUSED_AFTER_MS 60000
#define ROOM_STEP 16

/* What nobody uses makes room, the ones first that would end first; who needs one again gets it again. Last comes what was used a
 * moment ago, for it may be in use again before that is told, and what waits for an approval.
 * spare_others keeps the access requests and approved leases of other organizations, which a client cannot simply get again. */
static int make_room(struct fsm_ctx *x, const char *entry, const char *resource, bool spare_others)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT l.id FROM service_channel_leases l WHERE " OF_THESE_NODES_
               " AND l.issued_at < ?3 AND l.id NOT IN (SELECT lease_id FROM access_sessions WHERE"
               " closed_at IS NULL) AND NOT (?5 AND l.organization_id <> " ORGANIZATION_ " AND"
               " (l.status = 'pending' OR l.approved_by_user_id IS NOT NULL))"
               " ORDER BY l.status = 'pending' OR l.id IN (SELECT lease_id FROM"
               " access_sessions WHERE closed_at >= ?3), l.expires_at, l.id LIMIT ?4");
    db_bind_text(st, entry);
    db_bind_text(st, resource);
    db_bind_int(st, x->now_ms - UNUSED_AFTER_MS);
    db_bind_int(st, ROOM_STEP);
    db_bind_int(st, spare_others);
    return fsm_leases_end(x, st, "unused");
}

/* What begins or ends there already. */
struct leases_there {
    int64_t count, bytes;
};

/* As whom they are let in: what several grants say, or the lease's own. */
#define LOGINS_BYTES                                                                          \
    "CASE WHEN r.protocol = 'ssh' THEN max(?3, coalesce((SELECT length(ssh_logins) FROM"       \
    " access_grants WHERE id = l.grant_id), 0)) ELSE 0 END"
#define RULES_BYTES \
    "coalesce((SELECT length(access_rules) FROM access_grants WHERE id = l.grant_id), 0)"
/* From level 31, the lease's terms have both. A configuration omits long lists of grants if it has no room for them. */
#define TERMS_BYTES "max(iif(r.protocol = 'ssh', ?3, 0), min(coalesce(length(l.terms), 0), 1024))"
_Static_assert(GRANT_RULES_MAX_BYTES == 1024, "TERMS_BYTES must cover the rules of one grant");
/* An administrator can add DNS settings to a subnet at any time, so their room is reserved. */
#define DNS_BYTES "CASE WHEN r.protocol = 'network' AND l.entry_node_id = ?1 THEN 570 ELSE 0 END"
_Static_assert(SPLIT_DNS_LEASE_MAX_BYTES + 8 <= 570, "DNS_BYTES must cover both fields");
/* The same holds for an IPv6 prefix, from level 31. */
#define IPV6_BYTES "CASE WHEN r.protocol = 'network' AND l.entry_node_id = ?1 THEN 46 ELSE 0 END"
_Static_assert(IP6_PREFIX_TEXT_MAX + 2 <= 46, "IPV6_BYTES must cover the prefix");
/* The same holds for the address ranges of a delegated pool. */
#define TARGETS_BYTES "CASE WHEN r.self_service THEN 330 ELSE 0 END"
_Static_assert(POOL_TARGETS_MAX_BYTES + 8 <= 330, "TARGETS_BYTES must cover the ranges");
#define IDENTITY_BYTES "CASE WHEN r.identity THEN 440 ELSE 0 END"
_Static_assert(LEASE_IDENTITY_MAX + 8 <= 440, "IDENTITY_BYTES must cover the user and the teams");
#define KUBERNETES_BYTES "CASE WHEN r.has_roles AND r.protocol = 'kubernetes' THEN 170 ELSE 0 END"
_Static_assert(IDENTITY_USER_MAX_BYTES + 32 <= 170, "KUBERNETES_BYTES must cover the user");
#define RESOURCE_BYTES " + " DNS_BYTES " + " TARGETS_BYTES " + " IDENTITY_BYTES
#define THERE_(logins)                                                                        \
    "SELECT count(*) AS n, coalesce(sum(" logins " + 2 * length(CAST(r.name AS BLOB))"         \
    " + length(CAST(r.organization_id AS BLOB))"                                               \
    " + length(CAST(coalesce(r.target_ref, '') AS BLOB))"                                      \
    " + length(CAST(coalesce(r.credential_ref, '') AS BLOB))), 0) AS named"                    \
    " FROM service_channel_leases l LEFT JOIN organization_resources r"                        \
    " ON r.id = l.resource_id WHERE " OF_THESE_NODES_

#define LISTED_KEY_BYTES 34 /* a revoked or disabled key in a configuration */
_Static_assert(WIREGUARD_CONFIG_MAX_BYTES < LEASES_BYTES_MAX,
               "a gateway must keep room for leases");

/* A WireGuard gateway's devices and services use the room that is reserved for revoked and disabled keys. As those keys fill their
 * room, the devices and services count against the room for leases. */
static int add_gateway_bytes(struct fsm_ctx *x, const char *entry, const char *resource,
                             int64_t *bytes)
{
    int64_t keys = 0;
    if (x->v->level < LEVEL_30 || *bytes <= LEASES_BYTES_MAX - WIREGUARD_CONFIG_MAX_BYTES) {
        return 0;
    }
#define LISTED_KEYS_AT(gateways)                                                                  \
    "SELECT min(?3, (SELECT count(*) FROM banned_keys)) + (SELECT count(*) FROM"                  \
    " cluster_memberships WHERE membership_status = 'disabled') FROM " gateways " w,"             \
    " organization_resources r WHERE r.id = ?2 AND (w.node_id IN (?1, r.node_id) OR w.node_id"    \
    " IN (SELECT node_id FROM egress_pool_members WHERE pool_id = r.egress_pool_id)) LIMIT 1"
    struct db_stmt *st = fsm_select(x->db,
                                    x->v->level < LEVEL_GATEWAY_GROUPS
                                        ? LISTED_KEYS_AT("wireguard_gateways")
                                        : LISTED_KEYS_AT("wireguard_members"),
                                    entry);
    db_bind_text(st, resource);
    db_bind_int(st, REVOKED_TOLD_MAX);
    const int rc = fsm_one_int(st, &keys);
    const int64_t unused = (REVOKED_TOLD_MAX + DISABLED_TOLD_MAX - keys) * LISTED_KEY_BYTES;
    if (rc == 1 && unused < WIREGUARD_CONFIG_MAX_BYTES) {
        *bytes += WIREGUARD_CONFIG_MAX_BYTES - unused;
    }
    return rc < 0 ? rc : 0;
}

static int look_there(struct fsm_ctx *x, const char *entry, const char *resource,
                      struct leases_there *ret)
{
    struct db_stmt *st = db_prepare(
        x->db, x->v->level >= LEVEL_31
                   ? THERE_(TERMS_BYTES " + " IPV6_BYTES " + " KUBERNETES_BYTES RESOURCE_BYTES)
               : x->v->level >= LEVEL_30 ? THERE_(LOGINS_BYTES " + " RULES_BYTES RESOURCE_BYTES)
               : x->v->level >= LEVEL_29 ? THERE_(LOGINS_BYTES)
                                         : THERE_("0 * ?3"));
    db_bind_text(st, entry);
    db_bind_text(st, resource);
    db_bind_int(st, SSH_LOGINS_OF_ALL);
    int rc = db_step(st);
    if (rc == 1) {
        ret->count = db_col_int(st, "n");
        ret->bytes = db_col_int(st, "named") + ret->count * LEASE_FIXED_BYTES;
    }
    db_done(st);
    return rc < 0 ? rc : add_gateway_bytes(x, entry, resource, &ret->bytes);
}

static bool is_full(const struct leases_there *there)
{
    return there->count >= LEASES_OF_NODE_MAX || there->bytes > LEASES_BYTES_MAX;
}

/* --- the quota of an organization, which applies only while the nodes are full --- */

static int check_quota(struct fsm_ctx *x, const char *entry, const char *resource)
{
    int64_t count = 0;
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT count(*) FROM service_channel_leases l WHERE " OF_THESE_NODES_
        " AND l.organization_id <> '' AND l.organization_id = " ORGANIZATION_,
        entry);
    db_bind_text(st, resource);
    const int rc = fsm_one_int(st, &count);
    if (rc < 0) {
        return rc;
    }
    if (count < ORGANIZATION_LEASES_MAX) {
        return 0;
    }
    return fsm_refuse(x, -ERR_BUSY, WHY_NEW(lease_quota_reached),
                      "the nodes of this resource have reached their limit of leases, and its "
                      "organization has reached its quota of %d leases and access requests on "
                      "these nodes: close sessions that are no longer needed",
                      ORGANIZATION_LEASES_MAX);
}

/* Ends at most `wanted` leases of the organization that exceeds its quota most: access requests first, open sessions last. */
static int end_leases_above_quota(struct fsm_ctx *x, const char *entry, const char *resource,
                                  int64_t wanted)
{
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    int64_t excess = 0;
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT l.organization_id, count(*) AS n FROM service_channel_leases l "
        "WHERE " OF_THESE_NODES_
        " AND l.organization_id <> '' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 1",
        entry);
    db_bind_text(st, resource);
    const int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(organization, sizeof organization, "%s", db_col_text(st, "organization_id"));
        excess = db_col_int(st, "n") - ORGANIZATION_LEASES_MAX;
    }
    db_done(st);
    if (excess <= 0) {
        return rc < 0 ? rc : 0;
    }
    st = fsm_select(
        x->db,
        "SELECT l.id FROM service_channel_leases l WHERE " OF_THESE_NODES_
        " AND l.organization_id = ?3 ORDER BY l.status <> 'pending', l.id IN (SELECT lease_id FROM"
        " access_sessions WHERE closed_at IS NULL), l.issued_at DESC, l.id LIMIT ?4",
        entry);
    db_bind_text(st, resource);
    db_bind_text(st, organization);
    db_bind_int(st, wanted < excess ? wanted : excess);
    return fsm_leases_end(x, st, "organization_quota");
}

/* Frees room without harm to other organizations if possible, and otherwise enforces the quota. Updates `there`. */
static int make_room_by_quota(struct fsm_ctx *x, const char *entry, const char *resource,
                              struct leases_there *there)
{
    int rc = make_room(x, entry, resource, true);
    if (rc == 0) {
        rc = look_there(x, entry, resource, there);
    }
    if (rc == 0 && is_full(there)) {
        rc = check_quota(x, entry, resource);
    }
    for (int64_t before = INT64_MAX; rc == 0 && is_full(there) && there->count < before;) {
        const int64_t surplus = there->count - LEASES_OF_NODE_MAX;
        before = there->count;
        rc = end_leases_above_quota(x, entry, resource, surplus >= 0 ? surplus + 1 : 1);
        if (rc == 0) {
            rc = look_there(x, entry, resource, there);
        }
    }
    return rc;
}

int fsm_lease_room(struct fsm_ctx *x, const char *entry, const char *resource)
{
    struct leases_there there = {0};
    bool now = x->v->level >= LEVEL_29;
    int rc = look_there(x, entry, resource, &there);
    if (rc == 0 && x->v->level >= LEVEL_30 && is_full(&there)) {
        rc = make_room_by_quota(x, entry, resource, &there);
    }
    if (rc == 0 && now && is_full(&there)) {
        rc = make_room(x, entry, resource, false);
        rc = rc != 0 ? rc : look_there(x, entry, resource, &there);
    }
    if (rc != 0) {
        return rc;
    }
    if (now && there.bytes > LEASES_BYTES_MAX) {
        return fsm_refuse(
            x, -ERR_BUSY, WHY(lease_size_limit_reached, (long long)there.count),
            "the nodes of this connection already have %lld leases, which fill their configuration "
            "to its size limit; run `rap lease list` and revoke unused leases",
            (long long)there.count);
    }
    return there.count >= LEASES_OF_NODE_MAX
               ? fsm_refuse(x, -ERR_BUSY, WHY(lease_limit_reached, LEASES_OF_NODE_MAX),
                            "the nodes of this connection have reached the limit of %d leases; run "
                            "`rap lease list` and revoke unused leases",
                            LEASES_OF_NODE_MAX)
               : 0;
}

#define DUE                                                                         \
    "SELECT EXISTS (SELECT 1 FROM service_channel_leases WHERE expires_at <= ?1)"    \
    " OR EXISTS (SELECT 1 FROM access_grants WHERE expires_at <= ?1)"                \
    " OR EXISTS (SELECT 1 FROM admin_login_codes WHERE expires_at <= ?1)"                        \
    " OR EXISTS (SELECT 1 FROM admin_devices WHERE " DEVICE_FORGOTTEN_32("?2") ")"              \
    " OR EXISTS (SELECT 1 FROM unix_account_uses WHERE idle_at <= ?1)"

bool leases_overdue(struct fsm *f, int64_t now_ms)
{
    int64_t settled_ms = 0;
    if (settled_time(f->db, fsm_level(f), now_ms, &settled_ms) != 0) {
        return false;
    }
    if (backlog_is_pending(f) || leases_outlast_grants(f->db, now_ms) ||
        confirmations_overdue(f, now_ms) || scim_overdue(f->db, now_ms) ||
        scim_has_due_deactivation(f) || device_logins_overdue(f->db, now_ms) ||
        accounts_teams_overdue(f->db, now_ms) || recordings_overdue(f, settled_ms) ||
        access_requests_overdue(f->db, now_ms, settled_ms)) {
        return true;
    }
    struct db_stmt *st = db_prepare(f->db, DUE);
    db_bind_int(st, now_ms);
    db_bind_int(st, settled_ms - SIGN_IN_KEPT_MS);
    return fsm_number(st) != 0;
}
