/* Nodes. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(node, COL("NAME", "name", TEXT) COL("MEMBER", "membership_status", STATE)
       COL("HEALTH", "health_status", STATE) COL("ROLES", "roles", LIST) COL("ADDRESS", "address", TEXT)
       COL("SEEN", "last_heartbeat_at", TIME, "when the leader last heard it; null: not since it leads, or "
       "a stale read elsewhere") COL("ID", "id", ID) WIDE("GROUP", "group_name", TEXT)
       WIDE("IDENTITY", "identity_state", STATE) WIDE("VERSION", "agent_version", TEXT)
       KEYS(TEXT, "fingerprint enrollment_status certificate_serial group_id")
       KEYS(LIST, "capabilities unverified_capabilities")
       KEYS(TIME, "certificate_not_before certificate_not_after certificate_expires_at joined_at "
       "last_seen_at") KEYS(DOC, "facts mesh") KEYS(FLAG, "authority test_telemetry")
       KEYS(DOCS, "links", "of one node alone: its overlay's links as its last heartbeat told this leader; "
       "never committed"))
ANSWER(node_count, COL("GROUP", "group_name", TEXT, "null: in none") COL("NODES", "nodes", NUMBER)
       COL("SILENT", "stale", NUMBER) COL("UNHEALTHY", "unhealthy", NUMBER) COL("DEGRADED", "degraded", NUMBER))
ANSWER(heartbeat, COL("RECEIVED", "received_at", TIME) COL("HEALTH", "health", STATE)
       COL("VERSION", "version", TEXT) COL("CONFIG", "config_version", NUMBER)
       COL("SENT", "observed_at", TIME) KEYS(TEXT, "node_id"))
ANSWER(ping, KEYS(TEXT, "node_id path via")
       KEYS(NUMBER, "sent received rtt_min_us rtt_median_us rtt_p99_us rtt_max_us bytes bytes_per_second")
       KEYS(NUMBER, "longest_gap_ms"))
ANSWER(service, COL("SERVICE", "service_type", TEXT) COL("STATE", "reported_state", STATE)
       COL("RUNS", "runtime_mode", TEXT, "built in, native or container") COL("WHY", "detail", TEXT))
ANSWER(node_mesh, KEYS(TEXT, "node_id node_name overlay synthetic kind region")
       KEYS(NUMBER, "bandwidth_mbps trust") KEYS(TIME, "updated_at"))

QUERY(node, list, nodes, AUDITOR, "/v1/nodes", "nodes of the cluster", .many = true, .fields = {PAGE,
    FILTER("group", "G", "only those in this group, or in one inside it"), NODE_FILTERS},
    .empty = "no nodes")

QUERY(node, count, node_counts, AUDITOR, "/v1/node-counts", "how many nodes there are, and how many are not well",
    .many = true, .answer = "node_count", .fields = {
    FILTER("group", "G", "only those in this group, or in one inside it"), NODE_FILTERS}, .empty = "no nodes")

QUERY(node, show, nodes, AUDITOR, "/v1/nodes/{id}", "one node, by name, id, or the end of its id",
    .fields = {ID("N")})

CALL(node, services, STALE, READ, AUDITOR, "GET", "/v1/nodes/{id}/services", 200,
    "what a node does for the cluster, and how that is", .many = true, .answer = "service", .fields = {ID("N")})

CHANGE(node, rename, NODE_RENAME, CLUSTER_ADMIN, "PATCH", "/v1/nodes/{id}", 200, "give a node another name",
    .fields = {ID("N"), WORD("name", "NAME", "")}, .done = "renamed")

CHANGE(node, revoke, NODE_REVOKE, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/revoke", 200,
    "ban a node's key for ever and cut its sessions", .fields = {ID("N"),
    NEED("reason", "TEXT", "why; kept in the audit"), FLAG("force", "even the seed of an open split")},
    .done = "revoked",
    .effect = "its key is banned for ever, its sessions are cut within seconds, its roles stop counting; to "
    "come back the host needs a new key and a new join")

CHANGE(node, remove, NODE_REMOVE, CLUSTER_ADMIN, "DELETE", "/v1/nodes/{id}", 200,
    "take a revoked node out of the lists", .fields = {ID("N")}, .done = "removed",
    .effect = "it leaves every list; its key stays banned and the audit keeps it")

HERE(node, ping, ACTION, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/ping", 200,
    "test the way from this node to another, and how long it takes", .answer = "ping", .fields = {ID("N"),
    OPTION("via", "RELAY", "go through this relay, whatever other way there is"),
    NUMBER("count", "N", "pings (default 1, at most 1000)"),
    NUMBER("size", "N", "bytes in each (default 64, at most 65536)"),
    NUMBER("bytes", "N", "then a transfer of N bytes (at most 1 GiB)"),
    TIME("pace", "T", "60 kB of them each T, to see a stream live on", .key = "pace_ms")},
    .details = "N answers when test traffic is on (`rap mesh set --synthetic on`). Names are known to "
    "authorities; elsewhere give the id, pool:NAME, resource:NAME, or route:ID of `rap route open`. --bytes "
    "sends that much after the pings and tells the rate and the longest gap.", .neutral = true)

CHANGE(node, disable, MEMBERSHIP_SET, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/disable", 200,
    "suspend a node's membership: it authorizes nothing until enabled", .fields = {ID("N"),
    NEED("reason", "TEXT", "why; kept in the audit"), FLAG("force", "even the seed of an open split")},
    .details = "Its sessions are cut, its roles stop counting, its heartbeats are refused; its key stays "
    "good. Authorities go on telling it that it is disabled.", .done = "disabled",
    .effect = "its sessions are cut, its roles stop counting, its heartbeats are refused, until `rap node "
    "enable`")

CHANGE(node, enable, MEMBERSHIP_SET, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/enable", 200,
    "give a disabled node its membership back", .fields = {ID("N"), REASON}, .done = "enabled")

CHANGE(node, update, NODE_UPDATE, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/telemetry", 200,
    "mark a node's telemetry as a test's", .command = "node telemetry", .fields = {ID("N"),
    SWITCH("test_telemetry", "", .required = true, .operand = true)}, .done = "noted")

CHANGE(node, group, GROUP_ASSIGN, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/group", 200,
    "put a node into a group, or into none", .answer = "membership", .fields = {ID("N"),
    OPTION("group", "GROUP", "absent: in none", .operand = true)}, .done = "moved")

CHANGE(node, verify, CAPABILITY_VERIFY, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/verify", 200,
    "vouch for a capability that a node reports", .fields = {ID("N"), WORD("capability", "CAPABILITY", ""),
    FLAG("withdraw", "it is only reported again")},
    .details = "What a node reports is the upper bound of what it may be asked to do; verifying says that "
    "somebody checked.", .done = "noted")

CHANGE(node, mesh, NODE_MESH_SET, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/mesh", 200,
    "what one node's overlay is like: on or off, size, place, trust", .answer = "node_mesh",
    .fields = {ID("N"), OPTION("overlay", "on|off|inherit", "inherit: as the cluster"),
    OPTION("synthetic", "on|off|inherit", "inherit: as the cluster"),
    OPTION("kind", "auto|thin|normal|core", "auto, thin, normal or core"),
    OPTION("region", "R", "where it is; none: not known"),
    NUMBER("bandwidth_mbps", "MBPS", "of its line, in Mbit/s; 0: not known", .option = "bandwidth"),
    NUMBER("trust", "N", "0 to 100 (first 100)")},
    .details = "What is not given stays. Kinds: auto (by its roles), thin (1-3 peers, relays for nobody), "
    "normal (3-5), core (8-20). Region, bandwidth and trust are inputs of the choice among relays.",
    .some = true, .done = "noted")

QUERY(node, heartbeats, heartbeats, AUDITOR, "/v1/nodes/{id}/heartbeats", "a node's last observations",
    .many = true, .answer = "heartbeat", .fields = {ID("N")}, .empty = "no observations yet")

EVENTS("capability_policy_automatic", "capability_policy_manual", "capability_unverified",
       "capability_verified", "certificate_revoked", "health_changed", "node_removed", "node_renamed",
       "node_revoked", "node_updated", "role_not_required", "role_required")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_NODE_H)
#define RAP_WIRE_NOUN_NODE_H

#include "wire/limits.h"
#include "wire/msg.h"

#define NODE_RENAME_FIELDS(X, T)                                   \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)
MSG_DECLARE(node_rename, NODE_RENAME_FIELDS)

/* The key is banned for ever; the node stays listed as revoked. */
#define NODE_REVOKE_FIELDS(X, T)                                   \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, reason, REASON_MAX_BYTES, MSG_REQUIRED)             \
    X(T, 3, FLAG, force, 0, 0) /* even the seed of an open split; from LEVEL_SPLITS on */
MSG_DECLARE(node_revoke, NODE_REVOKE_FIELDS)

/* Takes a revoked node out of every list; its key stays banned. */
#define NODE_REMOVE_FIELDS(X, T)                                   \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)
MSG_DECLARE(node_remove, NODE_REMOVE_FIELDS)

#define CERT_RENEW_FIELDS(X, T)                                    \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, BIN, cert, CMD_CERT_MAX, MSG_REQUIRED) /* cmd_cert; same public key */
MSG_DECLARE(cert_renew, CERT_RENEW_FIELDS)

#define NODE_HEALTH_FIELDS(X, T)                                   \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, health, 16, MSG_REQUIRED) /* healthy, unhealthy, stale */ \
    X(T, 3, STR, agent_version, 32, 0)                             \
    X(T, 4, I64, last_seen_ms, 0, 0)                               \
    X(T, 5, STR, address, ADDRESS_MAX_BYTES, 0)                    \
    X(T, 6, STR, facts, FACTS_MAX_BYTES, 0)                        \
    X(T, 7, LIST, capabilities, CAPABILITIES_MAX, 0)
MSG_DECLARE(node_health, NODE_HEALTH_FIELDS)

/* One node's whole row: whoever prepares the command also fills in what stays as it is. */
#define NODE_MESH_SET_FIELDS(X, T)                                       \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                                \
    X(T, 2, STR, overlay, 16, MSG_REQUIRED)   /* inherit, off, on */      \
    X(T, 3, STR, synthetic, 16, MSG_REQUIRED) /* inherit, off, on */      \
    X(T, 4, STR, kind, 16, MSG_REQUIRED)      /* mesh_kind_names */       \
    X(T, 5, STR, region, NAME_MAX_BYTES, 0)   /* empty: not known */      \
    X(T, 6, U64, bandwidth_mbps, 0, 0)        /* 0: not known */          \
    X(T, 7, U64, trust, 0, 0)                 /* 0 to 100 */
MSG_DECLARE(node_mesh_set, NODE_MESH_SET_FIELDS)

/* A disabled membership authorizes nothing; its key stays good for the day it is enabled again. */
#define MEMBERSHIP_SET_FIELDS(X, T)       \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED) \
    X(T, 2, FLAG, disabled, 0, 0)         \
    X(T, 3, STR, reason, REASON_MAX_BYTES, 0) \
    X(T, 4, FLAG, force, 0, 0) /* even the seed of an open split; from LEVEL_SPLITS on */
MSG_DECLARE(membership_set, MEMBERSHIP_SET_FIELDS)

#define NODE_UPDATE_FIELDS(X, T)          \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED) \
    X(T, 2, U64, test_telemetry, 0, MSG_REQUIRED) /* enum cmd_switch */
MSG_DECLARE(node_update, NODE_UPDATE_FIELDS)

#define CAPABILITY_VERIFY_FIELDS(X, T)                     \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                  \
    X(T, 2, STR, capability, ROLE_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, FLAG, verified, 0, 0)
MSG_DECLARE(capability_verify, CAPABILITY_VERIFY_FIELDS)

#define HEARTBEAT_LOG_FIELDS(X, T) \
    X(T, 1, LIST, samples, HEARTBEAT_SAMPLES_MAX, MSG_REQUIRED) /* of bin: heartbeat_sample */
MSG_DECLARE(heartbeat_log, HEARTBEAT_LOG_FIELDS)

#define HEARTBEAT_SAMPLE_FIELDS(X, T)              \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)          \
    X(T, 2, I64, observed_at_ms, 0, 0)             \
    X(T, 3, I64, received_at_ms, 0, MSG_REQUIRED)  \
    X(T, 4, STR, health, 16, MSG_REQUIRED)         \
    X(T, 5, STR, version, 32, 0)                   \
    X(T, 6, U64, config_version, 0, 0)
MSG_DECLARE(heartbeat_sample, HEARTBEAT_SAMPLE_FIELDS)

#endif
