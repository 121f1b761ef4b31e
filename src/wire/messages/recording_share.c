#include "wire/messages/recording_share.h"

MSG_DEFINE(recording_share, RECORDING_SHARE_FIELDS)

double recording_share_ratio(const struct recording_share *s)
{
    return (double)s->held / (double)(s->size > 0 ? s->size : 1);
}

bool recording_share_is_full(const struct recording_share *s)
{
    const uint64_t step = s->pool == RECORDING_POOL_SESSIONS ? 1 : RECORDING_PART_MAX;
    return s->held >= s->size || s->size - s->held < step;
}

struct recording_share_texts recording_share_describe(const struct recording_share *s)
{
    static const char *const pools[RECORDING_POOLS] = {
        [RECORDING_POOL_STORAGE] = "the recording storage",
        [RECORDING_POOL_SPOOL] = "the recording spool",
        [RECORDING_POOL_SESSIONS] = "the recorded sessions"};
    struct recording_share_texts t = {
        .remedy = "Raise the limit, shorten the retention period, or delete large recordings with "
                  "`rap session delete-recording`.",
        .command = "sudo rap cluster update --recording-storage-mib N"};
    CHECK(s->pool < RECORDING_POOLS);
    (void)snprintf(t.title, sizeof t.title, "%s %.*s has %s %s share of %s",
                   s->of_organization ? "Organization" : "User", (int)s->name.len,
                   (const char *)s->name.data,
                   recording_share_is_full(s) ? "reached" : "nearly reached",
                   s->of_organization ? "its" : "their", pools[s->pool]);
    if (s->pool == RECORDING_POOL_SESSIONS) {
        (void)snprintf(t.amount, sizeof t.amount, "%llu of %llu sessions",
                       (unsigned long long)s->held, (unsigned long long)s->size);
        t.remedy = "Shorten the retention period.";
        t.command = "sudo rap cluster update --recording-retention T";
        return t;
    }
    (void)snprintf(t.amount, sizeof t.amount, "%.1f of %.1f MiB", (double)s->held / (1 << 20),
                   (double)s->size / (1 << 20));
    if (s->by_disk) {
        t.remedy = "The disk has less space than the limit allows, so free some disk space.";
        t.command = "du -xh /var/lib/rap";
    } else if (s->pool == RECORDING_POOL_SPOOL) {
        t.remedy = "A recording leaves the spool when its session has ended and its upload is "
                   "complete. Raise the limit.";
    }
    return t;
}
