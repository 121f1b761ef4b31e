/* Routes of the overlay, as the node that is asked has them. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(route, COL("DESTINATION", "destination", ID) COL("NEXT_HOP", "next_hop", ID)
       COL("DIRECT", "direct", FLAG, "Whether the next hop is the destination")
       COL("METRIC_US", "metric_us", NUMBER, "The latency, plus penalties for loss, load and failures")
       COL("HOPS", "hops", NUMBER) COL("REFUSAL", "refusal", TEXT) KEYS(NUMBER, "seqno") KEYS(FLAG, "selected")
       KEYS(FLAG, "feasible", "Whether the route cannot form a loop (RFC 8966 section 3.5.1)")
       KEYS(TEXT, "intent", "The routing intent that applies to this path")
       KEYS(NUMBER, "intent_cost_us", "The cost that the intent adds when this node selects a path"))
ANSWER(route_id, KEYS(TEXT, "route_id")
       KEYS(TIME, "expires_at", "The time at which the route expires unless it is used"))

HERE(route, list, READ, AUDITOR, "GET", "/v1/routes", 200, "List this node's overlay routes and their next hops",
    .many = true, .empty = "This node has no overlay routes.")

HERE(route, open, ACTION, CLUSTER_ADMIN, "POST", "/v1/routes", 201,
    "Open a route to a node, a resource or the best node of a pool",
    .fields = {WORD("to", "SELECTOR", "node:ID, pool:NAME, resource:NAME or resource:ORG/NAME")},
    .details = "SELECTOR is node:ID, pool:NAME or resource:NAME. Write resource:ORG/NAME if two organizations of this "
        "node use the same name.\n\n"
        "The command prints an opaque route id, which you can use as in `rap node ping route:ID`. The destination node "
        "and the relays are selected at each use, and may change. A route expires after 10 minutes without use.",
    .answer = "route_id", .neutral = true)

HERE(route, close, ACTION, CLUSTER_ADMIN, "POST", "/v1/routes/{id}/close", 200, "Close a route", .fields = {ID("ID")},
    .answer = "route_id", .done = "Closed route {id}.", .neutral = true)

HERE(route, explain, READ, AUDITOR, "GET", "/v1/routes/{dst}", 200,
    "Show the paths to a node, their costs and the selected path", .fields = {PATH("dst", "DST")},
    .details = "DST is a node id, or the beginning of an id that this node knows. On an authority, it can also be a "
        "node name. With pool:NAME or resource:NAME, the destination is the node that a route would currently "
        "select.\n\n"
        "If there is no path, the command reports one of these reasons: no_role, no_route, policy, hop_limit, revoked "
        "or udp_blocked.")
/* clang-format on */

#endif
