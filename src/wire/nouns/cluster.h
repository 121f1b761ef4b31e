/* The cluster's own row, and what is policy in it. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(cluster, KEYS(TEXT, "id name slug status region root_id metadata") KEYS(TIME, "created_at updated_at")
       KEYS(NUMBER,
            "config_version epoch term index nodes_count computers_count authorities_count pending_requests_count")
       KEYS(NUMBER, "role_gaps open_partitions certificate_alarms faults_on")
       KEYS(FLAG, "test_telemetry faults_allowed")
       KEYS(NUMBER, "faults_seq", "The sequence number of the last permission to inject faults")
       KEYS(TEXT, "local_admin",
            "full, or read-only if root on an authority cannot make changes and users must sign them")
       KEYS(TEXT, "factors", "The MFA policy: optional, privileged or required")
       KEYS(TEXT, "workloads", "The workload policy: any or signed")
       KEYS(NUMBER, "recording_retention_ms recording_size_mib recording_storage_mib")
       KEYS(TEXT, "unix_uids", "The range of UIDs for new personal accounts")
       KEYS(TEXT, "capabilities", "The capabilities that roles need: reported or verified")
       KEYS(DOC, "workload_health", "The number of workloads that should run (total), and of those that lack instances (short) or reports (unknown)")
       KEYS(DOC, "config_copies", "The number of configuration copies requested, and the lowest number that a node has")
       KEYS(NUMBER, "local_admin_seq", "The sequence number of the owner's last change of local_admin")
       KEYS(DOC, "nodes_by_health memberships") KEYS(DOCS, "role_coverage")
       KEYS(DOC, "quorum", "The number of authorities in contact, the number needed, and since when there are too few")
       KEYS(TEXT, "ingress_url", "The URL of the web console at an open web ingress; absent if there is none")
       KEYS(LIST, "ingress", "One entry per web ingress node: \"NODE: open\", or what the node lacks to serve browsers")
       KEYS(DOC, "acme", "name, directory, email, private_ca, and accepted_by and accepted_at of the CA's terms; null while ACME is off")
       KEYS(DOCS, "security_warnings", "kind, detail and next of each unsafe setting of the authorities, and of each alert about keyless SSH or an outdated node")
       KEYS(TEXT, "gate", "on if nodes drop first UDP packets that lack a tag under the gate key, or off")
       KEYS(TEXT, "gate_key_id", "Identifies the current gate key, and does not disclose it")
       KEYS(FLAG, "gate_rotating", "Whether nodes still accept the previous gate key")
       KEYS(FLAG, "gate_pending", "The gate is off, and turns on once gate_waiting is empty")
       KEYS(NUMBER, "gate_waiting_count", "The number of nodes, client devices and join tokens that may lack the current gate key")
       KEYS(LIST, "gate_waiting", "The first 100 of them")
       KEYS(TEXT, "health", "healthy, degraded, partitioned or no_quorum")
       KEYS(LIST, "reasons", "The reasons that the cluster is not healthy, one sentence each"))

QUERY(cluster, show, cluster, AUDITOR, "/v1/cluster", "Show the cluster's health, uncovered roles and alarms")

ANSWER(cluster_summary, KEYS(DOC, "cluster", "The response of GET /v1/cluster")
       KEYS(FLAG, "live", "Whether the leader supplied the load and the observed state of roles and workloads")
       KEYS(DOCS, "voters", "name, leader and in_contact of each voter; in_contact is null if it is unknown")
       KEYS(DOC, "load", "The load of the nodes that report it; null if it is unknown")
       KEYS(DOCS, "nodes_by_region nodes_by_version", "name, nodes and healthy, for the 64 largest groups of active nodes")
       KEYS(DOCS, "resources_by_protocol") KEYS(NUMBER, "open_sessions pending_access_requests")
       KEYS(DOC, "alerts", "The numbers of critical alerts and warnings that are firing, and the first title")
       KEYS(TIME, "ca_expires_at", "The earliest expiry of a root CA or an issuing CA")
       KEYS(DOCS, "peers", "The items of GET /v1/peers")
       KEYS(DOCS, "capacity", "name, used and limit of each cluster-wide limit")
       KEYS(DOCS, "workloads", "name, desired, places, and the assigned, running and degraded instances, or null"))

CALL(cluster, summary, LOCAL, READ, AUDITOR, "GET", "/v1/cluster/summary", 200,
    "Summarize the cluster's health, nodes, capacity and load, also without a quorum",
    .fields = {FILTER("quorum", "required", "Fail at once with no_quorum if this authority has no quorum")},
    .bare = true, .answer = "cluster_summary")

ANSWER(single_points, KEYS(FLAG, "evaluated", "False if the cluster has fewer than three authorities, and then the list is empty")
       KEYS(DOCS, "items", "kind, node_id, node_name, subjects, subjects_count, detail, next and command of each single point of failure")
       KEYS(NUMBER, "omitted", "The number of entries beyond the limit of their kind")
       KEYS(NUMBER, "host_services_count", "The number of resources that are not listed because their target is their serving node")
       KEYS(NUMBER, "unreported_count", "The number of nodes that count as working, but have not reported to the current leader yet"))

CALL(cluster, single_points, LEADER, READ, AUDITOR, "GET", "/v1/cluster/single-points", 200,
    "List the nodes whose loss alone would cause an outage", .bare = true, .answer = "single_points")

ANSWER(gate_key, KEYS(TEXT, "gate_key", "In hex; null if the cluster has none yet"))

QUERY(cluster, gate_key, gate_key, AUDITOR, "/v1/cluster/gate-key", "Get the gate key, which is a part of a join token",
    .bare = true, .answer = "gate_key")

ANSWER(leftover, COL("KIND", "kind", TEXT) COL("DETAIL", "detail", TEXT) COL("FIX", "next", TEXT) KEYS(TEXT, "id"))

QUERY(cluster, leftovers, leftovers, AUDITOR, "/v1/cluster/leftovers",
    "List roles, grants and users left behind by an earlier version", .fields = {PAGE},
    .many = true, .answer = "leftover", .empty = "No roles, grants or users are left over from an earlier version.")

CHANGE(cluster, update, CLUSTER_UPDATE, CLUSTER_ADMIN, "PATCH", "/v1/cluster", 200, "Change the cluster's settings",
    .fields = {
        OPTION("name", "N", "Name of the cluster"),
        OPTION("region", "R", "Region of the cluster"),
        OPTION("metadata", "JSON", "Your own metadata, as a JSON object"),
        SWITCH("test_telemetry", "Mark the cluster's telemetry as test data"),
        TIME("heartbeat_sample", "T", "Interval at which a heartbeat of each node is stored (default: 15m)",
             .key = "heartbeat_sample_ms"),
        OPTION("capabilities", "reported|verified",
               "With verified, a role has no effect until the capability that it needs is verified (default: reported)"),
        OPTION("factors", "optional|privileged|required",
               "MFA policy: require a factor of no user, of owners and platform administrators, or of all administrators and reviewers; only an owner or root on an authority can set it"),
        OPTION("workloads", "any|signed",
               "Accept any workload, or only signed releases and images with a digest; only an owner or root on an authority can set it"),
        TIME("recording_retention", "T", "How long session recordings are kept, from 1d to 3660d (default: 90d)",
             .key = "recording_retention_ms"),
        NUMBER("recording_size_mib", "N", "Size limit of one session recording in MiB (default: 2048)"),
        NUMBER("recording_storage_mib", "N", "Size limit of all session recordings on an authority in MiB (default: 4096)"),
        OPTION("unix_uids", "A-B", "Range of UIDs for new personal Unix accounts (default: 70000-99999)"),
        OPTION("acme", "NAME",
               "Get HTTPS certificates for this DNS name and the web applications, and accept the CA's terms; or off"),
        OPTION("acme_directory", "URL", "With --acme, the directory of the ACME server (default: letsencrypt)"),
        OPTION("acme_ca", "FILE", "With --acme, the root certificate of a private ACME server, or none"),
        OPTION("acme_email", "ADDRESS", "With --acme, the contact of new accounts at the CA, or none"),
        OPTION("gate", "on|off|rotate",
               "With on, nodes answer UDP handshakes only from hosts with the current gate key; rotate replaces that key"),
        FLAG("force", "With --gate on, lock out the nodes, client devices and join tokens that lack the key")},
    .some = true, .done = "Updated the settings of cluster {answer.name}.")

ANSWER(local_admin, KEYS(TEXT, "local_admin")
       KEYS(NUMBER, "codes_ended", "The number of unused invite codes that became invalid"))

CHANGE(cluster, local_admin, LOCAL_ADMIN, OWNER, "PATCH", "/v1/cluster/local-admin", 200,
    "Make the local admin socket read-only or writable (needs the root key)",
    .fields = {
        FLAG("read_only", "Accept only changes that a user has signed", .required = true),
        NUMBER("seq", NULL, "The cluster's local_admin_seq plus one", .required = true),
        NEED("signature", NULL, "The root key's signature of {cluster id, epoch, seq, read_only}, in hex")},
    .bare = true, .answer = "local_admin")

ANSWER(capability, KEYS(TEXT, "capability") KEYS(FLAG, "automatic"))

CHANGE(capability, policy, CAPABILITY_POLICY, CLUSTER_ADMIN, "POST", "/v1/cluster/capabilities", 200,
    "Verify a capability automatically on all nodes that report it",
    .fields = {
        WORD("capability", "CAPABILITY", ""),
        FLAG("manual", "Turn this off, so that each node needs `rap node verify`")},
    .command = "cluster auto-verify",
    .done = "[{manual}Disabled|Enabled] automatic verification of capability {capability}.")

EVENTS("certificate_issued", "clock_set_back", "cluster_admin_restored", "cluster_admin_restricted",
       "cluster_created", "cluster_updated", "cluster_viewed",
       "gate_changed", "level_raised", "mfa_policy_changed", "workload_policy_changed",
       "capability_enforcement_changed")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_CLUSTER_H)
#define RAP_WIRE_NOUN_CLUSTER_H

#include "wire/gate_key.h"
#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/nouns/acme.h"

/* Entry 2 of every log, written by `rap init`: the cluster, its root, the first authority. */
#define CLUSTER_INIT_FIELDS(X, T)                                  \
    X(T, 1, ID, cluster_id, 0, MSG_REQUIRED)                       \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)               \
    X(T, 3, BIN, root_der, CERT_DER_MAX, MSG_REQUIRED)             \
    X(T, 4, FIX, root_fingerprint, 32, MSG_REQUIRED)               \
    X(T, 5, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 6, STR, node_name, NAME_MAX_BYTES, MSG_REQUIRED)          \
    X(T, 7, STR, address, ADDRESS_MAX_BYTES, MSG_REQUIRED)         \
    X(T, 8, BIN, cert, CMD_CERT_MAX, MSG_REQUIRED) /* cmd_cert */  \
    X(T, 9, LIST, capabilities, CAPABILITIES_MAX, 0) /* of str */  \
    X(T, 10, FIX, issuer_fingerprint, 32, 0) /* of the key of cert's issuer; absent: read from it */
MSG_DECLARE(cluster_init, CLUSTER_INIT_FIELDS)

/* What is absent stays as it is. */
#define CLUSTER_UPDATE_FIELDS(X, T)                                    \
    X(T, 1, STR, name, NAME_MAX_BYTES, 0)                              \
    X(T, 2, STR, region, NAME_MAX_BYTES, 0)                            \
    X(T, 3, STR, metadata, FACTS_MAX_BYTES, 0) /* JSON object, as text */ \
    X(T, 4, U64, test_telemetry, 0, 0)         /* enum cmd_switch */   \
    X(T, 5, I64, heartbeat_sample_ms, 0, 0)                            \
    X(T, 6, STR, factors, 16, MSG_SINCE(LEVEL_30)) /* the MFA policy */ \
    X(T, 7, STR, workloads, 16, MSG_SINCE(LEVEL_30)) /* the workload policy */ \
    X(T, 9, STR, capabilities, 16, MSG_SINCE(LEVEL_30)) /* reported, verified */ \
    X(T, 20, I64, recording_retention_ms, 0, MSG_SINCE(LEVEL_30))      \
    X(T, 21, U64, recording_size_mib, 0, MSG_SINCE(LEVEL_30))          \
    X(T, 22, U64, recording_storage_mib, 0, MSG_SINCE(LEVEL_30))   \
    X(T, 23, STR, gate, 16, MSG_SINCE(LEVEL_GATE)) /* on, off, rotate */ \
    X(T, 24, FLAG, force, 0, MSG_SINCE(LEVEL_GATE))                    \
    X(T, 25, FIX, gate_key, GATE_KEY_BYTES, MSG_SINCE(LEVEL_GATE)) /* with rotate */ \
    X(T, 26, STR, unix_uids, 64, MSG_SINCE(LEVEL_PERSONAL_ACCOUNTS)) \
    X(T, 27, STR, acme, ACME_NAME_MAX, MSG_SINCE(LEVEL_ACME)) /* a DNS name, or off */ \
    X(T, 28, STR, acme_directory, ACME_URL_MAX, MSG_SINCE(LEVEL_ACME)) \
    X(T, 29, STR, acme_ca, ACME_CA_MAX, MSG_SINCE(LEVEL_ACME))         \
    X(T, 30, STR, acme_email, ACME_EMAIL_MAX, MSG_SINCE(LEVEL_ACME))   \
    X(T, 31, ID, ingress_role_id, 0, MSG_SINCE(LEVEL_ACME)) /* for a single authority */
MSG_DECLARE(cluster_update, CLUSTER_UPDATE_FIELDS)

/* One step that the leader takes for the UDP gate. Without a key and a node, it ends a rotation that is complete, or turns
 * on a gate that no administrator has set. */
#define GATE_STEP_FIELDS(X, T)                                                      \
    X(T, 1, FIX, first_key, GATE_KEY_BYTES, 0) /* for a cluster that has none */    \
    X(T, 2, FLAG, enforce, 0, 0)               /* with it, in the first log entry */ \
    X(T, 3, ID, node_id, 0, 0)                 /* this node has reported ... */     \
    X(T, 4, STR, key_id, GATE_KEY_ID_MAX, 0)   /* ... the current key; absent: it lacks that key */
MSG_DECLARE(gate_step, GATE_STEP_FIELDS)

/* An authority reports that it served the cluster's summary. */
#define CLUSTER_VIEWED_FIELDS(X, T)                                                           \
    X(T, 1, ID, subject_id, 0, MSG_REQUIRED) /* the device, or the authority whose socket was used */ \
    X(T, 2, STR, actor_id, 128, MSG_REQUIRED)                                                 \
    X(T, 3, STR, device_name, NAME_MAX_BYTES, 0) /* absent for the local socket */
MSG_DECLARE(cluster_viewed, CLUSTER_VIEWED_FIELDS)

/* Reports of this capability are verified as they come, and so are those that have come already. */
#define CAPABILITY_POLICY_FIELDS(X, T)                     \
    X(T, 1, STR, capability, ROLE_MAX_BYTES, MSG_REQUIRED) \
    X(T, 2, FLAG, automatic, 0, 0)
MSG_DECLARE(capability_policy, CAPABILITY_POLICY_FIELDS)

/* Whether root on an authority's host decides, or only people who sign. */
#define LOCAL_ADMIN_FIELDS(X, T)        \
    X(T, 1, FLAG, read_only, 0, 0)      \
    X(T, 2, U64, seq, 0, MSG_REQUIRED)  \
    X(T, 3, FIX, signature, 64, MSG_REQUIRED) /* of local_order, with the root key */
MSG_DECLARE(local_admin, LOCAL_ADMIN_FIELDS)

#endif
