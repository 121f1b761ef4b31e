#include "fuzz/fuzz.h"

#include "wire/nat64_prefix.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ip6_prefix prefix;
    uint8_t address[16];
    uint32_t ipv4 = 0;
    if (nat64_prefix_of_response(0, blob_of(data, size), &prefix)) {
        CHECK(!ip6_prefix_is_reserved(&prefix));
        nat64_embed(&prefix, (uint32_t)size, address);
        CHECK(ip6_prefix_has(&prefix, address));
        CHECK(nat64_extract(&prefix, address, &ipv4) && ipv4 == (uint32_t)size);
    }
    return 0;
}
