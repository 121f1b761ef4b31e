/* `rap doctor` on a host that leads to a network, or has a tunnel to one: finds what on the host itself stands in the way. Only root may
 * read the firewall's rules. */
#include "base/file.h"
#include "base/net/nft_ruleset.h"
#include "base/net/routes.h"
#include "base/os/socket.h"
#include "base/process/subprocess.h"
#include "client/vpn/kill_switch.h"
#include "node/doctor/doctor_path.h"
#include "vpn/bypass.h"
#include "wire/messages/gateway_host.h"
#include "wire/messages/vpn_msg.h"

#include <errno.h>
#include <unistd.h>

#define RULES_MAX (4u << 20)
#define TUNNEL_RANGE6_TEXT "fd72:6170:7670:6e00::/64" /* ip6_tunnel_range */

/* A chain through which goes what is forwarded. */
struct forward_chain {
    char table[64], name[64];
    bool drops, knows; /* what none of its rules knows; its table has a rule about the tunnel */
};

/* "drop", "counter packets 7 bytes 420 reject with icmpx admin-prohibited". */
static bool drops_all(const char *rule)
{
    int at = 0;
    (void)sscanf(rule, "counter packets %*u bytes %*u %n", &at);
    return strncmp(rule + at, "drop", 4) == 0 || strncmp(rule + at, "reject", 6) == 0;
}

/* Reads rules up to the end of a table; false: there are no more. ret has the chain there that drops, if one does. */
static bool next_table(const char **rules, const char *device, struct forward_chain *ret)
{
    char chain[64] = "", quoted[32];
    bool forward = false, dormant = false;
    *ret = (struct forward_chain){.drops = false};
    (void)snprintf(quoted, sizeof quoted, "\"%s\"", device);
    while (**rules != '\0') {
        char line[1024];
        const size_t len = strcspn(*rules, "\n");
        (void)snprintf(line, sizeof line, "%.*s", (int)len, *rules);
        *rules += len + ((*rules)[len] == '\n');
        char *text = line + strspn(line, "\t"), *comment = strstr(text, "comment \"");
        if (line[0] == '}') {
            ret->drops = ret->drops && !dormant;
            return true;
        }
        if (comment != NULL) {
            *comment = '\0';
        }
        dormant = dormant || strncmp(text, "flags dormant", 13) == 0;
        if (sscanf(line, "table %63[^{]", ret->table) == 1) {
            ret->table[strcspn(ret->table, "{") - 1] = '\0';
        } else if (sscanf(text, "chain %63s {", chain) == 1) {
            forward = false;
        }
        forward = forward || strstr(text, "hook forward") != NULL;
        ret->knows = ret->knows || strstr(text, quoted) != NULL || strstr(text, "\"rap*\"") != NULL;
        if (forward && (strstr(text, "policy drop") != NULL || drops_all(text))) {
            ret->drops = true;
            (void)snprintf(ret->name, sizeof ret->name, "%s", chain);
        }
    }
    return false;
}

/* Returns false, with a warning in `c`, if the program fails. Rules that were not read must never pass the check. */
static bool read_rules(const char *const *argv, struct buf *rules, struct cli_check *c)
{
    struct errmsg em = ERRMSG_INIT;
    const int rc = subprocess_output(argv, rules, &em);
    if (rc != 0) {
        doctor_check_set(c, "network", CLI_CHECK_WARN, "firewall_not_checked",
                         "this router's firewall was not checked: %s", em.text);
        (void)snprintf(c->next, sizeof c->next,
                       geteuid() != 0         ? "run `sudo rap doctor`, which can run %s"
                       : rc == -ERR_NOT_FOUND ? "install the program %s"
                                              : "run %s to see its error",
                       argv[0]);
    }
    return rc == 0;
}

/* Neither nft nor rap-net sees the rules of iptables-legacy. Listing a table that does not exist would create it. Returns true
 * with a warning in `c`. */
static bool check_legacy_rules(const char *tables, const char *program, const char *device,
                               struct cli_check *c)
{
    char own_rule[32]; /* a rule for a WireGuard gateway's interfaces does not count */
    (void)snprintf(own_rule, sizeof own_rule, " -i %s ", device);
    struct buf text;
    buf_init(&text, RULES_MAX);
    (void)file_read(tables, &text, NULL); /* it is missing if the kernel has no such tables */
    if (strstr(buf_cstr(&text), "filter") != NULL &&
        read_rules((const char *[]){program, "-w", "2", "-S", NULL}, &text, c) &&
        strstr(buf_cstr(&text), "-P FORWARD DROP") != NULL &&
        strstr(buf_cstr(&text), " -i rap+") == NULL && strstr(buf_cstr(&text), own_rule) == NULL) {
        doctor_check_set(
            c, "network", CLI_CHECK_WARN, "forward_dropped",
            "%s drops forwarded packets by default, including traffic from %s to a subnet", program,
            device);
        (void)snprintf(c->next, sizeof c->next,
                       "allow the traffic until the firewall is reloaded: %s -A FORWARD -i rap+ -j "
                       "ACCEPT; %s -A FORWARD -o rap+ -j ACCEPT",
                       program, program);
    }
    buf_fini(&text);
    return c->check != NULL;
}

/* Finds a rule that rejects everything, perhaps in another chain or ahead of the rules that rap-net has appended. */
static bool find_earlier_drop(const char *ruleset, const char *device, bool ipv6,
                              struct forward_chain *ret)
{
    const struct nft_packet packet = {.protocol = "tcp",
                                      .interface = device,
                                      .ipv6 = ipv6,
                                      .forwarded_from = ipv6 ? TUNNEL_RANGE6_TEXT : VPN_INNER_TEXT};
    struct nft_blocker blocker;
    if (!nft_ruleset_blocks(ruleset, &packet, &blocker)) {
        return false;
    }
    (void)snprintf(ret->table, sizeof ret->table, "%s %.55s", blocker.family, blocker.table);
    (void)snprintf(ret->name, sizeof ret->name, "%s", blocker.chain);
    return true;
}

static void report_forward_drop(const char *ruleset, const struct forward_chain *f,
                                const char *device, struct cli_check *c)
{
    const bool ufw = strcmp(f->name, "FORWARD") == 0 &&
                     strstr(ruleset, "jump ufw-user-forward") != NULL;
    doctor_check_set(
        c, "network", CLI_CHECK_WARN, "forward_dropped",
        "%stable %s drops forwarded packets by default, including traffic from %s to a subnet",
        ufw ? "ufw's " : "", f->table, device);
    if (ufw) {
        (void)snprintf(c->next, sizeof c->next, "run `sudo ufw route allow in on rap+`");
    } else if (strcmp(f->table, "inet firewalld") == 0) {
        (void)snprintf(
            c->next, sizeof c->next,
            "run `sudo firewall-cmd --reload`, which discards rules that are not permanent");
    } else {
        (void)snprintf(c->next, sizeof c->next,
                       "allow the traffic until the firewall is reloaded: nft insert rule %s "
                       "%s iifname 'rap*' accept; nft insert rule %s %s oifname 'rap*' accept",
                       f->table, f->name, f->table, f->name);
    }
}

/* An accept in a table of ours does not overrule that. What iptables has is mended by rap-net (net_helper/others.h), and firewalld knows our
 * tunnels once it has read what the package brings. */
static void check_rules(const char *ruleset, const char *device, struct cli_check *c)
{
    const char *rules = ruleset;
    struct forward_chain f;
    const bool ipv6 = strstr(rules, "table ip6 rap {") != NULL;
    while (next_table(&rules, device, &f)) {
        if (!f.drops || f.knows ||
            (strncmp(f.table, "ip ", 3) != 0 && strncmp(f.table, "inet ", 5) != 0 &&
             !(ipv6 && strncmp(f.table, "ip6 ", 4) == 0))) {
            continue;
        }
        report_forward_drop(ruleset, &f, device, c);
        return;
    }
    if (find_earlier_drop(ruleset, device, false, &f) ||
        (ipv6 && find_earlier_drop(ruleset, device, true, &f))) {
        report_forward_drop(ruleset, &f, device, c);
        return;
    }
    if (check_legacy_rules("/proc/net/ip_tables_names", "iptables-legacy", device, c) ||
        (ipv6 && check_legacy_rules("/proc/net/ip6_tables_names", "ip6tables-legacy", device, c))) {
        return;
    }
    doctor_check_set(c, "network", CLI_CHECK_PASS, "ok",
                     "no other firewall on this host drops forwarded traffic by default");
}

/* Finds the next "ip daddr 10.20.0.0/16" before the end of the chain. */
static bool next_network(const char **rules, const char *device, struct route_line *ret)
{
    char address[INET_ADDRSTRLEN], length[3];
    struct in_addr a;
    const char *at, *end = strstr(*rules, "\n\t}");
    while ((at = strstr(*rules, "ip daddr ")) != NULL && end != NULL && at < end) {
        *rules = at + 9;
        const bool read = sscanf(*rules, "%15[0-9.]/%2[0-9]", address, length) == 2 &&
                          inet_pton(AF_INET, address, &a) == 1;
        const unsigned long len = read ? strtoul(length, NULL, 10) : 0;
        if (len > 0 && len <= 32) {
            *ret = (struct route_line){.base = ntohl(a.s_addr), .mask = 0xffffffffu << (32 - len)};
            (void)snprintf(ret->device, sizeof ret->device, "%s", device);
            return true;
        }
    }
    return false;
}

static bool has_way(const char *routes, const struct route_line *network)
{
    struct route_line r;
    while (routes_next(&routes, &r)) {
        uint32_t both = r.mask & network->mask;
        if (r.mask != 0 && (r.base & both) == (network->base & both)) {
            return true;
        }
    }
    return false;
}

/* Whether that --address is on no wire of this host. Only there is it asked for. */
static bool is_far(const char *routes, const char *address)
{
    struct route_line r, best = {.by_router = false};
    struct in_addr a;
    if (inet_pton(AF_INET, address, &a) != 1) {
        return false;
    }
    while (routes_next(&routes, &r)) {
        if ((ntohl(a.s_addr) & r.mask) == r.base &&
            (best.device[0] == '\0' || r.mask > best.mask)) {
            best = r;
        }
    }
    return best.by_router;
}

/* Whether a set of rap-net's table has the network: each keeps one for five minutes (net_helper/firewall.c). */
static bool set_has(const char *table, const char *set, const struct route_line *n)
{
    char base[INET_ADDRSTRLEN];
    (void)inet_ntop(AF_INET, &(struct in_addr){htonl(n->base)}, base, sizeof base);
    const size_t len = strlen(base);
    const char *at = strstr(table, set), *end = at == NULL ? NULL : strstr(at, "\n\t}");
    while (end != NULL && (at = strstr(at + 1, base)) != NULL && at < end) {
        if ((at[-1] == ' ' || at[-1] == '\t') && at[len] == ' ') {
            return true;
        }
    }
    return false;
}

/* This host cannot read the router's table, but it sees whether anything comes back. */
static void check_bare(const char *routes, const char *table, const struct route_line *n,
                       const char *address, struct cli_check *c)
{
    char text[ROUTE_TEXT_MAX];
    const bool far = is_far(routes, address);
    route_format(n, text);
    if (set_has(table, "set answered {", n)) {
        doctor_check_set(
            c, "network", CLI_CHECK_PASS, "ok",
            "%s sees the clients' tunnel addresses (no NAT), and its replies reach this host",
            text);
    } else if (far || set_has(table, "set asked {", n)) {
        doctor_check_set(
            c, "network", CLI_CHECK_WARN, "network_no_way_back",
            "%s sees the clients' tunnel addresses (no NAT), and %s", text,
            far ? "its --address is behind a router, so replies have no return route to this host"
                : "none of its hosts has replied to a client in the last five minutes");
        (void)snprintf(c->next, sizeof c->next,
                       "on the site's IP router, run `ip route add " VPN_INNER_TEXT " via %s`%s",
                       far ? "THIS_HOST" : address,
                       far ? "; this static route does not follow a failover" : "");
    } else {
        doctor_check_set(c, "network", CLI_CHECK_PASS, "ok",
                         "this host has a route to %s; the return route, " VPN_INNER_TEXT
                         " via %s, is checked after a client sends traffic through this host",
                         text, address);
    }
}

/* rule: what follows "ip daddr " in the one that masks people, or leaves them as they are. */
static void check_network(const char *routes, const char *table, const struct route_line *n,
                          const char *rule, struct cli_check *c)
{
    char text[ROUTE_TEXT_MAX], address[INET_ADDRSTRLEN];
    route_format(n, text);
    if (!has_way(routes, n)) {
        doctor_check_set(
            c, "network", CLI_CHECK_WARN, "network_no_way",
            "this host is the active router for %s, but has only the default route to that subnet",
            text);
        (void)snprintf(c->next, sizeof c->next,
                       "run `ip route add %s via ROUTER`, or make another node the active router",
                       text);
    } else if (sscanf(rule, "%*s update %*[^\"\n]\"back by %15[0-9.]", address) == 1) {
        check_bare(routes, table, n, address, c);
    } else if (sscanf(rule, "%*s snat ip to %15[0-9.]", address) == 1 && is_far(routes, address)) {
        doctor_check_set(c, "network", CLI_CHECK_WARN, "network_no_way_back",
                         "%s sees clients as %s, which is behind a router, so replies have no "
                         "return route to this host",
                         text, address);
        (void)snprintf(c->next, sizeof c->next,
                       "on that router, run `ip route add %s via THIS_HOST` (this static route "
                       "does not follow a failover), or create the subnet without --address",
                       address);
    } else {
        doctor_check_set(c, "network", CLI_CHECK_PASS, "ok",
                         "this subnet router has a route to its subnet %s", text);
    }
}

/* Finds networks that this host has a tunnel to, and knows a part of as its own. */
static void check_tunnels(const char *routes, void (*found)(void *data, const struct cli_check *),
                          void *data)
{
    struct route_line n, nearer;
    for (const char *at = routes; routes_next(&at, &n);) {
        char whole[ROUTE_TEXT_MAX], part[ROUTE_TEXT_MAX];
        struct cli_check c = {.check = NULL};
        if (strncmp(n.device, "rap", 3) != 0 || n.mask == 0 ||
            strcmp(n.device, GATEWAY_WIREGUARD) == 0 || /* gateway_cause.c has other advice */
            (n.base & VPN_INNER_MASK) == VPN_INNER || !routes_nearer(routes, &n, &nearer)) {
            continue;
        }
        route_format(&n, whole);
        route_format(&nearer, part);
        doctor_check_set(&c, "network", CLI_CHECK_WARN, "network_overlap",
                         "%s is routed through %s instead of the tunnel to %s, because the address "
                         "ranges overlap",
                         part, nearer.device, whole);
        (void)snprintf(c.next, sizeof c.next,
                       "ignore this warning if you want the local network; to reach one host of "
                       "the subnet, run `ip route add ADDRESS dev %s`, or ask an administrator to "
                       "publish the subnet under another range with --as",
                       n.device);
        found(data, &c);
    }
}

/* A user who may not ask rap-net cannot verify the rules, and relies on the record. */
static bool is_kill_switch_in_force(struct kill_switch *ret)
{
    if (!kill_switch_read(ret)) {
        return false;
    }
    const int rc = kill_switch_verify(&ERRMSG_INIT);
    return rc == 0 || rc == -ERR_DENIED;
}

static void check_tunnel_ipv6(const struct bypass_report *report, const char *tunnel,
                              void (*found)(void *data, const struct cli_check *), void *data)
{
    struct cli_check c = {.check = NULL};
    if (report->ipv6_problem[0] != '\0') {
        doctor_check_set(&c, "network", CLI_CHECK_FAIL, "tunnel_without_ipv6",
                         "the tunnel %s carries no IPv6: %s", tunnel, report->ipv6_problem);
        (void)snprintf(c.next, sizeof c.next, "%s",
                       "remove the cause, then disconnect and run `rap connect` again");
        found(data, &c);
    } else if (report->overlap6[0] != '\0') {
        doctor_check_set(
            &c, "network", CLI_CHECK_WARN, "network_overlap",
            "%s is routed through %s instead of the tunnel %s, because the address ranges overlap",
            report->overlap6, report->overlap6_device, tunnel);
        (void)snprintf(c.next, sizeof c.next,
                       "ignore this warning if you want the local network; to reach one host of "
                       "the subnet, run `ip route add ADDRESS dev %s`",
                       tunnel);
        found(data, &c);
    }
}

static void check_bypass(void (*found)(void *data, const struct cli_check *), void *data)
{
    struct kill_switch kill_switch;
    const bool engaged = is_kill_switch_in_force(&kill_switch);
    bool uses_exit = false;
    struct if_nameindex *all = if_nameindex();
    for (const struct if_nameindex *i = all; i != NULL && i->if_name != NULL; i++) {
        struct bypass_report report;
        struct cli_check c = {.check = NULL};
        char text[BYPASS_TEXT_MAX], next[BYPASS_TEXT_MAX];
        if (!bypass_is_tunnel(i->if_name)) {
            continue;
        }
        if (bypass_check(i->if_name, &report) != 0) {
            doctor_check_set(&c, "network", CLI_CHECK_WARN, "routing_not_checked",
                             "traffic may bypass the tunnel %s: this host's routes cannot be read",
                             i->if_name);
            (void)snprintf(c.next, sizeof c.next, "run `ip route show table all` to see them");
            found(data, &c);
            continue;
        }
        if (engaged && report.exit_node && report.ipv4.bypassed == report.ipv4.checked) {
            continue; /* the traffic is blocked, and does not bypass the tunnel */
        }
        uses_exit = uses_exit || report.exit_node;
        check_tunnel_ipv6(&report, i->if_name, found, data);
        if (bypass_found(&report)) {
            bypass_describe(&report, i->if_name, text, next);
            doctor_check_set(&c, "network", CLI_CHECK_WARN, "tunnel_bypassed", "%s", text);
            (void)snprintf(c.next, sizeof c.next, "%s", next);
            found(data, &c);
        } else if (report.ipv4.checked + report.ipv6.checked > 0) {
            doctor_check_set(&c, "network", CLI_CHECK_PASS, "ok",
                             "this host routes %s traffic into the tunnel %s%s",
                             report.exit_node ? "internet and DNS" : "subnet", i->if_name,
                             report.ipv6.checked > 0 ? ", including IPv6" : "");
            found(data, &c);
        }
    }
    if (all != NULL) {
        if_freenameindex(all);
    }
    if (engaged && !uses_exit) {
        struct cli_check c = {.check = NULL};
        doctor_check_set(&c, "network", CLI_CHECK_WARN, "kill_switch_blocking",
                         "the kill switch blocks internet traffic and DNS queries, because the "
                         "exit node %s is not in use",
                         kill_switch.resource);
        (void)snprintf(c.next, sizeof c.next,
                       "restore the connection to the exit node, or run `rap disconnect %s` to "
                       "send traffic directly",
                       kill_switch.resource);
        found(data, &c);
    }
}

/* The route that the router of a network without NAT needs is wrong on a node. True: this host has one like it. */
static bool check_answers(const char *routes, struct cli_check *c)
{
    struct route_line r;
    while (routes_next(&routes, &r)) {
        if (r.base == VPN_INNER && r.mask == VPN_INNER_MASK && strncmp(r.device, "rap", 3) != 0) {
            doctor_check_set(c, "network", CLI_CHECK_WARN, "network_no_way_back",
                             "this host routes client addresses through %s instead of its tunnel, "
                             "so clients get no replies while this host is the active router",
                             r.device);
            /* A route without a next hop may be the host's own network. */
            (void)snprintf(c->next, sizeof c->next,
                           r.by_router ? "run `ip route del " VPN_INNER_TEXT
                                         " dev %s`; this route belongs only on the site's IP router"
                                       : "move the network on %s out of " VPN_INNER_TEXT
                                         ", or make another node the active router",
                           r.device);
            return true;
        }
    }
    return false;
}

void doctor_networks(void (*found)(void *data, const struct cli_check *check), void *data)
{
    struct buf routes, rules;
    struct route_line r = {.mask = 0};
    struct cli_check c = {.check = NULL};
    bool leads = false;
    buf_init(&routes, RULES_MAX);
    buf_init(&rules, RULES_MAX);
    (void)file_read("/proc/net/route", &routes, NULL);
    for (const char *at = buf_cstr(&routes); !leads && routes_next(&at, &r);) {
        leads = r.base == VPN_INNER && r.mask == VPN_INNER_MASK && strncmp(r.device, "rap", 3) == 0;
    }
    check_tunnels(buf_cstr(&routes), found, data);
    check_bypass(found, data);
    if (leads && check_answers(buf_cstr(&routes), &c)) {
        found(data, &c);
        c = (struct cli_check){.check = NULL};
    }
    if (leads && !read_rules((const char *[]){"nft", "list", "ruleset", NULL}, &rules, &c)) {
        found(data, &c);
    } else if (leads) {
        const char *table = strstr(buf_cstr(&rules), "table inet rap {");
        struct route_line n;
        check_rules(buf_cstr(&rules), r.device, &c);
        found(data, &c);
        const char *at = table == NULL ? NULL : strstr(table, "chain nat {");
        while (at != NULL && next_network(&at, r.device, &n)) {
            c = (struct cli_check){.check = NULL};
            check_network(buf_cstr(&routes), table, &n, at, &c);
            found(data, &c);
        }
    }
    buf_fini(&routes);
    buf_fini(&rules);
}
