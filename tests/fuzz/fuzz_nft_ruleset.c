#include "fuzz/fuzz.h"

#include "base/net/nft_ruleset.h"
#include "node/doctor/firewall_drop.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct nft_packet packet = {.protocol = "udp", .interface = "eth0", .port = 7400};
    struct nft_blocker blocker;
    char *ruleset = xasprintf("%.*s", (int)size, size == 0 ? "" : (const char *)data);
    if (nft_ruleset_blocks(ruleset, &packet, &blocker)) {
        CHECK(strstr(ruleset, blocker.table) != NULL && strstr(ruleset, blocker.chain) != NULL);
    }
    const struct nft_packet forwarded = {
        .protocol = "tcp", .interface = "rap0", .forwarded_from = "198.18.0.0/15"};
    (void)nft_ruleset_blocks(ruleset, &forwarded, &blocker);
    struct firewall_drop drop;
    char command[256];
    const char *const saves[] = {ruleset, ruleset + strlen(ruleset) / 2};
    if (firewall_drop_in_trace(ruleset, &drop) || firewall_drop_in_counters(saves, 2, &drop)) {
        (void)firewall_drop_covers(&drop, 0x64600002);
        firewall_drop_command(&drop, false, command, sizeof command);
    }
    (void)firewall_legacy_blocks_udp(ruleset, 51820);
    free(ruleset);
    return 0;
}
