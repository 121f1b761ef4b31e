/* An exit node refuses traffic to the public subnets that it also routes. Deleting such a subnet, or removing the node
 * from its pool, lifts that refusal for every user of the exit. */
#include "authority/nouns/network/vpn.h"

#include "wire/messages/vpn_msg.h"

static bool is_public_subnet(const char *text)
{
    struct errmsg em = ERRMSG_INIT;
    struct vpn_network subnet;
    return vpn_subnet_parse(blob_str(text), &subnet, &em) == 0 && !vpn_is_private(&subnet);
}

static bool is_public_subnet6(const char *text)
{
    struct ip6_prefix subnet;
    return ip6_prefix_parse(text, &subnet) && ip6_prefix_overlaps(&subnet, &ip6_internet);
}

int vpn_restricts_exit(struct db *state, const char *id, bool *ret)
{
    struct db_stmt *st = fsm_select(
        state,
        "SELECT v.id, r.target_ref, coalesce(v.real_network, r.target_ref) AS real_network,"
        " other.target_ref AS other FROM vpn_connections v"
        " JOIN organization_resources r ON r.id = v.id"
        " JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id"
        " JOIN egress_pool_members shared ON shared.node_id = m.node_id"
        " JOIN organization_resources other ON other.egress_pool_id = shared.pool_id"
        " JOIN vpn_connections other_v ON other_v.id = other.id"
        " WHERE ?1 IN (v.id, r.egress_pool_id)",
        id);
    bool restricts = false;
    int rc = 0;
    while (!restricts && (rc = db_step(st)) == 1) {
        char network6[IP6_PREFIX_TEXT_MAX];
        rc = fsm_vpn_network6(state, db_col_text(st, "id"), network6);
        if (rc != 0) {
            break;
        }
        restricts = vpn_is_internet(blob_str(db_col_text(st, "other"))) &&
                    (is_public_subnet(db_col_text(st, "target_ref")) ||
                     is_public_subnet(db_col_text(st, "real_network")) ||
                     is_public_subnet6(network6));
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    *ret = restricts;
    return 0;
}
