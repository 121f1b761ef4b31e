/* Memberships: since when a node belongs. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(membership, KEYS(TEXT, "cluster_id node_id node_name membership_status group_id")
       KEYS(TIME, "joined_at last_seen_at"))

QUERY(membership, list, memberships, AUDITOR, "/v1/memberships", "List the memberships of nodes", .fields = {PAGE},
    .many = true, .bare = true)

EVENTS("membership_disabled", "membership_enabled")
/* clang-format on */

#endif
