/* Recordings of terminals, for who watches them: the leader asks the node that has one.
 *
 *   service "recording.read"  rpc, authority -> node: recording_ask -> recording_part */
#ifndef RAP_WIRE_RECORDING_MSG_H
#define RAP_WIRE_RECORDING_MSG_H

#include "wire/limits.h"
#include "wire/msg.h"

#define RECORDING_ASK_FIELDS(X, T) \
    X(T, 1, ID, recording_id, 0, MSG_REQUIRED) \
    X(T, 2, U64, from, 0, 0)
MSG_DECLARE(recording_ask, RECORDING_ASK_FIELDS)

#define RECORDING_PART_FIELDS(X, T) \
    X(T, 1, BIN, lines, RECORDING_PART_MAX, 0) \
    X(T, 2, FLAG, more, 0, 0)
MSG_DECLARE(recording_part, RECORDING_PART_FIELDS)

#endif
