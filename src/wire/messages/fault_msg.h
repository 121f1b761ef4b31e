/* Faults that people inject into their own cluster, to see it bear them (docs/operate/fault-injection.md). A fault names nodes, never
 * addresses, and lasts at most FAULT_LIFE_MAX_MS.
 *
 *   service "fault"   rpc, authority -> node: fault_ask -> nothing, or a refusal with a document {detail} */
#ifndef RAP_WIRE_FAULT_MSG_H
#define RAP_WIRE_FAULT_MSG_H

#include "base/err.h"
#include "wire/limits.h"
#include "wire/msg.h"

/* What a fault's amount means. */
enum fault_unit { FAULT_NO_AMOUNT, FAULT_MS, FAULT_SHIFT_MS /* either way */, FAULT_PERMILLE };

/*   X(NAME, "name", unit, most, "what it does") */
#define FAULT_KINDS(X)                                                                             \
    X(PARTITION, "partition", FAULT_NO_AMOUNT, 0, "drops all packets to and from other nodes")     \
    X(DELAY, "delay", FAULT_MS, 10000, "delays incoming packets")                                  \
    X(LOSS, "loss", FAULT_PERMILLE, 1000, "drops a share of incoming packets")                     \
    X(DUPLICATE, "duplicate", FAULT_PERMILLE, 1000, "duplicates a share of incoming packets")      \
    X(REORDER, "reorder", FAULT_PERMILLE, 1000, "reorders a share of incoming packets")            \
    X(PAUSE, "pause", FAULT_NO_AMOUNT, 0, "freezes the node")                                      \
    X(KILL, "kill", FAULT_NO_AMOUNT, 0, "kills the node, as kill -9 does")                         \
    X(CLOCK, "clock", FAULT_SHIFT_MS, 300000, "shifts the node's clock")                           \
    X(DISK_FULL, "disk-full", FAULT_NO_AMOUNT, 0, "makes writes fail as on a full disk")           \
    X(DISK_ERROR, "disk-error", FAULT_NO_AMOUNT, 0, "makes writes fail with an I/O error")         \
    X(DISK_SLOW, "disk-slow", FAULT_MS, 10000, "delays each write")

enum fault_kind {
#define FAULT_ENUM_(NAME, ...) FAULT_##NAME,
    FAULT_KINDS(FAULT_ENUM_)
#undef FAULT_ENUM_
        FAULT_KIND_COUNT
};
extern const char *const fault_kind_names[FAULT_KIND_COUNT + 1]; /* NULL-terminated */

#define FAULT_FIELDS(X, T)                                                                         \
    X(T, 1, ID, fault_id, 0, MSG_REQUIRED)                                                         \
    X(T, 2, STR, kind, 16, MSG_REQUIRED)                                                           \
    X(T, 3, I64, amount, 0, 0)                                                                     \
    X(T, 4, FLAG, one_way, 0, 0)                        /* partition: they still hear the others */ \
    X(T, 5, LIST, nodes, FAULT_NODES_MAX, MSG_REQUIRED) /* of id: nodes that have the fault */     \
    X(T, 6, LIST, from, FAULT_NODES_MAX, 0) /* of id: only packets between `nodes` and these; none: all others */ \
    X(T, 7, U64, for_ms, 0, MSG_REQUIRED)
MSG_DECLARE(fault, FAULT_FIELDS)
#define FAULT_BYTES_MAX 4096 /* encoded */
#define FAULT_LEAD_MS 1000   /* from the decision to the beginning, so that all nodes know of it in time */

/* Checks that a fault is possible: kind, amount, duration, and no node named twice. -ERR_INVALID with a text;
 * ret_kind may be NULL. */
int fault_check(const struct fault *f, enum fault_kind *ret_kind, struct errmsg *em);
enum fault_unit fault_unit_of(enum fault_kind kind);
/* Whether a fault is about packets, so that the fabric makes it. */
bool fault_is_of_packets(enum fault_kind kind);
bool fault_names(const struct mp_list *ids, const struct uuid *id);

/* The owner lets faults be injected from now on, signed with the root key. seq rises, so that nobody can repeat a
 * permit. */
#define FAULT_PERMIT_FIELDS(X, T)            \
    X(T, 1, ID, cluster_id, 0, MSG_REQUIRED) \
    X(T, 2, U64, seq, 0, MSG_REQUIRED)
MSG_DECLARE(fault_permit, FAULT_PERMIT_FIELDS)

enum fault_step {
    FAULT_ASK = 1,   /* would the node do it? */
    FAULT_BEGIN = 2, /* the fault begins in in_ms */
    FAULT_END = 3,   /* the fault ends now; fault_id nil: all of them do */
};
/* What a node keeps beside its data, so that a fault goes on when the process is started again. */
#define FAULT_KEPT_FIELDS(X, T)                          \
    X(T, 1, BIN, fault, FAULT_BYTES_MAX, MSG_REQUIRED)   \
    X(T, 2, I64, ends_at_ms, 0, MSG_REQUIRED) /* by the host's clock */
MSG_DECLARE(fault_kept, FAULT_KEPT_FIELDS)

#define FAULT_ASK_FIELDS(X, T)             \
    X(T, 1, U64, step, 0, MSG_REQUIRED)    \
    X(T, 2, BIN, fault, FAULT_BYTES_MAX, 0) \
    X(T, 3, U64, in_ms, 0, 0)              \
    X(T, 4, ID, fault_id, 0, 0)            \
    X(T, 5, I64, received_until_ms, 0, 0) /* without fault_id: faults that came later stay; by the node's host clock */
MSG_DECLARE(fault_ask, FAULT_ASK_FIELDS)

#endif
