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

static const struct {
    uint64_t gap, party;
    const char *text;
} share_texts[] = {
    {RECORDING_GAP_STORAGE_LIMIT, RECORDING_PARTY_USER,
     "your share of the storage is full: ask an administrator to raise --recording-storage-mib"},
    {RECORDING_GAP_STORAGE_LIMIT, RECORDING_PARTY_ORGANIZATION,
     "your organization's share is full: ask an administrator to raise --recording-storage-mib"},
    {RECORDING_GAP_DISK_FULL, RECORDING_PARTY_USER,
     "your share of the disk is full: ask an administrator to free disk space"},
    {RECORDING_GAP_DISK_FULL, RECORDING_PARTY_ORGANIZATION,
     "your organization's share of the disk is full: ask an administrator to free disk space"},
    {RECORDING_GAP_SESSION_LIMIT, RECORDING_PARTY_USER,
     "you have too many recordings: ask an administrator to shorten --recording-retention"},
    {RECORDING_GAP_SESSION_LIMIT, RECORDING_PARTY_ORGANIZATION,
     "your organization has too many recordings: ask an administrator to shorten the retention"},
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
    for (size_t i = 0; i < ARRAY_SIZE(share_texts); i++) {
        if (gaps == (share_texts[i].gap | share_texts[i].party)) {
            return share_texts[i].text;
        }
    }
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
