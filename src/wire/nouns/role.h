/* Roles: what a node is asked to do. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(role, COL("NODE", "node_name|node_id", TEXT) COL("ROLE", "role", TEXT) COL("STATE", "state", STATE)
       COL("ORGANIZATION", "organization_id", TEXT) COL("ASSIGNED BY", "assigned_by_user_id", TEXT)
       COL("ASSIGNED", "assigned_at", TIME) WIDE("STATUS", "status", STATE) WIDE("NODE ID", "node_id", ID)
       KEYS(TEXT, "id cluster_id policy") KEYS(NUMBER, "authority_index"))
ANSWER(role_kind, COL("ROLE", "role", TEXT) COL("NODES", "assigned", NUMBER)
       COL("READY", "effective", NUMBER, "The number of healthy nodes that have the role and report its capability")
       COL("REQUIRED", "required", FLAG) COL("PURPOSE", "purpose", TEXT)
       WIDE("RUNTIME", "runs", TEXT, "built in, or the recommended form of a workload for the role: container or native")
       KEYS(TEXT, "capability", "The capability that a node must report"))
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
    .fields = {PAGE, FILTER("node", "N", "Show only the roles of this node")},
    .many = true, .empty = "No role assignments found. Run `rap role assign N ROLE` to assign a role.")

CHANGE(role, assign, ROLE_ASSIGN, CLUSTER_ADMIN, "POST", "/v1/roles", 201, "Assign a role to a node",
    .fields = {
        WORD("node", "N", "", .key = "id"),
        WORD("role", "ROLE", ""),
        OPTION("organization_id", "O", "Assign the role for this organization only", .option = "org")},
    .details = "A node role enables a function on a node. For the roles of users, see `rap help user role`.",
    .done = "Assigned role {role} to node {node}[ for organization {organization_id}]. The node applies the role "
        "with its next configuration.")

CHANGE(role, unassign, ROLE_UNASSIGN, CLUSTER_ADMIN, "POST", "/v1/roles/unassign", 200, "Remove a role from a node",
    .fields = {
        WORD("node", "N", "", .key = "id"),
        WORD("role", "ROLE", ""),
        OPTION("organization_id", "O", "Remove the assignment for this organization", .option = "org")},
    .done = "Removed role {role} from node {node}[ for organization {organization_id}].")

EVENTS("role_assigned", "role_removed")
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

/* The roles and capabilities there are, and which capability a role needs ("" = none). */
bool role_is_known(struct blob role);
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
    " 'config-storage', 'version-storage'"
extern const struct role_kind role_kinds[];
extern const char *const capability_names[]; /* NULL-terminated */

/* Whether the cluster needs a node with this role: if there is none, the cluster shows a gap. */
#define ROLE_REQUIRE_FIELDS(X, T)                    \
    X(T, 1, STR, role, ROLE_MAX_BYTES, MSG_REQUIRED) \
    X(T, 2, FLAG, required, 0, 0)
MSG_DECLARE(role_require, ROLE_REQUIRE_FIELDS)

#endif
