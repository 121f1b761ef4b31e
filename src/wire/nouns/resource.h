/* Resources: services that people can be let use. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

#define WEB_APP_OPTIONS \
    SWITCH("identity", "Send the user's identity to a web application in X-Rap-User, X-Rap-Teams and X-Rap-Jwt"), \
    OPTION("tls_verify", "MODE", \
           "How the reverse proxy verifies an https target: ca, a certificate's SHA-256 fingerprint, or none", \
           .option = "tls-verify"), \
    OPTION("sso_callbacks", "PATH,...", \
           "Paths of a web application to which its identity provider may post a login form, or none", \
           .option = "sso-callback")

ANSWER(resource, COL("NAME", "name", TEXT) COL("PROTOCOL", "protocol", TEXT) COL("NODE", "node_name", TEXT)
       COL("POOL", "egress_pool_name", TEXT) COL("TARGET", "target_ref", TEXT)
       COL("LABELS", "labels", LIST, "The labels, as KEY=VALUE")
       KEYS(FLAG, "published", "A join token published the resource, which is deleted with its node")
       KEYS(STATE, "health", "degraded if some serving nodes fail, unhealthy if none works, healthy if the health check passes, "
            "otherwise unknown")
       COL("STATUS", "status|health", STATE,
           "offline if no serving node is up, failing if one cannot serve, healthy if the health check passes, "
           "otherwise online")
       COL("PROBLEM", "problem", TEXT, "A summary of the serving nodes that fail, are offline or refuse keyless logins; null if there are none")
       KEYS(DOCS, "failing_nodes", "The nodes that cannot serve the resource: node_id, node_name, reason and detail")
       KEYS(LIST, "offline_nodes", "The names of the pool's members that are offline")
       KEYS(TEXT, "health_detail", "The reason that the resource is not healthy")
       KEYS(TEXT, "health_note", "What a passing health check could not check, or warns about")
       KEYS(NUMBER, "check_interval_ms", "The interval of the health check; null if the resource has no check")
       WIDE("ORGANIZATION", "organization_id", TEXT, "null if the resource belongs to no organization")
       WIDE("CREATED", "created_at", TIME) WIDE("ID", "id", ID) KEYS(TEXT, "cluster_id egress_pool_id credential_ref")
       KEYS(FLAG, "credential_ignored", "A release that could not use the credential has stored it; remove it and set it again")
       KEYS(FLAG, "local_allowed legacy_rdp_allowed") KEYS(TIME, "updated_at")
       KEYS(FLAG, "identity", "Requests to the web application carry the user's identity")
       KEYS(TEXT, "tls_verify", "ca or a SHA-256 fingerprint; null if the reverse proxy does not verify the target")
       KEYS(TEXT, "sso_callbacks", "The comma-separated paths that accept a form from another site")
       KEYS(TEXT, "node_id", "The serving node; if this and egress_pool_id are both null, no node serves the resource")
       WIDE("SELF-SERVICE", "self_service", FLAG, "An organization administrator created the resource and can change it")
       KEYS(TEXT, "record", "try or must if the sessions of all users are recorded, otherwise null")
       KEYS(TEXT, "purpose", "A one-line description")
       WIDE("POLICY", "policy_name", TEXT, "The policy that owns the resource (see `rap help apply`); null if there is none")
       KEYS(LIST, "warnings", "After a change, a notice if a policy owns the resource"))

QUERY(resource, list, resources, ORGANIZATION_ADMIN, "/v1/resources", "List resources",
    .fields = {PAGE, SEARCH, SORT("name, status, protocol, node, target or created"),
        FILTER("status", "STATUS,...", "Show only resources that are online, healthy, failing or offline"),
        FILTER("protocol", "PROTOCOL", "Show only resources with this protocol"),
        FILTER("label", "KEY[=VALUE],...", "Show only resources that have all of these labels"),
        FILTER("node", "N", "Show only the resources that this node serves, directly or in a pool")},
    .many = true,
    .empty = "No resources found. Run `rap resource create NAME --node N --protocol ssh` to create a resource.")

CHANGE(resource, create, RESOURCE_CREATE, ORGANIZATION_ADMIN, "POST", "/v1/resources", 201,
    "Publish a service through a node or pool",
    .fields = {
        WORD("name", "NAME", ""),
        OPTION("organization_id", "O", "Organization that owns the resource (default: none)", .option = "org"),
        NEED("protocol", "P", "Protocol of the service, such as ssh, postgres, mysql, kubernetes, http, rdp or vnc"),
        OPTION("node", "N", "Node that serves the resource"),
        OPTION("pool", "P", "Pool whose nodes serve the resource, instead of --node"),
        OPTION("target_ref", "HOST:PORT", "Address that the serving node connects to", .option = "target"),
        OPTION("credential_ref", "REF", "Secret with which the serving node logs in: file:NAME, exec:NAME or pod:serviceaccount",
               .option = "credential"),
        SWITCH("local_allowed", "Allow a target on the serving node itself", .option = "allow-local"),
        SWITCH("legacy_rdp_allowed",
               "Allow browsers to log in to an RDP server without TLS, which can expose the password",
               .option = "allow-legacy-rdp"),
        WEB_APP_OPTIONS,
        OPTION("record", "off|try|must", "Session recording for all users; a grant can only make it stricter"),
        OPTION("labels", "K=V", "Label by which grants select the resource, such as env=prod", .type = METHOD_STRS,
               .option = "label")},
    .details = "Without --target, the service is on the serving node itself, at the standard port of the protocol. "
        "Only the serving nodes receive the target's address. Users need a grant for the resource: see `rap help "
        "grants`.\n\n"
        "The option --credential works for vnc, http, postgres, mysql, mariadb and kubernetes. The option --record works "
        "for ssh, vnc and rdp, and for a database or a Kubernetes cluster that has a credential.\n\n"
        "An organization administrator creates a self-service resource, which needs --pool with a delegated pool and a "
        "--target within the address ranges of that pool. The resource belongs to the organization of the pool.",
    .done = "Created resource {name}[ in organization {organization_id}][, served by node {node}|, served by pool "
        "{pool}].")

QUERY(resource, show, resources, ORGANIZATION_ADMIN, "/v1/resources/{id}", "Show a resource", .fields = {ID("R")})

CHANGE(resource, set, RESOURCE_SET, ORGANIZATION_ADMIN, "PATCH", "/v1/resources/{id}", 200,
    "Change a resource's protocol, serving node, target or other settings",
    .fields = {
        ID("R"),
        OPTION("protocol", "P", "Protocol of the service, such as ssh, postgres, mysql, kubernetes, http, rdp or vnc"),
        OPTION("node", "N", "Node that serves the resource"),
        OPTION("pool", "P", "Pool whose nodes serve the resource, instead of --node"),
        OPTION("target_ref", "HOST:PORT", "Address that the serving node connects to", .option = "target"),
        OPTION("credential_ref", "REF", "Secret with which the serving node logs in: file:NAME, exec:NAME, pod:serviceaccount or none",
               .option = "credential"),
        SWITCH("local_allowed", "Allow a target on the serving node itself", .option = "allow-local"),
        SWITCH("legacy_rdp_allowed",
               "Allow browsers to log in to an RDP server without TLS, which can expose the password",
               .option = "allow-legacy-rdp"),
        WEB_APP_OPTIONS,
        OPTION("record", "off|try|must", "Session recording for all users; a grant can only make it stricter")},
    .details = "Omitted settings keep their values. The options --node and --pool replace each other. Changing the "
        "target, --identity, --tls-verify or --sso-callback, or setting --record must, closes the open sessions.",
    .some = true, .done = "Updated resource {id}.")

ANSWER(jwks, KEYS(DOCS, "keys", "A JSON Web Key (RFC 7517) for each serving node"))
HERE(resource, jwks, READ, AUDITOR, "GET", "/v1/jwks/{id}", 200,
    "Print the public keys that verify a web application's X-Rap-Jwt header", .fields = {ID("R")}, .answer = "jwks",
    .details = "The resource must have --identity on. The keys are a JSON Web Key Set with one key per serving node. "
        "Applications can fetch the set without a login from `/v1/jwks/ID` at the address of the web console, where ID "
        "is the resource's full id.")

CHANGE(resource, describe, RESOURCE_DESCRIBE, ORGANIZATION_ADMIN, "POST", "/v1/resources/{id}/purpose", 200,
    "Set the one-line description that users see for a resource", .fields = {ID("R"), WORD("purpose", "TEXT", "")},
    .done = "Updated the description of resource {id}.")

CHANGE(resource, label, RESOURCE_LABEL, CLUSTER_ADMIN, "POST", "/v1/resources/{id}/labels", 200,
    "Set or remove labels of a resource",
    .fields = {
        ID("R"),
        OPTION("labels", NULL, "KEY=VALUE sets a label, and KEY- removes it", .type = METHOD_STRS),
        FLAG("replace", "Remove all labels that the command does not set")},
    .details = "KEY=VALUE sets a label, and KEY- removes it. Grants with --label cover the resources that have all of "
        "their labels, so this command changes who has access. A session that no grant covers any more closes within "
        "seconds on nodes that can reach an authority.",
    .done = "Updated the labels of resource {id}.")

CHANGE(resource, check, RESOURCE_CHECK, CLUSTER_ADMIN, "POST", "/v1/resources/{id}/check", 200,
    "Turn the health check of a resource on or off",
    .fields = {
        ID("R"),
        TIME("every", "T", "Interval between checks, from 2s to 1h (default: 30s)", .key = "every_ms"),
        FLAG("off", "Remove the health check")},
    .details = "Each serving node checks that the target answers in its protocol, and that the credential logs in. "
        "The check fails after two failed attempts in a row. `rap resource list` shows the result, and a failing check raises an alert.",
    .done = "[{off}Removed|Enabled] the health check of resource {id}.")

CHANGE(resource, delete, RESOURCE_DELETE, ORGANIZATION_ADMIN, "DELETE", "/v1/resources/{id}", 200,
    "Delete a resource and its grants", .fields = {ID("R")}, .done = "Deleted resource {id} and its grants.")

EVENTS("resource_changed", "resource_check_set", "resource_created", "resource_deleted", "resource_described",
       "resource_labelled", "resource_publish_failed")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_RESOURCE_H)
#define RAP_WIRE_NOUN_RESOURCE_H

#include "wire/app_settings.h"
#include "wire/limits.h"
#include "wire/msg.h"

#define WEB_APP_FIELDS(X, T)                                                    \
    X(T, 40, FLAG, identity, 0, MSG_SINCE(LEVEL_30))                            \
    X(T, 41, STR, tls_verify, TLS_VERIFY_MAX_BYTES, MSG_SINCE(LEVEL_30))        \
    X(T, 42, STR, sso_callbacks, SSO_CALLBACKS_MAX_BYTES, MSG_SINCE(LEVEL_30))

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
    X(T, 10, FLAG, legacy_rdp_allowed, 0, MSG_SINCE(LEVEL_30)) \
    X(T, 20, LIST, labels, LABEL_ITEMS_MAX, MSG_SINCE(LEVEL_30)) /* of str: KEY=VALUE */ \
    X(T, 30, STR, record, 8, MSG_SINCE(LEVEL_31)) /* as in resource_set */ \
    WEB_APP_FIELDS(X, T)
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
    X(T, 10, FLAG, legacy_rdp_allowed, 0, MSG_SINCE(LEVEL_30)) \
    X(T, 30, STR, record, 8, MSG_SINCE(LEVEL_30)) /* try, must; "": as the grant says */ \
    WEB_APP_FIELDS(X, T)
MSG_DECLARE(resource_set, RESOURCE_SET_FIELDS)

#define RESOURCE_DELETE_FIELDS(X, T) X(T, 1, ID, resource_id, 0, MSG_REQUIRED)
MSG_DECLARE(resource_delete, RESOURCE_DELETE_FIELDS)

#define RESOURCE_LABEL_FIELDS(X, T)                                               \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                                     \
    X(T, 2, LIST, labels, LABEL_ITEMS_MAX, 0) /* of str: KEY=VALUE or KEY- */     \
    X(T, 3, FLAG, replace, 0, 0)              /* the other labels are removed */
MSG_DECLARE(resource_label, RESOURCE_LABEL_FIELDS)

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
