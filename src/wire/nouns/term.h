/* Terms: who led, and when. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(term, COL("EPOCH", "epoch", NUMBER) COL("TERM", "term", NUMBER) COL("LEADER", "leader_name", TEXT)
       COL("STARTED", "started_at", TIME) COL("ENDED", "ended_at", TIME)
       KEYS(TEXT, "cluster_id leader_node_id"))

QUERY(term, list, terms, AUDITOR, "/v1/terms", "List the leader of each Raft term, with its epoch and times",
    .fields = {PAGE}, .many = true, .command = "authority terms", .empty = "No leader has been elected yet.")

EVENTS("term_started")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_TERM_H)
#define RAP_WIRE_NOUN_TERM_H

#include "wire/limits.h"
#include "wire/msg.h"

#define TERM_START_FIELDS(X, T)                                    \
    X(T, 1, U64, term, 0, MSG_REQUIRED)                            \
    X(T, 2, ID, leader_id, 0, MSG_REQUIRED)
MSG_DECLARE(term_start, TERM_START_FIELDS)

#endif
