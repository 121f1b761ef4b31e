/* Egress pools: nodes of which any will do. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(pool, COL("NAME", "name", TEXT) COL("NODES", "member_names", LIST) COL("ORGANIZATION", "organization_id", TEXT)
       COL("TITLE", "title", TEXT, "The name that the members of the organization see")
       COL("TARGETS", "targets", LIST, "The address ranges of self-service resources; empty if the pool is not delegated")
       WIDE("CREATED", "created_at", TIME) COL("ID", "id", ID) KEYS(TEXT, "cluster_id") KEYS(LIST, "members")
       KEYS(LIST, "warnings", "After a change of a subnet's routers, the problems that keep joined sites apart")
       KEYS(TEXT, "kind", "After a change of a WireGuard gateway's members, gateway")
       WIDE("POLICY", "policy_name", TEXT, "The policy that owns the pool (see `rap help apply`); null if there is none"))

QUERY(pool, list, pools, ORGANIZATION_ADMIN, "/v1/egress-pools", "List pools", .fields = {NAMED_LIST},
    .many = true, .empty = "No pools found. Run `rap pool create NAME` to create a pool.")

CHANGE(pool, create, POOL_CREATE, CLUSTER_ADMIN, "POST", "/v1/egress-pools", 201,
    "Create a pool of nodes, any of which can serve a resource",
    .fields = {
        WORD("name", "NAME", ""),
        OPTION("organization_id", "O", "Restrict the pool to the nodes that serve this organization", .option = "org")},
    .done = "Created pool {name}[ in organization {organization_id}].")

QUERY(pool, show, pools, ORGANIZATION_ADMIN, "/v1/egress-pools/{id}", "Show a pool", .fields = {ID("P")})

CHANGE(pool, set, POOL_SET, CLUSTER_ADMIN, "PATCH", "/v1/egress-pools/{id}", 200,
    "Delegate a pool to an organization, or change its title",
    .fields = {
        ID("P"),
        OPTION("organization_id", "O", "Organization that owns the pool", .option = "org"),
        OPTION("targets", "CIDR", "Address range that self-service resources may connect to, or none to end the delegation",
               .type = METHOD_STRS),
        OPTION("title", "TEXT", "Name that the members of the organization see, or none")},
    .details = "The administrators of the organization can create self-service resources behind a pool that has "
        "targets. The serving node connects such a resource only to an address within the targets.\n\n"
        "The option --targets replaces the whole list, and omitted settings keep their values. Narrowing the targets "
        "closes the sessions that may be outside them.",
    .some = true, .done = "Updated pool {id}.")

CHANGE(pool, delete, POOL_DELETE, CLUSTER_ADMIN, "DELETE", "/v1/egress-pools/{id}", 200, "Delete a pool",
    .fields = {ID("P")}, .done = "Deleted pool {id}.")

CHANGE(pool, add, POOL_MEMBER, CLUSTER_ADMIN, "POST", "/v1/egress-pools/{id}/members", 200,
    "Add a node to a pool, a subnet or a WireGuard gateway", .fields = {ID("P"), WORD("node", "N", "")},
    .details = "If no pool has the name, P can be a gateway from `rap device wireguard gateways`. The node needs the role "
        "wireguard-gateway, a copy of the gateway's wireguard.key, and the same endpoint and address ranges.",
    .done = "Added node {node} to [{answer.kind}|pool] {id}.")

CHANGE(pool, remove, POOL_MEMBER, CLUSTER_ADMIN, "POST", "/v1/egress-pools/{id}/members/remove", 200,
    "Remove a node from a pool, a subnet or a WireGuard gateway", .fields = {ID("P"), WORD("node", "N", "")},
    .done = "Removed node {node} from [{answer.kind}|pool] {id}.")

EVENTS("egress_pool_changed", "egress_pool_created", "egress_pool_deleted", "egress_pool_node_added",
       "egress_pool_node_removed")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_POOL_H)
#define RAP_WIRE_NOUN_POOL_H

#include "wire/limits.h"
#include "wire/msg.h"

#define POOL_CREATE_FIELDS(X, T)                     \
    X(T, 1, ID, pool_id, 0, MSG_REQUIRED)            \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, STR, organization_id, 64, 0)
MSG_DECLARE(pool_create, POOL_CREATE_FIELDS)

/* An empty field keeps its value. The single word "none" removes the targets or the title. */
#define POOL_SET_FIELDS(X, T)                                \
    X(T, 1, ID, pool_id, 0, MSG_REQUIRED)                    \
    X(T, 2, STR, organization_id, ORGANIZATION_MAX_BYTES, 0) \
    X(T, 3, LIST, targets, 64, 0) /* of str */               \
    X(T, 4, STR, title, POOL_TITLE_MAX_BYTES, 0)
MSG_DECLARE(pool_set, POOL_SET_FIELDS)

#define POOL_DELETE_FIELDS(X, T) X(T, 1, ID, pool_id, 0, MSG_REQUIRED)
MSG_DECLARE(pool_delete, POOL_DELETE_FIELDS)

#define POOL_MEMBER_FIELDS(X, T)          \
    X(T, 1, ID, pool_id, 0, MSG_REQUIRED) \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED) \
    X(T, 3, FLAG, removed, 0, 0)
MSG_DECLARE(pool_member, POOL_MEMBER_FIELDS)

#endif
