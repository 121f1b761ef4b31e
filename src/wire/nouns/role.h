/* Roles: what a node is asked to do. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(role, COL("NODE", "node_name|node_id", TEXT) COL("ROLE", "role", TEXT) COL("STATE", "state", STATE)
       COL("ORGANIZATION", "organization_id", TEXT) COL("ASSIGNED BY", "assigned_by_user_id", TEXT)
       COL("ASSIGNED", "assigned_at", TIME) WIDE("STATUS", "status", STATE) WIDE("NODE ID", "node_id", ID)
       KEYS(TEXT, "disabled_reason", "For a disabled assignment: administrator, or unverified if the role waits for verification")
       KEYS(TEXT, "id cluster_id policy") KEYS(NUMBER, "authority_index")
       KEYS(LIST, "warnings", "After a change, a notice if a policy owns the node") PART_OF_DESKTOP)
ANSWER(role_kind, COL("ROLE", "role", TEXT) COL("NODES", "assigned", NUMBER)
       COL("RUNNING", "running", NUMBER, "The number of nodes that report the role's service as running")
       COL("STATE", "state", STATE, "covered, degraded, gap, unknown or unused")
       KEYS(NUMBER, "effective", "The number of healthy nodes with the role whose service is running or unknown")
       KEYS(NUMBER, "degraded unknown") KEYS(FLAG, "gap") KEYS(TEXT, "detail", "The reason that one node does not perform the role")
       COL("REQUIRED", "required", FLAG) COL("PURPOSE", "purpose", TEXT)
       WIDE("RUNTIME", "runs", TEXT, "built in, or the recommended form of a workload for the role: container or native")
       KEYS(TEXT, "capability", "The capability that a node must report") PART_OF_DESKTOP)
ANSWER(requirement, KEYS(TEXT, "role") KEYS(FLAG, "required"))

CHANGE(role, require, ROLE_REQUIRE, CLUSTER_ADMIN, "POST", "/v1/cluster/roles", 200,
    "Report a gap whenever no node can perform a role",
    .fields = {WORD("role", "ROLE", ""), FLAG("not", "Stop requiring the role")},
    .answer = "requirement", .command = "cluster require",
    .done = "The cluster [{not}no longer|now] requires a node with role {role}. Run `rap cluster show` to see "
        "uncovered roles.")

QUERY(role, kinds, role_kinds, AUDITOR, "/v1/role-kinds", "List the node roles and how many nodes perform each",
    .many = true, .answer = "role_kind")

QUERY(role, list, roles, AUDITOR, "/v1/roles", "List the role assignments of nodes",
    .fields = {PAGE, FILTER("node", "N", "Show only the roles of this node"), SORT("node or role")},
    .many = true, .empty = "No role assignments found. Run `rap node role add N ROLE` to assign a role.")

CHANGE(role, assign, ROLE_ASSIGN, CLUSTER_ADMIN, "POST", "/v1/roles", 201, "Assign a role to a node",
    .fields = {
        WORD("node", "N", "", .key = "id"),
        WORD("role", "ROLE", ""),
        OPTION("organization_id", "O", "Assign the role for this organization only", .option = "org")},
    .details = "A node role enables a function on a node. For the roles of users, see `rap help user role`.",
    .done = "Assigned role {role} to node {node}[ for organization {organization_id}]. [The role has no effect "
        "while its capability is {answer.disabled_reason}: see `rap help node verify`.|The node applies the role "
        "with its next configuration.]")

CHANGE(role, unassign, ROLE_UNASSIGN, CLUSTER_ADMIN, "POST", "/v1/roles/unassign", 200, "Remove a role from a node",
    .fields = {
        WORD("node", "N", "", .key = "id"),
        WORD("role", "ROLE", ""),
        OPTION("organization_id", "O", "Remove the assignment for this organization", .option = "org")},
    .done = "Removed role {role} from node {node}[ for organization {organization_id}].")

CHANGE(role, disable, ROLE_DISABLE, CLUSTER_ADMIN, "POST", "/v1/roles/disable", 200,
    "Stop a node from performing a role, and keep the assignment",
    .fields = {
        WORD("node", "N", "", .key = "id"),
        WORD("role", "ROLE", ""),
        OPTION("organization_id", "O", "Disable the assignment for this organization", .option = "org")},
    .details = "A disabled role has the same effect as a removed one, until `rap node role enable`.",
    .done = "Disabled role {role} on node {node}[ for organization {organization_id}].")

CHANGE(role, enable, ROLE_ENABLE, CLUSTER_ADMIN, "POST", "/v1/roles/enable", 200, "Enable a disabled role of a node",
    .fields = {
        WORD("node", "N", "", .key = "id"),
        WORD("role", "ROLE", ""),
        OPTION("organization_id", "O", "Enable the assignment for this organization", .option = "org")},
    .done = "Enabled role {role} on node {node}[ for organization {organization_id}].[ The role has no effect while "
        "its capability is {answer.disabled_reason}: see `rap help node verify`.]")

EVENTS("role_assigned", "role_disabled", "role_enabled", "role_removed")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_ROLE_H)
#define RAP_WIRE_NOUN_ROLE_H

#include "wire/limits.h"
#include "wire/msg.h"

#define ROLE_ASSIGN_FIELDS(X, T)                                   \
    X(T, 1, ID, assignment_id, 0, MSG_REQUIRED)                    \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 3, STR, role, ROLE_MAX_BYTES, MSG_REQUIRED)               \
    X(T, 4, STR, organization_id, 64, 0)                           \
    X(T, 5, STR, policy, POLICY_MAX_BYTES, 0)
MSG_DECLARE(role_assign, ROLE_ASSIGN_FIELDS)

#define ROLE_UNASSIGN_FIELDS(X, T)                                 \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                          \
    X(T, 2, STR, role, ROLE_MAX_BYTES, MSG_REQUIRED)               \
    X(T, 3, STR, organization_id, 64, 0)
MSG_DECLARE(role_unassign, ROLE_UNASSIGN_FIELDS)

#define ROLE_DISABLE_FIELDS(X, T) ROLE_UNASSIGN_FIELDS(X, T)
MSG_DECLARE(role_disable, ROLE_DISABLE_FIELDS)
#define ROLE_ENABLE_FIELDS(X, T) ROLE_UNASSIGN_FIELDS(X, T)
MSG_DECLARE(role_enable, ROLE_ENABLE_FIELDS)

/* The policy of an organization's assignment from level 30 on. Workloads do not select such an assignment, and a release cache serves
 * only the organization. Earlier assignments lack the policy, so that an upgrade stops no workload. */
#define ROLE_POLICY_RESTRICTED "{\"restricted\":true}"
/* SQL: a workload's `role:` selects the assignment r. */
#define ROLE_SELECTS_WORKLOADS "r.status = 'active' AND r.policy IS NOT '" ROLE_POLICY_RESTRICTED "'"

/* The roles and capabilities there are, and which capability a role needs ("" = none). */
bool role_is_known(struct blob role);
/* For the state machine: a role exists from the level that introduced it. */
bool role_is_known_at(struct blob role, unsigned level);
/* -ERR_ROLE_UNKNOWN, and em names the likeliest role. Not for what is replicated, where texts never change. */
int role_check(struct blob role, struct errmsg *em);
bool capability_is_known(struct blob capability);
const char *role_capability(struct blob role);
/* Up to one without a name. */
enum role_scope {
    ROLE_SCOPE_PLAIN, /* its programs may reach what the organization has, and so may: */
    ROLE_SCOPE_EGRESS,
    ROLE_SCOPE_RELAY, /* this and the next ones carry or keep what they need not know */
    ROLE_SCOPE_INGRESS,
    ROLE_SCOPE_STORAGE,
    ROLE_SCOPE_AUTHORITY,
};
struct role_kind {
    const char *name, *capability;
    const char *purpose;   /* completes the sentence "A node with this role ..." */
    enum role_scope scope; /* what a node with it is told (tests/golden/scope_*.txt) */
    const char *
        workload; /* as what its program runs best: "container", "native"; NULL: this program does it */
};
/* Of the last three: they are told of no resources or pools of the organization that they serve. For statements. */
#define ROLES_THAT_CARRY                                                          \
    "'entry-node', 'relay-node', 'video-relay', 'core-mesh', 'web-ingress',"       \
    " 'wireguard-gateway', 'config-storage', 'version-storage'"
#define ROLE_KINDS_COUNT 18
extern const struct role_kind role_kinds[];
/* NULL if there is no such role. */
const struct role_kind *role_kind_named(struct blob role);
/* The role that stands for both desktop adapters. Their own roles are accepted, but not offered. */
#define DESKTOP_ROLE "desktop"
#define DESKTOP_ADAPTERS_SQL "'rdp-worker', 'vnc-worker'"
extern const char *const desktop_adapters[]; /* NULL-terminated */
/* "vnc" for vnc-worker, "rdp" for rdp-worker, and NULL for all other roles. */
const char *role_desktop_kind(struct blob role);
extern const char *const capability_names[]; /* NULL-terminated */

/* Whether the cluster needs a node with this role: if there is none, the cluster shows a gap. */
#define ROLE_REQUIRE_FIELDS(X, T)                    \
    X(T, 1, STR, role, ROLE_MAX_BYTES, MSG_REQUIRED) \
    X(T, 2, FLAG, required, 0, 0)
MSG_DECLARE(role_require, ROLE_REQUIRE_FIELDS)

#endif
