/* The address ranges of a delegated pool, and the target of a resource, as administrators type them. */
#include "fuzz/fuzz.h"

#include "agent/access/target.h"
#include "wire/limits.h"
#include "wire/target_ranges.h"

/* The serving node parses the target again, from a lease. */
static void parse_leased_target(struct blob in)
{
    const struct config_lease lease = {
        .resource_name = blob_str("db"), .protocol = blob_str("postgres"), .target = in};
    struct target target;
    if (target_parse(&lease, &target, NULL) != 0) {
        fuzz_observe("refused");
        return;
    }
    CHECK(target.host[0] != '\0' && target.port[0] != '\0');
    fuzz_observe("%s port %s", target.host, target.port);
}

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
    parse_leased_target(in);
    buf_fini(&canonical);
    buf_fini(&again);
    return 0;
}

void fuzz_generate_seeds(void)
{
    fuzz_seed("ipv6-with-port", blob_str("[2001:db8::1]:22"), "2001:db8::1 port 22");
    fuzz_seed("ipv6-alone", blob_str("2001:db8::1"), "2001:db8::1 port 5432");
    fuzz_seed("open-bracket", blob_str("[2001:db8::1"), "refused");
    fuzz_seed("large-port", blob_str("db:65536"), "refused");
}
