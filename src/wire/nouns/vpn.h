/* VPN connections: whole networks behind nodes, one of which leads there at a time. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(vpn, COL("NAME", "name", TEXT) COL("NETWORK", "network", TEXT)
       COL("STATE", "state", STATE, "running, waiting, blocked, disabled; unknown: its node is silent")
       COL("NODE", "owner_name", TEXT, "that leads there") COL("SINCE", "owned_at", TIME)
       COL("NEXT", "node_names", LIST, "who may lead there") COL("WHY", "detail", TEXT)
       WIDE("CAUSE", "cause", TEXT, "of the last change: created, moved, taken_over, fenced") WIDE("ADDRESS", "address", TEXT)
       WIDE("REAL", "real_network", TEXT, "what its hosts have, if people reach them by other addresses")
       WIDE("NAT", "nat", TEXT, "on; off: its hosts see each person's own address within the tunnel")
       WIDE("POLICIES", "route_count", NUMBER, "how many route policies it has")
       WIDE("CREATED", "created_at", TIME) WIDE("ID", "id", ID)
       KEYS(DOCS, "routes", "of one network: its route policies in the order in which they decide, each cidr, action, priority, qos_class")
       KEYS(LIST, "warnings", "of one network: what keeps its hosts from a network that it is joined to, or theirs from it")
       KEYS(TEXT, "cluster_id owner_node_id peer credential_ref") KEYS(TEXT, "desired_state", "enabled, disabled")
       KEYS(NUMBER, "token", "rises with each change of the node"))

ANSWER(vpn_route, COL("NETWORK", "name", TEXT) COL("PART", "cidr", TEXT) COL("ACTION", "action", TEXT, "reach, around, refuse")
       COL("PRIORITY", "priority", NUMBER) COL("CLASS", "qos_class", TEXT) WIDE("CREATED", "created_at", TIME) WIDE("ID", "id", ID)
       KEYS(TEXT, "cluster_id vpn_connection_id"))

CALL(vpn, list, STALE, READ, AUDITOR, "GET", "/v1/vpn-connections", 200, "networks behind nodes, and which node leads there",
    .many = true, .fields = {PAGE},
    .empty = "no networks: `rap vpn create NAME --network 10.20.0.0/16 --node N` makes one")

CALL(vpn, show, STALE, READ, AUDITOR, "GET", "/v1/vpn-connections/{id}", 200, "one network, and how it is",
    .fields = {ID("V")})

CHANGE(vpn, create, VPN_CREATE, CLUSTER_ADMIN, "POST", "/v1/vpn-connections", 201,
    "let people reach a whole network behind nodes", .fields = {WORD("name", "NAME", ""),
    NEED("network", "CIDR", "such as 10.20.0.0/16; internet: all public addresses"),
    NEED("nodes", NULL, "who may lead there; the first one begins", .type = METHOD_STRS),
    OPTION("address", "IP", "of that network, free: it goes where the network is led, and connections go on"),
    OPTION("real_network", "CIDR", "what its hosts have, if that is not `network`: of the same size, and mapped one to one"),
    OPTION("nat", "on|off", "off: its hosts see each person's own address, and its router needs a route to 198.18.0.0/15 by `address`"),
    OPTION("peer", "TEXT", "it is behind this peer of WireGuard: a configuration without secret keys"),
    OPTION("credential_ref", "REF", "file:NAME or exec:NAME: its private key, on the nodes", .option = "credential")},
    .done = "created; `rap grant create --user NAME --resource NETWORK` lets somebody use it")

CHANGE(vpn, move, VPN_MOVE, CLUSTER_ADMIN, "POST", "/v1/vpn-connections/{id}/move", 200,
    "have another of its nodes lead to a network", .fields = {ID("V"), WORD("node", "N", "")}, .done = "moved",
    .details = "If the active gateway cannot reach an authority, switch it off first. It may otherwise continue to forward.")

CHANGE(vpn, fence, VPN_FENCE, RECOVERY_ADMIN, "POST", "/v1/vpn-connections/{id}/fence", 200,
    "take a node out of a network; if it leads there, the next one does",
    .fields = {ID("V"), OPTION("node", "N", "without it, the one that leads there now")},
    .details = "A gateway that cannot reach an authority may continue to forward. Make sure that it is switched off.")

CHANGE(vpn, disable, VPN_SET, CLUSTER_ADMIN, "POST", "/v1/vpn-connections/{id}/disable", 200,
    "keep a network with its grants, but have no node lead there", .fields = {ID("V")},
    .done = "disabled; no node leads there until `rap vpn enable`")

CHANGE(vpn, enable, VPN_SET, CLUSTER_ADMIN, "POST", "/v1/vpn-connections/{id}/enable", 200,
    "have a node lead to a network again", .fields = {ID("V")}, .done = "enabled")

CHANGE(vpn, route, VPN_ROUTE, CLUSTER_ADMIN, "POST", "/v1/vpn-connections/{id}/routes", 200,
    "say what becomes of packets for a part of a network", .answer = "vpn_route",
    .fields = {ID("V"), WORD("cidr", "CIDR", "such as 10.20.7.0/24, or one address"),
    NEED("action", "reach|around|refuse", "reach: by the tunnel; around: the usual way of each host; refuse: not at all"),
    NUMBER("priority", "N", "1 to 65535; the lowest decides, then the longest prefix (default 100)"),
    OPTION("qos_class", "interactive|reliable|bulk|droppable", "in the queues of relays, of what comes from there (default bulk)",
    .option = "class")},
    .details = "What no policy is about is reached. A part has one policy: saying another replaces it. Connections that are open "
    "follow at once. While a network has a policy that is around or refuse, nodes of a version without policies do not lead there.",
    .done = "set; `rap vpn show` lists the policies of a network in the order in which they decide")

CHANGE(vpn, unroute, VPN_UNROUTE, CLUSTER_ADMIN, "POST", "/v1/vpn-connections/{id}/routes/remove", 200,
    "remove the policy for a part of a network", .answer = "vpn_route",
    .fields = {ID("V"), WORD("cidr", "CIDR", "as `rap vpn show` lists it")}, .done = "removed")

CHANGE(vpn, delete, VPN_DELETE, CLUSTER_ADMIN, "DELETE", "/v1/vpn-connections/{id}", 200,
    "end a network for everybody, with its resource and grants", .fields = {ID("V")}, .done = "deleted")

EVENTS("vpn_created", "vpn_deleted", "vpn_disabled", "vpn_enabled", "vpn_fenced",
       "vpn_moved", "vpn_route_removed", "vpn_route_set", "vpn_taken_over")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_VPN_H)
#define RAP_WIRE_NOUN_VPN_H

#include "wire/limits.h"
#include "wire/msg.h"

/* The network's resource has the same id and name, and its nodes are the members of a pool of that name. */
#define VPN_CREATE_FIELDS(X, T)                                                  \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED)                                         \
    X(T, 2, ID, pool_id, 0, MSG_REQUIRED)                                        \
    X(T, 3, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)                             \
    X(T, 4, STR, network, VPN_NETWORK_MAX_BYTES, MSG_REQUIRED)                   \
    X(T, 5, LIST, nodes, VPN_NODES_MAX, MSG_REQUIRED) /* of str: names or ids */ \
    X(T, 6, STR, address, VPN_NETWORK_MAX_BYTES, 0)                              \
    X(T, 7, STR, peer, VPN_PEER_MAX, MSG_SINCE(LEVEL_29)) /* WireGuard's configuration, without secrets */ \
    X(T, 8, STR, credential_ref, RESOURCE_REF_MAX_BYTES, MSG_SINCE(LEVEL_29))   \
    X(T, 9, STR, real_network, VPN_NETWORK_MAX_BYTES, MSG_SINCE(LEVEL_29))       \
    X(T, 10, STR, nat, 16, MSG_SINCE(LEVEL_29)) /* "off", or none */
MSG_DECLARE(vpn_create, VPN_CREATE_FIELDS)

/* This node takes the network over, because the owner is silent. */
#define VPN_TAKE_FIELDS(X, T)                                             \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED)                                  \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)                                 \
    X(T, 3, U64, token, 0, MSG_REQUIRED) /* of the owner that is silent */ \
    X(T, 4, FLAG, asked, 0, 0)           /* the owner has asked this node for its word, and so knows of it */ \
    X(T, 5, U64, silent_ms, 0, 0)
MSG_DECLARE(vpn_take, VPN_TAKE_FIELDS)

#define VPN_MOVE_FIELDS(X, T)            \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED) \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)
MSG_DECLARE(vpn_move, VPN_MOVE_FIELDS)

#define VPN_FENCE_FIELDS(X, T)           \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED) \
    X(T, 2, ID, node_id, 0, 0) /* nil: the one that leads there */
MSG_DECLARE(vpn_fence, VPN_FENCE_FIELDS)

#define VPN_SET_FIELDS(X, T)             \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED) \
    X(T, 2, FLAG, disabled, 0, 0)
MSG_DECLARE(vpn_set, VPN_SET_FIELDS)

#define VPN_PART_MAX_BYTES 64 /* so that what is no IPv4 is told so, and not that it is long */
#define VPN_ROUTE_FIELDS(X, T)                                                         \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED)                                               \
    X(T, 2, ID, policy_id, 0, MSG_REQUIRED) /* unless that part has a policy already */ \
    X(T, 3, STR, cidr, VPN_PART_MAX_BYTES, MSG_REQUIRED)                               \
    X(T, 4, STR, action, 16, MSG_REQUIRED)  /* vpn_action_names */                     \
    X(T, 5, U64, priority, 0, MSG_REQUIRED)                                            \
    X(T, 6, STR, qos_class, 16, 0)          /* qos_class_names, but control */
MSG_DECLARE(vpn_route, VPN_ROUTE_FIELDS)

#define VPN_UNROUTE_FIELDS(X, T)         \
    X(T, 1, ID, vpn_id, 0, MSG_REQUIRED) \
    X(T, 2, STR, cidr, VPN_PART_MAX_BYTES, MSG_REQUIRED)
MSG_DECLARE(vpn_unroute, VPN_UNROUTE_FIELDS)

#define VPN_DELETE_FIELDS(X, T) X(T, 1, ID, vpn_id, 0, MSG_REQUIRED)
MSG_DECLARE(vpn_delete, VPN_DELETE_FIELDS)

#endif
