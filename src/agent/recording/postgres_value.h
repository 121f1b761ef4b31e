/* Converts a value from PostgreSQL's binary format to the text that the server prints for it, with ISO dates and the time zone UTC. */
#ifndef RAP_AGENT_RECORDING_POSTGRES_VALUE_H
#define RAP_AGENT_RECORDING_POSTGRES_VALUE_H

#include "base/buf.h"

#define POSTGRES_VALUE_TEXT_MAX 2048

/* Replaces the contents of `out`. With `is_cut`, the bytes are the beginning of a value, and the result is the beginning of its text.
 * Returns false if the type is not supported, the bytes are not a value of the type, or the text exceeds the buffer's maximum. */
bool postgres_value_decode(uint32_t type_oid, struct blob bytes, bool is_cut, struct buf *out);

#endif
