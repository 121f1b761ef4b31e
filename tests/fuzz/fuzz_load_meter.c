/* The texts of /proc/stat and /proc/meminfo. Each half of the input is one reading of both files. */
#include "agent/load_meter.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct load_meter meter = {.started = false};
    const size_t half = size / 2;
    for (size_t i = 0; i < 2; i++) {
        char *text = xcalloc(1, half + 1);
        if (half > 0) {
            memcpy(text, data + i * half, half);
        }
        load_meter_update(
            &meter, &(struct load_counters){
                        .at_ms = i * 1000, .proc_stat = text, .proc_meminfo = text, .cpus = 1});
        free(text);
        CHECK(meter.report.cpu_permille <= 1000);
        CHECK(meter.report.memory_used_bytes <= meter.report.memory_bytes);
    }
    return 0;
}
