#include "admin/cli/monitoring/host_firewall.h"

#include "base/file.h"
#include "base/net/addr.h"
#include "base/net/nft_ruleset.h"
#include "base/net/routes.h"
#include "base/process/subprocess.h"
#include "base/text.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <unistd.h>

#define RULESET_MAX (4U << 20)
#define API_LISTENER_LABEL "api: "

/* The interface that has the address, or else the one with the default route. False: there is neither. */
static bool find_interface(const struct addr *address, char ret[IF_NAMESIZE])
{
    struct ifaddrs *all = NULL;
    struct route_line route;
    ret[0] = '\0';
    (void)getifaddrs(&all); /* The default route remains. */
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        if (i->ifa_addr == NULL || i->ifa_addr->sa_family != address->ss.ss_family) {
            continue;
        }
        struct addr own = {.len = address->len};
        memcpy(&own.ss, i->ifa_addr, own.len);
        if (addr_same_host(&own, address)) { /* "eth0:1" is an alias of eth0. */
            text_copy(ret, IF_NAMESIZE, blob_of(i->ifa_name, strcspn(i->ifa_name, ":")));
        }
    }
    freeifaddrs(all);
    AUTO_BUF(routes, RULESET_MAX);
    (void)file_read("/proc/net/route", &routes, NULL); /* The text stays empty. */
    for (const char *at = buf_cstr(&routes); ret[0] == '\0' && routes_next(&at, &route);) {
        if (route.mask == 0) {
            text_copy(ret, IF_NAMESIZE, blob_str(route.device));
        }
    }
    return ret[0] != '\0';
}

/* Returns the firewall's name. */
static const char *write_command(const char *ruleset, const struct nft_blocker *b,
                                 const struct nft_packet *p, char *ret, size_t size)
{
    const bool is_iptables = strcmp(b->family, "inet") != 0 && strcmp(b->table, "filter") == 0 &&
                             strcmp(b->chain, "INPUT") == 0;
    if (strcmp(b->table, "firewalld") == 0) {
        char rule[128];
        (void)snprintf(rule, sizeof rule, "%s%s --add-port=%u/%s",
                       b->zone[0] == '\0' ? "" : " --zone=", b->zone, p->port, p->protocol);
        (void)snprintf(ret, size, "run `sudo firewall-cmd%s && sudo firewall-cmd --permanent%s`",
                       rule, rule);
        return "firewalld";
    }
    if (is_iptables && strstr(ruleset, "jump ufw-user-input") != NULL) {
        (void)snprintf(ret, size, "run `sudo ufw allow %u/%s`", p->port, p->protocol);
        return "ufw";
    }
    if (is_iptables) {
        (void)snprintf(
            ret, size,
            "run `sudo ip%stables -I INPUT -p %s --dport %u -j ACCEPT`, and add the rule "
            "to the saved rules",
            p->ipv6 ? "6" : "", p->protocol, p->port);
        return "iptables";
    }
    (void)snprintf(ret, size,
                   "run `sudo nft insert rule %s %s %s %s dport %u accept`, and add the rule to "
                   "nftables.conf",
                   b->family, b->table, b->chain, p->protocol, p->port);
    return "nftables";
}

/* False: the listener is not known to be blocked. */
static bool blocks(const char *protocol, const char *listener, const char *consequence,
                   struct cli_check *ret)
{
    const char *const list[] = {"nft", "list", "ruleset", NULL};
    char interface[IF_NAMESIZE];
    struct addr address;
    struct nft_blocker blocker;
    enum addr_use use = ADDR_USE_SELF;
    uint32_t ipv4 = 0;
    if (geteuid() != 0 || listener == NULL || addr_parse(listener, &address, NULL) != 0 ||
        addr_judge(listener, &use, NULL) != 0 || use == ADDR_USE_SELF ||
        !find_interface(&address, interface)) {
        return false;
    }
    const struct nft_packet packet = {.protocol = protocol,
                                      .interface = interface,
                                      .port = addr_port(&address),
                                      .ipv6 = use != ADDR_USE_LISTEN &&
                                              !addr_ipv4(&address, &ipv4)};
    AUTO_BUF(ruleset, RULESET_MAX);
    const bool blocked = subprocess_output(list, &ruleset, NULL) == 0 &&
                         nft_ruleset_blocks(buf_cstr(&ruleset), &packet, &blocker);
    if (blocked) {
        *ret = (struct cli_check){
            .check = "firewall", .code = "port_blocked", .result = CLI_CHECK_WARN};
        const char *firewall = write_command(buf_cstr(&ruleset), &blocker, &packet, ret->next,
                                             sizeof ret->next);
        (void)snprintf(ret->text, sizeof ret->text, "%s blocks %s port %u on %s, so %s", firewall,
                       strcmp(protocol, "tcp") == 0 ? "TCP" : "UDP", packet.port, interface,
                       consequence);
    }
    return blocked;
}

static bool is_blocked(const char *protocol, const char *listener, struct cli_check *ret)
{
    return blocks(protocol, listener,
                  strcmp(protocol, "tcp") == 0
                      ? "users cannot log in or open the web console"
                      : "other hosts cannot open a direct connection to this node",
                  ret);
}

bool host_firewall_blocks_wireguard(const char *listener, struct cli_check *ret)
{
    const bool blocked = blocks("udp", listener, "WireGuard devices cannot connect", ret);
    if (blocked) {
        ret->result = CLI_CHECK_FAIL;
    }
    return blocked;
}

void host_firewall_check(struct blob status, void (*found)(void *data, const struct cli_check *),
                         void *data)
{
    char listener[HOSTPORT_MAX];
    struct cli_check check;
    struct mp_reader listeners;
    mp_find_str(status, "listen", listener, sizeof listener);
    if (is_blocked("udp", listener, &check)) {
        found(data, &check);
    }
    if (mp_find(status, "acme").len > 0) {
        if (blocks("tcp", "0.0.0.0:80", "the CA cannot validate this node's names", &check)) {
            found(data, &check);
        }
        if (is_blocked("tcp", "0.0.0.0:443", &check)) {
            found(data, &check);
        }
    }
    mp_reader_init(&listeners, mp_find(status, "doors_open"));
    for (uint32_t n = mp_peek(&listeners) == MP_ARRAY ? mp_get_array(&listeners, 16) : 0; n > 0;
         n--) {
        text_copy(listener, sizeof listener, mp_get_str(&listeners, UINT16_MAX));
        if (strncmp(listener, API_LISTENER_LABEL, strlen(API_LISTENER_LABEL)) == 0 &&
            is_blocked("tcp", listener + strlen(API_LISTENER_LABEL), &check)) {
            found(data, &check);
        }
    }
}

void host_firewall_note(struct cli *c, const char *listen, const char *api)
{
    struct cli_check check;
    if (is_blocked("udp", listen, &check)) {
        cli_note(c, "%s; %s", check.text, check.next);
    }
    if (is_blocked("tcp", api, &check)) {
        cli_note(c, "%s; %s", check.text, check.next);
    }
}
