/* Resources: services that people can be let use. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(resource, COL("NAME", "name", TEXT) COL("PROTOCOL", "protocol", TEXT) COL("NODE", "node_name", TEXT)
       COL("POOL", "egress_pool_name", TEXT) COL("TARGET", "target_ref", TEXT)
       WIDE("ORGANIZATION", "organization_id", TEXT, "null: the platform's own")
       WIDE("CREATED", "created_at", TIME) WIDE("ID", "id", ID)
       KEYS(TEXT, "cluster_id egress_pool_id credential_ref") KEYS(FLAG, "local_allowed legacy_rdp_allowed")
       KEYS(TIME, "updated_at") KEYS(TEXT, "node_id", "null with egress_pool_id null: nobody serves it now")
       KEYS(TEXT, "purpose", "what it is for, in a line"))

QUERY(resource, list, resources, ORGANIZATION_ADMIN, "/v1/resources", "services that people can be let use",
    .many = true, .fields = {PAGE, SEARCH},
    .empty = "no resources: `rap resource create NAME --node N --protocol ssh` makes one")

CHANGE(resource, create, RESOURCE_CREATE, CLUSTER_ADMIN, "POST", "/v1/resources", 201,
    "name a service and the node, or pool of nodes, that leads to it", .fields = {WORD("name", "NAME", ""),
    OPTION("organization_id", "O", "whose it is (default the platform's own)", .option = "org"),
    NEED("protocol", "P", "such as ssh, postgres, http, rdp, vnc"),
    OPTION("node", "N", "who leads there: this node, or"),
    OPTION("pool", "P", "any node of this egress pool"),
    OPTION("target_ref", "HOST:PORT", "what that node dials", .option = "target"),
    OPTION("credential_ref", "REF", "file:NAME or exec:NAME: the node signs in with this secret",
    .option = "credential"),
    SWITCH("local_allowed", "the target may be that node itself", .option = "allow-local"),
    SWITCH("legacy_rdp_allowed", "rdp: browsers may log in without TLS, which can expose the password",
    .option = "allow-legacy-rdp")},
    .details = "Without --target it is the node itself, at the protocol's port: `rap resource create web1 "
    "--node n1 --protocol ssh`. A target is told to the nodes that dial it and to nobody else.",
    .done = "created; `rap user create NAME --grant RESOURCE` lets somebody use it")

QUERY(resource, show, resources, ORGANIZATION_ADMIN, "/v1/resources/{id}", "one resource",
    .fields = {ID("R")})

CHANGE(resource, set, RESOURCE_SET, CLUSTER_ADMIN, "PATCH", "/v1/resources/{id}", 200,
    "change who leads there, or where", .fields = {ID("R"),
    OPTION("protocol", "P", "such as ssh, postgres, http, rdp, vnc"),
    OPTION("node", "N", "who leads there: this node, or"),
    OPTION("pool", "P", "any node of this egress pool"),
    OPTION("target_ref", "HOST:PORT", "what that node dials", .option = "target"),
    OPTION("credential_ref", "REF", "file:NAME or exec:NAME: the node signs in with this secret; none",
    .option = "credential"),
    SWITCH("local_allowed", "the target may be that node itself", .option = "allow-local"),
    SWITCH("legacy_rdp_allowed", "rdp: browsers may log in without TLS, which can expose the password",
    .option = "allow-legacy-rdp")},
    .details = "What is not given stays. --node ends --pool, and the other way round.", .some = true,
    .done = "noted")

CHANGE(resource, describe, RESOURCE_DESCRIBE, CLUSTER_ADMIN, "POST", "/v1/resources/{id}/purpose", 200,
    "say in a line what a resource is for: people read it who look for a service", .fields = {ID("R"),
    WORD("purpose", "TEXT", "")}, .done = "noted")

CHANGE(resource, delete, RESOURCE_DELETE, CLUSTER_ADMIN, "DELETE", "/v1/resources/{id}", 200,
    "delete a resource, and the grants for it", .fields = {ID("R")}, .done = "deleted")

EVENTS("resource_changed", "resource_created", "resource_deleted", "resource_described")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_RESOURCE_H)
#define RAP_WIRE_NOUN_RESOURCE_H

#include "wire/limits.h"
#include "wire/msg.h"

/* A resource's whole row: what a request leaves out stays as it was. A node serves the resource, or any of a pool; if
 * both are nil, nobody does for now. */
#define RESOURCE_CREATE_FIELDS(X, T)                                          \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                                 \
    X(T, 2, STR, organization_id, ORGANIZATION_MAX_BYTES, 0)                  \
    X(T, 3, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)                          \
    X(T, 4, STR, protocol, PROTOCOL_MAX_BYTES, MSG_REQUIRED) /* rdp, ssh ... */ \
    X(T, 5, STR, target_ref, RESOURCE_REF_MAX_BYTES, 0)                       \
    X(T, 6, ID, node_id, 0, 0)                                                \
    X(T, 7, ID, egress_pool_id, 0, 0)                                         \
    X(T, 8, STR, credential_ref, RESOURCE_REF_MAX_BYTES, 0) \
    /* From LEVEL_ACCESS on: the target may be the node that dials it. */ \
    X(T, 9, FLAG, local_allowed, 0, 0) \
    X(T, 10, FLAG, legacy_rdp_allowed, 0, MSG_SINCE(LEVEL_30))
MSG_DECLARE(resource_create, RESOURCE_CREATE_FIELDS)

#define RESOURCE_SET_FIELDS(X, T)                                             \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                                 \
    X(T, 4, STR, protocol, PROTOCOL_MAX_BYTES, MSG_REQUIRED)                  \
    X(T, 5, STR, target_ref, RESOURCE_REF_MAX_BYTES, 0)                       \
    X(T, 6, ID, node_id, 0, 0)                                                \
    X(T, 7, ID, egress_pool_id, 0, 0)                                         \
    X(T, 8, STR, credential_ref, RESOURCE_REF_MAX_BYTES, 0) \
    /* From LEVEL_ACCESS on: the target may be the node that dials it. */ \
    X(T, 9, FLAG, local_allowed, 0, 0) \
    X(T, 10, FLAG, legacy_rdp_allowed, 0, MSG_SINCE(LEVEL_30))
MSG_DECLARE(resource_set, RESOURCE_SET_FIELDS)

#define RESOURCE_DELETE_FIELDS(X, T) X(T, 1, ID, resource_id, 0, MSG_REQUIRED)
MSG_DECLARE(resource_delete, RESOURCE_DELETE_FIELDS)

#define PURPOSE_MAX_BYTES 200
#define RESOURCE_DESCRIBE_FIELDS(X, T)        \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED) \
    X(T, 2, STR, purpose, PURPOSE_MAX_BYTES, 0)
MSG_DECLARE(resource_describe, RESOURCE_DESCRIBE_FIELDS)

#endif
