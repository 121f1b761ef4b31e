/* The reasons that a session recording is incomplete. Messages carry a set of them as bits, and the state stores their names. */
#ifndef RAP_WIRE_RECORDING_GAP_H
#define RAP_WIRE_RECORDING_GAP_H

#include "base/base.h"

enum recording_gap {
    RECORDING_GAP_NOT_STARTED = 1 << 0,
    RECORDING_GAP_DISK_FULL = 1 << 1,
    RECORDING_GAP_SIZE_LIMIT = 1 << 2,
    RECORDING_GAP_STORAGE_LIMIT = 1 << 3,
    RECORDING_GAP_RECORDER_STOPPED = 1 << 4,
    RECORDING_GAP_NODE_LOST = 1 << 5,
    RECORDING_GAP_OUTPUT_TRUNCATED = 1 << 6,
    RECORDING_GAP_SESSION_LIMIT = 1 << 7,
    RECORDING_GAP_UNREADABLE = 1 << 8,
};
#define RECORDING_GAPS_COUNT 9

/* With the gap of a limit: only this party's share is reached. It selects the text for the user, and is never stored. */
enum recording_party {
    RECORDING_PARTY_USER = 1 << 29,
    RECORDING_PARTY_ORGANIZATION = 1 << 30,
};
#define RECORDING_PARTIES ((uint64_t)RECORDING_PARTY_USER | RECORDING_PARTY_ORGANIZATION)

/* The name of the lowest gap in the set, such as "disk_full"; "unknown" if there is none. */
const char *recording_gap_name(uint64_t gaps);
/* The same gap as a clause for users, of at most 90 bytes. */
const char *recording_gap_text(uint64_t gaps);
/* The set that a list such as "disk_full,size_limit" names. */
uint64_t recording_gaps_parse(const char *names);

#endif
