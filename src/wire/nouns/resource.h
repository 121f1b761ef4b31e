/* Resources: services that people can be let use. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(resource, COL("NAME", "name", TEXT) COL("PROTOCOL", "protocol", TEXT) COL("NODE", "node_name", TEXT)
       COL("POOL", "egress_pool_name", TEXT) COL("TARGET", "target_ref", TEXT)
       COL("HEALTH", "health", STATE, "The result of the health check: healthy, degraded, unhealthy or unknown")
       KEYS(TEXT, "health_detail", "The reason that the resource is not healthy")
       KEYS(NUMBER, "check_interval_ms", "The interval of the health check; null if the resource has no check")
       WIDE("ORGANIZATION", "organization_id", TEXT, "null if the resource belongs to no organization")
       WIDE("CREATED", "created_at", TIME) WIDE("ID", "id", ID) KEYS(TEXT, "cluster_id egress_pool_id credential_ref")
       KEYS(FLAG, "local_allowed legacy_rdp_allowed") KEYS(TIME, "updated_at")
       KEYS(TEXT, "node_id", "The serving node; if this and egress_pool_id are both null, no node serves the resource")
       WIDE("SELF-SERVICE", "self_service", FLAG, "An organization administrator created the resource and can change it")
       KEYS(TEXT, "purpose", "A one-line description"))

QUERY(resource, list, resources, ORGANIZATION_ADMIN, "/v1/resources", "List resources", .fields = {PAGE, SEARCH},
    .many = true,
    .empty = "No resources found. Run `rap resource create NAME --node N --protocol ssh` to create a resource.")

CHANGE(resource, create, RESOURCE_CREATE, ORGANIZATION_ADMIN, "POST", "/v1/resources", 201,
    "Publish a service through a node or pool",
    .fields = {
        WORD("name", "NAME", ""),
        OPTION("organization_id", "O", "Organization that owns the resource (default: none)", .option = "org"),
        NEED("protocol", "P", "Protocol of the service, such as ssh, postgres, http, rdp or vnc"),
        OPTION("node", "N", "Node that serves the resource"),
        OPTION("pool", "P", "Pool whose nodes serve the resource, instead of --node"),
        OPTION("target_ref", "HOST:PORT", "Address that the serving node connects to", .option = "target"),
        OPTION("credential_ref", "REF", "Secret with which the serving node logs in: file:NAME or exec:NAME",
               .option = "credential"),
        SWITCH("local_allowed", "Allow a target on the serving node itself", .option = "allow-local"),
        SWITCH("legacy_rdp_allowed",
               "Allow browsers to log in to an RDP server without TLS, which can expose the password",
               .option = "allow-legacy-rdp")},
    .details = "Without --target, the service is on the serving node itself, at the standard port of the protocol. "
        "Only the serving nodes receive the target's address. Users need a grant for the resource: see `rap help "
        "grants`.\n\n"
        "An organization administrator creates a self-service resource, which needs --pool with a delegated pool and a "
        "--target within the address ranges of that pool. The resource belongs to the organization of the pool.",
    .done = "Created resource {name}[ in organization {organization_id}][, served by node {node}|, served by pool "
        "{pool}].")

QUERY(resource, show, resources, ORGANIZATION_ADMIN, "/v1/resources/{id}", "Show a resource", .fields = {ID("R")})

CHANGE(resource, set, RESOURCE_SET, ORGANIZATION_ADMIN, "PATCH", "/v1/resources/{id}", 200,
    "Change a resource's protocol, serving node, target or secret",
    .fields = {
        ID("R"),
        OPTION("protocol", "P", "Protocol of the service, such as ssh, postgres, http, rdp or vnc"),
        OPTION("node", "N", "Node that serves the resource"),
        OPTION("pool", "P", "Pool whose nodes serve the resource, instead of --node"),
        OPTION("target_ref", "HOST:PORT", "Address that the serving node connects to", .option = "target"),
        OPTION("credential_ref", "REF", "Secret with which the serving node logs in: file:NAME, exec:NAME or none",
               .option = "credential"),
        SWITCH("local_allowed", "Allow a target on the serving node itself", .option = "allow-local"),
        SWITCH("legacy_rdp_allowed",
               "Allow browsers to log in to an RDP server without TLS, which can expose the password",
               .option = "allow-legacy-rdp")},
    .details = "Omitted settings keep their values. The options --node and --pool replace each other. Changing the "
        "target closes the open sessions.",
    .some = true, .done = "Updated resource {id}.")

CHANGE(resource, describe, RESOURCE_DESCRIBE, ORGANIZATION_ADMIN, "POST", "/v1/resources/{id}/purpose", 200,
    "Set the one-line description that users see for a resource", .fields = {ID("R"), WORD("purpose", "TEXT", "")},
    .done = "Updated the description of resource {id}.")

CHANGE(resource, check, RESOURCE_CHECK, CLUSTER_ADMIN, "POST", "/v1/resources/{id}/check", 200,
    "Turn the health check of a resource on or off",
    .fields = {
        ID("R"),
        TIME("every", "T", "Interval between checks, from 2s to 1h (default: 30s)", .key = "every_ms"),
        FLAG("off", "Remove the health check")},
    .details = "Each serving node opens a TCP connection to the target and closes it. The check fails after two "
        "failed attempts in a row. `rap resource list` shows the result, and a failing check raises an alert.",
    .done = "[{off}Removed|Enabled] the health check of resource {id}.")

CHANGE(resource, delete, RESOURCE_DELETE, ORGANIZATION_ADMIN, "DELETE", "/v1/resources/{id}", 200,
    "Delete a resource and its grants", .fields = {ID("R")}, .done = "Deleted resource {id} and its grants.")

EVENTS("resource_changed", "resource_check_set", "resource_created", "resource_deleted", "resource_described")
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

#define RESOURCE_CHECK_FIELDS(X, T)                          \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                \
    X(T, 2, I64, interval_ms, 0, 0) /* 0: the default */     \
    X(T, 3, FLAG, off, 0, 0)
MSG_DECLARE(resource_check, RESOURCE_CHECK_FIELDS)

#define PURPOSE_MAX_BYTES 200
#define RESOURCE_DESCRIBE_FIELDS(X, T)        \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED) \
    X(T, 2, STR, purpose, PURPOSE_MAX_BYTES, 0)
MSG_DECLARE(resource_describe, RESOURCE_DESCRIBE_FIELDS)

#endif
