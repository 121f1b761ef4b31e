/* The IPv6 prefix of a subnet, from level 31. The IPv4 prefix is the target of the subnet's resource, or VPN_IPV6_ONLY. */
#include "authority/nouns/network/vpn.h"

#include "authority/nouns/access/requests/access_request.h"
#include "authority/state/command.h"
#include "base/text.h"
#include "wire/messages/vpn_msg.h"

int fsm_vpn_network6(struct db *state, const char *vpn_id, char out[IP6_PREFIX_TEXT_MAX])
{
    int64_t level = 0;
    out[0] = '\0';
    int rc = db_version(state, &level);
    if (rc == 0 && level >= LEVEL_SUBNET_IPV6) {
        rc = fsm_one_text(
            fsm_select(state, "SELECT coalesce(network6, '') FROM vpn_connections WHERE id = ?",
                       vpn_id),
            out, IP6_PREFIX_TEXT_MAX);
    }
    return rc < 0 ? rc : 0;
}

/* --- creation --- */

int vpn_judge_families(struct prepare *p, const void *body)
{
    const struct vpn_create *b = body;
    if (vpn_looks_like_ipv6(b->network)) {
        return errmsg_set(p->em, -ERR_INVALID,
                          "network takes an IPv4 prefix: put an IPv6 prefix in network6");
    }
    if (vpn_is_ipv6_only(b->network) && b->network6.len == 0) {
        return errmsg_set(p->em, -ERR_INVALID, "network or network6 is required");
    }
    return 0;
}

int fsm_vpn_check_ipv6_only(struct fsm_ctx *x, const struct vpn_create *b)
{
    const char *option = b->real_network.len > 0 ? "--as"
                         : b->nat.len > 0        ? "--nat off"
                         : b->address.len > 0    ? "--address"
                                                 : NULL;
    return option == NULL
               ? 0
               : fsm_refuse(x, -ERR_INVALID, WHY_NEW(network_option_not_applicable),
                            "%s supports only IPv4, and the subnet has no IPv4 prefix", option);
}

/* --- changes --- */

static int check_may_have(struct fsm_ctx *x, const char *vpn_id, bool has_prefix)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT r.target_ref, v.peer FROM vpn_connections v JOIN"
                                    " organization_resources r ON r.id = v.id WHERE v.id = ?",
                                    vpn_id);
    const char *problem = NULL;
    const int rc = db_step(st);
    if (rc == 1) {
        const struct blob network = blob_str(db_col_text(st, "target_ref"));
        if (vpn_is_internet(network)) {
            problem = "an exit node has no IPv6 prefix to set: it offers IPv6 while its host has "
                      "an IPv6 default route";
        } else if (has_prefix && !db_col_is_null(st, "peer")) {
            problem = "a subnet behind a WireGuard peer supports only IPv4";
        } else if (!has_prefix && vpn_is_ipv6_only(network)) {
            problem =
                "cannot remove the only prefix of the subnet; run `rap subnet delete` to delete "
                "the subnet";
        }
    }
    db_done(st);
    if (problem != NULL) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(network_prefix_not_applicable), "%s", problem);
    }
    return rc < 0 ? rc : 0;
}

static int check_prefix_is_free(struct fsm_ctx *x, const char *vpn_id,
                                const struct ip6_prefix *prefix)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT r.name, v.network6 FROM vpn_connections v JOIN "
                                    "organization_resources r ON r.id = v.id"
                                    " WHERE v.id <> ? AND v.network6 IS NOT NULL ORDER BY v.id",
                                    vpn_id);
    struct ip6_prefix other;
    int rc;
    while ((rc = db_step(st)) == 1) {
        if (ip6_prefix_parse(db_col_text(st, "network6"), &other) &&
            ip6_prefix_overlaps(prefix, &other)) {
            rc = fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(network_prefix_overlap),
                            "subnet %s already uses the addresses %s; IPv6 prefixes cannot overlap",
                            db_col_text(st, "name"), db_col_text(st, "network6"));
            break;
        }
    }
    db_done(st);
    return rc;
}

static int store_prefix(struct fsm_ctx *x, const char *vpn_id, const char *canonical)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE vpn_connections SET network6 = ? WHERE id = ?");
    db_bind_opt(st, blob_str(canonical));
    db_bind_text(st, vpn_id);
    return db_run(st);
}

/* An approval for the subnet must not come to cover further addresses. */
static int end_approvals_if_wider(struct fsm_ctx *x, const char *vpn_id,
                                  const struct ip6_prefix *prefix)
{
    char text[IP6_PREFIX_TEXT_MAX];
    struct ip6_prefix previous;
    const int rc = fsm_vpn_network6(x->db, vpn_id, text);
    if (rc != 0 || (ip6_prefix_parse(text, &previous) && ip6_prefix_is_within(prefix, &previous))) {
        return rc;
    }
    return access_requests_end_for_resources(x, fsm_select(x->db, "SELECT ? AS id", vpn_id),
                                             "route_opened");
}

int fsm_vpn_warn_of_unrestricted_ipv6(struct fsm_ctx *x, const char *vpn_id)
{
    char network6[IP6_PREFIX_TEXT_MAX];
    int rc = fsm_vpn_network6(x->db, vpn_id, network6);
    if (rc != 0 || network6[0] == '\0') {
        return rc;
    }
    rc = fsm_exists(fsm_select(x->db,
                               "SELECT 1 FROM vpn_connection_route_policies WHERE "
                               "vpn_connection_id = ? AND action <> 'reach'",
                               vpn_id));
    if (rc == 1) {
        fsm_warn(x,
                 "the subnet's route policies apply only to IPv4, so a grant without --to allows "
                 "all of %s",
                 network6);
    }
    return rc < 0 ? rc : 0;
}

int fsm_vpn_ipv6_update(struct fsm_ctx *x, const char *vpn_id, struct blob text)
{
    struct errmsg em = ERRMSG_INIT;
    struct ip6_prefix prefix;
    char canonical[IP6_PREFIX_TEXT_MAX];
    if (text.len == 0) {
        return 0;
    }
    const bool removes = blob_equal(text, blob_str("none"));
    int rc = check_may_have(x, vpn_id, !removes);
    if (rc != 0 || removes) {
        return rc != 0 ? rc : store_prefix(x, vpn_id, "");
    }
    if (vpn_subnet6_parse(text, &prefix, &em) != 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(network_prefix_invalid), "%s", em.text);
    }
    ip6_prefix_format(&prefix, canonical);
    rc = check_prefix_is_free(x, vpn_id, &prefix);
    rc = rc != 0 ? rc : end_approvals_if_wider(x, vpn_id, &prefix);
    rc = rc != 0 ? rc : store_prefix(x, vpn_id, canonical);
    return rc != 0 ? rc : fsm_vpn_warn_of_unrestricted_ipv6(x, vpn_id);
}
