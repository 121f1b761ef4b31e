/* How relays treat each class of traffic. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(qos, COL("CLASS", "channel_class", TEXT) COL("PRIORITY", "priority", NUMBER)
       COL("FLOOR_PERMILLE", "floor_permille", NUMBER)
       COL("RATE_KBPS", "rate", NUMBER, "The rate limit in kbit/s per next hop") COL("LIMIT_KIB", "limit_kib", NUMBER)
       COL("MAX_AGE_MS", "life_ms", NUMBER) WIDE("DROPPABLE", "droppable", FLAG) WIDE("CONFIGURED", "configured", FLAG))

QUERY(qos, list, qos, AUDITOR, "/v1/qos", "List the QoS settings of each traffic class on relays",
    .many = true, .empty = "No traffic classes found.")

CHANGE(qos, set, QOS_SET, PLATFORM_ADMIN, "PATCH", "/v1/qos/{id}", 200, "Change the QoS settings of a traffic class",
    .fields = {
        ID("CLASS"),
        NUMBER("priority", "N", "Priority from 0 to 9; lower numbers are sent first"),
        NUMBER("rate", "KBPS", "Rate limit per next hop in kbit/s, or 0 for no limit", .key = "rate_kbps"),
        SWITCH("droppable", "Drop packets early when the queue delay stays high"),
        NUMBER("floor_permille", "N",
               "Guaranteed share, in thousandths of the traffic of higher-priority classes (0 to 500)",
               .option = "floor"),
        NUMBER("limit_kib", "KIB", "Queue size per next hop in KiB (16 to 16384)", .option = "limit"),
        TIME("life", "T", "Drop packets that have been queued for longer than this (20ms to 10s)", .key = "life_ms")},
    .details = "CLASS is control, interactive, reliable, bulk or droppable. Omitted settings keep their values.",
    .some = true, .done = "Updated the QoS settings of traffic class {id}.")

CHANGE(qos, reset, QOS_SET, PLATFORM_ADMIN, "DELETE", "/v1/qos/{id}", 200,
    "Reset a traffic class to the default QoS settings", .fields = {ID("CLASS")},
    .done = "Reset traffic class {id} to the default QoS settings.")

EVENTS("qos_policy_reset", "qos_policy_set")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_QOS_H)
#define RAP_WIRE_NOUN_QOS_H

#include "wire/limits.h"
#include "wire/msg.h"

#define QOS_SET_FIELDS(X, T)                                              \
    X(T, 1, STR, channel_class, 16, MSG_REQUIRED) /* qos_class_names */    \
    X(T, 2, FLAG, reset, 0, 0)                                            \
    X(T, 3, U64, priority, 0, 0)                                          \
    X(T, 4, U64, rate_kbps, 0, 0)      /* 0: as much as there is */        \
    X(T, 5, FLAG, droppable, 0, 0)                                        \
    X(T, 6, U64, floor_permille, 0, 0)                                    \
    X(T, 7, U64, limit_kib, 0, 0)                                         \
    X(T, 8, U64, life_ms, 0, 0)
MSG_DECLARE(qos_set, QOS_SET_FIELDS)

#endif
