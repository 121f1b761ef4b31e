#include "wire/messages/recording_gap.h"

/* The names are stored in the state and are part of the API. */
static const struct {
    const char *name, *text;
} gaps_known[RECORDING_GAPS_COUNT + 1] = {
    {"not_started", "the recorder did not start"},
    {"disk_full", "no space is left on the disk for the recording"},
    {"size_limit", "the recording reached its size limit (--recording-size-mib)"},
    {"storage_limit", "the storage limit for recordings is reached (--recording-storage-mib)"},
    {"recorder_stopped", "the recorder was stopped"},
    {"node_lost", "the serving node was lost before it delivered the end of the recording"},
    {"output_truncated",
     "a command without a terminal exceeded the 256 KiB of output that are kept"},
    {"session_limit", "the cluster has reached its limit of 100,000 recorded sessions"},
    {"unreadable", "the serving node could not read the protocol of a connection"},
    {"unknown", "the reason is unknown"},
};

static size_t lowest_gap(uint64_t gaps)
{
    size_t i = 0;
    while (i < RECORDING_GAPS_COUNT && (gaps >> i & 1) == 0) {
        i++;
    }
    return i;
}

const char *recording_gap_name(uint64_t gaps)
{
    return gaps_known[lowest_gap(gaps)].name;
}

const char *recording_gap_text(uint64_t gaps)
{
    return gaps_known[lowest_gap(gaps)].text;
}

uint64_t recording_gaps_parse(const char *names)
{
    uint64_t gaps = 0;
    for (size_t i = 0; i < RECORDING_GAPS_COUNT; i++) {
        if (strstr(names, gaps_known[i].name) != NULL) {
            gaps |= 1ULL << i;
        }
    }
    return gaps;
}
