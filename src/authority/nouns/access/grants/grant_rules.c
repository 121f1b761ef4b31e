#include "authority/nouns/access/grants/grant_rules.h"

#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/network/vpn.h"
#include "base/text.h"
#include "wire/access_rules.h"
#include "wire/vpn_routes.h"

struct subnet {
    char name[NAME_MAX_BYTES + 1];
    char range[VPN_NETWORK_MAX_BYTES + 1];      /* as users see it */
    char real_range[VPN_NETWORK_MAX_BYTES + 1]; /* "": the subnet is not mapped */
    char range6[IP6_PREFIX_TEXT_MAX];           /* "": the subnet has no IPv6 prefix */
    bool for_site;                              /* the grant joins two sites */
};

static int find_subnet(struct fsm_ctx *x, const struct grant_create *b, struct subnet *ret)
{
    char id[UUID_TEXT_MAX];
    if (b->pattern.len > 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_with_wildcard),
                          "cannot use --to with a wildcard: name one subnet or exit node in "
                          "--resource");
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT r.name, r.target_ref, coalesce(v.real_network, '') AS real_network FROM"
        " vpn_connections v JOIN organization_resources r ON r.id = v.id WHERE v.id = ?",
        fsm_id(&b->resource_id, id));
    int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "name")));
        text_copy(ret->range, sizeof ret->range, blob_str(db_col_text(st, "target_ref")));
        text_copy(ret->real_range, sizeof ret->real_range,
                  blob_str(db_col_text(st, "real_network")));
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_requires_network),
                          "cannot use --to: the resource is not a subnet or an exit node");
    }
    ret->for_site = blob_equal(b->subject_kind, blob_str("network"));
    return rc < 0 ? rc : fsm_vpn_network6(x->db, id, ret->range6);
}

static int check_within6(const struct ip6_prefix *range, const struct subnet *subnet,
                         struct errmsg *em)
{
    char text[IP6_PREFIX_TEXT_MAX];
    struct ip6_prefix network;
    ip6_prefix_format(range, text);
    if (subnet->for_site) {
        return errmsg_set(em, -ERR_INVALID, "a site-to-site VPN supports only IPv4");
    }
    if (vpn_is_internet(blob_str(subnet->range))) {
        return range->length == 0 || ip6_prefix_is_within(range, &ip6_internet)
                   ? 0
                   : errmsg_set(em, -ERR_INVALID, "%s is outside the public range 2000::/3", text);
    }
    if (!ip6_prefix_parse(subnet->range6, &network)) {
        return errmsg_set(
            em, -ERR_INVALID,
            "the subnet has no IPv6 prefix; add one with `rap subnet set %s --network6 CIDR`",
            subnet->name);
    }
    return ip6_prefix_is_within(range, &network)
               ? 0
               : errmsg_set(em, -ERR_INVALID, "%s is outside the subnet %s", text, subnet->range6);
}

static int check_within(const struct access_rule *rule, const char *range, struct errmsg *em)
{
    char text[VPN_NETWORK_MAX_BYTES + 1];
    struct vpn_network network;
    struct vpn_network part;
    if (vpn_is_ipv6_only(blob_str(range))) {
        return errmsg_set(em, -ERR_INVALID, "the subnet has no IPv4 prefix");
    }
    int rc = vpn_network_parse(blob_str(range), &network, em);
    if (rc != 0) {
        return rc;
    }
    vpn_part_format(&rule->range, text);
    return vpn_part_parse(blob_str(text), &network, &part, em);
}

static int add_rule(struct fsm_ctx *x, const struct subnet *subnet, struct blob text,
                    struct buf *out)
{
    enum { QUOTED_MAX = 64 };
    struct errmsg em = ERRMSG_INIT;
    struct access_rule rule;
    char quoted[QUOTED_MAX];
    int rc = access_rule_parse(text, &rule, &em);
    if (rc == 0 && rule.ipv6 && x->v->level < LEVEL_SUBNET_IPV6) {
        rc = errmsg_set(&em, -ERR_INVALID, "IPv6 rules require an upgrade of all authorities");
    }
    if (rc != 0) {
        const bool printable = text_is_clean((const char *)text.data, text.len);
        text_copy(quoted, sizeof quoted, printable ? text : blob_str(""));
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_invalid),
                          "invalid access rule \"%s\": %s", quoted, em.text);
    }
    rc = rule.ipv6 ? check_within6(&rule.range6, subnet, &em)
                   : check_within(&rule, subnet->range, &em);
    if (rc != 0) {
        const bool real = !rule.ipv6 && check_within(&rule, subnet->real_range, &ERRMSG_INIT) == 0;
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(access_rule_outside_network),
                          "invalid access rule for %s: %s%s", subnet->name, em.text,
                          real ? " (rules use the mapped addresses of --as)" : "");
    }
    if (out->len > 0) {
        buf_add_str(out, " ");
    }
    access_rule_format(&rule, out);
    return 0;
}

int grant_rules_store(struct fsm_ctx *x, const struct grant_create *b, const char *grant_id)
{
    struct subnet subnet = {.name = ""};
    struct mp_reader r;
    if (b->access_rules.count == 0) {
        return 0;
    }
    AUTO_BUF(rules, GRANT_RULES_MAX_BYTES);
    mp_reader_init(&r, b->access_rules.raw);
    int rc = find_subnet(x, b, &subnet);
    for (uint32_t i = 0; rc == 0 && i < b->access_rules.count; i++) {
        const struct blob text = mp_get_str(&r, CMD_BODY_MAX);
        rc = add_rule(x, &subnet, r.err == 0 ? text : blob_str(""), &rules);
    }
    if (rc == 0 && rules.err != 0) {
        rc = fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(access_rules_too_long),
                        "the access rules of a grant can have at most %d characters: combine "
                        "addresses or ports into ranges",
                        GRANT_RULES_MAX_BYTES);
    }
    if (rc == 0) {
        struct db_stmt *st = db_prepare(x->db,
                                        "UPDATE access_grants SET access_rules = ? WHERE id = ?");
        db_bind_opt(st, buf_blob(&rules));
        db_bind_text(st, grant_id);
        rc = db_run(st);
    }
    return rc;
}

/* Finds an IPv6 rule that does not lie within the prefix, which may be "". */
static bool find_rule_outside(struct blob rules, const char *network6, struct blob *ret_rule)
{
    struct access_rule rule;
    struct ip6_prefix prefix;
    const bool has_prefix = ip6_prefix_parse(network6, &prefix);
    while (access_rules_next(&rules, ret_rule)) {
        if (access_rule_parse(*ret_rule, &rule, &ERRMSG_INIT) == 0 && rule.ipv6 &&
            !(has_prefix && ip6_prefix_is_within(&rule.range6, &prefix))) {
            return true;
        }
    }
    return false;
}

int grant_rules_check_ipv6(struct fsm_ctx *x)
{
    if (x->v->level < LEVEL_SUBNET_IPV6) {
        return 0;
    }
    /* The temporary grant of an approval is left out, because it cannot be edited. */
    struct db_stmt *st = db_prepare(
        x->db, "SELECT coalesce(g.name, g.id) AS grant_name, g.access_rules, r.name, v.network6"
               " FROM vpn_connections v CROSS JOIN organization_resources r ON r.id = v.id"
               " CROSS JOIN access_grants g ON g.resource_id = v.id WHERE g.parent_grant_id IS NULL"
               " AND r.target_ref <> '" VPN_INTERNET "' ORDER BY g.id");
    struct blob rule;
    int rc;
    while ((rc = db_step(st)) == 1) {
        if (find_rule_outside(blob_str(db_col_text(st, "access_rules")),
                              db_col_text(st, "network6"), &rule)) {
            rc = fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(network_prefix_in_use),
                            "grant %s has the access rule %.*s, which would be outside subnet %s; "
                            "change the grant with `rap grant set` or delete it first",
                            db_col_text(st, "grant_name"), (int)rule.len, (const char *)rule.data,
                            db_col_text(st, "name"));
            break;
        }
    }
    db_done(st);
    return rc;
}
