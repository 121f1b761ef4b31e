#include "client/vpn/policies.h"

#include "vpn/net_helper.h"

#define DESCRIBED_MAX 8

static bool goes_around(const struct vpn_routes *r)
{
    bool does = false;
    for (uint32_t i = 0; i < r->count; i++) {
        does = does || r->rule[i].action == VPN_AROUND;
    }
    return does;
}

int policies_follow(int helper, const struct vpn_routes *before, const struct vpn_routes *now,
                    struct errmsg *em)
{
    char part[VPN_NETWORK_MAX_BYTES + 1];
    struct buf text;
    if (!goes_around(before) && !goes_around(now)) {
        return 0;
    }
    buf_init(&text, 8 + VPN_ROUTES_MAX * (sizeof part + 1));
    buf_add_str(&text, "parts ");
    for (uint32_t i = 0; i < now->count; i++) {
        vpn_part_format(&now->rule[i].part, part);
        buf_addf(&text, "%c%s ", now->rule[i].action == VPN_AROUND ? '-' : '+', part);
    }
    const int rc = net_helper_request(helper, buf_cstr(&text), em);
    buf_fini(&text);
    return rc;
}

void policies_describe(const struct vpn_routes *r, struct buf *out)
{
    char part[VPN_NETWORK_MAX_BYTES + 1];
    const uint32_t count = vpn_routes_restrict(r) ? r->count : 0;
    for (uint32_t i = 0; i < count && i < DESCRIBED_MAX; i++) {
        vpn_part_format(&r->rule[i].part, part);
        buf_addf(out, "%s%s %s", i == 0 ? "" : ", ", vpn_action_names[r->rule[i].action - 1], part);
    }
    if (count > DESCRIBED_MAX) {
        buf_addf(out, ", and %u more", count - DESCRIBED_MAX);
    }
}
