#include "agent/load_meter.h"

#include <ctype.h>

/* Larger numbers are not real, and could overflow the arithmetic below. */
#define NUMBER_MAX (UINT64_C(1) << 48)

/* Returns the text after the number, or NULL. */
static const char *read_number(const char *text, uint64_t *ret)
{
    char *end;
    text += strspn(text, " ");
    if (!isdigit((unsigned char)*text)) {
        return NULL;
    }
    const uint64_t number = strtoull(text, &end, 10);
    if (number > NUMBER_MAX) {
        return NULL;
    }
    *ret = number;
    return end;
}

/* The first line of proc_stat(5): user, nice, system, idle, iowait, irq, softirq and steal. */
static void read_ticks(const char *text, uint64_t *ret_busy, uint64_t *ret_total)
{
    enum { IDLE = 3, IOWAIT = 4, COLUMNS = 8 };
    uint64_t busy = 0, total = 0;
    text = strncmp(text, "cpu ", 4) == 0 ? text + 4 : NULL;
    for (int i = 0; i < COLUMNS && text != NULL; i++) {
        uint64_t ticks = 0;
        text = read_number(text, &ticks);
        busy += i == IDLE || i == IOWAIT ? 0 : ticks;
        total += ticks;
    }
    *ret_busy = text == NULL ? 0 : busy;
    *ret_total = text == NULL ? 0 : total;
}

static bool read_kib(const char *text, const char *key, uint64_t *ret)
{
    const char *line = strstr(text, key);
    return line != NULL && read_number(line + strlen(key), ret) != NULL;
}

static uint64_t per_second(uint64_t before, uint64_t now, uint64_t interval_ms)
{
    return now < before ? 0 : (now - before) * 1000 / interval_ms;
}

void load_meter_update(struct load_meter *meter, const struct load_counters *now)
{
    struct load_report *r = &meter->report;
    uint64_t total_kib = 0, available_kib = 0, busy, total;
    const bool has_memory = read_kib(now->proc_meminfo, "MemTotal:", &total_kib) &&
                            read_kib(now->proc_meminfo, "MemAvailable:", &available_kib) &&
                            available_kib <= total_kib;
    r->memory_bytes = has_memory ? total_kib * 1024 : 0;
    r->memory_used_bytes = has_memory ? (total_kib - available_kib) * 1024 : 0;
    r->connections = now->connections;
    if (meter->started && now->at_ms < meter->at_ms + LOAD_INTERVAL_MIN_MS) {
        return;
    }
    read_ticks(now->proc_stat, &busy, &total);
    if (meter->started) {
        const bool has_cpu = meter->total_ticks > 0 && total > meter->total_ticks &&
                             busy >= meter->busy_ticks;
        /* The kernel's iowait can decrease, so the busy share can exceed the whole. */
        const uint64_t permille = has_cpu ? (busy - meter->busy_ticks) * 1000 /
                                                (total - meter->total_ticks)
                                          : 0;
        r->cpus = has_cpu ? now->cpus : 0;
        r->cpu_permille = permille < 1000 ? permille : 1000;
        r->interval_ms = now->at_ms - meter->at_ms;
        r->received_bytes_per_second = per_second(meter->received_bytes, now->received_bytes,
                                                  r->interval_ms);
        r->sent_bytes_per_second = per_second(meter->sent_bytes, now->sent_bytes, r->interval_ms);
    }
    meter->started = true;
    meter->at_ms = now->at_ms;
    meter->busy_ticks = busy;
    meter->total_ticks = total;
    meter->received_bytes = now->received_bytes;
    meter->sent_bytes = now->sent_bytes;
}
