/* The address ranges of a delegated pool, and the target of a resource, as administrators type them. */
#include "fuzz/fuzz.h"

#include "wire/limits.h"
#include "wire/target_ranges.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct blob in = blob_of(data, size);
    struct buf canonical;
    struct buf again;
    buf_init(&canonical, (size_t)2 * POOL_TARGETS_MAX_BYTES);
    buf_init(&again, (size_t)2 * POOL_TARGETS_MAX_BYTES);
    if (target_ranges_add(in, &canonical, &ERRMSG_INIT) == 0) {
        CHECK(canonical.len <= POOL_TARGETS_MAX_BYTES);
        CHECK(target_ranges_add(buf_blob(&canonical), &again, &ERRMSG_INIT) == 0);
        CHECK(blob_equal(buf_blob(&canonical), buf_blob(&again)));
        CHECK(target_ranges_cover(in, buf_blob(&canonical)));
        CHECK(target_ranges_cover(blob_str("0.0.0.0/0 ::/0"), in));
        CHECK(!target_ranges_cover(blob_str(""), in));
    }
    CHECK(target_ranges_classify(blob_str(""), in) != TARGET_INSIDE);
    buf_fini(&canonical);
    buf_fini(&again);
    return 0;
}
