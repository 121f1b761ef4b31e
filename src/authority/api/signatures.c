#include "authority/api/signatures.h"
#include "authority/node_api/serve.h"

#include "wire/limits.h"

#include <sys/queue.h>

#define ROWS 1024 /* of devices, by the beginning of their keys */
#define FIRST 8   /* places of a new share */

struct share {
    LIST_ENTRY(share) link;
    uint8_t device[32];
    int64_t newest_ms, forgotten_ms; /* what is not newer than that may have come */
    size_t count;
    struct seen {
        int64_t time_ms;
        uint8_t signature[16];
    } *seen;
};

struct signatures {
    LIST_HEAD(, share) rows[ROWS];
    size_t swept, devices;
};

struct signatures *signatures_new(void)
{
    return xcalloc(1, sizeof(struct signatures));
}

static void drop(struct signatures *s, struct share *one)
{
    LIST_REMOVE(one, link);
    s->devices--;
    free(one->seen);
    free(one);
}

void signatures_free(struct signatures *s)
{
    for (size_t i = 0; s != NULL && i < ROWS; i++) {
        while (!LIST_EMPTY(&s->rows[i])) {
            drop(s, LIST_FIRST(&s->rows[i]));
        }
    }
    free(s);
}

size_t signatures_devices(const struct signatures *s)
{
    return s->devices;
}

/* What is older than ASK_AGE_MAX_MS is refused anyway. One row with each request: all are looked at again and again. */
static void sweep(struct signatures *s, int64_t now_ms)
{
    struct share *one, *next;
    for (one = LIST_FIRST(&s->rows[s->swept]); one != NULL; one = next) {
        next = LIST_NEXT(one, link);
        if (one->newest_ms < now_ms - ASK_AGE_MAX_MS) {
            drop(s, one);
        }
    }
    s->swept = (s->swept + 1) % ROWS;
}

static struct share *share_of(struct signatures *s, struct blob device)
{
    struct share *one;
    CHECK(device.len >= sizeof one->device);
    size_t row = (device.data[0] | (size_t)device.data[1] << 8) % ROWS;
    LIST_FOREACH(one, &s->rows[row], link)
    {
        if (memcmp(one->device, device.data, sizeof one->device) == 0) {
            return one;
        }
    }
    one = xcalloc(1, sizeof *one);
    memcpy(one->device, device.data, sizeof one->device);
    LIST_INSERT_HEAD(&s->rows[row], one, link);
    s->devices++;
    return one;
}

/* Where the next one goes: into the place of the oldest, once there are no more places to be had. */
static struct seen *place(struct share *one, int64_t now_ms)
{
    size_t oldest = 0;
    for (size_t i = 1; i < one->count; i++) {
        oldest = one->seen[i].time_ms < one->seen[oldest].time_ms ? i : oldest;
    }
    bool over = one->count > 0 && one->seen[oldest].time_ms < now_ms - ASK_AGE_MAX_MS;
    if (!over && one->count < SIGNATURES_OF_DEVICE) {
        size_t count = one->count == 0 ? FIRST : 2 * one->count;
        one->seen = xrealloc(one->seen, count * sizeof *one->seen);
        memset(one->seen + one->count, 0, (count - one->count) * sizeof *one->seen);
        oldest = one->count;
        one->count = count;
    }
    return &one->seen[oldest];
}

enum signature_is signatures_take(struct signatures *s, struct blob device, struct blob signature,
                                  int64_t time_ms, int64_t now_ms)
{
    size_t ahead = 0;
    sweep(s, now_ms);
    struct share *one = share_of(s, device);
    CHECK(signature.len >= sizeof one->seen->signature);
    if (time_ms <= one->forgotten_ms) {
        return SIGNATURE_SEEN;
    }
    for (size_t i = 0; i < one->count; i++) {
        const struct seen *old = &one->seen[i];
        if (old->time_ms == time_ms &&
            memcmp(old->signature, signature.data, sizeof old->signature) == 0) {
            return SIGNATURE_SEEN;
        }
        ahead += old->time_ms > now_ms + SIGNATURES_AHEAD_MS;
    }
    if (time_ms > now_ms + SIGNATURES_AHEAD_MS && ahead >= SIGNATURES_AHEAD_MAX) {
        return SIGNATURE_AHEAD;
    }
    struct seen *at = place(one, now_ms);
    one->forgotten_ms = at->time_ms > one->forgotten_ms ? at->time_ms : one->forgotten_ms;
    one->newest_ms = time_ms > one->newest_ms ? time_ms : one->newest_ms;
    at->time_ms = time_ms;
    memcpy(at->signature, signature.data, sizeof at->signature);
    return SIGNATURE_NEW;
}
