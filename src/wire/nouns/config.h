/* What nodes are told: their signed configuration. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(leak, COL("KIND", "what", TEXT) COL("NAME", "name", TEXT) COL("REASON", "why", TEXT)
       WIDE("FULL ENTRY", "fields", TEXT, "The complete entry, as the node stores it"))

CALL(config, leak, INDEX, READ, AUDITOR, "GET", "/v1/configs/{id}/leak", 200,
    "Show what a compromised node's configuration would disclose", .fields = {PATH("id", "N"), PAGE},
    .details = "Lists every name, address, id and key in the current configuration of node N. An attacker with the "
        "node's disk also gets the node's own key, its files and the data of its programs. `rap node revoke` "
        "invalidates the key.",
    .many = true, .answer = "leak", .empty = "The node's configuration discloses no entries.")

ANSWER(config_placement, COL("NODE", "node_name", TEXT) COL("STATE", "state", STATE, "complete, short, unknown or none")
       COL("COPIES", "available", NUMBER) COL("REQUESTED", "requested", NUMBER)
       COL("KEPT BY", "keepers", LIST, "Each storage node, with the state of its copy in parentheses unless the copy is current")
       WIDE("ID", "node_id", ID))

CALL(config, placement, STALE, READ, AUDITOR, "GET", "/v1/config-placements", 200,
    "List the nodes that keep a copy of each node's configuration", .fields = {PAGE},
    .details = "Nodes with the role config-storage keep the copies. Authorities and client devices have none.",
    .many = true, .answer = "config_placement", .empty = "No nodes found.")

ANSWER(config_copies, KEYS(NUMBER, "copies"))

CHANGE(config, copies, CONFIG_COPIES, CLUSTER_ADMIN, "PATCH", "/v1/configs", 200,
    "Set the number of cached copies of each node's configuration",
    .fields = {WORD("copies", "N", "The number of copies, from 0 to 5 (default: 2)", .type = METHOD_UINT)},
    .details = "N is from 0 to 5, and the default is 2. Nodes with the role config-storage hold the copies, which are "
        "used while no authority is reachable. Each copy is encrypted for the node that it belongs to. The copies are "
        "placed in different node groups if possible.",
    .answer = "config_copies",
    .done = "Set the number of cached copies of each node's configuration to {copies}. Nodes with the role "
        "config-storage hold the copies.")

EVENTS("config_copies_set")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_CONFIG_H)
#define RAP_WIRE_NOUN_CONFIG_H

#include "wire/limits.h"
#include "wire/msg.h"

#define CONFIG_COPIES_FIELDS(X, T) X(T, 1, U64, copies, 0, 0)
MSG_DECLARE(config_copies, CONFIG_COPIES_FIELDS)

#endif
