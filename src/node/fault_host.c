#include "node/faults.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/notify.h"

#include <errno.h>
#include <time.h>
#include <unistd.h>

#define FILE_NAME "faults"
#define FILE_MAX ((size_t)FAULTS_MAX * (FAULT_BYTES_MAX + 64))
#define SLICE_MS 1000

/* Returns false when a signal has come. */
static bool sleep_some(uint64_t ms)
{
    const struct timespec ts = {.tv_sec = (time_t)(ms / 1000),
                                .tv_nsec = (long)(ms % 1000) * 1000000};
    return nanosleep(&ts, NULL) == 0;
}

void fault_pause(uint64_t ms)
{
    uint64_t end_ms = clock_mono_ms() + ms;
    uint64_t now_ms;
    while ((now_ms = clock_mono_ms()) < end_ms) {
        /* Without this the manager would take a node that does nothing for a broken one. */
        notify_send("WATCHDOG=1");
        if (!sleep_some(end_ms - now_ms < SLICE_MS ? end_ms - now_ms : SLICE_MS)) {
            return;
        }
    }
}

void fault_keep(const char *data_dir, struct blob list, uint32_t count)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf all;
    struct mp_writer w;
    char *path = path_join(data_dir, FILE_NAME);
    if (count == 0) {
        (void)unlink(path);
    } else {
        buf_init(&all, FILE_MAX + 16);
        mp_writer_init(&w, &all);
        mp_put_array(&w, count);
        buf_add(&all, list.data, list.len);
        if (file_write_atomic(path, buf_blob(&all), 0600, &em) != 0) {
            log_warn(LOG_BASE, "cannot save the injected fault",
                     "why=\"%s\" next=\"the fault ends when this process exits\"", em.text);
        }
        buf_fini(&all);
    }
    free(path);
}

struct mp_list fault_kept_read(const char *data_dir, struct buf *raw)
{
    struct mp_reader r;
    char *path = path_join(data_dir, FILE_NAME);
    int rc = file_read(path, raw, NULL);
    free(path);
    mp_reader_init(&r, buf_blob(raw));
    struct mp_list kept = {.count = rc != 0 ? 0 : mp_get_array(&r, FAULTS_MAX)};
    if (r.err != 0 || kept.count == 0) {
        return (struct mp_list){.count = 0};
    }
    kept.raw = blob_of(r.p, (size_t)(r.end - r.p));
    return kept;
}

/* When the kill fault that was kept is over, by the host's clock; 0: there is none. */
static int64_t away_until_ms(const char *data_dir)
{
    int64_t until_ms = 0;
    struct buf raw;
    struct mp_reader r;
    buf_init(&raw, FILE_MAX + 16);
    struct mp_list list = fault_kept_read(data_dir, &raw);
    mp_reader_init(&r, list.raw);
    for (uint32_t i = 0; i < list.count; i++) {
        struct fault_kept k;
        struct fault f;
        if (msg_decode(&fault_kept_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &k) == 0 &&
            msg_decode(&fault_desc, MSG_LENIENT, k.fault, &f) == 0 &&
            blob_equal(f.kind, blob_str(fault_kind_names[FAULT_KILL])) && k.ends_at_ms > until_ms) {
            until_ms = k.ends_at_ms;
        }
    }
    buf_fini(&raw);
    return until_ms;
}

void fault_stay_away(const char *data_dir)
{
    int64_t left_ms = away_until_ms(data_dir) - clock_host_ms();
    /* No fault lasts that long, so the clock was set meanwhile. */
    if (left_ms <= 0 || left_ms > FAULT_LIFE_MAX_MS) {
        return;
    }
    log_warn(
        LOG_BASE, "an injected fault delays the start of this node",
        "seconds=%lld next=\"the node starts automatically; to start it now, remove %s/" FILE_NAME
        "\"",
        (long long)left_ms / 1000, data_dir);
    uint64_t end_ms = clock_mono_ms() + (uint64_t)left_ms;
    while (clock_mono_ms() < end_ms && away_until_ms(data_dir) != 0) {
        notify_send("EXTEND_TIMEOUT_USEC=10000000\nSTATUS=start delayed by an injected fault");
        (void)sleep_some(SLICE_MS / 4);
    }
}
