/* Routes of the overlay, as the node that is asked has them. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(route, COL("DESTINATION", "destination", ID) COL("NEXT_HOP", "next_hop", ID)
       COL("DIRECT", "direct", FLAG, "the next hop is the destination")
       COL("METRIC_US", "metric_us", NUMBER, "latency, and what loss, load and failures are worth")
       COL("HOPS", "hops", NUMBER) COL("REFUSAL", "refusal", TEXT) KEYS(NUMBER, "seqno")
       KEYS(FLAG, "selected") KEYS(FLAG, "feasible", "it cannot close a loop (RFC 8966 section 3.5.1)")
       KEYS(TEXT, "intent", "the owner's intent that is about this way")
       KEYS(NUMBER, "intent_cost_us", "what it adds for this node's choice"))
ANSWER(route_id, KEYS(TEXT, "route_id") KEYS(TIME, "expires_at", "unless it is used before"))

HERE(route, list, READ, AUDITOR, "GET", "/v1/routes", 200, "where this node's overlay leads, and over whom",
    .many = true, .empty = "no routes")

HERE(route, open, ACTION, CLUSTER_ADMIN, "POST", "/v1/routes", 201,
    "a route to a node, a resource, or whichever of an egress pool is best", .answer = "route_id",
    .fields = {WORD("to", "SELECTOR", "node:ID, pool:NAME, resource:NAME or resource:ORG/NAME")},
    .details = "SELECTOR is node:ID, pool:NAME, or resource:NAME (resource:ORG/NAME where two organizations "
    "of this node have one of that name). The answer is an opaque id: which node it leads to, and over "
    "which relays, is chosen at each use (`rap node ping route:ID`) and may change. It expires when it was "
    "not used for 10 minutes.", .neutral = true)

HERE(route, close, ACTION, CLUSTER_ADMIN, "POST", "/v1/routes/{id}/close", 200, "give a route up",
    .answer = "route_id", .fields = {ID("ID")}, .done = "closed", .neutral = true)

HERE(route, explain, READ, AUDITOR, "GET", "/v1/routes/{dst}", 200,
    "the paths to a node: their costs, the one chosen, or why none", .fields = {PATH("dst", "DST")},
    .details = "DST is a node id, or the beginning of one that this node has heard of, or on an authority a "
    "name; pool:NAME or resource:NAME is the node that a route there would lead to now. A refusal is one of "
    "no_role, no_route, policy, hop_limit, revoked, udp_blocked.")
/* clang-format on */

#endif
