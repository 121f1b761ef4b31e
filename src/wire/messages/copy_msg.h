/* Configurations that neighbours keep for the time without an authority. Each is sealed for its node (pki/sealed.h), so that whoever
 * keeps it knows whose it is, and its length.
 *
 *   service "copies"  stream, node with the role config-storage -> authority: copies_held ->, config_copy <- (each change)
 *   service "copy"    rpc, node -> such a node: copy_ask -> copy_answer; of its own configuration, and no other */
#ifndef RAP_WIRE_COPY_MSG_H
#define RAP_WIRE_COPY_MSG_H

#include "wire/limits.h"
#include "wire/msg.h"

/* What was told to the end already, by whichever authority. */
#define COPIES_HELD_FIELDS(X, T)              \
    X(T, 1, U64, epoch, 0, 0)                 \
    X(T, 2, U64, config_version, 0, 0)        \
    X(T, 3, I64, all_at_ms, 0, 0) /* when each copy was told anew */
MSG_DECLARE(copies_held, COPIES_HELD_FIELDS)

#define CONFIG_COPY_FIELDS(X, T)                                                          \
    X(T, 1, ID, node_id, 0, 0)              /* absent: those were all, up to this version */ \
    X(T, 2, U64, epoch, 0, 0)                                                             \
    X(T, 3, U64, config_version, 0, 0)                                                    \
    X(T, 4, I64, issued_at_ms, 0, 0)                                                      \
    X(T, 5, BIN, sealed, CONFIG_SEALED_MAX, 0) /* signed_config */                        \
    X(T, 6, FLAG, all, 0, 0)                /* of the last: who was not told is kept no more */
MSG_DECLARE(config_copy, CONFIG_COPY_FIELDS)

/* What the node holds: it wants something newer. */
#define COPY_ASK_FIELDS(X, T)                 \
    X(T, 1, U64, epoch, 0, 0)                 \
    X(T, 2, U64, config_version, 0, 0)        \
    X(T, 3, I64, issued_at_ms, 0, 0)
MSG_DECLARE(copy_ask, COPY_ASK_FIELDS)
#define COPY_ANSWER_FIELDS(X, T)                                       \
    X(T, 1, BIN, sealed, CONFIG_SEALED_MAX, 0) /* absent: nothing newer */
MSG_DECLARE(copy_answer, COPY_ANSWER_FIELDS)

#endif
