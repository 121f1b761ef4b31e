/* Nodes. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

#define PART_OF_DESKTOP \
    KEYS(TEXT, "part_of", "desktop for rdp-worker or vnc-worker if the row of that role includes this one; otherwise absent")

ANSWER(node, COL("NAME", "name", TEXT) COL("MEMBER", "membership_status", STATE) COL("HEALTH", "health_status", STATE)
       COL("ROLES", "roles", LIST) COL("ADDRESS", "address", TEXT)
       WIDE("TRANSPORT", "transport", TEXT, "udp, or https while the node uses the HTTPS fallback; null if it is offline")
       COL("LAST SEEN", "last_heartbeat_at", TIME,
           "The time of the last heartbeat; null if the current leader has received none, or in a stale read on "
           "another authority")
       COL("ID", "id", ID) WIDE("GROUP", "group_name", TEXT) WIDE("IDENTITY", "identity_state", STATE)
       WIDE("VERSION", "agent_version", TEXT)
       WIDE("RELEASE", "release", TEXT, "The release that the node runs; null if its program is not a known release")
       WIDE("LOAD", "load", DOC,
            "cpus, cpu_percent, memory_bytes, memory_used_bytes, connections, received_bytes_per_second and "
            "sent_bytes_per_second from the last heartbeat; an unknown value, or an unknown load, is null")
       WIDE("KEYLESS SSH", "keyless_ssh", TEXT, "off, verified, outdated or broken, as last reported; from a node of 0.4.0 also revertible or unverified; null if not reported")
       WIDE("PERSONAL ACCOUNTS", "personal_accounts", TEXT, "on, off or helper_down, and then the host's limits; null if it has never opted in")
       WIDE("APPROVED", "approved_at", TIME, "When `rap device approve` approved the node; null if it is not approved")
       KEYS(TEXT, "fingerprint enrollment_status certificate_serial group_id")
       KEYS(LIST, "capabilities unverified_capabilities")
       KEYS(TIME, "certificate_not_before certificate_not_after certificate_expires_at joined_at last_seen_at")
       KEYS(DOC, "facts mesh") KEYS(FLAG, "authority test_telemetry")
       KEYS(LIST, "sole_provider_of",
            "For a single node, up to 64 roles and resources that no other active node provides, user logins, and the "
            "session recordings that it stores")
       KEYS(LIST, "warnings", "After a node is revoked or disabled, the credentials with which it can join again")
       KEYS(DOCS, "links",
            "For a single node, its overlay links from its last heartbeat to this leader; this data is not replicated"))
ANSWER(node_count, COL("GROUP", "group_name", TEXT, "null for the nodes that are in no group")
       COL("NODES", "nodes", NUMBER) COL("OFFLINE", "stale", NUMBER) COL("UNHEALTHY", "unhealthy", NUMBER)
       COL("DEGRADED", "degraded", NUMBER))
ANSWER(heartbeat, COL("RECEIVED", "received_at", TIME) COL("HEALTH", "health", STATE)
       COL("VERSION", "version", TEXT) COL("CONFIG", "config_version", NUMBER)
       COL("SENT", "observed_at", TIME) KEYS(TEXT, "node_id"))
ANSWER(ping, KEYS(TEXT, "node_id path via")
       KEYS(NUMBER, "sent received rtt_min_us rtt_median_us rtt_p99_us rtt_max_us bytes bytes_per_second")
       KEYS(NUMBER, "longest_gap_ms"))
ANSWER(service, COL("SERVICE", "service_type", TEXT) COL("STATE", "reported_state", STATE)
       COL("RUNTIME", "runtime_mode", TEXT, "built in, native or container")
       COL("LAST STATE", "last_reported_state", TEXT,
           "While the node is offline or has not reported to the leader, the last state on record; otherwise null")
       COL("LAST REPORTED", "last_reported_at", TIME, "The time at which the node reported that state")
       COL("DETAIL", "detail", TEXT) WIDE("LAST DETAIL", "last_reported_detail", TEXT) PART_OF_DESKTOP)
ANSWER(node_mesh, KEYS(TEXT, "node_id node_name overlay synthetic kind region")
       KEYS(NUMBER, "bandwidth_mbps trust") KEYS(TIME, "updated_at"))

QUERY(node, list, nodes, AUDITOR, "/v1/nodes", "List nodes",
    .fields = {PAGE, FILTER("group", "G", "Show only nodes in this group or its subgroups"), NODE_FILTERS,
        SORT("name, health, address, version or created")},
    .many = true, .empty = "No nodes found.")

QUERY(node, count, node_counts, AUDITOR, "/v1/node-counts", "Count the nodes of each group by health",
    .fields = {FILTER("group", "G", "Count only nodes in this group or its subgroups"), NODE_FILTERS},
    .many = true, .answer = "node_count", .empty = "No nodes found.")

QUERY(node, show, nodes, AUDITOR, "/v1/nodes/{id}", "Show a node", .fields = {ID("N")},
    .details = "N is the node's name, its id, or the end of its id.")

CALL(node, services, STALE, READ, AUDITOR, "GET", "/v1/nodes/{id}/services", 200,
    "List the services that a node runs, with their states", .fields = {ID("N")}, .many = true, .answer = "service")

CHANGE(node, rename, NODE_RENAME, CLUSTER_ADMIN, "PATCH", "/v1/nodes/{id}", 200, "Rename a node",
    .fields = {ID("N"), WORD("name", "NAME", "")}, .done = "Renamed node {id} to {name}.")

CHANGE(node, revoke, NODE_REVOKE, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/revoke", 200,
    "Permanently ban a node's key and close its sessions",
    .fields = {
        ID("N"),
        NEED("reason", "TEXT", "Reason to record in the audit log"),
        FLAG("force", "Proceed even if the node is the seed of an open split")}, .done = "Revoked node {id}.",
    .effect = "the node's key is banned permanently, its sessions close " REVOCATION_TIME ", and its roles have no "
        "effect; to rejoin, the host needs a new key and a new join request")

CHANGE(node, remove, NODE_REMOVE, CLUSTER_ADMIN, "DELETE", "/v1/nodes/{id}", 200,
    "Remove a revoked node from the node list", .fields = {ID("N")},
    .done = "Removed node {id}.",
    .effect = "the node is removed from all lists; its key stays banned, and the audit log keeps its events")

HERE(node, ping, ACTION, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/ping", 200,
    "Measure the latency and throughput to another node",
    .fields = {
        ID("N"),
        OPTION("via", "RELAY", "Use this relay, even if another path exists"),
        NUMBER("count", "N", "Number of pings, at most 1000 (default: 1)"),
        NUMBER("size", "N", "Bytes per ping, at most 65536 (default: 64)"),
        NUMBER("bytes", "N", "After the pings, transfer this many bytes, at most 1 GiB"),
        TIME("pace", "T", "With --bytes, send 60 kB every T, to test that a stream stays open",
             .key = "pace_ms")},
    .details = "The target N answers only while test traffic is on: see `rap mesh set --synthetic on`. On an "
        "authority, N can be a node name. On other nodes, use a node id, pool:NAME, resource:NAME, or route:ID from "
        "`rap route open`. With --bytes, the command also reports the transfer rate and the longest gap.",
    .answer = "ping", .neutral = true)

CHANGE(node, disable, MEMBERSHIP_SET, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/disable", 200,
    "Suspend a node until it is enabled again",
    .fields = {
        ID("N"),
        NEED("reason", "TEXT", "Reason to record in the audit log"),
        FLAG("force", "Proceed even if the node is the seed of an open split")},
    .details = "The node's sessions close, its roles have no effect, and its heartbeats are refused. Its key stays "
        "valid. The authorities keep informing the node that it is disabled.", .done = "Disabled node {id}.",
    .effect = "the node's sessions close, its roles have no effect, and its heartbeats are refused until you run "
        "`rap node enable`")

CHANGE(node, enable, MEMBERSHIP_SET, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/enable", 200, "Enable a disabled node",
    .fields = {ID("N"), REASON}, .done = "Enabled node {id}.")

CHANGE(node, update, NODE_UPDATE, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/telemetry", 200,
    "Mark a node's telemetry as test data",
    .fields = {ID("N"), SWITCH("test_telemetry", "", .required = true, .operand = true)},
    .command = "node telemetry", .done = "Turned test telemetry {test_telemetry} for node {id}.")

CHANGE(node, group, GROUP_ASSIGN, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/group", 200,
    "Move a node into a group, or out of its group",
    .fields = {
        ID("N"),
        OPTION("group", "GROUP", "The new group; omit it to remove the node from its group", .operand = true)},
    .details = "The node gets the grants and workloads of the new group.",
    .answer = "membership", .done = "[Moved node {id} to group {group}|Removed node {id} from its group].")

CHANGE(node, verify, CAPABILITY_VERIFY, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/verify", 200,
    "Confirm a capability that a node reports",
    .fields = {ID("N"), WORD("capability", "CAPABILITY", ""), FLAG("withdraw", "Withdraw the confirmation")},
    .details = "The capabilities that a node reports limit the roles that it can perform. Verification records that an "
        "administrator has checked the capability.",
    .done = "[{withdraw}Withdrew the verification of|Verified] capability {capability} on node {id}.")

CHANGE(node, mesh, NODE_MESH_SET, CLUSTER_ADMIN, "POST", "/v1/nodes/{id}/mesh", 200,
    "Change the settings of one node",
    .fields = {
        ID("N"),
        OPTION("overlay", "on|off|inherit", "Join the overlay; inherit uses the cluster's setting"),
        OPTION("synthetic", "on|off|inherit", "Answer test traffic; inherit uses the cluster's setting"),
        OPTION("kind", "auto|thin|normal|core", "Number of peers that the node keeps"),
        OPTION("region", "R", "Region of the node, or none if unknown"),
        NUMBER("bandwidth_mbps", "MBPS", "Bandwidth of the node's link in Mbit/s, or 0 if unknown",
               .option = "bandwidth"),
        NUMBER("trust", "N", "Trust in the node as a relay, from 0 to 100 (default: 100)")},
    .details = "Omitted settings keep their values. A thin node keeps 1 to 3 peers and never relays, a normal node "
        "keeps 3 to 5, and a core node keeps 8 to 20. With auto, the node's roles determine its kind. Region, "
        "bandwidth and trust affect which relays other nodes choose.",
    .answer = "node_mesh", .some = true, .done = "Updated the overlay settings of node {id}.")

QUERY(node, heartbeats, heartbeats, AUDITOR, "/v1/nodes/{id}/heartbeats",
    "List the most recent heartbeat samples of a node", .fields = {ID("N")},
    .many = true, .answer = "heartbeat", .empty = "No heartbeat samples are stored for this node yet.")

EVENTS("capability_policy_automatic", "capability_policy_manual", "capability_unverified",
       "capability_verified", "certificate_revoked", "health_changed", "host_account_changed", "host_account_refused",
       "https_process_restarted", "node_removed", "node_renamed", "node_revoked", "node_updated",
       "role_not_required", "role_required")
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

/* The states of a node's services, as JSON, are recorded with the time of their report. A time without states renews the record. */
#define SERVICE_STATES_MAX_BYTES 16000

/* The fact in which a node describes the last exit of its HTTPS process. */
#define HTTPS_EXIT_FACT "https_process_exit"

#define NODE_HEALTH_FIELDS(X, T)                                   \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, health, 16, MSG_REQUIRED) /* healthy, unhealthy, stale */ \
    X(T, 3, STR, agent_version, 32, 0)                             \
    X(T, 4, I64, last_seen_ms, 0, 0)                               \
    X(T, 5, STR, address, ADDRESS_MAX_BYTES, 0)                    \
    X(T, 6, STR, facts, FACTS_MAX_BYTES, 0)                        \
    X(T, 7, LIST, capabilities, CAPABILITIES_MAX, 0)               \
    X(T, 8, STR, services, SERVICE_STATES_MAX_BYTES, MSG_SINCE(LEVEL_31)) \
    X(T, 9, I64, services_at_ms, 0, MSG_SINCE(LEVEL_31))
MSG_DECLARE(node_health, NODE_HEALTH_FIELDS)

#define HOST_ACCOUNT_REPORT_FIELDS(X, T)                         \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                        \
    X(T, 2, U64, uid, 0, MSG_REQUIRED)                           \
    X(T, 3, FLAG, open, 0, 0)                                    \
    X(T, 4, STR, refusal, 32, 0) /* an account_refusal_name */   \
    X(T, 5, STR, groups, SSH_LOGINS_MAX_BYTES, 0)                \
    X(T, 6, FLAG, sudo, 0, 0)
MSG_DECLARE(host_account_report, HOST_ACCOUNT_REPORT_FIELDS)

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
    X(T, 6, U64, config_version, 0, 0)             \
    X(T, 7, STR, services, SERVICE_STATES_MAX_BYTES, MSG_SINCE(LEVEL_31)) \
    X(T, 8, I64, services_at_ms, 0, MSG_SINCE(LEVEL_31))                  \
    X(T, 9, FLAG, only_services, 0, MSG_SINCE(LEVEL_31)) /* the sample stays out of the node's history */
MSG_DECLARE(heartbeat_sample, HEARTBEAT_SAMPLE_FIELDS)

#endif
