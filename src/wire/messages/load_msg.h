/* The load of a node. It travels in heartbeats and stays in the leader's memory. */
#ifndef RAP_WIRE_LOAD_MSG_H
#define RAP_WIRE_LOAD_MSG_H

#include "wire/msg.h"

#define LOAD_REPORT_MAX 256

#define LOAD_REPORT_FIELDS(X, T)                                                             \
    X(T, 1, U64, cpus, 0, 0)         /* of the host; 0: cpu_permille is unknown */           \
    X(T, 2, U64, cpu_permille, 0, 0) /* of all CPUs together */                              \
    X(T, 3, U64, memory_bytes, 0, 0) /* of the host; 0: memory_used_bytes is unknown */      \
    X(T, 4, U64, memory_used_bytes, 0, 0)                                                    \
    X(T, 5, U64, connections, 0, 0) /* open connections to resources that the node serves */ \
    X(T, 6, U64, interval_ms, 0, 0) /* that the rates cover; 0: the rates are unknown */     \
    X(T, 7, U64, received_bytes_per_second, 0, 0)                                            \
    X(T, 8, U64, sent_bytes_per_second, 0, 0)
MSG_DECLARE(load_report, LOAD_REPORT_FIELDS)

#endif
